/* requirement - Shows whether a trust file requires verified answers.
 *
 * Every command that writes or shows a trust file uses it. Not thread-safe. */
#ifndef SETUP_REQUIREMENT_H
#define SETUP_REQUIREMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "output/output.h"

/* The key of the boolean in JSON output. */
#define REQUIREMENT_KEY "requires_verified_answers"

/* Print one line. `level` is the ledger's feature level, or 0 if it is unknown. */
void requirement_print(struct output *output, bool required, uint32_t level);

#endif
