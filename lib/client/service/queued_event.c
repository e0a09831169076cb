/* Creates, lists, completes and frees queued events and their batches. */
#include <stdlib.h>
#include <string.h>

#include "base/os/clock.h"
#include "client/service/service_internal.h"
#include "client/sign_batch.h"
#include "formats/record/batch.h"

void parcels_push(struct parcels *parcels, struct parcel *parcel)
{
    parcel->next = NULL;
    if (parcels->first == NULL)
        parcels->first = parcel;
    else
        parcels->last->next = parcel;
    parcels->last = parcel;
}

struct parcel *parcels_pop(struct parcels *parcels)
{
    struct parcel *parcel = parcels->first;

    if (parcel != NULL) parcels->first = parcel->next;
    return parcel;
}

static bool goes_with(const struct parcel *parcel, const struct parcel *other)
{
    return parcel->loose && other->loose &&
           parcel->count + other->count <= PARCEL_LETTERS_MAX &&
           parcel->size + other->size <= PARCEL_SIZE_MAX &&
           memcmp(parcel->first->meanings, other->first->meanings,
                  sizeof parcel->first->meanings) == 0;
}

struct parcel *parcels_pop_many(struct parcels *parcels)
{
    struct parcel *parcel = parcels_pop(parcels), *before = NULL;

    for (struct parcel **at = &parcels->first; *at != NULL;) {
        struct parcel *other = *at;

        if (!goes_with(parcel, other)) {
            if (!other->awaited) break;
            before = other;
            at = &other->next;
            continue;
        }
        *at = other->next;
        if (other == parcels->last) parcels->last = before;
        parcel->last->next = other->first;
        parcel->last = other->last;
        parcel->count += other->count;
        parcel->size += other->size;
        parcel->kept += other->kept;
        buffer_release(parcel->batch);
        parcel->batch = NULL;
        other->first = NULL;
        parcel_free(other);
    }
    return parcel;
}

void service_room_made(struct tally_service *service)
{
    service->room_made++;
    pthread_cond_broadcast(&service->room);
}

void letter_link(struct tally_service *service, struct letter *letter)
{
    letter->taken_ms = clock_monotonic_ms();
    letter->older = service->newest;
    if (service->newest == NULL)
        service->oldest = letter;
    else
        service->newest->newer = letter;
    service->newest = letter;
    service->letters_count++;
}

void letter_unlink(struct tally_service *service, struct letter *letter)
{
    if (letter->older == NULL)
        service->oldest = letter->newer;
    else
        letter->older->newer = letter->newer;
    if (letter->newer == NULL)
        service->newest = letter->older;
    else
        letter->newer->older = letter->older;
    service->letters_count--;
    if (service->letters_count == 0 && service->refused == TALLY_OK) service->trouble[0] = '\0';
    if (service->outbox == NULL)
        service_room_made(service);
    else if (service->letters_count == 0)
        pthread_cond_broadcast(&service->room);
}

void letter_free(struct letter *letter)
{
    free(letter->why);
    free(letter);
}

/* Frees the batch's events too, without calling their callbacks. */
void parcel_free(struct parcel *parcel)
{
    while (parcel->first != NULL) {
        struct letter *letter = parcel->first;

        parcel->first = letter->next;
        letter_free(letter);
    }
    buffer_release(parcel->batch);
    free(parcel);
}

/* ---- completing an event ---- */

void waiter_end(struct waiter *waiter, enum tally_err err, const struct tally_diag *diag)
{
    waiter->over = true;
    waiter->err = err;
    if (diag != NULL) waiter->diag = *diag;
    pthread_cond_signal(&waiter->changed);
}

void letter_fail(struct letter *letter, enum tally_err err, const struct tally_diag *diag)
{
    letter->err = err;
    if (diag == NULL || diag->text[0] == '\0' || letter->why != NULL) return;
    letter->why = malloc(sizeof *letter->why);
    if (letter->why != NULL) *letter->why = *diag;
}

void letter_end(struct tally_service *service, struct letter *letter,
                const struct tally_receipt *receipt, struct bytes proof)
{
    struct tally_recorded recorded = {
        .err = letter->err,
        .why = letter->why != NULL       ? letter->why->text
               : letter->err == TALLY_OK ? ""
                                         : tally_err_text(letter->err),
    };

    memcpy(recorded.event_hash, letter->hash.bytes, sizeof recorded.event_hash);
    if (receipt != NULL) {
        const bool allowed = receipt->verdict == TALLY_VERDICT_ALLOWED;

        recorded.err = allowed ? TALLY_OK : TALLY_E_DENIED;
        recorded.why = allowed ? "" : tally_err_text(TALLY_E_DENIED);
        recorded.index = receipt->index;
        recorded.time_ms = receipt->time_ms;
        recorded.failed_rules = receipt->failed_rules;
        recorded.failed_rules_count = receipt->failed_rules_count;
        recorded.receipt = (struct tally_bytes){proof.data, proof.size};
    }
    if (letter->done != NULL) letter->done(letter->context, &recorded);
    pthread_mutex_lock(&service->lock);
    letter_unlink(service, letter);
    if (receipt != NULL) {
        service->recorded++;
        service->trouble[0] = '\0';
    }
    pthread_mutex_unlock(&service->lock);
    letter_free(letter);
}

void parcel_end(struct tally_service *service, struct parcel *parcel, enum tally_err err,
                const struct tally_diag *diag)
{
    while (parcel->first != NULL) {
        struct letter *letter = parcel->first;

        parcel->first = letter->next;
        if (letter->err == TALLY_OK) letter_fail(letter, err, diag);
        letter_end(service, letter, NULL, (struct bytes){0});
    }
    parcel_free(parcel);
}

void parcel_add(struct parcel *parcel, struct letter *letter)
{
    if (parcel->first == NULL)
        parcel->first = letter;
    else
        parcel->last->next = letter;
    parcel->last = letter;
    parcel->count++;
    parcel->size += letter->event_size;
}

struct letter *letter_of_event(const struct event *event, bool loose, tally_done *done,
                               void *context)
{
    const size_t size = loose ? event->bytes.size : 0;
    struct letter *letter = calloc(1, sizeof *letter + size);

    if (letter == NULL) return NULL;
    letter->hash = event->hash;
    letter->done = done;
    letter->context = context;
    if (!loose) return letter;
    letter->event_size = size;
    memcpy(letter->event, event->bytes.data, size);
    for (uint32_t i = 0; i < event->signers_count; i++)
        letter->meanings[i] = event->signers[i].meaning;
    return letter;
}

enum tally_err parcel_of_batch(const struct tally_service *service, struct bytes bytes,
                               bool loose, tally_done *done, void *context,
                               struct parcel **ret_parcel, struct tally_diag *diag)
{
    struct parcel *parcel = calloc(1, sizeof *parcel);
    struct arena *arena = NULL;
    struct batch batch;
    enum tally_err err = parcel == NULL ? TALLY_E_NO_MEMORY : arena_open(0, &arena);

    if (err == TALLY_OK) err = batch_check(bytes, &service->ledger_id, arena, &batch, diag);
    if (err == TALLY_OK && (parcel->batch = buffer_copy(bytes)) == NULL)
        err = TALLY_E_NO_MEMORY;
    if (err == TALLY_OK)
        parcel->loose = loose && sign_batch_fits(&batch.events[0], service->signers,
                                                 service->signers_count, NULL) == TALLY_OK;
    for (uint32_t i = 0; err == TALLY_OK && i < batch.events_count; i++) {
        struct letter *letter = letter_of_event(&batch.events[i], parcel->loose, done, context);

        if (letter == NULL)
            err = TALLY_E_NO_MEMORY;
        else
            parcel_add(parcel, letter);
    }
    arena_close(arena);
    if (err == TALLY_OK)
        *ret_parcel = parcel;
    else if (parcel != NULL)
        parcel_free(parcel);
    return err;
}
