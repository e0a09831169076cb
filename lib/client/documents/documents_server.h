/* documents_server - The requests behind the functions of documents.h for a store that is a
 * server. documents_client.c implements them, and only this folder includes this header. One
 * thread at a time.
 *
 * Every function can fail with TALLY_E_IO (the server is unreachable, or failed),
 * TALLY_E_ACCESS, TALLY_E_INVALID (the token or the key is unusable) and the errors of the
 * key's signer. */
#ifndef DOCUMENTS_DOCUMENTS_SERVER_H
#define DOCUMENTS_DOCUMENTS_SERVER_H

#include "client/documents/documents.h"

/* Downloads and verifies the document with this hash, whether or not it is salted. */
TALLY_NODISCARD enum tally_err server_get(struct documents_server *server,
                                          const struct tally_hash *hash,
                                          struct document *ret_document,
                                          struct tally_diag *diag);
/* Did the latest server_get() fail because the document is outside the caller's scope? */
bool server_out_of_scope(const struct documents_server *server);
TALLY_NODISCARD enum tally_err server_probe(struct documents_server *server,
                                            const struct tally_hash *hash, bool *ret_erased,
                                            struct tally_diag *diag);
TALLY_NODISCARD enum tally_err server_put(struct documents_server *server,
                                          const struct document *document,
                                          struct tally_diag *diag);
TALLY_NODISCARD enum tally_err server_purge(struct documents_server *server,
                                            const struct tally_hash *hash, bool *ret_deleted,
                                            struct tally_diag *diag);

#endif
