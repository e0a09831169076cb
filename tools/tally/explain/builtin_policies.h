/* builtin_policies - The built-in policies (tools/policies), which are compiled into this
 * program.
 *
 * Each has an edition for every feature level. A ledger keeps the policy that was published to
 * it until its administrators publish another edition. One thread. */
#ifndef EXPLAIN_BUILTIN_POLICIES_H
#define EXPLAIN_BUILTIN_POLICIES_H

#include "client/read/history.h"
#include "explain/policy_load.h"

struct json_t;

/* The YAML of the edition for a ledger at this feature level. It is static; its data is NULL if
 * no built-in policy has this name. */
struct bytes builtin_policy_text(const char *name, uint32_t level);
/* Read that edition. Errors, reported through output_fail: TALLY_E_NOT_FOUND,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err builtin_policy_open(struct output *output, const char *name,
                                                   uint32_t level, struct policy_load *load);

/* If a ledger's policy is a released edition, and not the one for the ledger's feature level,
 * return their differences; the caller owns the result. Otherwise return NULL.
 *   {"policy": NAME, "version": N, "rules": [{"id", "rule", "change": "new", "changed" or
 *   "gone", "asks": [clauses in words]}]} */
struct json_t *builtin_policy_newer(struct output *output, const struct history_policy *policy,
                                    uint32_t level);

#endif
