/* policy_config - Compiles a governance policy from its YAML file.
 *
 * docs/reference/policy-language.md defines the language.
 *
 *   name: acme
 *   roles: [author, reviewer]          every role that the rules use
 *   environments: [staging, production]
 *   rules:
 *     - id: 1100                       1024 to 65535; never reused for another rule
 *       permit: authors_register       or require: or forbid:, with the rule's name
 *       events: [version.registered]   a match condition; an omitted one matches everything
 *       clauses:                       all of them must hold
 *         - actor_role: [author]
 *
 * A config belongs to one thread at a time. */
#ifndef CONFIG_POLICY_CONFIG_H
#define CONFIG_POLICY_CONFIG_H

#include "base/arena.h"
#include "config/config.h"
#include "governance/policy/policy.h"

/* Where a rule and its clauses are in the file. */
struct policy_rule_location {
    struct config_location rule;
    struct config_location clauses[POLICY_CLAUSES_MAX];
};

struct policy_file {
    struct policy policy;
    const struct policy_rule_location *locations; /* policy.rules_count of them, in its order */
    struct bytes encoded;
    struct tally_hash digest;
};

/* Read, validate and encode a policy. The result's data lives in `arena`. All faults are
 * collected in `config`. Errors: TALLY_E_MALFORMED (see config_faults()), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err policy_config_read(struct config *config, struct arena *arena,
                                                  struct policy_file *ret_file);

#endif
