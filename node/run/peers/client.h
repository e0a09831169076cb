/* client - Opens a client with which this node asks another one for proofs. Thread-safe. */
#ifndef PEERS_CLIENT_H
#define PEERS_CLIENT_H

#include <stdint.h>
#include <tally/client.h>

struct run;

/* The client presents the node's TLS key, and trusts any server, because the node verifies the
 * proofs. Errors: those of tally_client_open(). */
TALLY_NODISCARD enum tally_err run_client_open(const struct run *run, const char *url,
                                               uint32_t timeout_ms,
                                               struct tally_client **ret_client);

#endif
