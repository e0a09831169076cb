/* recent_service - Finds which of some artifacts have served since a time, according to a node.
 *
 * An artifact has served if it was live, rolled out, observed or the target of an alias, in any
 * environment. An overdue observation counts until a record ends it. The results are unverified
 * responses. One thread. */
#ifndef STATUS_RECENT_SERVICE_H
#define STATUS_RECENT_SERVICE_H

#include "client/read/observations.h"
#include "program/region.h"

struct asked_model {
    MAP_OF(bool) versions;
};

/* Set the members before `artifacts`, which are borrowed, and zero the rest. */
struct recent_service {
    const struct observation_reader *reader;
    struct region *region;
    uint64_t since_ms;
    uint64_t from; /* the index of any record before that time, and the later the faster */

    MAP_OF(bool) artifacts; /* has it served? By manifest root in hexadecimal */
    MAP_OF(struct asked_model) models;
    struct event_terms roots;
};

/* Adds the artifact of a version. Only the aliases of that version's model are examined. */
void recent_service_ask(struct recent_service *recent, const char *version,
                        const struct tally_hash *root);
/* Errors: those of search_each(), after which an answer can be a false no. */
TALLY_NODISCARD enum tally_err recent_service_read(struct recent_service *recent);
bool recent_service_has(const struct recent_service *recent, const struct tally_hash *root);

#endif
