#include "client/build/workflow.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "client/build/defaults/find.h"
#include "client/build/notes.h"
#include "client/build/once.h"
#include "client/build/register/data_set.h"
#include "client/build/register/register.h"
#include "client/build/register/register_hosted.h"
#include "client/build/register/workflow_folder.h"
#include "client/build/remote.h"
#include "client/build/report_path.h"
#include "client/build/workflow_documents.h"
#include "client/read/history.h"
#include "formats/event/draft.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"
#include "formats/event/level.h"

/* ---- the payload --------------------------------------------------------------------- */

bool workflow_has(const struct workflow_run *run, const char *field)
{
    return json_object_get(run->payload, field) != NULL;
}

enum tally_err workflow_set(struct workflow_run *run, const char *field, struct json_t *value)
{
    return json_object_set_new(run->payload, field, value) == 0
               ? TALLY_OK
               : context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
}

enum tally_err workflow_set_hash(struct workflow_run *run, const char *field,
                                 const uint8_t hash[32])
{
    return workflow_set(run, field, out_json_hex(hash, TALLY_HASH_BYTES));
}

bool workflow_is_none(const struct workflow *row, const struct event_field *field,
                      const char *text)
{
    return field->optional && workflow_word_in(row->filled, field->name) &&
           strcmp(text, "none") == 0;
}

/* Set the payload fields that the options give. */
static enum tally_err take_options(struct workflow_run *run)
{
    for (size_t i = 0; i < run->fields->fields_count; i++) {
        const struct event_field *field = &run->fields->fields[i];
        char option[WORKFLOW_OPTION_SIZE];
        json_t *value = NULL;

        if (workflow_word_in(run->row->found, field->name)) continue;
        const char *text = context_text(run->context, workflow_option(field->name, option));
        if (text == NULL || workflow_is_none(run->row, field, text)) continue;
        enum tally_err err = TALLY_OK;
        if (strcmp(option, "report") == 0) text = run->report;
        if (workflow_is_add(field)) {
            err = find_require_level(run, LEVEL_ELIGIBILITY, "--add");
            text = "add";
        }
        if (err == TALLY_OK) err = workflow_value(run, field, option, text, &value);
        if (err == TALLY_OK) err = workflow_set(run, field->name, value);
        if (err != TALLY_OK) return err;
    }
    return TALLY_OK;
}

/* Add the artifact that the subject is registered with, from a directory or a manifest root. */
static enum tally_err take_bytes(struct workflow_run *run)
{
    const char *role = event_type_info(run->row->type)->artifact;
    const char *text = run->context->directory;
    uint8_t root[TALLY_HASH_BYTES];

    if (role == NULL) return TALLY_OK;
    if (register_is_hosted(run->context)) return register_hosted(run, role);
    if (run->context->remote != NULL) return workflow_described(run, role);
    if (!bytes_unhex(text, strlen(text), root, sizeof root))
        return run->row->type == EVENT_BASE_MODEL_REGISTERED ? workflow_base_folder(run, role)
                                                             : workflow_folder(run, role, NULL);
    return json_object_set_new(
               run->event, "artifacts",
               json_pack("[{s:s, s:s}]", "role", role, "manifest_root", text)) == 0
               ? TALLY_OK
               : context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
}

/* ---- fields that are looked up ------------------------------------------------------- */

/* Reuses the values that an earlier attempt looked up, so that the event is identical. */
static enum tally_err find_again(struct workflow_run *run)
{
    static const char *const around[] = {"expected_head", "refs"};
    char name[EVENT_PAYLOAD_NAME_SIZE];
    const json_t *payload =
        json_object_get(run->earlier, event_payload_name(run->row->type, name));
    int status = 0;

    for (size_t i = 0; i < run->fields->fields_count; i++) {
        const char *field = run->fields->fields[i].name;
        json_t *value = json_object_get(payload, field);

        if (value != NULL && !workflow_has(run, field) &&
            (workflow_word_in(run->row->found, field) ||
             workflow_word_in(run->row->filled, field)))
            status |= json_object_set(run->payload, field, value);
    }
    for (size_t i = 0; i < sizeof around / sizeof around[0]; i++) {
        json_t *value = json_object_get(run->earlier, around[i]);

        if (value != NULL) status |= json_object_set(run->event, around[i], value);
    }
    return status == 0 ? TALLY_OK : context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
}

/* Returns whether the row's event type resolves this event, and no such event has done so. */
static bool is_waiting(const struct workflow_run *run, const struct history *history,
                       const struct event *event)
{
    return event->type == run->row->answers && strcmp(event->subject, run->subject) == 0 &&
           !history_is_answered(history, &event->hash, run->row->type);
}

/* Finds the subject's only unresolved event. */
static enum tally_err find_answered(struct workflow_run *run)
{
    const char *field = run->row->answers_field;
    const struct history_event *found = NULL;
    char option[WORKFLOW_OPTION_SIZE], nothing[64];
    struct find_choice choice = {0};
    struct history history;
    enum tally_err err = find_history(run, run->subject, 0, &history);

    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < history.count; i++)
        if (is_waiting(run, &history, &history.events[i].event))
            find_add(&choice, &history.events[i]);
    (void)snprintf(nothing, sizeof nothing, "there is no open %s event",
                   event_type_info(run->row->answers)->name);
    err = find_choose(run, &choice, workflow_option(field, option), nothing, &found);
    return err == TALLY_OK ? workflow_set_hash(run, field, found->event.hash.bytes) : err;
}

/* Look up the subject's manifest root and newest change, if the event needs them. */
static enum tally_err find_subject(struct workflow_run *run)
{
    const bool wants_root = workflow_word_in(run->row->found, "manifest_root") &&
                            !workflow_has(run, "manifest_root");
    const bool wants_head = event_type_info(run->row->type)->head == HEAD_CLAIMED;
    const struct tally_subject_result *result = NULL;
    struct tally_diag diag = {""};

    if (!wants_root && !wants_head) return TALLY_OK;
    enum tally_err err =
        run->cluster.calls->subject(run->cluster.client, run->subject, &result, &diag);
    if (err == TALLY_E_NOT_FOUND)
        return context_failf(
            run->context, err,
            "%s is not registered in this ledger; check the name, or register it first",
            run->subject);
    if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
    if (wants_root) err = workflow_set_hash(run, "manifest_root", result->manifest_root);
    if (err == TALLY_OK && wants_head &&
        json_object_set_new(run->event, "expected_head",
                            out_json_hex(result->head, TALLY_HASH_BYTES)) != 0)
        err = context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    run->cluster.calls->free_result(result);
    return err;
}

/* A node of an older release would only report an undefined value. */
static enum tally_err check_cause(struct workflow_run *run)
{
    const char *cause = json_string_value(json_object_get(run->payload, "cause"));

    if (cause == NULL || strstr(cause, "_FAIRNESS") == NULL ||
        run->row->type == EVENT_APPROVAL_REJECTED)
        return TALLY_OK;
    return find_require_level(run, LEVEL_EVIDENCE, "--cause=fairness");
}

static enum tally_err find_all(struct workflow_run *run)
{
    const struct workflow *row = run->row;
    enum tally_err err = TALLY_OK;

    if (run->earlier != NULL) return find_again(run);
    if (row->answers_field != NULL && !workflow_has(run, row->answers_field))
        err = find_answered(run);
    if (err == TALLY_OK && row->find != NULL) err = row->find(run);
    if (err == TALLY_OK) err = find_emergency(run);
    return err == TALLY_OK ? find_subject(run) : err;
}

/* ---- one event ----------------------------------------------------------------------- */

enum tally_err workflow_begin(struct workflow_run *run)
{
    const enum event_subject_kind kind = event_type_info(run->row->type)->subject;
    const char *option = event_subject_word(kind);
    const enum tally_err err = run->context->remote == NULL ? TALLY_OK : remote_admit(run);

    if (err != TALLY_OK) return err;
    if (run->row == &workflow_register) return register_subject(run);
    return workflow_subject(run->context, option, kind, context_text(run->context, option),
                            run->subject);
}

/* Loads the event of an earlier attempt, if it has the same type and subject. */
static enum tally_err take_earlier(struct workflow_run *run)
{
    struct tally_diag diag = {""};
    struct bytes json = {0};

    if (run->before == NULL || run->before->type != run->row->type ||
        strcmp(run->before->subject, run->subject) != 0)
        return TALLY_OK;
    const enum tally_err err =
        event_json_encode(run->before->bytes, false, run->arena, &json, &diag);
    if (err != TALLY_OK) return context_fail(run->context, err, &diag);
    run->earlier = json_loadb((const char *)json.data, json.size, 0, NULL);
    run->now_ms = run->before->claimed_time_ms;
    return run->earlier == NULL ? context_fail(run->context, TALLY_E_NO_MEMORY, NULL)
                                : TALLY_OK;
}

static enum tally_err begin_event(struct workflow_run *run)
{
    const bool by_root =
        run->row->type == EVENT_ROOT_ROTATED || context_flag(run->context, "as-root");
    char payload[EVENT_PAYLOAD_NAME_SIZE];

    run->now_ms = clock_wall_ms();
    run->fields = event_payload(run->row->type);
    const enum tally_err err = take_earlier(run);
    if (err != TALLY_OK) return err;
    run->payload = json_object();
    run->event = json_pack("{s:s, s:o, s:O}", "subject", run->subject, "claimed_time_ms",
                           out_json_number(run->now_ms),
                           event_payload_name(run->row->type, payload), run->payload);
    if (run->event == NULL ||
        (by_root && json_object_set_new(run->event, "actor", json_string("")) != 0))
        return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    return TALLY_OK;
}

enum tally_err workflow_make(struct workflow_run *run)
{
    enum tally_err err = begin_event(run);

    if (err == TALLY_OK && run->row == &workflow_register) {
        err = register_make(run);
        return err == TALLY_OK ? once_find(run) : err;
    }
    if (err == TALLY_OK) err = report_path_take(run);
    if (err == TALLY_OK) err = take_options(run);
    if (err == TALLY_OK && run->row->take != NULL) err = run->row->take(run);
    if (err == TALLY_OK) err = check_cause(run);
    if (err == TALLY_OK) err = notes_take(run);
    if (err == TALLY_OK) err = take_bytes(run);
    if (err == TALLY_OK) err = workflow_commit_files(run);
    if (err == TALLY_OK) err = find_all(run);
    if (err == TALLY_OK) err = once_find(run);
    if (err == TALLY_OK && run->row->type == EVENT_DATASET_REGISTERED && run->repeated == NULL)
        err = data_set_take(run);
    return err;
}

enum tally_err workflow_encode(const struct workflow_run *run, size_t signers_count,
                               const struct tally_hash *ledger_id, struct bytes *ret_event,
                               struct tally_diag *diag)
{
    static const struct tally_hash any_ledger = {{1}};
    const struct draft_fill fill = {.ledger_id = ledger_id == NULL ? &any_ledger : ledger_id,
                                    .signers = run->signer,
                                    .signers_count = (uint32_t)signers_count,
                                    .time_ms = run->now_ms};
    json_t *draft = json_deep_copy(run->event);
    const enum tally_err err = draft == NULL
                                   ? TALLY_E_NO_MEMORY
                                   : draft_encode(draft, &fill, run->arena, ret_event, diag);

    json_decref(draft);
    return err;
}

void workflow_end(struct workflow_run *run)
{
    workflow_drop_staged(run);
    json_decref(run->payload);
    json_decref(run->event);
    json_decref(run->earlier);
    tally_manifest_free(&run->manifest);
    if (run->approvals != NULL) run->cluster.calls->free_result(run->approvals);
    if (run->serving != NULL) run->cluster.calls->free_result(run->serving);
}
