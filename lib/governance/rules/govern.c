#include "governance/rules/govern.h"

#include "crypto/hash.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/artifacts/findings.h"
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

/* The policy's view, and the facts that are derived from it. */
static enum tally_err gather_for_policy(const struct event *event, struct facts *facts)
{
    enum tally_err err = policies_gather(event, facts);

    if (err == TALLY_OK) err = recipes_gather_match(event, facts);
    if (err == TALLY_OK) err = approval_premises_gather(event, facts);
    if (err == TALLY_OK) err = retraction_dependence_gather(event, facts);
    if (err == TALLY_OK) err = approval_terms_gather(event, facts);
    if (err == TALLY_OK) err = authorisation_gather_units(facts);
    if (err == TALLY_OK) err = findings_gather(event, facts);
    if (err == TALLY_OK) err = authorisation_gather_scopes(event, facts);
    return err == TALLY_OK ? endings_gather(event, facts) : err;
}

enum tally_err govern_gather_again(const struct event *event, struct facts *facts)
{
    facts->facts.governed = (struct decide_governed){.policy = NULL};
    enum tally_err err = recipes_gather(event, facts);

    if (err == TALLY_OK) err = authorisation_gather(event, facts);
    if (err == TALLY_OK) err = retractions_gather_signers(event, facts);
    return err == TALLY_OK ? gather_for_policy(event, facts) : err;
}

/* Each module ignores the events that it is not responsible for. */
static enum tally_err gather_modules(const struct batch *batch, const struct event *event,
                                     struct facts *facts)
{
    enum tally_err err = references_gather(event, facts);

    if (err == TALLY_OK) err = delegations_gather(event, facts);
    if (err == TALLY_OK) err = people_gather(event, facts);
    if (err == TALLY_OK) err = passkeys_gather_exceptions(event, facts);
    if (err == TALLY_OK && evidence_adds(event)) err = evidence_gather(event, facts);
    if (err == TALLY_OK) err = stages_gather(event, facts);
    if (err == TALLY_OK) err = comments_gather(event, facts);
    if (err == TALLY_OK) err = recipes_gather(event, facts);
    if (err == TALLY_OK) err = deployments_gather(event, facts);
    if (err == TALLY_OK) err = authorisation_gather(event, facts);
    if (err == TALLY_OK) err = people_gather_left(event, facts);
    if (err == TALLY_OK) err = emergencies_gather(event, facts);
    if (err == TALLY_OK) err = artifacts_gather(event, facts);
    if (err == TALLY_OK) err = retractions_gather(event, facts);
    if (err == TALLY_OK) err = erasures_gather(event, facts);
    if (err == TALLY_OK && event->type == EVENT_LEDGER_MEMBER_CHANGED)
        err = members_gather(event, facts);
    if (err == TALLY_OK && event->type == EVENT_LEDGER_UPGRADED)
        err = members_gather_support(event, facts);
    if (err == TALLY_OK && event->type == EVENT_ROOT_ROTATED)
        err = roots_gather(facts->entries, batch, event, &facts->facts.root);
    if (event->type == EVENT_RECOVERY_ACKNOWLEDGED)
        facts->facts.root.recovery_open = facts->governance.recovery.index != 0 &&
                                          hash_equal(&facts->governance.recovery.event,
                                                     &event->recovery_acknowledged.recovery);
    if (err == TALLY_OK) err = votes_gather(event, facts);
    return err == TALLY_OK ? gather_for_policy(event, facts) : err;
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
    if (err == TALLY_OK) err = gather_signers(batch, event, facts);
    if (err == TALLY_OK) err = people_gather_parties(event, facts);
    if (err == TALLY_OK)
        err = subject_state_find(entries, event->subject, strlen(event->subject),
                                 &facts->subject_found, &facts->subject);
    if (err == TALLY_OK) err = subjects_gather(event, facts);
    if (err != TALLY_OK || event->type == 0) return err; /* a truncated event has no content */
    err = gather_modules(batch, event, facts);
    if (err == TALLY_OK) err = forgeries_gather(govern, event, facts);
    return err == TALLY_OK ? answer_budget_gather(event, facts) : err;
}

/* ---- state changes ---- */

static enum tally_err set_level(const struct govern *govern, uint32_t level,
                                struct governance *governance)
{
    const bool reaches_evidence = governance->level < LEVEL_EVIDENCE && level >= LEVEL_EVIDENCE;

    governance->level = level;
    const enum tally_err err = governance_put(&govern->entries, governance);

    return err == TALLY_OK && reaches_evidence
               ? period_upgrade(&govern->entries, govern->time_ms)
               : err;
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
    enum tally_err err = forgeries_add_condition(govern, event, facts);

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
    if (err == TALLY_OK) err = subjects_change(event, facts);
    if (err == TALLY_OK) err = artifacts_change(event, facts);
    if (err == TALLY_OK) err = retractions_change(event, facts);
    if (err == TALLY_OK) err = retraction_dependence_change(event, facts);
    if (err == TALLY_OK) err = versions_in_use_change(event, facts);
    if (err == TALLY_OK && evidence_adds(event)) err = evidence_change(event, facts);
    if (err == TALLY_OK) err = delegations_change(event, facts);
    if (err == TALLY_OK && event_type_info(event->type)->effect == EFFECT_RETRACTS)
        err = evidence_retract(event, facts);
    if (err == TALLY_OK) err = summaries_change(event, facts);
    if (err == TALLY_OK) err = people_change(event, facts);
    if (err == TALLY_OK) err = forgeries_undo(event, facts);
    if (err == TALLY_OK) err = retractions_void(event, facts);
    return err == TALLY_OK ? change_ledger(event, facts) : err;
}
