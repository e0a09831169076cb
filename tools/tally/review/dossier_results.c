/* Adds the results of a version to its dossier, as the node has judged them. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "crypto/hash.h"
#include "output/out.h"
#include "review/dossier_work.h"

enum {
    RESULTS_MAX = 64, /* that represent a suite, or block an approval */
    OTHERS_MAX = 16,
};

/* ---- one result ---- */

void dossier_decimal(const json_t *decimal, char to[DOSSIER_DECIMAL_SIZE])
{
    const json_int_t value = json_integer_value(json_object_get(decimal, "value"));
    const json_int_t exponent = json_integer_value(json_object_get(decimal, "exponent"));
    char digits[64];
    const int count =
        snprintf(digits, sizeof digits, "%lld", (long long)value) - (value < 0 ? 1 : 0);

    if (exponent >= 0 || (exponent < -18 && count + exponent < -3)) {
        (void)snprintf(to, DOSSIER_DECIMAL_SIZE, exponent == 0 ? "%lld" : "%llde%lld",
                       (long long)value, (long long)exponent);
        return;
    }
    const int decimals = (int)-exponent;
    const int size = snprintf(digits, sizeof digits, "%0*lld", decimals + 1,
                              value < 0 ? -(long long)value : (long long)value);
    (void)snprintf(to, DOSSIER_DECIMAL_SIZE, "%s%.*s.%s", value < 0 ? "-" : "", size - decimals,
                   digits, digits + size - decimals);
}

static json_t *metrics_of(const json_t *payload)
{
    const json_t *list = json_object_get(payload, "metrics"), *metric = NULL;
    json_t *metrics = json_object();
    char text[DOSSIER_DECIMAL_SIZE];
    size_t i = 0;

    json_array_foreach(list, i, metric)
    {
        if (json_object_get(metric, "group") != NULL) continue; /* only the overall values */
        dossier_decimal(json_object_get(metric, "value"), text);
        dossier_set(metrics, json_string_value(json_object_get(metric, "name")), text);
    }
    return metrics;
}

static json_t *result_of(struct dossier_work *work, const struct history_event *item)
{
    const struct event *event = &item->event;
    const bool assesses = event->type == EVENT_RISK_ASSESSED;
    const bool attests = event->type == EVENT_ATTESTATION_ATTACHED;
    json_t *payload = history_payload(event, work->arena);
    json_t *result = dossier_act(item);

    dossier_set(result, "kind",
                assesses ? "risk"
                         : dossier_word(event, attests ? "kind" : "category", work->arena));
    dossier_set(result, "suite", event->judged.suite);
    if (event->metrics.samples != 0)
        (void)json_object_set_new(result, "samples", out_json_number(event->metrics.samples));
    if (event->measured_model != NULL && event->measured_model[0] != '\0')
        dossier_set(result, "measured_model", event->measured_model);
    if (event->type == EVENT_EVALUATION_RECORDED)
        (void)json_object_set_new(
            result, "suite_digest",
            out_json_hex(event->judged.suite_digest.bytes, TALLY_HASH_BYTES));
    dossier_set(result, "result",
                dossier_word(event,
                             assesses  ? "tier"
                             : attests ? "verdict"
                                       : "result",
                             work->arena));
    if (attests && !event_is_compared(event)) dossier_set(result, "result", "not-compared");
    (void)json_object_set_new(result, "metrics", metrics_of(payload));
    json_decref(payload);
    return result;
}

json_t *dossier_result(struct dossier_work *work, const struct history_event *item,
                       const struct tally_version_result *judged)
{
    json_t *result = result_of(work, item);

    if (strcmp(item->event.subject, out_text_in(work->dossier, "version")) != 0)
        dossier_set(result, "version", item->event.subject);
    if (judged == NULL) return result;
    dossier_set(result, "artifact", judged->artifact);
    dossier_set(result, "note", judged->note);
    if (item->event.type == EVENT_EVALUATION_RECORDED)
        dossier_set(result, "outcome", judged->outcome);
    if (judged->counts) (void)json_object_set_new(result, "counts", json_true());
    if (judged->blocks) (void)json_object_set_new(result, "blocks", json_true());
    return result;
}

/* ---- without a judgement by the node ---- */

/* Returns whether the ledger keeps the event as a result about this artifact, which a request
 * may name. */
static bool is_result(const struct event *event, const struct tally_hash *manifest_root)
{
    enum { MODEL_CARD = 6, ANNEX_IV = 8, DPIA = 9 }; /* AttestationKind of event.proto */

    if (event->type == EVENT_ATTESTATION_ATTACHED && event->judged.kind > MODEL_CARD &&
        event->judged.kind != ANNEX_IV && event->judged.kind != DPIA)
        return false;
    return (event->type == EVENT_ATTESTATION_ATTACHED ||
            event->type == EVENT_EVALUATION_RECORDED || event->type == EVENT_RISK_ASSESSED) &&
           hash_equal(&event->judged.manifest_root, manifest_root);
}

static bool same_kind(const struct event *a, const struct event *b)
{
    return a->type == b->type && a->judged.kind == b->judged.kind &&
           (a->type != EVENT_EVALUATION_RECORDED ||
            strcmp(a->judged.suite, b->judged.suite) == 0);
}

/* List the artifact's unretracted results, newest first. The newest represents its suite. */
static enum tally_err list_own(const struct history *history, struct arena *arena,
                               struct tally_approvals_result *to)
{
    const struct event *registered = &history_newest(history, EVENT_VERSION_REGISTERED)->event;
    const struct tally_hash *root = &event_artifact(registered, "adapter")->manifest_root;
    struct tally_version_result *list = arena_zalloc(arena, history->count, sizeof *list);
    const struct event *newest[RESULTS_MAX];
    uint32_t suites = 0;

    if (list == NULL) return TALLY_E_NO_MEMORY;
    to->judged = list;
    for (uint32_t i = history->count; i > 0; i--) {
        const struct history_event *item = &history->events[i - 1];
        bool deciding = suites < RESULTS_MAX;

        if (!is_result(&item->event, root) || history_is_retracted(history, &item->event.hash))
            continue;
        for (uint32_t k = 0; k < suites && deciding; k++)
            deciding = !same_kind(newest[k], &item->event);
        if (deciding) newest[suites++] = &item->event;
        list[to->judged_count++] = (struct tally_version_result){.index = item->index,
                                                                 .outcome = "",
                                                                 .artifact = "",
                                                                 .note = "",
                                                                 .deciding = deciding};
    }
    return TALLY_OK;
}

/* ---- the lists ---- */

/* *ret_item is NULL if the node that responds does not have the record yet. */
static enum tally_err find_record(struct dossier_work *work, const struct history *history,
                                  uint64_t index, const struct history_event **ret_item)
{
    const struct tally_log_query query = {.from = index, .to = index + 1};
    struct history found = {.count = 0};

    for (uint32_t i = 0; i < history->count; i++) {
        *ret_item = &history->events[i];
        if ((*ret_item)->index == index) return TALLY_OK;
    }
    const enum tally_err err =
        history_query(work->cluster, &query, work->arena, &found, work->diag);

    *ret_item = err == TALLY_OK && found.count == 1 ? found.events : NULL;
    return err;
}

static bool has_result(const struct event *event)
{
    return event->type == EVENT_EVALUATION_RECORDED || event->type == EVENT_RISK_ASSESSED ||
           event->type == EVENT_ATTESTATION_ATTACHED;
}

static enum tally_err add_result(struct dossier_work *work, const struct history *history,
                                 const struct tally_version_result *judged, json_t *list)
{
    const struct history_event *item = NULL;
    const enum tally_err err = find_record(work, history, judged->index, &item);

    if (err != TALLY_OK) return err;
    if (item == NULL || !has_result(&item->event)) {
        tally_diag_set(work->diag, "the node has no result in record %llu; try again",
                       (unsigned long long)judged->index);
        return TALLY_E_BUSY;
    }
    return json_array_insert_new(list, 0, dossier_result(work, item, judged)) == 0
               ? TALLY_OK
               : TALLY_E_NO_MEMORY;
}

enum tally_err dossier_results_add(struct dossier_work *work, const struct history *history,
                                   const struct tally_approvals_result *known)
{
    struct tally_approvals_result own = {.judged_count = 0};
    json_t *results = json_array(), *others = json_array();
    uint32_t important = 0, further = 0, omitted = 0;
    enum tally_err err = TALLY_OK;

    if (known->judged_count == 0) {
        err = list_own(history, work->arena, &own);
        known = &own;
    }
    for (size_t i = 0; i < known->judged_count && err == TALLY_OK; i++) {
        const struct tally_version_result *judged = &known->judged[i];
        const bool fits = judged->deciding || judged->blocks || judged->counts
                              ? important++ < RESULTS_MAX
                              : further++ < OTHERS_MAX;

        if (fits) err = add_result(work, history, judged, judged->deciding ? results : others);
        omitted += !fits;
    }
    (void)json_object_set_new(work->dossier, "results", results);
    (void)json_object_set_new(work->dossier, "other_results", others);
    if (omitted > 0)
        (void)json_object_set_new(work->dossier, "results_omitted", json_integer(omitted));
    return err;
}
