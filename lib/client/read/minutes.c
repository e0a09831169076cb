#include "client/read/minutes.h"

#include <stdio.h>
#include <string.h>

#include "base/text/decimal.h"
#include "base/text/duration.h"

enum { MONTHS_MAX = 48 };

/* 5, 10, 15 and 30 are usual numbers of minutes, and unusual numbers of months. */
static bool is_usual_for_months(uint64_t count, enum minutes_use use)
{
    if (count < (use == MINUTES_LIFETIME ? 1 : 3) || count % 5 == 0) return false;
    return count <= 12 || count == 18 || count % 12 == 0;
}

bool minutes_doubt(const char *text, enum minutes_use use, char ret_text[MINUTES_TEXT_SIZE])
{
    const char *sign = text[0] == '-' ? "-" : "";
    const char *digits = text + (text[0] == '-' || text[0] == '+' ? 1 : 0);
    const size_t size = strspn(digits, "0123456789");
    uint64_t number = 0;

    if (strcmp(digits + size, "m") != 0 || !decimal_parse(digits, size, MONTHS_MAX, &number) ||
        !is_usual_for_months(number, use))
        return false;
    const unsigned count = (unsigned)number;
    const char *plural = count == 1 ? "" : "s";

    (void)snprintf(ret_text, MINUTES_TEXT_SIZE,
                   "%s%um means %u minute%s; for %u month%s, write %s%ud", sign, count, count,
                   plural, count, plural, sign, count / 12 * 365 + count % 12 * 30);
    return true;
}

/* A duration of a clause, and its key in YAML. */
struct span {
    const char *key;
    uint64_t ms;
    enum minutes_use use;
};

static struct span span_of(const struct policy_clause *clause)
{
    switch (clause->type) {
    case POLICY_CLAUSE_VALID_FOR:
        return (struct span){"valid_for", clause->valid_for_ms, MINUTES_LIFETIME};
    case POLICY_CLAUSE_EVIDENCE:
        return (struct span){"max_age", clause->evidence.max_age_ms, MINUTES_LIFETIME};
    case POLICY_CLAUSE_APPROVALS:
        return (struct span){"max_age", clause->approvals.max_age_ms, MINUTES_LIFETIME};
    case POLICY_CLAUSE_RECIPE:
        return (struct span){"max_age", clause->recipe.max_age_ms, MINUTES_LIFETIME};
    case POLICY_CLAUSE_DELAY:
        return (struct span){"delay", clause->delay_ms, MINUTES_INTERVAL};
    default:
        return (struct span){"", 0, MINUTES_LIFETIME};
    }
}

void minutes_in_policy(const struct policy *policy, minutes_visit *visit, void *context)
{
    char doubt[MINUTES_TEXT_SIZE], text[2 * MINUTES_TEXT_SIZE];

    if (minutes_doubt(DURATION_TEXT(policy->keep_withdrawn_ms), MINUTES_LIFETIME, doubt)) {
        (void)snprintf(text, sizeof text, "keep_withdrawn: %s", doubt);
        visit(context, MINUTES_NO_RULE, 0, text);
    }
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            const struct span span = span_of(&rule->clauses[k]);

            if (!minutes_doubt(DURATION_TEXT(span.ms), span.use, doubt)) continue;
            (void)snprintf(text, sizeof text, "in rule '%s', %s: %s", rule->name, span.key,
                           doubt);
            visit(context, i, k, text);
        }
    }
}
