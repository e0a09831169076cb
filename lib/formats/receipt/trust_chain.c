/* Follows membership changes and recoveries from a trust file, and checks checkpoints against
 * the result (trust_chain.h).
 *
 * A link is followed only if the current members signed it, or the root keys for a recovery,
 * and only if it is newer. Following is all or nothing, and never lowers the number of
 * compromised keys that the original file allows for. Former memberships stay in the history,
 * each valid for the records before its end.
 *
 * A memo shares chains between results by counting references. A shared chain is never
 * changed; the memo works on a copy. */
#include "formats/receipt/trust_chain.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/buffer.h"
#include "base/fail.h"
#include "base/text/lines.h"
#include "crypto/hash.h"
#include "formats/note/trust_history.h"
#include "formats/receipt/config_proof.h"
#include "formats/receipt/recovery_proof.h"
#include "formats/receipt/trust_file.h"

enum { ARENA_SIZE_MAX = 16 * 1024 * 1024 };

struct trust_chain {
    atomic_uint holders;
    /* copy_chain() must copy every field of this group. */
    struct buffer *text, *history; /* the current file, and the lines of its history */
    struct trust trust;            /* `text`, parsed */
    struct trust_end recovery;     /* the newest, or zeros */
    uint32_t stolen_keys;          /* compromised keys that the original file allows for */
    bool followed;                 /* at least one link */
    bool assume_outsiders;
    struct tally_diag trouble;

    struct buffer *note;           /* the last verified checkpoint, or NULL */
    struct trust_checkpoint found; /* its current signers, even if they are too few */
    bool by_former;                /* only `former` accepts it */
    struct trust_former former;
};

/* ---- opening --------------------------------------------------------------------------- */

/* A trust file must name its ledger, and its origin must agree. */
static enum tally_err check_ledger(const struct trust *trust, struct tally_diag *diag)
{
    char hex[2 * TALLY_HASH_BYTES + 1];
    const char *origin = trust_origin(trust);
    const char *slash = strrchr(origin, '/');

    if (!trust->has_ledger)
        return fail(diag, TALLY_E_MALFORMED,
                    "the trust file has no line '# tally ledger <id>'; ask the "
                    "ledger's operator for a new copy");
    bytes_hex(trust->ledger_id.bytes, TALLY_HASH_BYTES, hex);
    if (slash == NULL || strlen(slash + 1) != 32 || strncmp(slash + 1, hex, 32) != 0)
        return fail(diag, TALLY_E_WRONG_LEDGER,
                    "the trust file's origin %.120s does not match its ledger id %.32s...",
                    origin, hex);
    return TALLY_OK;
}

static enum tally_err read_file(struct trust_chain *chain, struct bytes file,
                                struct tally_diag *diag)
{
    struct tally_diag detail = {""};

    if (file.size > LIMIT_TRUST_FILE_SIZE)
        return trust_parse(file.data, file.size, &chain->trust, diag); /* names the limit */
    chain->text = buffer_copy(file);
    chain->history = buffer_new(file.size + 1);
    if (chain->text == NULL || chain->history == NULL) return TALLY_E_NO_MEMORY;
    struct bytes_writer history = bytes_writer(chain->history->data, chain->history->size);
    enum tally_err err = lines_tidy(chain->text->data, &chain->text->size, false, &detail);

    if (err != TALLY_OK) tally_diag_set(diag, "trust file: %s", detail.text);
    if (err == TALLY_OK)
        err = trust_parse(chain->text->data, chain->text->size, &chain->trust, diag);
    if (err == TALLY_OK)
        err = trust_history_read(buffer_bytes(chain->text), &history, &chain->recovery, diag);
    chain->history->size = history.at;
    return err == TALLY_OK ? check_ledger(&chain->trust, diag) : err;
}

enum tally_err trust_chain_open(struct bytes file, struct trust_chain **ret_chain,
                                struct tally_diag *diag)
{
    struct trust_chain *chain = calloc(1, sizeof *chain);
    enum tally_err err = chain == NULL ? TALLY_E_NO_MEMORY : sign_init();

    if (chain != NULL) atomic_init(&chain->holders, 1);
    if (err == TALLY_OK) err = read_file(chain, file, diag);
    if (err != TALLY_OK) {
        trust_chain_close(chain);
        return err == TALLY_E_TOO_LARGE ? TALLY_E_MALFORMED : err;
    }
    chain->stolen_keys = trust_stolen_keys(&chain->trust);
    *ret_chain = chain;
    return TALLY_OK;
}

static void forget_note(struct trust_chain *chain)
{
    buffer_release(chain->note);
    chain->note = NULL;
}

/* Return a copy that has verified no checkpoint yet, or NULL if memory runs out. */
static struct trust_chain *copy_chain(const struct trust_chain *chain)
{
    struct trust_chain *copy = calloc(1, sizeof *copy);

    if (copy == NULL) return NULL;
    atomic_init(&copy->holders, 1);
    copy->text = buffer_hold(chain->text);
    copy->history = buffer_hold(chain->history);
    copy->trust = chain->trust;
    copy->recovery = chain->recovery;
    copy->stolen_keys = chain->stolen_keys;
    copy->followed = chain->followed;
    copy->assume_outsiders = chain->assume_outsiders;
    copy->trouble = chain->trouble;
    return copy;
}

/* Add a reference and return `chain`, which nobody may change from then on. */
static struct trust_chain *hold_chain(struct trust_chain *chain)
{
    atomic_fetch_add(&chain->holders, 1);
    return chain;
}

void trust_chain_close(struct trust_chain *chain)
{
    if (chain == NULL || atomic_fetch_sub(&chain->holders, 1) > 1) return;
    forget_note(chain);
    buffer_release(chain->text);
    buffer_release(chain->history);
    free(chain);
}

const struct trust *trust_chain_now(const struct trust_chain *chain)
{
    return &chain->trust;
}

uint64_t trust_chain_recovered_ms(const struct trust_chain *chain)
{
    return chain->recovery.time_ms;
}

bool trust_chain_has_recovery(const struct trust_chain *chain, uint64_t size, uint64_t time_ms)
{
    return trust_history_has_recovery(buffer_bytes(chain->history),
                                      (struct trust_end){size, time_ms});
}

struct bytes trust_chain_history(const struct trust_chain *chain)
{
    return buffer_bytes(chain->history);
}

const char *trust_chain_trouble(const struct trust_chain *chain)
{
    return chain->trouble.text;
}

/* ---- following a link ------------------------------------------------------------------ */

/* Make the members that `next` describes the current ones. The thresholds allow for as many
 * compromised keys as the original file or the new publication policy does. */
static enum tally_err advance(struct trust_chain *chain, struct trust *next,
                              struct trust_end end, bool recovered, struct arena *arena,
                              struct tally_diag *diag)
{
    uint8_t *space = arena_alloc(arena, (size_t)2 * LIMIT_TRUST_FILE_SIZE);
    const uint32_t published = trust_stolen_keys(next);
    const struct trust_update update = {
        .text = buffer_bytes(chain->text),
        .old = &chain->trust,
        .now = next,
        .stolen_keys = published > chain->stolen_keys ? published : chain->stolen_keys,
        .stolen_keys_asked = true};

    if (space == NULL) return TALLY_E_NO_MEMORY;
    struct bytes_writer text = bytes_writer(space, LIMIT_TRUST_FILE_SIZE);
    struct bytes_writer history =
        bytes_writer(space + LIMIT_TRUST_FILE_SIZE, LIMIT_TRUST_FILE_SIZE);
    enum tally_err err = trust_update(&update, &text, diag);

    if (err == TALLY_OK) err = trust_parse(space, text.at, next, diag);
    if (err != TALLY_OK) return err;
    bytes_put(&history, chain->history->data, chain->history->size);
    trust_history_put_change(&history, update.text, bytes_of(space, text.at), end);
    if (recovered) trust_history_put_recovery(&history, end);
    if (history.bad) return TALLY_E_TOO_LARGE;

    struct buffer *new_text = buffer_copy(bytes_of(space, text.at));
    struct buffer *new_history = buffer_copy(bytes_of(history.data, history.at));
    const bool copied = new_text != NULL && new_history != NULL;

    buffer_release(copied ? chain->text : new_text);
    buffer_release(copied ? chain->history : new_history);
    if (!copied) return TALLY_E_NO_MEMORY;
    chain->text = new_text;
    chain->history = new_history;
    chain->trust = *next;
    chain->followed = true;
    if (recovered) chain->recovery = end;
    forget_note(chain);
    return TALLY_OK;
}

/* Each of these functions returns TALLY_E_NOT_FOUND for a link that is not newer. */
static enum tally_err follow_config(struct trust_chain *chain, const struct config_proof *proof,
                                    struct trust *next, struct arena *arena,
                                    struct tally_diag *diag)
{
    const struct trust_end end = {proof->index + 1, proof->time_ms};
    const uint64_t version = chain->trust.config_version;

    /* Without a version, the file could not tell a later Config from an earlier one. */
    if (version == 0 || proof->config.version <= version) return TALLY_E_NOT_FOUND;
    /* Outside witnesses sign checkpoints, but not membership changes. */
    struct trust_checkpoint found;
    enum tally_err err = trust_check_members(&chain->trust, proof->note, true, &found, diag);
    if (err == TALLY_OK) err = trust_file_describe(&chain->trust, &proof->config, next, diag);
    return err == TALLY_OK ? advance(chain, next, end, false, arena, diag) : err;
}

static enum tally_err follow_recovery(struct trust_chain *chain, struct bytes link,
                                      struct trust *next, struct arena *arena,
                                      struct tally_diag *diag)
{
    struct recovery *recovery = arena_alloc(arena, sizeof *recovery);
    enum tally_err err = recovery == NULL
                             ? TALLY_E_NO_MEMORY
                             : recovery_proof_check(&chain->trust, link, arena, recovery, diag);

    if (err != TALLY_OK) return err;
    /* Versions cannot order recoveries, because the lost records may include Configs. */
    if (recovery->time_ms <= chain->recovery.time_ms) return TALLY_E_NOT_FOUND;
    err = trust_file_describe(&chain->trust, &recovery->config, next, diag);
    if (err != TALLY_OK) return err;
    next->roots_threshold = recovery->roots_threshold;
    next->roots_count = recovery->roots_count;
    memcpy(next->roots, recovery->roots, sizeof next->roots);
    if (next->checkpoint_size > recovery->size) next->has_checkpoint = false;
    return advance(chain, next, (struct trust_end){recovery->size, recovery->time_ms}, true,
                   arena, diag);
}

static enum tally_err follow(struct trust_chain *chain, struct bytes link, struct arena *arena,
                             struct tally_diag *diag)
{
    struct config_proof *proof = arena_alloc(arena, sizeof *proof);
    struct trust *next = arena_alloc(arena, sizeof *next);

    if (proof == NULL || next == NULL) return TALLY_E_NO_MEMORY;
    if (config_proof_read(link, arena, proof, NULL) == TALLY_OK)
        return follow_config(chain, proof, next, arena, diag);
    return follow_recovery(chain, link, next, arena, diag);
}

struct trust_position trust_link_position(struct bytes link)
{
    struct trust_position position = {UINT64_MAX, UINT64_MAX};
    struct arena *arena = NULL;
    uint64_t time_ms = 0;

    if (arena_open(ARENA_SIZE_MAX, &arena) != TALLY_OK) return position;
    struct config_proof *proof = arena_alloc(arena, sizeof *proof);

    if (proof != NULL && config_proof_read(link, arena, proof, NULL) == TALLY_OK)
        position = (struct trust_position){.config_version = proof->config.version};
    else if (recovery_proof_time(link, arena, &time_ms))
        position = (struct trust_position){.recovered_ms = time_ms};
    arena_close(arena);
    return position;
}

size_t trust_links_known(const struct trust_position *links, size_t count,
                         struct trust_position known)
{
    size_t at = 0;

    while (at < count && links[at].config_version <= known.config_version &&
           links[at].recovered_ms <= known.recovered_ms)
        at++;
    return at;
}

bool trust_chain_follow(struct trust_chain *chain, struct bytes link)
{
    struct tally_diag diag = {""};
    struct arena *arena = NULL;
    enum tally_err err = arena_open(ARENA_SIZE_MAX, &arena);

    ASSERT(atomic_load(&chain->holders) == 1); /* a shared chain never changes */
    if (err == TALLY_OK) err = follow(chain, link, arena, &diag);
    arena_close(arena);
    if (err == TALLY_OK)
        chain->trouble.text[0] = '\0';
    else if (err != TALLY_E_NOT_FOUND && err != TALLY_E_WRONG_LEDGER &&
             chain->trouble.text[0] == '\0')
        tally_diag_set(
            &chain->trouble,
            "the trust file cannot follow the change after configuration %llu: %.160s",
            (unsigned long long)chain->trust.config_version,
            diag.text[0] != '\0' ? diag.text : tally_err_text(err));
    return err == TALLY_OK;
}

/* ---- checkpoints ----------------------------------------------------------------------- */

/* The current quorum's outsiders must also have cosigned a checkpoint of former members.
 * Otherwise the operator could sign another past with the keys of former members. */
static bool outsiders_cosigned(const struct trust *now, struct bytes note)
{
    struct trust_checkpoint found = {.witnesses = 0};

    if (!trust_needs_outsiders(now)) return true;
    const enum tally_err err = trust_check_later(now, note.data, note.size, &found, NULL);
    return (err == TALLY_OK || err == TALLY_E_QUORUM) &&
           trust_satisfied(now, found.witnesses | ~trust_outsiders(now));
}

static enum tally_err check_signed(struct trust_chain *chain, struct bytes note,
                                   struct tally_diag *diag)
{
    struct trust_checkpoint *former = &chain->former.found;
    /* A member that has just joined may not hold the ledger's log key yet. */
    const enum tally_err err =
        trust_check_members(&chain->trust, note, chain->followed, &chain->found, diag);

    chain->by_former = false;
    if (err != TALLY_E_QUORUM && err != TALLY_E_SIGNATURE) return err;
    const enum tally_err searched =
        trust_history_find(buffer_bytes(chain->history), note, &chain->former);

    chain->by_former = searched == TALLY_OK;
    if (chain->by_former && !outsiders_cosigned(&chain->trust, note))
        former->unwitnessed = true;
    if (searched != TALLY_E_NOT_FOUND) return searched;
    if (chain->trouble.text[0] != '\0') tally_diag_set(diag, "%s", chain->trouble.text);
    return err;
}

/* Return the membership that check_signed() found. */
static struct trust_signed signers_of(const struct trust_chain *chain)
{
    return chain->by_former ? (struct trust_signed){&chain->former.trust, &chain->former.found}
                            : (struct trust_signed){&chain->trust, &chain->found};
}

void trust_chain_assume_outsiders(struct trust_chain *chain, bool assume)
{
    chain->assume_outsiders = assume;
}

/* Without a consistency proof, only checkpoints of equal size can be compared. A lost
 * checkpoint differs from the recovered ledger's by design. */
static enum tally_err check_saved(const struct trust_chain *chain, struct tally_diag *diag)
{
    const struct trust *trust = &chain->trust;
    const struct checkpoint *checkpoint = &signers_of(chain).found->checkpoint;
    const bool lost = chain->by_former && chain->former.recovered &&
                      checkpoint->size > chain->former.end.records;

    if (lost || !trust->has_checkpoint || trust->checkpoint_size != checkpoint->size ||
        hash_equal(&trust->checkpoint_root, &checkpoint->root))
        return TALLY_OK;
    return fail(diag, TALLY_E_SPLIT_VIEW,
                "two different trees of %llu records were signed; keep both files as evidence",
                (unsigned long long)checkpoint->size);
}

enum tally_err trust_chain_check(struct trust_chain *chain, struct bytes note,
                                 struct trust_signed *ret_signed, struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    if (chain->note == NULL || !bytes_equal(buffer_bytes(chain->note), note)) {
        forget_note(chain);
        chain->found.witnesses = 0;
        chain->note = buffer_copy(note);
        err = chain->note == NULL ? TALLY_E_NO_MEMORY
                                  : check_signed(chain, buffer_bytes(chain->note), diag);
        if (err == TALLY_OK) err = check_saved(chain, diag);
    }
    if (err == TALLY_OK && !chain->assume_outsiders && signers_of(chain).found->unwitnessed)
        err = fail(diag, TALLY_E_QUORUM, TRUST_UNWITNESSED);
    if (err != TALLY_OK)
        forget_note(chain);
    else
        *ret_signed = signers_of(chain);
    return err;
}

enum tally_err trust_chain_signers(struct trust_chain *chain, struct bytes note,
                                   struct trust_signed *ret_signed, uint64_t *ret_recovered_ms,
                                   struct tally_diag *diag)
{
    forget_note(chain); /* trust_chain_check() must not take the result for its own */
    const enum tally_err err = check_signed(chain, note, diag);

    *ret_signed = signers_of(chain);
    *ret_recovered_ms = chain->by_former ? chain->former.recovered_ms : chain->recovery.time_ms;
    return err;
}

enum tally_err trust_chain_covers(const struct trust_chain *chain, uint64_t index,
                                  uint64_t time_ms, struct tally_diag *diag)
{
    const struct trust_end *end = &chain->former.end;

    if (!chain->by_former || (index < end->records && time_ms <= end->time_ms)) return TALLY_OK;
    if (chain->former.recovered && index >= end->records)
        return fail(
            diag, TALLY_E_LOST,
            "the proof is for record %llu, but the recovery kept only records 0 to %llu",
            (unsigned long long)index, (unsigned long long)end->records - 1);
    return fail(diag, TALLY_E_QUORUM,
                "no quorum: the cosigners satisfy only a former membership, which had ended "
                "before record %llu was made",
                (unsigned long long)index);
}

uint32_t trust_chain_cosigners(const struct trust_chain *chain)
{
    return (uint32_t)__builtin_popcount(chain->found.witnesses);
}

/* ---- the memo -------------------------------------------------------------------------- */

static void forget_checkpoint(struct trust_memo *memo)
{
    buffer_release(memo->links);
    trust_chain_close(memo->checked);
    *memo = (struct trust_memo){.file = memo->file, .parsed = memo->parsed};
}

void trust_memo_clear(struct trust_memo *memo)
{
    forget_checkpoint(memo);
    buffer_release(memo->file);
    trust_chain_close(memo->parsed);
    *memo = (struct trust_memo){0};
}

bool trust_memo_has_checkpoint(const struct trust_memo *memo)
{
    return memo != NULL && memo->checked != NULL;
}

enum tally_err trust_memo_parse(struct trust_memo *memo, struct bytes file,
                                struct trust_chain **ret_chain, struct tally_diag *diag)
{
    if (memo == NULL) return trust_chain_open(file, ret_chain, diag);
    if (memo->file == NULL || !bytes_equal(buffer_bytes(memo->file), file)) {
        trust_memo_clear(memo);
        const enum tally_err err = trust_chain_open(file, &memo->parsed, diag);

        if (err != TALLY_OK) return err;
        memo->file = buffer_copy(file);
        if (memo->file == NULL) return TALLY_E_NO_MEMORY;
    }
    *ret_chain = hold_chain(memo->parsed);
    return TALLY_OK;
}

static struct buffer *join_links(const struct bytes *links, size_t count)
{
    size_t size = 0;

    for (size_t i = 0; i < count; i++) size += sizeof(uint64_t) + links[i].size;
    struct buffer *joined = buffer_new(size);

    if (joined == NULL) return NULL;
    struct bytes_writer writer = bytes_writer(joined->data, size);

    for (size_t i = 0; i < count; i++) bytes_put_sized(&writer, links[i], sizeof(uint64_t));
    return joined;
}

static bool has_links(const struct trust_memo *memo, const struct bytes *links, size_t count)
{
    if (memo->checked == NULL) return false;
    struct bytes_reader reader = bytes_reader(memo->links->data, memo->links->size);

    for (size_t i = 0; i < count; i++)
        if (!bytes_equal(bytes_get_sized(&reader, sizeof(uint64_t)), links[i])) return false;
    return bytes_reader_done(&reader);
}

/* Earlier results still use the remembered chain, so this works on a copy. After a failure
 * nothing is remembered, because a lack of memory can have prevented following a link. */
static enum tally_err check_on_copy(struct trust_memo *memo, const struct bytes *links,
                                    size_t count, struct bytes note, struct tally_diag *diag)
{
    const bool followed = has_links(memo, links, count);
    struct trust_chain *chain = copy_chain(followed ? memo->checked : memo->parsed);
    enum tally_err err = TALLY_E_NO_MEMORY;

    forget_checkpoint(memo);
    memo->checked = chain;
    memo->links = join_links(links, count);
    if (chain != NULL && memo->links != NULL) {
        for (size_t i = 0; !followed && i < count; i++)
            (void)trust_chain_follow(chain, links[i]);
        trust_chain_assume_outsiders(chain, true);
        err = trust_chain_check(chain, note, &memo->by, diag);
    }
    if (err != TALLY_OK) forget_checkpoint(memo);
    return err;
}

enum tally_err trust_memo_check(struct trust_memo *memo, const struct bytes *links,
                                size_t links_count, struct bytes note,
                                struct trust_chain **ret_chain, struct trust_signed *ret_signed,
                                struct tally_diag *diag)
{
    ASSERT(memo->file != NULL);
    if (!has_links(memo, links, links_count) ||
        !bytes_equal(buffer_bytes(memo->checked->note), note)) {
        const enum tally_err err = check_on_copy(memo, links, links_count, note, diag);

        if (err != TALLY_OK) return err;
    }
    *ret_chain = hold_chain(memo->checked);
    *ret_signed = memo->by;
    return TALLY_OK;
}
