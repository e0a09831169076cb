/* The temporary store of store_sqlite.h, in memory: an overlay on a store that stays empty. */
#include <stdlib.h>

#include "program/allocated.h"
#include "store/store_internal.h"
#include "store/store_overlay.h"
#include "store/store_sqlite.h"

static void close_empty(struct store *store)
{
    free(store);
}

static enum tally_err get_nothing(struct store *store, enum store_family family,
                                  struct bytes key, struct store_value *ret_value,
                                  struct tally_diag *diag)
{
    return TALLY_E_NOT_FOUND;
}

static enum tally_err scan_nothing(struct store *store, enum store_family family,
                                   struct bytes prefix, struct bytes from, bool back,
                                   store_visit *visit, void *context, struct tally_diag *diag)
{
    return TALLY_OK;
}

enum tally_err store_sqlite_open_temporary(size_t cache_size, struct store **ret_store)
{
    static const struct store_ops ops = {.close = close_empty,
                                         .read = store_rows_read,
                                         .get = get_nothing,
                                         .scan = scan_nothing};
    struct store *empty = allocated(calloc(1, sizeof *empty));

    store_begin(empty, &ops);
    ALLOCATED(store_overlay_open(empty, ret_store) == TALLY_OK);
    return TALLY_OK;
}
