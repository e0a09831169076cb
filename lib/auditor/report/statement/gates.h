/* gates - Writes what a statement says about the gates of each endpoint
 * (ledger/views/gate_coverage.h). One thread. */
#ifndef STATEMENT_GATES_H
#define STATEMENT_GATES_H

#include "auditor/report/statement/phrases.h"

/* Returns the answer for the summary, as a phrase. */
const char *gates_answer(struct writer *writer);
/* Writes a table of the `max` weakest endpoints. There must be one. */
void gates_table(struct writer *writer, size_t max);

#endif
