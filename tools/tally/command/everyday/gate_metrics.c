#include "command/everyday/gate_metrics.h"

#include <pthread.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/text/inert.h"
#include "crypto/hash.h"
#include "formats/receipt/trust_chain.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"
#include "wire/trust_holder.h"

static const char prefix[] = "tally_gate";

static struct {
    struct monitored monitored;
    const char *environment, *endpoint;
    char artifact[DISK_PATH_MAX];
    bool is_store;
    /* These belong to the listener once that runs. */
    uint64_t max_age_ms;
    struct buffer *trust;
    char fingerprint[TRUST_FINGERPRINT_SIZE];

    pthread_mutex_t lock; /* guards the rest */
    bool published;
    struct gate_metrics metrics;
    struct region *region; /* of their models; NULL without a listener */
} gate = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* Prometheus refuses the whole response if a label is not UTF-8. */
static struct gate_metrics copy_metrics(struct region *region, const struct gate_metrics *from)
{
    struct store_model *models = region_zalloc(region, from->count, sizeof *models);
    struct gate_metrics to = *from;

    to.models = models;
    to.count = 0;
    for (size_t i = 0; i < from->count; i++) {
        struct store_model model = from->models[i];

        if (model.name != NULL && !bytes_utf8(model.name, strlen(model.name))) continue;
        if (model.name != NULL) model.name = region_strdup(region, model.name);
        (void)inert_copy(text_bytes(model.assessment.reason), false, model.assessment.reason);
        models[to.count++] = model;
    }
    return to;
}

void gate_metrics_publish(const struct gate_metrics *metrics)
{
    if (gate.region == NULL) return;
    (void)pthread_mutex_lock(&gate.lock);
    region_reset(gate.region);
    gate.metrics = copy_metrics(gate.region, metrics);
    gate.published = true;
    (void)pthread_mutex_unlock(&gate.lock);
}

static const char *unready(void *context)
{
    (void)context;
    (void)pthread_mutex_lock(&gate.lock);
    const bool published = gate.published, is_ready = gate.metrics.is_ready;

    (void)pthread_mutex_unlock(&gate.lock);
    if (is_ready) return NULL;
    if (gate.is_store) return "the command is not running, or the copy has no model";
    return published ? "the gate blocks the artifact" : "the gate is checking the artifact";
}

static void read_fingerprint(void)
{
    const char *path = gate.monitored.expiring.files[EXPIRY_TRUST];

    if (path != NULL) (void)trust_holder_read(path, &gate.trust, NULL);
    if (gate.trust != NULL) (void)trust_fingerprint(buffer_bytes(gate.trust), gate.fingerprint);
}

/* Ends a list of labels, with the model's name if it has one. */
#define MODEL_LABEL(model) (model)->name == NULL ? NULL : "model", (model)->name, NULL

static void put_info(FILE *out, const struct metrics_family *family,
                     const struct store_model *model)
{
    const char *hex = hash_is_zero(&model->root) ? "" : OUT_HEX(model->root.bytes);
    const char *const labels[] = {"artifact",
                                  gate.artifact,
                                  "root",
                                  hex,
                                  "environment",
                                  gate.environment,
                                  "endpoint",
                                  gate.endpoint,
                                  "trust_fingerprint",
                                  gate.fingerprint,
                                  MODEL_LABEL(model)};

    metrics_put_series(out, prefix, family, labels, 1);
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

static void put_answer(FILE *out, const struct metrics_family *family,
                       const struct store_model *model)
{
    static const char *const outcomes[] = {[TALLY_OUTCOME_FAILURE] = "failure",
                                           [TALLY_OUTCOME_OUTAGE] = "outage",
                                           [TALLY_OUTCOME_NO] = "no",
                                           [TALLY_OUTCOME_YES] = "yes"};
    const char *const labels[] = {"answer", outcomes[model->assessment.outcome], "reason",
                                  model->assessment.reason, MODEL_LABEL(model)};

    metrics_put_series(out, prefix, family, labels, 1);
}

static void put_action(FILE *out, const struct metrics_family *family,
                       const struct store_model *model)
{
    static const char *const actions[] = {[TALLY_ACTION_BLOCK] = "block",
                                          [TALLY_ACTION_TOLERATE] = "tolerate",
                                          [TALLY_ACTION_RUN] = "run"};

    for (size_t i = 0; i < COUNT(actions); i++) {
        const char *const labels[] = {"action", actions[i], MODEL_LABEL(model)};

        metrics_put_series(out, prefix, family, labels, i == model->action);
    }
}

static void put_max_age(FILE *out, const struct metrics_family *family,
                        const struct store_model *model)
{
    metrics_put_seconds(out, prefix, family, (const char *const[]){MODEL_LABEL(model)},
                        gate.max_age_ms);
}

static void put_age(FILE *out, const struct metrics_family *family,
                    const struct store_model *model)
{
    const uint64_t now_ms = clock_wall_ms(), confirmed_ms = model->assessment.confirmed_ms;

    if (confirmed_ms == 0) return;
    metrics_put_seconds(out, prefix, family, (const char *const[]){MODEL_LABEL(model)},
                        now_ms - min_u64(confirmed_ms, now_ms));
}

static void put_expiry(FILE *out, const struct metrics_family *family,
                       const struct store_model *model)
{
    if (model->assessment.valid_until_ms == 0) return;
    metrics_put_seconds(out, prefix, family, (const char *const[]){MODEL_LABEL(model)},
                        model->assessment.valid_until_ms);
}

static void put_models(FILE *out, const struct gate_metrics *now)
{
    static const struct {
        struct metrics_family family;
        void (*put)(FILE *, const struct metrics_family *, const struct store_model *);
    } metrics[] = {
        {{"info", "What the gate checks and trusts."}, put_info},
        {{"answer", "The answer, or why there is none."}, put_answer},
        {{"action", "1 for what the gate does."}, put_action},
        {{"max_age_seconds", "How long an unconfirmed yes lasts."}, put_max_age},
        {{"yes_age_seconds", "Time since the last confirmed yes."}, put_age},
        {{"approval_expiry_timestamp_seconds", "End of the last yes."}, put_expiry},
    };

    if (now->count == 0) {
        metrics_begin(out, prefix, &metrics[0].family);
        put_info(out, &metrics[0].family, &(struct store_model){.name = NULL});
        return;
    }
    for (size_t i = 0; i < COUNT(metrics); i++) {
        metrics_begin(out, prefix, &metrics[i].family);
        for (size_t at = 0; at < now->count; at++)
            metrics[i].put(out, &metrics[i].family, &now->models[at]);
    }
}

static void put_metrics(void *context, FILE *out)
{
    struct region *region = region_open();

    (void)context;
    (void)pthread_mutex_lock(&gate.lock);
    const struct gate_metrics now = copy_metrics(region, &gate.metrics);
    const bool published = gate.published;

    (void)pthread_mutex_unlock(&gate.lock);
    read_fingerprint();
    gate.max_age_ms = now.max_age_ms;
    put_models(out, &now);
    if (published) put_mode(out, &now.mode);
    region_close(region);
}

enum tally_err gate_metrics_open(struct cli *cli)
{
    const char *option = cli_first_given(cli, "hosted", "version", "roots", "root", "store");
    const char *artifact = cli->arguments[0];
    struct tally_diag diag = {""};

    if (artifact == NULL) artifact = option == NULL ? "" : cli_text(cli, option);
    gate.is_store = cli_any(cli, "store");
    gate.region = region_open();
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
