#include "formats/record/body.h"

#include "base/limits.h"
#include "crypto/hash.h"
#include "formats/record/block.h"

/* Split the body into parts, without decoding their events. */
static enum tally_err split(struct bytes bytes, body_find *find, void *context,
                            struct arena *arena, struct body *body, struct tally_diag *diag)
{
    const struct bytes *batches = NULL;
    enum tally_err err = block_body_split(bytes, arena, &batches, &body->parts_count, diag);

    if (err != TALLY_OK) return err;
    body->parts = arena_zalloc(arena, body->parts_count, sizeof *body->parts);
    if (body->parts == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < body->parts_count; i++) {
        struct body_part *part = &body->parts[i];
        struct batch *batch = &part->batch;
        const struct body_part *found = find == NULL ? NULL : find(context, batches[i]);

        batch->bytes = batches[i];
        if (found != NULL)
            *part = *found;
        else
            err = batch_split(batches[i], arena, &part->events, &part->events_count,
                              &batch->signers, &batch->signers_count, diag);
        if (err != TALLY_OK) return err;
        batch->events_count = part->events_count;
        body->events_count += part->events_count;
        if (body->events_count > LIMIT_BLOCK_EVENTS) return TALLY_E_TOO_LARGE;
    }
    return TALLY_OK;
}

static bool is_decoded(const struct body_part *part)
{
    return part->batch.events != NULL;
}

/* Hash the events that are not yet decoded, in order. Returns NULL if out of memory. */
static struct tally_hash *hash_events(const struct body *body, struct arena *arena)
{
    struct tally_hash *hashes = arena_alloc(arena, body->events_count * sizeof *hashes);
    struct bytes *events = arena_alloc(arena, body->events_count * sizeof *events);
    size_t count = 0;

    if (hashes == NULL || events == NULL) return NULL;
    for (uint32_t i = 0; i < body->parts_count; i++)
        for (uint32_t k = 0; k < body->parts[i].events_count && !is_decoded(&body->parts[i]);
             k++)
            events[count++] = body->parts[i].events[k];
    hash_leaves(events, count, hashes);
    return hashes;
}

enum tally_err body_decode(struct bytes bytes, body_find *find, void *context,
                           const struct tally_hash *ledger_id, struct arena *arena,
                           struct body *ret_body, struct tally_diag *diag)
{
    struct body body = {0};
    enum tally_err err = split(bytes, find, context, arena, &body, diag);

    if (err != TALLY_OK) return err;
    const struct tally_hash *hashes = hash_events(&body, arena);
    if (hashes == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < body.parts_count; i++) {
        struct body_part *part = &body.parts[i];

        if (is_decoded(part)) continue;
        err = batch_decode_events(&part->batch, part->events, hashes, ledger_id, arena, diag);
        if (err == TALLY_E_NO_MEMORY) return err;
        part->fault = batch_fault(err);
        hashes += part->events_count;
    }
    *ret_body = body;
    return TALLY_OK;
}

enum tally_err body_verify(struct body *body, const struct tally_hash *ledger_id,
                           struct tally_diag *diag)
{
    for (uint32_t i = 0; i < body->parts_count; i++) {
        struct body_part *part = &body->parts[i];

        if (part->fault != BATCH_FAULT_NONE) continue;
        const enum tally_err err = batch_verify(&part->batch, ledger_id, diag);
        if (err == TALLY_E_NO_MEMORY) return err;
        part->fault = batch_fault(err);
    }
    return TALLY_OK;
}
