/* A promotion examines the established inputs of the version and of its source versions. It
 * does not look behind a base or a data set. Nor does it look behind a source that is approved
 * in the same environment, so daily training needs evidence only for each day's data.
 *
 * An approval does not read the evidence again. It depends on the evidence through its
 * authorisation chain, so only a compromise can take that away. */
#include "governance/rules/artifacts/input_evidence.h"

#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/authority/person.h"
#include "governance/policy/policy_inputs.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/authorisation.h"
#include "governance/rules/govern.h"
#include "governance/state/terms.h"

/* ---- recording ------------------------------------------------------------------------- */

static bool attests_input(const struct event *event, const struct facts *facts)
{
    if (event->type != EVENT_ATTESTATION_ATTACHED ||
        !level_has(facts->governance.level, FEATURE_INPUT_EVIDENCE))
        return false;
    const enum event_subject_kind kind = event_subject_kind(event->subject, NULL);

    return kind == SUBJECT_BASE || kind == SUBJECT_DATASET;
}

bool input_evidence_helps(const struct event *event, const struct facts *facts)
{
    return attests_input(event, facts) &&
           evidence_verdict(event, facts) != POLICY_VERDICT_FAILED;
}

enum tally_err input_evidence_change(const struct event *event, const struct facts *facts)
{
    if (!attests_input(event, facts)) return TALLY_OK;
    return attestation_add(facts->entries, event->subject,
                           (struct attestation){.index = facts->govern->index,
                                                .event = event->hash,
                                                .kind = (uint8_t)event->judged.kind,
                                                .verdict = evidence_verdict(event, facts),
                                                .check = event->judged.check,
                                                .recorder = event->actor});
}

enum tally_err input_evidence_named_failure(const struct event *event,
                                            const struct facts *facts,
                                            struct attestation *ret_failure)
{
    const struct event_ref *ref = event_ref(event, REL_CORRECTS);
    struct event_position position = {.index = 0};
    bool found = false;

    *ret_failure = (struct attestation){.index = 0};
    if (ref == NULL || !level_has(facts->governance.level, FEATURE_INPUT_EVIDENCE))
        return TALLY_OK;
    enum tally_err err =
        event_position_get(facts->entries, &ref->event_hash, &found, &position);

    if (err == TALLY_OK && found)
        err = attestation_get(facts->entries, position.index, ret_failure);
    if (ret_failure->verdict != POLICY_VERDICT_FAILED)
        *ret_failure = (struct attestation){.index = 0};
    return err;
}

/* ---- the attestations of one input ----------------------------------------------------- */

/* A search for inputs and their attestations. */
struct search {
    const struct facts *facts;
    const struct policy *policy;
    const struct provenance *provenance;
    struct bytes environment;
    uint32_t data_kinds, base_kinds; /* 1 << kind, for each that a clause names */
    struct principal *recorder;      /* the one that is being looked up */

    bool *is_reached;        /* for each item of the provenance */
    uint32_t *queue;         /* positions of reached items; each item enters once */
    uint32_t queue_count;    /* of those that have entered */
    uint32_t visited_count;  /* of those that were visited */
    uint32_t approved_count; /* of the sources at which the search has stopped */
    struct approved_source {
        const struct provenance_item *item;
        uint64_t index; /* of its promotion */
    } *approved;
    uint32_t inputs_count;
    struct policy_attested *inputs;
};

/* As for the results of a version, the retraction of a pass always counts, and so does a
 * failure whose key is compromised. Set whether the attestation counts, and the record that
 * retracted a failure. */
static enum tally_err judge(const struct entries *entries,
                            const struct compromises *compromises,
                            const struct attestation *stored, bool *ret_counts,
                            uint64_t *ret_retraction_index)
{
    const bool is_failure = stored->verdict == POLICY_VERDICT_FAILED;
    bool is_retracted = false, is_compromised = false;
    uint64_t retraction = 0;
    enum tally_err err = retracted_get(entries, &stored->event, &is_retracted, &retraction);

    if (err == TALLY_OK && (is_retracted || !is_failure))
        err = compromise_check_record(entries, compromises,
                                      is_failure ? retraction : stored->index, &is_compromised);
    if (is_failure)
        *ret_counts = !is_retracted || is_compromised;
    else
        *ret_counts = !is_retracted && !is_compromised;
    *ret_retraction_index = *ret_counts ? 0 : retraction;
    return err;
}

enum tally_err input_evidence_counts(const struct entries *entries,
                                     const struct compromises *compromises,
                                     const struct event *event, uint64_t index,
                                     bool *ret_counts)
{
    struct attestation stored;
    uint64_t retraction_index = 0;
    const enum tally_err err = attestation_get(entries, index, &stored);

    if (err != TALLY_OK) return err;
    if (stored.index == 0)
        stored = (struct attestation){.index = index,
                                      .event = event->hash,
                                      .verdict = event_attestation_failed(event)
                                                     ? POLICY_VERDICT_FAILED
                                                     : POLICY_VERDICT_INCONCLUSIVE};
    return judge(entries, compromises, &stored, ret_counts, &retraction_index);
}

/* Add the newest attestation of a series that counts, and the retracted failures after it. */
static enum tally_err add_series(const struct search *search, uint64_t index,
                                 struct policy_attested *input)
{
    const struct facts *facts = search->facts;
    bool counts = false;
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && index != 0 && !counts) {
        struct attestation stored;
        uint64_t retraction_index = 0;

        err = attestation_get(facts->entries, index, &stored);
        if (err != TALLY_OK) return err;
        if (stored.index != index)
            return entry_damaged(facts->entries, "attestation of an input");
        index = stored.previous_index;
        err = judge(facts->entries, &facts->compromises, &stored, &counts, &retraction_index);
        if (err != TALLY_OK || (!counts && stored.verdict != POLICY_VERDICT_FAILED)) continue;
        err = compromise_principal_get(facts->entries, &facts->compromises, stored.recorder,
                                       search->recorder);
        if (err != TALLY_OK) return err;
        const struct policy_attestation attestation = {
            .kind = (enum policy_attestation_kind)stored.kind,
            .verdict = (enum policy_verdict)stored.verdict,
            .check = stored.check,
            .recorder = stored.recorder,
            .roles = roles_over(search->policy, search->recorder, input->subject,
                                facts->govern->time_ms),
            .index = stored.index,
            .retraction_index = retraction_index};

        err = ARENA_APPEND(facts->entries->arena, input->items, input->count, attestation);
    }
    return err;
}

static enum tally_err add_kind(const struct search *search, uint8_t kind,
                               struct policy_attested *input)
{
    const struct entries *entries = search->facts->entries;
    struct attestation_list list;
    enum tally_err err = attestation_list_get(entries, input->subject, kind, &list);

    for (uint64_t number = 0; number < list.count && err == TALLY_OK; number++) {
        uint64_t newest = 0;

        err = attestation_list_newest(entries, &list, number, &newest);
        if (err == TALLY_OK) err = add_series(search, newest, input);
    }
    return err;
}

static enum tally_err add_input(struct search *search, const struct provenance_item *item)
{
    struct policy_attested input = {.subject = item->subject,
                                    .is_data = item->what == ITEM_DATA};
    uint32_t kinds = input.is_data ? search->data_kinds : search->base_kinds;
    enum tally_err err = TALLY_OK;

    for (; kinds != 0 && err == TALLY_OK; kinds &= kinds - 1)
        err = add_kind(search, (uint8_t)__builtin_ctz(kinds), &input);
    if (err != TALLY_OK) return err;
    policy_input_sort(&input);
    return ARENA_APPEND(search->facts->entries->arena, search->inputs, search->inputs_count,
                        input);
}

/* ---- the inputs that a promotion examines ---------------------------------------------- */

static void reach(struct search *search, const char *subject)
{
    const struct provenance_item *item = provenance_find(search->provenance, subject);

    if (item == NULL || !provenance_by_makers(item)) return;
    const uint32_t position = (uint32_t)(item - search->provenance->items);

    if (search->is_reached[position]) return;
    search->is_reached[position] = true;
    search->queue[search->queue_count++] = position;
}

/* A version also has the inputs that were named for its weights, so a copy cannot shed them. */
static void reach_inputs_of(struct search *search, const struct provenance_item *version)
{
    const struct registration *registration = &version->registration;

    for (uint32_t i = 0; i < registration->inputs.count; i++)
        reach(search, registration->inputs.items[i]);
    for (uint32_t i = 0; i < registration->keys.count; i++) {
        const struct content *content = &version->contents[i];

        for (uint32_t k = 0; k < content->claims_count; k++)
            if (provenance_establishes(search->provenance, version, &content->claims[k]))
                reach(search, content->claims[k].input);
    }
}

/* Find the record of the version's approval in the environment; 0 if it has none, or if that
 * was withdrawn, has expired or depends on a compromised key. */
static enum tally_err find_approval(const struct search *search, const char *version,
                                    uint64_t *ret_index)
{
    const struct facts *facts = search->facts;
    struct stage stage = {.approved = false};
    struct terms terms;
    bool is_compromised = false;
    enum tally_err err = stage_get(facts->entries, version, search->environment, &stage);

    *ret_index = 0;
    if (err != TALLY_OK || !stage.approved) return err;
    err = terms_get(facts->entries, version, search->environment, &terms);
    if (err != TALLY_OK) return err;
    if (terms.expires_ms != 0 && terms.expires_ms <= facts->govern->time_ms) return TALLY_OK;
    err = compromise_check_record(facts->entries, &facts->compromises, stage.index,
                                  &is_compromised);
    if (!is_compromised) *ret_index = stage.index;
    return err;
}

/* Visit everything that was reached, and whatever that leads to. */
static enum tally_err visit_all(struct search *search, bool stops_at_approvals)
{
    enum tally_err err = TALLY_OK;

    while (search->visited_count < search->queue_count && err == TALLY_OK) {
        const uint32_t position = search->queue[search->visited_count++];
        struct approved_source source = {.item = &search->provenance->items[position]};

        if (source.item->what != ITEM_VERSION) {
            err = add_input(search, source.item);
            continue;
        }
        if (stops_at_approvals)
            err = find_approval(search, source.item->subject, &source.index);
        if (source.index == 0)
            reach_inputs_of(search, source.item);
        else if (err == TALLY_OK)
            err = ARENA_APPEND(search->facts->entries->arena, search->approved,
                               search->approved_count, source);
    }
    return err;
}

static void find_kinds(struct search *search)
{
    for (uint32_t i = 0; i < search->policy->rules_count; i++) {
        const struct policy_rule *rule = &search->policy->rules[i];

        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            if (rule->clauses[k].type != POLICY_CLAUSE_INPUT_EVIDENCE) continue;
            const struct policy_input_need *need = &rule->clauses[k].input_evidence;

            *(need->of_data ? &search->data_kinds : &search->base_kinds) |= 1U << need->kind;
        }
    }
}

/* The search finds nothing if the policy has no such clause. */
static enum tally_err search_inputs(const struct facts *facts, const struct policy *policy,
                                    const struct provenance *provenance,
                                    const char *environment, struct search *ret_search)
{
    struct arena *arena = facts->entries->arena;
    struct search *search = ret_search;

    *search = (struct search){.facts = facts,
                              .policy = policy,
                              .provenance = provenance,
                              .environment = text_bytes(environment)};
    find_kinds(search);
    if ((search->data_kinds | search->base_kinds) == 0) return TALLY_OK;
    if (provenance->count == 0 || provenance->items[0].what != ITEM_VERSION) return TALLY_OK;
    search->recorder = arena_alloc(arena, sizeof *search->recorder);
    search->is_reached = arena_zalloc(arena, provenance->count, sizeof *search->is_reached);
    search->queue = arena_zalloc(arena, provenance->count, sizeof *search->queue);
    if (search->recorder == NULL || search->is_reached == NULL || search->queue == NULL)
        return TALLY_E_NO_MEMORY;
    /* The version's own approval does not end the search, so a renewal needs the evidence. */
    search->is_reached[0] = true;
    reach_inputs_of(search, &provenance->items[0]);
    return visit_all(search, true);
}

enum tally_err input_evidence_view(const struct facts *facts, const struct policy *policy,
                                   const struct provenance *provenance,
                                   struct policy_view *view)
{
    struct search search;
    enum tally_err err = search_inputs(facts, policy, provenance, view->environment, &search);

    if (search.inputs_count == 0) return err;
    for (uint32_t i = 0; i < view->inputs_count && err == TALLY_OK; i++)
        err = ARENA_APPEND(facts->entries->arena, search.inputs, search.inputs_count,
                           view->inputs[i]);
    view->inputs = search.inputs;
    view->inputs_count = search.inputs_count;
    return err;
}

/* ---- the authorisation chain ----------------------------------------------------------- */

/* Depend on an attestation, and on the oldest grant that makes its recorder acceptable. */
static enum tally_err depend_on(const struct search *search,
                                const struct policy_input_need *need, const char *subject,
                                const struct policy_attestation *attestation,
                                struct facts *facts)
{
    const struct held_role *oldest = NULL;
    enum tally_err err = authorisation_add_record(facts, attestation->index);

    if (err != TALLY_OK || (attestation->roles & need->by_roles) == 0) return err;
    err = compromise_principal_get(facts->entries, &facts->compromises, attestation->recorder,
                                   search->recorder);
    for (uint32_t i = 0; err == TALLY_OK && i < search->recorder->roles_count; i++) {
        const struct held_role *role = &search->recorder->roles[i];

        if ((role_bit(search->policy, role) & need->by_roles) == 0 ||
            !role_is_live(role, facts->govern->time_ms) || !role_covers(role->scope, subject))
            continue;
        if (oldest == NULL || role->granted_index < oldest->granted_index) oldest = role;
    }
    return oldest == NULL ? err : authorisation_add_record(facts, oldest->granted_index);
}

/* Depend on what the clause accepts of an input that meets it, and on what ended failures. */
static enum tally_err depend_on_input(const struct search *search,
                                      const struct policy_input_need *need,
                                      const struct policy_attested *input, struct facts *facts)
{
    enum tally_err err =
        depend_on(search, need, input->subject, policy_input_accepted(need, input), facts);

    for (uint32_t i = 0; i < input->count && err == TALLY_OK; i++) {
        const struct policy_attestation *failure = &input->items[i];

        if (!policy_input_is_failure(need, failure)) continue;
        const struct policy_attestation *pass = policy_input_clearing(need, input, failure);

        err = pass != NULL ? depend_on(search, need, input->subject, pass, facts)
                           : authorisation_add_record(facts, failure->retraction_index);
    }
    return err;
}

/* Depend on the signatures behind a source's approval. Its policy conditions are left out,
 * because each generation of a lineage could add one, until the chain is full. */
static enum tally_err depend_on_approval(uint64_t index, struct facts *facts)
{
    struct auth_chain chain;
    const enum tally_err err = auth_chain_get(facts->entries, CHAIN_OF_RECORD, index, &chain);

    for (uint32_t i = 0; err == TALLY_OK && i < chain.count; i++)
        if (chain.items[i].line < LINE_OF_CONDITIONS)
            authorisation_add_signature(facts, &chain.items[i]);
    return err;
}

/* The first `examined_count` inputs of the search are those that the promotion examines, and
 * the others are behind approved sources. If those meet the clause too, the promotion does not
 * need the approvals, and should not end when a key of their voters is compromised. */
static enum tally_err depend_for_clause(const struct search *search, uint32_t examined_count,
                                        const struct policy_input_need *need,
                                        struct facts *facts)
{
    struct policy_miss miss;
    enum tally_err err = TALLY_OK;

    if (!policy_inputs_hold(need, search->inputs, examined_count, &miss)) return TALLY_OK;
    const bool needs_approvals =
        !policy_inputs_hold(need, search->inputs, search->inputs_count, &miss);
    const uint32_t count = needs_approvals ? examined_count : search->inputs_count;

    for (uint32_t i = 0; i < count && err == TALLY_OK; i++)
        if (policy_input_is_examined(need, &search->inputs[i]))
            err = depend_on_input(search, need, &search->inputs[i], facts);
    for (uint32_t i = 0; needs_approvals && i < search->approved_count && err == TALLY_OK; i++)
        err = depend_on_approval(search->approved[i].index, facts);
    return err;
}

enum tally_err input_evidence_gather_chain(const struct event *event, struct facts *facts)
{
    const struct policy *policy = facts->facts.governed.policy;
    const struct policy_view *view = &facts->view.view;
    struct search search;

    if (event->type != EVENT_STAGE_TRANSITIONED || policy == NULL || facts->auth_chain == NULL)
        return TALLY_OK;
    enum tally_err err =
        search_inputs(facts, policy, &facts->usage.provenance, view->environment, &search);
    const uint32_t examined_count = search.inputs_count;

    for (uint32_t i = 0; i < search.approved_count; i++)
        reach_inputs_of(&search, search.approved[i].item);
    if (err == TALLY_OK) err = visit_all(&search, false);
    for (uint32_t i = 0; search.inputs_count > 0 && i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        for (uint32_t k = 0; k < rule->clauses_count && err == TALLY_OK; k++)
            if (rule->clauses[k].type == POLICY_CLAUSE_INPUT_EVIDENCE &&
                policy_matches(policy, rule, view))
                err = depend_for_clause(&search, examined_count,
                                        &rule->clauses[k].input_evidence, facts);
    }
    return err;
}
