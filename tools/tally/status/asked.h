/* asked - Guesses the question for which a status proof was made.
 *
 * A proof holds state entries, and not its question. The keys of the entries show which
 * artifact and place were looked up. A guess proves nothing; only a verification with it does.
 * Thread-safe. */
#ifndef STATUS_ASKED_H
#define STATUS_ASKED_H

#include "formats/record/proof_extra.h"

struct json_t;

/* Returns a new array of at most 32 questions, the most general first. Each is an object of
 * options of 'tally verify': root, environment or endpoint, and perhaps version. The array is
 * empty if the artifact was not a version, or if the question was about any prompt. */
struct json_t *asked_questions(const struct proof_extra *proof);

#endif
