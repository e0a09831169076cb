/* data_sources - Declares the source of a new data set if hashes prove it, and asks or warns if
 * a source is only likely.
 *
 * Findings pass between data sets with a common file, but those against the sources of the one
 * do not reach the other. Only `derived_from` carries them. The event of a remote caller is
 * never changed, so a proven source also causes a warning. Errors, reported:
 * TALLY_E_NO_MEMORY, and those of the client. One thread. */
#ifndef REGISTER_DATA_SOURCES_H
#define REGISTER_DATA_SOURCES_H

#include "client/workflow/register/data_overlaps.h"

/* Add to the sources in `links`, or set its licence if a source would bring nothing else. */
TALLY_NODISCARD enum tally_err data_sources_declare(struct workflow_run *run,
                                                    const struct data_overlaps *overlaps,
                                                    bool may_ask, struct data_links *links);
/* Add the sources that a local command would declare, without a note or a question. */
TALLY_NODISCARD enum tally_err data_sources_suggest(struct workflow_run *run,
                                                    const struct data_overlaps *overlaps,
                                                    struct data_links *links);
/* If the new data set has no file of a source, warn of that source's splits. Those that a
 * person says it includes are added to the `shares` of `links`. */
TALLY_NODISCARD enum tally_err data_sources_offer_splits(struct workflow_run *run,
                                                         const struct data_overlaps *overlaps,
                                                         struct data_links *links);
/* For a retry or with --once, take over the sources or the licence that the same command has
 * added before, so that the events are equal. Call it before once_find(). */
TALLY_NODISCARD enum tally_err data_sources_recall(struct workflow_run *run);

#endif
