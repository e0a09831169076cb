/* cause - Builds and copies the causes of answers (struct tally_cause), which give as fields
 * what the text of a no or a warning says. docs/spec/eligibility.md defines their kinds.
 *
 * While an answer is built, a string of a cause may be NULL. cause_copy() gives the form that
 * callers of the library see. Thread-safe if each thread has its own arena. */
#ifndef ELIGIBILITY_CAUSE_H
#define ELIGIBILITY_CAUSE_H

#include <tally/eligibility.h>

#include "base/arena.h"

/* The kinds that say more than their reason. Any other is a reason or a warning's type. */
#define CAUSE_NEVER_APPROVED         "never_approved"
#define CAUSE_APPROVAL_WITHDRAWN     "approval_withdrawn"
#define CAUSE_OTHER_VERSION          "other_version"
#define CAUSE_REGISTRATION_RETRACTED "registration_retracted"
#define CAUSE_LOST_STOP              "lost_stop" /* only a gate gives it, with any reason */

/* A cause with its kind and its record; further members are given by name. */
#define CAUSE(name, index, ...)                                                                \
    ((struct tally_cause){.kind = (name), .record = (index), __VA_ARGS__})

/* Returns a cause of which only the kind is known. It borrows `kind`, which is "" for a yes. */
struct tally_cause cause_of_kind(const char *kind);
/* Returns a cause without a record, about the answer's version. It borrows. */
struct tally_cause cause_of_version(const struct tally_answer *answer, const char *kind);
/* Copies the strings into the arena, with "" for NULL. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err cause_copy(struct arena *arena, struct tally_cause from,
                                          struct tally_cause *ret_cause);

/* Is the answer a no because an approval was withdrawn? */
bool cause_is_withdrawal(const struct tally_answer *answer);
/* Is it the no of a gate for a stop that a recovery has lost? */
bool cause_is_lost_stop(const struct tally_answer *answer);
/* Returns the cause of a strict no, which names the record of the given warning. It borrows. */
struct tally_cause cause_of_strict(const struct tally_cause *warning);

/* Appends a warning and its cause to new copies of the answer's lists, and leaves
 * `check.warning` to the caller. `text` is borrowed. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err cause_add_warning(struct arena *arena, struct tally_cause cause,
                                                 const char *text, struct tally_answer *answer);

#endif
