/* Searches the revoked and the quarantined versions for the prompts of a
 * requested version. docs/reference/review.md describes the warning.
 *
 * The ledger attaches a finding to prompts only together with what they run on, so the same
 * prompts in another package are not stopped. This search compares single files by content,
 * whatever their names are, so that the approver at least learns of the finding. */
#include "review/dossier_work.h"

#include <ctype.h>
#include <fnmatch.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/texts.h"
#include "base/text/encoding.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "compare/versions.h"
#include "crypto/hash.h"
#include "formats/event/event_values.h"
#include "governance/state/subject.h"
#include "output/out.h"
#include "program/allocated.h"

enum { VERSIONS_MAX = 256, WARNINGS_MAX = 5 };

/* The files of a version or a base. A FILE is {path, sha256, key, prompt}, where `key` is the
 * hash of its text without white space, or its SHA-256 if the text is unavailable. */
struct files {
    struct arena *arena; /* of the history */
    struct history history;
    const struct event *registered;
    json_t *list;    /* [FILE]; NULL if the file list is unavailable */
    json_t *by_hash; /* each FILE under its `sha256` and its `key` */
    bool has_prompts;
};

enum { OWN, BASE, IN_USE, STOPPED, SIDES };

struct search {
    struct records records;
    const struct documents *store;
    json_t *request;
    const char *subjects[STOPPED]; /* of the other sides; "" if there is none */
    struct files sides[SIDES];
    json_t *seen;     /* the set of the stopped versions so far */
    json_t *released; /* the set of the hashes of released quarantines */
    size_t found;     /* those that share a prompt */
    size_t unknown;   /* those that could not be compared */
};

/* Hashes a text without its byte order mark and its white space. Returns whether it has two
 * consecutive words or any character beyond ASCII, which plain settings lack. */
static bool hash_text(struct bytes text, struct tally_hash *ret_hash)
{
    size_t start = bytes_begin_with(text, text_bytes("\xef\xbb\xbf")) ? 3 : 0;
    struct hash_state state;
    bool has_words = false;

    hash_begin(&state);
    for (size_t i = start; i <= text.size; i++) {
        const uint8_t byte = i < text.size ? text.data[i] : '\n';

        has_words |= byte >= 0x80 || (byte == ' ' && i > 0 && i + 1 < text.size &&
                                      isalpha(text.data[i - 1]) && isalpha(text.data[i + 1]));
        if (byte > ' ') continue;
        hash_update(&state, text.data + start, i - start);
        start = i + 1;
    }
    hash_finish(&state, ret_hash);
    return has_words;
}

static json_t *file_of(const struct version_side *side, const struct tally_manifest_file *file)
{
    const enum text_rank rank = texts_rank(file->path);
    const bool is_application = side->is_prompts || side->hosted != NULL;
    struct tally_hash key = file->digest;
    struct bytes stored = {0};
    const bool is_stored =
        contents_bytes(side->contents, file->path, &stored) == CONTENT_PRESENT;
    char *text = malloc(ENCODING_DECODED_SIZE(stored.size));
    bool has_words = is_application || rank == TEXT_OTHER; /* if the text is unavailable */

    if (text == NULL) return NULL;
    if (is_stored && encoding_decode(stored, text) != NULL)
        has_words = hash_text(text_bytes(text), &key) || (is_application && rank == TEXT_OTHER);
    free(text);
    return json_pack("{s:s, s:s, s:s, s:b}", "path", file->path, "sha256",
                     OUT_HEX(file->digest.bytes), "key", OUT_HEX(key.bytes), "prompt",
                     rank == TEXT_PROMPT || (rank <= TEXT_OTHER && has_words));
}

/* `subject` may be "". The caller closes the files even after an error. */
static enum tally_err open_files(struct records records, const struct documents *store,
                                 const char *subject, struct files *files)
{
    struct erasure_index erasures = {0};
    struct version_side side = {0};

    if (subject[0] == '\0') return TALLY_OK;
    records.arena = files->arena = arena_or_stop();
    enum tally_err err =
        records_of_subject(records, subject, &files->history, &files->registered);

    if (err != TALLY_OK || files->registered == NULL) return err;
    for (uint32_t i = 0; err == TALLY_OK && i < files->history.count; i++)
        err = erasure_index_add(&erasures, files->history.events[i].index,
                                &files->history.events[i].event);
    if (err == TALLY_OK) err = versions_open_side(files->registered, store, &erasures, &side);
    files->list = side.files_state == CONTENT_PRESENT ? json_array() : NULL;
    files->by_hash = json_object();
    for (size_t i = 0; err == TALLY_OK && i < side.manifest.files_count; i++) {
        if (side.manifest.files[i].size == 0) continue;
        json_t *file = file_of(&side, &side.manifest.files[i]);

        files->has_prompts |= out_true_in(file, "prompt");
        if (json_array_append_new(files->list, file) != 0 ||
            json_object_set(files->by_hash, out_text_in(file, "sha256"), file) != 0 ||
            json_object_set(files->by_hash, out_text_in(file, "key"), file) != 0)
            err = TALLY_E_NO_MEMORY;
    }
    contents_close(side.contents);
    erasure_index_free(&erasures);
    return err;
}

static void close_files(struct files *files)
{
    arena_close(files->arena);
    json_decref(files->list);
    json_decref(files->by_hash);
}

static const json_t *find_file(const struct files *files, const json_t *file)
{
    const json_t *same = json_object_get(files->by_hash, out_text_in(file, "sha256"));

    return same != NULL ? same : json_object_get(files->by_hash, out_text_in(file, "key"));
}

/* Is it a file that fine-tunes usually copy from their base? */
static bool is_stock(const json_t *file)
{
    const char *name = text_last_segment(out_text_in(file, "path"));

    return fnmatch("chat_template*", name, 0) == 0 || fnmatch("*config*.json", name, 0) == 0 ||
           fnmatch("*.py", name, 0) == 0 || strcmp(name, "template.txt") == 0 ||
           strcmp(name, "special_tokens_map.json") == 0 ||
           strcmp(name, "added_tokens.json") == 0;
}

/* Returns the paths of the version's files that are prompts of the stopped one. A file that the
 * version in use has too is listed only if the version has all of those prompts. */
static json_t *shared_paths(const struct files sides[SIDES])
{
    const bool serves =
        sides[IN_USE].registered != NULL &&
        text_same(sides[IN_USE].registered->subject, sides[STOPPED].registered->subject);
    json_t *paths = json_array(), *in_use = json_array();
    bool has_all = true;

    JSON_EACH (sides[STOPPED].list, file) {
        const json_t *own = find_file(&sides[OWN], file);

        if ((!out_true_in(file, "prompt") && !out_true_in(own, "prompt")) ||
            find_file(&sides[BASE], file) != NULL)
            continue;
        if (own == NULL)
            has_all &= is_stock(file);
        else if (serves || find_file(&sides[IN_USE], file) == NULL)
            (void)out_insert_sorted(paths, out_text_in(own, "path"));
        else if (!is_stock(file))
            (void)out_insert_sorted(in_use, out_text_in(own, "path"));
    }
    if (has_all) (void)json_array_extend(paths, in_use);
    json_decref(in_use);
    return paths;
}

/* Returns the revocation, or else the newest quarantine that was not released, or NULL. */
static const struct history_event *stop_of(const struct history *history)
{
    const struct history_event *stop = history_newest(history, EVENT_VERSION_REVOKED);

    for (uint32_t i = history->count; i > 0 && stop == NULL; i--) {
        const struct event *event = &history->events[i - 1].event;

        if (event->type == EVENT_VERSION_QUARANTINED &&
            !history_is_answered(history, &event->hash, EVENT_VERSION_RELEASED))
            stop = &history->events[i - 1];
    }
    return stop;
}

/* Compares the open sides. Without file lists, the registrations of two versions that have no
 * weights still show whether all their files are equal. */
static void compare(struct search *search, const struct history_event *stop)
{
    const struct files *own = &search->sides[OWN], *stopped = &search->sides[STOPPED];
    const struct tally_hash *root = &own->registered->files_root;
    const char *cause = event_value_text(stop->event.bytes, "cause", stopped->arena);
    json_t *paths = shared_paths(search->sides);
    const size_t count = json_array_size(paths);
    char line[1024];
    struct text text = text_begin(line, sizeof line);

    text_put(&text, "this version has prompts of %s, which was %s at %s with the cause %s",
             stop->event.subject,
             stop->event.type == EVENT_VERSION_REVOKED ? "revoked" : "quarantined",
             OUT_TIME_MS(stop->time_ms), cause == NULL ? "other" : cause);
    if (count > 1) text_put(&text, "; they are in %zu files, such as ", count);
    if (count == 1) text_put(&text, "; they are in ");
    if (count == 0 &&
        (hash_is_zero(root) || !hash_equal(root, &stopped->registered->files_root)))
        search->unknown += own->list == NULL || (stopped->list == NULL && own->has_prompts);
    else if (++search->found <= WARNINGS_MAX)
        out_append(search->request, "warnings",
                   json_pack("{s:s, s:s+, s:I}", "type", "stopped_prompts", "text", line,
                             count > 0 ? json_string_value(json_array_get(paths, 0)) : "",
                             "index", (json_int_t)stop->index));
    json_decref(paths);
}

static enum tally_err take_release(void *context, const struct history_event *item)
{
    const struct search *search = context;

    out_put(search->released, OUT_HEX(history_answered(&item->event)->bytes), json_true());
    return TALLY_OK;
}

/* The other sides are opened at the first stop, because many ledgers have none. */
static enum tally_err take_stop(void *context, const struct history_event *item)
{
    struct search *search = context;
    struct files *stopped = &search->sides[STOPPED];
    const char *subject = item->event.subject;
    enum tally_err err = TALLY_OK;

    if (text_same(subject, search->subjects[OWN]) || json_object_get(search->seen, subject) ||
        json_object_get(search->released, OUT_HEX(item->event.hash.bytes)))
        return TALLY_OK;
    if (json_object_set_new(search->seen, subject, json_true()) != 0) return TALLY_E_NO_MEMORY;
    if (json_object_size(search->seen) > VERSIONS_MAX) return TALLY_OK;
    for (int i = OWN; i < STOPPED && err == TALLY_OK && json_object_size(search->seen) == 1;
         i++)
        err =
            open_files(search->records, search->store, search->subjects[i], &search->sides[i]);
    *stopped = (struct files){0};
    if (err == TALLY_OK) err = open_files(search->records, search->store, subject, stopped);
    if (err == TALLY_OK && stopped->registered != NULL &&
        search->sides[OWN].registered != NULL && stop_of(&stopped->history) != NULL)
        compare(search, stop_of(&stopped->history));
    close_files(stopped);
    return err;
}

static void add_limits(const struct search *search, bool cut, json_t *facts)
{
    if (search->found > WARNINGS_MAX)
        dossier_limit(facts,
                      "only %d of the %zu revoked or quarantined versions with these "
                      "prompts are named",
                      WARNINGS_MAX, search->found);
    if (search->unknown > 0)
        dossier_limit(facts,
                      "the prompts could not be compared with those of %zu revoked or "
                      "quarantined version%s, because a file list is unavailable",
                      search->unknown, search->unknown == 1 ? "" : "s");
    if (cut || json_object_size(search->seen) > VERSIONS_MAX)
        dossier_limit(facts,
                      "the prompts were compared with at most %d revoked or "
                      "quarantined versions, and the ledger may have more",
                      VERSIONS_MAX);
}

enum tally_err stopped_prompts_warn(struct records records, const struct documents *store,
                                    struct json_t *request)
{
    json_t *facts = json_object_get(request, "facts");
    const bool renews = out_true_in(json_object_get(request, "last_approval"), "unchanged");
    const char *version = out_text_in(request, "version"),
               *base = out_text_in(json_object_get(facts, "base"), "subject"),
               *active = out_text_in(json_object_get(request, "active"), "version");
    struct search search = {
        .records = records,
        .store = store,
        .request = request,
        .subjects = {[OWN] = version, [BASE] = base, [IN_USE] = renews ? version : active},
        .seen = json_object(),
        .released = json_object()};
    const char *model = SUBJECT_TOP(version);
    enum tally_err err = history_scan_type(records.cluster, EVENT_VERSION_RELEASED,
                                           take_release, &search, records.diag);
    bool cut[4] = {false};

    /* The versions of the same model come first, so that a limit affects them last. */
    for (int i = 0; i < 4 && err == TALLY_OK; i++) {
        const struct history_search stops = {
            .subject = i < 2 ? model : NULL,
            .types =
                SEARCH_TYPES(i % 2 == 0 ? EVENT_VERSION_REVOKED : EVENT_VERSION_QUARANTINED)};

        err = records_scan(records, stops, take_stop, &search, &cut[i]);
    }
    add_limits(&search, cut[2] || cut[3], facts); /* these two searches include the others */
    for (int i = OWN; i < STOPPED; i++) close_files(&search.sides[i]);
    json_decref(search.seen);
    json_decref(search.released);
    return err;
}
