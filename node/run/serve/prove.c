/* Serves receipts and status proofs.
 *
 * A proof needs a published checkpoint, so each request has two halves: one that asks the loop
 * to wait for a suitable checkpoint, and one that builds the response from it. The cache keeps
 * proofs by the hash of their request. They are all for one checkpoint, and the cache is
 * bounded in items and in bytes. */
#include "run/serve/prove.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "crypto/hash.h"
#include "formats/event/level.h"
#include "run/run_internal.h"

/* ---- the cache ---- */

enum {
    ITEMS_MAX = 4096,
    SLOTS = 2 * ITEMS_MAX, /* a power of two; a search therefore always meets a free slot */
    SIZE_MAX_TOTAL = 8 << 20,
};

struct item {
    struct tally_hash request;
    struct buffer *answer;
    uint64_t until_ms;
    uint16_t slot;
};

struct proof_cache {
    pthread_mutex_t lock;
    struct buffer *checkpoint; /* of all items; NULL while there are none */
    size_t count, size;        /* items, and bytes of their answers */
    uint16_t slots[SLOTS];     /* 1 + the position of an item; 0: free */
    struct item items[ITEMS_MAX];
};

struct proof_cache *proof_cache_open(void)
{
    struct proof_cache *cache = calloc(1, sizeof *cache);

    ALLOCATED(cache != NULL);
    pthread_mutex_init(&cache->lock, NULL);
    return cache;
}

static void clear_cache(struct proof_cache *cache)
{
    for (size_t i = 0; i < cache->count; i++) {
        cache->slots[cache->items[i].slot] = 0;
        buffer_release(cache->items[i].answer);
    }
    buffer_release(cache->checkpoint);
    cache->checkpoint = NULL;
    cache->count = cache->size = 0;
}

void proof_cache_close(struct proof_cache *cache)
{
    if (cache == NULL) return;
    clear_cache(cache);
    pthread_mutex_destroy(&cache->lock);
    free(cache);
}

static bool is_for(const struct proof_cache *cache, struct bytes checkpoint)
{
    return cache->checkpoint != NULL &&
           bytes_equal(buffer_bytes(cache->checkpoint), checkpoint);
}

/* Returns the request's slot, or the free one that it would take. */
static uint16_t find_slot(const struct proof_cache *cache, const struct tally_hash *request)
{
    uint32_t slot = ((uint32_t)request->bytes[0] << 8 | request->bytes[1]) % SLOTS;

    while (cache->slots[slot] != 0 &&
           !hash_equal(&cache->items[cache->slots[slot] - 1].request, request))
        slot = (slot + 1) % SLOTS;
    return (uint16_t)slot;
}

struct buffer *proof_cache_get(struct proof_cache *cache, struct bytes checkpoint,
                               struct bytes request, uint64_t now_ms)
{
    struct buffer *answer = NULL;
    struct tally_hash hash;

    hash_sha256(request.data, request.size, &hash);
    pthread_mutex_lock(&cache->lock);
    const uint16_t number =
        is_for(cache, checkpoint) ? cache->slots[find_slot(cache, &hash)] : 0;

    if (number != 0 && now_ms < cache->items[number - 1].until_ms)
        answer = buffer_hold(cache->items[number - 1].answer);
    pthread_mutex_unlock(&cache->lock);
    return answer;
}

void proof_cache_put(struct proof_cache *cache, struct bytes checkpoint, struct bytes request,
                     struct buffer *answer, uint64_t until_ms)
{
    const size_t size = buffer_bytes(answer).size;
    struct tally_hash hash;

    hash_sha256(request.data, request.size, &hash);
    pthread_mutex_lock(&cache->lock);
    if (!is_for(cache, checkpoint) || cache->count == ITEMS_MAX ||
        cache->size + size > SIZE_MAX_TOTAL) {
        clear_cache(cache);
        cache->checkpoint = buffer_copy(checkpoint);
        ALLOCATED(cache->checkpoint != NULL);
    }
    const uint16_t slot = find_slot(cache, &hash);

    if (cache->slots[slot] == 0) {
        cache->items[cache->count++] = (struct item){hash, buffer_hold(answer), until_ms, slot};
        cache->slots[slot] = (uint16_t)cache->count;
        cache->size += size;
    }
    pthread_mutex_unlock(&cache->lock);
}

/* ---- receipts and status proofs ---- */

/* The limit on proof bytes in one answer. The last proof may exceed it by up to
 * LIMIT_PROOF_FILE_SIZE. */
enum { PROOFS_SIZE_MAX = 2 * 1024 * 1024 };

void serve_prove(struct run *run, struct served_request *request)
{
    const struct tally_prove_query *prove = &request->rpc.prove;
    struct tally_diag diag = {{0}};
    uint64_t size = 0;
    enum tally_err err = ledger_read_size(run->store, &size, &diag);

    if (err == TALLY_OK && prove->index >= size)
        err = fail(&diag, TALLY_E_NOT_FOUND,
                   "record %llu does not exist; this node has %llu records",
                   (unsigned long long)prove->index, (unsigned long long)size);
    if (err != TALLY_OK) {
        serve_error(run, request, err, &diag);
        return;
    }
    const uint64_t there = size - 1 - prove->index; /* records after the first */
    const uint64_t last = prove->index + (prove->count - 1 < there ? prove->count - 1 : there);

    serve_wait(run, request, NODE_WAIT_PROOF, prove->since > last ? prove->since - 1 : last,
               prove->cosignatures_min, prove->wait_ms);
}

/* Read the receipts and the consistency proof. */
static enum tally_err read_proofs(struct run *run, struct served_request *request,
                                  struct bytes checkpoint, struct tally_prove_result *ret_prove,
                                  struct tally_diag *diag)
{
    const struct tally_prove_query *prove = &request->rpc.prove;
    struct tally_bytes *more = arena_zalloc(request->arena, prove->count, sizeof *more);
    struct tally_hash *growth =
        arena_zalloc(request->arena, LIMIT_PROOF_HASHES, sizeof *growth);
    struct ledger_leaf leaf = {.block = 0};
    uint32_t count = 0;
    size_t size = 0;

    if (more == NULL || growth == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < prove->count && size < PROOFS_SIZE_MAX; i++) {
        struct bytes proof = {0};
        const enum tally_err err = job_receipt(run->store, prove->index + i, checkpoint,
                                               request->arena, &leaf, &proof, diag);

        if (err == TALLY_E_NOT_FOUND && i > 0) break; /* no more are covered */
        if (err != TALLY_OK) return err;
        if (i == 0)
            ret_prove->proof = serve_lend(proof);
        else
            more[ret_prove->more_count++] = serve_lend(proof);
        size += proof.size;
    }
    ret_prove->more = more;
    ret_prove->growth = growth;
    if (prove->since == 0) return TALLY_OK;
    const enum tally_err err =
        job_growth(run->store, prove->since, checkpoint, growth, &count, diag);
    ret_prove->growth_count = count;
    return err;
}

void serve_prove_answer(struct run *run, struct served_request *request,
                        struct bytes checkpoint)
{
    struct rpc_response response = {.kind = RPC_PROVE};
    struct tally_diag diag = {{0}};
    const enum tally_err err = read_proofs(run, request, checkpoint, &response.prove, &diag);

    if (err != TALLY_OK) {
        serve_error(run, request, err, &diag);
        return;
    }
    serve_answer_proofs(run, request, checkpoint, &response);
}

/* ---- status proofs ---- */

enum {
    PROVE_STATUS_PROOF_MS = 5000,
    YOUNG_MS = 60 * 1000, /* an idle ledger renews an older checkpoint for a proof */
};

static void wait_for_newer(struct run *run, struct served_request *request, uint64_t index,
                           uint64_t age_ms)
{
    const uint64_t now_ms = clock_wall_ms();

    /* Without a leader, a follower may return an older checkpoint only if the client accepts
     * stale data and the answer has not changed since. */
    request->needs_leader = request->rpc.fresh || age_ms == 0;
    serve_wait_young(run, request, NODE_WAIT_PROOF, index, request->rpc.cosignatures_min,
                     now_ms > age_ms ? now_ms - age_ms : 0, PROVE_STATUS_PROOF_MS);
}

void serve_prove_status_proof(struct run *run, struct served_request *request)
{
    struct tally_diag diag = {{0}};
    uint32_t level = 0;
    uint64_t size = 0;
    enum tally_err err = ledger_read_size(run->store, &size, &diag);

    if (err == TALLY_OK) err = ledger_read_level(run->store, &level, &diag);
    if (err == TALLY_OK && level < LEVEL_STATUS_PROOFS)
        err = fail(&diag, TALLY_E_LEVEL,
                   "the ledger is at feature level %u, but status proofs require level %d; "
                   "run 'tally cluster upgrade'",
                   (unsigned)level, LEVEL_STATUS_PROOFS);
    if (err == TALLY_OK)
        wait_for_newer(run, request, size - 1, YOUNG_MS);
    else
        serve_error(run, request, err, &diag);
}

bool serve_prove_after_read(struct run *run, struct served_request *request,
                            const struct node_action *read)
{
    uint32_t level = 0;

    if (request->rpc.kind != RPC_CHECK || !request->rpc.question.check.proof ||
        !job_checkpoint_is_current(run->store, read) || request->rpc.cosignatures_min > 0 ||
        read->answer_wait.boundary_ms + YOUNG_MS < clock_wall_ms() ||
        ledger_read_level(run->store, &level, NULL) != TALLY_OK || level < LEVEL_STATUS_PROOFS)
        return false;
    serve_prove_status_proof_answer(run, request, buffer_bytes(read->answer_wait.checkpoint));
    return true;
}

/* A proof is cached only if no deadline changes its answer while its checkpoint is young. */
static enum tally_err prove_check(struct run *run, struct served_request *request,
                                  struct bytes checkpoint, struct rpc_response *response,
                                  struct tally_diag *diag)
{
    struct state_tree *state_tree = ledger_state_tree(run->ledger);
    const struct tally_question *question = &request->rpc.question;
    const struct bytes key = client_request_bytes(request->client);
    const uint64_t now_ms = clock_wall_ms(), until_ms = now_ms + YOUNG_MS;
    struct buffer *encoded = proof_cache_get(run->proofs, checkpoint, key, now_ms);
    enum tally_err err;

    if (encoded != NULL) {
        err = rpc_response_decode(buffer_bytes(encoded), request->arena, response, diag);
        buffer_release(encoded);
        return err;
    }
    err = job_prove_check(run->store, state_tree, question, checkpoint, until_ms,
                          request->arena, &response->answer, diag);
    if (err == TALLY_E_BUSY)
        return job_prove_check(run->store, state_tree, question, checkpoint, now_ms,
                               request->arena, &response->answer, diag);
    if (err == TALLY_OK && rpc_response_encode(response, &encoded, NULL) == TALLY_OK)
        proof_cache_put(run->proofs, checkpoint, key, encoded, until_ms);
    buffer_release(encoded);
    return err;
}

static enum tally_err prove_status_proof(struct run *run, struct served_request *request,
                                         struct bytes checkpoint, struct rpc_response *response,
                                         struct tally_diag *diag)
{
    struct state_tree *state_tree = ledger_state_tree(run->ledger);
    struct bytes proof = {0};
    enum tally_err err;

    if (request->rpc.kind == RPC_CHECK)
        return prove_check(run, request, checkpoint, response, diag);
    err = job_prove_subject(run->store, state_tree, request->rpc.subject, checkpoint,
                            request->arena, &proof, diag);
    if (err == TALLY_OK) err = serve_find_subject(run, request, response, diag);
    response->subject.proof = serve_lend(proof);
    return err == TALLY_E_NOT_FOUND ? TALLY_OK : err; /* absence is proven too */
}

void serve_prove_status_proof_answer(struct run *run, struct served_request *request,
                                     struct bytes checkpoint)
{
    struct rpc_response response = {.kind = request->rpc.kind};
    struct tally_diag diag = {{0}};
    uint64_t size = 0;
    enum tally_err err = prove_status_proof(run, request, checkpoint, &response, &diag);

    if (err == TALLY_E_BUSY) err = ledger_read_size(run->store, &size, &diag);
    if (err != TALLY_OK)
        serve_error(run, request, err, &diag);
    else if (size > 0) /* the answer has changed, so wait for a newer checkpoint */
        wait_for_newer(run, request, size - 1, 0);
    else
        serve_answer_proofs(run, request, checkpoint, &response);
}
