/* key_callers - Authenticates callers by a credential that an enrolled key has signed
 * (wire/http/key_credential.h).
 *
 * Anybody can sign with a key of their own, so a credential is checked in two steps. The first
 * does not block, and sees only the request's head. The second, which key_readers.h takes, asks
 * the ledger about the key. A key that has passed it is remembered, and only such a key may
 * send a large body. Thread-safe. */
#ifndef API_KEY_CALLERS_H
#define API_KEY_CALLERS_H

#include "server/api/call.h"

/* Returns whether the request offers such a credential to a server that accepts them. */
bool key_callers_offered(const struct api *api, const struct http_request *head);
/* Returns whether it offers one for reading, to a server that lets keys read the ledger. */
bool key_callers_reads(const struct api *api, const struct http_request *head);
/* Returns whether the credential is valid, and its key has passed the second step before. */
bool key_callers_known(struct api *api, const struct http_request *head);

/* Invites a caller whose token waits for the operator to use its key, if keys read here. The
 * call must have its response. */
void key_callers_invite(struct call *call);

/* The first step, which sets the caller, with full access for now. Errors: TALLY_E_ACCESS
 * (status 401), TALLY_E_BUSY (the body is large, and the key is not known yet). */
TALLY_NODISCARD enum tally_err key_callers_admit(struct call *call);
/* The second step, which names the caller after the key's principal, and tells whether that is
 * suspended. Errors: TALLY_E_ACCESS
 * (status 401), and those of the client. */
TALLY_NODISCARD enum tally_err key_callers_confirm(struct call *call, bool *ret_suspended);

#endif
