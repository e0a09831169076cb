/* adapter_base - Finds the base model on which a loader would put an artifact.
 *
 * Thread-safe while no thread changes the environment. */
#ifndef ARTIFACT_ADAPTER_BASE_H
#define ARTIFACT_ADAPTER_BASE_H

#include <stdbool.h>
#include <tally/gate.h>

#include "base/os/disk.h"

struct adapter_need {
    bool needs_base;   /* the files are an adapter, and do not contain its base */
    bool names_source; /* they do contain it, but their copy would load it from the source */
    /* The path or the hub id that the configuration gives, or "". An id has its revision. */
    char name[DISK_PATH_MAX];
};

/* Inspects files, whose manifest may be NULL or empty. Without a directory, they need no base.
 * Errors: those of manifest_read() and adapter_read(). */
TALLY_NODISCARD enum tally_err adapter_base_need(const struct tally_gate_files *files,
                                                 struct adapter_need *ret_need,
                                                 struct tally_diag *diag);

/* A question has only one base, so the lowest files in it must need no further one. The diag
 * leaves room for a remedy. Errors: TALLY_E_NOT_FOUND if they do, and those above. */
TALLY_NODISCARD enum tally_err adapter_base_require_whole(const struct tally_gate_files *lowest,
                                                          struct tally_diag *diag);

/* Writes the absolute path of the base, or "" if none is needed. `location` is only for the
 * diag, which leaves room for a remedy. Errors: TALLY_E_NOT_FOUND. */
TALLY_NODISCARD enum tally_err adapter_base_locate(const char *location,
                                                   const struct adapter_need *need,
                                                   char to[DISK_PATH_MAX],
                                                   struct tally_diag *diag);

#endif
