/* reader_ledger - What the ledger says about an authority's certificates and their holders, for
 * the commands that also work while no node responds.
 *
 * The facts are unverified responses, and live as long as the command. One thread. */
#ifndef READERS_READER_LEDGER_H
#define READERS_READER_LEDGER_H

#include "auditor/status/staff.h"
#include "cli/cli.h"
#include "command/readers/reader_folder.h"

struct reader_ledger {
    const char *unknown; /* why the ledger could not be read; or NULL */
    struct recorded recorded;
    struct staff staff;
    /* For a new certificate: just after the newest suspension, so that no clock decides which
     * suspensions it outlasts. It is 0 if the ledger could not be read. */
    uint64_t issued_ms;
};

/* Reads the ledger of --cluster, and warns if it admits only other authorities. */
struct reader_ledger reader_ledger_read(struct cli *cli, const struct reader_folder *folder);
/* Returns the name of the suspended principal to whom the certificate belongs, or NULL. */
const char *reader_ledger_suspended(const struct reader_ledger *ledger,
                                    const struct issued *reader);
/* Warns if suspensions could not be checked. */
void reader_ledger_warn(struct cli *cli, const struct reader_ledger *ledger);
/* Checks the holder of a new certificate, and sets its `issued_ms`. Errors, printed:
 * TALLY_E_DENIED (suspended). */
TALLY_NODISCARD enum tally_err reader_ledger_check(struct cli *cli,
                                                   const struct reader_folder *folder,
                                                   struct issued *reader);

#endif
