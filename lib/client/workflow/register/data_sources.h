/* data_sources - Declares the source of a new data set if hashes prove it, and asks or warns if
 * a source is only likely.
 *
 * Findings pass between data sets with a common file, but those against the sources of the one
 * do not reach the other. Only `derived_from` carries them. The event of a remote caller is
 * never changed, so a proven source also causes a warning. Errors, reported:
 * TALLY_E_NO_MEMORY, and those of the client. One thread. */
#ifndef REGISTER_DATA_SOURCES_H
#define REGISTER_DATA_SOURCES_H

#include "client/workflow/register/data_files.h"

/* What the comparison of a new data set has found. */
struct data_overlaps {
    const struct data_files *files;   /* of the new data set */
    const struct tally_hash *primary; /* its primary digest */
    const struct data_lists *lists;
    uint32_t count;
    struct history_event *items; /* the registrations with one of its files, the oldest first */
    bool may_copy_licence;       /* false: the caller can take over only sources */
};

/* Add to the payload's `derived_from`, or set its `licence` if a source would bring nothing
 * else. *ret_added tells whether a source was added. */
TALLY_NODISCARD enum tally_err data_sources_declare(struct workflow_run *run,
                                                    const struct data_overlaps *overlaps,
                                                    bool may_ask, bool *ret_added);
/* If the new data set has no file of a source, warn of that source's splits. Those that a
 * person says it includes are added to the payload's `shares_files_with`. */
TALLY_NODISCARD enum tally_err data_sources_offer_splits(struct workflow_run *run,
                                                         const struct data_overlaps *overlaps);
/* For a retry or with --once, take over the sources or the licence that the same command has
 * added before, so that the events are equal. Call it before once_find(). */
TALLY_NODISCARD enum tally_err data_sources_recall(struct workflow_run *run);

#endif
