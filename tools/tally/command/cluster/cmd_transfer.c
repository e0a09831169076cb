/* `tally cluster transfer`: hands leadership to another member. */
#include <jansson.h>

#include "base/os/clock.h"
#include "command/options.h"
#include "submit/members.h"

enum { ONE_MS = 2000, TRANSFER_ARENA_SIZE = 1024 * 1024 };

/* A leadership transfer request and its result. */
struct order {
    const struct tally_signer *signer;
    uint32_t id;
    enum tally_err err; /* TALLY_OK if any node accepted the request */
    struct tally_diag diag;
    bool signer_failed;
};

static enum tally_err sign_order(void *context, const uint8_t *message, size_t size,
                                 uint8_t ret_signature[64], struct tally_diag *diag)
{
    struct order *order = context;
    const enum tally_err err =
        order->signer->sign(order->signer->context, message, size, ret_signature, diag);

    order->signer_failed = err != TALLY_OK;
    return err;
}

static bool give_order(void *context, struct tally_client *client)
{
    struct order *order = context;
    struct tally_diag diag = {""};
    const struct tally_signer signer = {
        .public_key = order->signer->public_key, .sign = sign_order, .context = order};
    const enum tally_err err = tally_client_transfer_by(client, order->id, &signer, &diag);

    if (err != TALLY_OK && order->err != TALLY_E_TIMEOUT) return !order->signer_failed;
    order->err = err;
    order->diag = diag;
    /* Send it to every node, because followers forward it only from level 4 on. */
    return !order->signer_failed;
}

static enum tally_err hand_over(struct cli *cli, struct submit *submit, struct members *now)
{
    const uint32_t timeout_ms = submit->options.cluster.timeout_ms;
    const uint64_t until = clock_monotonic_ms() + timeout_ms;
    const struct ledger_member *member = members_find(submit, now);
    struct tally_diag diag = {""};

    if (member == NULL) return TALLY_E_NOT_FOUND;
    for (;;) {
        const struct tally_status_result *status = NULL;
        const enum tally_err err = tally_client_status(submit->client, &status, &diag);

        if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
        const bool leads = status->leader_id == member->id;
        tally_client_result_free(status);
        if (leads) break;
        if (clock_monotonic_ms() >= until)
            return cli_failf(cli, TALLY_E_TIMEOUT,
                             "%s has not become the leader after %u s; check that it is a "
                             "voter, is running and has caught up",
                             member->name, timeout_ms / 1000);
        struct order order = {
            .signer = &cli->key.signer, .id = member->id, .err = TALLY_E_TIMEOUT};
        cluster_each(&submit->options.cluster, ONE_MS, give_order, &order);
        if (order.err != TALLY_OK) return cluster_fail(cli->output, order.err, &order.diag);
        members_pause();
    }
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:i, s:s}", "member", member->name, "id", (int)member->id,
                        "is", "the leader");
    cli_line(cli, NULL, "%s is the leader.", member->name);
    return TALLY_OK;
}

/* A transfer records no event, so `submit` only lends the client and the arena to members.h. */
static enum tally_err run_transfer(struct cli *cli)
{
    struct submit submit = {
        .output = cli->output, .options.cluster = options_cluster(cli), .arena = cli->arena};
    struct members now = {.name = cli->arguments[0]};
    enum tally_err err = options_use_key(cli);

    if (err == TALLY_OK) err = options_connect(cli, true);
    submit.client = cli->cluster.client;
    if (err == TALLY_OK) err = members_ask(&submit, &now);
    if (err == TALLY_OK) err = hand_over(cli, &submit, &now);
    members_free(&now);
    return err;
}

static const struct cli_option options[] = {
    CLI_CLUSTER,
    CLI_KEY,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_NOT_FOUND, "the ledger has no member with this name"},
    {TALLY_E_TIMEOUT, "the operation did not finish in time; run the same command again"},
    SUBMIT_DENIED,
    {TALLY_E_UNKNOWN_KEY, "the key is not enrolled"},
    {TALLY_E_SIGNERS, "the key does not belong to an administrator"},
};

const struct cli_command command_cluster_transfer = {
    .name = "cluster transfer",
    .needs_nodes = true,
    .arguments = "NAME",
    CLI_OPTIONS(options),
    .summary = "transfer leadership to another member",
    .description = "Sends a transfer request that is signed with --key and valid for one "
                   "minute. The leader brings its successor up to date before handing over, so "
                   "no acknowledged event is lost.",
    .examples = "tally cluster transfer n3 --key=admin",
    CLI_EXITS(exits),
    .arena_size_max = TRANSFER_ARENA_SIZE,
    .run = run_transfer,
};
