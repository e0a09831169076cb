/* Lists what depends on a leaver, and what other people must therefore take over. */
#include <jansson.h>

#include "auditor/review/review.h"
#include "base/os/clock.h"
#include "base/text/text.h"
#include "client/read/delegations.h"
#include "command/offboard/offboard.h"
#include "command/shell_word.h"

#define DEPENDS(offboard, ...) OFFBOARD_ADD(offboard, FINDING_DEPENDS, __VA_ARGS__)

/* ---- models, services and votes ---- */

static enum tally_err list_models(struct offboard *offboard, struct tally_diag *diag)
{
    static const enum event_type types[] = {EVENT_MODEL_CREATED, EVENT_MODEL_UPDATED,
                                            EVENT_MODEL_ARCHIVED, 0};
    MAP_OF(bool) owned = {0};
    struct history history = {.count = 0};
    const enum tally_err err = history_read_types(offboard->cli->cluster, NULL, types,
                                                  offboard->cli->arena, &history, diag);

    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++) {
        const struct event *event = &history.events[i].event;
        bool *owns =
            REGION_MAP_PUT(offboard->region, &owned, text_last_segment(event->subject));

        if (event->type == EVENT_MODEL_ARCHIVED)
            *owns = false;
        else if (event->model.owner[0] != '\0')
            *owns = text_same(event->model.owner, offboard->subject);
    }
    MAP_EACH (&owned, owns)
        if (*owns)
            DEPENDS(offboard, "model", map_key(owns),
                    OFFBOARD_TEXT(offboard, "model/%s needs another owner", map_key(owns)),
                    OFFBOARD_TEXT(offboard, "tally model update --model=%s --owner=NAME",
                                  map_key(owns)));
    return err;
}

static enum tally_err list_service(struct offboard *offboard, const char *name,
                                   struct tally_diag *diag)
{
    const char *subject = OFFBOARD_TEXT(offboard, "principal/%s", name);
    struct validity_list list = {.count = 0};
    const enum tally_err err = offboard_read_delegations(offboard, subject, &list, diag);

    DEPENDS(offboard, "service", name,
            OFFBOARD_TEXT(offboard, "%s needs another responsible person", subject),
            OFFBOARD_TEXT(offboard, "tally principal update --principal=%s --responsible=NAME",
                          name));
    for (uint32_t i = 0; err == TALLY_OK && i < list.count; i++) {
        const struct history_event *grant = &list.items[i].record;
        const struct event_delegation *terms = &grant->event.delegation_granted;
        char scopes[DELEGATIONS_TEXT_SIZE], types[DELEGATIONS_TEXT_SIZE];

        if (delegation_has_ended(list.items[i].delegation.status)) continue;
        (void)delegations_join(terms->scopes, terms->scopes_count, scopes);
        (void)delegations_join(terms->types, terms->types_count, types);
        DEPENDS(offboard, "delegation", name,
                OFFBOARD_TEXT(offboard,
                              "the delegation to %s lapses with the suspension, so that person "
                              "must grant another",
                              subject),
                OFFBOARD_TEXT(
                    offboard,
                    "tally delegation grant --principal=%s --scope=%s --events=%s --expires=%s",
                    name, shell_word(offboard->region, scopes),
                    shell_word(offboard->region, types), OUT_TIME_S(terms->expires_ms / 1000)),
                .index = grant->index);
    }
    return err;
}

static void list_request(struct offboard *offboard, const struct review_heading *request)
{
    const char *command = OFFBOARD_TEXT(offboard, "tally pending %s", request->arguments);

    if (text_same(request->act.by, offboard->subject))
        DEPENDS(offboard, "request", request->version,
                OFFBOARD_TEXT(offboard, "%s made the open request for %s in %s", offboard->name,
                              request->version, request->environment),
                command);
    if (review_vote_of(request, offboard->subject) != NULL)
        DEPENDS(offboard, "vote", request->version,
                OFFBOARD_TEXT(offboard, "the open request for %s in %s loses the vote of %s",
                              request->version, request->environment, offboard->name),
                command);
}

static enum tally_err list_requests(struct offboard *offboard, struct tally_diag *diag)
{
    const struct review_query query = {.all = true, .without_facts = true};
    struct review *review = NULL;
    const enum tally_err err =
        review_read(offboard->cli->cluster.client, &query, &review, diag);

    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < review->requests_count; i++)
        list_request(offboard, &review->requests[i].heading);
    for (size_t i = 0; i < review->stuck_count; i++)
        list_request(offboard, &review->stuck[i].heading);
    review_close(review);
    return TALLY_OK;
}

static enum tally_err list_recipes(struct offboard *offboard, struct tally_diag *diag)
{
    static const enum event_type types[] = {EVENT_RECIPE_APPROVED, EVENT_RECIPE_WITHDRAWN, 0};
    MAP_OF(bool) approved = {0};
    struct history history = {.count = 0};
    const enum tally_err err = history_read_types(offboard->cli->cluster, NULL, types,
                                                  offboard->cli->arena, &history, diag);

    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++) {
        const struct event *event = &history.events[i].event;

        if (event->type == EVENT_RECIPE_WITHDRAWN || text_same(event->actor, offboard->subject))
            *REGION_MAP_PUT(offboard->region, &approved, text_last_segment(event->subject)) =
                event->type == EVENT_RECIPE_APPROVED;
    }
    MAP_EACH (&approved, each)
        if (*each)
            DEPENDS(offboard, "recipe", map_key(each),
                    OFFBOARD_TEXT(offboard,
                                  "%s has approved recipe/%s, which may need another approval",
                                  offboard->name, map_key(each)),
                    OFFBOARD_TEXT(offboard, "tally recipe show --recipe=%s", map_key(each)));
    return err;
}

/* ---- quorums ---- */

static bool is_among(const struct staff_role *role, const struct policy *policy, uint64_t roles)
{
    return (role->grant.expires_ms == 0 || role->grant.expires_ms > clock_wall_ms()) &&
           (policy_role_bit(policy, role->grant.name) & roles) != 0;
}

/* Counts the other principals that can sign with one of `roles` in the whole scope. */
static uint32_t count_others(const struct offboard *offboard, const struct staff *staff,
                             const struct policy *policy, uint64_t roles, const char *scope)
{
    uint32_t count = 0;

    MAP_EACH (&staff->principals, other) {
        bool has_role = false, has_key = false;

        if (other->suspended || text_same(map_key(other), offboard->name)) continue;
        MAP_EACH (&other->keys, valid) has_key = has_key || *valid;
        MAP_EACH (&other->roles, role)
            if (!role->revoked && is_among(role, policy, roles) &&
                (role->grant.scope[0] == '\0' || text_is_below(scope, role->grant.scope)))
                has_role = true;
        if (has_role && has_key) count++;
    }
    return count;
}

/* Returns how many holders of *ret_roles a clause needs. */
static uint32_t need_of(const struct policy_clause *clause, uint64_t *ret_roles)
{
    if (clause->type == POLICY_CLAUSE_APPROVALS) {
        *ret_roles = clause->approvals.roles;
        return clause->approvals.count;
    }
    *ret_roles = clause->type == POLICY_CLAUSE_ACTOR_ROLE ? clause->actor_roles : 0;
    return 1;
}

/* Names the rules for which the leaver's role made the number of holders just enough. A revoked
 * role counts, because an earlier run may have revoked it. */
static void list_quorums_of(struct offboard *offboard, const struct staff *staff,
                            const struct policy *policy, const struct staff_role *role)
{
    const char *name = role->grant.name, *scope = role->grant.scope;
    char rules[OUTPUT_MESSAGE_SIZE / 2] = "";
    struct text text = text_begin(rules, sizeof rules);

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        for (uint32_t k = 0; rule->effect != POLICY_EFFECT_FORBID && k < rule->clauses_count;
             k++) {
            uint64_t roles = 0;
            const uint32_t needed = need_of(&rule->clauses[k], &roles);

            if (!is_among(role, policy, roles) ||
                count_others(offboard, staff, policy, roles, scope) + 1 != needed)
                continue;
            text_put(&text, "%s%s (%u of %u)", rules[0] == '\0' ? "" : ", ", rule->name,
                     needed - 1, needed);
            break;
        }
    }
    if (rules[0] != '\0')
        DEPENDS(
            offboard, "quorum", name,
            OFFBOARD_TEXT(offboard,
                          "too few others have the role %s for %s to satisfy these rules: %s",
                          name, scope[0] == '\0' ? "all subjects" : scope, rules),
            OFFBOARD_TEXT(offboard, "tally role grant --principal=NAME --role=%s%s%s", name,
                          scope[0] == '\0' ? "" : " --scope=", scope));
}

static enum tally_err list_quorums(struct offboard *offboard, const struct staff *staff,
                                   const struct staff_principal *person,
                                   struct tally_diag *diag)
{
    struct history_policy now = {.is_any = false};
    const enum tally_err err =
        history_policy_now(offboard->cli->cluster, offboard->cli->arena, &now, diag);

    if (err != TALLY_OK || !now.is_any) return err;
    MAP_EACH (&person->roles, role) list_quorums_of(offboard, staff, &now.policy, role);
    return TALLY_OK;
}

/* ---- keys ---- */

/* Setup lets only administrators sign links, and a repeated run ends none. */
static bool likely_ends_links(const struct offboard *offboard,
                              const struct staff_principal *person)
{
    if (json_array_size(offboard->findings[FINDING_DONE]) == 0 &&
        json_array_size(offboard->findings[FINDING_PLANNED]) == 0)
        return false;
    MAP_EACH (&person->roles, role)
        if (text_same(role->grant.name, "admin")) return true;
    return false;
}

static void list_key_uses(struct offboard *offboard, const struct staff *staff,
                          const struct staff_principal *person)
{
    static const char rotate[] =
        "tally root rotate --ledger=NAME --keys=NEW.pub --threshold=N --key=ROOT --with=NEW";

    MAP_EACH (&person->keys, key) {
        const bool *is_root = MAP_GET(&staff->root_keys, map_key(key));

        if (is_root != NULL && *is_root)
            OFFBOARD_ADD(offboard, FINDING_LEFT, "root key", map_key(key),
                         OFFBOARD_TEXT(offboard,
                                       "the key %s is also a root key; replace the root keys",
                                       map_key(key)),
                         rotate, .err = TALLY_E_NOT_FOUND);
    }
    OFFBOARD_ADD(
        offboard, FINDING_UNCHECKED, "root key", NULL,
        OFFBOARD_TEXT(
            offboard,
            "the ledger does not record who holds the root keys; replace them if %s had one",
            offboard->name),
        rotate, .is_standing = true);

    if (person->keys.map.count > 0)
        DEPENDS(offboard, "links", NULL,
                OFFBOARD_TEXT(offboard,
                              "if a server's links_by has a key of %s, the links that it "
                              "signed end too, and their holders need new ones",
                              offboard->name),
                "tally console link --for=NAME --until=90d URL",
                .is_standing = !likely_ends_links(offboard, person));
}

void offboard_dependants(struct offboard *offboard, const struct staff *staff)
{
    const struct staff_principal *person = MAP_GET(&staff->principals, offboard->name);
    struct tally_diag diag = {""};
    enum tally_err err = list_quorums(offboard, staff, person, &diag);

    if (err == TALLY_OK) err = list_models(offboard, &diag);
    MAP_EACH (&staff->principals, service)
        if (err == TALLY_OK && text_same(service->responsible, offboard->subject))
            err = list_service(offboard, map_key(service), &diag);
    if (err == TALLY_OK) err = list_requests(offboard, &diag);
    if (err == TALLY_OK) err = list_recipes(offboard, &diag);
    (void)offboard_has_read(offboard, "facts about what depends on the person", err, &diag);
    list_key_uses(offboard, staff, person);
}
