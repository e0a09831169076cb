/* source_internal - The interface between source.c and source_network.c. */
#ifndef SOURCE_SOURCE_INTERNAL_H
#define SOURCE_SOURCE_INTERNAL_H

#include "auditor/log/source/source.h"

/* What source_page(), source_read_links() and source_close() call for nodes or a server. */
struct source_network {
    enum tally_err (*page)(struct source *source, uint64_t first, struct source_page *page,
                           struct tally_diag *diag);
    enum tally_err (*links)(struct source *source, struct links *ret_links,
                            struct tally_diag *diag);
    void (*close)(struct source *source);
};

bool source_trust_expired(const struct trust *trust);
/* Checks that the checkpoint satisfies the trust file, if there is one, and is not older than
 * the saved one. Errors: TALLY_E_WRONG_LEDGER, TALLY_E_STALE, and those of
 * source_check_members(). */
TALLY_NODISCARD enum tally_err source_check_trust(struct source *source,
                                                  struct tally_diag *diag);

#endif
