/* The replay drives an ordinary ledger with the steps of apply, and compares each leaf that
 * it derives with the one that was pushed.
 *
 * Events wait until their batch is complete (event.c), and the state is flushed or marked
 * only between batches. A record that a node does not derive from the state, such as a term
 * or a Void record, is checked as far as its leaf allows. After an error `fault` names the
 * record. */
#include "ledger/replay/replay.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/record/genesis.h"
#include "governance/authority/compromise.h"
#include "governance/eligibility/input_classes.h"
#include "governance/eligibility/mismatch.h"
#include "governance/eligibility/verdict.h"
#include "governance/proof/status.h"
#include "governance/state/content.h"
#include "governance/state/member.h"
#include "governance/state/serving.h"
#include "ledger/answers/check.h"
#include "ledger/apply/apply.h"
#include "ledger/ledger_internal.h"
#include "ledger/replay/replay_internal.h"
#include "store/budget.h"

/* ---- Void records ---------------------------------------------------------------------- */

/* Checks Void records, which contain only the first 64 bytes of the event. An event starts with
 * its schema (08 01) and its ledger id (12 20 and 32 bytes), which is enough to check some void
 * reasons. */

/* Check that a Void record is plausible, as far as its leaf shows. Every well-formed event is
 * longer than the prefix that the record keeps. */
static enum tally_err check_void(struct ledger_replay *replay, const struct replay_item *item,
                                 struct tally_diag *diag)
{
    static const uint8_t begin[] = {0x08, 0x01, 0x12, 0x20};
    const struct tally_hash *own = &replay->ledger->govern.ledger_id;
    const uint8_t reason = item->record.void_.reason;
    const struct bytes head = item->record.void_.head;
    const bool event =
        head.size >= VOID_HEAD_SIZE && memcmp(head.data, begin, sizeof begin) == 0;
    const bool ours =
        event && memcmp(head.data + sizeof begin, own->bytes, sizeof own->bytes) == 0;

    if (!replay->voids.open) {
        replay->voids = (struct replay_void_run){.open = true,
                                                 .reason = reason,
                                                 .block_hash = item->record.void_.block_hash,
                                                 .first = item->record.index};
    }
    if (reason == BATCH_FAULT_SIGNERS && ours) replay->voids.shown = true;
    if (reason == BATCH_FAULT_WRONG_LEDGER && event && !ours) replay->voids.shown = true;
    /* Signatures and keys are checked only if every event of the batch is well-formed and for
     * this ledger. */
    if ((reason == BATCH_FAULT_SIGNATURE || reason == VOID_UNKNOWN_KEY) && !ours)
        return fail(diag, TALLY_E_MISMATCH,
                    "a record that is void because of a bad signature or an unknown "
                    "key should contain the start of an event of this ledger");
    return TALLY_OK;
}

/* Call this before each record, and with NULL at the end. If a run of Void records ends here,
 * it checks that the run contained the evidence for its reason. */
static enum tally_err end_void_run(struct ledger_replay *replay, const struct replay_item *item,
                                   struct tally_diag *diag)
{
    struct replay_void_run *run = &replay->voids;
    const bool needs =
        run->reason == BATCH_FAULT_SIGNERS || run->reason == BATCH_FAULT_WRONG_LEDGER;

    if (!run->open) return TALLY_OK;
    if (item != NULL && item->record.kind == RECORD_VOID &&
        item->record.void_.reason == run->reason &&
        hash_equal(&item->record.void_.block_hash, &run->block_hash)) {
        return TALLY_OK;
    }
    run->open = false;
    if (!needs || run->shown) return TALLY_OK;
    replay->fault = run->first;
    return fail(
        diag, TALLY_E_MISMATCH,
        "none of these consecutive void records contains evidence for their stated reason: %s",
        run->reason == BATCH_FAULT_WRONG_LEDGER
            ? "an event for a different ledger"
            : "an event of this ledger with the wrong signers");
}

/* ---- closing and queries --------------------------------------------------------------- */

enum tally_err replay_decode(struct bytes leaf, uint64_t index, struct arena *arena,
                             struct replay_item *ret_item, struct tally_diag *diag)
{
    struct tally_hash hash;

    hash_leaf(leaf.data, leaf.size, &hash);
    return replay_decode_known(leaf, &hash, index, arena, ret_item, diag);
}

enum tally_err replay_decode_known(struct bytes leaf, const struct tally_hash *hash,
                                   uint64_t index, struct arena *arena,
                                   struct replay_item *ret_item, struct tally_diag *diag)
{
    ret_item->leaf = leaf;
    ret_item->hash = *hash;
    const enum tally_err err = record_decode(leaf, arena, &ret_item->record, diag);
    if (err != TALLY_OK) return err;
    if (ret_item->record.index != index)
        return fail(diag, TALLY_E_MISMATCH, "the record contains the wrong index %" PRIu64,
                    ret_item->record.index);
    if (ret_item->record.kind != RECORD_EVENT) return TALLY_OK;
    return record_event(&ret_item->record, arena, &ret_item->event, diag);
}

void replay_close(struct ledger_replay *replay)
{
    if (replay == NULL) return;
    walk_cache_close(replay->walks);
    ledger_close(replay->ledger);
    store_close(replay->store);
    arena_close(replay->arena);
    free(replay);
}

void replay_observe(struct ledger_replay *replay, const struct replay_observer *observer)
{
    ASSERT(!replay_waits(replay));
    replay->observer = *observer;
    if (replay->ledger != NULL)
        state_observe(replay->ledger->state, observer->written, observer->context);
}

void replay_observe_facts(struct ledger_replay *replay, replay_facts_fn *visit, void *context)
{
    ASSERT(!replay_waits(replay));
    replay->visit_facts = visit;
    replay->facts_context = context;
}

bool replay_waits(const struct ledger_replay *replay)
{
    return replay->pending_count > 0;
}

uint64_t replay_fault_index(const struct ledger_replay *replay)
{
    return replay->fault;
}

const struct tally_hash *replay_ledger_id(const struct ledger_replay *replay)
{
    ASSERT(replay->ledger != NULL);
    return &replay->ledger->govern.ledger_id;
}

const char *replay_ledger_name(const struct ledger_replay *replay)
{
    ASSERT(replay->ledger != NULL);
    return replay->name;
}

uint64_t replay_size(const struct ledger_replay *replay)
{
    return replay->ledger == NULL ? 0 : replay->ledger->applied.size;
}

void replay_root(const struct ledger_replay *replay, struct tally_hash *ret_root)
{
    ASSERT(replay->ledger != NULL);
    merkle_frontier_root(&replay->ledger->frontier, ret_root);
}

enum tally_err replay_flush(struct ledger_replay *replay, struct tally_diag *diag)
{
    enum tally_err err = ledger_state_tree_follow(replay->ledger, diag);

    if (err == TALLY_OK)
        err = replay->kind == REPLAY_TEMPORARY ? state_flush(replay->ledger->state, diag)
                                               : ledger_write_now(replay->ledger, diag);
    arena_reset(replay->ledger->results);
    replay->flushed = replay->ledger->applied.size;
    return err;
}

/* An entry that changes several times between two flushes is stored and hashed once. Nothing
 * else reads a temporary replay's store, so it waits longer while it has the memory. */
static bool is_flush_due(const struct ledger_replay *replay)
{
    enum { TEMPORARY_FLUSH_RECORDS = 8 * REPLAY_FLUSH_RECORDS };
    const uint64_t records = replay_size(replay) - replay->flushed;

    if (records < REPLAY_FLUSH_RECORDS) return false;
    if (replay->kind != REPLAY_TEMPORARY || records >= TEMPORARY_FLUSH_RECORDS) return true;
    return state_pending_size(replay->ledger->state) + arena_used(replay->ledger->results) >=
           budget_get().write_buffers / 4;
}

/* ---- genesis --------------------------------------------------------------------------- */

static enum tally_err push_genesis(struct ledger_replay *replay, const struct replay_item *item,
                                   struct tally_diag *diag)
{
    struct genesis *genesis = arena_alloc(replay->arena, sizeof *genesis);
    struct tally_hash ledger_id;
    struct bytes file, record, block;

    if (item->record.kind != RECORD_EVENT || item->event.type != EVENT_LEDGER_GENESIS)
        return fail(diag, TALLY_E_MISMATCH, "the first record is not a ledger.genesis event");
    file = genesis_unseal(&item->record, &item->event, replay->arena);
    if (genesis == NULL || file.data == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = genesis_decode(file, replay->arena, genesis, diag);
    if (err == TALLY_OK)
        err = genesis_seal(genesis, replay->arena, &record, &ledger_id, &block, diag);
    if (err != TALLY_OK) return err;
    if (!bytes_equal(record, item->leaf))
        return fail(
            diag, TALLY_E_MISMATCH,
            "the record does not match the genesis record computed from its own contents");
    err = ledger_create_block(replay->store, &ledger_id, block, diag);
    if (err == TALLY_OK) err = ledger_open(replay->store, &replay->ledger, diag);
    if (err != TALLY_OK) return err;
    ASSERT(strlen(genesis->event.genesis.name) < sizeof replay->name);
    memcpy(replay->name, genesis->event.genesis.name, strlen(genesis->event.genesis.name));
    if (replay->kind != REPLAY_SAVED) replay->ledger->tree = LEDGER_TREE_CHOSEN;
    state_decisions_only(replay->ledger->state);
    state_observe(replay->ledger->state, replay->observer.written, replay->observer.context);
    return replay_pass_mark(replay, diag);
}

/* ---- records other than events --------------------------------------------------------- */

/* Check that the leader of a term or of a void block has been a member. Ids are assigned from 1
 * upwards and never reused. */
static enum tally_err check_member(struct ledger_replay *replay, uint32_t id,
                                   struct tally_diag *diag)
{
    uint32_t next = 0;
    enum tally_err err = replay_flush(replay, diag);

    if (err == TALLY_OK) err = ledger_read_next_member(replay->store, &next, diag);
    if (err != TALLY_OK) return err;
    if (id > 0 && id < next) return TALLY_OK;
    return fail(diag, TALLY_E_MISMATCH,
                "the record names member %u as leader, but only members 1 to %u had joined",
                (unsigned)id, (unsigned)(next - 1));
}

static enum tally_err push_state(struct apply *apply, const struct replay_item *item)
{
    const enum tally_err err =
        apply->ledger->tree == LEDGER_TREE_NONE
            ? ledger_add_boundary(apply->ledger, 0, &item->record.state.map_root)
            : apply_boundary(apply);

    if (err != TALLY_OK || hash_equal(&apply->ledger->leaf, &item->hash)) return err;
    if (item->record.state.covers == item->record.index)
        return fail(apply->diag, TALLY_E_MISMATCH,
                    "the record should be a StateRoot whose contents match the replayed state");
    return fail(apply->diag, TALLY_E_MISMATCH,
                "the record should be a StateRoot that covers %" PRIu64
                " records, not %" PRIu64,
                item->record.index, item->record.state.covers);
}

static enum tally_err push_config(struct apply *apply, const struct replay_item *item)
{
    const struct entries *entries = &ledger_govern(apply->ledger, apply->diag)->entries;
    struct bytes pending;
    uint64_t by;
    enum tally_err err = pending_config_get(entries, &pending, &by);

    if (err != TALLY_OK) return err;
    apply->body = item->record.config;
    err = apply_config(apply);
    if (err != TALLY_OK || hash_equal(&apply->ledger->leaf, &item->hash)) return err;
    if (pending.size == 0)
        return fail(apply->diag, TALLY_E_MISMATCH,
                    "no event authorised a change of the cluster configuration at this point");
    return fail(apply->diag, TALLY_E_MISMATCH,
                "the record should contain the cluster configuration that record %" PRIu64
                " authorised",
                by);
}

static enum tally_err push_single(struct ledger_replay *replay, const struct replay_item *item,
                                  struct tally_diag *diag)
{
    struct ledger_block_result result = {0};
    struct apply apply = {.ledger = replay->ledger, .result = &result, .diag = diag};
    struct record record = item->record;
    enum tally_err err = TALLY_OK;

    arena_reset(replay->ledger->scratch);
    (void)ledger_govern(replay->ledger, diag);
    switch (record.kind) {
    case RECORD_STATE:
        return push_state(&apply, item);
    case RECORD_CONFIG:
        return push_config(&apply, item);
    case RECORD_TERM:
        if (record.term.term <= replay->term)
            return fail(diag, TALLY_E_MISMATCH,
                        "the record's term %" PRIu64
                        " should be greater than the previous term %" PRIu64,
                        record.term.term, replay->term);
        replay->term = record.term.term;
        err = check_member(replay, record.term.leader, diag);
        break;
    case RECORD_TICK:
        break;
    case RECORD_VOID:
        err = check_void(replay, item, diag);
        if (err == TALLY_OK) err = check_member(replay, record.void_.leader, diag);
        break;
    default:
        UNREACHABLE("events are pushed as batches");
    }
    return err != TALLY_OK ? err : ledger_add_record(replay->ledger, &record);
}

/* ---- pushing records ------------------------------------------------------------------- */

static enum tally_err push_next(struct ledger_replay *replay, const struct replay_item *item,
                                struct tally_diag *diag)
{
    const bool event = item->record.kind == RECORD_EVENT;
    enum tally_err err = TALLY_OK;

    if (replay->ledger == NULL) return push_genesis(replay, item, diag);
    if (item->record.time_ms < replay->ledger->applied.time_ms)
        return fail(diag, TALLY_E_MISMATCH,
                    "the record's time %" PRIu64 " is earlier than the time %" PRIu64
                    " of the previous record",
                    item->record.time_ms, replay->ledger->applied.time_ms);
    if (!event && replay->pending_count > 0) return replay_fail_batch(replay, diag);
    if (replay->after_recovery != 0 && item->record.kind != replay->after_recovery)
        return fail(
            diag, TALLY_E_MISMATCH,
            "the record should be the Config or the StateRoot that completes the recovery");
    replay->after_recovery = replay->after_recovery == RECORD_CONFIG ? RECORD_STATE : 0;
    err = end_void_run(replay, item, diag);
    if (err == TALLY_OK && replay->observer.before != NULL)
        err = replay->observer.before(replay->observer.context, item);
    if (err != TALLY_OK) return err;
    if (replay->pending_count == 0) replay->ledger->applied.time_ms = item->record.time_ms;
    err = event ? replay_event(replay, item, diag) : push_single(replay, item, diag);
    if (err != TALLY_OK || replay->pending_count > 0) return err;
    err = replay_pass_mark(replay, diag);
    return err == TALLY_OK && is_flush_due(replay) ? replay_flush(replay, diag) : err;
}

enum tally_err replay_push(struct ledger_replay *replay, const struct replay_item *item,
                           struct tally_diag *diag)
{
    ASSERT(item->record.index == replay_size(replay) + replay->pending_count);
    replay->fault = item->record.index;
    if (replay->pending_count == 0) arena_reset(replay->arena);
    const enum tally_err err = push_next(replay, item, diag);
    replay->last = item->record.kind;
    return err;
}

enum tally_err replay_end(struct ledger_replay *replay, struct tally_diag *diag)
{
    const uint64_t size = replay_size(replay) + replay->pending_count;

    replay->fault = size == 0 ? 0 : size - 1;
    if (size == 0 || replay->last != RECORD_STATE)
        return fail(diag, TALLY_E_MISMATCH,
                    "the last record of a checkpoint should be a StateRoot");
    return end_void_run(replay, NULL, diag);
}

enum tally_err replay_next_state_root(struct ledger_replay *replay, struct arena *arena,
                                      struct bytes *ret_leaf, struct tally_diag *diag)
{
    struct ledger *ledger = replay->ledger;
    struct record record = {.kind = RECORD_STATE,
                            .index = ledger->applied.size,
                            .time_ms = ledger->applied.time_ms,
                            .state.covers = ledger->applied.size};
    const enum tally_err err = ledger_state_tree_follow(ledger, diag);

    if (err != TALLY_OK) return err;
    state_tree_root(ledger->state_tree, &record.state.map_root);
    *ret_leaf = record_encode(&record, arena);
    return ret_leaf->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* ---- proofs about the state ------------------------------------------------------------ */

/* Make the store current for a proof. TALLY_E_LEVEL: there is no state tree. */
static enum tally_err begin_proof(struct ledger_replay *replay, struct tally_diag *diag)
{
    const bool has_tree = replay->kind == REPLAY_PRIVATE
                              ? level_has(replay->ledger->level, FEATURE_STATUS_PROOFS)
                              : replay->ledger->mapped;

    return has_tree ? replay_flush(replay, diag) : TALLY_E_LEVEL;
}

static enum tally_err prove_notes(struct ledger_replay *replay,
                                  const struct status_notes *notes, struct arena *arena,
                                  struct proof_extra *ret_extra, struct tally_diag *diag)
{
    if (replay->kind == REPLAY_TEMPORARY && replay->last == RECORD_STATE)
        replay_keep_tree(replay);
    const struct replay_origin *origin = &replay->origin;
    const struct ledger_replay *owner = replay->kind == REPLAY_PRIVATE
                                            ? origin->hold(origin->context, origin->alarm.value)
                                            : replay;
    const enum tally_err err =
        owner == NULL ? TALLY_E_BUSY
                      : ledger_prove_notes(owner->ledger->state_tree, replay_size(replay),
                                           notes, arena, ret_extra, diag);

    if (replay->kind == REPLAY_PRIVATE) origin->release(origin->context);
    if (err == TALLY_E_BUSY)
        tally_diag_set(diag, "the state tree of %llu records is not available; try again",
                       (unsigned long long)replay_size(replay));
    return err;
}

enum tally_err replay_prove_stories(struct ledger_replay *replay, const char *const *subjects,
                                    uint32_t count, struct arena *arena,
                                    struct proof_extra *ret_extra, struct tally_diag *diag)
{
    const struct entries stored = entries_stored(replay->store, arena, diag);
    struct status_notes *notes = NULL;
    enum tally_err err = begin_proof(replay, diag);

    if (err == TALLY_OK) err = check_note_subjects(&stored, subjects, count, &notes);
    return err == TALLY_OK ? prove_notes(replay, notes, arena, ret_extra, diag) : err;
}

static bool note_found(void *found, struct bytes key, struct bytes value)
{
    (void)key, (void)value;
    *(bool *)found = true;
    return false;
}

/* A replay has no lists of records. Every artifact that was deployed at level 5 keeps
 * an entry in the endpoint's index, so only a history that ended before is missed. */
static enum tally_err mark_mismatch(struct store *store, const struct entries *entries,
                                    const struct eligibility_question *question)
{
    bool mismatch = false, ever_deployed = false;
    struct entry_key prefix;
    enum tally_err err = mismatch_would_be(entries, question, &mismatch);

    if (!mismatch) return err;
    endpoint_index_artifacts_prefix(question->endpoint, &prefix);
    err = store_scan_back(store, STORE_STATE, bytes_of(prefix.data, prefix.size), note_found,
                          &ever_deployed, entries->diag);
    return ever_deployed ? endpoint_index_read_marker(entries, question->endpoint) : err;
}

/* Each failure of a version is stored under each of its own keys, so one key shows them all. */
static enum tally_err read_older_findings(const struct entries *entries, const char *version)
{
    struct registration registration;
    struct content content;
    const enum tally_err err = registration_get(entries, version, &registration);

    if (err != TALLY_OK || registration.keys.count == 0) return err;
    return content_get(entries, &registration.keys.items[0], &content);
}

static enum tally_err read_classes(const struct entries *entries,
                                   const struct eligibility_question *question)
{
    struct input_classes classes;
    struct inquiry inquiry;
    struct verdict verdict;
    enum tally_err err = inquiry_open(entries, question->time_ms, &inquiry);

    if (err == TALLY_OK)
        err = verdict_find(&inquiry, question->version, question->environment, &verdict);
    return err == TALLY_OK ? input_classes_find(entries, &verdict.concerns.provenance, &classes)
                           : err;
}

enum tally_err replay_prove_answer(struct ledger_replay *replay,
                                   const struct eligibility_question *question,
                                   enum proof_limit limit, struct arena *arena,
                                   struct proof_extra *ret_extra, struct tally_diag *diag)
{
    struct status_notes *notes = arena_zalloc(arena, 1, sizeof *notes);
    const struct entries stored = entries_stored(replay->store, arena, diag);
    struct eligibility_question now = *question;
    struct status_answer answer;
    struct governance governance;
    enum tally_err err = notes == NULL ? TALLY_E_NO_MEMORY : begin_proof(replay, diag);

    if (err != TALLY_OK) return err;
    notes->from = &stored;
    notes->limit = limit;
    now.time_ms = ledger_time_ms(replay->ledger);
    const struct entries entries = status_entries(notes, arena, diag);
    err = status_resolve(&entries, &now);
    if (err == TALLY_OK) err = status_find(&entries, &now, &answer);
    if (err == TALLY_OK) err = governance_get(&entries, &governance);
    if (err != TALLY_OK) return err;
    err = !level_has(governance.level, FEATURE_NOT_DEPLOYED_PROVED)
              ? mark_mismatch(replay->store, &entries, &now)
              : mismatch_judge(&entries, &now, &answer.eligibility.answer);
    if (err == TALLY_OK && now.with_history && now.version != NULL &&
        level_has(governance.level, FEATURE_FINDING_SUMMARIES))
        err = read_older_findings(&entries, now.version);
    if (err == TALLY_OK && now.with_classes && now.version != NULL &&
        level_has(governance.level, FEATURE_DATA_CLASSES))
        err = read_classes(&entries, &now);
    const struct compromises compromises = compromises_of(&governance);

    for (uint32_t i = 0; i < now.judged_count && err == TALLY_OK; i++)
        err = compromise_check_record(&entries, &compromises, now.judged[i], &(bool){false});
    /* A verifier may not know the endpoint, or the model that is deployed there. */
    if (err == TALLY_OK && now.endpoint != NULL) {
        now.endpoint = NULL;
        err = status_find(&entries, &now, &answer);
    }
    if (err == TALLY_OK && now.model != NULL && now.version == NULL) {
        now.model = NULL;
        err = status_find(&entries, &now, &answer);
    }
    return err == TALLY_OK ? prove_notes(replay, notes, arena, ret_extra, diag) : err;
}
