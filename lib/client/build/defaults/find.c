#include "client/build/defaults/find.h"
#include "base/text/text.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/duration.h"
#include "base/text/out_values.h"
#include "client/build/metrics.h"
#include "client/command_context.h"
#include "client/read/history.h"
#include "crypto/pubkey.h"
#include "formats/note/export_checkpoint.h"

/* ---- shared helpers ------------------------------------------------------------------ */

enum tally_err find_history(struct workflow_run *run, const char *subject, uint32_t type,
                            struct history *ret_history)
{
    struct tally_diag diag = {""};
    const enum tally_err err =
        history_read(run->cluster, subject, type, run->arena, ret_history, &diag);

    return err == TALLY_OK ? TALLY_OK : cluster_refused(run->context, err, &diag);
}

void find_add(struct find_choice *choice, const struct history_event *item)
{
    if (choice->count < FIND_CHOICES_MAX) choice->items[choice->count] = item;
    choice->count++;
}

/* The environment of a request or a vote; "" for other events. */
static const char *environment_of(const struct event *event)
{
    return event->type == EVENT_APPROVAL_REQUESTED || event->type == EVENT_APPROVAL_GRANTED
               ? event->environment
               : "";
}

bool find_is_named(const struct history_event *item, const char *name)
{
    char hex[OUT_HEX_SIZE];

    if (strcmp(name, out_hex(item->event.hash.bytes, hex)) == 0) return true;
    (void)snprintf(hex, sizeof hex, "%llu", (unsigned long long)item->index);
    return strcmp(name, hex) == 0;
}

/* What tells one evaluation from another. The verdict is the one that was recorded. */
static void put_evaluation(struct text *text, const struct event *event)
{
    enum { METRICS_SHOWN = 3 };
    /* Result of event.proto */
    static const char *const verdicts[] = {"", "passed", "failed", "inconclusive", "measured"};
    char number[METRIC_NUMBER_SIZE];

    text_put(text, ", suite %s, recorded as %s", event->judged.suite,
             event->judged.verdict <= METRIC_MEASURED ? verdicts[event->judged.verdict] : "");
    if (event->measured_model[0] != '\0') text_put(text, ", of %s", event->measured_model);
    for (uint32_t i = 0; i < event->metrics.count && i < METRICS_SHOWN; i++) {
        const struct metric *metric = &event->metrics.items[i];

        text_put(text, ", %s%s%s %s", metric->name, metric->group[0] == '\0' ? "" : " for ",
                 metric->group, metric_number_print(metric->value, number));
    }
}

enum tally_err find_choose(struct workflow_run *run, const struct find_choice *choice,
                           const char *option, const char *nothing,
                           const struct history_event **ret_item)
{
    char hex[OUT_HEX_SIZE], time[OUT_TIME_SIZE];

    if (choice->count == 0) {
        (void)context_failf(run->context, TALLY_E_NOT_FOUND, "%s: %s", run->subject,
                            OPTION_WORDS(run->context, nothing));
        return TALLY_E_NOT_FOUND;
    }
    *ret_item = choice->items[0];
    if (choice->count == 1) return TALLY_OK;
    for (uint32_t i = 0; i < choice->count && i < FIND_CHOICES_MAX; i++) {
        const struct event *event = &choice->items[i]->event;
        const char *environment = environment_of(event);
        char details[1024];
        struct text text = text_begin(details, sizeof details);

        if (choice->items[i]->index != 0)
            text_put(&text, ", record %llu", (unsigned long long)choice->items[i]->index);
        if (event->type == EVENT_EVALUATION_RECORDED) put_evaluation(&text, event);
        context_note(run->context, "--%s=%s: %s%s%s by %s at %s%s", option,
                     out_hex(event->hash.bytes, hex), event_type_info(event->type)->name,
                     environment[0] == '\0' ? "" : " for ", environment,
                     out_actor(event->actor), out_time_ms(choice->items[i]->time_ms, time),
                     details);
    }
    (void)context_failf(run->context, TALLY_E_INVALID,
                        "%u events match; select one with one of the options listed above",
                        choice->count);
    return TALLY_E_INVALID;
}

/* Query a subject. Free the result with run->cluster.calls->free_result(). */
static enum tally_err ask_subject(struct workflow_run *run, const char *subject,
                                  const struct tally_subject_result **ret_result)
{
    struct tally_diag diag = {""};
    const enum tally_err err =
        run->cluster.calls->subject(run->cluster.client, subject, ret_result, &diag);

    if (err == TALLY_E_NOT_FOUND)
        return context_failf(
            run->context, err,
            "%s is not registered in this ledger; check the name, or register it first",
            subject);
    return err == TALLY_OK ? TALLY_OK : cluster_refused(run->context, err, &diag);
}

enum tally_err find_root(struct workflow_run *run, const char *subject,
                         struct tally_hash *ret_root)
{
    const struct tally_subject_result *result = NULL;
    enum tally_err err = ask_subject(run, subject, &result);

    if (err != TALLY_OK) return err;
    memcpy(ret_root->bytes, result->manifest_root, sizeof ret_root->bytes);
    if (!result->has_manifest_root) /* it is only mentioned by other events */
        err = context_failf(
            run->context, TALLY_E_NOT_FOUND,
            "%s is not registered in this ledger; check the name, or register it first",
            subject);
    run->cluster.calls->free_result(result);
    return err;
}

enum tally_err find_since(struct workflow_run *run, uint64_t time_ms, uint64_t *ret_index)
{
    struct tally_diag diag = {""};
    char time[OUT_TIME_SIZE];
    const enum tally_err err =
        history_since(run->cluster, time_ms, run->arena, ret_index, &diag);

    if (err == TALLY_E_NOT_FOUND)
        return context_failf(run->context, err, "the ledger has no record at or after %s",
                             out_time_ms(time_ms, time));
    return err == TALLY_OK ? TALLY_OK : cluster_refused(run->context, err, &diag);
}

enum tally_err find_level(struct workflow_run *run, uint32_t *ret_level)
{
    const struct tally_status_result *status = NULL;
    struct tally_diag diag = {""};
    const enum tally_err err = run->cluster.calls->status(run->cluster.client, &status, &diag);

    if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
    *ret_level = status->feature_level;
    run->cluster.calls->free_result(status);
    return TALLY_OK;
}

enum tally_err find_require_level(struct workflow_run *run, uint32_t level, const char *option)
{
    uint32_t now = 0;
    const enum tally_err err = find_level(run, &now);

    if (err != TALLY_OK || now >= level) return err;
    return context_failf(
        run->context, TALLY_E_LEVEL,
        "%s needs feature level %u, but the ledger is at level %u; an admin can "
        "raise the level with 'tally cluster upgrade'",
        OPTION_WORDS(run->context, option), level, now);
}

enum tally_err find_set_hashes(struct workflow_run *run, const char *field,
                               const struct tally_hash *const *hashes, uint32_t count)
{
    char(*hexes)[OUT_HEX_SIZE] = arena_zalloc(run->arena, count, sizeof *hexes);
    const char **sorted = arena_zalloc(run->arena, count, sizeof *sorted);
    json_t *list = json_array();

    if (count == 0) {
        json_decref(list);
        return TALLY_OK;
    }
    if (hexes != NULL && sorted != NULL) {
        for (uint32_t i = 0; i < count; i++) sorted[i] = out_hex(hashes[i]->bytes, hexes[i]);
        qsort(sorted, count, sizeof *sorted, text_compare);
        for (uint32_t i = 0; i < count; i++)
            (void)json_array_append_new(list, json_string(sorted[i]));
    }
    return workflow_set(run, field, list);
}

/* ---- principals and subjects --------------------------------------------------------- */

enum tally_err find_organisation_kind(struct workflow_run *run)
{
    const enum event_subject_kind kind = event_subject_kind(run->subject, NULL);
    const char *word = kind == SUBJECT_UNIT   ? "ORGANISATION_KIND_UNIT"
                       : kind == SUBJECT_SITE ? "ORGANISATION_KIND_SITE"
                                              : "ORGANISATION_KIND_ORGANISATION";

    return workflow_set(run, "kind", json_string(word));
}

/* Keep the current value of a field whose option is absent. */
static enum tally_err keep_fact(struct workflow_run *run, const char *field, const char *was)
{
    if (context_text(run->context, field) != NULL || was[0] == '\0') return TALLY_OK;
    return workflow_set(run, field, json_string(was));
}

enum tally_err find_principal_facts(struct workflow_run *run)
{
    const struct history_event *last = NULL;
    struct tally_diag diag = {""};
    struct history history;
    enum tally_err err = history_read(run->cluster, run->subject, EVENT_PRINCIPAL_UPDATED,
                                      run->arena, &history, &diag);

    if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
    last = history_newest(&history, EVENT_PRINCIPAL_UPDATED);
    err = keep_fact(run, "unit", last == NULL ? "" : last->event.principal_updated.unit);
    if (err == TALLY_OK)
        err = keep_fact(run, "site", last == NULL ? "" : last->event.principal_updated.site);
    if (err == TALLY_OK)
        err = keep_fact(run, "responsible",
                        last == NULL ? "" : last->event.principal_updated.responsible);
    return err;
}

enum tally_err find_own_key(struct workflow_run *run)
{
    struct tally_hash key_id;

    if (workflow_has(run, "old_key_id")) return TALLY_OK;
    pubkey_id(pubkey_unwrap(run->signer->public_key), &key_id);
    return workflow_set_hash(run, "old_key_id", key_id.bytes);
}

enum tally_err find_root_keys(struct workflow_run *run)
{
    struct history history = {0};
    const struct history_event *set_by;
    enum tally_err err;

    if (workflow_has(run, "previous")) return TALLY_OK;
    err = find_history(run, run->subject, 0, &history);
    if (err != TALLY_OK) return err;
    set_by = history_newest(&history, EVENT_ROOT_ROTATED);
    if (set_by == NULL) set_by = history_newest(&history, EVENT_LEDGER_GENESIS);
    if (set_by == NULL)
        return context_failf(run->context, TALLY_E_NOT_FOUND,
                             "%s is not the name of this ledger; check --ledger", run->subject);
    return workflow_set_hash(run, "previous", set_by->event.hash.bytes);
}

enum tally_err find_recovery(struct workflow_run *run)
{
    struct history history = {0};

    if (workflow_has(run, "recovery")) return TALLY_OK;
    const enum tally_err err =
        find_history(run, run->subject, EVENT_LEDGER_RECOVERED, &history);
    if (err != TALLY_OK) return err;
    const struct history_event *newest = history_newest(&history, EVENT_LEDGER_RECOVERED);
    if (newest == NULL)
        return context_failf(run->context, TALLY_E_NOT_FOUND,
                             "%s has no recovery to acknowledge; check --ledger", run->subject);
    return workflow_set_hash(run, "recovery", newest->event.hash.bytes);
}

enum tally_err find_name(struct workflow_run *run)
{
    if (workflow_has(run, "name")) return TALLY_OK;
    return workflow_set(run, "name", json_string(strrchr(run->subject, '/') + 1));
}

enum tally_err find_now(struct workflow_run *run)
{
    const char *field =
        run->row->type == EVENT_DEPLOYMENT_OBSERVED ? "observed_ms" : "effective_ms";

    return workflow_has(run, field) ? TALLY_OK
                                    : workflow_set(run, field, out_json_number(run->now_ms));
}

struct json_t *find_ref(const char *rel, const uint8_t event_hash[32])
{
    return json_pack("{s:s, s:o}", "rel", rel, "event_hash",
                     out_json_hex(event_hash, TALLY_HASH_BYTES));
}

enum tally_err find_refer(struct workflow_run *run, const char *rel, const char *subject,
                          json_t *refs)
{
    const struct tally_subject_result *result = NULL;
    const enum tally_err err = ask_subject(run, subject, &result);

    if (err != TALLY_OK) return err;
    (void)json_array_append_new(refs, find_ref(rel, result->registered));
    run->cluster.calls->free_result(result);
    return TALLY_OK;
}

/* Adds a reference to each subject in an option's comma-separated list. */
static enum tally_err refer_all(struct workflow_run *run, const char *option, const char *rel,
                                enum event_subject_kind kind, json_t *refs)
{
    char name[LIMIT_SUBJECT_SIZE + 1], subject[LIMIT_SUBJECT_SIZE + 1];
    const char *at = context_text(run->context, option);
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && text_part(&at, name, sizeof name)) {
        err = workflow_subject(run->context, option, kind, name, subject);
        if (err == TALLY_OK) err = find_refer(run, rel, subject, refs);
    }
    return err;
}

enum tally_err find_set_refs(struct workflow_run *run, enum tally_err err, struct json_t *refs)
{
    if (err == TALLY_OK && json_array_size(refs) > 0 &&
        json_object_set(run->event, "refs", refs) != 0)
        err = context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    json_decref(refs);
    return err;
}

enum tally_err find_tested_on(struct workflow_run *run)
{
    json_t *refs = json_array();
    const enum tally_err err = find_set_refs(
        run, refer_all(run, "tested-on", "REL_TESTED_ON", SUBJECT_DATASET, refs), refs);

    if (err == TALLY_OK) find_warn_of_training_data(run);
    return err;
}

/* Returns whether the event is an unretracted evaluation that matches --suite and --event. */
static bool may_be_meant(const struct workflow_run *run, const struct history *history,
                         const struct history_event *item)
{
    const struct event *event = &item->event;
    const char *suite = context_text(run->context, "suite"),
               *name = context_text(run->context, "event");

    return event->type == EVENT_EVALUATION_RECORDED &&
           !history_is_retracted(history, &event->hash) &&
           (suite == NULL || strcmp(suite, event->judged.suite) == 0) &&
           (name == NULL || find_is_named(item, name));
}

enum tally_err find_retracted(struct workflow_run *run)
{
    const struct history_event *found = NULL;
    struct find_choice choice = {0};
    struct history history;
    enum tally_err err = find_history(run, run->subject, 0, &history);

    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < history.count; i++)
        if (may_be_meant(run, &history, &history.events[i]))
            find_add(&choice, &history.events[i]);
    err = find_choose(
        run, &choice, "event",
        context_text(run->context, "event") == NULL
            ? "no matching evaluation exists that has not already been retracted"
            : "no matching evaluation exists that has not already been retracted; --event "
              "takes the number of its record, or all 64 digits of its hash",
        &found);
    if (err != TALLY_OK) return err;
    return find_set_refs(run, TALLY_OK,
                         json_pack("[o]", find_ref("REL_CORRECTS", found->event.hash.bytes)));
}

enum tally_err find_run_inputs(struct workflow_run *run)
{
    const char *base = context_text(run->context, "base");
    /* A run may start from a version, too: model/m/version/1. */
    const bool is_version = event_subject_kind(base, NULL) == SUBJECT_VERSION;
    json_t *refs = json_array();
    enum tally_err err =
        refer_all(run, "base", "REL_BASE", is_version ? SUBJECT_VERSION : SUBJECT_BASE, refs);

    if (err == TALLY_OK)
        err = refer_all(run, "trained-on", "REL_TRAINED_ON", SUBJECT_DATASET, refs);
    if (err == TALLY_OK) err = refer_all(run, "code", "REL_PRODUCED_BY", SUBJECT_CODE, refs);
    return find_set_refs(run, err, refs);
}

enum tally_err find_effort(struct workflow_run *run)
{
    const char *flop = context_text(run->context, "flop"),
               *duration = context_text(run->context, "duration");
    json_t *compute = metrics_decimal(flop);
    uint64_t duration_ms = 0;

    if (compute == NULL)
        return context_failf(run->context, TALLY_E_INVALID,
                             "--flop=%s: the value must be a number, such as 1.2e21", flop);
    if (duration != NULL && !duration_parse(duration, &duration_ms)) {
        json_decref(compute);
        return context_failf(run->context, TALLY_E_INVALID,
                             "--duration=%s: the value must be a duration, such as 3h20m",
                             duration);
    }
    return workflow_set(run, "effort",
                        json_pack("{s:o, s:o, s:o}", "compute_flop", compute, "energy_wh",
                                  out_json_number(context_number(run->context, "energy", 0)),
                                  "duration_ms", out_json_number(duration_ms)));
}

/* ---- records ------------------------------------------------------------------------- */

enum tally_err find_exported(struct workflow_run *run)
{
    struct export_checkpoint found;
    struct tally_diag diag = {""};
    enum tally_err err =
        export_checkpoint_read(context_text(run->context, "log"), run->arena, &found, &diag);

    if (err != TALLY_OK) return context_fail(run->context, err, &diag);
    err = workflow_set(run, "to_size", out_json_number(found.checkpoint.size));
    return err == TALLY_OK ? workflow_set_hash(run, "root", found.checkpoint.root.bytes) : err;
}
