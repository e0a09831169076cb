#include "governance/rules/people/forgeries.h"

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/artifacts/findings.h"
#include "governance/rules/artifacts/input_evidence.h"
#include "governance/rules/authorisation.h"
#include "governance/rules/people/retrial.h"
#include "governance/rules/release/approval_terms.h"
#include "governance/state/finding_summary.h"

/* Find the outcome of the honest policy. It is NULL if the condition fails. */
static enum tally_err judge(const struct entries *entries,
                            const struct compromises *compromises,
                            const struct policy_condition *condition,
                            const struct policy_outcome **ret_honest)
{
    uint64_t newest = UINT64_MAX;
    enum tally_err err = TALLY_OK;

    *ret_honest = NULL;
    for (uint32_t i = 0; i < condition->count && err == TALLY_OK; i++) {
        const struct policy_outcome *outcome = &condition->items[i];
        bool compromised = false;

        if (outcome->version > newest) continue;
        if (outcome->version != 0)
            err = in_force_compromise(entries, compromises, outcome->version, &compromised);
        if (err != TALLY_OK || compromised) continue;
        if (outcome->kind == POLICY_WAS_PENDING) {
            newest = outcome->instead;
            continue;
        }
        err = compromise_check_grounds(entries, compromises, &outcome->grounds, &compromised);
        if (outcome->kind == POLICY_WOULD_ALLOW && !compromised) *ret_honest = outcome;
        break;
    }
    return err;
}

/* ---- the terms of an approval ---- */

/* Is it an evidence clause that demands more of results than each of the kept clauses? */
static bool is_further_clause(const struct requirements *kept, const struct requirement *clause)
{
    for (uint32_t i = 0; i < kept->count; i++) {
        const struct requirement *met = &kept->items[i];

        if (met->fingerprint != clause->fingerprint) continue;
        if (!hash_equal(&met->tests, &clause->tests)) continue;
        if (met->count < clause->count || met->test_data < clause->test_data) continue;
        if (thresholds_imply(&met->thresholds, &clause->thresholds)) return false;
    }
    return clause->type == POLICY_CLAUSE_EVIDENCE;
}

static bool are_stricter(const struct terms *other, const struct terms *own)
{
    for (uint32_t i = 0; i < other->requirements.count; i++)
        if (is_further_clause(&own->requirements, &other->requirements.items[i])) return true;
    return time_earlier(own->expires_ms, other->expires_ms) != own->expires_ms;
}

/* The approval keeps its own terms too, so that a declaration cannot relax them. */
static enum tally_err merge_terms(struct arena *arena, const struct terms *other,
                                  struct terms *terms)
{
    struct requirements *all = &terms->requirements;
    const struct requirements own = *all;
    enum tally_err err = TALLY_OK;

    terms->expires_ms = time_earlier(terms->expires_ms, other->expires_ms);
    for (uint32_t i = 0; i < other->requirements.count && err == TALLY_OK; i++) {
        if (!is_further_clause(&own, &other->requirements.items[i])) continue;
        err = ARENA_APPEND(arena, all->items, all->count, other->requirements.items[i]);
        for (uint32_t k = 0; k < other->passes_count && err == TALLY_OK; k++) {
            struct approval_pass pass = other->passes[k];

            if (pass.requirement != i + 1) continue;
            pass.requirement = (uint16_t)all->count;
            err = terms_add_pass(arena, terms, &pass);
        }
    }
    return err;
}

/* Further clauses can refuse a pass that has cleared a failure, so the summary is dropped. */
static enum tally_err tighten_approval(const struct entries *entries,
                                       const struct other_terms *other)
{
    static const struct finding_summary no_summary;
    const struct bytes environment = text_bytes(other->environment);
    struct registration version;
    struct terms terms;
    enum tally_err err = terms_get(entries, other->version, environment, &terms);

    if (err != TALLY_OK || terms.changed_index != other->terms.changed_index) return err;
    err = merge_terms(entries->arena, &other->terms, &terms);
    if (err == TALLY_OK) err = terms_put(entries, other->version, environment, &terms);
    if (err == TALLY_OK) err = registration_get(entries, other->version, &version);
    if (err != TALLY_OK) return err;
    return finding_summary_put(entries, &version, environment, &no_summary);
}

/* Remove the terms that add nothing to those of the promotion itself. */
static enum tally_err keep_stricter_terms(const struct event *event, const struct facts *facts,
                                          struct policy_condition *condition)
{
    struct terms own;

    if (event->type != EVENT_STAGE_TRANSITIONED || condition->count == 1) return TALLY_OK;
    const enum tally_err err = approval_terms_make(event, facts, &own);

    for (uint32_t i = 0; i < condition->count && err == TALLY_OK; i++) {
        struct policy_outcome *outcome = &condition->items[i];

        if (outcome->terms != NULL && !are_stricter(outcome->terms, &own))
            outcome->terms = NULL;
    }
    return err;
}

/* ---- new records ---- */

static bool has_chain_and_policy(const struct facts *facts)
{
    return level_has(facts->governance.level, FEATURE_FORGED_POLICIES) &&
           facts->auth_chain != NULL && facts->in_force->version != 0;
}

/* Can the event help a version to run? A stop cannot, and a rotation gives no new right. */
static enum tally_err is_permission(const struct event *event, const struct facts *facts,
                                    bool *ret_is)
{
    const struct finding *retracted = NULL;
    struct attestation of_input = {.index = 0};
    struct findings findings;

    *ret_is = evidence_adds(event) ? evidence_verdict(event, facts) != POLICY_VERDICT_FAILED
                                   : event->type != EVENT_KEY_ROTATED;
    if (event_type_info(event->type)->effect != EFFECT_RETRACTS) return TALLY_OK;
    enum tally_err err = findings_of_subject(facts->entries, event, facts, &findings);

    if (err == TALLY_OK)
        err = findings_of_event(facts->entries, &findings,
                                &event_ref(event, REL_CORRECTS)->event_hash, &retracted);
    if (err == TALLY_OK) err = input_evidence_named_failure(event, facts, &of_input);
    *ret_is = retracted != NULL || of_input.index != 0;
    return err;
}

enum tally_err forgeries_gather(struct govern *govern, const struct event *event,
                                struct facts *facts)
{
    const struct policy_outcome *honest = NULL;
    struct policy_condition condition;
    struct decide_verdict verdict;
    bool is_forged = false, permits = false, is_complete;
    enum tally_err err = TALLY_OK;

    if (!has_chain_and_policy(facts)) return TALLY_OK;
    const bool is_full = facts->auth_chain->count == AUTH_CHAIN_MAX;

    if (facts->compromises.from != 0)
        err = in_force_compromise(facts->entries, &facts->compromises, govern->policy.version,
                                  &is_forged);
    if (err == TALLY_OK && (is_forged || is_full)) err = is_permission(event, facts, &permits);
    if (err != TALLY_OK || !permits) return err;
    facts->facts.trust.too_deep |= is_full;
    decide(&facts->facts, event, &verdict);
    if (!verdict.allowed) return TALLY_OK;
    err = retrial_run(govern, event, facts, &condition, &is_complete);
    if (err == TALLY_OK) err = judge(facts->entries, &facts->compromises, &condition, &honest);
    facts->facts.governed.only_forged = honest == NULL;
    return err;
}

static bool outcomes_differ(const struct policy_condition *condition)
{
    for (uint32_t i = 0; i < condition->count; i++) {
        const struct policy_outcome *outcome = &condition->items[i];

        if (outcome->kind == POLICY_WOULD_DENY || outcome->grounds.count > 0 ||
            outcome->terms != NULL)
            return true;
    }
    return false;
}

enum tally_err forgeries_add_condition(struct govern *govern, const struct event *event,
                                       struct facts *facts)
{
    struct auth_chain_item item = {.index = govern->index};
    struct policy_condition condition;
    bool permits, is_complete;

    if (!has_chain_and_policy(facts)) return TALLY_OK;
    enum tally_err err = is_permission(event, facts, &permits);

    if (err != TALLY_OK || !permits) return err;
    err = retrial_run(govern, event, facts, &condition, &is_complete);
    if (err == TALLY_OK) err = keep_stricter_terms(event, facts, &condition);
    if (err != TALLY_OK || (is_complete && !outcomes_differ(&condition))) return err;
    err = policy_condition_add(facts->entries, &condition, &item.line);
    if (err == TALLY_OK) authorisation_add_signature(facts, &item);
    for (uint32_t i = 0; i < condition.count && err == TALLY_OK; i++) {
        const struct policy_outcome *outcome = &condition.items[i];

        if (outcome->terms == NULL) continue;
        const struct other_terms other = {event->subject, event->environment, *outcome->terms};

        err = other_terms_put(facts->entries, item.line, outcome->version, &other);
    }
    return err;
}

/* ---- declarations ---- */

/* The entry of LINE_OF_CONDITIONS counts the failures down; see authority/grounds.c. */
static enum tally_err mark_failed(const struct entries *entries, uint32_t line)
{
    uint64_t countdown;
    enum tally_err err = key_compromise_get(entries, LINE_OF_CONDITIONS, &countdown);

    if (err == TALLY_OK) err = key_compromise_put(entries, LINE_OF_CONDITIONS, countdown - 1);
    return err == TALLY_OK ? key_compromise_put(entries, line, 1) : err;
}

/* A condition that has failed never holds again. */
static enum tally_err judge_again(const struct entries *entries,
                                  const struct compromises *compromises, uint32_t line)
{
    const struct policy_outcome *honest = NULL;
    struct policy_condition condition;
    struct other_terms *others;
    uint32_t count;
    uint64_t since;
    enum tally_err err = key_compromise_get(entries, line, &since);

    if (err != TALLY_OK || since != UINT64_MAX) return err;
    err = policy_condition_get(entries, line, &condition);
    if (err == TALLY_OK) err = judge(entries, compromises, &condition, &honest);
    if (err != TALLY_OK) return err;
    if (honest == NULL) return mark_failed(entries, line);
    if (honest->version == condition.honest) return TALLY_OK;
    condition.honest = honest->version;
    err = other_terms_list(entries, line, honest->version, &others, &count);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++)
        err = tighten_approval(entries, &others[i]);
    return err == TALLY_OK ? policy_condition_put(entries, line, &condition) : err;
}

/* If forged policies replaced the newest honest one, or a check cannot find it below them, it
 * stands in for the newest version, which takes over its schedule. A ledger never returns to
 * having no policy. */
static enum tally_err restore_honest(const struct entries *entries,
                                     const struct compromises *compromises,
                                     struct governance *governance)
{
    struct policy_note honest = {.replaced_ms = 0}, newest;
    uint64_t version = governance->newest + 1, due_ms = 0;
    bool is_forged = true;
    enum tally_err err = TALLY_OK;

    while (is_forged && version > 1 && err == TALLY_OK) {
        due_ms = honest.replaced_ms;
        err = policy_note_get(entries, --version, &honest);
        if (err == TALLY_OK)
            err = compromise_check_record(entries, compromises, honest.index, &is_forged);
    }
    if (err != TALLY_OK || is_forged) return err;
    if (due_ms == 0 && governance->newest - version < POLICIES_BACK_MAX) return TALLY_OK;
    const uint64_t previous = version - 1 - honest.replaced;

    err = policy_note_get(entries, governance->newest, &newest);
    if (err != TALLY_OK) return err;
    newest.restored = version;
    newest.replaced = governance->newest - 1 - previous;
    newest.replaced_at_start = honest.replaced_at_start;
    governance->effective_ms =
        previous == 0 ? min_u64(due_ms, governance->effective_ms) : due_ms;
    err = policy_note_put(entries, governance->newest, &newest);
    return err == TALLY_OK ? governance_put(entries, governance) : err;
}

enum tally_err forgeries_undo(const struct event *event, struct facts *facts)
{
    const struct entries *entries = facts->entries;
    /* The list of compromises is out of date until the end, so it is not used. */
    const struct compromises compromises = {.from = facts->governance.compromised_from};
    uint32_t last;

    if (!level_has(facts->governance.level, FEATURE_FORGED_POLICIES) ||
        event->type != EVENT_KEY_REVOKED || !event->key_revoked.compromised)
        return TALLY_OK;
    enum tally_err err = policy_conditions_last(entries, &last);

    /* A condition depends only on older ones, so one pass in this order is enough. */
    for (uint32_t line = LINE_OF_CONDITIONS; line < last && err == TALLY_OK; line++)
        err = judge_again(entries, &compromises, line + 1);
    if (err == TALLY_OK) err = restore_honest(entries, &compromises, &facts->governance);
    return err == TALLY_OK ? key_compromises_update(entries, facts->governance.lines) : err;
}
