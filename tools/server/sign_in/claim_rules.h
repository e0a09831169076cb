/* claim_rules - Maps verified claims to an access level, a scope and a person. Thread-safe. */
#ifndef SIGN_IN_CLAIM_RULES_H
#define SIGN_IN_CLAIM_RULES_H

#include "server/api/caller.h"
#include "server/sign_in/settings.h"

struct json_t;
struct text;

/* Returns the claim with this name or JSON Pointer, even an unverified address; or NULL. */
const struct json_t *claim_as_sent(const struct json_t *claims, const char *name);
/* Does this claim count only if claims_verify_email()? */
bool claim_is_email(const char *name);
bool claims_verify_email(const struct json_t *claims);
/* `text` may be NULL, which matches nothing. */
bool claim_pattern_matches(const char *pattern, const char *text);
/* Ignores the case of ASCII letters. */
bool claim_has_suffix(const char *text, const char *suffix);
bool claim_matches(const struct json_t *claims, const char *name, const char *pattern);
/* Do the claims match all of `wanted`, which has names and patterns in turn? */
bool claims_match(const struct config_texts *wanted, const struct json_t *claims);

/* It is true for a rule without a platform. */
bool claim_rule_accepts_trigger(const struct claim_rule *rule, const struct json_t *claims);
/* Do the rule's claims and its platform match? */
bool claim_rule_matches(const struct claim_rule *rule, const struct json_t *claims);
/* Is the claim that names the person present, but without the rule's suffix? */
bool claim_rule_is_for_other_domain(const struct claim_rule *rule, const struct json_t *claims);
/* Returns false if the claims give no valid name. A rule without a person writes nothing. */
bool claim_rule_person(const struct claim_rule *rule, const struct json_t *claims,
                       char ret_person[CALLER_NAME_SIZE]);
/* Returns a copy that grants the scope `none`, has its own hash, and borrows the texts. */
struct claim_rule claim_rule_without_documents(const struct claim_rule *rule);

/* Returns the rule that decides, even if it finds no person; or NULL if none matches. */
const struct claim_rule *claim_rules_select(const struct issuer_settings *issuer,
                                            const struct json_t *claims);
/* Applies that rule, and returns it. Returns NULL, and gives the caller only a refusal, if
 * none matches or that rule finds no person. The caller gets no name. */
const struct claim_rule *claim_rules_apply(const struct issuer_settings *issuer,
                                           const struct json_t *claims,
                                           struct caller *ret_caller);
/* Sets the level and the scope. */
void claim_rule_grant(const struct claim_rule *rule, struct caller *caller);
/* Returns a hash that changes with any part of the rule. */
struct tally_hash claim_rule_hash(const struct claim_rule *rule);
/* Appends a provider's text so that it cannot imitate other parts of a log line. */
void claim_put_quotable(struct text *to, const char *value);

#endif
