#include "config/node_config_readers.h"

#include <string.h>

enum { PATH_MAX_SIZE = 1024 };

static const char *const levels[] = {"full", "gate", NULL};

static const struct config_field fields[] = {
    {.key = "ca",
     .type = CONFIG_PATH,
     .required = true,
     .min = 1,
     .max = PATH_MAX_SIZE,
     .offset = offsetof(struct node_config_reader, ca)},
    {.key = "crl",
     .type = CONFIG_PATH,
     .min = 1,
     .max = PATH_MAX_SIZE,
     .offset = offsetof(struct node_config_reader, crl)},
    {.key = "names",
     .type = CONFIG_TEXTS,
     .min = 1,
     .max = NODE_CONFIG_READER_NAMES_MAX,
     .offset = offsetof(struct node_config_reader, names)},
    {.key = "access",
     .type = CONFIG_CHOICE,
     .required = true,
     .offset = offsetof(struct node_config_reader, access),
     .choices = levels},
};
const struct config_table node_config_reader_table = {fields, sizeof fields / sizeof fields[0],
                                                      sizeof(struct node_config_reader)};

static bool same(const struct config_text *a, const struct config_text *b)
{
    return a->text == NULL || b->text == NULL ? a->text == b->text
                                              : strcmp(a->text, b->text) == 0;
}

void node_config_readers_check(struct config *config, const struct config_maps *readers)
{
    const struct node_config_reader *all = readers->items;

    for (uint32_t i = 0; i < readers->count; i++) {
        for (uint32_t k = 0; k < i; k++) {
            if (all[i].ca.text != NULL && same(&all[i].ca, &all[k].ca) &&
                !same(&all[i].crl, &all[k].crl))
                config_fault(config, all[i].location,
                             "rules with the same 'ca' must have the same 'crl', or one of "
                             "them would admit a revoked certificate");
        }
    }
}
