/* readers - Signs access links, and admits only readers whose link an authorised key signed.
 *
 * The first visit moves the link into a cookie, so that it does not stay in the address bar.
 * The keys are read again when their files change, and a file that cannot be read admits
 * nobody. Thread-safe. */
#ifndef CONSOLE_READERS_H
#define CONSOLE_READERS_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/limits.h"
#include "base/text/decimal.h"
#include "crypto/keys/signer.h"
#include "http_server/message.h"
#include "server/api/tokens.h"

enum { READERS_LINKERS_MAX = 16 }; /* keys that may sign links */

struct console_readers;

/* `files` is a comma-separated list of their public key files. Errors: as
 * keyfile_user_public_load(); TALLY_E_INVALID (too many). Close it even after an error. */
TALLY_NODISCARD enum tally_err console_readers_open(const char *files, struct output *output,
                                                    struct console_readers **ret_readers,
                                                    struct tally_diag *diag);
void console_readers_close(struct console_readers *readers); /* NULL is accepted */

/* The ids of the keys that may sign links. The unused ones are zero. */
struct link_signers {
    size_t count;
    struct tally_hash ids[READERS_LINKERS_MAX];
};
struct link_signers console_readers_signers(struct console_readers *readers); /* NULL: none */

/* If the request has the cookie of a valid link, give its caller full access with the link's
 * scope, person and signer. A link in the query of the start page takes the cookie's place. */
void console_readers_identify(struct console_readers *readers,
                              const struct http_request *request, struct caller *caller);
/* Answer a request for the start page that has the parameter `link`, with a redirect that sets
 * the cookie, or with a refusal. */
struct http_response console_readers_enter(struct console_readers *readers,
                                           const struct http_request *request);
/* Explain why a request has no access. `readers` is NULL if the server accepts no links. */
struct http_response console_readers_refuse(struct console_readers *readers,
                                            const struct http_request *request);

/* Likewise for a caller that has a `refusal`. */
struct http_response console_refuse_caller(const struct caller *caller,
                                           const struct http_request *request);

/* ---- links ----------------------------------------------------------------------------- */

/* A link lets a person read a console until it expires. Its text is valid in a URL and in a
 * cookie (docs/spec/formats.md, "Links to a console"). */
enum {
    LINK_TEXT_SIZE =
        2 * DECIMAL_TEXT_MAX + LIMIT_NAME_SIZE + SCOPE_SIZE + 2 * SIGN_SIGNATURE_BYTES + 4
};

struct link {
    char name[LIMIT_NAME_SIZE + 1]; /* the reader; see keyfile_name_valid() */
    uint64_t until_s;               /* the expiry, in seconds since 1970 */
    uint64_t issued_ms;             /* since 1970; 0 in a link of release 0.8.0 */
    char scope[SCOPE_SIZE];         /* valid, or empty */
    struct tally_hash signer;       /* the key's id, which link_verify() sets */
};

/* `host` is the console's host name, as http_host() returns it. Errors: those of
 * signer_sign(). */
TALLY_NODISCARD enum tally_err link_sign(const struct link *link, const char *host,
                                         const struct tally_signer *key,
                                         char ret_text[LINK_TEXT_SIZE],
                                         struct tally_diag *diag);
/* Return whether this key signed the text for this host. The caller checks the expiry. */
bool link_verify(const char *text, const char *host,
                 const uint8_t public_key[SIGN_PUBLIC_BYTES], struct link *ret_link);

#endif
