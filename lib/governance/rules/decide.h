/* decide - Decides whether an event is allowed, by the built-in rules and the policy in force.
 *
 * decide() is a pure, thread-safe function from the facts, the event and the time to a verdict.
 * It does no look-up or allocation and reads no clock, so the same facts always give the same
 * verdict on every replica. The other modules in this directory gather the facts, each into its
 * own `struct decide_X`. rules.h lists the rules.
 *
 * If no policy is in force, a table of roles determines who may append each event type. A
 * policy replaces that table, but it cannot disable the other built-in rules.
 *
 * The event must have passed batch_check() and be authenticated: every signer's key is
 * enrolled, and the actor signed with the meaning that the event type requires. An event
 * without an actor must be signed by the threshold number of root keys. */
#ifndef GOVERN_DECIDE_H
#define GOVERN_DECIDE_H

#include "governance/policy/policy_decide.h"
#include "governance/rule_table/rules.h"
#include "governance/rules/artifacts/artifacts.h"
#include "governance/rules/artifacts/endings.h"
#include "governance/rules/erasures.h"
#include "governance/rules/late.h"
#include "governance/rules/people/delegations.h"
#include "governance/rules/people/members.h"
#include "governance/rules/people/people.h"
#include "governance/rules/people/policies.h"
#include "governance/rules/people/roots.h"
#include "governance/rules/recipes/recipes.h"
#include "governance/rules/references.h"
#include "governance/rules/release/deployments.h"
#include "governance/rules/release/emergencies.h"
#include "governance/rules/release/stages.h"
#include "governance/rules/retraction/retractions.h"
#include "governance/rules/subjects.h"
#include "governance/state/people.h"

enum { DECIDE_FAILED_MAX = RULES_MAX + POLICY_FAILED_MAX };
_Static_assert((int)RULES_OF_POLICY == (int)POLICY_RULE_NO_PERMIT, "ids of rules");

/* Everything that a decision depends on besides the event itself. Fields that the event type
 * does not need stay zero. */
struct decide_facts {
    uint64_t index;      /* that the event's record will have */
    uint64_t time_ms;    /* of that record */
    bool signer_revoked; /* the key of some signer is revoked */
    const struct held_role *actor_roles;
    uint32_t actor_roles_count;
    const struct decide_ref *refs; /* event->refs_count of them */
    struct subject_state subject;  /* of the event's subject */
    bool names_earlier_head;       /* expected_head is a former head of that subject */
    struct subject_state parent;   /* the subject that subject_parent() names */
    struct subject_state base;     /* version.registered: the base model */
    struct subject_state run; /* version.registered: the run that made it, if it names one */
    struct decide_key key;    /* key.*: the key it is about; key.rotated: the old one */
    struct decide_root root;
    struct decide_trust trust;
    struct decide_delegation delegation;
    struct decide_change change;
    struct decide_publish publish;
    struct decide_governed governed;
    struct decide_assertion assertion;
    struct decide_objection objection;
    struct decide_retraction retraction;
    struct decide_stage stage; /* approval.*, stage.transitioned */
    struct decide_recipe recipe;
    struct decide_emergency emergency;
    struct decide_late late;
    struct decide_erasure erasure; /* erasure.*, hold.placed */
    struct decide_deploy deploy;   /* alias.*, deployment.* but for deployment.observed */
    bool results_full; /* no further result can be stored for the subject's artifact */
    struct subject_state unit, site; /* principal.updated: what it names */
    bool responsible_known; /* principal.updated: it names a registered person, or none */
    struct decide_principal
        principal; /* key.*, role.*: its subject; model.created, model.updated: the owner */
};

struct decide_verdict {
    bool allowed; /* no rule failed */
    uint16_t failed_count;
    uint16_t failed[DECIDE_FAILED_MAX]; /* rule ids, ascending */
};

/* Decide. Every rule that fails is reported, not only the first one. */
void decide(const struct decide_facts *facts, const struct event *event,
            struct decide_verdict *ret_verdict);

#endif
