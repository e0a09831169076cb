/* A key of the map is the entry's family, as one byte, followed by the entry's key. */
#include "explorer/state.h"

#include <stdlib.h>

#include "base/assert.h"
#include "explorer/trouble.h"
#include "program/allocated.h"

enum { KEY_SIZE = sizeof(struct entry_key) };

static struct bytes join(enum entry_family family, struct bytes key, uint8_t ret_key[KEY_SIZE])
{
    ASSERT(key.size < KEY_SIZE);
    ret_key[0] = (uint8_t)family;
    memcpy(ret_key + 1, key.data, key.size);
    return bytes_of(ret_key, 1 + key.size);
}

static enum tally_err get(void *context, const struct entry_key *key, struct arena *arena,
                          struct bytes *ret_value, struct tally_diag *diag)
{
    uint8_t joined[KEY_SIZE];

    (void)diag;
    *ret_value =
        undo_map_get(context, join(key->family, bytes_of(key->data, key->size), joined));
    if (ret_value->data == NULL) return TALLY_OK;
    *ret_value = arena_copy(arena, *ret_value);
    return ret_value->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err put(void *context, const struct entry_key *key, struct bytes value)
{
    uint8_t joined[KEY_SIZE];

    undo_map_put(context, join(key->family, bytes_of(key->data, key->size), joined), value);
    return TALLY_OK;
}

struct listing {
    struct bytes prefix;
    struct arena *arena;
    struct entry_keys keys;
};

static void list_key(void *context, struct bytes key)
{
    struct listing *listing = context;

    if (!bytes_begin_with(key, listing->prefix)) return;
    key = arena_copy(listing->arena, bytes_of(key.data + 1, key.size - 1));
    ALLOCATED(key.data != NULL);
    must(ARENA_APPEND(listing->arena, listing->keys.items, listing->keys.count, key), NULL);
}

static int compare_keys(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

static enum tally_err list_keys(void *context, struct bytes prefix, struct arena *arena,
                                struct entry_keys *ret_keys, struct tally_diag *diag)
{
    uint8_t joined[KEY_SIZE];
    struct listing listing = {.prefix = join(ENTRY_STATE, prefix, joined), .arena = arena};

    (void)diag;
    undo_map_keys(context, list_key, &listing);
    *ret_keys = listing.keys;
    if (ret_keys->count > 0)
        qsort(ret_keys->items, ret_keys->count, sizeof *ret_keys->items, compare_keys);
    return TALLY_OK;
}

struct copying {
    struct undo_map *map;
    enum entry_family family;
};

static bool copy_entry(void *context, struct bytes key, struct bytes value)
{
    const struct copying *copying = context;
    uint8_t joined[KEY_SIZE];

    undo_map_put(copying->map, join(copying->family, key, joined), value);
    return true;
}

struct entries state_copy(struct store *store, struct undo_map *map, struct arena *arena,
                          struct tally_diag *diag)
{
    struct copying state = {map, ENTRY_STATE}, meta = {map, ENTRY_META};
    const struct bytes all = {0};

    must(store_scan(store, STORE_STATE, all, all, copy_entry, &state, diag), diag);
    must(store_scan(store, STORE_META, all, all, copy_entry, &meta, diag), diag);
    return (struct entries){.get = get,
                            .put = put,
                            .keys = list_keys,
                            .context = map,
                            .arena = arena,
                            .diag = diag,
                            .checks_writes = true};
}
