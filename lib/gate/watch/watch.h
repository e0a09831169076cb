/* watch - What `tally exec` needs of a watch beyond tally/watch.h. Thread-safe. */
#ifndef WATCH_WATCH_H
#define WATCH_WATCH_H

#include <tally/watch.h>

/* Works like tally_watch_open(), for a gate whose trust file came from trust_holder_read(). Any
 * other content that the holder has is then known to be newer. */
TALLY_NODISCARD enum tally_err watch_open_held(const struct tally_watch_options *options,
                                               const struct tally_gate_result *yes,
                                               struct tally_watch **ret_watch,
                                               struct tally_diag *diag);

#endif
