/* Builds the state tree proofs that accompany answers. */
#include "ledger/answers/proven.h"
#include "governance/proof/status.h"
#include "governance/state/entry.h"
#include "governance/state/governance.h"
#include "ledger/storage/entries.h"

enum { STATE_TREE_PROOF_MAX = PROOF_EXTRA_SIZE_MAX };

enum tally_err ledger_prove_notes(struct state_tree *state_tree, uint64_t size,
                                  const struct status_notes *notes, struct arena *arena,
                                  struct proof_extra *extra, struct tally_diag *diag)
{
    const struct state_tree_leaf *leaves = status_leaves(notes, arena);
    uint8_t *buffer = arena_alloc(arena, STATE_TREE_PROOF_MAX);
    struct bytes_writer writer = bytes_writer(buffer, STATE_TREE_PROOF_MAX);
    size_t entries_size = 0;
    enum tally_err err;

    if (leaves == NULL || buffer == NULL) return TALLY_E_NO_MEMORY;
    err = state_tree_prove(state_tree, size, leaves, notes->count, &writer);
    if (err == TALLY_E_NOT_FOUND || err == TALLY_E_MISMATCH) return TALLY_E_BUSY;
    for (uint32_t i = 0; i < notes->count; i++)
        entries_size += notes->items[i].key.size + notes->items[i].part.size + 8;
    if (err == TALLY_E_TOO_LARGE || writer.at + entries_size > STATE_TREE_PROOF_MAX - 1024) {
        tally_diag_set(
            diag,
            "the answer depends on %u state entries, which is too many for one status proof",
            (unsigned)notes->count);
        return TALLY_E_TOO_LARGE;
    }
    extra->shown = notes->items;
    extra->shown_count = notes->count;
    extra->map_proof = bytes_of(buffer, writer.at);
    return err;
}

enum tally_err ledger_prove_subject(struct store *store, struct state_tree *state_tree,
                                    struct arena *arena, const char *subject, uint64_t size,
                                    struct proof_extra *ret_extra, struct tally_diag *diag)
{
    const struct entries stored = entries_stored(store, arena, diag);
    struct status_notes *notes = arena_zalloc(arena, 1, sizeof *notes);
    struct governance governance;
    struct entries entries;
    struct subject_state subject_state;
    bool found;
    enum tally_err err;

    if (notes == NULL) return TALLY_E_NO_MEMORY;
    notes->from = &stored;
    entries = status_entries(notes, arena, diag);
    err = governance_get(&entries, &governance); /* it holds the Config version */
    if (err == TALLY_OK)
        err = subject_state_find(&entries, subject, strlen(subject), &found, &subject_state);
    return err == TALLY_OK ? ledger_prove_notes(state_tree, size, notes, arena, ret_extra, diag)
                           : err;
}
