#include "governance/rules/release/approval_premises.h"

#include "governance/authority/person.h"
#include "governance/eligibility/corrected.h"
#include "governance/eligibility/premises.h"
#include "governance/rules/authorisation.h"

static bool keeps_premises(const struct facts *facts)
{
    return facts->governance.level >= LEVEL_APPLICATIONS &&
           facts->facts.governed.policy != NULL;
}

/* ---- corrections ----------------------------------------------------------------------- */

static enum tally_err depend_if_denied(const struct govern *govern,
                                       const struct policy_view *uncorrected, uint64_t index,
                                       struct facts *facts)
{
    struct policy_decision decision;

    policy_decide(&govern->policy.policy, uncorrected, &decision, NULL);
    return decision.allowed ? TALLY_OK
                            : authorisation_add_record(&govern->entries, facts, index);
}

/* Only a correction away from production can be needed, because any other one still counts if
 * its key is compromised. */
static enum tally_err gather_kind(const struct govern *govern, struct facts *facts)
{
    struct policy_view view = facts->view.view;
    struct setting environment;
    uint8_t kind = 0;
    enum tally_err err =
        setting_of_environment(&govern->entries, text_bytes(view.environment), &environment);
    const struct corrections *all = &environment.corrections;

    if (err == TALLY_OK)
        err = corrected_kind(&govern->entries, &environment, UINT64_MAX, &kind);
    for (uint32_t i = 0; i < all->count && err == TALLY_OK; i++) {
        const uint8_t former = i == 0 ? environment.grade : all->items[i - 1].kind;

        view.environment_kind = environment_kind_word(former);
        if (former > kind)
            err = depend_if_denied(govern, &view, all->items[all->count - 1].index, facts);
    }
    return err;
}

enum tally_err approval_premises_gather(const struct govern *govern, const struct event *event,
                                        struct facts *facts)
{
    const struct input_licences *licences = &facts->view.licences;

    if (event->type != EVENT_STAGE_TRANSITIONED || !keeps_premises(facts)) return TALLY_OK;
    struct policy_view view = facts->view.view;
    enum tally_err err = gather_kind(govern, facts);

    view.licences_count = 1;
    for (uint32_t i = 0; i < licences->former_count && err == TALLY_OK; i++) {
        view.licences = &licences->former[i].licence;
        err = depend_if_denied(govern, &view, licences->former[i].index, facts);
    }
    return err;
}

/* ---- circumstances --------------------------------------------------------------------- */

/* Roles are kept by name, because a later policy can name further ones. */
static enum tally_err put_signer(const struct entries *entries, const struct facts *facts,
                                 uint32_t position, struct principal *scratch,
                                 struct kept_signer *to)
{
    const struct policy_view *view = &facts->view.view;
    const struct policy_person *person = &view->persons[position];
    bool found = false, known = false;
    enum tally_err err = principal_get(entries, person->id, &found, scratch);

    *to = (struct kept_signer){
        .principal = person->id, .kind = (uint8_t)person->kind, .active = person->active};
    for (uint8_t i = (uint8_t)(position + 1); i > 0; i--) {
        const struct policy_person *other = &view->persons[i - 1];

        if (person->unit[0] != '\0' && strcmp(person->unit, other->unit) == 0) to->unit = i;
        if (person->site[0] != '\0' && strcmp(person->site, other->site) == 0) to->site = i;
    }
    if (err == TALLY_OK)
        err = compromise_check_principal(entries, &facts->compromises, scratch, &known);
    for (uint32_t i = 0; i < scratch->roles_count && err == TALLY_OK; i++) {
        const struct held_role *role = &scratch->roles[i];

        if (role_is_live(role, view->now_ms) && role_covers(role->scope, view->subject))
            err = names_add_copies(entries->arena, &to->roles, &role->name, 1);
    }
    return err;
}

/* The view lists those who consent before all other persons. */
static void add_consent(struct premises *premises, struct kept_consent consent)
{
    premises->consents[premises->consents_count++] = consent;
    if (consent.signer >= premises->signers_count)
        premises->signers_count = consent.signer + 1U;
}

static enum tally_err put_signers(const struct entries *entries, const struct facts *facts,
                                  struct premises *premises)
{
    const struct policy_view *view = &facts->view.view;
    struct principal *scratch = arena_alloc(entries->arena, sizeof *scratch);
    enum tally_err err = TALLY_OK;

    premises->signers_count = 1;
    premises->signers =
        arena_zalloc(entries->arena, view->persons_count, sizeof *premises->signers);
    premises->consents =
        arena_zalloc(entries->arena, view->approvals_count + view->recipe_approvals_count,
                     sizeof *premises->consents);
    if (scratch == NULL || premises->signers == NULL || premises->consents == NULL)
        return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < view->approvals_count; i++) {
        const struct policy_approval *given = &view->approvals[i];

        if (!given->stale)
            add_consent(premises, (struct kept_consent){given->person, (uint8_t)given->meaning,
                                                        given->time_ms});
    }
    for (uint32_t i = 0; i < view->recipe_approvals_count; i++) {
        const struct policy_recipe_approval *given = &view->recipe_approvals[i];

        if (given->roles != 0)
            add_consent(premises, (struct kept_consent){given->person, 0, given->time_ms});
    }
    for (uint32_t i = 0; i < premises->signers_count && err == TALLY_OK; i++)
        err = put_signer(entries, facts, i, scratch, &premises->signers[i]);
    return err;
}

enum tally_err approval_premises_make(const struct govern *govern, const struct facts *facts,
                                      struct premises *premises)
{
    const struct policy_view *view = &facts->view.view;

    if (!keeps_premises(facts)) return TALLY_OK;
    *premises = (struct premises){
        .licensed = (govern->policy.licences[view->event / 64] >> (view->event % 64) & 1) != 0,
        .had_predecessor = view->version_in_use != NULL,
        .unreviewed_breakglass = view->unreviewed_breakglass,
        .tier_max = premises->tier_max,
        .data_class = (uint8_t)view->data_class,
        .states = view->states,
        .incidents = view->incidents,
        .requesters = view->requesters,
        .authors = view->authors,
        .evaluators = view->evaluators,
        .deployers = view->deployers,
        .owners = view->owners,
        .requested_ms = view->requested_ms};
    premises_digest(&facts->usage.provenance, view, premises->licensed, &premises->inputs);
    return put_signers(&govern->entries, facts, premises);
}
