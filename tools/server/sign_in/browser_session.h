/* browser_session - The session of a person who has signed in to the console.
 *
 * The server stores nothing. A cookie has the person, the `sub`, the times and the hash of the
 * rule that matched, and the session ends when the configuration no longer has that rule. The
 * token of `tally login` has the same content. Thread-safe. */
#ifndef SIGN_IN_BROWSER_SESSION_H
#define SIGN_IN_BROWSER_SESSION_H

#include "server/api/caller.h"
#include "server/sign_in/account_watch.h"
#include "server/sign_in/cookies.h"

/* The console as a client of its provider. It does not change while requests are served. */
struct relying_party {
    const struct issuer_settings *settings;
    struct key_cache *cache;
    struct cookies *cookies;
    struct account_watch *accounts;
    const char *redirect_uri;
    uint64_t lifetime_ms;
};

void browser_session_begin(const struct relying_party *party, const struct claim_rule *rule,
                           const char *person, const char *sub, struct http_response *response);
void browser_session_end(const struct relying_party *party, struct http_response *response);
/* Returns a token for `tally login`, or NULL while the server has no usable secret. */
const char *browser_session_token(struct region *region, const struct relying_party *party,
                                  const struct claim_rule *rule, const char *person,
                                  const char *sub);

enum browser_session { BROWSER_SESSION_NONE, BROWSER_SESSION_EXPIRED, BROWSER_SESSION_VALID };
struct session_facts {
    uint64_t end_ms; /* since 1970 */
    char sub[256];   /* empty in a session of release 0.7.0 or earlier */
    bool bound;      /* the account is bound to the caller's person */
};
/* Unless there is no session, it sets the facts, and the caller with the access of its rule or
 * the refusal of its account. */
enum browser_session browser_session_read(const struct relying_party *party,
                                          const struct http_request *request,
                                          struct caller *ret_caller,
                                          struct session_facts *ret_facts);
/* The same for such a token. */
enum browser_session browser_session_read_token(const struct relying_party *party,
                                                const char *token, struct caller *ret_caller,
                                                struct session_facts *ret_facts);

#endif
