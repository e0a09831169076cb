/* recorder - What the gateway needs of a service (tally/service.h) beyond its public functions:
 * posting encoded events in groups, and replacing a service. Thread-safe. */
#ifndef RECORDER_RECORDER_H
#define RECORDER_RECORDER_H

#include <tally/service.h>

#include "formats/event/event.h"

/* Works like tally_service_post(), and copies the event's bytes. The caller must be the process
 * that opened the service. */
TALLY_NODISCARD enum tally_err recorder_post_event(struct tally_service *service,
                                                   const struct event *event, tally_done *done,
                                                   void *context, struct tally_diag *diag);
/* Works like tally_service_record(), but records no companions. */
TALLY_NODISCARD enum tally_err recorder_record(struct tally_service *service, const char *event,
                                               const struct tally_recorded **ret_recorded,
                                               struct tally_diag *diag);
/* Sends nothing, but reports the outcome and the verified receipt of an event that a node says
 * is this record. Errors: those of tally_service_post(). */
TALLY_NODISCARD enum tally_err recorder_post_found(struct tally_service *service,
                                                   uint64_t index,
                                                   const struct tally_hash *event_hash,
                                                   tally_done *done, void *context,
                                                   struct tally_diag *diag);
/* The same, but it waits as tally_service_record() does. */
TALLY_NODISCARD enum tally_err recorder_await_found(struct tally_service *service,
                                                    uint64_t index,
                                                    const struct tally_hash *event_hash,
                                                    const struct tally_recorded **ret_recorded,
                                                    struct tally_diag *diag);
/* While a service without an outbox is held, it starts no new batch. Events that are posted
 * meanwhile can therefore share one. */
void recorder_hold(struct tally_service *service, bool held);
/* Returns the error that keeps the service from opening its outbox, or TALLY_OK. */
TALLY_NODISCARD enum tally_err recorder_outbox_error(struct tally_service *service,
                                                     struct tally_diag *diag);
/* Returns the id of the ledger in the service's trust file. */
const struct tally_hash *recorder_ledger_id(const struct tally_service *service);
/* Lets a service that has had no event replace `old`: it requires that the ledger extends the
 * checkpoints that `old` has verified, and refuses events if `old` has stopped trusting the
 * ledger. Neither applies if its trust file has another ledger or a newer recovery. */
void recorder_succeed(struct tally_service *service, struct tally_service *old);
/* Returns a copy for tally_recorded_free(), or NULL if memory runs out. */
struct tally_recorded *recorder_copy_recorded(const struct tally_recorded *from);

#endif
