/* version_past - Answers what a version's records and its present answer do not show: the rule
 * of a past approval, and the stops that an answer hides behind its first reason.
 *
 * Each function is the handler of a route (server/api/call.h), reads the mirror, and responds
 * with one JSON object. Errors: TALLY_E_INVALID for a bad parameter, TALLY_E_NOT_FOUND, those
 * of api_mirror_current() and of the reader, TALLY_E_NO_MEMORY. */
#ifndef CONSOLE_VERSION_PAST_H
#define CONSOLE_VERSION_PAST_H

#include "server/api/call.h"

/* {policy, policy_version, rule, rules, voters, cosigners} for the promotion in record `index`.
 * `rule` is the text of policy_summary.h, and `rules` has the names of the rules that applied.
 * Only `voters` is present if no policy was in force. It is as in struct terms, so after
 * an automatic approval it has those who approved the recipe; it is absent if it is not known.
 * `cosigners` has the promotion's signers other than its actor. */
enum tally_err version_past_rule(struct call *call);

/* {stops, expiries, compromised, retired_for} for `version` at present.
 *   stops        {environment, reason, kind, record, why} for each reason of a no in one of the
 *                `environments`, which are separated by commas. It omits the ordinary reasons:
 *                no approval yet, an expiry, a retirement for replacement or age, and an
 *                ordinary archiving of the model of a version that was so retired.
 *   expiries     {environment, time} for each of those in which its newest approval has expired
 *   compromised  the records of its promotions that depend on a compromised key
 *   retired_for  the cause of its retirement, such as "age"; absent without a retirement */
enum tally_err version_past_stops(struct call *call);

#endif
