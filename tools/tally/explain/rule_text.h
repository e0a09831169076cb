/* rule_text - what the facts of a decision say about a rule of the ledger, in words. */
#ifndef EXPLAIN_RULE_TEXT_H
#define EXPLAIN_RULE_TEXT_H

#include "governance/policy/policy_text.h"
#include "ledger/replay.h"

/* What was found where this rule failed: "it names 1f..; the newest change is 9c..". "" when
 * the rule's own sentence (governance/rules/rules.h) is all that there is to say. Returns
 * `to`. */
const char *rule_text_found(const struct replay_decision *why, uint16_t rule,
                            char to[POLICY_TEXT_SIZE]);
/* What let the actor do it while no policy was in force: "role author"; "" when nothing did.
 * Returns `to`. */
const char *rule_text_permit(const struct replay_decision *why, char to[POLICY_TEXT_SIZE]);

#endif
