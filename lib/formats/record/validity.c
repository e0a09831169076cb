#include "formats/record/validity.h"

#include <string.h>

/* ---- delegations ---- */

const char *delegation_status_name(enum delegation_status status)
{
    static const char *const names[] = {"unknown",
                                        "active",
                                        "giver_suspended",
                                        "giver_without_key",
                                        "giver_not_permitted",
                                        "service_suspended",
                                        "expired",
                                        "revoked",
                                        "giver_replaced",
                                        "compromised"};

    return names[status];
}

enum delegation_status delegation_status_of_lapse(uint32_t lapse)
{
    if (lapse == TALLY_LAPSE_SUSPENDED) return DELEGATION_GIVER_SUSPENDED;
    return lapse == TALLY_LAPSE_KEY ? DELEGATION_GIVER_WITHOUT_KEY
                                    : DELEGATION_GIVER_NOT_PERMITTED;
}

const char *delegation_lapse_text(enum delegation_status status)
{
    if (status == DELEGATION_GIVER_SUSPENDED) return "was suspended";
    return status == DELEGATION_GIVER_WITHOUT_KEY
               ? "lost every key that could grant it"
               : "has kept no role with which the policy permits granting it";
}

static bool has_all(const char *const *texts, uint32_t count, const char *const *wanted,
                    uint32_t wanted_count)
{
    uint32_t found = 0; /* both lists ascend */

    for (uint32_t i = 0; i < count && found < wanted_count; i++)
        if (strcmp(texts[i], wanted[found]) == 0) found++;
    return found == wanted_count;
}

/* It must cover everything that `old` covers, and for longer unless `old` has lapsed. */
bool delegation_renews(const struct event_delegation *next_terms,
                       const struct delegation_validity *next,
                       const struct event_delegation *old_terms,
                       const struct delegation_validity *old)
{
    if (next->lapsed || next->status > DELEGATION_EXPIRED) return false;
    return (old->lapsed ? next->status != DELEGATION_EXPIRED
                        : next_terms->expires_ms > old_terms->expires_ms) &&
           has_all(next_terms->scopes, next_terms->scopes_count, old_terms->scopes,
                   old_terms->scopes_count) &&
           has_all(next_terms->types, next_terms->types_count, old_terms->types,
                   old_terms->types_count);
}

/* ---- recipes ---- */

const char *recipe_state_name(enum recipe_state state)
{
    static const char *const names[] = {"open", "expired", "withdrawn"};

    return names[state];
}

/* ---- deadlines ---- */

const char *deadline_name(enum deadline_kind kind)
{
    static const char *const names[] = {
        [DEADLINE_NONE] = "",
        [DEADLINE_APPROVAL] = "approval",
        [DEADLINE_GRACE] = "grace_period",
        [DEADLINE_DELEGATION] = "delegation",
        [DEADLINE_LAPSE] = "delegation",
        [DEADLINE_RECIPE] = "recipe",
        [DEADLINE_REVIEW] = "review",
        [DEADLINE_ERASURE] = "erasure",
        [DEADLINE_EVIDENCE] = "evidence",
        [DEADLINE_REQUEST] = "request",
        [DEADLINE_PROPOSAL] = "proposal",
    };

    return names[kind];
}

bool deadline_is_listed(const struct deadline *deadline, uint64_t now_ms)
{
    const bool expires =
        deadline->kind == DEADLINE_DELEGATION || deadline->kind == DEADLINE_RECIPE;

    return deadline->kind != DEADLINE_NONE &&
           !(expires && now_ms > deadline->due_ms + DELEGATIONS_NOTICE_MS);
}

struct deadline deadline_at(enum deadline_kind kind, uint64_t due_ms, bool over)
{
    return (struct deadline){.kind = over ? DEADLINE_NONE : kind,
                             .due_ms = due_ms,
                             .latest_ms = due_ms,
                             .over = over};
}

struct deadline deadline_of_delegation(const struct delegation_validity *delegation,
                                       uint64_t expires_ms)
{
    struct deadline deadline =
        deadline_at(DEADLINE_DELEGATION, expires_ms, delegation->status > DELEGATION_EXPIRED);

    if (delegation->lapsed) {
        deadline.kind = DEADLINE_LAPSE;
        deadline.due_ms = 0;
        deadline.lapse = delegation_lapse_text(delegation->status);
    }
    if (delegation->renewed) deadline.kind = DEADLINE_NONE;
    return deadline;
}

/* Nothing depends on a recipe that nobody has approved. */
struct deadline deadline_of_recipe(bool approved, bool withdrawn, uint64_t expires_ms)
{
    return deadline_at(approved ? DEADLINE_RECIPE : DEADLINE_NONE, expires_ms, withdrawn);
}
