#include "command/everyday/gate_metrics.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/text/inert.h"
#include "crypto/hash.h"
#include "formats/receipt/trust_chain.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

static const char prefix[] = "tally_gate";

static struct {
    struct monitored monitored;
    const char *environment, *endpoint;
    char artifact[DISK_PATH_MAX];
    char fingerprint[TRUST_FINGERPRINT_SIZE]; /* belongs to the listener once that runs */

    pthread_mutex_t lock; /* guards the rest */
    bool published;
    struct gate_metrics metrics;
} gate = {.lock = PTHREAD_MUTEX_INITIALIZER};

void gate_metrics_publish(const struct gate_metrics *metrics)
{
    (void)pthread_mutex_lock(&gate.lock);
    gate.metrics = *metrics;
    gate.published = true;
    (void)pthread_mutex_unlock(&gate.lock);
}

/* Returns false during the first check. */
static bool take_metrics(struct gate_metrics *ret_metrics)
{
    (void)pthread_mutex_lock(&gate.lock);
    const bool published = gate.published;

    *ret_metrics = gate.metrics;
    (void)pthread_mutex_unlock(&gate.lock);
    return published;
}

static const char *unready(void *context)
{
    struct gate_metrics now;

    (void)context;
    if (!take_metrics(&now)) return "the gate is checking the artifact";
    return now.action == TALLY_ACTION_BLOCK ? "the gate blocks the artifact" : NULL;
}

/* The gate adopts each valid content of its trust file, and so does the fingerprint. */
static void read_fingerprint(void)
{
    const char *path = gate.monitored.expiring.files[EXPIRY_TRUST];
    struct trust_chain *chain = NULL;
    uint8_t *data = NULL;
    size_t size = 0;

    if (path != NULL &&
        file_read_input(path, LIMIT_TRUST_FILE_SIZE, &data, &size, NULL) == TALLY_OK &&
        trust_chain_open(bytes_of(data, size), &chain, NULL) == TALLY_OK)
        (void)trust_fingerprint(bytes_of(data, size), gate.fingerprint);
    trust_chain_close(chain);
    free(data);
}

static void put_info(FILE *out, const struct tally_hash *root)
{
    static const struct metrics_family info = {"info", "What the gate checks and trusts."};
    const char *hex = hash_is_zero(root) ? "" : OUT_HEX(root->bytes);
    const char *const labels[] = {
        "artifact",          gate.artifact,    "root",     hex,
        "environment",       gate.environment, "endpoint", gate.endpoint,
        "trust_fingerprint", gate.fingerprint, NULL};

    read_fingerprint();
    metrics_begin(out, prefix, &info);
    metrics_put_series(out, prefix, &info, labels, 1);
}

static void put_seconds(FILE *out, const char *name, const char *help, uint64_t ms)
{
    metrics_put(out, name, help, (double)ms / 1000);
}

static void put_mode(FILE *out, const struct tally_switch_state *state)
{
    static const struct metrics_family family = {"enforcement", "1 for the mode in effect."};

    metrics_begin(out, prefix, &family);
    for (enum tally_enforcement mode = TALLY_ENFORCE; mode <= TALLY_REPORT; mode++) {
        const char *const labels[] = {"mode", tally_enforcement_name(mode), NULL};

        metrics_put_series(out, prefix, &family, labels, mode == state->mode);
    }
    if (state->until_ms != 0)
        put_seconds(out, "tally_gate_enforcement_end_timestamp_seconds",
                    "End of the temporary mode.", state->until_ms);
    metrics_put(out, "tally_gate_enforcement_file_unusable",
                "1 if the enforcement file cannot be read or is invalid.",
                state->file_unusable);
}

static void put_answer(FILE *out, const struct gate_metrics *now)
{
    static const struct metrics_family answer = {"answer", "The answer, or why there is none."},
                                       action = {"action", "1 for what the gate does."};
    static const char *const outcomes[] = {[TALLY_OUTCOME_FAILURE] = "failure",
                                           [TALLY_OUTCOME_OUTAGE] = "outage",
                                           [TALLY_OUTCOME_NO] = "no",
                                           [TALLY_OUTCOME_YES] = "yes"};
    static const char *const actions[] = {[TALLY_ACTION_BLOCK] = "block",
                                          [TALLY_ACTION_TOLERATE] = "tolerate",
                                          [TALLY_ACTION_RUN] = "run"};
    char reason[sizeof now->known.reason];
    const char *const labels[] = {"answer", outcomes[now->known.outcome], "reason", reason,
                                  NULL};

    (void)inert_copy(text_bytes(now->known.reason), false, reason);
    metrics_begin(out, prefix, &answer);
    metrics_put_series(out, prefix, &answer, labels, 1);
    metrics_begin(out, prefix, &action);
    for (size_t i = 0; i < COUNT(actions); i++)
        metrics_put_series(out, prefix, &action,
                           (const char *const[]){"action", actions[i], NULL}, i == now->action);
}

static void put_metrics(void *context, FILE *out)
{
    struct gate_metrics now;
    const bool published = take_metrics(&now);
    const uint64_t now_ms = clock_wall_ms();

    (void)context;
    put_info(out, &now.root);
    if (!published) return;
    put_mode(out, &now.mode);
    put_answer(out, &now);
    put_seconds(out, "tally_gate_max_age_seconds", "How long an unconfirmed yes lasts.",
                now.max_age_ms);
    if (now.known.confirmed_ms != 0)
        put_seconds(out, "tally_gate_yes_age_seconds", "Time since the last confirmed yes.",
                    now_ms - min_u64(now.known.confirmed_ms, now_ms));
    if (now.known.valid_until_ms != 0)
        put_seconds(out, "tally_gate_approval_expiry_timestamp_seconds", "End of the last yes.",
                    now.known.valid_until_ms);
}

enum tally_err gate_metrics_open(struct cli *cli)
{
    const char *option = cli_first_given(cli, "hosted", "version", "roots", "root");
    const char *artifact = cli->arguments[0];
    struct tally_diag diag = {""};

    if (artifact == NULL) artifact = option == NULL ? "" : cli_text(cli, option);
    /* Prometheus refuses the whole response if a label is not UTF-8. */
    (void)snprintf(gate.artifact, sizeof gate.artifact, "%s", artifact);
    (void)inert_copy(text_bytes(gate.artifact), false, gate.artifact);
    gate.environment = cli_text_or(cli, "environment", "");
    gate.endpoint = cli_text_or(cli, "endpoint", "");
    gate.monitored =
        (struct monitored){.unready = unready,
                           .metrics = put_metrics,
                           .expiring = {.files = {[EXPIRY_TRUST] = cli_text(cli, "trust"),
                                                  [EXPIRY_NODES_CA] = cli_text(cli, "ca")},
                                        .reads_nodes = true}};
    read_fingerprint();
    return cli_status(
        cli, runtime_monitor(cli->output, cli_text(cli, "monitoring"), &gate.monitored, &diag),
        &diag);
}
