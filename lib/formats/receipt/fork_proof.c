/* Parses, verifies and builds fork proofs (fork_proof.h).
 *
 * A proof holds two signed checkpoints, and shows that the larger tree's prefix differs from
 * the smaller tree. Every part must verify: a consistency or inclusion proof that fails is no
 * evidence of anything. If a recovery lies between the checkpoints, the proof must also show
 * the first record that differs, because a recovery that the root keys signed is an authorised
 * divergence. A proof that is built with a trust file is verified before it is returned. */
#include "formats/receipt/fork_proof.h"

#include <string.h>

#include "base/fail.h"
#include "base/limits.h"
#include "base/text/base64.h"
#include "base/text/lines.h"
#include "crypto/hash.h"
#include "formats/note/cosignature.h"
#include "formats/note/export_checkpoint.h"
#include "formats/note/note.h"
#include "formats/receipt/config_proof.h"
#include "formats/receipt/recovery_proof.h"
#include "formats/receipt/trust_chain.h"
#include "formats/record/proof_extra.h"
#include "formats/record/record.h"

/* ---- the file -------------------------------------------------------------------------- */

static const char *const note_words[] = {"first ", "second "};
static const char *const link_words[] = {"first-link ", "second-link "};
static const char *const leaf_words[] = {"first-leaf ", "second-leaf "};

/* ---- parsing --------------------------------------------------------------------------- */

struct parser {
    struct bytes rest;
    uint32_t number; /* of the next line, or of the faulty one */
    struct arena *arena;
    bool no_memory;
};

bool fork_file_is(struct bytes data)
{
    return bytes_begin_with(data, text_bytes("tally-fork "));
}

/* Get the rest of the next line if it starts with `word`. The line is not consumed. */
static bool peek(const struct parser *parser, const char *word, struct bytes *ret_value)
{
    struct bytes rest = parser->rest;

    return lines_take(&rest, ret_value) && bytes_skip(ret_value, text_bytes(word));
}

static bool consume(struct parser *parser)
{
    struct bytes line;

    parser->number++;
    return lines_take(&parser->rest, &line);
}

/* Consume a line of `word` and 1 to `count_max` items of `unit` bytes in base64. */
static bool take_base64(struct parser *parser, const char *word, size_t unit, size_t count_max,
                        struct bytes *ret_data)
{
    struct bytes text;

    if (!peek(parser, word, &text) || !base64_decode((const char *)text.data, text.size, NULL))
        return false;
    const size_t size = base64_decoded_size((const char *)text.data, text.size);
    if (size == 0 || size % unit != 0 || size / unit > count_max) return false;
    uint8_t *data = arena_alloc(parser->arena, size);

    if (data == NULL) parser->no_memory = true;
    *ret_data = bytes_of(data, size);
    return data != NULL && base64_decode((const char *)text.data, text.size, data) &&
           consume(parser);
}

static bool take_hash(struct parser *parser, const char *word, struct tally_hash *ret_hash)
{
    struct bytes text;

    return peek(parser, word, &text) && checkpoint_hash_parse(text, ret_hash) &&
           consume(parser);
}

static void take_links(struct parser *parser, const char *word, struct fork_side *side)
{
    struct bytes *links = arena_zalloc(parser->arena, PROOF_EXTRA_CHAIN_MAX, sizeof *links);

    if (links == NULL) parser->no_memory = true;
    side->links = links;
    while (links != NULL && side->links_count < PROOF_EXTRA_CHAIN_MAX &&
           take_base64(parser, word, 1, LIMIT_PROOF_FILE_SIZE, &links[side->links_count]))
        side->links_count++;
}

static bool take_leaf(struct parser *parser, const char *word, struct fork_side *side)
{
    struct bytes data;

    if (!take_base64(parser, word, TALLY_HASH_BYTES, 1 + TALLY_PROOF_HASHES_MAX, &data))
        return false;
    memcpy(side->leaf.bytes, data.data, TALLY_HASH_BYTES);
    memcpy(side->path.hashes, data.data + TALLY_HASH_BYTES, data.size - TALLY_HASH_BYTES);
    side->path.count = (uint32_t)(data.size / TALLY_HASH_BYTES - 1);
    return true;
}

/* Returns NULL, or a description of the line that was expected. */
static const char *take_file(struct parser *parser, struct fork_file *file)
{
    struct merkle_proof *proof = &file->consistency;
    struct bytes value;

    if (!peek(parser, "tally-fork v1", &value) || value.size > 0 || !consume(parser))
        return "`tally-fork v1`";
    for (int i = 0; i < FORK_SIDES; i++)
        if (!take_base64(parser, note_words[i], 1, LIMIT_NOTE_SIZE, &file->sides[i].note))
            return i == FORK_FIRST ? "`first <note in base64>`" : "`second <note in base64>`";
    if (!take_hash(parser, "prefix ", &file->prefix)) return "`prefix <hash in base64>`";
    while (proof->count < TALLY_PROOF_HASHES_MAX &&
           take_hash(parser, "", &proof->hashes[proof->count]))
        proof->count++;
    for (int i = 0; i < FORK_SIDES; i++) take_links(parser, link_words[i], &file->sides[i]);
    if (parser->rest.size == 0) return NULL;
    if (!peek(parser, "divergence ", &value) ||
        !checkpoint_size_parse(value, &file->divergence) || !consume(parser))
        return "a hash, a link, `divergence <index>` or the end of the file";
    for (int i = 0; i < FORK_SIDES; i++)
        if (!take_leaf(parser, leaf_words[i], &file->sides[i]))
            return i == FORK_FIRST ? "`first-leaf <hashes in base64>`"
                                   : "`second-leaf <hashes in base64>`";
    if (!take_base64(parser, "record ", 1, LIMIT_RECORD_SIZE, &file->record))
        return "`record <record in base64>`";
    return parser->rest.size == 0 ? NULL : "the end of the file";
}

enum tally_err fork_file_parse(struct bytes data, struct arena *arena,
                               struct fork_file *ret_file, struct tally_diag *diag)
{
    struct parser parser = {.rest = data, .number = 1, .arena = arena};

    if (data.size > LIMIT_PROOF_FILE_SIZE)
        return fail(diag, TALLY_E_MALFORMED, "fork proof: the file is larger than %d bytes",
                    LIMIT_PROOF_FILE_SIZE);
    *ret_file = (struct fork_file){.divergence = 0};
    const char *expected = take_file(&parser, ret_file);

    if (parser.no_memory) return TALLY_E_NO_MEMORY;
    if (expected == NULL) return TALLY_OK;
    return fail(diag, TALLY_E_MALFORMED, "fork proof: line %u: expected %s",
                (unsigned)parser.number, expected);
}

/* ---- writing --------------------------------------------------------------------------- */

static void put_divergence(struct bytes_writer *writer, const struct fork_file *file)
{
    struct tally_hash hashes[1 + TALLY_PROOF_HASHES_MAX];

    checkpoint_put_size(writer, "divergence ", file->divergence);
    for (int i = 0; i < FORK_SIDES; i++) {
        const struct merkle_proof *path = &file->sides[i].path;

        hashes[0] = file->sides[i].leaf;
        memcpy(hashes + 1, path->hashes, path->count * sizeof *hashes);
        checkpoint_put_base64(writer, leaf_words[i],
                              bytes_of(hashes, (1 + path->count) * sizeof *hashes));
    }
    checkpoint_put_base64(writer, "record ", file->record);
}

enum tally_err fork_file_format(const struct fork_file *file, struct arena *arena,
                                struct bytes *ret_data)
{
    uint8_t *space = arena_alloc(arena, LIMIT_PROOF_FILE_SIZE);

    if (space == NULL) return TALLY_E_NO_MEMORY;
    struct bytes_writer writer = bytes_writer(space, LIMIT_PROOF_FILE_SIZE);

    bytes_put_text(&writer, "tally-fork v1\n");
    for (int i = 0; i < FORK_SIDES; i++)
        checkpoint_put_base64(&writer, note_words[i], file->sides[i].note);
    checkpoint_put_base64(&writer, "prefix ", bytes_of(file->prefix.bytes, TALLY_HASH_BYTES));
    for (uint32_t i = 0; i < file->consistency.count; i++)
        checkpoint_put_base64(&writer, "",
                              bytes_of(file->consistency.hashes[i].bytes, TALLY_HASH_BYTES));
    for (int i = 0; i < FORK_SIDES; i++)
        for (uint32_t link = 0; link < file->sides[i].links_count; link++)
            checkpoint_put_base64(&writer, link_words[i], file->sides[i].links[link]);
    if (file->record.size > 0) put_divergence(&writer, file);
    *ret_data = bytes_of(space, writer.at);
    return writer.bad ? TALLY_E_TOO_LARGE : TALLY_OK;
}

/* ---- verifying ------------------------------------------------------------------------- */

static enum tally_err unproven(struct tally_diag *diag, const char *why)
{
    return fail(diag, TALLY_E_PROOF, "no fork is proven: %s", why);
}

/* ---- signers --------------------------------------------------------------------------- */

/* Find the membership that signed a side's note, following its links only as far as needed.
 * Errors: those of fork_proof_verify(). */
static enum tally_err find_signers(struct bytes trust, const struct fork_side *side,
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
        err = fail(diag, TALLY_E_PROOF,
                   "no fork is proven: a note lacks the members' signatures: %.180s", why.text);
    }
    trust_chain_close(chain);
    return err;
}

static bool has_signed(const struct note *note, const struct vkey *key)
{
    if (key->type == VKEY_ED25519) return note_verify(note, key) == TALLY_OK;
    return key->type == VKEY_COSIGNATURE && cosignature_find(note, key, NULL) == TALLY_OK;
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

/* ---- trees ----------------------------------------------------------------------------- */

/* Compute the root of all leaves up to the end of node `index`, in a level whose last node is
 * `last`, from the node's hash and its path. If `node` is NULL, the root excludes the node.
 *
 * The loop is that of RFC 9162 2.1.3.2, but it skips the siblings on the right. */
static void root_before(const struct tally_hash *node, uint64_t index, uint64_t last,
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

/* Check that the prefix belongs to the second of the two sides' trees, and differs from the
 * first. Errors: TALLY_E_PROOF. */
static enum tally_err check_prefix(const struct fork_file *file,
                                   const struct fork_signed *sides, struct tally_diag *diag)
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
        root_before(NULL, file->divergence, checkpoint->size - 1, side->path.hashes,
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

/* ---- recoveries ------------------------------------------------------------------------ */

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
        err = find_signers(trust, &file->sides[i], &verdict->sides[i], diag);
    if (err == TALLY_OK) err = check_prefix(file, verdict->sides, diag);
    if (err == TALLY_OK) err = find_keys(file, verdict, diag);
    if (err != TALLY_OK) return err;
    const uint64_t first_ms = verdict->sides[FORK_FIRST].recovered_ms;
    const uint64_t second_ms = verdict->sides[FORK_SECOND].recovered_ms;

    verdict->recovered_side = first_ms > second_ms ? FORK_FIRST : FORK_SECOND;
    if (first_ms != second_ms) err = check_recovery(trust, file, arena, verdict, diag);
    if (err == TALLY_OK) *ret_verdict = verdict;
    return err;
}

/* ---- building -------------------------------------------------------------------------- */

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
    return fail(maker->diag, TALLY_E_NOT_FOUND,
                "no fork is proven: the tree of %llu records is not available",
                (unsigned long long)maker->sides[side].checkpoint.size);
}

/* A consistency proof is the last perfect subtree of the old tree, followed by its path. */
bool fork_prefix_of(const struct merkle_proof *proof, uint64_t size,
                    const struct checkpoint *larger, struct tally_hash *ret_prefix)
{
    if (proof->count == 0 || (size & (size - 1)) == 0 || size >= larger->size) return false;
    const int level = __builtin_ctzll(size);

    root_before(&proof->hashes[0], (size - 1) >> level, (larger->size - 1) >> level,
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
static enum tally_err take_notes(struct maker *maker,
                                 const struct fork_history *given[FORK_SIDES])
{
    struct export_checkpoint parsed[FORK_SIDES];
    enum tally_err err = TALLY_OK;

    for (int i = 0; i < FORK_SIDES && err == TALLY_OK; i++)
        err = export_checkpoint_parse(given[i]->note, &parsed[i], maker->diag);
    if (err != TALLY_OK) return err;
    const int swapped = parsed[0].checkpoint.size > parsed[1].checkpoint.size ? 1 : 0;

    for (int i = 0; i < FORK_SIDES && err == TALLY_OK; i++) {
        const struct fork_history *history = given[i ^ swapped];
        struct fork_side *side = &maker->file.sides[i];

        maker->histories[i] = history;
        side->note = history->note;
        side->links_count = proof_extra_chain_fits(history->links, history->links_count);
        if (side->links_count > 0)
            side->links = history->links + (history->links_count - side->links_count);
        maker->sides[i].checkpoint = parsed[i ^ swapped].checkpoint;
        if (maker->trust.data != NULL)
            err = find_signers(maker->trust, side, &maker->sides[i], maker->diag);
    }
    return err;
}

static enum tally_err make_proof(struct bytes trust, const struct fork_history *one,
                                 const struct fork_history *other, struct arena *arena,
                                 struct bytes *ret_proof,
                                 const struct fork_verdict **ret_verdict,
                                 struct tally_diag *diag)
{
    struct maker *maker = arena_zalloc(arena, 1, sizeof *maker);

    if (maker == NULL) return TALLY_E_NO_MEMORY;
    maker->trust = trust;
    maker->arena = arena;
    maker->diag = diag;
    enum tally_err err = take_notes(maker, (const struct fork_history *[]){one, other});

    if (err == TALLY_OK) err = prove_prefix(maker);
    if (err != TALLY_OK) return err;
    const struct fork_signed *first = &maker->sides[FORK_FIRST];
    const uint64_t second_ms = maker->sides[FORK_SECOND].recovered_ms;

    if (hash_equal(&maker->file.prefix, &first->checkpoint.root))
        return fail(diag, TALLY_E_PROOF, "no fork is proven: one tree contains the other");
    if (first->recovered_ms != second_ms)
        err = prove_divergence(
            maker,
            maker->histories[first->recovered_ms > second_ms ? FORK_FIRST : FORK_SECOND]);
    if (err == TALLY_OK) err = fork_file_format(&maker->file, arena, ret_proof);
    if (err != TALLY_OK) return err;
    if (trust.data != NULL)
        return fork_proof_verify(trust, *ret_proof, arena, ret_verdict, diag);
    *ret_verdict = NULL;
    return check_prefix(&maker->file, maker->sides, diag);
}

/* ---- histories with different members -------------------------------------------------- */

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
        arena_reset(scratch);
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
    const enum tally_err err =
        make_proof(trust, one, other, arena, ret_proof, ret_verdict, diag);

    if (err != TALLY_OK || trust.data == NULL) return err;
    if ((*ret_verdict)->authorised || has_cosigner(*ret_verdict)) return TALLY_OK;
    const struct fork_history earlier[] = {until_own_change(one, other, arena),
                                           until_own_change(other, one, arena)};
    const struct fork_verdict *verdict = NULL;
    struct bytes proof;

    if (make_proof(trust, &earlier[0], &earlier[1], arena, &proof, &verdict, NULL) ==
            TALLY_OK &&
        verdict != NULL && !verdict->authorised && has_cosigner(verdict)) {
        *ret_proof = proof;
        *ret_verdict = verdict;
    }
    return TALLY_OK;
}
