/* miss_phrases - The words by which a dry run's `why` says that a result misses a threshold.
 *
 * Released clients search for them, so they must not change. Other code reads the field `miss`
 * of the response. */
#ifndef EVENT_MISS_PHRASES_H
#define EVENT_MISS_PHRASES_H

#define MISS_FAILS       "as a failed evaluation"                   /* for every miss */
#define MISS_OF_APPROVAL "misses a threshold of a current approval" /* and not of the policy */
#define MISS_BREACHES    "counts this report as" /* only if the report is allowed */

#endif
