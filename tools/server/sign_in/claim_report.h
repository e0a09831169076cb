/* claim_report - Describes the claims of a refused account or job for a server's log.
 *
 * A report quotes only claims that the settings name, shortened and percent-encoded. It also
 * quotes the rules, so the caller must never see it. Thread-safe. */
#ifndef SIGN_IN_CLAIM_REPORT_H
#define SIGN_IN_CLAIM_REPORT_H

#include "server/api/caller.h"
#include "server/sign_in/settings.h"

struct json_t;

/* Says which claims were missing or differed. claim_rules_apply() has refused them. */
void claim_report_refusal(const struct issuer_settings *issuer, const struct json_t *claims,
                          char ret_report[CALLER_DETAIL_SIZE]);
/* A rule that the claims did not match. */
struct claim_demand {
    const struct config_texts *claims; /* at most SIGN_IN_LIST_MAX names and patterns in turn */
    uint32_t line;                     /* of the rule in its file */
    const char *platform;              /* whose check of the trigger is a part of it; or NULL */
};
/* Says the same for at most SIGN_IN_RULES_MAX rules of any kind, the closest first. */
void claim_report_mismatches(const struct claim_demand *rules, uint32_t count,
                             const struct json_t *claims, char ret_report[CALLER_DETAIL_SIZE]);
/* Quotes the issuer and the audience of a token, which need not have been verified. */
void claim_report_parties(const struct json_t *claims, char ret_report[CALLER_DETAIL_SIZE]);

#endif
