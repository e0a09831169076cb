/* cli_people - Fixture that runs commands as different principals against a real in-memory
 * ledger.
 *
 * The test's directory contains a key file for each principal of the ledger fixture, named
 * after the principal ("author"), the file `report`, and the directory `bytes` with one
 * file. A failed step fails the test. Not thread-safe. */
#ifndef SUPPORT_CLI_PEOPLE_H
#define SUPPORT_CLI_PEOPLE_H

#include <stdint.h>

void cli_people_open(void);
void cli_people_open_level(uint32_t feature_level);
void cli_people_close(void);

/* Run "tally <line>" as somebody; the exit status must be this one. */
void cli_as(const char *who, int want, const char *line);
/* The last command printed this; it said this to people. */
void cli_must_print(const char *text);
void cli_must_say(const char *text);

#endif
