#include "governance/eligibility/result_warnings.h"

#include <inttypes.h>

#include "base/text/duration.h"
#include "crypto/hash.h"
#include "governance/eligibility/legacy/passes.h"
#include "governance/eligibility/requirements.h"

static bool same_suite(const struct result *a, const struct result *b)
{
    return a->kind == b->kind && bytes_equal(a->suite, b->suite);
}

static bool is_incomplete(const struct result *result)
{
    return result->verdict == POLICY_VERDICT_INCONCLUSIVE && !result->measured;
}

/* Is the result valid, and is no newer one of its model and suite? With `tests`, only a
 * complete run of these tests counts as newer. */
static enum tally_err is_current(const struct evidence *evidence, const struct result *result,
                                 const struct tally_hash *tests, bool *ret_current)
{
    struct inquiry *inquiry = evidence->inquiry;
    enum tally_err err =
        inquiry_pass_counts(inquiry, &result->event, result->index, ret_current);

    for (uint32_t i = evidence->results.count; i > 0 && err == TALLY_OK && *ret_current; i--) {
        const struct result *newer = &evidence->results.items[i - 1];
        struct measurement measurement;
        bool valid = false;

        if (newer->index <= result->index || newer->owning_subject != result->owning_subject ||
            !same_suite(newer, result))
            continue;
        if (tests != NULL) {
            err = measurement_get(inquiry->entries, newer, i - 1, &measurement);
            if (is_incomplete(newer) || !hash_equal(&measurement.test_digest, tests)) continue;
        }
        if (err == TALLY_OK)
            err = inquiry_pass_counts(inquiry, &newer->event, newer->index, &valid);
        *ret_current = !valid;
    }
    return err;
}

static void add(const struct evidence *evidence, const struct result *result, const char *type,
                const char *predicate, struct warnings *warnings)
{
    warnings_add(evidence->inquiry, warnings, type, result->index,
                 inquiry_text(evidence->inquiry,
                              "the %s evaluation %.*s %s (record %" PRIu64 ")",
                              policy_word_text(POLICY_WORD_EVIDENCE, result->kind),
                              (int)result->suite.size, (const char *)result->suite.data,
                              predicate, result->index));
}

static enum tally_err add_reused(const struct evidence *evidence, const struct result *result,
                                 struct warnings *warnings)
{
    bool applies = false;
    enum tally_err err = result_reuses_report(evidence->inquiry->entries, result, &applies);

    if (err == TALLY_OK && applies) err = is_current(evidence, result, NULL, &applies);
    if (err == TALLY_OK && applies)
        add(evidence, result, "reused_report",
            "names a report that was already recorded for a model that behaves differently",
            warnings);
    return err;
}

static enum tally_err add_missed(const struct evidence *evidence,
                                 const struct requirement *clause, uint32_t number,
                                 struct warnings *warnings)
{
    const struct result *result = &evidence->results.items[number];
    char text[THRESHOLD_TEXT_SIZE];
    struct measurement measurement;
    struct threshold_miss miss;
    bool current = false;

    if (hash_is_zero(&clause->tests) || is_incomplete(result) ||
        !requirement_about(clause, result->kind, result->suite))
        return TALLY_OK;
    enum tally_err err =
        measurement_get(evidence->inquiry->entries, result, number, &measurement);

    if (err != TALLY_OK || hash_equal(&measurement.test_digest, &clause->tests) ||
        thresholds_judge(&clause->thresholds, &measurement.metrics, NULL, &miss) !=
            THRESHOLD_MISSED)
        return err;
    err = is_current(evidence, result, &measurement.test_digest, &current);
    if (err == TALLY_OK && current)
        add(evidence, result, "missed_other_tests",
            inquiry_text(evidence->inquiry,
                         "misses a threshold of the approval on other tests: %s",
                         threshold_miss_text(&miss, text)),
            warnings);
    return err;
}

enum tally_err result_warnings_add(struct inquiry *inquiry, const struct verdict *verdict,
                                   struct warnings *warnings)
{
    const struct requirements *kept = &verdict->terms.requirements;
    struct evidence evidence;

    if (!inquiry_at_level_5(inquiry)) return TALLY_OK;
    enum tally_err err =
        evidence_open(inquiry, &verdict->concerns.provenance, &verdict->terms, &evidence);

    for (uint32_t i = 0; err == TALLY_OK && i < evidence.results.count; i++) {
        err = add_reused(&evidence, &evidence.results.items[i], warnings);
        for (uint32_t k = 0; k < kept->count && err == TALLY_OK; k++)
            err = add_missed(&evidence, &kept->items[k], i, warnings);
    }
    return err;
}

/* ---- age ---- */

/* Find the newest result that the clause counts, in a suite that none of `found` is of. */
static enum tally_err find_newest(const struct evidence *evidence,
                                  const struct requirement *clause,
                                  const struct result *const *found, uint32_t found_count,
                                  const struct result **ret_newest)
{
    enum tally_err err = TALLY_OK;

    *ret_newest = NULL;
    for (uint32_t i = evidence->results.count; i > 0 && err == TALLY_OK; i--) {
        const struct result *result = &evidence->results.items[i - 1];
        bool counts = *ret_newest == NULL || result->index > (*ret_newest)->index;

        for (uint32_t k = 0; k < found_count; k++)
            counts = counts && !same_suite(found[k], result);
        if (counts) err = evidence_counts(evidence, clause, i - 1, &counts);
        if (counts) *ret_newest = result;
    }
    return err;
}

/* The result whose age decides whether the clause still holds; its index is 0 if the clause
 * would not hold at any age. */
static enum tally_err find_deciding(struct inquiry *inquiry, const struct verdict *verdict,
                                    const struct requirement *clause, struct result *ret_result)
{
    const struct result *found[POLICY_COUNT_MAX], *newest = NULL;
    struct evidence evidence;

    if (!inquiry_at_level_5(inquiry))
        return legacy_newest_pass(inquiry, verdict, clause->evidence_kind,
                                  clause->suite[0] == '\0' ? NULL : clause->suite,
                                  &clause->thresholds, verdict->stage.index, ret_result);
    enum tally_err err =
        evidence_open(inquiry, &verdict->concerns.provenance, &verdict->terms, &evidence);

    for (uint32_t i = 0; i < clause->count && i < POLICY_COUNT_MAX && err == TALLY_OK; i++) {
        err = find_newest(&evidence, clause, found, i, &newest);
        if (newest == NULL) break;
        found[i] = newest;
    }
    *ret_result = newest == NULL ? (struct result){.index = 0} : *newest;
    return err;
}

static enum tally_err add_stale(struct inquiry *inquiry, const struct verdict *verdict,
                                const struct requirement *clause, struct warnings *warnings)
{
    char limit[DURATION_TEXT_SIZE];
    struct result pass;
    const enum tally_err err = find_deciding(inquiry, verdict, clause, &pass);

    if (err != TALLY_OK || pass.index == 0) return err;
    /* A result that is exactly max_age old counts. */
    const uint64_t stale_ms = time_after(pass.time_ms + 1, clause->span_ms);

    if (stale_ms > inquiry->time_ms) {
        warnings->stale_ms = time_earlier(warnings->stale_ms, stale_ms);
        inquiry_expect(inquiry, stale_ms);
        return TALLY_OK;
    }
    warnings_add(
        inquiry, warnings, "stale_evaluation", pass.index,
        inquiry_text(inquiry,
                     "the newest passing %s test%s is from %s, but the policy requires "
                     "one that is at most %s old",
                     policy_word_text(POLICY_WORD_EVIDENCE, pass.kind),
                     inquiry_at_level_5(inquiry) && pass.suite.size > 0
                         ? inquiry_text(inquiry, " that counts in the suite %.*s",
                                        (int)pass.suite.size, (const char *)pass.suite.data)
                         : "",
                     inquiry_date(inquiry, pass.time_ms),
                     duration_format(clause->span_ms, limit)));
    return TALLY_OK;
}

enum tally_err result_warnings_add_stale(struct inquiry *inquiry, const struct verdict *verdict,
                                         const struct requirements *clauses,
                                         struct warnings *warnings)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < clauses->count && err == TALLY_OK; i++)
        if (clauses->items[i].type == POLICY_CLAUSE_EVIDENCE && clauses->items[i].span_ms != 0)
            err = add_stale(inquiry, verdict, &clauses->items[i], warnings);
    return err;
}
