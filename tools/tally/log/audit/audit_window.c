#include "log/audit/audit_window.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/fail.h"
#include "crypto/hash.h"

void audit_window_clear(struct audit_window *window)
{
    for (uint32_t i = 0; i < window->parts_count; i++) {
        source_page_free(&window->parts[i].page);
        window->parts[i].items = NULL;
    }
    window->parts_count = 0;
    window->signatures_count = 0;
    window->checks_count = 0;
    window->err = TALLY_OK;
}

void audit_window_free(struct audit_window *window)
{
    audit_window_clear(window);
    for (uint32_t i = 0; i < AUDIT_PAGES; i++) arena_close(window->parts[i].arena);
    arena_close(window->keys);
    free(window->signatures);
    free(window->checks);
}

/* ---- decode -------------------------------------------------------------------------- */

static size_t page_size(const struct source_page *page)
{
    size_t size = 0;

    for (uint32_t i = 0; i < page->count; i++) size += page->leaves[i].size;
    return size;
}

void audit_window_load(struct audit_window *window, struct source *source, uint64_t first)
{
    const uint64_t size = source->checkpoint.checkpoint.size;
    size_t loaded = 0;

    window->first = window->end = first;
    while (window->err == TALLY_OK && window->parts_count < AUDIT_PAGES && window->end < size &&
           loaded < AUDIT_WINDOW_SIZE) {
        struct audit_part *part = &window->parts[window->parts_count];

        window->err = source_page(source, window->end, &part->page, &window->diag);
        if (window->err != TALLY_OK) {
            source_page_free(&part->page);
            return;
        }
        window->parts_count++;
        window->end += part->page.count;
        loaded += page_size(&part->page);
    }
}

static void decode(void *argument)
{
    struct audit_part *part = argument;
    const struct source_page *page = &part->page;

    part->decoded = 0;
    part->err = part->arena == NULL ? arena_open(0, &part->arena) : TALLY_OK;
    if (part->err != TALLY_OK) return;
    arena_reset(part->arena, 0);
    struct tally_hash *hashes = arena_alloc(part->arena, page->count * sizeof *hashes);
    part->items = arena_alloc(part->arena, page->count * sizeof *part->items);
    if (hashes == NULL || part->items == NULL) part->err = TALLY_E_NO_MEMORY;
    if (part->err == TALLY_OK) hash_leaves(page->leaves, page->count, hashes);
    for (; part->err == TALLY_OK && part->decoded < page->count; part->decoded++) {
        const uint32_t i = part->decoded;

        /* Check the tile first: a hash mismatch explains corruption better than a decode
         * error. */
        if (page->has_tile && !hash_equal(&hashes[i], &page->tile[i])) {
            part->err = fail(&part->diag, TALLY_E_PROOF,
                             "the record's hash does not match the hash in its tile");
            return;
        }
        part->err = replay_decode_known(page->leaves[i], &hashes[i], page->first + i,
                                        part->arena, &part->items[i], &part->diag);
        if (part->err != TALLY_OK) return;
    }
}

void audit_window_decode(struct audit_window *window, struct pool *pool)
{
    for (uint32_t i = 0; i < window->parts_count; i++)
        pool_submit(pool, &window->decode, decode, &window->parts[i]);
}

/* ---- verify -------------------------------------------------------------------------- */

static enum tally_err copy_assertion(struct arena *arena, struct batch_signer *signer)
{
    if (signer->assertion == NULL) return TALLY_OK;
    const struct bytes first = arena_copy(arena, signer->assertion->authenticator_data),
                       second = arena_copy(arena, signer->assertion->client_data);
    const struct bytes signature =
        arena_copy(arena, record_signature_field(signer->signature, signer->assertion));

    if (first.data == NULL || second.data == NULL || signature.data == NULL)
        return TALLY_E_NO_MEMORY;
    return record_signature_of(signature, first, second, arena, signer->signature,
                               &signer->assertion);
}

enum tally_err audit_window_add(struct audit_window *window,
                                const struct replay_signature *signature)
{
    if (!ARRAY_RESERVE(window->signatures, window->signatures_capacity,
                       window->signatures_count + 1))
        return TALLY_E_NO_MEMORY;
    struct replay_signature *added = &window->signatures[window->signatures_count];
    const struct bytes key = signature->signer.public_key;

    if (window->keys == NULL && arena_open(0, &window->keys) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    if (window->signatures_count == 0) arena_reset(window->keys, 0);
    *added = *signature;
    added->signer.public_key =
        window->signatures_count > 0 && bytes_equal(added[-1].signer.public_key, key)
            ? added[-1].signer.public_key
            : arena_copy(window->keys, key);
    if (added->signer.public_key.data == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = copy_assertion(window->keys, &added->signer);
    if (err == TALLY_OK) window->signatures_count++;
    return err;
}

static void check(void *argument)
{
    struct audit_check *self = argument;

    for (self->failed = 0; self->failed < self->count; self->failed++) {
        const struct replay_signature *one = &self->signatures[self->failed];

        self->err = batch_signer_verify(&one->signer, one->message, NULL);
        if (self->err != TALLY_OK) return;
    }
}

enum tally_err audit_window_verify(struct audit_window *window, struct pool *pool)
{
    const size_t count =
        (window->signatures_count + AUDIT_CHECK_SIGNATURES - 1) / AUDIT_CHECK_SIGNATURES;

    if (!ARRAY_RESERVE(window->checks, window->checks_capacity, count))
        return TALLY_E_NO_MEMORY;
    window->checks_count = count;
    for (size_t i = 0; i < count; i++) {
        const size_t from = i * AUDIT_CHECK_SIGNATURES;
        const size_t left = window->signatures_count - from;

        window->checks[i] = (struct audit_check){
            .signatures = &window->signatures[from],
            .count = left < AUDIT_CHECK_SIGNATURES ? (uint32_t)left : AUDIT_CHECK_SIGNATURES};
        pool_submit(pool, &window->verify, check, &window->checks[i]);
    }
    return TALLY_OK;
}

const struct replay_signature *audit_window_failed(const struct audit_window *window,
                                                   enum tally_err *ret_err)
{
    for (size_t i = 0; i < window->checks_count; i++) {
        const struct audit_check *self = &window->checks[i];

        *ret_err = self->err;
        if (self->failed < self->count) return &self->signatures[self->failed];
    }
    return NULL;
}
