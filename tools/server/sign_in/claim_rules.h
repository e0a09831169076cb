/* claim_rules - Maps verified claims to an access level, a scope and a person. Thread-safe. */
#ifndef SIGN_IN_CLAIM_RULES_H
#define SIGN_IN_CLAIM_RULES_H

#include "server/api/caller.h"
#include "server/sign_in/settings.h"

struct json_t;
struct text;

/* Do the claims match all of `wanted`, which has names and patterns in turn? */
bool claims_match(const struct config_texts *wanted, const struct json_t *claims);
/* Applies the first rule that matches, and returns it. Returns NULL, and gives the caller only
 * a refusal, if none matches or that rule finds no person. The caller gets no name. */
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
