#include "governance/rules/artifacts/rollbacks.h"

#include "base/scoped.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/eligibility/adverse.h"
#include "governance/rules/artifacts/registrations.h"
#include "governance/state/content.h"

bool rollbacks_stops(const struct event *event, const struct facts *facts)
{
    return level_has(facts->governance.level, FEATURE_STOPPING_ROLLBACKS) &&
           event_rolls_back_for_harm(event);
}

/* Could the signers have rolled back every present and future endpoint of the environment? A
 * policy can except single endpoints from a role, but those of other environments do not
 * matter. */
static enum tally_err covers_environment(const struct facts *facts,
                                         const struct authority *authority, bool *ret_covers)
{
    *ret_covers = authority_covers(authority, "endpoint");
    for (uint32_t i = 0; i < authority->count && *ret_covers; i++) {
        const char *scope = authority->scopes[i].prefix;
        struct about about;

        if (authority->scopes[i].covered || event_subject_kind(scope, NULL) != SUBJECT_ENDPOINT)
            continue;
        TRY(about_get(facts->entries, scope, strlen(scope), &about));
        *ret_covers = !bytes_equal(about.environment, facts->environment);
    }
    return TALLY_OK;
}

enum tally_err rollbacks_make_stop(const struct event *event, const struct facts *facts,
                                   struct finding *rollback)
{
    struct arena *arena = facts->entries->arena;
    bool everywhere = false;

    TRY(covers_environment(facts, &rollback->authority, &everywhere));
    rollback->kind = FINDING_STOPPING_ROLLBACK;
    rollback->restored = event->deployment.to_root;
    rollback->label = (const char *)arena_copy(arena, facts->environment).data;
    if (rollback->label == NULL) return TALLY_E_NO_MEMORY;
    rollback->authority = (struct authority){.count = 0};
    TRY(ARENA_APPEND(arena, rollback->authority.scopes, rollback->authority.count,
                     (struct authority_scope){everywhere ? "" : event->subject, true}));
    return rolled_back_put(facts->entries, rollback->index, &rollback->root);
}

bool rollbacks_replaces(const struct finding *older, const struct finding *newer)
{
    /* Whoever overrides the newer one would not learn of another person's or another cause. */
    return strcmp(older->actor, newer->actor) == 0 && older->detail == newer->detail &&
           hash_equal(&older->restored, &newer->restored) &&
           authority_includes(&newer->authority, &older->authority);
}

enum tally_err rollbacks_overridden_keys(const struct event *event, const struct facts *facts,
                                         struct hashes *ret_keys)
{
    const struct event_ref *named = event_ref(event, REL_CORRECTS);
    struct event_position position;
    struct tally_hash root;
    bool found = false;

    *ret_keys = (struct hashes){.count = 0};
    if (named == NULL || !level_has(facts->governance.level, FEATURE_STOPPING_ROLLBACKS))
        return TALLY_OK;
    TRY(event_position_get(facts->entries, &named->event_hash, &found, &position));
    if (!found) return TALLY_OK;
    TRY(rolled_back_get(facts->entries, position.index, &root));
    return hash_is_zero(&root) ? TALLY_OK
                               : registrations_keys_of(facts->entries, &root, ret_keys);
}

enum tally_err rollbacks_against(const struct entries *entries, const char *version,
                                 struct bytes environment, struct indexes *ret_rollbacks)
{
    struct registration registration;

    *ret_rollbacks = (struct indexes){.count = 0};
    TRY(registration_get(entries, version, &registration));
    for (uint32_t i = 0; i < registration.keys.count; i++) {
        struct content content;

        TRY(content_get(entries, &registration.keys.items[i], &content));
        for (uint32_t k = 0; k < content.findings.count; k++) {
            const struct finding *finding = &content.findings.items[k];
            bool stops = false;

            TRY(adverse_rolls_back(entries, finding, &registration, environment, &stops));
            if (stops) TRY(indexes_add(entries->arena, ret_rollbacks, finding->index));
        }
    }
    return TALLY_OK;
}
