/* trust_run - Helpers that append events about principals, keys and roles to the ledger of
 * ledger_run.
 *
 * Every step asserts the outcome that the caller expects. Not thread-safe. */
#ifndef SUPPORT_TRUST_RUN_H
#define SUPPORT_TRUST_RUN_H

#include <stdint.h>

#include "support/ledger/ledger_run.h"

/* Append the event, signed by `who` and with meaning approve by `other` (FIXTURE_PEOPLE: nobody
 * else). It must be allowed (0), or denied by exactly this rule. Returns its hash. */
struct tally_hash trust_run(struct ledger_run *run, enum fixture_who who,
                            enum fixture_who other, struct fixture_spec spec, uint16_t rule);

/* Specs about principal/<name of whom>. */
struct fixture_spec trust_run_suspend(enum fixture_who whom);
struct fixture_spec trust_run_reinstate(struct ledger_run *run, enum fixture_who whom,
                                        const struct tally_hash *suspension);
struct fixture_spec trust_run_register(enum fixture_who whom);
/* The key that the fixture has for `whose`. */
struct fixture_spec trust_run_enroll(struct ledger_run *run, enum fixture_who whom,
                                     enum fixture_who whose);
struct fixture_spec trust_run_rotate(struct ledger_run *run, enum fixture_who whom,
                                     enum fixture_who from, enum fixture_who to);
struct fixture_spec trust_run_revoke(struct ledger_run *run, enum fixture_who whom,
                                     enum fixture_who whose);
/* The same, and it was stolen: the record `since` is the first that somebody else signed. */
struct fixture_spec trust_run_compromised(struct ledger_run *run, enum fixture_who whom,
                                          enum fixture_who whose, uint64_t since);
/* A role over everything. */
struct fixture_spec trust_run_grant(enum fixture_who whom, const char *role);
struct fixture_spec trust_run_take(enum fixture_who whom, const char *role);
/* An annotation of a model: what anybody with a role may add. */
struct fixture_spec trust_run_note(void);

#endif
