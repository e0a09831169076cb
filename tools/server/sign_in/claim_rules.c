#include "server/sign_in/claim_rules.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/count.h"
#include "base/text/decimal.h"
#include "base/text/text.h"
#include "crypto/keys/keyfile.h"
#include "server/sign_in/job_triggers.h"

/* RFC 6901 */
static const json_t *follow_pointer(const json_t *value, const char *pointer)
{
    while (*pointer == '/') {
        char name[SIGN_IN_TEXT_MAX + 1] = "";
        size_t size = 0;
        uint64_t index = 0;

        for (pointer++; *pointer != '\0' && *pointer != '/'; pointer++, size++) {
            if (size + 1 == sizeof name) return NULL;
            name[size] = *pointer;
            if (*pointer != '~') continue;
            pointer++;
            if (*pointer != '0' && *pointer != '1') return NULL;
            if (*pointer == '1') name[size] = '/';
        }
        value = json_is_array(value) && decimal_parse(name, size, UINT32_MAX, &index)
                    ? json_array_get(value, index)
                    : json_object_get(value, name);
    }
    return value;
}

const json_t *claim_as_sent(const json_t *claims, const char *name)
{
    return name[0] == '/' ? follow_pointer(claims, name) : json_object_get(claims, name);
}

bool claim_is_email(const char *name)
{
    return strcmp(name, "email") == 0 || text_is_below(name, "/email");
}

/* Google documents the value as a string in some places. */
bool claims_verify_email(const json_t *claims)
{
    const json_t *verified = json_object_get(claims, "email_verified");

    return json_is_true(verified) || text_same(json_string_value(verified), "true");
}

/* Many providers let users enter any email address. */
static const json_t *claim_named(const json_t *claims, const char *name)
{
    return claim_is_email(name) && !claims_verify_email(claims) ? NULL
                                                                : claim_as_sent(claims, name);
}

bool claim_pattern_matches(const char *pattern, const char *text)
{
    if (text == NULL) return false;
    return text_ends(pattern, "*") ? strncmp(text, pattern, strlen(pattern) - 1) == 0
                                   : strcmp(text, pattern) == 0;
}

static bool value_matches(const json_t *value, const char *pattern)
{
    char number[32];

    if (json_is_boolean(value))
        return strcmp(pattern, json_is_true(value) ? "true" : "false") == 0;
    if (json_is_integer(value)) {
        (void)snprintf(number, sizeof number, "%" JSON_INTEGER_FORMAT,
                       json_integer_value(value));
        return strcmp(pattern, number) == 0;
    }
    return claim_pattern_matches(pattern, json_string_value(value));
}

bool claim_matches(const json_t *claims, const char *name, const char *pattern)
{
    const json_t *claim = claim_named(claims, name);
    bool found = value_matches(claim, pattern);

    for (size_t i = 0; !found && i < json_array_size(claim); i++)
        found = value_matches(json_array_get(claim, i), pattern);
    return found;
}

bool claims_match(const struct config_texts *wanted, const json_t *claims)
{
    for (uint32_t i = 0; i < wanted->count; i += 2)
        if (!claim_matches(claims, wanted->items[i].text, wanted->items[i + 1].text))
            return false;
    return true;
}

bool claim_rule_accepts_trigger(const struct claim_rule *rule, const json_t *claims)
{
    if (rule->platform.text == NULL) return true;
    const enum job_trigger trigger = text_same(rule->platform.text, "github")
                                         ? job_trigger_on_github(claims)
                                         : job_trigger_on_gitlab(claims);

    return trigger == JOB_TRIGGER_ACCEPTED;
}

bool claim_rule_matches(const struct claim_rule *rule, const json_t *claims)
{
    return claims_match(&rule->claims, claims) && claim_rule_accepts_trigger(rule, claims);
}

static bool copy_lower_case(const char *text, char to[CALLER_NAME_SIZE])
{
    if (text == NULL || strlen(text) >= CALLER_NAME_SIZE) return false;
    for (; *text != '\0'; text++)
        *to++ = (char)(*text >= 'A' && *text <= 'Z' ? *text - 'A' + 'a' : *text);
    *to = '\0';
    return true;
}

/* A name that no principal can have could never be suspended, so it is refused. */
bool claim_rule_person(const struct claim_rule *rule, const json_t *claims,
                       char ret_person[CALLER_NAME_SIZE])
{
    char suffix[CALLER_NAME_SIZE] = "";

    if (rule->person_claim.text == NULL)
        return rule->person.text == NULL || copy_lower_case(rule->person.text, ret_person);
    if (rule->person_suffix.text != NULL && !copy_lower_case(rule->person_suffix.text, suffix))
        return false;
    if (!copy_lower_case(json_string_value(claim_named(claims, rule->person_claim.text)),
                         ret_person) ||
        !text_ends(ret_person, suffix))
        return false;
    ret_person[strlen(ret_person) - strlen(suffix)] = '\0';
    return keyfile_name_valid(ret_person);
}

bool claim_has_suffix(const char *text, const char *suffix)
{
    return strlen(text) >= strlen(suffix) &&
           strcasecmp(text + strlen(text) - strlen(suffix), suffix) == 0;
}

bool claim_rule_is_for_other_domain(const struct claim_rule *rule, const json_t *claims)
{
    if (rule->person_suffix.text == NULL) return false;
    const char *name = json_string_value(claim_named(claims, rule->person_claim.text));

    return name != NULL && !claim_has_suffix(name, rule->person_suffix.text);
}

/* An account that lacks a rule's suffix passes only to a rule that names its own suffix. A
 * broader rule would admit domains that the operator has never listed. */
const struct claim_rule *claim_rules_select(const struct issuer_settings *issuer,
                                            const json_t *claims)
{
    const struct claim_rule *rules = issuer->rules.items, *passed = NULL;

    for (uint32_t i = 0; i < issuer->rules.count; i++) {
        if (!claim_rule_matches(&rules[i], claims)) continue;
        if (!claim_rule_is_for_other_domain(&rules[i], claims))
            return passed == NULL || rules[i].person_suffix.text != NULL ? &rules[i] : passed;
        if (passed == NULL) passed = &rules[i];
    }
    return passed;
}

const struct claim_rule *claim_rules_apply(const struct issuer_settings *issuer,
                                           const json_t *claims, struct caller *ret_caller)
{
    const struct claim_rule *rule = claim_rules_select(issuer, claims);
    struct caller caller = {.access = ACCESS_NONE};

    *ret_caller = caller;
    if (rule == NULL) {
        ret_caller->refusal =
            "no rule of this server gives access to this account; ask the server's operator";
        return NULL;
    }
    if (!claim_rule_person(rule, claims, caller.person)) {
        ret_caller->refusal =
            "the claim that names the person is missing, unverified or not a valid name; ask "
            "the server's operator to check 'person_claim' and 'person_suffix'";
        return NULL;
    }
    claim_rule_grant(rule, &caller);
    *ret_caller = caller;
    return rule;
}

struct claim_rule claim_rule_without_documents(const struct claim_rule *rule)
{
    struct claim_rule narrowed = *rule;

    narrowed.without_documents = true;
    return narrowed;
}

void claim_rule_grant(const struct claim_rule *rule, struct caller *caller)
{
    const char *scope = rule->without_documents ? SCOPE_NONE : rule->scope.text;

    caller->access = access_named(rule->access.text);
    if (scope != NULL) (void)!scope_read(scope, caller->scope, NULL);
}

struct tally_hash claim_rule_hash(const struct claim_rule *rule)
{
    const char *const parts[] = {rule->access.text, rule->scope.text, rule->person.text,
                                 rule->person_claim.text, rule->person_suffix.text};
    struct hash_state state;
    struct tally_hash hash;

    hash_begin(&state);
    for (size_t i = 0; i < COUNT(parts) + rule->claims.count; i++) {
        const char *text =
            i < COUNT(parts) ? parts[i] : rule->claims.items[i - COUNT(parts)].text;

        if (text == NULL) text = "";
        hash_update(&state, text, strlen(text) + 1);
    }
    /* A rule without a platform keeps the hash that the sessions of older releases have. */
    if (rule->platform.text != NULL)
        hash_update(&state, rule->platform.text, strlen(rule->platform.text));
    if (rule->without_documents) hash_update(&state, "-", 1);
    hash_finish(&state, &hash);
    return hash;
}

void claim_put_quotable(struct text *to, const char *value)
{
    text_put_percent(to, value, strlen(value), "-._~:/@|+");
}
