/* The store has entries in key order, but the tree can only be built in little memory in the
 * order of key paths. Leaves that do not fit in memory therefore go to a spool file. Each pass
 * over that file inserts one range of key paths, after which the tree can move to disk. */
#include "ledger/state_tree/fill.h"

#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/os/file.h"
#include "governance/state/shown.h"
#include "store/budget.h"

enum {
    TAGS = sizeof shown_tags - 1,
    LEAF_COST = 256, /* bytes for a leaf that is being inserted: list, sorting and tree */
    PASSES_MAX = 64,
    PIECE = 512, /* leaves in one read of the spool */
};

struct spool {
    struct state_tree_keeper *keeper;
    const atomic_bool *stop;
    size_t chunk;         /* the number of leaves that may be in memory */
    pthread_mutex_t lock; /* guards the rest */
    int fd;               /* -1 until it is needed */
    bool failed;          /* it cannot be written, so further leaves stay in memory */
    size_t count;
};

struct reader {
    pthread_t thread;
    bool beside, spills;
    struct spool *spool;
    struct store *store;
    char tag;
    struct fill_leaves leaves;
    enum tally_err err;
    struct tally_diag diag;
};

static struct state_tree_leaf *next_leaf(struct fill_leaves *leaves)
{
    if (leaves->count == leaves->capacity) {
        leaves->capacity = leaves->capacity == 0 ? 256 : 2 * leaves->capacity;
        leaves->items = realloc(leaves->items, leaves->capacity * sizeof *leaves->items);
        ALLOCATED(leaves->items != NULL);
    }
    return &leaves->items[leaves->count++];
}

void fill_add(void *context, struct bytes key, struct bytes value)
{
    struct fill_leaves *leaves = context;
    const uint32_t since = shown_since(key);
    struct bytes part;

    if (since <= leaves->above || since > leaves->up_to) return;
    part = shown_part(key, value);
    if (part.data != NULL) shown_leaf(key, part, next_leaf(leaves));
}

static bool stopped(const struct spool *spool)
{
    return spool->stop != NULL && atomic_load(spool->stop);
}

/* Move `leaves` to the spool, or return false. */
static bool spill(struct spool *spool, struct fill_leaves *leaves)
{
    const struct bytes bytes = bytes_of(leaves->items, leaves->count * sizeof *leaves->items);

    (void)pthread_mutex_lock(&spool->lock);
    if (spool->fd < 0 && !spool->failed) spool->fd = keeper_scratch_file(spool->keeper);
    const bool done = !spool->failed && spool->fd >= 0 && keeper_may_write(spool->keeper) &&
                      file_write_on(spool->fd, bytes);

    spool->failed = !done;
    if (done) spool->count += leaves->count;
    (void)pthread_mutex_unlock(&spool->lock);
    if (done) leaves->count = 0;
    return done;
}

static bool add_stored(void *context, struct bytes key, struct bytes value)
{
    struct reader *reader = context;

    fill_add(&reader->leaves, key, value);
    if (reader->spills && reader->leaves.count > reader->spool->chunk / TAGS)
        reader->spills = spill(reader->spool, &reader->leaves);
    return !stopped(reader->spool);
}

static void *read_tag(void *context)
{
    struct reader *reader = context;

    reader->err = store_scan_back(reader->store, STORE_STATE, bytes_of(&reader->tag, 1),
                                  add_stored, reader, &reader->diag);
    return NULL;
}

/* Collect all leaves in the spool and in `leaves`. */
static enum tally_err read_stored(const struct ledger *ledger, struct spool *spool,
                                  struct fill_leaves *leaves, struct tally_diag *diag)
{
    struct reader readers[TAGS] = {0};
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < TAGS; i++) {
        if (!shown_added_above(shown_tags[i], leaves->above)) continue;
        readers[i].store = ledger->store;
        readers[i].tag = shown_tags[i];
        readers[i].spool = spool;
        readers[i].spills = true;
        readers[i].leaves = *leaves;
        readers[i].beside =
            ledger->applied.size > FILL_LARGE &&
            pthread_create(&readers[i].thread, NULL, read_tag, &readers[i]) == 0;
        if (!readers[i].beside) (void)read_tag(&readers[i]);
    }
    for (size_t i = 0; i < TAGS; i++) {
        if (readers[i].beside) (void)pthread_join(readers[i].thread, NULL);
        if (err == TALLY_OK && readers[i].err != TALLY_OK && diag != NULL)
            *diag = readers[i].diag;
        if (err == TALLY_OK) err = readers[i].err;
        for (size_t k = 0; k < readers[i].leaves.count; k++)
            *next_leaf(leaves) = readers[i].leaves.items[k];
        free(readers[i].leaves.items);
    }
    return err;
}

static bool insert(struct ledger *ledger, struct fill_leaves *leaves)
{
    const bool done = state_tree_put(ledger->state_tree, leaves->items, leaves->count);

    leaves->count = 0;
    return done;
}

/* Insert the spooled leaves whose key paths are in range `pass` of `passes` equal ones. */
static bool insert_range(struct ledger *ledger, const struct spool *spool, size_t pass,
                         size_t passes, struct fill_leaves *leaves)
{
    struct state_tree_leaf piece[PIECE];

    for (size_t at = 0; at < spool->count && !stopped(spool); at += PIECE) {
        const size_t count = spool->count - at < PIECE ? spool->count - at : PIECE;

        if (!file_read_at(spool->fd, (uint8_t *)piece, count * sizeof *piece,
                          at * sizeof *piece))
            return false;
        for (size_t i = 0; i < count; i++)
            if (piece[i].key_path.bytes[0] * passes / 256 == pass)
                *next_leaf(leaves) = piece[i];
        if (leaves->count < spool->chunk && at + count < spool->count) continue;
        if (!insert(ledger, leaves)) return false;
        keeper_park(ledger->keeper, ledger->state_tree);
    }
    return true;
}

enum tally_err fill_from_store(struct ledger *ledger, uint32_t above, uint32_t up_to,
                               const atomic_bool *stop, bool *ret_any, struct tally_diag *diag)
{
    struct spool spool = {.keeper = ledger->keeper,
                          .stop = stop,
                          .chunk = budget_get().state_tree / 2 / LEAF_COST + 1,
                          .fd = -1};
    struct fill_leaves leaves = {.above = above, .up_to = up_to};

    (void)pthread_mutex_init(&spool.lock, NULL);
    const enum tally_err err = read_stored(ledger, &spool, &leaves, diag);

    *ret_any = spool.count + leaves.count > 0;
    if (spool.count > 0) (void)spill(&spool, &leaves);
    const size_t needed = (spool.count + spool.count / 4) / spool.chunk + 1;
    const size_t passes = needed < PASSES_MAX ? needed : PASSES_MAX;
    bool done = err == TALLY_OK && insert(ledger, &leaves);

    for (size_t pass = 0; pass < passes && done; pass++)
        done = insert_range(ledger, &spool, pass, passes, &leaves);
    keeper_end_parking(ledger->keeper);
    if (spool.fd >= 0) (void)close(spool.fd);
    (void)pthread_mutex_destroy(&spool.lock);
    free(leaves.items);
    return err != TALLY_OK || done ? err : TALLY_E_BUSY;
}
