/* How a node becomes the leader: by pre-vote (Ongaro 9.6) and election (3.4 and 3.6), or by
 * a transfer (3.10).
 *
 * Only the durable parts of logs are compared, and a log that was rolled back counts with
 * its former length. A node neither votes nor campaigns until the rollback check has ended,
 * and does not campaign while it lacks blocks that it once acknowledged. A pre-vote changes
 * no term, so a node that cannot win disturbs nobody. */
#include "base/assert.h"
#include "raft/raft_internal.h"

/* ---- elections ------------------------------------------------------------------------- */

bool raft_leader_alive(const struct raft *raft)
{
    if (raft->role == RAFT_LEADER) return true;
    return raft->leader != RAFT_NOBODY &&
           raft->now_ms - raft->leader_heard_ms < raft->config.election_ms;
}

/* Is the candidate's log at least as up to date as ours (3.6.1)? */
static bool up_to_date(const struct raft *raft, const struct raft_message *m)
{
    uint64_t term = raft->durable_term, index = raft->durable;

    /* Count blocks that we acknowledged even if a rollback removed them from our disk. */
    if (raft->lost.term > term || (raft->lost.term == term && raft->lost.index > index)) {
        term = raft->lost.term;
        index = raft->lost.index;
    }
    if (m->last_term != term) return m->last_term > term;
    return m->last_index >= index;
}

static bool may_campaign(const struct raft *raft)
{
    if (raft->mute || raft->unfit || raft->lost.index > 0) return false;
    if (raft->last - raft->settled >= RAFT_UNSETTLED_MAX) {
        return false; /* no capacity for the first block of our term */
    }
    /* Until the Config that removes us is committed, we may be the only electable node
     * (4.2.2). */
    return raft_is_voter(raft, raft->config.self) || raft_was_voter(raft);
}

/* Return the bit for our own vote, or 0 if we are not a voter. */
static uint32_t granted_by_self(const struct raft *raft)
{
    const uint32_t self = raft->config.self;

    return raft_is_voter(raft, self) ? UINT32_C(1) << raft_position(raft, self) : 0;
}

static uint32_t granted_count(const struct raft *raft)
{
    return (uint32_t)__builtin_popcount(raft->granted);
}

static void ask_votes(struct raft *raft, enum raft_message_type type, uint64_t term)
{
    const struct raft_members *members = raft_members(raft);

    for (uint32_t i = 0; i < members->count; i++) {
        struct raft_message *m;

        if (!members->voters[i] || members->ids[i] == raft->config.self) continue;
        m = raft_message_add(raft, type, members->ids[i]);
        m->handover = type == RAFT_VOTE && raft->handover;
        m->term = term;
        m->last_index = raft->durable;
        m->last_term = raft->durable_term;
        m->after_persist = type == RAFT_VOTE; /* persist our own vote first */
    }
}

/* Start the real election: increment the term, vote for ourselves and request votes. */
static void start_election(struct raft *raft)
{
    ASSERT(!raft->mute && raft->lost.index == 0);
    raft->role = RAFT_CANDIDATE;
    raft->term++;
    raft->vote = raft->config.self;
    raft->leader = RAFT_NOBODY;
    raft->granted = granted_by_self(raft);
    raft_hard_state_changed(raft);
    raft->elections++;
    raft_campaign_later(raft);
    raft_note(raft, RAFT_NOTE_ELECTION_STARTED, raft->term, raft->durable);
    ask_votes(raft, RAFT_VOTE, raft->term);
}

bool raft_has_won(const struct raft *raft)
{
    return raft->role == RAFT_CANDIDATE && granted_count(raft) >= raft_majority(raft);
}

void raft_campaign(struct raft *raft)
{
    raft->leader = RAFT_NOBODY; /* forget it even if we may not campaign */
    if (!may_campaign(raft) || raft_has_won(raft)) {
        raft_campaign_later(raft);
        return;
    }
    raft->role = RAFT_PRECANDIDATE;
    raft->handover = false;
    raft->granted = granted_by_self(raft);
    raft_campaign_later(raft);
    raft_note(raft, RAFT_NOTE_PREVOTE_STARTED, raft->term + 1, raft->durable);
    ask_votes(raft, RAFT_PREVOTE, raft->term + 1);
    if (granted_count(raft) >= raft_majority(raft)) start_election(raft);
}

/* Another node is about to campaign. A second candidate could split the vote, so delay our
 * own campaign by two heartbeats. If two pre-candidates ask each other, the one with the
 * smaller id continues. */
static void let_campaign(struct raft *raft, uint32_t other)
{
    const uint64_t later_ms = raft->now_ms + 2 * (uint64_t)raft->config.heartbeat_ms;

    if (raft->role == RAFT_PRECANDIDATE && other < raft->config.self)
        raft->role = RAFT_FOLLOWER;
    if (raft->campaign_at_ms < later_ms) raft->campaign_at_ms = later_ms;
}

/* A pre-vote promises nothing and changes no term: it asks whether an election could succeed.
 */
void raft_on_prevote(struct raft *raft, const struct raft_message *m)
{
    const bool granted =
        m->term > raft->term && !raft_leader_alive(raft) && up_to_date(raft, m);
    struct raft_message *reply;

    if (raft->mute) return;
    reply = raft_message_add(raft, RAFT_PREVOTE_REPLY, m->from);
    reply->granted = granted;
    if (granted) let_campaign(raft, m->from);
    /* A denial carries our own term, so that a candidate with an older term catches up. */
    if (granted) reply->term = m->term;
}

void raft_on_vote(struct raft *raft, const struct raft_message *m)
{
    const bool free_to_vote = raft->vote == RAFT_NOBODY || raft->vote == m->from;
    const bool granted = m->term == raft->term && raft->leader == RAFT_NOBODY && free_to_vote &&
                         up_to_date(raft, m);
    struct raft_message *reply;

    if (raft->mute) return;
    if (granted && raft->vote == RAFT_NOBODY) {
        raft->vote = m->from;
        raft_hard_state_changed(raft);
    }
    if (granted) {
        raft->role = RAFT_FOLLOWER; /* cancel our own pre-vote, if any */
        raft_campaign_later(raft);
    }
    raft_note(raft, granted ? RAFT_NOTE_VOTE_GRANTED : RAFT_NOTE_VOTE_DENIED, raft->term,
              m->from);
    reply = raft_message_add(raft, RAFT_VOTE_REPLY, m->from);
    reply->granted = granted;
    reply->after_persist = true; /* persist the vote before sending it */
}

void raft_on_vote_reply(struct raft *raft, const struct raft_message *m)
{
    const bool pre = m->type == RAFT_PREVOTE_REPLY;

    if (raft->role != (pre ? RAFT_PRECANDIDATE : RAFT_CANDIDATE)) return;
    if (m->term != (pre ? raft->term + 1 : raft->term) || !m->granted) return;
    if (!raft_is_voter(raft, m->from)) return;
    raft->granted |= UINT32_C(1) << raft_position(raft, m->from);
    if (granted_count(raft) < raft_majority(raft)) return;
    if (pre) {
        start_election(raft);
    } else {
        raft_lead(raft);
    }
}

/* ---- transfer -------------------------------------------------------------------------- */

/* Leadership transfer (Ongaro 3.10). The leader stops accepting blocks, brings its successor up
 * to date, and tells it to start an election immediately. The others vote although their leader
 * is alive, because that leader named the successor in a heartbeat. */

bool raft_transfer_allows(const struct raft *raft, const struct raft_message *m)
{
    return m->handover && raft->successor == m->from && raft->successor_term == raft->term &&
           m->term == raft->term + 1;
}

/* Return true if the peer is another voter that has replied recently. */
static bool is_live_voter(const struct raft *raft, const struct raft_progress *peer)
{
    return peer->id != raft->config.self && raft_is_voter(raft, peer->id) &&
           peer->heard_ms > 0 && raft->now_ms - peer->heard_ms < raft->config.election_ms;
}

/* Choose the most up-to-date voter. The target of the last failed transfer is chosen only if
 * there is no other. */
static uint32_t furthest(const struct raft *raft)
{
    const struct raft_progress *best = NULL;

    for (uint32_t i = 0; i < raft->peers_count; i++) {
        const struct raft_progress *peer = &raft->peers[i];

        if (!is_live_voter(raft, peer)) continue;
        if (best == NULL || best->id == raft->declined ||
            (peer->id != raft->declined && peer->match > best->match))
            best = peer;
    }
    return best == NULL ? RAFT_NOBODY : best->id;
}

/* Could the others elect one of them without our vote? */
static bool others_suffice(const struct raft *raft)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < raft->peers_count; i++)
        count += is_live_voter(raft, &raft->peers[i]);
    return count >= raft_majority(raft);
}

void raft_transfer_begin(struct raft *raft, uint32_t to)
{
    const struct raft_progress *peer;

    if (raft->role != RAFT_LEADER || raft->transfer_until_ms > 0) return;
    if (to == RAFT_NOBODY) to = furthest(raft);
    peer = raft_peer_find(raft, to);
    if (peer == NULL || !is_live_voter(raft, peer)) {
        raft_note(raft, RAFT_NOTE_TRANSFER_REFUSED, to, 0);
        return;
    }
    raft->successor = to;
    raft->successor_term = raft->term;
    raft->transfer_until_ms =
        raft->now_ms + (uint64_t)raft->config.election_ms * RAFT_TRANSFER_ELECTIONS;
    raft->transfer_sent = false;
    raft->heartbeat_at_ms = raft->now_ms; /* announce the successor immediately */
    raft_note(raft, RAFT_NOTE_TRANSFER_BEGUN, to, raft->last);
}

void raft_transfer_advance(struct raft *raft)
{
    const struct raft_progress *peer;

    if (raft->transfer_until_ms == 0) return;
    peer = raft_peer_find(raft, raft->successor);
    if (raft->now_ms >= raft->transfer_until_ms || peer == NULL) {
        raft_note(raft, RAFT_NOTE_TRANSFER_ENDED, raft->successor, 0);
        raft->declined = raft->successor;
        raft->successor = RAFT_NOBODY;
        raft->transfer_until_ms = 0;
        raft->heartbeat_at_ms = raft->now_ms;
        if (raft->unfit && others_suffice(raft))
            raft_step_down(raft, STEP_DOWN_UNFIT); /* force an election without a successor */
        return;
    }
    if (raft->transfer_sent || !raft->term_started || peer->match < raft->last) return;
    raft->transfer_sent = true;
    raft_message_add(raft, RAFT_TIMEOUT_NOW, peer->id);
}

void raft_on_timeout_now(struct raft *raft, const struct raft_message *m)
{
    if (m->term != raft->term || raft->role != RAFT_FOLLOWER || raft->leader != m->from) return;
    if (!may_campaign(raft)) return;
    raft_note(raft, RAFT_NOTE_TIMEOUT_NOW, m->from, m->term);
    raft->handover = true;
    start_election(raft); /* without a pre-vote, because the leader asks */
}

uint32_t raft_successor(const struct raft *raft)
{
    return raft->role == RAFT_LEADER ? raft->successor : RAFT_NOBODY;
}
