#include "server/sign_in/code_flow.h"

#include <jansson.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/text/text.h"
#include "crypto/secret.h"
#include "server/runtime/runtime.h"
#include "server/sign_in/claim_report.h"
#include "server/sign_in/claim_rules.h"
#include "server/sign_in/key_cache.h"
#include "server/sign_in/provider.h"
#include "server/sign_in/token_checks.h"
#include "server/sign_in/user_info.h"

#define FLOW_COOKIE "flow"

enum {
    ATTEMPT_S = 10 * 60,
    FRAGMENT_SIZE = 512,
    EXCHANGES_MAX = 32,
    PARAMETERS_MAX = 32,
};

/* The exchanges of codes that are running. Each has its own thread, so that a slow provider
 * holds no worker. */
static atomic_uint exchanges;

/* One request of an attempt to sign in. It lives in its region. */
struct attempt {
    struct region *region;
    const struct relying_party *party;
    const struct http_request *request;
    json_t *discovery, *cookie;
    struct code_request code;
    const char *page; /* the text after # */
    int for_token;    /* a Boolean, as json_unpack() writes it */
    json_int_t began_ms;
};

static struct attempt *attempt_open(const struct relying_party *party,
                                    const struct http_request *request)
{
    struct region *region = region_open();
    struct attempt *attempt = region_alloc(region, sizeof *attempt);
    json_t *discovery = key_cache_discovery(party->cache);

    *attempt = (struct attempt){.region = region,
                                .party = party,
                                .request = request,
                                .discovery = discovery,
                                .page = "",
                                .code = {.issuer = party->settings,
                                         .discovery = discovery,
                                         .redirect_uri = party->redirect_uri}};
    return attempt;
}

/* Closes the attempt, and passes its response on. */
static struct http_response attempt_end(struct attempt *attempt, struct http_response response)
{
    json_decref(attempt->discovery);
    json_decref(attempt->cookie);
    region_close(attempt->region);
    return response;
}

/* ---- responses ------------------------------------------------------------------------- */

/* The texts must be the server's own, because they are not escaped. */
static struct http_response notice(const struct attempt *attempt, unsigned status,
                                   const char *title, const char *text)
{
    const char *base = attempt->request->base;
    char buffer[3 * FRAGMENT_SIZE];
    struct text page = text_begin(buffer, sizeof buffer);

    text_put_percent(&page, attempt->page, strlen(attempt->page), "/-._");
    const char *html = region_printf(
        attempt->region,
        "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\">"
        "<meta name=\"viewport\" content=\"width=device-width\"><title>Tally</title>"
        "<link rel=\"icon\" href=\"%sicon.svg\">"
        "<link rel=\"stylesheet\" href=\"%sstyle/style.css\"><main><h1>%s</h1><p>%s</p>"
        "<p><a href=\"%ssign-in%s%s\">Sign in again</a></p></main>\n",
        base, base, title, text, base, attempt->for_token ? "/token" : "?page=", buffer);

    return http_response_copy(status, "text/html; charset=utf-8", text_bytes(html));
}

/* `cause` is a static sentence. The failure is logged if it has a `detail`, which may be any
 * text. */
static struct http_response failure(const struct attempt *attempt, unsigned status,
                                    const char *cause, const char *detail)
{
    if (detail != NULL)
        runtime_log(NULL, region_printf(attempt->region, "a sign-in failed (%.800s): %s",
                                        detail, cause));
    return notice(
        attempt, status, "Sign-in failed",
        region_printf(attempt->region, "You could not sign in to Tally because %s.%s", cause,
                      status == 403
                          ? " To use another account, first sign out of your identity provider."
                          : ""));
}

static struct http_response redirect(const char *location)
{
    struct http_response response = http_response_text(303, "");

    http_response_header(&response, "Location", location);
    return response;
}

static const char unavailable[] = "this server cannot use the identity provider now; try again "
                                  "later, or ask the operator to read the server's log";

/* ---- to the provider ------------------------------------------------------------------- */

static const char *random_text(struct region *region)
{
    uint8_t bytes[32];

    secret_random(bytes, sizeof bytes);
    return jose_encode(region, bytes_of(bytes, sizeof bytes));
}

/* The page only ever follows the # of this console's URL, so it cannot lead elsewhere. One that
 * is too long is dropped. */
static const char *wanted_page(const struct attempt *attempt)
{
    const char *page = http_query(attempt->request, "page");
    struct text text = text_begin(region_alloc(attempt->region, FRAGMENT_SIZE), FRAGMENT_SIZE);

    if (page != NULL) text_put_percent(&text, page, strlen(page), "-._~!$&'()*+,;=:@/?%");
    return text.at + sizeof "%00" < FRAGMENT_SIZE ? text.to : "";
}

static struct http_response send_to_provider(struct attempt *attempt)
{
    const struct relying_party *party = attempt->party;
    struct code_request *code = &attempt->code;
    struct tally_diag diag = {""};

    if (!attempt->for_token) attempt->page = wanted_page(attempt);
    if (attempt->discovery == NULL || !key_cache_health(party->cache).up)
        return !attempt->request->expired &&
                       key_cache_recheck(party->cache, KEY_CACHE_FOR_STATE, 0) != KEY_CACHE_DOWN
                   ? http_park(KEY_CACHE_WAIT_MS)
                   : failure(attempt, 503, unavailable, NULL);
    if (!provider_offers_sign_in(party->settings, attempt->discovery, &diag))
        return failure(attempt, 503, unavailable, diag.text);
    code->state = random_text(attempt->region);
    code->nonce = random_text(attempt->region);
    code->verifier = random_text(attempt->region);
    struct http_response response = redirect(provider_sign_in_url(attempt->region, code));
    json_t *content =
        json_pack("{ss ss ss ss sI sb}", "state", code->state, "nonce", code->nonce, "verifier",
                  code->verifier, "page", attempt->page, "began_ms",
                  (json_int_t)clock_wall_ms(), "token", attempt->for_token);

    cookies_prune(party->cookies, FLOW_COOKIE, attempt->request, &response);
    cookies_set(party->cookies, (struct cookie_name){FLOW_COOKIE, code->state}, content,
                ATTEMPT_S, &response);
    return response;
}

struct http_response code_flow_begin(const struct relying_party *party,
                                     const struct http_request *request, bool for_token)
{
    struct attempt *attempt = attempt_open(party, request);

    attempt->for_token = for_token;
    return attempt_end(attempt, send_to_provider(attempt));
}

/* ---- back from the provider ------------------------------------------------------------ */

/* Reads the cookie that the callback's state names. Returns false unless it is current. */
static bool resume(struct attempt *attempt)
{
    const char *state = http_query(attempt->request, "state");
    struct code_request *code = &attempt->code;

    if (state == NULL) return false;
    attempt->cookie = cookies_get(attempt->party->cookies,
                                  (struct cookie_name){FLOW_COOKIE, state}, attempt->request);
    return json_unpack(attempt->cookie, "{ss ss ss ss sI s?b}", "state", &code->state, "nonce",
                       &code->nonce, "verifier", &code->verifier, "page", &attempt->page,
                       "began_ms", &attempt->began_ms, "token", &attempt->for_token) == 0 &&
           strlen(state) == strlen(code->state) &&
           secret_equal(state, code->state, strlen(state)) &&
           clock_wall_ms() < (uint64_t)attempt->began_ms + UINT64_C(1000) * ATTEMPT_S;
}

/* RFC 6749 3.1 */
static bool repeats_parameter(const struct http_request *request)
{
    for (size_t i = 0; i < request->query.count; i++)
        for (size_t k = 0; k < i; k++)
            if (strcmp(request->query.items[i].name, request->query.items[k].name) == 0)
                return true;
    return false;
}

/* RFC 9207 2.4 */
static bool is_from_issuer(const struct attempt *attempt)
{
    const char *named = http_query(attempt->request, "iss");

    if (named != NULL) return strcmp(named, attempt->party->settings->issuer.text) == 0;
    return !json_is_true(
        json_object_get(attempt->discovery, "authorization_response_iss_parameter_supported"));
}

static const char *quotable(struct region *region, const char *value)
{
    struct text text = text_begin(region_alloc(region, HTTP_CALLER_SIZE), HTTP_CALLER_SIZE);

    claim_put_quotable(&text, value);
    return text.to;
}

/* Describes an account for the log. Its subject is often a number that tells nobody who it
 * is. */
static const char *account_of(struct region *region, const json_t *claims)
{
    const char *name = jose_text(claims, "preferred_username");

    if (name == NULL) name = jose_text(claims, "email");
    return region_printf(region, "subject %s%s%s", quotable(region, jose_text(claims, "sub")),
                         name == NULL ? "" : ", called ",
                         name == NULL ? "" : quotable(region, name));
}

/* A person's name and a token have no characters that HTML would need to escape. The server's
 * headers keep other sites from reading or embedding the page, and browsers from storing it. */
static struct http_response show_token(const struct attempt *attempt,
                                       const struct claim_rule *rule, const char *person,
                                       const char *sub, const char *account)
{
    struct region *region = attempt->region;
    const char *token = browser_session_token(region, attempt->party, rule, person, sub);

    if (token == NULL) return failure(attempt, 503, unavailable, "no usable session secret");
    runtime_log(
        NULL, region_printf(region, "%s got a token for 'tally login' (%s)", person, account));
    return notice(
        attempt, 200, "Your token for tally login",
        region_printf(region,
                      "Paste this token into the <code>tally login</code> that you "
                      "started yourself. Give it to nobody, because whoever has it can "
                      "read the ledger as %s.</p><p><code class=\"login-token\">%s</code>",
                      person, token));
}

/* Returns the rule that lets an account into the console. Otherwise it returns NULL, and the
 * caller has a refusal and its detail. */
static const struct claim_rule *console_rule(const struct issuer_settings *issuer,
                                             const json_t *claims, struct caller *ret_caller)
{
    const struct claim_rule *rule = claim_rules_apply(issuer, claims, ret_caller);

    if (rule == NULL) {
        claim_report_refusal(issuer, claims, ret_caller->detail);
        return NULL;
    }
    if (ret_caller->access != ACCESS_FULL)
        ret_caller->refusal = "the console needs full access, and the rule for this account "
                              "gives less; ask the server's operator";
    else if (ret_caller->person[0] == '\0')
        ret_caller->refusal = "the rule for this account names no person; ask the server's "
                              "operator to add 'person_claim' to it";
    else
        return rule;
    (void)snprintf(ret_caller->detail, sizeof ret_caller->detail, "the rule in line %u decides",
                   rule->location.line);
    return NULL;
}

/* Adds the claims of UserInfo if the rules depend on them. Returns NULL, or why that failed. */
static const char *add_user_info(const struct attempt *attempt, const char *access_token,
                                 json_t *claims)
{
    struct tally_diag diag = {""};

    if (!provider_offers_user_info(&attempt->code) ||
        !user_info_matters(attempt->party->settings, claims))
        return NULL;
    json_t *info = provider_user_info(attempt->region, &attempt->code, access_token,
                                      jose_text(claims, "sub"), &diag);

    if (info == NULL) return region_printf(attempt->region, "UserInfo failed: %s", diag.text);
    user_info_merge(claims, info);
    json_decref(info);
    return NULL;
}

static struct http_response admit(const struct attempt *attempt, const char *access_token,
                                  json_t *claims)
{
    const struct issuer_settings *issuer = attempt->party->settings;
    const char *unread = add_user_info(attempt, access_token, claims);
    const enum user_info_fallback fallback = user_info_fallback(issuer, claims, unread != NULL);
    struct caller caller;
    const struct claim_rule *rule = console_rule(issuer, claims, &caller);
    const char *account = account_of(attempt->region, claims);
    struct claim_rule narrowed;

    if (unread != NULL && (rule == NULL || fallback == USER_INFO_REFUSE))
        return failure(
            attempt, 502,
            "the identity provider did not supply the claims that the rules need; "
            "try again, or ask the operator to read the server's log",
            region_printf(
                attempt->region, "%s; %s; %s", account, unread,
                rule == NULL
                    ? caller.detail
                    : "an earlier rule may give less access; if the ID token has all claims, "
                      "set 'user_info: false'"));
    if (rule == NULL)
        return failure(attempt, 403, caller.refusal,
                       region_printf(attempt->region, "%s; %s", account, caller.detail));
    if (fallback == USER_INFO_REFUSE)
        return failure(attempt, 403, CLAIM_LEFT_OUT_REFUSAL, account);
    if (unread != NULL) account = region_printf(attempt->region, "%s; %s", account, unread);
    if (fallback == USER_INFO_ADMIT_WITHOUT_DOCUMENTS) {
        narrowed = claim_rule_without_documents(rule);
        rule = &narrowed;
        account = region_printf(attempt->region,
                                "%s; this sign-in reads no documents, because an earlier rule "
                                "may give another scope",
                                account);
    }
    /* The session keeps the name from the claims, and each request looks up the binding. */
    const struct account_use use = {issuer->issuer.text, jose_text(claims, "sub"),
                                    clock_wall_ms()};
    struct caller judged = caller;

    (void)account_watch_apply(attempt->party->accounts, use, &judged);
    if (judged.refusal != NULL)
        return failure(attempt, judged.undecided ? 503 : 403, judged.refusal, account);
    if (attempt->for_token) return show_token(attempt, rule, caller.person, use.sub, account);
    struct http_response response =
        redirect(region_printf(attempt->region, "%s%s%s", attempt->request->base,
                               attempt->page[0] == '\0' ? "" : "#", attempt->page));

    browser_session_begin(attempt->party, rule, caller.person, use.sub, &response);
    runtime_log(NULL,
                region_printf(attempt->region, "%s signed in (%s)", caller.person, account));
    return response;
}

/* The token comes from the provider itself, so a fetch of its key needs no rate limit. */
static struct http_response accept_token(const struct attempt *attempt, const struct jwt *jwt,
                                         const char *access_token)
{
    struct key_cache *cache = attempt->party->cache;
    const char *refusal = token_check_id(attempt->party->settings, jwt, attempt->code.nonce,
                                         (uint64_t)attempt->began_ms);

    if (refusal == NULL && key_cache_verify(cache, jwt) == JOSE_UNKNOWN_KEY &&
        !key_cache_refresh(cache))
        return failure(attempt, 503, unavailable, "the ID token has an unknown key");
    if (refusal == NULL) refusal = token_check_signature(key_cache_verify(cache, jwt));
    if (refusal == NULL) return admit(attempt, access_token, jwt->claims);
    char parties[CALLER_DETAIL_SIZE];

    claim_report_parties(jwt->claims, parties);
    return failure(attempt, 401, refusal,
                   region_printf(attempt->region, "ID token; %s", parties));
}

static struct http_response complete(const struct attempt *attempt)
{
    const char *error = http_query(attempt->request, "error");
    const char *code = text_or_null(http_query(attempt->request, "code"));
    struct tally_diag diag = {""};
    struct jwt jwt;

    if (attempt->discovery == NULL) return failure(attempt, 503, unavailable, NULL);
    if (!provider_offers_sign_in(attempt->party->settings, attempt->discovery, &diag))
        return failure(attempt, 503, unavailable, diag.text);
    if (!is_from_issuer(attempt))
        return failure(attempt, 400, "the response does not name this console's issuer ('iss')",
                       "callback");
    if (error != NULL)
        return failure(
            attempt, 403,
            "the identity provider refused the request; the server's log has its error code",
            quotable(attempt->region, error));
    if (code == NULL || attempt->request->query.count > PARAMETERS_MAX ||
        repeats_parameter(attempt->request))
        return failure(attempt, 400,
                       "the response has no code, or has repeated or too many parameters",
                       "callback");
    const struct provider_tokens tokens =
        provider_redeem(attempt->region, &attempt->code, code, &diag);

    if (tokens.id == NULL)
        return failure(attempt, 502,
                       "the identity provider did not confirm the sign-in; try again, or ask "
                       "the operator to read the server's log",
                       diag.text);
    const struct http_response response =
        jwt_parse(tokens.id, &jwt)
            ? accept_token(attempt, &jwt, tokens.access)
            : failure(attempt, 401,
                      "the token is not a well-formed, signed JWT of at most 12 KiB",
                      "ID token");

    jwt_close(&jwt);
    return response;
}

static enum tally_err run_exchange(void *context)
{
    struct attempt *attempt = context;
    const struct http_request *request = attempt->request;
    struct http_response response = complete(attempt);

    cookies_remove(attempt->party->cookies,
                   (struct cookie_name){FLOW_COOKIE, attempt->code.state}, &response);
    exchanges--;
    http_answer(request, attempt_end(attempt, response));
    return TALLY_OK;
}

struct http_response code_flow_finish(const struct relying_party *party,
                                      const struct http_request *request)
{
    struct attempt *attempt = attempt_open(party, request);

    if (!resume(attempt))
        return attempt_end(
            attempt, failure(attempt, 400,
                             "this attempt has been used, is older than 10 minutes, or did not "
                             "begin in this browser; allow cookies, and try again",
                             NULL));
    if (++exchanges > EXCHANGES_MAX) {
        exchanges--;
        return attempt_end(
            attempt,
            failure(attempt, 503,
                    "too many sign-ins are waiting for the identity provider; try again",
                    NULL));
    }
    http_defer(request);
    runtime_start(run_exchange, attempt);
    return (struct http_response){0};
}

/* ---- signing out ----------------------------------------------------------------------- */

struct http_response code_flow_sign_out(const struct relying_party *party,
                                        const struct http_request *request)
{
    struct caller caller;
    struct session_facts facts;

    if (http_is_read(request) &&
        browser_session_read(party, request, &caller, &facts) == BROWSER_SESSION_VALID)
        return redirect(request->base);
    struct attempt *attempt = attempt_open(party, request);
    struct http_response response =
        notice(attempt, 200, "You have signed out of Tally",
               "On a shared computer, also sign out of your identity provider.");

    if (!http_is_read(request)) browser_session_end(party, &response);
    return attempt_end(attempt, response);
}
