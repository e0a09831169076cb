/* rate_limits - Converts the configuration file's rate limits into those of core/rates.h. */
#ifndef RUN_RATE_LIMITS_H
#define RUN_RATE_LIMITS_H

#include "config/node_config.h"
#include "core/rates.h"

/* The result borrows `overrides`, which the function fills, and the names in `rates`. */
struct rate_limits rate_limits_of(const struct node_config_rates *rates,
                                  struct rate_override overrides[NODE_CONFIG_RATES_MAX]);

#endif
