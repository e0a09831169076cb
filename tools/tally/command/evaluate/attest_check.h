/* attest_check - The steps of `tally attest` that only a data quality check has. One thread. */
#ifndef EVALUATE_ATTEST_CHECK_H
#define EVALUATE_ATTEST_CHECK_H

#include "artifact/results/data_check.h"
#include "artifact/statements/attest.h"
#include "cli/cli.h"
#include "command/evaluate/check_names.h"
#include "submit/submit.h"

/* Parses a document of unknown kind as a check, unless --kind names another kind. If it is one,
 * sets `view->kind` and *ret_check. Errors, which are not reported and occur only if an option
 * asks for a check: those of data_check_parse(). */
TALLY_NODISCARD enum tally_err attest_check_read(struct cli *cli, struct bytes document,
                                                 struct attest_view *view,
                                                 struct data_check *ret_check,
                                                 struct tally_diag *diag);
/* Errors, reported: TALLY_E_INVALID if the subject or an option does not suit the document. */
TALLY_NODISCARD enum tally_err attest_check_refuse_options(struct cli *cli, bool is_check);
/* Errors, reported: TALLY_E_LEVEL if the ledger is too old for checks; those of the client. */
TALLY_NODISCARD enum tally_err attest_check_require_level(struct workflow_run *run);
/* Adds the check to the event's payload, and offers the quarantine after a failure. */
void attest_check_complete(struct cli *cli, const struct data_check *check,
                           const struct check_names *names, struct json_t *payload,
                           struct submit *submit);

void attest_check_print(struct output *output, const struct data_check *check,
                        const struct check_names *names);
void attest_check_put_json(struct json_t *object, const struct data_check *check,
                           const struct check_names *names);

#endif
