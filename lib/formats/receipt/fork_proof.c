/* Verifies fork proofs. fork_make.c builds them. */
#include "formats/receipt/fork_proof.h"

#include <string.h>

#include "crypto/hash.h"
#include "formats/note/cosignature.h"
#include "formats/note/note.h"
#include "formats/receipt/recovery_proof.h"
#include "formats/receipt/trust_chain.h"
#include "formats/record/record.h"

static enum tally_err unproven(struct tally_diag *diag, const char *why)
{
    tally_diag_set(diag, "no fork is proven: %s", why);
    return TALLY_E_PROOF;
}

/* ---- signers ---- */

enum tally_err fork_signers(struct bytes trust, const struct fork_side *side,
                            struct fork_signed *ret_signed, struct tally_diag *diag)
{
    struct trust_chain *chain = NULL;
    struct tally_diag why = {""};
    struct trust_signed by;
    enum tally_err err = trust_chain_open(trust, &chain, diag);

    if (err != TALLY_OK) return err;
    err = trust_chain_signers(chain, side->note, &by, &ret_signed->recovered_ms, &why);
    for (uint32_t i = 0; i < side->links_count && err != TALLY_OK; i++)
        if (trust_chain_follow(chain, side->links[i]))
            err = trust_chain_signers(chain, side->note, &by, &ret_signed->recovered_ms, &why);
    if (err == TALLY_OK) {
        ret_signed->trust = *by.trust;
        ret_signed->witnesses = by.found->witnesses;
        ret_signed->checkpoint = by.found->checkpoint;
    } else if (err != TALLY_E_NO_MEMORY) {
        tally_diag_set(diag, "no fork is proven: a note lacks the members' signatures: %.180s",
                       why.text);
        err = TALLY_E_PROOF;
    }
    trust_chain_close(chain);
    return err;
}

static bool has_signed(const struct note *note, const struct vkey *key)
{
    uint64_t time_s;

    if (key->type == VKEY_ED25519) return note_verify(note, key) == TALLY_OK;
    return key->type == VKEY_COSIGNATURE && cosignature_find(note, key, &time_s) == TALLY_OK;
}

static void add_key(struct fork_verdict *verdict, const struct note *notes,
                    const struct vkey *key)
{
    for (uint32_t i = 0; i < verdict->keys_count; i++)
        if (verdict->keys[i]->id == key->id &&
            memcmp(verdict->keys[i]->public_key, key->public_key, SIGN_PUBLIC_BYTES) == 0)
            return;
    if (has_signed(&notes[FORK_FIRST], key) && has_signed(&notes[FORK_SECOND], key))
        verdict->keys[verdict->keys_count++] = key;
}

/* A key counts if either membership knows it. */
static enum tally_err find_keys(const struct fork_file *file, struct fork_verdict *verdict,
                                struct tally_diag *diag)
{
    struct note notes[FORK_SIDES];

    for (int i = 0; i < FORK_SIDES; i++) {
        const struct bytes note = file->sides[i].note;
        const enum tally_err err = note_parse(note.data, note.size, &notes[i], diag);

        if (err != TALLY_OK) return err;
    }
    for (int i = 0; i < FORK_SIDES; i++) {
        const struct trust *trust = &verdict->sides[i].trust;

        for (uint32_t k = 0; k < trust->witnesses_count; k++)
            add_key(verdict, notes, &trust->witnesses[k].key);
        for (uint32_t k = 0; k < trust->logs_count; k++)
            add_key(verdict, notes, &trust->logs[k].key);
    }
    return TALLY_OK;
}

/* ---- trees ---- */

/* The loop is that of RFC 9162 2.1.3.2, but it skips the siblings on the right. */
void fork_root_before(const struct tally_hash *node, uint64_t index, uint64_t last,
                      const struct tally_hash *path, uint32_t path_count,
                      struct tally_hash *ret_root)
{
    bool empty = node == NULL;

    merkle_root(node, empty ? 0 : 1, ret_root);
    for (uint32_t i = 0; i < path_count && index > 0; i++, index >>= 1, last >>= 1) {
        if ((index & 1) == 0 && index != last) continue;
        if (empty)
            *ret_root = path[i];
        else
            hash_node(&path[i], ret_root, ret_root);
        empty = false;
        for (; (index & 1) == 0; last >>= 1) index >>= 1;
    }
}

enum tally_err fork_check_prefix(const struct fork_file *file, const struct fork_signed *sides,
                                 struct tally_diag *diag)
{
    const struct checkpoint *first = &sides[FORK_FIRST].checkpoint;
    const struct checkpoint *second = &sides[FORK_SECOND].checkpoint;

    if (first->size == 0 || first->size > second->size)
        return unproven(diag, "the first tree is empty, or larger than the second");
    if (tally_verify_consistency(first->size, &file->prefix, second->size, &second->root,
                                 file->consistency.hashes, file->consistency.count) != TALLY_OK)
        return unproven(diag, "the consistency proof does not verify, which is no evidence");
    if (hash_equal(&file->prefix, &first->root))
        return unproven(diag, "the second tree contains the first");
    return TALLY_OK;
}

/* Check that the trees agree before the divergence and differ at it. */
static enum tally_err check_divergence(const struct fork_file *file,
                                       const struct fork_verdict *verdict,
                                       struct tally_hash *ret_common, struct tally_diag *diag)
{
    struct tally_hash before[FORK_SIDES], leaf;

    for (int i = 0; i < FORK_SIDES; i++) {
        const struct checkpoint *checkpoint = &verdict->sides[i].checkpoint;
        const struct fork_side *side = &file->sides[i];

        if (tally_verify_inclusion(&side->leaf, file->divergence, checkpoint->size,
                                   side->path.hashes, side->path.count,
                                   &checkpoint->root) != TALLY_OK)
            return unproven(diag, "an inclusion proof does not verify, which is no evidence");
        fork_root_before(NULL, file->divergence, checkpoint->size - 1, side->path.hashes,
                         side->path.count, &before[i]);
    }
    hash_leaf(file->record.data, file->record.size, &leaf);
    if (!hash_equal(&before[FORK_FIRST], &before[FORK_SECOND]) ||
        hash_equal(&file->sides[FORK_FIRST].leaf, &file->sides[FORK_SECOND].leaf) ||
        !hash_equal(&leaf, &file->sides[verdict->recovered_side].leaf))
        return unproven(diag, "the file's record is not the first one that differs");
    *ret_common = before[FORK_FIRST];
    return TALLY_OK;
}

/* ---- recoveries ---- */

/* Does the trust file list this recovery, or does a link prove that the root keys signed it? */
static enum tally_err check_authorised(struct bytes trust, const struct fork_side *side,
                                       const struct event_recovery *claim, struct arena *arena,
                                       struct tally_diag *diag)
{
    struct recovery *recovery = arena_alloc(arena, sizeof *recovery);
    struct trust_chain *chain = NULL;
    const enum tally_err err =
        recovery == NULL ? TALLY_E_NO_MEMORY : trust_chain_open(trust, &chain, diag);

    if (err != TALLY_OK) return err;
    bool authorised = trust_chain_has_recovery(chain, claim->size, claim->time_ms);

    for (uint32_t i = 0; i < side->links_count && !authorised; i++) {
        authorised = recovery_proof_check(trust_chain_now(chain), side->links[i], arena,
                                          recovery, NULL) == TALLY_OK &&
                     recovery->size == claim->size && recovery->time_ms == claim->time_ms &&
                     hash_equal(&recovery->root, &claim->root);
        (void)trust_chain_follow(chain, side->links[i]);
    }
    trust_chain_close(chain);
    return authorised ? TALLY_OK
                      : unproven(diag, "the histories diverge at a recovery, but the file "
                                       "lacks the root keys' proof of that recovery");
}

static enum tally_err check_recovery(struct bytes trust, const struct fork_file *file,
                                     struct arena *arena, struct fork_verdict *verdict,
                                     struct tally_diag *diag)
{
    struct record *record = arena_alloc(arena, sizeof *record);
    struct event *event = arena_alloc(arena, sizeof *event);
    struct tally_hash common;

    if (record == NULL || event == NULL) return TALLY_E_NO_MEMORY;
    if (file->record.size == 0)
        return unproven(diag, "the ledger was recovered between the two notes, and the file "
                              "does not show where the histories diverge");
    enum tally_err err = check_divergence(file, verdict, &common, diag);

    if (err != TALLY_OK) return err;
    verdict->has_divergence = true;
    verdict->divergence = file->divergence;
    err = record_decode(file->record, arena, record, NULL);
    if (err == TALLY_OK && record->kind != RECORD_EVENT) return TALLY_OK;
    if (err == TALLY_OK) err = record_event(record, arena, event, NULL);
    /* A later version may write a recovery that this one cannot decode. */
    if (err != TALLY_OK)
        return err == TALLY_E_NO_MEMORY
                   ? err
                   : unproven(diag, "the first record that differs cannot be decoded; a newer "
                                    "version of tally may be needed");
    if (event->type != EVENT_LEDGER_RECOVERED || event->recovered.size != file->divergence ||
        !hash_equal(&event->recovered.root, &common))
        return TALLY_OK;
    verdict->authorised = true;
    verdict->recovery_ms = event->recovered.time_ms;
    verdict->recovery_hash = event->hash;
    return check_authorised(trust, &file->sides[verdict->recovered_side], &event->recovered,
                            arena, diag);
}

enum tally_err fork_proof_verify(struct bytes trust, struct bytes proof, struct arena *arena,
                                 const struct fork_verdict **ret_verdict,
                                 struct tally_diag *diag)
{
    struct fork_file *file = arena_alloc(arena, sizeof *file);
    struct fork_verdict *verdict = arena_zalloc(arena, 1, sizeof *verdict);

    if (file == NULL || verdict == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = fork_file_parse(proof, arena, file, diag);

    for (int i = 0; i < FORK_SIDES && err == TALLY_OK; i++)
        err = fork_signers(trust, &file->sides[i], &verdict->sides[i], diag);
    if (err == TALLY_OK) err = fork_check_prefix(file, verdict->sides, diag);
    if (err == TALLY_OK) err = find_keys(file, verdict, diag);
    if (err != TALLY_OK) return err;
    const uint64_t first_ms = verdict->sides[FORK_FIRST].recovered_ms;
    const uint64_t second_ms = verdict->sides[FORK_SECOND].recovered_ms;

    verdict->recovered_side = first_ms > second_ms ? FORK_FIRST : FORK_SECOND;
    if (first_ms != second_ms) err = check_recovery(trust, file, arena, verdict, diag);
    if (err == TALLY_OK) *ret_verdict = verdict;
    return err;
}
