/* related - Finds, in a graph of forms.h, the other forms of the versions that a stop names.
 * It makes no request. One thread. */
#ifndef FORMS_RELATED_H
#define FORMS_RELATED_H

#include "client/workflow/forms/forms.h"

enum relation {
    RELATION_NONE,
    RELATION_SOURCE,     /* the stopped version was converted from it */
    RELATION_CONVERSION, /* it was converted from the stopped version */
    RELATION_COPY,       /* it has the same weights */
    RELATION_SIBLING,    /* other conversions and copies link the two */
    RELATION_PROMPTS,    /* it adds prompts to one of these, in the same model */
    RELATION_NAMESAKE,   /* only their names link them */
    RELATION_FORMAT,     /* only their formats link them */
    RELATION_ADAPTERS,   /* of two bases: they have forms of the same adapter */
};

/* What a stop means for one version. */
struct related {
    enum relation relation;
    const struct form *stopped; /* to which it has that relation */
    bool is_reached;            /* the rules are expected to stop it too */
};

/* `input` is the registration of the base or the data set that `stop` is about, and is ignored
 * for a version. Returns an item for each version of the graph; NULL without memory. */
struct related *related_find(const struct forms *forms, const struct event *stop,
                             const struct tally_hash *input, struct arena *arena);

#endif
