/* Explains why a folder is not a registered version or base.
 *
 * It compares the folder with the best description at hand: a file list that has the registered
 * root, the checksums in the registration, or else the counts and sizes. A checksum has only
 * 32 bits, so the result is a hint for people, and no verdict may depend on it. */
#include "client/workflow/register/differences.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/file_list.h"
#include "artifact/file_names.h"
#include "artifact/manifest.h"
#include "artifact/weights.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/documents/documents_client.h"
#include "client/read/history.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/register/contents.h"
#include "crypto/hash.h"
#include "formats/event/json/event_json.h"

/* ---- checksums --------------------------------------------------------------------------- */

static const char alias_kind[] = "files";

enum {
    PER_ALIAS = 8, /* an alias holds 64 bytes */
    NAMES_SHOWN = 5,
    NAME_SHOWN_SIZE = 80,
    STORE_TIMEOUT_MS = 2000,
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
    json_t *json = event_json_tree(event->bytes, arena);
    const json_t *aliases =
        json_object_get(json_array_get(json_object_get(json, "artifacts"),
                                       (size_t)(artifact - event->artifacts)),
                        "aliases");
    struct checksum *items =
        arena_zalloc(arena, json_array_size(aliases), PER_ALIAS * sizeof *items);
    size_t count = 0;

    JSON_EACH (aliases, alias) {
        const char *hex = out_text_in(alias, "digest");
        const size_t more = strlen(hex) / (2 * sizeof *items);

        if (items != NULL && out_is(alias, "kind", alias_kind) && more <= PER_ALIAS &&
            bytes_unhex(hex, strlen(hex), items + count, more * sizeof *items))
            count += more;
    }
    *ret_checksums = (struct checksums){items, count};
    const bool failed = json == NULL || items == NULL;

    json_decref(json);
    return failed ? TALLY_E_NO_MEMORY : TALLY_OK;
}

bool differences_has_file(const struct event *event, const struct tally_manifest_file *file,
                          struct arena *arena)
{
    const struct event_artifact *artifact = event_own_artifact(event);
    const struct checksum wanted = checksum_of(&artifact->files_root, file);
    struct checksums registered = {0};

    if (read_aliases(event, artifact, arena, &registered) != TALLY_OK) return false;
    for (size_t i = 0; i < registered.count; i++)
        if (memcmp(&registered.items[i], &wanted, sizeof wanted) == 0) return true;
    return false;
}

bool differences_has_path(const struct event *event, const char *path, struct arena *arena)
{
    const struct event_artifact *artifact = event_own_artifact(event);
    const struct checksum wanted =
        checksum_of(&artifact->files_root, &(struct tally_manifest_file){.path = path});
    struct checksums registered = {0};

    if (read_aliases(event, artifact, arena, &registered) != TALLY_OK) return false;
    for (size_t i = 0; i < registered.count; i++)
        if (memcmp(registered.items[i].path, wanted.path, sizeof wanted.path) == 0) return true;
    return false;
}

/* Looks for a file list with the registered root among the folder's leftovers. */
static bool read_list(const char *directory, const struct tally_manifest *manifest,
                      const struct tally_hash *root, struct arena *arena,
                      struct tally_manifest *ret_list)
{
    for (size_t i = 0; i < manifest->ignored_count; i++) {
        char path[DISK_PATH_MAX];

        (void)snprintf(path, sizeof path, "%s/%s", directory, manifest->ignored[i]);
        if (faults_ends(path, ".tlog-proof.files") &&
            file_list_read(path, root->bytes, arena, ret_list, NULL) == TALLY_OK)
            return true;
    }
    return false;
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

static void compare_lists(const struct tally_manifest *list,
                          const struct tally_manifest *manifest, struct text *text)
{
    struct names added = {0}, changed = {0}, missing = {0};

    for (size_t i = 0; i < manifest->files_count; i++) {
        const struct tally_manifest_file *here = &manifest->files[i];
        const struct tally_manifest_file *there = manifest_find(list, here->path);

        if (there == NULL || !hash_equal(&there->digest, &here->digest))
            add_name(there == NULL ? &added : &changed, here->path);
    }
    for (size_t i = 0; i < list->files_count; i++)
        if (manifest_find(manifest, list->files[i].path) == NULL)
            add_name(&missing, list->files[i].path);
    put_names(text, "added", &added);
    put_names(text, "changed", &changed);
    put_names(text, "missing", &missing);
}

/* Uses the list in the document store, unless it is erased. A refusal must not wait long for a
 * server or ask for a passphrase, so no key is used. */
static void compare_stored(struct cluster cluster, const struct event *event,
                           const struct tally_manifest *manifest, struct arena *arena,
                           struct text *text)
{
    static const enum event_type types[] = {EVENT_ERASURE_REQUESTED, EVENT_ERASURE_EXECUTED, 0};
    struct documents_client client = {.key_file = "", .timeout_ms = STORE_TIMEOUT_MS};
    struct erasure_index erasures = {0};
    struct tally_manifest list = {0};
    struct contents *contents = NULL;
    struct history history = {0};
    struct documents store;
    enum tally_err err = documents_choose(&client, NULL, &event->ledger_id, &store, NULL);

    if (err == TALLY_OK)
        err = history_read_types(cluster, event->subject, types, arena, &history, NULL);
    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++)
        err = erasure_index_add(&erasures, history.events[i].index, &history.events[i].event);
    if (err == TALLY_OK && contents_open(event, &store, &erasures, &contents) == TALLY_OK &&
        contents_files(contents, &list) == CONTENT_PRESENT)
        compare_lists(&list, manifest, text);
    contents_close(contents);
    erasure_index_free(&erasures);
    documents_client_close(&client);
}

static void compare_checksums(struct checksums *registered, const struct tally_hash *root,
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

static enum tally_err describe_registration(struct cluster cluster, const struct event *event,
                                            const char *directory,
                                            const struct tally_manifest *manifest,
                                            struct arena *arena, struct text *text,
                                            struct tally_diag *diag)
{
    const struct event_artifact *artifact = event_artifact(
        event, event->type == EVENT_BASE_MODEL_REGISTERED ? "weights" : "adapter");
    struct tally_manifest list = {0};
    struct checksums registered = {0};

    if (artifact == NULL)
        return fail(diag, TALLY_E_NOT_FOUND, "%s is not a version or a base", event->subject);
    if (hash_equal(&artifact->files_root, &manifest->root)) {
        text_put(text, "no file differs");
        return TALLY_OK;
    }
    const enum tally_err err = read_aliases(event, artifact, arena, &registered);

    if (err != TALLY_OK) return err;
    if (read_list(directory, manifest, &artifact->files_root, arena, &list))
        compare_lists(&list, manifest, text);
    else
        compare_stored(cluster, event, manifest, arena, text);
    if (text->at == 0 && registered.count > 0)
        compare_checksums(&registered, &artifact->files_root, manifest, text);
    if (text->at == 0 && artifact->file_count == 0)
        text_put(text, "the registration does not describe its files");
    if (text->at == 0)
        text_put(text,
                 "the registration does not list its files; it has %llu files with %llu bytes, "
                 "and this folder has %zu with %llu bytes",
                 (unsigned long long)artifact->file_count, (unsigned long long)artifact->size,
                 manifest->files_count, (unsigned long long)manifest->size);
    return TALLY_OK;
}

static enum tally_err read_registration(struct cluster cluster, const char *subject,
                                        struct arena *arena, struct history_event *ret_item,
                                        struct tally_diag *diag)
{
    struct found_subject found;
    const enum tally_err err = find_subject(cluster, subject, &found, diag);

    return err == TALLY_OK ? history_event(cluster, &found.registered, arena, ret_item, diag)
                           : err;
}

enum tally_err differences_describe(struct cluster cluster, const char *subject,
                                    const char *directory,
                                    const struct tally_manifest *manifest,
                                    char to[DIFFERENCES_TEXT_SIZE], struct tally_diag *diag)
{
    struct text text = text_begin(to, DIFFERENCES_TEXT_SIZE);
    struct history_event registration;
    struct arena *arena = NULL;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK) err = read_registration(cluster, subject, arena, &registration, diag);
    if (err == TALLY_OK)
        err = describe_registration(cluster, &registration.event, directory, manifest, arena,
                                    &text, diag);
    arena_close(arena);
    return err;
}

enum tally_err tally_client_differences(struct tally_client *client, const char *subject,
                                        const char *directory,
                                        const struct tally_manifest *manifest,
                                        char to[TALLY_DIFFERENCES_SIZE],
                                        struct tally_diag *diag)
{
    return differences_describe((struct cluster){&cluster_client_calls, client}, subject,
                                directory, manifest, to, diag);
}

/* ---- same weights ------------------------------------------------------------------------ */

/* A node names a version that has any one of the digests, such as that of a subfolder. Releases
 * differ in which digests are primary, so those of one side only have to occur on the other. */
static bool shares_only_some(const struct event_artifact *artifact,
                             const struct weight_digests *weights)
{
    if (artifact == NULL || artifact->digests_count == 0) return false;
    if (!hash_is_zero(&weights->name) && !weights->name_is_shared &&
        hash_equal(&artifact->weights, &weights->name))
        return false;
    for (uint32_t i = 0; i < weights->primary_count; i++)
        if (!hash_among(&weights->digests[i], artifact->digests, artifact->digests_count))
            return true;
    for (uint32_t i = 0; i < artifact->primary_count; i++)
        if (!hash_among(&artifact->digests[i], weights->digests, weights->count)) return true;
    return false;
}

/* Adds the files that differ, or removes a version that shares only some of the weights. If its
 * registration cannot be read, that is possible for every folder with several digests. */
static void compare_version(struct cluster cluster, const char *directory,
                            const struct tally_manifest *manifest,
                            const struct weight_digests *weights,
                            struct tally_same_weights *same)
{
    struct text text = text_begin(same->differences, sizeof same->differences);
    struct history_event registration;
    struct arena *arena = NULL;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK)
        err = read_registration(cluster, same->version, arena, &registration, NULL);
    if (err == TALLY_OK ? shares_only_some(event_own_artifact(&registration.event), weights)
                        : weights->primary_count > 1)
        same->version[0] = '\0';
    else if (err == TALLY_OK)
        err = describe_registration(cluster, &registration.event, directory, manifest, arena,
                                    &text, NULL);
    if (err != TALLY_OK) same->differences[0] = '\0';
    arena_close(arena);
}

enum tally_err same_weights_find(struct cluster cluster, const char *environment,
                                 const char *directory, const struct tally_manifest *manifest,
                                 const struct weight_digests *known,
                                 struct tally_same_weights *ret_same, struct tally_diag *diag)
{
    struct tally_hash digests[WEIGHTS_DIGESTS_MAX + 1];
    struct tally_question question = {
        .check = {.manifest_root = manifest->root.bytes, .environment = environment},
        .weights = digests};
    const struct tally_answer *answer = NULL;
    struct weight_digests weights;
    enum tally_err err = known != NULL
                             ? TALLY_OK
                             : weights_read(directory, manifest, NULL, NULL, &weights, diag);

    if (err != TALLY_OK) return err;
    weights = weights_follow(known != NULL ? known : &weights);
    /* A version that was registered below feature level 4 has only the alias "weights". */
    question.weights_count = weights.primary_count;
    memcpy(digests, weights.digests, weights.primary_count * sizeof *digests);
    if (!hash_is_zero(&weights.name)) digests[question.weights_count++] = weights.name;
    err = cluster.calls->answer(cluster.client, &question, &answer, diag);
    if (err != TALLY_OK) return err;
    (void)snprintf(ret_same->version, sizeof ret_same->version, "%s", answer->same_weights);
    cluster.calls->free_result(answer);
    ret_same->differences[0] = '\0';
    if (ret_same->version[0] != '\0')
        compare_version(cluster, directory, manifest, &weights, ret_same);
    return TALLY_OK;
}
