/* The ledger stores its own position with each flush. META "replay" adds what only a replay
 * has: format u32, version of the derived data u32, term u64, the ledger's name, and the Merkle
 * frontier, whose nodes a replay does not store. After a StateRoot no batch, run of Void
 * records or recovery is incomplete, so nothing else is needed. */
#include "ledger/replay/saved.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "crypto/hash.h"
#include "ledger/replay/replay_internal.h"
#include "store/store_sqlite.h"

enum {
    FORMAT = 1,
    SAVED_SIZE = 4 + 4 + 8 + LIMIT_NAME_SIZE + 8 + MERKLE_LEVELS * TALLY_HASH_BYTES,
};

static struct bytes saved_key(void)
{
    return bytes_of("replay", strlen("replay"));
}

enum tally_err replay_save(struct ledger_replay *replay, struct tally_diag *diag)
{
    uint8_t value[SAVED_SIZE];
    struct bytes_writer writer = bytes_writer(value, sizeof value);

    ASSERT(replay->on_disk && replay->last == RECORD_STATE && !replay->voids.open);
    const struct merkle_frontier *frontier = &replay->ledger->frontier;

    if (replay->saved == frontier->size) return TALLY_OK;
    bytes_put_u32(&writer, FORMAT);
    bytes_put_u32(&writer, LEDGER_DERIVED_VERSION);
    bytes_put_u64(&writer, replay->term);
    bytes_put(&writer, replay->name, LIMIT_NAME_SIZE);
    bytes_put_u64(&writer, frontier->size);
    bytes_put(&writer, frontier->node, sizeof frontier->node);
    ASSERT(!writer.bad);
    enum tally_err err = state_set(replay->ledger->state, STORE_META, saved_key(),
                                   bytes_of(value, sizeof value));

    if (err == TALLY_OK) err = replay_flush(replay, diag);
    if (err == TALLY_OK) err = store_sqlite_commit(replay->store, diag);
    if (err == TALLY_OK) replay->saved = frontier->size;
    return err;
}

static bool decode(const struct store_value *value, struct ledger_replay *replay,
                   struct merkle_frontier *ret_frontier)
{
    struct bytes_reader reader = bytes_reader(value->data, value->size);
    const uint32_t format = bytes_get_u32(&reader);
    const uint32_t derived = bytes_get_u32(&reader);

    replay->term = bytes_get_u64(&reader);
    bytes_get_copy(&reader, replay->name, LIMIT_NAME_SIZE);
    ret_frontier->size = bytes_get_u64(&reader);
    bytes_get_copy(&reader, ret_frontier->node, sizeof ret_frontier->node);
    return bytes_reader_done(&reader) && format == FORMAT && derived == LEDGER_DERIVED_VERSION;
}

static enum tally_err restore(struct ledger_replay *replay, struct tally_diag *diag)
{
    struct merkle_frontier frontier;
    struct store_value value;
    enum tally_err err = store_get(replay->store, STORE_META, saved_key(), &value, diag);

    if (err == TALLY_E_NOT_FOUND && store_last(replay->store) == 0) return TALLY_OK;
    if (err == TALLY_OK) {
        if (!decode(&value, replay, &frontier)) err = TALLY_E_LEVEL;
        store_value_free(&value);
    }
    if (err == TALLY_OK) err = ledger_open_at(replay->store, &frontier, &replay->ledger, diag);
    if (err == TALLY_OK) err = ledger_wait(replay->ledger, diag);
    if (err == TALLY_E_LEVEL || err == TALLY_E_NOT_FOUND) {
        tally_diag_set(diag, "%s was written by another version of the program",
                       store_path(replay->store));
        return TALLY_E_CORRUPT;
    }
    if (err != TALLY_OK) return err;
    state_decisions_only(replay->ledger->state);
    replay->flushed = replay->saved = frontier.size;
    replay->last = RECORD_STATE;
    return TALLY_OK;
}

enum tally_err replay_open_saved(const struct replay_sink *sink, const char *folder,
                                 struct ledger_replay **ret_replay, struct tally_diag *diag)
{
    struct ledger_replay *replay = NULL;
    struct store *store = NULL;
    char path[PATH_MAX];

    /* The prefix keeps SQLite from reading a relative path as a URI. */
    if (snprintf(path, sizeof path, "%s%s/entries", folder[0] == '/' ? "" : "./", folder) >=
        (int)sizeof path) {
        tally_diag_set(diag, "the path of the replay state is too long: %s", folder);
        return TALLY_E_IO;
    }
    if (mkdir(folder, 0700) != 0 && errno != EEXIST) {
        tally_diag_set(diag, "cannot create %s: %s", folder, strerror(errno));
        return TALLY_E_IO;
    }
    enum tally_err err = store_sqlite_open(path, &store, diag);

    if (err == TALLY_OK) err = replay_open_on(sink, store, &replay);
    if (err != TALLY_OK) return err;
    replay->on_disk = true;
    err = restore(replay, diag);
    if (err == TALLY_OK)
        *ret_replay = replay;
    else if (err == TALLY_E_CORRUPT)
        replay_discard(replay);
    else
        replay_close(replay);
    return err;
}

enum tally_err replay_state_leaf(struct ledger_replay *replay, struct tally_hash *ret_hash)
{
    struct ledger *ledger = replay->ledger;
    struct record record = {.kind = RECORD_STATE,
                            .index = ledger->applied.size - 1,
                            .time_ms = ledger->applied.time_ms};

    record.state.covers = record.index;
    state_tree_root(ledger->state_tree, &record.state.map_root);
    const struct bytes leaf = record_encode(&record, ledger->scratch);

    if (leaf.data == NULL) return TALLY_E_NO_MEMORY;
    hash_leaf(leaf.data, leaf.size, ret_hash);
    return TALLY_OK;
}

/* The state tree's file is rewritten with the next genesis. */
void replay_discard(struct ledger_replay *replay)
{
    store_sqlite_discard(replay->store);
    replay_close(replay);
}
