/* cli_fleet - Fixture for command tests: a ledger at the newest feature level with several
 * versions.
 *
 * It builds on cli_people.h. The ledger has the environments production and staging,
 * endpoint/e in production, base/b, dataset/d, and the low-risk models a and c. Its policy
 * permits everything, requires one approval and limits approvals to 100 days. A failed step
 * fails the test. Not thread-safe. */
#ifndef SUPPORT_CLI_FLEET_H
#define SUPPORT_CLI_FLEET_H

#include <stdint.h>

void cli_fleet_open(void); /* cli_people_close() ends it */

/* Run "tally <line>" as somebody, with a receipt file of its own. It must have this status. */
void cli_fleet_as(const char *who, int want, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Register the version "a/1" from a new folder "a1", with further options. Folders with the
 * same `seed` have the same weights, and another README. */
void cli_fleet_register(const char *version, uint32_t seed, const char *options);
/* Request, approve and promote it for production. */
void cli_fleet_approve(const char *version);
/* Start and activate it at endpoint/e, with further options of the activation. */
void cli_fleet_deploy(const char *version, const char *options);

/* Let this many days pass on the ledger's clock, which begins at 2023-11-14T22:13:20Z. */
void cli_fleet_wait(uint32_t days);
/* Write the log into the folder "log", and its trust file into "trust". Call it once. */
void cli_fleet_export(void);

#endif
