/* catalogue - A list of all registered bases, data sets, versions and runs, in memory.
 *
 * The state leads only from a subject to its inputs. A retraction needs the other direction,
 * and is rare enough to read every registration. The list lives in the entries' arena; errors
 * are those of the entries. */
#ifndef RETRACTION_CATALOGUE_H
#define RETRACTION_CATALOGUE_H

#include "base/map.h"
#include "formats/event/event.h"
#include "governance/state/hash_index.h"
#include "governance/state/registration.h"

struct catalogued {
    const char *path;
    enum event_subject_kind kind;
    /* For a completed run, `root` is its output and `index` the record of its completion. */
    struct registration registration;
    bool counts; /* registration_counts(); for a run, that of every version that names it */
};

struct catalogue {
    uint32_t count;
    struct catalogued *items; /* in the order of registration.index */
    MAP_OF(uint32_t) positions;
};

/* The entries must be able to list keys. */
TALLY_NODISCARD enum tally_err catalogue_read(const struct entries *entries,
                                              struct catalogue *ret_catalogue);
/* Find a subject. TALLY_E_CORRUPT: it is not registered. */
TALLY_NODISCARD enum tally_err catalogue_find(const struct entries *entries,
                                              const struct catalogue *catalogue,
                                              const char *path,
                                              struct catalogued **ret_subject);
/* Clear `counts` of a subject and of its run. */
TALLY_NODISCARD enum tally_err catalogue_discount(const struct entries *entries,
                                                  const struct catalogue *catalogue,
                                                  struct catalogued *subject);

/* Is the subject's root, or one of its first `count` keys, among the contents? */
bool catalogued_is_among(const struct catalogued *subject, uint32_t count,
                         struct hash_index *contents);
/* Add its root and its own keys to the contents. */
TALLY_NODISCARD enum tally_err catalogued_add_to(const struct catalogued *subject,
                                                 struct hash_index *contents);

#endif
