/* policy_gate - Checks whether a given set of people could satisfy the rules that match one
 * kind of event (a "gate"). policy_survey and the lock-out checks use it. Pure and
 * thread-safe. It also declares that survey of a whole policy. */
#ifndef POLICY_POLICY_GATE_H
#define POLICY_POLICY_GATE_H

#include <stdbool.h>
#include <stdint.h>

#include "governance/policy/policy_decide.h"

/* ---- survey ---------------------------------------------------------------------------- */

/* Analyses a whole policy for rules without effect, requirements that nobody
 * can meet, and lock-outs.
 *
 * The facts that rules match are finite: event type, environment, tier, version kind, data
 * class, actor kind, and the subjects that the rules distinguish. The survey enumerates their
 * combinations and examines the rules that match each one. Given a list of people, it checks
 * whether they could fill all APPROVALS clauses of a combination at once. It leaves out one
 * person as the author, requester or other excluded party, choosing the one whose absence
 * matters least. Fields, delays, states and results are assumed to have the required values.
 *
 * Pure and thread-safe; nothing is allocated. */

enum {
    POLICY_FINDINGS_MAX = 512,
    POLICY_SURVEY_CELLS_MAX = 200000, /* combinations per event type */
    POLICY_NO_RULE = UINT16_MAX,
};

enum policy_finding_type {
    POLICY_FINDING_NEVER_MATCHES, /* no event can match the rule */
    POLICY_FINDING_EVENT_UNUSED, /* the rule names `event`, which lacks `fact` or the subject */
    POLICY_FINDING_CONTRADICTION, /* the clause and another one exclude each other */
    POLICY_FINDING_NO_APPROVAL,   /* a clause for promotions whose rule never matches one */
    POLICY_FINDING_NO_REPORT,     /* a MONITOR whose rule never matches monitoring.reported */
    POLICY_FINDING_NO_INPUTS,     /* a LICENCES whose rule matches no event that has inputs */
    POLICY_FINDING_NEVER_PERMITS, /* wherever it permits, a FORBID without clauses matches */
    POLICY_FINDING_GATE_ROLE, /* nobody has the role that the clause requires of the actor */
    POLICY_FINDING_GATE_APPROVALS, /* only `have` of `need` approval seats can be filled */
    POLICY_FINDING_GATE_EVIDENCE,  /* nobody could record the required result */
    POLICY_FINDING_LOCK_OUT,       /* the policy is not renewable (policy_renewal.h) */
    POLICY_FINDING_NARROW, /* note: the rules cannot be met if any of `persons` is excluded */
    POLICY_FINDING_CUT,    /* note: `event` has more combinations than were examined */
};

struct policy_finding {
    enum policy_finding_type type;
    uint16_t rule; /* index in policy->rules, or POLICY_NO_RULE */
    uint8_t clause;
    uint32_t fact; /* enum event_fact; 0: the subject */
    uint32_t have, need;
    uint64_t persons;
    /* An example of an event that shows the problem. */
    uint32_t event;
    uint32_t environment; /* index in policy->environments; environments_count: any other */
    enum policy_tier tier;
    enum policy_kind kind;
};

struct policy_findings {
    uint32_t count, lost; /* `lost` counts findings that did not fit */
    struct policy_finding items[POLICY_FINDINGS_MAX];
};

/* Is this type of finding only a note, as opposed to a fault? */
bool policy_finding_is_note(enum policy_finding_type type);

/* Analyse a policy. If persons_count is 0, the checks that need people are skipped.
 *   persons  at most POLICY_PERSONS_MAX; their roles are policy_role_bit() masks */
void policy_survey(const struct policy *policy, const struct policy_person *persons,
                   uint32_t persons_count, struct policy_findings *ret_findings);

/* ---- policy gate ----------------------------------------------------------------------- */

/* Does a policy apply to events of this type number? */
bool policy_gate_governs(uint32_t event);
/* Does the rule select this type, which has all facts and a kind of subject that it names? */
bool policy_gate_can_match(const struct policy_match *match, uint32_t event);
/* The roles (policy_role_bit()) that the rules require for an event of this type number. */
uint64_t policy_gate_roles(const struct policy *policy, uint32_t event);
/* The roles that are required to publish a policy; 0 if there are none. */
uint64_t policy_gate_publishers(const struct policy *policy);
/* Could these persons, all of them human, publish the next version of this policy? `findings`
 * is scratch space. This is the test of feature levels 1 to 6, which misses some lock-outs. */
bool policy_gate_publishable(const struct policy *policy, const struct policy_person *persons,
                             uint32_t persons_count, struct policy_findings *findings);

#endif
