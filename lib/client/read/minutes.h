/* minutes - Finds durations in minutes whose author may have meant months, such as 12m.
 *
 * docs/reference/policy-language.md, "Minutes and months", lists them. The findings are only
 * warnings. Pure and thread-safe. */
#ifndef READ_MINUTES_H
#define READ_MINUTES_H

#include <stdbool.h>
#include <stdint.h>

#include "governance/policy/policy.h"

enum { MINUTES_TEXT_SIZE = 320 };

/* What a duration measures. */
enum minutes_use {
    MINUTES_LIFETIME, /* how long something lasts */
    MINUTES_INTERVAL, /* a delay, or a time in the past; one or two minutes are ordinary */
};

/* If months may be meant, write "12m means 12 minutes; for 12 months, write 365d" and return
 * true. `text` is a duration as a person wrote it, with or without a sign. */
bool minutes_doubt(const char *text, enum minutes_use use, char ret_text[MINUTES_TEXT_SIZE]);

/* Receives one sentence. `rule` is an index in the policy's rules and `clause` one in that
 * rule's clauses; `rule` is MINUTES_NO_RULE for a setting of the whole policy. */
typedef void minutes_visit(void *context, uint32_t rule, uint32_t clause, const char *text);
#define MINUTES_NO_RULE UINT32_MAX
/* Visit each such duration of a policy. */
void minutes_in_policy(const struct policy *policy, minutes_visit *visit, void *context);

#endif
