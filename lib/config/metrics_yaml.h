/* metrics_yaml - Parses a YAML list of thresholds, for policies and other files (config.h).
 *
 *   metrics: [{name: auc, at_least: 0.8, max_drop: 0.01}, {name: tpr, max_gap: 0.05}]
 *
 * Numbers are read from their text, so they are exact. One thread per config. */
#ifndef CONFIG_METRICS_YAML_H
#define CONFIG_METRICS_YAML_H

#include "config/config.h"
#include "formats/event/threshold.h"

extern const struct config_table metrics_yaml_threshold_table;
/* The field of a table for such a list. `member` is a struct config_maps. */
#define METRICS_YAML_THRESHOLDS(name, structure, member, needed)                               \
    {.key = (name),                                                                            \
     .type = CONFIG_MAPS,                                                                      \
     .table = &metrics_yaml_threshold_table,                                                   \
     .required = (needed),                                                                     \
     .min = 1,                                                                                 \
     .max = THRESHOLDS_MAX,                                                                    \
     .offset = offsetof(structure, member)}

/* Convert the list, which may be absent, to a valid list in the arena. An invalid entry is
 * reported as a fault of the config, as are max_drop and max_rise unless `relative` is true.
 * Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err metrics_yaml_thresholds(struct config *config,
                                                       const struct config_maps *raw,
                                                       bool relative, struct arena *arena,
                                                       struct thresholds *ret_thresholds);
/* The same for measured values, such as [{name: tpr, group: sex=female, value: 0.9}]. */
extern const struct config_table metrics_yaml_metric_table;
TALLY_NODISCARD enum tally_err metrics_yaml_metrics(struct config *config,
                                                    const struct config_maps *raw,
                                                    struct arena *arena,
                                                    struct metrics *ret_metrics);
/* Convert a number. Returns false if it is absent, and after reporting a fault. */
bool metrics_yaml_number(struct config *config, const struct config_text *text,
                         struct decimal *ret_number);

#endif
