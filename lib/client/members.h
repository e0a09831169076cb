/* client/members - Lets a client follow the ledger's membership changes.
 *
 * The proofs of the changes are verified (formats/receipt/trust_chain.h), so the node that
 * supplies them need not be authenticated. The rules for threads are those of the client. */
#ifndef CLIENT_MEMBERS_H
#define CLIENT_MEMBERS_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/client.h>
#include <time.h>

#include "base/arena.h"
#include "base/os/watched_file.h"
#include "client/reach.h"
#include "formats/receipt/trust_chain.h"

struct result; /* client/perform.h */

/* The proofs of a ledger's Configs and recoveries, oldest first. */
struct links {
    struct bytes *list;
    uint32_t count;
};
enum { LINKS_SIZE_MAX = 16 * 1024 * 1024, LINKS_MAX = 4096 }; /* later ones are ignored */

/* Fetch the unverified proofs from the client's node into the arena. After a failure, the list
 * ends early. */
struct links members_fetch(struct tally_client *client, struct arena *arena);

#define MEMBERS_REFUSED                                                                        \
    "a node that is not in the trust file refused access, so it cannot prove that it is a "    \
    "member; set TALLY_CERT to a valid reader certificate"

/* Which TLS keys a client trusts. Start with a zeroed struct and set `path`. In the end,
 * release `content`. */
struct members_tls {
    char *path;                     /* the client's `ca_file`, or NULL; owned by the caller */
    struct watched_file followed;   /* the file, when a change was last followed */
    struct buffer *content;         /* its last valid content then, or NULL */
    uint64_t recovered_ms, version; /* of that change; zeros while the file itself is used */
    uint64_t again_ms;              /* the earliest time of the next attempt (monotonic) */
    uint64_t refused_until_ms;      /* `again_ms` after the last attempt that a node refused */
    struct tally_diag trouble;      /* why a change could not be followed, or "" */
};
/* Work like reach_connect(). If `path` is a trust file and a node presents a key that it does
 * not list, follow the changes that this node proves, and trust the newest members instead. */
TALLY_NODISCARD enum tally_err members_connect(struct members_tls *tls, struct reach *reach,
                                               uint64_t until_ms, bool *ret_connected,
                                               struct tally_diag *diag);

/* Follow the changes that the selected node proves, if its last handshake failed. Returns true
 * if the client then trusts other keys, which closes all of its connections. */
bool members_follow(struct members_tls *tls, struct reach *reach);

/* Add the response's chain to each of its proof files, so that they verify with an older trust
 * file. A file that cannot be rewritten stays as it is. */
void members_add_chain(struct result *result);

#endif
