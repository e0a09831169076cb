/* write_effects - The member `effects` in the responses of the routes that record events.
 *
 * Effects describe what is serving, so only a route with the access level of /v1/status may
 * return them. Each function returns a new value. The process stops if memory runs out. One
 * thread. */
#ifndef API_WRITE_EFFECTS_H
#define API_WRITE_EFFECTS_H

#include "formats/event/event.h"
#include "server/api/call.h"

/* Returns the effects that a dry run predicts. They are unknown without a dry run (NULL), and
 * for an event that is already recorded. `follows` says that earlier events of the same batch
 * were not applied in the dry run, which makes its effects incomplete. */
struct json_t *write_effects_expected(const struct tally_ask_result *dry_run, bool follows);
/* Returns the effects that an event has if the ledger allows it. They are also unknown if the
 * dry run has denied it. */
struct json_t *write_effects_if_allowed(const struct tally_ask_result *dry_run, bool follows);
/* Returns the effects of a denied event: there are none. */
struct json_t *write_effects_none(void);

/* Does a dry run of each event of a batch, and returns an array of write_effects_if_allowed().
 * The effects must not prevent a write, so they are unknown after a failure or a time limit.
 * They are also unknown if the request has `skip_effects`. */
struct json_t *write_effects_find(struct call *call, const struct event *events,
                                  uint32_t count);

#endif
