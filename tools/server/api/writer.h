/* writer - Sends the events of calls to the ledger, and answers each call with verified
 * receipts.
 *
 * A call holds no worker and no connection to a node while it waits. The sidecar's events pass
 * through its state (sidecar_state.h), and then share batches and signatures in a service
 * (tally/service.h). When the trust file or a certificate changes, a new service takes the new
 * events, and the previous one finishes those that it has. Thread-safe. */
#ifndef API_WRITER_H
#define API_WRITER_H

#include <tally/service.h>

#include "formats/record/batch.h"
#include "server/api/call.h"
#include "server/api/sidecar_state.h"

struct writer {
    const struct tally_signer *signer; /* NULL: the gateway is not a sidecar */
    struct sidecar_state *state;       /* set if `signer` is */

    /* Private. */
    pthread_rwlock_t service_lock; /* guards the next three members */
    struct tally_service *service;
    uint64_t generation;            /* of the files that the service uses (api_generation()) */
    struct tally_hash trust_digest; /* of its trust file */
};

/* Sets api->writer. `signer` and `folder` are both NULL, or else select sidecar mode; the
 * signer must outlive the writer. Errors: those of api_trust(), tally_service_open() and
 * sidecar_state_open(). */
TALLY_NODISCARD enum tally_err writer_open(struct api *api, const struct tally_signer *signer,
                                           const char *folder, struct tally_diag *diag);
/* Closes a writer that has had no call; any other lasts as long as the process.
 * NULL is accepted. */
void writer_close(struct writer *writer);

/* Applies changed files, and sets call->ledger_id. A call must begin with this function.
 * Errors: TALLY_E_NOT_FOUND (the server has no writer). */
TALLY_NODISCARD enum tally_err writer_require(struct call *call);
/* Returns TALLY_E_IO while the trust file is unusable, unless the event is a stop. The receipt
 * of a stop is then verified against the last usable trust file. */
TALLY_NODISCARD enum tally_err writer_admit(struct call *call, const struct event *event);

/* Does the event name the document, by a commitment or, without a salt, by its SHA-256? */
bool writer_commits_to(const struct event *event, const struct document *document);
/* Refuses a document with a credential (TALLY_E_INVALID), unless the request sets this flag. */
#define WRITER_STORE_CREDENTIALS                                                               \
    FLAG("store_credentials", "Store a document even if it appears to contain a credential.",  \
         MAYBE)
TALLY_NODISCARD enum tally_err writer_screen_document(struct call *call,
                                                      const struct document *document);

/* What a response says if a stop goes on without its documents. */
#define WRITER_UNSTORED                                                                        \
    "the event's documents are not stored; keep each text with its salt, and upload it later " \
    "with PUT /v1/documents/{hash}"
/* Lets a stop go on after the failure in call->diag, which goes to the server's log. `note`
 * says what is missing, and is added to the array `notes`. */
void writer_excuse(struct call *call, struct json_t *notes, const char *note);

/* These functions return TALLY_OK once they have taken over the call, or else an error.
 *
 * writer_send_event() signs and sends an event that is in the state and in the call's arena.
 * `effects` are those of its dry run, or NULL if none was tried. `members` is an object with
 * further members of the response. The call must keep both (call_keep()). */
TALLY_NODISCARD enum tally_err writer_send_event(struct call *call, struct bytes event,
                                                 struct json_t *effects,
                                                 struct json_t *members);
/* Verifies and sends an encoded Batch that is in the call's arena. Each of the `documents` in
 * the call's body is stored once an event that commits to it is allowed, unless it was
 * erased. */
TALLY_NODISCARD enum tally_err writer_send_batch(struct call *call, struct bytes batch);

/* One attempt at a command with the option "once". The call keeps all of its members. */
struct writer_attempt {
    struct event event;
    uint64_t found;         /* the index of the event if it is recorded already, or 0 */
    struct json_t *effects; /* as for writer_send_event(), but not NULL */
    struct json_t *members; /* likewise; NULL if the call has a problem instead */
};
typedef enum tally_err writer_build(struct call *call, struct writer_attempt *ret_attempt);
/* Sends the event that `build` makes, or fetches its receipt, without the sidecar's state. If
 * another attempt takes the event's id, it calls `build` again in another thread. */
TALLY_NODISCARD enum tally_err writer_send_once(struct call *call, writer_build *build);

/* Checks a batch and its documents as writer_send_batch() does, but sends nothing, and leaves
 * the call to the caller. */
TALLY_NODISCARD enum tally_err writer_check_batch(struct call *call, struct bytes batch,
                                                  struct batch *ret_batch);

/* Decodes a batch that the caller sends to the nodes itself, and applies the guards of
 * writer_send_batch(). The nodes verify its signatures. Errors: TALLY_E_ACCESS (the caller may
 * only stop), TALLY_E_INVALID (a credential), and those of batch_decode() and
 * writer_admit(). */
TALLY_NODISCARD enum tally_err writer_admit_batch(struct call *call, struct bytes batch,
                                                  struct batch *ret_batch);

/* Sets a problem with status 422 and the members of the object `members`, which is borrowed.
 * Its detail names the first of the object's failed_rules. Returns TALLY_OK. */
enum tally_err writer_deny(struct call *call, bool recorded, struct json_t *members);

#endif
