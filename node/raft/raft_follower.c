/* A follower's side of AppendEntries (Ongaro 3.5). */
#include <string.h>

#include "raft/raft_internal.h"

enum { EARLY_SIZE = 256 * 1024 }; /* of a follower's blocks that wait for its disk */

static bool hash_same(const struct tally_hash *a, const struct tally_hash *b)
{
    return memcmp(a->bytes, b->bytes, sizeof a->bytes) == 0;
}

static uint64_t matched_own(const struct raft *raft)
{
    const uint64_t own = raft_own_match(raft);

    if (raft->lost.index > 0) return 0; /* what we say must be all that we ever said */
    return own < raft->matched ? own : raft->matched;
}

static struct raft_message *reply_to_leader(struct raft *raft)
{
    struct raft_message *m = raft_message_add(raft, RAFT_APPEND_REPLY, raft->leader);

    m->lost = raft->lost.index > 0;
    return m;
}

struct raft_message *raft_acknowledge(struct raft *raft)
{
    struct raft_message *m;

    if (raft->role != RAFT_FOLLOWER || raft->leader == RAFT_NOBODY) return NULL;
    m = reply_to_leader(raft);
    m->match = raft->told = matched_own(raft);
    m->received = raft->matched;
    if (m->match > raft->acked) raft->acked = m->match;
    return m;
}

void raft_acknowledge_more(struct raft *raft)
{
    if (matched_own(raft) > raft->told) (void)raft_acknowledge(raft);
}

/* Follow the sender as this term's leader. Returns false if it is not trusted. */
static bool follow(struct raft *raft, const struct raft_message *m)
{
    if (raft->distrusted_term == m->term) return false;
    if (raft->role == RAFT_LEADER || (raft->leader != RAFT_NOBODY && raft->leader != m->from)) {
        raft_note(raft, RAFT_NOTE_SECOND_LEADER, m->term, m->from);
        return false;
    }
    if (raft->leader == RAFT_NOBODY) {
        raft->leader = m->from;
        raft->elections = 0;
        raft_note(raft, RAFT_NOTE_LEADER_KNOWN, raft->term, m->from);
    }
    if (raft->matched_term != raft->term) {
        raft->matched_term = raft->term;
        raft->matched = raft->commit; /* Leader Completeness: so far our logs are the same */
        raft->told = 0;
    }
    raft->role = RAFT_FOLLOWER;
    raft->leader_heard_ms = raft->now_ms;
    raft_campaign_later(raft);
    return true;
}

static void match_to(struct raft *raft, uint64_t index)
{
    if (index > raft->matched) raft->matched = index;
}

/* Only as far as our log is known to be the leader's (fig. 3.1: "index of last new entry"). */
static void commit_to(struct raft *raft, uint64_t leader_commit)
{
    const uint64_t to = leader_commit < raft->matched ? leader_commit : raft->matched;

    if (to > raft->commit) raft->commit = to;
}

void raft_on_heartbeat(struct raft *raft, const struct raft_message *m)
{
    if (!follow(raft, m)) return;
    raft->successor = m->successor;
    raft->successor_term = m->term;
    commit_to(raft, m->commit);
    if (m->round == RAFT_ROUND_NONE) return;
    struct raft_message *reply = raft_acknowledge(raft);
    if (reply != NULL) reply->round = m->round;
}

/* The leader's block at `index` contradicts ours: see `halt` in raft.h. */
static void contradiction(struct raft *raft, const struct raft_message *m, uint64_t index)
{
    raft->fx->halt = true;
    raft->fx->halt_index = index;
    raft_note(raft, RAFT_NOTE_EVIDENCE, index, m->from);
    raft->distrusted_term = m->term;
    raft_step_down(raft, 0);
}

static void reject(struct raft *raft, const struct raft_message *m, uint64_t hint_index,
                   uint64_t hint_term)
{
    struct raft_message *reply = reply_to_leader(raft);

    reply->rejected = true;
    reply->received = raft->matched;
    reply->prev_index = m->prev_index;
    reply->hint_index = hint_index;
    reply->hint_term = hint_term;
}

/* Does our log hold the block that the message's own blocks follow? If not, say where to look
 * next. Only for prev_index at or above the commit index. */
static bool check_previous(struct raft *raft, const struct raft_message *m)
{
    const struct raft_entry *own = raft_entry(raft, m->prev_index);
    uint64_t hint = m->prev_index < raft->last ? m->prev_index : raft->last;

    if (own != NULL && own->term == m->prev_term && hash_same(&own->hash, &m->prev_hash))
        return true;
    if (own != NULL && (own->term == m->prev_term || m->prev_index == raft->commit)) {
        /* A hash alone proves nothing: have the leader send the block itself. */
        raft_note(raft, RAFT_NOTE_HASH_DIFFERS, m->prev_index, m->from);
        reject(raft, m, m->prev_index - 1, m->prev_term);
        return false;
    }
    /* Skip our whole run of terms above the leader's there; never below what is committed. */
    while (hint > raft->commit && raft_term_at(raft, hint) > m->prev_term) hint--;
    reject(raft, m, hint, raft_term_at(raft, hint));
    return false;
}

/* Take over what is new in the message, whose blocks follow prev_index. What is there already
 * stays untouched, so an old or doubled message removes nothing (3.5). False: to be treated
 * as lost, since one contradicts ours, or there is no room for any. */
static bool take_entries(struct raft *raft, const struct raft_message *m,
                         const struct raft_entry *entries,
                         const struct raft_members *const *members)
{
    uint32_t same = 0;

    for (; same < m->entries_count; same++) {
        const uint64_t index = m->prev_index + 1 + same;
        const struct raft_entry *own = raft_entry(raft, index);

        if (index < raft->first) continue; /* committed and out of sight */
        if (own == NULL) break;
        if (own->term == entries[same].term && hash_same(&own->hash, &entries[same].hash))
            continue;
        if (own->term == entries[same].term || index <= raft->commit) {
            contradiction(raft, m, index);
            return false;
        }
        raft_log_truncate(raft, index);
        break;
    }
    match_to(raft, m->prev_index + same);
    commit_to(raft, m->commit);
    if (same < m->entries_count && !raft_log_room(raft, entries[same].size)) {
        raft_note(raft, RAFT_NOTE_NO_ROOM, raft->last, raft->settled);
        return false;
    }
    for (uint32_t i = same; i < m->entries_count; i++) {
        const struct raft_members *config = members == NULL ? NULL : members[i];

        if (!raft_log_room(raft, entries[i].size)) break; /* the leader sends it again */
        if (config != NULL && !raft_members_room(raft)) break;
        raft_log_append(raft, &entries[i], config);
        match_to(raft, raft->last);
    }
    commit_to(raft, m->commit);
    return true;
}

void raft_on_append(struct raft *raft, const struct raft_message *m,
                    const struct raft_entry *entries, const struct raft_members *const *members)
{
    if (m->entries_count > RAFT_BATCH_MAX || m->prev_index > UINT64_MAX / 2) return;
    for (uint32_t i = 0; i < m->entries_count; i++) {
        const uint64_t before = i == 0 ? m->prev_term : entries[i - 1].term;

        if (entries[i].term < before || entries[i].term > m->term) return;
    }
    if (!follow(raft, m)) return;
    /* Below our commit index the logs are the same: only what lies above has to fit. */
    if (m->prev_index >= raft->commit && !check_previous(raft, m)) return;
    if (!take_entries(raft, m, entries, members)) return;
    /* What is new is acknowledged when it is verified and durable, in a moment. That it arrived
     * is said before to who sends much, and by who lost blocks and acknowledges none. */
    if (raft->fx->append_last == 0 || raft->unsettled_size >= EARLY_SIZE ||
        raft->lost.index > 0)
        (void)raft_acknowledge(raft);
}
