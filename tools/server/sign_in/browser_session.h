/* browser_session - The session of a person who has signed in to the console.
 *
 * The server stores nothing. A cookie has the person, the times and the hash of the rule that
 * matched, and the session ends when the configuration no longer has that rule. The token of
 * `tally login` has the same content. Thread-safe. */
#ifndef SIGN_IN_BROWSER_SESSION_H
#define SIGN_IN_BROWSER_SESSION_H

#include "server/api/caller.h"
#include "server/sign_in/cookies.h"

/* The console as a client of its provider. It does not change while requests are served. */
struct relying_party {
    const struct issuer_settings *settings;
    struct key_cache *cache;
    struct cookies *cookies;
    const char *redirect_uri;
    uint64_t lifetime_ms;
};

void browser_session_begin(const struct relying_party *party, const struct claim_rule *rule,
                           const char *person, struct http_response *response);
void browser_session_end(const struct relying_party *party, struct http_response *response);
/* Returns a token for `tally login`, or NULL while the server has no usable secret. */
const char *browser_session_token(struct region *region, const struct relying_party *party,
                                  const struct claim_rule *rule, const char *person);

enum browser_session { BROWSER_SESSION_NONE, BROWSER_SESSION_EXPIRED, BROWSER_SESSION_VALID };
/* Unless there is no session, it sets the caller with the access of its rule. */
enum browser_session browser_session_read(const struct relying_party *party,
                                          const struct http_request *request,
                                          struct caller *ret_caller);
/* The same for such a token. It also sets the end of the session, in milliseconds since
 * 1970. */
enum browser_session browser_session_read_token(const struct relying_party *party,
                                                const char *token, struct caller *ret_caller,
                                                uint64_t *ret_end_ms);

#endif
