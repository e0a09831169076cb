/* Replaces a damaged part of a data directory: the database, which a starting node does by
 * itself, or the safety file, which only an operator may decide. Each is rebuilt with the
 * help of the other. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/file.h"
#include "program/allocated.h"
#include "run/data/recovered.h"
#include "run/run_internal.h"

enum {
    RENAMED_MAX = 3, /* damaged databases to keep before an operator must intervene */
    GENESIS_SIZE_MAX = LIMIT_BLOCK_SIZE + 4096,
};

/* ---- the database ---------------------------------------------------------------------- */

/* Renames a damaged database and builds a new one. The readable part of the log is copied, and
 * the rest comes from the other members, as for any lagging node. The safety file is unchanged,
 * so the node votes according to its old log and acknowledges nothing until it has caught up.
 * Derived data is recomputed from the log. */

static const char marker_name[] = "damaged"; /* made by a node that found damage while it ran */

static bool exists(const char *path)
{
    struct stat status;

    return stat(path, &status) == 0;
}

bool run_rebuild_wanted(const char *data)
{
    return exists(RUN_PATH(data, marker_name));
}

void run_rebuild_want(const char *data, const char *why)
{
    (void)!file_write(RUN_PATH(data, marker_name), text_bytes(why), 0644, NULL);
}

/* Remove a database that was not finished; it has files only. */
static enum tally_err remove_unfinished(const char *path, struct tally_diag *diag)
{
    DIR *directory = opendir(path);
    const struct dirent *entry;

    if (directory == NULL) return TALLY_OK;
    while ((entry = readdir(directory)) != NULL) {
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0) continue;
        (void)unlinkat(dirfd(directory), entry->d_name, 0);
    }
    (void)closedir(directory);
    if (rmdir(path) == 0) return TALLY_OK;
    return fail(diag, TALLY_E_IO, "cannot remove %s: %s", path, strerror(errno));
}

/* Rename db to db.damaged-N, unless that happened before a crash. `ret_renamed` is the newest
 * such path, or "" if there is none. */
static enum tally_err rename_database(const char *data, char ret_renamed[RUN_PATH_SIZE],
                                      struct tally_diag *diag)
{
    const char *db = RUN_PATH(data, "db");
    char path[RUN_PATH_SIZE], name[32];
    int number = 1;

    ret_renamed[0] = '\0';
    for (;; number++) {
        (void)snprintf(name, sizeof name, "db.damaged-%d", number);
        if (!exists(run_path(data, name, path))) break;
        strcpy(ret_renamed, path);
    }
    if (!exists(db)) return TALLY_OK;
    if (number > RENAMED_MAX)
        return fail(diag, TALLY_E_CORRUPT,
                    "%s already contains %d damaged databases (db.damaged-N); check the "
                    "disk, then remove them (see docs/operations/troubleshooting.md)",
                    data, RENAMED_MAX);
    if (rename(db, path) != 0)
        return fail(diag, TALLY_E_IO, "cannot rename the damaged database %s: %s", db,
                    strerror(errno));
    strcpy(ret_renamed, path);
    return file_sync_directory(path, diag);
}

enum tally_err run_genesis_keep(const char *data, struct store *store, struct tally_diag *diag)
{
    struct store_block *block = NULL;
    uint8_t *kept = NULL;
    size_t size = 0, count = 0;
    const char *path = RUN_PATH(data, "genesis");
    enum tally_err err = store_read(store, 1, 1, 1, &block, &count, diag);

    if (err != TALLY_OK) return err;
    if (file_read(path, GENESIS_SIZE_MAX, &kept, &size, NULL) != TALLY_OK ||
        !bytes_equal(bytes_of(kept, size), block[0].data)) {
        err = file_write(path, block[0].data, 0644, diag);
    }
    free(kept);
    free(block);
    return err;
}

/* Create block 1 from the file beside the database, or else from the damaged database. */
static enum tally_err create_first_block(const char *data, const struct tally_hash *ledger_id,
                                         struct store *damaged, struct store *store,
                                         struct tally_diag *diag)
{
    struct store_block *block = NULL;
    uint8_t *kept = NULL;
    size_t size = 0, count = 0;
    enum tally_err err =
        file_read(RUN_PATH(data, "genesis"), GENESIS_SIZE_MAX, &kept, &size, diag);

    if (err == TALLY_OK) {
        err = ledger_create_block(store, ledger_id, bytes_of(kept, size), diag);
    }
    if (err != TALLY_OK && store_last(store) == 0 && damaged != NULL &&
        store_read(damaged, 1, 1, 1, &block, &count, NULL) == TALLY_OK) {
        err = ledger_create_block(store, ledger_id, block[0].data, diag);
    }
    free(block);
    free(kept);
    return err;
}

static enum tally_err build_database(const char *data, const struct tally_hash *ledger_id,
                                     const char *renamed, uint64_t *ret_last,
                                     struct tally_diag *diag)
{
    struct store *store = NULL, *damaged = NULL;
    const char *db = RUN_PATH(data, "db"), *unfinished = RUN_PATH(data, "db.new");
    enum tally_err err = remove_unfinished(unfinished, diag);

    if (err == TALLY_OK) err = store_rocksdb_create(unfinished, diag);
    if (err == TALLY_OK) err = store_rocksdb_open(unfinished, &store, diag);
    if (renamed[0] != '\0') (void)!store_rocksdb_open_remains(renamed, &damaged, NULL);
    if (err == TALLY_OK) err = create_first_block(data, ledger_id, damaged, store, diag);
    if (err == TALLY_OK) err = run_recovered_restore(data, store, diag);
    if (err == TALLY_OK && damaged != NULL) err = job_salvage(damaged, store, diag);
    store_close(damaged);
    if (err == TALLY_OK) *ret_last = store_last(store);
    store_close(store);
    if (err == TALLY_OK && rename(unfinished, db) != 0)
        err = fail(diag, TALLY_E_IO, "cannot move the rebuilt database to %s: %s", db,
                   strerror(errno));
    return err == TALLY_OK ? file_sync_directory(db, diag) : err;
}

enum tally_err run_rebuild(struct run *run, const char *why, struct tally_diag *diag)
{
    const char *data = run->config->data, *marker = RUN_PATH(data, marker_name);
    char renamed[RUN_PATH_SIZE];
    const struct safety_file_data safety_file = safety_file_data(run->safety_file);
    uint64_t last = 0;
    enum tally_err err;

    run_log(run, RUN_LOG_ERROR, "database_damaged", "why=\"%s\"", why);
    err = run_space_for_copy(data, diag);
    if (err == TALLY_OK) err = rename_database(data, renamed, diag);
    if (err == TALLY_OK)
        err = build_database(data, &safety_file.ledger_id, renamed, &last, diag);
    if (err != TALLY_OK) return err;
    (void)unlink(marker);
    err = file_sync_directory(marker, diag);
    run_log(
        run, RUN_LOG_WARNING, "database_rebuilt",
        "aside=\"%s\" blocks=%llu rest=\"any later blocks are fetched from the other members\"",
        renamed, (unsigned long long)last);
    return err;
}

/* ---- the safety file ------------------------------------------------------------------- */

/* The contents of a lost safety file are unknown. The database shows how far the log
 * reaches. Only the other members can tell whether it once reached further and what else was
 * cosigned, and the node asks them when it starts. */

/* Does the log still have as many records as the node signed? It applies the missing blocks to
 * `ledger`, which the caller must not flush. */
static enum tally_err reaches_signed(struct store *store, struct ledger *ledger,
                                     uint64_t signed_size, bool *ret_reaches,
                                     struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && ledger_size(ledger) < signed_size &&
           ledger_applied(ledger) < store_last(store)) {
        struct ledger_block_result result;
        struct store_block *block = NULL;
        size_t count = 0;

        err = store_read(store, ledger_applied(ledger) + 1, 1, SIZE_MAX, &block, &count, diag);
        if (err == TALLY_OK) err = ledger_apply(ledger, block->data, false, &result, diag);
        free(block);
    }
    *ret_reaches = ledger_size(ledger) >= signed_size;
    return err;
}

/* Add the database's state to the remains of the safety file. */
static enum tally_err complete_from_log(struct store *store,
                                        struct safety_file_data *safety_file,
                                        struct tally_diag *diag)
{
    const struct store_hard_state state = job_hard_state(store, &safety_file->log);
    struct ledger *ledger = NULL;
    struct block_header header;
    bool is_whole = false;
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
    err = reaches_signed(store, ledger, safety_file->signed_size, &is_whole, diag);
    /* Signed blocks were committed. A node whose safety file names a block beyond its log
     * does not lead until another member has sent that block. */
    if (!is_whole) {
        safety_file->log.last_index++;
        safety_file->log.last_hash = (struct tally_hash){0};
    }
    ledger_close(ledger);
    return err;
}

static enum tally_err reconstruct_safety_file(const char *data, const struct node_keys *keys,
                                              struct safety_file_data *ret_safety_file,
                                              struct run_recovered *ret_recovered,
                                              struct tally_diag *diag)
{
    static struct publish_config publish; /* large; one recovery per process */
    struct ledger_identity identity;
    struct store *store = NULL;
    struct arena *arena = arena_or_stop();
    struct safety_file_blocks carried = {0};
    size_t restored = 0;
    const char *path = RUN_PATH(data, "witness"), *db = RUN_PATH(data, "db");

    *ret_safety_file = safety_file_remains(path, keys->incarnation, arena, &carried);
    enum tally_err err = carried.count > 0 ? store_rocksdb_open(db, &store, diag)
                                           : store_rocksdb_open_read_only(db, &store, diag);
    if (err == TALLY_OK)
        err = job_restore(store, &ret_safety_file->log, carried, &restored, diag);
    if (err == TALLY_OK) err = ledger_read_identity(store, arena, &identity, diag);
    if (err == TALLY_OK) err = publish_config_load(&identity, keys, 0, &publish, diag);
    ret_safety_file->ledger_id = publish.ledger_id;
    ret_safety_file->node_id = publish.self;
    if (err == TALLY_OK) err = complete_from_log(store, ret_safety_file, diag);
    if (err == TALLY_OK) {
        strcpy(ret_recovered->ledger, identity.name);
        ret_recovered->last_block = store_last(store);
        ret_recovered->lacks_signed = ret_safety_file->log.last_index > store_last(store);
        ret_recovered->signed_size = ret_safety_file->signed_size;
    }
    store_close(store);
    arena_close(arena);
    return err;
}

enum tally_err run_recover(const char *data, const char *passphrase_file,
                           struct run_recovered *ret_recovered, struct tally_diag *diag)
{
    struct safety_file_data safety_file;
    struct node_keys keys;
    unsigned damaged = 0;
    const char *path = RUN_PATH(data, "witness");
    enum tally_err err = run_permitted(data, true, diag);

    if (err == TALLY_OK)
        err = keyfile_node_open(RUN_PATH(data, "node.key"), passphrase_file, &keys, diag);
    if (err != TALLY_OK) return err;
    err = run_stopped(data, diag);
    if (err == TALLY_OK && safety_file_read(path, &safety_file, &damaged, NULL) == TALLY_OK)
        err = fail(diag, TALLY_E_INVALID,
                   "safety file %s is intact, so there is nothing to recover", path);
    if (err == TALLY_OK)
        err = reconstruct_safety_file(data, &keys, &safety_file, ret_recovered, diag);
    keyfile_node_wipe(&keys);
    if (err != TALLY_OK) return err;
    (void)rename(path, RUN_PATH(data, "witness.damaged")); /* it may not exist */
    return safety_file_create(path, &safety_file, diag);
}
