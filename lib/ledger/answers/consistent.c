#include "ledger/answers/consistent.h"

#include "ledger/read/read.h"
#include "ledger/storage/entries.h"

enum { ATTEMPTS = 8 };

/* An entry as it was read. */
struct seen {
    const struct seen *next;
    struct entry_key key;
    struct bytes value; /* data is NULL if there was none */
};

struct attempt {
    struct entries stored;
    const struct seen *seen;
};

static enum tally_err get_and_remember(void *context, const struct entry_key *key,
                                       struct arena *arena, struct bytes *ret_value,
                                       struct tally_diag *diag)
{
    struct attempt *attempt = context;
    const struct entries *stored = &attempt->stored;
    struct seen *seen = arena_alloc(stored->arena, sizeof *seen);
    enum tally_err err;

    if (seen == NULL) return TALLY_E_NO_MEMORY;
    *seen = (struct seen){.next = attempt->seen, .key = *key};
    err = stored->get(stored->context, key, stored->arena, &seen->value, diag);
    if (err != TALLY_OK) return err;
    attempt->seen = seen;
    if (seen->value.data == NULL) return TALLY_OK;
    *ret_value = arena == stored->arena ? seen->value : arena_copy(arena, seen->value);
    return ret_value->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err find_change(const struct attempt *attempt, bool *ret_changed)
{
    const struct entries *stored = &attempt->stored;

    *ret_changed = false;
    for (const struct seen *seen = attempt->seen; seen != NULL && !*ret_changed;
         seen = seen->next) {
        struct bytes value = {0};
        const enum tally_err err =
            stored->get(stored->context, &seen->key, stored->arena, &value, stored->diag);

        if (err != TALLY_OK) return err;
        *ret_changed = (value.data == NULL) != (seen->value.data == NULL) ||
                       (value.data != NULL && !bytes_equal(value, seen->value));
    }
    return TALLY_OK;
}

enum tally_err consistent_read(struct store *store, struct arena *arena,
                               consistent_reader *reader, void *context,
                               struct tally_diag *diag)
{
    struct applied applied = {0};
    enum tally_err err = ledger_read_applied(store, &applied, diag);

    for (int i = 0; i < ATTEMPTS && err == TALLY_OK; i++) {
        struct attempt attempt = {.stored = entries_stored(store, arena, diag)};
        const struct entries entries = {
            .get = get_and_remember, .context = &attempt, .arena = arena, .diag = diag};
        const uint64_t block = applied.block;
        const enum tally_err result = reader(&entries, &applied, context);
        bool changed = false;

        err = ledger_read_applied(store, &applied, diag);
        if (err == TALLY_OK && applied.block != block) err = find_change(&attempt, &changed);
        if (err == TALLY_OK && !changed) return result;
    }
    if (err != TALLY_OK) return err;
    tally_diag_set(
        diag,
        "the state entries for this answer changed while they were being read; try again");
    return TALLY_E_BUSY;
}
