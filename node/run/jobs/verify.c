/* The checks of signatures: of a block that a leader sent, and of a batch that a client
 * sent.
 *
 * They run before apply and in parallel, because signatures are most of the cost of an
 * append. Only a batch that passed enters the decoded-batch cache, from which apply takes it
 * without decoding it again. Ingress reads the applied state, which may be behind the log,
 * so apply checks the signers of an admitted batch again. A follower runs the trial too,
 * because it may lead by the time that the core gets the batch; only a leader acts on it. */
#include <stdio.h>
#include <string.h>

#include "base/trap.h"
#include "formats/record/batch.h"
#include "formats/record/body.h"
#include "ledger/apply/batch_cache.h"
#include "program/allocated.h"
#include "program/region.h"
#include "run/jobs/jobs.h"

/* ---- a received block ------------------------------------------------------------------ */

static bool faultless(const struct body *body)
{
    for (uint32_t i = 0; i < body->parts_count; i++)
        if (body->parts[i].fault != BATCH_FAULT_NONE) return false;
    return true;
}

static bool verify_events(const struct tally_hash *ledger_id, struct buffer *block,
                          struct batch_cache *batch_cache, struct tally_diag *diag)
{
    struct region *region = region_open();
    struct body body = {0};
    enum tally_err err = body_decode(block_body(buffer_bytes(block)), NULL, NULL, ledger_id,
                                     region_arena(region), &body, diag);

    if (err == TALLY_OK && faultless(&body)) err = body_verify(&body, ledger_id, diag);
    ALLOCATED(err != TALLY_E_NO_MEMORY);
    if (err != TALLY_OK || !faultless(&body)) {
        region_close(region);
        return false;
    }
    batch_cache_put(batch_cache, body.parts, body.parts_count, region_arena(region), block);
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

/* ---- a client's batch ------------------------------------------------------------------ */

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
                                 struct job_ingress *to, struct tally_diag *diag)
{
    struct ledger_event_result *results =
        arena_zalloc(arena, batch->events_count, sizeof *results);

    *to = (struct job_ingress){.events_count = batch->events_count};
    if (results == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = ledger_ingress(store, batch, arena, &to->known, results, diag);
    if (err == TALLY_E_UNKNOWN_KEY || err == TALLY_E_SIGNERS) {
        to->refused = err;
        return TALLY_OK;
    }
    if (err != TALLY_OK) return err;
    if (!to->known) return find_admission(store, limits, batch, arena, &to->admission, diag);
    to->events = arena_zalloc(arena, batch->events_count, sizeof *to->events);
    if (to->events == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < batch->events_count; i++) {
        node_answer_fill(&to->events[i], &results[i]);
        if (results[i].index > to->index_max) to->index_max = results[i].index;
    }
    return TALLY_OK;
}

/* A batch whose signatures are verified. */
struct arrival {
    const struct job_ingress_setup *setup;
    const struct batch *batch;
    struct arena *arena;
    struct job_ingress *ingress;
    struct tally_diag *diag;
};

static enum tally_err ask_ledger_about(void *context)
{
    const struct arrival *arrival = context;

    return ask_ledger(arrival->setup->store, arrival->setup->limits, arrival->batch,
                      arrival->arena, arrival->ingress, arrival->diag);
}

static enum tally_err examine(struct arrival *arrival)
{
    const struct job_ingress_setup *setup = arrival->setup;
    const struct batch *batch = arrival->batch;
    const struct trial_request request = {.batch = batch, .time_ms = setup->wall_ms};
    struct job_ingress *to = arrival->ingress;
    struct admission_trial *trial = &to->admission.trial;
    struct trial_result result = {.position = 0};
    enum tally_err err = trap_run(ask_ledger_about, arrival, arrival->diag);

    if (err == TALLY_OK && (to->known || to->refused != TALLY_OK)) return TALLY_OK;
    memcpy(&trial->batch_id, batch->events[0].hash.bytes, sizeof trial->batch_id);
    if (err == TALLY_OK) err = ledger_read_size(setup->store, &trial->size, arrival->diag);
    if (err == TALLY_OK) err = trial_run(setup->trials, &request, &result, arrival->diag);
    if (err != TALLY_E_FAULT) return err;
    const struct event *event = &batch->events[result.position];
    const char *actor = arena_strdup(arrival->arena, event->actor);

    if (actor == NULL) return TALLY_E_NO_MEMORY;
    to->known = false;
    to->refused = TALLY_E_FAULT;
    to->fault = (struct job_fault){
        .position = result.position, .event_hash = event->hash, .actor = actor};
    return TALLY_OK;
}

enum tally_err job_ingress(const struct job_ingress_setup *setup, struct buffer *batch,
                           struct arena *arena, struct job_ingress *ret_ingress,
                           struct tally_diag *diag)
{
    struct region *own = region_open();
    struct body_part *part = region_zalloc(own, 1, sizeof *part);
    enum tally_err err = batch_check(buffer_bytes(batch), setup->ledger_id, region_arena(own),
                                     &part->batch, diag);

    part->events_count = part->batch.events_count;
    if (err == TALLY_OK)
        err = examine(&(struct arrival){setup, &part->batch, arena, ret_ingress, diag});
    if (err == TALLY_OK && !ret_ingress->known && ret_ingress->refused == TALLY_OK &&
        ret_ingress->admission.barred.events_count == 0)
        batch_cache_put(setup->batch_cache, part, 1, region_arena(own), batch);
    else
        region_close(own);
    return err;
}
