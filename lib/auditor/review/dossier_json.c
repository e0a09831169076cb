#include "auditor/review/dossier_json.h"

#include <jansson.h>

#include "auditor/review/input_evidence.h"
#include "output/out.h"

/* Sets a member that is absent unless it is true. */
static void put_flag(json_t *object, const char *key, bool value)
{
    if (value) out_put(object, key, json_true());
}

static json_t *texts_json(const struct dossier_texts *texts)
{
    return out_json_texts(texts->items, texts->count);
}

static void put_act(json_t *object, const struct dossier_act *act)
{
    out_put(object, "by", json_string(act->by));
    out_put(object, "time", out_json_time(act->time_ms));
    out_put(object, "event", out_json_hash(act->event.bytes));
}

json_t *dossier_act_json(const struct dossier_act *act)
{
    json_t *object = json_object();

    put_act(object, act);
    return object;
}

static json_t *decision_json(const struct dossier_decision *decision)
{
    json_t *object = dossier_act_json(&decision->act);

    out_set_text(object, "cause", decision->cause);
    return object;
}

/* ---- the registration -------------------------------------------------------------------- */

static json_t *decimal_json(struct decimal number)
{
    json_t *object = json_object();

    if (number.value != 0) out_put(object, "value", json_integer(number.value));
    if (number.exponent != 0) out_put(object, "exponent", json_integer(number.exponent));
    return object;
}

/* As in the JSON of an event, zeros and empty values are left out. NULL gives NULL. */
static json_t *config_json(const struct event_config *config)
{
    if (config == NULL) return NULL;
    json_t *object = json_object();

    out_set_text(object, "schema", config->schema);
    out_put(object, "raw_digest", out_json_hash(config->raw_digest.bytes));
    out_set_text(object, "method", config->method);
    out_set_text(object, "base_name", config->base_name);
    out_set_text(object, "base_revision", config->base_revision);
    if (config->rank > 0) out_put(object, "rank", out_json_number(config->rank));
    if (config->has_alpha) out_put(object, "alpha", decimal_json(config->alpha));
    if (config->target_modules_count > 0)
        out_put(object, "target_modules",
                out_json_texts(config->target_modules, config->target_modules_count));
    out_set_text(object, "target_pattern", config->target_pattern);
    return object;
}

static void put_registration(json_t *object, const struct dossier *dossier)
{
    json_t *rejections = json_array();

    for (size_t i = 0; i < dossier->rejections_count; i++)
        out_push(rejections, decision_json(&dossier->rejections[i]));

    out_put(object, "version", json_string(dossier->version));
    out_put(object, "registered_by", json_string(dossier->registration.by));
    out_put(object, "registered", out_json_time(dossier->registration.time_ms));
    out_put(object, "event", out_json_hash(dossier->registration.event.bytes));
    out_put(object, "manifest_root", out_json_hash(dossier->manifest_root.bytes));
    out_set_text(object, "kind", dossier->kind);
    out_set_text(object, "hosted", dossier->hosted);
    put_flag(object, "pickle", dossier->has_pickle);
    if (!dossier->inherits_config) out_put(object, "config", config_json(dossier->config));
    out_set_text(object, "location", dossier->location);
    out_put(object, "rejections", rejections);
    /* The released order of the keys has an inherited configuration here. */
    if (dossier->inherits_config) out_put(object, "config", config_json(dossier->config));
}

/* ---- inputs ------------------------------------------------------------------------------ */

static json_t *input_json(const struct dossier_input *input)
{
    static const char *const links[] = {
        [DOSSIER_LINK_SOURCE] = "source",
        [DOSSIER_LINK_DERIVED] = "derived",
        [DOSSIER_LINK_ATTRIBUTED] = "attributed",
    };
    json_t *object = json_object();

    out_set_text(object, "subject", input->subject);
    if (input->link != DOSSIER_LINK_DIRECT)
        out_put_pack(object, "inherited", "{s:s, s:s*}", "how", links[input->link], "from",
                     input->from);
    out_set_text(object, "state", input->state);
    if (input->evidence.count > 0 || input->evidence.is_partial)
        input_evidence_put_json(object, &input->evidence);
    return object;
}

static json_t *inputs_json(const struct dossier_inputs *inputs)
{
    json_t *list = json_array();

    for (size_t i = 0; i < inputs->count; i++) out_push(list, input_json(&inputs->items[i]));
    return list;
}

static json_t *statements_json(const char *value_key,
                               const struct dossier_statement *statements, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++) {
        json_t *object = json_object();

        out_set_text(object, "input", statements[i].input);
        out_set_text(object, value_key, statements[i].value);
        out_set_text(object, "stated_by", statements[i].stated_by);
        out_push(list, object);
    }
    return list;
}

static json_t *retraction_json(const struct dossier_retraction *retraction)
{
    json_t *object = json_object();

    out_set_text(object, "subject", retraction->subject);
    out_set_text(object, "content_of", retraction->content_of);
    out_put(object, "inputs", texts_json(&retraction->inputs));
    out_set_text(object, "licence", retraction->licence);
    out_set_text(object, "data_class", retraction->data_class);
    out_put(object, "signers", texts_json(&retraction->signers));
    out_put(object, "void", json_boolean(retraction->is_void));
    out_put(object, "index", out_json_number(retraction->index));
    out_put(object, "reason_digest", out_json_hash(retraction->reason_digest.bytes));
    put_act(object, &retraction->act);
    out_set_text(object, "model", retraction->model);
    if (retraction->input_states.count > 0)
        out_put(object, "input_states", texts_json(&retraction->input_states));
    out_put(object, "reason", document_view_json(retraction->reason));
    return object;
}

static void put_inputs(json_t *object, const struct dossier *dossier)
{
    out_set_text(object, "inputs_incomplete", dossier->inputs_incomplete);
    out_put(object, "sources", inputs_json(&dossier->sources));
    out_put(object, "data", inputs_json(&dossier->data));
    if (dossier->base != NULL) out_put(object, "base", input_json(dossier->base));
    out_put(object, "licences",
            statements_json("licence", dossier->licences, dossier->licences_count));
    out_set_text(object, "data_class", dossier->data_class);
    out_put(object, "data_classes",
            statements_json("data_class", dossier->data_classes, dossier->data_classes_count));
    for (size_t i = 0; i < dossier->retractions_count; i++)
        out_append(object, "retractions", retraction_json(&dossier->retractions[i]));
}

/* ---- results ----------------------------------------------------------------------------- */

static json_t *metrics_json(const struct dossier_result *result)
{
    json_t *object = json_object();

    for (size_t i = 0; i < result->metrics_count; i++)
        out_set_text(object, result->metrics[i].name,
                     DOSSIER_DECIMAL(result->metrics[i].value));
    return object;
}

static json_t *result_json(const struct dossier_result *result)
{
    json_t *object = dossier_act_json(&result->act);

    out_set_text(object, "kind", result->kind);
    out_set_text(object, "suite", result->suite);
    if (result->samples > 0) out_put(object, "samples", out_json_number(result->samples));
    out_set_text(object, "measured_model", result->measured_model);
    put_flag(object, "may_be_other_model", result->may_be_other_model);
    if (result->suite != NULL)
        out_put(object, "suite_digest", out_json_hash(result->suite_digest.bytes));
    out_set_text(object, "result", result->recorded);
    out_put(object, "metrics", metrics_json(result));
    out_set_text(object, "version", result->version);
    out_set_text(object, "artifact", result->artifact);
    out_set_text(object, "note", result->note);
    out_set_text(object, "outcome", result->outcome);
    put_flag(object, "counts", result->counts);
    put_flag(object, "blocks", result->blocks);
    if (result->signer_issuer != NULL)
        out_put(object, "signer_identities", texts_json(&result->signer_identities));
    out_set_text(object, "signer_issuer", result->signer_issuer);
    out_set_text(object, "signer_note", result->signer_note);
    if (result->has_documents)
        out_put(object, "documents", document_views_json(&result->documents));
    return object;
}

json_t *dossier_results_json(const struct dossier_results *results)
{
    json_t *list = json_array();

    for (size_t i = 0; i < results->count; i++) out_push(list, result_json(&results->items[i]));
    return list;
}

/* ---- history ----------------------------------------------------------------------------- */

static json_t *run_json(const struct dossier_run *run)
{
    json_t *object = result_json(&run->result);

    out_set_text(object, "missed", run->missed);
    if (run->is_retracted) out_put(object, "retracted", decision_json(&run->retraction));
    return object;
}

static json_t *suite_json(const struct dossier_suite *suite)
{
    json_t *object = json_object();
    json_t *runs = json_array();

    for (size_t i = 0; i < suite->runs_count; i++) out_push(runs, run_json(&suite->runs[i]));

    out_put(object, "kind", json_string(suite->kind));
    out_put(object, "suite", json_string(suite->name));
    out_put(object, "misses", out_json_number(suite->misses));
    out_set_text(object, "last_miss", suite->last_miss);
    out_put(object, "passed_after_misses", json_boolean(suite->passed_after_misses));
    out_put(object, "omitted", out_json_number(suite->omitted));
    put_flag(object, "partial", suite->is_partial);
    out_put(object, "runs", runs);
    return object;
}

static json_t *setback_json(const struct dossier_setback *setback)
{
    static const char *const types[] = {
        [DOSSIER_REJECTED] = "rejected",
        [DOSSIER_REQUEST_WITHDRAWN] = "request_withdrawn",
        [DOSSIER_APPROVAL_WITHDRAWN] = "approval_withdrawn",
        [DOSSIER_QUARANTINED] = "quarantined",
        [DOSSIER_REVOKED] = "revoked",
    };
    json_t *object = dossier_act_json(&setback->decision.act);

    out_set_text(object, "type", types[setback->type]);
    out_set_text(object, "cause", setback->decision.cause);
    out_set_text(object, "environment", setback->environment);
    out_set_text(object, "version", setback->version);
    if (setback->is_released) out_put(object, "released", dossier_act_json(&setback->release));
    return object;
}

static json_t *relative_json(const struct dossier_relative *relative)
{
    json_t *object = json_object();

    out_set_text(object, "version", relative->version);
    out_put(object, "manifest_root", out_json_hash(relative->manifest_root.bytes));
    return object;
}

static void put_history(json_t *object, const struct dossier_history *history)
{
    json_t *same_weights = json_array();
    json_t *setbacks = json_array();
    json_t *suites = json_array();

    for (size_t i = 0; i < history->same_weights_count; i++)
        out_push(same_weights, relative_json(&history->same_weights[i]));
    for (size_t i = 0; i < history->setbacks_count; i++)
        out_push(setbacks, setback_json(&history->setbacks[i]));
    for (size_t i = 0; i < history->suites_count; i++)
        out_push(suites, suite_json(&history->suites[i]));

    out_put(object, "same_weights", same_weights);
    out_put(object, "setbacks", setbacks);
    out_put(object, "runs", suites);
}

/* ---- the dossier ------------------------------------------------------------------------- */

static json_t *named_author_json(const struct dossier_named_author *author)
{
    json_t *object = json_object();

    out_set_text(object, "principal", author->principal);
    out_set_text(object, "named_by", author->named_by);
    return object;
}

json_t *dossier_json(const struct dossier *dossier)
{
    json_t *object = json_object();

    put_registration(object, dossier);
    put_inputs(object, dossier);
    out_put(object, "results", dossier_results_json(&dossier->results));
    out_put(object, "other_results", dossier_results_json(&dossier->other_results));
    if (dossier->results_omitted > 0)
        out_put(object, "results_omitted", out_json_number(dossier->results_omitted));
    if (dossier->has_history) put_history(object, &dossier->history);
    out_put(object, "authors", texts_json(&dossier->authors));
    for (size_t i = 0; i < dossier->named_authors_count; i++)
        out_append(object, "named_authors", named_author_json(&dossier->named_authors[i]));
    if (dossier->limits.count > 0) out_put(object, "limits", texts_json(&dossier->limits));
    out_set_text(object, "limit_of_runs", dossier->limit_of_runs);
    return object;
}
