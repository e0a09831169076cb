#include "client/workflow/defaults/test_overlap.h"

#include "artifact/weights/digests.h"
#include "base/scoped.h"
#include "formats/event/event_terms.h"
#include "formats/event/signed_phrases.h"

struct comparison {
    struct workflow_run *run;
    struct data_lists lists;
    struct data_files files; /* of the tests and of their data sets */
    /* Without it, a registration has already compared these files, so a list that is out of
     * reach is no obstacle. */
    bool is_required;
    const char *unread;
};

/* Does the ledger know that the tests have a file of this data set? */
static bool has_listed_file(const struct tests *tests, const struct event *registration)
{
    for (uint32_t i = 0; i < tests->sets.count; i++)
        if (training_sets_overlap(&tests->sets.events[i].event, registration)) return true;
    return data_files_lists(event_artifact(registration, "data"), &tests->digest);
}

/* Does the ledger connect the tests with this data set by itself? */
static bool is_connected(const struct tests *tests, const struct event *registration)
{
    for (uint32_t i = 0; i < tests->sets.count; i++)
        if (training_sets_derives(&tests->sets.events[i].event, registration->subject))
            return true;
    return has_listed_file(tests, registration);
}

static enum tally_err note_unread(struct comparison *comparison,
                                  const struct event *registration)
{
    bool is_due = false;

    if (comparison->unread != nullptr) return TALLY_OK;
    TRY(data_files_list_is_due(comparison->run, registration, &is_due));
    if (is_due) comparison->unread = registration->subject;
    return TALLY_OK;
}

/* ---- the files of the tests ---- */

static enum tally_err add_files(struct comparison *comparison, struct data_files more)
{
    struct data_files *files = &comparison->files;

    for (size_t i = 0; i < more.count; i++)
        TRY(ARENA_APPEND(comparison->run->arena, files->digests, files->count,
                         more.digests[i]));
    return TALLY_OK;
}

static enum tally_err add_test_set(struct comparison *comparison, const struct event *set)
{
    SCOPED_ARENA(arena, nullptr);
    struct data_files files = {};
    bool is_complete = false;
    const bool was_waived = signed_phrase_waives_data(set, arena);

    TRY(data_files_known(&comparison->lists, set, arena, &files, &is_complete));
    comparison->is_required |= was_waived;
    if (was_waived && !is_complete) TRY(note_unread(comparison, set));
    return add_files(comparison, files);
}

static enum tally_err collect_files(struct comparison *comparison, const struct tests *tests)
{
    struct data_files *files = &comparison->files;

    TRY(add_files(comparison, tests->files));
    for (uint32_t i = 0; i < tests->sets.count; i++)
        TRY(add_test_set(comparison, &tests->sets.events[i].event));
    if (files->count > 0) files->count = digests_distinct(files->digests, files->count);
    return TALLY_OK;
}

/* ---- the training data ---- */

/* Only one list is in memory at a time. */
static enum tally_err compare_set(struct comparison *comparison,
                                  const struct event *registration, bool *ret_has_tests)
{
    SCOPED_ARENA(arena, nullptr);
    struct data_files files = {};
    bool is_complete = false;

    TRY(data_files_known(&comparison->lists, registration, arena, &files, &is_complete));
    *ret_has_tests = data_files_meet(&comparison->files, &files);
    if (*ret_has_tests || is_complete || !comparison->is_required) return TALLY_OK;
    return note_unread(comparison, registration);
}

/* Can a comparison find anything that the ledger does not know? */
static bool may_hide_tests(const struct training_sets *training, const struct tests *tests)
{
    MAP_EACH (&training->by_subject, set) {
        const struct event_artifact *data = event_artifact(set->registration, "data");

        if (!event_lists_all_files(data)) return true;
        if (data_files_meet_listed(&tests->files, data)) return true;
    }
    return tests->sets.count > 0 && training->by_subject.map.count > 0;
}

enum tally_err test_overlap_find(struct training_sets *training, const struct tests *tests,
                                 struct test_overlap *ret_overlap)
{
    struct comparison comparison = {.run = training->run,
                                    .is_required = tests->files.count > 0};

    *ret_overlap = (struct test_overlap){};
    if (!may_hide_tests(training, tests)) return TALLY_OK;
    TRY(training_sets_classify(training));
    MAP_EACH (&training->by_subject, set) {
        if (set->is_source_only || !is_connected(tests, set->registration)) continue;
        if (has_listed_file(tests, set->registration))
            ret_overlap->known = set->registration->subject;
        return TALLY_OK;
    }
    data_lists_open(training->run, &comparison.lists);
    TRY(collect_files(&comparison, tests));
    MAP_EACH (&training->by_subject, set) {
        bool has_tests = false;

        if (set->is_source_only && !set->is_converted) continue;
        if (is_connected(tests, set->registration)) continue; /* they may be a separate split */
        TRY(compare_set(&comparison, set->registration, &has_tests));
        if (!has_tests) continue;
        ret_overlap->holder = set->registration;
        return TALLY_OK;
    }
    ret_overlap->unread = comparison.unread;
    return TALLY_OK;
}
