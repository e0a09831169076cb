/* run_internal - the threads of a node and what they hand each other.
 *
 *   run.c      how a node starts; queues, and rest
 *   run_stop.c     how it ends
 *   run_loop.c     the loop, which decides
 *   run_threads.c  what the other threads do
 *   perform.c  what the loop does with actions: jobs onto queues, messages onto the network
 *   run_init.c making a data directory
 *   run_members.c  members that come and go
 *   run_introduce.c  members that our log does not name yet
 *   run_follow.c   who the members are by now, for one that was away
 *   run_log_key.c  the ledger's log key, from member to member
 *   run_scrub.c    everything stored is read again and again
 *   run_mend.c     blocks that are damaged here come from the other members
 *   run_space.c    space on the disk, and the ballast
 *   run_files.c    opening a data directory
 *   run_recover.c  a new witness file
 *   run_rebuild.c  a damaged database is set aside and built anew
 *   run_watch.c    pages for monitoring; watch.h has their texts
 *   serve.c    requests of clients, on the workers
 *   serve_ask.c     what would become of an event
 *   serve_present.c what may run, what is serving, and what waits for approval
 *   serve_status.c  those about the node itself
 *
 * Ownership: an item on a queue belongs to the queue, then to who popped it. */
#ifndef RUN_RUN_INTERNAL_H
#define RUN_RUN_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/queue.h"
#include "client/rpc.h"
#include "core/node.h"
#include "core/space.h"
#include "crypto/certificate.h"
#include "crypto/seal.h"
#include "ledger/ledger.h"
#include "net/client_net.h"
#include "net/peer_net.h"
#include "run/jobs.h"
#include "run/log_limit.h"
#include "run/run.h"
#include "run/watch.h"
#include "store/witness.h"

enum {
    RUN_WORKERS_MAX = 16,
    RUN_QUEUE_ITEMS = 64 * 1024,
    RUN_REQUEST_WAIT_MS = 1000, /* a request that nobody began to serve by then gets E_BUSY */
    RUN_REQUESTS_SIZE_MAX = 128 * 1024 * 1024, /* bytes in work; what is more gets E_BUSY */
};

/* A request from its arrival to its answer; its address is the node's handle. */
struct served_request {
    struct client_request *client;
    struct arena *arena;
    struct rpc_request rpc; /* decoded; borrows from the client's bytes and the arena */
    uint64_t arrived_ms;
    bool reading;                    /* it waits until everything acknowledged is applied */
    uint32_t events_count;           /* append */
    struct tally_diag refused;       /* append: why ingress would refuse it */
    struct node_answer_event *known; /* append that was recorded before; in the arena */
    struct node_status status;       /* status */
};

enum work_kind { WORK_REQUEST, WORK_STATUS, WORK_ACTION, WORK_BLOCK };

/* For the workers. */
struct work {
    enum work_kind kind;
    struct client_request *client;  /* REQUEST, just arrived ... */
    uint64_t arrived_ms;            /* ... then */
    struct served_request *request; /* STATUS */
    struct node_action action;      /* VERIFY, READ, ANSWER_* */
    uint32_t member;                /* BLOCK: who asks ... */
    uint64_t block;                 /* ... and for which */
};

/* For the loop: an event and what it borrows. */
struct inbox {
    struct node_event event;
    bool status;                    /* no event: fill in the request's status */
    struct served_request *request; /* status, append, wait */
    struct buffer *batch;           /* append */
    struct job_applied applied;     /* applied */
};

/* Where clients find a member, and what others need to speak with it. */
struct run_place {
    uint32_t id;
    char client_url[LIMIT_URL_SIZE + 1];
    struct peer_introduction introduction; /* the loop's */
};

enum { RUN_LOG_KEYS_MAX = 8 }; /* that leaders drew and none of which is named yet */

/* Somebody whom a member introduced: run_introduce.c. */
enum { RUN_GUESTS_MAX = 16 }; /* since the start: a liar cannot use up the places for members */
struct run_guest {
    struct peer_introduction who;
    uint64_t until_ms; /* 0: it is a member by our log now, or nobody speaks of it any more */
};

struct run {
    const struct run_config *config;
    struct publish_config publish; /* as of the start; the loop's node knows later members */
    struct {
        pthread_mutex_t lock;
        uint32_t count;
        struct run_place places[NODE_PEERS_MAX];
    } directory;
    struct {
        pthread_t thread;
        atomic_bool started; /* asked by the apply thread */
        uint64_t record;     /* of a Config that is not proven yet; 0: none. Apply thread */
        pthread_mutex_t lock;
        uint32_t met_count; /* members to speak with, that our log does not know; under it */
        struct publish_member met[LIMIT_MEMBERS];
    } follow; /* run_follow.c */
    struct {
        struct sign_key keys[RUN_LOG_KEYS_MAX]; /* that we hold, on disk, too */
        uint32_t count;
        struct seal_key fresh; /* while `asking` */
        bool asking;
        struct sign_key drawn; /* by us, ... */
        uint64_t drawn_at;     /* ... under the Config of this version; 0: none */
        uint32_t held_by;      /* by place in that Config */
        uint64_t told_at;      /* the node core has the key that this Config names */
        uint64_t missing_ms; /* since when nobody gave it, or it was last said; 0: it is here */
        uint64_t at_ms;
    } log_key;                               /* run_log_key.c; the loop's */
    struct run_guest guests[RUN_GUESTS_MAX]; /* the loop's */
    uint32_t guests_count;
    uint64_t introduce_at_ms;
    struct node_keys keys;
    struct certificate certificate; /* of keys.tls, when a port shows it */
    struct store *store;
    struct ledger *ledger;      /* apply thread */
    struct witness *witness;    /* writer thread */
    bool signed_before_checked; /* writer thread: see job_signed_before */
    struct peer_net *peers;
    struct client_net *clients;
    struct node *node;          /* the loop's */
    struct log_limit log_limit; /* of the node's own lines; the loop's */
    struct node_actions actions;
    uint64_t started_ms;
    char ledger_name[LIMIT_NAME_SIZE + 1];

    pthread_mutex_t turn;  /* who has it is the loop, and owns what is the loop's */
    atomic_bool resting;   /* the loop's thread waits for the bell: others may take the turn */
    struct queue *bell;    /* of one item */
    struct queue *inbox;   /* struct inbox, or &run->woken */
    struct queue *writes;  /* struct node_action: WRITE, SIGN */
    struct queue *applies; /* struct node_action: APPLY, PUBLISH */
    struct queue *works;   /* struct work: the node's own, checks of blocks above all */
    struct queue *asks;    /* struct work: what clients asked ... */
    struct queue *reads;   /* ... and what reads and sends much: `log` */
    char woken;            /* its address: the network has something */
    atomic_bool wake_pending, stopping;
    atomic_uint_least64_t time_ms; /* of the last record */
    atomic_uint_least64_t applied; /* blocks */
    /* What the background threads sleep on, so that a stop need not wait for them. */
    struct {
        pthread_mutex_t lock;
        pthread_cond_t wake;
        /* under the lock */
        bool stop, asked; /* asked: for a pass of the scrub, or it has what it waits for */
        uint64_t wanted;  /* a block that other members are asked for; 0: none */
        struct tally_hash hash; /* its hash */
        struct buffer *block;   /* it came */
    } rest;
    struct {
        atomic_uint_least64_t ended_ms, records; /* of the last whole pass; 0: none so far */
        atomic_bool hurry;  /* a read met damage: the next pass does not rest */
        uint64_t rested_us; /* the thread's own: until when */
    } scrubbed;
    struct {
        pthread_mutex_t lock;
        struct space now; /* under the lock */
        bool failed;      /* to make the ballast; said once. Space thread */
        uint64_t again_ms;
        atomic_uint_least64_t plenty_until_ms; /* no need to look until then */
    } space;
    struct {
        atomic_uint_least64_t syncs[WATCH_SYNC_BOUNDS + 1], syncs_us; /* of the log */
        atomic_uint_least64_t verdicts[WATCH_VERDICTS];
    } counted;               /* since the start */
    struct run_watch *watch; /* of the loop, which opens and closes it; NULL: nobody listens */
    bool read_only;          /* too little space to open the database for writing */
    uint64_t random;         /* never 0 */
    uint64_t next_poll_ms;

    pthread_t loop, writer, applier, scrub, spacer, reader;
    pthread_t workers[RUN_WORKERS_MAX], askers[RUN_WORKERS_MAX];
    size_t workers_count, askers_count;
    int stopped_by;            /* the signal; 0: none */
    uint64_t tls_told_ms;      /* when run_on_tls_reason() last said something; its own */
    uint64_t certificates_day; /* since 1970, when they were last looked at; of the scrub */
    bool loop_started, writer_started, applier_started, reader_started, scrub_started,
        spacer_started;
};

/* One line: time level node event key=value... */
void run_log(const struct run *run, enum run_log_level level, const char *event,
             const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Nothing is known after this: say why, and end the process at once. */
_Noreturn void run_fatal(const struct run *run, const char *event, enum tally_err err,
                         const struct tally_diag *diag);
/* Become this program anew, with the same process id; returns when that cannot be. */
void run_again(const struct run *run);
/* A background thread rests; any thread. False: the node stops. */
bool run_rest(struct run *run, uint64_t ms);
void run_rest_end(struct run *run); /* for all, for good */
/* Does the ledger name our key for TLS? To a node that it does not know yet: does it any? Those
 * of feature level 3 do. */
bool run_names_keys(const struct run *run);
/* For a port with TLS and without files: a certificate that is made of our key. `section`: of
 * the configuration, for files. Errors: TALLY_E_MALFORMED (the ledger does not name the key),
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err run_certificate(struct run *run, const char *url,
                                               const char *section, struct wire_tls *tls,
                                               struct tally_diag *diag);
/* Once a day, say which certificates have expired or will soon. Of the scrub's thread. */
void run_certificates(struct run *run);
/* When the first of the files ends, in seconds since 1970; 0: there are none. Any thread. */
uint64_t run_certificates_end(const struct run *run);
/* Read everything stored now, not only when the next pass is due. Thread-safe. */
void run_scrub_now(struct run *run);
bool run_rest_or_asked(struct run *run, uint64_t ms); /* run_scrub_now ends the rest, too */
/* Hand an event to the loop; the inbox is the loop's then. */
void run_post(struct run *run, struct inbox *inbox);
/* The same, but where the loop rests the caller handles the event itself. It holds no lock, and
 * has not stepped back. */
void run_bring(struct run *run, struct inbox *inbox);
struct inbox *run_inbox_new(enum node_event_type type);
void run_inbox_free(struct inbox *inbox);
/* Its client hears nothing, and asks another node. NULL is accepted. */
void run_request_drop(struct served_request *request);
void run_work(struct run *run, struct work *work);
struct work *run_work_new(enum work_kind kind);

/* One event into the node, its actions begun. The loop; fills in times and randomness. */
void run_step(struct run *run, struct node_event *event);

/* Send a message to a member; any thread. It may be lost: whoever needs it asks again. */
void run_send(struct run *run, uint32_t to, const struct node_message *from);
/* `data`/`name`, NUL-terminated. Errors: TALLY_E_INVALID (too long). */
TALLY_NODISCARD enum tally_err run_path(const char *data, const char *name, char ret_path[4096],
                                        struct tally_diag *diag);
/* Does no process work in this data directory? Errors: TALLY_E_BUSY, TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err run_stopped(const char *data, struct tally_diag *diag);
/* run_rebuild.c: before anything is open. Set the database aside, make a new one from genesis
 * and what can still be read. Errors: TALLY_E_CORRUPT (too many were set aside),
 * TALLY_E_NOT_FOUND (the genesis file), TALLY_E_IO. */
TALLY_NODISCARD enum tally_err run_rebuild(struct run *run, const char *why,
                                           struct tally_diag *diag);
/* Keep block 1 beside the database, or put it right: a database that is rebuilt begins with it.
 * Errors: as store_read and file_write. */
TALLY_NODISCARD enum tally_err run_genesis_keep(const char *data, struct store *store,
                                                struct tally_diag *diag);
/* Leave a mark that the next start rebuilds the database, and look for one. */
void run_rebuild_want(const char *data, const char *why);
bool run_rebuild_wanted(const char *data);

/* run_halt.c: a node that halted stays so until a person has looked. Keep why (errors: as
 * file_write); and is that there? TALLY_E_SPLIT_VIEW: it is, and the diag names file and
 * remedy; TALLY_E_INVALID (path too long), TALLY_E_IO (nobody can tell). */
TALLY_NODISCARD enum tally_err run_halt_keep(const char *data, const char *why,
                                             const char *evidence, struct tally_diag *diag);
TALLY_NODISCARD enum tally_err run_halt_check(const char *data, struct tally_diag *diag);

/* run_files.c: key, witness, database and identity into the run; `arena` may hold them until
 * the node is open. Errors: as run_open. */
TALLY_NODISCARD enum tally_err run_files_open(struct run *run, struct arena *arena,
                                              struct tally_diag *diag);

/* run_threads.c: heartbeats and blocks come before what the calling thread does. */
void run_step_back(void);

/* run_scrub.c, run_space.c: pthread functions; the context is the run. */
void *run_scrub_main(void *context);
void *run_space_main(void *context);
/* run_space.c. Before the database is opened: is there space for that? Sets run->read_only and
 * run->space. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err run_space_begin(struct run *run, struct tally_diag *diag);
/* Once it is open: tell it whether space is short. */
void run_space_spare(struct run *run);
/* Before a write, on the thread that writes: if the space for it is gone, give the ballast
 * back. One system call. */
void run_space_before_write(struct run *run);
/* A write failed: is there so little space that a node which started now would, in the end,
 * only read? Any thread. */
bool run_space_gone(const struct run *run);
/* Make the ballast of a new data directory, and see that there is space to run in it. Errors:
 * TALLY_E_IO (too little; the diag says how much is missing). */
TALLY_NODISCARD enum tally_err run_ballast_init(const char *data, struct tally_diag *diag);
/* Is it there, whole, with its space really taken? */
bool run_ballast_whole(const char *data);
/* To build a database anew, its whole log is copied: is there space? Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err run_space_for_copy(const char *data, const char *folder,
                                                  struct tally_diag *diag);

/* run_scrub.c. A read found something damaged: have everything read now. Any thread. */
void run_met_damage(struct run *run, const struct tally_diag *diag);

/* run_mend.c. Scrub thread, a job_ask; takes some seconds. */
struct buffer *run_ask_block(void *context, uint64_t index, const struct tally_hash *hash);
/* The loop: such a question of member `from`, or an answer. */
void run_on_block(struct run *run, uint32_t from, const struct peer_block *message);
/* On the workers: answer it. */
void run_give_block(struct run *run, uint32_t to, uint64_t index);

/* run_members.c. The loop: talk to these members, and to no others. */
void run_members(struct run *run, const struct node_action *action);
/* run_introduce.c. Before the loop: add those whom the configuration introduces, at most
 * LIMIT_MEMBERS in all. Errors: as keyfile_node_public_load. */
TALLY_NODISCARD enum tally_err run_guests_configured(struct run *run,
                                                     struct peer_net_peer *peers, size_t *count,
                                                     struct tally_diag *diag);
/* The loop: tell every member of the others, each two seconds ... */
void run_introduce(struct run *run, uint64_t now_ms);
/* ... and take such word from member `from`. */
void run_introduced(struct run *run, uint32_t from, const struct peer_introduction *who);
/* False: nobody says where it listens. The URL is borrowed from run or member. */
bool run_member_address(const struct run *run, const struct publish_member *member,
                        struct peer_net_peer *ret_peer);
/* Where clients find a member; any thread. False: nobody knows. */
bool run_client_url(struct run *run, uint32_t member, char ret_url[LIMIT_URL_SIZE + 1]);
/* What the configuration says of a member, or NULL. */
const struct run_peer *run_peer_named(const struct run *run, const char *name);

/* run_follow.c: find the members of now when all of then are gone. Start and stop beside the
 * other threads. */
void run_follow_start(struct run *run);
void run_follow_stop(struct run *run);
/* Apply thread: keep a proof of each Config, from the first checkpoint that covers it. */
void run_follow_applied(struct run *run, const struct ledger_block_result *result);
void run_follow_published(struct run *run, uint64_t size, struct bytes checkpoint);

/* run_log_key.c: the ledger's log key. Before the loop; then on its thread, now and then, and
 * for messages of members. */
void run_log_key_load(struct run *run);
void run_log_key(struct run *run, uint64_t now_ms);
void run_on_log_key(struct run *run, uint32_t from, const struct peer_log_key *message);
void run_keys_wipe(struct run *run); /* all that the run has in memory */

/* run_watch.c. The loop: listen where the configuration says so, and leave a copy of what is
 * so now, ten times a second. That nobody can listen there is said, and keeps no node from its
 * work. */
void run_watch_open(struct run *run);
void run_watch_look(struct run *run, uint64_t now_ms);
void run_watch_close(struct run *run);
/* Any thread: a write of the log took so long; these events were applied. */
void run_count_sync(struct run *run, uint64_t us);
void run_count_events(struct run *run, const struct ledger_block_result *result);

/* run_threads.c: pthread functions; the context is the run. */
void *run_loop_main(void *context);
void *run_writer_main(void *context);
void *run_apply_main(void *context);
void *run_worker_main(void *context);
void *run_asker_main(void *context);
void *run_reader_main(void *context);
/* run_threads.c: called by node/net. */
void run_on_peer_message(void *context, uint32_t from, enum peer_channel channel,
                         struct bytes message);
void run_on_peer_session(void *context, uint32_t peer);
void run_on_peer_silent(void *context, uint32_t peer);
void run_on_tls_reason(void *context, const char *reason);
void run_on_wake(void *context);

/* perform.c: begin what node_step asked for; empties run->actions. */
void run_perform(struct run *run);
/* Do what is a worker's, and release the action. Any thread. */
void run_action(struct run *run, struct node_action *action);
/* perform.c: a message of a member, as it came from the network. The loop. */
void run_peer_message(struct run *run, uint32_t from, struct bytes bytes);

/* serve.c, on the workers. */
void serve_request(struct run *run, struct client_request *client);
void serve_status(struct run *run, struct served_request *request);
/* run_follow.c */
void serve_configs(struct run *run, struct served_request *request);
/* serve_ask.c */
void serve_ask(struct run *run, struct served_request *request);
/* serve_present.c */
void serve_present(struct run *run, struct served_request *request);
/* serve_status.c */
void serve_transfer(struct run *run, struct served_request *request);
/* For people, or "". Any thread. */
const char *serve_trouble(enum tally_trouble trouble);
/* Is this member heard, or ourselves? Any thread. */
bool serve_reachable(const struct run *run, uint32_t member);
/* Answer and let go of the request. */
void serve_answer(struct served_request *request, const struct rpc_response *response);
void serve_error(struct run *run, struct served_request *request, enum tally_err err,
                 const struct tally_diag *diag);
struct tally_bytes serve_lend(struct bytes bytes);
/* Have the node wait for something on the request's behalf. */
void serve_wait(struct run *run, struct served_request *request, enum node_wait_kind kind,
                uint64_t index, uint32_t cosignatures_min, uint32_t wait_ms);
/* The same; on a leader the checkpoint's newest record is not from before `since_ms`. */
void serve_wait_young(struct run *run, struct served_request *request, enum node_wait_kind kind,
                      uint64_t index, uint32_t cosignatures_min, uint64_t since_ms,
                      uint32_t wait_ms);
/* Requests for receipts and for answers with a proof, before and after the wait for a
 * checkpoint. */
void serve_prove(struct run *run, struct served_request *request);
void serve_prove_answer(struct run *run, struct served_request *request,
                        struct bytes checkpoint);
/* What is known of the request's subject now. */
TALLY_NODISCARD enum tally_err serve_find_subject(struct run *run,
                                                  struct served_request *request,
                                                  struct rpc_response *response,
                                                  struct tally_diag *diag);
void serve_prove_present(struct run *run, struct served_request *request);
void serve_prove_present_answer(struct run *run, struct served_request *request,
                                struct bytes checkpoint);
void serve_append_answer(struct run *run, const struct node_action *action);
void serve_wait_answer(struct run *run, const struct node_action *action);
/* Answer E_BUSY without looking into the request. */
void serve_busy(struct client_request *client);

#endif
