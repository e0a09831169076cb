/* applications - Decides, from feature level 6 on, whether a version is an application, and
 * derives what it owns: the pairs of its files with the weights that it runs on.
 *
 * The nodes derive the pairs themselves, so they do not depend on the client that registers the
 * version. Results live in the entries' arena; errors are those of the entries. */
#ifndef ARTIFACTS_APPLICATIONS_H
#define ARTIFACTS_APPLICATIONS_H

#include "governance/eligibility/inquiry.h"
#include "governance/rules/govern.h"

/* Set `is_application` of a version whose inputs are complete. An application gets its pairs as
 * its first keys; a hosted one gets all of its keys. `first` is the first subject with its
 * manifest root, or empty. */
TALLY_NODISCARD enum tally_err applications_gather(const struct entries *entries,
                                                   uint32_t level, const struct event *event,
                                                   const struct registration *first,
                                                   struct registration *version);
/* For any allowed event, after registrations_change(). */
govern_const_step applications_change;
/* Has another application of the version's model, on the same weights, an open finding? If so,
 * or if that cannot be known, set *ret_text to a sentence about it; otherwise to NULL. */
TALLY_NODISCARD enum tally_err applications_faulted(struct inquiry *inquiry,
                                                    const char *version,
                                                    const struct registration *registration,
                                                    const char **ret_text);

/* A list of siblings that overflowed at feature level 6 lacks later applications. From level 7
 * on, the next registration or promotion of a sibling makes it again. The rules cannot list a
 * model's versions, so the ledger calls these two functions after govern_change().
 *
 * Find the content keys of the weights whose lists an allowed event makes again. */
TALLY_NODISCARD enum tally_err applications_overflowed(const struct event *event,
                                                       const struct facts *facts,
                                                       struct hashes *ret_weights);
/* Make the list for one of those keys. `versions` has every version of the model once. */
TALLY_NODISCARD enum tally_err applications_relist(const struct entries *entries,
                                                   const struct names *versions,
                                                   const struct tally_hash *weights);

#endif
