/* follow - The running gate of 'tally exec' and 'tally check --watch'.
 *
 * After its check, the gate watches a yes, and repeats any other outcome with recheck.h. Each
 * turn passes what it knows and the present mode to tally_enforcement_decide(). No turn waits
 * for a node, and printing never waits for a reader (output/relay.h). Only the main thread may
 * use it. */
#ifndef EVERYDAY_FOLLOW_H
#define EVERYDAY_FOLLOW_H

#include "command/everyday/check.h"

/* It contains pointers into itself, so it must not be copied. */
struct follow {
    struct check check;
    struct tally_assessment known;
    enum tally_action action;    /* as of the last turn */
    enum tally_enforcement mode; /* likewise */
    struct tally_hash root;      /* of the artifact; zeros: it is not known */

    /* The other fields are private. */
    struct tally_switch *mode_switch; /* NULL: it only watches */
    struct relay *out, *err;
    struct tally_watch *watch;
    struct recheck *recheck;
    struct buffer *trust; /* with which the recheck verified; NULL: that of the check */
    bool watch_ended, monitored;
    /* What follow_report() prints: a no that has not been printed, or else an error. */
    struct tally_gate_result *no;
    enum tally_err end;
    struct tally_diag diag;
    struct tally_diag told; /* identifies the last cause that was logged as tolerated */
};

/* Prepares a gate. With `has_modes`, it reads the options of ENFORCEMENT_OPTIONS. Errors are
 * printed. Call follow_close() in either case. */
TALLY_NODISCARD enum tally_err follow_open(struct cli *cli, bool has_modes,
                                           struct follow *ret_follow);
/* Reads and checks the artifact that the command line names. The results are those of
 * check_run(). It may be repeated while nothing runs. */
TALLY_NODISCARD enum tally_err follow_check(struct follow *follow);
/* Takes one turn of at most `wait_ms`, and prints what has changed. Returns false if the gate
 * blocks. It leaves the cause to follow_report(), so that the caller can act first. Further
 * turns show when the block ends. */
bool follow_next(struct follow *follow, uint32_t wait_ms);
/* Replaces the proof of the yes, and prints why the gate blocks. Returns the exit status, which
 * is never TALLY_OK. */
enum tally_err follow_report(struct follow *follow);
/* Returns false if a thread is left, so that the process must end with _exit(). */
TALLY_NODISCARD bool follow_close(struct follow *follow);

#endif
