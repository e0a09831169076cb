/* recorder_internal - The data structures and threads behind tally/service.h.
 *
 * Each queued event belongs to a batch of events that are sent together. A batch passes through
 * these threads:
 *   pack   Signs the newly posted events and writes them to the outbox. This thread runs only
 *          if there is an outbox. It passes a stop on even if the outbox does not take it.
 *   send   Merges the batch with those queued behind it, and appends it to the ledger.
 *   prove  Fetches and verifies the receipts, and reports the outcome of each event.
 *   witness  Waits until outside witnesses have cosigned, and reports the outcome instead. This
 *          thread runs only if the trust file has such witnesses.
 *
 * With an outbox, the thread `upload` moves the documents of offline drafts to their store.
 *
 * The service's `lock` protects all lists. */
#ifndef RECORDER_RECORDER_INTERNAL_H
#define RECORDER_RECORDER_INTERNAL_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>
#include <sys/types.h>
#include <tally/service.h>

#include "base/buffer.h"
#include "base/limits.h"
#include "client/receipt_renew.h"
#include "client/recorder/outbox.h"
#include "client/workflow/offline/facts.h"
#include "formats/event/event.h"
#include "formats/receipt/receipt.h"

enum {
    OUTGOING_EVENTS_MAX = 64,       /* a node's work for one receipt grows with the batch */
    OUTGOING_SIZE_MAX = 512 * 1024, /* the total size of a batch's events, in bytes */
    CALL_MS = 2000,                 /* the timeout of one call, which is then retried */
    TROUBLE_SIZE = sizeof((struct tally_service_status *)0)->trouble,
};

#define RECORDER_UNWITNESSED "recorded, not yet witnessed; refresh the receipt later"
#define RECORDER_ONLY_STOPS  "only stops are accepted until the outbox can be opened: "
#define RECORDER_UNKEPT                                                                        \
    "the stop is not in the outbox, so repeat it if this process ends without its receipt"

/* A caller that is blocked until another thread completes its work. */
struct waiter {
    pthread_cond_t changed;
    bool over;
    enum tally_err err;
    struct tally_diag diag;
};

struct queued_event {
    struct queued_event *next;      /* in its batch */
    TAILQ_ENTRY(queued_event) link; /* in the list of all accepted events */
    uint64_t taken_ms;              /* monotonic */
    struct waiter *taking;          /* the caller that waits for the outbox, or NULL */
    tally_done *done;               /* or NULL */
    void *context;
    struct tally_hash hash;
    enum tally_err err; /* why it will not be recorded */
    char *why;          /* or NULL */
    char *denial;       /* owned; explains a denial as late, and is otherwise NULL */
    uint64_t index;     /* of its record, unless err */
    size_t event_size;  /* 0 unless the service has its signers */
    enum event_type type;
    const char *subject; /* in this allocation */
    bool is_taken;       /* a service with an outbox has accepted it */
    bool is_stop;
    bool is_stated_stop;                   /* see stop_is_stated() */
    bool unkept;                           /* it was accepted although the outbox failed */
    bool repeated;                         /* the ledger had already allowed it */
    uint8_t meanings[LIMIT_EVENT_SIGNERS]; /* the meanings of its signatures */
    uint8_t event[];
};

struct outgoing_batch {
    TAILQ_ENTRY(outgoing_batch) link; /* in a batch_queue */
    struct queued_event *first, *last;
    uint32_t count;
    size_t size;             /* bytes of its events */
    struct buffer *batch;    /* NULL: to be signed */
    struct buffer *note;     /* of its only event, if that was drafted offline; or NULL */
    uint32_t failures_count; /* consecutive, of recorder_check() while the ledger answers */
    bool loose;              /* the service may regroup its events and sign them again */
    uint32_t kept;           /* the number of outbox frames that it contains */
    uint64_t stored_ms;      /* when an earlier process put it into the outbox, since 1970 */
    bool awaited;            /* its caller is still blocked, so other batches may overtake it */
    /* The node that ordered it. A leader makes a checkpoint at once for a client that waits for
     * a receipt; a follower must wait for the next periodic one. */
    char leader_url[LIMIT_URL_SIZE + 1];
};

TAILQ_HEAD(batch_queue, outgoing_batch);
TAILQ_HEAD(accepted_events, queued_event);
STAILQ_HEAD(awaited_events, awaited);

struct tally_service {
    pid_t pid;
    struct tally_signer signers[LIMIT_EVENT_SIGNERS];
    uint32_t signers_count;
    struct tally_hash ledger_id;
    uint64_t recovered_ms; /* the time of the newest recovery in the trust file, or 0 */
    uint32_t timeout_ms, queued_events_max;

    pthread_mutex_t lock;
    pthread_cond_t changed; /* for the threads */
    pthread_cond_t stopped; /* for the upload thread */
    pthread_cond_t space;   /* wakes callers that wait for space or an empty queue */
    struct batch_queue posted, packed, sent; /* the input queue of each thread */
    bool closing, stop;
    bool held;                       /* see recorder_hold() */
    struct accepted_events accepted; /* oldest first */
    uint32_t queued_events_count;
    uint64_t recorded;
    uint64_t space_freed;   /* counts how often space was freed in the outbox or the queue */
    enum tally_err refused; /* why the ledger is not trusted, or TALLY_OK */
    char trouble[TROUBLE_SIZE];
    struct awaited_events awaited; /* the input queue of the witness thread */
    uint32_t awaited_count;        /* the events in it */
    uint32_t witness_wait_ms;

    pthread_mutex_t outbox_lock;
    char *outbox_path;       /* absolute; NULL: the service has no outbox */
    struct outbox *outbox;   /* NULL while the file cannot be opened; guarded by outbox_lock */
    struct outbox_home home; /* its path is in the allocation of `outbox_path` */
    uint64_t outbox_max;
    tally_done *left_over;
    void *left_over_context;
    /* `lock` guards these. */
    enum tally_err outbox_err; /* why the file is not open, or TALLY_OK */
    struct tally_diag outbox_why;
    struct tally_diag upload_why;   /* why documents still wait, or "" */
    struct outbox_seen outbox_seen; /* the file's checkpoint when it was opened */
    uint32_t unkept_count;          /* the accepted events that are `unkept` */
    bool pinned; /* no frame may leave the outbox, because a refusal could not be saved */

    pthread_mutex_t reader_lock; /* its holder may take the other locks */
    struct tally_client *reader; /* with which callers find the companions of a stop */

    /* Each of these fields is used by only one thread. */
    struct tally_client *sender, *prover;
    struct receipt_judge *judge;
    struct receipt_renewer *renewer; /* NULL if there is no witness thread */
    struct outbox_seen seen; /* the newest verified checkpoint; written under the lock */
    uint32_t together;       /* how many receipts one request asks for */
    uint32_t cosigners;      /* how many cosignatures a checkpoint is known to need */
    uint32_t missing;        /* consecutive responses that lacked an acknowledged record */
    bool stalled;            /* the sender gave up on its previous batch */

    uint32_t threads_count;
    pthread_t threads[5];
};

/* The threads; `context` is the service. */
void *recorder_pack(void *context);
void *recorder_send(void *context);
void *recorder_prove(void *context);
void *recorder_witness(void *context);
void *recorder_upload(void *context);

/* The caller of these four functions holds no lock. */

/* Remembers a registration that is about to be queued, so that drafts can name its subject. */
void recorder_remember_queued(const struct tally_service *service, const struct event *event);
/* Makes one attempt to decide whether a batch with a note may be sent. Errors: TALLY_E_INVALID
 * (it must be held back), TALLY_E_TIMEOUT (try again). Only the send thread may call it. */
enum tally_err recorder_check(struct tally_service *service, struct outgoing_batch *outgoing,
                              struct tally_diag *diag);
/* Updates the facts and the denials beside the outbox, before an outcome is reported. */
void recorder_keep_outcome(struct tally_service *service, const struct queued_event *queued,
                           const struct tally_recorded *recorded);
/* Puts a warning into `diag` if the outbox has denials that nobody has acknowledged. */
void recorder_warn_of_denials(const struct tally_service *service, struct tally_diag *diag);

/* Opens the outbox unless it is open, and queues the batches in it. Only the pack thread may
 * call it once the threads run. The caller holds no lock. Errors: those of outbox_open(). */
enum tally_err recorder_open_outbox(struct tally_service *service, struct tally_diag *diag);

/* Ends the events that wait for witnesses, after the threads have stopped. */
void recorder_end_awaited(struct tally_service *service);

/* The caller of these functions holds the lock. */
struct outgoing_batch *batch_queue_pop(struct batch_queue *batches); /* NULL: there is none */
/* Removes the oldest batch and merges compatible later batches into it. They may overtake
 * batches whose callers are still blocked. */
struct outgoing_batch *batch_queue_pop_many(struct batch_queue *batches);
void recorder_space_freed(struct tally_service *service);
/* Wakes a blocked caller, whose call then returns `err`. */
void waiter_end(struct waiter *waiter, enum tally_err err, const struct tally_diag *diag);

/* The batch takes ownership of the event. */
void outgoing_add(struct outgoing_batch *outgoing, struct queued_event *queued);
/* Returns whether this event or a later one of its batch is a stop. NULL is accepted. */
bool queued_events_have_stop(const struct queued_event *queued);
/* Frees the batch's events too, without calling their callbacks. */
void outgoing_free(struct outgoing_batch *outgoing);

/* Marks an event as one that will not be recorded. */
void queued_event_fail(struct queued_event *queued, enum tally_err err,
                       const struct tally_diag *diag);
/* Reports the outcome of an event to its callback, and frees the event. The caller must not
 * hold the lock. `receipt` is NULL and `proof` is empty unless the event was recorded. */
void queued_event_end(struct tally_service *service, struct queued_event *queued,
                      const struct tally_receipt *receipt, struct bytes proof);
/* Reports `err` for each remaining event of a batch, and frees the batch. */
void outgoing_end(struct tally_service *service, struct outgoing_batch *outgoing,
                  enum tally_err err, const struct tally_diag *diag);

#endif
