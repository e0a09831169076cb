/* cross_check - Repeats a player's history through ledger_apply(), and asks the node, the
 * verifier of a status proof and a replay. An error ends the process. */
#ifndef EXPLORER_CROSS_CHECK_H
#define EXPLORER_CROSS_CHECK_H

#include "explorer/player.h"

/* Adds the answers of the proof and the replay to the last step, unless it is denied. Returns a
 * static text if the node's decisions or answers are not the player's, and otherwise NULL. */
const char *cross_check(struct player *player);

#endif
