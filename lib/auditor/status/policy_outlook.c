/* The people are replayed from their events with the ledger's own function, without the events
 * that give authority and rest on a compromised key. */
#include "auditor/status/policy_outlook.h"

#include <jansson.h>

#include "auditor/compromise/remote.h"
#include "auditor/explain/policy_findings.h"
#include "auditor/explain/policy_idle.h"
#include "auditor/log/cluster.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/duration.h"
#include "base/text/text.h"
#include "client/read/search.h"
#include "client/read/units.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/authority/person.h"
#include "output/out.h"

/* ---- the people ---- */

struct replay {
    struct region *region;
    const struct authorities *authorities; /* NULL: no key is compromised */
    MAP_OF(struct principal) principals;   /* by subject */
};

static void take_founder(struct replay *replay, const struct event_principal *founder)
{
    const char *subject = region_printf(replay->region, "principal/%s", founder->id);
    struct principal *principal = REGION_MAP_PUT(replay->region, &replay->principals, subject);

    principal->kind = (uint8_t)founder->kind;
    for (uint32_t i = 0; i < founder->keys_count; i++) {
        const struct event enrolment = {.type = EVENT_KEY_ENROLLED,
                                        .key_enrolled.public_key =
                                            bytes_of(founder->public_keys[i], EVENT_KEY_BYTES)};

        person_change(&enrolment, 0, principal);
    }
    for (uint32_t i = 0; i < founder->roles_count; i++) {
        const struct event grant = {.type = EVENT_ROLE_GRANTED,
                                    .role = {.role = founder->roles[i], .scope = ""}};

        person_change(&grant, 0, principal);
    }
}

static bool has_effect(void *context, const struct history_event *item)
{
    const struct replay *replay = context;

    return replay->authorities == NULL || event_is_stop(&item->event) ||
           reliance_of(replay->authorities, item).link <= RELIANCE_POLICY;
}

static enum tally_err read_events(struct cluster cluster, struct arena *arena,
                                  struct history *history)
{
    static const enum event_type types[] = {
        EVENT_LEDGER_GENESIS,      EVENT_PRINCIPAL_REGISTERED, EVENT_PRINCIPAL_UPDATED,
        EVENT_PRINCIPAL_SUSPENDED, EVENT_PRINCIPAL_REINSTATED, EVENT_KEY_ENROLLED,
        EVENT_KEY_ROTATED,         EVENT_KEY_REVOKED,          EVENT_ROLE_GRANTED,
        EVENT_ROLE_REVOKED};
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < COUNT(types) && err == TALLY_OK; i++) {
        const struct history_search search = {.types = SEARCH_TYPES(types[i]),
                                              .oldest_first = true};

        err = search_add(cluster, &search, SEARCH_ALL, arena, history, NULL, NULL);
    }
    return err;
}

/* TALLY_E_NOT_FOUND: the reader may see only a part of the log. */
static enum tally_err read_people(struct cluster cluster, struct replay *replay,
                                  struct stoppers *ret_people)
{
    struct region *region = replay->region;
    struct tally_diag diag = {""};
    const struct survivors_source source = {
        .cluster = cluster, .region = region, .diag = &diag};
    struct history history = {.count = 0};
    enum tally_err err = read_events(cluster, region_arena(region), &history);

    *ret_people = (struct stoppers){.arena = region_arena(region)};
    if (err == TALLY_OK) err = authorities_read(source, NULL, &replay->authorities);
    if (err != TALLY_OK) return err;
    if (history_newest(&history, EVENT_LEDGER_GENESIS) == NULL) return TALLY_E_NOT_FOUND;
    for (uint32_t i = 0; i < history.count; i++) {
        const struct event *event = &history.events[i].event;

        if (event->type == EVENT_LEDGER_GENESIS)
            for (uint32_t k = 0; k < event->genesis.principals_count; k++)
                take_founder(replay, &event->genesis.principals[k]);
        else if (has_effect(replay, &history.events[i]))
            person_change(event, history.events[i].index,
                          REGION_MAP_PUT(region, &replay->principals, event->subject));
    }
    MAP_EACH (&replay->principals, principal)
        if (err == TALLY_OK && principal->kind != 0)
            err = stoppers_add(ret_people, map_key(principal), principal);
    return err;
}

/* One model beyond the limit shows that not all were judged. */
static enum tally_err add_model(void *context, const struct history_event *item, bool *ret_stop)
{
    struct stoppers *people = context;
    const char *model = arena_strdup(people->arena, item->event.subject);

    *ret_stop = people->models.count == STOPPERS_MODELS_MAX;
    if (model == NULL) return TALLY_E_NO_MEMORY;
    return ARENA_APPEND(people->arena, people->models.items, people->models.count, model);
}

/* Returns false if the gaps could not be judged. */
static bool find_gaps(struct cluster cluster, struct stoppers *people,
                      const struct policy *policy, uint64_t time_ms,
                      struct stop_gap gaps[STOP_KINDS])
{
    const struct history_search models = {
        .types = SEARCH_TYPES(EVENT_MODEL_CREATED), .oldest_first = true, .context = people};
    enum tally_err err = TALLY_OK;

    if (people->models.count == 0 && stoppers_need_models(people, policy))
        err = search_each(cluster, &models, add_model, NULL);
    if (err == TALLY_OK) err = stoppers_gaps(people, policy, time_ms, gaps);
    if (err != TALLY_OK) memset(gaps, 0, STOP_KINDS * sizeof *gaps);
    return err == TALLY_OK;
}

/* ---- the pending policy ---- */

static bool asks_for_delay(const struct policy *policy)
{
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        for (uint32_t k = 0; k < rule->clauses_count; k++)
            if (rule->clauses[k].type == POLICY_CLAUSE_FIELD &&
                text_same(rule->clauses[k].field.name, "delay_ms"))
                return true;
    }
    return false;
}

/* If the policy in force restricts the delay, it has accepted that of the pending policy. */
static const char *cancel_command(struct cluster cluster, const struct history_policy *now,
                                  uint64_t delay_ms, struct region *region)
{
    const bool delays = asks_for_delay(&now->policy);
    uint32_t level = 0;

    if (!now->is_any || cluster_level(cluster, &level, NULL) != TALLY_OK ||
        !level_has(level, FEATURE_PENDING_POLICY_REPLACED))
        return NULL;
    return region_printf(region, "tally policy publish --policy=%s --cancel%s%s",
                         now->policy.name, delays ? " --delay=" : "",
                         delays ? DURATION_TEXT(delay_ms) : "");
}

/* `people` is NULL if they are not known. If a replacement is forged, the policy that it
 * replaced is pending again. */
static const struct pending_policy *find_pending(struct cluster cluster,
                                                 const struct history_policy *now,
                                                 struct stoppers *people, struct replay *replay)
{
    const struct history_search published = {
        .types = SEARCH_TYPES(EVENT_POLICY_PUBLISHED), .accept = has_effect, .context = replay};
    struct region *region = replay->region;
    const struct history_event *newest = NULL;
    struct tally_hash digest;
    struct policy policy;

    if (search_first(cluster, &published, region_arena(region), &newest, NULL) != TALLY_OK ||
        newest == NULL)
        return NULL;
    const struct event *event = &newest->event;
    const uint64_t effective_ms = newest->time_ms + event->policy_published.delay_ms;

    policy_digest(event->policy_published.policy, &digest);
    /* After that time, a policy is not in force only if it is forged. */
    if (hash_equal(&digest, &now->digest) || effective_ms <= clock_wall_ms() ||
        event->policy_published.delay_ms == 0 ||
        policy_decode(event->policy_published.policy, region_arena(region), &policy, NULL) !=
            TALLY_OK)
        return NULL;
    struct pending_policy *pending = region_zalloc(region, 1, sizeof *pending);

    pending->name = policy.name;
    pending->version = event->policy_published.version;
    pending->effective_ms = effective_ms;
    pending->cancel = cancel_command(cluster, now, event->policy_published.delay_ms, region);
    if (people != NULL) (void)find_gaps(cluster, people, &policy, effective_ms, pending->gaps);
    return pending;
}

struct policy_outlook policy_outlook_read(struct cluster cluster, struct region *region)
{
    struct replay replay = {.region = region};
    struct policy_outlook outlook = {.pending = NULL};
    struct history_policy now;
    struct stoppers people;

    if (history_policy_now(cluster, region_arena(region), &now, NULL) != TALLY_OK)
        return outlook;
    const bool known = read_people(cluster, &replay, &people) == TALLY_OK;

    /* Without a policy, nothing can be approved. */
    outlook.is_known = !now.is_any || (known && find_gaps(cluster, &people, &now.policy,
                                                          clock_wall_ms(), outlook.gaps));
    outlook.pending = find_pending(cluster, &now, known ? &people : NULL, &replay);
    return outlook;
}

json_t *policy_outlook_base_stoppers(struct cluster cluster)
{
    struct replay replay = {.region = region_open()};
    struct history_policy now;
    struct stoppers people;
    struct names ids;
    json_t *list = NULL;

    if (history_policy_now(cluster, region_arena(replay.region), &now, NULL) == TALLY_OK &&
        read_people(cluster, &replay, &people) == TALLY_OK &&
        stoppers_of_bases(&people, now.is_any ? &now.policy : NULL, clock_wall_ms(), &ids) ==
            TALLY_OK) {
        list = json_array();
        for (uint32_t i = 0; i < ids.count; i++) out_push(list, json_string(ids.items[i]));
    }
    region_close(replay.region);
    return list;
}

/* ---- output ---- */

void policy_outlook_print(struct output *output, const struct policy_outlook *outlook)
{
    const struct pending_policy *pending = outlook->pending;

    for (uint32_t i = 0; i < STOP_KINDS; i++)
        if (outlook->gaps[i].cases > 0)
            output_note(output, "warning: %s", outlook->gaps[i].text);
    if (pending == NULL) return;
    output_note(output, "policy/%s (version %llu) is pending, and takes effect at %s",
                pending->name, (unsigned long long)pending->version,
                OUT_TIME_MS(pending->effective_ms));
    if (pending->cancel != NULL)
        output_note(output,
                    "to cancel it, run '%s', and add --key and --with for all the signers "
                    "that a new policy needs",
                    pending->cancel);
    for (uint32_t i = 0; i < STOP_KINDS; i++)
        if (pending->gaps[i].cases > outlook->gaps[i].cases)
            output_note(output, "warning: under the pending policy, %s", pending->gaps[i].text);
}

static void put_gaps(const struct stop_gap gaps[STOP_KINDS], json_t *object)
{
    for (uint32_t i = 0; i < STOP_KINDS; i++)
        if (gaps[i].cases > 0)
            out_append(
                object, "impossible_stops",
                json_pack("{s:s, s:s}", "command", gaps[i].command, "text", gaps[i].text));
}

void policy_outlook_json(const struct policy_outlook *outlook, json_t *object)
{
    const struct pending_policy *pending = outlook->pending;

    put_gaps(outlook->gaps, object);
    if (pending == NULL) return;
    json_t *json = json_pack("{s:s, s:o, s:o, s:s*}", "policy", pending->name, "version",
                             out_json_number(pending->version), "effective",
                             out_json_time(pending->effective_ms), "cancel", pending->cancel);

    put_gaps(pending->gaps, json);
    out_put(object, "pending_policy", json);
}

/* ---- a policy that is about to be published ---- */

static bool lacks_people(const struct policy_finding *finding)
{
    return finding->type == POLICY_FINDING_GATE_ROLE ||
           finding->type == POLICY_FINDING_GATE_APPROVALS ||
           finding->type == POLICY_FINDING_GATE_EVIDENCE;
}

/* Is the finding one of several that say that its rule lacks people? */
static bool is_one_of_several(const struct policy_findings *findings,
                              const struct policy_finding *finding)
{
    for (const struct policy_finding *at = findings->items;
         at < findings->items + findings->count; at++)
        if (at != finding && at->rule == finding->rule && lacks_people(at))
            return lacks_people(finding) && finding->rule != POLICY_NO_RULE;
    return false;
}

/* Roles with a scope count everywhere, so no requirement is wrongly called impossible. */
static void check_policy(struct cluster cluster, bool ask, const struct policy *policy,
                         struct region *region, json_t *warnings)
{
    struct policy_findings *findings = region_alloc(region, sizeof *findings);
    struct policy_person persons[POLICY_PERSONS_MAX];
    char text[POLICY_FINDING_TEXT_SIZE];
    struct stoppers people;
    struct replay replay = {.region = region};
    uint32_t count = 0;

    if (!ask || read_people(cluster, &replay, &people) != TALLY_OK ||
        !stoppers_select(&people, policy, UINT64_MAX, NULL, clock_wall_ms(), persons, &count))
        count = 0;
    policy_survey(policy, persons, count, findings);
    for (uint32_t i = 0; i < findings->count; i++) {
        const struct policy_finding *finding = &findings->items[i];

        /* The ledger itself denies a lock-out. */
        if (policy_finding_is_note(finding->type) || finding->type == POLICY_FINDING_LOCK_OUT)
            continue;
        json_auto_t *warning =
            is_one_of_several(findings, finding)
                ? json_sprintf("nobody can satisfy rule '%s', because too few people have the "
                               "roles that it requires",
                               policy->rules[finding->rule].name)
                : json_string(policy_finding_text(policy, persons, finding, text));

        if (!out_has(warnings, warning)) out_push(warnings, json_incref(warning));
    }
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        json_t *idle = policy_idle_warnings(&policy->rules[i]);

        (void)json_array_extend(warnings, idle);
        json_decref(idle);
    }
}

json_t *policy_outlook_warnings(struct cluster cluster, const struct event *event, bool ask)
{
    struct region *region = region_open();
    json_t *warnings = units_warnings(cluster, event, NULL);
    struct policy policy;

    if (warnings == NULL) warnings = json_array();
    if (policy_decode(event->policy_published.policy, region_arena(region), &policy, NULL) ==
        TALLY_OK)
        check_policy(cluster, ask, &policy, region, warnings);
    region_close(region);
    if (json_array_size(warnings) > 0) return warnings;
    json_decref(warnings);
    return NULL;
}
