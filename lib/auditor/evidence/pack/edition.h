/* edition - Tells how the editions of an evidence pack differ.
 *
 * A page states its edition, and a verifier generates it again in that edition. Any change to
 * the output for the same records therefore needs a new edition, and a row in edition_table.h.
 * Older editions must stay, because packs are kept for years. Code asks for a difference by its
 * name, and does not compare the numbers. Thread-safe. */
#ifndef PACK_EDITION_H
#define PACK_EDITION_H

#include <stdbool.h>
#include <stdint.h>

enum {
    PACK_EDITION_UNKNOWN = 0, /* the header of the page could not be read */
    PACK_EDITION = 7,         /* of the packs that this release writes */
};

enum edition_difference {
#define DIFFERENCE(name, first, before) EDITION_##name,
#include "auditor/evidence/pack/edition_table.h"
#undef DIFFERENCE
};

/* Can this release generate the page of this edition? */
static inline bool edition_is_known(uint32_t edition)
{
    return edition != PACK_EDITION_UNKNOWN && edition <= PACK_EDITION;
}

/* Do the packs of this edition have this behaviour? PACK_EDITION_UNKNOWN has none. */
static inline bool edition_has(uint32_t edition, enum edition_difference difference)
{
    static const uint8_t first_editions[] = {
#define DIFFERENCE(name, first, before) first,
#include "auditor/evidence/pack/edition_table.h"
#undef DIFFERENCE
    };

    return edition >= first_editions[difference];
}

#endif
