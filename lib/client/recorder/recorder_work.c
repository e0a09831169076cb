/* The service's threads, which recorder_internal.h lists.
 *
 * A batch whose outcome is unknown is sent again, which is safe because the ledger records an
 * event at most once. An event succeeds only with a receipt that verifies, and whose checkpoint
 * extends the previous one. After a split view, the service stops trusting the ledger for good.
 *
 * A frame leaves the outbox only after each of its events has a receipt or was saved as
 * refused, so a crash can send an event again, but cannot lose it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "client/perform.h"
#include "client/reach.h"
#include "client/read/history.h"
#include "client/read/late.h"
#include "client/read/undoing.h"
#include "client/recorder/recorder_internal.h"
#include "client/sign_batch.h"
#include "client/stops.h"
#include "crypto/hash.h"
#include "crypto/keys/job_key.h"

/* ---- witness --------------------------------------------------------------------------- */

enum { POLL_MS = 250, REQUEST_MS_MAX = 5000 };

/* An event with a members' receipt, or else a batch that may leave the outbox. */
struct awaited {
    STAILQ_ENTRY(awaited) link;
    struct queued_event *queued; /* NULL for a batch */
    struct tally_receipt *receipt;
    struct buffer *file;
    uint64_t deadline_ms;
    uint32_t kept;
    struct outbox_seen seen;
};

void tally_service_set_witness_wait(struct tally_service *service, uint32_t wait_ms)
{
    if (service->pid != getpid()) return;
    pthread_mutex_lock(&service->lock);
    service->witness_wait_ms = wait_ms;
    pthread_mutex_unlock(&service->lock);
}

/* The caller holds the lock. */
static void push_awaited(struct tally_service *service, struct awaited *awaited)
{
    if (STAILQ_EMPTY(&service->awaited)) pthread_cond_broadcast(&service->changed);
    STAILQ_INSERT_TAIL(&service->awaited, awaited, link);
    service->awaited_count += awaited->queued != NULL ? 1 : 0;
}

/* Takes ownership of an event and its verified receipt, and ends the event now or once it is
 * witnessed. The caller does not hold the lock. */
static void end_or_await(struct tally_service *service, struct queued_event *queued,
                         struct tally_receipt *receipt, struct bytes file)
{
    struct awaited *awaited =
        receipt->unwitnessed && queued->done != NULL && queued->err == TALLY_OK
            ? calloc(1, sizeof *awaited)
            : NULL;

    if (awaited != NULL && (awaited->file = buffer_copy(file)) != NULL) {
        pthread_mutex_lock(&service->lock);
        const bool waits = service->witness_wait_ms > 0;

        awaited->queued = queued;
        awaited->receipt = receipt;
        awaited->deadline_ms = queued->taken_ms + service->witness_wait_ms;
        if (waits) push_awaited(service, awaited);
        pthread_mutex_unlock(&service->lock);
        if (waits) return;
        buffer_release(awaited->file);
    }
    free(awaited);
    queued_event_end(service, queued, receipt, file);
    tally_receipt_free(receipt);
}

static void leave_outbox(struct tally_service *service, uint32_t kept,
                         const struct outbox_seen *seen)
{
    pthread_mutex_lock(&service->lock);
    const bool pinned = service->pinned;
    pthread_mutex_unlock(&service->lock);
    if (pinned) return;
    pthread_mutex_lock(&service->outbox_lock);
    outbox_done(service->outbox, kept, seen);
    pthread_mutex_unlock(&service->outbox_lock);
    pthread_mutex_lock(&service->lock);
    recorder_space_freed(service);
    pthread_mutex_unlock(&service->lock);
}

/* Removes `kept` frames from the outbox, once all receipts so far have been reported. */
static void release_frames(struct tally_service *service, uint32_t kept)
{
    struct awaited *awaited = service->renewer == NULL ? NULL : calloc(1, sizeof *awaited);

    if (awaited == NULL) {
        leave_outbox(service, kept, &service->seen);
        return;
    }
    awaited->kept = kept;
    awaited->seen = service->seen;
    pthread_mutex_lock(&service->lock);
    push_awaited(service, awaited);
    pthread_mutex_unlock(&service->lock);
}

/* Ends the event if its receipt can be renewed, or if it may wait no longer. *err and `why`
 * hold the round's last failure; the log is not read again after one. */
static bool end_event(struct tally_service *service, struct awaited *awaited, bool hurry,
                      enum tally_err *err, struct tally_diag *why)
{
    struct bytes file = buffer_bytes(awaited->file);
    struct arena *arena = NULL;
    struct tally_diag diag = {""};

    if (*err == TALLY_OK) *err = arena_open(0, &arena);
    if (*err == TALLY_OK) *err = receipt_renew(service->renewer, file, arena, &file, why);
    const bool over =
        !receipt_renew_retries(*err) || hurry || clock_monotonic_ms() >= awaited->deadline_ms;

    if (over) {
        awaited->receipt->unwitnessed = *err != TALLY_OK;
        tally_diag_set(&diag, "%s%s",
                       *err == TALLY_E_SPLIT_VIEW ? "" : RECORDER_UNWITNESSED ": ", why->text);
        if (*err != TALLY_OK)
            queued_event_fail(awaited->queued,
                              *err == TALLY_E_SPLIT_VIEW ? *err : TALLY_E_QUORUM, &diag);
        queued_event_end(service, awaited->queued, awaited->receipt, file);
    }
    arena_close(arena);
    return over;
}

/* Ends the oldest entries, up to the first that must still wait. The caller holds the lock. */
static void end_awaited(struct tally_service *service, enum tally_err err,
                        struct tally_diag *why)
{
    while (!STAILQ_EMPTY(&service->awaited)) {
        struct awaited *awaited = STAILQ_FIRST(&service->awaited);
        /* Waiting events must not fill the queue, or recording would wait for the witnesses. */
        const bool hurry =
            service->stop || service->awaited_count > (service->queued_events_max + 1) / 2;
        const bool is_event = awaited->queued != NULL;

        if (service->stop && err == TALLY_OK)
            err = fail(why, TALLY_E_QUORUM, "the service was closed");
        pthread_mutex_unlock(&service->lock);
        if (!is_event) leave_outbox(service, awaited->kept, &awaited->seen);
        const bool over = !is_event || end_event(service, awaited, hurry, &err, why);

        pthread_mutex_lock(&service->lock);
        if (!over) return;
        STAILQ_REMOVE_HEAD(&service->awaited, link);
        service->awaited_count -= is_event ? 1 : 0;
        tally_receipt_free(awaited->receipt);
        buffer_release(awaited->file);
        free(awaited);
    }
}

void recorder_end_awaited(struct tally_service *service)
{
    struct tally_diag why = {""};

    pthread_mutex_lock(&service->lock);
    end_awaited(service, TALLY_OK, &why);
    pthread_mutex_unlock(&service->lock);
}

void *recorder_witness(void *context)
{
    struct tally_service *service = context;
    /* A stalled server must not use up the time in which a caller waits for its receipt. */
    const uint32_t request_ms = (uint32_t)min_u64(service->timeout_ms / 4 + 1, REQUEST_MS_MAX);

    pthread_mutex_lock(&service->lock);
    for (;;) {
        struct tally_diag why = {""};

        while (!service->stop && STAILQ_EMPTY(&service->awaited))
            pthread_cond_wait(&service->changed, &service->lock);
        if (service->stop) break;
        const bool fetches = service->awaited_count > 0;

        pthread_mutex_unlock(&service->lock);
        const struct tally_certificate certificate =
            reach_certificate(client_reach(service->prover));
        const enum tally_err err =
            fetches
                ? receipt_renewer_fetch(service->renewer, NULL, &certificate, request_ms, &why)
                : TALLY_E_QUORUM;
        const struct timespec until = clock_deadline(POLL_MS);

        pthread_mutex_lock(&service->lock);
        end_awaited(service, err, &why);
        while (!service->stop && !STAILQ_EMPTY(&service->awaited))
            if (pthread_cond_timedwait(&service->changed, &service->lock, &until) != 0) break;
    }
    pthread_mutex_unlock(&service->lock);
    return NULL;
}

/* ---- what the other threads share ------------------------------------------------------ */

enum {
    PROOF_WAIT_MS = 1000, /* how long a node may wait for a checkpoint */
    PAUSE_MS = 250,       /* the delay before a retry */
    MISSING_MAX = 40,     /* how often the leader may lack an acknowledged record */
};

/* Stores why the queue is stalled, until it makes progress again. Acquires the lock. */
static void recorder_trouble(struct tally_service *service, const struct tally_diag *diag)
{
    pthread_mutex_lock(&service->lock);
    if (service->refused == TALLY_OK) /* keep the reason for a refusal */
        memcpy(service->trouble, diag->text, TROUBLE_SIZE);
    pthread_mutex_unlock(&service->lock);
}

/* Sleeps for `ms`. Returns true if the service is stopping or no longer trusts the ledger. */
static bool pause_or_stop(struct tally_service *service, uint64_t ms)
{
    const struct timespec until = clock_deadline(ms);

    pthread_mutex_lock(&service->lock);
    while (!service->stop && service->refused == TALLY_OK)
        if (pthread_cond_timedwait(&service->changed, &service->lock, &until) != 0) break;
    const bool stop = service->stop || service->refused != TALLY_OK;
    pthread_mutex_unlock(&service->lock);
    return stop;
}

/* Returns whether the event has timed out. With an outbox, events never time out. */
static bool too_late(const struct tally_service *service, const struct queued_event *queued)
{
    return service->outbox_path == NULL &&
           clock_monotonic_ms() >= queued->taken_ms + service->timeout_ms;
}

/* Signs `count` events as one batch, unless *signed_batch is set already. */
static enum tally_err sign_events(const struct tally_service *service,
                                  const struct queued_event *queued, uint32_t count,
                                  struct buffer **signed_batch, struct tally_diag *diag)
{
    struct arena *arena = NULL;
    struct batch batch;
    enum tally_err err = TALLY_E_NO_MEMORY;

    if (*signed_batch != NULL) return TALLY_OK;
    if (arena_open(0, &arena) != TALLY_OK) return err;
    struct bytes *events = arena_zalloc(arena, count, sizeof *events);
    for (uint32_t i = 0; i < count && events != NULL; i++, queued = queued->next)
        events[i] = bytes_of(queued->event, queued->event_size);
    if (events != NULL)
        err = sign_batch(events, count, service->signers, service->signers_count,
                         &service->ledger_id, arena, &batch, diag);
    if (err == TALLY_OK && (*signed_batch = buffer_copy(batch.bytes)) == NULL)
        err = TALLY_E_NO_MEMORY;
    arena_close(arena);
    return err;
}

/* ---- pack ------------------------------------------------------------------------------ */

enum { REOPEN_MS = 5000 };

/* Returns the frame for a batch, or for a part of it. */
static struct outbox_batch frame_of(const struct outgoing_batch *outgoing,
                                    struct buffer *signed_batch)
{
    struct outbox_batch batch = {.bytes = buffer_bytes(signed_batch),
                                 .time_ms = clock_wall_ms(),
                                 .loose = outgoing->loose};

    if (outgoing->note != NULL) batch.note = buffer_bytes(outgoing->note);
    return batch;
}

/* Writes a signed batch to the outbox. */
static enum tally_err keep(struct tally_service *service, struct outgoing_batch *outgoing,
                           struct tally_diag *diag)
{
    const struct outbox_batch batch = frame_of(outgoing, outgoing->batch);
    enum tally_err err = recorder_open_outbox(service, diag);

    pthread_mutex_lock(&service->outbox_lock);
    if (err == TALLY_OK) err = outbox_add(service->outbox, &batch, diag);
    pthread_mutex_unlock(&service->outbox_lock);
    outgoing->kept = err == TALLY_OK ? 1 : 0;
    if (err != TALLY_OK && diag->text[0] == '\0')
        tally_diag_set(diag, "%s", tally_err_text(err));
    return err;
}

/* Marks the events that go on although the outbox did not take their batch: its stops, or all
 * events of a caller's own batch with a stop. The caller holds the lock. */
static void mark_unkept(struct tally_service *service, struct outgoing_batch *outgoing)
{
    const bool all = !outgoing->loose && queued_events_have_stop(outgoing->first) &&
                     service->unkept_count < service->queued_events_max;

    for (struct queued_event *queued = outgoing->first; queued != NULL; queued = queued->next) {
        queued->unkept = all || (outgoing->loose && queued->is_stop &&
                                 service->unkept_count < service->queued_events_max);
        service->unkept_count += queued->unkept ? 1 : 0;
    }
}

/* Wakes the callers that wait for the outbox; they may return at once. After an error, it moves
 * the events that are not `unkept` out of the batch, and returns them as a list. Their `done`
 * callbacks are not called. The caller holds the lock. */
static struct queued_event *end_taking(struct outgoing_batch *outgoing, enum tally_err err,
                                       const struct tally_diag *diag)
{
    struct queued_event *failed = NULL, *next = outgoing->first;

    outgoing->first = outgoing->last = NULL;
    outgoing->count = 0;
    outgoing->size = 0;
    for (struct queued_event *queued = next; queued != NULL; queued = next) {
        const bool goes_on = err == TALLY_OK || queued->unkept;

        if (queued->taking != NULL)
            waiter_end(queued->taking, goes_on ? TALLY_OK : err, err == TALLY_OK ? NULL : diag);
        queued->taking = NULL;
        queued->is_taken = goes_on;
        next = queued->next;
        queued->next = goes_on ? NULL : failed;
        if (goes_on) {
            outgoing_add(outgoing, queued);
        } else {
            queued->done = NULL;
            queued->err = err;
            failed = queued;
        }
    }
    return failed;
}

/* Signs and keeps a batch, and queues it for the sender. A stop that is not kept takes its
 * usual place in that queue, because an earlier event could undo it or be needed by it. */
static void pack(struct tally_service *service, struct outgoing_batch *outgoing)
{
    struct tally_diag diag = {""};
    const enum tally_err signing =
        sign_events(service, outgoing->first, outgoing->count, &outgoing->batch, &diag);
    const enum tally_err err = signing == TALLY_OK ? keep(service, outgoing, &diag) : signing;

    pthread_mutex_lock(&service->lock);
    if (err != signing) mark_unkept(service, outgoing);
    struct queued_event *failed = end_taking(outgoing, err, &diag);

    if (failed != NULL) { /* the remaining events need a signature of their own */
        buffer_release(outgoing->batch);
        outgoing->batch = NULL;
    }
    outgoing->awaited = false; /* batches keep their order in the outbox */
    if (outgoing->first != NULL) {
        TAILQ_INSERT_TAIL(&service->packed, outgoing, link);
        pthread_cond_broadcast(&service->changed);
    } else {
        outgoing_free(outgoing);
    }
    pthread_mutex_unlock(&service->lock);
    while (failed != NULL) {
        struct queued_event *queued = failed;

        failed = queued->next;
        queued_event_end(service, queued, NULL, (struct bytes){0});
    }
}

/* This thread drains its queue before it exits, because an event's callback may be blocked in
 * posting another event. An outbox that is locked or cannot be written may hold events, so it
 * is opened again even if nothing is posted. */
void *recorder_pack(void *context)
{
    struct tally_service *service = context;

    pthread_mutex_lock(&service->lock);
    while (!service->stop || !TAILQ_EMPTY(&service->posted)) {
        const struct timespec until = clock_deadline(REOPEN_MS);

        if (!TAILQ_EMPTY(&service->posted)) {
            struct outgoing_batch *outgoing = batch_queue_pop_many(&service->posted);

            pthread_mutex_unlock(&service->lock);
            pack(service, outgoing);
            pthread_mutex_lock(&service->lock);
        } else if (service->outbox_err != TALLY_E_BUSY && service->outbox_err != TALLY_E_IO) {
            pthread_cond_wait(&service->changed, &service->lock);
        } else if (pthread_cond_timedwait(&service->changed, &service->lock, &until) != 0) {
            pthread_mutex_unlock(&service->lock);
            (void)recorder_open_outbox(service, &(struct tally_diag){""});
            pthread_mutex_lock(&service->lock);
        }
    }
    pthread_mutex_unlock(&service->lock);
    return NULL;
}

/* ---- send ------------------------------------------------------------------------------ */

/* The events of a batch that are sent in one request: all of them, or a part. */
struct part {
    struct queued_event *first;
    uint32_t count;
    struct buffer *batch; /* NULL: to be signed */
};

/* Returns true if the error is a permanent refusal of the events. Any other error is a
 * temporary fault of a node, the network, this process or a key service. With an outbox, events
 * also wait until a wrong cluster address is corrected. */
static bool is_verdict(const struct tally_service *service, enum tally_err err)
{
    return err == TALLY_E_MALFORMED || err == TALLY_E_TOO_LARGE || err == TALLY_E_CONFLICT ||
           err == TALLY_E_UNKNOWN_KEY || err == TALLY_E_SIGNERS || err == TALLY_E_SIGNATURE ||
           err == TALLY_E_FAULT ||
           (err == TALLY_E_WRONG_LEDGER && service->outbox_path == NULL);
}

static enum tally_err append_part(struct tally_service *service, const struct part *part,
                                  struct tally_diag *diag)
{
    const struct tally_append_result *result = NULL;
    struct queued_event *queued = part->first;
    const enum tally_err err =
        tally_client_append(service->sender, part->batch->data, part->batch->size,
                            TALLY_ACK_COMMITTED, &result, diag);

    if (err != TALLY_OK) return err;
    const bool fits = result->outcomes_count == part->count;
    for (uint32_t i = 0; fits && i < part->count; i++, queued = queued->next) {
        queued->index = result->outcomes[i].index;
        queued->repeated = result->outcomes[i].repeated && result->outcomes[i].allowed;
    }
    tally_client_result_free(result);
    if (fits) return TALLY_OK;
    return fail(diag, TALLY_E_TIMEOUT,
                "a node returned the wrong number of outcomes for the batch");
}

/* Appends a part, sending the same batch again while its outcome is unknown, and stores the
 * index of each event. Returns TALLY_E_TIMEOUT, with the last failure in `diag`, if the time
 * limit passes or the service stops. Any other error is a permanent refusal. */
static enum tally_err deliver(struct tally_service *service, struct part *part,
                              struct tally_diag *diag)
{
    for (bool first = true;; first = false) {
        const enum tally_err signing =
            sign_events(service, part->first, part->count, &part->batch, diag);

        /* Unlike a key service, a signer for jobs tells a refusal from an outage. */
        if (signing != TALLY_OK && !tally_err_retry(signing) &&
            job_key_of(&service->signers[0]) != NULL)
            return signing;
        if (signing == TALLY_OK) {
            const enum tally_err err = append_part(service, part, diag);

            if (err == TALLY_OK || is_verdict(service, err)) return err;
            /* A refusal does not settle the outcome of an earlier attempt. */
            if (err == TALLY_E_ACCESS && first && service->outbox_path == NULL) return err;
        }
        recorder_trouble(service, diag);
        if (pause_or_stop(service, PAUSE_MS) || too_late(service, part->first))
            return TALLY_E_TIMEOUT;
    }
}

/* If a stop waits behind a refused part that cannot be saved, leaves every frame in the outbox
 * for the next process, and returns true. */
static bool pin_for_stop(struct tally_service *service, const struct part *part)
{
    const struct queued_event *after = part->first;

    for (uint32_t i = 0; i < part->count; i++) after = after->next;
    pthread_mutex_lock(&service->lock);
    service->pinned |= queued_events_have_stop(after);
    for (const struct outgoing_batch *other = TAILQ_FIRST(&service->packed); other != NULL;
         other = TAILQ_NEXT(other, link))
        service->pinned |= queued_events_have_stop(other->first);
    const bool pinned = service->pinned;
    pthread_mutex_unlock(&service->lock);
    return pinned;
}

/* Saves a refused part next to the outbox. Returns false if the service stops first. */
static bool keep_refused(struct tally_service *service, const struct outgoing_batch *outgoing,
                         struct part *part)
{
    struct tally_diag diag = {""};

    for (;;) {
        enum tally_err err =
            sign_events(service, part->first, part->count, &part->batch, &diag);

        if (err == TALLY_OK) {
            const struct outbox_batch batch = frame_of(outgoing, part->batch);

            pthread_mutex_lock(&service->outbox_lock);
            err = outbox_refuse(service->outbox, &batch, &diag);
            pthread_mutex_unlock(&service->outbox_lock);
        }
        if (err == TALLY_OK || pin_for_stop(service, part)) return true;
        recorder_trouble(service, &diag);
        if (pause_or_stop(service, PAUSE_MS)) return false;
    }
}

/* Marks the events of a refused part as failed. Returns false if the service stops before they
 * are saved. */
static bool refuse_part(struct tally_service *service, const struct outgoing_batch *outgoing,
                        struct part *part, enum tally_err err, const struct tally_diag *diag)
{
    struct queued_event *queued = part->first;
    char why[2 * sizeof diag->text];

    for (uint32_t i = 0; i < part->count; i++, queued = queued->next) {
        if (err == TALLY_E_FAULT && queued->is_stop) {
            (void)snprintf(why, sizeof why, "%s; %s", diag->text,
                           part->count == 1
                               ? stop_fault_remedy(queued->type)
                               : "nothing was stopped; sign and send each stop alone");
            queued->why = strdup(why);
        }
        queued_event_fail(queued, err, diag);
    }
    return outgoing->kept == 0 || keep_refused(service, outgoing, part);
}

/* Must the stops of a caller's own batch be sent alone after this refusal? If the process ends
 * meanwhile, the batch in the outbox mixes new and recorded events, which is a conflict. */
static bool has_stops_to_resend(const struct outgoing_batch *outgoing, enum tally_err err)
{
    if (outgoing->loose || outgoing->count == 1 ||
        (err != TALLY_E_FAULT && (err != TALLY_E_CONFLICT || outgoing->kept == 0)))
        return false;
    for (const struct queued_event *queued = outgoing->first; queued != NULL;
         queued = queued->next)
        if (queued->is_stop && queued->event_size > 0) return true;
    return false;
}

/* Sends each stop of a refused batch alone. The other events may depend on each other, so they
 * keep the refusal in `diag`. Returns false if it gave up, with the reason in `diag`. */
static bool resend_stops(struct tally_service *service, struct outgoing_batch *outgoing,
                         enum tally_err refusal, struct tally_diag *diag)
{
    const struct tally_diag cause = *diag;
    bool over = true;

    for (struct queued_event *queued = outgoing->first; queued != NULL && over;
         queued = queued->next) {
        struct part part = {.first = queued, .count = 1};
        const enum tally_err err = queued->is_stop ? deliver(service, &part, diag) : refusal;

        over = err == TALLY_OK ||
               (err != TALLY_E_TIMEOUT &&
                refuse_part(service, outgoing, &part, err, queued->is_stop ? diag : &cause));
        buffer_release(part.batch);
    }
    return over;
}

/* Waits until a batch with a note may be sent. The errors are as for deliver(). */
static enum tally_err await_check(struct tally_service *service,
                                  struct outgoing_batch *outgoing, struct tally_diag *diag)
{
    for (;;) {
        const enum tally_err err = recorder_check(service, outgoing, diag);

        if (err != TALLY_E_TIMEOUT) return err;
        recorder_trouble(service, diag);
        if (pause_or_stop(service, PAUSE_MS)) return TALLY_E_TIMEOUT;
    }
}

/* Sends a batch. To isolate an event that the ledger refuses, it sends parts, halving their
 * size after each refusal and doubling it after each success. Returns false if it gave up. */
static bool send_outgoing(struct tally_service *service, struct outgoing_batch *outgoing)
{
    struct part part = {outgoing->first, outgoing->count, outgoing->batch};
    struct tally_diag diag = {""};
    uint32_t left = outgoing->count;
    bool over = true;

    /* During an outage, one more attempt for each expired batch would delay all later ones. */
    if (service->stalled && too_late(service, outgoing->last)) {
        tally_diag_set(&diag, "the ledger could not be reached in time");
        outgoing_end(service, outgoing, TALLY_E_TIMEOUT, &diag);
        return false;
    }
    const enum tally_err checked =
        outgoing->note == NULL ? TALLY_OK : await_check(service, outgoing, &diag);

    outgoing->batch = NULL;
    while (left > 0 && over) {
        const enum tally_err err =
            checked == TALLY_OK ? deliver(service, &part, &diag) : checked;

        if (err == TALLY_E_TIMEOUT) {
            over = false;
        } else if (err != TALLY_OK && err != TALLY_E_UNKNOWN_KEY && outgoing->loose &&
                   part.count > 1) {
            part.count /= 2;
        } else if (has_stops_to_resend(outgoing, err)) {
            over = resend_stops(service, outgoing, err, &diag);
            left = 0;
        } else {
            if (err != TALLY_OK) over = refuse_part(service, outgoing, &part, err, &diag);
            left -= part.count;
            for (uint32_t i = 0; i < part.count; i++) part.first = part.first->next;
            part.count = 2 * part.count < left ? 2 * part.count : left;
        }
        buffer_release(part.batch);
        part.batch = NULL;
    }
    client_leader(service->sender, outgoing->leader_url);
    service->stalled = !over;
    if (!over) outgoing_end(service, outgoing, TALLY_E_TIMEOUT, &diag);
    return over;
}

void *recorder_send(void *context)
{
    struct tally_service *service = context;

    pthread_mutex_lock(&service->lock);
    while (!service->stop && service->refused == TALLY_OK) {
        if (TAILQ_EMPTY(&service->packed) || service->held) {
            pthread_cond_wait(&service->changed, &service->lock);
            continue;
        }
        struct outgoing_batch *outgoing = batch_queue_pop_many(&service->packed);
        pthread_mutex_unlock(&service->lock);
        const bool over = send_outgoing(service, outgoing);
        pthread_mutex_lock(&service->lock);
        if (over) TAILQ_INSERT_TAIL(&service->sent, outgoing, link);
        pthread_cond_broadcast(&service->changed);
    }
    pthread_mutex_unlock(&service->lock);
    return NULL;
}

/* ---- prove ----------------------------------------------------------------------------- */

/* Checks that a verified receipt's checkpoint extends the newest one seen before it. */
static enum tally_err check_growth(struct tally_service *service,
                                   const struct tally_receipt *receipt,
                                   const struct tally_prove_result *result,
                                   struct tally_diag *diag)
{
    struct outbox_seen *seen = &service->seen;
    struct tally_hash root;

    memcpy(root.bytes, receipt->root, sizeof root.bytes);
    if (receipt->size == seen->size && hash_equal(&root, &seen->root)) return TALLY_OK;
    const bool grew =
        seen->size == 0 ||
        (receipt->size > seen->size &&
         tally_verify_consistency(seen->size, &seen->root, receipt->size, &root, result->growth,
                                  result->growth_count) == TALLY_OK);
    if (!grew)
        return fail(
            diag, TALLY_E_SPLIT_VIEW,
            "the ledger's tree of %llu records does not extend the tree of %llu records that "
            "was verified earlier; keep your receipts and trust file as evidence",
            (unsigned long long)receipt->size, (unsigned long long)seen->size);
    pthread_mutex_lock(&service->lock);
    *seen = (struct outbox_seen){receipt->size, root};
    pthread_mutex_unlock(&service->lock);
    return TALLY_OK;
}

/* Fails a stop that was recorded earlier, unless it is still in force. An error means
 * that the question must be asked again. */
static enum tally_err check_repeated_stop(struct tally_service *service,
                                          struct queued_event *queued, struct tally_diag *diag)
{
    const struct cluster cluster = {&cluster_client_calls, service->prover};
    struct history_event stop;
    struct arena *arena = NULL;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK) err = history_event(cluster, &queued->hash, arena, &stop, diag);
    if (err == TALLY_OK) err = stop_find_end(cluster, &stop.event, queued->index, arena, diag);
    arena_close(arena);
    /* Metrics may be a pass, whose retry must work without read access. */
    if (!queued->is_stated_stop && (err == TALLY_E_ACCESS || err == TALLY_E_NOT_FOUND))
        return TALLY_OK;
    if (err == TALLY_E_CONFLICT)
        tally_diag_set(diag, UNDOING_FORMAT, (unsigned long long)queued->index);
    else if (err == TALLY_E_ACCESS)
        tally_diag_set(
            diag,
            "this stop is already record %llu, and the certificate cannot read whether "
            "it was undone; to stop again, record a new event",
            (unsigned long long)queued->index);
    else
        return err;
    queued_event_fail(queued, TALLY_E_CONFLICT, diag);
    return TALLY_OK;
}

/* Verifies the receipt of the batch's first event, and completes that event. */
static enum tally_err take_receipt(struct tally_service *service,
                                   struct outgoing_batch *outgoing,
                                   const struct tally_prove_result *result,
                                   struct tally_bytes bytes, struct tally_diag *diag)
{
    const struct bytes proof = bytes_of(bytes.data, bytes.size);
    enum tally_verdict verdict = TALLY_VERDICT_NONE;
    struct queued_event *queued = outgoing->first;
    struct tally_receipt *receipt = NULL;
    enum tally_err err = receipt_judge(service->judge, proof, NULL, &verdict, &receipt, diag);

    if (err == TALLY_E_QUORUM) /* request more than before, and more than the known members */
        service->cosigners =
            (uint32_t)max_u64(receipt_judge_cosigners(service->judge), service->cosigners) + 1;
    if (err != TALLY_OK) return err;
    if (receipt->index != queued->index ||
        memcmp(receipt->event_hash, queued->hash.bytes, TALLY_HASH_BYTES) != 0)
        err = fail(diag, TALLY_E_MISMATCH, "a node sent the receipt of a different event");
    if (err == TALLY_OK) err = check_growth(service, receipt, result, diag);
    if (err == TALLY_OK && queued->repeated && (queued->is_stop || queued->is_stated_stop))
        err = check_repeated_stop(service, queued, diag);
    if (err != TALLY_OK) {
        tally_receipt_free(receipt);
        return err;
    }
    if (late_is_among(receipt->failed_rules, receipt->failed_rules_count))
        queued->denial =
            late_explain((struct cluster){&cluster_client_calls, service->prover}, receipt);
    outgoing->first = queued->next;
    end_or_await(service, queued, receipt, proof);
    return TALLY_OK;
}

/* Detects lost records: the ledger must be at least as large as the last verified
 * checkpoint. */
static enum tally_err check_size(struct tally_service *service, struct tally_diag *diag)
{
    const struct tally_status_result *status = NULL;

    if (service->seen.size == 0 ||
        tally_client_status(service->prover, &status, NULL) != TALLY_OK)
        return TALLY_OK;
    const uint64_t records = status->records;
    tally_client_result_free(status);
    if (records >= service->seen.size) return TALLY_OK;
    return fail(diag, TALLY_E_SPLIT_VIEW,
                "the ledger has lost records: it has %llu, but an earlier checkpoint had "
                "%llu; keep your receipts and trust file as evidence",
                (unsigned long long)records, (unsigned long long)service->seen.size);
}

/* Fetches the receipts of the batch's first events, as many as one response contains. */
static enum tally_err get_receipts(struct tally_service *service,
                                   struct outgoing_batch *outgoing, struct tally_diag *diag)
{
    const struct tally_prove_result *result = NULL;
    struct tally_prove_query query = {.index = outgoing->first->index,
                                      .cosignatures_min = service->cosigners,
                                      .wait_ms = PROOF_WAIT_MS};

    for (const struct queued_event *queued = outgoing->first;
         queued != NULL && queued->err == TALLY_OK &&
         queued->index == query.index + query.count && query.count < service->together;
         queued = queued->next)
        query.count++;
    query.since = service->seen.size;
    enum tally_err err = tally_client_prove_many(service->prover, &query, &result, diag);
    if (err == TALLY_E_TIMEOUT) /* a smaller request may finish in time */
        service->together = query.count > 1 ? query.count / 2 : 1;
    if (err == TALLY_E_QUORUM) {
        if (service->cosigners > 0)
            tally_diag_set(
                diag, "the ledger's checkpoints have fewer cosignatures than the trust file "
                      "requires; if the membership has changed, run 'tally trust update'");
        service->cosigners = 0; /* other cosigners may suffice */
        const enum tally_err worse = check_size(service, diag);
        return worse == TALLY_OK ? err : worse;
    }
    if (err == TALLY_E_NOT_FOUND && ++service->missing > MISSING_MAX)
        return fail(diag, TALLY_E_SPLIT_VIEW,
                    "the ledger has lost record %llu, which it had acknowledged; keep your "
                    "receipts and trust file as evidence",
                    (unsigned long long)query.index);
    if (err != TALLY_OK) return err;
    service->missing = 0;
    service->together = (uint32_t)min_u64(2 * service->together, OUTGOING_EVENTS_MAX);
    err = take_receipt(service, outgoing, result, result->proof, diag);
    for (size_t i = 0; i < result->more_count && i + 1 < query.count && err == TALLY_OK; i++)
        err = take_receipt(service, outgoing, result, result->more[i], diag);
    tally_client_result_free(result);
    return err;
}

/* Obtains the receipts of a batch. If it gives up, its error applies to the events left. */
static enum tally_err prove_outgoing(struct tally_service *service,
                                     struct outgoing_batch *outgoing, struct tally_diag *diag)
{
    if (service->refused != TALLY_OK) /* only this thread writes `refused` */
        return fail(diag, service->refused, "%s", service->trouble);
    client_prefer(service->prover, outgoing->leader_url);
    while (outgoing->first != NULL) {
        struct queued_event *queued = outgoing->first;

        if (queued->err != TALLY_OK) {
            outgoing->first = queued->next;
            queued_event_end(service, queued, NULL, (struct bytes){0});
            continue;
        }
        diag->text[0] = '\0';
        const enum tally_err err = get_receipts(service, outgoing, diag);
        if (err == TALLY_OK) continue;
        if (err == TALLY_E_SPLIT_VIEW || err == TALLY_E_WRONG_LEDGER) {
            pthread_mutex_lock(&service->lock);
            service->refused = err; /* the service accepts no more events */
            memcpy(service->trouble, diag->text, sizeof service->trouble);
            pthread_cond_broadcast(&service->changed);
            pthread_mutex_unlock(&service->lock);
            return err;
        }
        const bool wants_more = err == TALLY_E_QUORUM && service->cosigners > 0;
        if (!wants_more) recorder_trouble(service, diag);
        if (!wants_more && (err == TALLY_E_QUORUM || err == TALLY_E_SIGNATURE))
            client_next_node(service->prover); /* it may prove a change of the members */
        /* `queued` is freed already if only a later receipt of the response failed. */
        if (pause_or_stop(service, wants_more ? 0 : PAUSE_MS) ||
            too_late(service, outgoing->first))
            return TALLY_E_TIMEOUT;
    }
    return TALLY_OK;
}

void *recorder_prove(void *context)
{
    struct tally_service *service = context;

    pthread_mutex_lock(&service->lock);
    while (!service->stop) {
        struct outgoing_batch *outgoing = batch_queue_pop(&service->sent);

        /* Once the ledger is not trusted, all queued batches come here to be failed. */
        if (outgoing == NULL && service->refused != TALLY_OK)
            outgoing = batch_queue_pop(&service->packed);
        if (outgoing == NULL) {
            pthread_cond_wait(&service->changed, &service->lock);
            continue;
        }
        if (service->outbox_seen.size > service->seen.size)
            service->seen = service->outbox_seen;
        pthread_mutex_unlock(&service->lock);
        struct tally_diag diag = {""};
        const enum tally_err err = prove_outgoing(service, outgoing, &diag);
        if (err == TALLY_OK && outgoing->kept > 0) release_frames(service, outgoing->kept);
        outgoing_end(service, outgoing, err, &diag);
        pthread_mutex_lock(&service->lock);
    }
    pthread_mutex_unlock(&service->lock);
    return NULL;
}
