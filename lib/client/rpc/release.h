/* release - Decides whether a node or a server is too old for this program.
 *
 * Every response shows the release that made it, so the decision costs no round trip. An old
 * node omits the fields that it does not know, and an absent field reads as "nothing is wrong".
 * rpc_response_decode_for() therefore replaces its response by an error before any other code
 * sees it. docs/spec/client-protocol.md has the rules. Thread-safe. */
#ifndef RPC_RELEASE_H
#define RPC_RELEASE_H

#include <stdint.h>
#include <tally/err.h>

#include "client/rpc/rpc.h"

/* The value of Response.release in proto/rpc.proto. */
#define RELEASE(major, minor, patch) ((major) * 1'000'000 + (minor) * 1'000 + (patch))

/* The oldest release whose answers this program uses. Raise it instead of adding code for the
 * responses of an earlier release. */
constexpr uint32_t RELEASE_MIN = RELEASE(0, 8, 0);
/* The only release that is recognised although it states no number. */
constexpr uint32_t RELEASE_UNSTATED = RELEASE(0, 8, 0);

/* Returns the release of this program. */
uint32_t release_own(void);

/* What a response is needed for. */
struct release_need {
    enum rpc_kind asked; /* the kind of the request; RPC_NONE: any release will do */
    bool drafts_stop;    /* see client_draft_stop() */
};

/* Returns true if a response with this code must not be used. `release` is 0 for any release
 * before RELEASE_UNSTATED. */
bool release_is_too_old(uint32_t release, enum tally_err code, struct release_need need);

/* Writes the message for such a response. `peer` is its subject, such as "the node". */
void release_describe(uint32_t release, const char *peer, struct tally_diag *ret_why);

#endif
