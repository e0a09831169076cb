/* Tracks, in META "kept", which derived data the program that applied the blocks has stored. */
#include <stdlib.h>

#include "ledger/ledger_internal.h"
#include "ledger/read/read.h"

enum { KEPT_SIZE = 4 + 8 };

enum tally_err renew_record_progress(struct ledger *ledger)
{
    uint8_t value[KEPT_SIZE];
    struct bytes_writer writer = bytes_writer(value, sizeof value);

    bytes_put_u32(&writer, LEDGER_DERIVED_VERSION);
    bytes_put_u64(&writer, ledger->applied.block);
    return state_set(ledger->state, STORE_META, codec_key_kept(),
                     bytes_of(value, sizeof value));
}

/* Check that every block was applied by a program that derives as much data as this one. An
 * older program that ran in between leaves a marker with a different version or block. */
static enum tally_err all_kept(struct store *store, bool *ret_all, struct tally_diag *diag)
{
    struct applied applied;
    struct store_value value;
    struct bytes_reader reader;
    enum tally_err err = ledger_read_applied(store, &applied, diag);

    if (err == TALLY_OK) err = store_get(store, STORE_META, codec_key_kept(), &value, diag);
    *ret_all = false;
    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
    reader = bytes_reader(value.data, value.size);
    *ret_all = bytes_get_u32(&reader) == LEDGER_DERIVED_VERSION &&
               bytes_get_u64(&reader) == applied.block;
    store_value_free(&value);
    return TALLY_OK;
}

enum tally_err ledger_renew(struct store *store, bool *ret_renewed, struct tally_diag *diag)
{
    struct store_block *first = NULL;
    size_t count = 0;
    bool all = true;
    enum tally_err err = store_last(store) == 0 ? TALLY_OK : all_kept(store, &all, diag);

    *ret_renewed = err == TALLY_OK && !all;
    if (!*ret_renewed) return err;
    err = store_read(store, 1, 1, 1, &first, &count, diag);
    if (err == TALLY_OK) err = store_clear(store, diag);
    if (err == TALLY_OK) err = ledger_apply_first(store, first[0].data, diag);
    free(first);
    return err;
}
