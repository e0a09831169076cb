#include "client/rpc/release.h"

#include <stdlib.h>

#define UPGRADE_ORDER                                                                          \
    "upgrade the nodes one at a time, then the servers, then clients and gates"
#define PARTS(release) (release) / 1'000'000, (release) / 1'000 % 1'000, (release) % 1'000

uint32_t release_own(void)
{
    char *dot = nullptr;
    const unsigned long major = strtoul(TALLY_VERSION, &dot, 10);
    const unsigned long minor = strtoul(dot + 1, &dot, 10);

    return (uint32_t)RELEASE(major, minor, strtoul(dot + 1, nullptr, 10));
}

bool release_is_too_old(uint32_t release, enum tally_err code, struct release_need need)
{
    /* This is how a node refuses a request or a field that it does not know. */
    const bool is_unknown = code == TALLY_E_MALFORMED;

    if (release >= RELEASE_MIN) return false;
    switch (need.asked) {
    /* An append has taken effect before its response shows the release. */
    case RPC_APPEND:
    case RPC_NONE:
        return false;
    /* These need no judgement of the node, and the steps of an upgrade need nothing else. */
    case RPC_CONFIGS:
    case RPC_GET:
    case RPC_KEY:
    case RPC_LOG:
    case RPC_PROVE:
    case RPC_STATUS:
    case RPC_SUBJECT:
    case RPC_TRANSFER:
        return is_unknown;
    /* A stop only looks up its target in these, and the ledger then decides it. */
    case RPC_APPROVALS:
    case RPC_CHECK:
    case RPC_LIVE:
    case RPC_SERVING:
    case RPC_VALIDITY:
        return is_unknown || !need.drafts_stop;
    /* A stop is sent even if its dry run fails. */
    case RPC_ASK:
    case RPC_EFFECTS:
        break;
    }
    return true;
}

void release_describe(uint32_t release, const char *peer, struct tally_diag *ret_why)
{
    const bool is_known = release != 0;

    tally_diag_set(ret_why,
                   "%s runs %s %u.%u.%u, and this program needs %u.%u.%u; " UPGRADE_ORDER, peer,
                   is_known ? "release" : "a release before",
                   PARTS(is_known ? release : RELEASE_UNSTATED), PARTS(RELEASE_MIN));
}
