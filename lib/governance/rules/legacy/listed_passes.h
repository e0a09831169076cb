/* listed_passes - Finds the passes that an approval depends on below feature level 5: those
 * that its request lists. `event` is the stage.transitioned. Errors are those of the
 * entries. */
#ifndef GOVERNANCE_RULES_LEGACY_LISTED_PASSES_H
#define GOVERNANCE_RULES_LEGACY_LISTED_PASSES_H

#include "formats/event/event.h"
#include "governance/state/stage.h"
#include "governance/state/terms.h"

/* Add them to terms that already have their requirements. */
TALLY_NODISCARD enum tally_err legacy_terms_add_listed(const struct entries *entries,
                                                       const struct event *event,
                                                       const struct request *request,
                                                       struct terms *terms);
/* Note the environment, if later evaluations must be judged by thresholds of these terms. */
TALLY_NODISCARD enum tally_err legacy_terms_index(const struct entries *entries,
                                                  const struct event *event,
                                                  const struct terms *terms);

#endif
