#include "auditor/explain/policy_findings.h"

#include "base/text/text.h"
#include "governance/policy/policy_text.h"

enum { WHERE_SIZE = 256 };

static const char *fact_name(uint32_t fact)
{
    if (fact == FACT_ENVIRONMENT) return "environment";
    if (fact == FACT_TIER) return "tier";
    return fact == FACT_KIND ? "kind" : "subject of the form that the rule names";
}

/* "stage.transitioned, production, tier high, kind adapter" */
static void where(const struct policy *policy, const struct policy_finding *finding,
                  char to[WHERE_SIZE])
{
    const uint32_t facts = policy_event_facts(finding->event);
    struct text text = text_begin(to, WHERE_SIZE);

    text_put(&text, "%s", policy_event(finding->event)->name);
    if ((facts & FACT_ENVIRONMENT) != 0)
        text_put(&text, ", %s",
                 finding->environment < policy->environments_count
                     ? policy->environments[finding->environment]
                     : "another environment");
    if (finding->tier != 0)
        text_put(&text, ", tier %s", policy_word_text(POLICY_WORD_TIER, finding->tier));
    if (finding->kind != 0)
        text_put(&text, ", kind %s", policy_word_text(POLICY_WORD_KIND, finding->kind));
}

static void name_persons(const struct policy_person *persons, uint64_t set, char to[WHERE_SIZE])
{
    struct text text = text_begin(to, WHERE_SIZE);

    for (uint32_t i = 0; i < POLICY_PERSONS_MAX; i++)
        if ((set >> i & 1) != 0)
            text_put(&text, "%s%s", text.at == 0 ? "" : ", ", persons[i].id);
}

/* Returns why nobody can satisfy a rule, and the remedy. */
static const char *why_closed(const struct policy_finding *finding)
{
    if (finding->type == POLICY_FINDING_GATE_ROLE)
        return "no active person both qualifies as that actor and satisfies the other rules; "
               "grant the required roles";
    if (finding->type == POLICY_FINDING_GATE_EVIDENCE)
        return "no active person could provide that evidence; grant the role to another person";
    if (finding->have < finding->need)
        return "too few active people qualify; require fewer approvals, or grant the role to "
               "more people";
    return "the people who qualify are also needed for other clauses, while each person counts "
           "only once; grant the roles to more people";
}

static const char no_effect[] = "%s has no effect in rule '%s', because the rule never "
                                "matches %s; move the clause to a rule that does";

/* `rule` is NULL if no single clause is the cause. */
static void describe_lock_out(const struct policy_rule *rule, uint32_t clause, struct text *to)
{
    if (rule == NULL) {
        text_put(to,
                 "lock-out: under this policy nobody could append policy.published; permit it "
                 "for someone, and make sure that enough people can approve it (an event has "
                 "at most %d signers, and its actor signs as 'author')",
                 LIMIT_EVENT_SIGNERS);
        return;
    }
    text_put(to, "lock-out: this clause of rule '%s' can block every later policy; ",
             rule->name);
    if (rule->clauses[clause].type == POLICY_CLAUSE_FIELD)
        text_put(to, "the only field that publishers can choose is the number delay_ms, of at "
                     "most 30 days; correct the clause, or ");
    text_put(to, "limit the rule to other events than policy.published");
}

static void describe(const struct policy *policy, const struct policy_person *persons,
                     const struct policy_finding *finding, struct text *to)
{
    const struct policy_rule *rule =
        finding->rule == POLICY_NO_RULE ? NULL : &policy->rules[finding->rule];
    const char *name = rule == NULL ? "" : rule->name, *kind = "";
    char location[WHERE_SIZE], asked[POLICY_TEXT_SIZE] = "an actor";

    if (rule != NULL && finding->clause < rule->clauses_count) {
        kind = policy_clause_kind(rule->clauses[finding->clause].type);
        (void)policy_text_clause(policy, &rule->clauses[finding->clause], asked);
    }
    where(policy, finding, location);
    switch (finding->type) {
    case POLICY_FINDING_NEVER_MATCHES:
        text_put(
            to,
            "rule '%s' can never match: none of its event types has all the facts and subjects "
            "that it matches on; remove one of these conditions, or the rule",
            name);
        return;
    case POLICY_FINDING_EVENT_UNUSED:
        text_put(to,
                 "rule '%s' can never match %s: events of this type have no %s; remove "
                 "the type from the rule",
                 name, policy_event(finding->event)->name, fact_name(finding->fact));
        return;
    case POLICY_FINDING_CONTRADICTION:
        text_put(
            to,
            "rule '%s' can never be satisfied: it requires %s, which another clause forbids",
            name, asked);
        return;
    case POLICY_FINDING_NO_APPROVAL:
        text_put(to, no_effect, kind, name, "stage.transitioned");
        return;
    case POLICY_FINDING_NO_REPORT:
        text_put(to, no_effect, "monitor", name, "monitoring.reported");
        return;
    case POLICY_FINDING_NO_INPUTS:
        text_put(to, no_effect, "licences", name,
                 "an event that uses a version or starts a run");
        return;
    case POLICY_FINDING_NEVER_PERMITS:
        text_put(to,
                 "rule '%s' never permits anything: every event that it matches also "
                 "matches a forbid rule without clauses; narrow that forbid rule",
                 name);
        return;
    case POLICY_FINDING_GATE_ROLE:
    case POLICY_FINDING_GATE_APPROVALS:
    case POLICY_FINDING_GATE_EVIDENCE:
        text_put(to, "nobody can satisfy rule '%s' (%s): it requires %s, but %s", name,
                 location, asked, why_closed(finding));
        return;
    case POLICY_FINDING_LOCK_OUT:
        describe_lock_out(rule, finding->clause, to);
        return;
    case POLICY_FINDING_NARROW:
        name_persons(persons, finding->persons, asked);
        text_put(to,
                 "note: nobody could satisfy rule '%s' (%s) if the person whom it "
                 "excludes is one of: %s",
                 name, location, asked);
        return;
    case POLICY_FINDING_CUT:
        text_put(to, "note: only the first %d combinations of %s were checked",
                 POLICY_SURVEY_CELLS_MAX, policy_event(finding->event)->name);
        return;
    }
}

const char *policy_finding_text(const struct policy *policy,
                                const struct policy_person *persons,
                                const struct policy_finding *finding,
                                char to[POLICY_FINDING_TEXT_SIZE])
{
    struct text text = text_begin(to, POLICY_FINDING_TEXT_SIZE);

    describe(policy, persons, finding, &text);
    return to;
}
