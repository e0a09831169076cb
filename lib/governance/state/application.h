/* application - Stores the bases behind hosted identifiers, and the applications against which
 * findings were recorded (entry.h). These entries exist from feature level 6 on.
 *
 *   key                                                  value
 *   'E' "hosted-base/", content key in hex, 0, place     the path of a base
 *   'J' 's', 0, model, 0, content key of the weights     names of applications */
#ifndef GOVERNANCE_STATE_APPLICATION_H
#define GOVERNANCE_STATE_APPLICATION_H

#include "formats/event/hosted.h"
#include "governance/state/registration.h"

/* A hosted subject's identifier, with its content key followed by those of wider names. */
struct identifier {
    struct hosted hosted;
    uint32_t count; /* 0: the subject is not hosted */
    struct tally_hash keys[2];
};
struct identifier identifier_of(const struct registration *registration);

/* A place is an environment, for the base of the newest approval there, or one of these. */
#define PLACE_ANYWHERE   "*" /* the base of the newest approval in any environment */
#define PLACE_REGISTERED "=" /* the first base that has the identifier itself */
/* *ret_base is NULL if there is none. */
TALLY_NODISCARD enum tally_err hosted_base_get(const struct entries *entries,
                                               const struct tally_hash *key, struct bytes place,
                                               const char **ret_base);
TALLY_NODISCARD enum tally_err hosted_base_put(const struct entries *entries,
                                               const struct tally_hash *key, struct bytes place,
                                               const char *base);

enum { APPLICATIONS_FAULTED_MAX = 256 }; /* further ones are not listed */
/* The applications of the version's model, on these weights, that ever had a finding. */
TALLY_NODISCARD enum tally_err faulted_get(const struct entries *entries, const char *version,
                                           const struct tally_hash *weights,
                                           struct names *ret_applications);
TALLY_NODISCARD enum tally_err faulted_add(const struct entries *entries, const char *version,
                                           const struct tally_hash *weights);

#endif
