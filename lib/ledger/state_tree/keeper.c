#include "ledger/state_tree/keeper.h"

#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/os/disk.h"
#include "base/os/scratch.h"
#include "crypto/hash.h"
#include "program/allocated.h"
#include "store/budget.h"

/* Each failed save doubles the wait for the next. Beyond this limit, the notes are too many to
 * keep and are discarded. */
enum { DUE_MAX = 8 * KEEPER_DUE };
enum { CHANGE_COST = 200 }; /* bytes that startup needs to read and sort one changed leaf */

/* A snapshot in the file, and the first note that it lacks. */
struct file_mark {
    uint64_t size;       /* of the file, when it was saved */
    uint64_t first;      /* number of a note */
    uint32_t generation; /* the first generation that the snapshot lacks; not stored */
};

/* A background save from one mark to the next. Its thread owns it until `done` is set. */
struct job {
    pthread_t thread;
    bool begun;
    atomic_bool done;
    uint64_t from_size; /* of the file at the previous mark */
    struct file_mark to;
    struct state_tree *changes; /* the changed nodes of the tree at `to` */
    enum tally_err err;
    struct tally_diag diag;
};

struct state_tree_keeper {
    struct store *store;
    char path[PATH_MAX]; /* "" disables the keeper */
    char part[PATH_MAX]; /* the temporary file of keeper_park() */
    bool parked;         /* the tree reads from that file */
    bool cannot_park;
    bool spills; /* keeper_spill() was called */
    /* Bytes for each of the current tree, its retained versions and the job's copy. */
    size_t limit;
    bool filed; /* `mark` is valid; otherwise no notes are logged */
    struct file_mark mark, stored;
    uint64_t next;        /* number of the next note */
    uint64_t weight, due; /* changes since the last save began, and their threshold */
    struct job job;
    atomic_bool closing;
    struct tally_diag failure; /* "" if there is no unreported failure */
};

struct state_tree_keeper *keeper_open(struct store *store)
{
    struct state_tree_keeper *keeper = calloc(1, sizeof *keeper);
    const char *const path = store_path(store);

    if (keeper == NULL) return NULL;
    keeper->store = store;
    keeper->due = KEEPER_DUE;
    keeper->limit = budget_get().state_tree / 3;
    if (path != NULL && (snprintf(keeper->path, PATH_MAX, "%s.map", path) >= PATH_MAX ||
                         snprintf(keeper->part, PATH_MAX, "%s.map.part", path) >= PATH_MAX))
        keeper->path[0] = '\0';
    return keeper;
}

void keeper_stop(struct state_tree_keeper *keeper)
{
    atomic_store(&keeper->closing, true);
}

static void break_off(struct state_tree_keeper *keeper)
{
    keeper_stop(keeper);
    if (keeper->job.begun) (void)pthread_join(keeper->job.thread, NULL);
    keeper->job.begun = false;
}

void keeper_close(struct state_tree_keeper *keeper)
{
    if (keeper != NULL) break_off(keeper);
    free(keeper);
}

void keeper_give_up(struct state_tree_keeper *keeper, struct tally_diag *diag)
{
    if (keeper->spills) {
        (void)scratch_failed("it is damaged", diag);
        return;
    }
    break_off(keeper);
    state_tree_remove(keeper->path);
    tally_diag_set(diag, "the state tree file %s is damaged and will be rebuilt", keeper->path);
}

bool keeper_failed(struct state_tree_keeper *keeper, struct tally_diag *ret_why)
{
    if (keeper->failure.text[0] == '\0') return false;
    *ret_why = keeper->failure;
    keeper->failure.text[0] = '\0';
    return true;
}

/* ---- restoring a tree from the file and the notes ---- */

struct changes {
    struct change {
        struct state_tree_leaf leaf;
        uint64_t note;
    } *items;
    size_t count, capacity;
    uint64_t next; /* note */
};

static void add_note(struct changes *changes, struct bytes note)
{
    const size_t count = note.size / sizeof(struct state_tree_leaf);

    ALLOCATED(ARRAY_RESERVE(changes->items, changes->capacity, changes->count + count));
    for (size_t i = 0; i < count; i++) {
        struct change *change = &changes->items[changes->count++];

        memcpy(&change->leaf, note.data + i * sizeof change->leaf, sizeof change->leaf);
        change->note = changes->next;
    }
    changes->next++;
}

/* Order by key path, then newest first. */
static int compare_changes(const void *a, const void *b)
{
    const struct change *x = a, *y = b;
    const int order = state_tree_compare(&x->leaf, &y->leaf);

    return order != 0 ? order : (x->note < y->note) - (x->note > y->note);
}

/* Read the consecutive notes from changes->next on. */
static enum tally_err read_changes(struct store *store, struct changes *changes,
                                   struct tally_diag *diag)
{
    for (;;) {
        struct store_value note;
        const struct bytes key = codec_bytes(codec_key_state_tree_note(changes->next, NEW_KEY));
        const enum tally_err err = store_get(store, STORE_META, key, &note, diag);
        if (err == TALLY_E_NOT_FOUND) break;
        if (err != TALLY_OK) return err;
        add_note(changes, bytes_of(note.data, note.size));
        store_value_free(&note);
    }
    if (changes->count > 0)
        qsort(changes->items, changes->count, sizeof *changes->items, compare_changes);
    return TALLY_OK;
}

static bool put_changes(struct state_tree *state_tree, const struct changes *changes)
{
    struct state_tree_leaf *leaves = alloc_or_stop((changes->count + 1) * sizeof *leaves);
    size_t count = 0;

    for (size_t i = 0; i < changes->count; i++)
        if (count == 0 || state_tree_compare(&leaves[count - 1], &changes->items[i].leaf) != 0)
            leaves[count++] = changes->items[i].leaf;
    const bool done = state_tree_put(state_tree, leaves, count);
    free(leaves);
    return done;
}

/* Restore the tree with `root` from the snapshot at `size`. Bytes after it may be a partial
 * save, or a save of state that the store lost in a power failure. If the file has since been
 * rewritten, the snapshot at its end is used and `size` is updated. Returns NULL if neither
 * gives `root`. */
static struct state_tree *bring_forward(const char *path, uint64_t *size,
                                        const struct changes *changes,
                                        const struct tally_hash *root)
{
    const bool at_end = *size == STATE_TREE_FILE_END;
    struct state_tree *state_tree = state_tree_open();
    struct tally_hash found;

    if (state_tree_load(state_tree, path, size) && put_changes(state_tree, changes)) {
        state_tree_root(state_tree, &found);
        if (hash_equal(&found, root)) return state_tree;
    }
    state_tree_close(state_tree);
    *size = STATE_TREE_FILE_END;
    return at_end ? NULL : bring_forward(path, size, changes, root);
}

static enum tally_err read_mark(struct store *store, struct file_mark *ret_mark,
                                struct tally_diag *diag)
{
    struct store_value value;
    const enum tally_err err =
        store_get(store, STORE_META, CODEC_KEY_STATE_TREE_FILE, &value, diag);

    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    ret_mark->size = bytes_get_u64(&reader);
    ret_mark->first = bytes_get_u64(&reader);
    store_value_free(&value);
    return TALLY_OK;
}

enum tally_err keeper_restore(struct state_tree_keeper *keeper, const struct tally_hash *root,
                              struct state_tree **ret_state_tree, struct tally_diag *diag)
{
    *ret_state_tree = NULL;
    if (keeper->path[0] == '\0') return TALLY_OK;
    enum tally_err err = read_mark(keeper->store, &keeper->stored, diag);
    struct changes changes = {.next = keeper->stored.first};

    keeper->mark = keeper->stored;
    if (err == TALLY_OK) err = read_changes(keeper->store, &changes, diag);
    if (err == TALLY_OK)
        *ret_state_tree = bring_forward(keeper->path, &keeper->mark.size, &changes, root);
    keeper->filed = *ret_state_tree != NULL;
    keeper->next = changes.next;
    keeper->weight = changes.count + (changes.next - keeper->mark.first) * KEEPER_NOTE_WEIGHT;
    free(changes.items);
    return err;
}

/* ---- saving ---- */

bool keeper_may_write(const struct state_tree_keeper *keeper)
{
    uint64_t available = 0;

    return !atomic_load(&keeper->closing) &&
           (keeper->spills ||
            disk_available(store_path(keeper->store), &available, NULL) != TALLY_OK ||
            available >= KEEPER_SPACE_LEFT);
}

static bool may_save(void *context)
{
    return keeper_may_write(context);
}

/* Return the mark for a save of the tree as it is now. The save sets its size. */
static struct file_mark new_mark(const struct state_tree_keeper *keeper,
                                 struct state_tree *state_tree)
{
    return (struct file_mark){.first = keeper->next,
                              .generation = state_tree_begin_generation(state_tree)};
}

/* Drop from memory the nodes that the snapshot in `path` has. Returns false, and changes
 * nothing, if the snapshot cannot be used. */
static bool reload(struct state_tree *state_tree, const char *path, struct file_mark mark)
{
    struct state_tree *copy = state_tree_copy_changes(state_tree, mark.generation);

    if (!state_tree_attach(copy, path, mark.size)) {
        state_tree_close(copy);
        return false;
    }
    state_tree_replace(state_tree, copy);
    return true;
}

static bool is_large(const struct state_tree_keeper *keeper,
                     const struct state_tree *state_tree)
{
    return state_tree_memory(state_tree).current > keeper->limit / 2;
}

/* Call this after a successful save. */
static void evict(struct state_tree_keeper *keeper, struct state_tree *state_tree)
{
    if (keeper->filed && (keeper->parked || is_large(keeper, state_tree)) &&
        reload(state_tree, keeper->path, keeper->mark))
        keeper->parked = false;
}

enum tally_err keeper_spill(struct state_tree_keeper *keeper, struct state_tree *state_tree,
                            struct tally_diag *diag)
{
    ASSERT(keeper->path[0] == '\0');
    keeper->spills = true;
    return state_tree_memory(state_tree).current > budget_get().state_tree
               ? state_tree_spill(state_tree, diag)
               : TALLY_OK;
}

void keeper_park(struct state_tree_keeper *keeper, struct state_tree *state_tree)
{
    if (keeper->spills && !keeper->cannot_park)
        keeper->cannot_park = keeper_spill(keeper, state_tree, NULL) != TALLY_OK;
    if (keeper->path[0] == '\0' || keeper->cannot_park || !is_large(keeper, state_tree)) return;
    struct file_mark mark = new_mark(keeper, state_tree);

    keeper->cannot_park = state_tree_save(state_tree, keeper->part, may_save, keeper,
                                          &mark.size, NULL) != TALLY_OK ||
                          !reload(state_tree, keeper->part, mark);
    if (!keeper->cannot_park) keeper->parked = true;
}

void keeper_end_parking(struct state_tree_keeper *keeper)
{
    if (keeper->path[0] != '\0') state_tree_remove(keeper->part);
    keeper->cannot_park = false;
}

int keeper_scratch_file(const struct state_tree_keeper *keeper)
{
    if (keeper->path[0] == '\0')
        return keeper->spills ? scratch_file(scratch_disk_directory()) : -1;
    const int fd = open(keeper->part, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    (void)unlink(keeper->part);
    return fd;
}

void keeper_renew(struct state_tree_keeper *keeper, struct state_tree *state_tree)
{
    if (keeper->path[0] == '\0') return;
    ASSERT(!keeper->job.begun);
    state_tree_remove(keeper->path);
    keeper->mark = new_mark(keeper, state_tree);
    keeper->filed = state_tree_save(state_tree, keeper->path, may_save, keeper,
                                    &keeper->mark.size, &keeper->failure) == TALLY_OK;
    keeper->weight = 0;
    keeper->due = keeper->filed ? KEEPER_DUE : 2 * keeper->due; /* each attempt can be slow */
    evict(keeper, state_tree);
}

void keeper_outdate(struct state_tree_keeper *keeper)
{
    keeper->filed = false;
    keeper->weight = keeper->due;
}

static void *save_beside(void *context)
{
    struct state_tree_keeper *keeper = context;
    struct job *job = &keeper->job;

    (void)pthread_setname_np(pthread_self(), "map");
    job->err = TALLY_E_CORRUPT;
    /* The previous save may have failed after it had replaced the file. */
    if (state_tree_attach(job->changes, keeper->path, job->from_size) ||
        state_tree_attach(job->changes, keeper->path, STATE_TREE_FILE_END))
        job->err = state_tree_save(job->changes, keeper->path, may_save, keeper, &job->to.size,
                                   &job->diag);
    state_tree_close(job->changes);
    atomic_store(&job->done, true);
    return NULL;
}

static void job_begin(struct state_tree_keeper *keeper, struct state_tree *state_tree)
{
    struct job *job = &keeper->job;

    job->from_size = keeper->mark.size;
    job->to = new_mark(keeper, state_tree);
    job->changes = state_tree_copy_changes(state_tree, keeper->mark.generation);
    atomic_store(&job->done, false);
    job->begun = pthread_create(&job->thread, NULL, save_beside, keeper) == 0;
    if (!job->begun) state_tree_close(job->changes);
    keeper->weight = 0;
}

static void job_end(struct state_tree_keeper *keeper, struct state_tree *state_tree)
{
    struct job *job = &keeper->job;

    (void)pthread_join(job->thread, NULL);
    job->begun = false;
    if (job->err == TALLY_OK) {
        keeper->mark = job->to;
        keeper->due = KEEPER_DUE;
        evict(keeper, state_tree);
    } else if (job->err != TALLY_E_CORRUPT && keeper->due < DUE_MAX) {
        keeper->failure = job->diag;
        keeper->due *= 2;
    } else {
        keeper_outdate(keeper);
    }
}

/* ---- with each flush ---- */

enum tally_err keeper_note(struct state_tree_keeper *keeper, struct ledger_state *state,
                           const struct state_tree_leaf *leaves, size_t count)
{
    if (count == 0) return TALLY_OK;
    keeper->weight += count + KEEPER_NOTE_WEIGHT;
    if (!keeper->filed) return TALLY_OK;
    return state_add(state, STORE_META,
                     codec_bytes(codec_key_state_tree_note(keeper->next++, NEW_KEY)),
                     bytes_of(leaves, count * sizeof *leaves));
}

enum tally_err keeper_flush(struct state_tree_keeper *keeper, struct ledger_state *state)
{
    uint8_t value[2 * sizeof(uint64_t)];
    struct bytes_writer writer = bytes_writer(value, sizeof value);
    enum tally_err err = TALLY_OK;

    if (!keeper->filed) keeper->mark.first = keeper->next; /* later notes would have a gap */
    if (keeper->mark.first == keeper->stored.first && keeper->mark.size == keeper->stored.size)
        return TALLY_OK;
    for (uint64_t note = keeper->stored.first; note < keeper->mark.first && err == TALLY_OK;
         note++)
        err = state_erase(state, STORE_META,
                          codec_bytes(codec_key_state_tree_note(note, NEW_KEY)));
    if (err != TALLY_OK) return err;
    keeper->stored = keeper->mark;
    bytes_put_u64(&writer, keeper->mark.size);
    bytes_put_u64(&writer, keeper->mark.first);
    return state_set(state, STORE_META, CODEC_KEY_STATE_TREE_FILE,
                     bytes_of(value, sizeof value));
}

void keeper_flushed(struct state_tree_keeper *keeper, struct state_tree *state_tree)
{
    const bool full = state_tree_memory(state_tree).current > keeper->limit ||
                      keeper->weight * CHANGE_COST > keeper->limit;
    /* Save early to free memory, except while waiting after a failure. */
    const bool early =
        keeper->weight > 0 && keeper->due == KEEPER_DUE && is_large(keeper, state_tree);

    state_tree_trim(state_tree, keeper->limit);
    if (keeper->path[0] == '\0') return;
    if (keeper->job.begun) {
        if (full || atomic_load(&keeper->job.done)) job_end(keeper, state_tree);
        return; /* its mark is stored before the file changes again */
    }
    if ((keeper->weight < keeper->due && !early) || atomic_load(&keeper->closing)) return;
    if (!may_save(keeper))
        state_tree_cancel_rewrite(keeper->path); /* the database needs the space */
    else if (keeper->filed)
        job_begin(keeper, state_tree);
    else
        keeper_renew(keeper, state_tree);
}
