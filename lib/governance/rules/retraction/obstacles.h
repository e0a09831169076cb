/* obstacles - Finds what prevents the retraction of a registration, and words it for the
 * denial. Errors are those of the entries. */
#ifndef RETRACTION_OBSTACLES_H
#define RETRACTION_OBSTACLES_H

#include "governance/eligibility/inquiry.h"
#include "governance/rules/retraction/catalogue.h"

/* Initialise it with zeros. */
struct obstacles {
    uint32_t count, listed_count;
    char text[960];         /* as many as fit, separated by "; " */
    struct indexes endings; /* the records without which there would be further obstacles */
};

/* Add the approvals of the subject, where it serves, and the subjects that name it. */
TALLY_NODISCARD enum tally_err obstacles_of_use(const struct entries *entries,
                                                const struct catalogue *catalogue,
                                                const struct catalogued *subject,
                                                struct obstacles *obstacles);
/* Add each finding that concerns or binds a subject now, and would not in the state `after`.
 * `changed` is the result of rebuild_around() on that state. */
TALLY_NODISCARD enum tally_err obstacles_of_findings(const struct inquiry *now,
                                                     const struct entries *after,
                                                     const struct catalogue *catalogue,
                                                     struct hashes changed,
                                                     struct obstacles *obstacles);

#endif
