/* node_config_readers - The section `readers` of a node's configuration file.
 *
 *   readers:
 *     - {ca: readers.ca, crl: readers.crl, names: ["tally:full"], access: full}
 *     - {ca: serving.pem, access: gate}
 *
 * Without the section, anyone may read. docs/operations/read-access.md explains the rules. */
#ifndef CONFIG_NODE_CONFIG_READERS_H
#define CONFIG_NODE_CONFIG_READERS_H

#include "config/config.h"

enum { NODE_CONFIG_READERS_MAX = 32, NODE_CONFIG_READER_NAMES_MAX = 1024 };

/* The section that admits the certificates of `tally reader issue`. */
#define NODE_CONFIG_READERS_ISSUED                                                             \
    "readers:\n"                                                                               \
    "  - {ca: readers.ca, crl: readers.crl, names: [\"tally:full\"], access: full}\n"          \
    "  - {ca: readers.ca, crl: readers.crl, names: [\"tally:gate\"], access: gate}\n"

struct node_config_reader {
    struct config_location location;
    struct config_text ca, crl; /* `crl` is optional */
    struct config_texts names;  /* none: every certificate that `ca` issued */
    struct config_text access;  /* "full" or "gate" */
};

extern const struct config_table node_config_reader_table;

/* Add the faults of a list of struct node_config_reader that the table cannot express. */
void node_config_readers_check(struct config *config, const struct config_maps *readers);

#endif
