#include "server/serve/readiness.h"

#include "base/os/clock.h"

enum { REUSE_MS = 1000, TIMEOUT_MS = 2000 };

/* The read is linearizable, so it fails on a node that is cut off from the others. */
static enum tally_err read_log(struct tally_client *client)
{
    const struct tally_log_query query = {.from = 1, .limit = 1};
    const struct tally_log_result *result = NULL;
    const enum tally_err err = tally_client_log(client, &query, &result, NULL);

    tally_client_result_free(result);
    return err;
}

static enum tally_err read_status(struct tally_client *client)
{
    const struct tally_status_result *result = NULL;
    const enum tally_err err = tally_client_status(client, &result, NULL);

    tally_client_result_free(result);
    return err;
}

static enum tally_err ask_cluster(struct readiness *readiness)
{
    struct cluster_options options = readiness->cluster;
    enum tally_err err = TALLY_OK;

    options.timeout_ms = TIMEOUT_MS;
    if (readiness->client == NULL)
        err = cluster_connect(&options, true, &readiness->client, NULL);
    if (err == TALLY_OK) err = read_log(readiness->client);
    if (err == TALLY_E_ACCESS && !readiness->reads_log) err = read_status(readiness->client);
    if (err != TALLY_OK) { /* a new client reads the trust file and the certificate again */
        tally_client_close(readiness->client);
        readiness->client = NULL;
    }
    return err;
}

const char *readiness_of_nodes(struct readiness *readiness)
{
    if (readiness->asked_ms != 0 && clock_monotonic_ms() - readiness->asked_ms < REUSE_MS)
        return readiness->reason;
    const enum tally_err err = ask_cluster(readiness);

    readiness->asked_ms = clock_monotonic_ms();
    readiness->reason =
        err == TALLY_OK ? NULL
        : err == TALLY_E_ACCESS
            ? "the nodes refuse this server; give it a valid reader certificate with full "
              "access"
            : "the server cannot reach a majority of the nodes; run 'tally cluster status' on "
              "its machine";
    return readiness->reason;
}

const char *readiness_of_copy(struct follower *follower)
{
    const struct follower_health health = follower_health(follower);

    if (health.conflict != TALLY_OK)
        return "the nodes' log contradicts the server's copy; see the server's messages";
    if (health.verification != TALLY_OK)
        return "the server cannot verify its copy of the log; see the server's messages";
    return health.caught_up ? NULL : "the server has not copied and verified the log yet";
}
