/* A leader's side of AppendEntries (Ongaro 3.5), and commit (3.6.2). */
#include "base/assert.h"
#include "raft/raft_internal.h"

enum { MESSAGE_SIZE_MAX = LIMIT_BLOCK_SIZE + 16 * 1024 }; /* of the blocks in one message */
enum { STALLS_MAX = 2 };

static void window_clear(struct raft_progress *peer)
{
    peer->sent_first = peer->sent_count = 0;
    peer->sent_size = 0;
}

static void window_add(struct raft_progress *peer, uint64_t last, uint64_t size)
{
    ASSERT(peer->sent_count < LIMIT_INFLIGHT_BLOCKS);
    peer->sent[(peer->sent_first + peer->sent_count) % LIMIT_INFLIGHT_BLOCKS] =
        (struct raft_sent){.last = last, .size = size};
    peer->sent_count++;
    peer->sent_size += size;
    peer->unacked_size += size;
}

static void window_free_to(struct raft_progress *peer, uint64_t received)
{
    while (peer->sent_count > 0 && peer->sent[peer->sent_first].last <= received) {
        peer->sent_size -= peer->sent[peer->sent_first].size;
        peer->sent_first = (peer->sent_first + 1) % LIMIT_INFLIGHT_BLOCKS;
        peer->sent_count--;
    }
}

static uint64_t probe_position(const struct raft *raft, const struct raft_progress *peer,
                               uint64_t next)
{
    if (next <= peer->match) next = peer->match + 1;
    if (next > raft->last + 1) next = raft->last + 1;
    return next < 2 ? 2 : next; /* block 1 is the genesis block on every node */
}

static void probe(struct raft *raft, struct raft_progress *peer, uint64_t next)
{
    next = probe_position(raft, peer, next);
    peer->feed = RAFT_FEED_PROBE;
    peer->next = next;
    peer->received = peer->match;
    peer->probe_sent = peer->probe_again = peer->below = peer->flows = false;
    peer->progress_ms = raft->now_ms;
    window_clear(peer);
}

void raft_lead(struct raft *raft)
{
    ASSERT(raft->role == RAFT_CANDIDATE && raft->vote == raft->config.self);
    raft->role = RAFT_LEADER;
    raft->leader = raft->config.self;
    raft->elections = 0;
    raft->term_started = false;
    raft->disk_moved_ms = raft->now_ms;
    raft->successor = RAFT_NOBODY;
    raft->transfer_until_ms = 0;
    raft->round_confirmed = raft->round_sent; /* reads of earlier terms were abandoned */
    raft->round_wanted = false;
    raft_peers_open(raft);
    raft->heartbeat_at_ms = raft->now_ms; /* announce the new leader immediately */
    raft->quorum_check_at_ms = raft->now_ms + raft->config.election_ms;
    raft->fx->became_leader = true;
    raft_note(raft, RAFT_NOTE_ELECTED, raft->term, raft->last);
}

/* One timeout suggests a lost message. After a second one, the follower is probably refusing
 * the next block, for example until it has applied its log, so only that block is offered. */
static uint32_t batch_max(const struct raft_progress *peer)
{
    return peer->stalls == STALLS_MAX ? 1 : RAFT_BATCH_MAX;
}

/* Send as many entries from `peer->next` on as fit in one message; the first always fits. A
 * repeated probe carries no entries, because the peer may be down. */
static void send_append(struct raft *raft, struct raft_progress *peer)
{
    const struct raft_entry *prev = raft_entry(raft, peer->next - 1);
    struct raft_message *m = raft_message_add(raft, RAFT_APPEND, peer->id);
    const uint32_t count_max = peer->probe_again ? 0 : batch_max(peer);
    uint64_t size = 0;

    ASSERT(prev != NULL);
    m->prev_index = peer->next - 1;
    m->prev_term = prev->term;
    m->prev_hash = prev->hash;
    m->commit = raft->commit;
    while (m->entries_count < count_max && m->prev_index + m->entries_count < raft->last) {
        const uint32_t more = raft_entry(raft, m->prev_index + m->entries_count + 1)->size;

        if (m->entries_count > 0 && size + more > MESSAGE_SIZE_MAX) break;
        size += more;
        m->entries_count++;
    }
    if (peer->feed == RAFT_FEED_PROBE) {
        peer->probe_sent = true;
    } else {
        peer->next += m->entries_count;
        window_add(peer, peer->next - 1, size);
    }
}

/* Request a read from disk for a peer whose next block is older than the ring. Only
 * committed blocks are read, one range at a time. */
static void backfill(struct raft *raft, struct raft_progress *peer)
{
    if (peer->feed == RAFT_FEED_BACKFILL) return;
    if (raft->fx->backfills_count == LIMIT_MEMBERS) return;
    const uint64_t last =
        batch_max(peer) == 1 && peer->next < raft->commit ? peer->next : raft->commit;

    peer->feed = RAFT_FEED_BACKFILL;
    raft->fx->backfills[raft->fx->backfills_count++] =
        (struct raft_backfill){.to = peer->id, .from = peer->next, .last = last};
    raft_note(raft, RAFT_NOTE_PEER_BEHIND, peer->id, peer->next);
}

/* After a probe, one message tests whether the follower has capacity. The window is filled
 * only once the follower accepts it. */
static bool window_open(const struct raft_progress *peer)
{
    const uint32_t count_max = peer->flows ? LIMIT_INFLIGHT_BLOCKS : 1;

    return peer->sent_count < count_max &&
           peer->sent_size + MESSAGE_SIZE_MAX <= LIMIT_INFLIGHT_SIZE;
}

/* The window covers only the network, because a block leaves it on arrival. A follower that is
 * slower than the network would fill its memory and drop blocks, so its acknowledgements limit
 * the stream too. */
static bool is_busy(const struct raft_progress *peer)
{
    const uint64_t unacked = peer->next - 1 - peer->match;

    return !peer->lost && unacked > 0 &&
           (unacked > RAFT_UNACKED_MAX || peer->unacked_size >= LIMIT_UNCOMMITTED_SIZE);
}

static void feed(struct raft *raft, struct raft_progress *peer)
{
    if (peer->id == raft->config.self) return;
    while (raft->fx->messages_count < RAFT_MESSAGES_MAX - LIMIT_MEMBERS) {
        switch (peer->feed) {
        case RAFT_FEED_BACKFILL:
            return; /* until RANGE_SENT */
        case RAFT_FEED_PROBE:
            if (peer->probe_sent) return;
            break;
        case RAFT_FEED_STREAM:
            if (peer->next > raft->last || !window_open(peer) || is_busy(peer)) return;
            break;
        }
        if (peer->feed == RAFT_FEED_PROBE && peer->next - 1 < raft->first && !peer->below) {
            /* Probe first, so that the disk is read only for a peer that replies. Name the
             * newest block, which is still in the ring when the reply arrives. */
            peer->next = raft->last + 1;
            peer->probe_again = true;
        }
        if (peer->next - 1 < raft->first) {
            backfill(raft, peer);
            return;
        }
        send_append(raft, peer);
    }
}

void raft_replicate(struct raft *raft)
{
    for (uint32_t i = 0; i < raft->peers_count; i++) feed(raft, &raft->peers[i]);
}

static void heartbeat(struct raft *raft, const struct raft_progress *peer, uint64_t round)
{
    struct raft_message *m = raft_message_add(raft, RAFT_HEARTBEAT, peer->id);

    /* Limit by `received`, not `match`: a rolled-back follower acknowledges nothing but
     * still needs the commit index. */
    m->commit = raft->commit < peer->received ? raft->commit : peer->received;
    m->round = round;
    m->successor = raft->transfer_until_ms > 0 ? raft->successor : RAFT_NOBODY;
}

void raft_tell(struct raft *raft, uint64_t index)
{
    for (uint32_t i = 0; i < raft->peers_count; i++) {
        const struct raft_progress *peer = &raft->peers[i];

        if (peer->id != raft->config.self && peer->received >= index)
            heartbeat(raft, peer, RAFT_ROUND_NONE);
    }
}

void raft_heartbeats(struct raft *raft)
{
    for (uint32_t i = 0; i < raft->peers_count; i++) {
        struct raft_progress *peer = &raft->peers[i];

        if (peer->id == raft->config.self) continue;
        heartbeat(raft, peer, raft->round_sent);
        if (peer->feed == RAFT_FEED_PROBE && peer->probe_sent) {
            peer->probe_sent = false;
            peer->probe_again = true;
        }
        /* Messages that made no progress for an election timeout are lost, or on a slow link.
         * A probe without blocks follows them on their connection, so its reply tells which. */
        if (peer->feed == RAFT_FEED_STREAM && peer->sent_count > 0 &&
            raft->now_ms - peer->progress_ms >= raft->config.election_ms) {
            probe(raft, peer, peer->next);
            peer->probe_again = true;
            if (peer->stalls < STALLS_MAX) peer->stalls++;
        }
    }
}

/* The largest index that a majority of the voters has. */
static uint64_t majority_match(const struct raft *raft)
{
    uint64_t match[LIMIT_VOTERS] = {0};
    uint32_t count = 0;

    for (uint32_t i = 0; i < raft->peers_count; i++) {
        const struct raft_progress *peer = &raft->peers[i];
        const uint64_t value =
            peer->id == raft->config.self ? raft_own_match(raft) : peer->match;
        uint32_t at = count;

        if (!raft_is_voter(raft, peer->id)) continue;
        for (; at > 0 && match[at - 1] < value; at--) match[at] = match[at - 1];
        match[at] = value; /* descending */
        count++;
    }
    return match[raft_majority(raft) - 1];
}

void raft_commit_advance(struct raft *raft)
{
    const uint64_t majority = majority_match(raft);

    /* Only a block of our own term is counted; older ones commit with it (figure 3.7). */
    if (majority <= raft->commit || raft_term_at(raft, majority) != raft->term) return;
    raft->commit = majority;
    if (raft_is_voter(raft, raft->config.self) || raft_members_index(raft) > raft->commit)
        return;
    /* The Config that removes us is committed, so step down (4.2.2). */
    raft_heartbeats(raft);
    raft_step_down(raft, STEP_DOWN_NOT_VOTER);
}

/* The follower's log differs at prev_index. Go back to its hint, skipping all our entries
 * whose term is above the follower's term there. */
static void on_rejection(struct raft *raft, struct raft_progress *peer,
                         const struct raft_message *m)
{
    uint64_t next = m->hint_index < m->prev_index ? m->hint_index + 1 : m->prev_index;

    if (m->prev_index <= peer->match) return; /* a reply to a stale message */
    if (m->prev_index >= peer->next) return;  /* to one from before we last went back */
    if (peer->feed == RAFT_FEED_PROBE && m->prev_index != peer->next - 1) return;
    if (peer->feed == RAFT_FEED_BACKFILL) return;
    while (next - 1 > peer->match && next - 1 >= raft->first && next - 1 <= raft->last &&
           raft_term_at(raft, next - 1) > m->hint_term) {
        next--;
    }
    /* Terms older than the ring cannot be compared, so resume from the follower's
     * `received`. */
    if (next - 1 < raft->first && m->received < next) next = m->received + 1;
    next = probe_position(raft, peer, next);
    /* Each probe must move further back. Otherwise leave the retry to the next heartbeat. */
    if (peer->feed == RAFT_FEED_PROBE && next >= peer->next) return;
    probe(raft, peer, next);
    peer->below = next - 1 < raft->first;
}

/* The sizes of blocks that are older than the ring are unknown, so each acknowledged block
 * counts with the average size. */
static void advance_match(struct raft_progress *peer, uint64_t match)
{
    const uint64_t sent = peer->next - 1;

    if (match >= sent)
        peer->unacked_size = 0;
    else if (match > peer->match)
        peer->unacked_size = peer->unacked_size / (sent - peer->match) * (sent - match);
    if (match > peer->match) peer->match = match;
}

/* Record the follower's progress. Its `received` decreases if it restarted and lost blocks
 * that were not durable. */
static void on_acceptance(struct raft *raft, struct raft_progress *peer,
                          const struct raft_message *m)
{
    const bool forgot = m->received < peer->received && peer->feed == RAFT_FEED_STREAM;

    advance_match(peer, m->match);
    if (m->received > peer->received) {
        peer->received = m->received;
        peer->progress_ms = raft->now_ms;
        peer->stalls = 0;
        if (peer->feed == RAFT_FEED_STREAM) peer->flows = true;
    }
    if (peer->received < peer->match) peer->received = peer->match;
    window_free_to(peer, peer->received);
    if (peer->sent_count == 0) peer->progress_ms = raft->now_ms;
    if (peer->next <= peer->received) peer->next = peer->received + 1;
    if (peer->feed == RAFT_FEED_PROBE && m->received >= peer->next - 1) {
        peer->feed = RAFT_FEED_STREAM;
        peer->probe_again = false;
    }
    if (forgot && peer->sent_count == 0) probe(raft, peer, m->received + 1);
}

void raft_on_append_reply(struct raft *raft, const struct raft_message *m)
{
    struct raft_progress *peer = raft_peer_find(raft, m->from);

    if (raft->role != RAFT_LEADER || m->term != raft->term || peer == NULL) return;
    peer->heard_ms = raft->now_ms;
    if (m->round > peer->round && m->round <= raft->round_sent) peer->round = m->round;
    if (m->match > raft->last || m->received > raft->last) return; /* beyond our log */
    peer->lost = m->lost;
    if (m->lost && peer->match > 0) {
        /* Blocks that its acknowledgements helped to commit stay committed, but its match
         * index is reset. */
        peer->match = 0;
        if (peer->feed != RAFT_FEED_BACKFILL) probe(raft, peer, m->received + 1);
        return;
    }
    if (m->rejected)
        on_rejection(raft, peer, m);
    else
        on_acceptance(raft, peer, m);
    raft_commit_advance(raft);
}

void raft_on_range_sent(struct raft *raft, uint32_t to, uint64_t first, uint64_t last,
                        uint64_t size)
{
    struct raft_progress *peer = raft_peer_find(raft, to);

    if (raft->role != RAFT_LEADER || peer == NULL) return;
    if (peer->feed != RAFT_FEED_BACKFILL) return;
    if (last < first || first != peer->next || last > raft->commit || !window_open(peer)) {
        probe(raft, peer, peer->next);
        peer->probe_sent = true; /* until the next heartbeat */
        return;
    }
    peer->feed = RAFT_FEED_STREAM;
    peer->next = last + 1;
    window_add(peer, last, size);
}

void raft_peer_reset(struct raft *raft, uint32_t id)
{
    struct raft_progress *peer = raft_peer_find(raft, id);

    if (raft->role != RAFT_LEADER || peer == NULL) return;
    if (peer->feed == RAFT_FEED_BACKFILL) return; /* RANGE_SENT is pending */
    probe(raft, peer, peer->received + 1);
}
