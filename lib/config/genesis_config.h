/* genesis_config - Parses the YAML file that `tally genesis new` reads.
 *
 *   name: acme                              the ledger's name
 *   members:
 *     - {name: n1, site: berlin, key: n1.key.pub}
 *   nodes:                                  instead of members: the lines of `tallyd setup`
 *     - n1,berlin,...
 *   root:
 *     threshold: 1
 *     keys: [root.pub]
 *   principals:
 *     - {id: author, kind: human, keys: [author.pub], roles: [author]}
 *   policy: default                         a built-in policy or a file; defines the roles
 *   feature_level: 1                        by default, the newest level
 *
 * Key files are the .pub files from `tallyd keygen` (for members) and `tally keygen` (for the
 * others). Relative paths start at the file's folder. The code that builds the genesis checks
 * the meaning of the names and reports errors with config_fault(). */
#ifndef CONFIG_GENESIS_CONFIG_H
#define CONFIG_GENESIS_CONFIG_H

#include <tally/err.h>

#include "config/config.h"

struct genesis_config_member {
    struct config_location location;
    struct config_text name, site, key;
};

struct genesis_config_principal {
    struct config_location location;
    struct config_text id, kind; /* kind: human, service or robot */
    struct config_texts keys, roles;
};

struct genesis_config_root {
    struct config_location location;
    struct config_number threshold;
    struct config_texts keys;
};

/* The parsed file. Its values live in the config. */
struct genesis_config {
    struct config_location location;
    struct config_text name;
    struct config_maps members; /* struct genesis_config_member; or `nodes` */
    struct config_texts nodes;  /* lines that formats/event/member_line.h reads */
    struct genesis_config_root root;
    struct config_maps principals;      /* struct genesis_config_principal */
    struct config_text policy;          /* text is NULL if absent */
    struct config_number feature_level; /* value is 0 if absent */
};

enum { GENESIS_CONFIG_PRINCIPALS_MAX = 64 };

/* Read the file and check for duplicates. After TALLY_E_MALFORMED, *ret_config holds the valid
 * values so that the caller can look for further faults; absent strings are NULL. Errors:
 * TALLY_E_MALFORMED (see config_faults()), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err genesis_config_read(struct config *config,
                                                   struct genesis_config *ret_config);

#endif
