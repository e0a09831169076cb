/* known_members - The part of a cache that keeps the client URLs of the ledger's members.
 *
 * Under fail-open, a gate whose named nodes have been replaced would take their silence for an
 * outage, and miss every later revocation. It therefore also asks the members that it knows.
 * The URLs only say where to ask: the trust file still authenticates each node and each yes.
 *
 * Invariant: the file is replaced only after a verified answer, and only for the newer
 * membership that this answer proves. The URLs come from the proof of that Config. The first
 * Config of a ledger or of a recovery has no such proof, so they then come from the node.
 *
 * The file members-LEDGER has a JSON object. A file that cannot be read counts as empty, and
 * a failure to write it is ignored. The client's rules for threads apply. */
#ifndef GATE_KNOWN_MEMBERS_H
#define GATE_KNOWN_MEMBERS_H

#include "client/read/cluster.h"
#include "gate/check/result.h"

/* Both functions do nothing for a gate without a cache, or a client with a server's address. */

/* Stores the members if `result` proves newer ones. That can take one request to a node. */
void known_members_learn(struct cluster cluster, const struct tally_gate *gate,
                         const struct gate_result *result);
/* Adds the stored members to the client's nodes, and marks the former ones (reach_retire()). */
void known_members_recall(struct cluster cluster, const struct tally_gate *gate);

#endif
