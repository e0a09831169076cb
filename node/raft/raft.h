/* raft - The Raft consensus algorithm as a pure state machine.
 *
 * It implements Ongaro 2014, figure 3.1, with pre-vote (9.6), check-quorum (6.2), single-server
 * membership changes (4.1), learners (4.2.1), leadership transfer (3.10) and ReadIndex (6.4).
 * raft_step() handles one event, updates the state and fills a list of effects,
 * deterministically. A log entry is called a block. The module keeps only each block's term,
 * size and hash, and the membership of Config blocks; the caller keeps the contents.
 *
 * It uses no clock, randomness, I/O, logging, threads or callbacks, allocates only in
 * raft_open(), and depends only on lib/base and the C library. It is not thread-safe. Only
 * node/core and tests call it.
 *
 * Contract
 * - After a step, the caller starts its effects in this order: one atomic write of the
 *   truncation, new blocks and hard state; messages; verification; backfills.
 * - Writes become durable in the order in which they were started, and the caller reports each
 *   with PERSISTED. Several steps may share one write.
 * - A message with `after_persist` may be sent only when all writes up to this step are
 *   durable. Other messages may be sent immediately. A leader can therefore send blocks before
 *   they are on its own disk; it counts itself towards a quorum only after PERSISTED.
 * - Every hard state written includes the newest raft_commit(), but a change of the commit
 *   index alone causes no write.
 * - The first PROPOSE after `became_leader` must be the block that opens the term.
 * - The caller drops messages whose blocks are malformed, are not chained by hash, or have
 *   timestamps too far in the future. Raft treats them as lost.
 *
 * Differences from standard Raft
 * - AppendEntries includes the hash of the preceding block. A block that contradicts one of
 *   ours is never accepted (see `halt`).
 * - A follower acknowledges only blocks that are both durable and verified.
 * - An AppendEntries below the commit index is answered with the commit index (Leader
 *   Completeness, 3.6.3), so entries older than the ring are never needed to check one.
 * - While a leader is alive, a vote request for a transfer is considered only if that leader
 *   named the candidate as its successor.
 * - If a node's log was rolled back behind a block that it acknowledged (`lost`), it votes as
 *   if it still had that block, and neither campaigns nor acknowledges until it has caught up.
 *
 * Limits
 * A ring holds the newest RAFT_RING entries, and always includes those that are not "settled"
 * (committed, durable and verified on this node). A leader proposes only while unsettled
 * entries are below LIMIT_UNCOMMITTED_BLOCKS and LIMIT_UNCOMMITTED_SIZE. A follower accepts up
 * to RAFT_UNSETTLED_MAX blocks and twice that size, and drops the rest. To avoid that, a leader
 * pauses while a follower is more than RAFT_UNACKED_MAX blocks, or LIMIT_UNCOMMITTED_SIZE
 * bytes, behind with its acknowledgements.
 *
 * Invariants
 * The term and commit index never decrease, a vote never changes within a term, and committed
 * entries are never truncated. No message from a peer can trigger an assertion.
 *
 * Start with "Raft core" in docs/internals/consensus.md, then raft_step() in raft.c. */
#ifndef RAFT_RAFT_H
#define RAFT_RAFT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/limits.h"

enum {
    RAFT_RING = 4096,             /* newest entries kept in memory */
    RAFT_BATCH_MAX = 64,          /* entries in one AppendEntries */
    RAFT_UNACKED_MAX = 512,       /* blocks beyond which a follower is sent no more */
    RAFT_NOBODY = 0,              /* no member has this id */
    RAFT_TERM_JUMP_MAX = 1 << 20, /* a message further ahead than this is dropped */
    RAFT_CONFIGS_MAX = 8,         /* Config blocks above the commit index */
    RAFT_LEAVING_MAX = 8,         /* removed members that still get messages */
    RAFT_PEERS_MAX = LIMIT_MEMBERS + RAFT_LEAVING_MAX,
    RAFT_MESSAGES_MAX = RAFT_PEERS_MAX * (LIMIT_INFLIGHT_BLOCKS + 3),
    RAFT_NOTES_MAX = 16,
    RAFT_UNSETTLED_MAX = RAFT_RING - 1, /* one slot holds the last settled entry */
    RAFT_DISK_ELECTIONS = 10,           /* election timeouts that a leader's disk may stall */
    RAFT_TRANSFER_ELECTIONS = 2,        /* election timeouts that a transfer may take */
    RAFT_LEAVE_ELECTIONS = 64,          /* election timeouts to keep serving a removed member */
};
_Static_assert(LIMIT_UNCOMMITTED_BLOCKS <= RAFT_RING / 2,
               "room for the first blocks of terms beyond what a leader may propose");

enum raft_role { RAFT_FOLLOWER, RAFT_PRECANDIDATE, RAFT_CANDIDATE, RAFT_LEADER };

/* The metadata of a block. */
struct raft_entry {
    uint64_t term;
    uint32_t size; /* bytes */
    struct tally_hash hash;
};

/* The cluster membership of a Config block. */
struct raft_members {
    uint32_t count;              /* 1..LIMIT_MEMBERS */
    uint32_t ids[LIMIT_MEMBERS]; /* ascending, not 0 */
    bool voters[LIMIT_MEMBERS];  /* the others are learners; 1..LIMIT_VOTERS of them vote */
};

enum raft_message_type {
    RAFT_PREVOTE = 1,
    RAFT_PREVOTE_REPLY = 2,
    RAFT_VOTE = 3,
    RAFT_VOTE_REPLY = 4,
    RAFT_APPEND = 5,
    RAFT_APPEND_REPLY = 6,
    RAFT_HEARTBEAT = 7,
    RAFT_TIMEOUT_NOW = 8, /* the leader wants the receiver to campaign at once */
};

/* The round of a HEARTBEAT that needs no reply. */
#define RAFT_ROUND_NONE UINT64_MAX

/* Fields not named for a type are zero. */
struct raft_message {
    enum raft_message_type type;
    uint32_t from, to;  /* member ids */
    uint64_t term;      /* the sender's; PREVOTE: the term it would campaign in */
    bool after_persist; /* outgoing only: see Contract */

    /* PREVOTE, VOTE: end of the sender's durable log */
    uint64_t last_index, last_term;
    bool granted;  /* PREVOTE_REPLY, VOTE_REPLY */
    bool handover; /* VOTE: the leader asked for this election */

    /* APPEND: entries prev_index + 1 .. prev_index + entries_count. APPEND_REPLY that rejects:
     * prev_index is the one that did not match */
    uint64_t prev_index, prev_term;
    struct tally_hash prev_hash;
    uint32_t entries_count;
    uint64_t commit; /* APPEND, HEARTBEAT: a commit index the receiver may adopt */

    /* HEARTBEAT: the read round, or RAFT_ROUND_NONE. APPEND_REPLY: the round of the heartbeat
     * that it answers, or 0. */
    uint64_t round;
    uint32_t successor; /* HEARTBEAT: the sender hands leadership to this member, or 0 */
    uint64_t wall_ms;   /* APPEND_REPLY: the sender's clock; for node/core, not for Raft */

    /* APPEND_REPLY */
    bool lost; /* our log was rolled back, so discard our earlier `match` */
    bool rejected;
    uint64_t match;    /* durable, verified and the same as the leader's up to here */
    uint64_t received; /* the same as the leader's up to here, in memory at least */
    uint64_t hint_index, hint_term; /* rejected: where to look next, and our term there */

    /* For node/core, not for Raft */
    uint32_t priority; /* APPEND_REPLY: the sender's `leader_priority` */
    bool ready;        /* APPEND_REPLY: the sender is fit to lead */
    bool pinned;       /* TIMEOUT_NOW: an operator chose the receiver against the priorities */
};

enum raft_event_type {
    RAFT_EVENT_TICK,
    RAFT_EVENT_MESSAGE,
    RAFT_EVENT_PROPOSE,    /* a leader's new block, if raft_may_propose() */
    RAFT_EVENT_PERSISTED,  /* a write is durable */
    RAFT_EVENT_VERIFIED,   /* a block's signatures were checked */
    RAFT_EVENT_RANGE_SENT, /* a backfill was sent, or failed */
    RAFT_EVENT_PEER_RESET, /* messages in flight to a peer are lost */
    RAFT_EVENT_TRANSFER,   /* transfer leadership; ignored unless leader */
    RAFT_EVENT_READ,       /* start a linearizable read (ReadIndex) */
    RAFT_EVENT_TELL,       /* announce a block's commit to the peers that have it */
    RAFT_EVENT_REMEMBERED, /* a result of the rollback check at startup */
    RAFT_EVENT_COMMITTED,  /* a leader reported its commit index outside Raft's messages */
};

/* The last block that this node acknowledged before its log was rolled back. */
struct raft_lost {
    uint64_t index, term;   /* index 0: nothing is lost */
    struct tally_hash hash; /* zeros: not known */
};

struct raft_event {
    enum raft_event_type type;
    uint64_t now_ms; /* monotonic */
    uint64_t random; /* fresh for every event: election jitter */
    bool unfit;      /* we must not lead: cannot apply, no space, wrong clock */
    union {
        struct { /* MESSAGE: the structure is valid, but the content is untrusted */
            struct raft_message message;
            const struct raft_entry *entries; /* APPEND: entries_count of them, chained by hash
                                                 from prev_hash, none too far in the future */
            /* For each entry, its membership if it is a Config and NULL otherwise. The array
             * may be NULL if there is no Config. The caller has checked that each change is
             * authorised. */
            const struct raft_members *const *entries_members;
        };
        struct {
            struct tally_hash hash;
            uint32_t size;
            bool term_start; /* required of the first block of a term, and only of it */
            const struct raft_members *members; /* of a Config, if raft_may_change(); or NULL */
        } propose;
        struct {
            uint64_t index, term; /* last block of the write; 0: it had none */
            uint64_t hard_term;   /* raft_term() when the write was begun; 0: not known */
        } persisted;
        struct {
            uint64_t index, term; /* every block up to here, in order, was checked */
            bool ok;              /* false if only this last block is invalid */
        } verified;
        struct {
            uint32_t to;
            uint64_t first, last; /* last < first: failed */
            uint64_t size;
        } range_sent;
        struct {
            uint64_t index, term; /* the leader of `term` has committed `index` */
        } committed;
        uint64_t tell_index;
        uint32_t peer;
        uint32_t transfer_to; /* a voter; RAFT_NOBODY: the most up-to-date one */
        /* REMEMBERED: a block that a peer recorded as acknowledged by us; index 0 means that
         * enough peers have replied. */
        struct raft_lost lost;
    };
};

/* Why a leader steps down. The numbers appear in the log event `stepped_down`, so they must not
 * change. A node that is not the leader logs no reason. */
enum step_down_reason {
    STEP_DOWN_NEWER_TERM = 0,
    STEP_DOWN_NO_QUORUM = 1,
    STEP_DOWN_INVALID_BLOCK = 2,
    STEP_DOWN_DISK_STALLED = 3,
    STEP_DOWN_NOT_VOTER = 4,
    STEP_DOWN_ROLLED_BACK = 5,
    STEP_DOWN_UNFIT = 6, /* and the transfer of leadership failed */
};

enum raft_note_code {
    RAFT_NOTE_TERM_ADOPTED,     /* term, from */
    RAFT_NOTE_PREVOTE_STARTED,  /* term, last durable index */
    RAFT_NOTE_ELECTION_STARTED, /* term, last durable index */
    RAFT_NOTE_VOTE_GRANTED,     /* term, to */
    RAFT_NOTE_VOTE_DENIED,      /* term, to */
    RAFT_NOTE_ELECTED,          /* term, last index */
    RAFT_NOTE_STEPPED_DOWN,     /* term, enum step_down_reason */
    RAFT_NOTE_LEADER_KNOWN,     /* term, leader */
    RAFT_NOTE_TRUNCATED,        /* from, leader */
    RAFT_NOTE_BLOCK_REFUSED,    /* index, term: a signature does not verify */
    RAFT_NOTE_TERM_ABSURD,      /* term, from */
    RAFT_NOTE_SECOND_LEADER,    /* term, from: two leaders claim one term */
    RAFT_NOTE_EVIDENCE,         /* index, from: its block there contradicts ours */
    RAFT_NOTE_HASH_DIFFERS,     /* index, from: its hash differs; block requested */
    RAFT_NOTE_NO_ROOM,          /* last, settled: blocks of the leader were dropped */
    RAFT_NOTE_PEER_BEHIND,      /* peer, next: served from disk */
    RAFT_NOTE_MEMBERS_CHANGED,  /* index of the Config, voters: in force from now on */
    RAFT_NOTE_MEMBERS_BACK,     /* index of the Config that was truncated, voters */
    RAFT_NOTE_TRANSFER_BEGUN,   /* to, our last index */
    RAFT_NOTE_TRANSFER_REFUSED, /* to: not a reachable voter */
    RAFT_NOTE_TRANSFER_ENDED,   /* to: it timed out, and we remain leader */
    RAFT_NOTE_TIMEOUT_NOW,      /* from, term: we campaign because the leader asks */
    RAFT_NOTE_LOST,             /* index, term: the end of the log before the rollback */
    RAFT_NOTE_RECOVERED,        /* index: the log has caught up after a rollback */
};

struct raft_note {
    enum raft_note_code code;
    uint64_t a, b;
};

struct raft_backfill {
    uint32_t to;
    uint64_t from, last; /* send blocks from here on, at most up to `last` */
};

/* The effects of one step. See "Contract" above for their order. */
struct raft_effects {
    bool persist;            /* at least one of the next four is set */
    bool persist_hard_state; /* raft_term(), raft_vote(), raft_commit() */
    uint64_t truncate_from;  /* drop blocks from here on, before appending; 0: none */
    uint64_t append_first, append_last; /* write these; last < first or 0: none */
    uint64_t verify_first, verify_last; /* check the signatures in these, our own included */
    bool became_leader;                 /* the next PROPOSE must be the term's first block */
    bool stepped_down;
    bool members_changed; /* raft_members() has changed */
    uint64_t read_round;  /* READ: released with this round; 0: we do not lead */
    /* Reads up to this round may be served once the current commit index is applied; 0:
     * none. */
    uint64_t rounds_released;
    /* The message's block at `halt_index` contradicts ours: it has a different hash for the
     * same (index, term), or differs from a committed block. Nothing was accepted, and the
     * sender is distrusted for the rest of the term. If the block is signed by the leader that
     * it names, the caller must keep both blocks and halt the node. Otherwise the caller
     * ignores it. */
    bool halt;
    uint64_t halt_index;
    uint32_t messages_count, backfills_count, notes_count;
    struct raft_message messages[RAFT_MESSAGES_MAX];
    struct raft_backfill backfills[LIMIT_MEMBERS];
    struct raft_note notes[RAFT_NOTES_MAX];
};

struct raft_config {
    uint32_t self;         /* member id, not 0 */
    uint32_t election_ms;  /* election timeout; randomised up to twice this */
    uint32_t heartbeat_ms; /* typically a fifth of it; must be less than half */
};

/* A Config block in the log, and the membership that it establishes. */
struct raft_config_at {
    uint64_t index;
    struct raft_members members;
};

/* The durable state at startup. */
struct raft_start {
    uint64_t term, commit;
    uint32_t vote;
    uint64_t first;                   /* index of entries[0]; first <= commit */
    const struct raft_entry *entries; /* to the end of the log */
    size_t entries_count;             /* 1..RAFT_RING */
    /* The newest Config at or below `commit`, and all those above it; ascending. */
    const struct raft_config_at *configs;
    uint32_t configs_count; /* 1..RAFT_CONFIGS_MAX */
    struct raft_lost lost;  /* an acknowledged block that the log lacks; index 0: none */
    bool ask_peers;         /* no vote before REMEMBERED */
    uint64_t now_ms, random;
};

struct raft;

/* Create the state machine. Its first step asks to verify the blocks above the commit index
 * again. Errors: TALLY_E_INVALID (config, or entries outside the ranges above),
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err raft_open(const struct raft_config *config,
                                         const struct raft_start *start,
                                         struct raft **ret_raft);
void raft_close(struct raft *raft); /* NULL is accepted */

/* Handle one event; `ret_fx` is overwritten. `event` is borrowed for the call. */
void raft_step(struct raft *raft, const struct raft_event *event, struct raft_effects *ret_fx);

enum raft_role raft_role(const struct raft *raft);
uint64_t raft_term(const struct raft *raft);
uint32_t raft_vote(const struct raft *raft);
uint32_t raft_leader(const struct raft *raft); /* RAFT_NOBODY: unknown */
uint64_t raft_commit(const struct raft *raft);
uint64_t raft_last_index(const struct raft *raft);
/* The entry at `index`, NULL when the ring does not cover it. Borrowed until the next step. */
const struct raft_entry *raft_entry(const struct raft *raft, uint64_t index);
/* Return true if this node is the leader and a block of `size` bytes fits within the limits on
 * unsettled entries. The first block of a term is exempt from the limits. */
bool raft_may_propose(const struct raft *raft, uint32_t size);
/* Return true if this node is the leader and may propose a Config: a block of this term is
 * committed (the 2015 fix to Ongaro 4.1), the last Config is committed, and a block of any size
 * fits. */
bool raft_may_change(const struct raft *raft);
/* Return the current membership, from the newest Config in the log. Borrowed until the next
 * step. */
const struct raft_members *raft_members(const struct raft *raft);
uint64_t raft_members_index(const struct raft *raft); /* of that Config */
bool raft_is_voter(const struct raft *raft, uint32_t id);
/* Return the block that a rolled-back log must reach; its index is 0 if there is none. */
struct raft_lost raft_lost(const struct raft *raft);
/* Return the target of a leadership transfer in progress, or RAFT_NOBODY. */
uint32_t raft_successor(const struct raft *raft);
/* On a leader, get a member's match index and the time of its last message (0: never). */
void raft_peer(const struct raft *raft, uint32_t id, uint64_t *ret_match,
               uint64_t *ret_heard_ms);
const char *
raft_note_name(enum raft_note_code code); /* static, stable: docs/reference/log-events.md */

#endif
