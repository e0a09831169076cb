/* pack_authors - The authors of a version as far as a pack's account knows them, and which
 * passes they therefore cannot use to end a failure. The writer and the verifier share it.
 *
 * It knows the actors of the registration and of the training run, and those whom they name.
 * Released pages are frozen, so the run counts only if the ledger has reached feature level 8.
 * One thread. */
#ifndef PACK_PACK_AUTHORS_H
#define PACK_PACK_AUTHORS_H

#include "formats/event/event.h"
#include "program/region.h"

struct pack_authors {
    MAP_OF(bool) principals; /* the value is false for one who is only a named author */
};

/* Return the feature level at which this allowed event puts the ledger, or 0. */
uint32_t pack_level_set_by(const struct event *event);
/* Add the authors from a version's registration. The names are copied into the region. */
void pack_authors_add(struct region *region, const struct event *event,
                      struct pack_authors *to);
/* Likewise from an allowed event of its run, in record `index`. `since` is the first record of
 * a level with named authors, or UINT64_MAX. */
void pack_authors_add_run(struct region *region, const struct event *event, uint64_t index,
                          uint64_t since, struct pack_authors *to);
/* An author's pass clears only its recorder's own failure, or that of an author who is not
 * merely named. */
bool pack_pass_clears(const struct pack_authors *authors, const char *passed_by,
                      const char *failed_by);

#endif
