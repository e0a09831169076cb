/* decide_expect - Assertions about which rules a decision fails. A mismatch fails the running
 * Check test with the name of the case. */
#ifndef SUPPORT_DECIDE_EXPECT_H
#define SUPPORT_DECIDE_EXPECT_H

#include "governance/rules/decide.h"

/* Decide, and demand that exactly these rules fail: ascending, 0 ends them; allowed when there
 * is none. */
void decide_expect(const char *name, const struct decide_facts *facts,
                   const struct event *event, const uint16_t *rules);

/* Rule `rule` must be among those of some case: `each` rules of case i begin i * step bytes
 * behind `rules`. Ids that no rule has are passed over. */
void decide_expect_case(uint16_t rule, const uint16_t *rules, size_t cases, size_t step,
                        size_t each);
/* The same for all rules from `first` to `last`, and a table of cases with a member `rules`. */
#define DECIDE_EXPECT_CASES(first, last, table)                                                \
    for (uint16_t rule = (first); rule <= (last); rule++)                                      \
    decide_expect_case(rule, (table)[0].rules, sizeof(table) / sizeof(table)[0],               \
                       sizeof(table)[0], sizeof(table)[0].rules / sizeof(uint16_t))

#endif
