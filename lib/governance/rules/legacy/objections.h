/* objections - Implements overrides of status assertions at feature level 3.
 *
 * An override is a correction.recorded event for the field "override". It is signed by two
 * people who hold a role without a scope that may revoke versions. Without overrides, anyone
 * could block a public base permanently by registering it under another name and revoking
 * it. */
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
