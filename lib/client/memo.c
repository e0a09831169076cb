/* An entry is found by the hash of its encoded request. It keeps the response as the node sent
 * it, because callers own, and may change, the results that they get. */
#include "client/memo.h"

#include <stdlib.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/map.h"
#include "base/text/out_values.h"
#include "client/handle.h"
#include "crypto/hash.h"

enum { ENTRY_SIZE = 256 }; /* what an entry counts for, beyond its request and response */

struct entry {
    struct buffer *request; /* encoded; NULL once it has been performed */
    uint32_t timeout_ms;    /* the client's, when the read was noted */
    bool is_known;          /* the fields below are set */
    enum tally_err err;
    const char *why;         /* of an error */
    struct buffer *response; /* without an error */
};

struct memo {
    struct tally_client *client;
    struct arena *arena;
    MAP_OF(struct entry) entries;
    size_t missed; /* the reads that were noted since memo_fetch() */
    size_t size;   /* in bytes */
    bool fresh;    /* the client's option, when the memo was opened */
    bool rehearses;
    bool has_error;  /* in the current or last rehearsal */
    bool has_failed; /* no node completed a read */
};

struct memo *memo_open(struct tally_client *client)
{
    struct memo *memo = client->memo == NULL ? calloc(1, sizeof *memo) : NULL;

    if (memo == NULL || arena_open(0, &memo->arena) != TALLY_OK) {
        free(memo);
        return NULL;
    }
    memo->client = client;
    memo->fresh = client->fresh;
    client->memo = memo;
    return memo;
}

void memo_close(struct memo *memo)
{
    if (memo == NULL) return;
    MAP_EACH (&memo->entries, entry) {
        buffer_release(entry->request);
        buffer_release(entry->response);
    }
    memo->client->memo = NULL;
    arena_close(memo->arena);
    free(memo);
}

void memo_rehearse(struct memo *memo, bool on)
{
    memo->rehearses = on;
    if (on) memo->has_error = false;
}

bool memo_pipelines(const struct tally_client *client)
{
    return client->memo != NULL;
}

bool memo_rehearses(const struct tally_client *client)
{
    return client->memo != NULL && client->memo->rehearses;
}

bool memo_is_partial(const struct tally_client *client)
{
    return memo_rehearses(client) && (client->memo->missed > 0 || client->memo->has_error);
}

void memo_note_error(struct tally_client *client)
{
    client->memo->has_error = true;
}

bool memo_has_error(const struct memo *memo)
{
    return memo->has_error;
}

bool memo_can_grow(struct memo *memo)
{
    return !memo->has_failed && memo->size < MEMO_SIZE_MAX;
}

void memo_forget(struct memo *memo)
{
    MAP_EACH (&memo->entries, entry) entry->is_known = false;
}

/* ---- fetching ---- */

/* Takes over the outcome of a read. If it cannot be kept, the entry stays unknown. */
static void keep(struct memo *memo, struct entry *entry, const struct client_read *read)
{
    if (read->skipped) return;
    memo->has_failed |= tally_err_retry(read->err);
    entry->err = read->err;
    if (read->err == TALLY_OK) {
        entry->response = buffer_hold(read->result->encoded);
        memo->size += entry->response->size;
    } else {
        entry->why = arena_strdup(memo->arena, read->diag.text);
    }
    entry->is_known = entry->response != NULL || entry->why != NULL;
    client_result_free(read->result);
}

/* Performs up to RPC_PIPELINE_MAX noted reads, from `entry` on. Returns the entry after
 * them. */
static struct entry *fetch_some(struct memo *memo, struct entry *entry, struct arena *scratch)
{
    struct entry *entries[RPC_PIPELINE_MAX];
    struct client_read *reads = arena_zalloc(scratch, COUNT(entries), sizeof *reads);
    struct rpc_request *requests = arena_zalloc(scratch, COUNT(entries), sizeof *requests);
    size_t count = 0;

    if (reads == NULL || requests == NULL) return NULL;
    for (; entry != NULL && count < COUNT(entries);
         entry = map_next(&memo->entries.map, entry)) {
        if (entry->request == NULL || rpc_request_decode(buffer_bytes(entry->request), scratch,
                                                         &requests[count], NULL) != TALLY_OK)
            continue;
        reads[count] = (struct client_read){&requests[count], .timeout_ms = entry->timeout_ms};
        entries[count++] = entry;
    }
    client_perform_all(memo->client, reads, count);
    for (size_t i = 0; i < count; i++) keep(memo, entries[i], &reads[i]);
    return entry;
}

static void fetch_noted(struct memo *memo)
{
    struct entry *next = map_next(&memo->entries.map, NULL);
    struct arena *scratch = NULL;

    if (arena_open(0, &scratch) != TALLY_OK) return;
    memo->client->memo = NULL; /* so that the reads reach a node */
    while (next != NULL && memo_can_grow(memo)) {
        next = fetch_some(memo, next, scratch);
        arena_reset(scratch);
    }
    memo->client->memo = memo;
    arena_close(scratch);
    MAP_EACH (&memo->entries, entry) {
        buffer_release(entry->request);
        entry->request = NULL;
    }
}

size_t memo_fetch(struct memo *memo)
{
    const size_t missed = memo->missed;

    if (missed > 0) fetch_noted(memo);
    memo->missed = 0;
    return missed;
}

/* ---- answering ---- */

static bool is_cacheable(const struct memo *memo, const struct rpc_request *request)
{
    if (memo->client->fresh != memo->fresh) return false;
    if (request->kind == RPC_CHECK)
        return !request->question.check.proof && request->hold_ms == 0;
    return request_is_lookup(request);
}

/* Returns the request's entry, which a rehearsal adds and notes if necessary, or NULL. */
static struct entry *entry_of(struct memo *memo, const struct rpc_request *request)
{
    struct buffer *encoded = NULL;
    struct tally_hash hash;

    if (!is_cacheable(memo, request) || rpc_request_encode(request, &encoded, NULL) != TALLY_OK)
        return NULL;
    hash_sha256(encoded->data, encoded->size, &hash);
    const char *key = OUT_HEX(hash.bytes);
    struct entry *entry = memo->rehearses && memo->size < MEMO_SIZE_MAX
                              ? MAP_PUT(memo->arena, &memo->entries, key)
                              : MAP_GET(&memo->entries, key);

    if (memo->rehearses && entry != NULL && !entry->is_known && entry->request == NULL) {
        entry->request = buffer_hold(encoded);
        entry->timeout_ms = memo->client->timeout_ms;
        memo->size += ENTRY_SIZE + encoded->size;
        memo->missed++;
    }
    buffer_release(encoded);
    return entry;
}

static enum tally_err recall(const struct entry *entry, struct result **ret_result,
                             struct tally_diag *diag)
{
    if (entry->err != TALLY_OK) return fail(diag, entry->err, "%s", entry->why);
    return client_result_new(buffer_bytes(entry->response), ret_result, diag);
}

/* An empty list lets a rehearsal go on to the reads that do not depend on this one. */
static enum tally_err pretend(const struct rpc_request *request, struct result **ret_result,
                              struct tally_diag *diag)
{
    struct rpc_response empty = {.kind = request->kind};
    struct buffer *encoded = NULL;

    switch (request->kind) {
    case RPC_LOG:
        empty.log = (struct tally_log_result){.next = request->log.from};
        break;
    case RPC_SERVING:
        empty.serving = (struct tally_serving_result){.next = ""};
        break;
    case RPC_APPROVALS:
        empty.approvals = (struct tally_approvals_result){.next = ""};
        break;
    case RPC_VALIDITY:
        empty.validity = (struct validity_page){.next = 0};
        break;
    default:
        return fail(diag, request_is_lookup(request) ? TALLY_E_NOT_FOUND : TALLY_E_BUSY,
                    "a rehearsal sends no request");
    }
    enum tally_err err = rpc_response_encode(&empty, &encoded, diag);

    if (err == TALLY_OK) err = client_result_new(buffer_bytes(encoded), ret_result, diag);
    buffer_release(encoded);
    return err;
}

bool memo_answer(struct memo *memo, const struct rpc_request *request,
                 struct result **ret_result, enum tally_err *ret_err, struct tally_diag *diag)
{
    const struct entry *entry = entry_of(memo, request);

    if (entry != NULL && entry->request != NULL && request->kind == RPC_STATUS)
        fetch_noted(memo);
    if (entry != NULL && entry->is_known)
        *ret_err = recall(entry, ret_result, diag);
    else if (memo->rehearses)
        *ret_err = pretend(request, ret_result, diag);
    else
        return false;
    return true;
}
