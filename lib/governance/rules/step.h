/* step - The function types of the steps that the modules of the rules implement.
 *
 * govern.h describes the order of the steps, their errors and their thread. A step changes the
 * state only through the entries, and never changes `struct govern` itself. */
#ifndef GOVERN_STEP_H
#define GOVERN_STEP_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

struct batch;
struct decide_facts;
struct entries;
struct event;
struct facts;
struct failures;
struct govern;

/* Gathers facts about an event, or applies an allowed event and may update its facts. */
typedef enum tally_err rule_step(const struct govern *govern, const struct event *event,
                                 struct facts *facts);
/* Gathers facts that depend on the signers of the event's batch. */
typedef enum tally_err rule_batch_step(const struct govern *govern, const struct batch *batch,
                                       const struct event *event, struct facts *facts);
/* Gathers facts for which the entries suffice. */
typedef enum tally_err rule_lookup(const struct entries *entries, const struct event *event,
                                   struct facts *facts);
/* Applies an allowed event, and only reads its facts. */
typedef enum tally_err rule_change(const struct govern *govern, const struct event *event,
                                   const struct facts *facts);

#endif
