/* planted - Plants errors, failed assertions and overruns in the rules.
 *
 * The linker routes the accesses to the state and the decisions through this file. Each call
 * stack that reaches one of them is a point, so a new module of the rules needs no change here.
 * Not thread-safe. */
#ifndef LIMITS_PLANTED_H
#define LIMITS_PLANTED_H

#include <jansson.h>

#include "governance/rules/decide.h"

/* The verdict of the newest decision. Static. */
const struct decide_verdict *planted_last_verdict(void);
/* Try the event with each kind of fault at each point that no earlier event has reached, and
 * return the number of refusals. A fault that is not contained ends the process. */
unsigned planted_try_all(json_t *template);

#endif
