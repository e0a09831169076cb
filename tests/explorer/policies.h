/* policies - Translates a policy of world.yaml for the ledger and for the oracle.
 *
 * Both forms come from one description, so they cannot differ. Not thread-safe. */
#ifndef EXPLORER_POLICIES_H
#define EXPLORER_POLICIES_H

#include "explorer/world.h"

struct policy_row {
    struct config_location location;
    struct config_text name, further_rule;
    struct config_maps permits;
    struct config_number votes, excludes_authors, needs_pass, valid_days, grace_days;
};
extern const struct config_table policy_row_table;

/* The result lives in the world's arena. A mistake ends the process. */
struct world_policy policies_translate(const struct world *world, const struct policy_row *row);

#endif
