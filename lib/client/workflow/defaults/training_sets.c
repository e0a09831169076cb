#include "client/workflow/defaults/training_sets.h"

#include <string.h>

#include "base/scoped.h"
#include "base/text/text.h"
#include "client/read/search.h"
#include "client/workflow/register/data_files.h"
#include "crypto/hash.h"

static const struct event_artifact *data_of(const struct event *registration)
{
    return event_artifact(registration, "data");
}

/* ---- two registrations ---- */

static bool has_subject(const struct event_subjects *list, const char *subject)
{
    return text_among(subject, list->items, list->count);
}

bool training_sets_derives(const struct event *registration, const char *source)
{
    return has_subject(&registration->derived_from, source);
}

static bool have_same_data(const struct event_artifact *one, const struct event_artifact *other)
{
    return hash_equal(&one->manifest_root, &other->manifest_root) ||
           (one->primary_count > 0 &&
            hash_among(one->digests, other->digests, other->primary_count));
}

bool training_sets_overlap(const struct event *one, const struct event *other)
{
    const struct event_artifact *data = data_of(one);

    for (uint32_t i = 0; i < data->files_count; i++)
        if (data_files_lists(data_of(other), &data->files[i])) return true;
    for (uint32_t i = 0; i < data->primary_count; i++)
        if (data_files_lists(data_of(other), &data->digests[i])) return true;
    return have_same_data(data, data_of(other)) ||
           has_subject(&one->shares_files_with, other->subject) ||
           has_subject(&other->shares_files_with, one->subject);
}

/* ---- the registrations ---- */

static bool is_unread(void *context, const struct history_event *item)
{
    const struct training_sets *sets = context;
    const struct training_set *set = MAP_GET(&sets->by_subject, item->event.subject);

    return set != nullptr && set->registration == nullptr;
}

static enum tally_err read_matching(struct training_sets *sets, const char *subject,
                                    const struct event_terms *terms)
{
    struct workflow_run *run = sets->run;
    const struct history_search search = {.subject = subject,
                                          .types = SEARCH_TYPES(EVENT_DATASET_REGISTERED),
                                          .terms = terms,
                                          .oldest_first = true,
                                          .accept = is_unread,
                                          .context = sets};
    struct history found = {};

    TRY(search_add(run->cluster, &search, SEARCH_ALL, run->arena, &found, nullptr, &run->diag));
    for (uint32_t i = 0; i < found.count; i++) {
        const struct event *registration = &found.events[i].event;

        MAP_GET(&sets->by_subject, registration->subject)->registration = registration;
    }
    return TALLY_OK;
}

enum tally_err training_sets_read(struct training_sets *sets)
{
    const struct tally_approvals_result *version = sets->version;
    struct arena *arena = sets->run->arena;
    struct event_terms roots = {};

    if (sets->is_read) return TALLY_OK;
    for (size_t i = 0; i < version->inputs_count; i++) {
        const char *input = version->inputs[i].subject;

        if (event_subject_kind(input, nullptr) != SUBJECT_DATASET) continue;
        if (MAP_PUT(arena, &sets->by_subject, input) == nullptr) return TALLY_E_NO_MEMORY;
    }
    /* The first hash of each data set is its manifest root. */
    for (size_t i = 0; i < version->training_count; i++) {
        const struct tally_training_content *content = &version->training[i];
        struct tally_hash root;

        if (i > 0 && text_same(content->data_set, content[-1].data_set)) continue;
        memcpy(root.bytes, content->hash, sizeof root.bytes);
        event_terms_add(&roots, arena, term_of_digest(&root));
    }
    if (version->training_count > 0) TRY(read_matching(sets, nullptr, &roots));
    /* The node cuts its list of hashes before that of the inputs. */
    MAP_EACH (&sets->by_subject, set) {
        if (set->registration == nullptr) TRY(read_matching(sets, map_key(set), nullptr));
        if (set->registration == nullptr) return TALLY_E_NOT_FOUND;
    }
    sets->is_read = true;
    return TALLY_OK;
}

/* ---- sources ---- */

/* Data that are registered again inherit the sources of their earlier names. */
static enum tally_err mark_sources(void *context, const struct history_event *item,
                                   bool *ret_stop)
{
    struct training_sets *sets = context;
    const struct event *derived = &item->event;
    bool is_input = false;

    *ret_stop = false;
    MAP_EACH (&sets->by_subject, set)
        is_input |= have_same_data(data_of(set->registration), data_of(derived));
    for (uint32_t i = 0; is_input && i < derived->derived_from.count; i++) {
        struct training_set *source =
            MAP_GET(&sets->by_subject, derived->derived_from.items[i]);

        if (source == nullptr) continue;
        source->is_source_only = true;
        source->is_converted |= !training_sets_overlap(derived, source->registration);
    }
    return TALLY_OK;
}

static void add_identity(struct event_terms *terms, struct arena *arena,
                         const struct event_artifact *artifact)
{
    event_terms_add(terms, arena, term_of_digest(&artifact->manifest_root));
    if (artifact->primary_count > 0)
        event_terms_add(terms, arena, term_of_digest(artifact->digests));
}

static enum tally_err find_sources(struct training_sets *sets)
{
    struct workflow_run *run = sets->run;
    struct event_terms terms = {};
    const struct history_search same_data = {.types = SEARCH_TYPES(EVENT_DATASET_REGISTERED),
                                             .terms = &terms,
                                             .oldest_first = true,
                                             .context = sets};

    MAP_EACH (&sets->by_subject, set)
        add_identity(&terms, run->arena, data_of(set->registration));
    return search_each(run->cluster, &same_data, mark_sources, &run->diag);
}

/* ---- sources on which a run or a version was also trained ---- */

struct users {
    struct training_sets *sets;
    struct event_terms weights; /* of the versions so far */
};

static bool has_sources(const struct training_sets *sets)
{
    MAP_EACH (&sets->by_subject, set)
        if (set->is_source_only) return true;
    return false;
}

static enum tally_err mark_used(void *context, const struct history_event *item, bool *ret_stop)
{
    struct users *users = context;
    const struct event *user = &item->event;

    for (uint32_t i = 0; i < user->refs_count; i++) {
        if (user->refs[i].rel != REL_TRAINED_ON) continue;
        MAP_EACH (&users->sets->by_subject, set)
            if (hash_equal(&set->registration->hash, &user->refs[i].event_hash))
                set->is_source_only = false;
    }
    *ret_stop = false;
    return TALLY_OK;
}

static enum tally_err read_user(struct users *users, const char *subject)
{
    struct workflow_run *run = users->sets->run;
    const enum event_subject_kind kind = event_subject_kind(subject, nullptr);
    const struct history_search search = {
        .subject = subject,
        .types =
            SEARCH_TYPES(kind == SUBJECT_RUN ? EVENT_RUN_STARTED : EVENT_VERSION_REGISTERED)};
    const struct history_event *user = nullptr;
    bool stop = false;

    if (kind != SUBJECT_RUN && kind != SUBJECT_VERSION) return TALLY_OK;
    TRY(search_first(run->cluster, &search, run->arena, &user, &run->diag));
    if (user == nullptr) return TALLY_OK;
    if (kind == SUBJECT_VERSION && event_own_artifact(&user->event) != nullptr)
        add_identity(&users->weights, run->arena, event_own_artifact(&user->event));
    return mark_used(users, user, &stop);
}

enum tally_err training_sets_classify(struct training_sets *sets)
{
    struct workflow_run *run = sets->run;
    struct users users = {.sets = sets};
    /* Another registration of the same weights can add training data. */
    const struct history_search same_weights = {.types = SEARCH_TYPES(EVENT_VERSION_REGISTERED),
                                                .terms = &users.weights,
                                                .oldest_first = true,
                                                .context = &users};

    if (sets->by_subject.map.count < 2) return TALLY_OK;
    TRY(find_sources(sets));
    if (has_sources(sets)) TRY(read_user(&users, run->subject));
    for (size_t i = 0; i < sets->version->inputs_count && has_sources(sets); i++)
        TRY(read_user(&users, sets->version->inputs[i].subject));
    if (!has_sources(sets)) return TALLY_OK;
    return search_each(run->cluster, &same_weights, mark_used, &run->diag);
}
