/* world - A ledger in memory that tries and applies events which are written as templates.
 *
 * A template is an event in JSON. Its member "by" lists the signers, with the actor first: a
 * digit is the principal p00N~, A and E are the admins of the genesis, and R is the root key.
 * Templates use these abbreviations:
 *
 *   ~              pads a path segment to its longest form
 *   #              the number of a repeated list item, in three digits
 *   $              the number of a repeated step, in three digits
 *   {"times": N}   as the last item of a list, repeats the item before it
 *   "=TEXT"        the SHA-256 of the text
 *   "%N TEXT"      N bytes that depend on the text
 *   "+N"           the time N milliseconds after the genesis
 *   "@NAME"        a value that world_open() defines, or the hash of the newest allowed event
 *                  that had this name as its member "as" or registered this subject
 *
 * There is one ledger. Templates are borrowed. An unexpected error ends the process. Not
 * thread-safe. */
#ifndef LIMITS_WORLD_H
#define LIMITS_WORLD_H

#include <jansson.h>

#include "support/ledger/ledger_run.h"

enum outcome {
    OUTCOME_INVALID, /* no node would accept the event for a trial */
    OUTCOME_REFUSED, /* by the trial */
    OUTCOME_DENIED,
    OUTCOME_ALLOWED,
};

struct attempt {
    enum outcome outcome;
    uint64_t work;
    struct tally_diag why; /* unless it is allowed */
};

/* The ledger begins one feature level lower, if there is one, so that a story can upgrade. */
void world_open(uint32_t level, uint64_t seed);
void world_close(void);
/* A seeded number below `below`. */
size_t world_draw(size_t below);
/* The subject or the hash of a random allowed event, as a new reference. */
json_t *world_any_subject(void);
json_t *world_any_hash(void);
/* A hash of everything that the ledger stores. */
struct tally_hash world_contents(void);

/* Try the event as a leader does, with `step` in place of $. */
struct attempt world_try(json_t *template, unsigned step);
/* Try the event of the last world_try() again, with nothing cached. It must be valid. */
struct attempt world_try_again(void);
/* Apply the event of the last trial, which must have been allowed or denied. */
void world_apply(void);
/* Print the template and the problem, and end the process. */
_Noreturn void world_fail(const json_t *template, const char *problem, const char *details);

#endif
