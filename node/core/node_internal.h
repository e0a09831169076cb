/* node_internal - The definition of struct node, and the functions that its files share.
 *   node.c          the order of one step, opening, status and halting
 *   node_effects.c  turning Raft effects into actions
 *   node_lead.c     proposing blocks, the backlog, and fitness to lead
 *   node_publish.c  boundaries, cosignatures, checkpoints and the ledger's log key
 *   node_log.c      the rollback check, the block cache, writes and apply
 *   node_client.c   pending appends, linearizable reads and other waits
 *   node_forward.c  forwarding a follower's appends to the leader
 *   node_members.c  membership and its changes */
#ifndef CORE_NODE_INTERNAL_H
#define CORE_NODE_INTERNAL_H

#include "core/denials.h"
#include "core/node.h"

enum slot_check { CHECK_NONE, CHECK_ASKED, CHECK_OK, CHECK_FAILED };

/* A recent block. */
struct slot {
    uint64_t index; /* 0: empty */
    uint64_t term, time_ms;
    struct tally_hash hash;
    uint32_t leader; /* the member that its header names */
    uint32_t size;   /* bytes */
    enum slot_check check;
    bool boundary;
    struct buffer *block; /* NULL once it is evicted from memory */
};

/* A message that must not be sent until a write is durable. */
struct held_message {
    uint64_t write; /* number of that write */
    uint32_t to;
    struct node_message *message;
};

/* An append between its arrival and its answer. */
struct pending {
    uint64_t handle;
    uint64_t number;      /* in the order of arrival, from 1 */
    struct buffer *batch; /* until it is proposed */
    uint32_t events_count;
    bool proof;
    bool rate_limited, denials_limited;
    uint64_t deadline_ms;
    uint64_t block, term;             /* where it was proposed */
    uint64_t index_max;               /* highest record of its results */
    struct node_answer_event *events; /* its results, once applied */
};

struct pending_list {
    struct pending items[LIMIT_REQUESTS_IN_WORK];
    size_t count;
};

struct waiting {
    uint64_t handle;
    enum node_wait_kind kind;
    uint64_t index; /* READ: the round that releases it, then, once released, the block that
                       must be applied */
    bool released, store_only; /* READ */
    uint32_t cosignatures_min;
    uint64_t deadline_ms;
    /* READ on a leader: the follower that asked, whose request id is `handle`; 0: a client. */
    uint32_t member;
    /* On a follower, when it stops waiting for its leader; 0: the wait does not involve the
     * leader. Such a READ has a request id in place of the round. */
    uint64_t give_up_ms;
    uint64_t refusal; /* READ: the number of the append that it ends by refusing; or 0 */
};

enum { FORWARDS_MAX = 256 };
enum { FAILED_TRIALS_KEPT = 16 };

/* An append that this node has forwarded to the leader. */
struct forwarded {
    uint64_t handle, id, deadline_ms;
    uint32_t leader;
    uint64_t term;
    size_t cost;             /* its share of the limit, in bytes */
    struct buffer *response; /* NULL until it arrives, and then: ... */
    uint64_t index;          /* ... the block that must be applied first, ... */
    uint64_t give_up_ms;     /* ... and until when to wait for that */
};

/* A member that this node exchanges messages with. */
struct node_peer {
    uint32_t id;
    uint64_t leave_at_ms; /* when a removed member is dropped; 0 for a current one */
};

/* What this node knows of a member as a possible leader (node_prefer.c). */
struct contender {
    uint32_t id, priority;
    bool ready;                /* according to its last reply */
    uint32_t attempts;         /* to lead, since the last one that lasted */
    uint64_t attempt_term;     /* of the last attempt */
    uint64_t healthy_since_ms; /* 0: it is not healthy */
};

struct preference {
    struct contender contenders[LIMIT_MEMBERS]; /* in raft_members() order */
    uint64_t term, term_since_ms;               /* the newest term with a known leader */
    uint64_t check_at_ms, checked_commit;
    bool operator_asked;  /* for the transfer that is in progress */
    uint64_t pinned_term; /* an operator chose this node to lead in this term */
};

struct node {
    struct node_setup config;
    struct raft *raft;
    struct publish *publish;
    struct node_actions *out;            /* output of the current step */
    struct raft_effects effects;         /* output of the current Raft step */
    uint64_t wall_ms, random;            /* from the current event */
    uint64_t now_ms;                     /* monotonic time, excluding paused_ms */
    uint64_t paused_ms;                  /* total time that the process was paused */
    const struct node_message *incoming; /* the AppendEntries that is handled */
    bool halted;
    struct denials denials; /* the barred batches that this node admitted as the leader */
    struct rates rates;
    uint64_t refused[ADMISSION_LIMITS]; /* appends since the start */

    /* log */
    struct slot slots[RAFT_RING]; /* by index */
    uint64_t cached_size, cached_from;
    struct {
        uint64_t number; /* of the newest write begun */
        bool in_flight;
        uint64_t began_ms;        /* the one in flight */
        uint64_t last, last_term; /* blocks the write in flight ends with; 0: none */
        uint64_t hard_term;       /* of the hard state that the write in flight has */
        bool hard_state_set;      /* the next write has a hard state, ... */
        uint64_t truncate_from;   /* ... a truncation (0: none), ... */
        uint64_t from, to;        /* ... blocks; to < from: none */
    } write;
    uint64_t durable; /* blocks on our disk */
    struct held_message *held;
    size_t held_count, held_capacity;
    uint64_t checked;        /* every block up to here was verified or found bad */
    uint64_t applied;        /* blocks */
    uint64_t apply_to;       /* requested; == applied when no APPLY is in flight */
    uint64_t apply_since_ms; /* when applying was first deferred; 0: it is not */
    uint64_t unchecked_to;   /* blocks up to here predate startup; apply verifies them */
    uint64_t size;           /* records applied */

    /* publication */
    struct ledger_boundary boundary;  /* newest applied one */
    uint64_t sign_asked, signed_size; /* sizes, since the start */
    uint64_t signed_before; /* size cosigned before startup; smaller ones are never signed */
    struct peer_cosignature signature; /* our newest; size 0: none */
    uint64_t repeat_at_ms;             /* when to resend it */

    /* members */
    struct ledger_member *known; /* every member that any Config of the log named */
    size_t known_count, known_capacity;
    bool moved; /* a known member has URLs that the network has not been given yet */
    struct node_peer peers[NODE_PEERS_MAX];
    uint32_t peers_count;
    struct buffer *pending; /* encoded Config that an event authorised; NULL: none */
    uint64_t pending_index; /* that event's record */
    uint64_t let_go_at_ms;  /* when the old members' cosignatures stop being required */
    uint32_t level;         /* feature level of the next record */
    uint64_t log_key_for;   /* version of the Config to which `log_key` may be added; 0: none */
    uint8_t log_key[32];    /* a log key that a quorum holds */

    /* the rollback check at startup */
    bool asking;
    uint32_t told; /* bitmap of voters that replied, in raft_members() order */
    uint64_t ask_at_ms;
    uint64_t suffices_at_ms; /* when enough voters for a quorum had replied; 0: not yet */

    /* fitness to lead */
    bool reading; /* the ledger was still loading at the last tick */
    enum space_state space;
    bool clock_wrong;
    uint64_t slow_since_ms;        /* group commits are slow since then; 0: they are not */
    uint64_t slow_at_ms;           /* when the last slow one ended */
    uint64_t slow_told_ms;         /* when a non-leader last logged disk_slow */
    uint64_t unpublished_since_ms; /* a boundary of ours waits to be published; 0: none */
    uint64_t hand_over_at_ms;      /* earliest time of the next transfer attempt */
    struct {
        uint32_t id; /* 0: free */
        int64_t off_ms;
        uint64_t heard_ms;
        uint64_t wrong_since_ms; /* 0: the clock is correct */
        bool wrong_told;
    } clocks[LIMIT_MEMBERS]; /* the voters' clocks against ours */
    int64_t clock_off_ms;
    uint64_t future_at_ms; /* when blocks were rejected for a future timestamp */
    /* On a stuck node without a leader: the first and the latest pre-vote of a candidate with
     * an older log; 0: none. */
    uint64_t blocking_since_ms, blocking_at_ms;
    struct preference prefer;

    /* leading */
    uint64_t lead_term;         /* the term we lead and whose TermStart we proposed; 0: none */
    uint64_t term_block;        /* the TermStart block of that term */
    uint64_t boundary_block;    /* newest boundary that we proposed in this term */
    uint64_t boundary_size;     /* its checkpoint's size once applied; 0: not yet */
    uint64_t boundary_told;     /* newest boundary whose commit was sent at once */
    uint64_t proposed_ms;       /* when the newest block was proposed */
    uint64_t boundary_ms;       /* when the newest boundary was proposed */
    uint64_t announced;         /* no other member knows of a commit beyond this block */
    uint64_t withheld_until_ms; /* see node_backlog_commit(); 0: no backlog or no reads */
    uint64_t reads_first_until_ms; /* see node_backlog_note_read() */
    bool boundary_wanted;          /* even if there are no new records */

    /* clients */
    struct pending_list queue;    /* not proposed yet */
    struct pending_list proposed; /* by block, ascending */
    struct pending_list proving;  /* applied, waiting for a checkpoint */
    struct waiting waits[NODE_WAITS_MAX];
    size_t waits_count;
    uint64_t appends; /* that have arrived since the start */
    struct admission_trial failed_trials[FAILED_TRIALS_KEPT]; /* a ring of the newest */
    uint64_t failed_trials_count;

    /* Serving clients as a follower. Both kinds of ids count up from a random number, so that a
     * reply to a request from before a restart matches nothing. */
    struct {
        struct forwarded items[FORWARDS_MAX];
        size_t count;
        uint64_t id;          /* of the newest forwarded append */
        uint64_t index, term; /* from the leader's latest reply */
        uint64_t total;
    } forward;
    struct {
        uint64_t sent, answered; /* ids of the newest request and the newest answered one */
        uint64_t sent_term, again_ms;
        uint64_t boundary_after, boundary_again_ms; /* the latest request for a boundary */
        uint64_t total;
    } read;
};

/* node.c */
struct node_action *node_action_add(struct node_actions *actions, enum node_action_type type);
void node_log(struct node_actions *actions, const char *name, uint64_t a, uint64_t b);
struct node_message *node_message_new(enum peer_message_kind kind);
/* Takes ownership of `message`. */
void node_send(struct node *node, uint32_t to, struct node_message *message);
/* Halt because signed statements conflict. node_halt_blocks() handles a received
 * block at `index` that differs from ours, and does nothing unless its leader signed it.
 * node_halt_roots() handles publish_divergent(). */
void node_halt_blocks(struct node *node, uint64_t index);
void node_halt_roots(struct node *node);

/* node_effects.c */
/* Pass one event to Raft and turn its effects into actions. */
void node_feed(struct node *node, struct raft_event *event);
/* Report finished block verifications to Raft, in log order. */
void node_checks_advance(struct node *node);
void node_send_cosignature(struct node *node); /* our newest, to all peers */

/* node_members.c */
/* Decode the membership from a Config and remember its members. Returns false if the Config is
 * malformed. */
bool node_members_decode(struct node *node, struct bytes config,
                         struct raft_members *ret_members);
/* Return true if an applied event authorised this Config, or if it only adds a log key. */
bool node_members_expect(const struct node *node, struct bytes config);
void node_members_follow(struct node *node); /* call when the membership may have changed */
void node_members_tick(struct node *node);
/* Fill `ret_configs`, an array of RAFT_CONFIGS_MAX, with Raft's initial Configs. Errors:
 * TALLY_E_CORRUPT. */
TALLY_NODISCARD enum tally_err node_members_start(struct node *node,
                                                  const struct node_start *start,
                                                  uint64_t commit,
                                                  struct raft_config_at *ret_configs,
                                                  uint32_t *ret_count, struct tally_diag *diag);
/* Return the position of a member in raft_members(), or -1 if it is not there. */
int node_position(const struct node *node, uint32_t id);
void node_members_applied(struct node *node, const struct ledger_block_result *result);
bool node_members_due(const struct node *node); /* a leader may propose node->pending */

/* node_publish.c: the ledger's log key */
void node_log_key_held(struct node *node, const struct sign_key *key, bool shared);
/* Return true if this Config only adds a log key. Such a change needs no authorising event. */
bool node_log_key_names(const struct node *node, struct bytes config);
/* Decide whether the leader may propose such a Config, and build it. */
bool node_log_key_due(const struct node *node);
struct buffer *node_log_key_config(const struct node *node);

/* node_log.c: the rollback check */
void node_memory_tick(struct node *node);
void node_on_memory(struct node *node, uint32_t from, const struct peer_memory *memory);

/* node_lead.c: fitness to lead */
bool node_no_space(const struct node *node); /* appends are refused */
bool node_unfit(const struct node *node);    /* it must not lead */
enum tally_trouble node_trouble(const struct node *node);
void node_fit_tick(struct node *node);
void node_fit_prevote(struct node *node, const struct raft_message *prevote);
void node_fit_space(struct node *node, enum space_state space);
void node_fit_written(struct node *node, uint64_t took_ms); /* a write is durable */
void node_fit_clock(struct node *node, uint32_t from, uint64_t wall_ms);
bool node_fit_slow(const struct node *node); /* writes are slow for over an election timeout */

/* node_prefer.c */
void node_prefer_tick(struct node *node);
void node_prefer_fill(struct node *node, struct raft_message *message);          /* outgoing */
void node_prefer_message(struct node *node, const struct raft_message *message); /* incoming */
void node_prefer_restart(struct node *node, uint32_t id); /* restart its waiting time */

/* node_lead.c: propose any blocks that are due. */
void node_lead(struct node *node);
/* Return true while this leader's newest boundary is unpublished. */
bool node_lead_publishes(const struct node *node);

/* node_lead.c: every committed index that is sent must pass through one of the first two. */
void node_backlog_announce(struct node *node, uint64_t index);
/* Return the part of `commit` that other members may learn now, and announce it. */
uint64_t node_backlog_commit(struct node *node, uint64_t commit);
/* A linearizable read has begun. For a while, reads take priority over large batches. */
void node_backlog_note_read(struct node *node);

/* node_publish.c */
void node_published(struct node *node, enum publish_result result);
void node_sign_begin(struct node *node);
void node_signed(struct node *node, const struct peer_cosignature *signature);
void node_repeat_cosignature(struct node *node);
void node_applied(struct node *node, const struct node_event *event);

/* node_log.c */
struct slot *node_slot(struct node *node, uint64_t index); /* NULL: not a recent block */
/* Cache `block`, whose header must be valid, at `index`, adding a reference. */
struct slot *node_slot_put(struct node *node, uint64_t index, struct buffer *block);
void node_slots_truncate(struct node *node, uint64_t from);
void node_slots_evict(struct node *node);
/* Add to the write being assembled. Messages that wait for it are tagged with its number. */
void node_write_collect(struct node *node, const struct raft_effects *fx);
/* Return the number of the write that makes all requested changes durable, or 0 if they already
 * are. */
uint64_t node_write_newest(const struct node *node);
/* Start the collected write, unless one is in flight. */
void node_write_begin(struct node *node);
void node_hold(struct node *node, uint64_t write, uint32_t to, struct node_message *message);
void node_held_release(struct node *node); /* send messages whose write is durable */
void node_apply_begin(struct node *node);

/* node_forward.c */
/* Return why this node cannot have a leader act on its behalf, or NULL if it can. Static. */
const char *node_forward_obstacle(const struct node *node);
uint64_t node_forward_give_up_ms(const struct node *node); /* for a wait that begins now */
/* Adds a reference to `payload`, which may be NULL. */
void node_forward_send(struct node *node, uint32_t to, struct peer_forward forward,
                       struct buffer *payload);
/* Take the commit index from a leader's reply, and apply up to it without delay. */
void node_forward_learn(struct node *node, uint32_t from, const struct peer_forward *reply);
void node_forward_commit(struct node *node); /* call when blocks have arrived */
/* Returns false if there is no capacity for the append. There must be no obstacle. */
bool node_forward_append(struct node *node, const struct node_event *event);
void node_forward_transfer(struct node *node, struct bytes request);
void node_forward_relay(struct node *node, const struct node_event *event);
void node_on_forward(struct node *node, uint32_t from, const struct node_message *message);
/* Answer the forwarded appends that are complete, or whose response will not come. */
void node_forward_settle(struct node *node);
/* Answer E_TIMEOUT for those that await a response from `member`, or for all if it is 0. */
void node_forward_abandon(struct node *node, uint32_t member);

/* node_client.c */
void node_read_on_reply(struct node *node, uint32_t from, const struct peer_forward *reply);
void node_read_tick(struct node *node);
void node_client_wait(struct node *node, const struct node_event *event);
/* Allow reads of this and earlier rounds to be served once their read index is applied. */
void node_client_released(struct node *node, uint64_t round);
/* On a leader, start a read for a follower's request. */
void node_wait_read_for(struct node *node, uint32_t member, uint64_t id);
bool node_client_late(const struct node *node, uint64_t deadline_ms);
void node_client_append(struct node *node, const struct node_event *event);
/* Answer the requests that wait for these results. */
void node_client_applied(struct node *node, const struct ledger_block_result *result);
void node_client_published(struct node *node);
/* Return true if a request is waiting for a checkpoint. */
bool node_client_wants_proof(const struct node *node);
void node_client_expire(struct node *node);
void node_client_lost(struct node *node, uint64_t truncated_from); /* blocks >= it are gone */
void node_client_stepped_down(struct node *node);
void node_client_no_space(struct node *node); /* refuse appends not yet proposed */
/* Build a block body, possibly empty, from queued batches, and move them to `proposed` under
 * (block, term). */
struct buffer *node_client_body(struct node *node, uint64_t block, uint64_t term);
size_t node_client_queued_size(const struct node *node);

#endif
