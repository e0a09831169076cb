#include "server/api/key_callers.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/text/text.h"
#include "client/documents/documents_client.h"
#include "client/terms.h"
#include "governance/rule_table/rules.h"
#include "http_server/bearer.h"
#include "output/out.h"
#include "pending/waiting.h"
#include "server/api/key_trial.h"
#include "server/api/routes.h"

static struct tally_hash id_of(const struct credential *credential)
{
    struct tally_hash id;

    pubkey_id(pubkey_bytes(&credential->key), &id);
    return id;
}

static bool is_known(struct api_table *keys, const struct credential *credential)
{
    const struct tally_hash id = id_of(credential);

    (void)pthread_mutex_lock(&keys->lock);
    const bool known = json_object_get(keys->entries, OUT_HEX(id.bytes)) != NULL;
    (void)pthread_mutex_unlock(&keys->lock);
    return known;
}

static void set_known(struct api_table *keys, const struct credential *credential, bool known)
{
    const struct tally_hash id = id_of(credential);

    (void)pthread_mutex_lock(&keys->lock);
    if (known)
        (void)json_object_set_new(keys->entries, OUT_HEX(id.bytes), json_true());
    else
        (void)json_object_del(keys->entries, OUT_HEX(id.bytes));
    (void)pthread_mutex_unlock(&keys->lock);
}

/* ---- the head ---- */

/* The caller chooses the Host header, but the server has checked that it is one of its own
 * names. The header's port is unchecked, so the port is that of the server's URL. */
static bool is_own_origin(const struct api *api, const struct http_request *head,
                          const char *origin)
{
    struct http_url named, own;

    return http_url_parse(origin, &named) &&
           http_url_parse(http_server_url(api->server), &own) && named.tls == own.tls &&
           named.port == own.port &&
           (strcmp(named.host, own.host) == 0 || strcmp(named.host, head->host) == 0);
}

static enum tally_err read_credential(struct call *call, struct credential *ret_credential)
{
    const uint64_t now_s = clock_wall_ms() / 1000;

    if (!credential_verify(http_bearer(call->request), ret_credential))
        return call_refuse(call, 401,
                           "the credential is malformed, or its signature is invalid");
    if (ret_credential->until_s <= now_s || ret_credential->from_s > now_s + CREDENTIAL_LIFE_S)
        return call_refuse(call, 401,
                           "the credential has expired or is not valid yet; check the clocks "
                           "of both machines");
    if (is_own_origin(call->api, call->request, ret_credential->origin)) return TALLY_OK;
    return call_refuse(call, 401,
                       "the credential is for another origin; use the URL %.100s, or correct "
                       "the server's public URL",
                       http_server_url(call->api->server));
}

static bool offers(const struct http_request *head, const char *prefix)
{
    const char *text = http_bearer(head);

    return text != NULL && text_begins(text, prefix);
}

void key_callers_invite(struct call *call)
{
    const struct tally_hash *ledger = &call->api->keys_ledger;

    if (call->caller.awaits_operator && !hash_is_zero(ledger))
        http_response_header(&call->response, READ_CREDENTIAL_OFFER, OUT_HEX(ledger->bytes));
}

bool key_callers_reads(const struct api *api, const struct http_request *head)
{
    return api != NULL && !hash_is_zero(&api->keys_ledger) &&
           offers(head, READ_CREDENTIAL_PREFIX);
}

bool key_callers_offered(const struct api *api, const struct http_request *head)
{
    return key_callers_reads(api, head) ||
           (api != NULL && api->key_access &&
            (offers(head, CREDENTIAL_PREFIX) || offers(head, READ_CREDENTIAL_PREFIX)));
}

bool key_callers_known(struct api *api, const struct http_request *head)
{
    struct credential credential;

    return key_callers_offered(api, head) &&
           read_credential(&(struct call){.api = api, .request = head}, &credential) ==
               TALLY_OK &&
           is_known(&api->known_keys, &credential);
}

/* A full batch of downloads can be a key's first request, and so can a signature request. */
static size_t first_body_max(const struct route *route)
{
    if (route == NULL || !route->takes_keys) return HTTP_SMALL_BODY;
    if (route == &route_request_signatures) return (size_t)2 * SIGNATURE_REQUEST_SIZE_MAX;
    return route == &route_document_batch ? route->request_max : DOCUMENTS_STRANGER_BODY_MAX;
}

static bool may_be_large(const struct call *call)
{
    const char *length = http_header(call->request, "Content-Length");

    /* A proxy may send a check in chunks. Its body is limited when it arrives. */
    return (call->route != NULL && call->route->takes_keys &&
            http_header(call->request, "Transfer-Encoding") != NULL) ||
           (length != NULL && strtoull(length, NULL, 10) > first_body_max(call->route));
}

enum tally_err key_callers_admit(struct call *call)
{
    const struct route *route = call->route;

    if (read_credential(call, &call->key) != TALLY_OK) return TALLY_E_ACCESS;
    if (call->key.use == CREDENTIAL_FOR_READING && route != NULL && route->takes_keys &&
        route->writes)
        return call_refuse(
            call, 401, "this credential only reads; sign one for documents, or use a token");
    call->caller =
        (struct caller){.access = ACCESS_FULL,
                        .by_roles = call->api->key_access && !call->api->keys_read_all,
                        .name = "an unconfirmed key"};
    if (!call->api->key_access) memcpy(call->caller.scope, SCOPE_NONE, sizeof SCOPE_NONE);
    if (!may_be_large(call) || is_known(&call->api->known_keys, &call->key)) return TALLY_OK;
    return call_fail(call, TALLY_E_BUSY,
                     "this server has not yet looked up the key; send a request without a "
                     "body, and then the upload again");
}

/* ---- the ledger ---- */

/* The dry run is always linearizable, so it should be the call's barrier. But it needs the
 * key's owner, which is therefore read from a state that may lag, and again behind the barrier.
 * Returns TALLY_E_STALE if that does not give the owner. */
static enum tally_err try_with_one_barrier(struct key_trial *trial, const struct tally_hash *id)
{
    const struct client_terms terms = client_terms(trial->client);
    const struct tally_key_result *current = NULL;

    client_set_terms(trial->client, (struct client_terms){terms.timeout_ms, .fresh = false});
    enum tally_err err = key_trial_select(trial, id);

    client_set_terms(trial->client, terms);
    if (err == TALLY_E_UNKNOWN_KEY) return TALLY_E_STALE;
    if (err == TALLY_OK) err = key_trial_note(trial);
    if (err == TALLY_OK)
        err = tally_client_key(trial->client, id->bytes, &current, trial->diag);
    if (err == TALLY_OK && strcmp(current->principal, trial->key->principal) != 0)
        err = TALLY_E_STALE;
    tally_client_result_free(current);
    return err;
}

static enum tally_err refuse_key(struct call *call, const char *fault, const char *remedy)
{
    set_known(&call->api->known_keys, &call->key, false);
    return call_refuse(call, 401, "%s; %s", fault, remedy);
}

enum tally_err key_callers_confirm(struct call *call, bool *ret_suspended)
{
    static const char other[] = "use a valid key of this ledger, or a token";
    const struct tally_hash id = id_of(&call->key);
    enum tally_err err = call_client(call);
    struct key_trial trial = {
        .client = call->client, .ledger_id = call->key.ledger_id, .diag = &call->diag};

    if (err == TALLY_OK) err = try_with_one_barrier(&trial, &id);
    if (err == TALLY_E_STALE) {
        err = key_trial_select(&trial, &id);
        if (err == TALLY_OK) err = key_trial_note(&trial);
    }
    if (err == TALLY_OK) {
        (void)snprintf(call->caller.name, sizeof call->caller.name, "%.*s",
                       CALLER_NAME_SIZE - 1, trial.key->principal);
        http_note_caller(call->request, call->caller.name);
    }
    const char *fault = key_trial_fault(&trial);

    *ret_suspended = key_trial_failed(&trial, RULE_SUSPENDED);
    key_trial_end(&trial);
    if (err == TALLY_E_WRONG_LEDGER)
        return call_refuse(call, 401, "the credential is for another ledger; %s", other);
    if (err == TALLY_E_UNKNOWN_KEY)
        return refuse_key(call, "the key is not enrolled",
                          "ask an administrator to run 'tally principal onboard' for it");
    if (fault != NULL) return refuse_key(call, fault, other);
    if (err == TALLY_OK) set_known(&call->api->known_keys, &call->key, !*ret_suspended);
    return err;
}
