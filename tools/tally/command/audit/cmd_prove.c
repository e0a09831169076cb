/* The command 'tally prove', which fetches the inclusion proof of a record. */
#include <jansson.h>
#include <string.h>

#include "auditor/log/confirm.h"
#include "auditor/log/export_dir.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "client/receipt_renew.h"
#include "command/options.h"
#include "submit/submit_receipt.h"

enum { ARENA_SIZE_MAX = 32 * 1024 * 1024 };

/* ---- --refresh ---- */

static enum tally_err read_tile(void *context, uint32_t level, uint64_t index, uint32_t width,
                                struct tally_hash *ret_hashes, struct tally_diag *diag)
{
    return export_tile_read(cli_text(context, "from-log"), level, index, width, ret_hashes,
                            diag);
}

static enum tally_err renew_from_directory(struct cli *cli, struct bytes trust,
                                           struct bytes receipt, struct bytes *ret_receipt,
                                           struct tally_diag *diag)
{
    const char *directory = cli_text(cli, "from-log");
    struct log_copy copy = {
        .links = export_chain_read(directory, cli->arena), .read = read_tile, .context = cli};
    struct receipt_renewer *renewer = NULL;
    enum tally_err err = export_checkpoint_read(directory, cli->arena, &copy.checkpoint, diag);

    if (err == TALLY_OK) err = receipt_renewer_open(trust, &renewer, diag);
    if (err != TALLY_OK) return err;
    receipt_renewer_use(renewer, &copy);
    err = receipt_renew(renewer, receipt, cli->arena, ret_receipt, diag);
    receipt_renewer_close(renewer);
    return err;
}

static enum tally_err refresh(struct cli *cli)
{
    const char *path = cli_text(cli, "refresh"), *from = cli_text(cli, "from-log");
    struct bytes trust = {0}, old = {0}, new = {0};
    struct tally_diag diag = {""};

    if (cli_any(cli, "index", "out"))
        return cli_invalid(
            cli, "--refresh replaces its own file, and takes neither --index nor --out");
    if (!cli_flag(cli, "trust"))
        return cli_invalid(
            cli, "--refresh needs the trust file that the receipt must satisfy; pass --trust");
    enum tally_err err = options_read_trust(cli, &trust);
    if (err != TALLY_OK) return err;
    err = disk_read(path, LIMIT_PROOF_FILE_SIZE, cli->arena, &old, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    err = from != NULL && strstr(from, "://") == NULL
              ? renew_from_directory(cli, trust, old, &new, &diag)
              : receipt_renew_wait(trust, from, NULL, NULL, old,
                                   cli_duration_ms(cli, "timeout", CLUSTER_TIMEOUT_S),
                                   cli->arena, &new, &diag);
    const bool changed = err == TALLY_OK && !bytes_equal(old, new);

    if (changed) err = file_write(path, new, 0644, &diag);
    if (err != TALLY_OK) {
        (void)cli_fail(cli, err, &diag);
        cli_note(cli, "%s is unchanged%s", path,
                 receipt_renew_retries(err)
                     ? "; try again later, or name another copy of the log with --from-log"
                     : "");
        return err;
    }
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:b, s:b}", "proof", path, "checked", 1, "changed",
                        changed);
    cli_line(cli, NULL,
             changed ? "Refreshed and verified %s."
                     : "Verified and kept %s, because the log has no better checkpoint.",
             path);
    return TALLY_OK;
}

/* ---- a proof from the nodes ---- */

/* Verifies the proof if there is a trust file, and writes it. */
static enum tally_err save(struct cli *cli, uint64_t deadline_ms, struct bytes proof)
{
    const char *out = cli_text(cli, "out");
    struct tally_diag diag = {""};
    struct bytes trust = {0};
    bool unwitnessed = false;
    enum tally_err err = TALLY_OK;

    if (receipt_file_protect(cli->output, out, false) != TALLY_OK) return TALLY_E_CONFLICT;
    if (cli_flag(cli, "trust")) {
        err = options_read_trust(cli, &trust);
        if (err == TALLY_OK)
            err = submit_check(cli->output, cli->cluster.client, trust,
                               cli_number(cli, "index", 0), NULL, deadline_ms, cli->arena,
                               &proof, &unwitnessed);
        if (err != TALLY_OK) return err;
    }
    /* An earlier receipt of this record may be witnessed already. */
    if (!unwitnessed || !receipt_file_holds(out, proof))
        err = file_write(out, proof, 0644, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    return unwitnessed ? submit_await_witnesses(cli->output, cli->context.documents, trust,
                                                proof, out, deadline_ms, cli->arena)
                       : TALLY_OK;
}

/* Returns true if a quorum has the record that a node lacked, and warns without a quorum. */
static bool exists_elsewhere(struct cli *cli, struct tally_client *client, uint64_t index)
{
    const struct tally_status_result *status = confirm_status(client);
    const bool exists = status != NULL && index < status->records;

    if (status == NULL) confirm_failed(cli->output, CONFIRM_NO_QUORUM);
    tally_client_result_free(status);
    return exists;
}

static enum tally_err run_prove(struct cli *cli)
{
    const uint64_t timeout_ms = cli_duration_ms(cli, "timeout", CLUSTER_TIMEOUT_S);
    const uint64_t index = cli_number(cli, "index", 0);
    const char *out = cli_text(cli, "out");
    const struct tally_prove_result *result = NULL;
    struct tally_diag diag = {""};

    if (cli_flag(cli, "refresh")) return refresh(cli);
    if (cli_flag(cli, "from-log"))
        return cli_invalid(cli, "--from-log applies only to --refresh");
    enum tally_err err = options_connect(cli, false);
    struct tally_client *client = cli->cluster.client;
    const uint64_t deadline_ms = clock_monotonic_ms() + timeout_ms;
    const uint32_t wait_ms = timeout_ms < 10000 ? (uint32_t)timeout_ms / 2 : 5000;

    if (err != TALLY_OK) return err;
    err = cluster_calls->prove(client, index, 0, wait_ms, &result, &diag);
    if (err == TALLY_E_NOT_FOUND && exists_elsewhere(cli, client, index))
        err = cluster_calls->prove(client, index, 0, wait_ms, &result, &diag);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    err = save(cli, deadline_ms, bytes_of(result->proof.data, result->proof.size));
    cluster_calls->free_result(result);
    if (err != TALLY_OK) return err;
    const bool checked = cli_flag(cli, "trust");
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:o, s:s, s:b}", "index", out_json_number(index), "proof", out,
                        "checked", checked);
    cli_line(cli, NULL, "Wrote the proof of record %llu to %s. It is %s.",
             (unsigned long long)index, out,
             checked ? "verified" : "not verified (no --trust)");
    return TALLY_OK;
}

static const char *const refreshing[] = {"refresh", NULL};
static const struct cli_option prove_options[] = {
    CLI_CLUSTER_AS(.required = true, .unless = refreshing),
    OPTION_NUMBER("index", "N", 0, INT64_MAX, "index of the record", .required = true,
                  .unless = refreshing),
    OPTION_TEXT("out", "FILE",
                "file to write the proof to (.tlog-proof); it replaces any file but a key or a "
                "trust file",
                .required = true, .unless = refreshing),
    OPTION_TEXT(
        "refresh", "FILE",
        "add the outside witnesses' cosignatures to this receipt, instead of fetching a "
        "new one"),
    OPTION_TEXT("from-log", "DIR|URL",
                "with --refresh: any copy of the log (default: the URL in the trust file)"),
    CLI_TRUST("verify the proof against this trust file before writing it"),
    CLI_CLIENT,
};
static const struct cli_exit prove_exits[] = {
    {TALLY_E_PROOF, "with --trust: the node sent an invalid proof"},
    {TALLY_E_SIGNATURE, "with --trust: a signature does not verify"},
    {TALLY_E_SPLIT_VIEW,
     "the witnessed log contradicts the receipt, which is kept as evidence"},
    {TALLY_E_NOT_FOUND, "the record does not exist"},
    {TALLY_E_TIMEOUT, "no node answered in time"},
    {TALLY_E_CONFLICT, "--out names a key or a trust file"},
    {TALLY_E_QUORUM, "the required cosignatures did not arrive in time"},
};
const struct cli_command command_prove = {
    .name = "prove",
    CLI_OPTIONS(prove_options),
    .summary = "fetch an inclusion proof for a record under the latest checkpoint",
    .description =
        "The proof has the same format as a receipt from 'tally append', and 'tally verify' "
        "checks it. With --trust, this command verifies the proof before writing it, and waits "
        "for more cosignatures if the trust file requires them. If it requires outside "
        "witnesses, the command writes the members' proof first, and replaces it once they "
        "have cosigned.\n\n"
        "--refresh completes such a receipt later, or moves any receipt to a newer checkpoint, "
        "without the nodes. It replaces the file atomically, and only with a receipt that "
        "satisfies the whole trust file. A valid receipt is kept if the new one would be older "
        "or have fewer cosigners.",
    .examples = "tally prove --index=12 --trust=acme.trust --out=12.tlog-proof\n"
                "tally prove --trust=acme.trust --refresh=12.tlog-proof",
    CLI_EXITS(prove_exits),
    .arena_size_max = ARENA_SIZE_MAX,
    .run = run_prove,
};
