/* Chooses a document store, and sends the requests to one that is a server.
 *
 * The server is not trusted: every download is verified against its hash. A status alone says
 * nothing about a document, because a proxy may send it, so "missing", "erased" and "damaged"
 * count only with the header Tally-Document. Any other failure is an error of the store, which
 * the client remembers, so that a command never reports an unreachable document as missing. */
#include "client/documents/documents_client.h"

#include <jansson.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/setting.h"
#include "base/text/base64.h"
#include "base/text/inert.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/documents/download_cache.h"
#include "client/documents/store_access.h"
#include "crypto/hash.h"
#include "crypto/secret.h"
#include "formats/note/trust_edit.h"
#include "wire/http/key_login.h"
#include "wire/http/server_address.h"
#include "wire/http/server_credential.h"
#include "wire/http/session.h"
#include "wire/http/token_file.h"
#include "wire/trust_holder.h"

enum { DOCUMENTS_URL_SIZE = 256, NAMED_TIMEOUT_MS = 2000 };

/* What is known about the ledger. */
struct ledger {
    bool has_id;
    struct tally_hash id;
    char url[TRUST_URL_MAX + 1]; /* of its document store, or "" */
};

struct documents_server {
    struct documents_client *client;
    char base[DOCUMENTS_URL_SIZE + 1]; /* ends with a slash */
    char health_url[DOCUMENTS_URL_SIZE + sizeof "/" HTTP_HEALTH_PATH];
    struct http_url url;
    bool from_trust; /* the user did not name the URL */
    struct ledger ledger;

    char authorization[sizeof "Bearer " + HTTP_TOKEN_MAX]; /* or "" */
    const char *ca_file;                                   /* or NULL */
    uint64_t renew_ms;       /* the clock_boot_ms() at which `authorization` is made again */
    struct http_reply reply; /* to the latest request */
    bool skips_token;        /* the token waits for the server's operator */
    bool given_up;           /* every further request repeats the client's failure */
    bool is_down;            /* it was given up because of a temporary failure */
    bool out_of_scope;       /* of the latest download */
    bool admitted;           /* the server has accepted the credential */
    bool unreachable;        /* the latest request failed for that reason */
    bool untrusted;          /* the latest request failed because of its certificate */
    bool lacks_batches;      /* the server has not understood a batch */
    struct download_cache cache;
};

/* ---- choosing the store ---------------------------------------------------------------- */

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
    const bool was_read =
        trust != NULL && trust_holder_copy(path, arena, &text, NULL) == TALLY_OK;

    if (was_read &&
        (trust_parse(text.data, text.size, trust, &why) != TALLY_OK || !trust->has_ledger)) {
        char url[TRUST_URL_MAX + 1];

        if (trust_documents_url(text, url, NULL) != TALLY_OK || url[0] != '\0')
            err = fail(diag, TALLY_E_MALFORMED,
                       "%.80s names a document store, but is unusable: %s", path,
                       why.text[0] != '\0' ? why.text : "it lacks the ledger's id");
    } else if (was_read && (!ledger->has_id || hash_equal(&ledger->id, &trust->ledger_id))) {
        *ledger = (struct ledger){.has_id = true, .id = trust->ledger_id};
        err = trust_documents_url(text, ledger->url, &why);
        if (err != TALLY_OK) tally_diag_set(diag, "%.100s: %s", path, why.text);
    }
    arena_close(arena);
    return err;
}

static const struct documents_backend server_backend;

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
        (void)snprintf(client->server->health_url, sizeof client->server->health_url,
                       "%s" HTTP_HEALTH_PATH, base);
        (void)http_url_parse_base(base, &client->server->url);
        client->server->ca_file = server_authority(&client->server->url);
    }
    if (ledger->has_id) client->server->ledger = *ledger;
    ret_store->server = client->server;
    ret_store->backend = &server_backend;
    (void)snprintf(ret_store->path, sizeof ret_store->path, "%s", base);
    return TALLY_OK;
}

static enum tally_err choose_store(struct documents_client *client, const char *location,
                                   const struct tally_hash *ledger_id,
                                   struct documents *ret_store, struct tally_diag *diag)
{
    struct ledger ledger = {.has_id = ledger_id != NULL};

    *ret_store = (struct documents){.configured = true};
    if (ledger_id != NULL) ledger.id = *ledger_id;
    enum tally_err err =
        read_trust(client->trust_file != NULL ? client->trust_file : setting("TALLY_TRUST"),
                   &ledger, diag);
    if (err == TALLY_E_NOT_FOUND) err = read_trust(client->ca_file, &ledger, diag);
    if (location != NULL) return open_server(client, location, false, &ledger, ret_store, diag);
    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND) return err;
    if (server_is_address(client->address)) {
        const char *url = server_address_url(client->address);

        return open_server(client, url, url != client->address, &ledger, ret_store, diag);
    }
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
    const enum tally_err err = choose_store(client, location, ledger_id, ret_store, &why);

    if (err != TALLY_OK) tally_diag_set(diag, "%s", why.text);
    if (err != TALLY_OK && ret_store->configured && client->failure == TALLY_OK) {
        client->failure = err;
        client->why = why;
    }
    return err;
}

struct http_session *documents_client_session(struct documents_client *client)
{
    if (client == NULL) return NULL;
    if (client->owner != NULL) client = client->owner;
    if (client->session == NULL) client->session = http_session_open();
    return client->session;
}

/* The ledger's id is not known yet, so a second client makes the choice. */
void documents_client_prepare(struct documents_client *client, const char *location)
{
    struct documents store;

    location = documents_configured(location);
    if (client == NULL || (location != NULL && !documents_is_url(location))) return;
    struct documents_client own = {.trust_file = client->trust_file,
                                   .ca_file = client->ca_file,
                                   .address = client->address};

    if (choose_store(&own, location, NULL, &store, NULL) == TALLY_OK && store.server != NULL &&
        documents_client_session(client) != NULL)
        http_session_prepare(client->session, store.server->health_url, store.server->ca_file);
    documents_client_close(&own);
}

static const char *host_of(const struct http_url *url)
{
    return strcmp(url->host, "localhost") == 0 ? "127.0.0.1" : url->host;
}

bool documents_open_named(struct documents_client *client, const struct documents *used,
                          const struct tally_hash *ledger_id, struct documents *ret_store)
{
    struct http_url own;

    if (client != NULL && client->named == NULL) client->named = calloc(1, sizeof *client);
    if (client == NULL || client->named == NULL) return false;
    struct documents_client *named = client->named;

    named->trust_file = client->trust_file;
    named->ca_file = client->ca_file != NULL ? client->ca_file : client->nodes_ca_file;
    named->owner = client;
    named->certificate = client->certificate;
    named->signer = client->signer;
    named->key_file = client->key_file;
    named->timeout_ms = NAMED_TIMEOUT_MS;
    if (choose_store(named, NULL, ledger_id, ret_store, NULL) != TALLY_OK ||
        ret_store->server == NULL)
        return false;
    const struct http_url *url = &ret_store->server->url;

    return !http_url_parse_base(client->own_url != NULL ? client->own_url : used->path, &own) ||
           own.port != url->port || strcmp(host_of(&own), host_of(url)) != 0 ||
           strcmp(own.target, url->target) != 0;
}

bool documents_client_is_down(const struct documents_client *client)
{
    return client->server != NULL && client->server->is_down;
}

enum tally_err documents_client_failure(const struct documents_client *client,
                                        struct tally_diag *diag)
{
    if (client == NULL || client->failure == TALLY_OK) return TALLY_OK;
    return fail(diag, client->failure, "%s", client->why.text);
}

static void disconnect(struct documents_client *client)
{
    if (client == NULL || client->server == NULL) return;
    free(client->server->reply.body);
    download_cache_close(&client->server->cache);
    secret_wipe(client->server, sizeof *client->server);
    free(client->server);
    client->server = NULL;
}

void documents_client_close(struct documents_client *client)
{
    disconnect(client);
    disconnect(client->named);
    free(client->named);
    client->named = NULL;
    http_session_close(client->session);
    client->session = NULL;
}

/* ---- credentials ----------------------------------------------------------------------- */

static struct store_access access_of(const struct documents_server *server)
{
    return (struct store_access){server->client, &server->url, server->from_trust,
                                 server->ledger.has_id ? &server->ledger.id : NULL};
}

static bool only_reads(const struct documents_server *server)
{
    return text_begins(server->authorization, "Bearer " READ_CREDENTIAL_PREFIX);
}

/* Sets server->authorization, unless it is current. It stays empty without a token or a key.
 * `reads`: a credential that only reads is enough. */
static enum tally_err server_authorise(struct documents_server *server, bool reads,
                                       struct tally_diag *diag)
{
    char text[HTTP_TOKEN_MAX + 1] = "";
    const struct store_access access = access_of(server);

    if (clock_boot_ms() < server->renew_ms && (reads || !only_reads(server))) return TALLY_OK;
    enum tally_err err =
        server->skips_token ? TALLY_OK : store_access_token(&access, text, diag);

    server->renew_ms = UINT64_MAX;
    if (err == TALLY_OK && text[0] == '\0') {
        server->renew_ms = clock_boot_ms() + UINT64_C(1000) * CREDENTIAL_LIFE_S / 2;
        if (reads) err = store_access_login(&access, text, diag);
        if (err == TALLY_OK && text[0] == '\0') err = store_access_sign(&access, text, diag);
    }
    if (err == TALLY_OK && text[0] != '\0')
        (void)snprintf(server->authorization, sizeof server->authorization, "Bearer %s", text);
    secret_wipe(text, sizeof text);
    /* Callers take these two for statements about a document. */
    return err == TALLY_E_NOT_FOUND || err == TALLY_E_CORRUPT ? TALLY_E_IO : err;
}

/* Reads the token again, and returns whether it has changed, as a short-lived JWT does. */
static bool token_was_replaced(struct documents_server *server)
{
    char text[HTTP_TOKEN_MAX + 1] = "";
    const struct store_access access = access_of(server);
    const bool replaced = store_access_token(&access, text, NULL) == TALLY_OK &&
                          text[0] != '\0' &&
                          strcmp(server->authorization + strlen("Bearer "), text) != 0;

    if (replaced)
        (void)snprintf(server->authorization, sizeof server->authorization, "Bearer %s", text);
    secret_wipe(text, sizeof text);
    return replaced;
}

/* A token that waits for the operator must not hold up a stop, so the next retry uses a key. */
static void take_offer_of_keys(struct documents_server *server, bool reads)
{
    struct tally_hash ledger_id;

    if (server->skips_token || server->reply.status != 503 ||
        !key_login_is_offered(&server->reply, &ledger_id))
        return;
    server->skips_token = true;
    server->renew_ms = 0;
    (void)!server_authorise(server, reads, nullptr); /* otherwise the token stays */
}

/* ---- one request ----------------------------------------------------------------------- */

enum {
    TIMEOUT_MS = 30 * 1000,
    RETRIES = 6, /* after 0.1, 0.2, ... 3.2 seconds */
    FIRST_PAUSE_MS = 100,
    UNREACHABLE_MS = 6500, /* no later retry follows a request that reached no server */
    URGENT_QUIET_MS = 1000,
    SLOW_BYTES_PER_MS = 64,   /* a transfer gets time for this rate, */
    SLOWEST_BYTES_PER_MS = 1, /* or for this one if the client has no timeout of its own */
    PROBES_MAX = 4,
    ASK_TIMEOUT_MS = 5 * 1000,
    JSON_REPLY_MAX = 8 * 1024 * 1024,
};

struct request {
    const char *method, *route;
    const struct tally_hash *hash;   /* NULL: the route takes and returns JSON */
    const struct document *document; /* to upload, or NULL */
    const char *query;               /* with its "?", or NULL */
};

static void drop_reply(struct documents_server *server)
{
    free(server->reply.body);
    server->reply = (struct http_reply){0};
}

static enum tally_err send_once(struct documents_server *server, const struct request *request,
                                uint32_t timeout_ms, struct tally_diag *diag)
{
    const struct documents_client *client = server->client;
    struct http_session *session = documents_client_session(server->client);
    const struct document *document = request->document;
    const bool is_json = request->hash == NULL;
    char url[sizeof server->base + OUT_HEX_SIZE + 64], salt[OUT_HEX_SIZE];
    struct http_field fields[3];
    struct http_call call = {.method = request->method,
                             .url = url,
                             .headers = {.items = fields},
                             .ca_file = server->ca_file,
                             .timeout_ms = timeout_ms,
                             .body_max = is_json ? JSON_REPLY_MAX : DOCUMENT_SIZE_MAX,
                             .liveness = {.health_url = server->health_url,
                                          .quiet_ms = client->urgent ? URGENT_QUIET_MS : 0,
                                          .bytes_per_ms = client->timeout_ms == 0
                                                              ? SLOWEST_BYTES_PER_MS
                                                              : SLOW_BYTES_PER_MS},
                             .ret_unreachable = &server->unreachable,
                             .ret_untrusted = &server->untrusted};

    if (session == NULL) return TALLY_E_NO_MEMORY;
    if (is_json)
        (void)snprintf(url, sizeof url, "%sv1/%s", server->base, request->route);
    else
        (void)snprintf(url, sizeof url, "%sv1/%s/%s%s", server->base, request->route,
                       OUT_HEX(request->hash->bytes),
                       request->query == NULL ? "" : request->query);
    if (server->authorization[0] != '\0')
        fields[call.headers.count++] =
            (struct http_field){"Authorization", server->authorization};
    if (document != NULL) {
        call.body = bytes_of(document->data, (size_t)document->size);
        /* The server may pass the document on to a bucket. */
        if (!client->urgent) call.timeout_ms += (uint32_t)(document->size / SLOW_BYTES_PER_MS);
        fields[call.headers.count++] = (struct http_field){
            "Content-Type", is_json ? "application/json" : "application/octet-stream"};
    }
    if (document != NULL && document->id.salted) {
        bytes_hex(document->salt, DOCUMENT_SALT_SIZE, salt);
        fields[call.headers.count++] = (struct http_field){DOCUMENTS_SALT_HEADER, salt};
    }
    drop_reply(server);
    const enum tally_err err = http_session_call(session, &call, &server->reply, diag);

    server->admitted |= http_reply_header(&server->reply, DOCUMENTS_STATE_HEADER) != NULL;
    secret_wipe(salt, sizeof salt);
    return err;
}

static bool states(const struct documents_server *server, const char *state)
{
    return text_same(http_reply_header(&server->reply, DOCUMENTS_STATE_HEADER), state);
}

static bool confirms(const struct documents_server *server, const char *state)
{
    return server->reply.status == 200 && states(server, state);
}

/* Does the reply say that the server's nodes are too old? */
static bool states_too_old(const struct documents_server *server)
{
    json_auto_t *problem = json_tree_of(bytes_of(server->reply.body, server->reply.size));

    return json_integer_value(json_object_get(problem, "code")) == TALLY_E_LEVEL;
}

/* The quota's 429 has no Retry-After, because it lasts for hours. */
static bool is_transient(const struct documents_server *server)
{
    const unsigned status = server->reply.status;

    if (status == 429) return server->reply.retry_after_s > 0;
    if (status == 503) return !states_too_old(server);
    return status == 408 ||
           (status >= 500 && status <= 504 && status != 501 && !states(server, "damaged"));
}

/* A replica takes a large body from a key only after a request without one. The number of those
 * requests varies, so that a balancer's rotation cannot keep them from the upload's replica. */
static enum tally_err introduce_key(struct documents_server *server,
                                    const struct request *request, unsigned attempt,
                                    uint32_t timeout_ms, struct tally_diag *diag)
{
    const struct request probe = {"HEAD", "documents", request->hash, NULL, NULL};
    enum tally_err err = TALLY_OK;

    if (request->document == NULL || request->document->size <= DOCUMENTS_STRANGER_BODY_MAX ||
        request->hash == NULL || strstr(server->authorization, CREDENTIAL_PREFIX) == NULL ||
        (attempt == 0 && server->admitted))
        return TALLY_OK;
    for (unsigned n = 0; n <= attempt % PROBES_MAX && err == TALLY_OK; n++)
        err = send_once(server, &probe, timeout_ms, diag);
    return err;
}

static enum tally_err fail_request(struct documents_server *server, enum tally_err err,
                                   bool give_up, const struct tally_diag *why,
                                   struct tally_diag *diag)
{
    if (server->client->failure == TALLY_OK || give_up) {
        server->client->failure = err;
        server->client->why = *why;
        server->given_up = give_up;
    }
    return fail(diag, err, "%s", why->text);
}

/* Sends a request until its reply is final, or the retries are used up. */
static enum tally_err exchange(struct documents_server *server, const struct request *request,
                               struct tally_diag *diag)
{
    const uint32_t timeout_ms =
        server->client->timeout_ms == 0 ? TIMEOUT_MS : server->client->timeout_ms;
    struct tally_diag cause = {""}, why;

    if (server->given_up) return documents_client_failure(server->client, diag);
    const bool reads = request->document == NULL ? !text_same(request->method, "POST")
                                                 : text_same(request->route, "documents/batch");
    enum tally_err err = server_authorise(server, reads, &cause);
    if (err != TALLY_OK) return fail_request(server, err, true, &cause, diag);
    const uint64_t began_ms = clock_monotonic_ms();

    for (unsigned attempt = 0;; attempt++) {
        uint64_t pause_ms = (uint64_t)FIRST_PAUSE_MS << attempt;

        err = introduce_key(server, request, attempt, timeout_ms, &cause);
        if (err == TALLY_OK) err = send_once(server, request, timeout_ms, &cause);
        if (server->reply.status == 401 &&
            (only_reads(server) ? server_authorise(server, false, NULL) == TALLY_OK
                                : token_was_replaced(server)))
            err = send_once(server, request, timeout_ms, &cause);
        take_offer_of_keys(server, reads);
        pause_ms = max_u64(pause_ms, UINT64_C(1000) * server->reply.retry_after_s);
        const uint64_t next_ms = clock_monotonic_ms() + pause_ms - began_ms;

        if ((err == TALLY_OK ? !is_transient(server)
                             : err == TALLY_E_INVALID || err == TALLY_E_TIMEOUT) ||
            attempt == RETRIES || next_ms >= timeout_ms ||
            (server->unreachable && next_ms >= UNREACHABLE_MS))
            break;
        (void)poll(NULL, 0, (int)pause_ms);
    }
    if (err == TALLY_OK) return TALLY_OK;
    /* Fewer retries say too little for the command's other parts. */
    if (err == TALLY_E_IO && server->unreachable && timeout_ms >= ASK_TIMEOUT_MS)
        http_session_give_up(documents_client_session(server->client), server->base, &cause);
    tally_diag_set(&why, "cannot reach the document store: %.150s; %s", cause.text,
                   server->untrusted ? "set TALLY_LOG_CA to trust a private authority"
                                     : "check its URL, or try again later");
    server->is_down = !server->untrusted;
    return fail_request(server, err == TALLY_E_INVALID ? err : TALLY_E_IO, true, &why, diag);
}

/* ---- refusals -------------------------------------------------------------------------- */

#define OUT_OF_SCOPE_TEXT "the document is outside your scope"

/* Copies the member `detail` as inert text, or else `absent`. */
static void copy_detail(const json_t *object, const char *absent, struct tally_diag *diag)
{
    const char *detail = out_text_or_null(object, "detail");
    char *text = diag->text;

    tally_diag_set(diag, "%s", detail == NULL ? absent : detail);
    (void)inert_copy(bytes_of(text, strlen(text)), false, text);
}

/* Likewise for the problem in the latest reply. `diag` may be NULL. */
static void detail_of(const struct documents_server *server, const char *absent,
                      struct tally_diag *diag)
{
    if (diag == NULL) return;
    json_t *problem = json_tree_of(bytes_of(server->reply.body, server->reply.size));

    copy_detail(problem, absent, diag);
    json_decref(problem);
}

/* Returns what the client knows better than the server about a refusal, or NULL. */
static const char *own_advice(const struct documents_server *server, unsigned status)
{
    if (status == 401 && server->authorization[0] == '\0')
        return server->from_trust
                   ? "give an enrolled key with --key or TALLY_KEY; TALLY_TOKEN is sent only "
                     "if you also set " DOCUMENTS_VARIABLE " to this URL"
                   : "give an enrolled key with --key or TALLY_KEY, or set TALLY_TOKEN";
    /* A key's credential and a JWT have a dot, and the server says why it refuses them. */
    if (status == 401 && strchr(server->authorization, '.') == NULL)
        return "the token of TALLY_TOKEN or TALLY_TOKEN_FILE is unknown or has expired, "
               "or its owner is suspended; replace it, or unset it to use your key";
    if (status == 405) return "the server is read-only; ask its operator";
    if (status == 413)
        return "the document is larger than the server or its proxy accepts; ask the operator "
               "to raise the upload size";
    return status / 100 == 3 ? "redirects are not followed; give the final URL" : NULL;
}

/* Turns a reply that the caller did not expect into an error. */
static enum tally_err fail_on_reply(struct documents_server *server, struct tally_diag *diag)
{
    const unsigned status = server->reply.status;
    const char *advice = own_advice(server, status);
    const bool transient = is_transient(server);
    struct tally_diag detail = {""}, why;

    detail_of(server,
              transient                        ? "try again later"
              : status == 401 || status == 403 ? "it refuses your credentials"
                                               : "check that this is the URL of a Tally server",
              &detail);
    tally_diag_set(&why, "%.80s answered %u: %s", server->base, status,
                   advice != NULL ? advice : detail.text);
    server->is_down = transient && status != 500;
    return fail_request(server, status == 401 || status == 403 ? TALLY_E_ACCESS : TALLY_E_IO,
                        status == 401 || (transient && status != 500), &why, diag);
}

static enum tally_err fail_damaged(const struct documents_server *server,
                                   const struct tally_hash *hash, struct tally_diag *diag)
{
    return fail(diag, TALLY_E_CORRUPT,
                "document %s is damaged: it does not match its hash; restore it in the "
                "store %s",
                OUT_HEX(hash->bytes), server->base);
}

/* ---- downloads ------------------------------------------------------------------------- */

/* Sets the result for a server's statement that it does not serve a document, unless `state` is
 * no such statement. With DOCUMENTS_OUT_OF_SCOPE, the caller supplies the diag. */
static bool take_state(const struct documents_server *server, const struct tally_hash *hash,
                       const char *state, struct download *result)
{
    result->erased = text_same(state, "erased");
    result->out_of_scope = text_same(state, DOCUMENTS_OUT_OF_SCOPE);
    if (result->out_of_scope)
        result->err = TALLY_E_ACCESS;
    else if (text_same(state, "damaged"))
        result->err = fail_damaged(server, hash, &result->diag);
    else if (result->erased || text_same(state, "missing"))
        result->err = fail(&result->diag, TALLY_E_NOT_FOUND, "document %s %s the store %s",
                           OUT_HEX(hash->bytes),
                           result->erased ? "was erased, and is not served by" : "is not in",
                           server->base);
    return result->err != TALLY_OK;
}

/* Verifies a content and its salt, which is in hex or NULL. */
static void take_content(const struct documents_server *server, const struct tally_hash *hash,
                         struct bytes content, const char *hex, struct download *result)
{
    uint8_t salt[DOCUMENT_SALT_SIZE];
    const bool salted = hex != NULL && bytes_unhex(hex, strlen(hex), salt, sizeof salt);

    result->err = document_of(content, salted ? salt : NULL, &result->document, &result->diag);
    secret_wipe(salt, sizeof salt);
    if (result->err != TALLY_OK || hash_equal(&result->document.id.hash, hash)) return;
    document_free(&result->document);
    result->err = fail_damaged(server, hash, &result->diag);
}

static struct download download_one(struct documents_server *server,
                                    const struct tally_hash *hash, enum download_level level)
{
    const struct http_reply *reply = &server->reply;
    const struct request request = {level == DOWNLOAD_STATE ? "HEAD" : "GET", "documents", hash,
                                    NULL, NULL};
    struct download result = {0};

    result.err = exchange(server, &request, &result.diag);
    if (result.err != TALLY_OK || (level == DOWNLOAD_STATE && confirms(server, "present")))
        return result;
    if (level == DOWNLOAD_CONTENT && reply->status == 200 &&
        strcmp(reply->type, "application/octet-stream") == 0) {
        take_content(server, hash, bytes_of(reply->body, reply->size),
                     http_reply_header(reply, DOCUMENTS_SALT_HEADER), &result);
        drop_reply(server); /* it may be large */
    } else if (!take_state(server, hash, http_reply_header(reply, DOCUMENTS_STATE_HEADER),
                           &result)) {
        result.err = fail_on_reply(server, &result.diag);
    } else if (result.out_of_scope) {
        detail_of(server, OUT_OF_SCOPE_TEXT, &result.diag);
    }
    return result;
}

/* Returns false unless an item of a batch has the result for this document. */
static bool take_item(const struct documents_server *server,
                      const struct cached_download *entry, const json_t *item,
                      struct download *result)
{
    const struct tally_hash *hash = &entry->hash;
    const char *text = json_string_value(json_object_get(item, "content"));

    if (!out_is(item, "hash", OUT_HEX(hash->bytes))) return false;
    if (take_state(server, hash, out_text_or_null(item, "state"), result)) {
        if (result->out_of_scope) copy_detail(item, OUT_OF_SCOPE_TEXT, &result->diag);
        return true;
    }
    if (entry->wanted == DOWNLOAD_STATE) return out_is(item, "state", "present");
    if (text == NULL) return false;
    const size_t size = base64_decoded_size(text, strlen(text));
    uint8_t *data = malloc(size + 1);
    const bool decoded = data != NULL && base64_decode(text, strlen(text), data);

    if (decoded)
        take_content(server, hash, bytes_of(data, size), out_text_or_null(item, "salt"),
                     result);
    free(data);
    return decoded;
}

static char *batch_body(struct cached_download *const *entries, size_t count)
{
    const size_t size =
        sizeof "{\"hashes\":[],\"without_content\":true}" + count * (OUT_HEX_SIZE + 2);
    char *body = malloc(size);

    if (body == NULL) return NULL;
    struct text text = text_begin(body, size);

    for (size_t i = 0; i < count; i++)
        text_put(&text, "%s\"%s\"", i == 0 ? "{\"hashes\":[" : ",",
                 OUT_HEX(entries[i]->hash.bytes));
    text_put(&text, "]%s}",
             entries[0]->wanted == DOWNLOAD_STATE ? ",\"without_content\":true" : "");
    return body;
}

/* Asks for these documents, which are wanted at one level, in one request. Returns how many of
 * the first ones the server has not postponed, which is at least one. Those of them that stay
 * unknown need a single download. A proxy that allows no POST leaves all unknown. */
static size_t download_batch(struct documents_server *server,
                             struct cached_download *const *entries, size_t count)
{
    char *body = batch_body(entries, count);
    struct download failure = {0};
    size_t done = 0;

    if (body == NULL) return count;
    const struct document content = {.data = (uint8_t *)body, .size = strlen(body)};

    failure.err =
        exchange(server, &(struct request){"POST", "documents/batch", NULL, &content, NULL},
                 &failure.diag);
    free(body);
    if (failure.err == TALLY_OK && is_transient(server))
        failure.err = fail_on_reply(server, &failure.diag);
    json_t *reply = failure.err == TALLY_OK && server->reply.status == 200
                        ? json_tree_of(bytes_of(server->reply.body, server->reply.size))
                        : NULL;
    const json_t *items = json_object_get(reply, "items");

    server->lacks_batches = failure.err == TALLY_OK && json_array_size(items) != count;
    for (; done < count && !server->lacks_batches; done++) {
        const json_t *item = json_array_get(items, done);
        struct download result = failure;

        if (done > 0 && out_is(item, "state", "postponed")) break;
        if (failure.err != TALLY_OK || take_item(server, entries[done], item, &result))
            download_cache_set(&server->cache, entries[done], entries[done]->wanted, &result);
    }
    json_decref(reply);
    drop_reply(server);
    return server->lacks_batches ? count : done;
}

void documents_client_rehearse(struct documents_client *client, bool on)
{
    if (client != NULL) client->rehearsing = on;
}

size_t documents_client_missed(const struct documents_client *client)
{
    return client == NULL || client->server == NULL ? 0 : client->server->cache.missed;
}

void documents_client_fetch_missed(struct documents_client *client)
{
    struct cached_download *batch[DOCUMENTS_BATCH_COUNT];

    if (documents_client_missed(client) == 0) return;
    struct documents_server *server = client->server;
    struct download_cache *cache = &server->cache;

    while (!cache->is_full) {
        size_t count = 0;

        MAP_EACH (&cache->entries, entry)
            if (count < COUNT(batch) && download_cache_lacks(entry) &&
                (count == 0 || entry->wanted == batch[0]->wanted))
                batch[count++] = entry;
        if (count == 0) break;
        if (count > 1 && !server->lacks_batches) count = download_batch(server, batch, count);
        for (size_t i = 0; i < count && !cache->is_full; i++) {
            if (!download_cache_lacks(batch[i])) continue;
            struct download result = download_one(server, &batch[i]->hash, batch[i]->wanted);

            download_cache_set(cache, batch[i], batch[i]->wanted, &result);
        }
    }
    MAP_EACH (&cache->entries, entry) entry->wanted = DOWNLOAD_NOTHING;
    cache->missed = 0;
}

static bool only_notes(const struct documents_server *server)
{
    return server->client->rehearsing && !server->given_up;
}

static enum tally_err fail_rehearsed(struct tally_diag *diag)
{
    return fail(diag, TALLY_E_IO, "the document store has not been asked yet");
}

/* The caller owns the document of the result. */
static struct download read_document(struct documents_server *server,
                                     const struct tally_hash *hash, enum download_level level)
{
    const struct download *known = download_cache_find(&server->cache, hash, level);
    struct download result = {0};

    if (known == NULL && !only_notes(server)) return download_one(server, hash, level);
    if (known == NULL) {
        download_cache_note(&server->cache, hash, level);
        result.err = fail_rehearsed(&result.diag);
        return result;
    }
    const struct document *kept = &known->document;

    result = *known;
    result.document = (struct document){0};
    if (known->err == TALLY_OK && level == DOWNLOAD_CONTENT)
        result.err =
            document_of(bytes_of(kept->data, (size_t)kept->size),
                        kept->id.salted ? kept->salt : NULL, &result.document, &result.diag);
    return result;
}

/* ---- operations ------------------------------------------------------------------------ */

static enum tally_err error_of(const struct download *result, struct tally_diag *diag)
{
    return result->err == TALLY_OK ? TALLY_OK
                                   : fail(diag, result->err, "%s", result->diag.text);
}

static enum tally_err server_find(const struct documents *store, const struct tally_hash *hash,
                                  struct document *ret_document, struct tally_diag *diag)
{
    const struct download result = read_document(store->server, hash, DOWNLOAD_CONTENT);

    *ret_document = result.document;
    store->server->out_of_scope = result.out_of_scope;
    return error_of(&result, diag);
}

static bool server_out_of_scope(const struct documents *store)
{
    return store->server->out_of_scope;
}

static enum tally_err server_get(const struct documents *store, const struct document_id *id,
                                 struct document *ret_document, struct tally_diag *diag)
{
    const enum tally_err err = server_find(store, &id->hash, ret_document, diag);

    if (err != TALLY_OK || ret_document->id.salted == id->salted) return err;
    document_free(ret_document);
    return fail(diag, TALLY_E_NOT_FOUND, "the store %s has the document only %s a salt",
                store->path, id->salted ? "without" : "with");
}

static enum tally_err server_verify(const struct documents *store, const struct document_id *id,
                                    struct tally_diag *diag)
{
    const struct download result = read_document(store->server, &id->hash, DOWNLOAD_STATE);

    return result.out_of_scope ? TALLY_OK : error_of(&result, diag);
}

static enum tally_err server_probe(const struct documents *store, const struct document_id *id,
                                   struct tally_diag *diag)
{
    const struct download result = read_document(store->server, &id->hash, DOWNLOAD_STATE);

    if (result.out_of_scope || result.erased || result.err == TALLY_E_CORRUPT) return TALLY_OK;
    return error_of(&result, diag);
}

/* Sends a request that stores or deletes a document. */
static enum tally_err change(struct documents_server *server, const struct request *request,
                             struct tally_diag *diag)
{
    if (only_notes(server)) {
        server->cache.missed++;
        return fail_rehearsed(diag);
    }
    download_cache_forget(&server->cache, request->hash);
    return exchange(server, request, diag);
}

static enum tally_err server_put(const struct documents *store, const struct document *document,
                                 struct tally_diag *diag)
{
    struct documents_server *server = store->server;
    /* The caller has checked the document for credentials, or restores it. */
    const struct request request = {"PUT", "documents", &document->id.hash, document,
                                    "?store_credentials=true"};
    const enum tally_err err = change(server, &request, diag);

    if (err != TALLY_OK) return err;
    return confirms(server, "present") ? TALLY_OK : fail_on_reply(server, diag);
}

static enum tally_err server_purge(const struct documents *store, const struct document_id *id,
                                   bool *ret_deleted, struct tally_diag *diag)
{
    struct documents_server *server = store->server;
    const enum tally_err err =
        change(server, &(struct request){"POST", "purges", &id->hash, NULL, NULL}, diag);

    *ret_deleted = err == TALLY_OK && confirms(server, "deleted");
    if (err != TALLY_OK || *ret_deleted || confirms(server, "missing")) return err;
    if (server->reply.status != 409 || !states(server, "present"))
        return fail_on_reply(server, diag);
    detail_of(server, "the ledger has not erased it", diag);
    return TALLY_E_CONFLICT;
}

static const struct documents_backend server_backend = {server_get,
                                                        server_probe,
                                                        server_put,
                                                        server_purge,
                                                        .find = server_find,
                                                        .verify = server_verify,
                                                        .out_of_scope = server_out_of_scope};

json_t *documents_purge_warnings(const struct documents *store)
{
    if (store->server == NULL || store->server->reply.size > HTTP_REPLY_SIZE) return NULL;
    json_t *reply =
        json_tree_of(bytes_of(store->server->reply.body, store->server->reply.size));
    json_t *warnings = json_incref(json_object_get(reply, "warnings"));

    json_decref(reply);
    return warnings;
}

/* ---- other routes ---------------------------------------------------------------------- */

static enum tally_err exchange_json(struct documents_server *server, const char *route,
                                    const json_t *body, json_t **ret_reply,
                                    struct tally_diag *diag)
{
    struct request request = {"GET", route, NULL, NULL, NULL};
    char *text = body == NULL ? NULL : json_tree_text(body, JSON_COMPACT);

    if (body != NULL && text == NULL) return TALLY_E_NO_MEMORY;
    const struct document content = {.data = (uint8_t *)text,
                                     .size = text == NULL ? 0 : strlen(text)};

    if (body != NULL) request = (struct request){"POST", route, NULL, &content, NULL};
    const enum tally_err err = exchange(server, &request, diag);

    free(text);
    if (err != TALLY_OK) return err;
    if (server->reply.status != 200) return fail_on_reply(server, diag);
    *ret_reply = json_tree_of(bytes_of(server->reply.body, server->reply.size));
    return *ret_reply != NULL ? TALLY_OK : fail_on_reply(server, diag);
}

enum tally_err documents_ask_server_noting(
    struct documents_client *client, const char *location, const struct tally_hash *ledger_id,
    const char *route, const json_t *body, json_t **ret_reply,
    struct documents_outcome *ret_outcome, struct tally_diag *diag)
{
    struct documents_client own = {.trust_file = client->trust_file,
                                   .ca_file = client->ca_file,
                                   .address = client->address,
                                   .certificate = client->certificate,
                                   .signer = client->signer,
                                   .key_file = client->key_file,
                                   .owner = client,
                                   .timeout_ms = client->timeout_ms == 0 ? ASK_TIMEOUT_MS
                                                                         : client->timeout_ms};
    struct documents store;

    location = documents_configured(location);
    if (location != NULL && !documents_is_url(location)) location = NULL;
    enum tally_err err = choose_store(&own, location, ledger_id, &store, diag);

    if (err == TALLY_OK && store.server == NULL)
        err = fail(diag, TALLY_E_NOT_FOUND,
                   "neither the trust file nor --documents names a server");
    else if (err == TALLY_OK)
        err = exchange_json(store.server, route, body, ret_reply, diag);
    *ret_outcome = (struct documents_outcome){own.server == NULL ? 0 : own.server->reply.status,
                                              documents_client_is_down(&own)};
    documents_client_close(&own);
    return err;
}

enum tally_err documents_ask_server(struct documents_client *client, const char *location,
                                    const struct tally_hash *ledger_id, const char *route,
                                    const json_t *body, json_t **ret_reply,
                                    struct tally_diag *diag)
{
    struct documents_outcome outcome;

    return documents_ask_server_noting(client, location, ledger_id, route, body, ret_reply,
                                       &outcome, diag);
}
