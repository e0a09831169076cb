/* cli_serving - Fixture that extends the cli_people ledger with an approved adapter.
 *
 * The ledger has the environments production and staging, the endpoints e and f in
 * production, base/b from the directory `base`, dataset/d from `bytes`, and
 * model/m/version/1 from `adapter`, which is built on both and approved for production. Its
 * policy permits everything and gives withdrawn data a grace period of one day. A failed
 * step fails the test. Not thread-safe. */
#ifndef SUPPORT_CLI_SERVING_H
#define SUPPORT_CLI_SERVING_H

#include <stdint.h>

enum { CLI_SERVING_GRACE_MS = 24 * 60 * 60 * 1000 };

/* Close it with cli_people_close(). */
void cli_serving_open(uint32_t feature_level);
/* The same with a ledger whose clock is at `time_ms`, not at the present. */
void cli_serving_open_at(uint32_t feature_level, uint64_t time_ms);

/* Write an adapter to a new folder. Adapters of different ranks have different weights. */
void cli_serving_write(const char *folder, unsigned rank);
/* Register the folder as <model>/<version> on base/b and dataset/d, and approve it. */
void cli_serving_approve(const char *model, const char *version, const char *folder);
/* Start and activate <model>/<version>; `more` are options of the activation. */
void cli_serving_deploy(const char *endpoint, const char *version, const char *folder,
                        const char *more);
/* Run a command without a key; the exit status must be `want`. */
void cli_serving_ask(int want, const char *line);

#endif
