#include "client/workflow/warnings.h"

#include <jansson.h>
#include <stdio.h>

#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/old_report.h"
#include "client/read/units.h"
#include "client/workflow/authors.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/defaults/open_stops.h"
#include "client/workflow/forms/running.h"
#include "client/workflow/register/links.h"
#include "client/workflow/register/register.h"
#include "client/workflow/register/same_weights.h"
#include "client/workflow/restored_roles.h"
#include "client/workflow/result_limits.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"
#include "formats/event/outcome.h"
#include "formats/event/prompts.h"

/* A command prints an event's effects only afterwards, and whoever rolls one endpoint back may
 * not expect others to stop. Returns NULL if none does. */
static json_t *other_endpoints(const struct event *rollback,
                               const struct tally_effects *effects)
{
    json_t *warnings = NULL;

    for (size_t i = 0; effects != NULL && i < effects->items_count; i++) {
        const struct tally_serving *item = &effects->items[i].item;

        if (item->next_answer == NULL || !text_same(item->next_answer->reason, "rolled_back") ||
            text_same(item->subject, rollback->subject))
            continue;
        if (warnings == NULL) warnings = json_array();
        (void)json_array_append_new(warnings, json_sprintf("the rollback also stops %s at %s",
                                                           item->version, item->subject));
    }
    return warnings;
}

static json_t *warnings_of_rollback(struct cluster cluster, const struct event *rollback,
                                    const struct tally_ask_result *foreseen)
{
    uint32_t level = 0;

    if (cluster_level(cluster, &level, NULL) != TALLY_OK ||
        level_has(level, FEATURE_STOPPING_ROLLBACKS))
        return other_endpoints(rollback, foreseen->effects);
    return json_pack("[o]", json_sprintf("below feature level %d a rollback stops no gate; to "
                                         "stop the version, run 'tally quarantine'",
                                         FEATURE_LEVEL(FEATURE_STOPPING_ROLLBACKS)));
}

struct json_t *warnings_of_event(struct cluster cluster, const struct event *event,
                                 const struct tally_ask_result *foreseen)
{
    if (event_rolls_back_for_harm(event) && foreseen != NULL)
        return warnings_of_rollback(cluster, event, foreseen);
    if (event->type == EVENT_ROLE_GRANTED) return restored_roles_warnings(cluster, event);
    return open_stops_apply(event) ? open_stops_warnings(cluster, event)
                                   : units_warnings(cluster, event, foreseen);
}

void warnings_tell_units(const struct workflow_run *run, const struct event *event,
                         const struct tally_ask_result *foreseen)
{
    json_t *warnings = warnings_of_event(run->cluster, event, foreseen);

    JSON_EACH (warnings, each)
        context_note(run->context, "warning: %s", json_string_value(each));
    json_decref(warnings);
}

static void tell_forms(const struct workflow_run *run, const struct warnings_query *query)
{
    json_t *forms = running_forms(run->cluster, query->event, query->is_recorded, NULL);
    const char *remark = out_text_or_null(forms, "remark");

    JSON_EACH (json_object_get(forms, "items"), item)
        context_note(run->context, "warning: %s", out_text_in(item, "text"));
    if (remark != NULL) context_note(run->context, "%s", remark);
    json_decref(forms);
}

/* These warnings depend on the decision. A recorded event has no dry run of its own. */
static void tell_of_outcome(const struct workflow_run *run, const struct warnings_query *query)
{
    const struct tally_ask_result *foreseen = NULL;

    if (!query->is_recorded && event_is_stop(query->event) &&
        cluster_foresee(run->cluster, query->event->bytes, false, &foreseen, NULL) != TALLY_OK)
        foreseen = NULL;
    warnings_tell_units(run, query->event, foreseen);
    if (query->is_recorded || (foreseen != NULL && foreseen->outcome.allowed))
        tell_forms(run, query);
    if (foreseen != NULL) run->cluster.calls->free_result(foreseen);
}

static enum tally_err tell_of_version(struct workflow_run *run,
                                      const struct warnings_query *query,
                                      const char **ret_refusal)
{
    const struct event *event = query->event;
    const json_t *config = json_object_get(run->payload, "config");
    enum tally_err err = authors_find_fault(run, text_last_segment(event->actor), ret_refusal);

    if (err != TALLY_OK || event_is_hosted(event) || event_is_prompts(event)) return err;
    if (config != NULL)
        register_tell_config(run->context, event->version_registered.base,
                             query->config_file != NULL ? query->config_file
                                                        : "the configuration",
                             out_text_in(config, "base_name"));
    err = links_take(run, ret_refusal);
    return err == TALLY_OK ? same_weights_tell(run, ret_refusal) : err;
}

static enum tally_err tell_of_spelling(struct workflow_run *run, const struct event *evaluation,
                                       struct warnings_objection *objection)
{
    struct result_spelling spelling;
    const enum tally_err err = result_limits_spelling(run, evaluation, &spelling);

    if (err != TALLY_OK)
        context_note(run->context,
                     "warning: cannot compare the metrics' names with the policy: %s",
                     tally_err_text(err));
    if (spelling.near.found == NULL) return TALLY_OK;
    objection->respelled = spelling.respelled;
    objection->refusal =
        arena_printf(run->arena,
                     "the result has the metric '%s', but the policy limits '%s', so that "
                     "value is not judged; use the policy's spelling for exactly one metric, "
                     "or leave '%s' out if it is another",
                     spelling.near.found, spelling.near.wanted, spelling.near.found);
    if (objection->refusal == NULL) return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    context_note(run->context, "warning: %s", objection->refusal);
    return TALLY_OK;
}

static enum tally_err tell_of_old_report(struct workflow_run *run, const struct event *result,
                                         struct warnings_objection *objection)
{
    const char *repeat = NULL;
    const enum tally_err err =
        old_report_find(run->cluster, result, run->arena, &repeat, &run->diag);

    if (err != TALLY_OK || repeat == NULL) return find_checked(run, err);
    objection->refusal = arena_printf(
        run->arena,
        "%s; run the test again, and state that it ran again if the new report is identical",
        repeat);
    if (objection->refusal == NULL) return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    context_note(run->context, "warning: %s", objection->refusal);
    return TALLY_OK;
}

static void tell_of_test_data(struct workflow_run *run, struct warnings_objection *objection)
{
    const char *unnamed = NULL, *refusal = NULL;

    run->tests_are_files = true; /* a finished event does not say */
    if (find_test_data_fault(run, &unnamed, &refusal) != TALLY_OK)
        refusal = "cannot compare the tests with the training data; try again";
    if (refusal == NULL) return;
    context_note(run->context, "warning: %s", refusal);
    if (objection->refusal == NULL) objection->refusal = refusal;
}

/* Put the run into the state in which a workflow has built the event. */
static enum tally_err take_event(struct workflow_run *run, const struct warnings_query *query)
{
    const struct event *event = query->event;
    const json_t *artifact;

    (void)snprintf(run->subject, sizeof run->subject, "%s", event->subject);
    run->now_ms = event->claimed_time_ms;
    run->event = event_json_tree(event->bytes, run->arena);
    if (run->event == NULL) return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    run->payload = json_incref(json_object_get(run->event, event_payload_name(event->type)));
    artifact = json_array_get(json_object_get(run->event, "artifacts"), 0);
    (void)out_hash_in(artifact, "manifest_root", &run->manifest.root);
    if (query->files == NULL) return TALLY_OK;
    if (event->type == EVENT_EVALUATION_RECORDED) return take_test_list(run, query->files);
    if (!hash_equal(&query->files->root, &run->manifest.root))
        return context_failf(run->context, TALLY_E_INVALID,
                             "'files' does not have the root of the event's artifact; list "
                             "exactly the files of that artifact");
    run->manifest = *query->files;
    return TALLY_OK;
}

enum tally_err warnings_tell(struct workflow_run *run, const struct warnings_query *query,
                             struct warnings_objection *ret_objection)
{
    const enum event_type type = query->event->type;
    const struct workflow row = {.name = "", .type = type};
    enum tally_err err = take_event(run, query);

    *ret_objection = (struct warnings_objection){.refusal = NULL};
    run->row = &row;
    if (err == TALLY_OK && type == EVENT_VERSION_REGISTERED)
        err = tell_of_version(run, query, &ret_objection->refusal);
    if (json_array_size(json_object_get(run->payload, "authors")) > query->event->authors.count)
        ret_objection->authors = json_object_get(run->payload, "authors");
    if (err == TALLY_OK && type == EVENT_EVALUATION_RECORDED)
        err = tell_of_spelling(run, query->event, ret_objection);
    if (err == TALLY_OK && ret_objection->refusal == NULL && !query->is_recorded &&
        !query->ran_again &&
        (type == EVENT_EVALUATION_RECORDED || type == EVENT_ATTESTATION_ATTACHED))
        err = tell_of_old_report(run, query->event, ret_objection);
    if (err == TALLY_OK && type == EVENT_DATASET_REGISTERED && !query->is_recorded)
        err = data_set_warn(run);
    if (err == TALLY_OK && type == EVENT_EVALUATION_RECORDED)
        tell_of_test_data(run, ret_objection);
    if (err == TALLY_OK) tell_of_outcome(run, query);
    run->row = NULL;
    run->manifest = (struct tally_manifest){0}; /* it was borrowed */
    return err;
}
