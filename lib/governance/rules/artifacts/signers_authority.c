#include "governance/rules/artifacts/signers_authority.h"

#include <stdlib.h>

#include "governance/authority/person.h"

struct signer {
    const char *id;
    struct principal principal; /* without the roles that depend on a compromised key */
    bool acts;                  /* its signature could be that of the actor */
};

struct trial {
    const struct event *event;
    const struct facts *facts;
    uint32_t signers_count;
    struct signer *signers;
    struct names prefixes;
};

static enum tally_err add_signer(struct trial *trial, const struct enrolled_signer *signature)
{
    const struct entries *entries = trial->facts->entries;
    const bool acts =
        trial->event->type == EVENT_DEPLOYMENT_ROLLED_BACK
            ? signature->meaning == MEANING_EXECUTE
            : signature->meaning == MEANING_AUTHOR || signature->meaning == MEANING_APPROVE;
    struct signer *signer = &trial->signers[trial->signers_count];

    for (uint32_t i = 0; i < trial->signers_count; i++) {
        if (strcmp(trial->signers[i].id, signature->key.principal) != 0) continue;
        trial->signers[i].acts |= acts;
        return TALLY_OK;
    }
    signer->id = signature->key.principal;
    const enum tally_err err = compromise_principal_get(entries, &trial->facts->compromises,
                                                        signer->id, &signer->principal);

    signer->acts = acts;
    if (!signer->principal.suspended) trial->signers_count++;
    return err;
}

static enum tally_err add_prefixes(struct trial *trial)
{
    struct arena *arena = trial->facts->entries->arena;
    const struct policy *policy = trial->facts->facts.governed.policy;
    enum tally_err err = names_add(arena, &trial->prefixes, "");

    for (uint32_t i = 0; i < trial->signers_count; i++) {
        const struct principal *principal = &trial->signers[i].principal;

        for (uint32_t k = 0; k < principal->roles_count && err == TALLY_OK; k++)
            err = names_add_copies(arena, &trial->prefixes, &principal->roles[k].scope, 1);
    }
    for (uint32_t i = 0; policy != NULL && i < policy->rules_count; i++) {
        const struct policy_match *match = &policy->rules[i].match;

        for (uint32_t k = 0; k < match->subjects_count && err == TALLY_OK; k++)
            err = names_add(arena, &trial->prefixes, match->subjects[k]);
    }
    return err == TALLY_OK ? names_add(arena, &trial->prefixes, trial->event->subject) : err;
}

/* ---- the decision for another subject -------------------------------------------------- */

static bool roles_allow(const struct trial *trial, const char *subject)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < trial->signers_count; i++)
        count += trial->signers[i].acts &&
                 person_may(&trial->signers[i].principal, trial->event->type, subject,
                            trial->facts->govern->time_ms);
    return count >= (artifacts_need_two(trial->event) ? PERSONS_TO_REVOKE : 1);
}

static bool policy_allows(const struct trial *trial, const char *subject)
{
    const struct policy *policy = trial->facts->facts.governed.policy;
    struct policy_view view = trial->facts->view.view;
    struct policy_person persons[POLICY_PERSONS_MAX];
    struct policy_decision decision = {.allowed = false};
    uint64_t actors = 0;

    for (uint32_t i = 0; i < view.persons_count; i++) {
        persons[i] = view.persons[i];
        for (uint32_t k = 0; k < trial->signers_count; k++) {
            const struct signer *signer = &trial->signers[k];

            if (strcmp(signer->id, persons[i].id) != 0) continue;
            persons[i].roles = roles_over(policy, &signer->principal, subject, view.now_ms);
            if (signer->acts) actors |= UINT64_C(1) << i;
        }
    }
    view.persons = persons;
    view.subject = subject;
    for (view.actor = 0; view.actor < view.persons_count && !decision.allowed; view.actor++)
        if ((actors >> view.actor & 1) != 0) policy_decide(policy, &view, &decision, NULL);
    return decision.allowed;
}

static bool could_record(const struct trial *trial, const char *subject)
{
    const struct decide_facts *facts = &trial->facts->facts;

    if (facts->emergency.used || strcmp(subject, trial->event->subject) == 0) return true;
    return facts->governed.policy == NULL ? roles_allow(trial, subject)
                                          : policy_allows(trial, subject);
}

static int compare_lengths(const void *a, const void *b)
{
    const char *left = *(const char *const *)a, *right = *(const char *const *)b;

    if (strlen(left) != strlen(right)) return strlen(left) < strlen(right) ? -1 : 1;
    return strcmp(left, right);
}

enum tally_err authority_of_signers(const struct event *event, const struct facts *facts,
                                    struct authority *ret_authority)
{
    struct arena *arena = facts->entries->arena;
    struct trial trial = {.event = event, .facts = facts};
    struct authority found = {.count = 0};
    enum tally_err err = TALLY_OK;

    trial.signers = arena_alloc(arena, facts->signers_count * sizeof *trial.signers);
    if (trial.signers == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < facts->signers_count && err == TALLY_OK; i++)
        err = add_signer(&trial, &facts->signers[i]);
    if (err == TALLY_OK) err = add_prefixes(&trial);
    if (err != TALLY_OK) return err;
    found.scopes = arena_alloc(arena, trial.prefixes.count * sizeof *found.scopes);
    if (found.scopes == NULL) return TALLY_E_NO_MEMORY;
    /* Wider scopes come first. A scope is stored only if it differs from the one around it. */
    qsort(trial.prefixes.items, trial.prefixes.count, sizeof *trial.prefixes.items,
          compare_lengths);
    for (uint32_t i = 0; i < trial.prefixes.count; i++) {
        const char *prefix = trial.prefixes.items[i];
        const bool covered = could_record(&trial, prefix);

        if (covered != authority_covers(&found, prefix))
            found.scopes[found.count++] = (struct authority_scope){prefix, covered};
    }
    *ret_authority = found;
    return TALLY_OK;
}
