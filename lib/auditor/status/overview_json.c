/* Makes the released JSON of 'tally status', GET /v1/status and GET /v1/live. */
#include <jansson.h>

#include "auditor/status/gate_json.h"
#include "auditor/status/overview.h"
#include "auditor/status/serving_list.h"
#include "client/read/confirmation_output.h"
#include "client/read/delegations.h"
#include "output/out.h"

/* ---- what serves ---- */

/* Scripts assume that everything may run if the list `live` has no negative answer, so it also
 * has every other serving artifact that may not run. */
static bool is_listed_as_live(const struct overview_entry *entry)
{
    return entry->item.how == TALLY_SERVING_LIVE || !overview_may_run(entry);
}

static json_t *lists_json(const struct overview_serving *serving)
{
    json_t *live = json_array();
    json_t *all = json_array();

    for (uint32_t i = 0; i < serving->count; i++) {
        const struct overview_entry *entry = &serving->entries[i];
        const bool is_observed = entry->item.how == TALLY_SERVING_OBSERVED;
        json_t *json = serving_json(&entry->item);

        out_put(json, "differs", json_boolean(entry->differs));
        (void)confirmation_put_json(json, entry->confirmation);
        out_put(json, "last_confirmed_index",
                is_observed ? out_json_number(entry->item.index) : json_null());
        if (is_observed && !serving->has_claims)
            (void)json_object_del(json, "observation_overdue_since");
        if (is_listed_as_live(entry)) live = out_extended(live, json_incref(json));
        all = out_extended(all, json);
    }
    return json_pack("{s:o, s:o}", "live", live, "serving", all);
}

/* ---- notices ---- */

static json_t *rule_json(const struct rule_difference *rule)
{
    json_t *json = json_object();

    out_put(json, "id", out_json_number(rule->id));
    out_put(json, "rule", json_string(rule->name));
    out_put(json, "change", json_string(rule_change_word(rule->change)));
    out_put(json, "asks", out_json_texts(rule->clauses, rule->clauses_count));
    return json;
}

static json_t *newer_policy_json(const struct newer_policy *newer)
{
    json_t *rules = json_array();

    for (uint32_t i = 0; i < newer->rules_count; i++)
        out_push(rules, rule_json(&newer->rules[i]));
    return json_pack("{s:s, s:o, s:o}", "policy", newer->name, "version",
                     out_json_number(newer->version), "rules", rules);
}

static json_t *duty_json(const struct overview_duty *duty)
{
    return json_pack("{s:s, s:s, s:b, s:o}", "event", overview_duty_event(duty), "subject",
                     duty->subject, "late", duty->late, "due", out_json_time(duty->due_ms));
}

/* Only `due` is always present. */
static void put_notices(json_t *json, const struct overview_notices *notices)
{
    json_t *duties = json_array();

    for (uint32_t i = 0; i < notices->duties_count; i++)
        out_push(duties, duty_json(&notices->duties[i]));

    if (notices->newer_policy != NULL)
        out_put(json, "newer_policy", newer_policy_json(notices->newer_policy));
    policy_outlook_json(&notices->outlook, json);
    replaced_approvals_json(&notices->replaced, json);
    if (notices->has_open_requests)
        out_put(json, "open_requests", out_json_number(notices->open_requests));
    out_put(json, "due", duties);
    out_put(json, "unacknowledged_recovery", recovery_notice_json(&notices->recovery));
    for (uint32_t i = 0; i < notices->delegations.count; i++)
        out_append(json, "delegations_at_risk",
                   delegations_json(&notices->delegations.items[i]));
}

json_t *overview_json(const struct overview_serving *serving,
                      const struct overview_notices *notices)
{
    json_t *json = lists_json(serving);

    if (json != NULL && serving->has_gates) {
        out_put(json, "gates", gate_json(serving->gates, false));
        out_put(json, "gates_caveat", json_string(GATE_COVERAGE_CAVEAT));
    }
    if (json != NULL && notices != NULL) put_notices(json, notices);
    return json;
}
