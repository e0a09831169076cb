/* follow - The loop of 'tally check --watch' and 'tally exec': a check, and then a watch
 * of its yes. While it is open, printing never waits for a reader (output/relay.h). */
#ifndef EVERYDAY_FOLLOW_H
#define EVERYDAY_FOLLOW_H

#include <tally/watch.h>

#include "command/everyday/check.h"
#include "output/relay.h"

/* It contains pointers into itself, so it must not be copied. */
struct follow {
    struct check check;
    struct relay *out, *err;
    struct tally_watch *watch;
    enum tally_err end;           /* TALLY_OK while the answer is yes */
    struct tally_gate_result *no; /* the answer that ended the watch, or NULL */
    struct tally_diag diag;       /* or else the reason */
};

/* Checks the artifact that the command line names, and starts to watch a yes. The results are
 * those of check_run(). Call follow_close() in either case. */
TALLY_NODISCARD enum tally_err follow_open(struct cli *cli, struct follow *ret_follow);
/* Waits at most `wait_ms`, and prints a note or a changed yes. Returns false if the watch has
 * ended. It leaves that to follow_report(), so that the caller can act first. */
bool follow_next(struct follow *follow, uint32_t wait_ms);
/* Replaces the proof of the yes, and prints why the watch has ended. Returns the exit status,
 * which is never TALLY_OK. */
enum tally_err follow_report(struct follow *follow);
void follow_close(struct follow *follow);

#endif
