/* server_address - The address of a Tally server, which a client can use in place of the
 * nodes' URLs.
 *
 * An address is an https:// URL, or an http:// URL of this machine. A trust file can come from
 * another organisation, so an address that only the trust file names must not get the user's
 * token. Such an address has the prefix SERVER_FROM_TRUST, which stays with it wherever the
 * list of URLs is copied. Thread-safe. */
#ifndef HTTP_SERVER_ADDRESS_H
#define HTTP_SERVER_ADDRESS_H

#include <stdbool.h>
#include <tally/err.h>

#include "base/limits.h"
#include "wire/http/url.h"

#define SERVER_FROM_TRUST "trust+"

/* The end of a message that refuses an address. */
#define SERVER_NEEDS_NODES                                                                     \
    "needs the nodes' own addresses, and cannot work through the server; pass "                \
    "--cluster=tls+tcp://HOST:PORT or set TALLY_CLUSTER, on a machine that reaches the nodes"

struct server_address {
    char text[LIMIT_URL_SIZE + 1]; /* as configured, without the prefix or a final slash */
    struct http_url url;
    bool from_trust;
};

/* Returns true if the URLs begin like an address, which may still be invalid. NULL is none. */
bool server_is_address(const char *urls);
/* Returns the URL of an address, without the prefix. */
const char *server_address_url(const char *address);
/* Errors: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err server_address_parse(const char *address,
                                                    struct server_address *ret_address,
                                                    struct tally_diag *diag);
/* Writes the address, with its prefix, of the server that a trust file names. Returns false if
 * the file cannot be read or names none. */
bool server_address_of_trust(const char *trust_file, char ret_address[LIMIT_URL_SIZE + 1]);
/* Returns true if `address`, which may be NULL, is a server's with the origin of `url`. */
bool server_address_has_origin(const char *address, const struct http_url *url,
                               struct server_address *ret_address);
/* Remembers the address that the user has given as an option. Call it before threads start. */
void server_address_choose(const char *address);
/* Returns true if that address, $TALLY_CLUSTER or $TALLY_GATEWAY has the origin of `url`. */
bool server_address_of_user(const struct http_url *url, struct server_address *ret_address);

#endif
