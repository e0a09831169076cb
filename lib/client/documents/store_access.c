#include "client/documents/store_access.h"

#include <string.h>

#include "base/fail.h"
#include "base/text/text.h"
#include "crypto/keys/job_key.h"
#include "crypto/keys/keyfile.h"
#include "crypto/keys/signer.h"
#include "wire/http/server_credential.h"

static enum tally_err sign_credential(const struct store_access *access,
                                      const struct tally_signer *signer,
                                      char ret_text[CREDENTIAL_TEXT_SIZE],
                                      struct tally_diag *diag)
{
    if (access->ledger_id == NULL)
        return fail(diag, TALLY_E_INVALID,
                    "a key opens the document store only with the ledger's id; give "
                    "--trust=FILE, or set TALLY_TOKEN");
    return credential_sign(access->ledger_id, access->url, signer, ret_text, diag);
}

/* Returns true if the store is on the server through which the caller reaches the ledger. */
static bool is_on_address(const struct store_access *access, struct server_address *ret_address)
{
    const char *address = access->client->address;

    if (!server_is_address(address) ||
        server_address_parse(address, ret_address, NULL) != TALLY_OK ||
        !http_url_same_origin(&ret_address->url, access->url))
        return false;
    ret_address->from_trust &= access->from_trust;
    return true;
}

/* `paths` holds the values of the variables. */
static struct tally_certificate certificate_of(const struct documents_client *client,
                                               char paths[2][DISK_PATH_MAX])
{
    if (client->certificate.cert_file != NULL) return client->certificate;
    return (struct tally_certificate){text_variable("TALLY_CERT", paths[0], DISK_PATH_MAX),
                                      text_variable("TALLY_CERT_KEY", paths[1], DISK_PATH_MAX)};
}

enum tally_err store_access_token(const struct store_access *access,
                                  char ret_token[HTTP_TOKEN_MAX + 1], struct tally_diag *diag)
{
    struct server_address address;
    char paths[2][DISK_PATH_MAX];

    if (is_on_address(access, &address))
        return server_token(&address, certificate_of(access->client, paths).cert_file != NULL,
                            ret_token, diag);
    if (access->from_trust ||
        text_variable("TALLY_TOKEN", ret_token, HTTP_TOKEN_MAX + 1) == NULL)
        return http_token_read("TALLY_TOKEN_FILE", access->url, !access->from_trust, ret_token,
                               diag);
    if (ret_token[strspn(ret_token, HTTP_ALPHANUMERIC "-._~+/=")] == '\0') return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "TALLY_TOKEN contains characters that no token has; copy it again");
}

static enum tally_err sign_with_any_key(const struct store_access *access,
                                        char ret_text[CREDENTIAL_TEXT_SIZE],
                                        struct tally_diag *diag)
{
    const struct documents_client *client = access->client;
    struct user_key key = {0};
    char named[DISK_PATH_MAX];
    const char *path = client->key_file != NULL
                           ? client->key_file
                           : text_variable("TALLY_KEY", named, sizeof named);
    enum tally_err err = sign_init();

    if (err != TALLY_OK) return err;
    /* A signer for jobs signs no credential. The job's token for the server replaces it. */
    if (job_key_of(client->signer) != NULL) return TALLY_OK;
    if (client->signer != NULL && client->signer->sign != NULL)
        return sign_credential(access, client->signer, ret_text, diag);
    if (text_or_null(path) == NULL || job_key_is_url(path)) return TALLY_OK;
    /* The path may be the secret itself by mistake, so it is not repeated. */
    if (!disk_exists(path))
        return fail(diag, TALLY_E_INVALID, "the key file of %s does not exist",
                    client->key_file != NULL ? "--key" : "TALLY_KEY");
    err = keyfile_user_load(path, &key, diag);
    if (err == TALLY_OK) err = sign_credential(access, &key.signer, ret_text, diag);
    keyfile_user_wipe(&key);
    return err;
}

enum tally_err store_access_sign(const struct store_access *access,
                                 char ret_text[HTTP_TOKEN_MAX + 1], struct tally_diag *diag)
{
    struct server_address address;
    char paths[2][DISK_PATH_MAX];

    ret_text[0] = '\0';
    const enum tally_err err = sign_with_any_key(access, ret_text, diag);

    if (err != TALLY_OK || ret_text[0] != '\0' || !is_on_address(access, &address)) return err;
    return server_credential(&address, certificate_of(access->client, paths), ret_text, diag);
}
