/* node_config - Parses the configuration file of `tallyd run`.
 *
 *   data: /var/lib/tally/n1                 created by `tallyd init` or at the first start
 *   init: {genesis: ledger.genesis, key: n1.key}  lets the first start create `data`
 *   passphrase_file: /run/secrets/n1        opens an encrypted node key
 *   listen:
 *     peers: tls+tcp://10.0.0.1:7400
 *     clients: tls+tcp://10.0.0.1:7500
 *   advertise: tls+tcp://n1.example:7500    URL given to clients; default: listen.clients
 *   peers:                                  the other members; may include this node
 *     - {name: n2, peer: tls+tcp://10.0.1.1:7400, client: tls+tcp://10.0.1.1:7500}
 *       with id: 4, key: n4.key.pub         for a new node: a peer that joined after genesis
 *   tls:
 *     peers: {cert: n1.crt, key: n1.key, ca: members.crt}
 *     clients: {cert: n1.crt, key: n1.key}
 *   profile: lan                            or wan; selects the election timing
 *   leader_priority: 50                     0 to 100; the highest healthy voter leads
 *   future_ms: 5000                         how far a block's time may be ahead of the clock
 *   memory_mib: 512                         the memory budget
 *   log: info                               or debug, warning, error
 *   watch: 127.0.0.1:7600                   the HTTP monitoring endpoint; default: none
 *   rate_limits: ...                        see struct node_config_rates; default: none
 *   readers: ...                            see struct node_config_reader; default: anyone
 *
 * Nothing that affects durability, identity or trust has a default. Relative paths start at the
 * file's folder. A struct belongs to one thread at a time. */
#ifndef CONFIG_NODE_CONFIG_H
#define CONFIG_NODE_CONFIG_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <tally/err.h>

#include "config/config.h"

/* ---- rates ----------------------------------------------------------------------------- */

/* The section `rate_limits` of a node's configuration file.
 *
 *   rate_limits:
 *     default: {events_per_second: 50, burst: 500}
 *     principals:
 *       - {name: importer, events_per_second: 5000}
 *
 * Texts live in the config that was read. A struct belongs to one thread at a time. */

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

/* Return the burst in events, which defaults to the events of one second. */
uint32_t node_config_burst(const struct node_config_rate *rate);
/* Return the name of an entry of `principals`, without the optional prefix "principal/". */
const char *node_config_principal(const struct node_config_rate *rate);

/* ---- readers --------------------------------------------------------------------------- */

/* The section `readers` of a node's configuration file.
 *
 *   readers:
 *     - {ca: readers.ca, crl: readers.crl, names: ["tally:full"], access: full}
 *     - {ca: serving.pem, access: gate}
 *
 * Without the section, anyone may read. docs/operations/read-access.md explains the rules. */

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

/* ---- node config ----------------------------------------------------------------------- */

enum { NODE_MEMORY_MIB_MIN = 256, NODE_MEMORY_MIB_DEFAULT = 512 };
enum { NODE_PRIORITY_DEFAULT = 50, NODE_PRIORITY_LEADER_SITE = 75, NODE_PRIORITY_MAX = 100 };

enum node_profile { NODE_PROFILE_LAN, NODE_PROFILE_WAN };
enum node_log_level { NODE_LOG_DEBUG, NODE_LOG_INFO, NODE_LOG_WARNING, NODE_LOG_ERROR };

struct node_config_peer {
    struct config_location location;
    struct config_text name, peer_url, client_url;
    struct config_number id; /* with `key`, or neither */
    struct config_text key;
};

struct node_config_tls {
    struct config_location location;  /* line 0: no such section */
    struct config_text cert, key, ca; /* `ca` is unset for clients */
};

/* The files from which the first start creates the data directory. */
struct node_config_init {
    struct config_location location; /* line 0: no such section */
    struct config_text genesis, key;
};

/* Texts live in the config that was read. */
struct node_config {
    const char *data;
    const char *passphrase_file; /* NULL: $TALLY_PASSPHRASE_FILE */
    struct node_config_init init;
    const char *peer_listen, *client_listen;
    const char *advertise; /* "" if only a wildcard address (0.0.0.0, [::]) is known */
    const char *nowhere;   /* a wildcard client URL of any node, or NULL */
    uint32_t peers_count;
    const struct node_config_peer *peers;
    struct node_config_tls tls_peers, tls_clients;
    enum node_profile profile;
    uint64_t future_ms, memory_mib;
    uint32_t leader_priority;
    bool sets_priority; /* otherwise the genesis's leader site raises the priority */
    enum node_log_level log_level;
    const char *watch; /* NULL: off */
    struct node_config_rates rate_limits;
    struct config_maps readers; /* of struct node_config_reader; none: anyone may read */
};

/* Read and validate the file. Faults are collected in `config`. Errors: TALLY_E_MALFORMED (see
 * config_faults()), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err node_config_read(struct config *config,
                                                struct node_config *ret_config);
/* Is this a wildcard URL (0.0.0.0, 0, [::], *, or port 0)? A node can listen on it, but other
 * machines cannot connect to it. */
bool node_config_everywhere(const char *url);
/* Print the effective configuration, including defaults, as an equivalent YAML file. */
void node_config_print(const struct node_config *config, FILE *out);

#endif
