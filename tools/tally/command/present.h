/* present - what commands say about the present: may these bytes run here, now? */
#ifndef COMMAND_PRESENT_H
#define COMMAND_PRESENT_H

#include <stdint.h>
#include <tally/status.h>

#include "cli/cli.h"

struct json_t;

/* Print an answer as --json, --quiet or text, and what to do about a no.
 *   status  what proves it; NULL: it is a node's unverified response
 *   same    a version with the weights of an unknown folder; or NULL */
TALLY_NODISCARD enum tally_err present_tell(struct cli *cli, const struct tally_answer *answer,
                                            const struct tally_status *status,
                                            const struct tally_same_weights *same);
/* Add the status, reason, inputs, warnings and end of an answer to a JSON object, and return
 * the object. Without memory, or if `object` is NULL, it is freed and NULL is returned. */
struct json_t *present_add_answer(struct json_t *object, const struct tally_answer *answer);
/* Print a line for one warning; `prefix` stands before its text. */
void present_warning(struct cli *cli, const char *label, const char *prefix, const char *type,
                     const char *text);
/* Is what was so at `time_ms` young enough? Errors, said: TALLY_E_STALE. */
TALLY_NODISCARD enum tally_err present_check_age(struct cli *cli, uint64_t time_ms,
                                                 uint64_t max_age_ms);
/* The same of what a node has just proven: an older proof could hide what came since. */
TALLY_NODISCARD enum tally_err present_check_new(struct cli *cli, uint64_t time_ms);

#endif
