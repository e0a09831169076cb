/* A follower's side of AppendEntries (Ongaro 3.5). */
#include <string.h>

#include "raft/raft_internal.h"

enum { EARLY_SIZE = 256 * 1024 }; /* unsettled bytes that trigger an early reply */

static bool hash_same(const struct tally_hash *a, const struct tally_hash *b)
{
    return memcmp(a->bytes, b->bytes, sizeof a->bytes) == 0;
}

static uint64_t matched_own(const struct raft *raft)
{
    const uint64_t own = raft_own_match(raft);

    if (raft->lost.index > 0) return 0; /* acknowledge nothing until recovered */
    return own < raft->matched ? own : raft->matched;
}

static struct raft_message *reply_to_leader(struct raft *raft)
{
    struct raft_message *m = raft_message_add(raft, RAFT_APPEND_REPLY, raft->leader);

    m->lost = raft->lost.index > 0;
    return m;
}

/* Send our match index to the leader. Returns the message, or NULL if there is no leader. */
static struct raft_message *raft_acknowledge(struct raft *raft)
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
        raft->matched = raft->commit; /* the logs match up to here (Leader Completeness) */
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

/* Advance the commit index, but only as far as our log is known to match the leader's
 * (figure 3.1: "index of last new entry"). */
static void commit_to(struct raft *raft, uint64_t leader_commit)
{
    const uint64_t to = leader_commit < raft->matched ? leader_commit : raft->matched;

    if (to > raft->commit) raft->commit = to;
}

/* `matched` refers to one leader's log, so only that leader's commit index may be used. */
void raft_on_committed(struct raft *raft, uint64_t term, uint64_t index)
{
    if (raft->leader != RAFT_NOBODY && raft->role == RAFT_FOLLOWER && term == raft->term &&
        term == raft->matched_term)
        commit_to(raft, index);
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

/* Handle a rollback check result. A peer has recorded more if our disk was rolled back. */
void raft_on_remembered(struct raft *raft, const struct raft_lost *lost)
{
    if (lost->index == 0) raft->mute = false;
    if (lost->index <= raft->lost.index && lost->term <= raft->lost.term) return;
    if (raft->role != RAFT_FOLLOWER) raft_step_down(raft, STEP_DOWN_ROLLED_BACK);
    raft->lost = (struct raft_lost){
        .index = lost->index > raft->lost.index ? lost->index : raft->lost.index,
        .term = lost->term > raft->lost.term ? lost->term : raft->lost.term,
    };
    raft_note(raft, RAFT_NOTE_LOST, raft->lost.index, raft->lost.term);
}

/* The leader's block at `index` contradicts ours: see `halt` in raft.h. */
static void contradiction(struct raft *raft, const struct raft_message *m, uint64_t index)
{
    raft->fx->halt = true;
    raft->fx->halt_index = index;
    raft_note(raft, RAFT_NOTE_EVIDENCE, index, m->from);
    raft->distrusted_term = m->term;
    raft_step_down(raft, STEP_DOWN_INVALID_BLOCK);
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

/* Return true if our log has the block that precedes the message's blocks. Otherwise reject
 * the message with a hint for the next probe. prev_index must be at or above the commit
 * index. */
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
    /* Skip all our entries with a term above prev_term, but stop at the commit index. */
    while (hint > raft->commit && raft_term_at(raft, hint) > m->prev_term) hint--;
    reject(raft, m, hint, raft_term_at(raft, hint));
    return false;
}

/* Append the message's new entries. Entries that we already have are left alone, so a stale
 * or duplicate message removes nothing (3.5). Returns false if the message must be treated as
 * lost, because an entry contradicts ours or there is no capacity for any. */
static bool take_entries(struct raft *raft, const struct raft_message *m,
                         const struct raft_entry *entries,
                         const struct raft_members *const *members)
{
    uint32_t same = 0;

    for (; same < m->entries_count; same++) {
        const uint64_t index = m->prev_index + 1 + same;
        const struct raft_entry *own = raft_entry(raft, index);

        if (index < raft->first) continue; /* committed, and older than the ring */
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
    if (same < m->entries_count && !raft_log_fits(raft, entries[same].size)) {
        raft_note(raft, RAFT_NOTE_NO_ROOM, raft->last, raft->settled);
        return false;
    }
    for (uint32_t i = same; i < m->entries_count; i++) {
        const struct raft_members *config = members == NULL ? NULL : members[i];

        if (!raft_log_fits(raft, entries[i].size)) break; /* the leader sends it again */
        if (config != NULL && !raft_config_fits(raft)) break;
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
    /* The logs are identical below our commit index, so only later entries are checked. */
    if (m->prev_index >= raft->commit && !check_previous(raft, m)) return;
    if (!take_entries(raft, m, entries, members)) return;
    /* New entries are acknowledged later, once they are verified and durable. Report their
     * arrival now if many bytes are unsettled, or if our log was rolled back and we acknowledge
     * nothing. */
    if (raft->fx->append_last == 0 || raft->unsettled_size >= EARLY_SIZE ||
        raft->lost.index > 0)
        (void)raft_acknowledge(raft);
}
