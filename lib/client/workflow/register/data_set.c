/* Connects the registration of a new data set with the registered ones that have a file in
 * common with it, so that a withdrawal or a quarantine of either reaches the other.
 *
 * data_overlaps.h finds them, and data_sources.h decides which are sources. This file puts the
 * result into the event, and tells the user. Every function reports its errors. */
#include "client/workflow/register/register.h"

#include <jansson.h>

#include "artifact/file_list.h"
#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/releases.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/register/contents.h"
#include "client/workflow/register/data_overlaps.h"
#include "client/workflow/register/data_sources.h"
#include "client/workflow/register/folder.h"
#include "client/workflow/remote.h"
#include "client/workflow/workflow_documents.h"
#include "crypto/hash.h"
#include "formats/event/event_documents.h"
#include "formats/event/feature.h"
#include "formats/event/signed_phrases.h"

static constexpr size_t NAMES_SHOWN_MAX = 5; /* in each kind of note */

enum comparison {
    COMPARISON_FIRST,
    /* Another registration has overtaken the first. The person has answered every question, and
     * the event has its file list. */
    COMPARISON_REPEATED,
    COMPARISON_FINISHED, /* the caller has built the event, and only gets warnings */
};

static json_t *artifact_of(const struct workflow_run *run)
{
    return json_array_get(json_object_get(run->event, "artifacts"), 0);
}

/* The event has the root even if the caller gave no files, which run->manifest then lacks. */
static struct tally_hash root_of(const struct workflow_run *run)
{
    struct tally_hash root = {};

    (void)out_hash_in(artifact_of(run), "manifest_root", &root);
    return root;
}

/* ---- the comparison ---- */

static bool is_remote_draft(const struct workflow_run *run)
{
    const struct command_remote *remote = run->context->remote;

    return remote != nullptr && remote->artifact != nullptr && remote->artifact->is_draft;
}

/* A draft is never changed, so its caller is told the sources, and can ask for another one. */
static enum tally_err suggest_sources(struct workflow_run *run,
                                      const struct data_overlaps *overlaps,
                                      const struct data_links *links)
{
    struct data_links suggested = *links;

    TRY(data_sources_suggest(run, overlaps, &suggested));
    if (suggested.sources.count == links->sources.count) return TALLY_OK;
    run->sources = data_links_json(suggested.sources);
    if (run->sources == nullptr) return context_fail(run->context, TALLY_E_NO_MEMORY, nullptr);
    return TALLY_OK;
}

static enum tally_err offer_splits(struct workflow_run *run, struct data_overlaps *overlaps,
                                   struct data_links *links)
{
    TRY(data_sources_offer_splits(run, overlaps, links));
    return find_checked(run, data_overlaps_add_given(overlaps, links->shares));
}

/* Finds the overlaps, and refuses to go on if a file list is out of reach. */
static enum tally_err find_overlaps(struct workflow_run *run, enum comparison comparison,
                                    const struct data_links *links,
                                    struct data_overlaps *overlaps)
{
    const struct tally_hash root = root_of(run);

    TRY(data_overlaps_find(run, &root, links, overlaps));
    if (comparison == COMPARISON_FINISHED || context_flag(run->context, DATA_WAIVER_OPTION))
        return TALLY_OK;
    if (overlaps->unread != nullptr) return data_files_refuse(run, overlaps->unread);
    /* The lists of the sources decide which files are listed. */
    return overlaps->listing.has_source ? workflow_store_failure(run) : TALLY_OK;
}

/* Finds the overlaps, and adds the links that they prove or that the person confirms. */
static enum tally_err compare(struct workflow_run *run, enum comparison comparison,
                              struct data_links *links, struct data_overlaps *overlaps)
{
    const uint32_t given_sources_count = links->sources.count;
    const bool may_ask = comparison != COMPARISON_REPEATED;

    TRY(find_overlaps(run, comparison, links, overlaps));
    TRY(data_sources_declare(run, overlaps, may_ask, links));
    if (may_ask && is_remote_draft(run)) TRY(suggest_sources(run, overlaps, links));
    if (may_ask) TRY(offer_splits(run, overlaps, links));

    if (links->sources.count == given_sources_count) return TALLY_OK;
    if (data_listing_fits_all(&overlaps->listing)) return TALLY_OK;
    /* The sources decide which files are listed, and those decide which names are needed. */
    data_overlaps_close(overlaps);
    return find_overlaps(run, comparison, links, overlaps);
}

/* ---- notes ---- */

static void tell_related(const struct workflow_run *run, const struct data_overlaps *overlaps)
{
    const size_t count = overlaps->related.map.count;
    char names[NAMES_SHOWN_MAX * (LIMIT_SUBJECT_SIZE + 2) + 32];
    struct text text = text_begin(names, sizeof names);
    size_t shown = 0;

    if (count == 0) return;
    MAP_EACH (&overlaps->related, naming) {
        if (shown == NAMES_SHOWN_MAX) break;
        text_put(&text, "%s%s", shown == 0 ? "" : ", ", map_key(naming));
        shown++;
    }
    if (count > shown) text_put(&text, " and %zu more", count - shown);
    context_note(run->context,
                 "%s has files in common with %s; a withdrawal or a quarantine on either "
                 "side also applies to the other, unless that is exempt from it",
                 run->subject, names);
}

/* Warns of the overlaps that neither the event nor the ledger connects. Returns how many
 * warnings it gave. */
static size_t warn_of_unnamed(const struct workflow_run *run,
                              const struct data_overlaps *overlaps)
{
    size_t shown = 0;

    MAP_EACH (&overlaps->related, naming) {
        const char *subject = map_key(naming);

        if (shown == NAMES_SHOWN_MAX) break;
        if (*naming == NAMING_GIVEN || *naming == NAMING_NEEDLESS) continue;
        context_note(run->context,
                     "warning: %s has files of %s, but findings pass between them only if "
                     "it has --shares-files-with=%s",
                     run->subject, subject, text_last_segment(subject));
        shown++;
    }
    return shown;
}

/* Sets *ret_finding to null if the data set has no open finding. */
static enum tally_err read_open_finding(struct workflow_run *run, const char *subject,
                                        const struct history_event **ret_finding)
{
    struct history history = {};

    TRY(find_without_results(run, subject, &history));
    TRY(find_checked(run,
                     releases_remove_undone(run->cluster, run->arena, &history, &run->diag)));
    *ret_finding = find_open_data_finding(&history);
    return TALLY_OK;
}

/* Warns of the findings that the new data set may inherit unnoticed. */
static enum tally_err warn_of_uncompared(struct workflow_run *run,
                                         const struct data_overlaps *overlaps)
{
    size_t shown = 0;

    MAP_EACH (&overlaps->uncompared, entry) {
        const char *subject = map_key(entry);
        const struct history_event *finding = nullptr;

        if (shown == NAMES_SHOWN_MAX) break;
        /* The node's remarks name the findings of a related data set. */
        if (MAP_GET(&overlaps->related, subject) != nullptr) continue;
        TRY(read_open_finding(run, subject, &finding));
        if (finding == nullptr) continue;
        const bool is_quarantine = finding->event.type == EVENT_DATASET_QUARANTINED;

        context_note(run->context,
                     "warning: %s is %s, and its file list is not available for a comparison; "
                     "if %s has one of its files, name it with --shares-files-with",
                     subject, is_quarantine ? "in quarantine" : "withdrawn", run->subject);
        shown++;
    }
    return TALLY_OK;
}

/* ---- the event ---- */

static enum tally_err list_files(struct workflow_run *run, const struct data_listing *listing)
{
    json_t *aliases = json_object_get(artifact_of(run), "aliases");

    /* The digest of an only file is the primary digest, which the event has already. */
    if (run->manifest.files_count == 1) return TALLY_OK;
    for (size_t file = 0; file < listing->files.count; file++) {
        if (!listing->is_listed[file]) continue;
        json_t *alias = workflow_alias(EVENT_ALIAS_DATA_FILE, &listing->files.digests[file]);

        TRY(workflow_append(run->context, aliases, alias));
    }
    return TALLY_OK;
}

static void unlist_files(struct workflow_run *run)
{
    json_t *aliases = json_object_get(artifact_of(run), "aliases");

    for (size_t i = json_array_size(aliases); i > 0; i--) {
        const json_t *alias = json_array_get(aliases, i - 1);

        if (out_is(alias, "kind", EVENT_ALIAS_DATA_FILE) ||
            out_is(alias, "kind", SIGNED_ALIAS_UNCOMPARED))
            (void)json_array_remove(aliases, i - 1);
    }
}

static enum tally_err mark_uncompared(struct workflow_run *run, const char *unread)
{
    const struct tally_hash root = root_of(run);

    context_note(
        run->context,
        "warning: %s was not compared with every file of %s, whose file list is out of "
        "reach; reviews will say so",
        run->subject, unread);
    return workflow_append(run->context, workflow_list(artifact_of(run), "aliases"),
                           workflow_alias(SIGNED_ALIAS_UNCOMPARED, &root));
}

/* Later registrations compare their files with this list. */
static enum tally_err commit_file_list(struct workflow_run *run)
{
    const struct bytes list = file_list_of(&run->manifest, run->arena);
    struct documents store;

    if (list.data == nullptr || workflow_store(run, &store, nullptr) != TALLY_OK) {
        context_note(run->context,
                     "warning: the list of files cannot be stored, so later data sets are "
                     "compared with only %d of them",
                     EVENT_DATA_FILES_LISTED_MAX);
        return TALLY_OK;
    }
    return workflow_commit_derived(run, MODEL_CARD_FILES, list, list, false);
}

/* Chooses the data sets that `shares_files_with` names. */
static enum tally_err choose_names(struct workflow_run *run,
                                   const struct data_overlaps *overlaps,
                                   struct event_subjects *ret_names)
{
    struct event_subjects names = {};
    size_t omitted = 0;

    /* Not all names may fit, so each pass takes those of one priority. */
    for (enum overlap_naming pass = NAMING_GIVEN; pass < NAMING_NEEDLESS; pass++)
        MAP_EACH (&overlaps->related, naming) {
            if (*naming != pass) continue;
            if (names.count == LIMIT_REPEATED)
                omitted++;
            else
                TRY(find_checked(run, data_links_add(run->arena, &names, map_key(naming))));
        }
    if (omitted > 0)
        context_note(run->context,
                     "warning: a registration can name only %d data sets, so findings do not "
                     "pass between this one and %zu others that have some of its files",
                     LIMIT_REPEATED, omitted);
    *ret_names = names;
    return TALLY_OK;
}

static enum tally_err connect_data_set(struct workflow_run *run, enum comparison comparison)
{
    SCOPED(data_overlaps_close) struct data_overlaps overlaps = {};
    struct data_links links = {};

    TRY(data_links_read(run, &links));
    TRY(compare(run, comparison, &links, &overlaps));
    TRY(list_files(run, &overlaps.listing));
    if (overlaps.unread != nullptr) TRY(mark_uncompared(run, overlaps.unread));
    /* A reader cannot tell whether a full listing has all files. */
    const bool needs_file_list = overlaps.own.files.count >= EVENT_DATA_FILES_LISTED_MAX;

    if (needs_file_list && comparison == COMPARISON_FIRST) TRY(commit_file_list(run));
    TRY(choose_names(run, &overlaps, &links.shares));
    TRY(data_links_write(run, &links));
    tell_related(run, &overlaps);
    return warn_of_uncompared(run, &overlaps);
}

/* Makes the ledger deny the event if another data set is registered before it. Call it before
 * the comparison, which then has seen every registration up to that head. */
static enum tally_err expect_newest_registration(struct workflow_run *run)
{
    const struct history_search all = {.types = SEARCH_TYPES(EVENT_DATASET_REGISTERED)};
    const struct history_event *newest = nullptr;
    struct tally_hash head = {};

    TRY(find_first(run, &all, &newest));
    if (newest != nullptr)
        head = newest->event.hash;
    else /* the genesis stands for "none" */
        TRY(find_checked(run, cluster_ledger_id(run->cluster, &head, &run->diag)));
    return workflow_put(run, run->event, "expected_head",
                        out_json_hex(head.bytes, sizeof head.bytes));
}

/* ---- a retry ---- */

static bool is_retry_with_same_files(const struct workflow_run *run)
{
    if (run->earlier == nullptr) return false;
    const struct event_artifact *earlier = event_artifact(run->before, "data");
    const struct tally_hash root = root_of(run);

    return earlier != nullptr && hash_equal(&earlier->manifest_root, &root);
}

/* Both lists are sorted. */
static bool includes(struct event_subjects whole, struct event_subjects part)
{
    uint32_t matched = 0;

    for (uint32_t i = 0; i < whole.count && matched < part.count; i++)
        if (text_same(whole.items[i], part.items[matched])) matched++;
    return matched == part.count;
}

/* A retry must be identical, whatever has been registered since, so nothing is compared. */
static enum tally_err repeat_earlier_attempt(struct workflow_run *run)
{
    const struct event *earlier = run->before;
    struct data_links links = {};
    struct event_documents documents;

    TRY(data_links_read(run, &links));
    /* A name that the earlier attempt lacks makes this a different command. */
    if (includes(earlier->shares_files_with, links.shares))
        links.shares = earlier->shares_files_with;
    TRY(data_links_write(run, &links));

    TRY(find_checked(run, event_documents(earlier, run->arena, &documents)));
    if (event_document(&documents, MODEL_CARD_FILES) == nullptr) return TALLY_OK;
    return commit_file_list(run);
}

/* ---- options that need a feature level ---- */

static enum tally_err check_class(struct workflow_run *run)
{
    struct history registrations = {};

    if (!workflow_has(run, "data_class")) return TALLY_OK;
    TRY(find_require_level(run, FEATURE_LEVEL(FEATURE_DATA_CLASSES), "--data-class"));
    TRY(find_history(run, run->subject, EVENT_DATASET_REGISTERED, &registrations));
    /* The ledger will deny a second registration, but its remedy is another name. */
    if (registrations.count > 0)
        context_note(run->context,
                     "%s is already registered; only 'tally correct' sets or changes its class",
                     run->subject);
    return TALLY_OK;
}

static bool has_model_as_source(const struct workflow_run *run)
{
    JSON_EACH (json_object_get(run->payload, "derived_from"), source)
        if (!text_begins(json_string_value(source), "dataset/")) return true;
    return false;
}

/* For a ledger that does not connect data sets yet. */
static enum tally_err refuse_links(struct workflow_run *run)
{
    const uint32_t needed = FEATURE_LEVEL(FEATURE_DATA_SET_OVERLAPS);

    if (workflow_has(run, "derived_from"))
        return find_require_level(run, needed, "--derived-from");
    if (workflow_has(run, "shares_files_with"))
        return find_require_level(run, needed, "--shares-files-with");
    return TALLY_OK;
}

/* ---- the interface ---- */

static bool can_detect_races(const struct workflow_run *run, uint32_t level)
{
    return level_has(level, FEATURE_DATA_SET_EXPECTED_HEAD) &&
           remote_may_add(run->context, REMOTE_ADDS_HEAD) &&
           run->manifest.files_count > 0; /* without files, no overlap can be missed */
}

enum tally_err data_set_take(struct workflow_run *run)
{
    uint32_t level = 0;

    if (is_retry_with_same_files(run)) return repeat_earlier_attempt(run);
    TRY(find_level(run, &level));
    if (can_detect_races(run, level)) TRY(expect_newest_registration(run));
    TRY(check_class(run));
    if (!level_has(level, FEATURE_GENERATED_DATA) && has_model_as_source(run))
        return find_require_level(run, FEATURE_LEVEL(FEATURE_GENERATED_DATA),
                                  "--derived-from with a base or a version");
    if (!level_has(level, FEATURE_DATA_SET_OVERLAPS)) return refuse_links(run);
    return connect_data_set(run, COMPARISON_FIRST);
}

enum tally_err data_set_compare_again(struct workflow_run *run)
{
    TRY(expect_newest_registration(run));
    unlist_files(run);
    (void)json_object_del(run->event, "event_id");
    return connect_data_set(run, COMPARISON_REPEATED);
}

enum tally_err data_set_warn(struct workflow_run *run)
{
    SCOPED(data_overlaps_close) struct data_overlaps overlaps = {};
    struct data_links links = {};
    uint32_t level = 0;

    TRY(find_level(run, &level));
    if (!level_has(level, FEATURE_DATA_SET_OVERLAPS)) return TALLY_OK;
    if (run->manifest.files_count == 0) return TALLY_OK;
    TRY(data_links_read(run, &links));
    TRY(compare(run, COMPARISON_FINISHED, &links, &overlaps));
    /* The usual note promises that findings pass, which an unnamed overlap would make false. */
    if (warn_of_unnamed(run, &overlaps) == 0) tell_related(run, &overlaps);
    return warn_of_uncompared(run, &overlaps);
}

void data_set_accept_races(struct workflow_run *run)
{
    if (run->row->type == EVENT_DATASET_REGISTERED)
        (void)json_object_del(run->event, "expected_head");
}
