/* recipe - Stores recipes with their approvals, and the origin of the subjects that a recipe
 * constrains (entry.h). Only decisions read these entries. An eligibility answer needs just the
 * terms of the approval and the state of the recipe's subject, which a status proof contains.
 *
 *   key                 value
 *   'R' recipe/<name>   struct recipe_entry
 *   'Q' path            struct origin of a data set, a run, or a version that names a run
 *   'Q' 0, event hash   the manifest root of the code that this event registered */
#ifndef GOVERNANCE_STATE_RECIPE_H
#define GOVERNANCE_STATE_RECIPE_H

#include "governance/state/auth_chain.h"
#include "governance/state/stage.h"
#include "governance/state/value.h"

enum { RECIPE_APPROVALS_MAX = 32 };

struct recipe_entry {
    struct bytes proposal; /* the encoded recipe.proposed event; empty: there is no recipe */
    struct parties by;     /* of that event */
    uint32_t approvals_count;
    /* The newest one of each person. A NUL must follow the bytes of `by`. */
    struct approval approvals[RECIPE_APPROVALS_MAX];
};
TALLY_NODISCARD enum tally_err recipe_entry_get(const struct entries *entries, const char *path,
                                                struct recipe_entry *ret_entry);
TALLY_NODISCARD enum tally_err recipe_entry_put(const struct entries *entries, const char *path,
                                                const struct recipe_entry *entry);

/* Who recorded a subject, and how. Strings are never NULL. */
struct origin {
    struct origin_step {
        const char *actor;                /* principal/<id>; "": it was not recorded */
        struct auth_chain_item signature; /* the actor's key rotation chain, and the record */
    } registered, completed;              /* only a run is completed */
    const char *run;                      /* of a version: its path */
    bool pickle;                          /* of a version */
    bool uninspected;   /* of a version; false if it was registered below feature level 9 */
    struct hashes code; /* of a run: the manifest roots of its code */
};
TALLY_NODISCARD enum tally_err origin_get(const struct entries *entries, const char *path,
                                          struct origin *ret_origin);
TALLY_NODISCARD enum tally_err origin_put(const struct entries *entries, const char *path,
                                          const struct origin *origin);

/* Zeros if the event registered no code. */
TALLY_NODISCARD enum tally_err code_root_get(const struct entries *entries,
                                             const struct tally_hash *event,
                                             struct tally_hash *ret_root);
TALLY_NODISCARD enum tally_err code_root_put(const struct entries *entries,
                                             const struct tally_hash *event,
                                             const struct tally_hash *root);

#endif
