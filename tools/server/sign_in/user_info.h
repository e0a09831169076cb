/* user_info - Combines the claims of an ID token with those of the provider's UserInfo endpoint
 * (OpenID Connect Core 5.3).
 *
 * UserInfo only adds claims, so a claim that the ID token has is final. A rule is "open" if it
 * fails only for claims that UserInfo could add. If UserInfo fails, the account gets no more
 * than any open rule before its own would have given it. The same holds for a claim
 * that the provider says it has left out, as Entra ID does with many groups. Thread-safe. */
#ifndef SIGN_IN_USER_INFO_H
#define SIGN_IN_USER_INFO_H

#include "server/sign_in/settings.h"

struct json_t;

/* Could UserInfo change what the rules decide for the claims of this ID token? */
bool user_info_matters(const struct issuer_settings *issuer, const struct json_t *claims);
/* Adds the claims of `info`, which has the same subject, to those of the ID token. */
void user_info_merge(struct json_t *claims, struct json_t *info);

enum user_info_fallback {
    USER_INFO_ADMIT,
    USER_INFO_ADMIT_WITHOUT_DOCUMENTS,
    USER_INFO_REFUSE,
};
/* Decides what is safe for an account whose claims may be incomplete. `unread`: its UserInfo
 * could not be read. */
enum user_info_fallback user_info_fallback(const struct issuer_settings *issuer,
                                           const struct json_t *claims, bool unread);

#define CLAIM_LEFT_OUT_REFUSAL                                                                 \
    "the identity provider has left out a claim that the rules need, such as a long list of "  \
    "groups; ask the server's operator"

#endif
