#include "server/sign_in/claim_report.h"

#include <jansson.h>
#include <string.h>

#include "base/assert.h"
#include "base/text/text.h"
#include "server/sign_in/claim_rules.h"

enum { CLAIMS_SHOWN = 4, VALUES_SHOWN = 3, VALUE_SIZE = 96 };

/* A provider can put a token into a claim. */
static void put_value(struct text *to, const json_t *value)
{
    const char *text = json_string_value(value);
    char buffer[VALUE_SIZE];
    struct text shown = text_begin(buffer, sizeof buffer);

    if (json_is_boolean(value)) {
        text_put(to, "%s", json_is_true(value) ? "true" : "false");
    } else if (json_is_integer(value)) {
        text_put(to, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
    } else if (text == NULL) {
        text_put(to, "neither a string, an integer nor a boolean");
    } else if (strstr(text, "eyJ") != NULL) {
        text_put(to, "a text that may be a JWT");
    } else {
        claim_put_quotable(&shown, text);
        text_put(to, "'%s%s'", buffer, shown.at + 1 == sizeof buffer ? "..." : "");
    }
}

static void put_claim(struct text *to, const json_t *claims, const char *name)
{
    const json_t *claim = claim_as_sent(claims, name);
    const size_t count = json_array_size(claim);

    text_put(to, "%sthe claim '%.64s' ", to->at == 0 ? "" : "; ", name);
    if (claim == NULL) {
        /* OpenID Connect Core 5.6.2, and Entra ID's groups overage claim */
        const bool elsewhere =
            json_object_get(json_object_get(claims, "_claim_names"), name) != NULL;

        text_put(to, "is missing%s",
                 elsewhere ? " (the provider only refers to it in '_claim_names', as Entra ID "
                             "does above 200 groups)"
                           : "");
    } else if (claim_is_email(name) && !claims_verify_email(claims)) {
        text_put(to, "does not count, because 'email_verified' is %s",
                 json_object_get(claims, "email_verified") == NULL ? "missing" : "not true");
    } else if (!json_is_array(claim)) {
        text_put(to, "is ");
        put_value(to, claim);
    } else {
        text_put(to, count == 0 ? "is empty" : "has ");
        for (size_t i = 0; i < count && i < VALUES_SHOWN; i++) {
            if (i > 0) text_put(to, ", ");
            put_value(to, json_array_get(claim, i));
        }
        if (count > VALUES_SHOWN) text_put(to, " and %zu more", count - VALUES_SHOWN);
    }
}

static void put_person(struct text *to, const struct claim_rule *rule, const json_t *claims)
{
    const char *name = json_string_value(claim_as_sent(claims, rule->person_claim.text));

    put_claim(to, claims, rule->person_claim.text);
    text_put(to, ", but the rule in line %u needs a person's name", rule->location.line);
    if (rule->person_suffix.text != NULL)
        text_put(to, " that ends with '%.64s'", rule->person_suffix.text);
    else if (name != NULL && strchr(name, '@') != NULL)
        text_put(to, "; add 'person_suffix' with the address's domain");
}

static unsigned count_mismatches(const struct claim_demand *rule, const json_t *claims)
{
    const struct config_text *wanted = rule->claims->items;
    unsigned count = 0;

    for (uint32_t i = 0; i < rule->claims->count; i += 2)
        count += !claim_matches(claims, wanted[i].text, wanted[i + 1].text);
    return count;
}

/* The claims that a report has named. */
struct named {
    const char *names[CLAIMS_SHOWN];
    size_t count;
};

static bool add_name(struct named *named, const char *name)
{
    if (named->count == CLAIMS_SHOWN || text_among(name, named->names, named->count))
        return false;
    named->names[named->count++] = name;
    return true;
}

static void put_mismatches(struct text *to, const struct claim_demand *rule,
                           const json_t *claims, struct named *named)
{
    const struct config_text *wanted = rule->claims->items;
    const bool github = text_same(rule->platform, "github");
    const char *trigger = github ? "event_name" : "pipeline_source";

    for (uint32_t i = 0; i < rule->claims->count; i += 2) {
        if (claim_matches(claims, wanted[i].text, wanted[i + 1].text) ||
            !add_name(named, wanted[i].text))
            continue;
        put_claim(to, claims, wanted[i].text);
        text_put(to, ", but the rule in line %u needs '%.64s'", rule->line, wanted[i + 1].text);
    }
    if (claims_match(rule->claims, claims) && add_name(named, trigger)) {
        put_claim(to, claims, trigger);
        put_claim(to, claims, github ? "ref" : "ref_path");
        text_put(to, "; the 'platform' of the rule in line %u refuses this job", rule->line);
    }
}

/* The rules that came closest are first, because the report has no room for all. */
void claim_report_mismatches(const struct claim_demand *rules, uint32_t count,
                             const json_t *claims, char ret_report[CALLER_DETAIL_SIZE])
{
    struct text report = text_begin(ret_report, CALLER_DETAIL_SIZE);
    unsigned misses[SIGN_IN_RULES_MAX];
    struct named named = {0};

    ASSERT(count <= SIGN_IN_RULES_MAX);
    for (uint32_t i = 0; i < count; i++) misses[i] = count_mismatches(&rules[i], claims);
    for (unsigned distance = 0; distance <= SIGN_IN_LIST_MAX; distance++)
        for (uint32_t i = 0; i < count; i++)
            if (misses[i] == distance) put_mismatches(&report, &rules[i], claims, &named);
}

void claim_report_refusal(const struct issuer_settings *issuer, const json_t *claims,
                          char ret_report[CALLER_DETAIL_SIZE])
{
    const struct claim_rule *rules = issuer->rules.items;
    const struct claim_rule *selected = claim_rules_select(issuer, claims);
    struct text report = text_begin(ret_report, CALLER_DETAIL_SIZE);
    struct claim_demand demands[SIGN_IN_RULES_MAX];

    if (selected != NULL) {
        if (selected->person_claim.text != NULL) put_person(&report, selected, claims);
        return;
    }
    for (uint32_t i = 0; i < issuer->rules.count; i++)
        demands[i] = (struct claim_demand){&rules[i].claims, rules[i].location.line,
                                           rules[i].platform.text};
    claim_report_mismatches(demands, issuer->rules.count, claims, ret_report);
}

void claim_report_parties(const json_t *claims, char ret_report[CALLER_DETAIL_SIZE])
{
    struct text report = text_begin(ret_report, CALLER_DETAIL_SIZE);

    put_claim(&report, claims, "iss");
    put_claim(&report, claims, "aud");
}
