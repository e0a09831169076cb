/* Builds proofs from the store: receipts, status proofs, consistency proofs and the proofs
 * of recoveries.
 *
 * A proof is made against a checkpoint that the caller names, and reads only the part of the
 * log that this checkpoint covers. The apply thread may therefore add records meanwhile. The
 * newest published checkpoint is stored too, so that a node can serve proofs as soon as it
 * starts. */
#include <string.h>

#include "base/fail.h"
#include "formats/note/checkpoint.h"
#include "formats/receipt/receipt.h"
#include "governance/proof/status.h"
#include "ledger/apply/drill.h"
#include "ledger/read/read.h"
#include "ledger/storage/entries.h"
#include "run/jobs/jobs.h"

/* ---- the stored checkpoint ------------------------------------------------------------- */

static const char checkpoint_key[] = "checkpoint"; /* in STORE_META */

enum tally_err job_keep_checkpoint(struct store *store, struct bytes checkpoint,
                                   struct tally_diag *diag)
{
    const struct store_put put = {STORE_META, text_bytes(checkpoint_key), .value = checkpoint};

    return store_put(store, &put, 1, diag);
}

enum tally_err job_checkpoint(struct store *store, struct arena *arena,
                              struct bytes *ret_checkpoint)
{
    struct store_value value;
    const enum tally_err err =
        store_get(store, STORE_META, text_bytes(checkpoint_key), &value, NULL);

    if (err != TALLY_OK) return err;
    *ret_checkpoint = arena_copy(arena, bytes_of(value.data, value.size));
    store_value_free(&value);
    return ret_checkpoint->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

bool job_checkpoint_is_current(struct store *store, const struct node_action *read)
{
    uint64_t size = 0;

    return read->answer_wait.checkpoint != NULL &&
           ledger_read_size(store, &size, NULL) == TALLY_OK && size == read->answer_wait.size;
}

enum tally_err job_checkpoint_size(struct bytes note, uint64_t *ret_size,
                                   struct tally_diag *diag)
{
    struct checkpoint checkpoint;
    const uint8_t *end = note.size == 0 ? NULL : memmem(note.data, note.size, "\n\n", 2);
    const enum tally_err err =
        checkpoint_parse(bytes_of(note.data, end == NULL ? 0 : (size_t)(end - note.data) + 1),
                         &checkpoint, diag);

    if (err == TALLY_OK) *ret_size = checkpoint.size;
    return err;
}

/* ---- proofs against a checkpoint ------------------------------------------------------- */

/* Add a record and the keys of its signers to a proof's extra data. */
static void show_leaf(const struct ledger_leaf *leaf, struct proof_extra *extra)
{
    extra->record = leaf->record;
    extra->public_keys_count = leaf->public_keys_count;
    extra->public_keys = leaf->public_keys;
    extra->batch_path_count = leaf->batch_path_count;
    extra->batch_path = leaf->batch_path;
}

/* `shown` holds the proof's extra data other than the record. */
static enum tally_err make_receipt(struct store *store, uint64_t index, struct bytes checkpoint,
                                   const struct proof_extra *shown, struct arena *arena,
                                   struct ledger_leaf *leaf, struct bytes *ret_proof,
                                   struct tally_diag *diag)
{
    struct tally_hash path[LIMIT_PROOF_HASHES];
    struct receipt_parts parts = {
        .index = index, .extra = *shown, .checkpoint = checkpoint, .path = path};
    uint64_t size = 0;
    enum tally_err err = job_checkpoint_size(checkpoint, &size, diag);

    if (err == TALLY_OK && index >= size)
        return fail(diag, TALLY_E_NOT_FOUND, "the checkpoint covers only %llu records",
                    (unsigned long long)size);
    if (err == TALLY_OK) err = ledger_read_next_leaf(store, index, arena, leaf, diag);
    if (err == TALLY_OK) err = ledger_leaf_signers(arena, leaf);
    if (err != TALLY_OK) return err;
    if (leaf->nodes == NULL) leaf->nodes = arena_zalloc(arena, 1, sizeof *leaf->nodes);
    if (leaf->nodes == NULL) return TALLY_E_NO_MEMORY;
    err = ledger_read_inclusion(store, index, size, leaf->nodes, path, &parts.path_count, diag);
    if (err != TALLY_OK) return err;
    show_leaf(leaf, &parts.extra);
    return receipt_format(&parts, arena, ret_proof);
}

enum tally_err job_receipt(struct store *store, uint64_t index, struct bytes checkpoint,
                           struct arena *arena, struct ledger_leaf *leaf,
                           struct bytes *ret_proof, struct tally_diag *diag)
{
    static const struct proof_extra nothing;

    return make_receipt(store, index, checkpoint, &nothing, arena, leaf, ret_proof, diag);
}

enum tally_err job_prove_check(struct store *store, struct state_tree *state_tree,
                               struct proof_cache *cache, const struct tally_question *question,
                               struct bytes checkpoint, uint64_t yes_size_min, uint64_t now_ms,
                               enum proof_limit limit, struct arena *arena,
                               struct tally_answer *ret_answer, struct tally_diag *diag)
{
    struct proof_extra shown = {.shown_count = 0};
    struct ledger_leaf leaf = {.block = 0};
    const struct status_notes *notes = NULL;
    struct bytes proof = {0};
    uint64_t size = 0;
    enum tally_err err = job_checkpoint_size(checkpoint, &size, diag);

    if (err == TALLY_OK && size < yes_size_min) return TALLY_E_STALE;
    if (err == TALLY_OK)
        err = ledger_note_check(store, arena, question, size, now_ms, limit, ret_answer, &notes,
                                diag);
    if (err != TALLY_OK) return err;
    if (yes_size_min > 0 && ret_answer->check.answer != TALLY_OK) return TALLY_E_STALE;
    const struct tally_hash key = status_cache_key(notes, checkpoint, (struct bytes){0});
    struct buffer *cached = proof_cache_get(cache, &key);

    if (cached != NULL) {
        proof = arena_copy(arena, buffer_bytes(cached));
        buffer_release(cached);
        if (proof.data == NULL) return TALLY_E_NO_MEMORY;
    } else {
        err = ledger_prove_notes(state_tree, size, notes, arena, &shown, diag);
        if (err == TALLY_OK)
            err = make_receipt(store, size - 1, checkpoint, &shown, arena, &leaf, &proof, diag);
        if (err == TALLY_OK) proof_cache_put(cache, &key, proof);
    }
    ret_answer->check.proof = (struct tally_bytes){proof.data, proof.size};
    return err;
}

enum tally_err job_prove_subject(struct store *store, struct state_tree *state_tree,
                                 const char *subject, struct bytes checkpoint,
                                 struct arena *arena, struct bytes *ret_proof,
                                 struct tally_diag *diag)
{
    struct proof_extra shown = {.shown_count = 0};
    struct ledger_leaf leaf = {.block = 0};
    uint64_t size = 0;
    enum tally_err err = job_checkpoint_size(checkpoint, &size, diag);

    if (err == TALLY_OK)
        err = ledger_prove_subject(store, state_tree, arena, subject, size, &shown, diag);
    return err == TALLY_OK ? make_receipt(store, size - 1, checkpoint, &shown, arena, &leaf,
                                          ret_proof, diag)
                           : err;
}

/* ---- proofs of recoveries -------------------------------------------------------------- */

enum {
    HISTORY_MAX = 256,
    FRAMING_SIZE = 4,     /* of one entry */
    RESERVED_SIZE = 1024, /* for the keys of the recovery's signers */
};

/* The records that set the root keys, oldest first. */
struct root_history {
    uint32_t count;
    size_t size; /* of the encoded entries */
    struct bytes entries[HISTORY_MAX];
    struct event_rotation keys[HISTORY_MAX];
};

static void set_roots(struct trust *trust, uint32_t threshold, uint32_t count,
                      const uint8_t (*keys)[SIGN_PUBLIC_BYTES])
{
    trust->roots_threshold = threshold;
    trust->roots_count = count;
    for (uint32_t i = 0; i < count; i++) sign_key_id(keys[i], &trust->roots[i]);
}

enum tally_err job_recovery_trust(struct store *store, struct arena *arena,
                                  struct trust *ret_trust, struct tally_diag *diag)
{
    const struct entries entries = entries_stored(store, arena, diag);
    struct ledger_identity identity;
    struct root_keys roots;
    enum tally_err err = ledger_read_identity(store, arena, &identity, diag);

    if (err == TALLY_OK) err = root_keys_get(&entries, &roots);
    if (err != TALLY_OK) return err;
    ret_trust->has_ledger = true;
    ret_trust->ledger_id = identity.ledger_id;
    set_roots(ret_trust, roots.threshold, roots.count,
              (const uint8_t(*)[SIGN_PUBLIC_BYTES])roots.keys);
    return TALLY_OK;
}

static enum tally_err read_extra(struct store *store, uint64_t index, struct arena *arena,
                                 struct proof_extra *ret_extra, struct tally_diag *diag)
{
    struct ledger_leaf leaf = {.block = 0};
    enum tally_err err = ledger_read_leaf(store, index, arena, &leaf, diag);

    if (err == TALLY_OK) err = ledger_leaf_signers(arena, &leaf);
    *ret_extra = (struct proof_extra){.shown_count = 0};
    show_leaf(&leaf, ret_extra);
    return err;
}

/* Append an entry, and drop the oldest ones until the history has at most `size_max` bytes. */
static void add_to_history(struct root_history *history, struct bytes entry,
                           const struct event *event, size_t size_max)
{
    const struct event_genesis *genesis = &event->genesis;

    history->entries[history->count] = entry;
    history->keys[history->count++] =
        event->type == EVENT_ROOT_ROTATED
            ? event->root_rotated
            : (struct event_rotation){.keys_count = genesis->root_keys_count,
                                      .threshold = genesis->root_threshold,
                                      .keys = genesis->root_keys};
    history->size += entry.size + FRAMING_SIZE;
    while (history->count > 1 && (history->size > size_max || history->count == HISTORY_MAX)) {
        history->size -= history->entries[0].size + FRAMING_SIZE;
        history->count--;
        memmove(history->entries, history->entries + 1, history->count * sizeof entry);
        memmove(history->keys, history->keys + 1, history->count * sizeof history->keys[0]);
    }
}

static enum tally_err read_history(struct store *store, uint64_t before, size_t size_max,
                                   struct arena *arena, struct root_history *history,
                                   struct tally_diag *diag)
{
    for (uint64_t index = 0;; index++) {
        const enum event_type type = index == 0 ? EVENT_LEDGER_GENESIS : EVENT_ROOT_ROTATED;
        struct proof_extra extra;
        struct event event;
        enum tally_err err = ledger_read_allowed(store, type, &index, arena, &event, diag);

        if (err == TALLY_E_NOT_FOUND || (err == TALLY_OK && index > before))
            return history->count > 0 ? TALLY_OK : TALLY_E_CORRUPT;
        if (err == TALLY_OK) err = read_extra(store, index, arena, &extra, diag);
        if (err != TALLY_OK) return err;
        const struct bytes entry = proof_extra_encode(&extra, arena);
        if (entry.data == NULL) return TALLY_E_NO_MEMORY;
        add_to_history(history, entry, &event, size_max);
    }
}

/* The checkpoint has no signatures, so that the proof exists before the new members have
 * published anything, and is the same on all of them. */
static enum tally_err format_recovery_proof(struct store *store, struct receipt_parts parts,
                                            struct arena *arena, struct bytes *ret_proof,
                                            struct tally_diag *diag)
{
    struct checkpoint checkpoint = {.size = parts.index + RECOVERY_RECORDS};
    struct tally_hash path[LIMIT_PROOF_HASHES];
    uint8_t text[CHECKPOINT_TEXT_MAX + 1];
    struct bytes_writer writer = bytes_writer(text, sizeof text);
    struct ledger_identity identity;
    enum tally_err err = ledger_read_identity(store, arena, &identity, diag);

    if (err == TALLY_OK) err = ledger_read_root(store, checkpoint.size, &checkpoint.root, diag);
    if (err == TALLY_OK)
        err = ledger_read_inclusion(store, parts.index, checkpoint.size, NULL, path,
                                    &parts.path_count, diag);
    if (err != TALLY_OK) return err;
    checkpoint.origin = text_bytes(identity.origin);
    checkpoint_put(&writer, &checkpoint);
    parts.path = path;
    parts.checkpoint = bytes_of(text, writer.at);
    return receipt_format(&parts, arena, ret_proof);
}

enum tally_err job_recovery_next(struct store *store, uint64_t *index, struct arena *arena,
                                 struct recovery *ret_recovery, struct bytes *ret_proof,
                                 struct tally_diag *diag)
{
    struct event event;
    enum tally_err err =
        ledger_read_allowed(store, EVENT_LEDGER_RECOVERED, index, arena, &event, diag);

    if (err != TALLY_OK) return err;
    struct root_history *history = arena_zalloc(arena, 1, sizeof *history);
    struct trust *known = arena_zalloc(arena, 1, sizeof *known);
    struct receipt_parts parts = {.index = *index};

    if (history == NULL || known == NULL) return TALLY_E_NO_MEMORY;
    err = read_extra(store, *index, arena, &parts.extra, diag);
    if (err == TALLY_OK)
        err = read_history(store, *index,
                           PROOF_EXTRA_SIZE_MAX - RESERVED_SIZE - parts.extra.record.size,
                           arena, history, diag);
    if (err == TALLY_OK) err = job_recovery_trust(store, arena, known, diag);
    if (err != TALLY_OK) return err;
    if (drill_is_recovery(&event))
        history->count = 0; /* `known` has the drill's key, to which no rotation leads */
    else
        set_roots(known, history->keys[0].threshold, history->keys[0].keys_count,
                  history->keys[0].keys);
    parts.extra.root_history = history->entries;
    parts.extra.root_history_count = history->count > 1 ? history->count : 0;
    err = format_recovery_proof(store, parts, arena, ret_proof, diag);
    return err == TALLY_OK ? recovery_proof_check(known, *ret_proof, arena, ret_recovery, diag)
                           : err;
}
