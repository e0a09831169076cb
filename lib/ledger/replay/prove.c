/* Reports and proves how many records are about a subject, and which. */
#include "crypto/hash.h"
#include "formats/event/level.h"
#include "governance/eligibility/mismatch.h"
#include "governance/proof/status.h"
#include "governance/state/governance.h"
#include "governance/state/serving.h"
#include "ledger/answers/proven.h"
#include "ledger/replay/replay_internal.h"

enum tally_err replay_story(struct ledger_replay *replay, const char *subject,
                            uint64_t *ret_records, struct tally_diag *diag)
{
    struct subject_state subject_state;
    bool found;

    arena_reset(replay->ledger->scratch, 0);
    const enum tally_err err =
        subject_state_find(&ledger_govern(replay->ledger, diag)->entries, subject,
                           strlen(subject), &found, &subject_state);
    if (err == TALLY_OK) *ret_records = subject_state.records;
    return err;
}

static bool has_tree(const struct ledger_replay *replay)
{
    return replay->kind == REPLAY_PRIVATE ? replay->ledger->level >= LEVEL_STATUS_PROOFS
                                          : replay->ledger->mapped;
}

static enum tally_err prove(const struct ledger_replay *replay,
                            const struct status_notes *notes, struct arena *arena,
                            struct proof_extra *ret_extra, struct tally_diag *diag)
{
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
    struct status_notes *notes = arena_zalloc(arena, 1, sizeof *notes);
    const struct entries stored = entries_stored(replay->store, arena, diag);
    struct governance governance;
    enum tally_err err;

    if (notes == NULL) return TALLY_E_NO_MEMORY;
    if (!has_tree(replay)) return TALLY_E_LEVEL;
    err = replay_flush(replay, diag);
    if (err != TALLY_OK) return err;
    notes->from = &stored;
    const struct entries entries = status_entries(notes, arena, diag);
    err = governance_get(&entries, &governance); /* it holds the Config version */
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        struct subject_state subject_state;
        bool found;

        err = subject_state_find(&entries, subjects[i], strlen(subjects[i]), &found,
                                 &subject_state);
    }
    return err == TALLY_OK ? prove(replay, notes, arena, ret_extra, diag) : err;
}

static bool note_found(void *found, struct bytes key, struct bytes value)
{
    (void)key, (void)value;
    *(bool *)found = true;
    return false;
}

/* A replay has no lists of records. Every artifact that was deployed at LEVEL_ENDPOINTS keeps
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

enum tally_err replay_prove_answer(struct ledger_replay *replay,
                                   const struct eligibility_question *question,
                                   struct arena *arena, struct proof_extra *ret_extra,
                                   struct tally_diag *diag)
{
    struct status_notes *notes = arena_zalloc(arena, 1, sizeof *notes);
    const struct entries stored = entries_stored(replay->store, arena, diag);
    struct eligibility_question now = *question;
    struct status_answer answer;

    if (notes == NULL) return TALLY_E_NO_MEMORY;
    if (!has_tree(replay)) return TALLY_E_LEVEL;
    enum tally_err err = replay_flush(replay, diag);
    if (err != TALLY_OK) return err;
    notes->from = &stored;
    now.time_ms = ledger_time_ms(replay->ledger);
    const struct entries entries = status_entries(notes, arena, diag);
    err = status_resolve(&entries, &now);
    if (err == TALLY_OK) err = status_find(&entries, &now, &answer);
    if (err == TALLY_OK) err = mark_mismatch(replay->store, &entries, &now);
    /* The model may be that of an endpoint, which a verifier may not know. */
    if (err == TALLY_OK && now.model != NULL && now.version == NULL) {
        now.model = NULL;
        err = status_find(&entries, &now, &answer);
    }
    return err == TALLY_OK ? prove(replay, notes, arena, ret_extra, diag) : err;
}
