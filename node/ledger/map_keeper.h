/* map_keeper - the map on the disk, so that no start has to make it of all entries.
 *
 * What it is    A file beside the store has the map as it was a while ago. The leaves that
 *               changed since are in STORE_META, written together with their entries. When they
 *               are many, a thread does what a start would do, with a map of its own, and saves
 *               that; then they are erased.
 * Never does    make anybody believe it: a map counts when it has the root that is asked for.
 *               Where the file fails, nothing but the time of a start is lost.
 * Invariant     The changes that are stored reach up to the last flush without a hole. So they
 *               lead to the same map from any file that is not older than the first of them.
 * Threads       One at a time. */
#ifndef LEDGER_MAP_KEEPER_H
#define LEDGER_MAP_KEEPER_H

#include "ledger/ledger_state.h"
#include "map/map.h"

/* The file follows after so many leaves; each keeper_note() counts as some more. */
enum { KEEPER_DUE = 16384, KEEPER_NOTE_WEIGHT = 8 };
/* Bytes of the file system that it does not take: a save is broken off before. */
enum { KEEPER_SPACE_LEFT = 640 << 20 };

struct map_keeper;

/* NULL without memory. That of a store without a path does nothing: `tallyd check` is to read
 * all entries, and a node that cannot write could not put damage right. */
struct map_keeper *keeper_open(struct store *store);
void keeper_stop(struct map_keeper *keeper);  /* saves are broken off; from any thread */
void keeper_close(struct map_keeper *keeper); /* stops it; NULL is accepted */

/* At a start: the map of the last flush, which has this root. *ret_map is NULL when the file
 * does not lead there. Errors, of the store: TALLY_E_CORRUPT, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err keeper_restore(struct map_keeper *keeper,
                                              const struct tally_hash *root,
                                              struct map **ret_map, struct tally_diag *diag);
/* Begin anew with the map of the last flush: write all of it, now. */
void keeper_renew(struct map_keeper *keeper, struct map *map);
/* The map changed without a note: write the file again after the next flush. */
void keeper_outdate(struct map_keeper *keeper);
/* The file is damaged: remove it. The diag says so. */
void keeper_give_up(struct map_keeper *keeper, struct tally_diag *diag);

/* These leaves change with the next flush. Errors, of both: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err keeper_note(struct map_keeper *keeper,
                                           struct ledger_state *state,
                                           const struct map_leaf *leaves, size_t count);
/* Before each flush, and after it. */
TALLY_NODISCARD enum tally_err keeper_flush(struct map_keeper *keeper,
                                            struct ledger_state *state);
void keeper_flushed(struct map_keeper *keeper, struct map *map);

/* True once for each time that the file could not be written. */
bool keeper_failed(struct map_keeper *keeper, struct tally_diag *ret_why);

#endif
