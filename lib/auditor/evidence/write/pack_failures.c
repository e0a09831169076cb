/* Selects the failures that applied in the interval of a pack, and the passes that ended them.
 *
 * Other failures outside the interval are optional, and the newest are preferred. Without this
 * selection, later failures could therefore displace one that began before the interval. An
 * older failure that the pack has for another reason must not seem to be open, so the last pass
 * that ended one before the interval is required too. pack/pack_stops.c reads these records. */
#include "auditor/evidence/pack/pack_account.h"
#include "auditor/evidence/pack/pack_authors.h"
#include "auditor/evidence/write/pack_work.h"
#include "governance/rules/subjects.h"
#include "program/region.h"

/* One recorder's failures of one version in one test. A pass may end only some recorders'. */
struct test_history {
    uint64_t first, newest; /* the failures that no pass has ended yet; 0: there are none */
    uint64_t old_pass;      /* the last one that ended a failure before the interval; or 0 */
};

struct test_recorders {
    MAP_OF(struct test_history) by_actor;
};

struct version_history {
    struct pack_work *work;
    struct pack_authors authors;
    MAP_OF(struct test_recorders) tests;
    uint32_t failing_count; /* of the histories in its tests */
    bool was_stopped;
};

static void choose_failing(struct version_history *history, const struct test_history *test)
{
    pack_choose(history->work, test->first);
    pack_choose(history->work, test->newest);
    history->was_stopped = true;
}

static void take_failure(struct version_history *history, const struct replay_item *item)
{
    struct pack_work *work = history->work;
    const uint64_t index = item->record.index;
    char name[PACK_TEST_NAME_SIZE];
    struct test_recorders *recorders = REGION_MAP_PUT(work->report->region, &history->tests,
                                                      pack_test_name("", &item->event, name));
    struct test_history *test =
        REGION_MAP_PUT(work->report->region, &recorders->by_actor, item->event.actor);

    if (test->first == 0) {
        test->first = index;
        history->failing_count++;
    }
    if (index >= work->from) pack_choose(work, index);
    if (index < work->from || test->first == index) test->newest = index;
}

static void end_failures(struct version_history *history, struct test_history *test,
                         uint64_t pass)
{
    if (pass < history->work->from) {
        test->old_pass = pass;
    } else {
        choose_failing(history, test);
        pack_choose(history->work, pass);
    }
    test->first = 0;
    history->failing_count--;
}

static void take_pass(struct version_history *history, const struct replay_item *item)
{
    char name[PACK_TEST_NAME_SIZE];
    struct test_recorders *recorders =
        MAP_GET(&history->tests, pack_test_name("", &item->event, name));

    if (recorders == NULL) return;
    MAP_EACH (&recorders->by_actor, test)
        if (test->first != 0 &&
            pack_pass_clears(&history->authors, item->event.actor, map_key(test)))
            end_failures(history, test, item->record.index);
}

static void take_run(struct version_history *history, const char *run)
{
    struct pack_work *work = history->work;
    struct mirror_matches matches;
    struct replay_item item;

    if (!pack_work_ok(work,
                      prover_find_subject(work->prover, run, false, &matches, &work->diag)))
        return;
    for (size_t i = 0; i < matches.count; i++) {
        const struct mirror_match record = matches.items[i];

        if ((record.type == EVENT_RUN_STARTED || record.type == EVENT_RUN_COMPLETED) &&
            pack_work_read(work, record.index, work->other, &item))
            pack_authors_add_run(work->report->region, &item.event, record.index,
                                 work->authors_since, &history->authors);
    }
}

/* Each search of the prover invalidates the matches of the previous one. */
static void take_authors(struct version_history *history, const char *version)
{
    struct pack_work *work = history->work;
    char run[LIMIT_SUBJECT_SIZE + 1];
    struct mirror_matches matches;
    struct replay_item item;
    bool has_run = false;

    if (!pack_work_ok(work,
                      prover_find_subject(work->prover, version, false, &matches, &work->diag)))
        return;
    for (size_t i = 0; i < matches.count; i++) {
        if (matches.items[i].type != EVENT_VERSION_REGISTERED ||
            !pack_work_read(work, matches.items[i].index, work->other, &item))
            continue;
        pack_authors_add(work->report->region, &item.event, &history->authors);
        has_run = subject_run(&item.event, run);
    }
    if (has_run) take_run(history, run);
}

static void take_record(struct version_history *history, struct mirror_match record)
{
    struct pack_work *work = history->work;
    const bool is_failure = report_is_adverse(work->report, record.index);
    const bool is_result =
        record.type == EVENT_EVALUATION_RECORDED || record.type == EVENT_ATTESTATION_ATTACHED;
    struct replay_item item;

    /* Only a proof with history tells whether an emergency limited an ended quarantine. */
    if (record.type == EVENT_VERSION_QUARANTINED && record.index < work->to)
        history->was_stopped = true;
    if (!is_result || (is_failure ? record.index >= work->to : history->failing_count == 0) ||
        !pack_work_read(work, record.index, work->other, &item))
        return;
    if (is_failure)
        take_failure(history, &item);
    else if (pack_may_pass(&item.event))
        take_pass(history, &item);
}

bool pack_choose_failures(struct pack_work *work, const char *version)
{
    const bool *known = MAP_GET(&work->stopped, version);
    struct version_history history = {.work = work};
    struct mirror_matches matches;

    if (known != NULL) return *known;
    if (work->err == TALLY_OK) take_authors(&history, version);
    if (work->err != TALLY_OK ||
        !pack_work_ok(work,
                      prover_find_subject(work->prover, version, true, &matches, &work->diag)))
        return false;
    for (size_t i = 0; i < matches.count; i++)
        if (matches.items[i].allowed) take_record(&history, matches.items[i]);
    MAP_EACH (&history.tests, recorders) {
        MAP_EACH (&recorders->by_actor, test) {
            if (test->old_pass != 0) pack_choose(work, test->old_pass);
            if (test->first != 0) choose_failing(&history, test);
        }
    }
    *REGION_MAP_PUT(work->report->region, &work->stopped, version) = history.was_stopped;
    return history.was_stopped;
}
