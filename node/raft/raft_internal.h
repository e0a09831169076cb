/* raft_internal - The Raft state, and the functions that its files share.
 *   raft.c              raft_step(), terms, timers, durability and log events
 *   raft_log.c          the ring of entries
 *   raft_members.c      membership, and the leader's per-member progress
 *   raft_election.c     pre-vote, vote and leadership transfer
 *   raft_read.c         heartbeat rounds for ReadIndex
 *   raft_replication.c  the leader's side of AppendEntries, and commit
 *   raft_follower.c     the follower's side of AppendEntries */
#ifndef RAFT_RAFT_INTERNAL_H
#define RAFT_RAFT_INTERNAL_H

#include "raft/raft.h"

/* The replication mode for one member. */
enum raft_feed {
    RAFT_FEED_PROBE,    /* find the match index, one message at a time */
    RAFT_FEED_STREAM,   /* the log matches, so keep the window full */
    RAFT_FEED_BACKFILL, /* its next block is older than the ring and is read from disk */
};

struct raft_sent {
    uint64_t last; /* last entry of the message */
    uint64_t size;
};

struct raft_progress {
    uint32_t id;
    uint64_t leave_at_ms;           /* when a removed member is dropped; 0: current */
    uint64_t round;                 /* newest round of reads that it answered */
    uint64_t match, received, next; /* match <= received < next */
    enum raft_feed feed;
    bool probe_sent;
    bool flows;                      /* it accepted blocks since the last probe */
    bool below;                      /* it reported that its log ends before the ring */
    bool probe_again;                /* no reply; probe again without blocks */
    bool lost;                       /* its log was rolled back, so it acknowledges nothing */
    uint32_t stalls;                 /* timeouts since `received` advanced, up to STALLS_MAX */
    uint64_t unacked_size;           /* an estimate of the bytes sent above `match` */
    uint64_t heard_ms;               /* its last message of our term; 0: never */
    uint64_t progress_ms;            /* when `received` advanced or nothing was in flight */
    uint32_t sent_first, sent_count; /* messages in flight, oldest first */
    uint64_t sent_size;
    struct raft_sent sent[LIMIT_INFLIGHT_BLOCKS];
};

struct raft {
    struct raft_config config;
    uint64_t now_ms, random; /* of the event that is handled */
    struct raft_effects *fx; /* of the step that runs */

    /* persistent (figure 3.1) */
    uint64_t term;
    uint32_t vote;
    uint64_t hard_term;                /* the newest term that is surely on our disk */
    uint64_t first, last;              /* entries known: first <= settled, last >= commit */
    struct raft_entry ring[RAFT_RING]; /* by index % RAFT_RING */

    /* volatile */
    enum raft_role role;
    uint32_t leader;
    uint64_t commit;
    uint64_t durable, durable_term; /* end of our log on our disk */
    uint64_t verified;              /* signatures checked up to here */
    uint64_t verify_asked;
    uint64_t settled;         /* committed, durable and verified up to here */
    uint64_t unsettled_size;  /* bytes above that */
    uint64_t matched;         /* follower: our log matches the leader's up to here */
    uint64_t matched_term;    /* that leader's term, in which its log only grows */
    uint64_t told;            /* `match` of our last reply to it */
    uint64_t acked;           /* highest match sent to any leader since startup */
    uint64_t distrusted_term; /* its leader sent a bad block */
    uint64_t leader_heard_ms; /* when a leader was heard last */
    uint64_t campaign_at_ms;  /* without a leader until then: campaign */
    uint32_t elections;       /* started since there last was a leader */
    uint32_t granted;         /* bitmap of votes, in raft_members() order */
    bool handover;            /* our candidacy was asked for by the leader */
    bool mute;                /* do not vote until the rollback check is done */
    bool unfit;               /* of the event that is handled */
    struct raft_lost lost;
    uint32_t successor;      /* the transfer target, which may be this node */
    uint64_t successor_term; /* the term whose leader named it */

    /* by index, ascending: the newest committed Config, and those above; the last is in force
     */
    struct raft_config_at configs[RAFT_CONFIGS_MAX];
    uint32_t configs_count;

    /* leader */
    bool term_started;
    uint64_t heartbeat_at_ms, quorum_check_at_ms;
    uint64_t disk_moved_ms;               /* our disk finished a write, or had none to do */
    uint64_t transfer_until_ms;           /* deadline of the transfer; 0: none */
    uint32_t declined;                    /* the target of the last failed transfer */
    bool transfer_sent;                   /* TIMEOUT_NOW was sent */
    uint64_t round_sent, round_confirmed; /* of reads; they only grow */
    bool round_wanted;                    /* reads wait for the round after the one sent */
    uint32_t peers_count;
    struct raft_progress peers[RAFT_PEERS_MAX]; /* ourselves included */
};

/* raft.c */
void raft_note(struct raft *raft, enum raft_note_code code, uint64_t a, uint64_t b);
struct raft_message *raft_message_add(struct raft *raft, enum raft_message_type type,
                                      uint32_t to);
void raft_hard_state_changed(struct raft *raft);
void raft_step_down(struct raft *raft, enum step_down_reason reason);
void raft_campaign_later(struct raft *raft);

/* raft_members.c */
/* Return true if this is a valid membership for a Config. */
bool raft_members_valid(const struct raft_members *members);
uint32_t raft_position(const struct raft *raft, uint32_t id); /* count: not a member */
uint32_t raft_majority(const struct raft *raft);
bool raft_was_voter(const struct raft *raft);   /* by the Config before an uncommitted one */
bool raft_config_fits(const struct raft *raft); /* for one more Config above the commit index */
void raft_members_append(struct raft *raft, uint64_t index, const struct raft_members *members);
void raft_members_truncate(struct raft *raft, uint64_t from);
void raft_members_settle(struct raft *raft); /* drop Configs superseded by a committed one */
/* Return the leader's progress record for a member, or NULL. */
struct raft_progress *raft_peer_find(struct raft *raft, uint32_t id);
void raft_peers_open(struct raft *raft);  /* on becoming leader */
void raft_peers_leave(struct raft *raft); /* forget removed members whose time is over */

/* raft_log.c */
uint64_t raft_term_at(const struct raft *raft, uint64_t index); /* in the ring */
/* `members`: of a Config, or NULL. */
void raft_log_append(struct raft *raft, const struct raft_entry *entry,
                     const struct raft_members *members);
void raft_log_truncate(struct raft *raft, uint64_t from);
/* Move `settled` as far as commit, durable and verified allow. */
void raft_log_settle(struct raft *raft);
/* Return true if a follower has capacity for a block of `size` bytes. */
bool raft_log_fits(const struct raft *raft, uint32_t size);
uint64_t raft_own_match(const struct raft *raft); /* durable and verified up to here */

/* raft_election.c */
void raft_campaign(struct raft *raft);
/* Return true for a sole voter that waits for its own vote to become durable. */
bool raft_has_won(const struct raft *raft);
void raft_on_prevote(struct raft *raft, const struct raft_message *m);
void raft_on_vote(struct raft *raft, const struct raft_message *m);
void raft_on_vote_reply(struct raft *raft, const struct raft_message *m);
/* Return true if a leader was in contact so recently that an election would be disruptive. */
bool raft_leader_alive(const struct raft *raft);
void raft_transfer_begin(struct raft *raft, uint32_t to); /* RAFT_NOBODY: choose */
void raft_transfer_advance(struct raft *raft);            /* leader: at the end of every step */
void raft_on_timeout_now(struct raft *raft, const struct raft_message *m);
/* Return true if this vote request belongs to a transfer that our leader announced. */
bool raft_transfer_allows(const struct raft *raft, const struct raft_message *m);

/* raft_read.c */
void raft_read_begin(struct raft *raft);
void raft_read_advance(struct raft *raft); /* leader: at the end of every step */

/* raft_replication.c */
void raft_lead(struct raft *raft);
void raft_on_append_reply(struct raft *raft, const struct raft_message *m);
void raft_on_range_sent(struct raft *raft, uint32_t to, uint64_t first, uint64_t last,
                        uint64_t size);
void raft_peer_reset(struct raft *raft, uint32_t id);
void raft_heartbeats(struct raft *raft);
void raft_tell(struct raft *raft, uint64_t index);
void raft_replicate(struct raft *raft);      /* fill every window */
void raft_commit_advance(struct raft *raft); /* leader: count what is acknowledged */

/* raft_follower.c */
void raft_on_append(struct raft *raft, const struct raft_message *m,
                    const struct raft_entry *entries,
                    const struct raft_members *const *members);
void raft_on_remembered(struct raft *raft, const struct raft_lost *lost);
void raft_on_committed(struct raft *raft, uint64_t term, uint64_t index);
void raft_on_heartbeat(struct raft *raft, const struct raft_message *m);
void raft_acknowledge_more(struct raft *raft); /* only if the match index has advanced */

#endif
