#include "command/everyday/follow.h"

#include <unistd.h>

#include "base/assert.h"
#include "cli/cli.h"
#include "log/cluster.h"
#include "status/answer.h"
#include "submit/submit_receipt.h"

/* Without `terminals`, a terminal stays as it is, so that it shows the progress of hashing. */
static enum tally_err open_relays(struct follow *follow, struct output *output, bool terminals)
{
    const bool shared = output->out == output->err;
    enum tally_err err = TALLY_OK;

    if (follow->err == NULL && (terminals || isatty(fileno(output->err)) == 0))
        err = relay_open(&output->err, &follow->err);
    if (shared)
        output->out = output->err;
    else if (err == TALLY_OK && follow->out == NULL &&
             (terminals || isatty(fileno(output->out)) == 0))
        err = relay_open(&output->out, &follow->out);
    if (err == TALLY_OK) return err;
    return output_failf(output, err,
                        "cannot create a pipe and a thread for the output; check the process "
                        "limits");
}

static enum tally_err open_watch(struct follow *follow)
{
    struct check *check = &follow->check;
    const struct cluster_options cluster = options_cluster(check->cli);
    const struct tally_watch_options options = {.nodes = cluster_client(&cluster, true),
                                                .gate = check->gate,
                                                .trust_file = cli_text(check->cli, "trust")};
    const enum tally_err err =
        tally_watch_open(&options, check->result, &follow->watch, &follow->diag);

    /* The watch has its own connections, and a node limits their number. */
    cluster_calls->close(check->client);
    check->client = NULL;
    return err == TALLY_OK ? err : cli_fail(check->cli, err, &follow->diag);
}

enum tally_err follow_open(struct cli *cli, struct follow *ret_follow)
{
    const char *directory = cli->arguments_count > 0 ? cli->arguments[0] : NULL;

    *ret_follow = (struct follow){.check.cli = cli};
    cli->output->json_lines = true;
    enum tally_err err = open_relays(ret_follow, cli->output, false);

    if (err == TALLY_OK) err = check_run(cli, directory, true, &ret_follow->check);
    if (err == TALLY_OK) err = open_relays(ret_follow, cli->output, true);
    return err == TALLY_OK ? open_watch(ret_follow) : err;
}

static void print(const struct follow *follow, const struct tally_gate_result *result)
{
    struct cli *cli = follow->check.cli;
    const struct answer_extras extras = {.has_cache = follow->check.gate.cache != NULL};

    if (answer_print(cli->output, result, &extras) != TALLY_OK)
        cli_note(cli, "the answer is: %s", tally_err_text(result->answer->check.answer));
}

/* An empty or missing file proves nothing, which is better than the proof of an earlier yes. */
static void replace_proof(struct cli *cli, const struct tally_gate_result *result)
{
    const char *path = cli_text(cli, "out");

    if (path == NULL) return;
    const enum tally_err err = result != NULL
                                   ? check_write_proof(cli, result)
                                   : receipt_file_refresh(path, bytes_of("", 0), NULL);
    if (err != TALLY_OK && err != TALLY_E_CONFLICT && unlink(path) != 0 &&
        truncate(path, 0) != 0)
        cli_note(cli, "warning: '%s' may still contain the proof of an earlier yes", path);
}

bool follow_next(struct follow *follow, uint32_t wait_ms)
{
    struct tally_gate_result *result = NULL;

    if (follow->end != TALLY_OK) return false;
    follow->end = tally_watch_next(follow->watch, wait_ms, &result, &follow->diag);
    if (follow->end != TALLY_OK) return false;
    if (result != NULL && result->answer->check.answer != TALLY_OK) {
        follow->end = result->answer->check.answer;
        follow->no = result;
        return false;
    }
    if (follow->diag.text[0] != '\0') cli_note(follow->check.cli, "%s", follow->diag.text);
    cli_expiry_warn(follow->check.cli);
    if (result == NULL) return true;
    replace_proof(follow->check.cli, result);
    print(follow, result);
    tally_gate_result_free(result);
    return true;
}

enum tally_err follow_report(struct follow *follow)
{
    ASSERT(follow->end != TALLY_OK);
    replace_proof(follow->check.cli, follow->no);
    if (follow->no == NULL) return cli_fail(follow->check.cli, follow->end, &follow->diag);
    print(follow, follow->no);
    return follow->end;
}

void follow_close(struct follow *follow)
{
    struct output *output = follow->check.cli->output;
    const bool shared = output->out == output->err;

    relay_close(follow->out);
    relay_close(follow->err);
    if (shared) output->out = output->err;
    tally_watch_close(follow->watch);
    tally_gate_result_free(follow->no);
    check_close(&follow->check);
}
