/* metric_ranges - Summarises the metrics of any number of results in bounded space.
 *
 * If one of the results misses a limit, so does the summary, for any limit and any baseline.
 * Results share a range if they have the same metrics, and their numbers of samples have the
 * same number of bits. The range has the largest of those numbers, so it can make the miss of a
 * slightly smaller run conclusive. Otherwise it misses only the limits that one of its results
 * misses.
 *
 * Lists live in the arena and borrow the texts of the metrics. Thread-safe. */
#ifndef STATE_METRIC_RANGES_H
#define STATE_METRIC_RANGES_H

#include "governance/state/results.h"

enum { METRIC_RANGES_MAX = 16 };
/* The lowest values, the highest values, and for each name those with the widest gap. */
enum range_side { RANGE_LOW, RANGE_HIGH, RANGE_WIDEST, RANGE_SIDES };

struct metric_ranges {
    bool is_incomplete; /* a result did not fit */
    uint32_t count;
    struct metric_range {
        struct metrics sides[RANGE_SIDES];
    } *items;
};

/* Do both have the same names and groups, in the same order? */
bool metrics_same_names(const struct metrics *a, const struct metrics *b);
/* Add the metrics of a result. Sets *changed if the summary changes. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err metric_ranges_add(struct arena *arena,
                                                 struct metric_ranges *ranges,
                                                 const struct metrics *metrics, bool *changed);
/* The values of a range that are the least favourable for a limit of this kind. */
const struct metrics *metric_range_worst(const struct metric_range *range,
                                         enum threshold_kind kind);
void value_metric_ranges(struct codec *codec, struct metric_ranges *ranges);

#endif
