/* host_memory - The module's form of formats/stops/stop_memory.h. A run keeps nothing, so it
 * reports the stops that it verifies, and the keys on which its proofs depend, to its host. */
#ifndef VERIFIER_HOST_MEMORY_H
#define VERIFIER_HOST_MEMORY_H

#include <stdbool.h>

/* Starts to collect the report. Without this call, the module neither collects nor compares. */
void host_memory_begin(void);
/* Prints the report as the last line of standard output. Returns false if that fails. */
bool host_memory_print(void);

#endif
