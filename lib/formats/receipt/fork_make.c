/* Builds fork proofs. fork_proof.c verifies them. */
#include "crypto/hash.h"
#include "formats/note/export_checkpoint.h"
#include "formats/receipt/config_proof.h"
#include "formats/receipt/fork_proof.h"
#include "formats/record/proof_extra.h"

struct maker {
    struct bytes trust;
    struct arena *arena;
    struct tally_diag *diag;
    const struct fork_history *histories[FORK_SIDES];
    struct fork_signed sides[FORK_SIDES];
    struct fork_file file;
};

static enum tally_err missing_tiles(const struct maker *maker, int side)
{
    tally_diag_set(maker->diag, "no fork is proven: the tree of %llu records is not available",
                   (unsigned long long)maker->sides[side].checkpoint.size);
    return TALLY_E_NOT_FOUND;
}

/* A consistency proof is the last perfect subtree of the old tree, followed by its path. */
bool fork_prefix_of(const struct merkle_proof *proof, uint64_t size,
                    const struct checkpoint *larger, struct tally_hash *ret_prefix)
{
    if (proof->count == 0 || (size & (size - 1)) == 0 || size >= larger->size) return false;
    const int level = __builtin_ctzll(size);

    fork_root_before(&proof->hashes[0], (size - 1) >> level, (larger->size - 1) >> level,
                     proof->hashes + 1, proof->count - 1, ret_prefix);
    return tally_verify_consistency(size, ret_prefix, larger->size, &larger->root,
                                    proof->hashes, proof->count) == TALLY_OK;
}

static enum tally_err prove_prefix(struct maker *maker)
{
    const struct fork_history *history = maker->histories[FORK_SECOND];
    const struct checkpoint *second = &maker->sides[FORK_SECOND].checkpoint;
    const uint64_t size = maker->sides[FORK_FIRST].checkpoint.size;

    maker->file.prefix = second->root;
    if (size == second->size) return TALLY_OK;
    if (history->tree.read == NULL) {
        if (history->consistency == NULL ||
            !fork_prefix_of(history->consistency, size, second, &maker->file.prefix))
            return missing_tiles(maker, FORK_SECOND);
        maker->file.consistency = *history->consistency;
        return TALLY_OK;
    }
    const enum tally_err err = merkle_root_at(&history->tree, size, &maker->file.prefix);

    return err != TALLY_OK ? err
                           : merkle_prove_consistency(&history->tree, size, second->size,
                                                      &maker->file.consistency);
}

/* Search for the largest size at which both trees have the same root. */
static enum tally_err find_divergence(struct maker *maker)
{
    uint64_t same = 0, different = maker->sides[FORK_FIRST].checkpoint.size;

    while (same + 1 < different) {
        const uint64_t size = same + (different - same) / 2;
        struct tally_hash roots[FORK_SIDES];

        for (int i = 0; i < FORK_SIDES; i++) {
            const enum tally_err err =
                merkle_root_at(&maker->histories[i]->tree, size, &roots[i]);

            if (err != TALLY_OK) return err;
        }
        *(hash_equal(&roots[FORK_FIRST], &roots[FORK_SECOND]) ? &same : &different) = size;
    }
    maker->file.divergence = same;
    return TALLY_OK;
}

static enum tally_err prove_divergence(struct maker *maker, const struct fork_history *later)
{
    struct fork_file *file = &maker->file;

    for (int i = 0; i < FORK_SIDES; i++)
        if (maker->histories[i]->tree.read == NULL) return missing_tiles(maker, i);
    enum tally_err err = find_divergence(maker);

    for (int i = 0; i < FORK_SIDES && err == TALLY_OK; i++) {
        const struct merkle_reader *tree = &maker->histories[i]->tree;

        err = tree->read(tree->ctx, 0, file->divergence, &file->sides[i].leaf);
        if (err == TALLY_OK)
            err = merkle_prove_inclusion(tree, file->divergence,
                                         maker->sides[i].checkpoint.size, &file->sides[i].path);
    }
    if (err != TALLY_OK) return err;
    return later->record(later->tree.ctx, file->divergence, maker->arena, &file->record);
}

/* Put the smaller tree first, and find the signers of both. */
static enum tally_err take_notes(struct maker *maker)
{
    struct export_checkpoint parsed[FORK_SIDES];
    enum tally_err err = TALLY_OK;

    for (int i = 0; i < FORK_SIDES && err == TALLY_OK; i++)
        err = export_checkpoint_parse(maker->histories[i]->note, &parsed[i], maker->diag);
    if (err != TALLY_OK) return err;
    const int swapped = parsed[0].checkpoint.size > parsed[1].checkpoint.size ? 1 : 0;

    if (swapped == 1) {
        const struct fork_history *larger = maker->histories[FORK_FIRST];

        maker->histories[FORK_FIRST] = maker->histories[FORK_SECOND];
        maker->histories[FORK_SECOND] = larger;
    }
    for (int i = 0; i < FORK_SIDES && err == TALLY_OK; i++) {
        const struct fork_history *history = maker->histories[i];
        struct fork_side *side = &maker->file.sides[i];

        side->note = history->note;
        side->links_count = proof_extra_chain_fits(history->links, history->links_count);
        if (side->links_count > 0)
            side->links = history->links + (history->links_count - side->links_count);
        maker->sides[i].checkpoint = parsed[i ^ swapped].checkpoint;
        if (maker->trust.data != NULL)
            err = fork_signers(maker->trust, side, &maker->sides[i], maker->diag);
    }
    return err;
}

static enum tally_err make(struct bytes trust, const struct fork_history *one,
                           const struct fork_history *other, struct arena *arena,
                           struct bytes *ret_proof, const struct fork_verdict **ret_verdict,
                           struct tally_diag *diag)
{
    struct maker *maker = arena_zalloc(arena, 1, sizeof *maker);

    if (maker == NULL) return TALLY_E_NO_MEMORY;
    maker->trust = trust;
    maker->arena = arena;
    maker->diag = diag;
    maker->histories[FORK_FIRST] = one;
    maker->histories[FORK_SECOND] = other;
    enum tally_err err = take_notes(maker);

    if (err == TALLY_OK) err = prove_prefix(maker);
    if (err != TALLY_OK) return err;
    const struct fork_signed *first = &maker->sides[FORK_FIRST];
    const uint64_t second_ms = maker->sides[FORK_SECOND].recovered_ms;

    if (hash_equal(&maker->file.prefix, &first->checkpoint.root)) {
        tally_diag_set(diag, "no fork is proven: one tree contains the other");
        return TALLY_E_PROOF;
    }
    if (first->recovered_ms != second_ms)
        err = prove_divergence(
            maker,
            maker->histories[first->recovered_ms > second_ms ? FORK_FIRST : FORK_SECOND]);
    if (err == TALLY_OK) err = fork_file_format(&maker->file, arena, ret_proof);
    if (err != TALLY_OK) return err;
    if (trust.data != NULL)
        return fork_proof_verify(trust, *ret_proof, arena, ret_verdict, diag);
    *ret_verdict = NULL;
    return fork_check_prefix(&maker->file, maker->sides, diag);
}

/* ---- histories with different members ---- */

static bool has_cosigner(const struct fork_verdict *verdict)
{
    for (uint32_t i = 0; i < verdict->keys_count; i++)
        if (verdict->keys[i]->type == VKEY_COSIGNATURE) return true;
    return false;
}

/* Does the other history have the same change? Its note may have other cosignatures. */
static bool shares_change(const struct fork_history *other, const struct config_proof *change,
                          struct arena *scratch)
{
    struct config_proof proof;

    for (uint32_t i = 0; i < other->links_count; i++) {
        arena_reset(scratch, 0);
        if (config_proof_read(other->links[i], scratch, &proof, NULL) == TALLY_OK &&
            proof.index == change->index && proof.time_ms == change->time_ms &&
            bytes_equal(proof.encoded, change->encoded))
            return true;
    }
    return false;
}

/* Return the history up to its first membership change that the other one lacks. */
static struct fork_history until_own_change(const struct fork_history *history,
                                            const struct fork_history *other,
                                            struct arena *arena)
{
    struct fork_history shorter = *history;
    struct arena *scratch = NULL;
    struct config_proof change;

    if (arena_open(0, &scratch) != TALLY_OK) return shorter;
    for (uint32_t i = 0; i < history->links_count; i++) {
        if (config_proof_read(history->links[i], arena, &change, NULL) != TALLY_OK ||
            shares_change(other, &change, scratch))
            continue;
        shorter.note = change.note;
        shorter.links_count = i;
        shorter.consistency = NULL;
        break;
    }
    arena_close(scratch);
    return shorter;
}

enum tally_err fork_proof_make(struct bytes trust, const struct fork_history *one,
                               const struct fork_history *other, struct arena *arena,
                               struct bytes *ret_proof, const struct fork_verdict **ret_verdict,
                               struct tally_diag *diag)
{
    const enum tally_err err = make(trust, one, other, arena, ret_proof, ret_verdict, diag);

    if (err != TALLY_OK || trust.data == NULL) return err;
    if ((*ret_verdict)->authorised || has_cosigner(*ret_verdict)) return TALLY_OK;
    const struct fork_history earlier[] = {until_own_change(one, other, arena),
                                           until_own_change(other, one, arena)};
    const struct fork_verdict *verdict = NULL;
    struct bytes proof;

    if (make(trust, &earlier[0], &earlier[1], arena, &proof, &verdict, NULL) == TALLY_OK &&
        verdict != NULL && !verdict->authorised && has_cosigner(verdict)) {
        *ret_proof = proof;
        *ret_verdict = verdict;
    }
    return TALLY_OK;
}
