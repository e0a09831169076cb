/* register_names - Parses the options of `tally register` that name a subject.
 *
 * Each option accepts a bare name or a full subject, and both give the same event:
 *
 *   --model    scorer      model/scorer
 *   --version  7           scorer/7      model/scorer/version/7
 *   --run      r12         scorer/r12    model/scorer/run/r12
 *
 * The returned names point into the options. One thread. */
#ifndef REGISTER_REGISTER_NAMES_H
#define REGISTER_REGISTER_NAMES_H

#include "base/limits.h"
#include "client/command_context.h"

/* The bare names. `run` is NULL without --run. */
struct register_names {
    const char *model, *version, *run;
};

/* Return the names in the options. An invalid value is returned unchanged. */
struct register_names register_names(const struct command_context *context);
/* Check that the names are valid and belong to one model. Errors, reported: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err register_names_check(const struct command_context *context);

#endif
