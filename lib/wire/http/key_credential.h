/* key_credential - A bearer credential for a server, signed by a person's or a service's key.
 *
 * It is valid for one ledger and one web origin, and it is not an event
 * (docs/spec/formats.md, "Credentials of keys"). Thread-safe. */
#ifndef HTTP_KEY_CREDENTIAL_H
#define HTTP_KEY_CREDENTIAL_H

#include <tally/event.h>

#include "crypto/pubkey.h"
#include "wire/http/url.h"

#define CREDENTIAL_PREFIX      "tally_key."
#define READ_CREDENTIAL_PREFIX "tally_read."
/* With status 401, a server that lets enrolled keys read names its ledger's id, in hex. */
#define READ_CREDENTIAL_OFFER "Tally-Keys-Of"

enum credential_use { CREDENTIAL_FOR_DOCUMENTS, CREDENTIAL_FOR_READING };

enum {
    CREDENTIAL_LIFE_S = 10 * 60, /* a server allows its clock to differ by as much again */
    READ_CREDENTIAL_LIFE_S = 8 * 60 * 60,
    CREDENTIAL_ORIGIN_SIZE = HTTP_AUTHORITY_SIZE + 8,
    CREDENTIAL_TEXT_SIZE = 640,
};

struct credential {
    enum credential_use use;
    struct tally_hash ledger_id;
    uint64_t from_s, until_s;            /* its signing and its expiry, in seconds since 1970 */
    char origin[CREDENTIAL_ORIGIN_SIZE]; /* "https://tally.example" */
    struct pubkey key;                   /* set by credential_verify() */
};

/* Signs a credential for the origin of `url`. Errors: those of signer_sign(), and
 * TALLY_E_INVALID for a passkey. */
TALLY_NODISCARD enum tally_err credential_sign(enum credential_use use,
                                               const struct tally_hash *ledger_id,
                                               const struct http_url *url,
                                               const struct tally_signer *signer,
                                               char ret_text[CREDENTIAL_TEXT_SIZE],
                                               struct tally_diag *diag);
/* Returns whether the key in the text has signed it. Anybody can make such a text, so the
 * caller checks the key, the ledger, the origin and the expiry. It does not block. */
bool credential_verify(const char *text, struct credential *ret_credential);

#endif
