/* host_memory - The module's form of formats/stops/stop_memory.h and gate/check/stop_store.h. A
 * run keeps nothing, so it reports the stops that it verifies, and the keys on which its proofs
 * depend, to its host. */
#ifndef VERIFIER_HOST_MEMORY_H
#define VERIFIER_HOST_MEMORY_H

#include <stdbool.h>
#include <tally/err.h>

/* Starts to collect the report. Without this call, the module neither collects nor compares. */
void host_memory_begin(void);
/* Reads the stops that the host has kept from earlier reports. Errors: those of disk_read(),
 * and TALLY_E_MALFORMED. */
struct arena;
TALLY_NODISCARD enum tally_err host_memory_read(const char *path, struct arena *arena,
                                                struct tally_diag *diag);
/* Prints the report as the last line of standard output. Returns false if that fails. */
bool host_memory_print(void);

#endif
