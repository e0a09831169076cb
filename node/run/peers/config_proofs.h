/* config_proofs - The proofs of Configs that a node stores in its data directory, and the
 * client with which it asks other nodes for theirs.
 *
 * peers/follow.c makes and fetches them. Thread-safe. */
#ifndef PEERS_CONFIG_PROOFS_H
#define PEERS_CONFIG_PROOFS_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <tally/client.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "client/rpc/rpc.h"
#include "core/publish.h"

struct run;

/* Store the proof of a Config in a data directory. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err run_follow_keep(const char *data, uint64_t version,
                                               struct bytes proof, struct tally_diag *diag);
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

/* ---- the proofs in responses ------------------------------------------------------------ */

/* Adds the proofs of the newest Configs to responses that contain proof files.
 *
 * The client copies them into each file, so that it verifies with an older trust file.
 * The proofs are cached. */

struct served_request;

/* The cache. The lock guards all fields. */
struct run_chain {
    pthread_mutex_t lock;
    uint64_t record; /* of the newest Config that this process has applied, or 0 */
    bool loaded;     /* the following fields are current */
    struct arena *arena;
    const struct bytes *links;
    const struct trust_position *positions; /* of the links */
    size_t count;
    uint64_t gap;      /* the newest version whose proof must be fetched, or 0 */
    bool lacks_newest; /* the Config in force has no proof yet, but `record` gives one */
};

/* Works like serve_answer(), for a response with proof files under `checkpoint`. */
void serve_answer_proofs(struct run *run, struct served_request *request,
                         struct bytes checkpoint, struct rpc_response *response);
/* A proof was stored (`record` is 0), or the Config with this record index was applied. */
void serve_chain_changed(struct run *run, uint64_t record);
/* Is the node still fetching proofs of Configs that it missed? */
bool serve_chain_pending(struct run *run);

#endif
