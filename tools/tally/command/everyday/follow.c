#include "command/everyday/follow.h"

#include <tally/watch.h>
#include <unistd.h>

#include "base/assert.h"
#include "log/cluster.h"
#include "output/relay.h"
#include "status/answer.h"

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
    options_disconnect(check->cli);
    return cli_status(check->cli, err, &follow->diag);
}

/* Checks the artifact that the command line names, and starts to watch a yes. The results are
 * those of check_run(). Call follow_close() in either case. */
enum tally_err follow_open(struct cli *cli, struct follow *ret_follow)
{
    *ret_follow = (struct follow){.check.cli = cli};
    cli->output->json_lines = true;
    enum tally_err err = open_relays(ret_follow, cli->output, false);

    if (err == TALLY_OK) err = check_run(cli, cli->arguments[0], true, &ret_follow->check);
    if (err == TALLY_OK) err = open_relays(ret_follow, cli->output, true);
    return err == TALLY_OK ? open_watch(ret_follow) : err;
}

static void print_answer(const struct follow *follow, const struct tally_gate_result *result)
{
    struct cli *cli = follow->check.cli;
    const struct answer_extras extras = {.has_cache = follow->check.gate.cache != NULL,
                                         .verbose = cli_flag(cli, "verbose")};

    if (answer_print(cli->output, result, &extras) != TALLY_OK)
        cli_note(cli, "the answer is: %s", tally_err_text(result->answer->check.answer));
}

/* Waits at most `wait_ms`, and prints a note or a changed yes. Returns false if the watch has
 * ended. It leaves that to follow_report(), so that the caller can act first. */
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
    check_replace_proof(follow->check.cli, result);
    print_answer(follow, result);
    tally_gate_result_free(result);
    return true;
}

/* Replaces the proof of the yes, and prints why the watch has ended. Returns the exit status,
 * which is never TALLY_OK. */
enum tally_err follow_report(struct follow *follow)
{
    ASSERT(follow->end != TALLY_OK);
    check_replace_proof(follow->check.cli, follow->no);
    if (follow->no == NULL) return cli_fail(follow->check.cli, follow->end, &follow->diag);
    print_answer(follow, follow->no);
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
