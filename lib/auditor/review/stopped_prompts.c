#include "auditor/review/stopped_prompts.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/texts.h"
#include "auditor/compare/versions.h"
#include "base/map.h"
#include "base/text/encoding.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/releases.h"
#include "crypto/hash.h"
#include "formats/event/event_values.h"
#include "governance/state/subject.h"
#include "program/allocated.h"

enum { VERSIONS_MAX = 256 };

struct file {
    const char *path;
    struct tally_hash sha256;
    struct tally_hash
        key; /* of its text without white space; `sha256` if that is unavailable */
    bool is_prompt;
};

/* The files of a version or a base, except for empty ones. */
struct files {
    struct region *region; /* holds all of the following */
    struct history history;
    const struct event *registered; /* NULL if there is no such subject */
    bool has_list;                  /* its file list is available */
    bool has_prompts;
    struct file *items;
    size_t count;
    MAP_OF(size_t) by_hash; /* the index of each file, under its `sha256` and its `key` */
};

struct search {
    struct records records;
    const struct documents *store;
    struct region *region; /* of the caller */
    struct dossier *dossier;
    const char *version_in_use; /* or NULL */
    struct stopped_prompts *warnings;

    struct files own, base, in_use;
    MAP_OF(bool) released; /* by the hash of a quarantine: it certainly has ended */
    MAP_OF(bool) seen;     /* the set of the stopped versions so far */
    size_t found;          /* those that share a prompt */
    size_t unknown;        /* those that could not be compared */
};

/* ---- the files of one subject ------------------------------------------------------------ */

static bool is_space_between_words(struct bytes text, size_t at)
{
    if (at == 0 || at + 1 >= text.size) return false;
    return text.data[at] == ' ' && isalpha(text.data[at - 1]) && isalpha(text.data[at + 1]);
}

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

        if (byte >= 0x80 || is_space_between_words(text, i)) has_words = true;
        if (byte > ' ') continue;
        hash_update(&state, text.data + start, i - start);
        start = i + 1;
    }
    hash_finish(&state, ret_hash);
    return has_words;
}

static struct file file_of(const struct version_side *side,
                           const struct tally_manifest_file *listed, struct region *region)
{
    const enum text_rank rank = texts_rank(listed->path);
    const bool is_application = side->is_prompts || side->hosted != NULL;
    struct file file = {
        .path = region_strdup(region, listed->path),
        .sha256 = listed->digest,
        .key = listed->digest,
    };
    struct bytes stored = {0};
    bool has_words = is_application || rank == TEXT_OTHER; /* if the text is unavailable */

    if (contents_bytes(side->contents, listed->path, &stored) == CONTENT_PRESENT) {
        char *text = allocated(malloc(ENCODING_DECODED_SIZE(stored.size)));

        if (encoding_decode_stored(stored, text) != NULL)
            has_words = hash_text(text_bytes(text), &file.key);
        free(text);
    }
    if (rank == TEXT_PROMPT || (is_application && rank == TEXT_OTHER))
        file.is_prompt = true;
    else
        file.is_prompt = rank <= TEXT_OTHER && has_words;
    return file;
}

static void add_files(struct files *files, const struct version_side *side)
{
    struct region *region = files->region;

    files->has_list = side->files_state == CONTENT_PRESENT;
    for (size_t i = 0; i < side->manifest.files_count; i++) {
        if (side->manifest.files[i].size == 0) continue;
        const struct file file = file_of(side, &side->manifest.files[i], region);

        *REGION_MAP_PUT(region, &files->by_hash, OUT_HEX(file.sha256.bytes)) = files->count;
        *REGION_MAP_PUT(region, &files->by_hash, OUT_HEX(file.key.bytes)) = files->count;
        REGION_APPEND(region, files->items, files->count, file);
        files->has_prompts |= file.is_prompt;
    }
}

/* Fills zeroed files. The caller closes their region, even after an error. */
static enum tally_err open_files(const struct search *search, const char *subject,
                                 struct files *files)
{
    struct records records = search->records;
    struct erasure_index erasures = {0};
    struct version_side side = {0};

    files->region = region_open();
    records.arena = region_arena(files->region);
    enum tally_err err =
        records_of_subject(records, subject, &files->history, &files->registered);

    if (err != TALLY_OK || files->registered == NULL) return err;
    for (uint32_t i = 0; err == TALLY_OK && i < files->history.count; i++)
        err = erasure_index_add(&erasures, files->history.events[i].index,
                                &files->history.events[i].event);
    if (err == TALLY_OK)
        err = versions_open_side(files->registered, search->store, &erasures, &side);
    if (err == TALLY_OK) add_files(files, &side);
    contents_close(side.contents);
    erasure_index_free(&erasures);
    return err;
}

/* Returns a file with the same bytes, or else one with the same text, or NULL. */
static const struct file *find_file(const struct files *files, const struct file *file)
{
    const size_t *index = MAP_GET(&files->by_hash, OUT_HEX(file->sha256.bytes));

    if (index == NULL) index = MAP_GET(&files->by_hash, OUT_HEX(file->key.bytes));
    return index == NULL ? NULL : &files->items[*index];
}

/* ---- the comparison with one stopped version --------------------------------------------- */

/* Is it a file that fine-tunes usually copy from their base? */
static bool is_stock(const struct file *file)
{
    const char *name = text_last_segment(file->path);

    return fnmatch("chat_template*", name, 0) == 0 || fnmatch("*config*.json", name, 0) == 0 ||
           fnmatch("*.py", name, 0) == 0 || strcmp(name, "template.txt") == 0 ||
           strcmp(name, "special_tokens_map.json") == 0 ||
           strcmp(name, "added_tokens.json") == 0;
}

/* A set of paths. */
struct paths {
    MAP_OF(bool) set;
    const char *first; /* in sorted order; NULL if the set is empty */
};

static void add_path(struct paths *paths, const char *path, struct region *region)
{
    *REGION_MAP_PUT(region, &paths->set, path) = true;
    if (paths->first == NULL || strcmp(path, paths->first) < 0) paths->first = path;
}

/* Counts the version's files that are prompts of the stopped one, and names one of them. A file
 * that the version in use has too counts only if the version has all of those prompts. */
static size_t count_shared(const struct search *search, const struct files *stopped,
                           const char **ret_example)
{
    const bool stopped_is_in_use =
        text_same(search->version_in_use, stopped->registered->subject);
    struct paths shared = {0}, also_in_use = {0};
    bool has_all = true;

    for (size_t i = 0; i < stopped->count; i++) {
        const struct file *file = &stopped->items[i];
        const struct file *own = find_file(&search->own, file);
        const bool is_prompt = file->is_prompt || (own != NULL && own->is_prompt);

        if (!is_prompt || find_file(&search->base, file) != NULL) continue;
        if (own == NULL)
            has_all &= is_stock(file);
        else if (stopped_is_in_use || find_file(&search->in_use, file) == NULL)
            add_path(&shared, own->path, stopped->region);
        else if (!is_stock(file))
            add_path(&also_in_use, own->path, stopped->region);
    }
    *ret_example = shared.first;
    if (!has_all) return shared.set.map.count;
    if (shared.first == NULL) *ret_example = also_in_use.first;
    return shared.set.map.count + also_in_use.set.map.count;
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

/* Without file lists, the registrations of two versions that have no weights still show whether
 * all their files are equal. */
static bool have_same_files(const struct files *a, const struct files *b)
{
    const struct tally_hash *root = &a->registered->files_root;

    return !hash_is_zero(root) && hash_equal(root, &b->registered->files_root);
}

/* Do the available file lists suffice to tell that no prompt is shared? */
static bool can_compare(const struct files *own, const struct files *stopped)
{
    if (!own->has_list) return false;
    return stopped->has_list || !own->has_prompts;
}

static const char *warning_of(const struct history_event *stop, size_t files_count,
                              const char *example, struct region *region)
{
    const char *how = stop->event.type == EVENT_VERSION_REVOKED ? "revoked" : "quarantined";
    const char *cause = event_value_text(stop->event.bytes, "cause", region_arena(region));
    const char *text = region_printf(
        region, "this version has prompts of %s, which was %s at %s with the cause %s",
        stop->event.subject, how, OUT_TIME_MS(stop->time_ms), cause == NULL ? "other" : cause);

    if (files_count == 0) return text;
    if (files_count == 1) return region_printf(region, "%s; they are in %s", text, example);
    return region_printf(region, "%s; they are in %zu files, such as %s", text, files_count,
                         example);
}

static void compare(struct search *search, const struct files *stopped)
{
    const struct history_event *stop = stop_of(&stopped->history);
    struct stopped_prompts *warnings = search->warnings;
    const char *example = NULL;

    if (stop == NULL || stopped->registered == NULL || search->own.registered == NULL) return;
    const size_t count = count_shared(search, stopped, &example);

    if (count == 0 && !have_same_files(&search->own, stopped)) {
        if (!can_compare(&search->own, stopped)) search->unknown++;
        return;
    }
    search->found++;
    if (warnings->count == STOPPED_PROMPTS_MAX) return;
    warnings->items[warnings->count++] = (struct stopped_prompt){
        .text = warning_of(stop, count, example, search->region),
        .index = stop->index,
    };
}

/* ---- the search -------------------------------------------------------------------------- */

static enum tally_err note_release(struct search *search, const struct event *release,
                                   bool counts)
{
    const char *quarantine = OUT_HEX(history_answered(release)->bytes);
    bool *released = MAP_PUT(search->records.arena, &search->released, quarantine);

    if (released == NULL) return TALLY_E_NO_MEMORY;
    *released = counts;
    return TALLY_OK;
}

static enum tally_err take_release(void *context, const struct history_event *item)
{
    return note_release(context, &item->event, true);
}

/* Finds the quarantines that the search can skip. One with an undone release is left to
 * stop_of(), because a later release may have ended it. */
static enum tally_err read_releases(struct search *search)
{
    const struct records records = search->records;
    struct history undone;
    enum tally_err err = history_scan_type(records.cluster, EVENT_VERSION_RELEASED,
                                           take_release, search, records.diag);

    if (err != TALLY_OK || search->released.map.count == 0) return err;
    err = releases_read_undone(records.cluster, EVENT_VERSION_RELEASED, NULL, records.arena,
                               &undone, records.diag);
    for (uint32_t i = 0; i < undone.count && err == TALLY_OK; i++)
        err = note_release(search, &undone.events[i].event, false);
    return err;
}

/* Opens the files that every comparison needs. */
static enum tally_err open_common_files(struct search *search)
{
    const struct dossier *dossier = search->dossier;
    enum tally_err err = open_files(search, dossier->version, &search->own);

    if (err == TALLY_OK && dossier->base != NULL)
        err = open_files(search, dossier->base->subject, &search->base);
    if (err == TALLY_OK && search->version_in_use != NULL)
        err = open_files(search, search->version_in_use, &search->in_use);
    return err;
}

static enum tally_err take_stop(void *context, const struct history_event *item)
{
    struct search *search = context;
    const char *version = item->event.subject;
    const bool *released = MAP_GET(&search->released, OUT_HEX(item->event.hash.bytes));
    struct files stopped = {0};
    enum tally_err err = TALLY_OK;

    if (text_same(version, search->dossier->version)) return TALLY_OK;
    if (released != NULL && *released) return TALLY_OK;
    if (MAP_GET(&search->seen, version) != NULL) return TALLY_OK;
    if (MAP_PUT(search->records.arena, &search->seen, version) == NULL)
        return TALLY_E_NO_MEMORY;
    if (search->seen.map.count > VERSIONS_MAX) return TALLY_OK;

    /* No file is read before the first stop, because many ledgers have none. */
    if (search->seen.map.count == 1) err = open_common_files(search);
    if (err == TALLY_OK) err = open_files(search, version, &stopped);
    if (err == TALLY_OK) compare(search, &stopped);
    region_close(stopped.region);
    return cluster_tolerate(search->records.cluster, err);
}

/* Compares the stopped versions of a model, or of all models if `model` is NULL. */
static enum tally_err scan_stops(struct search *search, const char *model, bool *ret_cut)
{
    const struct history_search revocations = {model,
                                               .types = SEARCH_TYPES(EVENT_VERSION_REVOKED)};
    const struct history_search quarantines = {
        model, .types = SEARCH_TYPES(EVENT_VERSION_QUARANTINED)};
    bool more_revocations = false, more_quarantines = false;
    enum tally_err err =
        records_scan(search->records, revocations, take_stop, search, &more_revocations);

    if (err == TALLY_OK)
        err = records_scan(search->records, quarantines, take_stop, search, &more_quarantines);
    *ret_cut = more_revocations || more_quarantines;
    return err;
}

static void add_limits(const struct search *search, bool cut)
{
    struct dossier_texts *limits = &search->dossier->limits;

    if (search->found > STOPPED_PROMPTS_MAX)
        dossier_texts_add(limits, search->region,
                          "only %d of the %zu revoked or quarantined versions with these "
                          "prompts are named",
                          STOPPED_PROMPTS_MAX, search->found);
    if (search->unknown > 0)
        dossier_texts_add(limits, search->region,
                          "the prompts could not be compared with those of %zu revoked or "
                          "quarantined version%s, because a file list is unavailable",
                          search->unknown, search->unknown == 1 ? "" : "s");
    if (cut || search->seen.map.count > VERSIONS_MAX)
        dossier_texts_add(limits, search->region,
                          "the prompts were compared with at most %d revoked or "
                          "quarantined versions, and the ledger may have more",
                          VERSIONS_MAX);
}

enum tally_err stopped_prompts_find(struct records records, const struct documents *store,
                                    struct dossier *dossier, const char *in_use,
                                    struct region *region, struct stopped_prompts *ret_found)
{
    struct search search = {
        .records = records,
        .store = store,
        .region = region,
        .dossier = dossier,
        .version_in_use = text_or_null(in_use),
        .warnings = ret_found,
    };
    bool cut = false;

    *ret_found = (struct stopped_prompts){0};
    enum tally_err err = read_releases(&search);

    /* The versions of the same model come first, so that a limit affects them last. The second
     * scan includes the first, and so decides whether the search was cut. */
    if (err == TALLY_OK) err = scan_stops(&search, SUBJECT_TOP(dossier->version), &cut);
    if (err == TALLY_OK) err = scan_stops(&search, NULL, &cut);
    add_limits(&search, cut);
    region_close(search.own.region);
    region_close(search.base.region);
    region_close(search.in_use.region);
    return err;
}
