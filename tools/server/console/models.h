/* models - Answers the queries of the console's pages about models and versions.
 *
 * Each function is the handler of a route (server/api/call.h), and responds with one JSON
 * object. The contents are unverified responses of a node. Errors: TALLY_E_INVALID for a bad
 * parameter, those of the client, TALLY_E_NO_MEMORY. */
#ifndef CONSOLE_MODELS_H
#define CONSOLE_MODELS_H

#include "server/api/call.h"

enum { MODELS_PAGE_MAX = 200 };

/* {records: [{record, concerns, from, to}], next}, newest first. The parameters are:
 *   subject  lists this subject and those below it
 *   related  if set, adds the deployments and incidents of that model or version, and its
 *            monitoring reports if `type` names them
 *   type     event types, separated by commas
 *   name     a text that the subject must contain
 *   kind     only events about exactly `subject` whose payload has this `kind`
 *   root     with `type`: the registrations or deployments of this artifact, and a few others
 *   only     with `subject` alone: "failures" lists the failed results, and "decisions" omits
 *            the results, reports, anchors, observations and rollouts, which jobs repeat
 *   limit    the number of records, at most 200
 *   to       the `next` of the previous page, which is 0 on the last page
 * A page can be short or empty without being the last, because each has a bound on its work.
 * It has `partial` if it may lack incidents, because the mirror is not available. */
enum tally_err models_records(struct call *call);
/* {versions}: those that were live at `endpoint` before the record `to`, and at `time_ms`. Each
 * bound may be absent or 0. A rollback's target is omitted if it was never rolled out there. */
enum tally_err models_live_then(struct call *call);
/* {ENVIRONMENT: {answer, request, rejection}} for `version` and the names in `environments`,
 * which are separated by commas. `answer` is the output of `tally check --json`. If the
 * parameter `thresholds` is not 0, a member of that name has the `metrics` with a threshold,
 * as in `tally pending --json`. */
enum tally_err models_states(struct call *call);
/* The `facts` of `version`, as in `tally pending --json`. */
enum tally_err models_version(struct call *call);
/* {inherited: [{subject, reason}]}: the findings of others that the data set `subject` has. */
enum tally_err models_inherited(struct call *call);
/* {evidence, evidence_partial}: the attestations of the input `subject`, as in a review. */
enum tally_err models_input_evidence(struct call *call);
/* {indexes}: the records of the releases that depend on a compromised key, and of the
 * quarantines that were replaced. `subject` may be absent. */
enum tally_err models_undone_releases(struct call *call);

#endif
