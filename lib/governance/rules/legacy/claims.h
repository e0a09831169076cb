/* claims - what runs and versions say that they are built on.
 *
 * All claims about some bytes are kept together: they stop what is new, so that no new name
 * washes a taint off. Those of each house (house_of()) are kept beside them, and they alone end
 * what was approved before: a stranger adds nothing to them. */
#ifndef GOVERN_CLAIMS_H
#define GOVERN_CLAIMS_H

#include <tally/err.h>
#include <tally/verify.h>

struct entries;
struct event;
struct facts;

/* run.started, run.completed, version.registered: facts->inputs.lineage has the claims of
 * everybody, facts->own.lineage those of the subject's house. `root`: the bytes of a version.
 * Errors: as entries. */
TALLY_NODISCARD enum tally_err claims_gather(const struct entries *entries,
                                             const struct event *event,
                                             const struct tally_hash *root,
                                             struct facts *facts);
TALLY_NODISCARD enum tally_err claims_change(const struct entries *entries,
                                             const struct event *event,
                                             const struct facts *facts);

#endif
