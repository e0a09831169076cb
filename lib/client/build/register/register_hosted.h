/* register_hosted - Adds a model that runs at a provider to the registration of a base or a
 * version, with its folder of prompts and settings if there is one. One thread. */
#ifndef REGISTER_REGISTER_HOSTED_H
#define REGISTER_REGISTER_HOSTED_H

#include "client/build/workflow.h"

#define REGISTER_HOSTED_ARGUMENT "PROVIDER:ID"

/* Was the option "hosted" given? The directory is then optional. */
static inline bool register_is_hosted(const struct command_context *context)
{
    return context_text(context, "hosted") != NULL;
}

/* Reads the folder into run->manifest, and sets the event's artifact with this `role` and the
 * payload's `hosted` and `files_root`. Errors, reported: TALLY_E_INVALID, TALLY_E_LEVEL, those
 * of folder_read() and contents_take(). */
TALLY_NODISCARD enum tally_err register_hosted(struct workflow_run *run, const char *role);

#endif
