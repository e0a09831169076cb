/* run_internal - The state of a running node, and the work items that its threads exchange.
 *   run.c                 the threads and their queues, startup and shutdown
 *   run_loop.c            the event loop, and the dispatch of its actions
 *   stuck.c               a block that the program cannot apply
 *   data/init.c           creating a data directory
 *   data/files.c          opening a data directory, unless the node has halted
 *   data/scrub.c          the periodic check and repair of stored data
 *   data/space.c          free and reserved disk space
 *   data/rebuild.c        rebuilding a damaged database or safety file
 *   monitor/endpoint.c    the monitoring endpoint; monitor.h formats its pages
 *   monitor/log.c         writing log lines
 *   peers/members.c       connecting to members as they join and leave
 *   peers/follow.c        catching up with missed membership changes
 *   peers/log_key.c       distributing the ledger's log key
 *   peers/certificates.c  generating certificates and warning of their expiry
 *   serve/                client requests, on the workers
 *
 * A queue owns its items; the thread that pops one takes ownership. */
#ifndef RUN_RUN_INTERNAL_H
#define RUN_RUN_INTERNAL_H

#include <limits.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/queue.h"
#include "client/rpc/rpc.h"
#include "core/node.h"
#include "core/space.h"
#include "crypto/keys/log_key_file.h"
#include "crypto/seal.h"
#include "crypto/x509/certificate.h"
#include "formats/note/trust.h"
#include "ledger/ledger.h"
#include "net/client_net.h"
#include "net/peer_net.h"
#include "net/readers.h"
#include "program/region.h"
#include "run/fair_queue.h"
#include "run/jobs/jobs.h"
#include "run/monitor/log.h"
#include "run/monitor/monitor.h"
#include "run/peers/config_proofs.h"
#include "run/peers/link_reports.h"
#include "run/run.h"
#include "run/schedule.h"
#include "run/serve/holder.h"
#include "run/serve/serve.h"
#include "run/stuck.h"
#include "store/safety_file.h"

enum {
    RUN_WORKERS_MAX = 16,
    RUN_QUEUE_ITEMS = 64 * 1024,
    RUN_REQUEST_WAIT_MS = 1000, /* a request queued for longer gets E_BUSY */
};

/* A request from its arrival to its answer; its address is the node's handle. */
struct served_request {
    struct run *run;
    struct client_request *client;
    struct region *region;
    struct rpc_request rpc; /* decoded; borrows from the client's bytes and the region */
    uint64_t arrived_ms;
    bool reading;                    /* waiting until all acknowledged writes are applied */
    uint32_t events_count;           /* append */
    struct tally_diag refused;       /* append: why ingress would refuse it */
    struct job_fault fault;          /* append that failed its trial */
    struct node_answer_event *known; /* append that was recorded before; in the arena */
    uint32_t leader;                 /* append: the member that it was forwarded to; 0: none */
    struct node_status status;       /* status */
    struct buffer *question;         /* check to hold: the request without its wait */
    struct held_yes yes;             /* check to hold */
};

enum work_kind { WORK_REQUEST, WORK_STATUS, WORK_ACTION, WORK_BLOCK };

/* For the writer, the apply thread and the workers. */
struct work {
    struct fair_item item;
    struct run *run; /* run_work() sets it */
    enum work_kind kind;
    struct client_request *client;  /* REQUEST: a request that has just arrived */
    uint64_t arrived_ms;            /* its arrival time */
    struct served_request *request; /* STATUS */
    struct node_action action;      /* ACTION */
    uint32_t member;                /* BLOCK: the requesting member */
    uint64_t block;                 /* BLOCK: the requested index */
};

/* An event for the loop, with the data that it borrows. */
struct inbox {
    struct node_event event;
    bool status;                    /* no event: fill in the request's status */
    struct served_request *request; /* status, append, wait */
    struct buffer *batch;           /* append; transfer: the request; relay: the response */
    struct job_applied applied;     /* applied */
};

/* A member's client URL, and the details that peers need to connect to it. */
struct run_peer_slot {
    uint32_t id;
    char client_url[LIMIT_URL_SIZE + 1];
    /* The rest is the loop's; see peers/members.c. */
    struct peer_introduction
        introduction;                  /* its URL is the last one that worked, or peer_url */
    char peer_url[LIMIT_URL_SIZE + 1]; /* from the configuration file or the Config */
    bool configured;                   /* by the configuration file */
    const char *hint;                  /* another URL to try, in run->hints; or NULL */
    const char *tried;                 /* the hint that was dialled last, or NULL */
    bool on_hint;                      /* `tried` is being dialled instead of peer_url */
    uint64_t hint_until_ms;
    uint64_t switch_at_ms; /* when to try the other URL, unless the member is heard */
};

/* A URL that another member uses for a member that this node cannot reach. */
enum { RUN_HINTS_MAX = 16 }; /* since startup; each can use a peer slot */
struct run_hint {
    uint32_t member;
    char url[LIMIT_URL_SIZE + 1];
};

/* A node that a member introduced; see peers/members.c. */
/* Since startup; bounds the peer slots that a faulty member can use. */
enum { RUN_GUESTS_MAX = 16 };
struct run_guest {
    struct peer_introduction who;
    uint64_t until_ms; /* 0 if it is in our log or the introduction expired */
};

struct run {
    const struct node_config *config;
    char **restart; /* the arguments for run_again() */
    uint32_t election_ms;
    struct rate_limits rate_limits;
    struct rate_override overrides[NODE_CONFIG_RATES_MAX];
    struct publish_config publish; /* as of the start; the loop's node knows later members */
    struct {
        pthread_mutex_t lock;
        uint32_t count;
        struct run_peer_slot slots[NODE_PEERS_MAX];
    } directory;
    struct {
        pthread_t thread;
        atomic_bool started; /* read by the apply thread */
        /* The newest recovery's Config version, time and size, or 0; set before any thread. */
        uint64_t recovered_version, recovered_ms, recovered_size;
        uint64_t record;     /* of a Config whose proof is incomplete; 0: none. Apply thread */
        uint32_t rank;       /* of its stored proof; 0: none. Apply thread */
        struct trust former; /* the publication policy before it, if rank > 0. Apply thread */
        pthread_mutex_t lock;
        uint32_t met_count; /* members to connect to that our log lacks; under the lock */
        struct ledger_member met[LIMIT_MEMBERS];
        /* The thread has tried to obtain the proofs of all Configs up to this version. */
        _Atomic uint64_t searched;
    } follow; /* peers/follow.c */
    struct stuck stuck;
    struct run_chain chain;
    struct trials *trials;
    struct {
        pthread_mutex_t lock;
        struct log_limit log_limit;                   /* under the lock */
        atomic_uint_least64_t counts[MONITOR_FAULTS]; /* since the start */
    } faults;                                         /* of the rules, in requests */
    struct search_cache *searches;
    struct proof_cache *proofs;
    struct proof_cache *large_proofs; /* kept apart, so that they evict no others */
    struct {
        struct sign_key keys[LOG_KEY_FILE_KEYS_MAX]; /* the keys that we hold, also on disk */
        uint32_t count;
        struct seal_key fresh; /* while `asking` */
        bool asking;
        struct sign_key drawn; /* the key that this node generated */
        uint64_t drawn_at;     /* the Config version at that time; 0: none */
        uint32_t held_by;      /* bitmap of holders, in that Config's order */
        uint64_t told_at;      /* the node core has the key that this Config names */
        uint64_t missing_ms;   /* start of the wait, or the last warning; 0: we have the key */
        uint64_t at_ms;
    } log_key;                               /* peers/log_key.c; the loop's */
    struct run_guest guests[RUN_GUESTS_MAX]; /* the loop's */
    uint32_t guests_count;
    struct run_hint hints[RUN_HINTS_MAX]; /* the loop's */
    uint32_t hints_count;
    uint64_t introduce_at_ms;
    struct link_reports links;
    struct node_keys keys;
    struct certificate certificate; /* made from keys.tls, if a port uses it */
    struct store *store;
    struct ledger *ledger;           /* apply thread */
    struct safety_file *safety_file; /* writer thread */
    bool signed_before_checked;      /* writer thread: see job_signed_before */
    struct peer_net *peers;
    struct access *access; /* NULL: anyone may read */
    struct client_net *clients;
    struct holder *holder;
    /* The monotonic time at which the node last led or followed a leader. Once that is old, the
     * holder sends its clients to other nodes. */
    atomic_uint_least64_t contact_ms;
    struct node *node;          /* the loop's */
    struct log_limit log_limit; /* of the node's own lines; the loop's */
    struct node_actions actions;
    uint64_t started_ms;
    char ledger_name[LIMIT_NAME_SIZE + 1];

    pthread_mutex_t turn;  /* its holder acts as the event loop and owns the loop's state */
    atomic_bool resting;   /* the loop thread is idle, so others may take `turn` */
    struct queue *bell;    /* wakes the loop thread; holds one item */
    struct queue *inbox;   /* struct inbox, or &run->woken */
    struct queue *writes;  /* struct work: WRITE, SIGN */
    struct queue *applies; /* struct work: APPLY, PUBLISH */
    struct queue *works;   /* struct work: internal jobs, mainly block verification */
    struct fair_queue *requests[SCHEDULE_CLASSES]; /* struct work: client requests */
    char woken;                                    /* its address marks pending network input */
    atomic_bool wake_pending, stopping;
    atomic_uint_least64_t time_ms; /* of the last record */
    atomic_uint_least64_t applied; /* blocks */
    /* The condition that background threads sleep on, so that shutdown can wake them. */
    struct {
        pthread_mutex_t lock;
        pthread_cond_t wake;
        /* under the lock */
        bool stop, asked;       /* asked: a scrub was requested, or its block arrived */
        uint64_t wanted;        /* the block requested from other members; 0: none */
        struct tally_hash hash; /* its hash */
        struct buffer *block;   /* the copy that arrived */
    } rest;
    struct {
        atomic_uint_least64_t ended_ms, records; /* of the last whole pass; 0: none so far */
        atomic_bool hurry;  /* a read found damage, so scrub at full speed */
        uint64_t rested_us; /* when the last pause ended; scrub thread only */
    } scrubbed;
    struct {
        pthread_mutex_t lock;
        struct space now; /* under the lock */
        bool failed;      /* creating the reserve failed and was logged; space thread */
        uint64_t again_ms;
        atomic_uint_least64_t plenty_until_ms; /* skip space checks until then */
    } space;
    struct {
        atomic_uint_least64_t syncs[MONITOR_SYNC_BOUNDS + 1], syncs_us; /* of the log */
        atomic_uint_least64_t verdicts[MONITOR_VERDICTS];
        atomic_uint_least64_t checks[MONITOR_CHECK_SERIES], unchecked;
    } counted;                 /* since the start */
    struct run_monitor *watch; /* owned by the loop; NULL if there is no endpoint */
    bool read_only;            /* too little space to open the database for writing */
    uint64_t random;           /* never 0 */
    uint64_t next_poll_ms;

    /* The threads that sleep on `rest`, and those that serve queues. */
    struct run_threads {
        pthread_t items[3 * RUN_WORKERS_MAX + 5];
        size_t count;
    } sleepers, servers;
    sem_t stopped;             /* posted when all threads have ended */
    int stopped_by;            /* the signal; 0: none */
    uint64_t tls_told_ms;      /* when run_on_tls_reason() last logged */
    uint64_t certificates_day; /* epoch day of the last expiry check; scrub thread */
    struct readers_in_use readers_in_use;
};

/* data/files.c: for a database that did not open because of damage. If its write-ahead log is
 * intact up to the blocks in the journal, as after a power failure, open that part read-only
 * and return true. `recorded` and `carried` come from the safety file. */
bool run_open_if_torn(const char *path, const struct safety_file_log *recorded,
                      struct safety_file_blocks carried, struct store **ret_store);

/* Log one line: time level node event key=value... Any thread; blocks for at most 10 ms. */
void run_log(const struct run *run, enum run_log_level level, const char *event,
             const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Log an unrecoverable error, then restart or exit the process immediately. */
_Noreturn void run_fatal(const struct run *run, const char *event, enum tally_err err,
                         const struct tally_diag *diag);
/* Write the file `halted`, log that event and exit. Any thread may call it. */
_Noreturn void run_halt(const struct run *run, const char *why, const char *evidence);
/* Re-execute the program with the same process id. Returns only if that is not possible. */
void run_again(const struct run *run);
/* Sleep for `ms` on any thread. Returns false if the node is stopping. */
bool run_rest(struct run *run, uint64_t ms);
/* Return true if the ledger records this node's TLS key or, if the node is not a member yet,
 * any member's. Ledgers of feature level 3 do. */
bool run_names_keys(const struct run *run);
/* For a TLS port without certificate files, generate a certificate from the node's key.
 * `section` is the configuration section to name in the error. Errors: TALLY_E_MALFORMED (the
 * ledger does not record the key), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err run_certificate(struct run *run, const char *url,
                                               const char *section, struct wire_tls *tls,
                                               struct tally_diag *diag);
/* Once a day, log certificates that have expired or expire soon. Scrub thread only. */
void run_certificates(struct run *run);
/* Return the earliest expiry of the certificate files in Unix seconds, or 0 if there are none.
 * Thread-safe. */
uint64_t run_certificates_end(const struct run *run);
/* Record that a reader's certificate is in use, and log if it expires soon. Any thread. */
void run_reader_admitted(struct run *run, struct reader *reader);
/* Does a reader certificate in use, or a readers' authority, expire soon? Any thread. */
bool run_reading_expires(struct run *run);
/* Find the next expiry of each kind that concerns the readers. Any thread; it reads files. */
void run_expiries(struct run *run, struct expiry ret_expiries[MONITOR_EXPIRIES]);
/* Start a scrub without waiting for the next scheduled pass. Thread-safe. */
void run_scrub_now(struct run *run);
bool run_rest_or_asked(struct run *run, uint64_t ms); /* run_scrub_now also wakes it */
/* Queue an event for the loop, which takes ownership of `inbox`. */
void run_post(struct run *run, struct inbox *inbox);
/* Like run_post(), but the caller handles the event itself if the loop is idle. The caller must
 * hold no lock and must not have called run_step_back(). */
void run_bring(struct run *run, struct inbox *inbox);
struct inbox *run_inbox_new(enum node_event_type type);
void run_inbox_free(struct inbox *inbox);
/* Discard a request with an empty reply, so that its client tries another node. NULL is
 * accepted. */
void run_request_drop(struct served_request *request);
/* Queue work for the threads that perform its kind. It is dropped if their queue refuses it. */
void run_work(struct run *run, struct work work);

/* Add the time and randomness to an event, pass it to the node and start its actions. Event
 * loop only. */
void run_step(struct run *run, struct node_event *event);

/* Send a message to a member from any thread. Delivery is not guaranteed. */
void run_send(struct run *run, uint32_t to, const struct node_message *from);
/* Likewise for any peer message. Returns false if it was dropped. */
bool run_send_peer(struct run *run, uint32_t to, const struct peer_message *message);
/* Format `data`/`name`, and return `to`. A truncated path is longer than the system accepts, so
 * it never names another file. RUN_PATH() lives until the end of the enclosing block. */
enum { RUN_PATH_SIZE = PATH_MAX + 1 };
const char *run_path(const char *data, const char *name, char to[RUN_PATH_SIZE]);
#define RUN_PATH(data, name) run_path(data, name, (char[RUN_PATH_SIZE]){""})
/* Check that this user may read the node's files in `data` and, if `writes` is set, change
 * them. Missing files pass. Call it before taking a failure for damage. Errors: TALLY_E_IO,
 * TALLY_E_INVALID (the path is too long). */
TALLY_NODISCARD enum tally_err run_permitted(const char *data, bool writes,
                                             struct tally_diag *diag);
/* Check that a node can be created in a directory, which need not exist. Errors:
 * TALLY_E_CONFLICT. */
TALLY_NODISCARD enum tally_err run_unused(const char *data, struct tally_diag *diag);
/* data/aborts.c: if the process aborts while the data directory cannot be written, log that and
 * exit with TALLY_E_IO. `run` is borrowed until a call with NULL. */
void run_explain_aborts(const struct run *run);
/* Check that no process is using this data directory. Errors: TALLY_E_BUSY. */
TALLY_NODISCARD enum tally_err run_stopped(const char *data, struct tally_diag *diag);
/* data/rebuild.c: rename the closed, damaged database, and build a new one from the genesis and
 * the readable blocks. Errors: TALLY_E_CORRUPT (there are too many damaged databases already),
 * TALLY_E_NOT_FOUND (the genesis file), TALLY_E_IO. */
TALLY_NODISCARD enum tally_err run_rebuild(struct run *run, const char *why,
                                           struct tally_diag *diag);
/* Write or repair the copy of block 1 beside the database, from which a rebuild starts. Errors:
 * as store_read and file_write. */
TALLY_NODISCARD enum tally_err run_genesis_keep(const char *data, struct store *store,
                                                struct tally_diag *diag);
/* Create, and test for, the marker file that makes the next start rebuild the database. */
void run_rebuild_want(const char *data, const char *why);
bool run_rebuild_wanted(const char *data);

/* data/files.c: a halted node stays halted until an operator intervenes. run_halt_keep() saves
 * the reason (errors: as file_write). run_halt_check() returns TALLY_E_SPLIT_VIEW if that file
 * exists, with its path and the remedy in `diag`, and TALLY_E_IO if it cannot tell. */
TALLY_NODISCARD enum tally_err run_halt_keep(const char *data, const char *why,
                                             const char *evidence, struct tally_diag *diag);
TALLY_NODISCARD enum tally_err run_halt_check(const char *data, struct tally_diag *diag);

/* data/files.c: load the key, safety file, database and ledger identity. `arena` must stay
 * valid until the node is open. Errors: as run_open. */
TALLY_NODISCARD enum tally_err run_files_open(struct run *run, struct arena *arena,
                                              struct tally_diag *diag);

/* run.c: lower the calling thread's priority, so that heartbeats and blocks come
 * first. */
void run_step_back(void);

/* data/scrub.c, data/space.c: pthread functions; the context is the run. */
void *run_scrub_main(void *context);
void *run_space_main(void *context);
/* data/space.c: check that there is enough space to open the database, and set run->read_only
 * and run->space. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err run_space_begin(struct run *run, struct tally_diag *diag);
/* Pause or resume compactions in the open database, according to the free space. */
void run_space_spare(struct run *run);
/* Call this on the writing thread before a write. It releases the reserved disk space if
 * necessary, and costs one system call. */
void run_space_before_write(struct run *run);
/* After a failed write, return true if space is so low that a restarted node would end up
 * read-only. Thread-safe. */
bool run_space_gone(const struct run *run);
/* Reserve disk space in a new data directory, and check that enough remains to run a node.
 * Errors: TALLY_E_IO (`diag` gives the required and available space). */
TALLY_NODISCARD enum tally_err run_ballast_init(const char *data, struct tally_diag *diag);
/* Return true if the reserve file exists and is fully allocated. */
bool run_ballast_whole(const char *data);
/* Check that there is enough space to copy the whole log for a rebuild. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err run_space_for_copy(const char *data, struct tally_diag *diag);

/* data/scrub.c: report that a read found damage, which starts a scrub. Thread-safe. */
void run_met_damage(struct run *run, const struct tally_diag *diag);

/* On the event loop, handle a block request or reply from member `from`. */
void run_on_block(struct run *run, uint32_t from, const struct peer_block *message);
/* On a worker, answer a block request. */
void run_give_block(struct run *run, uint32_t to, uint64_t index);

/* peers/members.c: connect to exactly these members. Event loop only. */
void run_members(struct run *run, const struct node_action *action);
/* peers/members.c: before the loop starts, add the peers that the configuration file
 * introduces, up to LIMIT_MEMBERS in total. Errors: as keyfile_node_public_load. */
TALLY_NODISCARD enum tally_err run_guests_configured(struct run *run,
                                                     struct peer_introduction *peers,
                                                     size_t *count, struct tally_diag *diag);
/* On the event loop, introduce every member to the others every two seconds. */
void run_introduce(struct run *run, uint64_t now_ms);
/* On the event loop, handle an introduction from member `from`. */
void run_introduced(struct run *run, uint32_t from, const struct peer_introduction *who);
/* Get a member's peer address. Returns false if it is unknown. */
bool run_member_address(const struct run *run, const struct ledger_member *member,
                        struct peer_introduction *ret_peer);
/* Get a member's client URL. Returns false if it is unknown. Thread-safe. */
bool run_client_url(struct run *run, uint32_t member, char ret_url[LIMIT_URL_SIZE + 1]);

/* peers/follow.c: start the thread that discovers the current members when all known
 * ones have been replaced. */
void run_follow_start(struct run *run);
/* Ask the members for the id of a node that *config, the Config of its genesis file, does not
 * list, and set config->self. Only a learner gets one, because a voter without data has
 * forgotten its votes. It blocks for seconds. Errors: TALLY_E_NOT_FOUND, TALLY_E_MISMATCH. */
TALLY_NODISCARD enum tally_err run_follow_join(const struct node_config *node,
                                               const struct node_keys *keys,
                                               struct publish_config *config,
                                               struct tally_diag *diag);
/* Return the version of the Config in force in our log, or 0 if it cannot be read. */
uint64_t run_follow_version(struct run *run);
/* Apply thread: keep a proof of each Config, from the first checkpoint that covers it. */
void run_follow_applied(struct run *run, const struct ledger_block_result *result);
void run_follow_published(struct run *run, uint64_t size, struct bytes checkpoint);

/* peers/log_key.c: manage the ledger's log key. Load it before the loop starts; the loop then
 * calls run_log_key() periodically and run_on_log_key() for messages. */
void run_log_key_load(struct run *run);
void run_log_key(struct run *run, uint64_t now_ms);
void run_on_log_key(struct run *run, uint32_t from, const struct peer_log_key *message);

/* monitor/endpoint.c: on the event loop, open the monitoring endpoint if it is configured, and
 * update its status snapshot ten times a second. A failure to listen is logged and does not
 * stop the node. */
void run_monitor_open(struct run *run);
void run_monitor_look(struct run *run, uint64_t now_ms);
void run_monitor_close(struct run *run);
/* Update the metrics for a log write and for applied events. Thread-safe. */
void run_count_sync(struct run *run, uint64_t us);
void run_count_events(struct run *run, const struct ledger_block_result *result);

/* run_loop.c: a pthread function; the context is the run. */
void *run_loop_main(void *context);
/* run_loop.c: callbacks for node/net. */
void run_on_peer_message(void *context, uint32_t from, enum peer_channel channel,
                         struct bytes bytes);
void run_on_peer_session(void *context, uint32_t peer);
void run_on_peer_silent(void *context, uint32_t peer);
void run_on_tls_reason(void *context, const char *reason);
void run_on_wake(void *context);

/* Perform an action and release it. Any thread may perform those of the workers. */
void run_action(struct run *run, struct node_action *action);

/* Log the configured names that the ledger lacks (unknown_names.c). Call it at startup. */
void run_report_unknown_names(struct run *run);

#endif
