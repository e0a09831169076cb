/* receipts - The module's command for a client that writes to the log or follows it. */
#ifndef VERIFIER_RECEIPTS_H
#define VERIFIER_RECEIPTS_H

#include "cli/cli.h"

/* Verifies the receipts at `paths`, which ends with NULL, and prints them only if all are
 * valid. A denial, an internal record and a lack of outside witnesses are reported in the
 * output. Errors, reported: those of tally_receipt_verify() and disk_read(); TALLY_E_STALE if
 * the trust file has expired. */
TALLY_NODISCARD enum tally_err receipts_verify(struct cli *cli, const char *trust_path,
                                               char *const *paths);
/* Reports the stops among records that the host has verified (host_memory.h). `recovered_ms` is
 * that of the receipt which proved them. */
enum tally_err receipts_find_stops(struct cli *cli, const char *recovered_ms, const char *path);

#endif
