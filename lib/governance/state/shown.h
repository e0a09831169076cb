/* shown - the entries that a ledger can show to who has none: those that standing_find() asks
 * for (governance/eligibility/legacy/standing.h), each a leaf of the ledger's map (map/map.h).
 *
 * From feature level 3 on the map's root is in the ledger's records. So a key or a value that
 * is encoded in another way needs a new level; docs/formats.md describes them. What is shown of
 * a subject is what its topic begins with: its list grows with every event below it.
 *
 * Place         SHA-256(key), its first 3 bytes replaced by those of SHA-256(group): entries
 *               that are read together lie together, and a proof of them is short.
 *
 *   group                      of
 *   the 32 bytes               a, f, l, v and the x of bytes: what is known of them
 *   model/<m>, or the like     s, V, x and X of a subject: the first two words of its path
 *   "ledger"                   g, r, and of y thefts and notes of policies: few, or all alike
 *   the key                    every other */
#ifndef ENTRY_SHOWN_H
#define ENTRY_SHOWN_H

#include "governance/state/entry.h"
#include "map/map_proof.h"

/* With which their keys begin. */
static const char shown_letters[] = "VXafglrsvxy";
/* Does the map have entries with this key? */
bool shown(struct bytes key);
/* What the map has of the value of such a key; data is NULL when that is nothing. */
struct bytes shown_part(struct bytes key, struct bytes value);
/* The same as a whole value, for those who decode one; data is NULL without memory. */
struct bytes shown_value(struct bytes key, struct bytes part, struct arena *arena);
/* The leaf of such a key with what is shown of its value; data NULL: an empty place. */
void shown_leaf(struct bytes key, struct bytes part, struct map_leaf *ret_leaf);

#endif
