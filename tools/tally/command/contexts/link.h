/* link - The link of an invitation (server/serve/invitation.h), and its download. Results live
 * in cli->region. One thread. */
#ifndef CONTEXTS_LINK_H
#define CONTEXTS_LINK_H

#include "cli/cli.h"
#include "crypto/keys/public_file.h"
#include "formats/note/trust.h"
#include "wire/http/server_address.h"

struct join_link {
    struct server_address server;
    struct tally_hash fingerprint;

    /* Set by link_download(). */
    struct bytes trust_text, certificate; /* the certificate is PEM, or empty */
    struct trust trust;
    bool keys_read; /* the server lets enrolled keys read */
};

/* Errors: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err link_parse(struct cli *cli, const char *text,
                                          struct join_link *ret_link, struct tally_diag *diag);
const char *link_text(struct cli *cli, const struct join_link *link);
/* Returns the start of the fingerprint in groups, for people to compare aloud. */
const char *link_code(struct cli *cli, const struct join_link *link);

/* Downloads the invitation, and verifies it and the server. It sends no credential. Errors:
 * TALLY_E_NOT_FOUND (the server does not know the link), TALLY_E_MISMATCH (the reply or the
 * server does not match it), TALLY_E_MALFORMED, and those of http_call(). */
TALLY_NODISCARD enum tally_err link_download(struct cli *cli, struct join_link *link,
                                             struct tally_diag *diag);

#endif
