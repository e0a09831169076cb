/* policy_lines - Words a policy, or its difference from another, as lines for a person.
 *
 * The lines are made from the results of policy_json.h, so they agree with 'tally policy
 * explain' and the console. No line is too long for out_line(). Each result is a new JSON array
 * of strings. Thread-safe. */
#ifndef EXPLAIN_POLICY_LINES_H
#define EXPLAIN_POLICY_LINES_H

#include "governance/policy/policy.h"

struct json_t;

/* Returns the settings and every rule. */
struct json_t *policy_lines_whole(const struct policy *policy);
/* Returns what `after` changes: "Rule accurate: acc at least 0.92 -> 0.52". The result is empty
 * only if the policies have the same encoding. A changed value appears with its old one, and a
 * clause whose words could hide the change appears in the policy language. */
struct json_t *policy_lines_changes(const struct policy *before, const struct policy *after);
/* Appends a text, which takes several lines if it is long. */
void policy_lines_add(struct json_t *lines, const char *text);

/* Returns true if the text of a clause of policy_json() may omit some of its items. */
bool policy_lines_abbreviates(const struct json_t *clause);

#endif
