/* Connects a new data set with the registered ones that have a file in common with it.
 *
 * The ledger connects data sets that list the same file, and a registration lists only
 * OVERLAPS_LISTED_MAX files. The search therefore prefers files that earlier registrations
 * list. It compares the other files with stored file lists, and names each data set that no
 * listed file connects.
 *
 * A generation loses an inherited exemption if it lists a withdrawn file that no source of it
 * lists. It must therefore list such a file if it is new, and should not if a source has it. */
#include "client/workflow/register/register.h"

#include <jansson.h>
#include <string.h>

#include "artifact/file_list.h"
#include "artifact/weights.h"
#include "base/map.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/history.h"
#include "client/read/releases.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/register/contents.h"
#include "client/workflow/register/data_files.h"
#include "client/workflow/register/data_sources.h"
#include "client/workflow/register/folder.h"
#include "client/workflow/remote.h"
#include "client/workflow/workflow.h"
#include "client/workflow/workflow_documents.h"
#include "crypto/hash.h"
#include "formats/event/event_documents.h"
#include "formats/event/feature.h"

/* ---- the search for overlaps ------------------------------------------------------------- */

enum { OVERLAPS_LISTED_MAX = EVENT_DATA_FILES_LISTED_MAX };

/* Why the registration names a related data set, by priority. */
enum naming { GIVEN, FLAGGED, OVERLAPPING, UNNAMED };

/* What the sources of the new data set say about a file, in the order in which files are
 * listed. */
enum rank {
    LISTED_BY_SOURCE,
    NOT_IN_SOURCE,
    IN_SOURCE,
    IN_SOURCE_AND_FLAGGED, /* a data set lists it that was withdrawn or quarantined */
    RANKS,
};

/* The keys of the maps are subjects, unless noted. */
struct search {
    struct workflow_run *run;
    struct arena *arena;       /* of the maps */
    struct data_files files;   /* of the new data set */
    struct tally_hash primary; /* its primary digest, or zeros */
    struct tally_hash root;
    MAP_OF(bool) flagged; /* data sets that were ever withdrawn or quarantined */
    bool knows_flagged;

    bool *listed; /* for each of `files`: the registration must list it */
    uint32_t listed_count;
    enum rank *ranks; /* for each of `files` */
    bool has_sources;
    MAP_OF(enum naming) related;   /* all that have a file in common with it */
    struct data_overlaps overlaps; /* the registrations that were found to have one */

    struct data_lists lists;
    MAP_OF(struct tally_hash) unknown; /* the primary digests of those with unknown files */
    MAP_OF(bool) compared; /* by primary digest: whether these data overlap, if that is known */
};

enum comparison { UNKNOWN, APART, OVERLAP };

/* List a file if there is space. Is it listed now? */
static bool choose(struct search *search, size_t at)
{
    if (!search->listed[at] && search->listed_count < OVERLAPS_LISTED_MAX) {
        search->listed[at] = true;
        search->listed_count++;
    }
    return search->listed[at];
}

/* The position of a file that the other data set lists, preferably one that is chosen. */
static size_t common_file(const struct search *search, const struct event_artifact *other)
{
    size_t best = search->files.count;

    for (uint32_t i = 0; i < data_files_listed(other); i++) {
        const size_t at = data_files_find_listed(&search->files, other, i);

        if (at == search->files.count) continue;
        if (search->listed[at]) return at;
        if (best == search->files.count || search->ranks[at] < search->ranks[best] ||
            (search->ranks[at] == search->ranks[best] && at < best))
            best = at;
    }
    return best;
}

static enum tally_err add_subject(void *context, const struct history_event *item)
{
    struct search *search = context;

    return MAP_PUT(search->arena, &search->flagged, item->event.subject) != NULL
               ? TALLY_OK
               : TALLY_E_NO_MEMORY;
}

/* Fill in search->flagged once. Their number grows with the ledger's age, so only a
 * search that needs them reads them. */
static enum tally_err find_flagged(struct search *search)
{
    struct workflow_run *run = search->run;

    if (search->knows_flagged) return TALLY_OK;
    search->knows_flagged = true;
    const enum tally_err err = history_scan_type(run->cluster, EVENT_DATASET_CONSENT_WITHDRAWN,
                                                 add_subject, search, &run->diag);

    if (err != TALLY_OK) return err;
    return history_scan_type(run->cluster, EVENT_DATASET_QUARANTINED, add_subject, search,
                             &run->diag);
}

/* One file that returns from a flagged data set is enough to end an exemption. */
static enum tally_err compare_flagged(void *context, const struct history_event *item,
                                      bool *ret_stop)
{
    struct search *search = context;
    const struct event_artifact *flagged = event_artifact(&item->event, "data");
    bool has_returned = false;

    *ret_stop = false;
    if (MAP_GET(&search->flagged, item->event.subject) == NULL) return TALLY_OK;
    for (uint32_t i = 0; i < data_files_listed(flagged); i++) {
        const size_t at = data_files_find_listed(&search->files, flagged, i);

        if (at == search->files.count) continue;
        if (search->ranks[at] == IN_SOURCE) search->ranks[at] = IN_SOURCE_AND_FLAGGED;
        if (search->ranks[at] == NOT_IN_SOURCE && !has_returned)
            has_returned = choose(search, at);
    }
    return TALLY_OK;
}

/* If the source's file list is not available, only the files that it lists are known. */
static enum tally_err rank_by_source(struct search *search, const struct event *source)
{
    const struct event_artifact *data = event_artifact(source, "data");
    struct tally_manifest list = {0};
    const enum tally_err err =
        event_lists_all_files(data)
            ? TALLY_OK
            : data_files_read_list(&search->lists, source, search->arena, &list);

    search->has_sources = true;
    for (size_t i = 0; err == TALLY_OK && i < list.files_count; i++) {
        const size_t at = data_files_find(&search->files, &list.files[i].digest);

        if (at < search->files.count && search->ranks[at] == NOT_IN_SOURCE)
            search->ranks[at] = IN_SOURCE;
    }
    for (uint32_t i = 0; i < data_files_listed(data); i++) {
        const size_t at = data_files_find_listed(&search->files, data, i);

        if (at < search->files.count) search->ranks[at] = LISTED_BY_SOURCE;
    }
    return err == TALLY_E_NO_MEMORY ? err : TALLY_OK;
}

static enum tally_err rank_files(struct search *search)
{
    struct workflow_run *run = search->run;
    enum tally_err err = TALLY_OK;

    search->ranks = arena_zalloc(search->arena, search->files.count, sizeof *search->ranks);
    if (search->ranks == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < search->files.count; i++) search->ranks[i] = NOT_IN_SOURCE;
    if (search->files.count <= OVERLAPS_LISTED_MAX) return TALLY_OK; /* all are listed */
    JSON_EACH (json_object_get(run->payload, "derived_from"), source) {
        const char *subject = json_string_value(source);
        struct history history = {.count = 0};

        if (err == TALLY_OK && event_subject_kind(subject, NULL) == SUBJECT_DATASET)
            err = history_read(run->cluster, subject, EVENT_DATASET_REGISTERED, search->arena,
                               &history, &run->diag);
        if (err == TALLY_OK && history.count > 0)
            err = rank_by_source(search, &history.events[0].event);
    }
    return err;
}

/* Compare with the files that a registration does not list. */
static enum tally_err compare_unlisted(const struct search *search, const struct event *event,
                                       enum comparison *ret_comparison)
{
    const struct event_artifact *other = event_artifact(event, "data");
    const struct data_files *own = &search->files;
    struct tally_manifest list = {0};
    struct arena *arena = NULL;

    *ret_comparison = APART;
    if (event_lists_all_files(other)) return TALLY_OK;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK) err = data_files_read_list(&search->lists, event, arena, &list);
    if (err != TALLY_OK) *ret_comparison = UNKNOWN;
    for (size_t i = 0; err == TALLY_OK && i < list.files_count; i++)
        if (data_files_find(own, &list.files[i].digest) < own->count) *ret_comparison = OVERLAP;
    arena_close(arena);
    return err == TALLY_E_NO_MEMORY ? err : TALLY_OK;
}

/* A data set keeps the naming with which it was first added. */
static enum tally_err add_related(struct search *search, const char *subject,
                                  enum naming naming)
{
    if (MAP_GET(&search->related, subject) != NULL) return TALLY_OK;
    enum naming *entry = MAP_PUT(search->arena, &search->related, subject);

    if (entry == NULL) return TALLY_E_NO_MEMORY;
    *entry = naming;
    return TALLY_OK;
}

static enum tally_err keep_overlap(struct search *search, const struct history_event *item)
{
    const struct bytes bytes = arena_copy(search->arena, item->event.bytes);
    struct history_event kept = {.index = item->index};
    const enum tally_err err = bytes.data == NULL
                                   ? TALLY_E_NO_MEMORY
                                   : event_decode(bytes, search->arena, &kept.event, NULL);

    if (err != TALLY_OK) return err;
    return ARENA_APPEND(search->arena, search->overlaps.items, search->overlaps.count, kept);
}

static enum tally_err compare_registration(void *context, const struct history_event *item,
                                           bool *ret_stop)
{
    struct search *search = context;
    const char *subject = item->event.subject;
    const struct event_artifact *other = event_artifact(&item->event, "data");
    const struct tally_hash *primary =
        other->primary_count > 0 ? &other->digests[0] : &other->manifest_root;
    enum comparison comparison = OVERLAP;

    *ret_stop = false;
    if (strcmp(subject, search->run->subject) == 0) return TALLY_OK;
    const size_t at = common_file(search, other);
    bool connected = hash_equal(primary, &search->primary) ||
                     hash_equal(&other->manifest_root, &search->root);

    if (!connected && at < search->files.count) {
        connected = choose(search, at);
    } else if (!connected && compare_unlisted(search, &item->event, &comparison) != TALLY_OK) {
        return TALLY_E_NO_MEMORY;
    }
    if (comparison == UNKNOWN) {
        struct tally_hash *unknown = MAP_PUT(search->arena, &search->unknown, subject);

        if (unknown != NULL) *unknown = *primary;
        return unknown != NULL ? TALLY_OK : TALLY_E_NO_MEMORY;
    }
    bool *overlap = MAP_PUT(search->arena, &search->compared, OUT_HEX(primary->bytes));

    if (overlap == NULL) return TALLY_E_NO_MEMORY;
    *overlap = comparison == OVERLAP;
    if (!*overlap) return TALLY_OK;
    const enum tally_err err = keep_overlap(search, item);

    return err == TALLY_OK ? add_related(search, subject, connected ? UNNAMED : OVERLAPPING)
                           : err;
}

static bool is_fully_listed(void *context, const struct history_event *item)
{
    (void)context;
    return event_lists_all_files(event_artifact(&item->event, "data"));
}

/* Compares the data sets that list one of the files, or whose other files are only in a
 * document. Then it looks for other names of those whose files are unknown. */
static enum tally_err compare_candidates(struct search *search)
{
    struct workflow_run *run = search->run;
    struct event_terms terms = {0};
    struct history_search candidates = {.types = SEARCH_TYPES(EVENT_DATASET_REGISTERED),
                                        .terms = &terms,
                                        .oldest_first = true,
                                        .context = search};

    event_terms_add(&terms, search->arena, term_of_text(TERM_UNLISTED));
    event_terms_add(&terms, search->arena, term_of_digest(&search->root));
    event_terms_add(&terms, search->arena, term_of_digest(&search->primary));
    for (size_t i = 0; i < search->files.count; i++)
        event_terms_add(&terms, search->arena, term_of_digest(&search->files.digests[i]));
    enum tally_err err = search->has_sources ? find_flagged(search) : TALLY_OK;

    /* Files that return are chosen first, because other overlaps can fill the list. */
    if (err == TALLY_OK && search->has_sources && search->flagged.map.count > 0)
        err = search_each(run->cluster, &candidates, compare_flagged, &run->diag);
    if (err == TALLY_OK)
        err = search_each(run->cluster, &candidates, compare_registration, &run->diag);
    if (err == TALLY_OK && search->unknown.map.count > 0) err = find_flagged(search);
    if (err != TALLY_OK) return err;
    terms = (struct event_terms){0};
    MAP_EACH (&search->unknown, primary)
        if (MAP_GET(&search->flagged, map_key(primary)) != NULL &&
            MAP_GET(&search->compared, OUT_HEX(primary->bytes)) == NULL)
            event_terms_add(&terms, search->arena, term_of_digest(primary));
    candidates.accept = is_fully_listed;
    return search_each(run->cluster, &candidates, compare_registration, &run->diag);
}

/* The registrations of one data set's data. */
struct other_names {
    struct search *search;
    const struct event_artifact *data;
};

static enum tally_err add_other_name(void *context, const struct history_event *item,
                                     bool *ret_stop)
{
    const struct other_names *names = context;
    const struct event_artifact *data = names->data;
    const struct event_artifact *other = event_artifact(&item->event, "data");
    const bool is_same = hash_equal(&other->manifest_root, &data->manifest_root) ||
                         (data->primary_count > 0 &&
                          hash_among(data->digests, other->digests, other->primary_count));

    *ret_stop = false;
    if (!is_same || strcmp(item->event.subject, names->search->run->subject) == 0)
        return TALLY_OK;
    return add_related(names->search, item->event.subject, OVERLAPPING);
}

/* A declared overlap connects two names, so it needs every name of the same data. */
static enum tally_err add_other_names(struct search *search, const char *subject)
{
    struct workflow_run *run = search->run;
    struct history history = {.count = 0};
    struct event_terms terms = {0};
    const enum tally_err err = history_read(run->cluster, subject, EVENT_DATASET_REGISTERED,
                                            search->arena, &history, &run->diag);

    if (err != TALLY_OK || history.count == 0) return err;
    struct other_names names = {search, event_artifact(&history.events[0].event, "data")};
    const struct history_search same = {.types = SEARCH_TYPES(EVENT_DATASET_REGISTERED),
                                        .terms = &terms,
                                        .oldest_first = true,
                                        .context = &names};

    event_terms_add(&terms, search->arena, term_of_digest(&names.data->manifest_root));
    if (names.data->primary_count > 0)
        event_terms_add(&terms, search->arena, term_of_digest(names.data->digests));
    return search_each(run->cluster, &same, add_other_name, &run->diag);
}

/* Fill in the later groups of members. Errors, reported: those of the client,
 * TALLY_E_NO_MEMORY. */
static enum tally_err find_overlaps(struct workflow_run *run, struct search *search)
{
    data_lists_open(run, &search->lists);
    search->listed = arena_zalloc(search->arena, search->files.count, sizeof(bool));
    enum tally_err err = search->listed == NULL ? TALLY_E_NO_MEMORY : rank_files(search);

    if (err == TALLY_OK) err = compare_candidates(search);
    /* The same data may be registered under another name, with a list of their files. */
    MAP_EACH (&search->unknown, primary) {
        const bool *overlap = MAP_GET(&search->compared, OUT_HEX(primary->bytes));

        if (err == TALLY_OK && overlap != NULL && *overlap)
            err = add_related(search, map_key(primary), OVERLAPPING);
    }
    JSON_EACH (json_object_get(run->payload, "shares_files_with"), given)
        if (err == TALLY_OK && remote_may_add(run->context, REMOTE_ADDS_LINKS))
            err = add_other_names(search, json_string_value(given));
    /* Findings decide which data sets are named if not all names fit. */
    if (err == TALLY_OK && search->related.map.count > LIMIT_REPEATED)
        err = find_flagged(search);
    MAP_EACH (&search->related, naming)
        if (*naming == OVERLAPPING && MAP_GET(&search->flagged, map_key(naming)) != NULL)
            *naming = FLAGGED;
    /* Data sets that are registered at the same time then tend to list the same files. */
    for (enum rank rank = LISTED_BY_SOURCE; err == TALLY_OK && rank < RANKS; rank++)
        for (size_t i = 0; i < search->files.count; i++)
            if (search->ranks[i] == rank) (void)choose(search, i);
    return err == TALLY_OK ? workflow_store_failure(run) : find_checked(run, err);
}

/* ---- findings that may be inherited unnoticed -------------------------------------------- */

enum { UNCOMPARED_SHOWN = 5 };

/* Print a note for each open finding of a data set that could not be compared. The node's
 * remarks name those that the ledger knows of. */
static enum tally_err tell_uncompared(struct workflow_run *run, const struct search *search)
{
    enum tally_err err = TALLY_OK;
    uint32_t told = 0;

    MAP_EACH (&search->unknown, primary) {
        const char *subject = map_key(primary);
        struct history history;

        if (err != TALLY_OK || told == UNCOMPARED_SHOWN) break;
        if (MAP_GET(&search->flagged, subject) == NULL ||
            MAP_GET(&search->related, subject) != NULL ||
            MAP_GET(&search->compared, OUT_HEX(primary->bytes)) != NULL)
            continue;
        err = find_without_results(run, subject, &history);
        if (err == TALLY_OK)
            err = find_checked(
                run, releases_remove_undone(run->cluster, run->arena, &history, &run->diag));
        const struct history_event *finding =
            err == TALLY_OK ? find_open_data_finding(&history) : NULL;

        if (finding == NULL) continue;
        told++;
        context_note(run->context,
                     "warning: %s is %s, and its file list is not available for a comparison; "
                     "if %s has one of its files, name it with --shares-files-with",
                     subject,
                     finding->event.type == EVENT_DATASET_QUARANTINED ? "in quarantine"
                                                                      : "withdrawn",
                     run->subject);
    }
    return err;
}

/* ---- the registration -------------------------------------------------------------------- */

static const char shares_field[] = "shares_files_with";

enum { NAMES_SHOWN = 5 };

static json_t *artifact_of(const struct workflow_run *run)
{
    return json_array_get(json_object_get(run->event, "artifacts"), 0);
}

/* Later registrations compare their files with this list. */
static enum tally_err commit_list(struct workflow_run *run)
{
    const struct bytes list = file_list_of(&run->manifest, run->arena);
    struct documents store;

    if (list.data != NULL && workflow_store(run, &store, NULL) == TALLY_OK)
        return workflow_commit_derived(run, MODEL_CARD_FILES, list, list, false);
    context_note(run->context,
                 "warning: the list of files cannot be stored, so later data sets are compared "
                 "with only %d of them",
                 OVERLAPS_LISTED_MAX);
    return TALLY_OK;
}

/* A retry must be identical, whatever has been registered since. */
static enum tally_err take_again(struct workflow_run *run)
{
    json_t *named =
        json_object_get(json_object_get(run->earlier, "dataset_registered"), shares_field);
    const json_t *given = json_object_get(run->payload, shares_field);
    struct event_documents documents;
    size_t kept = 0;

    JSON_EACH (named, item) kept += json_equal(item, json_array_get(given, kept)) != 0;
    if (named != NULL && kept == json_array_size(given) &&
        json_object_set(run->payload, shares_field, named) != 0)
        return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    const enum tally_err err = event_documents(run->before, run->arena, &documents);

    if (err != TALLY_OK) return context_fail(run->context, err, NULL);
    return event_document(&documents, MODEL_CARD_FILES) != NULL ? commit_list(run) : TALLY_OK;
}

static enum tally_err list_files(struct workflow_run *run, const struct search *search)
{
    json_t *aliases = json_object_get(artifact_of(run), "aliases");

    for (size_t i = 0; i < search->files.count && run->manifest.files_count != 1; i++)
        if (search->listed[i] &&
            json_array_append_new(
                aliases, workflow_alias(EVENT_ALIAS_DATA_FILE, &search->files.digests[i])) != 0)
            return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    return TALLY_OK;
}

/* If not all names fit, those that the user gave come first, and then those with findings. */
static enum tally_err name_data_sets(struct workflow_run *run, const struct search *search)
{
    size_t count = 0;

    (void)json_array_clear(json_object_get(run->payload, shares_field));
    for (enum naming pass = GIVEN; pass < UNNAMED; pass++)
        MAP_EACH (&search->related, naming)
            if (*naming == pass && count++ < LIMIT_REPEATED &&
                !out_insert_sorted(workflow_list(run->payload, shares_field), map_key(naming)))
                return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    if (count > LIMIT_REPEATED)
        context_note(run->context,
                     "warning: a registration can name only %d data sets, so findings do not "
                     "pass between this one and %zu others that have some of its files",
                     LIMIT_REPEATED, count - LIMIT_REPEATED);
    return TALLY_OK;
}

static void tell_related(const struct workflow_run *run, const struct search *search)
{
    char line[NAMES_SHOWN * (LIMIT_SUBJECT_SIZE + 2) + 32];
    struct text text = text_begin(line, sizeof line);
    size_t count = 0;

    MAP_EACH (&search->related, naming)
        if (count++ < NAMES_SHOWN)
            text_put(&text, "%s%s", count == 1 ? "" : ", ", map_key(naming));
    if (count > NAMES_SHOWN) text_put(&text, " and %zu more", count - NAMES_SHOWN);
    if (count > 0)
        context_note(run->context,
                     "%s has files in common with %s; a withdrawal or a quarantine on either "
                     "side also applies to the other, unless that is exempt from it",
                     run->subject, line);
}

static enum tally_err describe_new(struct workflow_run *run, struct search *search)
{
    const json_t *given = json_object_get(run->payload, shares_field);
    struct weight_digests weights = {.count = 0};
    enum tally_err err = data_files_of(&run->manifest, search->arena, &search->files);

    if (err == TALLY_OK && run->manifest.files_count > 0)
        err = weights_of_data(&run->manifest, &weights);
    search->primary = weights.digests[0];
    JSON_EACH (given, name)
        if (err == TALLY_OK) err = add_related(search, json_string_value(name), GIVEN);
    return err == TALLY_OK ? TALLY_OK : context_fail(run->context, err, NULL);
}

static enum tally_err offer_splits(struct workflow_run *run, struct search *search)
{
    const enum tally_err err = data_sources_offer_splits(run, &search->overlaps);

    if (err != TALLY_OK) return err;
    JSON_EACH (json_object_get(run->payload, shares_field), name)
        if (add_related(search, json_string_value(name), GIVEN) != TALLY_OK)
            return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    return TALLY_OK;
}

/* A draft is never changed, so its caller is told the sources, and can ask for another one. */
static enum tally_err suggest_sources(struct workflow_run *run, const struct search *search)
{
    const struct command_remote *remote = run->context->remote;
    bool added = false;

    if (remote == NULL || remote->artifact == NULL || !remote->artifact->is_draft)
        return TALLY_OK;
    struct workflow_run local = {.context = &(struct command_context){0},
                                 .cluster = run->cluster,
                                 .payload = json_deep_copy(run->payload)};

    if (local.payload == NULL) return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    memcpy(local.subject, run->subject, sizeof local.subject);
    struct data_overlaps overlaps = search->overlaps;

    overlaps.may_copy_licence = false;
    const enum tally_err err = data_sources_declare(&local, &overlaps, false, &added);

    if (err == TALLY_OK && added)
        run->sources = json_incref(json_object_get(local.payload, "derived_from"));
    json_decref(local.payload);
    return err == TALLY_OK ? err : context_fail(run->context, err, &local.diag);
}

/* The sources decide which files of a large data set are listed, so a new source needs a second
 * comparison. */
static enum tally_err compare(struct workflow_run *run, struct search *search, bool may_ask)
{
    const struct search empty = *search;
    bool has_new_source = false;
    enum tally_err err = describe_new(run, search);

    if (err == TALLY_OK) err = find_overlaps(run, search);
    search->overlaps.files = &search->files;
    search->overlaps.primary = &search->primary;
    search->overlaps.lists = &search->lists;
    search->overlaps.may_copy_licence = true;
    if (err == TALLY_OK)
        err = data_sources_declare(run, &search->overlaps, may_ask, &has_new_source);
    if (err == TALLY_OK && may_ask) err = suggest_sources(run, search);
    if (err == TALLY_OK && may_ask) err = offer_splits(run, search);
    if (err != TALLY_OK || !has_new_source || search->files.count <= OVERLAPS_LISTED_MAX)
        return err;
    *search = empty;
    err = describe_new(run, search);
    return err == TALLY_OK ? find_overlaps(run, search) : err;
}

static enum tally_err connect_data_set(struct workflow_run *run, struct tally_hash root,
                                       bool is_first_attempt)
{
    struct search search = {.run = run, .root = root};
    enum tally_err err = arena_open(0, &search.arena);

    if (err != TALLY_OK) return context_fail(run->context, err, NULL);
    err = compare(run, &search, is_first_attempt);
    if (err == TALLY_OK) err = list_files(run, &search);
    if (err == TALLY_OK && is_first_attempt && search.files.count >= OVERLAPS_LISTED_MAX)
        err = commit_list(run);
    if (err == TALLY_OK) err = name_data_sets(run, &search);
    if (err == TALLY_OK) tell_related(run, &search);
    if (err == TALLY_OK) err = tell_uncompared(run, &search);
    arena_close(search.arena);
    return err;
}

/* Returns whether the event lacks the name of an overlap that the ledger cannot find itself. */
static bool warn_of_unnamed(const struct workflow_run *run, const struct search *search)
{
    size_t count = 0;

    MAP_EACH (&search->related, naming)
        if (*naming != GIVEN && *naming < UNNAMED && count++ < NAMES_SHOWN)
            context_note(run->context,
                         "warning: %s has files of %s, but findings pass between them only if "
                         "it has --shares-files-with=%s",
                         run->subject, map_key(naming), text_last_segment(map_key(naming)));
    return count > 0;
}

enum tally_err data_set_warn(struct workflow_run *run)
{
    struct search search = {.run = run, .root = run->manifest.root};
    uint32_t level = 0;
    enum tally_err err = find_level(run, &level);

    if (err != TALLY_OK || !level_has(level, FEATURE_DATA_SET_OVERLAPS) ||
        run->manifest.files_count == 0)
        return err;
    err = arena_open(0, &search.arena);
    if (err != TALLY_OK) return context_fail(run->context, err, NULL);
    err = compare(run, &search, true);
    if (err == TALLY_OK && !warn_of_unnamed(run, &search)) tell_related(run, &search);
    if (err == TALLY_OK) err = tell_uncompared(run, &search);
    arena_close(search.arena);
    return err;
}

/* The ledger denies a second registration, but its remedy is another name. */
static enum tally_err check_class(struct workflow_run *run)
{
    struct history history = {.count = 0};

    if (!workflow_has(run, "data_class")) return TALLY_OK;
    enum tally_err err =
        find_require_level(run, FEATURE_LEVEL(FEATURE_DATA_CLASSES), "--data-class");

    if (err == TALLY_OK)
        err = find_history(run, run->subject, EVENT_DATASET_REGISTERED, &history);
    if (err == TALLY_OK && history.count > 0)
        context_note(run->context,
                     "%s is already registered; only 'tally correct' sets or changes its class",
                     run->subject);
    return err;
}

/* Call it before the comparison. The genesis stands for "none". */
static enum tally_err expect_newest(struct workflow_run *run)
{
    const struct history_search all = {.types = SEARCH_TYPES(EVENT_DATASET_REGISTERED)};
    const struct history_event *newest = NULL;
    struct tally_hash head = {{0}};
    enum tally_err err = search_first(run->cluster, &all, run->arena, &newest, &run->diag);

    if (err == TALLY_OK && newest != NULL)
        head = newest->event.hash;
    else if (err == TALLY_OK)
        err = cluster_ledger_id(run->cluster, &head, &run->diag);
    if (err != TALLY_OK) return find_checked(run, err);
    return workflow_put(run, run->event, "expected_head",
                        out_json_hex(head.bytes, sizeof head.bytes));
}

enum tally_err data_set_compare_again(struct workflow_run *run)
{
    json_t *aliases = json_object_get(artifact_of(run), "aliases");
    struct tally_hash root = {{0}};
    const enum tally_err err = expect_newest(run);

    for (size_t i = json_array_size(aliases); i > 0; i--)
        if (out_is(json_array_get(aliases, i - 1), "kind", EVENT_ALIAS_DATA_FILE))
            (void)json_array_remove(aliases, i - 1);
    (void)json_object_del(run->event, "event_id");
    (void)out_hash_in(artifact_of(run), "manifest_root", &root);
    return err == TALLY_OK ? connect_data_set(run, root, false) : err;
}

void data_set_accept_races(struct workflow_run *run)
{
    if (run->row->type == EVENT_DATASET_REGISTERED)
        (void)json_object_del(run->event, "expected_head");
}

enum tally_err data_set_take(struct workflow_run *run)
{
    const struct event_artifact *earlier =
        run->earlier == NULL ? NULL : event_artifact(run->before, "data");
    struct tally_hash root = {{0}};
    uint32_t level = 0;

    (void)out_hash_in(artifact_of(run), "manifest_root", &root);
    if (earlier != NULL && hash_equal(&earlier->manifest_root, &root)) return take_again(run);
    enum tally_err err = find_level(run, &level);

    if (err == TALLY_OK && level_has(level, FEATURE_DATA_SET_EXPECTED_HEAD) &&
        remote_may_add(run->context, REMOTE_ADDS_HEAD) && run->manifest.files_count > 0)
        err = expect_newest(run);
    if (err == TALLY_OK) err = check_class(run);
    if (err != TALLY_OK) return err;
    JSON_EACH (json_object_get(run->payload, "derived_from"), source)
        if (!level_has(level, FEATURE_GENERATED_DATA) &&
            !text_begins(json_string_value(source), "dataset/"))
            return find_require_level(run, FEATURE_LEVEL(FEATURE_GENERATED_DATA),
                                      "--derived-from with a base or a version");
    if (level_has(level, FEATURE_DATA_SET_OVERLAPS)) return connect_data_set(run, root, true);
    if (workflow_has(run, "derived_from"))
        return find_require_level(run, FEATURE_LEVEL(FEATURE_DATA_SET_OVERLAPS),
                                  "--derived-from");
    if (!workflow_has(run, shares_field)) return TALLY_OK;
    return find_require_level(run, FEATURE_LEVEL(FEATURE_DATA_SET_OVERLAPS),
                              "--shares-files-with");
}
