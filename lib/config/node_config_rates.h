/* node_config_rates - The section `rate_limits` of a node's configuration file.
 *
 *   rate_limits:
 *     default: {events_per_second: 50, burst: 500}
 *     principals:
 *       - {name: importer, events_per_second: 5000}
 *
 * Texts live in the config that was read. A struct belongs to one thread at a time. */
#ifndef CONFIG_NODE_CONFIG_RATES_H
#define CONFIG_NODE_CONFIG_RATES_H

#include "config/config.h"

enum { NODE_CONFIG_RATES_MAX = 1024 }; /* entries of `principals` */

struct node_config_rate {
    struct config_location location; /* line 0: no limit */
    struct config_number events_per_second, burst;
    struct config_text name; /* unset for the default */
};

struct node_config_rates {
    struct config_location location;
    struct node_config_rate others; /* the key `default` */
    struct config_maps principals;  /* of struct node_config_rate */
};

extern const struct config_table node_config_rates_table;

/* Add the faults that the table cannot express to `config`. */
void node_config_rates_check(struct config *config, const struct node_config_rates *rates);
/* Return the burst in events, which defaults to the events of one second. */
uint32_t node_config_burst(const struct node_config_rate *rate);
/* Return the name of an entry of `principals`, without the optional prefix "principal/". */
const char *node_config_principal(const struct node_config_rate *rate);

#endif
