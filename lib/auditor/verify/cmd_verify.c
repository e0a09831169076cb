/* `tally verify`: verifies a receipt, a status proof, an evidence pack or a fork proof
 * against a trust file, offline.
 *
 * The file's content selects among a receipt, a pack and a fork proof. Only --environment or
 * --endpoint asks whether an artifact may run, because a receipt proves that something was
 * recorded and not that it still holds. A script may rely on the exit status alone, so a
 * valid proof of a denial, of an internal record or of a fork never gives 0. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tally/manifest.h>
#include <tally/receipt.h>

#include "artifact/file_list.h"
#include "artifact/prompt_layers.h"
#include "auditor/evidence/pack/pack.h"
#include "auditor/evidence/pack/pack_archive.h"
#include "auditor/evidence/pack/pack_folder.h"
#include "auditor/log/export/fork.h"
#include "auditor/status/answer.h"
#include "auditor/verify/question.h"
#include "base/assert.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/text/duration.h"
#include "base/text/text.h"
#include "cli/cli.h"
#include "client/workflow/register/folder.h"
#include "crypto/hash.h"
#include "crypto/webauthn.h"
#include "formats/event/event.h"
#include "formats/note/tlogproof.h"
#include "formats/note/trust.h"
#include "formats/receipt/receipt.h"
#include "formats/record/proof_extra.h"
#include "formats/record/record.h"
#include "governance/rule_table/rules.h"
#include "program/allocated.h"

/* ---- the question of a status proof ------------------------------------------------------ */

/* Guesses the question for which a status proof was made.
 *
 * A proof holds state entries, and not its question. The keys of the entries show which
 * artifact and place were looked up. A guess proves nothing; only a verification with it does.
 * Thread-safe. */

/* docs/spec/status-proofs.md defines the keys. */

enum { QUESTIONS_MAX = 32, ROOT_END = 2 + TALLY_HASH_BYTES };

/* Returns the path in a key that begins with `start`, up to a zero byte; or NULL. */
static json_t *path_in(struct bytes key, const char *start)
{
    if (!bytes_begin_with(key, text_bytes(start))) return NULL;
    const char *path = (const char *)key.data + 1;

    return json_stringn(path, strnlen(path, key.size - 1));
}

/* An answer reads one list of approved versions: that of its artifact in its environment.
 * Returns NULL if the proof has none. */
static json_t *general_question(const struct proof_extra *proof)
{
    json_t *endpoint = NULL;
    struct bytes list = {0};

    for (uint32_t i = 0; i < proof->shown_count; i++) {
        const struct bytes key = proof->shown[i].key;

        if (key.size > ROOT_END && key.data[0] == 'x' && key.data[1] == 0) list = key;
        if (endpoint == NULL) endpoint = path_in(key, "Eendpoint/");
    }
    json_t *root = list.size == 0 ? NULL : out_json_hash(list.data + 2);

    if (endpoint != NULL || root == NULL)
        return json_pack("{s:o, s:o}", "endpoint", endpoint, "root", root);
    return json_pack("{s:s%, s:o}", "environment", list.data + ROOT_END, list.size - ROOT_END,
                     "root", root);
}

/* Returns a new array of at most 32 questions, the most general first. Each is an object of
 * options of 'tally verify': root, environment or endpoint, and perhaps version. The array is
 * empty if the artifact was not a version, or if the question was about any prompt. */
static json_t *asked_questions(const struct proof_extra *proof)
{
    json_t *questions = json_array(), *general = general_question(proof);

    if (json_array_append_new(questions, general) != 0) return questions;
    /* A proof for one version lacks the entries of the others that have the same files. */
    for (uint32_t i = 0; i < proof->shown_count && json_array_size(questions) < QUESTIONS_MAX;
         i++) {
        json_t *version = path_in(proof->shown[i].key, "xmodel/");
        json_t *narrower = version == NULL ? NULL : json_copy(general);

        out_put(narrower, "version", version);
        out_push(questions, narrower);
    }
    return questions;
}

/* ---- printing a receipt ---------------------------------------------------------------- */

enum { TEXT_SIZE = 2048 };

static const char *const verdict_names[] = {[TALLY_VERDICT_NONE] = "none",
                                            [TALLY_VERDICT_ALLOWED] = "allow",
                                            [TALLY_VERDICT_DENIED] = "deny",
                                            [TALLY_VERDICT_VOID] = "void"};

/* Returns NULL for a key that is not a passkey. */
static json_t *json_passkey(const struct tally_receipt_key *key)
{
    if (key->origin == NULL) return NULL;
    return json_pack("{s:s, s:b, s:b}", "origin", key->origin, "user_verified",
                     key->user_verified, "backup_eligible", key->backup_eligible);
}

/* Errors: those of out_json(). */
static enum tally_err print_receipt_json(struct cli *cli, const struct tally_receipt *receipt)
{
    json_t *signers = json_array(), *cosigners = json_array();
    json_t *object = json_pack(
        "{s:s, s:s, s:o, s:o, s:o, s:s, s:s, s:s, s:s}", "verdict",
        verdict_names[receipt->verdict], "kind", receipt->kind, "index",
        out_json_number(receipt->index), "time_ms", out_json_number(receipt->time_ms), "time",
        out_json_time(receipt->time_ms), "type", receipt->type, "subject", receipt->subject,
        "actor", receipt->actor, "on_behalf_of", receipt->on_behalf_of);

    for (size_t i = 0; i < receipt->signers_count; i++)
        out_push_pack(signers, "{s:o, s:o, s:s, s:s, s:o*}", "key_id",
                      out_json_hash(receipt->signers[i].key_id), "public_key",
                      out_json_hex(receipt->signer_keys[i].data, receipt->signer_keys[i].size),
                      "key_type", receipt->signer_keys[i].type, "meaning",
                      receipt->signers[i].meaning, "passkey",
                      json_passkey(&receipt->signer_keys[i]));
    for (size_t i = 0; i < receipt->cosigners_count; i++)
        out_push_pack(cosigners, "{s:s, s:o, s:o}", "name", receipt->cosigners[i].name,
                      "time_s", out_json_number(receipt->cosigners[i].time_s), "time",
                      out_json_time(receipt->cosigners[i].time_s * 1000));
    out_put(object, "failed_rules", json_array());
    for (size_t i = 0; i < receipt->failed_rules_count; i++) {
        const uint16_t id = receipt->failed_rules[i];

        out_push_pack(json_object_get(object, "failed_rules"), "{s:i, s:s, s:s}", "id", id,
                      "name", rule_name(id), "text", rule_info(id)->text);
    }
    out_put(object, "event_hash", out_json_hash(receipt->event_hash));
    out_put(object, "claimed_time_ms", out_json_number(receipt->claimed_time_ms));
    out_put(object, "signers", signers);
    if (receipt->has_manifest_root)
        out_put(object, "manifest_root", out_json_hash(receipt->manifest_root));
    out_put(object, "ledger_id", out_json_hash(receipt->ledger_id));
    out_put(object, "origin", json_string(receipt->origin));
    out_put(object, "size", out_json_number(receipt->size));
    out_put(object, "root", out_json_hash(receipt->root));
    out_put(object, "cosigners", cosigners);
    out_put(object, "tolerates", out_json_number(receipt->tolerated));
    if (receipt->outsiders_count > 0)
        out_put(object, "outside_witnesses", out_json_number(receipt->outsiders_count));
    if (receipt_extra(receipt)->shown_count > 0)
        out_put(object, "questions", asked_questions(receipt_extra(receipt)));
    return out_json(cli->output, object);
}

/* Is the receipt for an allowed event that registers or approves a version? */
static bool is_of_version(const struct tally_receipt *receipt)
{
    return receipt->verdict == TALLY_VERDICT_ALLOWED &&
           (strcmp(receipt->type, "version.registered") == 0 ||
            strcmp(receipt->type, "approval.granted") == 0 ||
            strcmp(receipt->type, "stage.transitioned") == 0);
}

static void print_receipt(struct cli *cli, const struct tally_receipt *receipt)
{
    char rules[TEXT_SIZE];
    struct text text = text_begin(rules, sizeof rules);
    const bool event = strcmp(receipt->kind, "event") == 0;

    cli_line(cli, "record", "%llu of the %llu in %s", (unsigned long long)receipt->index,
             (unsigned long long)receipt->size, receipt->origin);
    if (!event)
        cli_line(cli, "what", "%s (an internal record of the ledger, not an event)",
                 receipt->kind);
    if (event) {
        cli_line(cli, "what", "%s", receipt->type[0] == '\0' ? "(cut)" : receipt->type);
        cli_line(cli, "subject", "%s", receipt->subject);
        cli_line(cli, "by", "%s%s%s", out_actor(receipt->actor),
                 receipt->on_behalf_of[0] == '\0' ? "" : " on behalf of ",
                 receipt->on_behalf_of);
        for (size_t i = 0; i < receipt->signers_count; i++) {
            const struct tally_receipt_key *key = &receipt->signer_keys[i];

            cli_line(cli, i == 0 ? "signed" : "", "%s by the key %s",
                     receipt->signers[i].meaning, OUT_HEX(receipt->signers[i].key_id));
            if (key->origin != NULL)
                cli_line(cli, "", "a passkey for %s (%s)", key->origin,
                         webauthn_flags_text(key->user_verified, key->backup_eligible));
        }
    }
    cli_line(cli, "when", "%s", OUT_TIME_MS(receipt->time_ms));
    text_put(&text, receipt->verdict == TALLY_VERDICT_ALLOWED ? "allowed" : "denied");
    for (size_t i = 0; i < receipt->failed_rules_count; i++)
        text_put(&text, "%s%s: %s", i == 0 ? " (" : "; ", rule_name(receipt->failed_rules[i]),
                 rule_info(receipt->failed_rules[i])->text);
    if (receipt->failed_rules_count > 0) text_put(&text, ")");
    if (event) cli_line(cli, "decision", "%s", rules);
    if (is_of_version(receipt))
        cli_line(cli, "today",
                 "not shown by a receipt; run 'tally check' to find out whether the version "
                 "may run");
    if (receipt->has_manifest_root)
        cli_line(cli, "adapter", "%s", OUT_HEX(receipt->manifest_root));
    for (size_t i = 0; i < receipt->cosigners_count; i++)
        cli_line(cli, i == 0 ? "cosigned" : "", "%s at %s", receipt->cosigners[i].name,
                 OUT_TIME_S(receipt->cosigners[i].time_s));
    cli_line(cli, "tolerates", "%u compromised node key%s", receipt->tolerated,
             receipt->tolerated == 1 ? "" : "s");
    if (receipt->outsiders_count > 0)
        cli_line(cli, "witnessed", "by %u outside witness%s", receipt->outsiders_count,
                 receipt->outsiders_count == 1 ? "" : "es");
    cli_line(cli, "trust", "%s", cli->output->trust);
}

/* ---- the files in which a directory differs -------------------------------------------- */

enum { DIFFERENCES_MAX = 20 };

/* Merges the two lists, which are sorted by path, and prints the first differences. */
static void list_differences(struct output *output, const struct tally_manifest_file *recorded,
                             size_t count, const struct tally_manifest *manifest)
{
    size_t differences = 0, i = 0, j = 0;

    while (i < count || j < manifest->files_count) {
        const struct tally_manifest_file *then = &recorded[i], *now = &manifest->files[j];
        const int order = i == count                   ? 1
                          : j == manifest->files_count ? -1
                                                       : strcmp(then->path, now->path);
        const char *what = order < 0 ? "is missing" : "is not part of the recorded artifact";

        i += order <= 0 ? 1 : 0;
        j += order >= 0 ? 1 : 0;
        if (order == 0) {
            if (memcmp(then->digest.bytes, now->digest.bytes, TALLY_HASH_BYTES) == 0) continue;
            what = now->size < then->size   ? "is shorter than the recorded file"
                   : now->size > then->size ? "is longer than the recorded file"
                                            : "has different content from the recorded file";
        }
        if (differences++ < DIFFERENCES_MAX)
            output_note(output, "%.400s %s", order < 0 ? then->path : now->path, what);
    }
    if (differences > DIFFERENCES_MAX)
        output_note(output, "and %zu more file%s", differences - DIFFERENCES_MAX,
                    differences == DIFFERENCES_MAX + 1 ? "" : "s");
}

/* Prints a note for each of the first 20 files that differ between `manifest` and `recorded`,
 * the artifact in the record. `receipt` is the path of the receipt; the recorded file list
 * (file_list.h) is read from that path with ".files" appended. */
static void note_differences(struct output *output, const char *receipt,
                             const struct event_artifact *recorded,
                             const struct tally_manifest *manifest)
{
    struct tally_manifest list = {0};
    struct tally_diag diag = {""};
    struct arena *arena = arena_or_stop();
    char path[DISK_PATH_MAX];

    (void)snprintf(path, sizeof path, "%s.files", receipt);
    if (file_list_read(path, recorded->files_root.bytes, arena, &list, &diag) == TALLY_OK)
        list_differences(output, list.files, list.files_count, manifest);
    else
        output_note(
            output,
            "the recorded artifact has %llu files with %llu bytes, and the directory has "
            "%zu files with %llu bytes; the files that differ cannot be named without the "
            "file list that 'tally register' wrote: %s",
            (unsigned long long)recorded->file_count, (unsigned long long)recorded->size,
            manifest->files_count, (unsigned long long)manifest->size, diag.text);
    arena_close(arena);
}

/* ---- receipts -------------------------------------------------------------------------- */

enum { ARENA_SIZE_MAX = 32 * 1024 * 1024, MAX_AGE_MS = 24 * 3600 * 1000 };

/* The directory that is compared; NULL: none. */
static const char *directory_of(const struct cli *cli)
{
    return cli_text(cli, cli_flag(cli, "adapter") ? "adapter" : "dir");
}

/* Reports that a receipt or a status proof did not verify, and notes if it is another kind of
 * file. */
static enum tally_err fail_proof(struct cli *cli, enum tally_err err, struct bytes proof,
                                 const struct tally_diag *diag)
{
    if (err == TALLY_E_MALFORMED && !tlogproof_is(proof)) cli->output->cause = "not_a_proof";
    return cli_fail(cli, err, diag);
}

/* Fails if the trust file has expired. */
static enum tally_err check_expiry(struct cli *cli, const struct tally_receipt *receipt)
{
    if (receipt->expires_s == 0 || clock_wall_ms() / 1000 < receipt->expires_s) return TALLY_OK;
    return cli_failf(cli, TALLY_E_STALE, "the trust file expired at %s",
                     OUT_TIME_S(receipt->expires_s));
}

/* Returns the exit status for a valid receipt. */
static enum tally_err status_of_verdict(struct cli *cli, const struct tally_receipt *receipt)
{
    switch (receipt->verdict) {
    case TALLY_VERDICT_ALLOWED:
        if (!cli_flag(cli, "json"))
            cli_printf(cli, "proven and allowed%s\n",
                       directory_of(cli) == NULL
                           ? ""
                           : ", and the directory matches the recorded artifact");
        return TALLY_OK;
    case TALLY_VERDICT_DENIED:
        return cli_failf(cli, TALLY_E_DENIED,
                         "the receipt is valid, but the event had no effect");
    case TALLY_VERDICT_VOID:
        return cli_failf(cli, TALLY_E_DENIED,
                         "the receipt is valid, but the record is void: it failed verification "
                         "after it was committed, and had no effect");
    case TALLY_VERDICT_NONE:
        break;
    }
    return cli_invalid(cli,
                       "the receipt is valid, but it is for an internal record of the ledger, "
                       "not for an event");
}

/* Returns the record's artifact, or NULL. With --adapter, only an adapter is returned. */
static const struct event_artifact *find_artifact(struct cli *cli,
                                                  const struct tally_receipt *receipt)
{
    struct record *record = arena_alloc(cli->arena, sizeof *record);
    struct event *event = arena_alloc(cli->arena, sizeof *event);

    if (record == NULL || event == NULL ||
        record_decode(bytes_of(receipt->record, receipt->record_size), cli->arena, record,
                      NULL) != TALLY_OK ||
        record->kind != RECORD_EVENT ||
        record_event(record, cli->arena, event, NULL) != TALLY_OK)
        return NULL;
    if (cli_flag(cli, "adapter")) return event_artifact(event, "adapter");
    return event_own_artifact(event);
}

/* Checks that the directory matches the recorded artifact. */
static enum tally_err compare_directory(struct cli *cli, const struct tally_receipt *receipt,
                                        const struct tally_manifest *manifest)
{
    const char *directory = directory_of(cli);
    struct tally_manifest whole = {0};
    struct prompt_layers layers;

    if (directory == NULL) return TALLY_OK;
    const struct event_artifact *recorded = find_artifact(cli, receipt);

    if (recorded == NULL || hash_is_zero(&recorded->files_root))
        cli->output->cause = "no_files";
    if (recorded == NULL)
        return cli_failf(
            cli, TALLY_E_MISMATCH,
            "the record refers to no %s, so the directory cannot be compared with it",
            cli_flag(cli, "adapter") ? "adapter" : "files");
    if (hash_is_zero(&recorded->files_root))
        return cli_failf(cli, TALLY_E_MISMATCH,
                         "the record is of a hosted model without files, so the directory "
                         "cannot be compared with it");
    const struct tally_manifest *same =
        folder_recorded(&cli->context, directory, manifest, recorded->files_root.bytes, &whole);

    if (same == &whole) cli->output->cause = "whole_folder";
    if (same != NULL) folder_tell(&cli->context, same);
    tally_manifest_free(&whole);
    if (same != NULL) return TALLY_OK;
    if (layers_of(manifest, &layers) &&
        hash_equal(&layers.manifest.root, &recorded->files_root))
        return cli_failf(cli, TALLY_E_MISMATCH,
                         "%s has the recorded prompts, but the receipt does not show whether "
                         "it has their weights; use 'tally check --base'",
                         directory);
    (void)cli_failf(cli, TALLY_E_MISMATCH,
                    "the recorded manifest root is %s, but the directory's is %s",
                    OUT_HEX(recorded->files_root.bytes), OUT_HEX(manifest->root.bytes));
    note_differences(cli->output, cli_text(cli, "proof"), recorded, manifest);
    folder_tell(&cli->context, manifest);
    (void)folder_check(&cli->context, directory, manifest, true);
    return TALLY_E_MISMATCH;
}

static void note_question(struct cli *cli, const struct proof_extra *proof)
{
    json_t *questions = asked_questions(proof);
    const json_t *first = json_array_get(questions, 0);
    const char *place = json_object_get(first, "endpoint") != NULL ? "endpoint" : "environment";

    cli_note(cli, "this file is a status proof; add --environment=NAME or --endpoint=NAME to "
                  "check whether the artifact may run there");
    if (first != NULL)
        cli_note(cli, "it seems to have been made for --%s=%s --root=%s", place,
                 out_text_in(first, place), out_text_in(first, "root"));
    json_decref(questions);
}

static enum tally_err check_receipt(struct cli *cli, struct bytes trust, struct bytes proof,
                                    const struct tally_manifest *manifest)
{
    struct tally_receipt *receipt = NULL;
    enum tally_verdict verdict = TALLY_VERDICT_NONE;
    struct tally_diag diag = {""};
    enum tally_err err = tally_receipt_verify(trust.data, trust.size, proof.data, proof.size,
                                              NULL, &verdict, &receipt, &diag);

    if (err != TALLY_OK) return fail_proof(cli, err, proof, &diag);
    if (receipt_extra(receipt)->shown_count > 0) note_question(cli, receipt_extra(receipt));
    err = compare_directory(cli, receipt, manifest);
    if (err == TALLY_OK && cli_flag(cli, "json"))
        err = print_receipt_json(cli, receipt);
    else if (err == TALLY_OK)
        print_receipt(cli, receipt);
    if (err == TALLY_OK) err = check_expiry(cli, receipt);
    if (err == TALLY_OK) err = status_of_verdict(cli, receipt);
    tally_receipt_free(receipt);
    return err;
}

/* ---- status proofs ------------------------------------------------------------------- */

struct proven {
    struct bytes trust, proof;
    struct question question;
    enum tally_err err;               /* of the verification */
    struct tally_gate_result *result; /* NULL after an error */
    struct tally_diag diag;
};

/* Returns false if the proof is for another question. It is a question_retry. */
static bool verify_status(void *context)
{
    struct proven *proven = context;
    const struct question *question = &proven->question;
    const struct tally_gate gate = {.trust = proven->trust.data,
                                    .trust_size = proven->trust.size,
                                    .artifact = question_files(&question->artifact, false),
                                    .base = question_files(&question->base, false)};

    tally_gate_result_free(proven->result);
    proven->result = NULL;
    proven->err = tally_gate_verify(&gate, proven->proof.data, proven->proof.size,
                                    &question->asked, &proven->result, &proven->diag);
    return proven->err != TALLY_E_MISMATCH;
}

static bool retry_base(void *context)
{
    (void)verify_status(context);
    return true;
}

/* Names the environment of a proof that does not cover the one of --environment. */
static void suggest_environment(struct cli *cli, struct bytes file)
{
    const char *typed = cli_text(cli, "environment");
    struct tlogproof proof;
    struct proof_extra extra;

    if (typed == NULL || tlogproof_parse(file.data, file.size, &proof, NULL) != TALLY_OK ||
        receipt_read_extra(&proof, cli->arena, &extra, NULL) != TALLY_OK)
        return;
    json_t *question = general_question(&extra);
    const char *name = json_string_value(json_object_get(question, "environment"));

    if (name != NULL && !text_same(name, text_last_segment(typed)))
        cli_note(cli, "did you mean the environment '%s', for which the proof was made?", name);
    json_decref(question);
}

/* Answers from a status proof whether the artifact may run in the environment, or at the
 * endpoint. */
static enum tally_err check_status_proof(struct cli *cli, struct bytes trust,
                                         struct bytes proof)
{
    const char *text = cli_text(cli, "max-age");
    struct proven proven = {.trust = trust, .proof = proof};
    uint64_t max_age_ms = MAX_AGE_MS;
    struct prompt_layers layers;

    if (text != NULL && !duration_parse(text, &max_age_ms))
        return cli_invalid(cli, "--max-age=%s is not a duration such as 10m or 12h", text);
    enum tally_err err = question_read(cli, directory_of(cli), false,
                                       (struct question_stages){0}, &proven.question);
    if (err == TALLY_OK) {
        if (!verify_status(&proven) && !question_is_hosted(&proven.question))
            question_with_leftovers(&proven.question.artifact, verify_status, &proven);
        ASSERT(proven.err != TALLY_OK || proven.result != NULL);
        if (proven.err == TALLY_OK && question_has_other_base(proven.result->answer))
            question_with_leftovers(&proven.question.base, retry_base, &proven);
        err = proven.err;
        /* The text of TALLY_E_MISMATCH blames the artifact, which may well be the right one. */
        if (err == TALLY_E_MISMATCH) {
            cli->output->cause = "other_question";
            cli_note(cli,
                     "%s; use the arguments that were given to 'tally check', or create a new "
                     "proof with 'tally check --out'",
                     proven.diag.text);
            suggest_environment(cli, proof);
        } else if (err != TALLY_OK) {
            (void)fail_proof(cli, err, proof, &proven.diag);
        }
    }
    const struct tally_gate_result *result = proven.result;
    const struct answer_extras extras = {.saved_proof = true,
                                         .files = &proven.question.artifact.manifest,
                                         .base_files = &proven.question.base.manifest};

    ASSERT(err != TALLY_OK || result != NULL);
    if (err == TALLY_OK) err = check_expiry(cli, result->status->receipt);
    if (err == TALLY_OK) err = answer_check_age(cli->output, result->status, max_age_ms);
    if (err == TALLY_OK) err = answer_print(cli->output, result, &extras);
    if (err == TALLY_OK && !cli->output->json && !cli->output->quiet)
        cli_line(cli, "trust", "%s", cli->output->trust);
    if (err == TALLY_OK) err = result->answer->check.answer;
    if (err == TALLY_OK && layers_of(extras.files, &layers))
        cli_note(cli, "this model can be registered both whole and as prompts; the proof does "
                      "not cover its other identity, but 'tally check --base' does");
    tally_gate_result_free(proven.result);
    question_free(&proven.question);
    return err;
}

/* ---- evidence packs ------------------------------------------------------------------ */

static enum tally_err check_pack(struct cli *cli, struct bytes trust, const char *path)
{
    struct tally_manifest manifest = {0};
    const struct pack_model model = {directory_of(cli), &manifest};
    enum tally_err err = TALLY_OK;

    if (model.directory != NULL)
        err = folder_or_file_read(&cli->context, model.directory, &manifest);
    if (err == TALLY_OK)
        err = (pack_is_folder(path) ? pack_verify : pack_archive_verify)(cli->output, path,
                                                                         trust, model);
    tally_manifest_free(&manifest);
    return err;
}

/* ---- fork proofs --------------------------------------------------------------------- */

/* The status is never 0, so that a script cannot take a fork proof for a receipt. */
static enum tally_err check_fork_proof(struct cli *cli, struct bytes trust, struct bytes proof)
{
    const struct fork_verdict *verdict = NULL;
    struct tally_diag diag = {""};
    enum tally_err err = fork_proof_verify(trust, proof, cli->arena, &verdict, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "json"))
        err = out_json(cli->output, fork_report_json(verdict));
    else
        fork_report_print(cli->output, verdict);
    if (err != TALLY_OK) return err;
    err = fork_report_conclusion(verdict, &diag);
    cli_note(cli, "%s", diag.text);
    return err;
}

/* ---- the command ----------------------------------------------------------------------- */

/* Reads an input file. A file that is too large has the exit status of a malformed one. */
static enum tally_err read_input(struct cli *cli, const char *path, size_t size_max,
                                 struct bytes *ret_data)
{
    struct tally_diag diag = {""};
    const enum tally_err err = disk_read(path, size_max, cli->arena, ret_data, &diag);

    if (err == TALLY_E_TOO_LARGE) cli->output->cause = "file_too_large";
    return cli_status(cli, err, &diag) == TALLY_E_TOO_LARGE ? TALLY_E_MALFORMED : err;
}

static bool is_trust_file(struct bytes text)
{
    struct trust *trust = alloc_or_stop(sizeof *trust);
    const bool valid = trust_parse(text.data, text.size, trust, NULL) == TALLY_OK;

    free(trust);
    return valid;
}

/* Verifies the file or folder as what it is. `present` asks whether an artifact may run. */
static enum tally_err check_file(struct cli *cli, struct bytes trust, const char *file,
                                 bool present)
{
    const char *directory = directory_of(cli);
    struct tally_manifest manifest = {0};
    struct bytes proof = {0};

    if (!present && (pack_is_folder(file) || pack_archive_is(file)))
        return check_pack(cli, trust, file);
    const char *advice = pack_archive_advice(file, &cli->output->cause);

    if (advice != NULL) {
        cli_note(cli, "'%s' %s", file, advice);
        return TALLY_E_MALFORMED;
    }
    enum tally_err err = read_input(cli, file, TLOGPROOF_SIZE_MAX, &proof);
    if (err != TALLY_OK) return err;
    if (present) return check_status_proof(cli, trust, proof);
    if (directory == NULL && fork_file_is(proof)) return check_fork_proof(cli, trust, proof);
    if (directory != NULL) err = folder_or_file_read(&cli->context, directory, &manifest);
    if (err == TALLY_OK) err = check_receipt(cli, trust, proof, &manifest);
    tally_manifest_free(&manifest);
    return err;
}

static enum tally_err run(struct cli *cli)
{
    for (size_t i = 0; i < cli->arguments_count; i++) {
        const bool is_proof = !cli_flag(cli, "proof");

        if (!is_proof && directory_of(cli) != NULL)
            return cli_invalid(
                cli, "'%s' would be ignored; give one proof and at most one directory",
                cli->arguments[i]);
        cli_default(cli, is_proof ? "proof" : "dir", cli->arguments[i]);
    }
    const char *directory = directory_of(cli), *root = cli_text(cli, "root");
    const bool at_endpoint = cli_flag(cli, "endpoint");
    const bool present = at_endpoint || cli_flag(cli, "environment");
    struct bytes trust = {0};

    if (cli_flag(cli, "adapter") && cli_flag(cli, "dir"))
        return cli_invalid(cli, "give either --adapter or --dir, but not both");
    if (at_endpoint && cli_flag(cli, "environment"))
        return cli_invalid(cli, "give either --environment or --endpoint, but not both");
    const char *file = cli_text(cli, "proof");

    if (file == NULL)
        return cli_usage(cli, "no proof was given; pass it as PROOF or with --proof=FILE");
    /* Receipt verification would ignore the options for status proofs. */
    const char *ignored = cli_first_given(cli, "max-age", "model", "version", "root", "base",
                                          "hosted", "any-prompt", "strict");
    if (!present && ignored != NULL)
        return cli_invalid(cli, "--%s requires --environment or --endpoint", ignored);
    if (present && !cli_flag(cli, "hosted") && (directory != NULL) == (root != NULL))
        return cli_invalid(cli,
                           "give either DIR or --root to identify the artifact, but not both");
    enum tally_err err = read_input(cli, cli_text(cli, "trust"), LIMIT_TRUST_FILE_SIZE, &trust);
    char *fingerprint = arena_alloc(cli->arena, TRUST_FINGERPRINT_SIZE);

    if (err != TALLY_OK) return err;
    if (fingerprint == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    cli->output->trust = trust_fingerprint(trust, fingerprint);
    err = check_file(cli, trust, file, present);
    if (err == TALLY_E_MALFORMED && !is_trust_file(trust))
        cli->output->cause = "not_a_trust_file";
    return err;
}

static const struct cli_option options[] = {
    CLI_TRUST("trust file of the ledger", .required = true),
    OPTION_TEXT("proof", "FILE",
                "receipt (.tlog-proof), status proof, or evidence pack, instead of PROOF"),
    OPTION_TEXT("adapter", "DIR",
                "check that this directory matches the adapter in the record"),
    OPTION_TEXT(
        "dir", "DIR",
        "check that this directory matches the artifact in the record, which can also be "
        "a base model, a data set or code"),
    OPTION_TEXT(
        "environment", "NAME",
        "check whether the artifact may run in this environment; PROOF must be a status "
        "proof from 'tally check --out'"),
    OPTION_TEXT(
        "endpoint", "NAME",
        "instead of --environment: check whether the artifact may run at this endpoint; "
        "PROOF must be from 'tally check --endpoint --out'"),
    OPTION_TEXT("max-age", "DURATION",
                "with a status proof: refuse a proof that is older than this (default 1d)"),
    OPTION_TEXT("model", "NAME",
                "with a status proof: the --model that was given to 'tally check'"),
    OPTION_TEXT("version", "MODEL/VERSION",
                "with a status proof: the --version that was given to 'tally check'"),
    OPTION_TEXT("root", "HEX",
                "with a status proof: manifest root of the artifact, instead of DIR"),
    OPTION_TEXT(
        "base", "DIR|ROOT",
        "with a status proof: directory, manifest root or cached hub id of the base model; "
        "the answer is no unless it is the approved base"),
    QUESTION_HOSTED("with a status proof: "),
    QUESTION_STRICT("with a status proof: "),
    QUESTION_VERBOSE("with a status proof: "),
    OPTION_FLAG("quiet",
                "with a status proof: do not print the answer; the exit status gives it"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID,
     "the receipt is valid but is not for an event; or DIR is not a valid adapter directory"},
    {TALLY_E_MALFORMED, "the trust file, the proof or the record in the proof is malformed"},
    {TALLY_E_PROOF, "the record is not included in the checkpoint's Merkle tree; or a fork "
                    "proof proves nothing"},
    {TALLY_E_SIGNATURE, "a signature on the checkpoint or the event does not verify; if the "
                        "cluster's members have changed, run 'tally trust update'"},
    {TALLY_E_SPLIT_VIEW, "the proof's checkpoint conflicts with the one stored in the trust "
                         "file; or a fork is proven"},
    {TALLY_E_NOT_FOUND, "a file or DIR does not exist"},
    {TALLY_E_IO, "a file cannot be read; or PROOF is a directory with no pack or with several"},
    {TALLY_E_QUORUM, "the proof has fewer cosignatures than the trust file requires"},
    {TALLY_E_MISMATCH,
     "DIR does not match the recorded artifact; the status proof was made for a different "
     "artifact, environment, endpoint, model or version; or an evidence page does not match "
     "its records"},
    {TALLY_E_DENIED, "the receipt is valid, but the event was denied or is void"},
    {TALLY_E_STALE, "the trust file has expired or predates a membership change; or the status "
                    "proof is older than --max-age, or its answer of yes has expired"},
    {TALLY_E_WRONG_LEDGER, "the proof belongs to a different ledger"},
    {TALLY_E_LEVEL, "with --base or --strict: the proof comes from a ledger below feature "
                    "level 4; with --endpoint: from one below level 5"},
    {TALLY_E_LOST, "a disaster recovery lost the record; record it again, or make a new proof. "
                   "Or a fork proof shows a recovery that the root keys authorised"},
};
const struct cli_command command_verify = {
    .name = "verify",
    .arguments = "[PROOF [DIR]]",
    CLI_OPTIONS(options),
    .summary = "verify a receipt, a status proof, an evidence pack or a fork proof, offline",
    .description =
        "Verifies a receipt and prints the event, its actor, its time, the decision and the "
        "cosigners. Exit status 0 means that the event was recorded and allowed. The command "
        "needs no network and no cluster. It reads only the proof, the trust file and, if one "
        "is given, the directory. The line 'trust' is the fingerprint of the trust file; "
        "confirm it with the ledger's operator.\n\n"
        "If the directory does not match the recorded artifact, the command names the files "
        "that differ. For this it uses the file list that was written next to the receipt, "
        "PROOF.files. The verdict does not depend on that list.\n\n"
        "If PROOF is an evidence pack, the command verifies its proofs and documents, and "
        "checks that the evidence page matches them. The first lines say that the pack "
        "is unaltered, and for what it is complete. For a version, the next ones say when, by "
        "whom and under which rule it was approved, where it served, and how it ended. Only "
        "the line 'verdict' says what may run. The command names each file "
        "that was altered or ignored, and each document that is absent. Give the zip file that "
        "Tally wrote, the pack's directory, or a directory that contains only the pack. "
        "Extract any other archive first. DIR must have the files of the pack's version, or of "
        "a version in an environment's pack.\n\n"
        "If PROOF is a fork proof from 'tally witness run' or 'tally export', the command "
        "names the keys that signed both histories. It exits with 5 if the fork is proven, "
        "with 31 if an authorised recovery explains it, and with 3 otherwise.\n\n"
        "With --environment or --endpoint, PROOF is a status proof from 'tally check --out'. "
        "The command evaluates the rules again on the ledger state in the proof. It gives the "
        "answer and the exit status of 'tally check', as of the time of the proof.",
    .examples = "tally verify --trust=acme.trust --proof=v7.tlog-proof "
                "--adapter=./credit-scorer-lora\n"
                "tally verify --trust=acme.trust scorer-evidence\n"
                "tally verify --trust=acme.trust --environment=production --max-age=10m "
                "scorer.status ./credit-scorer-lora",
    CLI_EXITS(exits),
    .arena_size_max = ARENA_SIZE_MAX,
    .run = run,
};
