/* verbs - The table of what an action can do: its event, and its meaning for the oracle. */
#ifndef EXPLORER_VERBS_H
#define EXPLORER_VERBS_H

#include <stddef.h>

#include "explorer/history.h"

struct verb {
    const char *name;
    enum step_kind kind;
    const char *type; /* of the event; NULL if there is none */
    /* The event's subject. NULL stands for the action's subject. A path that ends with a slash
     * is completed with the action's person, model or environment. */
    const char *path;
    /* The members of the payload and further ones of the envelope, in JSON with single quotes.
     * events.c defines the variables. */
    const char *payload, *envelope;
    const char *target; /* the verb of the earlier step to which it refers by default */
    bool entirely, by_recipe, in_emergency; /* as in a step */
    bool lists_inputs, rotates;
};

extern const struct verb verbs[];
extern const size_t verbs_count;

/* NULL if there is no such verb. */
const struct verb *verb_named(const char *name);

#endif
