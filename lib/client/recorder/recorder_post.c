/* Accepts events into the queue, and lets callers wait for their outcomes. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "client/recorder/recorder_internal.h"
#include "client/recorder/recorder_post.h"
#include "client/sign_batch.h"
#include "crypto/hash.h"
#include "formats/event/draft.h"

/* ---- posting ------------------------------------------------------------------------- */

static enum tally_err check_process(const struct tally_service *service,
                                    struct tally_diag *diag)
{
    if (service->pid == getpid()) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "cannot use a service that was opened before this process was forked; "
                "open the service after the fork");
}

/* Checks that `count` more events can be accepted. The caller holds the lock. */
static enum tally_err check_capacity(const struct tally_service *service, uint32_t count,
                                     struct tally_diag *diag)
{
    if (service->refused != TALLY_OK) {
        tally_diag_set(diag, "%s", service->trouble);
        return service->refused;
    }
    if (service->closing) return fail(diag, TALLY_E_INVALID, "the service is being closed");
    if (service->outbox != NULL || service->queued_events_count == 0 ||
        service->queued_events_count + count <= service->queued_events_max)
        return TALLY_OK;
    return fail(diag, TALLY_E_BUSY,
                "the queue is full: %u events are waiting to be recorded%s%.150s",
                service->queued_events_count, service->trouble[0] == '\0' ? "" : ": ",
                service->trouble);
}

static tally_done recording_done;

/* Passes a batch to the threads. With an outbox, waits until the batch is on disk. */
static enum tally_err post(struct tally_service *service, struct outgoing_batch *outgoing,
                           struct tally_diag *diag)
{
    struct waiter waiter = {.over = service->outbox == NULL};

    pthread_mutex_lock(&service->lock);
    enum tally_err err = check_capacity(service, outgoing->count, diag);
    if (err != TALLY_OK) {
        pthread_mutex_unlock(&service->lock);
        outgoing_free(outgoing);
        return err;
    }
    clock_condition_init(&waiter.changed);
    outgoing->awaited = !waiter.over || outgoing->first->done == recording_done;
    if (!waiter.over) outgoing->first->taking = &waiter;
    for (struct queued_event *queued = outgoing->first; queued != NULL; queued = queued->next)
        queued_event_link(service, queued);
    batch_queue_push(service->outbox == NULL ? &service->packed : &service->posted, outgoing);
    if (!service->held) pthread_cond_broadcast(&service->changed);
    while (!waiter.over) pthread_cond_wait(&waiter.changed, &service->lock);
    pthread_mutex_unlock(&service->lock);
    pthread_cond_destroy(&waiter.changed);
    if (waiter.err != TALLY_OK) tally_diag_set(diag, "%s", waiter.diag.text);
    return waiter.err;
}

void recorder_hold(struct tally_service *service, bool held)
{
    pthread_mutex_lock(&service->lock);
    service->held = held;
    if (!held) pthread_cond_broadcast(&service->changed);
    pthread_mutex_unlock(&service->lock);
}

const struct tally_hash *recorder_ledger_id(const struct tally_service *service)
{
    return &service->ledger_id;
}

void recorder_succeed(struct tally_service *service, struct tally_service *old)
{
    char trouble[TROUBLE_SIZE];

    if (!hash_equal(&service->ledger_id, &old->ledger_id) ||
        service->recovered_ms > old->recovered_ms)
        return;
    pthread_mutex_lock(&old->lock);
    const struct outbox_seen seen = old->seen;
    const enum tally_err refused = old->refused;
    memcpy(trouble, old->trouble, sizeof trouble);
    pthread_mutex_unlock(&old->lock);

    pthread_mutex_lock(&service->lock);
    if (seen.size >= service->seen.size) service->seen = seen;
    service->refused = refused;
    if (refused != TALLY_OK) memcpy(service->trouble, trouble, sizeof trouble);
    pthread_mutex_unlock(&service->lock);
}

enum tally_err recorder_post_event(struct tally_service *service, const struct event *event,
                                   tally_done *done, void *context, struct tally_diag *diag)
{
    const enum tally_err err =
        sign_batch_fits(event, service->signers, service->signers_count, diag);

    if (err != TALLY_OK) return err;
    if (!hash_equal(&event->ledger_id, &service->ledger_id))
        return fail(diag, TALLY_E_WRONG_LEDGER,
                    "the event's ledger_id does not match the trust file");
    struct queued_event *queued = queued_event_new(event, true, done, context);
    struct outgoing_batch *outgoing = queued == NULL ? NULL : calloc(1, sizeof *outgoing);

    if (outgoing == NULL) {
        if (queued != NULL) queued_event_free(queued);
        return TALLY_E_NO_MEMORY;
    }
    outgoing->loose = true;
    outgoing_add(outgoing, queued);
    return post(service, outgoing, diag);
}

enum tally_err tally_service_post(struct tally_service *service, const char *event,
                                  tally_done *done, void *context, uint8_t ret_event_hash[32],
                                  struct tally_diag *diag)
{
    const struct draft_fill fill = {.signers = service->signers,
                                    .signers_count = service->signers_count,
                                    .ledger_id = &service->ledger_id,
                                    .time_ms = clock_wall_ms()};
    struct arena *arena = NULL;
    struct bytes bytes = {0};
    struct event decoded;
    enum tally_err err = check_process(service, diag);

    if (err == TALLY_OK) err = arena_open(0, &arena);
    if (err == TALLY_OK)
        err = draft_text_encode(bytes_of(event, strlen(event)), &fill, arena, &bytes, diag);
    if (err == TALLY_OK) err = event_decode(bytes, arena, &decoded, diag);
    if (err == TALLY_OK && ret_event_hash != NULL)
        memcpy(ret_event_hash, decoded.hash.bytes, TALLY_HASH_BYTES);
    if (err == TALLY_OK) err = recorder_post_event(service, &decoded, done, context, diag);
    arena_close(arena);
    return err;
}

enum tally_err tally_service_post_batch(struct tally_service *service,
                                        const struct tally_batch *batch, tally_done *done,
                                        void *context, struct tally_diag *diag)
{
    struct outgoing_batch *outgoing = NULL;
    enum tally_err err = check_process(service, diag);

    if (err == TALLY_OK)
        err = outgoing_from_batch(service, bytes_of(batch->data, batch->size), false, done,
                                  context, &outgoing, diag);
    return err == TALLY_OK ? post(service, outgoing, diag) : err;
}

bool tally_service_cancel(struct tally_service *service, const uint8_t event_hash[32])
{
    struct outgoing_batch *found = NULL;

    if (service->pid != getpid()) return false;
    pthread_mutex_lock(&service->lock);
    for (struct outgoing_batch **at = &service->packed.first, *last = NULL; *at != NULL;
         last = *at, at = &(*at)->next) {
        if ((*at)->count != 1 || (*at)->kept > 0 ||
            memcmp((*at)->first->hash.bytes, event_hash, TALLY_HASH_BYTES) != 0)
            continue;
        found = *at;
        *at = found->next;
        if (found->next == NULL) service->packed.last = last;
        queued_event_unlink(service, found->first);
        break;
    }
    pthread_mutex_unlock(&service->lock);
    if (found != NULL) outgoing_free(found);
    return found != NULL;
}

/* ---- recording ----------------------------------------------------------------------- */

/* The state of a tally_service_record() call. The call or the event's callback frees it,
 * whichever finishes last. */
struct recording {
    struct waiter waiter;
    struct tally_service *service;
    struct tally_recorded *recorded;
    bool left; /* the call has stopped waiting */
};

struct tally_recorded *recorder_copy_recorded(const struct tally_recorded *from)
{
    const size_t rules = from->failed_rules_count * sizeof *from->failed_rules;
    const size_t why = strlen(from->why) + 1;
    struct tally_recorded *to = malloc(sizeof *to + rules + from->receipt.size + why);

    if (to == NULL) return NULL;
    uint8_t *at = (uint8_t *)(to + 1);
    *to = *from;
    if (rules > 0) to->failed_rules = memcpy(at, from->failed_rules, rules);
    at += rules;
    if (from->receipt.size > 0)
        to->receipt.data = memcpy(at, from->receipt.data, from->receipt.size);
    to->why = memcpy(at + from->receipt.size, from->why, why);
    return to;
}

static void recording_free(struct recording *recording)
{
    pthread_cond_destroy(&recording->waiter.changed);
    free(recording->recorded);
    free(recording);
}

static void recording_done(void *context, const struct tally_recorded *recorded)
{
    struct recording *recording = context;
    struct tally_service *service = recording->service;

    recording->recorded = recorder_copy_recorded(recorded);
    pthread_mutex_lock(&service->lock);
    const bool left = recording->left;
    waiter_end(&recording->waiter,
               recording->recorded == NULL ? TALLY_E_NO_MEMORY : recorded->err, NULL);
    pthread_mutex_unlock(&service->lock);
    if (left) recording_free(recording);
}

/* Posts an event. If the queue or the outbox is full, waits for space until `until`. */
static enum tally_err post_in_time(struct tally_service *service, const char *event,
                                   struct recording *recording, const struct timespec *until,
                                   struct tally_diag *diag)
{
    for (;;) {
        pthread_mutex_lock(&service->lock);
        const uint64_t before = service->space_freed;
        pthread_mutex_unlock(&service->lock);
        const enum tally_err err =
            tally_service_post(service, event, recording_done, recording, NULL, diag);
        bool late = false;

        if (err != TALLY_E_BUSY) return err;
        pthread_mutex_lock(&service->lock);
        while (service->space_freed == before && !late)
            late = pthread_cond_timedwait(&service->space, &service->lock, until) != 0;
        pthread_mutex_unlock(&service->lock);
        if (late) return err;
    }
}

enum tally_err tally_service_record(struct tally_service *service, const char *event,
                                    const struct tally_recorded **ret_recorded,
                                    struct tally_diag *diag)
{
    enum tally_err err = check_process(service, diag);
    struct recording *recording = err == TALLY_OK ? calloc(1, sizeof *recording) : NULL;

    if (err != TALLY_OK) return err;
    if (recording == NULL) return TALLY_E_NO_MEMORY;
    const struct timespec until = clock_deadline(service->timeout_ms);
    recording->service = service;
    clock_condition_init(&recording->waiter.changed);
    err = post_in_time(service, event, recording, &until, diag);
    if (err != TALLY_OK) {
        recording_free(recording);
        return err;
    }
    pthread_mutex_lock(&service->lock);
    while (!recording->waiter.over)
        if (pthread_cond_timedwait(&recording->waiter.changed, &service->lock, &until) != 0)
            break;
    recording->left = !recording->waiter.over;
    if (recording->left)
        tally_diag_set(diag, "the receipt has not arrived yet%s%.180s",
                       service->trouble[0] == '\0' ? "" : ": ", service->trouble);
    pthread_mutex_unlock(&service->lock);
    if (recording->left) return TALLY_E_TIMEOUT;
    err = recording->waiter.err;
    if (recording->recorded != NULL) tally_diag_set(diag, "%s", recording->recorded->why);
    *ret_recorded = recording->recorded;
    recording->recorded = NULL;
    recording_free(recording);
    return err;
}

void tally_recorded_free(const struct tally_recorded *recorded)
{
    free((void *)(uintptr_t)recorded);
}
