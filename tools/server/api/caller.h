/* caller - Who has sent a request, and what the server lets it do. */
#ifndef API_CALLER_H
#define API_CALLER_H

#include <stdbool.h>
#include <string.h>

#include "crypto/hash.h"
#include "server/api/scope.h"

enum { CALLER_NAME_SIZE = 256, CALLER_DETAIL_SIZE = 512 };

/* A higher level includes the lower ones. */
enum access { ACCESS_NONE, ACCESS_GATE, ACCESS_FULL };
/* Returns ACCESS_NONE unless the text is "gate" or "full". It may be NULL. */
enum access access_named(const char *text);
const char *access_name(enum access access);

struct caller {
    enum access access;
    bool anonymous;
    bool browser;  /* it sends its documents with the signed event, so drafts store nothing */
    bool by_roles; /* `name` is a principal, whose roles take the place of `scope` */
    char name[CALLER_NAME_SIZE];
    char scope[SCOPE_SIZE];
    /* Of a gate's key, the scope in which it reads and records observations; or empty. */
    char endpoints[SCOPE_SIZE];
    /* The name of the principal to whom the credential belongs, without "principal/", if the
     * ledger has such a principal. It is empty if the credential cannot be a person's. */
    char person[CALLER_NAME_SIZE];
    /* Of a credential that is older than its account's binding, the person that it names. */
    char former_person[CALLER_NAME_SIZE];
    struct tally_hash signer; /* the id of the key that signed an access link; or zero */
    /* When the credential was issued, since 1970. 0: unknown, so it counts as old. UINT64_MAX:
     * it is vouched for with each request. */
    uint64_t issued_ms;
    /* These describe a credential that gives less access now, or none. */
    const char *refusal;  /* the cause and the remedy, which outlive the request; or NULL */
    bool undecided;       /* it may be valid, but the server cannot tell: status 503 */
    bool awaits_operator; /* it stays undecided until the operator has run a command */
    unsigned status; /* replaces 401 and 503, for example if the nodes are the cause; or 0 */
    bool may_stop;   /* the caller may still submit a signed stop */
    char detail[CALLER_DETAIL_SIZE]; /* more about the refusal, for the log alone; or empty */
};

static inline bool caller_observes(const struct caller *caller, const char *endpoint)
{
    return caller->endpoints[0] != '\0' && scope_covers(caller->endpoints, endpoint);
}

/* Returns the HTTP status of a caller's refusal. */
static inline unsigned caller_refusal_status(const struct caller *caller)
{
    return caller->status != 0 ? caller->status : caller->undecided ? 503 : 401;
}

/* Leaves a caller only its signed stops, and the access of a gate that reads no documents. */
static inline void caller_restrict(struct caller *caller, const char *refusal, bool undecided)
{
    caller->refusal = refusal;
    caller->undecided = undecided;
    caller->awaits_operator = false;
    caller->may_stop |= caller->access == ACCESS_FULL;
    caller->access = ACCESS_GATE;
    caller->by_roles = false;
    memcpy(caller->scope, SCOPE_NONE, sizeof SCOPE_NONE);
}

/* Works like caller_restrict(), for a credential that only the operator can readmit. */
static inline void caller_await_operator(struct caller *caller, const char *refusal)
{
    caller_restrict(caller, refusal, true);
    caller->awaits_operator = true;
}

#endif
