/* fork_report - Describes a verified fork proof as JSON and as text. Thread-safe. */
#ifndef EXPORT_FORK_REPORT_H
#define EXPORT_FORK_REPORT_H

#include "formats/receipt/fork_proof.h"
#include "output/output.h"

struct json_t;

/* Returns a new object with the keys of docs/reference/formats.md, "Fork proofs", or NULL. */
struct json_t *fork_report_json(const struct fork_verdict *verdict);
/* Prints labelled lines. */
void fork_report_print(struct output *output, const struct fork_verdict *verdict);
/* Writes the conclusion as a sentence. Returns TALLY_E_SPLIT_VIEW for a fork, and TALLY_E_LOST
 * for an authorised recovery. */
enum tally_err fork_report_conclusion(const struct fork_verdict *verdict,
                                      struct tally_diag *ret_sentence);

#endif
