#include "net/peer_codec.h"

#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "client/rpc/proto.h"
#include "formats/event/canon.h"
#include "net/peer_net.h"
#include "peer.pb-c.h"

_Static_assert((int)RAFT_PREVOTE == (int)TALLY__RAFT_TYPE__RAFT_TYPE_PREVOTE, "type");
_Static_assert((int)RAFT_PREVOTE_REPLY == (int)TALLY__RAFT_TYPE__RAFT_TYPE_PREVOTE_REPLY,
               "type");
_Static_assert((int)RAFT_VOTE == (int)TALLY__RAFT_TYPE__RAFT_TYPE_VOTE, "type");
_Static_assert((int)RAFT_VOTE_REPLY == (int)TALLY__RAFT_TYPE__RAFT_TYPE_VOTE_REPLY, "type");
_Static_assert((int)RAFT_APPEND == (int)TALLY__RAFT_TYPE__RAFT_TYPE_APPEND, "type");
_Static_assert((int)RAFT_APPEND_REPLY == (int)TALLY__RAFT_TYPE__RAFT_TYPE_APPEND_REPLY, "type");
_Static_assert((int)RAFT_HEARTBEAT == (int)TALLY__RAFT_TYPE__RAFT_TYPE_HEARTBEAT, "type");
_Static_assert((int)RAFT_TIMEOUT_NOW == (int)TALLY__RAFT_TYPE__RAFT_TYPE_TIMEOUT_NOW, "type");

/* The protobuf structs of a message that is being encoded. */
struct wire {
    Tally__PeerMessage message;
    Tally__RaftMessage raft;
    Tally__Cosignature cosignature;
    Tally__Memory memory;
    Tally__Introduction introduction;
    Tally__Block block;
    Tally__LogKey log_key;
    Tally__Forward forward;
    Tally__PeerLinks links;
    Tally__PeerLink link[LIMIT_MEMBERS], *link_list[LIMIT_MEMBERS];
    ProtobufCBinaryData blocks[RAFT_BATCH_MAX];
};

enum peer_channel peer_message_channel(const struct peer_message *message)
{
    /* A probe without blocks must not overtake the blocks that it asks about. */
    const bool append = message->kind == PEER_MESSAGE_RAFT && message->raft.type == RAFT_APPEND;

    if (message->kind == PEER_MESSAGE_FORWARD)
        return message->payload.size > PEER_FORWARD_CONTROL_SIZE ? PEER_BULK : PEER_CONTROL;
    return append || (message->kind == PEER_MESSAGE_BLOCK && message->block.block.size > 0)
               ? PEER_BULK
               : PEER_CONTROL;
}

/* ---- encoding ---- */

static void fill_raft(const struct peer_message *from, struct wire *wire)
{
    const struct raft_message *raft = &from->raft;

    tally__raft_message__init(&wire->raft);
    wire->raft.type = (Tally__RaftType)raft->type;
    wire->raft.term = raft->term;
    switch (raft->type) {
    case RAFT_VOTE:
    case RAFT_PREVOTE:
        wire->raft.handover = raft->type == RAFT_VOTE && raft->handover;
        wire->raft.last_index = raft->last_index;
        wire->raft.last_term = raft->last_term;
        return;
    case RAFT_PREVOTE_REPLY:
    case RAFT_VOTE_REPLY:
        wire->raft.granted = raft->granted;
        return;
    case RAFT_APPEND:
        ASSERT(raft->entries_count <= RAFT_BATCH_MAX);
        wire->raft.prev_index = raft->prev_index;
        wire->raft.prev_term = raft->prev_term;
        wire->raft.prev_hash = canon_data(raft->prev_hash.bytes, sizeof raft->prev_hash.bytes);
        wire->raft.commit = raft->commit;
        for (uint32_t i = 0; i < raft->entries_count; i++)
            wire->blocks[i] = canon_data(from->blocks[i].data, from->blocks[i].size);
        wire->raft.n_blocks = raft->entries_count;
        wire->raft.blocks = wire->blocks;
        return;
    case RAFT_APPEND_REPLY:
        wire->raft.prev_index = raft->prev_index;
        wire->raft.rejected = raft->rejected;
        wire->raft.match = raft->match;
        wire->raft.received = raft->received;
        wire->raft.hint_index = raft->hint_index;
        wire->raft.hint_term = raft->hint_term;
        wire->raft.round = raft->round;
        wire->raft.lost = raft->lost;
        wire->raft.wall_ms = raft->wall_ms;
        wire->raft.priority = raft->priority;
        wire->raft.ready = raft->ready;
        return;
    case RAFT_HEARTBEAT:
        wire->raft.commit = raft->commit;
        wire->raft.round = raft->round;
        wire->raft.successor = raft->successor;
        return;
    case RAFT_TIMEOUT_NOW:
        wire->raft.pinned = raft->pinned;
        return;
    }
    UNREACHABLE("type of a raft message");
}

static void fill_log_key(const struct peer_log_key *from, struct wire *wire)
{
    Tally__LogKey *to = &wire->log_key;

    tally__log_key__init(to);
    to->kind = (Tally__LogKeyKind)from->kind;
    to->public_key = canon_data(from->public_key, sizeof from->public_key);
    if (from->kind == PEER_LOG_KEY_ASK) {
        to->fresh_key = canon_data(from->fresh_key, sizeof from->fresh_key);
        to->signature = canon_data(from->signature, sizeof from->signature);
    }
    if (from->kind == PEER_LOG_KEY_GIVE)
        to->sealed = canon_data(from->sealed, sizeof from->sealed);
    wire->message.log_key = to;
}

static void fill_forward(const struct peer_message *from, struct wire *wire)
{
    Tally__Forward *to = &wire->forward;

    tally__forward__init(to);
    to->kind = (Tally__ForwardKind)from->forward.kind;
    to->id = from->forward.id;
    to->term = from->forward.term;
    to->index = from->forward.index;
    to->wall_ms = from->forward.wall_ms;
    to->payload = canon_data(from->payload.data, from->payload.size);
    wire->message.forward = to;
}

static void fill_links(const struct peer_links *from, struct wire *wire)
{
    Tally__PeerLinks *to = &wire->links;

    ASSERT(from->report.count <= LIMIT_MEMBERS);
    tally__peer_links__init(to);
    to->ping_us = from->ping_us;
    to->echo_us = from->echo_us;
    to->trouble_kind = from->report.trouble_kind;
    to->election_ms = from->report.election_ms;
    for (uint32_t i = 0; i < from->report.count; i++) {
        Tally__PeerLink *link = wire->link_list[i] = &wire->link[i];

        tally__peer_link__init(link);
        link->member = from->report.links[i].member;
        link->heard = from->report.links[i].heard;
        link->connected = from->report.links[i].connected;
        link->round_trip_us = from->report.links[i].round_trip_us;
    }
    to->n_links = from->report.count;
    to->links = wire->link_list;
    wire->message.links = to;
}

static void fill(const struct peer_message *from, struct wire *wire)
{
    tally__peer_message__init(&wire->message);
    wire->message.body_case = (Tally__PeerMessage__BodyCase)from->kind;
    switch (from->kind) {
    case PEER_MESSAGE_RAFT:
        fill_raft(from, wire);
        wire->message.raft = &wire->raft;
        return;
    case PEER_MESSAGE_COSIGNATURE:
        tally__cosignature__init(&wire->cosignature);
        wire->cosignature.member = from->cosignature.member;
        wire->cosignature.size = from->cosignature.size;
        wire->cosignature.root =
            canon_data(from->cosignature.root.bytes, sizeof from->cosignature.root.bytes);
        wire->cosignature.signature =
            canon_data(from->cosignature.bytes, sizeof from->cosignature.bytes);
        wire->message.cosignature = &wire->cosignature;
        return;
    case PEER_MESSAGE_MEMORY:
        tally__memory__init(&wire->memory);
        wire->memory.answer = from->memory.answer;
        wire->memory.signed_size = from->memory.signed_size;
        wire->memory.match = from->memory.match;
        wire->memory.last_index = from->memory.last_index;
        wire->memory.last_term = from->memory.last_term;
        wire->message.memory = &wire->memory;
        return;
    case PEER_MESSAGE_INTRODUCTION:
        tally__introduction__init(&wire->introduction);
        wire->introduction.member = from->introduction.member;
        wire->introduction.incarnation = from->introduction.incarnation;
        wire->introduction.peer_key =
            canon_data(from->introduction.public_key, sizeof from->introduction.public_key);
        if (sign_key_given(from->introduction.tls_key)) /* a member may have none */
            wire->introduction.tls_key =
                canon_data(from->introduction.tls_key, sizeof from->introduction.tls_key);
        wire->introduction.url = (char *)(uintptr_t)from->introduction.url;
        wire->message.introduction = &wire->introduction;
        return;
    case PEER_MESSAGE_BLOCK:
        tally__block__init(&wire->block);
        wire->block.index = from->block.index;
        wire->block.block = canon_data(from->block.block.data, from->block.block.size);
        wire->message.block = &wire->block;
        return;
    case PEER_MESSAGE_LOG_KEY:
        fill_log_key(&from->log_key, wire);
        return;
    case PEER_MESSAGE_FORWARD:
        fill_forward(from, wire);
        return;
    case PEER_MESSAGE_LINKS:
        fill_links(&from->links, wire);
        return;
    }
    UNREACHABLE("kind of a peer message");
}

enum tally_err peer_message_encode(const struct peer_message *message,
                                   struct buffer **ret_bytes, struct tally_diag *diag)
{
    struct wire wire;

    fill(message, &wire);
    return proto_encode(&wire.message, PEER_NET_MESSAGE_MAX, ret_bytes, diag);
}

/* ---- decoding ---- */

static enum tally_err refuse(struct tally_diag *diag, const char *what)
{
    return fail(diag, TALLY_E_MALFORMED, "%s", what);
}

/* Copy a field that must have `size` bytes. Returns false if it has another size. */
static bool take_fixed(ProtobufCBinaryData from, uint8_t *to, size_t size)
{
    if (from.len == size && size > 0) memcpy(to, from.data, size);
    return from.len == size;
}

/* peer_message_decode() refuses the fields that the message's type does not have. */
static enum tally_err take_raft(const Tally__RaftMessage *from, struct peer_message *to,
                                struct tally_diag *diag)
{
    if (from->type < TALLY__RAFT_TYPE__RAFT_TYPE_PREVOTE ||
        from->type > TALLY__RAFT_TYPE__RAFT_TYPE_TIMEOUT_NOW)
        return refuse(diag, "unknown Raft message type");
    to->raft = (struct raft_message){.type = (enum raft_message_type)from->type,
                                     .term = from->term,
                                     .handover = from->handover != 0,
                                     .last_index = from->last_index,
                                     .last_term = from->last_term,
                                     .granted = from->granted != 0,
                                     .prev_index = from->prev_index,
                                     .prev_term = from->prev_term,
                                     .commit = from->commit,
                                     .rejected = from->rejected != 0,
                                     .match = from->match,
                                     .received = from->received,
                                     .hint_index = from->hint_index,
                                     .hint_term = from->hint_term,
                                     .round = from->round,
                                     .lost = from->lost != 0,
                                     .wall_ms = from->wall_ms,
                                     .priority = from->priority,
                                     .ready = from->ready != 0,
                                     .successor = from->successor,
                                     .pinned = from->pinned != 0};
    if (to->raft.type != RAFT_APPEND) return TALLY_OK;
    if (!take_fixed(from->prev_hash, to->raft.prev_hash.bytes, sizeof to->raft.prev_hash.bytes))
        return refuse(diag, "prev_hash must be 32 bytes long");
    if (from->n_blocks > RAFT_BATCH_MAX)
        return refuse(diag, "the message contains too many blocks");
    to->raft.entries_count = (uint32_t)from->n_blocks;
    for (size_t i = 0; i < from->n_blocks; i++)
        to->blocks[i] = bytes_of(from->blocks[i].data, from->blocks[i].len);
    return TALLY_OK;
}

static enum tally_err take_cosignature(const Tally__Cosignature *from, struct peer_message *to,
                                       struct tally_diag *diag)
{
    if (!take_fixed(from->root, to->cosignature.root.bytes, sizeof to->cosignature.root.bytes))
        return refuse(diag, "the root must be 32 bytes long");
    if (!take_fixed(from->signature, to->cosignature.bytes, sizeof to->cosignature.bytes))
        return refuse(diag, "the cosignature must be 72 bytes long");
    to->cosignature.member = from->member;
    to->cosignature.size = from->size;
    return TALLY_OK;
}

static enum tally_err take_introduction(const Tally__Introduction *from,
                                        struct peer_message *to, struct tally_diag *diag)
{
    struct peer_introduction *introduction = &to->introduction;

    if (!take_fixed(from->peer_key, introduction->public_key,
                    sizeof introduction->public_key) ||
        (from->tls_key.len != 0 &&
         !take_fixed(from->tls_key, introduction->tls_key, sizeof introduction->tls_key)))
        return refuse(diag, "a key must be 32 bytes long");
    if (strlen(from->url) >= sizeof introduction->url)
        return refuse(diag, "the URL is too long");
    introduction->member = from->member;
    introduction->incarnation = from->incarnation;
    memcpy(introduction->url, from->url, strlen(from->url) + 1);
    return TALLY_OK;
}

static enum tally_err take_log_key(const Tally__LogKey *from, struct peer_log_key *to,
                                   struct tally_diag *diag)
{
    const bool asks = from->kind == TALLY__LOG_KEY_KIND__LOG_KEY_KIND_ASK;
    const bool gives = from->kind == TALLY__LOG_KEY_KIND__LOG_KEY_KIND_GIVE;

    *to = (struct peer_log_key){.kind = (enum peer_log_key_kind)from->kind};
    if (from->kind == TALLY__LOG_KEY_KIND__LOG_KEY_KIND_UNSPECIFIED ||
        !take_fixed(from->public_key, to->public_key, sizeof to->public_key) ||
        !take_fixed(from->fresh_key, to->fresh_key, asks ? sizeof to->fresh_key : 0) ||
        !take_fixed(from->signature, to->signature, asks ? sizeof to->signature : 0) ||
        !take_fixed(from->sealed, to->sealed, gives ? sizeof to->sealed : 0))
        return refuse(diag, "a field of the log key message has the wrong size");
    return TALLY_OK;
}

static enum tally_err take_forward(const Tally__Forward *from, struct peer_message *to,
                                   struct tally_diag *diag)
{
    const bool carries = from->kind == TALLY__FORWARD_KIND__FORWARD_KIND_REQUEST ||
                         from->kind == TALLY__FORWARD_KIND__FORWARD_KIND_RESPONSE;

    if (from->kind < TALLY__FORWARD_KIND__FORWARD_KIND_READ ||
        from->kind > TALLY__FORWARD_KIND__FORWARD_KIND_RESPONSE)
        return refuse(diag, "unknown kind of forwarding message");
    if (carries != (from->payload.len > 0))
        return refuse(diag, "the payload does not match the kind of forwarding message");
    to->forward = (struct peer_forward){.kind = (enum peer_forward_kind)from->kind,
                                        .id = from->id,
                                        .term = from->term,
                                        .index = from->index,
                                        .wall_ms = from->wall_ms};
    to->payload = bytes_of(from->payload.data, from->payload.len);
    return TALLY_OK;
}

static enum tally_err take_links(const Tally__PeerLinks *from, struct peer_links *to,
                                 struct tally_diag *diag)
{
    if (from->n_links > LIMIT_MEMBERS) return refuse(diag, "the report has too many links");
    *to = (struct peer_links){.ping_us = from->ping_us,
                              .echo_us = from->echo_us,
                              .report = {.trouble_kind = from->trouble_kind,
                                         .election_ms = from->election_ms,
                                         .count = (uint32_t)from->n_links}};
    for (size_t i = 0; i < from->n_links; i++)
        to->report.links[i] =
            (struct tally_link_status){.member = from->links[i]->member,
                                       .heard = from->links[i]->heard != 0,
                                       .connected = from->links[i]->connected != 0,
                                       .round_trip_us = from->links[i]->round_trip_us};
    return TALLY_OK;
}

static enum tally_err take(const Tally__PeerMessage *from, struct peer_message *to,
                           struct tally_diag *diag)
{
    to->kind = (enum peer_message_kind)from->body_case;
    switch (from->body_case) {
    case TALLY__PEER_MESSAGE__BODY_RAFT:
        return take_raft(from->raft, to, diag);
    case TALLY__PEER_MESSAGE__BODY_COSIGNATURE:
        return take_cosignature(from->cosignature, to, diag);
    case TALLY__PEER_MESSAGE__BODY_MEMORY:
        to->memory = (struct peer_memory){.answer = from->memory->answer != 0,
                                          .signed_size = from->memory->signed_size,
                                          .match = from->memory->match,
                                          .last_index = from->memory->last_index,
                                          .last_term = from->memory->last_term};
        return TALLY_OK;
    case TALLY__PEER_MESSAGE__BODY_INTRODUCTION:
        return take_introduction(from->introduction, to, diag);
    case TALLY__PEER_MESSAGE__BODY_LOG_KEY:
        return take_log_key(from->log_key, &to->log_key, diag);
    case TALLY__PEER_MESSAGE__BODY_BLOCK:
        to->block = (struct peer_block){from->block->index, canon_bytes(from->block->block)};
        return TALLY_OK;
    case TALLY__PEER_MESSAGE__BODY_FORWARD:
        return take_forward(from->forward, to, diag);
    case TALLY__PEER_MESSAGE__BODY_LINKS:
        return take_links(from->links, &to->links, diag);
    case TALLY__PEER_MESSAGE__BODY__NOT_SET:
    default:
        return refuse(diag, "the message has no body");
    }
}

enum tally_err peer_message_decode(struct bytes bytes, uint32_t from, uint32_t self,
                                   struct arena *arena, struct peer_message *ret_message,
                                   struct tally_diag *diag)
{
    struct peer_message message = {0};
    struct wire wire;
    void *decoded = NULL;
    enum tally_err err =
        proto_decode(&tally__peer_message__descriptor, bytes, PEER_NET_MESSAGE_MAX,
                     PROTO_STRICT, arena, &decoded, diag);

    if (err == TALLY_OK) err = take(decoded, &message, diag);
    if (err != TALLY_OK) return err;
    /* fill() omits fields that are invalid for the type, so they make our encoding shorter. */
    fill(&message, &wire);
    if (protobuf_c_message_get_packed_size(&wire.message.base) != bytes.size)
        return refuse(diag, "the message contains a field that is not valid for its type");
    message.raft.from = from;
    message.raft.to = self;
    message.links.report.member = from;
    *ret_message = message;
    return TALLY_OK;
}
