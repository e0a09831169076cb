#include "run/jobs/jobs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tally/client.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/fail.h"
#include "formats/note/checkpoint.h"
#include "formats/receipt/receipt.h"
#include "formats/record/batch.h"
#include "formats/record/block.h"
#include "formats/record/body.h"
#include "ledger/apply/batch_cache.h"

static const char checkpoint_key[] = "checkpoint"; /* in STORE_META */

static bool faultless(const struct body *body)
{
    for (uint32_t i = 0; i < body->parts_count; i++)
        if (body->parts[i].fault != BATCH_FAULT_NONE) return false;
    return true;
}

static bool verify_events(const struct tally_hash *ledger_id, struct buffer *block,
                          struct batch_cache *batch_cache, struct tally_diag *diag)
{
    struct arena *arena = NULL;
    struct body body = {0};
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK)
        err = body_decode(block_body(buffer_bytes(block)), NULL, NULL, ledger_id, arena, &body,
                          diag);
    if (err == TALLY_OK && faultless(&body)) err = body_verify(&body, ledger_id, diag);
    ALLOCATED(err != TALLY_E_NO_MEMORY);
    if (err != TALLY_OK || !faultless(&body)) {
        arena_close(arena);
        return false;
    }
    batch_cache_put(batch_cache, body.parts, body.parts_count, arena, block);
    return true;
}

bool job_verify(const struct tally_hash *ledger_id, const struct node_action *verify,
                struct batch_cache *batch_cache, struct tally_diag *diag)
{
    const struct bytes block = buffer_bytes(verify->verify.block);
    struct block_header header;

    if (block_header_decode(block, &header, diag) != TALLY_OK) return false;
    if (!verify->verify.leader_known) {
        tally_diag_set(diag, "block %llu names a leader that is not a member",
                       (unsigned long long)header.index);
        return false;
    }
    if (block_verify(block, &header, verify->verify.leader_key, diag) != TALLY_OK) return false;
    switch (header.kind) {
    case BLOCK_TERM_START:
    case BLOCK_TICK:
        return header.body_size == 0;
    case BLOCK_CONFIG: /* only an authorised Config reaches verification */
        return true;
    case BLOCK_GENESIS:
    case BLOCK_HISTORY:
        tally_diag_set(diag, "block %llu belongs to a genesis, so it cannot be appended",
                       (unsigned long long)header.index);
        return false;
    case BLOCK_EVENTS:
        break;
    }
    return verify_events(ledger_id, verify->verify.block, batch_cache, diag);
}

static struct bytes copy_bytes(uint8_t *buffer, size_t *at, struct bytes from)
{
    if (from.size == 0) return from;
    memcpy(buffer + *at, from.data, from.size);
    *at += from.size;
    return bytes_of(buffer + *at - from.size, from.size);
}

/* Configs are rare: in nearly every case there is nothing to copy. */
static void copy_configs(struct job_applied *applied)
{
    size_t size = 0, at = 0;

    for (size_t i = 0; i < applied->count; i++) {
        size += applied->results[i].pending.size + applied->results[i].config.size;
    }
    if (size == 0) return;
    applied->configs = malloc(size);
    ALLOCATED(applied->configs != NULL);
    for (size_t i = 0; i < applied->count; i++) {
        struct ledger_block_result *result = &applied->results[i];

        result->pending = copy_bytes(applied->configs, &at, result->pending);
        result->config = copy_bytes(applied->configs, &at, result->config);
    }
}

/* Copy results that live in the ledger's arena. */
static void copy_results(struct job_applied *applied)
{
    size_t events = 0, rules = 0;

    for (size_t i = 0; i < applied->count; i++) {
        events += applied->results[i].events_count;
        for (uint32_t k = 0; k < applied->results[i].events_count; k++) {
            rules += applied->results[i].events[k].failed_rules_count;
        }
    }
    applied->events = calloc(events + 1, sizeof *applied->events);
    applied->rules = calloc(rules + 1, sizeof *applied->rules);
    ALLOCATED(applied->events != NULL && applied->rules != NULL);
    events = rules = 0;
    for (size_t i = 0; i < applied->count; i++) {
        struct ledger_block_result *result = &applied->results[i];
        struct ledger_event_result *copy = applied->events + events;

        for (uint32_t k = 0; k < result->events_count; k++) {
            copy[k] = result->events[k];
            for (uint16_t r = 0; r < copy[k].failed_rules_count; r++) {
                applied->rules[rules + r] = result->events[k].failed_rules[r];
            }
            copy[k].failed_rules = applied->rules + rules;
            rules += copy[k].failed_rules_count;
        }
        result->events = copy;
        events += result->events_count;
    }
}

static enum tally_err apply_range(struct store *store, struct ledger *ledger, uint64_t from,
                                  uint64_t to, bool verified, struct job_applied *applied,
                                  struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;
    size_t unwritten = 0; /* bytes of blocks; their changes take several times as much memory */

    for (uint64_t index = from; index <= to && err == TALLY_OK; index++) {
        struct buffer *block = NULL;

        err = store_hold(store, index, &block, diag);
        if (err != TALLY_OK) break;
        err = ledger_apply(ledger, buffer_bytes(block), verified,
                           &applied->results[applied->count], diag);
        if (err == TALLY_OK) applied->count++;
        unwritten += block->size;
        buffer_release(block);
        if (err != TALLY_OK || unwritten < LIMIT_BLOCK_SIZE) continue;
        err = ledger_write(ledger, diag);
        unwritten = 0;
    }
    return err;
}

enum tally_err job_apply(struct store *store, struct ledger *ledger, uint64_t from, uint64_t to,
                         bool verified, struct job_applied *ret_applied,
                         struct tally_diag *diag)
{
    struct job_applied applied = {0};
    enum tally_err err;

    ASSERT(from <= to);
    applied.results = calloc((size_t)(to - from + 1), sizeof *applied.results);
    ALLOCATED(applied.results != NULL);
    err = apply_range(store, ledger, from, to, verified, &applied, diag);
    if (err == TALLY_OK) {
        copy_results(&applied);
        copy_configs(&applied);
        err = ledger_flush(ledger, diag);
    }
    applied.level = ledger_level(ledger);
    if (err != TALLY_OK) {
        job_applied_free(&applied);
        return err;
    }
    *ret_applied = applied;
    return TALLY_OK;
}

void job_applied_free(struct job_applied *applied)
{
    free(applied->results);
    free(applied->events);
    free(applied->rules);
    free(applied->configs);
    *applied = (struct job_applied){0};
}

enum tally_err job_header(struct store *store, uint64_t index, struct block_header *ret_header,
                          struct tally_diag *diag)
{
    struct store_block *block = NULL;
    size_t count = 0;
    enum tally_err err = store_read(store, index, 1, 1, &block, &count, diag);

    if (err == TALLY_OK) err = block_header_decode(block[0].data, ret_header, diag);
    free(block);
    return err;
}

enum tally_err job_block_hash(struct store *store, uint64_t index, struct tally_hash *ret_hash,
                              struct tally_diag *diag)
{
    struct block_header header;
    const enum tally_err err = job_header(store, index, &header, diag);

    if (err == TALLY_OK) block_hash(&header, ret_hash);
    return err;
}

/* Set the message's previous block to the one before `from`; a backfill lacks it. */
static enum tally_err name_previous(struct store *store, uint64_t from,
                                    struct raft_message *raft, struct tally_diag *diag)
{
    struct block_header header;

    raft->prev_index = from - 1;
    if (from == 1) return TALLY_OK;
    const enum tally_err err = job_header(store, from - 1, &header, diag);
    if (err == TALLY_OK) {
        raft->prev_term = header.term;
        block_hash(&header, &raft->prev_hash);
    }
    return err;
}

enum tally_err job_read(struct store *store, const struct node_action *action,
                        struct node_message **ret_message, uint64_t *ret_size,
                        struct tally_diag *diag)
{
    const uint64_t from = action->read.from, to = action->read.to;
    struct node_message *message = calloc(1, sizeof *message);
    struct store_block *blocks = NULL;
    size_t count = (size_t)(to - from + 1);
    enum tally_err err = TALLY_OK;

    ALLOCATED(message != NULL);
    ASSERT(from <= to && action->type == NODE_READ);
    message->kind = NODE_MESSAGE_RAFT;
    message->raft = action->read.message;
    if (action->read.answer) err = name_previous(store, from, &message->raft, diag);
    if (count > RAFT_BATCH_MAX) count = RAFT_BATCH_MAX;
    if (err == TALLY_OK) {
        err = store_read(store, from, count, LIMIT_BLOCK_SIZE, &blocks, &count, diag);
    }
    if (err != TALLY_OK) {
        free(message);
        return err;
    }
    *ret_size = 0;
    for (size_t i = 0; i < count; i++) {
        message->blocks[i] = buffer_copy(blocks[i].data);
        ALLOCATED(message->blocks[i] != NULL);
        *ret_size += blocks[i].data.size;
    }
    message->raft.entries_count = (uint32_t)count;
    free(blocks);
    *ret_message = message;
    return TALLY_OK;
}

static void first_results(const struct ledger_event_result *results, uint32_t count,
                          struct job_ingress *ingress)
{
    for (uint32_t i = 0; i < count; i++) {
        node_answer_fill(&ingress->events[i], &results[i]);
        if (results[i].index > ingress->index_max) ingress->index_max = results[i].index;
    }
}

/* Find the limit that applies to a new batch whose signers are authenticated. */
static enum tally_err find_admission(struct store *store, const struct rate_limits *limits,
                                     const struct batch *batch, struct arena *arena,
                                     struct admission *to, struct tally_diag *diag)
{
    const enum tally_err err = ledger_barred(store, batch, arena, &to->barred, diag);

    if (err == TALLY_OK && to->barred.events_count == 0)
        to->charge = rates_charge_of(limits, batch, diag);
    (void)snprintf(to->actor, sizeof to->actor, "%.*s", ADMISSION_ACTOR_SIZE - 1,
                   batch->events[0].actor);
    return err;
}

static enum tally_err ask_ledger(struct store *store, const struct rate_limits *limits,
                                 const struct batch *batch, struct arena *arena,
                                 struct job_ingress *ret_ingress, struct tally_diag *diag)
{
    struct job_ingress ingress = {0};
    struct ledger_event_result *results;
    enum tally_err err;

    results = arena_zalloc(arena, batch->events_count, sizeof *results);
    if (results == NULL) return TALLY_E_NO_MEMORY;
    ingress.events_count = batch->events_count;
    err = ledger_ingress(store, batch, arena, &ingress.known, results, diag);
    if (err == TALLY_E_UNKNOWN_KEY || err == TALLY_E_SIGNERS) {
        ingress.refused = err;
        err = TALLY_OK;
    } else if (err == TALLY_OK && !ingress.known) {
        err = find_admission(store, limits, batch, arena, &ingress.admission, diag);
    }
    if (err != TALLY_OK) return err;
    if (ingress.known) {
        ingress.events = arena_zalloc(arena, batch->events_count, sizeof *ingress.events);
        if (ingress.events == NULL) return TALLY_E_NO_MEMORY;
        first_results(results, batch->events_count, &ingress);
    }
    *ret_ingress = ingress;
    return TALLY_OK;
}

enum tally_err job_ingress(struct store *store, const struct tally_hash *ledger_id,
                           const struct rate_limits *limits, struct buffer *batch,
                           struct batch_cache *batch_cache, struct arena *arena,
                           struct job_ingress *ret_ingress, struct tally_diag *diag)
{
    struct arena *own = NULL;
    enum tally_err err = arena_open(0, &own);
    struct body_part *part = err == TALLY_OK ? arena_zalloc(own, 1, sizeof *part) : NULL;

    if (part == NULL) {
        arena_close(own);
        return TALLY_E_NO_MEMORY;
    }
    err = batch_check(buffer_bytes(batch), ledger_id, own, &part->batch, diag);
    part->events_count = part->batch.events_count;
    if (err == TALLY_OK)
        err = ask_ledger(store, limits, &part->batch, arena, ret_ingress, diag);
    if (err == TALLY_OK && !ret_ingress->known && ret_ingress->refused == TALLY_OK &&
        ret_ingress->admission.barred.events_count == 0)
        batch_cache_put(batch_cache, part, 1, own, batch);
    else
        arena_close(own);
    return err;
}

/* Parse the tree size from one of our signed checkpoints, whose text has no empty line. */
static enum tally_err checkpoint_size(struct bytes note, uint64_t *ret_size,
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
    enum tally_err err = checkpoint_size(checkpoint, &size, diag);

    if (err == TALLY_OK && index >= size)
        return fail(diag, TALLY_E_NOT_FOUND, "the checkpoint covers only %llu records",
                    (unsigned long long)size);
    if (err == TALLY_OK) err = ledger_read_next_leaf(store, index, arena, leaf, diag);
    if (err == TALLY_OK) err = ledger_leaf_signers(arena, leaf);
    if (err == TALLY_OK && leaf->nodes == NULL) {
        leaf->nodes = arena_zalloc(arena, 1, sizeof *leaf->nodes);
        if (leaf->nodes == NULL) return TALLY_E_NO_MEMORY;
    }
    if (err == TALLY_OK)
        err = ledger_read_inclusion(store, index, size, leaf->nodes, path, &parts.path_count,
                                    diag);
    if (err != TALLY_OK) return err;
    parts.extra.record = leaf->record;
    parts.extra.public_keys_count = leaf->public_keys_count;
    parts.extra.public_keys = leaf->public_keys;
    parts.extra.batch_path_count = leaf->batch_path_count;
    parts.extra.batch_path = leaf->batch_path;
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
                               const struct tally_question *question, struct bytes checkpoint,
                               uint64_t now_ms, struct arena *arena,
                               struct tally_answer *ret_answer, struct tally_diag *diag)
{
    struct proof_extra shown = {.shown_count = 0};
    struct ledger_leaf leaf = {.block = 0};
    struct bytes proof = {0};
    uint64_t size = 0;
    enum tally_err err = checkpoint_size(checkpoint, &size, diag);

    if (err == TALLY_OK)
        err = ledger_prove_check(store, state_tree, arena, question, size, now_ms, ret_answer,
                                 &shown, diag);
    if (err == TALLY_OK)
        err = make_receipt(store, size - 1, checkpoint, &shown, arena, &leaf, &proof, diag);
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
    enum tally_err err = checkpoint_size(checkpoint, &size, diag);

    if (err == TALLY_OK)
        err = ledger_prove_subject(store, state_tree, arena, subject, size, &shown, diag);
    return err == TALLY_OK ? make_receipt(store, size - 1, checkpoint, &shown, arena, &leaf,
                                          ret_proof, diag)
                           : err;
}

enum tally_err job_growth(struct store *store, uint64_t since, struct bytes checkpoint,
                          struct tally_hash *ret_path, uint32_t *ret_count,
                          struct tally_diag *diag)
{
    uint64_t size = 0;
    const enum tally_err err = checkpoint_size(checkpoint, &size, diag);

    return err == TALLY_OK
               ? ledger_read_consistency(store, since, size, ret_path, ret_count, diag)
               : err;
}

enum tally_err job_keep_checkpoint(struct store *store, struct bytes checkpoint,
                                   struct tally_diag *diag)
{
    const struct store_put put = {
        .family = STORE_META,
        .key = bytes_of(checkpoint_key, sizeof checkpoint_key - 1),
        .value = checkpoint,
    };

    return store_put(store, &put, 1, diag);
}

enum tally_err job_checkpoint(struct store *store, struct store_value *ret_checkpoint)
{
    return store_get(store, STORE_META, bytes_of(checkpoint_key, sizeof checkpoint_key - 1),
                     ret_checkpoint, NULL);
}

bool job_checkpoint_is_current(struct store *store, const struct node_action *read)
{
    uint64_t size = 0;

    return read->answer_wait.checkpoint != NULL &&
           ledger_read_size(store, &size, NULL) == TALLY_OK && size == read->answer_wait.size;
}

enum tally_err job_write(struct store *store, const struct node_action *write, bool carried,
                         struct tally_diag *diag)
{
    struct store_block *blocks = calloc(write->write.blocks_count + 1, sizeof *blocks);
    const struct store_append append = {
        .hard_state = write->write.hard_state_set ? &write->write.hard_state : NULL,
        .truncate_from = write->write.truncate_from,
        .blocks = blocks,
        .blocks_count = write->write.blocks_count,
        .unsynced = carried,
    };
    enum tally_err err;

    ALLOCATED(blocks != NULL);
    for (size_t i = 0; i < write->write.blocks_count; i++) {
        blocks[i] =
            (struct store_block){write->write.first + i, buffer_bytes(write->write.blocks[i])};
    }
    err = store_append(store, &append, diag);
    for (size_t i = 0; i < append.blocks_count && err == TALLY_OK; i++)
        store_keep(store, blocks[i].index, write->write.blocks[i]);
    free(blocks);
    return err;
}
