/* objections - what was said against bytes can be answered.
 *
 * Two persons with a role over everything that may revoke versions set it aside, on record: a
 * correction.recorded of the field "set_aside", from feature level 3 on. So nobody blocks a
 * public base for ever that he registered under a name of his own. */
#ifndef GOVERN_OBJECTIONS_H
#define GOVERN_OBJECTIONS_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

struct batch;
struct event;
struct facts;
struct govern;

TALLY_NODISCARD enum tally_err objections_gather(struct govern *govern,
                                                 const struct batch *batch,
                                                 const struct event *event,
                                                 struct facts *facts);
TALLY_NODISCARD enum tally_err objections_change(struct govern *govern,
                                                 const struct event *event,
                                                 struct facts *facts);

#endif
