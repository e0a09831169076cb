/* real_ledger - A whole ledger in memory, with the world's people in its genesis.
 *
 * Events are applied as verified, so they need no signatures. An error ends the process. A
 * ledger belongs to one thread. */
#ifndef EXPLORER_REAL_LEDGER_H
#define EXPLORER_REAL_LEDGER_H

#include "explorer/world.h"
#include "support/ledger/ledger_run.h"

/* Open a fixture with this policy and feature level; fixture_close() it. */
void real_ledger_genesis(const struct world *world, int policy, uint32_t level,
                         struct fixture *ret_fixture);

/* Begin a ledger that borrows the fixture's genesis. */
void real_ledger_open(const struct fixture *fixture, struct ledger_run *ret_run);
void real_ledger_close(struct ledger_run *run);

/* Apply a block with one event at the time of run->chain. The result lives until the next. */
const struct ledger_event_result *real_ledger_apply(struct ledger_run *run,
                                                    const struct world *world,
                                                    const struct event *event);

#endif
