/* session - The connections that the parts of one command share, and what they have learnt
 * about servers that do not respond.
 *
 * A session has one connection for each origin. Once a server has proved silent, every further
 * call to it fails at once for 30 seconds, which outlasts most commands. All its calls
 * must be idempotent and have the same `ca_file`. One thread at a time. */
#ifndef HTTP_SESSION_H
#define HTTP_SESSION_H

#include "wire/http/client.h"

struct http_session;

/* Returns NULL if memory runs out. */
struct http_session *http_session_open(void);
void http_session_close(struct http_session *session); /* NULL is accepted */

/* Works like http_call(), and replaces `kept`. It fails with TALLY_E_TIMEOUT and the first
 * cause if the session has given up on the server. */
TALLY_NODISCARD enum tally_err http_session_call(struct http_session *session,
                                                 const struct http_call *call,
                                                 struct http_reply *ret_reply,
                                                 struct tally_diag *diag);
/* Opens the connection in the background, with a HEAD request for `health_url`, unless the
 * session has used that server already. The next call to the server waits for it. */
void http_session_prepare(struct http_session *session, const char *health_url,
                          const char *ca_file);
/* Treats the server of `url` as silent, for a caller whose retries have not reached it. */
void http_session_give_up(struct http_session *session, const char *url,
                          const struct tally_diag *why);
/* Returns whether the session has given up on the server of `url`. */
bool http_session_gave_up(struct http_session *session, const char *url);

#endif
