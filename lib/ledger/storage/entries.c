#include "ledger/storage/entries.h"

#include <stdlib.h>

#include "base/work.h"
#include "governance/state/subject.h"

static const enum store_family families[] = {
    [ENTRY_STATE] = STORE_STATE, [ENTRY_META] = STORE_META, [ENTRY_RECORD] = STORE_RECORDS};

/* The state cannot be changed while its keys are visited, so they are collected first. */
struct keys {
    struct bytes prefix;
    struct arena *arena;
    struct bytes *items; /* each is followed by a NUL */
    uint32_t count;
    enum tally_err err; /* TALLY_E_NO_MEMORY if a key is missing from `items` */
};

static void add_pending(void *context, struct bytes key, struct bytes value)
{
    struct keys *keys = context;

    (void)value;
    if (keys->err != TALLY_OK || !bytes_begin_with(key, keys->prefix)) return;
    key = arena_copy(keys->arena, key);
    if (key.data == NULL)
        keys->err = TALLY_E_NO_MEMORY;
    else
        keys->err = ARENA_APPEND(keys->arena, keys->items, keys->count, key);
}

static bool add_stored(void *context, struct bytes key, struct bytes value)
{
    struct keys *keys = context;

    add_pending(keys, key, value);
    return keys->err == TALLY_OK;
}

static int compare_keys(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

/* Collect each key once. They are sorted, because each node has flushed a different part.
 * `pending` may be NULL. */
static enum tally_err collect_keys(struct store *store, struct ledger_state *pending,
                                   struct keys keys, struct entry_keys *ret_keys,
                                   struct tally_diag *diag)
{
    uint32_t kept = 0;
    /* A forward scan could skip damaged data without an error. */
    const enum tally_err err =
        store_scan_back(store, STORE_STATE, keys.prefix, add_stored, &keys, diag);

    if (err != TALLY_OK) return err;
    if (pending != NULL) state_pending(pending, add_pending, &keys);
    if (keys.err != TALLY_OK) return keys.err;
    if (keys.count > 0) qsort(keys.items, keys.count, sizeof *keys.items, compare_keys);
    for (uint32_t i = 0; i < keys.count; i++)
        if (kept == 0 || !bytes_equal(keys.items[i], keys.items[kept - 1]))
            keys.items[kept++] = keys.items[i];
    *ret_keys = (struct entry_keys){kept, keys.items};
    return TALLY_OK;
}

static enum tally_err list_pending(void *context, struct bytes prefix, struct arena *arena,
                                   struct entry_keys *ret_keys, struct tally_diag *diag)
{
    return collect_keys(state_store(context), context,
                        (struct keys){.prefix = prefix, .arena = arena}, ret_keys, diag);
}

static enum tally_err list_stored(void *context, struct bytes prefix, struct arena *arena,
                                  struct entry_keys *ret_keys, struct tally_diag *diag)
{
    return collect_keys(context, NULL, (struct keys){.prefix = prefix, .arena = arena},
                        ret_keys, diag);
}

static enum tally_err get_pending(void *context, const struct entry_key *key,
                                  struct arena *arena, struct bytes *ret_value,
                                  struct tally_diag *diag)
{
    const enum tally_err err = state_get(
        context, families[key->family], bytes_of(key->data, key->size), arena, ret_value, diag);

    return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
}

static enum tally_err put_pending(void *context, const struct entry_key *key,
                                  struct bytes value)
{
    return state_set(context, families[key->family], bytes_of(key->data, key->size), value);
}

static enum tally_err find_subject(void *context, const struct entry_key *key, bool *ret_found,
                                   struct subject_state *ret_subject_state,
                                   struct tally_diag *diag)
{
    struct state_subject *now = NULL;
    const enum tally_err err =
        state_subject(context, bytes_of(key->data, key->size), &now, diag);

    if (err != TALLY_OK) return err;
    work_charge(WORK_ACCESS);
    *ret_found = now->found;
    *ret_subject_state = now->subject_state;
    return TALLY_OK;
}

struct entries entries_pending(struct ledger_state *state, struct arena *arena)
{
    return (struct entries){.get = get_pending,
                            .put = put_pending,
                            .subject = find_subject,
                            .keys = list_pending,
                            .context = state,
                            .arena = arena};
}

static enum tally_err get_stored(void *context, const struct entry_key *key,
                                 struct arena *arena, struct bytes *ret_value,
                                 struct tally_diag *diag)
{
    struct store_value value;
    const enum tally_err err =
        store_get(context, families[key->family], bytes_of(key->data, key->size), &value, diag);

    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
    *ret_value = arena_copy(arena, bytes_of(value.data, value.size));
    store_value_free(&value);
    return ret_value->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

struct entries entries_stored(struct store *store, struct arena *arena, struct tally_diag *diag)
{
    return (struct entries){
        .get = get_stored, .keys = list_stored, .context = store, .arena = arena, .diag = diag};
}
