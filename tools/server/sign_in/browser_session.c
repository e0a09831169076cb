#include "server/sign_in/browser_session.h"

#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "server/sign_in/claim_rules.h"
#include "wire/http/saved_login.h"

/* The cookie outlives its session, because it can still submit a stop while the provider is
 * down. */
enum { KEPT_S = 24 * 60 * 60 };

static const struct cookie_name session_cookie = {"session", ""};

static json_t *new_session(const struct relying_party *party, const struct claim_rule *rule,
                           const char *person, const char *sub)
{
    const struct tally_hash hash = claim_rule_hash(rule);

    return json_pack("{ss ss ss sI sI}", "person", person, "sub", sub, "rule",
                     OUT_HEX(hash.bytes), "began_ms", (json_int_t)clock_wall_ms(),
                     "lifetime_ms", (json_int_t)party->lifetime_ms);
}

void browser_session_begin(const struct relying_party *party, const struct claim_rule *rule,
                           const char *person, const char *sub, struct http_response *response)
{
    cookies_set(party->cookies, session_cookie, new_session(party, rule, person, sub),
                party->lifetime_ms / 1000 + KEPT_S, response);
}

const char *browser_session_token(struct region *region, const struct relying_party *party,
                                  const struct claim_rule *rule, const char *person,
                                  const char *sub)
{
    return cookies_make_token(region, party->cookies, LOGIN_TOKEN_PREFIX,
                              new_session(party, rule, person, sub));
}

void browser_session_end(const struct relying_party *party, struct http_response *response)
{
    cookies_remove(party->cookies, session_cookie, response);
}

static bool has_hash(const struct claim_rule *rule, const char *hex)
{
    const struct tally_hash hash = claim_rule_hash(rule);

    return strcmp(OUT_HEX(hash.bytes), hex) == 0;
}

/* A session that began while UserInfo failed may have its rule without the documents. It is
 * then copied to `narrowed`. */
static const struct claim_rule *rule_with_hash(const struct issuer_settings *issuer,
                                               const char *hex, struct claim_rule *narrowed)
{
    const struct claim_rule *rules = issuer->rules.items;

    for (uint32_t i = 0; i < issuer->rules.count; i++)
        if (has_hash(&rules[i], hex)) return &rules[i];
    for (uint32_t i = 0; i < issuer->rules.count; i++) {
        *narrowed = claim_rule_without_documents(&rules[i]);
        if (has_hash(narrowed, hex)) return narrowed;
    }
    return NULL;
}

/* A shorter lifetime in the configuration applies to open sessions, and a longer one does not.
 * Takes ownership of `content`, which may be NULL. `kind` begins the caller's name. */
static enum browser_session judge(const struct relying_party *party, json_t *content,
                                  const char *kind, struct caller *ret_caller,
                                  struct session_facts *ret_facts)
{
    const struct claim_rule *rule = NULL;
    struct claim_rule narrowed;
    const char *person = "", *hash = "", *sub = NULL;
    json_int_t began_ms = 0, lifetime_ms = 0;

    if (json_unpack(content, "{ss s?s ss sI sI}", "person", &person, "sub", &sub, "rule", &hash,
                    "began_ms", &began_ms, "lifetime_ms", &lifetime_ms) == 0)
        rule = rule_with_hash(party->settings, hash, &narrowed);
    if (rule != NULL) {
        *ret_caller = (struct caller){.access = ACCESS_NONE};
        (void)snprintf(ret_caller->person, sizeof ret_caller->person, "%s", person);
        claim_rule_grant(rule, ret_caller);
        ret_facts->bound = account_watch_apply(
            party->accounts,
            (struct account_use){party->settings->issuer.text, sub, (uint64_t)began_ms},
            ret_caller);
        (void)snprintf(ret_facts->sub, sizeof ret_facts->sub, "%s", sub == NULL ? "" : sub);
        (void)snprintf(ret_caller->name, sizeof ret_caller->name, "%s %.200s", kind,
                       ret_caller->person);
    }
    json_decref(content);
    if (rule == NULL) return BROWSER_SESSION_NONE;
    ret_facts->end_ms = (uint64_t)began_ms + min_u64((uint64_t)lifetime_ms, party->lifetime_ms);
    return clock_wall_ms() < ret_facts->end_ms ? BROWSER_SESSION_VALID
                                               : BROWSER_SESSION_EXPIRED;
}

enum browser_session browser_session_read(const struct relying_party *party,
                                          const struct http_request *request,
                                          struct caller *ret_caller,
                                          struct session_facts *ret_facts)
{
    const enum browser_session session =
        judge(party, cookies_get(party->cookies, session_cookie, request), "sign-in",
              ret_caller, ret_facts);

    if (session != BROWSER_SESSION_NONE) ret_caller->browser = true;
    return session;
}

enum browser_session browser_session_read_token(const struct relying_party *party,
                                                const char *token, struct caller *ret_caller,
                                                struct session_facts *ret_facts)
{
    return judge(party, cookies_read_token(party->cookies, LOGIN_TOKEN_PREFIX, token), "login",
                 ret_caller, ret_facts);
}
