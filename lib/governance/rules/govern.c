/* The order in which the modules gather facts and change the state.
 *
 * The modules communicate through struct facts, so a step must follow the steps whose facts it
 * reads. Gathering has four phases:
 *
 * 1. The signers, the actor and the subject, which any later step may read.
 * 2. What the event names, such as a request, a recipe or an endpoint.
 * 3. The policy's view of all that, and the facts that are derived from the view.
 * 4. Two steps that call decide(), because they apply only to an event that is allowed so far.
 *
 * In phases 2 and 3, each step states what it needs and gives, and gather() asserts the order.
 * Every step is listed unconditionally, and ignores the events of other modules. The
 * assertion therefore depends on this file alone, and never on an event or on the state. */
#include "governance/rules/govern.h"

#include "base/assert.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/artifacts/findings.h"
#include "governance/rules/artifacts/input_evidence.h"
#include "governance/rules/artifacts/result_uses.h"
#include "governance/rules/artifacts/summaries.h"
#include "governance/rules/authorisation.h"
#include "governance/rules/people/forgeries.h"
#include "governance/rules/people/passkeys.h"
#include "governance/rules/release/answer_budget.h"
#include "governance/rules/release/approval_terms.h"
#include "governance/rules/release/endpoints.h"
#include "governance/rules/release/requests.h"
#include "governance/rules/retraction/dependence.h"
#include "governance/state/finding.h"
#include "governance/state/reading.h"

enum tally_err govern_open(struct govern *ret_govern)
{
    *ret_govern = (struct govern){.index = 0};
    return arena_open(0, &ret_govern->policy.arena);
}

void govern_close(struct govern *govern)
{
    arena_close(govern->policy.arena);
}

/* ---- the parties of an event ---- */

/* Every party signed, so all of them fit. Only a second genesis, which nobody can append, can
 * have more signers. */
static void add_party(struct parties *parties, const char *party)
{
    for (uint32_t i = 0; i < parties->count; i++)
        if (bytes_equal(parties->items[i], text_bytes(party))) return;
    if (parties->count < PARTIES_MAX) parties->items[parties->count++] = text_bytes(party);
}

static enum tally_err gather_signers(const struct batch *batch, const struct event *event,
                                     struct facts *facts)
{
    const struct entries *entries = facts->entries;
    const uint8_t meaning = event_actor_meaning(event->type);
    const bool by_roots = facts->facts.root.authorised; /* the event has no principal */

    facts->parties.count = facts->signers_count = 0;
    facts->signers = arena_alloc(entries->arena, batch->signers_count * sizeof *facts->signers);
    if (facts->signers == NULL) return TALLY_E_NO_MEMORY;
    if (!by_roots) add_party(&facts->parties, event->actor);
    if (!by_roots && event->on_behalf_of[0] != '\0')
        add_party(&facts->parties, event->on_behalf_of);
    for (uint32_t i = 0; i < batch->signers_count; i++) {
        const struct batch_signer *signer = &batch->signers[i];
        struct ledger_key *key = &facts->signers[facts->signers_count].key;
        bool found, compromised;
        enum tally_err err = key_get(entries, signer->key_id.bytes, &found, key);

        if (err != TALLY_OK) return err;
        if (found) facts->signers[facts->signers_count++].meaning = signer->meaning;
        if (by_roots) continue;
        const bool by_actor =
            found && signer->meaning == meaning && strcmp(key->principal, event->actor) == 0;
        if (by_actor) facts->actor_key = signer->key_id;
        if (found && passkeys_forbidden(event, key, signer->meaning, by_actor))
            facts->facts.trust.by_passkey = true;
        /* A principal that signs as responsible for another's event is a party to it. */
        if (found && signer->meaning == MEANING_RESPONSIBILITY)
            add_party(&facts->parties, key->principal);
        if (!found || key->revoked) {
            facts->facts.signer_revoked = true;
            continue;
        }
        err = compromise_check_record(entries, &facts->compromises, key->enrolled_index,
                                      &compromised);
        if (err != TALLY_OK) return err;
        if (compromised) facts->facts.trust.unconfirmed = true;
    }
    return TALLY_OK;
}

/* ---- facts ---- */

/* The facts that one step leaves for another. Each counts as known once its step has run, even
 * if the event has no such thing. */
enum known {
    NOTHING = 0,
    REFERENCES = 1 << 0,    /* facts->refs */
    DELEGATION = 1 << 1,    /* the one that is used, and its giver among facts->parties */
    TARGET = 1 << 2,        /* facts->target and facts->key */
    RESULT = 1 << 3,        /* facts->result and facts->recheck */
    REQUEST = 1 << 4,       /* facts->request and its votes */
    RECIPE = 1 << 5,        /* facts->recipe */
    DEPLOYMENT = 1 << 6,    /* facts->version and facts->environment */
    CHAIN = 1 << 7,         /* facts->auth_chain, which later steps extend */
    EMERGENCY = 1 << 8,     /* the one that is used */
    ARTIFACT = 1 << 9,      /* facts->registration and facts->usage */
    DUTIES = 1 << 10,       /* the legal holds on the subject */
    VOTE = 1 << 11,         /* whether a vote would count */
    VIEW = 1 << 12,         /* facts->view, for the policy in force */
    RECIPE_MATCH = 1 << 13, /* whether the version meets its recipe */
    SCOPES = 1 << 14,       /* facts->authority */
    ENDING = 1 << 15,       /* what an override or a retraction ends */

    /* What a view is built from. */
    VIEW_INPUTS = DELEGATION | REQUEST | RECIPE | DEPLOYMENT | ARTIFACT | DUTIES,
    /* What govern_gather_again() keeps from the first gathering. */
    KEPT = REFERENCES | DELEGATION | TARGET | RESULT | REQUEST | DEPLOYMENT | EMERGENCY |
           ARTIFACT | DUTIES | VOTE,
    /* What decide() needs for a verdict under one policy. */
    VERDICT_INPUTS = KEPT | RECIPE | CHAIN | VIEW | RECIPE_MATCH | SCOPES | ENDING,
};

struct gathering {
    const struct event *event;
    struct facts *facts;
    uint32_t known;     /* enum known */
    enum tally_err err; /* the first error, after which steps are skipped */
};

/* Run a step that reads the facts `needs` and sets the facts `gives` (enum known). */
static inline void gather(struct gathering *run, govern_step *step, uint32_t needs,
                          uint32_t gives)
{
    ASSERT((run->known & needs) == needs);
    if (run->err == TALLY_OK) run->err = step(run->event, run->facts);
    run->known |= gives;
}

static enum tally_err gather_result(const struct event *event, struct facts *facts)
{
    return evidence_adds(event) ? evidence_gather(event, facts) : TALLY_OK;
}

static enum tally_err gather_units(const struct event *event, struct facts *facts)
{
    (void)event;
    return authorisation_gather_units(facts);
}

/* The events about the ledger itself need no other module's facts. */
static enum tally_err gather_ledger(const struct batch *batch, const struct event *event,
                                    struct facts *facts)
{
    switch (event->type) {
    case EVENT_LEDGER_MEMBER_CHANGED:
        return members_gather(event, facts);
    case EVENT_LEDGER_UPGRADED:
        return members_gather_support(event, facts);
    case EVENT_ROOT_ROTATED:
        return roots_gather(facts->entries, batch, event, &facts->facts.root);
    case EVENT_RECOVERY_ACKNOWLEDGED:
        facts->facts.root.recovery_open = facts->governance.recovery.index != 0 &&
                                          hash_equal(&facts->governance.recovery.event,
                                                     &event->recovery_acknowledged.recovery);
        return TALLY_OK;
    default:
        return TALLY_OK;
    }
}

/* Phase 2. */
static void gather_named(struct gathering *run, const struct batch *batch)
{
    gather(run, references_gather, NOTHING, REFERENCES);
    /* A delegation adds a party, so it precedes every step that reads the parties. */
    gather(run, delegations_gather, NOTHING, DELEGATION);
    gather(run, people_gather, NOTHING, TARGET);
    gather(run, passkeys_gather_exceptions, TARGET, NOTHING);
    gather(run, gather_result, DELEGATION, RESULT);
    gather(run, stages_gather, NOTHING, REQUEST);
    gather(run, comments_gather, NOTHING, NOTHING);
    gather(run, recipes_gather, NOTHING, RECIPE);
    gather(run, deployments_gather, NOTHING, DEPLOYMENT);
    /* The chain includes the votes, the delegation and the roles that the event relies on. */
    gather(run, authorisation_gather, DELEGATION | RESULT | REQUEST, CHAIN);
    gather(run, people_gather_left, TARGET, NOTHING);
    /* An emergency applies in one environment, which for a deployment is its endpoint's. */
    gather(run, emergencies_gather, DELEGATION | DEPLOYMENT, EMERGENCY);
    gather(run, artifacts_gather, DELEGATION, ARTIFACT);
    gather(run, retractions_gather, ARTIFACT | CHAIN, NOTHING);
    gather(run, erasures_gather, NOTHING, DUTIES);
    gather(run, late_gather, TARGET | RESULT, NOTHING);
    if (run->err == TALLY_OK) run->err = gather_ledger(batch, run->event, run->facts);
    /* A vote is judged by a view of the promotion that it leads to. */
    gather(run, votes_gather, VIEW_INPUTS, VOTE);
}

/* Phase 3. */
static void gather_for_policy(struct gathering *run)
{
    /* The event's own view follows that for a vote, because both are built in facts->view. */
    gather(run, policies_gather, VIEW_INPUTS | TARGET | EMERGENCY | VOTE, VIEW);
    gather(run, recipes_gather_match, VIEW | RECIPE | CHAIN, RECIPE_MATCH);
    /* These add the records to the chain without which the policy would deny the event. */
    gather(run, approval_premises_gather, VIEW | RECIPE_MATCH | CHAIN, NOTHING);
    gather(run, retraction_dependence_gather, VIEW | ARTIFACT | CHAIN, NOTHING);
    gather(run, input_evidence_gather_chain, VIEW | ARTIFACT | CHAIN, NOTHING);
    gather(run, approval_terms_gather, VIEW | ARTIFACT | RECIPE_MATCH, NOTHING);
    gather(run, gather_units, VIEW | CHAIN, NOTHING);
    /* The scopes in which the policy lets the signers act limit a finding and its ending. */
    gather(run, findings_gather, VIEW | RESULT | CHAIN | EMERGENCY, SCOPES);
    gather(run, authorisation_gather_scopes, SCOPES | CHAIN, NOTHING);
    gather(run, authorisation_gather_results, VIEW | SCOPES | CHAIN, NOTHING);
    gather(run, endings_gather, SCOPES | REFERENCES | EMERGENCY, ENDING);
}

/* Phase 4. The size of the answer is measured last, when no other rule can deny the event. */
static void gather_if_allowed(struct gathering *run, struct govern *govern)
{
    ASSERT(run->known == VERDICT_INPUTS);
    if (run->err == TALLY_OK) run->err = forgeries_gather(govern, run->event, run->facts);
    if (run->err == TALLY_OK) run->err = answer_budget_gather(run->event, run->facts);
}

enum tally_err govern_gather_again(const struct event *event, struct facts *facts)
{
    struct gathering run = {.event = event, .facts = facts, .known = KEPT};

    facts->facts.governed = (struct decide_governed){.policy = NULL};
    gather(&run, recipes_gather, NOTHING, RECIPE);
    gather(&run, authorisation_gather, DELEGATION | RESULT | REQUEST, CHAIN);
    gather(&run, retractions_gather_signers, NOTHING, NOTHING);
    gather_for_policy(&run);
    ASSERT(run.known == VERDICT_INPUTS);
    return run.err;
}

enum tally_err govern_gather(struct govern *govern, const struct batch *batch,
                             const struct event *event, struct facts *ret_facts)
{
    const struct entries *entries = &govern->entries;
    struct facts *facts = ret_facts;
    enum tally_err err = governance_get(entries, &facts->governance);

    facts_bind(facts, govern);
    facts->facts = (struct decide_facts){.index = govern->index, .time_ms = govern->time_ms};
    facts->inputs.lineage.count = facts->approvals_count = 0;
    facts->inputs.base = facts->inputs.data = (enum policy_input)0;
    facts->inputs.deprecated = false;
    facts->stage = (struct stage){.approved = false};
    facts->version = NULL;
    facts->recheck = RECHECK_NONE;
    facts->recheck_text = "";
    facts->failure_text = NULL;
    facts->failure_of_emergency = false;
    facts->recipe = NULL;
    facts->view.reviewed = (struct reviewed){.tier = 0};
    facts->withdraws = WITHDRAWS_VOTE;
    facts->usage = (struct usage){.known = false};
    facts->changed_keys = (struct hashes){.count = 0};
    facts->authority = (struct authority){.count = 0};
    if (err != TALLY_OK) return err;
    facts->compromises = compromises_of(&facts->governance);
    facts->facts.root.level = facts->governance.level;
    facts->facts.root.authorised = event->actor[0] == '\0';
    err = in_force_find(entries, &facts->governance, govern->time_ms, &govern->policy);
    /* Phase 1. Keys and roles count only as far as the compromises above leave them valid. */
    if (err == TALLY_OK) err = gather_signers(batch, event, facts);
    if (err == TALLY_OK) err = people_gather_parties(event, facts);
    if (err == TALLY_OK)
        err = subject_state_find(entries, event->subject, strlen(event->subject),
                                 &facts->subject_found, &facts->subject);
    if (err == TALLY_OK) err = subjects_gather(event, facts);
    if (err == TALLY_OK) err = references_gather_head(event, facts);
    if (err != TALLY_OK || event->type == 0) return err; /* a truncated event has no content */
    struct gathering run = {.event = event, .facts = facts, .known = NOTHING};

    gather_named(&run, batch);
    gather_for_policy(&run);
    gather_if_allowed(&run, govern);
    return run.err;
}

/* ---- state changes ---- */

static enum tally_err set_level(const struct govern *govern, uint32_t level,
                                struct governance *governance)
{
    const bool reaches_evidence = !level_has(governance->level, FEATURE_MONITORING_PERIODS) &&
                                  level_has(level, FEATURE_MONITORING_PERIODS);
    const bool reaches_marks = !level_has(governance->level, FEATURE_LATE_EVENTS) &&
                               level_has(level, FEATURE_LATE_EVENTS);

    governance->level = level;
    enum tally_err err = governance_put(&govern->entries, governance);

    if (err == TALLY_OK && reaches_marks) err = late_upgrade(govern, governance);
    if (err != TALLY_OK || !reaches_evidence) return err;
    return period_upgrade(&govern->entries, govern->time_ms);
}

static enum tally_err recover(const struct event *event, struct facts *facts)
{
    const struct event_recovery *recovered = &event->recovered;

    facts->governance.recovery.index = facts->govern->index;
    facts->governance.recovery.event = event->hash;
    const enum tally_err err = set_level(facts->govern, recovered->level, &facts->governance);

    if (err != TALLY_OK || recovered->reader_authorities.size == 0) return err;
    return reading_change(facts->entries, &recovered->reader_authorities,
                          recovered->revoked_readers, facts->govern->index);
}

/* Apply the events that change the ledger's members, feature level, readers, root keys, policy
 * or unacknowledged recovery. */
static enum tally_err change_ledger(const struct event *event, struct facts *facts)
{
    switch (event->type) {
    case EVENT_LEDGER_MEMBER_CHANGED:
        return members_change(event, facts);
    case EVENT_LEDGER_UPGRADED:
        return set_level(facts->govern, event->upgraded.level, &facts->governance);
    case EVENT_LEDGER_RECOVERED:
        return recover(event, facts);
    case EVENT_RECOVERY_ACKNOWLEDGED:
        memset(&facts->governance.recovery, 0, sizeof facts->governance.recovery);
        return governance_put(facts->entries, &facts->governance);
    case EVENT_READING_CHANGED:
        return reading_change(facts->entries, &event->reading.authorities,
                              event->reading.revoked, facts->govern->index);
    case EVENT_READER_REVOKED:
        return reading_change(facts->entries, NULL, event->reading.revoked,
                              facts->govern->index);
    case EVENT_ROOT_ROTATED:
        return roots_change(facts->govern, event);
    case EVENT_POLICY_PUBLISHED:
        return policies_change(event, facts);
    default:
        return TALLY_OK;
    }
}

enum tally_err govern_change(struct govern *govern, const struct event *event,
                             struct facts *facts)
{
    const struct entries *entries = &govern->entries;

    facts_bind(facts, govern);
    /* The condition comes first, because it decides the event again on the unchanged state. */
    enum tally_err err = forgeries_add_condition(govern, event, facts);

    if (err == TALLY_OK) err = late_change(event, facts);
    /* event_check() guarantees one REL_CORRECTS, and decide() that it was not retracted yet. */
    if (err == TALLY_OK && event_type_info(event->type)->effect == EFFECT_RETRACTS)
        err =
            retracted_put(entries, &event_ref(event, REL_CORRECTS)->event_hash, govern->index);
    if (err == TALLY_OK) err = authorisation_change(event, facts);
    if (err == TALLY_OK) err = stages_change(event, facts);
    if (err == TALLY_OK) err = result_uses_change(event, facts);
    if (err == TALLY_OK) err = comments_change(event, facts);
    if (err == TALLY_OK) err = recipes_change(event, facts);
    if (err == TALLY_OK) err = endpoints_change(event, facts);
    if (err == TALLY_OK) err = emergencies_change(event, facts);
    if (err == TALLY_OK) err = erasures_change(event, facts);
    /* The artifacts need the authors that the subject stores. */
    if (err == TALLY_OK) err = subjects_change(event, facts);
    if (err == TALLY_OK) err = artifacts_change(event, facts);
    if (err == TALLY_OK) err = retractions_change(event, facts);
    if (err == TALLY_OK) err = retraction_dependence_change(event, facts);
    /* A version can be in use only once its artifact is stored. */
    if (err == TALLY_OK) err = versions_in_use_change(event, facts);
    if (err == TALLY_OK && evidence_adds(event)) err = evidence_change(event, facts);
    if (err == TALLY_OK) err = input_evidence_change(event, facts);
    /* The delegations need the responsible person whom people_change() replaces. */
    if (err == TALLY_OK) err = delegations_change(event, facts);
    if (err == TALLY_OK && event_type_info(event->type)->effect == EFFECT_RETRACTS)
        err = evidence_retract(event, facts);
    /* The summaries are derived from the results, findings and approvals above. */
    if (err == TALLY_OK) err = summaries_change(event, facts);
    if (err == TALLY_OK) err = people_change(event, facts);
    /* These two act on the key compromise that people_change() has stored. */
    if (err == TALLY_OK) err = forgeries_undo(event, facts);
    if (err == TALLY_OK) err = retractions_void(event, facts);
    return err == TALLY_OK ? change_ledger(event, facts) : err;
}
