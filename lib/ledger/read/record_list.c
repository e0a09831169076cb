/* A full chunk of a list never changes once it is written, so readers need no snapshot. */
#include "ledger/read/record_list.h"

#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "ledger/read/read.h"
#include "ledger/storage/entries.h"

enum tally_err record_list_open(struct store *store, const char *subject, uint32_t type,
                                struct record_list *ret_list, struct tally_diag *diag)
{
    struct entries entries = entries_stored(store, NULL, diag);
    struct entry_key key;
    bool found = false;
    enum tally_err err = arena_open(0, &entries.arena);

    *ret_list = (struct record_list){.store = store, .diag = diag, .chunk = UINT64_MAX};
    if (subject[0] != '\0')
        subject_state_key(subject, strlen(subject), &key);
    else
        subject_state_key_type(type, &key);
    if (err == TALLY_OK)
        err = subject_state_get(&entries, &key, &found, &ret_list->subject_state);
    arena_close(entries.arena);
    return err;
}

enum tally_err record_list_at(struct record_list *list, uint64_t position,
                              struct list_entry *ret_entry)
{
    const uint64_t chunk = position / LIST_CHUNK;

    ASSERT(position < list->subject_state.count);
    if (chunk == list->subject_state.count / LIST_CHUNK) {
        *ret_entry = codec_entry_get(list->subject_state.tail, position % LIST_CHUNK);
        return TALLY_OK;
    }
    if (chunk != list->chunk) {
        const struct entry_key *key = codec_key_chunk(list->subject_state.list, chunk, NEW_KEY);
        const enum tally_err err =
            ledger_read_fixed(list->store, STORE_INDEX, codec_bytes(key), list->entries,
                              sizeof list->entries, list->diag);

        if (err == TALLY_E_CORRUPT)
            return fail(list->diag, err, "part of a record index is missing or damaged");
        if (err != TALLY_OK) return err;
        list->chunk = chunk;
    }
    *ret_entry = codec_entry_get(list->entries, position % LIST_CHUNK);
    return TALLY_OK;
}

enum tally_err record_list_find(struct record_list *list, uint64_t from, uint64_t *ret_position)
{
    uint64_t low = 0, high = list->subject_state.count;

    while (low < high) {
        const uint64_t middle = low + (high - low) / 2;
        struct list_entry entry;
        const enum tally_err err = record_list_at(list, middle, &entry);

        if (err != TALLY_OK) return err;
        if (entry.index < from)
            low = middle + 1;
        else
            high = middle;
    }
    *ret_position = low;
    return TALLY_OK;
}

/* Find the first position from the record `from` on that can have this type, according to the
 * type's own list. */
static enum tally_err skip_to_type(struct record_list *list, uint32_t type, uint64_t from,
                                   uint64_t *ret_position)
{
    struct record_list typed;
    struct list_entry next = {.index = UINT64_MAX};
    uint64_t at = 0;
    enum tally_err err = record_list_open(list->store, "", type, &typed, list->diag);

    if (err == TALLY_OK) err = record_list_find(&typed, from, &at);
    if (err == TALLY_OK && at < typed.subject_state.count)
        err = record_list_at(&typed, at, &next);
    return err == TALLY_OK ? record_list_find(list, next.index, ret_position) : err;
}

/* Indexes of the type from `from` on, below `to`, at most `limit`. After `patience` entries of
 * other types it skips ahead. A short skip doubles `patience`, so that skipping costs little
 * where the type is frequent in other subjects. */
static enum tally_err collect_indexes(struct record_list *list, uint32_t type, uint64_t from,
                                      uint64_t to, uint32_t limit, uint64_t *ret_indexes,
                                      uint32_t *ret_count)
{
    enum { SKIP_WORTHWHILE = 32 * LIST_CHUNK }; /* a skip reads about as many chunks */
    uint64_t position = 0, others = 0, patience = 4;
    enum tally_err err = record_list_find(list, from, &position);

    *ret_count = 0;
    while (err == TALLY_OK && position < list->subject_state.count && *ret_count < limit) {
        const uint64_t before = position++;
        struct list_entry entry;

        err = record_list_at(list, before, &entry);
        if (err != TALLY_OK || entry.index >= to) return err;
        if (type == 0 || entry.type == type) {
            ret_indexes[(*ret_count)++] = entry.index;
        } else if (++others == patience) {
            err = skip_to_type(list, type, entry.index + 1, &position);
            if (position - before < SKIP_WORTHWHILE) patience *= 2;
            others = 0;
        }
    }
    return err;
}

enum tally_err ledger_read_list(struct store *store, const char *subject, uint32_t type,
                                uint64_t from, uint64_t to, uint32_t limit,
                                uint64_t *ret_indexes, uint32_t *ret_count, uint64_t *ret_next,
                                struct tally_diag *diag)
{
    uint64_t size = 0;
    uint32_t count = 0;
    enum tally_err err = ledger_read_size(store, &size, diag);

    if (err != TALLY_OK) return err;
    if (to > size) to = size;
    if (limit == 0 || from >= to) {
        to = from;
    } else if (subject[0] == '\0' && type == 0) {
        for (; count < limit && from + count < to; count++) ret_indexes[count] = from + count;
    } else if (strlen(subject) <= LIMIT_SUBJECT_SIZE && type <= UINT16_MAX) {
        struct record_list list;

        err = record_list_open(store, subject, type, &list, diag);
        if (err == TALLY_OK)
            err = collect_indexes(&list, type, from, to, limit, ret_indexes, &count);
        if (err != TALLY_OK) return err;
    }
    *ret_count = count;
    *ret_next = count > 0 && count == limit ? ret_indexes[count - 1] + 1 : to;
    return TALLY_OK;
}
