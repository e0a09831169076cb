/* tally/service.h - Records events from a long-running program, such as a registry or a
 * trainer.
 *
 * All threads share one service. It combines their events into batches and signs each batch
 * once. While the ledger is busy or unreachable, the service queues the events and retries
 * until their outcome is known.
 *
 * The service verifies every receipt against the trust file before it passes the receipt on. If
 * the ledger has lost records or presents two conflicting histories, the service stops
 * accepting events.
 *
 * If the trust file requires outside witnesses, the service also waits for their cosignatures,
 * which it fetches from the log's URL in that file. Later events do not wait for this.
 *
 * An optional outbox file makes the queue durable. An accepted event is on disk before the call
 * returns, and events are sent in the order of the file. If the process exits, the next process
 * that opens the outbox sends the rest. `tally outbox FILE` lists the contents.
 *
 * tally_service_draft() builds a registration, a result or a quarantine for the outbox even
 * while the ledger is down. If an event in the outbox is denied, refused or held back, the
 * service keeps a report until it is acknowledged; see tally_service_denials().
 *
 * An outbox that cannot be opened or written does not block a stop (tally_event_is_stop()). The
 * service sends the stop from memory, after the events that it has accepted before. Repeat such
 * a stop if the process ends without its receipt.
 *
 * A service belongs to the process that opened it. In a forked child, calls fail immediately
 * with TALLY_E_INVALID, so open the service after the fork. All functions are thread-safe
 * except tally_service_open() and tally_service_close(). */
#ifndef TALLY_SERVICE_H
#define TALLY_SERVICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/documents.h>
#include <tally/err.h>
#include <tally/event.h>
#include <tally/workflow.h>

#ifdef __cplusplus
extern "C" {
#endif

/* An opaque handle, created by tally_service_open(). */
struct tally_service;

/* The outcome of an event. In a tally_done callback, it is valid until the callback returns. As
 * a result of tally_service_record(), it is valid until tally_recorded_free(). */
struct tally_recorded {
    /* TALLY_OK if the event was recorded and allowed, TALLY_E_DENIED if it was recorded and
     * denied, and TALLY_E_TIMEOUT if the outcome is unknown. TALLY_E_QUORUM means that it was
     * recorded and allowed, but is `unwitnessed`. TALLY_E_SPLIT_VIEW means that the ledger has
     * presented conflicting histories. TALLY_E_CONFLICT with a receipt means that the event is
     * a stop that was recorded earlier and may have been undone. After any other error, the
     * event will not be recorded; TALLY_E_INVALID means that an offline draft was held back. */
    enum tally_err err;
    /* A human-readable description of `err`; "" for TALLY_OK. */
    const char *why;
    /* The hash of the event. */
    uint8_t event_hash[32];
    /* The index of the event's record. */
    uint64_t index;
    /* The time of the event's record, in milliseconds since 1970. */
    uint64_t time_ms;
    /* The numbers of the rules that denied the event, ascending; see tally_rule(). */
    const uint16_t *failed_rules;
    size_t failed_rules_count;
    /* The verified receipt (a .tlog-proof file), which tally_receipt_verify() accepts unless it
     * is `unwitnessed`. */
    struct tally_bytes receipt;
    /* The members signed the receipt, but the required outside witnesses did not cosign in
     * time. Keep the receipt, and complete it later with tally_receipt_refresh(). Do not record
     * the event again. */
    bool unwitnessed;
};

/* A callback that receives the outcome of an event, once for each event. It runs in one of the
 * service's threads and blocks that thread, so it should return quickly. It must not call any
 * function on this service except tally_service_post() and tally_service_acknowledge(). */
typedef void tally_done(void *context, const struct tally_recorded *recorded);

/* The options of tally_service_open(). */
struct tally_service_options {
    /* The URLs of the nodes, as in struct tally_client_options. */
    const char *urls;
    /* The certificates of the nodes, as in struct tally_client_options. */
    const char *ca_file;
    /* The contents of the trust file. */
    const void *trust;
    size_t trust_size;
    /* The 1 to 8 signers of every event. Their keys must stay valid until the service is
     * closed. Without signers, only tally_service_post_batch() can submit events. */
    const struct tally_signer *signers;
    size_t signers_count;
    /* The path of the outbox file, which is created if necessary; or NULL for no outbox. */
    const char *outbox;
    /* The maximum size of the outbox in bytes. 0 selects the default, 64 MiB. The
     * documents of offline drafts may take as much again, and those of stops twice as much. */
    uint64_t outbox_max;
    /* The maximum number of queued events without an outbox. As many stops again are accepted
     * if the queue is full or the outbox fails. 0 selects the default, 16384. */
    uint32_t events_max;
    /* How long tally_service_record() waits. Without an outbox, the service also stops retrying
     * an event after this time. 0 selects the default, 30000. */
    uint32_t timeout_ms;
    /* Receives the outcomes of events that an earlier process left in the outbox; may be
     * NULL. */
    tally_done *left_over;
    /* The first argument of `left_over`. */
    void *left_over_context;
};

/* The state of a service's queue. */
struct tally_service_status {
    uint64_t waiting;      /* The number of accepted events that have no receipt yet. */
    uint64_t oldest_ms;    /* How long the oldest of these events has been waiting. */
    uint64_t outbox_bytes; /* The space that these events occupy in the outbox. */
    uint64_t recorded;     /* The number of receipts since the service was opened. */
    char trouble[240];     /* Why the queue is stalled; "" if it is not. */
};

/* Opens a service. No node needs to be running.
 *
 * If the outbox cannot be opened, the function succeeds with a warning in `diag`, which
 * tally_service_status() repeats. The service accepts only stops until a later attempt opens
 * the file. `diag` also gets a warning if tally_service_denials() has reports.
 *
 * Errors:
 *   TALLY_E_INVALID    An option is invalid.
 *   TALLY_E_MALFORMED  The trust file is malformed.
 *   TALLY_E_IO         A file cannot be read.
 *   TALLY_E_NO_MEMORY  An allocation failed. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_service_open(const struct tally_service_options *options,
                   struct tally_service **ret_service, struct tally_diag *diag);

/* Works like tally_service_open(), with a certificate as in tally_client_open_as(). While the
 * nodes refuse access, events wait in the outbox; without one, they fail with
 * TALLY_E_ACCESS. */
TALLY_API TALLY_NODISCARD enum tally_err tally_service_open_as(
    const struct tally_service_options *options, const struct tally_certificate *certificate,
    struct tally_service **ret_service, struct tally_diag *diag);

/* Closes a service. Without an outbox, it first waits up to `timeout_ms` for the queued events.
 * With an outbox, they stay in the file, and it waits only for stops that are not in it. NULL
 * is accepted. */
TALLY_API void tally_service_close(struct tally_service *service);

/* Builds the event of a command for tally_service_post(), as tally_workflow_make() does. With
 * an outbox, it remembers the ledger's feature level, and the registration hash and manifest
 * root of each subject that it looks up. The service adds those of queued registrations.
 *
 * The commands "register", "evaluate", "quarantine" and "dataset quarantine" use these facts if
 * the ledger does not answer within the client's timeout, or if they name a subject whose
 * registration is still queued. Such a draft has the member "drafted_offline", and only a
 * service with an outbox accepts it. Its documents wait beside the outbox, and the service
 * uploads them later. Before the service sends such a registration, it searches for inputs that
 * the version does not name. If it finds one, it holds the registration back.
 *
 * The errors are those of tally_workflow_make(). If a fact is missing, tally_err_retry() holds
 * for the error, and `diag` names the fact. */
TALLY_API TALLY_NODISCARD enum tally_err tally_service_draft(
    struct tally_service *service, struct tally_client *client,
    const struct tally_workflow *workflow, char **ret_event, struct tally_diag *diag);

/* Works like tally_service_draft(), with `routine` and `ret_staged` as in
 * tally_workflow_stage_with(). *ret_staged is NULL for an offline draft. Unless `for_posting`
 * is set, the function remembers facts but does not use them. */
TALLY_API TALLY_NODISCARD enum tally_err tally_service_stage(
    struct tally_service *service, struct tally_client *client,
    const struct tally_workflow *workflow, tally_note *routine, bool for_posting,
    char **ret_event, struct tally_staged **ret_staged, struct tally_diag *diag);

/* Supplies facts for tally_service_draft(). A registration needs the `registration` of each
 * input, which is the hash of the event that registered it. A result or a quarantine needs the
 * manifest `root` of its subject. Either may be NULL. `subject` is complete, such as
 * "base/tiny-llama". The errors are TALLY_E_IO, and TALLY_E_INVALID, also without an outbox. */
TALLY_API TALLY_NODISCARD enum tally_err tally_service_remember(struct tally_service *service,
                                                                const char *subject,
                                                                const uint8_t registration[32],
                                                                const uint8_t root[32],
                                                                struct tally_diag *diag);

/* Supplies the ledger's feature level in the same way. */
TALLY_API TALLY_NODISCARD enum tally_err tally_service_remember_level(
    struct tally_service *service, uint32_t level, struct tally_diag *diag);

/* Lists the events of the outbox that were denied, refused or held back, in this process or an
 * earlier one, and that are not acknowledged. The result is a JSON array, whose objects are
 * those of `denied` in `tally outbox --json`. Free it with tally_event_free(). The only error
 * is TALLY_E_NO_MEMORY. */
TALLY_API TALLY_NODISCARD enum tally_err tally_service_denials(struct tally_service *service,
                                                               char **ret_json);

/* Removes an event from that list, and returns whether it was there. A callback does not
 * acknowledge its outcome, but tally_service_record() acknowledges one that it returns. */
TALLY_API bool tally_service_acknowledge(struct tally_service *service,
                                         const uint8_t event_hash[32]);

/* Queues an event without waiting for the ledger. If the service has an outbox, the event is on
 * disk when the function returns, unless it is a stop and `diag` has a warning that it is not.
 *
 * Parameters:
 *   event           The event as JSON, as for tally_batch_sign().
 *   done            Receives the outcome, and may be NULL. It is not called if this function
 *                   fails.
 *   ret_event_hash  Receives the hash of the event, and may be NULL.
 *
 * The function returns TALLY_E_MALFORMED, TALLY_E_TOO_LARGE, TALLY_E_WRONG_LEDGER and
 * TALLY_E_SIGNERS as tally_batch_sign() does. The other errors are:
 *   TALLY_E_BUSY        The outbox or the queue is full, or another process is using the
 *                       outbox; try again later.
 *   TALLY_E_CORRUPT     The outbox is damaged. A file that is no outbox gives
 *                       TALLY_E_MALFORMED, and that of another ledger TALLY_E_WRONG_LEDGER.
 *   TALLY_E_SPLIT_VIEW  The service has stopped trusting the ledger.
 *   TALLY_E_INVALID     The process was forked after the service was opened.
 *   TALLY_E_IO          The outbox cannot be written.
 *   TALLY_E_NO_MEMORY   An allocation failed. */
TALLY_API TALLY_NODISCARD enum tally_err tally_service_post(struct tally_service *service,
                                                            const char *event, tally_done *done,
                                                            void *context,
                                                            uint8_t ret_event_hash[32],
                                                            struct tally_diag *diag);

/* Works like tally_service_post() for a batch from tally_batch_sign(), which can have other
 * signers than the service. `done` is called for each event of the batch.
 *
 * If the leader refuses the batch with TALLY_E_FAULT and the service has its signers, the
 * service resends each stop (tally_event_is_stop()) alone. Otherwise the caller must do so. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_service_post_batch(struct tally_service *service, const struct tally_batch *batch,
                         tally_done *done, void *context, struct tally_diag *diag);

/* Queues an event and waits for its receipt. If the queue is full, the function first waits for
 * space.
 *
 * Whenever the event has an outcome, including a denial, the function writes `*ret_recorded`
 * and returns its `err`. Otherwise it leaves the pointer unchanged or NULL, so initialise the
 * pointer to NULL. After TALLY_E_TIMEOUT, an event in the outbox is still sent.
 *
 * The function then records the event's companions, as tally_companions_record() does, and
 * describes them in `diag`, also after TALLY_OK. If one fails, it returns that error instead of
 * TALLY_OK. Each has the same time limit as the event.
 *
 * After a timeout the event may have been recorded. A retry is idempotent only if the JSON
 * contains the event's id and time; otherwise it can record the event twice. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_service_record(struct tally_service *service, const char *event,
                     const struct tally_recorded **ret_recorded, struct tally_diag *diag);

/* Makes sure that the event of a command is recorded, as its option --once does. If the actor
 * has recorded the same event, earlier or at the same moment in another process, the result is
 * the verified receipt of that event. The function needs no state from an earlier call.
 *
 * `client` and `workflow` are as for tally_workflow_make(), with the signers of the service.
 * The result is as for tally_service_record(). The errors are those of both functions, and:
 *   TALLY_E_CONFLICT  The subject was recorded with other files, inputs or values, or by
 *                     another actor, or its registration was retracted. Nothing was recorded.
 *   TALLY_E_INVALID   The command does not have the option --once. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_service_record_once(struct tally_service *service, struct tally_client *client,
                          const struct tally_workflow *workflow,
                          const struct tally_recorded **ret_recorded, struct tally_diag *diag);

/* Frees a result of tally_service_record(). NULL is accepted. */
TALLY_API void tally_recorded_free(const struct tally_recorded *recorded);

/* Cancels an event that has not been sent yet. Returns true if it was cancelled; its callback
 * is then not called. An event in an outbox cannot be cancelled. */
TALLY_API bool tally_service_cancel(struct tally_service *service,
                                    const uint8_t event_hash[32]);

/* Waits up to `timeout_ms` until every accepted event has an outcome. Returns TALLY_E_TIMEOUT
 * if some are still waiting. */
TALLY_API enum tally_err tally_service_wait(struct tally_service *service, uint32_t timeout_ms);

/* Sets how long after its submission an event may wait for outside witnesses. The default is
 * two thirds of `timeout_ms`. With 0, the service reports the members' receipt at once. The
 * oldest events also stop waiting when they take up half of `events_max`. */
TALLY_API void tally_service_set_witness_wait(struct tally_service *service, uint32_t wait_ms);

/* Completes a receipt with the cosignatures of outside witnesses, or moves it to a newer
 * checkpoint. The result satisfies the whole trust file. It is a copy of `receipt` if that is
 * valid and the log has nothing better.
 *
 * Parameters:
 *   log_url      The URL of any copy of the log, or NULL for the one in the trust file.
 *   wait_ms      How long to wait for a witnessed checkpoint. With 0, the function tries once.
 *   ret_receipt  Receives the receipt as a string; free it with tally_receipt_refresh_free().
 *
 * The function returns the errors of tally_receipt_verify(), those of the network, and these:
 *   TALLY_E_TIMEOUT     The server is unreachable, or did not answer in time.
 *   TALLY_E_QUORUM      No witnessed checkpoint covers the record yet.
 *   TALLY_E_SPLIT_VIEW  The log contradicts the receipt; keep the receipt as evidence.
 *   TALLY_E_INVALID     There is no valid URL, or the file is a status proof. */
TALLY_API TALLY_NODISCARD enum tally_err tally_receipt_refresh(
    const void *trust, size_t trust_size, const void *receipt, size_t receipt_size,
    const char *log_url, uint32_t wait_ms, char **ret_receipt, struct tally_diag *diag);

/* Works like tally_receipt_refresh(), with a reader certificate for the log. If it is NULL,
 * TALLY_CERT applies. */
TALLY_API TALLY_NODISCARD enum tally_err tally_receipt_refresh_as(
    const void *trust, size_t trust_size, const void *receipt, size_t receipt_size,
    const char *log_url, const struct tally_certificate *certificate, uint32_t wait_ms,
    char **ret_receipt, struct tally_diag *diag);

/* Frees a result of tally_receipt_refresh(). NULL is accepted. */
TALLY_API void tally_receipt_refresh_free(char *receipt);

/* Reports the state of the service's queue. */
TALLY_API void tally_service_status(struct tally_service *service,
                                    struct tally_service_status *ret_status);

#ifdef __cplusplus
}
#endif
#endif
