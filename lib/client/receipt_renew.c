#include "client/receipt_renew.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <tally/service.h>

#include "base/buffer.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/lines.h"
#include "formats/receipt/config_proof.h"
#include "formats/receipt/receipt.h"

enum { POLL_MS_MIN = 50, POLL_MS_MAX = 1000, REQUEST_MS_MIN = 2000, REQUEST_MS_MAX = 10000 };
enum { WATCHED_MS_MIN = HTTP_QUIET_MS + HTTP_PROBE_MS + 1000 }; /* leaves time for a probe */

struct receipt_renewer {
    struct buffer *trust;
    struct receipt_judge *before; /* judges the old receipts, and assumes outsiders */
    struct receipt_judge *after;  /* judges the new ones under the current copy, or is NULL */
    struct remote_log *remote;    /* or NULL */
    struct http_session *session; /* which `remote` uses, or NULL */
    struct arena *fetched;        /* holds `copy` if it is remote, or is NULL */
    struct log_copy copy;
    struct tile_tree tree;
};

bool receipt_renew_expected(const struct trust *trust)
{
    return trust_needs_outsiders(trust) ||
           (trust_outsiders(trust) != 0 && trust->log_url[0] != '\0');
}

enum tally_err receipt_renewer_open(struct bytes trust, struct receipt_renewer **ret_renewer,
                                    struct tally_diag *diag)
{
    struct receipt_renewer *renewer = calloc(1, sizeof *renewer);
    enum tally_err err =
        renewer == NULL ? TALLY_E_NO_MEMORY : receipt_judge_open(trust, &renewer->before, diag);

    if (err == TALLY_OK && (renewer->trust = buffer_copy(trust)) == NULL)
        err = TALLY_E_NO_MEMORY;
    if (err != TALLY_OK) {
        receipt_renewer_close(renewer);
        return err;
    }
    receipt_judge_assume_outsiders(renewer->before, true);
    *ret_renewer = renewer;
    return TALLY_OK;
}

void receipt_renewer_close(struct receipt_renewer *renewer)
{
    if (renewer == NULL) return;
    buffer_release(renewer->trust);
    receipt_judge_close(renewer->before);
    receipt_judge_close(renewer->after);
    remote_log_close(renewer->remote);
    arena_close(renewer->fetched);
    free(renewer);
}

/* ---- the copy of the log ---- */

static void forget_tiles(struct receipt_renewer *renewer)
{
    memset(renewer->tree.cache, 0, sizeof renewer->tree.cache);
}

void receipt_renewer_use(struct receipt_renewer *renewer, const struct log_copy *copy)
{
    renewer->copy = *copy;
    renewer->tree.read = copy->read;
    renewer->tree.context = copy->context;
    renewer->tree.size = copy->checkpoint.checkpoint.size;
    forget_tiles(renewer);
    receipt_judge_close(renewer->after);
    renewer->after = NULL;
}

enum tally_err receipt_renewer_fetch(struct receipt_renewer *renewer, const char *url,
                                     const struct tally_certificate *certificate,
                                     uint32_t timeout_ms, struct tally_diag *diag)
{
    struct log_copy copy = {.read = remote_log_tile};
    struct arena *arena = NULL;
    enum tally_err err = TALLY_OK;

    if (url == NULL) url = receipt_judge_trust(renewer->before)->log_url;
    if (renewer->remote == NULL)
        err = url[0] != '\0'
                  ? remote_log_open(url, certificate, 0, &renewer->remote, diag)
                  : fail(diag, TALLY_E_INVALID, "the trust file does not give the log's URL");
    if (err == TALLY_OK) err = arena_open(0, &arena);
    if (err != TALLY_OK) return err;
    remote_log_set_timeout(renewer->remote, timeout_ms);
    if (renewer->session != NULL) remote_log_watch(renewer->remote, renewer->session);
    err = remote_log_note(renewer->remote, REMOTE_CHECKPOINT, arena, &copy.checkpoint, diag);
    const bool changed =
        err == TALLY_OK && !bytes_equal(copy.checkpoint.note, renewer->copy.checkpoint.note);

    if (changed) err = remote_log_links(renewer->remote, arena, &copy.links, diag);
    if (err != TALLY_OK || !changed) {
        arena_close(arena);
        return err;
    }
    copy.context = renewer->remote;
    receipt_renewer_use(renewer, &copy);
    arena_close(renewer->fetched);
    renewer->fetched = arena;
    return TALLY_OK;
}

/* ---- building the new receipt ---- */

/* Returns the version of the Config that a link proves, or 0 for any other link. */
static uint64_t link_version(struct bytes link, struct arena *arena)
{
    struct config_proof *proof = arena_alloc(arena, sizeof *proof);

    return proof != NULL && config_proof_read(link, arena, proof, NULL) == TALLY_OK
               ? proof->config.version
               : 0;
}

/* Appends the copy's links that the trust file can follow after the receipt's own. The Configs
 * that the file already knows are added too, for verifiers with an older file. */
static enum tally_err extend_chain(const struct receipt_renewer *renewer, struct arena *arena,
                                   struct proof_extra *extra)
{
    const struct links links = renewer->copy.links;
    struct trust_chain *chain = NULL;
    uint32_t count = 0;
    uint64_t last = 0;

    if (links.count == 0 ||
        (extra->chain_count > 0 &&
         bytes_equal(extra->chain[extra->chain_count - 1], links.list[links.count - 1])))
        return TALLY_OK;
    struct bytes *list =
        arena_zalloc(arena, (size_t)extra->chain_count + links.count, sizeof *list);
    if (list == NULL ||
        trust_chain_open(buffer_bytes(renewer->trust), &chain, NULL) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    const uint64_t known = trust_chain_now(chain)->config_version;

    for (uint32_t i = 0; i < extra->chain_count + links.count; i++) {
        const bool own = i < extra->chain_count;
        const struct bytes link = own ? extra->chain[i] : links.list[i - extra->chain_count];
        const uint64_t version = link_version(link, arena);

        if (!trust_chain_follow(chain, link) && !own && (version <= last || version > known))
            continue;
        list[count++] = link;
        if (version > last) last = version;
    }
    trust_chain_close(chain);
    extra->chain_count = proof_extra_chain_fits(list, count);
    extra->chain = list + (count - extra->chain_count);
    return TALLY_OK;
}

static enum tally_err build(struct receipt_renewer *renewer, struct receipt_parts parts,
                            struct arena *arena, struct bytes *ret_file,
                            struct tally_diag *diag)
{
    const struct merkle_reader reader = tile_tree_reader(&renewer->tree);
    struct merkle_proof path;

    if (parts.index >= renewer->tree.size)
        return fail(diag, TALLY_E_QUORUM,
                    "the log's checkpoint has %llu records, and does not cover record %llu yet",
                    (unsigned long long)renewer->tree.size, (unsigned long long)parts.index);
    enum tally_err err =
        merkle_prove_inclusion(&reader, parts.index, renewer->tree.size, &path);
    if (err == TALLY_OK) err = extend_chain(renewer, arena, &parts.extra);
    if (err != TALLY_OK) return err;
    parts.path = path.hashes;
    parts.path_count = path.count;
    parts.checkpoint = renewer->copy.checkpoint.note;
    return receipt_format(&parts, arena, ret_file);
}

/* The old checkpoint would be the only evidence of a fork, so it must not be replaced then. */
static enum tally_err check_growth(struct receipt_renewer *renewer,
                                   const struct tally_receipt *old, struct tally_diag *diag)
{
    const struct checkpoint *now = &renewer->copy.checkpoint.checkpoint;
    const struct merkle_reader reader = tile_tree_reader(&renewer->tree);
    struct merkle_proof proof;
    struct tally_hash prefix;

    if (old->size > now->size) return TALLY_OK;
    enum tally_err err = merkle_root_at(&reader, old->size, &prefix);
    if (err == TALLY_OK) err = merkle_prove_consistency(&reader, old->size, now->size, &proof);
    if (err != TALLY_OK) return err;
    if (tally_verify_consistency(old->size, &prefix, now->size, &now->root, proof.hashes,
                                 proof.count) != TALLY_OK)
        return fail(diag, TALLY_E_PROOF,
                    "the log's tiles do not match its checkpoint; use another copy of the log");
    if (memcmp(prefix.bytes, old->root, TALLY_HASH_BYTES) == 0) return TALLY_OK;
    return fail(diag, TALLY_E_SPLIT_VIEW,
                "the log's tree of %llu records does not extend the receipt's tree of %llu "
                "records; keep the receipt and the log as evidence",
                (unsigned long long)now->size, (unsigned long long)old->size);
}

static bool has_cosigner(const struct tally_receipt *receipt, const char *name)
{
    for (size_t i = 0; i < receipt->cosigners_count; i++)
        if (strcmp(receipt->cosigners[i].name, name) == 0) return true;
    return false;
}

/* Members replace each other, so only their number matters. Each outside witness must stay. */
static bool is_better(const struct trust *trust, const struct tally_receipt *new,
                      const struct tally_receipt *old)
{
    for (uint32_t i = 0; i < trust->witnesses_count; i++) {
        const struct trust_witness *witness = &trust->witnesses[i];

        if (!trust_is_member(trust, &witness->key) && has_cosigner(old, witness->name) &&
            !has_cosigner(new, witness->name))
            return false;
    }
    return new->cosigners_count - new->outsiders_count >=
               old->cosigners_count - old->outsiders_count &&
           (new->size > old->size ||
            (new->size == old->size &&new->cosigners_count > old->cosigners_count));
}

/* Verifies the new file. `old` is the old receipt if the members signed it, or NULL. */
static enum tally_err judge_new(struct receipt_renewer *renewer,
                                const struct tally_receipt *old, struct bytes file,
                                bool *ret_better, struct tally_diag *diag)
{
    enum tally_verdict verdict = TALLY_VERDICT_NONE;
    struct tally_receipt *new = NULL;
    enum tally_err err = TALLY_OK;

    if (renewer->after == NULL)
        err = receipt_judge_open(buffer_bytes(renewer->trust), &renewer->after, diag);
    if (err != TALLY_OK) return err;
    receipt_judge_assume_outsiders(renewer->after, true);
    err = receipt_judge(renewer->after, file, NULL, &verdict, &new, diag);
    /* After TALLY_E_PROOF the checkpoint is signed, too. A recovery may have cut the old
     * tree. */
    if (old != NULL && (err == TALLY_E_PROOF ||
                        (err == TALLY_OK && receipt_recovered_ms(new) <= old->time_ms))) {
        const enum tally_err grown = check_growth(renewer, old, diag);

        if (grown != TALLY_OK) err = grown;
    }
    if (err == TALLY_OK && new->unwitnessed)
        err = fail(diag, TALLY_E_QUORUM,
                   "the log's checkpoint lacks the cosignatures of outside witnesses");
    *ret_better = err == TALLY_OK && (old == NULL || old->unwitnessed ||
                                      is_better(receipt_judge_trust(renewer->after), new, old));
    tally_receipt_free(new);
    return err;
}

static enum tally_err read_parts(struct bytes receipt, struct arena *arena,
                                 struct receipt_parts *ret_parts, struct tally_diag *diag)
{
    uint8_t *copy = arena_alloc(arena, receipt.size + 1);
    struct tlogproof proof;

    if (copy == NULL) return TALLY_E_NO_MEMORY;
    memcpy(copy, receipt.data, receipt.size);
    enum tally_err err = lines_tidy(copy, &receipt.size, true, diag);
    if (err == TALLY_OK) err = tlogproof_parse(copy, receipt.size, &proof, diag);
    if (err == TALLY_OK) err = receipt_read_extra(&proof, arena, &ret_parts->extra, diag);
    if (err != TALLY_OK) return err;
    ret_parts->index = proof.index;
    if (ret_parts->extra.shown_count == 0) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "the file is a status proof, which is tied to its checkpoint; get a "
                "new one with 'tally check'");
}

enum tally_err receipt_renew(struct receipt_renewer *renewer, struct bytes receipt,
                             struct arena *arena, struct bytes *ret_receipt,
                             struct tally_diag *diag)
{
    enum tally_verdict verdict = TALLY_VERDICT_NONE;
    struct tally_receipt *old = NULL;
    struct receipt_parts parts = {0};
    struct bytes file = {0};
    bool better = false;
    enum tally_err err = receipt_judge(renewer->before, receipt, NULL, &verdict, &old, diag);

    /* A new checkpoint also repairs a receipt whose signers the trust file does not accept. */
    if (err != TALLY_OK && err != TALLY_E_QUORUM && err != TALLY_E_SIGNATURE) return err;
    renewer->tree.diag = diag;
    err = read_parts(receipt, arena, &parts, diag);
    if (err == TALLY_OK) err = build(renewer, parts, arena, &file, diag);
    if (err == TALLY_OK) err = judge_new(renewer, old, file, &better, diag);
    if (err == TALLY_E_PROOF) forget_tiles(renewer);
    if (err == TALLY_E_QUORUM && old != NULL && !old->unwitnessed) err = TALLY_OK;
    tally_receipt_free(old);
    if (err == TALLY_OK) *ret_receipt = better ? file : receipt;
    return err;
}

/* ---- waiting ---- */

bool receipt_renew_retries(enum tally_err err)
{
    return err == TALLY_E_QUORUM || err == TALLY_E_NOT_FOUND || err == TALLY_E_BUSY ||
           err == TALLY_E_TIMEOUT || err == TALLY_E_IO;
}

/* The commands of `tally` exit with TALLY_E_IO for an unreachable server, but a program must be
 * able to tell that another attempt may succeed. `unreachable` is the error for that case. */
static enum tally_err renew_until(enum tally_err unreachable, struct bytes trust,
                                  const char *url, const struct tally_certificate *certificate,
                                  struct http_session *session, struct bytes receipt,
                                  uint64_t wait_ms, struct arena *arena,
                                  struct bytes *ret_receipt, struct tally_diag *diag)
{
    const uint64_t deadline_ms = clock_monotonic_ms() + wait_ms;
    struct receipt_renewer *renewer = NULL;
    struct arena *scratch = NULL; /* of one attempt, so that `arena` does not grow */
    struct bytes file = {0};
    enum tally_err err = receipt_renewer_open(trust, &renewer, diag);

    if (err == TALLY_OK) renewer->session = session;
    if (err == TALLY_OK) err = arena_open(0, &scratch);
    for (uint64_t pause_ms = POLL_MS_MIN; scratch != NULL;
         pause_ms = min_u64(2 * pause_ms, POLL_MS_MAX)) {
        const uint64_t request_ms =
            min_u64(max_u64(wait_ms, session == NULL ? REQUEST_MS_MIN : WATCHED_MS_MIN),
                    REQUEST_MS_MAX);

        arena_reset(scratch);
        err = receipt_renewer_fetch(renewer, url, certificate, (uint32_t)request_ms, diag);
        if (err == TALLY_OK) err = receipt_renew(renewer, receipt, scratch, &file, diag);
        const uint64_t now_ms = clock_monotonic_ms();

        if (!receipt_renew_retries(err) || now_ms >= deadline_ms ||
            (renewer->remote != NULL && remote_log_gave_up(renewer->remote)))
            break;
        wait_ms = deadline_ms - now_ms;
        (void)poll(NULL, 0, (int)min_u64(pause_ms, wait_ms));
    }
    if (err == TALLY_E_IO && renewer != NULL && renewer->remote != NULL &&
        remote_log_was_unreachable(renewer->remote))
        err = unreachable;
    if (err == TALLY_OK && (file = arena_copy(arena, file)).data == NULL)
        err = TALLY_E_NO_MEMORY;
    if (err == TALLY_OK) *ret_receipt = file;
    arena_close(scratch);
    receipt_renewer_close(renewer);
    return err;
}

enum tally_err receipt_renew_wait(struct bytes trust, const char *url,
                                  const struct tally_certificate *certificate,
                                  struct http_session *session, struct bytes receipt,
                                  uint64_t wait_ms, struct arena *arena,
                                  struct bytes *ret_receipt, struct tally_diag *diag)
{
    return renew_until(TALLY_E_IO, trust, url, certificate, session, receipt, wait_ms, arena,
                       ret_receipt, diag);
}

enum tally_err tally_receipt_refresh(const void *trust, size_t trust_size, const void *receipt,
                                     size_t receipt_size, const char *log_url, uint32_t wait_ms,
                                     char **ret_receipt, struct tally_diag *diag)
{
    return tally_receipt_refresh_as(trust, trust_size, receipt, receipt_size, log_url, NULL,
                                    wait_ms, ret_receipt, diag);
}

enum tally_err tally_receipt_refresh_as(const void *trust, size_t trust_size,
                                        const void *receipt, size_t receipt_size,
                                        const char *log_url,
                                        const struct tally_certificate *certificate,
                                        uint32_t wait_ms, char **ret_receipt,
                                        struct tally_diag *diag)
{
    struct arena *arena = NULL;
    struct bytes file = {0};
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK)
        err = renew_until(TALLY_E_TIMEOUT, bytes_of(trust, trust_size), log_url, certificate,
                          NULL, bytes_of(receipt, receipt_size), wait_ms, arena, &file, diag);
    if (err == TALLY_OK) {
        *ret_receipt = strndup((const char *)file.data, file.size);
        if (*ret_receipt == NULL) err = TALLY_E_NO_MEMORY;
    }
    arena_close(arena);
    return err;
}

void tally_receipt_refresh_free(char *receipt)
{
    free(receipt);
}
