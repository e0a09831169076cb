#include "server/sign_in/user_info.h"

#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/text/text.h"
#include "server/sign_in/claim_rules.h"

/* These describe a token, its client or the authentication, and not the account. Rules for
 * programs use them, and must not depend on UserInfo. */
static const char *const token_claims[] = {
    "iss", "aud",       "azp",       "exp",      "iat", "nbf",   "jti",   "nonce", "acr",
    "amr", "auth_time", "client_id", "clientId", "cid", "appid", "idtyp", "scope", "scp"};

static bool lacks(const json_t *claims, const char *member)
{
    return json_object_get(claims, member) == NULL &&
           !text_among(member, token_claims, COUNT(token_claims));
}

/* UserInfo adds only whole members, so the first segment of a JSON Pointer decides. */
static bool may_add(const json_t *claims, const char *name)
{
    if (claim_is_email(name)) return lacks(claims, "email") || lacks(claims, "email_verified");
    if (name[0] != '/') return lacks(claims, name);
    char first[SIGN_IN_TEXT_MAX + 1];
    struct text pointer = text_begin(first, sizeof first);

    text_put(&pointer, "/%.*s", (int)strcspn(name + 1, "/"), name + 1);
    return claim_as_sent(claims, first) == NULL &&
           !text_among(first + 1, token_claims, COUNT(token_claims));
}

/* OpenID Connect Core 5.6.2, and Entra ID's two forms of the groups overage claim */
static bool is_left_out(const json_t *claims, const char *name)
{
    char member[SIGN_IN_TEXT_MAX + 1];
    struct text first = text_begin(member, sizeof member);

    if (name[0] == '/')
        text_put(&first, "%.*s", (int)strcspn(name + 1, "/"), name + 1);
    else
        text_put(&first, "%s", name);
    return json_object_get(claims, member) == NULL &&
           (json_object_get(json_object_get(claims, "_claim_names"), member) != NULL ||
            (strcmp(member, "groups") == 0 && json_object_get(claims, "hasgroups") != NULL));
}

/* Might the account have this claim, although the server has not seen it? */
typedef bool claim_doubt(const json_t *claims, const char *name);

/* An address that only lacks its verification can still be compared. */
static bool may_match(const json_t *claims, claim_doubt *doubt, const char *name,
                      const char *pattern)
{
    const char *sent = json_string_value(claim_as_sent(claims, name));

    return claim_matches(claims, name, pattern) ||
           (doubt(claims, name) && (sent == NULL || claim_pattern_matches(pattern, sent)));
}

static bool is_open(const struct claim_rule *rule, const json_t *claims, claim_doubt *doubt)
{
    const struct config_text *wanted = rule->claims.items;

    for (uint32_t i = 0; i < rule->claims.count; i += 2)
        if (!may_match(claims, doubt, wanted[i].text, wanted[i + 1].text)) return false;
    return claim_rule_accepts_trigger(rule, claims) && !claim_rule_matches(rule, claims);
}

bool user_info_matters(const struct issuer_settings *issuer, const json_t *claims)
{
    const struct claim_rule *rules = issuer->rules.items;

    for (uint32_t i = 0; i < issuer->rules.count; i++) {
        const char *person_claim = rules[i].person_claim.text;

        if (is_open(&rules[i], claims, may_add)) return true;
        if (claim_rule_matches(&rules[i], claims) &&
            !claim_rule_is_for_other_domain(&rules[i], claims))
            return person_claim != NULL && may_add(claims, person_claim);
    }
    return false;
}

/* One source's verification must not vouch for another address from the other source. */
static bool may_take(const json_t *claims, const json_t *info, const char *member)
{
    const json_t *address = json_object_get(claims, "email");

    if (strcmp(member, "email") == 0 && claims_verify_email(claims))
        return claims_verify_email(info);
    if (strcmp(member, "email_verified") == 0 && address != NULL)
        return json_equal(address, json_object_get(info, "email")) != 0;
    return true;
}

void user_info_merge(json_t *claims, json_t *info)
{
    const char *member = NULL;
    json_t *value = NULL;

    json_object_foreach(info, member, value)
    {
        if (lacks(claims, member) && may_take(claims, info, member))
            (void)json_object_set(claims, member, value);
    }
}

static bool covers_documents(const struct claim_rule *wide, const struct claim_rule *narrow)
{
    return text_same(wide->scope.text, narrow->scope.text) ||
           text_same(wide->scope.text, SCOPE_ALL) || text_same(narrow->scope.text, SCOPE_NONE);
}

enum user_info_fallback user_info_fallback(const struct issuer_settings *issuer,
                                           const json_t *claims, bool unread)
{
    struct caller caller;
    const struct claim_rule *own = claim_rules_apply(issuer, claims, &caller);
    enum user_info_fallback fallback = USER_INFO_ADMIT;

    if (own == NULL) return USER_INFO_REFUSE;
    for (const struct claim_rule *rule = issuer->rules.items; rule < own; rule++) {
        char person[CALLER_NAME_SIZE] = "";

        if (!is_open(rule, claims, unread ? may_add : is_left_out)) continue;
        if (own->person_suffix.text != NULL && claim_rule_is_for_other_domain(rule, claims))
            continue;
        /* Under another name, the account could evade a suspension. */
        if (access_named(rule->access.text) < caller.access ||
            !claim_rule_person(rule, claims, person) || strcmp(person, caller.person) != 0)
            return USER_INFO_REFUSE;
        if (!covers_documents(rule, own)) fallback = USER_INFO_ADMIT_WITHOUT_DOCUMENTS;
    }
    return fallback;
}
