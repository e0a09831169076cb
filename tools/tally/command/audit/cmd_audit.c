/* `tally audit` and `tally snapshot status`: verify a log from genesis without trusting any
 * node. */
#include <jansson.h>

#include "auditor/log/audit/audit.h"
#include "auditor/log/audit/reconcile.h"
#include "auditor/log/mirror/mirror.h"
#include "auditor/log/recoveries.h"
#include "command/options.h"
#include "command/snapshot/server_state.h"
#include "command/snapshot/waiting_state.h"
#include "program/allocated.h"

extern const struct cli_command command_audit, command_snapshot_status;

/* The facts that the output needs in addition to the audit's result. */
struct seen {
    uint64_t newest_ms;
    struct recoveries recoveries;
    bool is_snapshot;
    struct snapshot_manifest manifest;
    json_t *waiting;    /* the snapshot's events that wait for a signature, or NULL */
    bool has_documents; /* the snapshot includes a document store */
    struct inventory inventory;
    struct reconciliation comparison;
};

static double rate_of(const struct audit_result *result)
{
    return result->seconds > 0 ? (double)result->events / result->seconds : 0;
}

/* ---- JSON ---------------------------------------------------------------------------- */

static enum tally_err print_json(struct cli *cli, const struct source *source,
                                 const struct audit_result *result, const struct seen *seen,
                                 bool ok)
{
    const struct checkpoint *checkpoint = &source->checkpoint.checkpoint;
    json_t *cosigners = json_array();

    for (uint32_t i = 0; source->trust != NULL && i < source->trust->witnesses_count; i++) {
        if ((source->found.witnesses >> i & 1) == 0) continue;
        out_push_pack(cosigners, "{s:s, s:o}", "name", source->trust->witnesses[i].name,
                      "time_s", out_json_number(source->found.times_s[i]));
    }
    json_t *object = json_pack(
        "{s:b, s:s%, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:f, s:f, s:i, s:b, "
        "s:o}",
        "ok", ok, "origin", (const char *)checkpoint->origin.data, checkpoint->origin.size,
        "ledger_id", out_json_hash(result->ledger_id.bytes), "size",
        out_json_number(checkpoint->size), "root", out_json_hash(checkpoint->root.bytes),
        "replayed", out_json_number(result->size), "events", out_json_number(result->events),
        "allowed", out_json_number(result->allowed), "denied", out_json_number(result->denied),
        "cut", out_json_number(result->cut), "voids", out_json_number(result->voids),
        "signatures", out_json_number(result->signatures), "seconds", result->seconds,
        "events_per_second", rate_of(result), "threads", (int)options_threads(cli),
        "checkpoint_checked", source->trust != NULL && !source->found.unwitnessed, "cosigners",
        cosigners);

    if (source->found.unwitnessed) out_put(object, "unwitnessed", json_true());
    if (result->resumed > 0) out_put(object, "resumed", out_json_number(result->resumed));
    out_put(object, "newest_ms", out_json_number(seen->newest_ms));
    out_put(object, "recoveries", recoveries_json(&seen->recoveries));
    if (seen->is_snapshot) (void)snapshot_manifest_json(&seen->manifest, object);
    out_put(object, "waiting", json_incref(seen->waiting));
    if (seen->comparison.listed != NULL)
        out_put(object, "documents", reconcile_json(&seen->comparison));
    if (result->err != TALLY_OK) {
        out_put(object, "error", json_string(tally_err_name(result->err)));
        out_put(object, "message", json_string(result->diag.text));
        if (result->has_index) out_put(object, "index", out_json_number(result->index));
    }
    return out_json(cli->output, object);
}

/* ---- text ---------------------------------------------------------------------------- */

static void print_signatures(struct cli *cli, const struct source *source)
{
    if (source->trust == NULL) {
        cli_line(
            cli, "checkpoint",
            "signatures not checked (no --trust); the log is only shown to be self-consistent");
        return;
    }
    for (uint32_t i = 0; i < source->trust->witnesses_count; i++) {
        if ((source->found.witnesses >> i & 1) != 0)
            cli_detail(cli, "cosigned", "by %s at %s", source->trust->witnesses[i].name,
                       OUT_TIME_S(source->found.times_s[i]));
    }
    if (source->found.unwitnessed)
        cli_line(cli, "checkpoint", "%s", SOURCE_UNWITNESSED);
    else
        cli_detail(cli, "checkpoint", "its signatures satisfy the trust file");
}

static void print_text(struct cli *cli, const struct source *source,
                       const struct audit_result *result, const struct seen *seen)
{
    const struct checkpoint *checkpoint = &source->checkpoint.checkpoint;

    cli_detail(cli, "ledger", "%.*s", (int)checkpoint->origin.size,
               (const char *)checkpoint->origin.data);
    if (result->resumed > 0)
        cli_line(cli, "saved",
                 "%llu records were verified earlier, and not read again; the counts omit them",
                 (unsigned long long)result->resumed);
    cli_line(cli, "records",
             "%llu: %llu events (%llu allowed, %llu denied), %llu void; the newest is dated %s",
             (unsigned long long)(result->size - result->resumed),
             (unsigned long long)result->events, (unsigned long long)result->allowed,
             (unsigned long long)result->denied, (unsigned long long)result->voids,
             OUT_TIME_MS(seen->newest_ms));
    if (cli->output->unconfirmed != NULL)
        cli_line(cli, "", "newer records may exist, because %s", cli->output->unconfirmed);
    recoveries_print(cli->output->out, &seen->recoveries);
    cli_line(cli, "root", "%s", OUT_HEX(result->root.bytes));
    cli_detail(cli, "verified", "%llu signatures, and every decision by replay from %s",
               (unsigned long long)result->signatures,
               result->resumed > 0 ? "the saved state" : "genesis");
    if (result->cut > 0)
        cli_line(cli, "",
                 "%llu denied events are stored truncated, so their decisions were only partly "
                 "checked",
                 (unsigned long long)result->cut);
    cli_detail(cli, "speed", "%.0f events/s with %u threads, %.1f s", rate_of(result),
               (unsigned)options_threads(cli), result->seconds);
    print_signatures(cli, source);
    if (seen->is_snapshot) snapshot_manifest_print(cli->output, &seen->manifest);
    waiting_state_print(cli->output, seen->waiting);
    if (seen->has_documents) reconcile_print(cli->output, &seen->comparison);
    cli_printf(cli, "audit passed: every record matches the result of replaying the log\n");
}

/* ---- the command --------------------------------------------------------------------- */

static enum tally_err see(void *context, const struct replay_item *item)
{
    struct seen *seen = context;
    const struct event *event = &item->event;

    seen->newest_ms = item->record.time_ms;
    if (item->record.kind != RECORD_EVENT || !item->record.event.decision.allowed)
        return TALLY_OK;
    recoveries_learn(&seen->recoveries, event);
    return seen->has_documents ? inventory_add(&seen->inventory, item->record.index, event)
                               : TALLY_OK;
}

/* Extends the mirror in `directory`. Passes the recoveries and the last record to see(),
 * including those of earlier runs. */
static enum tally_err audit_saved(const struct audit_options *options, const char *directory,
                                  struct seen *seen, struct audit_result *result)
{
    const struct mirror_options folder = {
        .output = options->output, .directory = directory, .threads = options->threads};
    const struct mirror_query query = {
        .index = MIRROR_SUBJECT, .text = "ledger/", .prefix = true, .allowed = true};
    struct tally_diag *diag = &result->diag;
    struct mirror *mirror = NULL;
    struct mirror_reader *reader = NULL;
    struct mirror_matches found = {0};
    struct arena *arena = arena_or_stop();
    struct replay_item item;
    enum tally_err err = mirror_open(&folder, &mirror, diag);

    if (err == TALLY_OK) err = mirror_update(mirror, options->source, result);
    if (err == TALLY_OK) err = mirror_reader_open(mirror, &reader, diag);
    if (err == TALLY_OK) err = mirror_find(reader, &query, arena, &found, diag);
    for (size_t i = 0; i <= found.count && err == TALLY_OK; i++) {
        const uint64_t index =
            i < found.count ? found.items[i].index : mirror_reader_size(reader) - 1;

        err = mirror_record(reader, index, arena, &item, diag);
        if (err == TALLY_OK) err = see(seen, &item);
    }
    mirror_reader_close(reader);
    mirror_close(mirror);
    arena_close(arena);
    return err;
}

static enum tally_err audit(struct cli *cli, struct source *source, struct seen *seen)
{
    const struct audit_sink sink = {.context = seen, .record = see};
    const struct audit_options options = {.output = cli->output,
                                          .source = source,
                                          .threads = options_threads(cli),
                                          .sink = &sink};
    struct audit_result result = {0};
    struct documents store;

    seen->has_documents =
        seen->is_snapshot &&
        (reconcile_open_export(cli->arguments[0], &store) || seen->manifest.exists);
    const char *state = cli->command == &command_audit ? cli_text(cli, "state") : NULL;

    if (cli->command == &command_audit && state == NULL)
        audit_note_length(cli->output, source->checkpoint.checkpoint.size);
    enum tally_err err = state == NULL ? audit_run(&options, &result)
                                       : audit_saved(&options, state, seen, &result);

    if (err != TALLY_OK && (result.err == TALLY_OK || result.unread))
        return cli_fail(cli, err, &result.diag);
    if (err == TALLY_OK && seen->has_documents) {
        inventory_finish(&seen->inventory);
        err = reconcile_check(cli->output, &seen->inventory, &store, &seen->comparison);
        if (err != TALLY_OK) return err;
        const uint64_t missing = snapshot_unacknowledged(
            &seen->manifest, &seen->inventory, &store, seen->comparison.counts[STORED_MISSING]);

        err = reconcile_verdict(cli->output, &seen->comparison, &store,
                                seen->manifest.exists &&
                                    missing > snapshot_tolerated(&seen->manifest));
    }
    if (cli_flag(cli, "json")) {
        const enum tally_err printed = print_json(cli, source, &result, seen, err == TALLY_OK);

        if (printed != TALLY_OK) return printed;
    } else if (result.err == TALLY_OK) {
        print_text(cli, source, &result, seen);
    }
    if (result.err == TALLY_OK) return err;
    if (result.has_index)
        cli_note(cli, "record %llu: %s", (unsigned long long)result.index, result.diag.text);
    else
        cli_note(cli, "%s", result.diag.text);
    return err;
}

static enum tally_err run(struct cli *cli)
{
    struct source source = {0};
    enum tally_err err =
        cli->arguments_count > 0
            ? options_open_source(cli, source_open_directory, cli->arguments[0], &source)
            : options_open_log(cli, &source);

    struct seen seen = {.recoveries.region = cli->region,
                        .is_snapshot = cli->command == &command_snapshot_status};

    /* A snapshot comes from the nodes, so it never has an outside witness's cosignature. */
    if (err == TALLY_OK && !seen.is_snapshot)
        err = source_require_witnessed(cli->output, &source);
    if (err == TALLY_OK && seen.is_snapshot)
        err = server_state_open(cli->output, &source, &seen.manifest);
    if (err == TALLY_OK && seen.is_snapshot) {
        snapshot_manifest_warn(cli->output, &seen.manifest);
        seen.waiting = cli_keep(cli, server_state_waiting(source.directory, &seen.manifest));
    }
    if (err == TALLY_OK) err = audit(cli, &source, &seen);
    json_decref(seen.comparison.listed);
    inventory_close(&seen.inventory);
    source_close(&source);
    return err;
}

static const struct cli_option options_table[] = {
    SOURCE_FROM_LOG,
    SOURCE_TRUST,
    OPTION_TEXT(
        "state", "DIR",
        "keep a verified copy of the log in DIR, and verify only the records that it lacks"),
    AUDIT_JOBS,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "an option is unusable, or --state contains other files"},
    {TALLY_E_MALFORMED, "a record is not canonically encoded, or a file is incomplete"},
    {TALLY_E_PROOF, "the records, tiles and checkpoint are inconsistent with each other"},
    {TALLY_E_SIGNATURE, "a signature on an event, the genesis or the checkpoint is invalid"},
    {TALLY_E_SPLIT_VIEW, "the log conflicts with --state or the trust file's checkpoint"},
    {TALLY_E_CORRUPT, "the copy in --state is damaged"},
    {TALLY_E_NOT_FOUND, "a file is missing, or no checkpoint has been published yet"},
    {TALLY_E_BUSY, "the HTTP server is overloaded or not ready, or --state is in use"},
    {TALLY_E_TIMEOUT, "no node or tile server responded before the timeout"},
    {TALLY_E_IO,
     "a file cannot be read, or an HTTP server is unreachable or sent a damaged copy"},
    {TALLY_E_CONFLICT, "two records have the same event id"},
    {TALLY_E_QUORUM, "the checkpoint has fewer cosignatures than the trust file requires"},
    {TALLY_E_MISMATCH, "a record differs from the result of replaying the log"},
    {TALLY_E_STALE,
     "the trust file has expired, or its checkpoint or --state is larger than the log"},
    {TALLY_E_UNKNOWN_KEY,
     "an event was signed by a key that was not enrolled, but was not recorded as void"},
    {TALLY_E_WRONG_LEDGER,
     "the log, the checkpoint and the trust file do not all belong to the same ledger"},
    {TALLY_E_TOO_LARGE, "a record exceeds a size limit"},
    {TALLY_E_SIGNERS, "an event lacks a required signer, but was not recorded as void"},
    {TALLY_E_LOST, "a recovery dropped records that --state has"},
};
const struct cli_command command_audit = {
    .name = "audit",
    CLI_OPTIONS(options_table),
    .summary = "verify a whole log: its encoding, Merkle tree, signatures and decisions",
    .description =
        "Verifies the log independently of the nodes. It reads from the first record or, with "
        "--state, from the end of the copy that an earlier run has verified. Every record must "
        "be canonically encoded and in the right position. The leaf hashes must match the "
        "tiles and the root hash of the checkpoint. Every signature is verified with the key "
        "that was enrolled at the time. Every decision is recomputed from the rules and must "
        "equal the recorded one, as must the StateRoot and Config records. If a record "
        "differs, the command reports the first such record and its expected content.\n\n"
        "With --trust, the checkpoint must carry the signatures that the trust file requires. "
        "Without --trust, the audit shows only that the log is self-consistent.\n\n"
        "For an https:// log, $TALLY_LOG_CA names a PEM file that replaces the system's "
        "certificate authorities, and $TALLY_LOG_TOKEN_FILE names a file with a bearer "
        "token.\n\n"
        "Two kinds of record hold only part of their event. A void record (an event that was "
        "committed but failed verification) keeps the first 64 bytes, and a large denied event "
        "is stored without its payload. The audit checks the parts that remain.",
    .examples = "tally audit --from-log=acme-log --trust=acme.trust\n"
                "tally audit --from-log=https://log.acme.example --trust=acme.trust\n"
                "tally audit --from-log=tls+tcp://10.0.0.1:7500 --ca=nodes.pem "
                "--trust=acme.trust --json",
    CLI_EXITS(exits),
    .run = run,
};

static const struct cli_option status_options[] = {SOURCE_TRUST, AUDIT_JOBS, CLI_JSON};
static const struct cli_exit status_exits[] = {
    {TALLY_E_MALFORMED, "a record is not canonically encoded, or a file is malformed"},
    {TALLY_E_PROOF, "the records, tiles and checkpoint are inconsistent with each other"},
    {TALLY_E_SIGNATURE, "a signature on an event, the genesis or the checkpoint is invalid"},
    {TALLY_E_SPLIT_VIEW, "the snapshot conflicts with the trust file's checkpoint"},
    {TALLY_E_CORRUPT, "a document or the server's state is damaged"},
    {TALLY_E_NOT_FOUND, "a file or a document is missing"},
    {TALLY_E_IO, "a file or a document cannot be read"},
    {TALLY_E_CONFLICT, "the snapshot has an erased document, or an event id occurs twice"},
    {TALLY_E_QUORUM, "too few members have cosigned the checkpoint"},
    {TALLY_E_MISMATCH, "a record differs from the result of replaying the log"},
    {TALLY_E_STALE, "the trust file has expired, or its checkpoint is newer than the snapshot"},
    {TALLY_E_UNKNOWN_KEY,
     "an event was signed by a key that was not enrolled, but was not recorded as void"},
    {TALLY_E_WRONG_LEDGER, "the snapshot and the trust file belong to different ledgers"},
    {TALLY_E_TOO_LARGE, "a record exceeds a size limit"},
    {TALLY_E_SIGNERS, "an event lacks a required signer, but was not recorded as void"},
};
const struct cli_command command_snapshot_status = {
    .name = "snapshot status",
    .arguments = "DIR",
    CLI_OPTIONS(status_options),
    .summary = "verify a snapshot and show the time of its newest record",
    .description =
        "Audits the snapshot in DIR as 'tally audit' does: it checks the encoding, hashes, "
        "signatures and decision of every record. It does not contact a node.\n\nIf the "
        "snapshot includes documents, they are verified as by 'tally documents check', with "
        "the same exit statuses, except that documents which it was saved without are only "
        "listed. The command also verifies the server's state, and warns if the snapshot is "
        "unconfirmed.",
    .examples = "tally snapshot status acme-snapshot --trust=ledger.trust",
    CLI_EXITS(status_exits),
    .run = run,
};
