/* cluster - Opens clients from the options --cluster, --ca and --timeout. */
#ifndef LOG_CLUSTER_H
#define LOG_CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>

#include "cli/cli.h"
#include "client/workflow/cluster.h"

enum { CLUSTER_TIMEOUT_S = 30 };

/* The client functions used to append, prove and find. Tests replace them with a fake
 * ledger. */
extern const struct cluster_calls *cluster_calls;
struct cluster cluster_of(struct tally_client *client);

/* Opens a client for the nodes in --cluster; close it with tally_client_close(). Set `fresh`
 * (see tally_client_options) if the command acts on what it reads, because a node that was just
 * partitioned may report an outdated membership. Errors, reported through cli_fail:
 * TALLY_E_INVALID, TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err cluster_open(struct cli *cli, bool fresh,
                                            struct tally_client **ret_client);
/* Opens a client for one URL of `size` characters, with a timeout for each call. */
TALLY_NODISCARD enum tally_err cluster_open_one(struct cli *cli, const char *url, size_t size,
                                                uint32_t timeout_ms,
                                                struct tally_client **ret_client,
                                                struct tally_diag *diag);
/* cluster_each() calls `ask` with a separate client for each node in --cluster, until `ask`
 * returns false. Use it for facts that only a particular node, such as the leader, has. */
typedef bool cluster_ask(void *context, struct tally_client *client);
void cluster_each(struct cli *cli, uint32_t timeout_ms, cluster_ask *ask, void *context);
/* For TLS URLs, makes --ca default to the trust file, which lists the nodes' keys. The value
 * lives as long as the calling thread, so call this before other threads open clients. */
void cluster_default_ca(struct cli *cli, const char *urls);
/* Applies that default, and checks that TLS URLs have a --ca value. The check is made here
 * because the client's own errors cannot name command-line options. Error: TALLY_E_INVALID
 * (--ca is missing). */
TALLY_NODISCARD enum tally_err cluster_check_ca(struct cli *cli, const char *urls,
                                                struct tally_diag *diag);
/* Prints why a call failed and the remedy. Returns `err`. */
enum tally_err cluster_fail(struct cli *cli, enum tally_err err, const struct tally_diag *diag);
/* Returns the monotonic clock in milliseconds. */
uint64_t cluster_now_ms(void);

#endif
