/* config_proofs - The proofs of Configs that a node stores in its data directory, and the
 * client with which it asks other nodes for theirs.
 *
 * peers/follow.c makes and fetches them. Thread-safe. */
#ifndef PEERS_CONFIG_PROOFS_H
#define PEERS_CONFIG_PROOFS_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/client.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "core/publish.h"

struct run;

/* Store the proof of a Config in a data directory. Returns false if that fails. */
bool run_follow_keep(const char *data, uint64_t version, struct bytes proof);
/* Read the stored proof of a Config. The data is NULL when there is none. */
struct bytes run_follow_proof(const struct run *run, uint64_t version, struct arena *arena);
bool run_follow_has(const struct run *run, uint64_t version);
/* Load a Config from the log. Returns false unless it is that of the genesis or of the newest
 * recovery, or has a stored proof. */
bool run_follow_config(struct run *run, uint64_t version, struct publish_config *ret_config);

/* Open a client that asks another node for proofs. It presents the node's TLS key, and trusts
 * any server, because the node verifies the proofs. Errors: those of tally_client_open(). */
TALLY_NODISCARD enum tally_err run_client_open(const struct node_keys *keys, const char *url,
                                               uint32_t timeout_ms,
                                               struct tally_client **ret_client);

#endif
