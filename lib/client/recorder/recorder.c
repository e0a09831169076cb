/* The part of tally/service.h that runs in the caller's threads: opening, posting and waiting.
 * recorder_work.c has the service's own threads.
 *
 * An accepted event is in the list `accepted` until it ends or is cancelled. Its
 * callback runs at most once, and never under the lock. With an outbox, a post returns only
 * after the event is on disk, unless it is a stop that the outbox did not take. A forked child
 * has none of the threads, so it cannot post. */
#include "client/recorder/recorder.h"

#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/json_tree.h"
#include "client/recorder/recorder_internal.h"
#include "client/settings.h"
#include "client/sign_batch.h"
#include "client/stops.h"
#include "client/workflow/offline/offline.h"
#include "crypto/hash.h"
#include "crypto/keys/job_key.h"
#include "formats/event/draft.h"
#include "formats/record/batch.h"

/* ---- queued events and their batches --------------------------------------------------- */

struct outgoing_batch *batch_queue_pop(struct batch_queue *batches)
{
    struct outgoing_batch *outgoing = TAILQ_FIRST(batches);

    if (outgoing != NULL) TAILQ_REMOVE(batches, outgoing, link);
    return outgoing;
}

static bool goes_with(const struct outgoing_batch *outgoing, const struct outgoing_batch *other)
{
    return outgoing->loose && other->loose &&
           outgoing->count + other->count <= OUTGOING_EVENTS_MAX &&
           outgoing->size + other->size <= OUTGOING_SIZE_MAX &&
           memcmp(outgoing->first->meanings, other->first->meanings,
                  sizeof outgoing->first->meanings) == 0;
}

struct outgoing_batch *batch_queue_pop_many(struct batch_queue *batches)
{
    struct outgoing_batch *outgoing = batch_queue_pop(batches), *next;

    for (struct outgoing_batch *other = TAILQ_FIRST(batches); other != NULL; other = next) {
        next = TAILQ_NEXT(other, link);
        if (!goes_with(outgoing, other)) {
            if (!other->awaited) break;
            continue;
        }
        TAILQ_REMOVE(batches, other, link);
        outgoing->last->next = other->first;
        outgoing->last = other->last;
        outgoing->count += other->count;
        outgoing->size += other->size;
        outgoing->kept += other->kept;
        buffer_release(outgoing->batch);
        outgoing->batch = NULL;
        other->first = NULL;
        outgoing_free(other);
    }
    return outgoing;
}

void recorder_space_freed(struct tally_service *service)
{
    service->space_freed++;
    pthread_cond_broadcast(&service->space);
}

/* Adds a batch to a queue, and its events to the accepted ones. The caller holds the lock. */
static void outgoing_accept(struct tally_service *service, struct batch_queue *queue,
                            struct outgoing_batch *outgoing, uint64_t age_ms)
{
    const uint64_t now_ms = clock_monotonic_ms();

    for (struct queued_event *queued = outgoing->first; queued != NULL; queued = queued->next) {
        queued->taken_ms = now_ms - min_u64(age_ms, now_ms);
        TAILQ_INSERT_TAIL(&service->accepted, queued, link);
    }
    service->queued_events_count += outgoing->count;
    TAILQ_INSERT_TAIL(queue, outgoing, link);
}

/* The caller holds the lock. */
static void queued_event_unlink(struct tally_service *service, struct queued_event *queued)
{
    TAILQ_REMOVE(&service->accepted, queued, link);
    ASSERT(service->queued_events_count > 0);
    service->queued_events_count--;
    service->unkept_count -= queued->unkept ? 1 : 0;
    if (service->queued_events_count == 0 && service->refused == TALLY_OK)
        service->trouble[0] = '\0';
    if (service->outbox_path == NULL)
        recorder_space_freed(service);
    else if (service->queued_events_count == 0 || queued->unkept)
        pthread_cond_broadcast(&service->space);
}

static void queued_event_free(struct queued_event *queued)
{
    free(queued->why);
    free(queued->denial);
    free(queued);
}

void outgoing_free(struct outgoing_batch *outgoing)
{
    while (outgoing->first != NULL) {
        struct queued_event *queued = outgoing->first;

        outgoing->first = queued->next;
        queued_event_free(queued);
    }
    buffer_release(outgoing->batch);
    buffer_release(outgoing->note);
    free(outgoing);
}

/* ---- completing an event --------------------------------------------------------------- */

void waiter_end(struct waiter *waiter, enum tally_err err, const struct tally_diag *diag)
{
    waiter->over = true;
    waiter->err = err;
    if (diag != NULL) waiter->diag = *diag;
    pthread_cond_signal(&waiter->changed);
}

void queued_event_fail(struct queued_event *queued, enum tally_err err,
                       const struct tally_diag *diag)
{
    queued->err = err;
    if (diag == NULL || diag->text[0] == '\0' || queued->why != NULL) return;
    queued->why = strdup(diag->text);
}

void queued_event_end(struct tally_service *service, struct queued_event *queued,
                      const struct tally_receipt *receipt, struct bytes proof)
{
    struct tally_recorded recorded = {
        .err = queued->err,
        .why = queued->why != NULL       ? queued->why
               : queued->err == TALLY_OK ? ""
                                         : tally_err_text(queued->err),
    };

    memcpy(recorded.event_hash, queued->hash.bytes, sizeof recorded.event_hash);
    if (receipt != NULL) {
        if (receipt->verdict != TALLY_VERDICT_ALLOWED && queued->err != TALLY_E_SPLIT_VIEW) {
            recorded.err = TALLY_E_DENIED;
            recorded.why =
                queued->denial != NULL ? queued->denial : tally_err_text(TALLY_E_DENIED);
        } else if (receipt->unwitnessed && queued->err == TALLY_OK) {
            recorded.err = TALLY_E_QUORUM;
            recorded.why = RECORDER_UNWITNESSED;
        }
        recorded.unwitnessed = receipt->unwitnessed;
        recorded.index = receipt->index;
        recorded.time_ms = receipt->time_ms;
        recorded.failed_rules = receipt->failed_rules;
        recorded.failed_rules_count = receipt->failed_rules_count;
        recorded.receipt = (struct tally_bytes){proof.data, proof.size};
    }
    recorder_keep_outcome(service, queued, &recorded);
    if (queued->done != NULL) queued->done(queued->context, &recorded);
    pthread_mutex_lock(&service->lock);
    queued_event_unlink(service, queued);
    if (receipt != NULL) {
        service->recorded++;
        service->trouble[0] = '\0';
    }
    pthread_mutex_unlock(&service->lock);
    queued_event_free(queued);
}

void outgoing_end(struct tally_service *service, struct outgoing_batch *outgoing,
                  enum tally_err err, const struct tally_diag *diag)
{
    while (outgoing->first != NULL) {
        struct queued_event *queued = outgoing->first;

        outgoing->first = queued->next;
        if (queued->err == TALLY_OK) queued_event_fail(queued, err, diag);
        queued_event_end(service, queued, NULL, (struct bytes){0});
    }
    outgoing_free(outgoing);
}

void outgoing_add(struct outgoing_batch *outgoing, struct queued_event *queued)
{
    if (outgoing->first == NULL)
        outgoing->first = queued;
    else
        outgoing->last->next = queued;
    outgoing->last = queued;
    outgoing->count++;
    outgoing->size += queued->event_size;
}

bool queued_events_have_stop(const struct queued_event *queued)
{
    while (queued != NULL && !queued->is_stop) queued = queued->next;
    return queued != NULL;
}

/* Creates a queued event, with a copy of the encoded event if `own` is set. Returns NULL if
 * an allocation fails. */
static struct queued_event *queued_event_new(const struct event *event, bool own,
                                             tally_done *done, void *context)
{
    const size_t size = own ? event->bytes.size : 0;
    const size_t subject_size = strlen(event->subject) + 1;
    struct queued_event *queued = calloc(1, sizeof *queued + size + subject_size);

    if (queued == NULL) return NULL;
    queued->subject = memcpy(queued->event + size, event->subject, subject_size);
    queued->hash = event->hash;
    queued->done = done;
    queued->context = context;
    queued->type = event->type;
    queued->is_stop = event_is_stop(event);
    queued->is_stated_stop = stop_is_stated(event);
    if (!own) return queued;
    queued->event_size = size;
    memcpy(queued->event, event->bytes.data, size);
    for (uint32_t i = 0; i < event->signers_count; i++)
        queued->meanings[i] = event->signers[i].meaning;
    return queued;
}

/* A signer for jobs signs only events of the current job, and may refuse any one of them. Each
 * event is therefore signed once and alone, and a signed batch is sent as it is. */
static bool may_sign_again(const struct tally_service *service)
{
    return job_key_of(&service->signers[0]) == NULL;
}

/* Creates a queued batch from a signed one. `loose` allows its events to be regrouped. The
 * errors are those of batch_check(). */
static enum tally_err outgoing_from_batch(const struct tally_service *service,
                                          struct bytes bytes, bool loose, tally_done *done,
                                          void *context, struct outgoing_batch **ret_outgoing,
                                          struct tally_diag *diag)
{
    struct outgoing_batch *outgoing = calloc(1, sizeof *outgoing);
    struct arena *arena = NULL;
    struct batch batch;
    enum tally_err err = outgoing == NULL ? TALLY_E_NO_MEMORY : arena_open(0, &arena);

    if (err == TALLY_OK) err = batch_check(bytes, &service->ledger_id, arena, &batch, diag);
    if (err == TALLY_OK && (outgoing->batch = buffer_copy(bytes)) == NULL)
        err = TALLY_E_NO_MEMORY;
    const bool own = err == TALLY_OK && may_sign_again(service) &&
                     sign_batch_fits(&batch.events[0], service->signers, service->signers_count,
                                     NULL) == TALLY_OK;

    if (own) outgoing->loose = loose;
    for (uint32_t i = 0; err == TALLY_OK && i < batch.events_count; i++) {
        struct queued_event *queued = queued_event_new(&batch.events[i], own, done, context);

        recorder_remember_queued(service, &batch.events[i]);
        if (queued == NULL)
            err = TALLY_E_NO_MEMORY;
        else
            outgoing_add(outgoing, queued);
    }
    arena_close(arena);
    if (err == TALLY_OK)
        *ret_outgoing = outgoing;
    else if (outgoing != NULL)
        outgoing_free(outgoing);
    return err;
}

/* ---- opening and closing --------------------------------------------------------------- */

enum {
    TIMEOUT_MS_DEFAULT = 30 * 1000,
    QUEUED_EVENTS_MAX_DEFAULT = 16384,
    OUTBOX_MAX_DEFAULT = 64 * 1024 * 1024,
};

static enum tally_err take_signers(struct tally_service *service,
                                   const struct tally_service_options *options,
                                   struct tally_diag *diag)
{
    const size_t count = options->signers_count;

    if (count == 0) return TALLY_OK;
    const enum tally_err err = sign_batch_check(options->signers, count, diag);
    if (err != TALLY_OK) return err;
    memcpy(service->signers, options->signers, count * sizeof *service->signers);
    service->signers_count = (uint32_t)count;
    struct job_key *job = job_key_of(&service->signers[0]);

    if (job != NULL && options->outbox != NULL) job->queues = true;
    tally_signer_use_documents(&service->signers[0], NULL, options->urls, NULL);
    return TALLY_OK;
}

static enum tally_err take_trust(struct tally_service *service,
                                 const struct tally_service_options *options,
                                 struct tally_diag *diag)
{
    const enum tally_err err = receipt_judge_open(bytes_of(options->trust, options->trust_size),
                                                  &service->judge, diag);

    if (err != TALLY_OK) return err;
    const struct trust *trust = receipt_judge_trust(service->judge);
    service->ledger_id = trust->ledger_id;
    service->recovered_ms = receipt_judge_recovered_ms(service->judge);
    if (trust->has_checkpoint)
        service->seen = (struct outbox_seen){trust->checkpoint_size, trust->checkpoint_root};
    if (!receipt_renew_expected(trust)) return TALLY_OK;
    receipt_judge_assume_outsiders(service->judge, true);
    service->witness_wait_ms = service->timeout_ms - service->timeout_ms / 3;
    return receipt_renewer_open(bytes_of(options->trust, options->trust_size),
                                &service->renewer, diag);
}

/* The batches that an earlier process left in the outbox. */
struct left_over {
    struct tally_service *service;
    struct batch_queue batches;
    struct tally_diag *diag;
};

static enum tally_err take_left_over(void *context, const struct outbox_batch *batch)
{
    struct left_over *left = context;
    struct tally_service *service = left->service;
    struct outgoing_batch *outgoing = NULL;
    const enum tally_err err =
        outgoing_from_batch(service, batch->bytes, batch->loose, service->left_over,
                            service->left_over_context, &outgoing, left->diag);

    if (err != TALLY_OK) return err;
    outgoing->kept = 1;
    outgoing->stored_ms = batch->time_ms;
    TAILQ_INSERT_TAIL(&left->batches, outgoing, link);
    for (struct queued_event *queued = outgoing->first; queued != NULL; queued = queued->next)
        queued->is_taken = true;
    if (batch->note.size == 0) return TALLY_OK;
    outgoing->note = buffer_copy(batch->note);
    return outgoing->note == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum tally_err recorder_open_outbox(struct tally_service *service, struct tally_diag *diag)
{
    struct left_over left = {.service = service, .diag = diag};
    struct outbox_seen seen = {0};
    struct outbox *outbox = NULL;

    if (service->outbox != NULL) return TALLY_OK; /* only this thread writes it */
    TAILQ_INIT(&left.batches);
    enum tally_err err = outbox_open(service->outbox_path, &service->ledger_id,
                                     service->outbox_max, &outbox, diag);

    if (err == TALLY_OK)
        err = outbox_read(service->outbox_path, NULL, &seen, take_left_over, &left, diag);
    if (err != TALLY_OK) outbox_close(outbox);
    pthread_mutex_lock(&service->outbox_lock);
    if (err == TALLY_OK) service->outbox = outbox;
    pthread_mutex_unlock(&service->outbox_lock);

    const uint64_t now_ms = clock_wall_ms();

    pthread_mutex_lock(&service->lock);
    service->outbox_err = err;
    service->outbox_why = *diag;
    if (err == TALLY_OK) service->outbox_seen = seen;
    while (!TAILQ_EMPTY(&left.batches)) {
        struct outgoing_batch *outgoing = batch_queue_pop(&left.batches);

        if (err == TALLY_OK)
            outgoing_accept(service, &service->packed, outgoing,
                            now_ms - min_u64(outgoing->stored_ms, now_ms));
        else
            outgoing_free(outgoing);
    }
    if (err == TALLY_OK) pthread_cond_broadcast(&service->changed);
    pthread_mutex_unlock(&service->lock);
    return err;
}

enum tally_err recorder_outbox_error(struct tally_service *service, struct tally_diag *diag)
{
    pthread_mutex_lock(&service->lock);
    const enum tally_err err = service->outbox_err;

    if (err != TALLY_OK) tally_diag_set(diag, "%s", service->outbox_why.text);
    pthread_mutex_unlock(&service->lock);
    return err;
}

/* An unusable file is only a warning, because the service must still record stops. */
static enum tally_err take_outbox(struct tally_service *service,
                                  const struct tally_service_options *options,
                                  struct tally_diag *diag)
{
    struct tally_diag why = {""};
    char folder[PATH_MAX] = "";

    if (options->outbox == NULL) return TALLY_OK;
    /* The file may be opened after a chdir(). */
    if (options->outbox[0] != '/' && getcwd(folder, sizeof folder) == NULL) folder[0] = '\0';
    const size_t size = strlen(folder) + strlen(options->outbox) + sizeof "/";

    service->outbox_path = calloc(2, size);
    if (service->outbox_path == NULL) return TALLY_E_NO_MEMORY;
    (void)snprintf(service->outbox_path, size, "%s%s%s", folder, folder[0] == '\0' ? "" : "/",
                   options->outbox);
    service->home.path = memcpy(service->outbox_path + size, service->outbox_path,
                                outbox_stem_size(service->outbox_path));
    service->home.ledger_id = service->ledger_id;
    service->outbox_max = options->outbox_max == 0 ? OUTBOX_MAX_DEFAULT : options->outbox_max;
    service->left_over = options->left_over;
    service->left_over_context = options->left_over_context;
    const enum tally_err err = recorder_open_outbox(service, &why);

    if (err == TALLY_OK) recorder_warn_of_denials(service, diag);
    if (err == TALLY_OK || err == TALLY_E_NO_MEMORY) return err;
    tally_diag_set(diag, RECORDER_ONLY_STOPS "%s", why.text);
    return TALLY_OK;
}

static enum tally_err start_threads(struct tally_service *service)
{
    void *(*const mains[])(void *) = {recorder_send, recorder_prove,
                                      service->outbox_path == NULL ? NULL : recorder_pack,
                                      service->outbox_path == NULL ? NULL : recorder_upload,
                                      service->renewer == NULL ? NULL : recorder_witness};

    for (size_t i = 0; i < COUNT(mains); i++) {
        if (mains[i] == NULL) continue;
        if (pthread_create(&service->threads[service->threads_count], NULL, mains[i],
                           service) != 0)
            return TALLY_E_NO_MEMORY;
        service->threads_count++;
    }
    return TALLY_OK;
}

/* Stops the threads, reports an unknown outcome for each event left, and frees the service. */
static void stop_and_free(struct tally_service *service)
{
    static const struct tally_diag why = {
        "the service was closed before the outcome of the event was known"};
    struct batch_queue *const lists[] = {&service->sent, &service->packed, &service->posted};

    pthread_mutex_lock(&service->lock);
    service->stop = true;
    pthread_cond_signal(&service->stopped);
    pthread_cond_broadcast(&service->changed);
    pthread_mutex_unlock(&service->lock);
    for (uint32_t i = 0; i < service->threads_count; i++)
        (void)pthread_join(service->threads[i], NULL);
    recorder_end_awaited(service);
    for (size_t i = 0; i < COUNT(lists); i++)
        while (!TAILQ_EMPTY(lists[i]))
            outgoing_end(service, batch_queue_pop(lists[i]), TALLY_E_TIMEOUT, &why);
    tally_client_close(service->sender);
    tally_client_close(service->prover);
    tally_client_close(service->reader);
    receipt_judge_close(service->judge);
    receipt_renewer_close(service->renewer);
    outbox_close(service->outbox);
    free(service->outbox_path);
    pthread_cond_destroy(&service->changed);
    pthread_cond_destroy(&service->stopped);
    pthread_cond_destroy(&service->space);
    pthread_mutex_destroy(&service->lock);
    pthread_mutex_destroy(&service->outbox_lock);
    pthread_mutex_destroy(&service->reader_lock);
    free(service);
}

enum tally_err tally_service_open(const struct tally_service_options *options,
                                  struct tally_service **ret_service, struct tally_diag *diag)
{
    return tally_service_open_as(options, NULL, ret_service, diag);
}

enum tally_err tally_service_open_as(const struct tally_service_options *options,
                                     const struct tally_certificate *certificate,
                                     struct tally_service **ret_service,
                                     struct tally_diag *diag)
{
    const struct tally_client_options nodes = {.urls = options->urls,
                                               .ca_file = options->ca_file,
                                               .timeout_ms = CALL_MS,
                                               .fresh = true};
    struct client_settings found;

    TRY(client_settings_find(&nodes, certificate, &found, diag));
    struct tally_service *service = calloc(1, sizeof *service);

    if (service == NULL) return TALLY_E_NO_MEMORY;
    service->pid = getpid();
    service->timeout_ms = options->timeout_ms == 0 ? TIMEOUT_MS_DEFAULT : options->timeout_ms;
    service->together = OUTGOING_EVENTS_MAX;
    service->queued_events_max =
        options->events_max == 0 ? QUEUED_EVENTS_MAX_DEFAULT : options->events_max;
    TAILQ_INIT(&service->posted);
    TAILQ_INIT(&service->packed);
    TAILQ_INIT(&service->sent);
    TAILQ_INIT(&service->accepted);
    STAILQ_INIT(&service->awaited);
    pthread_mutex_init(&service->lock, NULL);
    pthread_mutex_init(&service->outbox_lock, NULL);
    pthread_mutex_init(&service->reader_lock, NULL);
    clock_condition_init(&service->changed);
    clock_condition_init(&service->stopped);
    clock_condition_init(&service->space);
    enum tally_err err = take_trust(service, options, diag);
    if (err == TALLY_OK) err = take_signers(service, options, diag);
    if (err == TALLY_OK)
        err = tally_client_open_as(&found.options, &found.certificate, &service->sender, diag);
    if (err == TALLY_OK)
        err = tally_client_open_as(&found.options, &found.certificate, &service->prover, diag);
    if (err == TALLY_OK)
        err = tally_client_open_as(&found.options, &found.certificate, &service->reader, diag);
    if (err == TALLY_OK) err = take_outbox(service, options, diag);
    if (err == TALLY_OK) err = start_threads(service);
    if (err != TALLY_OK) {
        while (service->threads_count == 0 && !TAILQ_EMPTY(&service->packed))
            outgoing_free(batch_queue_pop(&service->packed)); /* it stays in the outbox */
        stop_and_free(service);
        return err;
    }
    *ret_service = service;
    return TALLY_OK;
}

void tally_service_close(struct tally_service *service)
{
    if (service == NULL || service->pid != getpid()) return; /* a fork has no threads */
    const struct timespec until = clock_deadline(service->timeout_ms);

    pthread_mutex_lock(&service->lock);
    service->closing = true;
    while (service->refused == TALLY_OK &&
           (service->outbox_path == NULL ? service->queued_events_count
                                         : service->unkept_count) > 0)
        if (pthread_cond_timedwait(&service->space, &service->lock, &until) != 0) break;
    pthread_mutex_unlock(&service->lock);
    stop_and_free(service);
}

enum tally_err tally_service_wait(struct tally_service *service, uint32_t timeout_ms)
{
    const struct timespec until = clock_deadline(timeout_ms);

    if (service->pid != getpid()) return TALLY_E_INVALID;
    pthread_mutex_lock(&service->lock);
    while (service->queued_events_count > 0)
        if (pthread_cond_timedwait(&service->space, &service->lock, &until) != 0) break;
    const bool over = service->queued_events_count == 0;
    pthread_mutex_unlock(&service->lock);
    return over ? TALLY_OK : TALLY_E_TIMEOUT;
}

void tally_service_status(struct tally_service *service,
                          struct tally_service_status *ret_status)
{
    *ret_status = (struct tally_service_status){0};
    if (service->pid != getpid()) return;
    pthread_mutex_lock(&service->lock);
    ret_status->waiting = service->queued_events_count;
    if (!TAILQ_EMPTY(&service->accepted))
        ret_status->oldest_ms =
            clock_monotonic_ms() - TAILQ_FIRST(&service->accepted)->taken_ms;
    ret_status->recorded = service->recorded;
    memcpy(ret_status->trouble, service->trouble, sizeof ret_status->trouble);
    if (service->trouble[0] == '\0' && service->outbox_err != TALLY_OK)
        (void)snprintf(ret_status->trouble, sizeof ret_status->trouble,
                       RECORDER_ONLY_STOPS "%.180s", service->outbox_why.text);
    if (ret_status->trouble[0] == '\0' && service->upload_why.text[0] != '\0')
        (void)snprintf(ret_status->trouble, sizeof ret_status->trouble,
                       "documents wait beside the outbox: %.200s", service->upload_why.text);
    pthread_mutex_unlock(&service->lock);
    pthread_mutex_lock(&service->outbox_lock);
    if (service->outbox != NULL) ret_status->outbox_bytes = outbox_waiting(service->outbox);
    pthread_mutex_unlock(&service->outbox_lock);
}

/* ---- posting --------------------------------------------------------------------------- */

/* The state of a tally_service_record() call. The call or the event's callback frees it,
 * whichever finishes last. */
struct recording {
    struct waiter waiter;
    struct tally_service *service;
    struct tally_recorded *recorded;
    bool left;   /* the call has stopped waiting */
    bool unkept; /* the event is a stop that the outbox did not take */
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

static enum tally_err check_process(const struct tally_service *service,
                                    struct tally_diag *diag)
{
    if (service->pid == getpid()) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "cannot use a service that was opened before this process was forked; "
                "open the service after the fork");
}

/* Checks that a batch can be accepted. Stops have a reserve of the queue's size, which other
 * events cannot use up. The caller holds the lock. */
static enum tally_err check_capacity(const struct tally_service *service,
                                     const struct outgoing_batch *outgoing,
                                     struct tally_diag *diag)
{
    const uint64_t count_max = (uint64_t)service->queued_events_max *
                               (queued_events_have_stop(outgoing->first) ? 2 : 1);

    if (service->refused != TALLY_OK)
        return fail(diag, service->refused, "%s", service->trouble);
    if (service->closing) return fail(diag, TALLY_E_INVALID, "the service is being closed");
    if (service->outbox_path != NULL || service->queued_events_count == 0 ||
        service->queued_events_count + outgoing->count <= count_max)
        return TALLY_OK;
    return fail(diag, TALLY_E_BUSY,
                "the queue is full: %u events are waiting to be recorded%s%.150s",
                service->queued_events_count, service->trouble[0] == '\0' ? "" : ": ",
                service->trouble);
}

/* Passes a batch to the threads. With an outbox, waits until the batch is on disk, or leaves a
 * warning in `diag` that it is not. */
static enum tally_err post_outgoing(struct tally_service *service,
                                    struct outgoing_batch *outgoing, struct tally_diag *diag)
{
    struct batch_queue *next =
        service->outbox_path == NULL ? &service->packed : &service->posted;
    struct waiter waiter = {.over = service->outbox_path == NULL};

    ASSERT(outgoing->first != NULL);
    pthread_mutex_lock(&service->lock);
    enum tally_err err = check_capacity(service, outgoing, diag);
    if (err != TALLY_OK) {
        pthread_mutex_unlock(&service->lock);
        outgoing_free(outgoing);
        return err;
    }
    clock_condition_init(&waiter.changed);
    struct recording *recording =
        outgoing->first->done == recording_done ? outgoing->first->context : NULL;

    outgoing->awaited = !waiter.over || recording != NULL;
    if (!waiter.over) outgoing->first->taking = &waiter;
    outgoing_accept(service, next, outgoing, 0);
    if (!service->held) pthread_cond_broadcast(&service->changed);
    while (!waiter.over) pthread_cond_wait(&waiter.changed, &service->lock);
    pthread_mutex_unlock(&service->lock);
    pthread_cond_destroy(&waiter.changed);
    const bool unkept = waiter.err == TALLY_OK && waiter.diag.text[0] != '\0';

    if (recording != NULL) recording->unkept = unkept;
    if (unkept) tally_diag_set(diag, RECORDER_UNKEPT ": %s", waiter.diag.text);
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

/* `note` is NULL unless the event was drafted offline. */
static enum tally_err post_event(struct tally_service *service, const struct event *event,
                                 const char *note, tally_done *done, void *context,
                                 struct tally_diag *diag)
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
    outgoing->loose = note == NULL && may_sign_again(service);
    outgoing_add(outgoing, queued);
    if (note != NULL && (outgoing->note = buffer_copy(text_bytes(note))) == NULL) {
        outgoing_free(outgoing);
        return TALLY_E_NO_MEMORY;
    }
    recorder_remember_queued(service, event);
    return post_outgoing(service, outgoing, diag);
}

enum tally_err recorder_post_event(struct tally_service *service, const struct event *event,
                                   tally_done *done, void *context, struct tally_diag *diag)
{
    return post_event(service, event, NULL, done, context, diag);
}

enum tally_err recorder_post_found(struct tally_service *service, uint64_t index,
                                   const struct tally_hash *event_hash, tally_done *done,
                                   void *context, struct tally_diag *diag)
{
    struct queued_event *queued = queued_event_new(
        &(struct event){.hash = *event_hash, .subject = ""}, false, done, context);
    struct outgoing_batch *outgoing = queued == NULL ? NULL : calloc(1, sizeof *outgoing);

    if (outgoing == NULL) {
        free(queued);
        return TALLY_E_NO_MEMORY;
    }
    queued->index = index;
    outgoing_add(outgoing, queued);
    pthread_mutex_lock(&service->lock);
    const enum tally_err err = check_capacity(service, outgoing, diag);

    if (err == TALLY_OK) outgoing_accept(service, &service->sent, outgoing, 0);
    pthread_cond_broadcast(&service->changed);
    pthread_mutex_unlock(&service->lock);
    if (err != TALLY_OK) outgoing_free(outgoing);
    return err;
}

/* Splits an offline draft into its event and its note, which the caller frees. Both stay NULL
 * for any other text. */
static enum tally_err split_draft(const struct tally_service *service, const char *text,
                                  char **ret_event, char **ret_note, struct tally_diag *diag)
{
    json_t *draft = NULL;

    if (text == NULL || strstr(text, OFFLINE_MEMBER) == NULL) return TALLY_OK;
    enum tally_err err = draft_parse(text_bytes(text), &draft, diag);
    const json_t *note = json_object_get(draft, OFFLINE_MEMBER);

    if (json_is_object(note) && service->outbox_path == NULL) {
        err = fail(diag, TALLY_E_INVALID,
                   "the event was drafted offline, so only an outbox can take it");
    } else if (json_is_object(note)) {
        *ret_note = json_tree_text(note, JSON_COMPACT);
        (void)json_object_del(draft, OFFLINE_MEMBER);
        *ret_event = json_tree_text(draft, JSON_COMPACT);
        if (*ret_note == NULL || *ret_event == NULL) err = TALLY_E_NO_MEMORY;
    }
    json_decref(draft);
    return err;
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
    char *plain = NULL, *note = NULL;
    enum tally_err err = check_process(service, diag);

    if (err == TALLY_OK) err = split_draft(service, event, &plain, &note, diag);
    if (plain != NULL) event = plain;
    if (err == TALLY_OK) err = arena_open(0, &arena);
    if (err == TALLY_OK) err = draft_text_encode(text_bytes(event), &fill, arena, &bytes, diag);
    if (err == TALLY_OK) err = event_decode(bytes, arena, &decoded, diag);
    if (err == TALLY_OK && ret_event_hash != NULL)
        memcpy(ret_event_hash, decoded.hash.bytes, TALLY_HASH_BYTES);
    if (err == TALLY_OK) err = post_event(service, &decoded, note, done, context, diag);
    free(plain);
    free(note);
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
    return err == TALLY_OK ? post_outgoing(service, outgoing, diag) : err;
}

bool tally_service_cancel(struct tally_service *service, const uint8_t event_hash[32])
{
    struct outgoing_batch *found = NULL;

    if (service->pid != getpid()) return false;
    pthread_mutex_lock(&service->lock);
    for (found = TAILQ_FIRST(&service->packed); found != NULL;
         found = TAILQ_NEXT(found, link)) {
        if (found->count != 1 || found->kept > 0 ||
            memcmp(found->first->hash.bytes, event_hash, TALLY_HASH_BYTES) != 0)
            continue;
        TAILQ_REMOVE(&service->packed, found, link);
        queued_event_unlink(service, found->first);
        break;
    }
    pthread_mutex_unlock(&service->lock);
    if (found != NULL) outgoing_free(found);
    return found != NULL;
}

/* ---- posting and waiting for the receipt ----------------------------------------------- */

/* A new event as JSON, or else the record of an earlier one. */
struct posting {
    const char *event;
    uint64_t index;
    const struct tally_hash *event_hash;
};

/* Posts an event. If the queue or the outbox is full, waits for space until `until`. */
static enum tally_err post_in_time(struct tally_service *service, struct posting posting,
                                   struct recording *recording, const struct timespec *until,
                                   struct tally_diag *diag)
{
    for (;;) {
        pthread_mutex_lock(&service->lock);
        const uint64_t before = service->space_freed;
        pthread_mutex_unlock(&service->lock);
        const enum tally_err err =
            posting.event_hash == NULL
                ? tally_service_post(service, posting.event, recording_done, recording, NULL,
                                     diag)
                : recorder_post_found(service, posting.index, posting.event_hash,
                                      recording_done, recording, diag);
        bool late = false;

        if (err != TALLY_E_BUSY) return err;
        pthread_mutex_lock(&service->lock);
        while (service->space_freed == before && !late)
            late = pthread_cond_timedwait(&service->space, &service->lock, until) != 0;
        pthread_mutex_unlock(&service->lock);
        if (late) return err;
    }
}

static enum tally_err post_and_wait(struct tally_service *service, struct posting posting,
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
    err = post_in_time(service, posting, recording, &until, diag);
    if (err != TALLY_OK) {
        recording_free(recording);
        return err;
    }
    pthread_mutex_lock(&service->lock);
    while (!recording->waiter.over)
        if (pthread_cond_timedwait(&recording->waiter.changed, &service->lock, &until) != 0)
            break;
    const bool left = !recording->waiter.over;

    recording->left = left; /* if so, the callback may free it once the lock is released */
    if (left)
        tally_diag_set(diag, "the receipt has not arrived yet%s%s%.180s",
                       recording->unkept ? "; " RECORDER_UNKEPT : "",
                       service->trouble[0] == '\0' ? "" : ": ", service->trouble);
    pthread_mutex_unlock(&service->lock);
    if (left) return TALLY_E_TIMEOUT;
    err = recording->waiter.err;
    if (recording->recorded != NULL) tally_diag_set(diag, "%s", recording->recorded->why);
    if (recording->recorded != NULL && err != TALLY_OK)
        (void)tally_service_acknowledge(service, recording->recorded->event_hash);
    *ret_recorded = recording->recorded;
    recording->recorded = NULL;
    recording_free(recording);
    return err;
}

enum tally_err recorder_record(struct tally_service *service, const char *event,
                               const struct tally_recorded **ret_recorded,
                               struct tally_diag *diag)
{
    return post_and_wait(service, (struct posting){.event = event}, ret_recorded, diag);
}

enum tally_err recorder_await_found(struct tally_service *service, uint64_t index,
                                    const struct tally_hash *event_hash,
                                    const struct tally_recorded **ret_recorded,
                                    struct tally_diag *diag)
{
    return post_and_wait(service, (struct posting){.index = index, .event_hash = event_hash},
                         ret_recorded, diag);
}

void tally_recorded_free(const struct tally_recorded *recorded)
{
    free((void *)(uintptr_t)recorded);
}
