/* invitation - The text that `tally join` downloads, and the server's route for it.
 *
 * The text is a trust file without its checkpoint, which differs between copies. If the
 * system's authorities cannot verify the server, one certificate follows. A link ends with the
 * SHA-256 of the text (docs/spec/formats.md, "Invitations"). Results live in the region.
 * Thread-safe. */
#ifndef SERVE_INVITATION_H
#define SERVE_INVITATION_H

#include "http_server/message.h"
#include "program/region.h"

#define INVITATION_PATH "/join/"

struct server;

struct invitations {
    uint32_t count;
    struct bytes *texts;
};

/* Appends the text for each of the first few certificates in a PEM file. A file that is NULL or
 * unreadable has none. */
void invitations_add_pinned(struct invitations *all, struct bytes trust, const char *pem_file,
                            struct region *region);
/* Appends the text without a certificate. */
void invitations_add_plain(struct invitations *all, struct bytes trust, struct region *region);
/* Splits a text. The certificate is PEM, or empty. */
void invitation_split(struct bytes text, struct bytes *ret_trust,
                      struct bytes *ret_certificate);

/* Answers a request below INVITATION_PATH. It needs no credential. */
struct http_response invitation_handle(const struct server *server,
                                       const struct http_request *request);

#endif
