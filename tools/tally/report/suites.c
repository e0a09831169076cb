#include "report/suites.h"

#include <stdio.h>

#include "crypto/hash.h"
#include "governance/eligibility/requirements.h"
#include "governance/eligibility/verdict.h"
#include "report/judgement.h"

enum { RESULT_PASSED = 1 }; /* proto/event.proto */
enum { FAULT_SIZE = LIMIT_SUBJECT_SIZE + 1024 };

#define NO_PASS "the newest evaluation of the suite '%s' did not pass%s%s"

/* The texts of `suite` are copied. */
static enum tally_err add(struct arena *arena, struct suites *suites, struct suite suite)
{
    const bool has_fault = suite.fault != NULL;
    struct suite *items = arena_grow(arena, suites->items, suites->count, sizeof suite);

    suite.name = (const char *)arena_copy(arena, text_bytes(suite.name)).data;
    if (has_fault) suite.fault = (const char *)arena_copy(arena, text_bytes(suite.fault)).data;
    if (items == NULL || suite.name == NULL || (has_fault && suite.fault == NULL))
        return TALLY_E_NO_MEMORY;
    items[suites->count++] = suite;
    suites->items = items;
    return TALLY_OK;
}

/* ---- by records ---- */

/* A measured result counts unless the ledger made it a failure. */
enum tally_err suites_of_records(struct report *report, const struct history *newest,
                                 const struct tally_hash *root, struct suites *ret_suites)
{
    enum tally_err err = TALLY_OK;

    *ret_suites = (struct suites){.count = 0};
    for (uint32_t i = 0; i < newest->count && err == TALLY_OK; i++) {
        const struct history_event *item = &newest->events[i];
        const struct event *event = &item->event;
        struct judgement judgement;
        char fault[FAULT_SIZE];

        if (event->type != EVENT_EVALUATION_RECORDED ||
            !hash_equal(&event->judged.manifest_root, root))
            continue;
        err = judgement_of(report, event, item->index, &judgement);
        if (err != TALLY_OK) return err;
        const bool passed = !judgement.adverse && (event->judged.verdict == RESULT_PASSED ||
                                                   event->judged.verdict == METRIC_MEASURED);

        (void)snprintf(fault, sizeof fault, NO_PASS, event->judged.suite,
                       judgement.miss[0] == '\0' ? "" : ": ", judgement.miss);
        err = add(report->arena, ret_suites,
                  (struct suite){event->judged.suite, event->hash, item->time_ms,
                                 passed ? NULL : fault, !passed});
    }
    return err;
}

/* ---- by the ledger's state ---- */

/* The newest results of one suite. */
struct newest {
    const struct result *failure, *counted, *own; /* own: valid, and of the version's model */
    const struct concern *concern;                /* of the failure */
};

static void keep_newer(const struct result **kept, const struct result *result)
{
    if (*kept == NULL || result->index > (*kept)->index) *kept = result;
}

/* If no clause is about the suite, any complete run that is not a failure renews it. */
static enum tally_err is_counted(const struct evidence *evidence, uint32_t number,
                                 bool *ret_counted)
{
    const struct requirements *clauses = &evidence->terms->requirements;
    const struct result *result = &evidence->results.items[number];
    enum tally_err err = TALLY_OK;

    *ret_counted = result->measured || result->verdict == POLICY_VERDICT_PASSED;
    for (uint32_t i = 0; i < clauses->count && err == TALLY_OK; i++) {
        if (!requirement_about(&clauses->items[i], result->kind, result->suite)) continue;
        err = evidence_counts(evidence, &clauses->items[i], number, ret_counted);
        if (*ret_counted) break;
    }
    return err;
}

static enum tally_err look_at(const struct evidence *evidence, const struct verdict *verdict,
                              uint32_t number, struct newest *newest)
{
    const struct result *result = &evidence->results.items[number];
    bool valid = false, counted = false;
    enum tally_err err =
        inquiry_pass_counts(evidence->inquiry, &result->event, result->index, &valid);

    for (uint32_t i = 0; i < verdict->concerns.count; i++) {
        const struct concern *concern = &verdict->concerns.items[i];

        if (concern->finding->index != result->index || !concern->binding) continue;
        keep_newer(&newest->failure, result);
        if (newest->failure == result) newest->concern = concern;
    }
    if (err != TALLY_OK || !valid || result->owning_subject != evidence->model ||
        result->verdict == POLICY_VERDICT_FAILED)
        return err;
    keep_newer(&newest->own, result);
    err = is_counted(evidence, number, &counted);
    if (counted) keep_newer(&newest->counted, result);
    return err;
}

static bool same_suite(const struct result *a, const struct result *b)
{
    return a->kind == b->kind && bytes_equal(a->suite, b->suite);
}

static enum tally_err add_suite(const struct evidence *evidence, const struct verdict *verdict,
                                const struct newest *newest, struct suites *suites)
{
    struct inquiry *inquiry = evidence->inquiry;
    const struct result *own = newest->own, *result = newest->failure;
    const char *fault = NULL;

    if (result == NULL && own == NULL) return TALLY_OK;
    const bool incomplete =
        own != NULL && own->verdict == POLICY_VERDICT_INCONCLUSIVE && !own->measured;

    if (result == NULL) result = incomplete || newest->counted == NULL ? own : newest->counted;
    const char *name = inquiry_text(inquiry, "%.*s", (int)result->suite.size,
                                    (const char *)result->suite.data);
    const char *miss = newest->concern == NULL ? "" : newest->concern->finding->miss;

    if (newest->concern != NULL && (!hash_equal(&result->root, &verdict->registration.root) ||
                                    (own != NULL && own->index > result->index)))
        fault = concern_text(inquiry, &verdict->concerns, newest->concern);
    else if (newest->concern != NULL || incomplete)
        fault = inquiry_text(inquiry, NO_PASS, name, miss[0] == '\0' ? "" : ": ", miss);
    else if (newest->counted == NULL)
        fault =
            inquiry_text(inquiry, "the approval counts no evaluation of the suite '%s'", name);
    return add(
        inquiry->entries->arena, suites,
        (struct suite){name, result->event, result->time_ms, fault, newest->failure != NULL});
}

enum tally_err suites_of_version(struct report *report, const char *version,
                                 const char *environment, struct suites *ret_suites)
{
    struct evidence evidence = {.inquiry = NULL};
    const struct evidence_results *results = &evidence.results;
    struct inquiry inquiry;
    struct verdict verdict;
    enum tally_err err = inquiry_open(replay_entries(report->replay, &report->refusal),
                                      report_moment(report), &inquiry);

    *ret_suites = (struct suites){.count = 0};
    if (err == TALLY_OK)
        err = verdict_find(&inquiry, version, text_bytes(environment), &verdict);
    if (err == TALLY_OK)
        err = evidence_open(&inquiry, &verdict.concerns.provenance, &verdict.terms, &evidence);
    for (uint32_t i = 0; err == TALLY_OK && i < results->count; i++) {
        struct newest newest = {.failure = NULL};
        bool first = results->items[i].kind <= POLICY_EVIDENCE_ROBUSTNESS;

        for (uint32_t k = 0; k < i && first; k++)
            first = !same_suite(&results->items[k], &results->items[i]);
        for (uint32_t k = i; first && k < results->count && err == TALLY_OK; k++)
            if (same_suite(&results->items[k], &results->items[i]))
                err = look_at(&evidence, &verdict, k, &newest);
        if (err == TALLY_OK) err = add_suite(&evidence, &verdict, &newest, ret_suites);
    }
    return err == TALLY_OK && inquiry.out_of_memory ? TALLY_E_NO_MEMORY : err;
}
