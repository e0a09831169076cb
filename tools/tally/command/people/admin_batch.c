#include "command/people/admin_batch.h"

#include <ctype.h>
#include <jansson.h>
#include <string.h>

#include "auditor/status/denial.h"
#include "auditor/status/effects.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/workflow/warnings.h"
#include "formats/event/draft.h"
#include "submit/absent_signers.h"
#include "submit/preview.h"
#include "submit/signing/signed_summary.h"
#include "submit/submit_receipt.h"

/* ---- the dry run ---- */

/* A node judges each event alone, so its remarks would call such an endpoint unregistered. */
static bool follows_new_endpoint(const struct event *events, uint32_t at)
{
    for (uint32_t i = 0; i < at; i++)
        if (events[i].type == EVENT_ENDPOINT_REGISTERED) return true;
    return false;
}

static enum tally_err judge(struct cli *cli, struct tally_client *client,
                            const struct event *events, uint32_t at,
                            const struct tally_ask_result *result, bool is_told)
{
    const struct tally_outcome outcome =
        batch_file_outcome(events, at, &result->outcome, cli->region);

    if (!outcome.allowed) {
        denial_tell(cli->output, client,
                    &(struct denial){.event = &events[at],
                                     .outcome = &outcome,
                                     .why = denial_why_of(result)});
        return TALLY_E_DENIED;
    }
    if (!result->outcome.allowed || is_told) return TALLY_OK;
    const json_t *effects = cli_keep(cli, effects_json(result->effects));

    for (size_t i = 0; i < result->remarks_count && !follows_new_endpoint(events, at); i++)
        cli_note(cli, "%s", result->remarks[i]);
    if (!cli->output->json && effects != NULL && !effects_none(effects))
        effects_print(cli->output, effects);
    return TALLY_OK;
}

/* With `is_told`, the signer has just read the remarks and the effects. */
static enum tally_err foresee(struct cli *cli, struct tally_client *client,
                              const struct event *events, uint32_t count, bool is_told,
                              struct tally_diag *diag)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct tally_ask_result *result = NULL;
        enum tally_err err =
            cluster_foresee(cluster_of(client), events[i].bytes, true, &result, diag);

        if (err != TALLY_OK) return err;
        err = judge(cli, client, events, i, result, is_told);
        cluster_calls->free_result(result);
        if (err != TALLY_OK) return err;
    }
    return TALLY_OK;
}

enum tally_err admin_batch_foresee(struct cli *cli, struct tally_client *client,
                                   const struct event *events, uint32_t count,
                                   struct tally_diag *diag)
{
    return foresee(cli, client, events, count, false, diag);
}

json_t *admin_batch_warn(struct cli *cli, struct tally_client *client,
                         const struct event *events, uint32_t count)
{
    json_t *warnings = cli_keep(cli, allocated(json_array()));

    for (uint32_t i = 0; i < count; i++) {
        json_auto_t *own = warnings_of_event(cluster_of(client), &events[i], NULL);

        /* Grants for several scopes can undo the same revocation. */
        JSON_EACH (own, each) (void)out_insert_sorted(warnings, json_string_value(each));
    }
    preview_print_warnings(cli->output, warnings);
    return warnings;
}

/* ---- receipts ---- */

/* Errors, not printed: TALLY_E_NOT_FOUND, those of the client and of record_decode(). */
static enum tally_err find_record(struct admin_batch *batch, const struct event *event,
                                  struct record *ret_record, struct tally_diag *diag)
{
    struct region *region = batch->cli->region;
    const struct tally_get_result *found = NULL;
    const enum tally_err err =
        cluster_calls->event(batch->submit.client, event->hash.bytes, &found, diag);

    if (err != TALLY_OK) return err;
    const struct bytes leaf =
        region_copy(region, bytes_of(found->record.data, found->record.size));

    cluster_calls->free_result(found);
    return record_decode(leaf, region_arena(region), ret_record, diag);
}

static enum tally_err save_receipt(struct admin_batch *batch, const struct event *event,
                                   uint64_t index)
{
    struct submit *submit = &batch->submit;

    if (text_same(cli_text_if_any(batch->cli, "ack"), "committed")) return TALLY_OK;
    options_name_receipt(batch->cli, event->subject, event->type, 0);
    submit->out = batch->cli->receipt;
    submit->unwitnessed = false;
    const enum tally_err err =
        submit_receipt_found(submit, &(struct history_event){.index = index, .event = *event});

    if (err != TALLY_E_QUORUM || !submit->unwitnessed) return err;
    /* Each further receipt would wait for the same witnesses. */
    submit->options.cluster.timeout_ms = 0;
    batch->unwitnessed = true;
    return TALLY_OK;
}

/* Saves the receipts of the recorded batch, and removes its file. `steps` are those of its
 * events, or NULL for an earlier attempt. */
static enum tally_err conclude(struct admin_batch *batch, struct admin_step *steps)
{
    struct cli *cli = batch->cli;
    struct tally_diag diag = {""};
    bool denied = false;

    for (uint32_t i = 0; i < batch->file.count; i++) {
        const struct event *event = &batch->file.events[i];
        struct record record;
        enum tally_err err = find_record(batch, event, &record, &diag);

        if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
        if (record.kind != RECORD_EVENT || !record.event.decision.allowed) {
            cli_note(cli, "%s was denied; see 'tally get --index=%llu'",
                     event_type_name(event->type), (unsigned long long)record.index);
            denied = true;
            continue;
        }
        err = save_receipt(batch, event, record.index);
        if (err != TALLY_OK) return err;
        if (steps != NULL) steps[i].index = record.index;
    }
    const enum tally_err err = batch->owns_file ? disk_remove(batch->path, &diag) : TALLY_OK;

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    batch->has_file = false;
    if (!denied) return TALLY_OK;
    return cli_failf(cli, TALLY_E_DENIED,
                     "the ledger has denied a part of the events; their actor can repeat the "
                     "original command, which keeps what was allowed");
}

/* ---- opening ---- */

static enum tally_err load_cosigners(struct admin_batch *batch)
{
    struct submit *submit = &batch->submit;
    const char *with = cli_text(batch->cli, "with");
    enum tally_err err = TALLY_OK;
    char text[DISK_PATH_MAX];

    submit->signers =
        region_zalloc(batch->cli->region, LIMIT_EVENT_SIGNERS, sizeof(struct signer));
    while (err == TALLY_OK && text_part(&with, text, sizeof text)) {
        if (submit->signers_count + 1 == LIMIT_EVENT_SIGNERS)
            return cli_invalid(
                batch->cli,
                "--with lists too many keys; an event can have at most %d additional signers",
                LIMIT_EVENT_SIGNERS - 1);
        err = signers_load(submit->output, submit->client, "with", text,
                           &submit->signers[submit->signers_count++]);
    }
    return err;
}

/* The file lies beside the receipts. */
static const char *pending_path(struct cli *cli, const char *subject, const char *label)
{
    options_name_receipt(cli, subject, EVENT_PRINCIPAL_REGISTERED, 0);
    const int folder_size = (int)(text_last_segment(cli->receipt) - cli->receipt);

    return region_printf(cli->region, "%.*s%s.%s.pending", folder_size, cli->receipt,
                         text_last_segment(subject), label);
}

static enum tally_err resume(struct admin_batch *batch)
{
    struct cli *cli = batch->cli;
    struct tally_diag diag = {""};
    struct record record;
    enum tally_err err = batch_file_read(batch->path, cli->region, &batch->file, &diag);

    if (err == TALLY_E_NOT_FOUND) return TALLY_OK;
    if (err != TALLY_OK)
        return cli_failf(cli, err, "cannot resume %s; delete that file to start again",
                         diag.text);
    err = find_record(batch, &batch->file.events[0], &record, &diag);
    if (err == TALLY_OK) return conclude(batch, NULL);
    if (err != TALLY_E_NOT_FOUND) return cluster_fail(cli->output, err, &diag);
    batch->has_file = true;
    return TALLY_OK;
}

enum tally_err admin_batch_open(struct cli *cli, const char *subject, const char *label,
                                struct admin_batch *ret_batch)
{
    const struct submit_options options = {.cluster = options_cluster(cli),
                                           .key_file = cli_text(cli, "key"),
                                           .trust_file = cli_text(cli, "trust"),
                                           .documents = cli_text_if_any(cli, "documents"),
                                           .as_root = cli_any(cli, "as-root"),
                                           .ack =
                                               "committed", /* conclude() gets the receipts */
                                           .workflow = &cli->context};

    *ret_batch =
        (struct admin_batch){.cli = cli, .subject = subject, .now_ms = clock_wall_ms()};
    enum tally_err err = submit_open(cli->output, &options, &ret_batch->submit);

    if (err == TALLY_OK) err = load_cosigners(ret_batch);
    if (err == TALLY_OK) err = submit_ledger(&ret_batch->submit);
    if (err != TALLY_OK || cli_flag(cli, "dry-run")) return err;
    ret_batch->path = pending_path(cli, subject, label);
    ret_batch->owns_file = true;
    return resume(ret_batch);
}

void admin_batch_close(struct admin_batch *batch)
{
    submit_close(&batch->submit);
}

/* ---- the events ---- */

/* Returns the number of steps from `first` on that have the same signers. */
static uint32_t run_length(const struct admin_batch *batch, uint32_t first)
{
    uint32_t end = first;

    while (end < batch->steps_count &&
           batch->steps[end].is_actors_own == batch->steps[first].is_actors_own)
        end++;
    return end - first;
}

const struct event *admin_batch_earlier(const struct admin_batch *batch, enum event_type type)
{
    for (uint32_t i = 0; batch->has_file && i < batch->file.count; i++)
        if (batch->file.events[i].type == type) return &batch->file.events[i];
    return NULL;
}

uint64_t admin_batch_time_ms(const struct admin_batch *batch, enum event_type type)
{
    const struct event *earlier = admin_batch_earlier(batch, type);

    return earlier != NULL ? earlier->claimed_time_ms : batch->now_ms;
}

struct admin_step *admin_batch_add(struct admin_batch *batch, enum event_type type,
                                   json_t *payload, const char *action)
{
    struct cli *cli = batch->cli;
    char *key = region_strdup(cli->region, event_type_name(type));

    *strchr(key, '.') = '_';
    json_t *draft = allocated(json_pack("{s:s, s:o}", "subject", batch->subject, key, payload));

    if (batch->submit.options.as_root) out_put(draft, "actor", json_string(""));
    REGION_APPEND(cli->region, batch->steps, batch->steps_count,
                  (struct admin_step){type, cli_keep(cli, draft), .action = action});
    return &batch->steps[batch->steps_count - 1];
}

static enum tally_err encode_step(struct admin_batch *batch, uint32_t at,
                                  struct tally_diag *diag)
{
    const struct submit *submit = &batch->submit;
    const struct admin_step *step = &batch->steps[at];
    const uint32_t cosigners = step->is_actors_own ? 0 : submit->signers_count;
    struct tally_signer signers[LIMIT_EVENT_SIGNERS] = {submit->actor};
    const struct draft_fill fill = {
        .ledger_id = &submit->ledger_id,
        .signers = signers,
        .signers_count = cosigners + 1,
        .earlier = batch->has_file && at < batch->file.count ? &batch->file.events[at] : NULL,
        .time_ms = batch->now_ms};
    struct bytes encoded = {0};

    for (uint32_t i = 0; i < cosigners; i++) {
        const uint8_t *key = submit->signers[i].public_key.bytes;

        if (pubkey_is_passkey(pubkey_unwrap(key)) && run_length(batch, at) > 1)
            return fail(
                diag, TALLY_E_INVALID,
                "--with: a passkey signs only one event at a time; name a key of another "
                "kind, or record the events with their own commands");
        signers[i + 1].public_key = key;
        signers[i + 1].meaning = submit->signers[i].meaning;
    }
    const enum tally_err err = draft_encode(step->draft, &fill, submit->arena, &encoded, diag);

    return err == TALLY_OK ? event_decode(encoded, submit->arena, &batch->events[at], diag)
                           : err;
}

/* Begins the file of the steps from `first` on that have the same signers. */
static enum tally_err new_file(const struct admin_batch *batch, uint32_t first,
                               struct batch_file *ret_file, struct tally_diag *diag)
{
    struct region *region = batch->cli->region;
    const uint32_t count = run_length(batch, first);
    struct bytes *encoded = region_zalloc(region, count, sizeof *encoded);

    for (uint32_t i = 0; i < count; i++) encoded[i] = batch->events[first + i].bytes;
    return batch_file_new(encoded, count, region, ret_file, diag);
}

static enum tally_err refuse_other_events(const struct admin_batch *batch)
{
    return cli_failf(
        batch->cli, TALLY_E_CONFLICT,
        "'%s' contains other events, because the options or the ledger have changed; "
        "repeat the command that created the file, or delete it and tell the signers, who can "
        "still record events that wait on the server",
        batch->path);
}

enum tally_err admin_batch_check(struct admin_batch *batch)
{
    struct cli *cli = batch->cli;
    struct batch_file *wanted = region_zalloc(cli->region, 1, sizeof *wanted);
    struct tally_diag diag = {""};
    enum tally_err err = TALLY_OK;

    if (batch->steps_count == 0) return batch->has_file ? refuse_other_events(batch) : TALLY_OK;
    batch->events = region_zalloc(cli->region, batch->steps_count, sizeof *batch->events);
    for (uint32_t i = 0; err == TALLY_OK && i < batch->steps_count; i++)
        err = encode_step(batch, i, &diag);
    if (err == TALLY_OK) err = new_file(batch, 0, wanted, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (batch->has_file && !batch_file_same(wanted, &batch->file))
        return refuse_other_events(batch);
    err = admin_batch_foresee(cli, batch->submit.client, batch->events, batch->steps_count,
                              &diag);
    if (err == TALLY_OK)
        batch->warnings =
            admin_batch_warn(cli, batch->submit.client, batch->events, batch->steps_count);
    if (err == TALLY_E_DENIED) cli_note(cli, "nothing was recorded");
    return err == TALLY_OK || err == TALLY_E_DENIED ? err
                                                    : cluster_fail(cli->output, err, &diag);
}

/* ---- recording ---- */

/* The sentence about a newcomer covers the events that follow it, except a delegation. */
static void print_done(struct cli *cli, const struct event *events, uint32_t count)
{
    const char *line = "";

    for (uint32_t at = 0; at < count;) {
        uint32_t covered = 1;

        while (events[at].type == EVENT_PRINCIPAL_REGISTERED && at + covered < count &&
               events[at + covered].type != EVENT_DELEGATION_GRANTED)
            covered++;
        const char *past = signed_headline(&events[at], covered, cli->region).past;

        line = region_printf(cli->region, "%s%s%c%s.", line, at == 0 ? "" : " ",
                             toupper((unsigned char)past[0]), past + 1);
        at += covered;
    }
    if (count > 0) cli_line(cli, NULL, "%s", line);
}

static enum tally_err sign_and_store(struct admin_batch *batch, struct tally_diag *diag)
{
    const struct submit *submit = &batch->submit;
    struct batch_file *file = &batch->file;
    enum tally_err err = batch_file_sign(file, &submit->key.signer, diag);

    for (uint32_t i = 0; err == TALLY_OK && i < submit->signers_count; i++)
        if (submit->signers[i].signs_now && !batch_file_is_signed(file))
            err = batch_file_sign(file, &submit->signers[i].key.signer, diag);
    if (err != TALLY_OK) return err;
    err = batch_file_write(batch->path, file, batch->has_file, diag);
    if (err == TALLY_E_CONFLICT)
        return fail(diag, err, "another process has just created '%s'; run the command again",
                    batch->path);
    batch->has_file = err == TALLY_OK;
    return err;
}

/* A delegation needs another meaning of the actor's signature, so it cannot be in the batch. */
static enum tally_err sign_sequel(struct admin_batch *batch, struct tally_diag *diag)
{
    const uint32_t last = batch->steps_count - 1;
    struct batch_file *sequel = region_zalloc(batch->cli->region, 1, sizeof *sequel);

    if (!batch->steps[last].is_sequel || !admin_batch_waits(batch) || batch->file.count == 1)
        return TALLY_OK;
    TRY(new_file(batch, last, sequel, diag));
    TRY(batch_file_sign(sequel, &batch->submit.key.signer, diag));
    batch->file.sequel = sequel;
    return TALLY_OK;
}

bool admin_batch_has_left_sequel(const struct admin_batch *batch)
{
    return batch->file.sequel != NULL && batch->submit.on_server;
}

bool admin_batch_waits(const struct admin_batch *batch)
{
    return batch->has_file && !batch_file_is_signed(&batch->file);
}

static enum tally_err send_file(struct admin_batch *batch)
{
    struct cli *cli = batch->cli;
    const struct tally_append_result *result = NULL;
    struct tally_diag diag = {""};

    if (!batch_file_is_signed(&batch->file)) absent_signers_offer(&batch->submit, &batch->file);
    if (!batch_file_is_signed(&batch->file)) {
        absent_signers_tell(&batch->submit, &batch->file, batch->path);
        return TALLY_E_SIGNERS;
    }
    const struct bytes encoded = batch_file_batch(&batch->file);

    if (encoded.data == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    const enum tally_err err = cluster_calls->append(
        batch->submit.client, encoded.data, encoded.size, TALLY_ACK_COMMITTED, &result, &diag);

    if (err == TALLY_OK) {
        cluster_calls->free_result(result);
        return TALLY_OK;
    }
    (void)cluster_fail(cli->output, err, &diag);
    cli_note(cli, "run the same command again, which cannot record the events twice");
    return err;
}

enum tally_err admin_batch_record(struct admin_batch *batch)
{
    for (uint32_t first = 0; first < batch->steps_count; first += run_length(batch, first)) {
        struct tally_diag diag = {""};
        enum tally_err err =
            batch->has_file ? TALLY_OK : new_file(batch, first, &batch->file, &diag);

        if (err == TALLY_OK) err = sign_and_store(batch, &diag);
        if (err == TALLY_OK) err = sign_sequel(batch, &diag);
        if (err != TALLY_OK) return cli_fail(batch->cli, err, &diag);
        if (first > 0 && admin_batch_waits(batch) && !batch->cli->output->json)
            print_done(batch->cli, batch->events, first);
        err = send_file(batch);
        if (err == TALLY_OK) err = conclude(batch, &batch->steps[first]);
        if (err != TALLY_OK) return err;
    }
    return TALLY_OK;
}

/* ---- the result ---- */

static void print_steps(const struct admin_batch *batch)
{
    for (uint32_t i = 0; i < batch->steps_count; i++) {
        const struct admin_step *step = &batch->steps[i];

        if (step->index == 0)
            cli_line(batch->cli, "planned", "%s", step->action);
        else
            cli_line(batch->cli, "done", "%s (record %llu)", step->action,
                     (unsigned long long)step->index);
    }
}

void admin_batch_print(const struct admin_batch *batch)
{
    struct cli *cli = batch->cli;
    uint32_t done = 0;

    while (done < batch->steps_count && batch->steps[done].index != 0) done++;
    if (done > 0 && !admin_batch_waits(batch)) print_done(cli, batch->events, done);
    if (cli->output->verbose || cli_flag(cli, "dry-run")) print_steps(batch);
}

json_t *admin_batch_json(const struct admin_batch *batch)
{
    json_t *events = json_array();

    for (uint32_t i = 0; i < batch->steps_count; i++) {
        const struct admin_step *step = &batch->steps[i];

        out_push_pack(events, "{s:s, s:s, s:o*}", "event", event_type_name(step->type), "text",
                      step->action, "index",
                      step->index == 0 ? NULL : out_json_number(step->index));
    }
    json_t *object = json_pack("{s:o, s:O*}", "events", events, "warnings", batch->warnings);

    if (!admin_batch_waits(batch)) return object;
    json_t *missing = json_pack("{s:s, s:o, s:o}", "pending", batch->path, "event_hash",
                                out_json_hash(batch->file.events[0].hash.bytes), "missing",
                                submit_json_missing(&batch->file.signing));

    return absent_signers_json(&batch->submit, out_extended(object, missing));
}

/* ---- a batch that somebody else has drafted ---- */

static enum tally_err record_foreign(struct admin_batch *batch, bool is_told)
{
    struct cli *cli = batch->cli;
    const struct batch_file *file = &batch->file;
    struct tally_diag diag = {""};
    const uint32_t first = batch->steps_count;
    struct record record;

    for (const struct event *event = file->events; event < file->events + file->count; event++)
        REGION_APPEND(cli->region, batch->steps, batch->steps_count,
                      (struct admin_step){event->type,
                                          .action = region_printf(cli->region, "%s of %s",
                                                                  event_type_name(event->type),
                                                                  event->subject)});
    enum tally_err err = find_record(batch, &file->events[0], &record, &diag);

    if (err == TALLY_OK) return conclude(batch, &batch->steps[first]);
    if (err == TALLY_E_NOT_FOUND)
        err = foresee(cli, batch->submit.client, file->events, file->count, is_told, &diag);
    if (err == TALLY_E_DENIED)
        return cli_failf(cli, err, "%s",
                         first == 0 ? "nothing was recorded"
                                    : "the batch is recorded, but not its delegation; its "
                                      "actor must repeat the original command");
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    err = send_file(batch);
    return err == TALLY_OK ? conclude(batch, &batch->steps[first]) : err;
}

enum tally_err admin_batch_submit(struct cli *cli, const struct batch_file *file,
                                  const char *path, json_t *extra)
{
    struct admin_batch batch = {.cli = cli, .path = path, .file = *file, .has_file = true};
    const struct submit_options options = {.cluster = options_cluster(cli),
                                           .trust_file = cli_text(cli, "trust"),
                                           .documents = cli_text_if_any(cli, "documents"),
                                           .ack =
                                               "committed", /* conclude() gets the receipts */
                                           .workflow = &cli->context};
    enum tally_err err = submit_open(cli->output, &options, &batch.submit);

    if (err == TALLY_OK) err = record_foreign(&batch, out_is(extra, "verdict", "allow"));
    if (err == TALLY_OK && file->sequel != NULL) {
        batch.file = *file->sequel;
        err = record_foreign(&batch, false);
    }
    if (err == TALLY_OK || (err == TALLY_E_SIGNERS && admin_batch_waits(&batch))) {
        json_t *object = cli_keep(cli, allocated(admin_batch_json(&batch)));

        out_put(object, "sent", json_boolean(err == TALLY_OK));
        /* The caller's list of the events may have more details. */
        (void)json_object_update_missing(object, extra);
        for (uint32_t i = 0; i < file->count; i++)
            (void)json_object_update_missing(
                json_array_get(json_object_get(object, "events"), i),
                json_array_get(json_object_get(extra, "events"), i));
        if (cli->output->json && out_json(cli->output, json_incref(object)) != TALLY_OK)
            err = TALLY_E_IO;
        if (!cli->output->json && err == TALLY_OK) print_done(cli, file->events, file->count);
        if (!cli->output->json && err == TALLY_OK && file->sequel != NULL)
            print_done(cli, file->sequel->events, 1);
        if (!cli->output->json && cli->output->verbose) print_steps(&batch);
    }
    admin_batch_close(&batch);
    return err == TALLY_OK && batch.unwitnessed ? TALLY_E_QUORUM : err;
}
