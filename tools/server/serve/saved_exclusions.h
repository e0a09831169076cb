/* saved_exclusions - The file in the state folder with the exclusions that the server last
 * knew, for a start during an outage.
 *
 * A copy of the file, as from a backup, may lack a suspension, and is therefore not loaded. A
 * NULL folder keeps nothing. One thread. */
#ifndef SERVE_SAVED_EXCLUSIONS_H
#define SERVE_SAVED_EXCLUSIONS_H

#include "server/serve/exclusions.h"

/* After a failure, it removes the older file. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err exclusions_save(const char *folder,
                                               const struct exclusions *exclusions,
                                               struct tally_diag *diag);
/* The caller closes the result's region, which is NULL unless the file is usable. */
struct exclusions exclusions_load(const char *folder);

#endif
