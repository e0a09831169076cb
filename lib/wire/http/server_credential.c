#include "wire/http/server_credential.h"

#include <stdio.h>

#include "base/os/saved_context.h"
#include "base/os/setting.h"
#include "base/text/text.h"
#include "crypto/keys/job_key.h"
#include "crypto/x509/reader_credential.h"
#include "wire/http/job_token.h"
#include "wire/identity.h"

_Static_assert((int)READER_CREDENTIAL_SIZE <= (int)HTTP_TOKEN_MAX, "a credential is a token");

struct tally_certificate server_reader(const struct saved_context *context)
{
    const bool own = context != nullptr;
    const char *cert = own ? setting_in(context, "TALLY_CERT") : setting("TALLY_CERT");

    if (cert == nullptr)
        return (struct tally_certificate){.key_file = own ? setting_in(context, "TALLY_KEY")
                                                          : setting_reading_key()};
    return (struct tally_certificate){cert, own ? setting_in(context, "TALLY_CERT_KEY")
                                                : setting("TALLY_CERT_KEY")};
}

/* A signer for jobs signs no credential. The job's token for the server replaces it. */
const char *server_reader_key(struct tally_certificate reader)
{
    const char *key = text_or_null(reader.key_file);

    return reader.cert_file != nullptr || key == nullptr || job_key_is_url(key) ? nullptr : key;
}

static bool is_server_of(const struct saved_context *context, const struct http_url *url)
{
    struct server_address address;
    char named[LIMIT_URL_SIZE + 1];

    return server_address_has_origin(saved_context_value(context, "TALLY_CLUSTER"), url,
                                     &address) ||
           (server_address_of_trust(saved_context_value(context, "TALLY_TRUST"), named) &&
            server_address_has_origin(named, url, &address));
}

const char *server_authority(const struct http_url *url)
{
    const char *file = setting_in(nullptr, "TALLY_LOG_CA");

    if (file != nullptr) return file;
    for (auto context = saved_context_next(nullptr); context != nullptr;
         context = saved_context_next(context))
        if (is_server_of(context, url)) return saved_context_value(context, "TALLY_LOG_CA");
    return nullptr;
}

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
