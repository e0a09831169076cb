#include "wire/http/server_credential.h"

#include <stdio.h>

#include "crypto/x509/reader_credential.h"
#include "wire/http/job_token.h"
#include "wire/identity.h"

_Static_assert((int)READER_CREDENTIAL_SIZE <= (int)HTTP_TOKEN_MAX, "a credential is a token");

enum tally_err server_token(const struct server_address *address, bool has_certificate,
                            char ret_token[HTTP_TOKEN_MAX + 1], struct tally_diag *diag)
{
    enum job_token_sources sources = has_certificate ? JOB_TOKEN_CONFIGURED : JOB_TOKEN_ANY;

    if (address->from_trust)
        sources = has_certificate ? JOB_TOKEN_BOUND_CONFIGURED : JOB_TOKEN_BOUND;
    return job_token_get(JOB_TOKEN_SERVER, address->text, sources, ret_token, diag);
}

enum tally_err server_credential(const struct server_address *address,
                                 struct tally_certificate certificate,
                                 char ret_text[HTTP_TOKEN_MAX + 1], struct tally_diag *diag)
{
    const char *cert = certificate.cert_file;
    const enum tally_err err = server_token(address, cert != NULL, ret_text, diag);
    char origin[READER_ORIGIN_SIZE];

    if (err != TALLY_OK || ret_text[0] != '\0' || cert == NULL) return err;
    (void)snprintf(origin, sizeof origin, "%s://%s", address->url.tls ? "https" : "http",
                   address->url.authority);
    return identity_credential(cert, certificate.key_file != NULL ? certificate.key_file : cert,
                               origin, ret_text, diag);
}
