/* courier - A thread that delivers the messages of one queue to one target.
 *
 * It delivers them in order and at least once. After a failure it tries the same message again,
 * with a pause that doubles from one second to five minutes, or as long as the receiver
 * asks, up to an hour. It never skips a message. Failures
 * are reported with output_note(). The functions are thread-safe, except that nothing else may
 * run during courier_close(). */
#ifndef DELIVERY_COURIER_H
#define DELIVERY_COURIER_H

#include <stdio.h>

#include "output/output.h"
#include "server/delivery/queue.h"
#include "server/delivery/target.h"

struct courier;

/* Starts the thread. The arguments must outlive it. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err courier_open(struct output *output,
                                            const struct delivery_target *target,
                                            struct delivery_queue *queue,
                                            struct courier **ret_courier);
/* Tells the courier that messages were committed. It does not shorten a pause. */
void courier_wake(struct courier *courier);
/* Lets the current attempt finish, and starts no other. NULL is accepted. */
void courier_stop(struct courier *courier);
/* Stops the courier and waits for its thread. NULL is accepted. */
void courier_close(struct courier *courier);

/* Returns the pause after this many consecutive failures, which is at least 1, if the
 * receiver asked for `retry_after_s`. */
uint64_t courier_pause_ms(uint64_t failures, uint32_t retry_after_s);
/* Writes the couriers' metrics in Prometheus's text format. Their names start with `prefix`. */
void courier_metrics(FILE *out, const char *prefix, struct courier *const *couriers,
                     size_t count);

#endif
