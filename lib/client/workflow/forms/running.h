/* running - Lists the forms of a model that a stop leaves running, each with the command that
 * stops it (docs/reference/effects.md, "Forms that still run").
 *
 * It reads the log, so call it only after the stop is recorded, or if it will not be sent. The
 * list is an unverified response. One thread. */
#ifndef FORMS_RUNNING_H
#define FORMS_RUNNING_H

#include "client/read/cluster.h"
#include "formats/event/event.h"

struct json_t;

/* Return the JSON object that the reference describes, which the caller releases. A search that
 * fails or takes more than a few seconds gives an incomplete list. Unless `is_recorded`, the
 * list is a forecast, which omits what the event's dry run stops. `foreseen` is that dry run
 * with its effects; without it, a forecast asks for one when it has found a form. Returns NULL
 * if the event is no such stop, or memory ran out. */
struct json_t *running_forms(struct cluster cluster, const struct event *event,
                             bool is_recorded, const struct tally_ask_result *foreseen);
/* Return whether the commands in that list repeat the stop. Otherwise they are quarantines. */
bool running_repeats_stop(const struct event *stop);

#endif
