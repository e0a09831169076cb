/* measurements - Stores the metrics of evaluations beside their results (entry.h, results.h).
 *
 *   key                             value
 *   'M' list, number u16            struct measurement of the result with this number */
#ifndef GOVERNANCE_STATE_MEASUREMENTS_H
#define GOVERNANCE_STATE_MEASUREMENTS_H

#include "formats/event/threshold.h"
#include "governance/state/results.h"
#include "governance/state/value.h"

struct measurement {
    uint64_t index; /* of its record */
    struct tally_hash test_digest;
    bool contested; /* a principal other than its recorder retracted the result */
    struct metrics metrics;
};
/* Read the measurement of `result`, which has this number. Zeros if it has no metrics. */
TALLY_NODISCARD enum tally_err measurement_get(const struct entries *entries,
                                               const struct result *result, uint32_t number,
                                               struct measurement *ret_measurement);
TALLY_NODISCARD enum tally_err measurement_put(const struct entries *entries,
                                               const struct tally_hash *root, uint32_t number,
                                               const struct measurement *measurement);
/* Does that result have every metric of the thresholds, and meet the absolute ones? For
 * approvals that were granted below feature level 5. */
TALLY_NODISCARD enum tally_err measurement_meets(const struct entries *entries,
                                                 const struct result *result, uint32_t number,
                                                 const struct thresholds *thresholds,
                                                 bool *ret_meets);

/* Metrics inside another entry. A known number of samples follows them as a metric without a
 * name, so a list without one is stored as at feature level 4. */
void value_metrics(struct value_reader *reader, struct metrics *ret_metrics);
void value_put_metrics(struct bytes_writer *writer, const struct metrics *metrics);
/* Thresholds inside another entry. An invalid list puts the reader into its error state. */
void value_thresholds(struct value_reader *reader, struct thresholds *ret_thresholds);
void value_put_thresholds(struct bytes_writer *writer, const struct thresholds *thresholds);

#endif
