/* Makes an evaluation name the data sets that hold its tests (test_holders.h), and a training
 * set that has one of their files (test_overlap.h).
 *
 * Invariant: a pass is recorded without that comparison only if the caller waives it, and its
 * record then says so. A result that can stop something is never refused. */
#include <jansson.h>
#include <string.h>

#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/defaults/test_holders.h"
#include "client/workflow/offline/offline.h"
#include "client/workflow/once.h"
#include "client/workflow/register/folder.h"
#include "client/workflow/remote.h"
#include "crypto/hash.h"
#include "formats/event/fact_kinds.h"
#include "formats/event/feature.h"
#include "formats/event/signed_phrases.h"

static const char tested_on[] = "REL_TESTED_ON";

struct examination {
    struct workflow_run *run;
    struct tests tests;
    struct training_sets training;
    struct test_holders holders; /* if the evaluation names no test data */
    struct test_overlap overlap;
    enum tally_err err; /* of a look-up, which leaves the two above empty */
};

static void end_examination(struct examination *examination)
{
    const struct tally_approvals_result *version = examination->training.version;

    if (version != nullptr) examination->run->cluster.calls->free_result(version);
}

/* ---- the event ---- */

static bool names_test_data(const struct workflow_run *run)
{
    JSON_EACH (json_object_get(run->event, "refs"), ref)
        if (out_is(ref, "rel", tested_on)) return true;
    return false;
}

static bool may_pass(const struct workflow_run *run)
{
    return !out_is(run->payload, "result", "RESULT_FAILED") &&
           !out_is(run->payload, "result", "RESULT_INCONCLUSIVE");
}

static bool is_marked(const struct workflow_run *run)
{
    return signed_phrase_waives_tests(out_text_or_null(run->payload, "measured_model"));
}

static bool is_waived(const struct workflow_run *run)
{
    return context_flag(run->context, DATA_WAIVER_OPTION) || is_marked(run);
}

static enum tally_err mark_uncompared(struct workflow_run *run)
{
    const char *model = out_text_or_null(run->payload, "measured_model");
    size_t size = LIMIT_MEASURED_MODEL_SIZE - strlen(SIGNED_PHRASE_UNCOMPARED);

    if (is_marked(run)) return TALLY_OK;
    if (model == nullptr) model = "not stated";
    if (size > strlen(model)) size = strlen(model);
    while (!bytes_utf8((const uint8_t *)model, size) && size > 0) size--;
    return workflow_set(run, "measured_model",
                        json_sprintf("%.*s" SIGNED_PHRASE_UNCOMPARED, (int)size, model));
}

/* ---- the look-ups ---- */

static enum tally_err keep_test_files(struct workflow_run *run,
                                      const struct tally_manifest *folder)
{
    struct data_files *files = arena_alloc(run->arena, sizeof *files);

    if (files == nullptr || data_files_of(folder, run->arena, files) != TALLY_OK)
        return context_fail(run->context, TALLY_E_NO_MEMORY, nullptr);
    run->test_folder = files;
    return TALLY_OK;
}

enum tally_err take_test_folder(struct workflow_run *run, const char *path,
                                struct tally_hash *ret_hash)
{
    SCOPED(tally_manifest_free) struct tally_manifest manifest = {};

    TRY(folder_read(run->context, path, nullptr, &manifest));
    folder_tell(run->context, &manifest);
    *ret_hash = manifest.root;
    return keep_test_files(run, &manifest);
}

enum tally_err take_test_list(struct workflow_run *run, const struct tally_manifest *folder)
{
    struct tally_hash digest;

    if (folder->files_count == 0 || !may_pass(run)) return TALLY_OK;
    if (out_hash_in(run->payload, "suite_digest", &digest) &&
        hash_equal(&digest, &folder->root))
        return keep_test_files(run, folder);
    return context_failf(run->context, TALLY_E_INVALID,
                         "'files' must list the folder of the tests, and the test digest must "
                         "be its manifest root, %s",
                         OUT_HEX(folder->root.bytes));
}

static void take_tests(struct examination *examination)
{
    struct workflow_run *run = examination->run;
    struct tests *tests = &examination->tests;

    (void)out_hash_in(run->payload, "suite_digest", &tests->digest);
    if (run->test_folder != nullptr)
        tests->files = *run->test_folder;
    else if (run->tests_are_files)
        tests->files = (struct data_files){1, &tests->digest};
}

static enum tally_err read_test_sets(struct examination *examination)
{
    struct workflow_run *run = examination->run;
    struct history *sets = &examination->tests.sets;
    const struct history *holders = &examination->holders.found;

    JSON_EACH (json_object_get(run->event, "refs"), ref) {
        struct tally_hash hash;
        struct history_event set;

        if (!out_is(ref, "rel", tested_on) || !out_hash_in(ref, "event_hash", &hash)) continue;
        TRY(history_event(run->cluster, &hash, run->arena, &set, &run->diag));
        if (set.event.type == EVENT_DATASET_REGISTERED)
            TRY(ARENA_APPEND(run->arena, sets->events, sets->count, set));
    }
    for (uint32_t i = 0; i < holders->count; i++)
        if (test_holders_is_whole(&holders->events[i].event, &examination->tests.digest))
            TRY(ARENA_APPEND(run->arena, sets->events, sets->count, holders->events[i]));
    return TALLY_OK;
}

static enum tally_err look_up(struct examination *examination, bool seeks_holders)
{
    struct workflow_run *run = examination->run;
    struct training_sets *training = &examination->training;
    const struct tests *tests = &examination->tests;
    const struct tally_approvals_query query = {.version = run->subject};
    uint32_t level = 0;

    training->run = run;
    TRY(run->cluster.calls->approvals(run->cluster.client, &query, &training->version,
                                      &run->diag));
    if (seeks_holders)
        TRY(test_holders_find(training, tests, may_pass(run), &examination->holders));
    if (training->version->training_count == 0) return TALLY_OK;
    TRY(read_test_sets(examination));
    /* A failure must not wait for the document store. */
    if (!may_pass(run) || (tests->files.count == 0 && tests->sets.count == 0)) return TALLY_OK;
    TRY(cluster_level(run->cluster, &level, &run->diag));
    if (!level_has(level, FEATURE_TEST_SPLITS)) return TALLY_OK;
    TRY(training_sets_read(training));
    return test_overlap_find(training, tests, &examination->overlap);
}

static const char *cause_of(const struct examination *examination)
{
    const char *text = examination->run->diag.text;

    return text[0] == '\0' ? tally_err_text(examination->err) : text;
}

static void examine(struct examination *examination, bool seeks_holders)
{
    examination->run->diag.text[0] = '\0';
    examination->err = look_up(examination, seeks_holders);
    if (examination->err == TALLY_OK) return;
    examination->holders = (struct test_holders){};
    examination->overlap = (struct test_overlap){};
}

/* ---- notes and refusals ---- */

static void warn_of_failed_look_up(const struct examination *examination)
{
    context_note(examination->run->context,
                 "warning: cannot look up the data sets that hold the tests (%s)",
                 cause_of(examination));
}

static void warn_of_holders(const struct examination *examination)
{
    const struct history *holders = &examination->holders.found;

    for (uint32_t i = 0; i < holders->count; i++)
        context_note(examination->run->context,
                     "warning: %s holds the tests, but the evaluation does not name it as test "
                     "data, so its sources and findings can be missed",
                     holders->events[i].event.subject);
}

static void warn_of_training_data(const struct examination *examination)
{
    if (examination->training.version != nullptr)
        find_warn_of_training_data(examination->run, examination->training.version,
                                   &examination->tests.sets, examination->overlap.known);
}

/* Returns null without memory. */
static const char *unnamed_holder_text(const struct examination *examination)
{
    const char *holder = examination->overlap.holder->subject;

    return arena_printf(
        examination->run->arena,
        OPTION_WORDS(examination->run->context,
                     "the tests have a file of %s, which counts as training data; test on "
                     "other data, or name that data set with --tested-on"),
        holder);
}

/* ---- a finished event ---- */

enum tally_err find_test_data_fault(struct workflow_run *run, const char **ret_unnamed,
                                    const char **ret_refusal)
{
    SCOPED(end_examination) struct examination examination = {.run = run};
    const struct history *holders = &examination.holders.found;
    const struct test_overlap *overlap = &examination.overlap;

    *ret_unnamed = nullptr;
    *ret_refusal = nullptr;
    take_tests(&examination);
    examine(&examination, !names_test_data(run));
    if (examination.err != TALLY_OK) {
        warn_of_failed_look_up(&examination);
        return is_marked(run) || !may_pass(run) ? TALLY_OK : examination.err;
    }
    warn_of_training_data(&examination);
    warn_of_holders(&examination);
    if (holders->count > 0) *ret_unnamed = holders->events[0].event.subject;
    if (overlap->holder != nullptr)
        *ret_refusal = unnamed_holder_text(&examination);
    else if (overlap->unread != nullptr && !is_marked(run))
        *ret_refusal = data_files_unread_text(run, overlap->unread);
    else
        return TALLY_OK;
    return *ret_refusal == nullptr ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* ---- a new event ---- */

enum outlook { OUTLOOK_PASS, OUTLOOK_STOP, OUTLOOK_UNKNOWN };

/* Only the ledger knows whether metrics miss a limit. */
static enum outlook foresee(struct workflow_run *run)
{
    const struct tally_ask_result *result = nullptr;

    if (!may_pass(run)) return OUTLOOK_STOP;
    if (!workflow_has(run, "metrics")) return OUTLOOK_PASS;
    if (find_forecast(run, &result, nullptr) != TALLY_OK) return OUTLOOK_UNKNOWN;
    const bool misses = text_same(result->miss, MISS_KIND_FAILURE);

    run->cluster.calls->free_result(result);
    return misses ? OUTLOOK_STOP : OUTLOOK_PASS;
}

static enum tally_err name_data_set(struct workflow_run *run, const struct event *registration)
{
    context_note(run->context, "%s holds the tests, so it is recorded as test data",
                 registration->subject);
    return find_add_ref(run, tested_on, &registration->hash, true);
}

static enum tally_err name_holders(const struct examination *examination)
{
    const struct test_holders *holders = &examination->holders;

    for (uint32_t i = 0; i < holders->found.count; i++)
        TRY(name_data_set(examination->run, &holders->found.events[i].event));
    if (holders->cut)
        context_note(examination->run->context,
                     "warning: more than %d data sets hold the tests, and only the oldest were "
                     "examined; name the right ones with --tested-on",
                     TEST_HOLDERS_MAX);
    return TALLY_OK;
}

static enum tally_err name_training_set(struct examination *examination)
{
    struct workflow_run *run = examination->run;
    struct history *sets = &examination->tests.sets;
    const struct history_event holder = {.event = *examination->overlap.holder};

    if (remote_may_add(run->context, REMOTE_ADDS_LINKS)) {
        TRY(find_checked(run, ARENA_APPEND(run->arena, sets->events, sets->count, holder)));
        return name_data_set(run, &holder.event);
    }
    if (foresee(run) == OUTLOOK_STOP) return TALLY_OK;
    const char *refusal = unnamed_holder_text(examination);

    if (refusal == nullptr) return context_fail(run->context, TALLY_E_NO_MEMORY, nullptr);
    return context_failf(run->context, TALLY_E_INVALID, "%s", refusal);
}

/* If nothing tells whether a result is a stop, it is recorded, but must not count as a pass. */
static enum tally_err assume_overlap(struct workflow_run *run, const char *unread)
{
    struct found_subject found;

    if (find_subject(run->cluster, unread, &found, nullptr) != TALLY_OK) return TALLY_OK;
    context_note(run->context,
                 "warning: no dry run shows whether the result is a failure, so it is recorded "
                 "as tested on %s; if it is a pass, record it again when that list can be read",
                 unread);
    return find_add_ref(run, tested_on, &found.registered, true);
}

/* Handles an evaluation for which a look-up has failed, or a file list is out of reach. */
static enum tally_err refuse_or_mark(const struct examination *examination)
{
    struct workflow_run *run = examination->run;
    const char *unread = examination->overlap.unread;

    if (unread == nullptr) warn_of_failed_look_up(examination);
    if (!is_waived(run)) {
        const enum outlook outlook = foresee(run);

        if (outlook == OUTLOOK_PASS && unread != nullptr) return data_files_refuse(run, unread);
        if (outlook == OUTLOOK_PASS)
            return context_failf(run->context, examination->err,
                                 "cannot compare the tests with the training data: %s",
                                 cause_of(examination));
        if (!remote_may_add(run->context, REMOTE_ADDS_LINKS)) return TALLY_OK;
        if (outlook == OUTLOOK_UNKNOWN && unread != nullptr) TRY(assume_overlap(run, unread));
    }
    if (unread != nullptr)
        context_note(run->context,
                     "warning: the tests were not compared with every file of %s, whose file "
                     "list is out of reach",
                     unread);
    return mark_uncompared(run);
}

/* A retry must be identical, whatever has been registered since. */
static enum tally_err refer_again(const struct examination *examination)
{
    struct workflow_run *run = examination->run;

    JSON_EACH (json_object_get(run->earlier, "refs"), ref) {
        struct history_event item;
        struct tally_hash hash;

        if (!out_is(ref, "rel", tested_on) || !out_hash_in(ref, "event_hash", &hash)) continue;
        const bool may_hold =
            history_event(run->cluster, &hash, run->arena, &item, nullptr) != TALLY_OK ||
            (item.event.type == EVENT_DATASET_REGISTERED &&
             (test_holders_shows(&item.event, &examination->tests) ||
              !event_lists_all_files(event_artifact(&item.event, "data"))));

        if (may_hold) TRY(find_add_ref(run, tested_on, &hash, true));
    }
    return TALLY_OK;
}

/* --once has searched for the event without what the comparison has added. */
static enum tally_err find_once_again(struct workflow_run *run)
{
    if (!context_flag(run->context, "once")) return TALLY_OK;
    (void)json_object_del(run->event, "event_id");
    return once_find(run);
}

enum tally_err find_test_data(struct workflow_run *run)
{
    SCOPED(end_examination) struct examination examination = {.run = run};
    const bool may_add = remote_may_add(run->context, REMOTE_ADDS_LINKS);
    const bool is_named = names_test_data(run);
    const struct command_remote *remote = run->context->remote;

    if (remote != nullptr && remote->artifact != nullptr)
        TRY(take_test_list(run, &remote->artifact->manifest));
    take_tests(&examination);
    const bool is_retry =
        run->earlier != nullptr &&
        hash_equal(&run->before->judged.suite_digest, &examination.tests.digest);

    if (is_retry && !is_named && may_add) TRY(refer_again(&examination));
    examine(&examination, !is_named && !is_retry);
    if (may_add)
        TRY(name_holders(&examination));
    else
        warn_of_holders(&examination);

    /* An outbox makes the comparison before it sends a pass that was drafted offline. */
    const bool is_deferred = offline_lacks(run->subject) && !is_waived(run);
    const bool is_needed = examination.tests.files.count > 0 && may_pass(run) && !is_deferred;

    if (examination.overlap.holder != nullptr) {
        TRY(name_training_set(&examination));
        if (is_named) TRY(find_once_again(run));
    } else if (examination.overlap.unread != nullptr ||
               (examination.err != TALLY_OK && is_needed)) {
        TRY(refuse_or_mark(&examination));
        TRY(find_once_again(run));
    } else if (examination.err != TALLY_OK) {
        warn_of_failed_look_up(&examination);
    }
    warn_of_training_data(&examination);
    return TALLY_OK;
}
