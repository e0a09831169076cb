/* govern - Applies a ledger's rules to one event at a time.
 *
 * There are three steps. govern_gather() looks up the facts that the rules need, decide()
 * determines which rules fail, and govern_change() applies an allowed event to the state. Each
 * area of governance has a module in this directory or below it that implements the three steps
 * for its events.
 *
 * This code does not depend on how entries are stored, or on records, trees and blocks. The
 * same entries, event, index and time give the same result everywhere. It calls only lower
 * layers, such as lib/governance/eligibility and lib/governance/state.
 *
 * Errors are those of the entries (governance/state/entry.h): corrupt state or a failure of the
 * machine. The content of an event never causes an error. */
#ifndef GOVERN_GOVERN_H
#define GOVERN_GOVERN_H

#include "formats/record/batch.h"
#include "governance/authority/in_force.h"
#include "governance/eligibility/input_classes.h"
#include "governance/eligibility/input_licences.h"
#include "governance/eligibility/inquiry.h"
#include "governance/eligibility/legacy/inputs.h"
#include "governance/eligibility/provenance.h"
#include "governance/rules/artifacts/recheck.h"
#include "governance/rules/decide.h"
#include "governance/state/auth_chain.h"
#include "governance/state/duty.h"
#include "governance/state/registration.h"
#include "governance/state/serving.h"
#include "governance/state/stage.h"
#include "governance/state/subject.h"

/* Owned by one thread. */
struct govern {
    struct entries entries; /* their arena is reset before each event */
    struct tally_hash ledger_id;
    uint64_t index, time_ms; /* of the record that the event has, if it gets one */
    struct in_force policy;  /* at that time */
};

/* The input of policy_decide(), and the storage that it points to. */
struct facts_view {
    struct policy_view view;
    struct policy_person persons[POLICY_PERSONS_MAX];
    const char *responsible[POLICY_PERSONS_MAX]; /* each one's responsible person, or "" */
    bool is_admin[POLICY_PERSONS_MAX];           /* whether each is an admin without a scope */
    struct policy_approval approvals[LIMIT_GENESIS_SIGNERS + REQUEST_APPROVALS_MAX];
    struct policy_field fields[POLICY_FIELDS_MAX];
    struct policy_result results[RESULTS_MAX];
    struct tally_hash result_events[RESULTS_MAX]; /* of each result */
    uint64_t result_retractions[RESULTS_MAX];     /* the record that retracted each; or 0 */
    bool result_reuses[RESULTS_MAX];              /* so it does not count for a recipe */
    bool result_passed[RESULTS_MAX];              /* it was stored as RESULT_PASS */
    struct principal person;                      /* the one that is being looked up */
    struct names authors;                         /* named_authors_of_event() */
    struct input_licences licences;
    struct input_classes classes; /* zeros unless the policy sees them */
    struct reviewed reviewed;     /* of the promotion that the event is or leads to */
};
_Static_assert((int)RESULTS_MAX == (int)POLICY_RESULTS_MAX, "a policy can look at all of them");

/* The facts that the policy sees about the version or run that an event uses, at feature level
 * 4. */
struct usage {
    bool known;
    struct provenance provenance;
    enum policy_input base, data; /* the worst status of each kind; 0: no such input */
    uint32_t states;              /* 1 << enum policy_state */
    uint8_t kind;                 /* VersionKind of an untraced version; otherwise 0 */
    uint8_t tier;                 /* ancestry_tier() where it applies; otherwise 0 */
    struct names authors;         /* of an approval: ancestry_authors() */
    bool cleared;                 /* as in struct concerns */
    /* Of the provenance, once a view has needed them. Every view of an event is built on the
     * state before the event, so the later ones share them, whatever their policy. */
    bool has_licences, has_classes;
    struct input_licences licences;
    struct input_classes classes;
    uint32_t measured_count;
    struct measured_on { /* what training_data_find() found for a result */
        struct tally_hash list;
        uint32_t number;
        const char *training_data;
    } *measured;
};

/* A signature of the event by an enrolled key. */
struct enrolled_signer {
    struct ledger_key key;
    uint8_t meaning;
};

/* Everything that was looked up for one event. decide() reads only `facts`; the other fields
 * are inputs for the policy, or are needed to apply an allowed event. The struct is large, so
 * allocate one per block rather than on the stack. */
struct facts {
    /* Where the event is decided; see facts_bind(). */
    const struct govern *govern;
    const struct entries *entries;
    const struct in_force *in_force;

    struct decide_facts facts;
    struct subject_state subject; /* of the event; all zeros when it is new */
    bool subject_found;
    struct principal actor, target; /* target: the principal that the event is about */
    struct ledger_key key;
    struct tally_hash key_id; /* key.*: which key it is about */
    struct bytes next_config; /* ledger.member_changed: encoded, when it is valid */
    uint32_t next_member;     /* ledger.member_changed: the next member id before the change */
    struct governance governance;
    struct compromises compromises;
    struct enrolled_signer *signers;
    uint32_t signers_count;
    struct auth_chain *auth_chain; /* its authorisation chain; NULL if it will not be needed */
    struct parties parties;        /* of the event */
    struct tally_hash actor_key;   /* that signed with the meaning that the type requires */
    enum recheck recheck;          /* evaluation.recorded: by the thresholds that apply to it */
    const char *recheck_text;
    bool recheck_by_policy;    /* those were the thresholds of the policy */
    const char *failure_text;  /* why the event fails, or an emergency is no help; or NULL */
    bool failure_of_emergency; /* that text is about an emergency */
    struct result result;      /* that the event records */
    const char *report_of; /* the version for which its report was first recorded; or NULL */
    uint32_t result_slot;  /* its number in its list */

    struct registration registration; /* that the event creates */
    struct hashes data_files;         /* dataset.registered: the keys of the listed files */
    struct usage usage;
    /* From feature level 7 on, the content keys whose findings it adds, ends or may clear.
     * A key can occur more than once. */
    struct hashes changed_keys;
    struct authority authority; /* of a finding, or of a pass that may clear one; else empty */
    struct ending override;     /* what an override does */
    bool overrides_failure;

    /* Feature levels 1 to 3: */
    enum event_type objection; /* the type of the event that it overrides */
    struct inputs inputs;      /* of the artifact that it uses */
    struct inputs own; /* of a new run or version: only the inputs that its owner declares */

    struct request request; /* that it names or repeats, when there is one */
    bool repeats;           /* approval.requested: it repeats that request */
    enum { WITHDRAWS_VOTE, WITHDRAWS_REQUEST, WITHDRAWS_APPROVAL } withdraws;
    struct approval approvals[REQUEST_APPROVALS_MAX]; /* that it relies on */
    uint32_t approvals_count;
    uint32_t approval_position;  /* approval.granted: the vote's number in the request */
    struct recipe_facts *recipe; /* that it names or is about (recipes.c); or NULL */
    struct stage stage;          /* of the version there, before the event */
    const char *version;         /* alias.*, deployment.*: which one it is about; NULL: none */
    struct bytes environment;    /* deployment.*: that of the endpoint */
    struct endpoint endpoint;
    struct served deployed; /* deployment.*: the item of the endpoint that it names */

    struct emergency emergency;     /* that it names, when there is one */
    struct open_emergencies open;   /* breakglass.opened: of the environment */
    struct commitment *commitments; /* erasure.*: the commitments of the target event */
    uint32_t commitments_count;
    struct tally_hash erasure_target; /* erasure.executed: the target event */
    struct hold_list holds;           /* hold.placed: of the scope */
    struct facts_view view;
    struct decide_ref refs[LIMIT_REPEATED];
};

/* The modules read the state through the facts. govern_gather() and govern_change() call this
 * first, and so must any other caller of a module. `govern` is borrowed. */
static inline void facts_bind(struct facts *facts, const struct govern *govern)
{
    facts->govern = govern;
    facts->entries = &govern->entries;
    facts->in_force = &govern->policy;
}

static inline struct inquiry facts_inquiry(const struct facts *facts)
{
    return inquiry_of(facts->entries, &facts->governance, facts->govern->time_ms);
}

TALLY_NODISCARD enum tally_err govern_open(struct govern *ret_govern);
void govern_close(struct govern *govern);

/* Load the policy in force at govern->time_ms into govern->policy, and gather the facts about
 * this event into *ret_facts. The batch must be authenticated. */
TALLY_NODISCARD enum tally_err govern_gather(struct govern *govern, const struct batch *batch,
                                             const struct event *event,
                                             struct facts *ret_facts);
/* Gather again those facts of an allowed event that a policy decides on, after facts_bind() has
 * given a copy of them another policy. */
govern_step govern_gather_again;
/* Apply an allowed event to the state. `facts` must be those of its decision. */
TALLY_NODISCARD enum tally_err govern_change(struct govern *govern, const struct event *event,
                                             struct facts *facts);

#endif
