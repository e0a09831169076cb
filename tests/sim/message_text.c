/* What a message says, for the trace. */
#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "sim/world.h"

static void append_text(const struct raft_message *raft, char *text, size_t size)
{
    const uint64_t first = raft->prev_index + 1, count = raft->entries_count;

    if (count == 0)
        (void)snprintf(text, size, "append, term %" PRIu64 ": have you block %" PRIu64 "?",
                       raft->term, raft->prev_index);
    else
        (void)snprintf(text, size,
                       "append, term %" PRIu64 ": blocks %" PRIu64 " to %" PRIu64
                       ", committed to %" PRIu64,
                       raft->term, first, first + count - 1, raft->commit);
}

static void append_reply_text(const struct raft_message *raft, char *text, size_t size)
{
    if (raft->rejected)
        (void)snprintf(text, size,
                       "append reply, term %" PRIu64 ": block %" PRIu64
                       " is not yours, try %" PRIu64,
                       raft->term, raft->prev_index, raft->hint_index);
    else
        (void)snprintf(text, size,
                       "append reply, term %" PRIu64 ": durable to %" PRIu64
                       ", received to %" PRIu64 "%s",
                       raft->term, raft->match, raft->received,
                       raft->lost ? ", and lost what was said before" : "");
}

static void raft_text(const struct raft_message *raft, char *text, size_t size)
{
    const char *const answer = raft->granted ? "granted" : "denied";

    switch (raft->type) {
    case RAFT_PREVOTE:
    case RAFT_VOTE:
        (void)snprintf(text, size, "%s, term %" PRIu64 ": log to %" PRIu64 " of term %" PRIu64,
                       raft->type == RAFT_VOTE ? "vote" : "pre-vote", raft->term,
                       raft->last_index, raft->last_term);
        return;
    case RAFT_PREVOTE_REPLY:
        (void)snprintf(text, size, "pre-vote %s, term %" PRIu64, answer, raft->term);
        return;
    case RAFT_VOTE_REPLY:
        (void)snprintf(text, size, "vote %s, term %" PRIu64, answer, raft->term);
        return;
    case RAFT_APPEND:
        append_text(raft, text, size);
        return;
    case RAFT_APPEND_REPLY:
        append_reply_text(raft, text, size);
        return;
    case RAFT_HEARTBEAT:
        (void)snprintf(text, size, "heartbeat, term %" PRIu64 ": committed to %" PRIu64,
                       raft->term, raft->commit);
        return;
    case RAFT_TIMEOUT_NOW:
        (void)snprintf(text, size, "campaign now, term %" PRIu64, raft->term);
        return;
    }
    UNREACHABLE("message type");
}

void message_text(const struct node_message *message, char *text, size_t size)
{
    static const char *const forwards[] = {
        [PEER_FORWARD_READ] = "read index request",
        [PEER_FORWARD_READ_REPLY] = "read index reply",
        [PEER_FORWARD_BOUNDARY] = "boundary request",
        [PEER_FORWARD_REQUEST] = "forwarded append",
        [PEER_FORWARD_RESPONSE] = "response to forwarded append",
    };

    switch (message->kind) {
    case PEER_MESSAGE_RAFT:
        raft_text(&message->raft, text, size);
        return;
    case PEER_MESSAGE_COSIGNATURE:
        (void)snprintf(text, size, "cosignature of size %" PRIu64, message->cosignature.size);
        return;
    case PEER_MESSAGE_FORWARD:
        (void)snprintf(text, size, "%s %" PRIu64 ", block %" PRIu64,
                       forwards[message->forward.kind], message->forward.id,
                       message->forward.index);
        return;
    default: /* PEER_MESSAGE_MEMORY */
        if (message->memory.answer)
            (void)snprintf(text, size, "of you I remember size %" PRIu64 " and block %" PRIu64,
                           message->memory.signed_size, message->memory.match);
        else
            (void)snprintf(text, size, "what do you remember of me?");
        return;
    }
    UNREACHABLE("message kind");
}
