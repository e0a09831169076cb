/* policy_run - Helpers that publish a YAML policy on a ledger_run and append events with
 * several signers.
 *
 * Every step asserts that it succeeds, so tests only need to inspect the results. Not
 * thread-safe. */
#ifndef SUPPORT_POLICY_RUN_H
#define SUPPORT_POLICY_RUN_H

#include <stdint.h>

#include "support/ledger/ledger_run.h"

/* A policy as canonical bytes. */
struct bytes policy_run_text(struct arena *arena, const char *yaml);
/* The same in the fixture's arena. */
struct bytes policy_run_compile(struct ledger_run *run, const char *yaml);
/* That of a file below the source directory. */
struct bytes policy_run_file(struct ledger_run *run, const char *path);

/* One event, signed by its actor spec->who with the meaning of its type, and by `others` with
 * meaning approve; FIXTURE_PEOPLE ends them. Result and hash as ledger_run_event. */
const struct ledger_event_result *policy_run_event(struct ledger_run *run,
                                                   struct fixture_spec spec,
                                                   const enum fixture_who *others,
                                                   struct tally_hash *ret_hash);
/* Is it allowed (no rule), or denied by exactly these rules; 0 ends them. */
void policy_run_expect(struct ledger_run *run, struct fixture_spec spec,
                       const enum fixture_who *others, const uint16_t *rules);
/* The same; *ret_hash (NULL is accepted) gets the event's hash. */
void policy_run_expect_hash(struct ledger_run *run, struct fixture_spec spec,
                            const enum fixture_who *others, const uint16_t *rules,
                            struct tally_hash *ret_hash);

/* The spec of version `version`, whose predecessor has the digest of `previous` (NULL in
 * version 1), by the admin. */
struct fixture_spec policy_run_spec(struct ledger_run *run, uint64_t version,
                                    struct bytes policy, const struct bytes *previous);
/* Publish it, signed by both admins, without delay; it must be allowed. */
void policy_run_publish(struct ledger_run *run, uint64_t version, struct bytes policy,
                        const struct bytes *previous);
/* Raise the feature level of a ledger of one member, signed by both admins. */
void policy_run_upgrade(struct ledger_run *run, uint32_t feature_level);

#endif
