/* govern - who may do what: a ledger's rules at work, one event after the other.
 *
 * What it is    govern_gather() looks up what the rules ask about an event, decide() says which
 *               of them fail, govern_change() does what an allowed event changes. Each subject
 *               of governance has a room beside this file, with these three steps in it.
 * Never does    know where entries are kept, or what a record, a tree or a block is. The same
 *               entries, event, index and time give the same answer everywhere.
 * Floors        Rooms call down only: to what holds now (lib/governance/eligibility), and to
 *               what is kept (lib/governance/state).
 * Errors        As entries (governance/state/entry.h): the state is damaged, or the machine
 *               fails. Never what an event says. */
#ifndef GOVERN_GOVERN_H
#define GOVERN_GOVERN_H

#include "governance/authority/in_force.h"
#include "governance/eligibility/legacy/inputs.h"
#include "governance/rules/decide.h"
#include "governance/state/basis.h"
#include "governance/state/duty.h"
#include "governance/state/registration.h"
#include "governance/state/serving.h"
#include "governance/state/stage.h"
#include "governance/state/subject.h"
#include "record/batch.h"

/* Owned by one thread. */
struct govern {
    struct entries entries; /* their arena is reset before each event */
    struct tally_hash ledger_id;
    uint64_t index, time_ms; /* of the record that the event has, if it gets one */
    struct in_force policy;  /* at that time */
};

/* What the policy is asked with. */
struct facts_view {
    struct policy_view view;
    struct policy_person persons[POLICY_PERSONS_MAX];
    const char *responsible[POLICY_PERSONS_MAX]; /* of each: who answers for it, or "" */
    bool is_admin[POLICY_PERSONS_MAX];           /* of each: an admin of everything, now */
    struct policy_approval approvals[LIMIT_GENESIS_SIGNERS + REQUEST_APPROVALS_MAX];
    struct policy_field fields[POLICY_FIELDS_MAX];
    struct policy_result results[RESULTS_MAX];
    struct tally_hash result_events[RESULTS_MAX]; /* of each result */
    struct principal person;                      /* the one that is being looked up */
};
_Static_assert((int)RESULTS_MAX == (int)POLICY_RESULTS_MAX, "a policy can look at all of them");

/* What the policy learns of the version or run that an event uses, at feature level 4. */
struct usage {
    bool known;
    enum policy_input base, data; /* the worst of them; 0: there is none */
    uint32_t states;              /* 1 << enum policy_state */
    uint8_t kind;                 /* VersionKind of an untraced version; otherwise 0 */
    uint8_t tier;                 /* of an approval: by assessments and other models; or 0 */
    struct names makers;          /* of an approval: of the weights */
};

/* What was looked up for one event. `facts` is all that decide() looks at; what stands beside
 * it says what an allowed event changes, and what a policy is asked with. Large: one for a
 * block, not on the stack of each call. */
struct facts {
    struct decide_facts facts;
    struct topic subject; /* of the event; all zeros when it is new */
    bool subject_found;
    struct principal actor, target; /* target: the principal that the event speaks of */
    struct ledger_key key;
    struct tally_hash key_id; /* key.*: which key it is about */
    struct bytes next_config; /* ledger.member_changed: encoded, when it is valid */
    uint32_t next_member;     /* the same: id of who is added next, before the change */
    struct governance governance;
    struct doubts doubts;
    struct basis *basis;         /* what the event rests on; NULL: nobody will ask */
    struct parties parties;      /* whose event it is */
    struct tally_hash actor_key; /* with which the actor signed in the sense of the type */
    uint32_t result_place;       /* among those about the bytes that are judged */

    struct registration registration; /* that it makes */
    struct usage usage;
    struct authority authority; /* of a finding, or of a pass that may clear one; else empty */
    struct ending override;     /* what an override does */
    bool overrides_failure;

    /* Feature levels 1 to 3: */
    enum event_type objection; /* that it sets aside */
    struct inputs inputs;      /* of the bytes that it puts to use */
    struct inputs own; /* what begins: the same, as far as the house of its subject says so */

    struct request request; /* that it names, when there is one */
    enum { WITHDRAWS_VOTE, WITHDRAWS_REQUEST, WITHDRAWS_APPROVAL } withdraws;
    struct approval approvals[REQUEST_APPROVALS_MAX]; /* that it relies on */
    uint32_t approvals_count;
    uint32_t approval_place;  /* approval.granted: that the request has for it */
    struct stage stage;       /* of the version there, before the event */
    const char *version;      /* alias.*, deployment.*: which one it is about; NULL: none */
    struct bytes environment; /* deployment.*: that of the endpoint */
    struct endpoint endpoint;
    struct served deployed; /* deployment.*: the item of the endpoint that it names */

    struct emergency emergency;     /* that it names, when there is one */
    struct watch watch;             /* breakglass.opened: of the environment */
    struct commitment *commitments; /* erasure.*: of the event that committed ... */
    uint32_t commitments_count;
    struct tally_hash erasure_target; /* ... and erasure.executed: that event */
    struct hold_list holds;           /* hold.placed: of the scope */
    struct facts_view view;
    struct decide_ref refs[LIMIT_REPEATED];
};

TALLY_NODISCARD enum tally_err govern_open(struct govern *ret_govern);
void govern_close(struct govern *govern);

/* The policy that decides at govern->time_ms is in govern->policy, and all that the rules ask
 * about this event of an authentic batch in *ret_facts. */
TALLY_NODISCARD enum tally_err govern_gather(struct govern *govern, const struct batch *batch,
                                             const struct event *event,
                                             struct facts *ret_facts);
/* The event was allowed. `facts` are those of the decision. */
TALLY_NODISCARD enum tally_err govern_change(struct govern *govern, const struct event *event,
                                             struct facts *facts);

#endif
