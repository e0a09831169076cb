/* The scrub thread repeatedly reads all stored data at a limited rate, so that damage is found
 * while the other members can still repair it. */
#include <stdlib.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "formats/record/block.h"
#include "ledger/read/scrub.h"
#include "program/allocated.h"
#include "run/run_internal.h"

enum {
    RATE_PER_MS = 16 * 1024,   /* bytes: 16 MiB a second */
    RESTS = 9,                 /* pause/work time ratio, as small records are slow */
    PAUSE_MS = 10 * 60 * 1000, /* between two passes */
    AGAIN_MS = 30 * 1000,      /* after an incomplete pass */
    READ_BLOCKS = 64,
    RECORDS_A_TURN = 64,
};

/* ---- fetching damaged blocks ------------------------------------------------------------ */

/* Requests damaged blocks from the other members, one member at a time. The node keeps running
 * meanwhile, because none of its responses is built from those blocks. */

enum {
    ANSWER_MS = 1000,
    ROUNDS_MAX = 3, /* peers may not be connected yet after startup */
};

/* Request the block from one member. Returns NULL on a timeout or shutdown. */
static struct buffer *ask_one(struct run *run, uint32_t member, uint64_t index)
{
    const struct peer_message question = {.kind = PEER_MESSAGE_BLOCK, .block.index = index};
    const uint64_t until_ms = clock_monotonic_ms() + ANSWER_MS;
    struct buffer *block = NULL;

    if (!run_send_peer(run, member, &question)) return NULL;
    for (uint64_t now_ms; block == NULL && (now_ms = clock_monotonic_ms()) < until_ms;) {
        if (!run_rest_or_asked(run, until_ms - now_ms)) break;
        pthread_mutex_lock(&run->rest.lock);
        block = run->rest.block;
        run->rest.block = NULL;
        pthread_mutex_unlock(&run->rest.lock);
    }
    return block;
}

static void want(struct run *run, uint64_t index, const struct tally_hash *hash)
{
    pthread_mutex_lock(&run->rest.lock);
    run->rest.wanted = index;
    if (hash != NULL) run->rest.hash = *hash;
    buffer_release(run->rest.block); /* an answer that came too late */
    run->rest.block = NULL;
    pthread_mutex_unlock(&run->rest.lock);
}

/* The scrub thread's job_ask. It can take several seconds. */
static struct buffer *ask_members(void *context, uint64_t index, const struct tally_hash *hash)
{
    struct run *run = context;
    struct buffer *block = NULL;
    uint32_t members[NODE_PEERS_MAX], count;

    pthread_mutex_lock(&run->directory.lock);
    count = run->directory.count;
    for (uint32_t i = 0; i < count; i++) members[i] = run->directory.slots[i].id;
    pthread_mutex_unlock(&run->directory.lock);
    want(run, index, hash);
    for (int round = 0; round < ROUNDS_MAX && block == NULL; round++) {
        if (round > 0 && !run_rest(run, ANSWER_MS)) break;
        for (uint32_t i = 0; i < count && block == NULL; i++)
            block = ask_one(run, members[i], index);
    }
    want(run, 0, NULL);
    return block;
}

void run_on_block(struct run *run, uint32_t from, const struct peer_block *message)
{
    if (message->block.size == 0) {
        run_work(run,
                 (struct work){.kind = WORK_BLOCK, .member = from, .block = message->index});
        return;
    }
    pthread_mutex_lock(&run->rest.lock);
    const bool good = message->index == run->rest.wanted && run->rest.block == NULL &&
                      job_block_is(message->block, &run->rest.hash);
    if (good) run->rest.block = buffer_copy(message->block);
    pthread_mutex_unlock(&run->rest.lock);
    if (good) run_scrub_now(run); /* wake the waiting scrub thread */
}

void run_give_block(struct run *run, uint32_t to, uint64_t index)
{
    struct peer_message answer = {.kind = PEER_MESSAGE_BLOCK, .block.index = index};
    struct store_block *block = NULL;
    struct tally_diag diag = {{0}};
    size_t count = 0;
    const enum tally_err err = store_read(run->store, index, 1, 1, &block, &count, &diag);

    if (err == TALLY_E_CORRUPT) run_met_damage(run, &diag);
    if (err == TALLY_OK) {
        answer.block.block = block[0].data;
        (void)run_send_peer(run, to, &answer);
    }
    free(block);
}

/* ---- a pass ----------------------------------------------------------------------------- */

static void check(struct run *run, enum tally_err err, const struct tally_diag *diag)
{
    if (err == TALLY_E_CORRUPT || err == TALLY_E_IO) {
        run_fatal(run, "scrub_found_damage", err, diag);
    }
}

/* Throttle after reading `size` bytes since the last pause. Returns false if the node is
 * stopping. */
static bool rest_after(struct run *run, uint64_t size)
{
    const uint64_t worked_us = clock_monotonic_us() - run->scrubbed.rested_us;
    const uint64_t ms = max_u64(size / RATE_PER_MS, worked_us * RESTS / 1000);
    const bool goes_on = run_rest(run, atomic_load(&run->scrubbed.hurry) ? 0 : ms);

    run->scrubbed.rested_us = clock_monotonic_us();
    return goes_on;
}

/* A scan pins every file that it may read, so it runs without pauses. */
static bool goes_on(void *context)
{
    return run_rest(context, 0);
}

/* The result of a pass. BROKEN_OFF means that it was incomplete or could not repair some
 * damage. */
enum outcome { STOPPED, BROKEN_OFF, WHOLE };

/* Repair a damaged block and the damaged blocks directly after it, up to *ret_last. */
static bool repair(struct run *run, uint64_t from, const char *why, uint64_t *ret_last)
{
    struct tally_diag diag = {{0}};
    const enum tally_err err = job_repair(run->store, from, ask_members, run, ret_last, &diag);

    atomic_store(&run->scrubbed.hurry, true);
    if (err == TALLY_OK) {
        run_log(run, RUN_LOG_WARNING, "blocks_mended", "from=%llu to=%llu why=\"%s\"",
                (unsigned long long)from, (unsigned long long)*ret_last, why);
        return true;
    }
    if (err != TALLY_E_NOT_FOUND) check(run, err, &diag);
    run_log(run, RUN_LOG_ERROR, "blocks_damaged", "from=%llu to=%llu why=\"%s\" rest=\"%s\"",
            (unsigned long long)from, (unsigned long long)*ret_last, why, diag.text);
    return false;
}

/* Check the framing, index and predecessor of every applied block. */
static enum outcome scrub_blocks(struct run *run, uint64_t *ret_size, uint64_t *ret_repaired)
{
    const uint64_t last = atomic_load(&run->applied);
    struct tally_hash previous = {0}; /* zeros: not known */
    enum outcome outcome = WHOLE;
    size_t at_once = READ_BLOCKS;

    for (uint64_t from = 1; from <= last;) {
        struct tally_diag diag = {{0}};
        struct store_block *blocks = NULL;
        size_t count = 0, size = 0;
        enum tally_err err =
            store_read(run->store, from, at_once, LIMIT_BLOCK_SIZE, &blocks, &count, &diag);

        if (err == TALLY_E_CORRUPT) {
            if (at_once > 1) { /* find the damaged block */
                at_once = 1;
                continue;
            }
            const uint64_t first = from;
            if (!repair(run, first, diag.text, &from)) outcome = BROKEN_OFF;
            from++;
            *ret_repaired += from - first;
            previous = (struct tally_hash){0};
            at_once = READ_BLOCKS;
            if (!run_rest(run, 0)) return STOPPED;
            continue;
        }
        for (size_t i = 0; i < count && err == TALLY_OK; i++) {
            struct block_header header;

            err = job_chain_next(&blocks[i], 0, &previous, &header, &diag);
            size += blocks[i].data.size;
        }
        free(blocks);
        check(run, err, &diag);
        if (err != TALLY_OK) return BROKEN_OFF; /* no memory */
        from += count;
        *ret_size += size;
        if (!rest_after(run, size)) return STOPPED;
    }
    return outcome;
}

/* Handle a read error outside the log. If the blocks are intact, the derived data is damaged
 * and the database is rebuilt from them. */
static enum outcome blocks_first(struct run *run, enum tally_err err,
                                 const struct tally_diag *diag)
{
    uint64_t size = 0, repaired = 0;

    if (err != TALLY_E_CORRUPT) {
        check(run, err, diag);
        return BROKEN_OFF; /* no memory */
    }
    const enum outcome outcome = scrub_blocks(run, &size, &repaired);
    if (outcome == WHOLE && repaired == 0) check(run, err, diag);
    return outcome == WHOLE ? BROKEN_OFF : outcome;
}

static enum outcome scrub_records(struct run *run, struct arena *arena, uint64_t *ret_records)
{
    struct ledger_scrub scrub = {0};
    struct tally_diag diag = {{0}};
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK) {
        const uint64_t size = scrub.size;

        for (int i = 0; i < RECORDS_A_TURN && err == TALLY_OK; i++) {
            err = ledger_scrub_next(run->store, &scrub, arena, &diag);
        }
        if (!rest_after(run, scrub.size - size)) return STOPPED;
    }
    *ret_records = scrub.frontier.size;
    return err == TALLY_E_NOT_FOUND ? WHOLE : blocks_first(run, err, &diag);
}

static enum outcome pass(struct run *run, struct arena *arena)
{
    const uint64_t began_ms = clock_monotonic_ms();
    uint64_t size = 0, repaired = 0, records = 0, keys = 0;
    struct tally_diag diag = {{0}};
    enum outcome outcome;
    enum tally_err err;

    run->scrubbed.rested_us = clock_monotonic_us();
    store_forget(run->store); /* read from the disk, not from caches */
    outcome = scrub_blocks(run, &size, &repaired);
    /* Damage at the end of a table file shows only when the file is opened. At the next start
     * that could make the whole database unreadable, so detect it while a rebuild can still
     * copy the log. */
    if (outcome == WHOLE && repaired > 0 &&
        store_rocksdb_opens_again(RUN_PATH(run->config->data, "db"), &diag) == TALLY_E_CORRUPT)
        check(run, TALLY_E_CORRUPT, &diag);
    if (outcome == WHOLE) outcome = scrub_records(run, arena, &records);
    atomic_store(&run->scrubbed.hurry, false);
    if (outcome != WHOLE) return outcome;
    err = ledger_scrub_rest(run->store, goes_on, run, &keys, &diag);
    if (!run_rest(run, 0)) return STOPPED;
    if (err == TALLY_OK) err = run_genesis_keep(run->config->data, run->store, &diag);
    if (err != TALLY_OK) return blocks_first(run, err, &diag);
    store_forget(run->store); /* cached data must not hide later damage */
    atomic_store(&run->scrubbed.records, records);
    atomic_store(&run->scrubbed.ended_ms, clock_wall_ms());
    run_log(run, RUN_LOG_INFO, "scrubbed", "bytes=%llu records=%llu keys=%llu ms=%llu",
            (unsigned long long)size, (unsigned long long)records, (unsigned long long)keys,
            (unsigned long long)(clock_monotonic_ms() - began_ms));
    return WHOLE;
}

void *run_scrub_main(void *context)
{
    struct run *run = context;
    struct arena *arena = arena_or_stop();
    enum outcome outcome;

    run_step_back();
    do {
        run_certificates(run);
        outcome = pass(run, arena);
    } while (outcome == WHOLE ? run_rest_or_asked(run, PAUSE_MS)
                              : outcome == BROKEN_OFF && run_rest(run, AGAIN_MS));
    arena_close(arena);
    return NULL;
}

void run_scrub_now(struct run *run)
{
    pthread_mutex_lock(&run->rest.lock);
    run->rest.asked = true;
    pthread_cond_broadcast(&run->rest.wake);
    pthread_mutex_unlock(&run->rest.lock);
}

void run_met_damage(struct run *run, const struct tally_diag *diag)
{
    if (!atomic_exchange(&run->scrubbed.hurry, true)) /* otherwise already logged */
        run_log(run, RUN_LOG_WARNING, "read_met_damage", "why=\"%s\"", diag->text);
    run_scrub_now(run);
}
