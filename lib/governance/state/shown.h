/* shown - the state entries that a status proof can contain. Each is a leaf of the state tree
 * (map/map.h).
 *
 * From feature level 3 on, the root of that tree is in the ledger's records. A key or a value
 * with another encoding therefore needs a new level; docs/present.md describes them. Of a
 * subject only the beginning of its topic is shown, because its list grows with every event
 * below it. At level 4 the entries of state/legacy stay in the tree and no longer change.
 *
 * The position of a leaf is SHA-256(key), with its first 3 bytes replaced by those of
 * SHA-256(group). Entries that are read together are then neighbours, and their proof is short.
 *
 *   group           entries
 *   the 32 bytes    a, f, l, v, P, U, W, and the x of an artifact
 *   model/<m> etc.  s, V, x, X, T, and the N and O of a model: the first two path segments
 *   "ledger"        g, r, every other N and O, and the y of thefts and policies
 *   the key         every other
 *
 * N, O and T also take their next 3 bytes from SHA-256(subgroup). For a model or a subject
 * below it, the subgroup is the key of that subject's s. For any other it is the entry's
 * letter. */
#ifndef ENTRY_SHOWN_H
#define ENTRY_SHOWN_H

#include "governance/state/entry.h"
#include "map/map_proof.h"

/* With which their keys begin. */
static const char shown_letters[] = "NOPTUVWXYafglrsvxy";
/* The feature level from which the state tree has the entry with this key; 0: it never has. */
uint32_t shown_since(struct bytes key);
/* Does the state tree have the entry with this key at some level? */
static inline bool shown(struct bytes key)
{
    return shown_since(key) != 0;
}
/* What the map has of the value of such a key; data is NULL when that is nothing. */
struct bytes shown_part(struct bytes key, struct bytes value);
/* The same as a whole value, for those who decode one; data is NULL without memory. */
struct bytes shown_value(struct bytes key, struct bytes part, struct arena *arena);
/* The leaf of such a key with what is shown of its value; data NULL: an empty place. */
void shown_leaf(struct bytes key, struct bytes part, struct map_leaf *ret_leaf);

#endif
