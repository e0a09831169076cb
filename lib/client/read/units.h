/* units - Warns the signers of an event of numbers that may be in another unit than they think:
 * the durations of a policy (minutes.h), and the metrics of an evaluation or a monitoring
 * report (scales.h).
 *
 * One thread for each client. */
#ifndef READ_UNITS_H
#define READ_UNITS_H

#include "client/read/cluster.h"
#include "formats/event/event.h"

struct json_t;

/* Does the dry run, which may be NULL, show that the event is allowed and is no stop? Only it
 * tells whether metrics miss a limit. */
bool units_stops_nothing(const struct event *event, const struct tally_ask_result *foreseen);

/* Return a JSON array of sentences, which the caller releases; or NULL if there is none.
 * `foreseen` is the event's dry run, or NULL if that has failed. If it shows that metrics stop
 * nothing, they are compared with the policy in force and with a recipe, which takes a few
 * brief requests. A failed request leaves its warnings out. */
struct json_t *units_warnings(struct cluster cluster, const struct event *event,
                              const struct tally_ask_result *foreseen);

#endif
