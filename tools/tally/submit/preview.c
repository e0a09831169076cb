#include "submit/preview.h"

#include <jansson.h>

#include "auditor/log/cluster.h"
#include "auditor/review/concerns.h"
#include "auditor/status/denial.h"
#include "auditor/status/effects.h"
#include "auditor/status/facts_json.h"
#include "auditor/status/policy_outlook.h"
#include "base/text/text.h"
#include "client/documents/documents_client.h"
#include "client/read/units.h"
#include "client/workflow/defaults/open_stops.h"
#include "client/workflow/restored_roles.h"
#include "client/workflow/warnings.h"
#include "formats/event/fact_kinds.h"
#include "output/out.h"

enum { TEXT_SIZE = 2048 };

json_t *preview_effects(const struct tally_ask_result *result)
{
    return effects_json(result->outcome.repeated ? NULL : result->effects);
}

json_t *preview_notes(const struct tally_ask_result *result)
{
    if (result->remarks_count == 0) return NULL;
    return out_json_texts(result->remarks, result->remarks_count);
}

bool preview_effects_say(const struct output *output, const struct tally_ask_result *result,
                         size_t remark)
{
    const struct tally_remark_facts *facts = &result->remark_facts[remark];

    if (output->json || output->verbose || result->effects == NULL) return false;
    if (!result->outcome.allowed || result->outcome.repeated) return false;
    if (!facts->stops || !text_same(facts->kind, REMARK_APPROVAL_CHANGE)) return false;
    for (size_t i = 0; i < result->effects->items_count; i++) {
        const struct tally_serving *item = &result->effects->items[i].item;

        if (item->next_answer != NULL && item->next_answer->check.answer != TALLY_OK &&
            text_same(item->next_answer->check.version, facts->subject) &&
            text_same(item->environment, facts->environment))
            return true;
    }
    return false;
}

void preview_print_warnings(struct output *output, json_t *warnings)
{
    JSON_EACH (warnings, each) output_note(output, "warning: %s", json_string_value(each));
}

json_t *preview_warnings(struct tally_client *client, const struct event *event,
                         const struct tally_ask_result *foreseen, const char *documents,
                         struct documents_client *remote, const char *failure)
{
    if (event->type == EVENT_POLICY_PUBLISHED)
        return policy_outlook_warnings(cluster_of(client), event, failure == NULL);
    if (open_stops_apply(event) && failure != NULL)
        return json_pack("[o]", json_sprintf("the causes for which %s is stopped are unknown",
                                             event->subject));
    if (event->type == EVENT_ROLE_GRANTED && failure != NULL)
        return json_pack("[s]", RESTORED_ROLES_UNKNOWN);
    if (!concerns_apply(event)) return warnings_of_event(cluster_of(client), event, foreseen);
    struct region *region = region_open();
    struct dossier_texts warnings;

    if (failure != NULL)
        warnings = concerns_unknown(failure, region);
    else
        warnings = concerns_now(client, event, documents, remote, region);
    json_t *list = out_json_texts(warnings.items, warnings.count);

    region_close(region);
    return list;
}

void preview_warn_of_documents(struct output *output, const struct event *event,
                               struct documents_client *remote)
{
    struct tally_diag why = {""};

    if (!concerns_apply(event) || documents_client_failure(remote, &why) == TALLY_OK ||
        remote->warned)
        return;
    remote->warned = true;
    output_note(
        output,
        "warning: documents and names are left out: %s; the warnings about this version "
        "may therefore be incomplete",
        why.text);
}

struct json_t *submit_warn(struct output *output, struct tally_client *client,
                           const struct event *event, const char *documents,
                           struct documents_client *remote, const char *failure)
{
    json_t *warnings = preview_warnings(client, event, NULL, documents, remote, failure);

    preview_print_warnings(output, warnings);
    preview_warn_of_documents(output, event, remote);
    return warnings;
}

json_t *preview_json(const struct preview *preview)
{
    const struct tally_ask_result *result = preview->result;
    const struct tally_outcome *outcome = &result->outcome;
    json_t *object = json_pack(
        "{s:s, s:b, s:s*, s:o, s:o, s:o*}", "verdict", outcome->allowed ? "allow" : "deny",
        "repeated", outcome->repeated, "why", text_or_null(result->why), "failed_rules",
        denial_json_of_dry_run(preview->client, preview->arena, preview->event, result),
        "effects", preview_effects(result), "notes", preview_notes(result));

    out_put(object, "stop",
            json_boolean(event_is_stop(preview->event) &&
                         !units_stops_nothing(preview->event, result)));
    if (result->remarks_count > 0) out_put(object, "remark_facts", facts_json_remarks(result));
    return facts_json_put_miss(object, result);
}

void preview_explain(struct output *output, const struct preview *preview)
{
    const struct denial denial = {.event = preview->event,
                                  .outcome = &preview->result->outcome,
                                  .why = denial_why_of(preview->result)};

    denial_tell(output, preview->client, &denial);
}

enum tally_err preview_print(struct output *output, const struct preview *preview)
{
    const struct tally_outcome *outcome = &preview->result->outcome;
    char decision[TEXT_SIZE];

    (void)denial_decision(preview->client, preview->arena, preview->event, outcome, decision,
                          sizeof decision);
    if (outcome->repeated)
        out_line(output, "dry run", "the event is already record %llu, and was %s",
                 (unsigned long long)outcome->index, decision);
    else
        out_line(output, "dry run", "the event would be %s", decision);
    if (outcome->allowed && text_or_null(preview->result->why) != NULL)
        out_line(output, "", "%s", preview->result->why);
    for (size_t i = 0; i < preview->result->remarks_count; i++)
        if (!preview_effects_say(output, preview->result, i))
            output_note(output, "%s", preview->result->remarks[i]);
    if (outcome->repeated || !outcome->allowed) return TALLY_OK;
    json_t *effects = preview_effects(preview->result);

    if (effects == NULL) return TALLY_E_NO_MEMORY;
    effects_print(output, effects);
    json_decref(effects);
    return TALLY_OK;
}

enum tally_err preview_status(struct output *output, const struct preview *preview)
{
    const struct tally_outcome *outcome = &preview->result->outcome;

    if (outcome->allowed) return (enum tally_err)OUTPUT_DONE;
    (void)fflush(output->out);
    output_note(output, "this was a dry run, so nothing was recorded");
    return TALLY_E_DENIED;
}
