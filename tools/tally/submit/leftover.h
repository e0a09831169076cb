/* leftover - Decides whether a stop may use the .pending file that an earlier attempt left.
 *
 * Such a file must neither refuse a stop nor make it report a success that no longer holds. The
 * command therefore passes over it: it sets submit->passed_over, returns TALLY_E_CONFLICT, and
 * starts again without the file. Errors are reported. It is not thread-safe. */
#ifndef SUBMIT_LEFTOVER_H
#define SUBMIT_LEFTOVER_H

#include "submit/submit.h"

struct record;

/* May a command that records `event` start again without OUT.pending? */
bool leftover_yields_to(const struct submit *submit, const struct event *event);
/* Passes over the file, with a warning that says what it `holds` and gives the `remedy`. */
TALLY_NODISCARD enum tally_err leftover_pass_over(struct submit *submit, const char *holds,
                                                  const char *remedy);
/* Accepts the recorded or predicted outcome of submit->pending as that of this command, unless
 * the event is a stop that was denied earlier, is out of date, or may have been undone. It
 * warns of a permission that a stop has undone. Errors: TALLY_E_CONFLICT, and those of the
 * client. */
TALLY_NODISCARD enum tally_err leftover_check(struct submit *submit,
                                              const struct tally_outcome *outcome);
/* Renames OUT.pending to the first free OUT.N.pending, and returns whether that worked. */
bool leftover_rename(struct submit *submit);
/* The actor's file outlives an event that the last signer has sent. If OUT.pending is such a
 * file under a default name, this removes it, says so and returns true. The command must then
 * return TALLY_E_CONFLICT, and starts again if it can. A dry run only passes over the file. */
bool leftover_drop_completed(struct submit *submit);
/* The same if the command repeats the file's event, and a stop has undone its `record`. */
bool leftover_drop_undone(struct submit *submit, const struct record *record);

#endif
