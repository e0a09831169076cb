/* download_order - Reads and validates the parameters of a download. Thread-safe. */
#ifndef CONSOLE_DOWNLOAD_ORDER_H
#define CONSOLE_DOWNLOAD_ORDER_H

#include "server/api/call.h"
#include "server/console/download_content.h"

/* Reads the parameters of /api/download/start. One that does not apply to the report is
 * refused, so that no file seems to be filtered. Errors: TALLY_E_INVALID, TALLY_E_NOT_FOUND
 * (the server lacks a trust file that the download needs). */
TALLY_NODISCARD enum tally_err download_order_read(struct call *call,
                                                   struct download_order *ret_order);
/* Likewise for /api/pack/start. */
TALLY_NODISCARD enum tally_err download_order_read_version(struct call *call,
                                                           struct download_order *ret_order);
bool download_order_equal(const struct download_order *one, const struct download_order *other);

#endif
