#include "server/sign_in/sign_in.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/text/text.h"
#include "http_server/bearer.h"
#include "output/out.h"
#include "server/api/routes.h"
#include "server/sign_in/accounts.h"
#include "server/sign_in/claim_report.h"
#include "server/sign_in/claim_rules.h"
#include "server/sign_in/code_flow.h"
#include "server/sign_in/key_cache.h"
#include "server/sign_in/provider.h"
#include "server/sign_in/token_checks.h"
#include "server/sign_in/user_info.h"
#include "wire/http/saved_login.h"
#include "wire/http/url.h"

#define CALLBACK_PATH SIGN_IN_PATH "/callback"
#define SIGN_OUT_PATH "/sign-out"

struct sign_in {
    struct region *region;
    size_t count;
    const struct issuer_settings *settings; /* of each issuer */
    struct key_cache *caches[SIGN_IN_ISSUERS_MAX];
    const char *other_audience[SIGN_IN_ISSUERS_MAX]; /* refusals that name the audience */
    struct account_watch *accounts;
    struct relying_party console; /* zero if no issuer has a client id */
};

/* ---- opening --------------------------------------------------------------------------- */

static enum tally_err open_console(struct sign_in *sign_in,
                                   const struct sign_in_settings *settings, size_t index,
                                   struct tally_diag *diag)
{
    const struct issuer_settings *issuer = &sign_in->settings[index];
    struct http_url parsed;

    if (!http_url_parse_base(settings->public_url, &parsed) ||
        provider_client_secret(sign_in->region, issuer, diag) == NULL)
        return TALLY_E_INVALID;
    const char *url =
        region_printf(sign_in->region, "%s://%s%.*s", parsed.tls ? "https" : "http",
                      parsed.authority, (int)strlen(parsed.target) - 1, parsed.target);

    sign_in->console = (struct relying_party){
        .settings = issuer,
        .cache = sign_in->caches[index],
        .accounts = sign_in->accounts,
        .redirect_uri = region_printf(sign_in->region, "%s" CALLBACK_PATH, url),
        .lifetime_ms = settings->lifetime_ms};
    return cookies_open(settings->session_secret.text, url, issuer, &sign_in->console.cookies,
                        diag);
}

enum tally_err sign_in_open(const struct sign_in_settings *settings,
                            struct sign_in **ret_sign_in, struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    *ret_sign_in = NULL;
    if (settings == NULL) return TALLY_OK;
    struct sign_in *sign_in = *ret_sign_in = alloc_or_stop(sizeof *sign_in);

    *sign_in = (struct sign_in){.region = region_open(),
                                .count = settings->issuers.count,
                                .settings = settings->issuers.items};
    sign_in->accounts = account_watch_open(settings);
    for (size_t i = 0; i < sign_in->count && err == TALLY_OK; i++) {
        const char *audience = sign_in->settings[i].audience.text;

        if (audience != NULL)
            sign_in->other_audience[i] =
                region_printf(sign_in->region, TOKEN_OTHER_AUDIENCE "%s", audience);
        err =
            key_cache_open(&sign_in->settings[i], settings->folder, &sign_in->caches[i], diag);
        if (err == TALLY_OK && sign_in->settings[i].client_id.text != NULL)
            err = open_console(sign_in, settings, i, diag);
    }
    return err;
}

enum tally_err sign_in_check_accounts(struct output *output,
                                      const struct sign_in_settings *settings,
                                      struct tally_diag *diag)
{
    json_t *accounts = NULL;
    const enum tally_err err =
        settings == NULL ? TALLY_OK : accounts_read(settings->accounts.text, &accounts, diag);
    const char *former = accounts_former_issuer(accounts, settings);

    if (former != NULL) output_note(output, "warning: " ACCOUNTS_FORMER_ISSUER ": %s", former);
    json_decref(accounts);
    return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
}

void sign_in_close(struct sign_in *sign_in)
{
    if (sign_in == NULL) return;
    for (size_t i = 0; i < sign_in->count; i++) key_cache_close(sign_in->caches[i]);
    cookies_close(sign_in->console.cookies);
    account_watch_close(sign_in->accounts);
    region_close(sign_in->region);
    free(sign_in);
}

void sign_in_start(struct sign_in *sign_in, struct http_server *listener)
{
    for (size_t i = 0; sign_in != NULL && i < sign_in->count; i++)
        key_cache_start(sign_in->caches[i], listener);
}

void sign_in_read_accounts(const struct sign_in *sign_in)
{
    if (sign_in != NULL) (void)account_watch_refresh(sign_in->accounts);
}

void sign_in_metrics(const struct sign_in *sign_in, FILE *out)
{
    if (sign_in != NULL) key_cache_metrics(sign_in->caches, sign_in->count, out);
}

bool sign_in_has_console(const struct sign_in *sign_in)
{
    return sign_in != NULL && sign_in->console.settings != NULL;
}

bool sign_in_has_unscoped_rule(const struct sign_in *sign_in)
{
    for (size_t i = 0; sign_in != NULL && i < sign_in->count; i++) {
        const struct claim_rule *rules = sign_in->settings[i].rules.items;

        for (uint32_t k = 0; k < sign_in->settings[i].rules.count; k++)
            if (rules[k].scope.text == NULL) return true;
    }
    return false;
}

/* ---- callers --------------------------------------------------------------------------- */

struct identified {
    const struct http_request *request;
    bool found;                 /* the request has the credential */
    bool early;                 /* a fetch that is running may change the caller */
    struct session_facts facts; /* of a session or the token of `tally login`; or zero */
    struct caller caller;
};

static bool may_have_stop(const struct http_request *request)
{
    return !http_is_read(request) && routes_take_stops(request->path);
}

/* A stop is never refused because of a fetch that preceded it: the provider may since have
 * added a key, or gone down. */
static bool is_current(struct key_cache *cache, enum key_cache_need need,
                       struct identified *result)
{
    const uint64_t since_ms = may_have_stop(result->request) ? result->request->arrived_ms : 0;
    const enum key_cache_state state = key_cache_recheck(cache, need, since_ms);

    result->early = state == KEY_CACHE_FETCHING;
    return state == KEY_CACHE_CURRENT;
}

/* Nobody can renew a credential while the provider is down, and a stop must not wait for it. */
static void expire(struct key_cache *cache, const char *refusal, struct identified *result)
{
    const bool full = result->caller.access == ACCESS_FULL || result->caller.may_stop;

    result->caller.undecided = false;
    result->caller.may_stop = full && !is_current(cache, KEY_CACHE_FOR_STATE, result);
    result->caller.access = ACCESS_NONE;
    result->caller.refusal = refusal;
}

static void name_bearer(struct caller *caller, const char *subject)
{
    struct text name = text_begin(caller->name, sizeof caller->name);
    const bool personal = caller->person[0] != '\0';

    text_put(&name, "jwt %s%s", caller->person, personal ? " (" : "");
    claim_put_quotable(&name, subject);
    if (personal) text_put(&name, ")");
}

static struct account_use use_of(const struct issuer_settings *settings, const struct jwt *jwt)
{
    const double issued_s = json_number_value(json_object_get(jwt->claims, "iat"));

    return (struct account_use){settings->issuer.text, jose_text(jwt->claims, "sub"),
                                issued_s > 0 && issued_s < 1e12 ? (uint64_t)issued_s * 1000
                                                                : 0};
}

static void apply_rules(const struct issuer_settings *settings, const json_t *claims,
                        struct caller *ret_caller)
{
    const struct claim_rule *rule = claim_rules_apply(settings, claims, ret_caller);

    if (rule == NULL) {
        claim_report_refusal(settings, claims, ret_caller->detail);
        return;
    }
    const enum user_info_fallback fallback = user_info_fallback(settings, claims, false);
    const struct claim_rule narrowed = claim_rule_without_documents(rule);

    if (fallback == USER_INFO_REFUSE)
        *ret_caller = (struct caller){.access = ACCESS_NONE, .refusal = CLAIM_LEFT_OUT_REFUSAL};
    else if (fallback == USER_INFO_ADMIT_WITHOUT_DOCUMENTS)
        claim_rule_grant(&narrowed, ret_caller);
}

static void judge_token(const struct sign_in *sign_in, size_t issuer_index,
                        const struct jwt *jwt, struct identified *result)
{
    const struct issuer_settings *settings = &sign_in->settings[issuer_index];
    struct key_cache *cache = sign_in->caches[issuer_index];
    struct caller *caller = &result->caller;

    caller->refusal = token_check_bearer(settings, jwt);
    if (caller->refusal != NULL) return;
    enum jose_verdict verdict = key_cache_verify(cache, jwt);

    if (verdict == JOSE_UNKNOWN_KEY && !is_current(cache, KEY_CACHE_FOR_NEW_KEY, result)) {
        caller->undecided = caller->may_stop = true;
        caller->refusal =
            "this server cannot get the keys of the token's issuer now; try again later";
        return;
    }
    /* A fetch may have ended between the two calls. */
    if (verdict == JOSE_UNKNOWN_KEY) verdict = key_cache_verify(cache, jwt);
    caller->refusal = token_check_signature(verdict);
    if (caller->refusal != NULL) return;
    const char *expired = token_check_expiry(jwt);

    apply_rules(settings, jwt->claims, caller);
    (void)account_watch_apply(sign_in->accounts, use_of(settings, jwt), caller);
    name_bearer(caller, jose_text(jwt->claims, "sub"));
    if (expired != NULL) expire(cache, expired, result);
}

static struct identified identify_login(const struct sign_in *sign_in,
                                        const struct http_request *request, const char *token)
{
    struct identified result = {
        .request = request,
        .found = true,
        .caller = {.name = "an unverified login",
                   .refusal =
                       "the token of 'tally login' is incomplete or for another server, or "
                       "this server's settings have changed; run 'tally login' again"}};

    if (sign_in_has_console(sign_in) &&
        browser_session_read_token(&sign_in->console, token, &result.caller, &result.facts) ==
            BROWSER_SESSION_EXPIRED)
        expire(sign_in->console.cache, "the sign-in has expired; run 'tally login' again",
               &result);
    return result;
}

/* Tally's other tokens have at most one dot. A proxy may pass on a JWT of its own, so behind
 * one only a token for this server's audience counts. */
static struct identified identify_token(const struct sign_in *sign_in,
                                        const struct http_request *request)
{
    const char *token = sign_in == NULL ? NULL : http_bearer(request);
    struct identified result = {.request = request, .caller.name = "an unverified JWT"};
    struct jwt jwt;

    if (token != NULL && text_begins(token, LOGIN_TOKEN_PREFIX))
        return identify_login(sign_in, request, token);
    if (token == NULL || strchr(token, '.') == strrchr(token, '.')) return result;
    const bool parsed = jwt_parse(token, &jwt);

    result.found = !request->proxied;
    result.caller.refusal = parsed ? "this server accepts no bearer tokens of the token's "
                                     "issuer ('iss'); ask the server's operator"
                                   : "the token is not a well-formed, signed JWT of at most 12 "
                                     "KiB; check that all of it was sent";
    bool known_issuer = false;

    for (size_t i = 0; i < sign_in->count; i++) {
        const struct issuer_settings *settings = &sign_in->settings[i];

        if (settings->audience.text == NULL ||
            !text_same(jose_text(jwt.claims, "iss"), settings->issuer.text))
            continue;
        known_issuer = true;
        result.found |= jose_lists(jwt.claims, "aud", settings->audience.text);
        if (parsed) judge_token(sign_in, i, &jwt, &result);
        if (result.caller.refusal == token_other_audience) {
            result.caller.refusal = sign_in->other_audience[i];
            claim_report_parties(jwt.claims, result.caller.detail);
        }
    }
    if (parsed && !known_issuer) claim_report_parties(jwt.claims, result.caller.detail);
    jwt_close(&jwt);
    return result;
}

static struct identified identify_session(const struct sign_in *sign_in,
                                          const struct http_request *request)
{
    struct identified result = {.request = request};

    if (!sign_in_has_console(sign_in)) return result;
    const enum browser_session session =
        browser_session_read(&sign_in->console, request, &result.caller, &result.facts);

    result.found = session != BROWSER_SESSION_NONE;
    if (session == BROWSER_SESSION_EXPIRED)
        expire(sign_in->console.cache, "the session has expired; sign in again", &result);
    return result;
}

bool sign_in_by_token(const struct sign_in *sign_in, const struct http_request *request,
                      struct caller *ret_caller)
{
    const struct identified result = identify_token(sign_in, request);

    if (result.found) *ret_caller = result.caller;
    return result.found;
}

bool sign_in_by_session(const struct sign_in *sign_in, const struct http_request *request,
                        struct caller *ret_caller)
{
    const struct identified result = identify_session(sign_in, request);

    if (result.found) *ret_caller = result.caller;
    return result.found;
}

/* A fetch decides only whether a session may submit a stop, so its reads need not wait. */
bool sign_in_hold(const struct sign_in *sign_in, const struct http_request *request,
                  struct http_response *ret_response)
{
    if (sign_in == NULL || request->expired) return false;
    if (!identify_token(sign_in, request).early &&
        (http_is_read(request) || !identify_session(sign_in, request).early))
        return false;
    *ret_response =
        http_park(KEY_CACHE_WAIT_MS + (may_have_stop(request) ? KEY_CACHE_PAUSE_MS : 0U));
    return true;
}

/* ---- routes ---------------------------------------------------------------------------- */

bool sign_in_owns(const struct sign_in *sign_in, const char *path)
{
    static const char *const paths[] = {SIGN_IN_PATH, SIGN_IN_TOKEN_PATH, CALLBACK_PATH,
                                        SIGN_OUT_PATH};

    return sign_in_has_console(sign_in) && text_among(path, paths, COUNT(paths));
}

struct http_response sign_in_handle(const struct sign_in *sign_in,
                                    const struct http_request *request)
{
    const bool out = strcmp(request->path, SIGN_OUT_PATH) == 0;

    if (strcmp(request->method, "GET") != 0 && !(out && strcmp(request->method, "POST") == 0)) {
        struct http_response response =
            http_response_text(405, "this path does not accept the request's method\n");

        http_response_header(&response, "Allow", out ? "GET, POST" : "GET");
        return response;
    }
    if (out) return code_flow_sign_out(&sign_in->console, request);
    if (strcmp(request->path, CALLBACK_PATH) == 0)
        return code_flow_finish(&sign_in->console, request);
    return code_flow_begin(&sign_in->console, request,
                           strcmp(request->path, SIGN_IN_TOKEN_PATH) == 0);
}

/* An administrator needs these to bind the account. */
static void put_account(json_t *status, const struct sign_in *sign_in,
                        const struct session_facts *facts)
{
    if (facts->sub[0] != '\0')
        out_put_pack(status, "account", "{ss ss sb}", "issuer",
                     sign_in->console.settings->issuer.text, "sub", facts->sub, "bound",
                     facts->bound);
}

/* A browser goes to the provider by itself unless it must first read why it was refused. A
 * suspended person would otherwise be sent there endlessly. */
struct http_response sign_in_status(const struct sign_in *sign_in,
                                    const struct http_request *request,
                                    const struct caller *caller)
{
    const struct identified session = identify_session(sign_in, request);
    const bool offered = sign_in_has_console(sign_in), admitted = caller->access == ACCESS_FULL;
    const bool valid = session.caller.access == ACCESS_FULL;
    const bool automatic =
        offered && !admitted && !valid && (session.found || caller->refusal == NULL);
    json_t *status =
        json_pack("{sb sb sb sb ss* ss*}", "sign_in", offered, "login", offered, "admitted",
                  admitted, "automatic", automatic, "name",
                  valid ? session.caller.person : NULL, "refusal", caller->refusal);
    const struct identified bearer = identify_token(sign_in, request);

    if (valid) put_account(status, sign_in, &session.facts);
    if (admitted && bearer.facts.end_ms != 0 && bearer.caller.access == ACCESS_FULL) {
        out_put(status, "name", json_string(bearer.caller.person));
        out_put(status, "expires_ms", out_json_number(bearer.facts.end_ms));
        put_account(status, sign_in, &bearer.facts);
    }
    char *text = allocated(json_dumps(status, JSON_COMPACT));

    json_decref(status);
    return (struct http_response){
        .status = 200, .type = "application/json", .body = text, .size = strlen(text)};
}
