/* watch - Follows one yes, without its files.
 *
 * The functions work like those of tally/watch.h, which follows one such watch for each content
 * that the files have had. */
#ifndef WATCH_WATCH_H
#define WATCH_WATCH_H

#include <tally/enforcement.h>
#include <tally/watch.h>

struct watch;

/* With `is_held`, the gate's trust file came from trust_holder_read(). Any other content that
 * the holder has is then known to be newer. */
TALLY_NODISCARD enum tally_err watch_open(const struct tally_watch_options *options,
                                          const struct tally_gate_result *yes, bool is_held,
                                          struct watch **ret_watch, struct tally_diag *diag);
TALLY_NODISCARD enum tally_err watch_next(struct watch *watch, uint32_t wait_ms,
                                          struct tally_gate_result **ret_result,
                                          struct tally_diag *diag);
void watch_assess(struct watch *watch, struct tally_assessment *ret_assessment);
void watch_close(struct watch *watch);

#endif
