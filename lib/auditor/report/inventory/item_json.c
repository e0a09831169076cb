/* Makes the released JSON of an item, whose schemas are in server/api/routes_inventory.c.
 *
 * An absent text is "", and an absent time or object is null. A part that cannot be made fails
 * the whole item, so that a list never looks shorter than it is. */
#include <jansson.h>

#include "auditor/report/inventory/item.h"
#include "auditor/status/answer.h"
#include "client/read/cause_json.h"
#include "governance/eligibility/input_classes.h"
#include "ledger/views/version_inputs.h"
#include "output/out.h"

/* Adds a member. If there is no value, it releases the object and leaves NULL in its place. */
static void put(json_t **object, const char *key, json_t *value)
{
    if (json_object_set_new(*object, key, value) == 0) return;
    json_decref(*object);
    *object = NULL;
}

static void put_text(json_t **object, const char *key, const char *text)
{
    put(object, key, json_string(text == NULL ? "" : text));
}

/* ---- a version ---- */

static json_t *input_json(const struct model_input *input)
{
    static const char *const kinds[] = {
        [MODEL_INPUT_VERSION] = "version",
        [MODEL_INPUT_BASE] = "base",
        [MODEL_INPUT_DATASET] = "dataset",
    };
    json_t *json = json_object();

    put_text(&json, "subject", input->subject);
    put_text(&json, "kind", kinds[input->kind]);
    put_text(&json, "link", version_link_word(input->link));
    put(&json, "licences", out_json_texts(input->licences.items, input->licences.count));
    return json;
}

static json_t *evaluation_json(const struct model_evaluation *evaluation)
{
    json_t *json = json_object();

    put_text(&json, "category", policy_word_text(POLICY_WORD_EVIDENCE, evaluation->category));
    put_text(&json, "suite", evaluation->suite);
    put_text(&json, "result", evaluation->outcome);
    put_text(&json, "missed_threshold", evaluation->missed_threshold);
    put(&json, "time", out_json_time(evaluation->time_ms));
    put(&json, "index", out_json_number(evaluation->index));
    return json;
}

static json_t *breach_json(const struct model_breach *breach)
{
    json_t *json = json_object();

    put_text(&json, "kind", policy_word_text(POLICY_WORD_MONITORING, breach->kind));
    put_text(&json, "endpoint", breach->endpoint);
    put_text(&json, "missed_threshold", breach->missed_threshold);
    put(&json, "index", out_json_number(breach->index));
    return json;
}

static void put_facts(json_t **json, const struct model_facts *facts)
{
    json_t *inputs = json_array();
    json_t *evaluations = json_array();

    for (uint32_t i = 0; i < facts->inputs_count; i++)
        inputs = out_extended(inputs, input_json(&facts->inputs[i]));
    for (uint32_t i = 0; i < facts->evaluations_count; i++)
        evaluations = out_extended(evaluations, evaluation_json(&facts->evaluations[i]));

    put(json, "approval_expires", out_json_time_or_null(facts->approval_expires_ms));
    put_text(json, "tier", facts->known ? policy_word_text(POLICY_WORD_TIER, facts->tier) : "");
    put_text(json, "data_class", class_word(facts->data_class));
    put_text(json, "hosted", facts->hosted);
    put(json, "inputs", inputs);
    put(json, "evaluations", evaluations);
}

/* ---- a use ---- */

static json_t *report_json(const struct model_monitoring *monitoring)
{
    if (!monitoring->has_report) return json_null();
    json_t *json = json_object();

    put_text(&json, "kind", policy_word_text(POLICY_WORD_MONITORING, monitoring->kind));
    put_text(&json, "outcome", model_outcome_word(monitoring->outcome));
    put(&json, "period_end", out_json_time(monitoring->period_end_ms));
    put(&json, "time", out_json_time(monitoring->time_ms));
    put(&json, "index", out_json_number(monitoring->index));
    return json;
}

/* A use without an answer has the same members, with empty values. */
static void put_answer(json_t **json, const struct model_use *use)
{
    static const struct tally_answer empty;
    const bool asked = use->answer != NULL;
    const struct tally_answer *answer = asked ? use->answer : &empty;
    const struct tally_check_result *check = &answer->check;

    put(json, "may_run", asked ? json_boolean(model_use_may_run(use)) : json_null());
    put_text(json, "reason", answer->reason);
    put(json, "cause", cause_json(&answer->cause));
    put_text(json, "why", model_use_why(use));
    put(json, "valid_until", out_json_time_or_null(answer->valid_until_ms));
    put(json, "warnings", answer_warnings_json(answer));
    put_text(json, "checked_version", check->version);
    put(json, "approvers", out_json_texts(check->approvers, check->approvers_count));
    put_text(json, "recipe", answer->recipe);
    put(json, "approved", out_json_time_or_null(use->approved_ms));
}

static json_t *use_json(const struct model_use *use)
{
    json_t *json = json_object();
    json_t *breaches = json_array();

    for (uint32_t i = 0; i < use->facts.breaches_count; i++)
        breaches = out_extended(breaches, breach_json(&use->facts.breaches[i]));

    put_text(&json, "how", model_use_word(use));
    put(&json, "serving", json_boolean(use->kind == MODEL_USE_SERVING));
    put_text(&json, "environment", use->environment);
    put_text(&json, "endpoint", use->endpoint);
    put_text(&json, "alias", use->alias);
    put_text(&json, "version", use->version);
    put(&json, "manifest_root", out_json_hash(use->manifest_root.bytes));
    put(&json, "since", out_json_time_or_null(use->since_ms));
    put(&json, "observed", out_json_time_or_null(use->observed_ms));
    put(&json, "differs", json_boolean(use->differs));
    put_answer(&json, use);
    put_facts(&json, &use->facts);
    put(&json, "monitoring", report_json(&use->monitoring));
    put(&json, "breaches", breaches);
    put(&json, "incidents", out_json_texts(use->incidents.items, use->incidents.count));
    put(&json, "monitoring_due", out_json_time_or_null(use->monitoring.due_ms));
    put(&json, "monitoring_overdue", json_boolean(use->monitoring.overdue));
    put(&json, "observed_stopped_since", out_json_time_or_null(use->stopped_ms));
    put(&json, "observation_overdue_since", out_json_time_or_null(use->overdue_since_ms));
    put(&json, "last_confirmed", out_json_time_or_null(use->observed_ms));
    return json;
}

json_t *model_item_uses_json(const struct model_item *item)
{
    json_t *uses = json_array();

    for (uint32_t i = 0; i < item->uses_count; i++)
        uses = out_extended(uses, use_json(&item->uses[i]));
    return uses;
}

/* ---- a model ---- */

static json_t *purpose_json(const struct model_purpose *purpose)
{
    json_t *json = json_object();

    put_text(&json, "state", model_purpose_word(purpose->state));
    put_text(&json, "text", purpose->text);
    put(&json, "truncated", json_boolean(purpose->truncated));
    put(&json, "hash", purpose->has_hash ? out_json_hash(purpose->hash.bytes) : json_null());
    return json;
}

static json_t *incident_json(const struct model_incident *incident)
{
    json_t *json = json_object();

    put_text(&json, "incident", incident->subject);
    put_text(&json, "about", incident->about);
    put_text(&json, "severity", model_severity_word(incident->severity));
    put(&json, "opened", out_json_time(incident->opened_ms));
    put(&json, "index", out_json_number(incident->index));
    return json;
}

static json_t *person_json(const struct model_person *person)
{
    json_t *json = json_object();

    put_text(&json, "principal", person->principal);
    put_text(&json, "state", people_name_state_word(person->state));
    put_text(&json, "name", person->name);
    return json;
}

static json_t *actions_json(const struct model_actions *actions)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < actions->count; i++) {
        const struct model_action *action = &actions->items[i];
        json_t *json = json_object();

        put_text(&json, "cause", action->cause);
        put_text(&json, "subject", action->subject);
        put_text(&json, "command", action->command);
        put_text(&json, "purpose", action->purpose);
        put_text(&json, "command_name", action->verb);
        put_text(&json, "environment", action->environment == NULL ? "" : action->environment);
        list = out_extended(list, json);
    }
    return list;
}

json_t *model_item_json(const struct model_item *item)
{
    static const char *const statuses[] = {
        [MODEL_REFUSED] = "refused",       [MODEL_SERVING] = "serving",
        [MODEL_APPROVED] = "approved",     [MODEL_INELIGIBLE] = "ineligible",
        [MODEL_REGISTERED] = "registered", [MODEL_EMPTY] = "empty",
    };
    const bool is_model = item->model != NULL;
    json_t *json = json_object();
    json_t *incidents = json_array();
    json_t *people = json_array();

    for (uint32_t i = 0; i < item->incidents_count; i++)
        incidents = out_extended(incidents, incident_json(&item->incidents[i]));
    for (uint32_t i = 0; i < item->people_count; i++)
        people = out_extended(people, person_json(&item->people[i]));

    put_text(&json, "model", item->model);
    put_text(&json, "name", item->name);
    put_text(&json, "status", statuses[item->status]);
    put(&json, "attention", json_boolean(item->actions.count > 0));
    put(&json, "actions", actions_json(&item->actions));
    put_text(&json, "owner", item->owner);
    put_text(&json, "tier", is_model ? policy_word_text(POLICY_WORD_TIER, item->tier) : "");
    put(&json, "created", is_model ? out_json_time(item->created_ms) : json_null());
    put(&json, "archived", json_boolean(item->archived));
    put(&json, "purpose", is_model ? purpose_json(&item->purpose) : json_null());
    put(&json, "versions_count", out_json_number(item->versions_count));
    put(&json, "serving_count", out_json_number(item->serving_count));
    put(&json, "refused_count", out_json_number(item->refused_count));
    put(&json, "older_approvals", out_json_number(item->older_approvals));
    put(&json, "uses_omitted", out_json_number(item->uses_omitted));
    put(&json, "uses", model_item_uses_json(item));
    put(&json, "incidents", incidents);
    if (item->owner_state != MODEL_OWNER_ACTIVE)
        put_text(&json, "owner_missing", model_owner_word(item->owner_state));
    put(&json, "people", people);
    return json;
}
