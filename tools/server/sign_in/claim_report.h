/* claim_report - Describes the claims of a refused account for the server's log.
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
/* Quotes the issuer and the audience of a token, which need not have been verified. */
void claim_report_parties(const struct json_t *claims, char ret_report[CALLER_DETAIL_SIZE]);

#endif
