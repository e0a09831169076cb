/* Explains why a folder is not a registered version.
 *
 * It compares the folder with the best description at hand: the checksums in the registration,
 * a file list that has the registered root, or else the counts and sizes. A checksum has only
 * 32 bits, so the result is a hint for people, and no verdict may depend on it. */
#include "client/build/register/differences.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/file_list.h"
#include "artifact/file_names.h"
#include "artifact/weights.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/build/defaults/defaults.h"
#include "client/read/history.h"
#include "crypto/hash.h"

/* ---- checksums --------------------------------------------------------------------------- */

static const char alias_kind[] = "files";

enum {
    PER_ALIAS = 8, /* an alias holds 64 bytes */
    NAMES_SHOWN = 5,
    NAME_SHOWN_SIZE = 80,
};

struct checksum {
    uint8_t path[4], content[4];
};
_Static_assert(sizeof(struct checksum) == 8, "checksums are recorded as they lie in memory");

struct checksums {
    struct checksum *items;
    size_t count;
};

/* The root acts as a salt, so that equal paths and files of two artifacts cannot be matched. */
static struct checksum checksum_of(const struct tally_hash *root,
                                   const struct tally_manifest_file *file)
{
    struct tally_hash salted[2] = {*root, file->digest}, hash;
    struct checksum checksum;

    hash_tagged("tally/file-content/v1", salted, sizeof salted, &hash);
    memcpy(checksum.content, hash.bytes, sizeof checksum.content);
    hash_sha256(file->path, strlen(file->path), &salted[1]);
    hash_tagged("tally/file-path/v1", salted, sizeof salted, &hash);
    memcpy(checksum.path, hash.bytes, sizeof checksum.path);
    return checksum;
}

bool differences_add_aliases(const struct tally_manifest *manifest, struct json_t *aliases)
{
    if (manifest->files_count > DIFFERENCES_FILES_MAX) return true;
    for (size_t next = 0; next < manifest->files_count;) {
        struct checksum part[PER_ALIAS];
        size_t count = 0;

        while (count < PER_ALIAS && next < manifest->files_count)
            part[count++] = checksum_of(&manifest->root, &manifest->files[next++]);
        if (json_array_append_new(aliases,
                                  json_pack("{s:s, s:o}", "kind", alias_kind, "digest",
                                            out_json_hex(part, count * sizeof *part))) != 0)
            return false;
    }
    return true;
}

/* ---- the registered files ---------------------------------------------------------------- */

/* The checksums among the aliases of the event's artifact. */
static enum tally_err read_aliases(const struct event *event,
                                   const struct event_artifact *artifact, struct arena *arena,
                                   struct checksums *ret_checksums)
{
    json_t *json = workflow_event_json(event->bytes, arena);
    const json_t *aliases =
        json_object_get(json_array_get(json_object_get(json, "artifacts"),
                                       (size_t)(artifact - event->artifacts)),
                        "aliases");
    struct checksum *items =
        arena_zalloc(arena, json_array_size(aliases), PER_ALIAS * sizeof *items);
    size_t count = 0;

    for (size_t i = 0; items != NULL && i < json_array_size(aliases); i++) {
        const char *kind = "", *hex = "";

        if (json_unpack(json_array_get(aliases, i), "{s:s, s:s}", "kind", &kind, "digest",
                        &hex) != 0 ||
            strcmp(kind, alias_kind) != 0)
            continue;
        const size_t more = strlen(hex) / (2 * sizeof *items);

        if (more <= PER_ALIAS &&
            bytes_unhex(hex, strlen(hex), items + count, more * sizeof *items))
            count += more;
    }
    *ret_checksums = (struct checksums){items, count};
    const bool failed = json == NULL || items == NULL;

    json_decref(json);
    return failed ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* Reads the checksums from a file list in the folder, if one has the registered root. */
static void read_list(const char *directory, const struct tally_manifest *manifest,
                      const struct tally_hash *root, struct arena *arena,
                      struct checksums *checksums)
{
    for (size_t i = 0; i < manifest->ignored_count; i++) {
        const struct tally_manifest_file *files = NULL;
        char path[DISK_PATH_MAX];
        size_t count = 0;

        (void)snprintf(path, sizeof path, "%s/%s", directory, manifest->ignored[i]);
        if (!faults_ends(path, ".tlog-proof.files") ||
            file_list_read(path, root->bytes, arena, &files, &count, NULL) != TALLY_OK)
            continue;
        struct checksum *items = arena_zalloc(arena, count, sizeof *items);

        if (items == NULL) return;
        for (size_t j = 0; j < count; j++) items[j] = checksum_of(root, &files[j]);
        *checksums = (struct checksums){items, count};
        return;
    }
}

/* ---- the comparison ---------------------------------------------------------------------- */

struct names {
    const char *paths[NAMES_SHOWN];
    size_t count;
};

static void add_name(struct names *names, const char *path)
{
    if (names->count < NAMES_SHOWN) names->paths[names->count] = path;
    names->count++;
}

/* A long path is cut between two characters, and control characters are replaced. */
static void put_path(struct text *text, const char *path)
{
    const uint8_t *at = (const uint8_t *)path;

    for (size_t size = 0; *at != '\0' && (size < NAME_SHOWN_SIZE || (*at & 0xc0) == 0x80);
         size++, at++) {
        const bool c1 = at[0] == 0xc2 && at[1] >= 0x80 && at[1] < 0xa0;

        text_put(text, "%c", c1 || *at < 0x20 || *at == 0x7f ? '?' : *at);
        at += c1 ? 1 : 0;
    }
    if (*at != '\0') text_put(text, "...");
}

static void put_names(struct text *text, const char *label, const struct names *names)
{
    if (names->count == 0) return;
    text_put(text, "%s%s: ", text->at > 0 ? "; " : "", label);
    for (size_t i = 0; i < names->count && i < NAMES_SHOWN; i++) {
        if (i > 0) text_put(text, ", ");
        put_path(text, names->paths[i]);
    }
    if (names->count > NAMES_SHOWN) text_put(text, " and %zu more", names->count - NAMES_SHOWN);
}

static int compare_paths(const void *a, const void *b)
{
    const struct checksum *x = a, *y = b;

    return memcmp(x->path, y->path, sizeof x->path);
}

static void compare_files(struct checksums *registered, const struct tally_hash *root,
                          const struct tally_manifest *manifest, struct text *text)
{
    struct names added = {0}, changed = {0};

    qsort(registered->items, registered->count, sizeof *registered->items, compare_paths);
    for (size_t i = 0; i < manifest->files_count; i++) {
        const struct checksum here = checksum_of(root, &manifest->files[i]);
        const struct checksum *there =
            bsearch(&here, registered->items, registered->count, sizeof here, compare_paths);

        if (there == NULL)
            add_name(&added, manifest->files[i].path);
        else if (memcmp(there->content, here.content, sizeof here.content) != 0)
            add_name(&changed, manifest->files[i].path);
    }
    const size_t found = manifest->files_count - added.count;

    put_names(text, "added", &added);
    put_names(text, "changed", &changed);
    if (found < registered->count)
        text_put(text, "%s%zu %s missing", text->at > 0 ? "; " : "", registered->count - found,
                 registered->count - found == 1 ? "file is" : "files are");
}

static void compare_totals(const struct event_artifact *artifact,
                           const struct tally_manifest *manifest, struct text *text)
{
    if (artifact->file_count == 0)
        text_put(text, "the registration does not describe its files");
    else
        text_put(text,
                 "the registration does not list its files; it has %llu files with %llu bytes, "
                 "and this folder has %zu with %llu bytes",
                 (unsigned long long)artifact->file_count, (unsigned long long)artifact->size,
                 manifest->files_count, (unsigned long long)manifest->size);
}

static enum tally_err describe_registration(const struct event *event, const char *directory,
                                            const struct tally_manifest *manifest,
                                            struct arena *arena, struct text *text,
                                            struct tally_diag *diag)
{
    const struct event_artifact *artifact = event_artifact(event, "adapter");
    struct checksums registered = {0};

    if (artifact == NULL)
        return fail(diag, TALLY_E_NOT_FOUND, "%s is not a version", event->subject);
    if (hash_equal(&artifact->files_root, &manifest->root)) {
        text_put(text, "no file differs");
        return TALLY_OK;
    }
    const enum tally_err err = read_aliases(event, artifact, arena, &registered);

    if (err != TALLY_OK) return err;
    if (registered.count == 0)
        read_list(directory, manifest, &artifact->files_root, arena, &registered);
    if (registered.count > 0) compare_files(&registered, &artifact->files_root, manifest, text);
    if (text->at == 0) compare_totals(artifact, manifest, text);
    return TALLY_OK;
}

enum tally_err differences_describe(struct cluster cluster, const char *version,
                                    const char *directory,
                                    const struct tally_manifest *manifest,
                                    char to[DIFFERENCES_TEXT_SIZE], struct tally_diag *diag)
{
    struct text text = text_begin(to, DIFFERENCES_TEXT_SIZE);
    struct history_event registration;
    struct found_subject found;
    struct arena *arena = NULL;
    enum tally_err err = find_subject(cluster, version, &found, diag);

    if (err == TALLY_OK) err = arena_open(0, &arena);
    if (err == TALLY_OK)
        err = history_event(cluster, &found.registered, arena, &registration, diag);
    if (err == TALLY_OK)
        err =
            describe_registration(&registration.event, directory, manifest, arena, &text, diag);
    arena_close(arena);
    return err;
}

/* ---- same weights ------------------------------------------------------------------------ */

enum tally_err same_weights_find(struct cluster cluster, const char *environment,
                                 const char *directory, const struct tally_manifest *manifest,
                                 struct tally_same_weights *ret_same, struct tally_diag *diag)
{
    struct tally_hash digests[WEIGHTS_DIGESTS_MAX + 1];
    struct tally_question question = {
        .check = {.manifest_root = manifest->root.bytes, .environment = environment},
        .weights = digests};
    const struct tally_answer *answer = NULL;
    struct weight_digests weights;
    enum tally_err err = weights_read(directory, manifest, NULL, NULL, &weights, diag);

    if (err != TALLY_OK) return err;
    weights = weights_follow(&weights);
    /* A version that was registered below feature level 4 has only the alias "weights". */
    question.weights_count = weights.primary_count;
    memcpy(digests, weights.digests, weights.primary_count * sizeof *digests);
    if (!hash_is_zero(&weights.name)) digests[question.weights_count++] = weights.name;
    err = cluster.calls->answer(cluster.client, &question, &answer, diag);
    if (err != TALLY_OK) return err;
    (void)snprintf(ret_same->version, sizeof ret_same->version, "%s", answer->same_weights);
    cluster.calls->free_result(answer);
    /* The version is worth naming even if its files cannot be compared. */
    if (ret_same->version[0] == '\0' ||
        differences_describe(cluster, ret_same->version, directory, manifest,
                             ret_same->differences, NULL) != TALLY_OK)
        ret_same->differences[0] = '\0';
    return TALLY_OK;
}

enum tally_err tally_client_same_weights(struct tally_client *client, const char *environment,
                                         const char *directory,
                                         const struct tally_manifest *manifest,
                                         struct tally_same_weights *ret_same,
                                         struct tally_diag *diag)
{
    const struct cluster cluster = {&cluster_client_calls, client};

    return same_weights_find(cluster, environment, directory, manifest, ret_same, diag);
}
