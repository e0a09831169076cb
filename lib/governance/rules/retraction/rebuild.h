/* rebuild - Computes again what registrations of the same content have passed to each other:
 * the claims about inputs, the first licences, and the inputs and kinds that copies inherit.
 *
 * The result depends only on the registrations that count, so the same function applies a
 * retraction and undoes it. Errors are those of the entries. */
#ifndef RETRACTION_REBUILD_H
#define RETRACTION_REBUILD_H

#include "governance/rules/retraction/catalogue.h"

/* The subject has ceased to count, or counts again, with the record `index`. Update the state
 * and the catalogue. Add to `changed` the content keys of the subjects whose inputs may have
 * changed; the summaries that depend on those keys become void. */
TALLY_NODISCARD enum tally_err rebuild_around(const struct entries *entries,
                                              const struct catalogue *catalogue,
                                              const struct catalogued *subject, uint64_t index,
                                              struct hashes *changed);

#endif
