/* Invariant: only an unreachable server, a proxy's reply in its place, and the statuses 502 and
 * 504 are an outage. A gate answers from its cache in an outage, so no refusal may look like
 * one. */
#include "client/server_link.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/inert.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/rpc/rpc.h"
#include "crypto/secret.h"
#include "wire/http/client.h"
#include "wire/http/job_token.h"
#include "wire/http/key_login.h"
#include "wire/http/server_credential.h"
#include "wire/http/substitute.h"

#define RPC_PATH    "/v1/rpc"
#define FRAMES_TYPE "application/octet-stream"
#define UNUSABLE    "the server cannot be used: "
#define BEARER      "Bearer "

enum {
    PREFIX_SIZE = 4, /* a frame begins with its size */
    REPLY_SIZE_MAX = 16 * (PREFIX_SIZE + LIMIT_RESPONSE_SIZE),
    PAUSE_S_MAX = 60,
};

struct server_link {
    struct server_address address;
    char url[LIMIT_URL_SIZE + sizeof RPC_PATH];
    const char *ca_file; /* or NULL */
    struct tally_certificate certificate;
    const atomic_bool *cancelled;
    struct http_client_connection *connection;
    char authorization[sizeof BEARER + HTTP_TOKEN_MAX]; /* the header's value, or "" */
    char by_key[CREDENTIAL_TEXT_SIZE]; /* the enrolled key's credential, or "" */
    bool skips_token, key_is_refused;  /* see repeat_by_key() */
};

enum tally_err server_link_open(const char *address, struct tally_certificate certificate,
                                const atomic_bool *cancelled, struct server_link **ret_link,
                                struct tally_diag *diag)
{
    struct server_link *link = calloc(1, sizeof *link);

    if (link == NULL) return TALLY_E_NO_MEMORY;
    link->certificate = certificate;
    link->cancelled = cancelled;
    enum tally_err err = server_address_parse(address, &link->address, diag);

    (void)snprintf(link->url, sizeof link->url, "%s" RPC_PATH, link->address.text);
    if (err == TALLY_OK)
        err = http_call_check(&(struct http_call){.method = "POST", .url = link->url}, diag);
    if (err != TALLY_OK) {
        server_link_close(link);
        return err;
    }
    link->ca_file = server_authority(&link->address.url);
    if (server_reader_key(certificate) != NULL)
        key_login_saved(&link->address.url, certificate.key_file, link->by_key);
    *ret_link = link;
    return TALLY_OK;
}

void server_link_close(struct server_link *link)
{
    if (link == NULL) return;
    http_connection_close(link->connection);
    secret_wipe(link, sizeof *link);
    free(link);
}

/* ---- frames ---- */

/* Returns NULL if memory runs out. */
static struct buffer *join_frames(const struct bytes *requests, size_t count)
{
    size_t size = 0;

    for (size_t i = 0; i < count; i++) size += PREFIX_SIZE + requests[i].size;
    struct buffer *body = buffer_new(size);

    if (body == NULL) return NULL;
    struct bytes_writer writer = bytes_writer(body->data, size);

    for (size_t i = 0; i < count; i++) bytes_put_sized(&writer, requests[i], PREFIX_SIZE);
    return body;
}

/* Returns false, and sets no answer, unless the body has exactly `count` frames. */
static bool split_frames(const struct http_reply *reply, size_t count,
                         struct buffer **ret_answers)
{
    struct bytes_reader reader = bytes_reader(reply->body, reply->size);
    bool valid = true;

    for (size_t i = 0; i < count && valid; i++) {
        const struct bytes frame = bytes_get_sized(&reader, PREFIX_SIZE);

        if (!reader.bad && frame.size <= LIMIT_RESPONSE_SIZE)
            ret_answers[i] = buffer_copy(frame);
        valid = ret_answers[i] != NULL;
    }
    if (valid && bytes_reader_done(&reader)) return true;
    for (size_t i = 0; i < count; i++) {
        buffer_release(ret_answers[i]);
        ret_answers[i] = NULL;
    }
    return false;
}

/* ---- failures ---- */

/* Copies the `detail` of a problem document as inert text, or else `absent`. */
static void copy_detail(const struct http_reply *reply, const char *absent,
                        struct tally_diag *ret_detail)
{
    json_t *problem = json_tree_of(bytes_of(reply->body, reply->size));
    const char *detail = out_text_or_null(problem, "detail");

    tally_diag_set(ret_detail, "%s", detail == NULL ? absent : detail);
    (void)inert_copy(text_bytes(ret_detail->text), false, ret_detail->text);
    json_decref(problem);
}

/* A server of release 0.8.0 lacks HTTP_OWN_HEADER, but its problems name their code. */
static bool is_substitute(const struct http_reply *reply)
{
    if (!http_reply_is_substitute(reply)) return false;
    json_auto_t *problem = json_tree_of(bytes_of(reply->body, reply->size));

    return !out_is(problem, "error",
                   tally_err_name((enum tally_err)out_number_in(problem, "code")));
}

/* Returns what the client knows better than the server about a refusal, or NULL. The text may
 * be in `scratch`. */
static const char *own_advice(const struct server_link *link, const struct http_reply *reply,
                              struct tally_diag *scratch)
{
    const unsigned status = reply->status;
    struct tally_hash ledger_id;

    if (status == 401 && link->authorization[0] == '\0') {
        const char *remedy = key_login_is_offered(reply, &ledger_id)
                                 ? "run 'tally join' or 'tally login', or set TALLY_KEY"
                                 : "run 'tally login' or set TALLY_CERT";

        if (link->address.from_trust)
            tally_diag_set(
                scratch,
                "%s; TALLY_TOKEN is sent only if you also set TALLY_CLUSTER to this address",
                remedy);
        else if (job_token_has_platform())
            tally_diag_set(scratch, "it needs a credential; %s",
                           job_token_remedy(JOB_TOKEN_SERVER));
        else
            tally_diag_set(scratch, "it needs a credential; %s or TALLY_TOKEN", remedy);
        return scratch->text;
    }
    if (is_substitute(reply))
        return "the reply is not Tally's; a proxy does not reach the server, or the address is "
               "wrong";
    if (status == 404 || status == 405 || status == 501)
        return "it does not pass requests on to the nodes; check the address, have the server "
               "upgraded, or set TALLY_CLUSTER to the nodes' URLs";
    if (status == 407) return "the proxy needs a credential; add it to the proxy's URL";
    if (status == 413)
        return "the request is larger than the server or its proxy accepts; ask its operator";
    return status / 100 == 3 ? "redirects are not followed; give the final address" : NULL;
}

static enum server_link_cause cause_of(const struct http_reply *reply)
{
    const unsigned status = reply->status;

    if (status == 502 || status == 504 || is_substitute(reply)) return SERVER_LINK_OUTAGE;
    if (status == 429 || status == 503) return SERVER_LINK_BUSY;
    if (status == 501 || status / 100 == 3) return SERVER_LINK_REFUSED;
    return status / 100 == 4 && status != 408 ? SERVER_LINK_REFUSED : SERVER_LINK_FAULT;
}

static void describe_reply(const struct server_link *link, const struct http_reply *reply,
                           struct server_link_failure *failure)
{
    static const char *const absent[] = {
        [SERVER_LINK_OUTAGE] = "it reaches no node",
        [SERVER_LINK_BUSY] = "it is busy or not ready",
        [SERVER_LINK_FAULT] = "the reply is not usable; check that this is a Tally server",
        [SERVER_LINK_REFUSED] = "it refuses the request; check the address and your credential",
    };
    struct tally_diag detail = {""}, scratch = {""};
    const char *advice = own_advice(link, reply, &scratch);

    failure->cause = cause_of(reply);
    failure->err = reply->status == 413 ? TALLY_E_TOO_LARGE : TALLY_E_ACCESS;
    failure->pause_ms = 1000 * (uint32_t)min_u64(reply->retry_after_s, PAUSE_S_MAX);
    copy_detail(reply, absent[failure->cause], &detail);
    tally_diag_set(&failure->why, "the server %.80s answered %u: %s", link->address.text,
                   reply->status, advice != NULL ? advice : detail.text);
}

/* ---- requests ---- */

/* Another process may have saved a newer credential, which needs no passphrase. */
static enum tally_err renew_by_key(struct server_link *link, const struct http_reply *refusal,
                                   struct tally_diag *diag)
{
    const char *key = server_reader_key(link->certificate);
    char saved[CREDENTIAL_TEXT_SIZE];
    struct tally_hash ledger_id;

    if (key == NULL || !key_login_is_offered(refusal, &ledger_id)) {
        link->by_key[0] = '\0';
        return TALLY_OK;
    }
    key_login_saved(&link->address.url, key, saved);
    if (saved[0] == '\0' || strcmp(saved, link->by_key) == 0)
        return key_login_renew(&link->address.url, key, &ledger_id, link->by_key, diag);
    memcpy(link->by_key, saved, sizeof saved);
    return TALLY_OK;
}

/* Sets `authorization`. Tokens and certificates are short-lived, so each POST looks again.
 * `refusal` is the reply to the last credential, or NULL. */
static bool authorise(struct server_link *link, const struct http_reply *refusal,
                      struct server_link_failure *failure)
{
    char credential[HTTP_TOKEN_MAX + 1] = "";
    struct tally_diag why = {"the process is out of memory"};
    enum tally_err err = TALLY_OK;

    if (!link->skips_token)
        err = server_credential(&link->address, link->certificate, credential, &why);
    if (err == TALLY_OK && credential[0] == '\0') {
        if (refusal != NULL) err = renew_by_key(link, refusal, &why);
        memcpy(credential, link->by_key, sizeof link->by_key);
    }
    link->authorization[0] = '\0';
    if (err == TALLY_OK && credential[0] != '\0')
        (void)snprintf(link->authorization, sizeof link->authorization, BEARER "%s",
                       credential);
    secret_wipe(credential, sizeof credential);
    if (err != TALLY_OK) tally_diag_set(&failure->why, UNUSABLE "%s", why.text);
    failure->cause = tally_err_retry(err) ? SERVER_LINK_BUSY : SERVER_LINK_REFUSED;
    return err == TALLY_OK;
}

/* Returns false, and sets *failure, if there is no reply. */
static bool post(struct server_link *link, struct bytes body, uint64_t until_ms,
                 struct http_reply *ret_reply, struct server_link_failure *failure)
{
    const struct http_field headers[] = {{"Content-Type", FRAMES_TYPE},
                                         {"Authorization", link->authorization}};
    const uint64_t now_ms = clock_monotonic_ms();
    bool unreachable = false, untrusted = false, proxy_refused = false;
    const struct http_call call = {
        .method = "POST",
        .url = link->url,
        .headers = {headers, link->authorization[0] == '\0' ? 1 : COUNT(headers)},
        .body = body,
        .ca_file = link->ca_file,
        .timeout_ms = until_ms > now_ms ? (uint32_t)(until_ms - now_ms) : 1,
        .body_max = REPLY_SIZE_MAX,
        .kept = &link->connection,
        .cancelled = link->cancelled,
        .ret_unreachable = &unreachable,
        .ret_untrusted = &untrusted,
        .ret_proxy_refused = &proxy_refused,
    };
    struct tally_diag why = {"the process is out of memory"};
    const enum tally_err err = http_call(&call, ret_reply, &why);

    if (err == TALLY_OK) return true;
    failure->cause = unreachable ? SERVER_LINK_OUTAGE
                     : untrusted || proxy_refused || err == TALLY_E_INVALID
                         ? SERVER_LINK_REFUSED
                         : SERVER_LINK_FAULT;
    failure->why = why;
    if (failure->cause == SERVER_LINK_REFUSED)
        tally_diag_set(&failure->why, UNUSABLE "%.160s%s", why.text,
                       untrusted ? "; set TALLY_LOG_CA to trust a private authority" : "");
    return false;
}

/* Works like post(). After a 401, it tries once more if it gets another credential. */
static bool post_authorised(struct server_link *link, struct bytes body, uint64_t until_ms,
                            struct http_reply *ret_reply, struct server_link_failure *failure)
{
    char refused[sizeof link->authorization];

    if (!authorise(link, NULL, failure) || !post(link, body, until_ms, ret_reply, failure))
        return false;
    if (ret_reply->status != 401) return true;
    memcpy(refused, link->authorization, sizeof refused);
    const uint64_t began_ms = clock_monotonic_ms();
    const bool authorised = authorise(link, ret_reply, failure);
    const bool same = strcmp(refused, link->authorization) == 0;

    secret_wipe(refused, sizeof refused);
    if (authorised && same) return true;
    free(ret_reply->body);
    until_ms += clock_monotonic_ms() - began_ms; /* a person may have typed a passphrase */
    if (authorised && post(link, body, until_ms, ret_reply, failure)) return true;
    /* The server has refused this caller, so it is not absent. */
    if (failure->cause == SERVER_LINK_OUTAGE) failure->cause = SERVER_LINK_FAULT;
    return false;
}

/* A server takes a large body from a key only after a small one, so this prepares the retry. */
static void introduce_key(struct server_link *link, uint64_t until_ms)
{
    struct server_link_failure ignored;
    struct http_reply reply;

    if (link->by_key[0] != '\0' && post(link, text_bytes(""), until_ms, &reply, &ignored))
        free(reply.body);
}

/* A server offers keys with status 200 if it has refused a request because the token waits for
 * the operator. If the server admits the key, this replaces *reply. */
static void repeat_by_key(struct server_link *link, struct bytes body, uint64_t until_ms,
                          struct http_reply *reply)
{
    struct server_link_failure failure = {};
    struct tally_hash ledger_id;
    struct http_reply second;

    if (link->key_is_refused || !key_login_is_offered(reply, &ledger_id)) return;
    link->skips_token = true;
    const bool answered = post_authorised(link, body, until_ms, &second, &failure);

    link->skips_token = false;
    link->key_is_refused =
        (answered ? cause_of(&second) : failure.cause) == SERVER_LINK_REFUSED;
    if (!answered) return;
    if (second.status == 503) introduce_key(link, until_ms);
    free(second.status == 200 ? reply->body : second.body);
    if (second.status == 200) *reply = second;
}

bool server_link_ask(struct server_link *link, const struct bytes *requests, size_t count,
                     uint32_t timeout_ms, struct buffer **ret_answers,
                     struct server_link_failure *ret_failure)
{
    const uint64_t until_ms = clock_monotonic_ms() + timeout_ms;
    struct server_link_failure failure = {.cause = SERVER_LINK_FAULT,
                                          .err = TALLY_E_ACCESS,
                                          .why = {"the process is out of memory"}};
    struct buffer *body = join_frames(requests, count);
    struct http_reply reply;
    bool answered = false;

    ASSERT(count > 0 && count <= RPC_PIPELINE_MAX);
    for (size_t i = 0; i < count; i++) ret_answers[i] = NULL;
    if (body != NULL && post_authorised(link, buffer_bytes(body), until_ms, &reply, &failure)) {
        if (reply.status == 200) repeat_by_key(link, buffer_bytes(body), until_ms, &reply);
        answered = reply.status == 200 && split_frames(&reply, count, ret_answers);
        if (!answered) describe_reply(link, &reply, &failure);
        free(reply.body);
        if (reply.status == 503) introduce_key(link, until_ms);
    }
    buffer_release(body);
    if (!answered) *ret_failure = failure;
    return answered;
}
