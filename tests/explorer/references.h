/* references - Finds the earlier steps to which an action refers. */
#ifndef EXPLORER_REFERENCES_H
#define EXPLORER_REFERENCES_H

#include "explorer/player.h"

/* Complete the next step and its move's particulars from the player's history. Returns false if
 * something is missing, or if a word such as `oldest` would make no difference. */
bool references_find(const struct player *player, struct step *step, struct move *move);

#endif
