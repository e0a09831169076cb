/* node - The deterministic state machine of one member: consensus, checkpoint publication and
 * client requests.
 *
 * It combines node/raft and publish.h. node_step() handles one event and appends the resulting
 * actions. The same initial state and events always give the same actions. The module uses no
 * clock, randomness, I/O, threads or logging; each event carries the time and a random number.
 * It allocates memory for recent blocks, pending requests and actions. node/run drives it with
 * threads, sockets and a disk, and tests/sim with simulated ones.
 *
 * The caller must:
 * - start the actions in order;
 * - perform WRITE jobs one at a time, and report each with WRITTEN once it is durable (messages
 *   that depend on a write are not emitted before then);
 * - report the completion of each READ, VERIFY, APPLY and SIGN exactly once.
 * Only network messages may be lost, duplicated or delayed.
 *
 * Events are borrowed for the call. Actions hold references to buffers, which
 * node_actions_clear() releases. A request beyond LIMIT_REQUESTS_IN_WORK appends or
 * NODE_WAITS_MAX other pending requests gets E_BUSY. The module is not thread-safe; the event
 * loop owns it.
 *
 * Start with "Data flow" in docs/internals/architecture.md, then node_step(). */
#ifndef CORE_NODE_H
#define CORE_NODE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/buffer.h"
#include "base/limits.h"
#include "core/admission.h"
#include "core/publish.h"
#include "core/space.h"
#include "ledger/ledger.h"
#include "net/peer_codec.h"
#include "raft/raft.h"
#include "store/safety_file.h"
#include "store/store.h"

enum {
    NODE_WAITS_MAX = 4096,              /* pending requests other than appends */
    NODE_WAITS_LONG_MAX = 1024,         /* the lower limit for receipt and record waits */
    NODE_FUTURE_MS = 5000,              /* how far a block may be ahead of our clock */
    NODE_CACHE_SIZE = 16 * 1024 * 1024, /* the usual node_setup.cache_size */
    NODE_BACKLOG_SIZE = 512 * 1024,     /* the usual node_setup.backlog_size */
    NODE_PREFER_MS = 10000,             /* the usual node_setup.prefer_ms */
    /* A leader proposes no appends while it has this many bytes of blocks to apply. */
    NODE_UNAPPLIED_SIZE = 4 * 1024 * 1024,
    NODE_PEERS_MAX = RAFT_PEERS_MAX, /* members, plus recently removed ones */
    NODE_PROOF_EVENTS_MAX = 256,     /* events in one append that asks for proofs */
};

struct node_setup {
    /* The origin, keys and applied membership. Borrowed for the node's lifetime. */
    const struct publish_config *publish;
    uint32_t election_ms, heartbeat_ms;
    uint32_t leader_priority; /* a leader hands over to a healthy voter with a higher one */
    uint64_t prefer_ms;       /* the shortest time for which that voter must be healthy */
    /* While the node is a member at `leader_site`, which may be empty, it has this priority. */
    uint32_t site_priority;
    char leader_site[LIMIT_NAME_SIZE + 1];
    uint64_t future_ms;    /* NODE_FUTURE_MS unless a test says otherwise */
    uint64_t cache_size;   /* bytes of blocks in memory; uncommitted ones may exceed it */
    uint64_t backlog_size; /* bytes of unapplied blocks that would delay a check too long */
    /* The store cannot be written. The node serves reads from its current data, sends nothing
     * to other members and requests no jobs. */
    bool read_only;
    /* The next block cannot be applied. The node requests no APPLY job, but still votes and
     * stores blocks, so that the other members can continue. The caller must refuse appends and
     * linearizable reads. */
    bool stuck;
};

/* A Config (cluster configuration) block that is not applied yet. */
struct node_config_block {
    uint64_t index;
    struct bytes config; /* encoded */
};

/* The durable state at startup. */
struct node_start {
    struct store_hard_state hard_state;
    uint64_t applied;                /* block index */
    uint64_t size;                   /* records applied */
    struct ledger_boundary boundary; /* newest applied one */
    struct store_block *blocks;      /* from the commit index (or applied, if higher) on */
    size_t blocks_count;             /* >= 1 */
    struct bytes checkpoint;         /* newest published note; empty: none */
    uint64_t signed_size;            /* largest cosigned tree, from the safety file */
    const struct node_config_block *configs; /* in blocks above `applied`, ascending */
    uint32_t configs_count;
    struct bytes former;    /* the previous Config, encoded; may be empty */
    struct bytes pending;   /* an authorised next Config, encoded; may be empty */
    uint64_t pending_index; /* that event's record */
    uint32_t level;         /* feature level of the next record */
    struct raft_lost lost;  /* promised block that the log lacks; index 0: none */
};

/* A message between members: a Raft message with its blocks, a cosignature, a rollback check
 * (struct peer_memory), or a message with which a follower serves a client.
 *
 * The caller does not pass a PEER_FORWARD_REQUEST to node_step(). It serves the payload like a
 * client's request, and reports the response with NODE_RELAY. */
struct node_message {
    enum peer_message_kind kind;           /* only those below */
    struct raft_message raft;              /* kind RAFT; its entries pointer is not used */
    struct buffer *blocks[RAFT_BATCH_MAX]; /* RAFT_APPEND: raft.entries_count of them */
    struct peer_cosignature cosignature;   /* kind COSIGNATURE */
    struct peer_memory memory;             /* kind MEMORY */
    struct peer_forward forward;           /* kind FORWARD */
    struct buffer *payload;                /* kind FORWARD; NULL: none */
};

enum node_event_type {
    NODE_TICK,
    NODE_MESSAGE,   /* from an authenticated member */
    NODE_SESSION,   /* a new session with a member; messages in flight are lost */
    NODE_APPEND,    /* a batch that passed batch_check, with the ingress result */
    NODE_WAIT,      /* a request that waits for a checkpoint or for records */
    NODE_WRITTEN,   /* the WRITE job is durable */
    NODE_VERIFIED,  /* a VERIFY job is done */
    NODE_APPLIED,   /* an APPLY job is done */
    NODE_SIGNED,    /* a SIGN job has synced the safety file and cosigned */
    NODE_READ_DONE, /* a READ job is done (its blocks were sent), or failed */
    NODE_TRANSFER,  /* an operator requests a leadership transfer */
    NODE_SPACE,     /* the disk space state changed */
    NODE_LOG_KEY,   /* this node holds the ledger's log key, or a proposed one */
    NODE_RELAY,     /* the response to a request that a member forwarded is ready */
};

enum node_wait_kind {
    NODE_WAIT_PROOF,
    NODE_WAIT_RECORDS,
    NODE_WAIT_READ, /* until all acknowledged writes are applied here */
};

struct node_event {
    enum node_event_type type;
    uint64_t now_ms;  /* monotonic */
    uint64_t wall_ms; /* since 1970 */
    uint64_t random;  /* fresh for every event */
    union {
        struct {
            uint32_t from;
            const struct node_message *message;
        } message;    /* NODE_MESSAGE */
        bool reading; /* TICK: state is still loading, so nothing can be applied */
        uint32_t session_from;
        struct {
            uint64_t handle;      /* names the request in the answer; not 0 */
            struct buffer *batch; /* encoded Batch */
            uint32_t events_count;
            bool proof; /* answer with proof files */
            /* The ingress error against applied state, or OK. E_FAULT is answered only when
             * every earlier append is applied, and the caller must then look for the record of
             * an earlier attempt. */
            enum tally_err refused;
            struct admission admission;
            struct bytes request; /* the payload for a follower to forward; empty: none */
            uint64_t deadline_ms;
        } append;
        struct node_wait {
            uint64_t handle;
            enum node_wait_kind kind;
            uint64_t index;            /* PROOF: the record; RECORDS: wait for size > index */
            uint32_t cosignatures_min; /* PROOF */
            /* If the leader's newest checkpoint is older than this, it starts another even
             * without new records, and PROOF waits for that one. Only status proofs set it. */
            uint64_t since_ms;
            /* PROOF: a follower has its leader start that checkpoint, or fails with
             * E_NOT_LEADER if it cannot. */
            bool needs_leader;
            /* READ: the answer comes from the store alone, so the wait may end during an APPLY
             * job. The store can then have more records than the node has counted. */
            bool store_only;
            uint64_t deadline_ms;
        } wait;
        struct {
            uint64_t index, term;
            bool ok;
        } verified;
        struct {
            const struct ledger_block_result *results;
            size_t count;
            uint32_t level; /* feature level of the next record */
        } applied;
        struct peer_cosignature cosigned; /* NODE_SIGNED */
        struct {
            uint32_t to;
            uint64_t first, last; /* what was sent; last < first: failed */
            uint64_t size;        /* bytes */
        } read_done;
        struct {
            uint32_t to;          /* member id; 0: the most up-to-date voter */
            struct bytes request; /* as in `append` */
        } transfer;
        struct {
            uint32_t to;
            uint64_t id; /* of the PEER_FORWARD_REQUEST */
            struct buffer *response;
        } relay;
        enum space_state space;
        struct {
            const struct sign_key *key;
            bool shared; /* a quorum holds it, so a leader may propose it */
        } log_key;
    };
};

/* The last block of a log. */
struct node_log_end {
    uint64_t index, term;
    struct tally_hash hash;
};

enum node_action_type {
    NODE_WRITE,
    NODE_SEND,
    NODE_VERIFY,
    NODE_APPLY,
    NODE_SIGN,
    NODE_READ,
    NODE_ANSWER_APPEND,
    NODE_ANSWER_WAIT,
    NODE_MEMBERS,
    NODE_PUBLISH,
    NODE_LOG,
    NODE_HALT,
};

struct node_answer_event {
    uint64_t index, time_ms;
    bool allowed, repeated_request;
    uint64_t policy_version;
    uint16_t failed_rules_count;
    uint16_t failed_rules[8]; /* the first ones */
};

/* Fill a response from a result. Failed rules that do not fit are omitted. */
void node_answer_fill(struct node_answer_event *to, const struct ledger_event_result *from);

struct node_action {
    enum node_action_type type;
    union {
        struct {
            struct store_hard_state hard_state; /* every write records the commit index */
            uint64_t truncate_from;
            struct buffer **blocks; /* owned array */
            uint64_t first;
            size_t blocks_count;
            /* For the safety file: the end of the log after the truncation (index 0 if there is
             * no truncation) and after the whole write. `lost` is set while the log is rolled
             * back. */
            struct node_log_end kept, end;
            bool lost;
        } write;
        struct {
            uint32_t to;
            struct node_message *message; /* owned */
        } send;
        struct {
            uint64_t index, term;
            struct buffer *block;
            bool leader_known;
            uint8_t leader_key[32]; /* the peer key of the member that the header names */
        } verify;
        struct {
            uint64_t from, to; /* block indexes, durable here */
            bool verified;
        } apply;
        struct {
            uint64_t size;
            struct tally_hash root;
            uint64_t time_ms;
        } sign;
        struct { /* send blocks from `from` on, at most to `to`, from the disk */
            uint32_t member;
            uint64_t from, to;
            struct raft_message message; /* header of the AppendEntries to complete */
            bool answer;                 /* answer with READ_DONE */
        } read;
        struct {
            uint64_t handle;
            enum tally_err code;
            uint32_t leader;      /* with E_NOT_LEADER */
            const char *why;      /* with E_BUSY and E_NOT_LEADER; static */
            bool rate_limited;    /* with E_BUSY: the message from ingress is more precise */
            bool denials_limited; /* with E_SIGNERS: the limit on denials is the cause */
            struct node_answer_event *events; /* owned; NULL unless code is OK */
            uint32_t events_count;
            struct buffer *checkpoint; /* set when proofs are to be made from it */
            /* The leader's response to a forwarded append, or NULL. If it is set, `code` is OK,
             * there are no `events`, and this node has applied whatever was recorded. */
            struct buffer *response;
        } answer_append;
        struct {
            uint64_t handle;
            enum tally_err code;
            uint32_t leader; /* with E_NOT_LEADER */
            const char *why; /* with E_BUSY and E_NOT_LEADER; static */
            /* For PROOF. A READ has one if a published checkpoint covers all `size`
             * records, so that a status proof needs no second wait. */
            struct buffer *checkpoint;
            uint64_t size;        /* records of the finished APPLY jobs */
            uint64_t boundary_ms; /* the time that a wait's `since_ms` is compared with */
        } answer_wait;
        struct {
            struct ledger_member *list; /* owned; all peers, excluding this node */
            uint32_t count;
        } members;
        struct {
            uint64_t size;
            struct buffer *checkpoint;
            bool superseded; /* a larger one follows; this one only proves a Config */
        } publish;
        struct {
            const char *name; /* static, a stable event name */
            uint64_t a, b;
            char actor[ADMISSION_ACTOR_SIZE]; /* if not empty, it replaces a and b */
        } log;
        struct {
            const char *why; /* static: why this node must stop */
            char *evidence;  /* owned; the conflicting signed statements */
        } halt;
    };
};

struct node_actions {
    struct node_action *items;
    size_t count, capacity;
};

struct node;

/* Start a node. Errors: TALLY_E_NO_MEMORY, TALLY_E_MALFORMED (a block does not decode),
 * TALLY_E_CORRUPT (the blocks do not chain). `now_ms`, `random` as in an event. */
TALLY_NODISCARD enum tally_err node_open(const struct node_setup *setup,
                                         const struct node_start *start, uint64_t now_ms,
                                         uint64_t random, struct node **ret_node,
                                         struct tally_diag *diag);
void node_close(struct node *node); /* NULL is accepted */
/* Answer all pending requests with E_TIMEOUT. Call it before node_close(). */
void node_abandon(struct node *node, struct node_actions *actions);

/* Handle one event and append the resulting actions to `actions`, which starts zeroed. Running
 * out of memory ends the process, so no step is left half done. */
void node_step(struct node *node, const struct node_event *event, struct node_actions *actions);

/* Release the resources of one action, or of all actions. */
void node_action_release(struct node_action *action);
void node_actions_clear(struct node_actions *actions); /* keeps the memory for the next step */
void node_actions_free(struct node_actions *actions);
void node_message_release(struct node_message *message); /* its buffers; not the struct */

/* A snapshot for status requests and invariant checkers. */
struct node_status {
    enum raft_role role;
    uint64_t term;
    uint32_t leader;
    uint64_t last, commit, applied, size, published;
    uint64_t lost; /* the block that a rolled-back log must reach; 0: none */
    enum tally_trouble trouble;
    uint64_t leader_size;               /* records that the leader is known to have signed */
    uint32_t successor;                 /* target of a leadership transfer, or 0 */
    uint64_t refused[ADMISSION_LIMITS]; /* appends since the start */
    uint64_t forwarded_appends, follower_reads; /* since the start */
    uint32_t members_count;
    struct {
        uint32_t id;
        bool voter;
        char name[LIMIT_NAME_SIZE + 1], site[LIMIT_NAME_SIZE + 1];
        uint64_t match;
        uint64_t heard_ms_ago; /* UINT64_MAX: never */
    } members[LIMIT_MEMBERS];
};
void node_status(const struct node *node, uint64_t now_ms, struct node_status *ret_status);
/* Return true if this node leads, or follows a leader and can apply its blocks. */
bool node_in_contact(const struct node *node);
const struct raft *node_raft(const struct node *node);
/* Whether the ledger needs a shared log key. */
struct node_log_key {
    bool due;                            /* the current Config needs one and has none */
    bool leads;                          /* this node leads, so it generates the key */
    const struct publish_config *config; /* in force; until the next step */
};
void node_log_key(const struct node *node, struct node_log_key *ret_log_key);
/* Find a member in any Config seen since startup. Returns NULL if there is none. */
const struct ledger_member *node_member(const struct node *node, uint32_t id);

#endif
