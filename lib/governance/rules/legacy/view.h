/* view - Fills the parts of a policy view that come from the state of feature levels 1 to 3.
 * Errors are those of the entries. */
#ifndef GOVERNANCE_RULES_LEGACY_VIEW_H
#define GOVERNANCE_RULES_LEGACY_VIEW_H

#include "governance/rules/view.h"

/* The tier and the makers of the weights, for an approval. */
TALLY_NODISCARD enum tally_err legacy_view_weights(struct view_maker *maker);
/* The worst state of the bases and of the data sets. */
TALLY_NODISCARD enum tally_err legacy_view_inputs(struct view_maker *maker);
/* The states quarantined, revoked and tainted. Call it after legacy_view_inputs(). */
TALLY_NODISCARD enum tally_err legacy_view_states(struct view_maker *maker);

#endif
