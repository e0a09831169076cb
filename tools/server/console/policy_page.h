/* policy_page - Answers the console's queries about the policy and its earlier versions.
 *
 * Each function is the handler of a route (server/api/call.h). The rules have the form of
 * auditor/explain/policy_json.h. Errors: those of the client and of api_mirror_current(). */
#ifndef CONSOLE_POLICY_PAGE_H
#define CONSOLE_POLICY_PAGE_H

#include "server/api/call.h"

/* {version: 0} if no policy is in force, and otherwise its `version`, `digest` and rules. */
enum tally_err policy_page_describe(struct call *call);
/* The rules in the record at `index`, which may have been denied. Errors: TALLY_E_NOT_FOUND
 * (the record has no valid policy). */
enum tally_err policy_page_record(struct call *call);
/* The result of policy_history_json(). */
enum tally_err policy_page_history(struct call *call);
/* The result of policy_history_describe() for `version` and `against`. */
enum tally_err policy_page_version(struct call *call);
/* The members of policy_outlook_json(), and `known`, which is false if the stops could not be
 * judged. */
enum tally_err policy_page_outlook(struct call *call);

#endif
