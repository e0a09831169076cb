/* retracted_copies - The view of the retracted registrations that have content of a version or
 * of its inputs. Their claims could apply to the version if they had not been retracted.
 *
 * The entries must be able to list keys. Results live in their arena, and errors are those of
 * the entries and the reader. One thread. */
#ifndef VIEWS_RETRACTED_COPIES_H
#define VIEWS_RETRACTED_COPIES_H

#include <tally/client.h>

#include "governance/state/registration.h"

struct event;

/* Decodes the allowed event of a record into the arena. */
struct event_reader {
    enum tally_err (*read)(void *context, uint64_t index, struct arena *arena,
                           struct event *ret_event, struct tally_diag *diag);
    void *context;
};

enum { RETRACTED_COPIES_LISTED = 64 }; /* in a response */

/* In the order of the retractions. A retracted version is among its own copies. */
struct retracted_copies {
    uint32_t count;
    struct retracted_copy {
        const char *subject;
        const char *content_of; /* the version, or else its nearest input with that content */
        struct registration registration;
    } *items;
};
TALLY_NODISCARD enum tally_err retracted_copies_find(const struct entries *entries,
                                                     const char *version,
                                                     struct retracted_copies *ret_copies);
/* Set the `retractions` of a response. It resets `scratch`. */
TALLY_NODISCARD enum tally_err retracted_copies_put(struct event_reader events,
                                                    const struct entries *entries,
                                                    struct arena *scratch, const char *version,
                                                    struct tally_approvals_result *result);

#endif
