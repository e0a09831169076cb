/* rule_text - Describes the facts that made one of the ledger's built-in rules fail. */
#ifndef EXPLAIN_RULE_TEXT_H
#define EXPLAIN_RULE_TEXT_H

#include "governance/policy/policy_text.h"
#include "ledger/replay/replay.h"

/* Describe the facts behind a failed rule, such as the expected and the actual head. The text
 * is "" if there is nothing to add to the rule's own description (governance/rule_table/rules.h).
 * Returns `to`. */
const char *rule_text_found(const struct replay_decision *why, uint16_t rule,
                            char to[POLICY_TEXT_SIZE]);
/* Describe what authorised the actor while no policy was in force, such as "role author". The
 * text is "" if nothing did. Returns `to`. */
const char *rule_text_permit(const struct replay_decision *why, char to[POLICY_TEXT_SIZE]);

#endif
