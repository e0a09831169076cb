#include "run/rate_limits.h"

static struct rate_limit rate_of(const struct node_config_rate *rate)
{
    return (struct rate_limit){(uint32_t)rate->events_per_second.value,
                               node_config_burst(rate)};
}

struct rate_limits rate_limits_of(const struct node_config_rates *rates,
                                  struct rate_override overrides[NODE_CONFIG_RATES_MAX])
{
    const struct node_config_rate *principals = rates->principals.items;

    for (uint32_t i = 0; i < rates->principals.count; i++)
        overrides[i] = (struct rate_override){node_config_principal(&principals[i]),
                                              rate_of(&principals[i])};
    return (struct rate_limits){rate_of(&rates->others), overrides, rates->principals.count};
}
