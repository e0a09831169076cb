/* timer - One-shot timers on the monotonic clock.
 *
 * NNG's own timers can follow the wall clock, so they fire late if that clock is stepped back.
 *
 * One thread runs the callbacks of all timers, without locks held, so a callback must not
 * block. The thread exists while any timer is open. All functions are thread-safe. */
#ifndef WIRE_TIMER_H
#define WIRE_TIMER_H

#include <stdint.h>

struct timer;

/* Create a timer that is not set. Returns NULL if memory or threads have run out. */
struct timer *timer_open(void (*fire)(void *context), void *context);
/* Make the timer fire in `ms`, unless it is already set to fire earlier or is stopped. */
void timer_set(struct timer *timer, uint64_t ms);
/* Stop the timer permanently, and wait for its callback if that is running. This function and
 * the next accept NULL, and must not be called from a timer's callback. */
void timer_stop(struct timer *timer);
void timer_close(struct timer *timer); /* stops and frees it */

#endif
