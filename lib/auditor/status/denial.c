#include "auditor/status/denial.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "auditor/log/cluster.h"
#include "auditor/status/denial_account.h"
#include "auditor/status/staff.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/text.h"
#include "client/read/delegations.h"
#include "crypto/hash.h"
#include "formats/event/fact_kinds.h"
#include "formats/event/roles.h"
#include "governance/policy/policy_gate.h"
#include "governance/policy/policy_text.h"
#include "governance/policy/policy_words.h"
#include "governance/rule_table/rules.h"
#include "governance/rules/subjects.h"
#include "output/out.h"

/* The failed rules are in ascending order, and those of a policy have the highest ids. */
static bool policy_denies(const struct tally_outcome *outcome)
{
    const size_t count = outcome->failed_rules_count;

    return count > 0 && outcome->failed_rules[count - 1] > RULES_OF_POLICY;
}

/* Fetches the policy if one of its rules failed. `is_any` is false if the policy is not needed
 * or cannot be fetched. */
static struct history_policy policy_of(struct tally_client *client, struct arena *arena,
                                       const struct tally_outcome *outcome)
{
    struct history_policy policy = {0};

    if (!policy_denies(outcome) || history_policy(cluster_of(client), outcome->policy_version,
                                                  arena, &policy, NULL) != TALLY_OK)
        policy.is_any = false;
    return policy;
}

/* Returns NULL for a built-in rule, or without the policy. */
static const struct policy_rule *rule_of(const struct history_policy *policy, uint16_t id)
{
    return policy->is_any ? policy_rule_of(&policy->policy, id) : NULL;
}

/* Formats a policy rule's requirements: "2 approvals ...; and ...". Returns `to`. */
static const char *rule_text(const struct policy *policy, const struct policy_rule *rule,
                             char to[POLICY_TEXT_SIZE])
{
    const bool forbids = rule->effect == POLICY_EFFECT_FORBID;
    struct text text = text_begin(to, POLICY_TEXT_SIZE);
    char clause[POLICY_TEXT_SIZE];

    text_put(&text, "the policy %s", forbids ? "forbids it" : "requires ");
    if (forbids && rule->clauses_count > 0) text_put(&text, " when there is ");
    for (uint32_t i = 0; i < rule->clauses_count; i++)
        text_put(&text, "%s%s", i > 0 ? "; and " : "",
                 policy_text_clause(policy, &rule->clauses[i], clause));
    return to;
}

const char *denial_rule_text(const struct event *event, uint16_t id, char to[POLICY_TEXT_SIZE])
{
    static const char *const nouns[] = {
        "the subject ",     "the principal that the event is about ",
        "the owner ",       "the model ",
        "the base model ",  "the version ",
        "the environment ", "the named organisation, site or environment ",
    };
    const char *text = rule_info(id)->text;
    char subject[LIMIT_SUBJECT_SIZE + 1];

    if (event == NULL || !subject_of_rule(event, id, subject)) return text;
    for (size_t i = 0; i < COUNT(nouns); i++) {
        if (!text_begins(text, nouns[i])) continue;
        (void)snprintf(to, POLICY_TEXT_SIZE, "%s %s", subject, text + strlen(nouns[i]));
        return to;
    }
    return text;
}

/* Returns the remedy for a failed rule, or NULL if none is known. The policy rule is NULL for a
 * built-in rule. */
static const char *remedy_of(const struct policy_rule *rule, uint16_t id)
{
    if (rule == NULL) return rule_info(id)->remedy;
    if (policy_asks_approvals(rule))
        return "other people must approve: with 'tally approve' if there is a request, and "
               "otherwise by co-signing the event (--with=NAME)";
    for (uint32_t i = 0; rule->effect == POLICY_EFFECT_REQUIRE && i < rule->clauses_count; i++)
        if (policy_asks_authors(&rule->clauses[i])) return POLICY_AUTHORS_REMEDY;
    return NULL;
}

bool denial_fails_latecomer(const struct policy_rule *rule, uint16_t id)
{
    if (rule != NULL) return policy_asks_approvals(rule);
    return id == RULE_REQUEST_OVER || id == RULE_STAGE_OTHER || id == RULE_HEAD_MISMATCH;
}

const char *denial_overtaken(struct tally_client *client, struct arena *arena,
                             const struct event *event, const struct tally_outcome *outcome)
{
    if (outcome->allowed || event == NULL || event->type != EVENT_STAGE_TRANSITIONED)
        return NULL;
    const struct tally_check_query query = {.version = event->subject,
                                            .environment = event->environment};
    const struct tally_check_result *check = NULL;
    bool is_open = !hash_is_zero(&event->transition.request);
    const char *text = NULL;

    for (size_t i = 0; i < outcome->failed_rules_count; i++)
        if (outcome->failed_rules[i] == RULE_REQUEST_OVER) is_open = false;
    if (is_open || cluster_calls->check(client, &query, &check, NULL) != TALLY_OK) return NULL;
    if (check->answer == TALLY_OK)
        text =
            arena_printf(arena,
                         "%s is already approved for %s (record %llu), so nothing more is "
                         "needed unless you want to renew that approval",
                         event->subject, event->environment, (unsigned long long)check->index);
    cluster_calls->free_result(check);
    return text;
}

/* Formats a decision with the policy's names for its rules, and the event's subjects. `event`
 * may be NULL. */
static const char *put_decision(const struct history_policy *policy, const struct event *event,
                                const struct tally_outcome *outcome, char *to, size_t size)
{
    struct text text = text_begin(to, size);
    char builtin[POLICY_TEXT_SIZE];

    text_put(&text, outcome->allowed ? "allowed" : "denied");
    for (size_t i = 0; i < outcome->failed_rules_count; i++) {
        const uint16_t id = outcome->failed_rules[i];
        const struct policy_rule *rule = rule_of(policy, id);

        text_put(&text, "%s%s", i == 0 ? " (" : "; ",
                 rule == NULL ? rule_name(id) : rule->name);
        if (rule == NULL) text_put(&text, ": %s", denial_rule_text(event, id, builtin));
    }
    if (outcome->failed_rules_count > 0) text_put(&text, ")");
    return to;
}

const char *denial_decision(struct tally_client *client, struct arena *arena,
                            const struct event *event, const struct tally_outcome *outcome,
                            char *to, size_t size)
{
    const struct history_policy policy = policy_of(client, arena, outcome);

    return put_decision(&policy, event, outcome, to, size);
}

const char *denial_recorded(struct denial_names *names, const struct record *record, char *to,
                            size_t size)
{
    const struct record_decision *decision = &record->event.decision;
    const struct tally_outcome outcome = {.time_ms = record->time_ms,
                                          .allowed = decision->allowed,
                                          .failed_rules = decision->failed_rules,
                                          .failed_rules_count = decision->failed_rules_count,
                                          .policy_version = decision->policy_version};

    if (policy_denies(&outcome) && names->asked != decision->policy_version) {
        names->asked = decision->policy_version;
        arena_reset(names->arena);
        names->policy = policy_of(names->client, names->arena, &outcome);
    }
    return put_decision(&names->policy, NULL, &outcome, to, size);
}

/* Returns why votes for this promotion have stopped counting. NULL if none has, or if the node
 * does not tell. */
static json_t *lost_votes(struct cluster cluster, const struct event *event)
{
    const struct tally_approvals_query query = {.version = event->subject,
                                                .environment = event->environment};
    const struct tally_approvals_result *result = NULL;
    json_t *list = NULL;

    if (cluster.calls->approvals(cluster.client, &query, &result, NULL) != TALLY_OK)
        return NULL;
    for (size_t i = 0; i < result->approvals_count; i++) {
        for (size_t k = 0; k < result->approvals[i].votes_count; k++) {
            const char *lost = result->approvals[i].votes[k].lost;

            if (lost[0] == '\0') continue;
            if (list == NULL) list = json_array();
            out_pushf(list, "a vote has lapsed: %s", lost);
        }
    }
    cluster.calls->free_result(result);
    return list;
}

/* Returns NULL if the node does not tell, or if all are registered by now. */
static json_t *unknown_authors(struct cluster cluster, const struct event *event)
{
    struct region *region = region_open();
    struct staff staff;
    json_t *list = NULL;
    const enum tally_err err = staff_read(cluster, region, &staff, NULL);

    for (uint32_t i = 0; err == TALLY_OK && i < event->authors.count; i++) {
        const char *author = event->authors.items[i];

        if (MAP_GET(&staff.principals, text_last_segment(author)) != NULL) continue;
        if (list == NULL) list = json_array();
        out_pushf(list, "%s is not registered", author);
    }
    region_close(region);
    return list;
}

/* Returns a role with which this person may revoke versions of every model, or NULL. */
static const char *revoking_role(const struct staff_principal *person,
                                 const struct history_policy *now)
{
    const uint64_t asked =
        now->is_any ? policy_gate_roles(&now->policy, policy_event_of(EVENT_VERSION_REVOKED))
                    : 0;

    if (person->suspended || person->kind != POLICY_ACTOR_HUMAN) return NULL;
    MAP_EACH (&person->roles, role) {
        const struct identity_role *grant = &role->grant;

        if (role->revoked || text_or_null(grant->scope) != NULL ||
            (grant->expires_ms != 0 && grant->expires_ms <= clock_wall_ms()))
            continue;
        if (now->is_any
                ? asked == 0 || (policy_role_bit(&now->policy, grant->name) & asked) != 0
                : role_may(role_named(grant->name, strlen(grant->name)), EVENT_VERSION_REVOKED))
            return grant->name;
    }
    return NULL;
}

/* Returns NULL if the node does not tell, or if nobody qualifies. */
static json_t *possible_revokers(struct cluster cluster)
{
    enum { NAMED_MAX = 8 };
    struct region *region = region_open();
    struct history_policy now;
    struct staff staff;
    const char *names = "";
    size_t count = 0;

    if (history_policy_now(cluster, region_arena(region), &now, NULL) == TALLY_OK &&
        staff_read(cluster, region, &staff, NULL) == TALLY_OK)
        MAP_EACH (&staff.principals, person) {
            const char *role = revoking_role(person, &now);

            if (role != NULL && count++ < NAMED_MAX)
                names = region_printf(region, "%s%s%s (%s)", names, count == 1 ? "" : ", ",
                                      map_key(person), role);
        }
    json_t *list = count == 0
                       ? NULL
                       : json_pack("[o]", json_sprintf("the people who qualify are %s%s", names,
                                                       count > NAMED_MAX ? " and others" : ""));

    region_close(region);
    return list;
}

struct json_t *denial_rule_details(struct cluster cluster, const struct event *event,
                                   uint16_t id)
{
    if (id == RULE_AUTHOR_UNKNOWN) return unknown_authors(cluster, event);
    if (id == RULE_CORRECTION_BY_TWO || id == RULE_SET_ASIDE_BY_TWO)
        return possible_revokers(cluster);
    if (id != RULE_RESPONSIBILITY) return NULL;
    return delegations_why_not(cluster, event);
}

/* Returns the sentences that explain a failure of a built-in rule, or of a rule that requires
 * votes for a promotion. NULL if there are none. */
static json_t *details_of(struct tally_client *client, const struct event *event,
                          const struct policy_rule *rule, uint16_t id)
{
    if (rule != NULL && policy_asks_approvals(rule) && event->type == EVENT_STAGE_TRANSITIONED)
        return lost_votes(cluster_of(client), event);
    return denial_rule_details(cluster_of(client), event, id);
}

/* ---- the parts of a dry run's `why` ---- */

struct denial_why denial_why_of(const struct tally_ask_result *dry_run)
{
    return (struct denial_why){.parts = dry_run->why_parts, .count = dry_run->why_parts_count};
}

struct denial_why denial_why_copy(const struct tally_ask_result *dry_run, struct arena *arena)
{
    const struct denial_why none = {.count = 0};
    struct tally_why_part *parts = arena_zalloc(arena, dry_run->why_parts_count, sizeof *parts);

    if (parts == NULL) return none;
    for (size_t i = 0; i < dry_run->why_parts_count; i++) {
        struct tally_why_part *part = &parts[i];

        *part = dry_run->why_parts[i];
        part->kind = arena_strdup(arena, part->kind);
        part->text = arena_strdup(arena, part->text);
        part->detail = arena_strdup(arena, part->detail);
        part->rule_name = arena_strdup(arena, part->rule_name);
        if (part->kind == NULL || part->text == NULL || part->detail == NULL ||
            part->rule_name == NULL)
            return none;
    }
    return (struct denial_why){.parts = parts, .count = dry_run->why_parts_count};
}

bool denial_why_is_unmet(struct denial_why why, const struct policy_rule *rule, uint32_t clause)
{
    for (size_t i = 0; i < why.count; i++) {
        const struct tally_why_part *part = &why.parts[i];

        if (text_same(part->kind, WHY_PERMIT) && text_same(part->rule_name, rule->name) &&
            part->rule == rule->id && part->clause == clause)
            return true;
    }
    return false;
}

/* ---- JSON ---- */

static json_t *roles_json(const struct policy *policy, uint64_t roles)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < policy->roles_count; i++)
        if ((roles >> i & 1) != 0) out_push(list, json_string(policy->roles[i]));
    return list;
}

static void put_clauses(json_t *object, const struct policy *policy,
                        const struct policy_rule *rule, struct denial_why why)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < rule->clauses_count; i++) {
        const struct policy_clause *clause = &rule->clauses[i];
        json_t *item = json_pack("{s:s}", "kind", policy_clause_kind(clause->type));

        if (clause->type == POLICY_CLAUSE_ACTOR_ROLE)
            out_put(item, "roles", roles_json(policy, clause->actor_roles));
        if (denial_why_is_unmet(why, rule, i)) out_put(item, "unmet", json_true());
        out_push(list, item);
    }
    out_put(object, "effect", json_string(policy_word_text(POLICY_WORD_EFFECT, rule->effect)));
    out_put(object, "clauses", list);
}

/* `dry_run` is NULL for a recorded outcome. */
static json_t *rules_json(struct tally_client *client, struct arena *arena,
                          const struct event *event, const struct tally_outcome *outcome,
                          const struct tally_ask_result *dry_run)
{
    const struct history_policy policy = policy_of(client, arena, outcome);
    const char *overtaken = denial_overtaken(client, arena, event, outcome);
    json_t *list = json_array();
    char text[POLICY_TEXT_SIZE];

    for (size_t i = 0; i < outcome->failed_rules_count; i++) {
        const uint16_t id = outcome->failed_rules[i];
        const struct policy_rule *rule = rule_of(&policy, id);
        const char *remedy = overtaken != NULL && denial_fails_latecomer(rule, id)
                                 ? overtaken
                                 : remedy_of(rule, id);
        json_t *object =
            json_pack("{s:i, s:s, s:s, s:s*, s:o*}", "id", id, "name",
                      rule == NULL ? rule_name(id) : rule->name, "text",
                      rule == NULL ? denial_rule_text(event, id, text)
                                   : rule_text(&policy.policy, rule, text),
                      "remedy", remedy, "details", details_of(client, event, rule, id));

        if (rule != NULL && dry_run != NULL)
            put_clauses(object, &policy.policy, rule, denial_why_of(dry_run));
        out_push(list, object);
    }
    return list;
}

struct json_t *denial_json(struct tally_client *client, struct arena *arena,
                           const struct event *event, const struct tally_outcome *outcome)
{
    return rules_json(client, arena, event, outcome, NULL);
}

struct json_t *denial_json_of_dry_run(struct tally_client *client, struct arena *arena,
                                      const struct event *event,
                                      const struct tally_ask_result *dry_run)
{
    return rules_json(client, arena, event, &dry_run->outcome, dry_run);
}
