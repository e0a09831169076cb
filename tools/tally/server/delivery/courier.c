#include "server/delivery/courier.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "server/runtime/metrics.h"

enum { PAUSE_FIRST_MS = 1000, PAUSE_MAX_MS = 5 * 60 * 1000, RETRY_AFTER_MAX_S = 60 * 60 };

struct courier {
    struct output *output;
    const struct delivery_target *target;
    struct delivery_queue *queue;
    pthread_t thread;
    pthread_mutex_t mutex; /* for `stopping` and the condition */
    pthread_cond_t changed;
    bool stopping;
    _Atomic uint64_t failures;
    _Atomic uint64_t queued_ms; /* of the message being delivered; 0: there is none */
};

uint64_t courier_pause_ms(uint64_t failures, uint32_t retry_after_s)
{
    const uint64_t asked_s =
        retry_after_s < RETRY_AFTER_MAX_S ? retry_after_s : RETRY_AFTER_MAX_S;
    uint64_t pause_ms = PAUSE_FIRST_MS;

    for (; failures > 1 && pause_ms < PAUSE_MAX_MS; failures--) pause_ms *= 2;
    if (pause_ms > PAUSE_MAX_MS) pause_ms = PAUSE_MAX_MS;
    return pause_ms > asked_s * 1000 ? pause_ms : asked_s * 1000;
}

/* Waits for the pause and for a message. Returns false if the courier must stop. */
static bool await_turn(struct courier *courier, uint64_t pause_ms)
{
    const struct timespec deadline = clock_deadline(pause_ms);

    (void)pthread_mutex_lock(&courier->mutex);
    for (int status = 0; pause_ms > 0 && status == 0 && !courier->stopping;)
        status = pthread_cond_timedwait(&courier->changed, &courier->mutex, &deadline);
    while (!courier->stopping && delivery_queue_counts(courier->queue).waiting == 0)
        (void)pthread_cond_wait(&courier->changed, &courier->mutex);
    const bool running = !courier->stopping;
    (void)pthread_mutex_unlock(&courier->mutex);
    return running;
}

static enum tally_err deliver_oldest(struct courier *courier, uint32_t *ret_retry_after_s,
                                     struct tally_diag *diag)
{
    json_t *message = NULL;
    uint64_t queued_ms = 0;
    enum tally_err err = delivery_queue_peek(courier->queue, &message, &queued_ms, diag);

    if (err != TALLY_OK || message == NULL) return err;
    courier->queued_ms = queued_ms;
    err = delivery_send(courier->target, message, ret_retry_after_s, diag);
    json_decref(message);
    if (err == TALLY_OK) err = delivery_queue_remove(courier->queue, diag);
    if (err == TALLY_OK) courier->queued_ms = 0;
    return err;
}

static void *run(void *context)
{
    struct courier *courier = context;
    const char *name = courier->target->name.text;
    uint64_t failures = 0; /* consecutive */
    uint64_t pause_ms = 0;

    while (await_turn(courier, pause_ms)) {
        struct tally_diag diag = {"out of memory"};
        uint32_t retry_after_s = 0;

        if (deliver_oldest(courier, &retry_after_s, &diag) == TALLY_OK) {
            if (failures > 0)
                output_note(courier->output, "target %s: delivery works again", name);
            failures = pause_ms = 0;
            continue;
        }
        courier->failures++;
        pause_ms = courier_pause_ms(++failures, retry_after_s);
        output_note(courier->output, "target %s: %s; next attempt in %" PRIu64 " s", name,
                    diag.text, pause_ms / 1000);
    }
    return NULL;
}

static void release(struct courier *courier)
{
    (void)pthread_cond_destroy(&courier->changed);
    (void)pthread_mutex_destroy(&courier->mutex);
    free(courier);
}

enum tally_err courier_open(struct output *output, const struct delivery_target *target,
                            struct delivery_queue *queue, struct courier **ret_courier)
{
    struct courier *courier = malloc(sizeof *courier);

    if (courier == NULL) return TALLY_E_NO_MEMORY;
    *courier = (struct courier){.output = output, .target = target, .queue = queue};
    (void)pthread_mutex_init(&courier->mutex, NULL);
    clock_condition_init(&courier->changed);
    if (pthread_create(&courier->thread, NULL, run, courier) != 0) {
        release(courier);
        return TALLY_E_NO_MEMORY;
    }
    *ret_courier = courier;
    return TALLY_OK;
}

void courier_wake(struct courier *courier)
{
    (void)pthread_mutex_lock(&courier->mutex);
    (void)pthread_cond_signal(&courier->changed);
    (void)pthread_mutex_unlock(&courier->mutex);
}

void courier_stop(struct courier *courier)
{
    if (courier == NULL) return;
    (void)pthread_mutex_lock(&courier->mutex);
    courier->stopping = true;
    (void)pthread_cond_signal(&courier->changed);
    (void)pthread_mutex_unlock(&courier->mutex);
}

void courier_close(struct courier *courier)
{
    if (courier == NULL) return;
    courier_stop(courier);
    (void)pthread_join(courier->thread, NULL);
    release(courier);
}

void courier_metrics(FILE *out, const char *prefix, struct courier *const *couriers,
                     size_t count)
{
    static const struct metrics_family rows[] = {
        {"waiting_messages", "Messages that have not been delivered."},
        {"lag_seconds", "Time for which the oldest of those messages has waited."},
        {"delivered_total", "Messages that have been delivered."},
        {"failures_total", "Attempts that have failed."},
    };
    const uint64_t now_ms = clock_wall_ms();

    for (size_t row = 0; row < CLI_COUNT(rows); row++) {
        metrics_begin(out, prefix, &rows[row]);
        for (size_t i = 0; i < count; i++) {
            const struct delivery_counts counts = delivery_queue_counts(couriers[i]->queue);
            const uint64_t queued_ms = couriers[i]->queued_ms;
            const uint64_t lag_ms =
                queued_ms == 0 || queued_ms > now_ms ? 0 : now_ms - queued_ms;
            const uint64_t values[] = {counts.waiting, lag_ms / 1000, counts.delivered,
                                       couriers[i]->failures};
            const char *labels[] = {"target", couriers[i]->target->name.text, NULL};

            metrics_put_series(out, prefix, &rows[row], labels, values[row]);
        }
    }
}
