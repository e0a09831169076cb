/* cli_people - people who run commands against a real ledger in memory.
 *
 * Keys of everybody whom the fixture knows lie in the folder under their names ("author"),
 * beside the file `report` and the folder `bytes` with one file. A step that goes wrong fails
 * the test. One thread. */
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
