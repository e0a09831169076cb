/* tally/node_status.h - The state of one node, which tally_client_status() returns.
 * Include tally/client.h, which includes this header. Points in time are milliseconds since
 * 1970. A field whose name ends in `_count` is the length of the array before it. */
#ifndef TALLY_NODE_STATUS_H
#define TALLY_NODE_STATUS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/client_types.h>

#ifdef __cplusplus
extern "C" {
#endif

/* One member of the cluster, as the responding node sees it. */
struct tally_member_status {
    uint32_t id;           /* The member's id. */
    const char *name;      /* The member's name. */
    const char *site;      /* The member's site. */
    uint64_t match;        /* The number of blocks on its disk, as far as the leader knows. */
    bool reachable;        /* The responding node has recently received a message from it. */
    uint64_t heard_ms_ago; /* The time since the member's last message, in milliseconds. */
    bool voter;            /* True for a voter, false for a learner. */
};

/* The reason why a node cannot lead, or cannot acknowledge blocks. If several reasons apply,
 * the node reports the first. From TALLY_TROUBLE_READ_ONLY to TALLY_TROUBLE_CLOCK_LATE, the
 * node acknowledges nothing. With the later values it acknowledges blocks but must not lead. */
enum tally_trouble {
    /* The node is healthy. */
    TALLY_TROUBLE_NONE,
    /* The node's disk was full when it started. */
    TALLY_TROUBLE_READ_ONLY,
    /* The node's disk is full. */
    TALLY_TROUBLE_DISK_FULL,
    /* The node has lost part of its log and is fetching it from the other members. */
    TALLY_TROUBLE_LOG_LOST,
    /* The node's clock is behind the timestamps of the leader's blocks. */
    TALLY_TROUBLE_CLOCK_LATE,
    /* The node's disk is nearly full. */
    TALLY_TROUBLE_DISK_LOW,
    /* The node's clock disagrees with those of the other members. */
    TALLY_TROUBLE_CLOCK_WRONG,
    /* The timestamp of the node's newest block is in the future. */
    TALLY_TROUBLE_BLOCK_EARLY,
    /* The node has just started and is reading its ledger before it applies events. */
    TALLY_TROUBLE_READS,
    /* The node is waiting for the other members to report what it had acknowledged. */
    TALLY_TROUBLE_ASKS,
    /* The node cannot apply a committed block, and gives no yes. This reason is reported before
     * any other. */
    TALLY_TROUBLE_APPLY_FAILED
};

/* What a member reports about its link to one other member. */
struct tally_link_status {
    uint32_t member; /* The id of the other member. */
    bool heard;      /* A message from the other member arrived in the last four seconds. */
    bool connected;  /* The connection that the reporting member opens to it is established. */
    /* The shortest recent round-trip time in microseconds, or 0 if the other member has
     * answered no recent measurement. */
    uint32_t round_trip_us;
};

/* What one member reports about itself and about its links to the others. */
struct tally_link_report {
    uint32_t member;       /* The id of the reporting member. */
    uint32_t trouble_kind; /* Its enum tally_trouble. */
    uint32_t election_ms;  /* Its election timeout in milliseconds. */
    /* One entry for each other member that it knows. */
    const struct tally_link_status *links;
    size_t links_count;
};

/* The state of one node, from tally_client_status(). */
struct tally_status_result {
    /* The name of the ledger. */
    const char *ledger;
    /* The id of the ledger. */
    uint8_t ledger_id[32];
    /* The origin line of the ledger's checkpoints. */
    const char *origin;
    /* The member id of the responding node. */
    uint32_t node_id;
    /* The name of the responding node. */
    const char *node_name;
    /* "follower", "candidate" or "leader". */
    const char *role;
    /* The node's Raft term. */
    uint64_t term;
    /* The member id of the leader, or 0 if it is unknown. */
    uint32_t leader_id;
    /* How far the node's Raft log reaches, in blocks. */
    uint64_t blocks_last;
    /* How far that log is committed. */
    uint64_t blocks_committed;
    /* How far that log is applied. */
    uint64_t blocks_applied;
    /* The number of records that the node has applied. */
    uint64_t records;
    /* The number of records that the newest checkpoint covers. */
    uint64_t published;
    /* The newest checkpoint, as a signed note; empty before the first one. */
    struct tally_bytes checkpoint;
    /* The members of the cluster. */
    const struct tally_member_status *members;
    size_t members_count;
    /* The ledger time of the last record. */
    uint64_t time_ms;
    /* The number of bytes that the node's process has written. */
    uint64_t disk_written;
    /* How long the node has been running. */
    uint64_t uptime_ms;
    /* The version of the node's program. */
    const char *version;
    /* The encoded Config message (proto/event.proto) that is in force. */
    struct tally_bytes config;
    /* The id that the next new member will get. */
    uint32_t next_member;
    /* Why the node cannot lead or acknowledge blocks, as text; "" if it can. */
    const char *trouble;
    /* The wall-clock time at which the node had last read and verified all of its stored data,
     * or 0 if it has not done so since it started. */
    uint64_t scrubbed_ms;
    /* The number of records that this verification covered. */
    uint64_t scrubbed_records;
    /* The version of the policy that applies to a new record, or 0 if there is none. */
    uint64_t policy_version;
    /* The feature level whose rules decide the next record. */
    uint32_t feature_level;
    /* The node's signed statement that it supports the next feature level; empty if it does not
     * support that level. */
    struct tally_bytes level_support;
    /* `trouble` as an enum tally_trouble. A newer node can report values that are not
     * listed. */
    uint32_t trouble_kind;
    uint32_t readers; /* A checksum of the node's rules for readers; 0 if anyone may read. */
    uint32_t reading_flags; /* Bits of enum tally_reading. */
    uint64_t clock_ms;      /* The node's wall clock, since 1970. */
    /* The node's own report, followed by those that other members sent it in the last three
     * seconds. */
    const struct tally_link_report *reports;
    size_t reports_count;
};

/* Where a node's rules for readers come from. */
enum tally_reading {
    /* The ledger restricts reading, and the node enforces that. */
    TALLY_READING_RECORDED = 1,
    /* The node also has rules that the ledger does not record. */
    TALLY_READING_LOCAL_RULES = 2,
    /* The node's files revoke a certificate that the ledger admits. */
    TALLY_READING_LOCAL_REVOCATIONS = 4,
    /* The node may lack the ledger's rules, and serves no records until it has caught up. */
    TALLY_READING_BEHIND = 8,
    /* A reader certificate that is in use, or an authority of the readers, expires soon. */
    TALLY_READING_EXPIRES = 16,
};

#ifdef __cplusplus
}
#endif

#endif
