/* cosign - Answers the `add-checkpoint` call of C2SP tlog-witness (docs/reference/witness.md).
 *
 * It cosigns only a prefix of the audited tree, and answers only after the note is durable.
 * Thread-safe. */
#ifndef WITNESS_COSIGN_H
#define WITNESS_COSIGN_H

#include "http_server/message.h"
#include "server/witness/witness.h"

/* A request for a tree that has not been audited yet is parked for up to `wait_ms`. */
struct http_response witness_cosign(struct witness *witness, const struct http_request *request,
                                    uint32_t wait_ms);

#endif
