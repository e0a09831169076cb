/* impact_code - Finds, in the records, the versions whose run names a piece of code.
 *
 * The state has this link only for code that was registered at feature level 5 or later.
 * `ran_code` is a JSON object that maps each such version to its run; it also has other keys.
 * One thread. */
#ifndef REPORT_IMPACT_CODE_H
#define REPORT_IMPACT_CODE_H

#include "report/needs.h"

struct json_t;

/* Takes the records of a log in their order. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err impact_code_learn(struct json_t *ran_code, const char *code,
                                                 const struct replay_item *item);
/* Learns the same from a mirror, unless the state of `replay` has the link. */
void impact_code_read(struct needs *needs, struct ledger_replay *replay, const char *code,
                      struct json_t *ran_code);

#endif
