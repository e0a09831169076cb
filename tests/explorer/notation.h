/* notation - A parser for the actions and questions that world.yaml describes.
 *
 * A mistake ends the process. Texts must live as long as the world. Not thread-safe. */
#ifndef EXPLORER_NOTATION_H
#define EXPLORER_NOTATION_H

#include "explorer/world.h"

#define DAY_MS UINT64_C(86400000)

/* Equal texts give the same action, which the world owns. */
const struct action *notation_action(struct world *world, const char *text);
struct history_question notation_question(const struct world *world, const char *text);

#endif
