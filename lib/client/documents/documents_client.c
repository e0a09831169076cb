#include "client/documents/documents_client.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/text.h"
#include "client/documents/documents_server.h"
#include "crypto/hash.h"
#include "crypto/keys/keyfile.h"
#include "crypto/secret.h"
#include "formats/note/trust_edit.h"

/* Copies a variable without the quotes and spaces that a file of variables can leave. Returns
 * NULL if it is empty. */
static const char *variable(const char *name, char *to, size_t size)
{
    const char *value = getenv(name);

    (void)snprintf(to, size, "%s", value == NULL ? "" : value);
    text_cut_end(to);
    text_unquote(to);
    return to[0] == '\0' ? NULL : to;
}

/* ---- choosing the store -------------------------------------------------------------- */

enum tally_err documents_url_check(const char *url, struct tally_diag *diag)
{
    struct http_url parsed;

    if (strlen(url) >= DOCUMENTS_URL_SIZE || !http_url_parse_base(url, &parsed))
        return fail(diag, TALLY_E_INVALID,
                    "the URL of the document store is not valid; use the form "
                    "https://HOST[:PORT][/PATH] in at most %d bytes, without a user name or "
                    "a query",
                    DOCUMENTS_URL_SIZE - 1);
    if (parsed.tls || http_host_is_loopback(parsed.host)) return TALLY_OK;
    return fail(
        diag, TALLY_E_INVALID,
        "http:// is allowed only for a document store on this machine; use https://%.120s",
        parsed.authority);
}

/* What is known about the ledger. */
struct ledger {
    bool has_id;
    struct tally_hash id;
    char url[TRUST_URL_MAX + 1]; /* of its document store, or "" */
};

/* Returns TALLY_E_NOT_FOUND unless the file is a trust file of the ledger. The code that
 * verifies with the file reports its faults. A faulty file that names a server is an error
 * here too, because its documents would otherwise be reported as missing. */
static enum tally_err read_trust(const char *path, struct ledger *ledger,
                                 struct tally_diag *diag)
{
    struct tally_diag why = {""};
    struct arena *arena = NULL;
    struct bytes text;

    if (path == NULL) return TALLY_E_NOT_FOUND;
    if (arena_open(0, &arena) != TALLY_OK) return TALLY_E_NO_MEMORY;
    struct trust *trust = arena_alloc(arena, sizeof *trust);
    enum tally_err err = trust == NULL ? TALLY_E_NO_MEMORY : TALLY_E_NOT_FOUND;
    const bool was_read = trust != NULL && disk_read_trust(path, LIMIT_TRUST_FILE_SIZE, arena,
                                                           &text, NULL) == TALLY_OK;

    if (was_read &&
        (trust_parse(text.data, text.size, trust, &why) != TALLY_OK || !trust->has_ledger)) {
        char url[TRUST_URL_MAX + 1];

        if (trust_documents_url(text, url, NULL) != TALLY_OK || url[0] != '\0') {
            err = TALLY_E_MALFORMED;
            tally_diag_set(diag, "%.80s names a document store, but is unusable: %s", path,
                           why.text[0] != '\0' ? why.text : "it lacks the ledger's id");
        }
    } else if (was_read && (!ledger->has_id || hash_equal(&ledger->id, &trust->ledger_id))) {
        *ledger = (struct ledger){.has_id = true, .id = trust->ledger_id};
        err = trust_documents_url(text, ledger->url, &why);
        if (err != TALLY_OK) tally_diag_set(diag, "%.100s: %s", path, why.text);
    }
    arena_close(arena);
    return err;
}

static enum tally_err open_server(struct documents_client *client, const char *url,
                                  bool from_trust, const struct ledger *ledger,
                                  struct documents *ret_store, struct tally_diag *diag)
{
    char base[DOCUMENTS_URL_SIZE + 1];
    const enum tally_err err = documents_url_check(url, diag);

    if (err != TALLY_OK) return err;
    (void)snprintf(base, sizeof base, "%s%s", url, url[strlen(url) - 1] == '/' ? "" : "/");
    if (client->server != NULL && strcmp(client->server->base, base) != 0)
        return fail(diag, TALLY_E_INVALID,
                    "a command can use only one server as a document store; copy the "
                    "documents to a folder first");
    if (client->server == NULL) {
        client->server = calloc(1, sizeof *client->server);
        if (client->server == NULL) return TALLY_E_NO_MEMORY;
        client->server->client = client;
        client->server->from_trust = from_trust;
        memcpy(client->server->base, base, sizeof base);
        (void)http_url_parse_base(base, &client->server->url);
    }
    if (ledger->has_id) {
        client->server->has_ledger_id = true;
        client->server->ledger_id = ledger->id;
    }
    ret_store->server = client->server;
    (void)snprintf(ret_store->path, sizeof ret_store->path, "%s", base);
    return TALLY_OK;
}

static enum tally_err choose(struct documents_client *client, const char *location,
                             const struct tally_hash *ledger_id, struct documents *ret_store,
                             struct tally_diag *diag)
{
    struct ledger ledger = {.has_id = ledger_id != NULL};
    char path[DISK_PATH_MAX];

    *ret_store = (struct documents){.configured = true};
    if (ledger_id != NULL) ledger.id = *ledger_id;
    enum tally_err err =
        read_trust(client->trust_file != NULL ? client->trust_file
                                              : variable("TALLY_TRUST", path, sizeof path),
                   &ledger, diag);
    if (err == TALLY_E_NOT_FOUND) err = read_trust(client->ca_file, &ledger, diag);
    if (location != NULL) return open_server(client, location, false, &ledger, ret_store, diag);
    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND) return err;
    if (ledger.url[0] != '\0')
        return open_server(client, ledger.url, true, &ledger, ret_store, diag);
    return documents_open(NULL, ledger.has_id ? &ledger.id : NULL, ret_store, diag);
}

enum tally_err documents_choose(struct documents_client *client, const char *location,
                                const struct tally_hash *ledger_id, struct documents *ret_store,
                                struct tally_diag *diag)
{
    struct tally_diag why = {""};

    location = documents_configured(location);
    if (client == NULL || (location != NULL && !documents_is_url(location)))
        return documents_open(location, ledger_id, ret_store, diag);
    const enum tally_err err = choose(client, location, ledger_id, ret_store, &why);

    if (err != TALLY_OK) tally_diag_set(diag, "%s", why.text);
    if (err != TALLY_OK && ret_store->configured && client->failure == TALLY_OK) {
        client->failure = err;
        client->why = why;
    }
    return err;
}

enum tally_err documents_client_failure(const struct documents_client *client,
                                        struct tally_diag *diag)
{
    if (client == NULL || client->failure == TALLY_OK) return TALLY_OK;
    tally_diag_set(diag, "%s", client->why.text);
    return client->failure;
}

void documents_client_close(struct documents_client *client)
{
    if (client->server == NULL) return;
    http_connection_close(client->server->connection);
    secret_wipe(client->server, sizeof *client->server);
    free(client->server);
    client->server = NULL;
}

/* ---- credentials --------------------------------------------------------------------- */

static enum tally_err find_token(const struct documents_server *server,
                                 char ret_token[HTTP_TOKEN_MAX + 1], struct tally_diag *diag)
{
    if (server->from_trust || variable("TALLY_TOKEN", ret_token, HTTP_TOKEN_MAX + 1) == NULL)
        return http_token_read("TALLY_TOKEN_FILE", &server->url, !server->from_trust, ret_token,
                               diag);
    if (ret_token[strspn(ret_token, HTTP_ALPHANUMERIC "-._~+/=")] == '\0') return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "TALLY_TOKEN contains characters that no token has; copy it again");
}

static enum tally_err sign(const struct documents_server *server,
                           const struct tally_signer *signer,
                           char ret_text[CREDENTIAL_TEXT_SIZE], struct tally_diag *diag)
{
    struct credential credential = {.ledger_id = server->ledger_id,
                                    .until_s = clock_wall_ms() / 1000 + CREDENTIAL_LIFE_S};

    if (!server->has_ledger_id)
        return fail(diag, TALLY_E_INVALID,
                    "a key opens the document store only with the ledger's id; give "
                    "--trust=FILE, or set TALLY_TOKEN");
    (void)snprintf(credential.origin, sizeof credential.origin, "%s://%s",
                   server->url.tls ? "https" : "http", server->url.authority);
    return credential_sign(&credential, signer, ret_text, diag);
}

static enum tally_err sign_with_any_key(const struct documents_server *server,
                                        char ret_text[CREDENTIAL_TEXT_SIZE],
                                        struct tally_diag *diag)
{
    const struct documents_client *client = server->client;
    struct user_key key = {0};
    char named[DISK_PATH_MAX];
    const char *path = client->key_file != NULL ? client->key_file
                                                : variable("TALLY_KEY", named, sizeof named);
    enum tally_err err = sign_init();

    if (err != TALLY_OK) return err;
    if (client->signer != NULL && client->signer->sign != NULL)
        return sign(server, client->signer, ret_text, diag);
    if (path == NULL) return TALLY_OK;
    /* The path may be the secret itself by mistake, so it is not repeated. */
    if (!disk_exists(path))
        return fail(diag, TALLY_E_INVALID, "the key file of %s does not exist",
                    client->key_file != NULL ? "--key" : "TALLY_KEY");
    err = keyfile_user_load(path, &key, diag);
    if (err == TALLY_OK) err = sign(server, &key.signer, ret_text, diag);
    keyfile_user_wipe(&key);
    return err;
}

enum tally_err server_authorise(struct documents_server *server, struct tally_diag *diag)
{
    char text[HTTP_TOKEN_MAX + 1] = "";

    if (clock_boot_ms() < server->renew_ms) return TALLY_OK;
    enum tally_err err = find_token(server, text, diag);

    server->renew_ms = UINT64_MAX;
    if (err == TALLY_OK && text[0] == '\0') {
        server->renew_ms = clock_boot_ms() + UINT64_C(1000) * CREDENTIAL_LIFE_S / 2;
        err = sign_with_any_key(server, text, diag);
    }
    if (err == TALLY_OK && text[0] != '\0')
        (void)snprintf(server->authorization, sizeof server->authorization, "Bearer %s", text);
    secret_wipe(text, sizeof text);
    /* Callers take these two for statements about a document. */
    return err == TALLY_E_NOT_FOUND || err == TALLY_E_CORRUPT ? TALLY_E_IO : err;
}
