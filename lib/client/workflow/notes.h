/* notes - Adds free text to an event as salted documents: reasons, comments and names.
 *
 * Such text could be guessed from a plain hash. One thread. */
#ifndef WORKFLOW_NOTES_H
#define WORKFLOW_NOTES_H

#include "client/workflow/workflow.h"

/* The kinds of the commitments, which are also the names of the options. */
#define NOTES_REASON  "reason"
#define NOTES_COMMENT "comment"
enum { NOTES_SIZE_MAX = 64 * 1024, NOTES_OPTIONS = 2 };

/* Return the NOTES_OPTIONS options that give the reason or the comment for an event of this
 * type, or NULL if it takes neither. */
const struct workflow_option *notes_options(enum event_type type);
/* Return the field of the row's written reason or report, or NULL. On the command line, a
 * comment becomes that document if no file is given. */
const struct event_field *notes_document(const struct workflow *row);
/* Stage the text of these options, if one is given. Errors, reported: TALLY_E_INVALID,
 * TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY, and those of files. */
TALLY_NODISCARD enum tally_err notes_take(struct workflow_run *run);
/* The `take` function of `principal name`. Errors, reported: as above. */
TALLY_NODISCARD enum tally_err notes_take_name(struct workflow_run *run);

#endif
