/* dependence - Adds a retraction to the authorisation chain of each promotion that it may have
 * made possible. No answer reads the index below. Errors are those of the entries.
 *
 *   key                              value
 *   'J' "mistaken", 0, content key   names: the retracted subjects with this content */
#ifndef RETRACTION_DEPENDENCE_H
#define RETRACTION_DEPENDENCE_H

#include "governance/rules/module.h"

/* Index the subject of an allowed retraction by its content. */
govern_step retraction_dependence_change;
/* Extend the chain of a promotion. Call it after policies_gather(). */
govern_step retraction_dependence_gather;

#endif
