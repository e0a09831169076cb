#include "ledger/storage/read_once.h"

#include "governance/state/key_text.h"
#include "ledger/storage/entries.h"
#include "store/store_mark.h"

enum { KEPT_SIZE_MAX = 2 * 1024 * 1024, ITEM_OVERHEAD = 128 };

static enum tally_err copy_value(struct bytes value, struct arena *arena,
                                 struct bytes *ret_value)
{
    if (value.data == NULL) return TALLY_OK;
    *ret_value = arena_copy(arena, value);
    return ret_value->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err keep(struct read_once *once, const char *key, struct bytes value)
{
    const size_t size = ITEM_OVERHEAD + strlen(key) + value.size;
    struct bytes copy = {0};

    if (size > KEPT_SIZE_MAX - once->size) return TALLY_OK;
    once->size += size;
    const enum tally_err err = copy_value(value, once->stored.arena, &copy);

    if (err != TALLY_OK) return err;
    struct bytes *kept = MAP_PUT(once->stored.arena, &once->values, key);

    if (kept == NULL) return TALLY_E_NO_MEMORY;
    *kept = copy;
    return TALLY_OK;
}

static enum tally_err get_once(void *context, const struct entry_key *key, struct arena *arena,
                               struct bytes *ret_value, struct tally_diag *diag)
{
    struct read_once *once = context;
    char text[KEY_TEXT_SIZE];
    struct bytes value = {0};

    if (!store_is_unchanged(once->store, once->mark)) {
        once->values.map = (struct map){0};
        once->mark = store_mark(once->store);
    }
    const struct bytes *kept = MAP_GET(&once->values, key_text(key, text));

    if (kept != NULL) return copy_value(*kept, arena, ret_value);
    const enum tally_err err = once->stored.get(once->stored.context, key, arena, &value, diag);

    if (err != TALLY_OK) return err;
    if (value.data != NULL) *ret_value = value;
    return keep(once, text, value);
}

static enum tally_err list_keys(void *context, struct bytes prefix, struct arena *arena,
                                struct entry_keys *ret_keys, struct tally_diag *diag)
{
    const struct entries *stored = &((const struct read_once *)context)->stored;

    return stored->keys(stored->context, prefix, arena, ret_keys, diag);
}

struct entries read_once_entries(struct store *store, struct arena *arena,
                                 struct tally_diag *diag, struct read_once *ret_once)
{
    *ret_once = (struct read_once){.stored = entries_stored(store, arena, diag),
                                   .store = store,
                                   .mark = store_mark(store)};
    return (struct entries){
        .get = get_once, .keys = list_keys, .context = ret_once, .arena = arena, .diag = diag};
}
