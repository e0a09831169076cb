/* Each function that takes a region returns the cause and the remedy, or NULL. */
#include "server/sign_in/rule_warnings.h"

#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/text/text.h"
#include "program/region.h"
#include "server/sign_in/claim_rules.h"

#define ENTRA_ID "https://login.microsoftonline.com/"
#define GOOGLE   "https://accounts.google.com"

/* Returns the rule's pattern for a claim, or NULL. `name` may be NULL. */
static const char *pattern_of(const struct claim_rule *rule, const char *name)
{
    for (uint32_t i = 0; i < rule->claims.count; i += 2)
        if (text_same(rule->claims.items[i].text, name)) return rule->claims.items[i + 1].text;
    return NULL;
}

static bool needs(const struct claim_rule *rule, const char *name)
{
    return pattern_of(rule, name) != NULL || text_same(rule->person_claim.text, name);
}

/* ---- earlier rules --------------------------------------------------------------------- */

/* A wildcard matches no boolean and no integer. */
static bool pattern_covers(const char *wide, const char *narrow)
{
    if (narrow == NULL) return false;
    const bool scalar = text_same(narrow, "true") || text_same(narrow, "false") ||
                        narrow[strspn(narrow, "-0123456789")] == '\0';

    return strcmp(wide, narrow) == 0 || (!scalar && claim_pattern_matches(wide, narrow));
}

static bool shadows(const struct claim_rule *earlier, const struct claim_rule *later)
{
    const struct config_text *wanted = earlier->claims.items;

    for (uint32_t i = 0; i < earlier->claims.count; i += 2)
        if (!pattern_covers(wanted[i + 1].text, pattern_of(later, wanted[i].text)))
            return false;
    if (earlier->platform.text != NULL &&
        !text_same(earlier->platform.text, later->platform.text))
        return false;
    if (earlier->person_suffix.text == NULL || later->person_suffix.text == NULL) return true;
    return text_same(earlier->person_claim.text, later->person_claim.text) &&
           claim_has_suffix(later->person_suffix.text, earlier->person_suffix.text);
}

static const char *shadowed(struct region *region, const struct issuer_settings *issuer,
                            const struct claim_rule *rule)
{
    for (const struct claim_rule *earlier = issuer->rules.items; earlier < rule; earlier++)
        if (shadows(earlier, rule))
            return region_printf(
                region, "the rule in line %u comes first, and decides for all its accounts; %s",
                earlier->location.line,
                earlier->person_suffix.text != NULL && rule->person_suffix.text == NULL
                    ? "give each domain's rule its own 'person_suffix'"
                    : "reorder the two, or remove one");
    return NULL;
}

/* ---- the rule itself ------------------------------------------------------------------- */

static const char *misplaced_wildcard(struct region *region, const struct claim_rule *rule)
{
    for (uint32_t i = 0; i < rule->claims.count; i += 2) {
        const char *star = strchr(rule->claims.items[i + 1].text, '*');

        if (star != NULL && star[1] != '\0')
            return region_printf(region,
                                 "'*' is a wildcard only at the end of the value of '%.64s'; "
                                 "for a mail domain, use 'person_suffix'",
                                 rule->claims.items[i].text);
    }
    return NULL;
}

/* Tries the person that the rule's own value for `person_claim` gives. */
static bool value_names_person(const struct claim_rule *rule, const char *value)
{
    struct claim_rule plain = *rule;
    json_t *claims = json_pack("{ss}", "name", value);
    char person[CALLER_NAME_SIZE] = "";

    plain.person_claim.text = "name";
    const bool valid = claim_rule_person(&plain, claims, person);

    json_decref(claims);
    return valid;
}

static const char *unfit_person(struct region *region, const struct claim_rule *rule)
{
    const char *suffix = rule->person_suffix.text, *claim = rule->person_claim.text;
    const char *pattern = pattern_of(rule, claim);

    if (suffix != NULL && strchr(suffix, '*') != NULL)
        return "'person_suffix' has no wildcards; write one rule for each domain";
    if (text_same(claim, "email") && suffix != NULL && strchr(suffix, '@') == NULL)
        return "a person's name cannot contain '@'; give 'person_suffix' the '@' and the "
               "domain";
    if (pattern == NULL) return NULL;
    /* With a wildcard, the fixed start must be valid. A suffix may overlap that start. */
    if (text_ends(pattern, "*")) {
        if (suffix != NULL) return NULL;
        pattern = region_printf(region, "%.*s%s", (int)strlen(pattern) - 1, pattern,
                                pattern[1] == '\0' ? "a" : "");
    }
    if (value_names_person(rule, pattern)) return NULL;
    return region_printf(region,
                         "its value for '%.64s' gives no valid name of a person; check "
                         "'person_suffix', or use 'person'",
                         claim);
}

static const char *refused_trigger(const struct claim_rule *rule)
{
    static const char *const names[] = {"event_name", "pipeline_source", "ref", "ref_path",
                                        "head_ref"};
    json_t *job = json_pack("{ss ss ss ss ss}", names[0], "push", names[1], "push", names[2],
                            "refs/heads/main", names[3], "refs/heads/main", names[4], "");

    for (size_t i = 0; i < COUNT(names); i++) {
        const char *pattern = pattern_of(rule, names[i]);

        if (pattern != NULL && (!text_ends(pattern, "*") || text_begins(pattern, "refs/pull/")))
            (void)json_object_set_new(job, names[i], json_string(pattern));
    }
    const bool accepted = claim_rule_accepts_trigger(rule, job);

    json_decref(job);
    return accepted ? NULL
                    : "'platform' refuses the trigger or the ref that its claims require";
}

/* ---- the issuer ------------------------------------------------------------------------ */

static bool contradicts(const struct claim_rule *rule, const char *name, const char *value)
{
    const char *pattern = pattern_of(rule, name);

    return pattern != NULL && !claim_pattern_matches(pattern, value);
}

static const char *against_issuer(const struct issuer_settings *issuer,
                                  const struct claim_rule *rule)
{
    const char *url = issuer->issuer.text;

    if (contradicts(rule, "iss", url))
        return "its value for 'iss' differs from 'issuer'; move it to that issuer's entry";
    if (text_same(url, GOOGLE) && needs(rule, "groups"))
        return "Google sends no claim 'groups'; match 'hd' or 'email'";
    if (text_same(url, GOOGLE) && needs(rule, "preferred_username"))
        return "Google sends no claim 'preferred_username'; use 'email'";
    if (!text_begins(url, ENTRA_ID)) return NULL;
    if (needs(rule, "email"))
        return "'email' needs the claim 'email_verified', which Entra ID does not send; use "
               "'preferred_username'";
    if (text_same(rule->person_claim.text, "preferred_username") &&
        rule->person_suffix.text == NULL)
        return "at Entra ID, 'preferred_username' is an address; add 'person_suffix', such as "
               "\"@acme.example\"";
    return NULL;
}

/* ---- an issuer that serves only the console -------------------------------------------- */

static bool requests(const struct issuer_settings *issuer, const char *scope)
{
    for (uint32_t i = 0; i < issuer->scopes.count; i++)
        if (strcmp(issuer->scopes.items[i].text, scope) == 0) return true;
    return issuer->scopes.count == 0 && strcmp(scope, "groups") != 0;
}

/* Keycloak, Entra ID and Okta's custom authorisation servers send groups without a scope. */
static bool has_groups_scope(const struct issuer_settings *issuer)
{
    const char *url = issuer->issuer.text;

    return text_ends(url, ".okta.com") || text_ends(url, "/dex");
}

/* OpenID Connect Core 5.4 */
static const char *unrequested(struct region *region, const struct issuer_settings *issuer,
                               const struct claim_rule *rule)
{
    static const struct {
        const char *claim, *scope;
    } table[] = {{"email", "email"},      {"email_verified", "email"},
                 {"name", "profile"},     {"preferred_username", "profile"},
                 {"nickname", "profile"}, {"phone_number", "phone"},
                 {"groups", "groups"}};

    /* Keycloak adds a client's default scopes to every request. */
    if (strstr(issuer->issuer.text, "/realms/") != NULL) return NULL;
    for (size_t i = 0; i < COUNT(table); i++)
        if (needs(rule, table[i].claim) && !requests(issuer, table[i].scope) &&
            (strcmp(table[i].scope, "groups") != 0 || has_groups_scope(issuer)))
            return region_printf(region,
                                 "the claim '%s' comes with the scope %s, which the console "
                                 "does not request; add it to 'scopes'",
                                 table[i].claim, table[i].scope);
    return NULL;
}

static const char *against_console(struct region *region, const struct issuer_settings *issuer,
                                   const struct claim_rule *rule)
{
    const struct claim_rule *rules = issuer->rules.items;
    bool useful = false;

    /* A rule with gate access can keep accounts from a later rule. */
    for (const struct claim_rule *at = rule; at < rules + issuer->rules.count; at++)
        useful |= access_named(at->access.text) == ACCESS_FULL;
    if (!useful || rule->platform.text != NULL)
        return "it is for bearer tokens, which this issuer does not accept; add 'audience'";
    if (contradicts(rule, "aud", issuer->client_id.text) ||
        contradicts(rule, "azp", issuer->client_id.text))
        return "its value for 'aud' or 'azp' differs from 'client_id'; for bearer tokens, add "
               "'audience' to the issuer";
    return unrequested(region, issuer, rule);
}

/* ---- printing -------------------------------------------------------------------------- */

static void warn_of_issuer(struct output *output, const struct issuer_settings *issuer)
{
    const char *audience = issuer->audience.text, *url = issuer->issuer.text;

    if (audience != NULL && text_begins(audience, "https://") && text_ends(audience, "/"))
        output_note(output,
                    "warning: the audience %s ends with a slash, but Tally's clients request "
                    "tokens without one; remove it",
                    audience);
    if (text_begins(url, ENTRA_ID "common/") || text_begins(url, ENTRA_ID "organizations/"))
        output_note(output,
                    "warning: no token has the issuer %s; use " ENTRA_ID "TENANT_ID/v2.0", url);
}

static void warn_of_rule(struct output *output, const struct issuer_settings *issuer,
                         const struct claim_rule *rule)
{
    struct region *region = region_open();
    const char *const causes[] = {
        shadowed(region, issuer, rule),
        misplaced_wildcard(region, rule),
        unfit_person(region, rule),
        refused_trigger(rule),
        against_issuer(issuer, rule),
        issuer->audience.text == NULL ? against_console(region, issuer, rule) : NULL};

    for (size_t i = 0; i < COUNT(causes); i++)
        if (causes[i] != NULL)
            output_note(output,
                        "warning: the sign-in rule in line %u can never admit anybody: %s",
                        rule->location.line, causes[i]);
    region_close(region);
}

void rule_warnings_print(struct output *output, const struct sign_in_settings *settings)
{
    for (uint32_t i = 0; settings != NULL && i < settings->issuers.count; i++) {
        const struct issuer_settings *issuers = settings->issuers.items;
        const struct claim_rule *rules = issuers[i].rules.items;

        warn_of_issuer(output, &issuers[i]);
        for (uint32_t k = 0; k < issuers[i].rules.count; k++)
            warn_of_rule(output, &issuers[i], &rules[k]);
    }
}
