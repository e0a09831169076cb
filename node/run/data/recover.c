/* Recreates a lost safety file. Its contents are unknown, so an operator must decide to do
 * this. The database shows how far the log reaches. Only the other members can tell whether it
 * once reached further and what else was cosigned, and the node asks them when it starts. */
#include <stdio.h>
#include <string.h>

#include "formats/record/block.h"
#include "run/run_internal.h"
#include "store/safety_file.h"

/* Add the database's state to the remains of the safety file. */
static enum tally_err from_log(struct store *store, struct safety_file_data *safety_file,
                               struct tally_diag *diag)
{
    const struct store_hard_state state = job_hard_state(store, &safety_file->log);
    struct ledger *ledger = NULL;
    struct block_header header;
    enum tally_err err = job_header(store, store_last(store), &header, diag);

    if (err == TALLY_OK) err = ledger_open(store, &ledger, diag);
    if (err != TALLY_OK) return err;
    safety_file->log = (struct safety_file_log){.term = state.term,
                                                .vote = state.vote,
                                                .last_index = header.index,
                                                .last_term = header.term};
    block_hash(&header, &safety_file->log.last_hash);
    if (ledger_boundary(ledger).size > safety_file->signed_size) {
        safety_file->signed_size = ledger_boundary(ledger).size;
        safety_file->signed_root = ledger_boundary(ledger).root;
    }
    ledger_close(ledger);
    return TALLY_OK;
}

static enum tally_err from_database(const char *data, const struct node_keys *keys,
                                    struct safety_file_data *ret_safety_file,
                                    struct run_recovered *ret_recovered,
                                    struct tally_diag *diag)
{
    static struct publish_config publish; /* large; one recovery per process */
    struct ledger_identity identity;
    struct store *store = NULL;
    struct arena *arena = NULL;
    struct safety_file_blocks carried = {0};
    size_t restored = 0;
    char path[4096];
    enum tally_err err = run_path(data, "witness", path, diag);

    if (err == TALLY_OK) err = arena_open(0, &arena);
    if (err == TALLY_OK)
        *ret_safety_file = safety_file_remains(path, keys->incarnation, arena, &carried);
    if (err == TALLY_OK) err = run_path(data, "db", path, diag);
    if (err == TALLY_OK)
        err = carried.count > 0 ? store_rocksdb_open(path, &store, diag)
                                : store_rocksdb_open_read_only(path, &store, diag);
    if (err == TALLY_OK)
        err = job_restore(store, &ret_safety_file->log, carried, &restored, diag);
    if (err == TALLY_OK) err = ledger_read_identity(store, arena, &identity, diag);
    if (err == TALLY_OK) err = publish_config_load(&identity, keys, 0, &publish, diag);
    ret_safety_file->ledger_id = publish.ledger_id;
    ret_safety_file->node_id = publish.self;
    if (err == TALLY_OK) err = from_log(store, ret_safety_file, diag);
    if (err == TALLY_OK) {
        strcpy(ret_recovered->ledger, identity.name);
        ret_recovered->last_block = ret_safety_file->log.last_index;
        ret_recovered->signed_size = ret_safety_file->signed_size;
    }
    store_close(store);
    arena_close(arena);
    return err;
}

enum tally_err run_recover(const char *data, struct run_recovered *ret_recovered,
                           struct tally_diag *diag)
{
    struct safety_file_data safety_file;
    struct node_keys keys;
    unsigned damaged = 0;
    char path[4096], renamed[4096], key[4096];
    enum tally_err err = run_path(data, "witness", path, diag);

    if (err == TALLY_OK) err = run_path(data, "witness.damaged", renamed, diag);
    if (err == TALLY_OK) err = run_path(data, "node.key", key, diag);
    if (err == TALLY_OK) err = keyfile_node_load(key, &keys, diag);
    if (err != TALLY_OK) return err;
    err = run_stopped(data, diag);
    if (err == TALLY_OK && safety_file_read(path, &safety_file, &damaged, NULL) == TALLY_OK) {
        tally_diag_set(diag, "safety file %s is intact, so there is nothing to recover", path);
        err = TALLY_E_INVALID;
    }
    if (err == TALLY_OK) err = from_database(data, &keys, &safety_file, ret_recovered, diag);
    keyfile_node_wipe(&keys);
    if (err != TALLY_OK) return err;
    (void)rename(path, renamed); /* it may not exist */
    return safety_file_create(path, &safety_file, diag);
}
