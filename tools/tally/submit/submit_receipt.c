/* Completes a submission once a node has responded.
 *
 * The receipt is verified before it is written, and OUT.pending is removed last: after the
 * receipt, the documents of an erasure and the wait for outside witnesses. A rerun can
 * therefore finish any of those steps. No file is replaced that may be a key, a trust file or
 * the receipt of another record. */
#include "submit/submit_receipt.h"

#include <jansson.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <tally/receipt.h>
#include <unistd.h>

#include "auditor/log/audit/reconcile.h"
#include "auditor/log/cluster.h"
#include "auditor/status/denial.h"
#include "auditor/status/effects.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/lines.h"
#include "base/text/redact.h"
#include "base/text/text.h"
#include "client/documents/documents_client.h"
#include "client/read/history.h"
#include "client/receipt_renew.h"
#include "client/terms.h"
#include "client/workflow/erase.h"
#include "formats/receipt/receipt.h"
#include "governance/rule_table/rules.h"
#include "output/out.h"
#include "submit/companion_stops.h"
#include "submit/data_users.h"
#include "submit/declaration.h"
#include "submit/event_phrase.h"
#include "submit/still_running.h"
#include "submit/summary.h"

/* ---- files that must not be replaced ---- */

enum content { REPLACEABLE, SAME_RECORD, OTHER_RECORD, MUST_STAY };

static bool read_extra(struct bytes file, struct arena *arena, struct proof_extra *ret_extra)
{
    struct tlogproof proof;

    return tlogproof_parse(file.data, file.size, &proof, NULL) == TALLY_OK &&
           receipt_read_extra(&proof, arena, ret_extra, NULL) == TALLY_OK;
}

/* An encrypted key has no seed line. The saved verifier quotes the marker of a trust file. */
static bool is_key_or_trust_file(const char *text)
{
    if (redact_find(text) != NULL || strstr(text, "tally-key v2") != NULL) return true;
    return strstr(text, "# tally ledger ") != NULL && !text_begins(text, "<!doctype html>");
}

static enum content classify_text(uint8_t *data, size_t *size, struct bytes proof,
                                  struct arena *arena)
{
    struct proof_extra there, ours;

    if (is_key_or_trust_file((const char *)data)) return MUST_STAY;
    if (lines_tidy(data, size, true, NULL) != TALLY_OK) return REPLACEABLE;
    if (!read_extra(bytes_of(data, *size), arena, &there)) return REPLACEABLE;
    /* A status proof is not a receipt: a newer one must replace it, above all if it says no. */
    if (there.shown_count > 0) return REPLACEABLE;
    if (!read_extra(proof, arena, &ours)) return OTHER_RECORD;
    return bytes_equal(ours.record, there.record) ? SAME_RECORD : OTHER_RECORD;
}

static enum content classify_file(const char *path, struct bytes proof)
{
    enum content content = REPLACEABLE;
    struct arena *arena = NULL;
    uint8_t *data = NULL;
    size_t size = 0;
    const enum tally_err err = file_read(path, LIMIT_PROOF_FILE_SIZE, &data, &size, NULL);

    if (err == TALLY_E_IO || arena_open(0, &arena) != TALLY_OK)
        content = MUST_STAY; /* an unreadable file may be a receipt */
    else if (err == TALLY_OK)
        content = classify_text(data, &size, proof, arena);
    arena_close(arena);
    if (data != NULL) explicit_bzero(data, size);
    free(data);
    return content;
}

static enum tally_err refuse_to_replace(const char *path, struct tally_diag *diag)
{
    return fail(diag, TALLY_E_CONFLICT,
                "'%.90s' already exists and may be a key, a trust file or another record's "
                "receipt, which are "
                "never overwritten; move it away, or choose another --out",
                path);
}

/* Creates the file, or replaces one that is not a receipt, such as the result of an interrupted
 * write. An existing receipt is kept, and is an error unless it is for the same record. */
static enum tally_err receipt_file_create(const char *path, struct bytes receipt,
                                          struct tally_diag *diag)
{
    const enum tally_err err = file_create(path, receipt, 0644, diag);

    if (err != TALLY_E_CONFLICT) return err;
    const enum content content = classify_file(path, receipt);
    if (content == REPLACEABLE) return file_write(path, receipt, 0644, diag);
    return content == SAME_RECORD ? TALLY_OK : refuse_to_replace(path, diag);
}

enum tally_err receipt_file_refresh(const char *path, struct bytes proof,
                                    struct tally_diag *diag)
{
    const enum tally_err err =
        disk_exists(path) ? TALLY_E_CONFLICT : file_create(path, proof, 0644, diag);

    if (err != TALLY_E_CONFLICT) return err;
    return classify_file(path, proof) >= OTHER_RECORD ? refuse_to_replace(path, diag)
                                                      : file_write(path, proof, 0644, diag);
}

enum tally_err receipt_file_protect(struct output *output, const char *path, bool receipts)
{
    struct stat info;

    if (stat(path, &info) != 0 || !S_ISREG(info.st_mode)) return TALLY_OK;
    const enum content content = classify_file(path, bytes_of("", 0));

    if (content < (receipts ? OTHER_RECORD : MUST_STAY)) return TALLY_OK;
    return output_failf(
        output, TALLY_E_CONFLICT,
        "'%s' already exists and may be %s, which is never overwritten; choose another file",
        path, content == MUST_STAY ? "a key or a trust file" : "a receipt");
}

bool receipt_file_holds(const char *path, struct bytes proof)
{
    return classify_file(path, proof) == SAME_RECORD;
}

/* ---- verifying ---- */

enum { WAIT_MS_MAX = 10 * 1000, PAUSE_MS = 250, TEXT_SIZE = 2048 };

/* Verifies the proof once. On failure, `diag` holds the reason. */
static enum tally_err check_once(struct receipt_judge *judge, struct bytes proof,
                                 uint64_t index, const struct submit_claim *claim,
                                 bool *ret_unwitnessed, struct tally_diag *diag)
{
    enum tally_verdict verdict = TALLY_VERDICT_NONE;
    struct tally_receipt *receipt = NULL;
    enum tally_err err = receipt_judge(judge, proof, NULL, &verdict, &receipt, diag);

    if (err != TALLY_OK) return err;
    *ret_unwitnessed = receipt->unwitnessed;
    if (receipt->index != index) {
        err = fail(diag, TALLY_E_PROOF, "the node sent a proof for the wrong record (%llu)",
                   (unsigned long long)receipt->index);
    } else if (claim != NULL &&
               memcmp(receipt->event_hash, claim->event_hash->bytes, TALLY_HASH_BYTES) != 0) {
        err = fail(diag, TALLY_E_MISMATCH, "the node sent a proof for a different event");
    } else if (claim != NULL && claim->allowed != (verdict == TALLY_VERDICT_ALLOWED)) {
        err = fail(
            diag, TALLY_E_MISMATCH,
            "the receipt proves that the event was %s, although the node reported the opposite",
            claim->allowed ? "not allowed" : "allowed");
    }
    tally_receipt_free(receipt);
    return err;
}

/* Requests a proof with one more cosignature. */
static enum tally_err request_cosignature(struct tally_client *client, uint64_t index,
                                          uint32_t cosigners, uint64_t left_ms,
                                          struct arena *arena, struct bytes *ret_proof,
                                          struct tally_diag *diag)
{
    const uint32_t want = cosigners < LIMIT_MEMBERS ? cosigners + 1 : LIMIT_MEMBERS;
    const uint32_t wait_ms = left_ms < WAIT_MS_MAX ? (uint32_t)left_ms : WAIT_MS_MAX;
    const struct tally_prove_result *result = NULL;
    const enum tally_err err =
        cluster_calls->prove(client, index, want, wait_ms, &result, diag);

    if (err != TALLY_OK) return err;
    *ret_proof = arena_copy(arena, bytes_of(result->proof.data, result->proof.size));
    cluster_calls->free_result(result);
    return ret_proof->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* Leaves a node that may lack the proofs of membership changes. Returns false if enough nodes
 * were tried. */
static bool try_another(struct tally_client *client, uint32_t *tries)
{
    if (++*tries >= CLIENT_TRIES_MAX) return false;
    cluster_next_node(cluster_of(client));
    return true;
}

enum tally_err submit_check(struct output *output, struct tally_client *client,
                            struct bytes trust, uint64_t index,
                            const struct submit_claim *claim, uint64_t deadline_ms,
                            struct arena *arena, struct bytes *proof, bool *ret_unwitnessed)
{
    struct tally_diag diag = {""};
    struct receipt_judge *judge = NULL;
    enum tally_err err = receipt_judge_open(trust, &judge, &diag);

    if (err != TALLY_OK) return output_fail(output, err, &diag);
    receipt_judge_assume_outsiders(judge, receipt_renew_expected(receipt_judge_trust(judge)));
    err = check_once(judge, *proof, index, claim, ret_unwitnessed, &diag);
    for (uint32_t tries = 0; err == TALLY_E_QUORUM || err == TALLY_E_SIGNATURE;) {
        if (err == TALLY_E_SIGNATURE && !try_another(client, &tries)) break;
        const uint64_t now_ms = clock_monotonic_ms();
        const uint32_t cosigners = err == TALLY_E_QUORUM ? receipt_judge_cosigners(judge) : 0;
        struct tally_diag why = {""};

        if (now_ms >= deadline_ms) break;
        const enum tally_err asked = request_cosignature(
            client, index, cosigners, deadline_ms - now_ms, arena, proof, &why);
        if (asked == TALLY_E_QUORUM) continue; /* none arrived while the node waited */
        if (asked != TALLY_OK && err == TALLY_E_SIGNATURE) break;
        if (asked != TALLY_OK) {
            receipt_judge_close(judge);
            return cluster_fail(output, asked, &why);
        }
        err = check_once(judge, *proof, index, claim, ret_unwitnessed, &diag);
        /* If the trust file lacks the further cosigners, nodes answer without waiting. */
        if (err == TALLY_E_QUORUM && receipt_judge_cosigners(judge) <= cosigners &&
            !try_another(client, &tries))
            (void)poll(NULL, 0, PAUSE_MS);
    }
    receipt_judge_close(judge);
    if (err == TALLY_OK) return TALLY_OK;
    (void)output_fail(output, err, &diag);
    if (err == TALLY_E_QUORUM)
        output_note(
            output,
            "record %llu is committed, but the cosignatures that the trust file requires "
            "did not arrive in time; run the same command again",
            (unsigned long long)index);
    return err;
}

enum tally_err submit_await_witnesses(struct output *output, struct documents_client *server,
                                      struct bytes trust, struct bytes proof, const char *path,
                                      uint64_t deadline_ms, struct arena *arena)
{
    struct tally_diag diag = {""};
    struct bytes renewed = {0};
    struct http_session *session = documents_client_session(server);
    enum tally_err err =
        receipt_renew_wait(trust, NULL, NULL, session, proof, 0, arena, &renewed, &diag);
    const uint64_t now_ms = clock_monotonic_ms();

    if (receipt_renew_retries(err) && now_ms < deadline_ms) {
        if (isatty(fileno(output->err)))
            output_note(output,
                        "the members' receipt is in %s; waiting for the outside witnesses",
                        path);
        err = receipt_renew_wait(trust, NULL, NULL, session, proof, deadline_ms - now_ms, arena,
                                 &renewed, &diag);
    }
    if (err == TALLY_OK) {
        err = file_write(path, renewed, 0644, &diag);
        return err == TALLY_OK ? TALLY_OK : output_fail(output, err, &diag);
    }
    if (err == TALLY_E_SPLIT_VIEW) return output_fail(output, err, &diag);
    output_note(output, "recorded, not yet witnessed: %s", diag.text);
    output_note(
        output,
        "do not record the event again; complete the members' receipt later with: tally "
        "prove --refresh=%s%s",
        path, err == TALLY_E_INVALID ? " --from-log=URL" : "");
    return TALLY_E_QUORUM;
}

enum tally_err submit_status(const struct submit *submit, enum tally_err err)
{
    return err == TALLY_OK && submit->unwitnessed ? TALLY_E_QUORUM : err;
}

/* A second rule fails if the rival has changed what the payload names. A resumed event may have
 * the signatures of absent people, and the receipt of a denial takes the name of --out. */
/* Such an event can never be allowed, so it gets no receipt, even if it was resumed. */
static bool is_overtaken_data(const struct submit *submit, const struct tally_outcome *outcome)
{
    return submit->may_race && submit->pending.event.type == EVENT_DATASET_REGISTERED &&
           outcome->failed_rules_count == 1 && outcome->failed_rules[0] == RULE_HEAD_MISMATCH;
}

/* Did a new stop fail only because another event came first, and can it be built again? */
static bool is_overtaken_stop(const struct submit *submit, const struct tally_outcome *outcome)
{
    if (!submit->may_race || submit->resumed) return false;
    /* Its pending file already occupies the name that the user chose. */
    if (submit->has_pending && submit->options.names_out) return false;
    if (outcome->failed_rules_count != 1) return false;
    return outcome->failed_rules[0] == RULE_HEAD_MISMATCH &&
           event_is_stop(&submit->pending.event);
}

bool submit_lost_race(struct submit *submit, const struct tally_outcome *outcome)
{
    if (is_overtaken_data(submit, outcome)) {
        output_note(submit->output, "another data set was registered first; comparing again");
        submit->passed_over = true;
        return true;
    }
    submit->passed_over = is_overtaken_stop(submit, outcome);
    if (submit->passed_over)
        output_note(submit->output, "another event changed %s first; trying again",
                    submit->pending.event.subject);
    return submit->passed_over;
}

/* ---- printing and storing ---- */

static void put_next(json_t *object, const struct submit *submit)
{
    struct region *region = region_open();
    const struct event_phrase phrase =
        event_phrase_of(&submit->pending.event, &(struct event_referents){0}, region);

    out_set_text(object, "next",
                 text_or_null(submit->next) != NULL ? submit->next : phrase.next);
    region_close(region);
}

static enum tally_err print_json(struct submit *submit, const struct tally_outcome *outcome)
{
    json_t *object = json_pack(
        "{s:o, s:o, s:o, s:s, s:b, s:o, s:o}", "index", out_json_number(outcome->index),
        "time_ms", out_json_number(outcome->time_ms), "time", out_json_time(outcome->time_ms),
        "verdict", outcome->allowed ? "allow" : "deny", "repeated", outcome->repeated,
        "failed_rules",
        denial_json(submit->client, submit->arena, &submit->pending.event, outcome),
        "event_hash", out_json_hash(submit->pending.event.hash.bytes));

    if (!outcome->allowed) out_set_text(object, "why", submit->causes);
    if (submit->notes != NULL) (void)json_object_set(object, "notes", submit->notes);
    if (submit->warnings != NULL) (void)json_object_set(object, "warnings", submit->warnings);
    if (submit->out != NULL) {
        out_put(object, "receipt", json_string(submit->out));
        out_put(object, "checked", json_boolean(submit->has_trust && !submit->unwitnessed));
        if (submit->unwitnessed) out_put(object, "unwitnessed", json_true());
    }
    if (submit->pending.event.type == EVENT_ERASURE_EXECUTED)
        out_put(object, "documents_deleted", out_json_number(submit->deleted));
    (void)json_object_set(object, "effects", submit->effects);
    if (outcome->allowed) put_next(object, submit);
    if (outcome->allowed) declaration_add_json(object, submit->client, &submit->pending.event);
    if (outcome->allowed) still_running_add_json(object, submit, NULL);
    if (outcome->allowed) data_users_add_json(object, submit);
    if (submit->extra != NULL) (void)json_object_update_missing(object, submit->extra);
    return out_json(submit->output, companion_stops_json(submit, object));
}

/* Corrects submit->effects if the dry run failed or the record has another decision. */
static enum tally_err settle_effects(struct submit *submit, const struct tally_outcome *outcome)
{
    static const struct tally_effects none = {.complete = true, .searches_unseen = true};
    struct output *output = submit->output;

    if (outcome->allowed && !submit->unasked && !submit->expects_denial) return TALLY_OK;
    json_decref(submit->effects);
    submit->effects = effects_json(outcome->allowed ? NULL : &none);
    if (submit->effects == NULL) return output_fail(output, TALLY_E_NO_MEMORY, NULL);
    if (outcome->allowed && !output->json)
        output_note(output, "the event's effects are unknown, because the dry run did not "
                            "report them; check 'tally status'");
    return TALLY_OK;
}

static const char *verification_text(const struct submit *submit)
{
    if (submit->unwitnessed) return "signed by the members but not yet witnessed";
    return submit->has_trust ? "verified" : "not verified (no --trust)";
}

/* Scripts read the line that begins with "record", so only a terminal can do without it. */
static void print_record(struct submit *submit, const struct tally_outcome *outcome,
                         const char *decision)
{
    struct output *output = submit->output;
    const bool is_verified = submit->has_trust && !submit->unwitnessed;

    submit_print_details(submit);
    if (output->verbose || !outcome->allowed || isatty(fileno(output->out)) != 1)
        out_line(output, NULL, "record %llu at %s: %s%s", (unsigned long long)outcome->index,
                 OUT_TIME_MS(outcome->time_ms), decision,
                 outcome->repeated ? " (already recorded earlier)" : "");
    if (submit->out != NULL && (output->verbose || !is_verified))
        out_line(output, NULL, "receipt in %s, %s", submit->out, verification_text(submit));
}

static void print_sequel(const struct submit *submit, const struct summary *summary)
{
    struct output *output = submit->output;

    if (submit->out == NULL)
        out_line(output, "unverified", "no proof of this result was obtained");
    if (submit->pending.event.type == EVENT_ERASURE_EXECUTED)
        out_line(output, "documents",
                 "%u deleted from this store; run 'tally documents purge' on every other copy",
                 submit->deleted);
    if (summary->restored != NULL)
        out_line(output, "restored", "%s at %s", summary->restored,
                 submit->pending.event.subject);
}

static void print_allowed(struct submit *submit, const struct tally_outcome *outcome)
{
    struct region *region = region_open();
    const struct summary summary =
        summary_of_record(cluster_of(submit->client), &submit->pending.event, outcome,
                          text_or_null(submit->next), region);

    out_line(submit->output, NULL, "%s", summary.line);
    if (!submit->quiet) {
        print_record(submit, outcome, "allowed");
        print_sequel(submit, &summary);
    }
    declaration_print(submit->output, submit->client, &submit->pending.event);
    still_running_print(submit, NULL);
    data_users_print(submit);
    if (!submit->quiet && summary.next != NULL) out_next(submit->output, "%s", summary.next);
    region_close(region);
}

static enum tally_err print_outcome(struct submit *submit, const struct tally_outcome *outcome)
{
    struct output *output = submit->output;
    char decision[TEXT_SIZE];
    enum tally_err err =
        submit_lost_race(submit, outcome) ? TALLY_E_CONFLICT : settle_effects(submit, outcome);

    if (err != TALLY_OK) return err;
    (void)denial_decision(submit->client, submit->arena, &submit->pending.event, outcome,
                          decision, sizeof decision);
    submit->index = outcome->index;
    companion_stops_after(submit, outcome);
    if (!outcome->allowed)
        denial_tell(output, submit->client,
                    &(struct denial){.event = &submit->pending.event,
                                     .outcome = outcome,
                                     .why = submit->expects_denial
                                                ? submit->causes_parts
                                                : (struct denial_why){.count = 0}});
    if (submit->options.is_step) {
        if (outcome->allowed) still_running_print(submit, NULL); /* it prints only warnings */
        return outcome->allowed ? TALLY_OK : TALLY_E_DENIED;
    }
    if (submit->quiet && outcome->allowed && output->json) return TALLY_OK;
    if (output->json)
        err = print_json(submit, outcome);
    else if (outcome->allowed)
        print_allowed(submit, outcome);
    else
        print_record(submit, outcome, decision);
    return err != TALLY_OK || outcome->allowed ? err : TALLY_E_DENIED;
}

/* Writes OUT.files. A failure is only a warning, because the receipt is valid without it. */
static void write_file_list(struct submit *submit)
{
    char path[DISK_PATH_MAX];
    struct tally_diag diag = {""};
    struct bytes there = {0};

    if (submit->files.size == 0) return;
    (void)snprintf(path, sizeof path, "%s.files", submit->out);
    const enum tally_err err = file_create(path, submit->files, 0644, &diag);

    if (err == TALLY_E_CONFLICT &&
        disk_read(path, submit->files.size, submit->arena, &there, NULL) == TALLY_OK &&
        bytes_equal(there, submit->files))
        return; /* written by an earlier attempt */
    if (err != TALLY_OK)
        output_note(submit->output,
                    "cannot write the file list that helps to diagnose a directory that fails "
                    "verification (the receipt is still valid): %s",
                    diag.text);
}

struct erasure {
    struct submit *submit;
    uint64_t index; /* of its record */
};

/* A node that left out an event could make the command delete a document which that event still
 * needs, so the list comes from a log that matches a cosigned checkpoint. */
static enum tally_err read_audited(void *context, struct inventory *inventory)
{
    const struct erasure *erasure = context;
    const struct submit_options *given = &erasure->submit->options;
    struct output *output = erasure->submit->output;
    const struct source_options options = {.location = given->cluster.urls,
                                           .trust_file = given->trust_file,
                                           .ca_file = given->cluster.ca_file,
                                           .timeout_ms = given->cluster.timeout_ms,
                                           .certificate = given->cluster.certificate};
    struct source source = {0};
    struct tally_hash ledger_id;
    enum tally_err err = source_open_nodes(output, &options, &source);

    if (err == TALLY_OK && source.checkpoint.checkpoint.size <= erasure->index)
        err = output_failf(output, TALLY_E_QUORUM, "no checkpoint covers the erasure yet");
    if (err == TALLY_OK) err = reconcile_read_log(output, &source, 1, inventory, &ledger_id);
    source_close(&source);
    return err;
}

/* Deletes the documents of an allowed erasure. OUT.pending still exists, so that the same
 * command can resume the deletion. */
static enum tally_err delete_erased(struct submit *submit, const struct tally_outcome *outcome)
{
    const struct event *event = &submit->pending.event;
    struct workflow_run run = {.context = submit->options.workflow,
                               .cluster = cluster_of(submit->client),
                               .ledger_id = &event->ledger_id};
    struct erasure erasure = {submit, outcome->index};
    const struct erase_log audited = {read_audited, &erasure};

    if (event->type != EVENT_ERASURE_EXECUTED || !outcome->allowed) return TALLY_OK;
    const enum tally_err err =
        erase_documents(&run, submit->has_trust ? &audited : NULL, event->erasure.commitments,
                        event->erasure.commitments_count, &submit->deleted);
    if (err != TALLY_OK)
        output_note(submit->output,
                    "the erasure is record %llu, but its documents may still be in the store; "
                    "%srun 'tally documents purge'",
                    (unsigned long long)outcome->index,
                    submit->out == NULL ? "" : "run the same command again, or ");
    return err;
}

enum tally_err submit_receipt(struct submit *submit, const struct tally_append_result *result,
                              uint64_t deadline_ms)
{
    struct output *output = submit->output;
    struct tally_diag diag = {""};
    enum tally_err err = TALLY_OK;

    if (result->outcomes_count != 1 || (submit->out != NULL && result->proofs_count != 1))
        return output_failf(
            output, TALLY_E_MALFORMED,
            "the node's response does not contain exactly one result for the submitted event");
    const struct tally_outcome *outcome = &result->outcomes[0];
    if (submit->out == NULL || is_overtaken_data(submit, outcome)) {
        err = delete_erased(submit, outcome);
        return err == TALLY_OK ? print_outcome(submit, outcome) : err;
    }

    struct bytes proof = bytes_of(result->proofs[0].data, result->proofs[0].size);
    if (submit->has_trust) {
        const struct submit_claim claim = {&submit->pending.event.hash, outcome->allowed};

        err = submit_check(output, submit->client, submit->trust, outcome->index, &claim,
                           deadline_ms, submit->arena, &proof, &submit->unwitnessed);
        if (err != TALLY_OK) {
            output_note(
                output,
                "the node reports that the event is record %llu and was %s, but this is "
                "unverified; no receipt was written and the signed event is kept in %s; "
                "run the same command to try again",
                (unsigned long long)outcome->index, outcome->allowed ? "allowed" : "denied",
                submit->pending_path);
            return err;
        }
    }
    err = receipt_file_create(submit->out, proof, &diag);
    if (err != TALLY_OK)
        output_note(output,
                    "the event is record %llu and was %s, but its receipt was not written; the "
                    "signed event is kept in %s",
                    (unsigned long long)outcome->index, outcome->allowed ? "allowed" : "denied",
                    submit->pending_path);
    if (err != TALLY_OK) return output_fail(output, err, &diag);
    write_file_list(submit);
    err = delete_erased(submit, outcome);
    if (err != TALLY_OK) return err;
    if (submit->unwitnessed) { /* an interrupted wait resumes from OUT.pending */
        err = submit_await_witnesses(output, submit->options.workflow->documents, submit->trust,
                                     proof, submit->out, deadline_ms, submit->arena);
        if (err != TALLY_OK && err != TALLY_E_QUORUM) return err;
        submit->unwitnessed = err != TALLY_OK;
    }
    err = disk_remove(submit->pending_path, &diag);
    if (err != TALLY_OK) return output_fail(output, err, &diag);
    return print_outcome(submit, outcome);
}

/* ---- an event that someone else has submitted ---- */

bool submit_find_record(struct submit *submit, struct record *ret_record)
{
    const struct tally_get_result *result = NULL;

    if (cluster_calls->event(submit->client, submit->pending.event.hash.bytes, &result, NULL) !=
        TALLY_OK)
        return false;
    const struct bytes leaf =
        arena_copy(submit->arena, bytes_of(result->record.data, result->record.size));

    cluster_calls->free_result(result);
    return leaf.data != NULL &&
           record_decode(leaf, submit->arena, ret_record, NULL) == TALLY_OK &&
           ret_record->kind == RECORD_EVENT;
}

enum tally_err submit_receipt_of(struct submit *submit, const struct record *record,
                                 uint64_t deadline_ms)
{
    const struct record_decision *decision = &record->event.decision;
    const struct tally_outcome outcome = {.index = record->index,
                                          .time_ms = record->time_ms,
                                          .allowed = decision->allowed,
                                          .repeated = true,
                                          .failed_rules = decision->failed_rules,
                                          .failed_rules_count = decision->failed_rules_count,
                                          .policy_version = decision->policy_version};
    const struct tally_prove_result *proved = NULL;
    struct tally_diag diag = {""};
    enum tally_err err =
        cluster_calls->prove(submit->client, record->index, 0, WAIT_MS_MAX, &proved, &diag);

    if (err != TALLY_OK) return cluster_fail(submit->output, err, &diag);
    const struct tally_append_result result = {&outcome, 1, &proved->proof, 1};

    err = submit_receipt(submit, &result, deadline_ms);
    cluster_calls->free_result(proved);
    return err;
}

/* ---- an event that --once has found ---- */

/* Saves a receipt under the first default name that is free or holds it already, so that
 * repeated jobs add no files. A default name ends in TYPE.tlog-proof or TYPE.N.tlog-proof. */
static enum tally_err save_under_default_name(struct submit *submit, struct bytes proof,
                                              struct tally_diag *diag)
{
    const char *name = submit->out;
    size_t stem = strlen(name) - strlen(".tlog-proof");
    char pending[DISK_PATH_MAX + 32], *path = arena_alloc(submit->arena, DISK_PATH_MAX);

    if (path == NULL) return TALLY_E_NO_MEMORY;
    while (strchr(".0123456789", name[stem - 1]) != NULL) stem--;
    submit->out = path;
    for (uint32_t n = 1;; n++) {
        char number[16] = "";

        if (n > 1) (void)snprintf(number, sizeof number, ".%u", n);
        (void)snprintf(path, DISK_PATH_MAX, "%.*s%s.tlog-proof", (int)stem, name, number);
        (void)snprintf(pending, sizeof pending, "%s.pending", path);
        if (receipt_file_holds(path, proof)) return TALLY_OK;
        if (disk_exists(pending) || disk_exists(path)) continue;
        const enum tally_err err = receipt_file_create(path, proof, diag);

        if (err != TALLY_E_CONFLICT) return err;
    }
}

static enum tally_err prove_found(struct submit *submit, const struct history_event *found,
                                  uint64_t deadline_ms, struct bytes *ret_proof)
{
    const struct tally_prove_result *proved = NULL;
    const struct submit_claim claim = {&found->event.hash, .allowed = true};
    struct tally_diag diag = {""};
    enum tally_err err =
        cluster_calls->prove(submit->client, found->index, 0, WAIT_MS_MAX, &proved, &diag);

    if (err != TALLY_OK) return cluster_fail(submit->output, err, &diag);
    *ret_proof = arena_copy(submit->arena, bytes_of(proved->proof.data, proved->proof.size));
    cluster_calls->free_result(proved);
    if (ret_proof->data == NULL) return output_fail(submit->output, TALLY_E_NO_MEMORY, NULL);
    if (!submit->has_trust) return TALLY_OK;
    return submit_check(submit->output, submit->client, submit->trust, found->index, &claim,
                        deadline_ms, submit->arena, ret_proof, &submit->unwitnessed);
}

enum tally_err submit_receipt_found(struct submit *submit, const struct history_event *found)
{
    const uint64_t deadline_ms = clock_monotonic_ms() + submit->options.cluster.timeout_ms;
    const struct event *pending = &submit->pending.event;
    struct tally_diag diag = {""};
    struct bytes proof = {0};

    if (submit->options.dry_run) submit->out = NULL;
    if (submit->out == NULL) return TALLY_OK;
    enum tally_err err = prove_found(submit, found, deadline_ms, &proof);

    if (err != TALLY_OK) return err;
    if (submit->has_pending && strcmp(pending->actor, found->event.actor) == 0 &&
        memcmp(pending->id, found->event.id, sizeof pending->id) == 0)
        (void)!disk_remove(submit->pending_path, NULL); /* it has lost the race for its id */
    if (submit->options.names_out && disk_exists(submit->out) &&
        !receipt_file_holds(submit->out, proof))
        return output_failf(submit->output, TALLY_E_INVALID,
                            "'%s' already exists and is not the receipt of record %llu, which "
                            "has this event; choose another --out",
                            submit->out, (unsigned long long)found->index);
    err = submit->options.names_out ? receipt_file_create(submit->out, proof, &diag)
                                    : save_under_default_name(submit, proof, &diag);
    if (err != TALLY_OK && submit->options.names_out)
        return output_fail(submit->output, err, &diag);
    if (err != TALLY_OK) {
        output_note(submit->output, "warning: the receipt cannot be saved: %s", diag.text);
        submit->out = NULL;
        return TALLY_OK;
    }
    write_file_list(submit);
    if (!submit->unwitnessed) return TALLY_OK;
    err = submit_await_witnesses(submit->output, submit->options.workflow->documents,
                                 submit->trust, proof, submit->out, deadline_ms, submit->arena);
    submit->unwitnessed = err != TALLY_OK;
    return err;
}
