#include "config/node_config_rates.h"

#include <string.h>

#include "base/limits.h"

enum { EVENTS_PER_SECOND_MAX = 1000 * 1000, BURST_MAX = 100 * 1000 * 1000 };

static const struct config_field rate_fields[] = {
    {.key = "events_per_second",
     .type = CONFIG_NUMBER,
     .required = true,
     .min = 1,
     .max = EVENTS_PER_SECOND_MAX,
     .offset = offsetof(struct node_config_rate, events_per_second)},
    {.key = "burst",
     .type = CONFIG_NUMBER,
     .min = 1,
     .max = BURST_MAX,
     .offset = offsetof(struct node_config_rate, burst)},
    {.key = "name",
     .type = CONFIG_TEXT,
     .required = true,
     .min = 1,
     .max = LIMIT_SUBJECT_SIZE,
     .offset = offsetof(struct node_config_rate, name)},
};
enum { RATE_FIELDS = sizeof rate_fields / sizeof rate_fields[0] };

static const struct config_table principal_table = {rate_fields, RATE_FIELDS,
                                                    sizeof(struct node_config_rate)};
/* The default has every field except the name. */
static const struct config_table default_table = {rate_fields, RATE_FIELDS - 1,
                                                  sizeof(struct node_config_rate)};

static const struct config_field rates_fields[] = {
    {.key = "default",
     .type = CONFIG_MAP,
     .offset = offsetof(struct node_config_rates, others),
     .table = &default_table},
    {.key = "principals",
     .type = CONFIG_MAPS,
     .max = NODE_CONFIG_RATES_MAX,
     .offset = offsetof(struct node_config_rates, principals),
     .table = &principal_table},
};
const struct config_table node_config_rates_table = {
    rates_fields, sizeof rates_fields / sizeof rates_fields[0],
    sizeof(struct node_config_rates)};

uint32_t node_config_burst(const struct node_config_rate *rate)
{
    return (uint32_t)(rate->burst.value != 0 ? rate->burst.value
                                             : rate->events_per_second.value);
}

const char *node_config_principal(const struct node_config_rate *rate)
{
    static const char prefix[] = "principal/";
    const char *name = rate->name.text;

    return strncmp(name, prefix, sizeof prefix - 1) == 0 ? name + sizeof prefix - 1 : name;
}

void node_config_rates_check(struct config *config, const struct node_config_rates *rates)
{
    const struct node_config_rate *all = rates->principals.items;

    for (uint32_t i = 0; i < rates->principals.count; i++) {
        if (all[i].name.text == NULL) continue;
        const char *name = node_config_principal(&all[i]);

        if (name[0] == '\0' || strpbrk(name, "/ *") != NULL)
            config_fault(config, all[i].name.location,
                         "'%.80s' is not the name of a principal, such as ci or principal/ci",
                         all[i].name.text);
        for (uint32_t j = 0; j < i; j++)
            if (all[j].name.text != NULL && strcmp(name, node_config_principal(&all[j])) == 0)
                config_fault(config, all[i].name.location, "'%.80s' appears twice",
                             all[i].name.text);
    }
}
