/* `tally snapshot drill`: recovers a snapshot on a throw-away node, with a throw-away key in
 * place of the root keys (lib/ledger/apply/drill.h). */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "auditor/log/audit/reconcile.h"
#include "auditor/log/snapshot_manifest.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/os/saved_context.h"
#include "base/os/setting.h"
#include "base/text/text.h"
#include "command/options.h"
#include "command/sandbox/sandbox.h"
#include "command/snapshot/server_state.h"
#include "formats/event/member_line.h"
#include "formats/receipt/trust_file.h"
#include "program/allocated.h"
#include "program/region.h"
#include "submit/recovery_build.h"

enum { TIMEOUT_S = 3600, SIGNAL_RECORDS = 1024 };

struct drill {
    struct cli *cli;
    struct sandbox node;
    char genesis_path[PATH_MAX];
    struct source source;
    struct snapshot_manifest manifest;
    struct recovery_build build;
    struct pending pending;
    uint32_t roots_threshold, roots_count; /* of the real root keys */
    struct inventory inventory;
    struct reconciliation documents;
};

static void step(const struct drill *drill, const char *text)
{
    if (!drill->cli->output->json) output_routine(drill->cli->output, "%s", text);
}

/* ---- the new node -------------------------------------------------------------------- */

/* The commands of the drill must not find the real cluster, its store or its credentials. */
static void forget_variables(void)
{
    char name[128];

    for (size_t i = 0; environ[i] != NULL;) {
        const char *entry = environ[i];

        (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(entry, "="), entry);
        if (!text_begins(name, "TALLY_") || unsetenv(name) != 0 || environ[i] == entry) i++;
    }
    ALLOCATED(setenv("TALLY_CONTEXT", SAVED_CONTEXT_NONE, 1) == 0);
    setting_use(NULL, NULL);
}

/* Only the drill may read from the node, because other users can reach a loopback address. */
static enum tally_err set_up(struct drill *drill)
{
    static const char *const lines[] = {("keygen --name=drill --out=" SANDBOX_DRILL_KEY),
                                        "reader init --authority=readers",
                                        "reader issue reader --access=full"};
    struct sandbox *node = &drill->node;
    struct tally_diag diag = {""};
    enum tally_err err = sandbox_create(node);

    forget_variables();
    for (size_t i = 0; i < COUNT(lines) && err == TALLY_OK; i++)
        err = sandbox_node_run(node, node->tally, lines[i]);
    if (err == TALLY_OK && setenv("TALLY_CERT", "reader.pem", 1) != 0)
        err = cli_fail(drill->cli, TALLY_E_NO_MEMORY, NULL);
    if (err == TALLY_OK)
        err =
            sandbox_node_set_up(node, "readers: [{ca: ../readers/readers.ca, access: full}]\n");
    if (err != TALLY_OK) return err;
    err = member_line_take(node->member_line, &drill->build.config.members[0], &diag);
    drill->build.config.members[0].voter = true;
    drill->build.config.members_count = 1;
    return err == TALLY_OK ? err : cli_fail(drill->cli, TALLY_E_IO, &diag);
}

/* ---- the recovery -------------------------------------------------------------------- */

static enum tally_err see(void *context, const struct replay_item *item)
{
    struct drill *drill = context;

    drill->build.past.stolen_keys = 0; /* one node tolerates no compromised key */
    if (item->record.index % SIGNAL_RECORDS == 0 &&
        sandbox_node_check_signals(&drill->node) != TALLY_OK)
        return TALLY_E_IO;
    if (item->record.kind != RECORD_EVENT || !item->record.event.decision.allowed)
        return TALLY_OK;
    return inventory_add(&drill->inventory, item->record.index, &item->event);
}

static enum tally_err sign(struct drill *drill, struct tally_diag *diag)
{
    struct recovery_build *build = &drill->build;
    struct user_key *key = &drill->cli->key;
    struct tally_hash id;
    char path[PATH_MAX];
    enum tally_err err =
        keyfile_user_load(sandbox_path(&drill->node, SANDBOX_DRILL_KEY, path), key, diag);

    if (err != TALLY_OK) return err;
    drill->roots_threshold = build->past.roots_threshold;
    drill->roots_count = build->past.roots_count;
    build->past.roots_threshold = build->past.roots_count = 1;
    memcpy(build->past.roots[0], key->signer.public_key, sizeof build->past.roots[0]);
    sign_key_id(build->past.roots[0], &id);
    err = recovery_build_event(build, clock_wall_ms(), &id, 1, &drill->pending, diag);
    return err == TALLY_OK ? pending_sign(&drill->pending, &key->signer, NULL, diag) : err;
}

/* Unlike the file of a real recovery, this one names no former member, witness or server. */
static enum tally_err write_trust(const struct drill *drill, struct tally_diag *diag)
{
    const struct recovery_build *build = &drill->build;
    struct trust *trust = arena_zalloc(drill->source.arena, 1, sizeof *trust);
    uint8_t *text = arena_alloc(drill->source.arena, TRUST_TEXT_MAX);
    char path[PATH_MAX];

    if (trust == NULL || text == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err =
        trust_file_make(build->past.name, &build->ledger_id, &build->config,
                        build->config.publication, trust, diag);
    if (err != TALLY_OK) return err;
    struct bytes_writer writer = bytes_writer(text, TRUST_TEXT_MAX);

    trust_put(&writer, trust);
    return file_write_unsynced(sandbox_path(&drill->node, SANDBOX_TRUST, path),
                               bytes_of(text, writer.at), 0600, diag);
}

static enum tally_err recover(struct drill *drill)
{
    struct tally_diag diag = {""};

    step(drill, "auditing the snapshot, and writing the genesis of its recovery");
    drill->build.see = see;
    drill->build.see_context = drill;
    const struct checkpoint *checkpoint = &drill->source.checkpoint.checkpoint;
    enum tally_err err =
        snapshot_tail_read(drill->source.directory, checkpoint, checkpoint->size,
                           drill->source.arena, &drill->build.tail, &diag);

    if (err != TALLY_OK) return cli_fail(drill->cli, err, &diag);
    err = recovery_build_audit(
        &drill->build, drill->cli->output, &drill->source, options_threads(drill->cli),
        sandbox_path(&drill->node, SANDBOX_GENESIS, drill->genesis_path));

    if (err != TALLY_OK) return err;
    inventory_finish(&drill->inventory);
    err = sign(drill, &diag);
    if (err == TALLY_OK) err = recovery_build_end(&drill->build, &drill->pending, &diag);
    if (err == TALLY_OK) err = write_trust(drill, &diag);
    return cli_status(drill->cli, err, &diag);
}

/* The command verifies its receipt against the drill's trust file. */
static enum tally_err start_and_append(struct drill *drill)
{
    struct sandbox *node = &drill->node;
    char line[SANDBOX_LINE_SIZE];

    step(drill, "starting a node, which replays the history");
    const enum tally_err err = sandbox_node_start(node, SANDBOX_DRILL);

    if (err != TALLY_OK) return err;
    step(drill, "appending an event");
    (void)snprintf(line, sizeof line,
                   "cluster acknowledge --ledger=%s --as-root --key=" SANDBOX_DRILL_KEY
                   " --cluster=%s --trust=" SANDBOX_TRUST " --out=receipt --timeout=%llums",
                   drill->build.past.name, node->url, (unsigned long long)node->timeout_ms);
    return sandbox_node_run(node, node->tally, line);
}

/* ---- what the snapshot has beside the log -------------------------------------------- */

static enum tally_err check_documents(struct drill *drill)
{
    struct output *output = drill->cli->output;
    struct documents store;
    const bool included =
        reconcile_open_export(drill->source.directory, &store) || drill->manifest.exists;
    enum tally_err err = reconcile_check(output, &drill->inventory, &store, &drill->documents);
    const uint64_t missing = snapshot_unacknowledged(
        &drill->manifest, &drill->inventory, &store, drill->documents.counts[STORED_MISSING]);
    const bool required = cli_flag(drill->cli, "strict") ||
                          (included && missing > snapshot_tolerated(&drill->manifest));

    if (err == TALLY_OK) err = reconcile_verdict(output, &drill->documents, &store, false);
    if (err != TALLY_OK || missing == 0) return err;
    if (required)
        return cli_failf(drill->cli, TALLY_E_NOT_FOUND,
                         "the snapshot lacks %llu of the documents that its log names; save it "
                         "again with --with-documents",
                         (unsigned long long)missing);
    cli_note(drill->cli,
             "warning: the snapshot was saved without %llu of the documents that its log "
             "names, so a recovery from it does not restore them",
             (unsigned long long)missing);
    return TALLY_OK;
}

static enum tally_err open_snapshot(struct drill *drill)
{
    struct cli *cli = drill->cli;

    drill->source.asked = SOURCE_EARLIER;
    enum tally_err err =
        options_open_source(cli, source_open_directory, cli->arguments[0], &drill->source);

    if (err == TALLY_OK) err = server_state_open(cli->output, &drill->source, &drill->manifest);
    if (err != TALLY_OK) return err;
    if (!drill->manifest.confirmed && cli_flag(cli, "strict")) {
        /* The general text of the code names cosignatures, which are not the cause. */
        cli_note(cli, "the snapshot is unconfirmed, so it may lack records; save it again "
                      "while a majority of the voters is running");
        return TALLY_E_QUORUM;
    }
    snapshot_manifest_warn(cli->output, &drill->manifest);
    return TALLY_OK;
}

/* ---- the command --------------------------------------------------------------------- */

static enum tally_err print(const struct drill *drill)
{
    const struct recovery_build *build = &drill->build;
    struct output *output = drill->cli->output;

    if (cli_flag(drill->cli, "json"))
        return out_json(
            output,
            snapshot_manifest_json(
                &drill->manifest,
                json_pack("{s:b, s:s, s:o, s:o, s:o, s:i, s:i, s:o}", "ok", true, "name",
                          build->past.name, "size", out_json_number(build->size), "root",
                          out_json_hash(build->root.bytes), "newest_ms",
                          out_json_number(build->newest_ms), "root_threshold",
                          (int)drill->roots_threshold, "root_keys", (int)drill->roots_count,
                          "documents", reconcile_json(&drill->documents))));
    out_line(output, NULL,
             "The drill passed: a node started from the snapshot and recorded an event.");
    out_line(output, NULL,
             "The snapshot has %llu records, until %s. A real recovery also needs %u of the %u "
             "root keys.",
             (unsigned long long)build->size, OUT_TIME_S(build->newest_ms / 1000),
             drill->roots_threshold, drill->roots_count);
    out_detail(output, "ledger", "%s", build->past.name);
    out_detail(output, "root", "%s", OUT_HEX(build->root.bytes));
    snapshot_manifest_print_losses(output, &drill->manifest);
    if (output->verbose || drill->documents.counts[STORED_MISSING] > 0)
        reconcile_print(output, &drill->documents);
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    struct drill *drill = region_zalloc(cli->region, 1, sizeof *drill);
    sigset_t before;

    drill->cli = drill->node.cli = cli;
    drill->node.timeout_ms = cli_duration_ms(cli, "timeout", TIMEOUT_S);
    sandbox_node_block_signals(&before);
    enum tally_err err = open_snapshot(drill);

    if (err == TALLY_OK) err = set_up(drill);
    if (err == TALLY_OK) err = recover(drill);
    if (err == TALLY_OK) err = check_documents(drill);
    if (err == TALLY_OK) err = start_and_append(drill);
    recovery_build_close(&drill->build);
    const enum tally_err removed = sandbox_destroy(&drill->node);

    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    if (err == TALLY_OK) err = removed == TALLY_OK ? print(drill) : removed;
    json_decref(drill->documents.listed);
    inventory_close(&drill->inventory);
    source_close(&drill->source);
    return err;
}

static const struct cli_option options[] = {
    CLI_TRUST("trust file that the snapshot's checkpoint must satisfy", .required = true),
    OPTION_FLAG("strict",
                "fail if the snapshot is unconfirmed, or was saved without some documents"),
    OPTION_TEXT("dir", "DIR",
                "the temporary directory, which must not exist (default: one under $TMPDIR)"),
    OPTION_DURATION("timeout", "DURATION", 1, 86400,
                    "how long to wait for the node to replay the history (default 1h)"),
    AUDIT_JOBS,
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_CORRUPT, "a document or the server's state in the snapshot is damaged"},
    {TALLY_E_NOT_FOUND, "the snapshot lacks a file or a document, or tallyd was not found"},
    {TALLY_E_TIMEOUT, "the node was not ready in time"},
    {TALLY_E_IO, "a file cannot be written, or the node did not start or record the event"},
    {TALLY_E_CONFLICT, "--dir exists, or the snapshot still has an erased document"},
    {TALLY_E_QUORUM, "the checkpoint does not satisfy the trust file, or the snapshot is "
                     "unconfirmed with --strict"},
};
const struct cli_command command_snapshot_drill = {
    .name = "snapshot drill",
    .arguments = "SNAPSHOT",
    CLI_OPTIONS(options),
    .summary = "prove that a snapshot can be recovered, without the root keys",
    .description =
        "Audits and recovers the snapshot as 'tally cluster recover' does, and fails as 'tally "
        "audit' does if it is invalid. Then verifies its documents and the server's state, "
        "starts one node on a loopback address, records an event, and removes everything that "
        "it created. The snapshot is not changed.\n\n"
        "A throw-away key signs the recovery, so no real node, trust file or audit accepts the "
        "result. The drill contacts no member, server or witness, and only the drill can read "
        "from its node.\n\n"
        "The node program tallyd must be beside tally, in ../sbin, or on PATH. The temporary "
        "directory needs room for two copies of the log, a node's database, and 640 MiB.",
    .examples = "tally snapshot drill acme-snapshot --trust=ledger.trust",
    CLI_EXITS(exits),
    .run = run,
};
