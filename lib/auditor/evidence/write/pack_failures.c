/* Selects the failures that applied in the interval of a pack, and the passes that ended them.
 *
 * Other failures outside the interval are optional, and the newest are preferred. Without this
 * selection, later failures could therefore displace one that began before the interval. An
 * older failure that the pack has for another reason must not seem to be open, so the last pass
 * that ended one before the interval is required too. pack/pack_stops.c reads these records. */
#include "auditor/evidence/pack/pack_account.h"
#include "auditor/evidence/write/pack_work.h"
#include "program/region.h"

/* The results of one version in one test. */
struct test_history {
    uint64_t first, newest; /* the failures that no pass has ended yet; 0: there are none */
    char failed_by[LIMIT_SUBJECT_SIZE + 1];
    uint64_t old_pass; /* the last one that ended a failure before the interval; or 0 */
};

struct version_history {
    struct pack_work *work;
    const char *author;
    struct event_subjects named; /* the further authors that the registration names */
    MAP_OF(struct test_history) tests;
    uint32_t failing_count; /* of its tests */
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
    struct test_history *test = REGION_MAP_PUT(work->report->region, &history->tests,
                                               pack_test_name("", &item->event, name));

    if (test->first == 0) {
        test->first = index;
        history->failing_count++;
    }
    if (index >= work->from) pack_choose(work, index);
    if (index < work->from || test->first == index) test->newest = index;
    (void)snprintf(test->failed_by, sizeof test->failed_by, "%s", item->event.actor);
}

static void take_pass(struct version_history *history, const struct replay_item *item)
{
    char name[PACK_TEST_NAME_SIZE];
    struct test_history *test =
        MAP_GET(&history->tests, pack_test_name("", &item->event, name));

    if (test == NULL || test->first == 0 ||
        !pack_pass_clears(item->event.actor, test->failed_by, history->author, history->named))
        return;
    if (item->record.index < history->work->from) {
        test->old_pass = item->record.index;
    } else {
        choose_failing(history, test);
        pack_choose(history->work, item->record.index);
    }
    test->first = 0;
    history->failing_count--;
}

static void take_authors(struct version_history *history, const struct event *registration)
{
    struct region *region = history->work->report->region;
    const uint32_t count = registration->authors.count;
    const char **named = region_zalloc(region, count, sizeof *named);

    for (uint32_t i = 0; i < count; i++)
        named[i] = region_strdup(region, registration->authors.items[i]);
    history->author = region_strdup(region, registration->actor);
    history->named = (struct event_subjects){count, named};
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
    if (record.type == EVENT_VERSION_REGISTERED &&
        pack_work_read(work, record.index, work->other, &item))
        take_authors(history, &item.event);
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
    struct version_history history = {.work = work, .author = ""};
    struct mirror_matches matches;

    if (known != NULL) return *known;
    if (work->err != TALLY_OK ||
        !pack_work_ok(work,
                      prover_find_subject(work->prover, version, true, &matches, &work->diag)))
        return false;
    for (size_t i = 0; i < matches.count; i++)
        if (matches.items[i].allowed) take_record(&history, matches.items[i]);
    MAP_EACH (&history.tests, test) {
        if (test->old_pass != 0) pack_choose(work, test->old_pass);
        if (test->first != 0) choose_failing(&history, test);
    }
    *REGION_MAP_PUT(work->report->region, &work->stopped, version) = history.was_stopped;
    return history.was_stopped;
}
