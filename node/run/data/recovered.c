/* Imports a recovered genesis file, and stops a node that a recovery has replaced.
 *
 * No leader signed the blocks of such a file. The node therefore verifies the root keys'
 * proof of every recovery, when it imports the file and again at each start. Every member
 * has the same blocks from its own copy, and a rebuild takes them from that copy again. A
 * node halts only on a proof that the root keys in its own log verify, and that is newer
 * than its own recovery. */
#include "run/data/recovered.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/fail.h"
#include "client/perform.h"
#include "client/reach.h"
#include "crypto/hash.h"
#include "formats/record/block.h"
#include "formats/record/genesis.h"
#include "formats/record/recovered_genesis.h"
#include "program/allocated.h"
#include "run/peers/config_proofs.h"
#include "run/run_internal.h"

static const char kept_name[] = "recovered";

/* ---- the identity ---------------------------------------------------------------------- */

struct scan {
    struct arena *arena;
    struct ledger_identity *identity;
};

static enum tally_err scan_genesis(const struct scan *scan, struct bytes body,
                                   struct tally_diag *diag)
{
    struct ledger_identity *identity = scan->identity;
    struct record record;
    struct event event;
    enum tally_err err = record_decode(body, scan->arena, &record, diag);

    if (err == TALLY_OK) err = record_event(&record, scan->arena, &event, diag);
    /* cppcheck-suppress uninitStructMember ; record_event has filled it */
    if (err != TALLY_OK || event.type != EVENT_LEDGER_GENESIS) return err;
    hash_leaf(body.data, body.size, &identity->ledger_id);
    (void)snprintf(identity->name, sizeof identity->name, "%s", event.genesis.name);
    genesis_origin(identity->name, &identity->ledger_id, identity->origin);
    return TALLY_OK;
}

/* The last record of the file is the Config. */
static enum tally_err scan_item(void *context, const struct recovered_item *item,
                                struct tally_diag *diag)
{
    const struct scan *scan = context;
    struct block_header header;
    struct bytes last = {0};
    struct record record;

    if (item->version > 0 || block_header_decode(item->data, &header, NULL) != TALLY_OK)
        return TALLY_OK;
    const struct bytes body = block_body(item->data);
    if (header.index == 1) return scan_genesis(scan, body, diag);
    if (!header.boundary) return TALLY_OK;
    struct bytes_reader records = bytes_reader(body.data, body.size);
    while (!records.bad && records.at < records.size) last = history_next(&records);
    const enum tally_err err = record_decode(last, scan->arena, &record, diag);
    if (err == TALLY_OK && record.kind == RECORD_CONFIG)
        scan->identity->config = arena_copy(scan->arena, record.config);
    return err;
}

enum tally_err run_recovered_identity(const char *path, struct arena *arena,
                                      struct ledger_identity *ret_identity,
                                      struct tally_diag *diag)
{
    struct scan scan = {.arena = arena, .identity = ret_identity};

    *ret_identity = (struct ledger_identity){.name = ""};
    const enum tally_err err = recovered_read(path, scan_item, &scan, diag);
    if (err != TALLY_OK || (ret_identity->name[0] != '\0' && ret_identity->config.size > 0))
        return err;
    return fail(diag, TALLY_E_MALFORMED, "'%.120s' does not lead from a genesis to a recovery",
                path);
}

/* ---- storing the blocks ---------------------------------------------------------------- */

struct import {
    const char *data;
    const struct tally_hash *ledger_id;
    struct store *store;
    struct ledger *ledger; /* NULL: the blocks are only stored */
    uint64_t blocks;       /* read so far */
};

static enum tally_err import_item(void *context, const struct recovered_item *item,
                                  struct tally_diag *diag)
{
    struct import *import = context;
    struct ledger_block_result result;
    enum tally_err err;

    if (item->version > 0)
        return run_follow_keep(import->data, item->version, item->data, diag);
    if (++import->blocks <= store_last(import->store)) return TALLY_OK;
    if (import->blocks == 1) {
        err = ledger_create_block(import->store, import->ledger_id, item->data, diag);
        return err == TALLY_OK ? ledger_open(import->store, &import->ledger, diag) : err;
    }
    const struct store_hard_state hard_state = {.commit = import->blocks};
    const struct store_block block = {.index = import->blocks, .data = item->data};
    const struct store_append append = {
        .hard_state = &hard_state, .blocks = &block, .blocks_count = 1, .unsynced = true};

    err = store_append(import->store, &append, diag);
    if (err != TALLY_OK || import->ledger == NULL) return err;
    err = ledger_apply(import->ledger, item->data, true, &result, diag);
    return err == TALLY_OK ? ledger_flush(import->ledger, diag) : err;
}

static enum tally_err sync_store(struct store *store, struct tally_diag *diag)
{
    const struct store_hard_state hard_state = store_hard_state(store);

    return store_append(store, &(struct store_append){.hard_state = &hard_state}, diag);
}

/* Verify every recovery, and store its proof if `data` is not NULL. *ret_newest is not changed
 * if there is none. */
static enum tally_err verify_all(struct store *store, const char *data,
                                 struct recovery *ret_newest, struct tally_diag *diag)
{
    struct arena *arena = NULL;
    enum tally_err err = arena_open(0, &arena);

    for (uint64_t index = 0; err == TALLY_OK; index++) {
        struct bytes proof;

        err = job_recovery_next(store, &index, arena, ret_newest, &proof, diag);
        if (err == TALLY_OK && data != NULL)
            err = run_follow_keep(data, ret_newest->config.version, proof, diag);
        arena_reset(arena);
    }
    arena_close(arena);
    return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
}

enum tally_err run_recovered_create(const char *data, const char *path,
                                    const struct tally_hash *ledger_id, struct store *store,
                                    struct tally_diag *diag)
{
    struct import import = {.data = data, .ledger_id = ledger_id, .store = store};
    struct recovery newest = {.size = 0};
    const char *kept = RUN_PATH(data, kept_name);
    enum tally_err err = recovered_copy(path, kept, diag);

    if (err == TALLY_OK) err = recovered_read(kept, import_item, &import, diag);
    if (err == TALLY_OK) err = verify_all(store, data, &newest, diag);
    if (err == TALLY_OK &&
        (newest.size == 0 || ledger_size(import.ledger) != newest.size + RECOVERY_RECORDS))
        err = fail(diag, TALLY_E_MALFORMED, "'%.120s' does not end with a recovery", path);
    ledger_close(import.ledger);
    return err == TALLY_OK ? sync_store(store, diag) : err;
}

enum tally_err run_recovered_restore(const char *data, struct store *store,
                                     struct tally_diag *diag)
{
    struct import import = {.data = data, .store = store};
    const char *kept = RUN_PATH(data, kept_name);

    if (!recovered_is(kept)) return TALLY_OK;
    const enum tally_err err = recovered_read(kept, import_item, &import, diag);
    /* The damaged database may still have the blocks that a damaged file lacks. */
    return err == TALLY_OK || err == TALLY_E_MALFORMED ? sync_store(store, diag) : err;
}

static enum tally_err ignore_item(void *context, const struct recovered_item *item,
                                  struct tally_diag *diag)
{
    (void)context;
    (void)item;
    (void)diag;
    return TALLY_OK;
}

enum tally_err run_recovered_check(const char *data, struct store *store, uint64_t *ret_size,
                                   struct tally_diag *diag)
{
    struct recovery newest = {.size = 0};
    const char *kept = RUN_PATH(data, kept_name);
    enum tally_err err = verify_all(store, NULL, &newest, diag);

    *ret_size = newest.size;
    if (err == TALLY_OK && newest.size > 0) err = recovered_read(kept, ignore_item, NULL, diag);
    return err == TALLY_OK || err == TALLY_E_IO || err == TALLY_E_NO_MEMORY ? err
                                                                            : TALLY_E_CORRUPT;
}

/* ---- a running node -------------------------------------------------------------------- */

enum tally_err run_recovered_open(struct run *run, struct tally_diag *diag)
{
    struct recovery newest = {.size = 0};
    const enum tally_err err =
        verify_all(run->store, run->read_only ? NULL : run->config->data, &newest, diag);

    run->follow.recovered_version = newest.config.version;
    run->follow.recovered_ms = newest.time_ms;
    run->follow.recovered_size = newest.size;
    return err;
}

static _Noreturn void halt_as_former_member(const struct run *run,
                                            const struct recovery *recovery)
{
    struct tally_diag why = {""};
    char evidence[128];

    tally_diag_set(&why,
                   "the root keys have recovered this ledger from a snapshot of %" PRIu64
                   " records, and this node is not part of the new cluster; see \"Former "
                   "members\" in docs/operations/backup-and-recovery.md",
                   recovery->size);
    (void)snprintf(evidence, sizeof evidence,
                   "recovery_size=%" PRIu64 "\nrecovery_ms=%" PRIu64 "\n", recovery->size,
                   recovery->time_ms);
    (void)!run_halt_keep(run->config->data, why.text, evidence, NULL); /* it exits regardless */
    run_fatal(run, "ledger_recovered", TALLY_E_SPLIT_VIEW, &why);
}

static bool is_replaced(const struct run *run, struct bytes proof,
                        struct recovery *ret_recovery)
{
    struct arena *arena = arena_or_stop();

    struct trust *known = arena_zalloc(arena, 1, sizeof *known);
    const bool replaced =
        known != NULL && job_recovery_trust(run->store, arena, known, NULL) == TALLY_OK &&
        recovery_proof_check(known, proof, arena, ret_recovery, NULL) == TALLY_OK &&
        ret_recovery->time_ms > run->follow.recovered_ms;

    arena_close(arena);
    return replaced;
}

/* The requests start at the first Config, because a recovery can reuse the version of a Config
 * that this node has. A response may skip versions, so the next one may repeat some proofs. */
void run_recovered_ask(struct run *run, const char *url, uint32_t timeout_ms)
{
    enum { PAGES_MAX = 16 }; /* bounds the work that a lying node can cause */
    enum { STEP_MS = 20 };
    struct rpc_request request = {.kind = RPC_CONFIGS, .config_version = 1};
    struct tally_client *client = NULL;
    struct result *result = NULL;
    struct recovery recovery;
    bool replaced = false;
    size_t count = 1;

    if (run_client_open(&run->keys, url, timeout_ms, &client) != TALLY_OK) return;
    /* A node that is down must delay neither a shutdown nor the search for a missing proof. */
    for (uint32_t ms = 0; count > 0 && reach_probe(client_reach(client), 0) != REACH_UP;
         ms += STEP_MS)
        if (ms >= timeout_ms || !run_rest(run, STEP_MS) || serve_chain_pending(run)) count = 0;
    for (int page = 0; page < PAGES_MAX && count > 0 && !replaced; page++) {
        if (client_perform(client, &request, 0, &result, NULL) != TALLY_OK) break;
        const struct tally_bytes *proofs = result->response.configs.proofs;

        count = result->response.configs.proofs_count;
        for (size_t i = 0; i < count && !replaced; i++)
            replaced = is_replaced(run, bytes_of(proofs[i].data, proofs[i].size), &recovery);
        request.config_version += count;
        tally_client_result_free(&result->response.append);
    }
    tally_client_close(client);
    if (replaced) halt_as_former_member(run, &recovery);
}
