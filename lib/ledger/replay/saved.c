/* The ledger stores its own position with each flush. META "replay" adds what only a replay
 * has: format u32, version of the derived data u32, term u64, the ledger's name, and the Merkle
 * frontier, whose nodes a replay does not store. At a save or a mark, no batch, run of Void
 * records or recovery is incomplete, so nothing else is needed. */
#include "ledger/replay/saved.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/fail.h"
#include "crypto/hash.h"
#include "ledger/replay/replay_internal.h"
#include "store/budget.h"
#include "store/store_overlay.h"

enum {
    FORMAT = 1,
    SAVED_SIZE = 4 + 4 + 8 + LIMIT_NAME_SIZE + 8 + MERKLE_LEVELS * TALLY_HASH_BYTES,
};

static enum tally_err flush_position(struct ledger_replay *replay, struct tally_diag *diag)
{
    const struct merkle_frontier *frontier = &replay->ledger->frontier;
    uint8_t value[SAVED_SIZE];
    struct bytes_writer writer = bytes_writer(value, sizeof value);

    bytes_put_u32(&writer, FORMAT);
    bytes_put_u32(&writer, LEDGER_DERIVED_VERSION);
    bytes_put_u64(&writer, replay->term);
    bytes_put(&writer, replay->name, LIMIT_NAME_SIZE);
    bytes_put_u64(&writer, frontier->size);
    bytes_put(&writer, frontier->node, sizeof frontier->node);
    ASSERT(!writer.bad);
    const enum tally_err err = state_set(replay->ledger->state, STORE_META, CODEC_KEY_REPLAY,
                                         bytes_of(value, sizeof value));

    return err == TALLY_OK ? replay_flush(replay, diag) : err;
}

enum tally_err replay_save(struct ledger_replay *replay, struct tally_diag *diag)
{
    ASSERT(replay->kind == REPLAY_SAVED || replay->kind == REPLAY_WITH_HISTORY);
    ASSERT(replay->last == RECORD_STATE && !replay->voids.open);
    const uint64_t size = replay_size(replay), marked = store_sqlite_marked(replay->store);
    enum tally_err err = replay->saved == size ? TALLY_OK : flush_position(replay, diag);

    if (err == TALLY_OK && replay->kind == REPLAY_WITH_HISTORY &&
        store_sqlite_changes(replay->store) == NULL)
        err = store_sqlite_mark(replay->store, size, diag);
    if (replay->saved == size && store_sqlite_marked(replay->store) == marked) return err;
    if (err == TALLY_OK) err = store_sqlite_commit(replay->store, diag);
    if (err == TALLY_OK) replay->saved = size;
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
    static const enum ledger_tree trees[] = {[REPLAY_SAVED] = LEDGER_TREE_BOUNDARIES,
                                             [REPLAY_WITH_HISTORY] = LEDGER_TREE_CHOSEN,
                                             [REPLAY_PRIVATE] = LEDGER_TREE_NONE};
    struct merkle_frontier frontier;
    struct store_value value;
    enum tally_err err = store_get(replay->store, STORE_META, CODEC_KEY_REPLAY, &value, diag);

    if (err == TALLY_E_NOT_FOUND && store_last(replay->store) == 0) return TALLY_OK;
    if (err == TALLY_OK) {
        if (!decode(&value, replay, &frontier)) err = TALLY_E_LEVEL;
        store_value_free(&value);
    }
    if (err == TALLY_OK)
        err = ledger_open_at(replay->store, &frontier, trees[replay->kind], &replay->ledger,
                             diag);
    if (err == TALLY_OK) err = ledger_wait(replay->ledger, diag);
    if (err == TALLY_E_LEVEL || err == TALLY_E_NOT_FOUND)
        return fail(diag, TALLY_E_CORRUPT, "it was written by another version of the program");
    if (err != TALLY_OK) return err;
    state_decisions_only(replay->ledger->state);
    replay->flushed = replay->saved = replay->kept = replay->aged = frontier.size;
    replay->last = RECORD_STATE;
    return TALLY_OK;
}

/* Open a replay on this store, which it owns even after an error. */
static enum tally_err open_on(const struct replay_sink *sink, struct store *store,
                              enum replay_kind kind, struct ledger_replay **ret_replay,
                              struct tally_diag *diag)
{
    struct ledger_replay *replay = calloc(1, sizeof *replay);

    if (replay == NULL) {
        store_close(store);
        return TALLY_E_NO_MEMORY;
    }
    replay->sink = *sink;
    replay->store = store;
    replay->kind = kind;
    enum tally_err err = arena_open(0, &replay->arena);

    if (err == TALLY_OK && kind != REPLAY_TEMPORARY) err = restore(replay, diag);
    if (err == TALLY_OK)
        *ret_replay = replay;
    else if (err == TALLY_E_CORRUPT && kind != REPLAY_PRIVATE)
        replay_discard(replay);
    else
        replay_close(replay);
    return err;
}

enum tally_err replay_open(const struct replay_sink *sink, struct ledger_replay **ret_replay)
{
    struct store *store = NULL;
    const enum tally_err err = store_sqlite_open_temporary(budget_get().write_buffers, &store);

    return err == TALLY_OK ? open_on(sink, store, REPLAY_TEMPORARY, ret_replay, NULL) : err;
}

static enum tally_err path_of(const char *folder, enum replay_kind kind,
                              char ret_path[PATH_MAX], struct tally_diag *diag)
{
    /* The prefix keeps SQLite from reading a relative path as a URI. */
    if (snprintf(ret_path, PATH_MAX, "%s%s/%s", folder[0] == '/' ? "" : "./", folder,
                 kind == REPLAY_SAVED ? "entries" : "history") < PATH_MAX)
        return TALLY_OK;
    return fail(diag, TALLY_E_IO, "the path of the replay state is too long: %s", folder);
}

enum tally_err replay_open_saved(const struct replay_sink *sink, const char *folder,
                                 bool history, struct ledger_replay **ret_replay,
                                 struct tally_diag *diag)
{
    const enum replay_kind kind = history ? REPLAY_WITH_HISTORY : REPLAY_SAVED;
    struct store *store = NULL;
    char path[PATH_MAX];
    enum tally_err err = path_of(folder, kind, path, diag);

    if (err != TALLY_OK) return err;
    if (mkdir(folder, 0700) != 0 && errno != EEXIST)
        return fail(diag, TALLY_E_IO, "cannot create %s: %s", folder, strerror(errno));
    err = kind == REPLAY_SAVED ? store_sqlite_open(path, &store, diag)
                               : store_sqlite_open_history(path, &store, diag);
    return err == TALLY_OK ? open_on(sink, store, kind, ret_replay, diag) : err;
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

/* ---- history ---- */

static uint64_t mark_records = REPLAY_FLUSH_RECORDS;

void replay_set_mark_interval(uint64_t records)
{
    mark_records = records;
}

struct store *replay_store(const struct ledger_replay *replay)
{
    return replay->store;
}

enum tally_err replay_flushed_store(struct ledger_replay *replay, struct store **ret_store,
                                    struct tally_diag *diag)
{
    ASSERT(replay->kind == REPLAY_PRIVATE);
    *ret_store = replay->store;
    return replay_flush(replay, diag);
}

void replay_keep_tree(struct ledger_replay *replay)
{
    if (replay->ledger->mapped && replay->kept < replay_size(replay))
        state_tree_keep(replay->ledger->state_tree, replay_size(replay));
    replay->kept = replay_size(replay);
}

static enum tally_err mark_if_due(struct ledger_replay *replay, struct tally_diag *diag)
{
    const uint64_t size = replay_size(replay), marked = store_sqlite_marked(replay->store);

    if (marked > 0 && size - marked < mark_records) return TALLY_OK;
    if (replay->voids.open || replay->after_recovery != 0) return TALLY_OK;
    const enum tally_err err = flush_position(replay, diag);

    return err == TALLY_OK ? store_sqlite_mark(replay->store, size, diag) : err;
}

/* The writes from before the last ageing are in every mark since then. */
static enum tally_err age_if_due(struct ledger_replay *replay, struct tally_diag *diag)
{
    const uint64_t size = replay_size(replay);

    if (size - replay->aged < mark_records) return TALLY_OK;
    enum tally_err err = replay_flush(replay, diag);

    if (err == TALLY_OK) err = store_sqlite_seek(replay->past, replay->aged, size, diag);
    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
    store_overlay_age(replay->store);
    replay->aged = size;
    return TALLY_OK;
}

enum tally_err replay_pass_mark(struct ledger_replay *replay, struct tally_diag *diag)
{
    if (replay->kind == REPLAY_TEMPORARY)
        return keeper_spill(replay->ledger->keeper, replay->ledger->state_tree, diag);
    if (replay->kind == REPLAY_WITH_HISTORY) return mark_if_due(replay, diag);
    return replay->kind == REPLAY_PRIVATE ? age_if_due(replay, diag) : TALLY_OK;
}

enum tally_err replay_open_reader(const struct replay_origin *origin, struct store **ret_store,
                                  struct tally_diag *diag)
{
    char path[PATH_MAX];
    const enum tally_err err = path_of(origin->folder, REPLAY_WITH_HISTORY, path, diag);

    return err == TALLY_OK ? store_sqlite_open_reader(path, origin->alarm, ret_store, diag)
                           : err;
}

enum tally_err replay_open_private(const struct replay_origin *origin, uint64_t size,
                                   struct ledger_replay **ret_replay, struct tally_diag *diag)
{
    struct store_changes *changes = origin->saved == size ? origin->changes : NULL;
    struct store *past = NULL, *overlay = NULL;
    enum tally_err err = replay_open_reader(origin, &past, diag);

    if (err == TALLY_OK)
        err = changes == NULL ? store_sqlite_seek(past, 1, size, diag)
                              : store_sqlite_seek(past, changes->mark, changes->mark, diag);
    if (err == TALLY_OK) err = store_overlay_open(past, &overlay);
    if (err != TALLY_OK) {
        store_close(past);
        return err == TALLY_E_NOT_FOUND ? TALLY_E_CORRUPT : err;
    }
    if (changes != NULL) store_overlay_share(overlay, changes);
    err = open_on(&(struct replay_sink){0}, overlay, REPLAY_PRIVATE, ret_replay, diag);
    if (err != TALLY_OK) return err;
    (*ret_replay)->origin = *origin;
    (*ret_replay)->origin.changes = NULL; /* only the overlay holds them */
    (*ret_replay)->past = past;
    return TALLY_OK;
}

void replay_set_sink(struct ledger_replay *replay, const struct replay_sink *sink)
{
    ASSERT(replay->kind == REPLAY_PRIVATE);
    replay->sink = *sink;
}
