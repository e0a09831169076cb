/* Maintains the state tree over the entries that a status proof can contain
 * (governance/state/shown.h). StateRoot records contain its root from feature level 3 on. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "crypto/hash.h"
#include "formats/event/level.h"
#include "governance/state/governance.h"
#include "ledger/ledger_internal.h"
#include "ledger/state_tree/fill.h"
#include "ledger/state_tree/update.h"

/* A large tree is rebuilt by a background thread, which is not waited for until the next block
 * is applied. */
struct ledger_mapping {
    pthread_t thread;
    atomic_bool stop;
    struct ledger *ledger;
    enum tally_err err;
    struct tally_diag diag;
};

/* Get the feature level of the state if that level has a state tree, and otherwise a lower
 * level. */
static enum tally_err find_level(struct ledger *ledger, uint32_t *ret_level,
                                 struct tally_diag *diag)
{
    struct governance governance = {.level = 0};
    uint32_t level = 0;
    enum tally_err err = ledger_read_level(ledger->store, &level, diag);

    /* The store's level is written before the state, and a crash may have separated the two. */
    if (err == TALLY_OK && level >= LEVEL_STATUS_PROOFS)
        err = governance_get(&ledger_govern(ledger, diag)->entries, &governance);
    *ret_level = governance.level;
    return err;
}

static enum tally_err read_state_tree(struct ledger *ledger, const atomic_bool *stop,
                                      struct tally_diag *diag)
{
    bool any = false;
    const enum tally_err err =
        fill_from_store(ledger, 0, ledger->state_tree_level, stop, &any, diag);

    if (err == TALLY_E_BUSY) keeper_give_up(ledger->keeper, diag);
    ledger->mapped = err == TALLY_OK;
    if (ledger->mapped && any && (stop == NULL || !atomic_load(stop)))
        keeper_renew(ledger->keeper, ledger->state_tree);
    return err;
}

/* Read the state tree root that the last flush stored. */
static enum tally_err read_noted(struct ledger *ledger, struct tally_hash *ret_root,
                                 struct tally_diag *diag)
{
    struct store_value noted;
    const enum tally_err err =
        store_get(ledger->store, STORE_META, codec_key_state_tree(), &noted, diag);
    struct bytes_reader reader;
    bool whole;

    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_E_CORRUPT : err;
    reader = bytes_reader(noted.data, noted.size);
    bytes_get_copy(&reader, ret_root->bytes, sizeof *ret_root);
    whole = bytes_reader_done(&reader);
    store_value_free(&noted);
    return whole ? TALLY_OK : TALLY_E_CORRUPT;
}

static void keep_boundary(struct ledger *ledger)
{
    if (ledger->applied.boundary.size == ledger->applied.size)
        state_tree_keep(ledger->state_tree, ledger->applied.size);
}

static enum tally_err check_state_tree(struct ledger *ledger, struct tally_diag *diag)
{
    struct tally_hash noted, root;
    const enum tally_err err = read_noted(ledger, &noted, diag);

    if (err != TALLY_OK) return err;
    state_tree_root(ledger->state_tree, &root);
    if (!hash_equal(&noted, &root)) {
        tally_diag_set(
            diag, "the stored state entries do not match the stored root of the state tree");
        return TALLY_E_CORRUPT;
    }
    keep_boundary(ledger);
    return TALLY_OK;
}

/* ---- at startup ---- */

/* Sets `mapped` if the state tree could be restored from its file. */
static enum tally_err load_state_tree(struct ledger *ledger, struct tally_diag *diag)
{
    struct tally_hash noted;
    struct state_tree *state_tree = NULL;
    enum tally_err err = read_noted(ledger, &noted, diag);

    if (err == TALLY_OK) err = keeper_restore(ledger->keeper, &noted, &state_tree, diag);
    if (state_tree == NULL) return err;
    state_tree_close(ledger->state_tree);
    ledger->state_tree = state_tree;
    ledger->mapped = true;
    keep_boundary(ledger);
    return TALLY_OK;
}

static void *read_beside(void *context)
{
    struct ledger_mapping *mapping = context;

    mapping->err = read_state_tree(mapping->ledger, &mapping->stop, &mapping->diag);
    if (mapping->err == TALLY_OK && !atomic_load(&mapping->stop))
        mapping->err = check_state_tree(mapping->ledger, &mapping->diag);
    atomic_store(&mapping->ledger->reading, false);
    return NULL;
}

enum tally_err ledger_state_tree_restore(struct ledger *ledger, struct tally_diag *diag)
{
    if (ledger->tree == LEDGER_TREE_NONE) return TALLY_OK;
    enum tally_err err = find_level(ledger, &ledger->state_tree_level, diag);
    const bool has = ledger->state_tree_level >= LEVEL_STATUS_PROOFS;

    if (err == TALLY_OK && has) err = load_state_tree(ledger, diag);
    if (err != TALLY_OK || !has || ledger->mapped) return err;
    if (ledger->applied.size > FILL_LARGE) {
        ledger->mapping = calloc(1, sizeof *ledger->mapping);
        if (ledger->mapping == NULL) return TALLY_E_NO_MEMORY;
        ledger->mapping->ledger = ledger;
        atomic_store(&ledger->reading, true);
        if (pthread_create(&ledger->mapping->thread, NULL, read_beside, ledger->mapping) == 0)
            return TALLY_OK;
        atomic_store(&ledger->reading, false);
        free(ledger->mapping);
        ledger->mapping = NULL;
    }
    err = read_state_tree(ledger, NULL, diag);
    return err == TALLY_OK ? check_state_tree(ledger, diag) : err;
}

enum tally_err ledger_wait(struct ledger *ledger, struct tally_diag *diag)
{
    struct ledger_mapping *mapping = ledger->mapping;
    enum tally_err err;

    if (mapping == NULL) return TALLY_OK;
    (void)pthread_join(mapping->thread, NULL);
    err = mapping->err;
    if (err != TALLY_OK && diag != NULL) *diag = mapping->diag;
    free(mapping);
    ledger->mapping = NULL;
    return err;
}

bool ledger_is_reading(const struct ledger *ledger)
{
    return atomic_load(&ledger->reading);
}

void ledger_state_tree_stop(struct ledger *ledger)
{
    struct ledger_mapping *mapping = ledger->mapping;

    if (mapping == NULL) return;
    keeper_stop(ledger->keeper);
    atomic_store(&mapping->stop, true);
    (void)pthread_join(mapping->thread, NULL);
    free(mapping);
}

/* ---- after startup ---- */

/* Entries of a higher level exist already, and enter the state tree with the upgrade. There
 * may be millions, so the tree's file is rewritten instead of logging each of them. */
static enum tally_err raise_state_tree(struct ledger *ledger, uint32_t level,
                                       struct tally_diag *diag)
{
    struct fill_leaves pending = {.above = ledger->state_tree_level, .up_to = level};
    bool any = false;
    enum tally_err err = fill_from_store(ledger, pending.above, level, NULL, &any, diag);

    state_pending(ledger->state, fill_add, &pending);
    if (err == TALLY_OK && !state_tree_put(ledger->state_tree, pending.items, pending.count))
        err = TALLY_E_BUSY;
    if (err == TALLY_E_BUSY) keeper_give_up(ledger->keeper, diag);
    keeper_outdate(ledger->keeper);
    free(pending.items);
    return err;
}

/* The state tree is created, or extended, with the first record of a feature level. */
static enum tally_err follow_level(struct ledger *ledger, struct tally_diag *diag)
{
    uint32_t level = 0;
    enum tally_err err = find_level(ledger, &level, diag);

    if (err != TALLY_OK || level < LEVEL_STATUS_PROOFS) return err;
    if (ledger->mapped && level > ledger->state_tree_level)
        err = raise_state_tree(ledger, level, diag);
    ledger->state_tree_level = level;
    return ledger->mapped ? err : read_state_tree(ledger, NULL, diag);
}

enum tally_err ledger_state_tree_follow(struct ledger *ledger, struct tally_diag *diag)
{
    struct fill_leaves written = {.count = 0};
    enum tally_err err = ledger_wait(ledger, diag);

    if (ledger->tree == LEDGER_TREE_NONE) return err;
    if (err == TALLY_OK && (!ledger->mapped || ledger->level > ledger->state_tree_level))
        err = follow_level(ledger, diag);
    if (err != TALLY_OK || !ledger->mapped) return err;
    written.up_to = ledger->state_tree_level;
    state_written(ledger->state, fill_add, &written);
    err = keeper_note(ledger->keeper, ledger->state, written.items, written.count);
    if (err == TALLY_OK && !state_tree_put(ledger->state_tree, written.items, written.count)) {
        keeper_give_up(ledger->keeper, diag);
        err = TALLY_E_BUSY;
    }
    free(written.items);
    return err;
}

enum tally_err ledger_state_tree_note(struct ledger *ledger, struct tally_diag *diag)
{
    struct tally_hash root;
    enum tally_err err = ledger_state_tree_follow(ledger, diag);

    if (err == TALLY_OK) err = keeper_flush(ledger->keeper, ledger->state);
    if (err != TALLY_OK || !ledger->mapped) return err;
    state_tree_root(ledger->state_tree, &root);
    return state_set(ledger->state, STORE_META, codec_key_state_tree(),
                     bytes_of(root.bytes, sizeof root.bytes));
}

bool ledger_start_is_slow(struct ledger *ledger, struct tally_diag *ret_why)
{
    return ledger->mapping == NULL && keeper_failed(ledger->keeper, ret_why);
}
