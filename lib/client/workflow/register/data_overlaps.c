/* The node selects the candidates by search terms, so the search does not read every
 * registration. Only the public function reports an error. The others leave its text in
 * run->diag. */
#include "client/workflow/register/data_overlaps.h"

#include "artifact/weights.h"
#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/mistakes.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/remote.h"
#include "crypto/hash.h"

/* The data sets that were ever withdrawn or quarantined. */
struct flagged_data_sets {
    bool is_read;
    MAP_OF(bool) subjects;
};

struct overlap_search {
    struct workflow_run *run;
    struct data_overlaps *found;
    struct flagged_data_sets flagged;
    /* By subject: the primary digest of each data set whose file list is not available. */
    MAP_OF(struct tally_hash) unreadable;
    MAP_OF(bool) committed; /* the set of those whose registration has a document */
    /* By primary digest: whether these data overlap, for all data that could be compared. */
    MAP_OF(bool) verdicts;
};

/* Sets *ret_registration to null if the subject is not registered. */
static enum tally_err read_registration(const struct overlap_search *search,
                                        const char *subject,
                                        const struct event **ret_registration)
{
    struct workflow_run *run = search->run;
    struct history history = {};

    TRY(history_read(run->cluster, subject, EVENT_DATASET_REGISTERED, search->found->arena,
                     &history, &run->diag));
    *ret_registration = history.count > 0 ? &history.events[0].event : nullptr;
    return TALLY_OK;
}

/* Selects the registrations that have one of the terms, the oldest first. */
static struct history_search registrations_with(const struct event_terms *terms, void *context)
{
    static const enum event_type types[] = {EVENT_DATASET_REGISTERED, 0};

    return (struct history_search){
        .types = types, .terms = terms, .oldest_first = true, .context = context};
}

/* ---- related data sets ---- */

static enum tally_err add_related(struct data_overlaps *overlaps, const char *subject,
                                  enum overlap_naming naming)
{
    /* The first reason stays, so a name that the user gave is never dropped as needless. */
    if (MAP_GET(&overlaps->related, subject) != nullptr) return TALLY_OK;
    enum overlap_naming *added = MAP_PUT(overlaps->arena, &overlaps->related, subject);

    if (added == nullptr) return TALLY_E_NO_MEMORY;
    *added = naming;
    return TALLY_OK;
}

enum tally_err data_overlaps_add_given(struct data_overlaps *overlaps,
                                       struct event_subjects given)
{
    for (uint32_t i = 0; i < given.count; i++)
        TRY(add_related(overlaps, given.items[i], NAMING_GIVEN));
    return TALLY_OK;
}

/* ---- flagged data sets ---- */

static enum tally_err add_flagged(void *context, const struct history_event *finding)
{
    struct overlap_search *search = context;
    const char *subject = finding->event.subject;

    if (MAP_PUT(search->found->arena, &search->flagged.subjects, subject) == nullptr)
        return TALLY_E_NO_MEMORY;
    return TALLY_OK;
}

/* Their number grows with the ledger's age, so only a step that needs them calls this. */
static enum tally_err read_flagged(struct overlap_search *search)
{
    struct workflow_run *run = search->run;

    if (search->flagged.is_read) return TALLY_OK;
    TRY(history_scan_type(run->cluster, EVENT_DATASET_CONSENT_WITHDRAWN, add_flagged, search,
                          &run->diag));
    TRY(history_scan_type(run->cluster, EVENT_DATASET_QUARANTINED, add_flagged, search,
                          &run->diag));
    search->flagged.is_read = true;
    return TALLY_OK;
}

/* Returns false for every subject until read_flagged() has run. */
static bool is_flagged(const struct overlap_search *search, const char *subject)
{
    return MAP_GET(&search->flagged.subjects, subject) != nullptr;
}

static enum tally_err prefer_flagged_names(struct overlap_search *search)
{
    /* Findings decide which data sets are named only if not all names fit. */
    if (search->found->related.map.count > LIMIT_REPEATED) TRY(read_flagged(search));
    MAP_EACH (&search->found->related, naming)
        if (*naming == NAMING_NEEDED && is_flagged(search, map_key(naming)))
            *naming = NAMING_FLAGGED;
    return TALLY_OK;
}

/* ---- the comparison with one registration ---- */

enum relation {
    RELATION_UNKNOWN,     /* its file list is not available */
    RELATION_APART,       /* it has none of the files */
    RELATION_CONNECTED,   /* it overlaps, and the ledger will see that */
    RELATION_UNCONNECTED, /* it overlaps, but only its name can tell the ledger */
};

static const struct tally_hash *primary_of(const struct event_artifact *data)
{
    return data->primary_count > 0 ? &data->digests[0] : &data->manifest_root;
}

static enum tally_err relate_by_file_list(const struct data_overlaps *overlaps,
                                          const struct event *registration,
                                          enum relation *ret_relation)
{
    SCOPED_ARENA(arena, nullptr);
    const struct data_files *files = &overlaps->own.files;
    struct tally_manifest list = {};
    const enum tally_err err =
        data_files_read_list(&overlaps->lists, registration, arena, &list);

    if (err == TALLY_E_NO_MEMORY) return err;
    if (err != TALLY_OK) {
        *ret_relation = RELATION_UNKNOWN;
        return TALLY_OK;
    }
    bool has_common_file = false;

    for (size_t i = 0; i < list.files_count && !has_common_file; i++)
        has_common_file = data_files_find(files, &list.files[i].digest) < files->count;
    *ret_relation = has_common_file ? RELATION_UNCONNECTED : RELATION_APART;
    return TALLY_OK;
}

/* It also lists a file, if that connects the two data sets. */
static enum tally_err relate(struct data_overlaps *overlaps, const struct event *registration,
                             enum relation *ret_relation)
{
    const struct event_artifact *other = event_artifact(registration, "data");

    /* The ledger connects the same data without a listed file. */
    if (hash_equal(primary_of(other), &overlaps->own.primary) ||
        hash_equal(&other->manifest_root, &overlaps->own.root)) {
        *ret_relation = RELATION_CONNECTED;
        return TALLY_OK;
    }
    switch (data_listing_connect(&overlaps->listing, other)) {
    case LISTING_CONNECTS:
        *ret_relation = RELATION_CONNECTED;
        break;
    case LISTING_IS_FULL:
        *ret_relation = RELATION_UNCONNECTED;
        break;
    case LISTING_NO_COMMON_FILE:
        if (!event_lists_all_files(other))
            return relate_by_file_list(overlaps, registration, ret_relation);
        *ret_relation = RELATION_APART;
        break;
    }
    return TALLY_OK;
}

static enum tally_err add_unreadable(struct overlap_search *search,
                                     const struct event *registration)
{
    struct arena *arena = search->found->arena;
    struct tally_hash *added = MAP_PUT(arena, &search->unreadable, registration->subject);

    if (added == nullptr) return TALLY_E_NO_MEMORY;
    *added = *primary_of(event_artifact(registration, "data"));
    if (registration->commitments_count > 0 &&
        MAP_PUT(arena, &search->committed, registration->subject) == nullptr)
        return TALLY_E_NO_MEMORY;
    return TALLY_OK;
}

static enum tally_err set_verdict(struct overlap_search *search,
                                  const struct tally_hash *primary, bool is_overlap)
{
    bool *verdict = MAP_PUT(search->found->arena, &search->verdicts, OUT_HEX(primary->bytes));

    if (verdict == nullptr) return TALLY_E_NO_MEMORY;
    *verdict = is_overlap;
    return TALLY_OK;
}

/* Returns null if no data set with these data could be compared. */
static const bool *verdict_on(const struct overlap_search *search,
                              const struct tally_hash *primary)
{
    return MAP_GET(&search->verdicts, OUT_HEX(primary->bytes));
}

/* The item is valid only during its visit, so it is decoded again from a copy. */
static enum tally_err keep_registration(struct data_overlaps *overlaps,
                                        const struct history_event *item)
{
    struct history *kept = &overlaps->registrations;
    const struct bytes bytes = arena_copy(overlaps->arena, item->event.bytes);
    struct history_event copy = {.index = item->index};

    if (bytes.data == nullptr) return TALLY_E_NO_MEMORY;
    TRY(event_decode(bytes, overlaps->arena, &copy.event, nullptr));
    return ARENA_APPEND(overlaps->arena, kept->events, kept->count, copy);
}

static enum tally_err compare_registration(void *context, const struct history_event *item,
                                           bool *ret_stop)
{
    struct overlap_search *search = context;
    const char *subject = item->event.subject;
    const struct tally_hash *primary = primary_of(event_artifact(&item->event, "data"));
    enum relation relation = RELATION_UNKNOWN;

    *ret_stop = false;
    if (text_same(subject, search->run->subject)) return TALLY_OK;
    TRY(relate(search->found, &item->event, &relation));
    if (relation == RELATION_UNKNOWN) return add_unreadable(search, &item->event);
    TRY(set_verdict(search, primary, relation != RELATION_APART));
    if (relation == RELATION_APART) return TALLY_OK;
    TRY(keep_registration(search->found, item));
    return add_related(search->found, subject,
                       relation == RELATION_CONNECTED ? NAMING_NEEDLESS : NAMING_NEEDED);
}

/* ---- the candidates ---- */

static enum tally_err rank_by_sources(struct overlap_search *search,
                                      struct event_subjects sources)
{
    struct data_overlaps *found = search->found;

    if (data_listing_fits_all(&found->listing)) return TALLY_OK;
    for (uint32_t i = 0; i < sources.count; i++) {
        const struct event *source = nullptr;

        if (event_subject_kind(sources.items[i], nullptr) != SUBJECT_DATASET) continue;
        TRY(read_registration(search, sources.items[i], &source));
        if (source == nullptr) continue;
        TRY(data_listing_add_source(&found->listing, &found->lists, source));
    }
    return TALLY_OK;
}

static enum tally_err list_returning_file(void *context, const struct history_event *item,
                                          bool *ret_stop)
{
    struct overlap_search *search = context;

    *ret_stop = false;
    if (is_flagged(search, item->event.subject))
        data_listing_add_flagged(&search->found->listing, event_artifact(&item->event, "data"));
    return TALLY_OK;
}

/* A candidate has the same data, lists one of the files, or has files that it does not list. */
static struct event_terms candidate_terms(const struct data_identity *own, struct arena *arena)
{
    struct event_terms terms = {};

    event_terms_add(&terms, arena, term_of_text(TERM_UNLISTED));
    event_terms_add(&terms, arena, term_of_digest(&own->root));
    event_terms_add(&terms, arena, term_of_digest(&own->primary));
    for (size_t i = 0; i < own->files.count; i++)
        event_terms_add(&terms, arena, term_of_digest(&own->files.digests[i]));
    return terms;
}

static enum tally_err compare_candidates(struct overlap_search *search)
{
    struct workflow_run *run = search->run;
    const struct event_terms terms = candidate_terms(&search->found->own, search->found->arena);
    const struct history_search candidates = registrations_with(&terms, search);

    /* Only a generation can inherit an exemption. The files that end it are chosen in a pass of
     * their own, because other overlaps can fill the listing. */
    if (search->found->listing.has_source) {
        TRY(read_flagged(search));
        if (search->flagged.subjects.map.count > 0)
            TRY(search_each(run->cluster, &candidates, list_returning_file, &run->diag));
    }
    return search_each(run->cluster, &candidates, compare_registration, &run->diag);
}

/* ---- data sets whose file list is not available ---- */

static bool lists_all_files([[maybe_unused]] void *context, const struct history_event *item)
{
    return event_lists_all_files(event_artifact(&item->event, "data"));
}

/* The same data may be registered under another name that lists all their files. That name was
 * no candidate if it has no common file, and then it proves that a finding does not apply. */
static enum tally_err compare_namesakes(struct overlap_search *search)
{
    struct workflow_run *run = search->run;
    struct event_terms terms = {};
    struct history_search namesakes = registrations_with(&terms, search);

    namesakes.accept = lists_all_files; /* the others were candidates */
    MAP_EACH (&search->unreadable, primary)
        if (verdict_on(search, primary) == nullptr)
            event_terms_add(&terms, search->found->arena, term_of_digest(primary));
    return search_each(run->cluster, &namesakes, compare_registration, &run->diag);
}

/* A list that nobody can supply, or that of a retracted data set, is not waited for. */
static enum tally_err note_unread(struct overlap_search *search, const char *subject)
{
    struct workflow_run *run = search->run;
    struct data_overlaps *found = search->found;
    const struct event *registration = nullptr;
    struct history mistakes = {};
    bool is_due = false;

    if (found->unread != nullptr || found->own.files.count == 0) return TALLY_OK;
    if (MAP_GET(&found->related, subject) != nullptr) return TALLY_OK;
    TRY(read_registration(search, subject, &registration));
    if (registration != nullptr) TRY(data_files_list_is_due(run, registration, &is_due));
    if (!is_due) return TALLY_OK;
    TRY(mistakes_read(run->cluster, subject, found->arena, &mistakes, &run->diag));
    if (!mistakes_have(&mistakes, subject)) found->unread = subject;
    return TALLY_OK;
}

/* A verdict on the same data under another name also holds for these data sets. */
static enum tally_err settle_unreadable(struct overlap_search *search)
{
    struct data_overlaps *found = search->found;

    if (search->unreadable.map.count == 0) return TALLY_OK;
    TRY(read_flagged(search));
    TRY(compare_namesakes(search));
    MAP_EACH (&search->unreadable, primary) {
        const char *subject = map_key(primary);
        const bool *is_overlap = verdict_on(search, primary);

        if (is_overlap != nullptr) {
            if (*is_overlap) TRY(add_related(found, subject, NAMING_NEEDED));
            continue;
        }
        if (MAP_GET(&search->committed, subject) != nullptr) TRY(note_unread(search, subject));
        if (is_flagged(search, subject) &&
            MAP_PUT(found->arena, &found->uncompared, subject) == nullptr)
            return TALLY_E_NO_MEMORY;
    }
    return TALLY_OK;
}

/* ---- other names of the data sets that the user has named ---- */

struct name_search {
    const struct event_artifact *data; /* whose names are sought */
    const char *new_subject;
    struct data_overlaps *found;
};

static bool has_same_data(const struct event_artifact *other, const struct event_artifact *data)
{
    if (hash_equal(&other->manifest_root, &data->manifest_root)) return true;
    if (data->primary_count == 0) return false;
    return hash_among(&data->digests[0], other->digests, other->primary_count);
}

static enum tally_err add_other_name(void *context, const struct history_event *item,
                                     bool *ret_stop)
{
    const struct name_search *names = context;

    *ret_stop = false;
    if (text_same(item->event.subject, names->new_subject)) return TALLY_OK;
    /* Terms are short hashes, so a match is no proof. */
    if (!has_same_data(event_artifact(&item->event, "data"), names->data)) return TALLY_OK;
    return add_related(names->found, item->event.subject, NAMING_NEEDED);
}

/* A declared overlap connects two names, so it needs every name of the same data. */
static enum tally_err add_other_names(struct overlap_search *search, const char *subject)
{
    struct workflow_run *run = search->run;
    struct arena *arena = search->found->arena;
    const struct event *registration = nullptr;

    TRY(read_registration(search, subject, &registration));
    if (registration == nullptr) return TALLY_OK;

    const struct event_artifact *data = event_artifact(registration, "data");
    struct name_search names = {data, run->subject, search->found};
    struct event_terms terms = {};
    const struct history_search same_data = registrations_with(&terms, &names);

    event_terms_add(&terms, arena, term_of_digest(&data->manifest_root));
    if (data->primary_count > 0)
        event_terms_add(&terms, arena, term_of_digest(&data->digests[0]));
    return search_each(run->cluster, &same_data, add_other_name, &run->diag);
}

/* ---- the search ---- */

static enum tally_err identify(const struct tally_manifest *manifest,
                               const struct tally_hash *root, struct arena *arena,
                               struct data_identity *ret_identity)
{
    struct data_files files = {};
    struct weight_digests weights = {};

    TRY(data_files_of(manifest, arena, &files));
    if (manifest->files_count > 0) TRY(weights_of_data(manifest, &weights));
    *ret_identity = (struct data_identity){files, *root, weights.digests[0]};
    return TALLY_OK;
}

static enum tally_err find_overlaps(struct workflow_run *run, const struct tally_hash *root,
                                    const struct data_links *links, struct data_overlaps *found)
{
    struct overlap_search search = {.run = run, .found = found};

    TRY(arena_open(0, &found->arena));
    TRY(identify(&run->manifest, root, found->arena, &found->own));
    TRY(data_listing_begin(found->own.files, found->arena, &found->listing));
    TRY(data_overlaps_add_given(found, links->shares));
    data_lists_open(run, &found->lists);

    TRY(rank_by_sources(&search, links->sources));
    TRY(compare_candidates(&search));
    if (remote_may_add(run->context, REMOTE_ADDS_LINKS))
        for (uint32_t i = 0; i < links->shares.count; i++)
            TRY(add_other_names(&search, links->shares.items[i]));
    TRY(settle_unreadable(&search));
    TRY(prefer_flagged_names(&search));
    data_listing_fill(&found->listing);
    return TALLY_OK;
}

enum tally_err data_overlaps_find(struct workflow_run *run, const struct tally_hash *root,
                                  const struct data_links *links,
                                  struct data_overlaps *overlaps)
{
    return find_checked(run, find_overlaps(run, root, links, overlaps));
}

void data_overlaps_close(struct data_overlaps *overlaps)
{
    arena_close(overlaps->arena);
    *overlaps = (struct data_overlaps){};
}
