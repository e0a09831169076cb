/* key_login - Gets the credential with which an enrolled key reads through a server.
 *
 * Signing may need a passphrase or a touch, so a credential is saved (saved_login.h), and the
 * key signs only after the server has asked for one. Thread-safe. */
#ifndef HTTP_KEY_LOGIN_H
#define HTTP_KEY_LOGIN_H

#include "wire/http/client.h"
#include "wire/http/key_credential.h"

/* Writes the saved credential of the key in this file, or "" if it has no current one. */
void key_login_saved(const struct http_url *url, const char *key_file,
                     char ret_text[CREDENTIAL_TEXT_SIZE]);
/* Returns whether the reply asks for a key's credential, and then writes the ledger's id. The
 * id needs no proof, because the credential is valid only at this server. */
bool key_login_is_offered(const struct http_reply *reply, struct tally_hash *ret_ledger_id);
/* Signs a new credential, and saves it if it can. Errors: those of key_spec_read() and
 * credential_sign(). */
TALLY_NODISCARD enum tally_err key_login_renew(const struct http_url *url, const char *key_file,
                                               const struct tally_hash *ledger_id,
                                               char ret_text[CREDENTIAL_TEXT_SIZE],
                                               struct tally_diag *diag);
/* Makes the process ignore saved credentials. A program that may run for longer than one lasts
 * then asks for the passphrase at its start, and not hours later. */
void key_login_ignore_saved(void);

#endif
