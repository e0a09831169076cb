/* faults - Collects what goes wrong, so that one run shows every kind of fault.
 *
 * Faults with the same description are counted together. Strings are copied. Not
 * thread-safe. */
#ifndef AGEING_FAULTS_H
#define AGEING_FAULTS_H

#include <stdbool.h>

/* Count a fault. The first one with this description is printed at once, with its details. */
void fault(const char *description, const char *details);
/* The same for a denial or a missing yes, which is no fault below feature level 7. */
void fault_or_limit(const char *description, const char *details);
/* Was a limit reached below feature level 7 whose description contains these words? */
bool faults_reached_limit(const char *words);
/* Print a summary, and return the number of faults. */
unsigned faults_report(void);

#endif
