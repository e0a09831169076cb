/* Finds the registered data sets that hold the tests of an evaluation without --tested-on.
 *
 * The ledger follows the sources and overlaps of only those data sets that an evaluation names.
 * However, it treats a named data set as if all of its files were tests. A data set that has
 * further files is therefore left out if it is connected with the version's training data, as a
 * download with a training split and a test split is.
 *
 * An evaluation may be a stop, so a failed look-up is only noted. */
#include <jansson.h>
#include <string.h>

#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/mistakes.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/remote.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"

enum { HOLDERS_MAX = 16 }; /* more could exceed the ledger's limit for digests of test data */

static const char tested_on[] = "REL_TESTED_ON";

struct holders {
    struct workflow_run *run;
    struct tally_hash tests;
    struct history found; /* their registrations, the oldest first */
    bool cut;             /* there are more than HOLDERS_MAX */
    struct tally_diag diag;
};

/* ---- one data set ---- */

/* Are the tests all of its data? */
static bool is_whole(const struct event_artifact *data, const struct tally_hash *tests)
{
    return hash_equal(&data->manifest_root, tests) ||
           hash_among(tests, data->digests, data->primary_count) ||
           (data->files_count == 1 && hash_equal(data->files, tests));
}

static bool holds_tests(void *context, const struct history_event *item)
{
    const struct holders *holders = context;
    const struct event_artifact *data = event_artifact(&item->event, "data");

    return is_whole(data, &holders->tests) ||
           hash_among(&holders->tests, data->files, data->files_count);
}

static bool has_subject(const struct event_subjects *list, const char *subject)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (strcmp(list->items[i], subject) == 0) return true;
    return false;
}

/* Does the training set have files of the holder, or was it made from the holder? */
static bool is_connected(const struct event *holder, const struct event *training)
{
    const struct event_artifact *own = event_artifact(holder, "data");
    const struct event_artifact *other = event_artifact(training, "data");

    for (uint32_t i = 0; i < own->files_count; i++)
        if (is_whole(other, &own->files[i]) ||
            hash_among(&own->files[i], other->files, other->files_count))
            return true;
    return has_subject(&training->derived_from, holder->subject) ||
           has_subject(&training->shares_files_with, holder->subject) ||
           has_subject(&holder->shares_files_with, training->subject);
}

/* ---- the search ---- */

static enum tally_err read_training(struct holders *holders, struct history *ret_training)
{
    struct workflow_run *run = holders->run;
    const struct tally_approvals_query query = {.version = run->subject};
    const struct tally_approvals_result *version = NULL;
    enum tally_err err =
        run->cluster.calls->approvals(run->cluster.client, &query, &version, &holders->diag);

    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < version->training_count && err == TALLY_OK; i++) {
        const struct history_search registration = {.subject = version->training[i].data_set,
                                                    .types =
                                                        SEARCH_TYPES(EVENT_DATASET_REGISTERED)};

        if (i == 0 || !text_same(registration.subject, version->training[i - 1].data_set))
            err = search_add(run->cluster, &registration, 1, run->arena, ret_training, NULL,
                             &holders->diag);
    }
    run->cluster.calls->free_result(version);
    return err;
}

static enum tally_err drop_connected(struct holders *holders)
{
    struct history training = {0};
    bool knows_training = false;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < holders->found.count; i++) {
        const struct event *holder = &holders->found.events[i].event;
        const bool is_part = !is_whole(event_artifact(holder, "data"), &holders->tests);
        bool keeps = true;

        if (is_part && !knows_training) {
            const enum tally_err err = read_training(holders, &training);

            if (err != TALLY_OK) return err;
            knows_training = true;
        }
        for (uint32_t k = 0; is_part && keeps && k < training.count; k++)
            keeps = !is_connected(holder, &training.events[k].event);
        if (keeps) holders->found.events[kept++] = holders->found.events[i];
    }
    holders->found.count = kept;
    return TALLY_OK;
}

static enum tally_err search_holders(struct holders *holders)
{
    struct workflow_run *run = holders->run;
    const struct history_search search = {.types = SEARCH_TYPES(EVENT_DATASET_REGISTERED),
                                          .terms = SEARCH_TERM(term_of_digest(&holders->tests)),
                                          .oldest_first = true,
                                          .accept = holds_tests,
                                          .context = holders};
    enum tally_err err = search_add(run->cluster, &search, HOLDERS_MAX, run->arena,
                                    &holders->found, &holders->cut, &holders->diag);
    uint32_t level = 0;

    /* At lower levels, a named test split counts as the training data of its source. */
    if (err == TALLY_OK && holders->found.count > 0) err = find_level(run, &level);
    if (!level_has(level, FEATURE_TEST_SPLITS)) {
        holders->found.count = 0;
        holders->cut = false;
    }
    if (err == TALLY_OK && holders->found.count > 0)
        err = mistakes_remove(run->cluster, run->arena, &holders->found, &holders->diag);
    return err == TALLY_OK ? drop_connected(holders) : err;
}

/* Leaves holders->found empty after an error, which is noted. */
static void find_holders(struct holders *holders)
{
    const enum tally_err err = search_holders(holders);

    if (err == TALLY_OK) return;
    holders->found.count = 0;
    context_note(holders->run->context,
                 "warning: cannot look up the data sets that hold the tests (%s), so the "
                 "evaluation names none",
                 holders->diag.text[0] == '\0' ? tally_err_text(err) : holders->diag.text);
}

/* ---- the event ---- */

/* Returns false if the evaluation already names its test data. */
static bool begin_search(struct workflow_run *run, struct holders *ret_holders)
{
    *ret_holders = (struct holders){.run = run};
    JSON_EACH (json_object_get(run->event, "refs"), ref)
        if (out_is(ref, "rel", tested_on)) return false;
    return out_hash_in(run->payload, "suite_digest", &ret_holders->tests);
}

void find_warn_of_test_data(struct workflow_run *run)
{
    struct holders holders;

    if (!begin_search(run, &holders)) return;
    find_holders(&holders);
    for (uint32_t i = 0; i < holders.found.count; i++)
        context_note(run->context,
                     "warning: %s holds the tests, but the evaluation does not name it as test "
                     "data, so its sources and findings can be missed",
                     holders.found.events[i].event.subject);
}

enum tally_err find_unnamed_test_data(struct workflow_run *run, const struct event *result,
                                      const char **ret_data_set)
{
    struct holders holders = {.run = run, .tests = result->judged.suite_digest};
    const enum tally_err err =
        event_ref(result, REL_TESTED_ON) == NULL ? search_holders(&holders) : TALLY_OK;

    if (holders.diag.text[0] != '\0') run->diag = holders.diag;
    if (err == TALLY_OK)
        *ret_data_set = holders.found.count > 0 ? holders.found.events[0].event.subject : NULL;
    return err;
}

/* A retry must be identical, whatever has been registered since. */
static enum tally_err refer_again(struct holders *holders)
{
    struct workflow_run *run = holders->run;
    enum tally_err err = TALLY_OK;

    JSON_EACH (json_object_get(run->earlier, "refs"), ref) {
        struct history_event item;
        struct tally_hash hash;

        if (err != TALLY_OK || !out_is(ref, "rel", tested_on) ||
            !out_hash_in(ref, "event_hash", &hash))
            continue;
        if (history_event(run->cluster, &hash, run->arena, &item, NULL) != TALLY_OK ||
            (item.event.type == EVENT_DATASET_REGISTERED && holds_tests(holders, &item)))
            err = find_add_ref(run, tested_on, &hash, true);
    }
    return err;
}

enum tally_err find_test_data(struct workflow_run *run)
{
    struct holders holders;
    enum tally_err err = TALLY_OK;

    if (!remote_may_add(run->context, REMOTE_ADDS_LINKS)) {
        find_warn_of_test_data(run);
        return TALLY_OK;
    }
    if (!begin_search(run, &holders)) return TALLY_OK;
    if (run->earlier != NULL && hash_equal(&run->before->judged.suite_digest, &holders.tests))
        return refer_again(&holders);
    find_holders(&holders);
    for (uint32_t i = 0; i < holders.found.count && err == TALLY_OK; i++) {
        const struct event *holder = &holders.found.events[i].event;

        context_note(run->context, "%s holds the tests, so it is recorded as test data",
                     holder->subject);
        err = find_add_ref(run, tested_on, &holder->hash, true);
    }
    if (holders.cut)
        context_note(run->context,
                     "warning: more than %d data sets hold the tests, and only the oldest were "
                     "examined; name the right ones with --tested-on",
                     HOLDERS_MAX);
    return err;
}
