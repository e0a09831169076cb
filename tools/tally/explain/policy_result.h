/* policy_result - Judges a result file by the thresholds of a policy, without a ledger.
 *
 * It reads the file as 'tally evaluate' does (result_values.h), and compares as the ledger does
 * (threshold.h). It knows neither the recorder nor the version, so it ignores all other
 * conditions of a clause. One thread. */
#ifndef EXPLAIN_POLICY_RESULT_H
#define EXPLAIN_POLICY_RESULT_H

#include "client/command_context.h"
#include "governance/policy/policy.h"
#include "output/output.h"

struct json_t;

/* The strings are borrowed. All but `report` are NULL if they are absent. */
struct policy_result_options {
    const char *report, *baseline; /* result files, or output folders */
    const char *suite, *select;    /* as for 'tally evaluate' */
    uint64_t samples;              /* likewise; 0 if absent */
    const char *category, *model;  /* leave out the rules for others */
};

/* Return the judgement as a JSON object, which the caller releases. Its key "passes" is true if
 * a threshold applies and all that apply are met. Errors, reported: TALLY_E_INVALID,
 * TALLY_E_NO_MEMORY, and those of result_values.h. */
TALLY_NODISCARD enum tally_err policy_result_judge(const struct command_context *context,
                                                   const struct policy *policy,
                                                   const struct policy_result_options *options,
                                                   struct json_t **ret_judgement);
void policy_result_print(struct output *output, const struct json_t *judgement);

#endif
