/* cookies - Cookies with a JSON object that only the replicas of one server can write.
 *
 * A value is the object in base64url, a dot, and an HMAC-SHA-256 that also covers the cookie's
 * name, the public URL, the issuer and the client. It is not encrypted. The first secret of the
 * file signs, and each one verifies. Thread-safe. */
#ifndef SIGN_IN_COOKIES_H
#define SIGN_IN_COOKIES_H

#include "http_server/message.h"
#include "server/sign_in/settings.h"

struct cookies;
struct json_t;
struct region;

/* `url` is the public URL. The arguments must stay valid. Close the result even after an error.
 * Errors: those of http_secrets_open(). */
TALLY_NODISCARD enum tally_err cookies_open(const char *secret_file, const char *url,
                                            const struct issuer_settings *issuer,
                                            struct cookies **ret_cookies,
                                            struct tally_diag *diag);
void cookies_close(struct cookies *cookies); /* NULL is accepted */

/* A browser can have several cookies of one kind, which differ in their `id`. That may be any
 * text. */
struct cookie_name {
    const char *kind, *id;
};

/* Takes ownership of `content`. While the file has no usable secret, the response becomes
 * status 500. */
void cookies_set(const struct cookies *cookies, struct cookie_name name, struct json_t *content,
                 uint64_t max_age_s, struct http_response *response);
/* Returns a new object, or NULL unless the request has the cookie and it is authentic. */
struct json_t *cookies_get(const struct cookies *cookies, struct cookie_name name,
                           const struct http_request *request);
/* Returns a bearer token of the same form, which begins with `prefix` in place of a name and is
 * therefore never valid as a cookie. Takes ownership of `content`. Returns NULL while the file
 * has no usable secret. */
const char *cookies_make_token(struct region *region, const struct cookies *cookies,
                               const char *prefix, struct json_t *content);
/* Returns a new object, or NULL unless the token has the prefix and is authentic. */
struct json_t *cookies_read_token(const struct cookies *cookies, const char *prefix,
                                  const char *token);
void cookies_remove(const struct cookies *cookies, struct cookie_name name,
                    struct http_response *response);
/* Removes the oldest cookies of a kind if the request has several kilobytes of them. */
void cookies_prune(const struct cookies *cookies, const char *kind,
                   const struct http_request *request, struct http_response *response);

#endif
