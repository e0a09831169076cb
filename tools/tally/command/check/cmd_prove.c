/* The command 'tally prove', which fetches the inclusion proof of a record. */
#include <jansson.h>
#include <string.h>

#include "base/limits.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "cli/out.h"
#include "command/commands.h"
#include "log/cluster.h"
#include "submit/submit_receipt.h"

enum { ARENA_SIZE_MAX = 32 * 1024 * 1024 };

static enum tally_err check_proof(struct cli *cli, struct tally_client *client,
                                  struct arena *arena, uint64_t deadline_ms,
                                  struct bytes *proof)
{
    struct tally_diag diag = {""};
    struct bytes trust = {0};

    if (cli_text(cli, "trust") == NULL) return TALLY_OK;
    const enum tally_err err =
        disk_read_trust(cli_text(cli, "trust"), LIMIT_TRUST_FILE_SIZE, arena, &trust, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    return submit_check(cli, client, trust, cli_number(cli, "index", 0), NULL, deadline_ms,
                        arena, proof);
}

static enum tally_err prove(struct cli *cli, struct tally_client *client, struct arena *arena)
{
    const uint64_t timeout_ms = cli_number(cli, "timeout", CLUSTER_TIMEOUT_S) * 1000;
    const uint64_t deadline_ms = cluster_now_ms() + timeout_ms;
    const uint64_t index = cli_number(cli, "index", 0);
    const char *out = cli_text(cli, "out");
    const struct tally_prove_result *result = NULL;
    struct tally_diag diag = {""};

    const uint32_t wait_ms = timeout_ms < 10000 ? (uint32_t)timeout_ms / 2 : 5000;
    enum tally_err err = cluster_calls->prove(client, index, 0, wait_ms, &result, &diag);
    if (err != TALLY_OK) return cluster_fail(cli, err, &diag);
    struct bytes proof = arena_copy(arena, bytes_of(result->proof.data, result->proof.size));
    cluster_calls->free_result(result);
    if (proof.data == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    err = check_proof(cli, client, arena, deadline_ms, &proof);
    if (err != TALLY_OK) return err;
    err = file_write(out, proof, 0644, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    const bool checked = cli_text(cli, "trust") != NULL;
    if (cli_flag(cli, "json"))
        return out_json(cli, json_pack("{s:o, s:s, s:b}", "index", out_json_number(index),
                                       "proof", out, "checked", checked));
    (void)fprintf(cli->out, "proof of record %llu written to %s%s\n", (unsigned long long)index,
                  out, checked ? ", verified" : ", not verified (no --trust)");
    return TALLY_OK;
}

static enum tally_err run_prove(struct cli *cli)
{
    struct tally_client *client = NULL;
    struct arena *arena = NULL;

    enum tally_err err = arena_open(ARENA_SIZE_MAX, &arena);
    if (err != TALLY_OK) return cli_fail(cli, err, NULL);
    err = cluster_open(cli, false, &client);
    if (err == TALLY_OK) {
        err = prove(cli, client, arena);
        cluster_calls->close(client);
    }
    arena_close(arena);
    return err;
}

static const struct cli_option prove_options[] = {
    CLI_CLUSTER,
    {.name = "index",
     .type = CLI_NUMBER,
     .required = true,
     .max = INT64_MAX,
     .argument = "N",
     .text = "index of the record"},
    {.name = "out",
     .type = CLI_TEXT,
     .required = true,
     .argument = "FILE",
     .text = "file to write the proof to (.tlog-proof); an existing file is replaced"},
    {.name = "trust",
     .type = CLI_TEXT,
     .argument = "FILE",
     .text = "verify the proof against this trust file before writing it",
     .variable = "TALLY_TRUST"},
    CLI_CA,
    CLI_TIMEOUT,
    CLI_JSON,
};
static const struct cli_exit prove_exits[] = {
    {TALLY_E_PROOF, "with --trust: the node sent an invalid proof"},
    {TALLY_E_SIGNATURE, "with --trust: a signature does not verify"},
    {TALLY_E_NOT_FOUND, "the record does not exist"},
    {TALLY_E_TIMEOUT, "no node answered in time"},
    {TALLY_E_QUORUM, "the required cosignatures did not arrive in time"},
};
const struct cli_command command_prove = {
    .name = "prove",
    .arguments = "",
    .options = prove_options,
    .options_count = CLI_COUNT(prove_options),
    .summary = "fetch an inclusion proof for a record under the latest checkpoint",
    .description =
        "The proof has the same format as a receipt from 'tally append', and 'tally verify' "
        "checks it. With --trust, this command verifies the proof before writing it, and waits "
        "for more cosignatures if the trust file requires them.",
    .examples = "tally prove --cluster=tls+tcp://10.0.0.1:7500 --ca=nodes.pem --index=12 "
                "--trust=acme.trust --out=12.tlog-proof",
    .exits = prove_exits,
    .exits_count = CLI_COUNT(prove_exits),
    .run = run_prove,
};
