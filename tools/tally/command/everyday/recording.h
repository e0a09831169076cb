/* recording - Whether and how 'tally exec' and 'tally check --watch' record what they run.
 *
 * With --key, the user asks for the record, and wrong settings are an error. Under a gate's
 * context (tally_replica_settings_find()), they only cause a warning. Errors are printed. Only
 * the main thread may use it. */
#ifndef EVERYDAY_RECORDING_H
#define EVERYDAY_RECORDING_H

#include "cli/cli.h"
#include "submit/observer.h"

struct recording {
    struct observer_options options; /* without `key_file`, nothing is recorded */
    bool observes_tolerated;
    struct tally_diag why_not; /* private: what recording_tell() has yet to say */
};

/* Reads the options and the context, and opens nothing. Errors: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err recording_read(struct cli *cli, struct recording *ret_recording);
/* The observer is NULL if nothing is recorded. Errors, only with --key: those of
 * observer_open(). */
TALLY_NODISCARD enum tally_err recording_open(struct cli *cli, struct recording *recording,
                                              struct observer **ret_observer);
/* Says once that nothing is recorded, if that is so. Call it when an artifact begins to run. */
void recording_tell(struct cli *cli, struct recording *recording);

#endif
