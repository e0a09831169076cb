/* lone_node - A harness for member 1 of a three-member cluster, in which the test plays the
 * disk, the workers and the peers.
 *
 * A job starts when the node requests it and completes when the test finishes it. The node's
 * messages and responses are recorded for the test to inspect. The store is in memory. A
 * failure is a bug in the test, and aborts it. Not thread-safe. */
#ifndef SUPPORT_LONE_NODE_H
#define SUPPORT_LONE_NODE_H

#include "core/node.h"
#include "run/jobs/jobs.h"
#include "support/ledger/ledger_fixture.h"

enum { LONE_KEPT_MAX = 512 };

struct lone_node {
    struct fixture fixture;
    struct fixture_chain chain; /* for blocks that the test makes as another leader */
    struct publish_config publish;
    struct store *store;
    struct ledger *ledger;
    struct node *node;
    uint64_t now_ms, wall_ms;
    struct node_action kept[LONE_KEPT_MAX]; /* jobs, messages, answers; oldest first */
    size_t kept_count;
    bool halted;
    bool reading;                  /* the ledger, its ticks say */
    const char *watched;           /* a line of its log, or NULL: ... */
    uint32_t watched_count;        /* ... how often it was there, ... */
    uint64_t watched_a, watched_b; /* ... and what it said last */
};

/* A node right after its start; `signed_size`: what its witness says it signed. */
void lone_node_open(struct lone_node *ret_lone, uint64_t signed_size);
/* The same, member 1 of so many. */
void lone_node_open_of(struct lone_node *ret_lone, uint32_t members_count);
/* The same, whose store cannot be written. */
void lone_node_open_read_only(struct lone_node *ret_lone);
/* The same, which cannot apply its next block. */
void lone_node_open_stuck(struct lone_node *ret_lone);
/* The same, whose log is gone; the witness says that block `last`, of term 3, was in it. */
void lone_node_open_lost(struct lone_node *ret_lone, uint64_t last);
/* The same at the newest feature level; `lost` may be 0. */
void lone_node_open_newest(struct lone_node *ret_lone, uint64_t lost);
void lone_node_close(struct lone_node *lone);

/* One event; what it leads to is kept. */
void lone_node_step(struct lone_node *lone, struct node_event *event);
/* So much time passes, with ticks in it and one at its end. */
void lone_node_tick(struct lone_node *lone, uint64_t after_ms);
/* Time passes until a checkpoint is due that nobody waits for, while member 2 follows. */
void lone_node_rest(struct lone_node *lone);
/* So much time passes, and the process does not run. */
void lone_node_pause(struct lone_node *lone, uint64_t for_ms);
/* Messages from a member. `raft` gets its ends; `block` may be NULL. */
void lone_node_hear(struct lone_node *lone, uint32_t from, struct raft_message raft,
                    const struct bytes *block);
void lone_node_hear_memory(struct lone_node *lone, uint32_t from,
                           const struct peer_memory *memory);
/* Both peers say that they remember nothing: now it may vote. */
void lone_node_remembered(struct lone_node *lone);
/* Make it lead its next term; its own blocks of that are durable. */
void lone_node_elect(struct lone_node *lone);
/* Open one that leads, with the first block of its term committed. */
void lone_node_lead(struct lone_node *ret_lone);
/* A batch of one event that creates a model, borrowed from the fixture. */
struct bytes lone_node_batch(struct lone_node *lone, const char *subject);
/* An append of these batch bytes. */
void lone_node_append(struct lone_node *lone, uint64_t handle, struct bytes batch,
                      uint64_t deadline_ms);
/* A member acknowledges all blocks up to `match` in the node's term. */
void lone_node_acknowledge(struct lone_node *lone, uint32_t from, uint64_t match);

/* A member cosigns the newest boundary, or the given one. */
void lone_node_cosign(struct lone_node *lone, uint32_t from);
void lone_node_cosign_boundary(struct lone_node *lone, uint32_t from,
                               struct ledger_boundary boundary);

/* The oldest kept action of this type, NULL: none. SEND: only messages of this raft type (0:
 * any) to this member (0: any). */
const struct node_action *lone_node_find(const struct lone_node *lone,
                                         enum node_action_type type,
                                         enum raft_message_type message, uint32_t to);
/* Is a message of this type to this member kept? An action of this type? */
bool lone_node_sent(const struct lone_node *lone, enum raft_message_type type, uint32_t to);
bool lone_node_asked(const struct lone_node *lone, enum node_action_type type);
/* A member with the best of all logs asks for the vote of `term`. */
void lone_node_ask_vote(struct lone_node *lone, uint32_t from, uint64_t term);
/* The kept answer to an append, NULL: none. */
const struct node_action *lone_node_answer(const struct lone_node *lone, uint64_t handle);
/* Finish the oldest job of this type: WRITE, VERIFY (as `ok`), APPLY or SIGN. */
void lone_node_finish(struct lone_node *lone, enum node_action_type type, bool ok);
/* Finish jobs until none is left. */
void lone_node_settle(struct lone_node *lone);
/* Forget kept messages and answers. */
void lone_node_forget(struct lone_node *lone);

#endif
