#include "auditor/review/candidates.h"

#include "base/scoped.h"
#include "base/text/text.h"
#include "crypto/pubkey.h"
#include "governance/policy/policy_words.h"

static enum tally_err read_once(struct candidates *candidates)
{
    const struct cluster cluster = candidates->cluster;
    struct region *region = candidates->region;

    if (candidates->is_read) return TALLY_OK;
    TRY(cluster_tolerate(cluster,
                         staff_read(cluster, region, &candidates->staff, candidates->diag)));
    TRY(history_policy_now(cluster, region_arena(region), &candidates->policy,
                           candidates->diag));
    candidates->is_read = true;
    return TALLY_OK;
}

/* Returns the roles that a rule names for the step, by their index in the policy. */
static uint64_t roles_of_rule(const struct policy_rule *rule, bool consents)
{
    uint64_t roles = 0;

    for (uint32_t i = 0; i < rule->clauses_count; i++) {
        const struct policy_clause *clause = &rule->clauses[i];

        if (consents && clause->type == POLICY_CLAUSE_APPROVALS)
            roles |= clause->approvals.roles;
        if (!consents && clause->type == POLICY_CLAUSE_ACTOR_ROLE) roles |= clause->actor_roles;
    }
    return roles;
}

/* Returns 0 if the policy does not confine the step to some roles. */
static uint64_t roles_of_step(const struct history_policy *in_force, struct candidate_step step)
{
    uint64_t roles = 0;

    for (uint32_t i = 0; in_force->is_any && i < in_force->policy.rules_count; i++) {
        const struct policy_rule *rule = &in_force->policy.rules[i];

        if (!policy_names_event(&rule->match, policy_event_of(step.type))) continue;
        const uint64_t named = roles_of_rule(rule, step.consents);

        if (named == 0 && !step.consents && rule->effect == POLICY_EFFECT_PERMIT) return 0;
        roles |= named;
    }
    return roles;
}

static bool has_role(const struct staff_principal *principal, const struct policy *policy,
                     uint64_t roles, const char *subject)
{
    MAP_EACH (&principal->roles, role) {
        const char *scope = role->grant.scope;

        if (role->revoked || (scope[0] != '\0' && !text_is_below(subject, scope))) continue;
        for (uint32_t i = 0; i < policy->roles_count; i++)
            if ((roles >> i & 1) != 0 && text_same(policy->roles[i], role->grant.name))
                return true;
    }
    return false;
}

enum tally_err candidates_for(struct candidates *candidates, struct candidate_step step,
                              struct dossier_texts *ret_names)
{
    TRY(read_once(candidates));
    const uint64_t roles = roles_of_step(&candidates->policy, step);
    struct dossier_texts names = {};

    MAP_EACH (&candidates->staff.principals, principal)
        if (!principal->suspended &&
            (roles == 0 ||
             has_role(principal, &candidates->policy.policy, roles, step.subject)))
            REGION_APPEND(candidates->region, names.items, names.count, map_key(principal));
    *ret_names = names;
    return TALLY_OK;
}

enum tally_err candidates_signer(struct candidates *candidates, const char *name,
                                 struct tally_signer *ret_signer)
{
    TRY(read_once(candidates));
    const struct staff_principal *principal = MAP_GET(&candidates->staff.principals, name);

    *ret_signer = (struct tally_signer){};
    if (principal == nullptr) return TALLY_OK;
    MAP_EACH (&principal->keys, is_valid) {
        struct identity identity;
        struct tally_hash id;

        if (!*is_valid ||
            !bytes_unhex(map_key(is_valid), 2 * sizeof id.bytes, id.bytes, sizeof id.bytes))
            continue;
        TRY(identity_read(candidates->cluster, &id, candidates->region, &identity,
                          candidates->diag));
        if (pubkey_type(identity.public_key) == PUBKEY_UNKNOWN) continue;
        struct pubkey_wrapped *key = region_alloc(candidates->region, sizeof *key);

        pubkey_wrap(identity.public_key, key);
        *ret_signer = (struct tally_signer){.name = name, .public_key = key->bytes};
        break;
    }
    return TALLY_OK;
}
