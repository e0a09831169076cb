/* policy_cases - Parses YAML test cases for a policy: persons, events and expected results.
 *
 *   persons:
 *     - {id: ada, unit: lending, site: oslo, roles: [author]}
 *   templates:                         values that several cases share
 *     - template: version_seven
 *       event: version.registered
 *       subject: model/credit-scorer/version/7
 *       tier: low
 *       actor: ada
 *   cases:
 *     - case: an author registers
 *       from: version_seven            the template supplies every key that is omitted
 *       expect: allowed
 *
 * docs/reference/policy-language.md lists the keys. Times are ages: `age: 30d` means 30 days
 * before the decision. A config belongs to one thread at a time. */
#ifndef CONFIG_POLICY_CASES_H
#define CONFIG_POLICY_CASES_H

#include "base/arena.h"
#include "config/config.h"
#include "governance/policy/policy_decide.h"

enum { POLICY_CASES_MAX = 1024 };

struct policy_case {
    struct config_location location;
    const char *name;
    struct policy_view view;
    bool expected; /* the case has an `expect` key */
    bool allowed;
    uint32_t failed_count;
    const uint16_t *failed;  /* ascending */
    bool has_valid_for;      /* it states the lifetime of the approval */
    uint64_t valid_for_ms;   /* 0: unlimited */
    bool has_breach, breach; /* it states whether the thresholds make its report a breach */
};

struct policy_cases {
    uint32_t persons_count, count;
    const struct policy_person *persons;
    const struct policy_case *cases;
};

/* Read the cases for this policy. Results live in `arena` and the config. All faults are
 * collected in `config`. Errors: TALLY_E_MALFORMED, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err policy_cases_read(struct config *config,
                                                 const struct policy *policy,
                                                 struct arena *arena,
                                                 struct policy_cases *ret_cases);
/* The same for a file that has only `persons`. */
TALLY_NODISCARD enum tally_err policy_persons_read(struct config *config,
                                                   const struct policy *policy,
                                                   struct arena *arena,
                                                   struct policy_cases *ret_cases);

#endif
