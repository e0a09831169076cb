#include "server/sign_in/settings.h"

#include <string.h>

#include "base/text/duration.h"
#include "base/text/text.h"
#include "crypto/keys/keyfile.h"
#include "server/api/caller.h"
#include "server/sign_in/jose.h"
#include "wire/http/url.h"

enum { TEXT_MAX = SIGN_IN_TEXT_MAX, LIST_MAX = SIGN_IN_LIST_MAX, HOUR_MS = 60 * 60 * 1000 };

#define KEY(owner, member, kind, ...)                                                          \
    CONFIG_KEY(#member, struct owner, member, kind, .min = 1, __VA_ARGS__)

static const char *const levels[] = {"gate", "full", NULL};
static const char *const platforms[] = {"github", "gitlab", NULL};

static const struct config_field rule_fields[] = {
    KEY(claim_rule, claims, PAIRS, .max = LIST_MAX, .required = true),
    KEY(claim_rule, platform, CHOICE, .max = TEXT_MAX, .choices = platforms),
    KEY(claim_rule, access, CHOICE, .max = TEXT_MAX, .choices = levels, .required = true),
    KEY(claim_rule, scope, TEXT, .max = TEXT_MAX),
    KEY(claim_rule, person, TEXT, .max = TEXT_MAX),
    KEY(claim_rule, person_claim, TEXT, .max = TEXT_MAX),
    KEY(claim_rule, person_suffix, TEXT, .max = TEXT_MAX),
};
static const struct config_table rule_table = CONFIG_TABLE(rule_fields, struct claim_rule);

static const struct config_field issuer_fields[] = {
    KEY(issuer_settings, issuer, TEXT, .max = TEXT_MAX, .required = true),
    KEY(issuer_settings, ca, PATH, .max = TEXT_MAX),
    KEY(issuer_settings, keys, PATH, .max = TEXT_MAX),
    KEY(issuer_settings, algorithms, TEXTS, .max = LIST_MAX),
    KEY(issuer_settings, audience, TEXT, .max = TEXT_MAX),
    KEY(issuer_settings, client_id, TEXT, .max = TEXT_MAX),
    KEY(issuer_settings, client_secret, PATH, .max = TEXT_MAX),
    KEY(issuer_settings, scopes, TEXTS, .max = LIST_MAX),
    CONFIG_KEY("user_info", struct issuer_settings, user_info, BOOL, .required = false),
    CONFIG_KEY("rules", struct issuer_settings, rules, MAPS, .max = SIGN_IN_RULES_MAX,
               .table = &rule_table, .required = true),
};
static const struct config_table issuer_table =
    CONFIG_TABLE(issuer_fields, struct issuer_settings);

static const struct config_field section_fields[] = {
    KEY(sign_in_settings, session_secret, PATH, .max = TEXT_MAX),
    KEY(sign_in_settings, session_lifetime, TEXT, .max = TEXT_MAX),
    KEY(sign_in_settings, accounts, PATH, .max = TEXT_MAX),
    KEY(sign_in_settings, issuers, MAPS, .max = SIGN_IN_ISSUERS_MAX, .table = &issuer_table,
        .required = true),
};
const struct config_table sign_in_table = CONFIG_TABLE(section_fields, struct sign_in_settings);

static bool is_protected(const struct http_url *url)
{
    return url->tls || http_host_is_loopback(url->host);
}

static void check_rule(struct config *file, const struct issuer_settings *issuer,
                       const struct claim_rule *rule)
{
    struct tally_diag diag = {""};
    char scope[SCOPE_SIZE];

    if (rule->scope.text != NULL && scope_read(rule->scope.text, scope, &diag) != TALLY_OK)
        config_fault(file, rule->scope.location, "%s", diag.text);
    if (rule->person.text != NULL && keyfile_name_check(rule->person.text, &diag) != TALLY_OK)
        config_fault(file, rule->person.location, "in 'person', %s", diag.text);
    config_require(file, rule->person.location, rule->person_claim.text == NULL,
                   "give either 'person' or 'person_claim'");
    config_require(file, rule->person_suffix.location, rule->person_claim.text != NULL,
                   "'person_suffix' requires 'person_claim'");
    config_require(file, rule->person_claim.location,
                   !text_same(rule->person_claim.text, "email") ||
                       rule->person_suffix.text != NULL,
                   "an email address is not a principal's name; add 'person_suffix', such as "
                   "\"@acme.example\"");
    if (issuer->client_id.text != NULL && issuer->audience.text == NULL &&
        access_named(rule->access.text) == ACCESS_FULL)
        config_require(file, rule->location,
                       rule->person.text != NULL || rule->person_claim.text != NULL,
                       "a rule for the console requires 'person_claim' or 'person', so that a "
                       "suspension ends the person's sessions");
}

static bool names_person(const struct issuer_settings *issuer)
{
    const struct claim_rule *rules = issuer->rules.items;

    for (uint32_t i = 0; i < issuer->rules.count; i++)
        if (rules[i].person.text != NULL || rules[i].person_claim.text != NULL) return true;
    return false;
}

static void check_client(struct config *file, const struct sign_in_settings *settings,
                         const struct issuer_settings *issuer)
{
    const struct config_location at = issuer->client_id.location;
    bool has_openid = false;
    struct http_url url;

    config_require(file, issuer->client_secret.location, at.line != 0,
                   "'client_secret' requires 'client_id'");
    config_require(file, issuer->scopes.location, at.line != 0,
                   "'scopes' requires 'client_id'");
    config_require(file, issuer->user_info.location, at.line != 0,
                   "'user_info' requires 'client_id'");
    for (uint32_t i = 0; i < issuer->scopes.count; i++)
        has_openid |= strcmp(issuer->scopes.items[i].text, "openid") == 0;
    config_require(file, issuer->scopes.location, has_openid, "'scopes' must include openid");
    config_require(file, at, settings->console, "'client_id' requires the console; enable it");
    config_require(file, at, settings->session_secret.text != NULL,
                   "'client_id' requires 'session_secret' in 'oidc'; create that file with "
                   "'openssl rand -hex 32'");
    config_require(file, at,
                   settings->public_url != NULL &&
                       http_url_parse_base(settings->public_url, &url) && is_protected(&url),
                   "'client_id' requires an https 'public_url', to which the provider sends "
                   "browsers back");
    config_require(
        file, at, issuer->keys.text == NULL,
        "'client_id' requires discovery, which finds the provider's endpoints; remove 'keys'");
    config_require(file, at, !text_same(issuer->client_id.text, issuer->audience.text),
                   "'audience' must differ from 'client_id', so that an ID token cannot serve "
                   "as a bearer token");
    config_require(file, at, names_person(issuer),
                   "'client_id' requires a rule with 'person_claim' or 'person', because no "
                   "other rule lets anybody sign in");
}

void sign_in_issuer_check(struct config *file, const struct issuer_settings *issuer)
{
    const struct claim_rule *rules = issuer->rules.items;
    struct http_url url;

    config_require(file, issuer->issuer.location,
                   issuer->keys.text != NULL ||
                       (http_url_parse(issuer->issuer.text, &url) && is_protected(&url) &&
                        strchr(url.target, '?') == NULL),
                   "'issuer' must be an https URL without a query or a fragment; http is "
                   "allowed only on loopback");
    config_require(file, issuer->location,
                   issuer->audience.text != NULL || issuer->client_id.text != NULL,
                   "an issuer requires 'audience' for bearer tokens, 'client_id' for the "
                   "console, or both");
    for (uint32_t i = 0; i < issuer->algorithms.count; i++)
        if (!jose_supports(issuer->algorithms.items[i].text))
            config_fault(file, issuer->algorithms.items[i].location,
                         "'%.40s' is not allowed in 'algorithms'; use RS256, PS256 or ES256, "
                         "or their forms with 384 or 512",
                         issuer->algorithms.items[i].text);
    config_check_path(file, &issuer->ca);
    config_check_path(file, &issuer->keys);
    config_check_path(file, &issuer->client_secret);
    for (uint32_t i = 0; i < issuer->rules.count; i++) check_rule(file, issuer, &rules[i]);
}

void sign_in_settings_check(struct config *file, struct sign_in_settings *settings)
{
    const struct issuer_settings *issuers = settings->issuers.items;
    const char *lifetime = settings->session_lifetime.text;

    if (!duration_parse(lifetime == NULL ? "8h" : lifetime, &settings->lifetime_ms) ||
        settings->lifetime_ms < 1000 || settings->lifetime_ms > UINT64_C(30) * 24 * HOUR_MS)
        config_fault(file, settings->session_lifetime.location,
                     "'session_lifetime' must be a duration from 1s to 30d, such as 8h");
    config_check_path(file, &settings->session_secret);
    for (uint32_t i = 0; i < settings->issuers.count; i++) {
        sign_in_issuer_check(file, &issuers[i]);
        check_client(file, settings, &issuers[i]);
        for (uint32_t k = 0; k < i; k++) {
            config_require(file, issuers[i].issuer.location,
                           !text_same(issuers[i].issuer.text, issuers[k].issuer.text),
                           "this 'issuer' appears twice; merge the two entries");
            config_require(file, issuers[i].client_id.location,
                           issuers[k].client_id.text == NULL,
                           "only one issuer can have 'client_id'");
        }
    }
}

bool sign_in_has_issuer(const struct sign_in_settings *settings, const char *url)
{
    for (uint32_t i = 0; settings != NULL && i < settings->issuers.count; i++) {
        const struct issuer_settings *issuers = settings->issuers.items;

        if (strcmp(issuers[i].issuer.text, url) == 0) return true;
    }
    return false;
}
