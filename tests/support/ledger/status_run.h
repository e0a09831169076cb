/* status_run - Helpers that create and verify status proofs (tally/status.h) on the ledger of
 * ledger_run. Not thread-safe. */
#ifndef SUPPORT_STATUS_RUN_H
#define SUPPORT_STATUS_RUN_H

#include <tally/status.h>

#include "formats/record/proof_extra.h"
#include "support/ledger/ledger_run.h"

/* End a checkpoint, which all members cosign, and let the node answer the question by it. The
 * query names bytes and an environment. What a node would send lives in the fixture's arena. */
struct tally_check_result status_run_prove(struct ledger_run *run,
                                           const struct tally_check_query *query);
/* The same for a complete question, which may name an endpoint. */
struct tally_answer status_run_answer(struct ledger_run *run,
                                      const struct tally_question *question);
/* As status_run_prove(), and check the proof: it gives the node's own answer, or the test
 * fails. */
struct tally_status *status_run_verify(struct ledger_run *run,
                                       const struct tally_check_query *query);
/* The proof file of these entries under the checkpoint that ended last. */
struct bytes status_run_file(struct ledger_run *run, const struct proof_extra *shown);
/* End a checkpoint, and prove which records are about this subject. */
struct bytes status_run_story(struct ledger_run *run, const char *subject);

#endif
