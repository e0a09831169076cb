/* endpoint_index - Stores the two facts about an endpoint that an eligibility question needs,
 * in entries that are small enough for a status proof (entry.h).
 *
 *   key                             value
 *   'E' endpoint                    string: the name of its environment
 *   'E' endpoint, 0, manifest root  string: endpoint_model() of this artifact, or ""
 *
 * The entries repeat parts of struct about (subject.h) and struct endpoint (serving.h). They
 * exist only from LEVEL_ENDPOINTS on, and must not be read or written below it. An `endpoint`
 * is a subject's path, endpoint/<name>. */
#ifndef GOVERNANCE_STATE_ENDPOINT_INDEX_H
#define GOVERNANCE_STATE_ENDPOINT_INDEX_H

#include "governance/state/serving.h"

/* Look up an endpoint's environment. TALLY_E_NOT_FOUND: the endpoint is not registered. */
TALLY_NODISCARD enum tally_err endpoint_index_environment(const struct entries *entries,
                                                          const char *endpoint,
                                                          const char **ret_environment);
/* Look up the model as which an artifact is deployed at an endpoint; NULL if it is not. */
TALLY_NODISCARD enum tally_err endpoint_index_model(const struct entries *entries,
                                                    const char *endpoint,
                                                    const struct tally_hash *root,
                                                    const char **ret_model);
/* Read the entry of the root of zeros, which is the marker of a mismatch in a status proof. The
 * state tree does not say whether a deployment was ever started at an endpoint, so a prover
 * states that by including this entry. Earlier verifiers ignore it. */
TALLY_NODISCARD enum tally_err endpoint_index_read_marker(const struct entries *entries,
                                                          const char *endpoint);
/* The common prefix of the keys of a registered endpoint's artifacts. */
void endpoint_index_artifacts_prefix(const char *endpoint, struct entry_key *ret_key);

TALLY_NODISCARD enum tally_err endpoint_index_register(const struct entries *entries,
                                                       const char *endpoint,
                                                       const char *environment);
/* Update the entries of the artifacts in which `next` differs from the stored endpoint. Call
 * this before endpoint_put() stores `next`. */
TALLY_NODISCARD enum tally_err endpoint_index_update(const struct entries *entries,
                                                     const char *endpoint,
                                                     const struct endpoint *next);
/* Write all entries of an endpoint that was registered below LEVEL_ENDPOINTS. */
TALLY_NODISCARD enum tally_err endpoint_index_build(const struct entries *entries,
                                                    const char *endpoint);

#endif
