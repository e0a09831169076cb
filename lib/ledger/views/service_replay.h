/* service_replay - Feeds the view of service periods from a replay.
 *
 * The replay's state supplies what the events lack: what was live before the first of them, and
 * which version a rollback restored. The view can therefore begin at any batch. Errors:
 * TALLY_E_NO_MEMORY, and those of the entries. One thread. */
#ifndef VIEWS_SERVICE_REPLAY_H
#define VIEWS_SERVICE_REPLAY_H

#include "ledger/replay/replay.h"
#include "ledger/views/place.h"
#include "ledger/views/undeployed_periods.h"

/* Adds the live versions and the rollout that the state has at an endpoint, unless the view
 * knows the endpoint. The state does not say how a period began, so its `start` is void. */
TALLY_NODISCARD enum tally_err service_resume(struct service_periods *periods,
                                              const struct entries *entries,
                                              const char *endpoint);
/* Adds what serves at a place to a view that does not know the place. The state has only the
 * newest observations and alias events, so a period's `from` can be too late. */
TALLY_NODISCARD enum tally_err undeployed_resume(struct undeployed_periods *periods,
                                                 const struct place *place);
/* Finds the version that has been live at an endpoint since this record. *ret_version is in the
 * entries' arena, or NULL if that period has ended. */
TALLY_NODISCARD enum tally_err service_live_since(const struct entries *entries,
                                                  const char *endpoint, uint64_t index,
                                                  const char **ret_version);

/* A deployment event of a batch. */
struct service_step {
    const struct replay_item *item;
    struct service_change change; /* set by service_replay_after() */
};

/* Set periods.arena, and zero the rest. */
struct service_replay {
    struct service_periods periods;
    /* Set this if only the changes matter. Each batch then resets the arena. */
    bool forgets;
    uint32_t count;
    struct service_step *steps; /* of the newest batch */
};

/* Call it before each record is pushed. The item must stay valid until its batch has ended. */
TALLY_NODISCARD enum tally_err service_replay_before(struct service_replay *service,
                                                     struct ledger_replay *replay,
                                                     const struct replay_item *item,
                                                     struct tally_diag *diag);
/* Call it after each push that leaves no batch incomplete. */
TALLY_NODISCARD enum tally_err service_replay_after(struct service_replay *service,
                                                    struct ledger_replay *replay,
                                                    struct tally_diag *diag);
/* Returns what a record of that batch did, or NULL if it is no allowed deployment event. */
const struct service_change *service_replay_change(const struct service_replay *service,
                                                   uint64_t index);

#endif
