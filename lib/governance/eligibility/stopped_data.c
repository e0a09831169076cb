#include "governance/eligibility/stopped_data.h"

#include <inttypes.h>

struct stop {
    const char *set;
    const struct finding *finding; /* NULL: the data are not stopped */
};

/* A withdrawal gives a warning before it takes effect, and none once it was overridden. */
static enum tally_err find_stop(struct inquiry *inquiry, const char *version,
                                const struct names *sets, bool for_warning,
                                struct stop *ret_stop)
{
    enum tally_err err = TALLY_OK;

    *ret_stop = (struct stop){.finding = NULL};
    for (uint32_t i = 0; i < sets->count && err == TALLY_OK; i++) {
        struct concerns concerns;

        err = concerns_of_test_data(inquiry, sets->items[i], &concerns);
        for (uint32_t k = 0; k < concerns.count && err == TALLY_OK; k++) {
            const struct concern *concern = &concerns.items[k];
            bool exempt = false;

            if (concern->reason == REASON_NONE) continue;
            inquiry_expect(inquiry, concern->finding->effective_ms);
            if (for_warning ? concern->spares_served
                            : !concern_in_effect(concern, inquiry->time_ms))
                continue;
            err =
                inquiry_ended(inquiry, concern->finding, ENDING_FOR_VERSION, version, &exempt);
            if (exempt) continue;
            *ret_stop = (struct stop){sets->items[i], concern->finding};
            return err;
        }
    }
    return err;
}

enum tally_err stopped_data_of(struct inquiry *inquiry, const char *version,
                               const struct test_data *data, const char **ret_set)
{
    struct stop stop;
    const enum tally_err err = find_stop(inquiry, version, &data->sets, false, &stop);

    *ret_set = stop.set;
    return err;
}

/* Is it a valid result under the version's model that is recorded as passed or measured? */
static enum tally_err may_pass(const struct evidence *evidence, const struct result *result,
                               bool *ret_may)
{
    *ret_may = result->owning_subject == evidence->model &&
               (result->verdict == POLICY_VERDICT_PASSED || result->measured);
    return *ret_may
               ? inquiry_pass_counts(evidence->inquiry, &result->event, result->index, ret_may)
               : TALLY_OK;
}

/* Does one result take the place of another, for each clause of the approval? If its data are
 * stopped too, it has its own warning. */
static enum tally_err replaces(const struct evidence *evidence, uint32_t newer, uint32_t older,
                               bool *ret_replaces)
{
    const struct requirements *kept = &evidence->terms->requirements;
    const struct result *a = &evidence->results.items[newer],
                        *b = &evidence->results.items[older];

    if (a->index <= b->index || a->kind != b->kind || !bytes_equal(a->suite, b->suite))
        return TALLY_OK;
    enum tally_err err = may_pass(evidence, a, ret_replaces);

    for (uint32_t i = 0; i < kept->count && *ret_replaces && err == TALLY_OK; i++) {
        bool counted = false;

        err = evidence_counts(evidence, &kept->items[i], older, &counted);
        if (err == TALLY_OK && counted)
            err = evidence_counts(evidence, &kept->items[i], newer, ret_replaces);
    }
    return err;
}

static enum tally_err warn_of(const struct evidence *evidence, uint32_t number,
                              const struct names *sets, struct warnings *warnings)
{
    const struct result *result = &evidence->results.items[number];
    struct inquiry *inquiry = evidence->inquiry;
    bool passes = false, replaced = false;
    struct stop stop;
    enum tally_err err = may_pass(evidence, result, &passes);

    for (uint32_t i = evidence->results.count; i > 0 && passes && !replaced && err == TALLY_OK;
         i--)
        err = replaces(evidence, i - 1, number, &replaced);
    if (err != TALLY_OK || !passes || replaced) return err;
    err = find_stop(inquiry, evidence->provenance->items[0].subject, sets, true, &stop);
    if (stop.finding != NULL)
        WARNINGS_PRINTF(
            inquiry, warnings, "tested_on_stopped_data", result->index,
            "the %s evaluation %.*s (record %" PRIu64 ") was measured on %s, "
            "which has data that are %s (record %" PRIu64 ")",
            policy_word_text(POLICY_WORD_EVIDENCE, result->kind), (int)result->suite.size,
            (const char *)result->suite.data, result->index, stop.set,
            stop.finding->kind == FINDING_WITHDRAWAL ? "withdrawn" : "in quarantine",
            stop.finding->index);
    return err;
}

enum tally_err stopped_data_warn(const struct evidence *evidence, struct warnings *warnings)
{
    struct test_data_list list;

    if (!inquiry_at_level_6(evidence->inquiry) || evidence->results.count == 0) return TALLY_OK;
    enum tally_err err =
        test_data_get(evidence->inquiry->entries, &evidence->results.items[0].list, &list);

    for (uint32_t i = 0; i < list.count && i < evidence->results.count && err == TALLY_OK; i++)
        if (list.items[i].sets.count > 0)
            err = warn_of(evidence, i, &list.items[i].sets, warnings);
    return err;
}
