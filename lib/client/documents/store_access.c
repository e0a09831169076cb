#include "client/documents/store_access.h"

#include <string.h>

#include "base/fail.h"
#include "base/os/setting.h"
#include "base/text/text.h"
#include "crypto/keys/job_key.h"
#include "crypto/keys/key_spec.h"
#include "crypto/keys/keyfile.h"
#include "crypto/keys/signer.h"
#include "crypto/secret.h"
#include "wire/http/key_login.h"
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
    return credential_sign(CREDENTIAL_FOR_DOCUMENTS, access->ledger_id, access->url, signer,
                           ret_text, diag);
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

static struct tally_certificate certificate_of(const struct documents_client *client)
{
    return client->certificate.key_file != NULL ? client->certificate : server_reader(NULL);
}

/* Returns the key file of the caller, or NULL. */
static const char *key_file_of(const struct documents_client *client)
{
    const char *path = client->key_file;

    if (path == NULL) path = server_reader_key(client->certificate);
    if (path == NULL) path = setting("TALLY_KEY");
    return server_reader_key((struct tally_certificate){.key_file = path});
}

enum tally_err store_access_token(const struct store_access *access,
                                  char ret_token[HTTP_TOKEN_MAX + 1], struct tally_diag *diag)
{
    struct server_address address;

    if (is_on_address(access, &address))
        return server_token(&address, certificate_of(access->client).cert_file != NULL,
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
    const char *path = key_file_of(client);
    enum tally_err err = sign_init();

    if (err != TALLY_OK) return err;
    /* A signer for jobs signs no credential. The job's token for the server replaces it. */
    if (job_key_of(client->signer) != NULL) return TALLY_OK;
    if (client->signer != NULL && client->signer->sign != NULL)
        return sign_credential(access, client->signer, ret_text, diag);
    if (path == NULL) return TALLY_OK;
    /* The path may be the secret itself by mistake, so it is not repeated. */
    if (!disk_exists(path))
        return fail(diag, TALLY_E_INVALID, "the key file of %s does not exist",
                    client->key_file != NULL ? "--key" : "TALLY_KEY");
    err = keyfile_user_load(path, &key, diag);
    if (err == TALLY_OK) err = sign_credential(access, &key.signer, ret_text, diag);
    keyfile_user_wipe(&key);
    return err;
}

/* A library's caller may have opened its signer with a passphrase, or from another file. */
enum tally_err store_access_login(const struct store_access *access,
                                  char ret_text[CREDENTIAL_TEXT_SIZE], struct tally_diag *diag)
{
    const struct documents_client *client = access->client;
    const char *path =
        client->signer != NULL && client->key_file == NULL ? NULL : key_file_of(client);
    struct key_spec spec;

    ret_text[0] = '\0';
    if (path == NULL || access->ledger_id == NULL) return TALLY_OK;
    key_login_saved(access->url, path, ret_text);
    const bool prompts = ret_text[0] == '\0' && key_spec_read(path, &spec, NULL) == TALLY_OK &&
                         spec.custody == KEY_ENCRYPTED;

    secret_wipe(&spec, sizeof spec);
    return prompts ? key_login_renew(access->url, path, access->ledger_id, ret_text, diag)
                   : TALLY_OK;
}

enum tally_err store_access_sign(const struct store_access *access,
                                 char ret_text[HTTP_TOKEN_MAX + 1], struct tally_diag *diag)
{
    struct server_address address;

    ret_text[0] = '\0';
    const enum tally_err err = sign_with_any_key(access, ret_text, diag);

    if (err != TALLY_OK || ret_text[0] != '\0' || !is_on_address(access, &address)) return err;
    return server_credential(&address, certificate_of(access->client), ret_text, diag);
}
