/* claims - Records the inputs that runs and versions declare, at feature levels 1 to 3.
 *
 * All declarations about an artifact are combined, and the combination blocks new uses, so that
 * registering under a new name does not remove a taint. The declarations of each owning subject
 * (owning_subject_of()) are also stored separately. Only these can end an existing approval,
 * and other subjects cannot add to them. */
#ifndef GOVERN_CLAIMS_H
#define GOVERN_CLAIMS_H

#include <tally/err.h>
#include <tally/verify.h>

struct entries;
struct event;
struct facts;

/* For run.started, run.completed and version.registered: put all declared inputs into
 * facts->inputs.lineage, and those declared by the owning subject into facts->own.lineage.
 * `root` is the artifact of a version. Errors: those of the entries. */
TALLY_NODISCARD enum tally_err claims_gather(const struct entries *entries,
                                             const struct event *event,
                                             const struct tally_hash *root,
                                             struct facts *facts);
TALLY_NODISCARD enum tally_err claims_change(const struct entries *entries,
                                             const struct event *event,
                                             const struct facts *facts);

#endif
