/* peer_codec - Encodes and decodes the messages between members.
 *
 * The schema is proto/peer.proto. Decoding checks only structure, sizes and counts; raft and
 * publish check the meaning. Thread-safe. */
#ifndef NET_PEER_CODEC_H
#define NET_PEER_CODEC_H

#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/arena.h"
#include "base/buffer.h"
#include "base/bytes.h"
#include "base/limits.h"
#include "formats/receipt/links.h"
#include "net/peer_session.h"
#include "raft/raft.h"

/* The rollback check. A starting node asks each peer what it last acknowledged and cosigned,
 * because its database and safety file may both have been restored from an old copy. */
struct peer_memory {
    bool answer;                    /* false for a request, whose other fields are zero */
    uint64_t signed_size;           /* of the newest tree that it cosigned */
    uint64_t match;                 /* blocks that it acknowledged to us, if we lead */
    uint64_t last_index, last_term; /* end of our log, which bounds what it can have had */
};

/* What a node needs to connect to a member. Members also send it to a node whose log does not
 * contain that member yet. */
struct peer_introduction {
    uint32_t member;
    uint64_t incarnation;         /* any other value is rejected: docs/internals/consensus.md */
    uint8_t public_key[32];       /* its peer key */
    uint8_t tls_key[32];          /* of its certificate; zeros: none */
    char url[LIMIT_URL_SIZE + 1]; /* where it listens: tls+tcp:// or tcp:// */
};

/* A request for, or a copy of, a block that is damaged on the requester's disk. */
struct peer_block {
    uint64_t index;
    struct bytes block; /* borrowed; empty in a request */
};

/* Messages that distribute the ledger's log key; see run/peers/log_key.c. */
enum peer_log_key_kind {
    PEER_LOG_KEY_OFFER = 1,
    PEER_LOG_KEY_ASK = 2,
    PEER_LOG_KEY_GIVE = 3,
    PEER_LOG_KEY_HELD = 4,
};
struct peer_log_key {
    enum peer_log_key_kind kind;
    uint8_t public_key[32];
    uint8_t fresh_key[32], signature[64]; /* ASK */
    uint8_t sealed[80];                   /* GIVE */
};

/* Messages with which a follower serves requests that need the leader; see proto/peer.proto. */
enum peer_forward_kind {
    PEER_FORWARD_READ = 1,
    PEER_FORWARD_READ_REPLY = 2,
    PEER_FORWARD_BOUNDARY = 3,
    PEER_FORWARD_REQUEST = 4,
    PEER_FORWARD_RESPONSE = 5,
};
struct peer_forward {
    enum peer_forward_kind kind;
    uint64_t id, term, index, wall_ms;
};
enum { PEER_FORWARD_CONTROL_SIZE = 4096 }; /* a larger payload uses the bulk channel */

/* A member's report on its links; see run/peers/link_reports.c. `report.member` is not sent,
 * because the session identifies the sender. */
struct peer_links {
    uint64_t ping_us, echo_us; /* 0: absent */
    struct links_report report;
};

/* The values are the numbers of the fields of PeerMessage. */
enum peer_message_kind {
    PEER_MESSAGE_RAFT = 1,
    PEER_MESSAGE_COSIGNATURE = 2,
    PEER_MESSAGE_MEMORY = 3,
    PEER_MESSAGE_INTRODUCTION = 4,
    PEER_MESSAGE_BLOCK = 5,
    PEER_MESSAGE_LOG_KEY = 6,
    PEER_MESSAGE_FORWARD = 7,
    PEER_MESSAGE_LINKS = 8,
};

enum { PEER_COSIGNATURE_BYTES = 72 }; /* u64 time || Ed25519 signature */

/* One member's statement: every record below `size` is on my disk, I verified every signature
 * and reproduced every decision; the tree has this root. */
struct peer_cosignature {
    uint32_t member;
    uint64_t size;
    struct tally_hash root;
    uint8_t bytes[PEER_COSIGNATURE_BYTES];
};

struct peer_message {
    enum peer_message_kind kind;
    struct raft_message raft;            /* RAFT */
    struct bytes blocks[RAFT_BATCH_MAX]; /* RAFT_APPEND: raft.entries_count blocks, borrowed */
    struct peer_memory memory;           /* MEMORY */
    struct peer_cosignature cosignature; /* COSIGNATURE */
    struct peer_introduction introduction; /* INTRODUCTION */
    struct peer_block block;               /* BLOCK */
    struct peer_log_key log_key;           /* LOG_KEY */
    struct peer_forward forward;           /* FORWARD */
    struct peer_links links;               /* LINKS */
    struct bytes payload; /* FORWARD: borrowed; empty except in a REQUEST or RESPONSE */
};

/* The channel a message travels on: appends, blocks and large payloads are bulk, and all else
 * is control. */
enum peer_channel peer_message_channel(const struct peer_message *message);

/* Encode a message. `raft.from`, `to` and `after_persist` are not sent, nor are fields that
 * raft.h does not list for the type. Errors: TALLY_E_TOO_LARGE (above PEER_NET_MESSAGE_MAX),
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err peer_message_encode(const struct peer_message *message,
                                                   struct buffer **ret_bytes,
                                                   struct tally_diag *diag);
/* Decode a message from member `from` to `self`, which become raft.from and raft.to.
 * Borrowed data lives in `arena`. Errors: TALLY_E_TOO_LARGE, TALLY_E_MALFORMED (not canonical,
 * a wrong size or count, or a field that is invalid for the type), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err peer_message_decode(struct bytes bytes, uint32_t from,
                                                   uint32_t self, struct arena *arena,
                                                   struct peer_message *ret_message,
                                                   struct tally_diag *diag);

#endif
