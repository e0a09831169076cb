#include "run/serve/member_keys.h"

#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "formats/event/ledger_config.h"
#include "formats/record/record.h"
#include "run/run_internal.h"

void member_keys_init(struct member_keys *keys)
{
    *keys = (struct member_keys){.count = 0};
    (void)pthread_mutex_init(&keys->lock, NULL);
}

void member_keys_free(struct member_keys *keys)
{
    free(keys->keys);
    (void)pthread_mutex_destroy(&keys->lock);
}

static bool contains(const struct member_keys *keys, const uint8_t key[SIGN_PUBLIC_BYTES])
{
    for (size_t i = 0; i < keys->count; i++)
        if (memcmp(keys->keys[i], key, SIGN_PUBLIC_BYTES) == 0) return true;
    return false;
}

static void add(struct member_keys *keys, const struct ledger_member *member)
{
    if (!sign_key_given(member->tls_key) || contains(keys, member->tls_key)) return;
    uint8_t(*more)[SIGN_PUBLIC_BYTES] = realloc(keys->keys, (keys->count + 1) * sizeof *more);

    ALLOCATED(more != NULL);
    keys->keys = more;
    memcpy(keys->keys[keys->count++], member->tls_key, SIGN_PUBLIC_BYTES);
}

static bool add_config(struct member_keys *keys, struct bytes encoded, struct arena *arena)
{
    struct ledger_config config;

    if (ledger_config_decode(encoded, arena, &config, NULL) != TALLY_OK) return false;
    for (uint32_t i = 0; i < config.members_count; i++) add(keys, &config.members[i]);
    return true;
}

/* Add the members that the genesis or an allowed membership change names. */
static bool add_record(struct member_keys *keys, struct store *store, uint64_t index,
                       struct arena *arena)
{
    struct ledger_leaf leaf;
    struct record record;
    struct event event;

    arena_reset(arena, 0);
    if (ledger_read_leaf(store, index, arena, &leaf, NULL) != TALLY_OK ||
        record_decode(leaf.record, arena, &record, NULL) != TALLY_OK)
        return false;
    if (record.kind != RECORD_EVENT || !record.event.decision.allowed) return true;
    if (event_decode(record.event.event, arena, &event, NULL) != TALLY_OK) return false;
    if (event.type == EVENT_LEDGER_GENESIS)
        return add_config(keys, event.genesis.config, arena);
    if (event.member_changed->action == MEMBER_ADD) add(keys, &event.member_changed->member);
    return true;
}

static void read_on(struct member_keys *keys, struct store *store, struct arena *arena)
{
    enum { PAGE = 64 };
    struct ledger_identity identity;
    uint64_t indexes[PAGE], next = 0;
    uint32_t count = PAGE;

    if (ledger_read_identity(store, arena, &identity, NULL) == TALLY_OK)
        (void)add_config(keys, identity.config, arena);
    if (keys->next == 0) {
        if (!add_record(keys, store, 0, arena)) return;
        keys->next = 1;
    }
    while (count == PAGE &&
           ledger_read_list(store, "", EVENT_LEDGER_MEMBER_CHANGED, keys->next, UINT64_MAX,
                            PAGE, indexes, &count, &next, NULL) == TALLY_OK) {
        for (uint32_t i = 0; i < count; i++) {
            if (!add_record(keys, store, indexes[i], arena)) return;
            keys->next = indexes[i] + 1;
        }
    }
}

bool member_keys_has(struct member_keys *keys, struct store *store,
                     const uint8_t key[SIGN_PUBLIC_BYTES])
{
    struct arena *arena = NULL;

    pthread_mutex_lock(&keys->lock);
    if (!contains(keys, key) && arena_open(0, &arena) == TALLY_OK) read_on(keys, store, arena);
    const bool found = contains(keys, key);
    pthread_mutex_unlock(&keys->lock);
    arena_close(arena);
    return found;
}
