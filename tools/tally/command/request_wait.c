#include "command/request_wait.h"

#include <jansson.h>
#include <stdlib.h>

#include "base/text/out_values.h"
#include "client/read/decision.h"
#include "command/options.h"

enum { WAIT_S_MAX = 30 * 24 * 3600 };

const struct cli_option request_wait_option =
    OPTION_DURATION("wait", "DURATION", 1, WAIT_S_MAX,
                    "wait up to this time, such as 2h, until the request is decided");

/* The command prints one JSON object, so this takes the one that `request` prints, if any. */
static enum tally_err request_as_json(struct cli *cli, request_wait_step *request,
                                      uint64_t *ret_index, json_t **ret_result)
{
    FILE *out = cli->output->out;
    char *text = NULL;
    size_t size = 0;
    FILE *memory = open_memstream(&text, &size);

    if (memory == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    cli->output->out = memory;
    const enum tally_err err = request(cli, ret_index);

    cli->output->out = out;
    if (fclose(memory) == 0) *ret_result = json_loadb(text, size, 0, NULL);
    free(text);
    return err;
}

static void tell_progress(void *context, const char *text)
{
    struct cli *cli = context;

    cli_note(cli, "waiting: %s", text);
}

/* Prints the errors that leave the state unknown. */
static enum tally_err await(struct cli *cli, uint64_t index, uint64_t wait_ms,
                            struct tally_decision *ret_decision)
{
    const struct decision_wait wait = {
        .request = index, .wait_ms = wait_ms, .progress = tell_progress, .context = cli};
    struct tally_diag diag = {""};
    enum tally_err err = options_connect(cli, true);

    if (err != TALLY_OK) return err;
    (void)fflush(cli->output->out); /* a job's log shows the request during the wait */
    err = decision_await(cli->cluster, &wait, ret_decision, &diag);
    if (err == TALLY_OK) return TALLY_OK;
    return cli_failf(cli, err, "the state of the request in record %llu is unknown: %s",
                     (unsigned long long)index, diag.text);
}

static enum tally_err print_decision(struct cli *cli, const struct tally_decision *decision)
{
    if (decision->status == TALLY_E_TIMEOUT)
        cli_note(cli, "no decision within %s: %s; repeat the command with --once to wait again",
                 cli_text(cli, "wait"), decision->why);
    else if (decision->status != TALLY_OK)
        cli_note(cli, "%s", decision->why);
    if (!cli->output->json)
        cli_line(cli, "decision", "%s: %s (unverified)", decision->state, decision->why);
    return decision->status;
}

enum tally_err request_wait_run(struct cli *cli, request_wait_step *request)
{
    struct tally_decision decision = {.state = NULL};
    json_t *result = NULL;
    uint64_t index = 0;

    if (cli_any(cli, "draft", "dry-run"))
        return cli_usage(cli, "--wait cannot be used with --draft or --dry-run");
    enum tally_err err = cli->output->json ? request_as_json(cli, request, &index, &result)
                                           : request(cli, &index);

    if (err == TALLY_OK) {
        err = await(cli, index, cli_duration_ms(cli, "wait", 0), &decision);
        if (err == TALLY_OK) err = print_decision(cli, &decision);
    } else if (index != 0 && cli->output->json) {
        /* --once has found a decided request. Its status stands, whatever this read gives. */
        (void)await(cli, index, 0, &decision);
    }
    if (cli->output->json && decision.state != NULL) {
        if (result == NULL)
            result = json_pack("{s:b, s:o}", "sent", 0, "index", out_json_number(index));
        out_put(result, "decision", decision_json(&decision));
    }
    const enum tally_err printed = result == NULL ? TALLY_OK : out_json(cli->output, result);

    return err == TALLY_OK ? printed : err;
}
