#include "client/workflow/defaults/test_holders.h"

#include "base/scoped.h"
#include "client/read/mistakes.h"
#include "client/read/search.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"

/* The cost of an evaluation must not grow with the ledger's age. */
static constexpr uint32_t LISTS_MAX = 16;

bool test_holders_is_whole(const struct event *registration, const struct tally_hash *digest)
{
    const struct event_artifact *data = event_artifact(registration, "data");

    return hash_equal(&data->manifest_root, digest) ||
           hash_among(digest, data->digests, data->primary_count) ||
           (data->files_count == 1 && hash_equal(data->files, digest));
}

bool test_holders_shows(const struct event *registration, const struct tests *tests)
{
    const struct event_artifact *data = event_artifact(registration, "data");

    return data_files_lists(data, &tests->digest) ||
           data_files_meet_listed(&tests->files, data);
}

/* ---- the searches ---- */

static bool shows_tests(void *tests, const struct history_event *item)
{
    return test_holders_shows(&item->event, tests);
}

static enum tally_err search_listed(struct workflow_run *run, struct tests tests,
                                    struct test_holders *holders)
{
    struct event_terms terms = {};
    const struct history_search search = {.types = SEARCH_TYPES(EVENT_DATASET_REGISTERED),
                                          .terms = &terms,
                                          .oldest_first = true,
                                          .accept = shows_tests,
                                          .context = &tests};

    event_terms_add(&terms, run->arena, term_of_digest(&tests.digest));
    for (size_t i = 0; i < tests.files.count; i++)
        event_terms_add(&terms, run->arena, term_of_digest(&tests.files.digests[i]));
    return search_add(run->cluster, &search, TEST_HOLDERS_MAX, run->arena, &holders->found,
                      &holders->cut, &run->diag);
}

/* Does a training set have files of the holder, or was one made from the holder? */
static bool is_connected(const struct training_sets *training, const struct event *holder)
{
    MAP_EACH (&training->by_subject, set)
        if (training_sets_overlap(holder, set->registration) ||
            training_sets_derives(set->registration, holder->subject))
            return true;
    return false;
}

static enum tally_err add_if_holder(struct workflow_run *run, const struct tests *tests,
                                    const struct history_event *item, struct history *found)
{
    SCOPED_ARENA(arena, nullptr);
    struct data_lists lists;
    struct data_files files = {};
    bool is_complete = false;

    data_lists_open(run, &lists);
    TRY(data_files_known(&lists, &item->event, arena, &files, &is_complete));
    if (!data_files_meet(&tests->files, &files)) return TALLY_OK;
    return ARENA_APPEND(run->arena, found->events, found->count, *item);
}

static enum tally_err search_unlisted(struct training_sets *training, const struct tests *tests,
                                      struct history *found)
{
    struct workflow_run *run = training->run;
    const struct history_search search = {.types = SEARCH_TYPES(EVENT_DATASET_REGISTERED),
                                          .terms = SEARCH_TERM(term_of_text(TERM_UNLISTED))};
    struct history large = {};

    TRY(search_add(run->cluster, &search, LISTS_MAX, run->arena, &large, nullptr, &run->diag));
    if (large.count > 0) TRY(training_sets_read(training));
    for (uint32_t i = 0; i < large.count; i++)
        if (!is_connected(training, &large.events[i].event))
            TRY(add_if_holder(run, tests, &large.events[i], found));
    return TALLY_OK;
}

/* ---- the choice ---- */

static enum tally_err drop_connected(struct training_sets *training, const struct tests *tests,
                                     struct history *found)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < found->count; i++) {
        const struct event *holder = &found->events[i].event;

        if (!test_holders_is_whole(holder, &tests->digest)) {
            TRY(training_sets_read(training));
            if (is_connected(training, holder)) continue;
        }
        found->events[kept++] = found->events[i];
    }
    found->count = kept;
    return TALLY_OK;
}

enum tally_err test_holders_find(struct training_sets *training, const struct tests *tests,
                                 bool reads_lists, struct test_holders *ret_holders)
{
    struct workflow_run *run = training->run;
    const bool has_files = tests->files.count > 0;
    const bool is_folder = has_files && !hash_equal(tests->files.digests, &tests->digest);
    struct test_holders holders = {};
    uint32_t level = 0;

    /* The ledger knows the overlaps of a registered folder, so that needs no further search. */
    TRY(search_listed(run, (struct tests){.digest = tests->digest}, &holders));
    if (holders.found.count == 0 && is_folder) TRY(search_listed(run, *tests, &holders));
    if (holders.found.count == 0 && has_files && reads_lists)
        TRY(search_unlisted(training, tests, &holders.found));

    *ret_holders = (struct test_holders){};
    if (holders.found.count == 0) return TALLY_OK;
    /* At lower levels, a named test split counts as the training data of its source. */
    TRY(cluster_level(run->cluster, &level, &run->diag));
    if (!level_has(level, FEATURE_TEST_SPLITS)) return TALLY_OK;
    TRY(mistakes_remove(run->cluster, run->arena, &holders.found, &run->diag));
    TRY(drop_connected(training, tests, &holders.found));
    *ret_holders = holders;
    return TALLY_OK;
}
