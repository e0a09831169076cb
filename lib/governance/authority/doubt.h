/* doubt - what does not count because a key was stolen.
 *
 * A key has a number, its *line*, which the key that takes its place by rotation keeps. The
 * basis of a record (basis.h) says for each line the newest record that it signed and on which
 * this one rests: the record itself for those who signed it, and whatever made their
 * registrations, keys and roles. So a lookup answers whether a record is in doubt: does a line
 * that was stolen stand in its basis with a record from the theft on? No record is ever visited
 * when a key is revoked. */
#ifndef STANDING_DOUBT_H
#define STANDING_DOUBT_H

#include "event/level.h"
#include "governance/state/governance.h"
#include "governance/state/people.h"
#include "governance/state/results.h"

/* What was signed by stolen keys. */
struct doubts {
    uint64_t from;               /* no record before this one is in doubt; 0: none is at all */
    uint32_t line;               /* one more line, that is not kept as stolen yet, and ... */
    uint64_t since;              /* ... since when it would be; line 0: none */
    bool answers;                /* also what takes back a result: from feature level 3 on */
    bool keeps_pass_retractions; /* but not what takes back a pass: from feature level 4 on */
};

static inline struct doubts doubts_of(const struct governance *governance)
{
    return (struct doubts){.from = governance->doubt_from,
                           .answers = governance->level >= LEVEL_STANDING,
                           .keeps_pass_retractions = governance->level >= LEVEL_ELIGIBILITY};
}

/* Does record `index` rest on a signature of a stolen key? */
TALLY_NODISCARD enum tally_err doubt_record(const struct entries *entries,
                                            const struct doubts *doubts, uint64_t index,
                                            bool *ret_in_doubt);
/* The same for a record that ends a finding, which can be a release of any feature level. */
TALLY_NODISCARD enum tally_err doubt_ending(const struct entries *entries,
                                            const struct doubts *doubts, uint64_t index,
                                            bool *ret_in_doubt);
/* Take from a principal, which must not be put back then, what rests on one: roles, where it
 * belongs, the end of a suspension. *ret_known: its registration does not. */
TALLY_NODISCARD enum tally_err doubt_principal(const struct entries *entries,
                                               const struct doubts *doubts,
                                               struct principal *principal, bool *ret_known);
/* Was this event taken back, by somebody who counts? */
TALLY_NODISCARD enum tally_err doubt_retracted(const struct entries *entries,
                                               const struct doubts *doubts,
                                               const struct tally_hash *event,
                                               bool *ret_retracted);
/* Result number `number` about these bytes, and whether it was taken back or does not count. */
TALLY_NODISCARD enum tally_err doubt_result(const struct entries *entries,
                                            const struct doubts *doubts,
                                            const struct tally_hash *root, uint32_t number,
                                            struct result *ret_result, bool *ret_retracted);

#endif
