/* endpoints - Provides addresses and certificates for tests that open sockets.
 *
 * NNG panics in a forked child, so with CK_FORK=yes such a test ends immediately. */
#ifndef SUPPORT_ENDPOINTS_H
#define SUPPORT_ENDPOINTS_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>

struct endpoints_files {
    char cert[128];
    char key[128];
};

/* Write `scheme``address`:`port` to `ret_url`, where the address is 127.x.y.`host` with x and y
 * drawn once per process: nothing else uses it, so fixed ports are free. */
void endpoints_url(const char *scheme, unsigned host, unsigned port, char *ret_url,
                   size_t size);

/* The address and port of such a URL, for a socket without NNG. */
struct sockaddr_in endpoints_address(const char *url);

/* A directory of this process below $TMPDIR or /tmp, made at first use and removed at exit. */
const char *endpoints_directory(void);
/* Make a self-signed ECDSA P-256 certificate for the name "tally", with openssl(1). */
struct endpoints_files endpoints_certificate(const char *name);
/* One that expired on 2025-01-01, for the same name. */
struct endpoints_files endpoints_expired(const char *name);
/* Write the certificates one after another to a file; its path is stored in `ret_path`. */
void endpoints_chain(const char *name, const struct endpoints_files *files, size_t count,
                     char *ret_path, size_t size);

#endif
