/* scales - Finds a limit that is met while one number is a fraction and another is in per cent.
 *
 * The ledger compares plain numbers, so this module guesses from the values and from the name
 * of the metric. docs/reference/policy-language.md, "Fractions and per cent", states the cases.
 * The findings are only warnings. Pure and thread-safe. */
#ifndef READ_SCALES_H
#define READ_SCALES_H

#include "formats/event/threshold.h"

enum { SCALES_TEXT_SIZE = 2 * THRESHOLD_TEXT_SIZE };

/* Could scales_doubt() return true for these metrics and some threshold? */
bool scales_may_matter(const struct metrics *metrics);
/* If the metrics meet the threshold on what seems to be another scale, write a sentence that
 * says so and return true. `baseline` is as for thresholds_judge(), and `baseline_of` is the
 * version that it belongs to. */
bool scales_doubt(const struct threshold *threshold, const struct metrics *metrics,
                  const struct metrics *baseline, const char *baseline_of,
                  char ret_text[SCALES_TEXT_SIZE]);

#endif
