/* follow - The running gate of 'tally exec' and 'tally check --watch'.
 *
 * After its check, the gate follows the answer (followed.h) and the files. Each turn passes
 * what it knows and the present mode to tally_enforcement_decide(). No turn waits for a node or
 * a file, and printing never waits for a reader (output/relay.h). Only the main thread may use
 * it. */
#ifndef EVERYDAY_FOLLOW_H
#define EVERYDAY_FOLLOW_H

#include "command/everyday/followed.h"
#include "submit/observer.h"

/* It contains pointers into itself, so it must not be copied. */
struct follow {
    struct check check;
    /* DIR and --base as they were given, or NULL. A caller that resolves them sets these. */
    const char *artifact_name, *base_name;
    enum tally_action action;    /* as of the last turn */
    enum tally_enforcement mode; /* likewise */

    /* The other fields are private. */
    struct tally_switch *mode_switch; /* NULL: it only watches */
    struct relay *out, *err;
    struct replacements *by_name, *by_folder;
    struct followed contents[REPLACEMENTS_MAX + 1];
    size_t count;
    struct followed *current, *worst;
    bool monitored;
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
/* Has a folder had other files since the check? */
bool follow_has_seen_changes(const struct follow *follow);
/* Has the folder got other files since the check, which another check could read? */
bool follow_has_new_files(const struct follow *follow);
/* Have those files a yes, so that only earlier ones can block? */
bool follow_allows_new_files(const struct follow *follow);

/* States to an observer what the gate runs now. `observer` may be NULL. */
void follow_observe(const struct follow *follow, struct observer *observer,
                    bool observes_tolerated);
/* Works like observer_catch_up(), for a gate that runs nothing. `observer` may be NULL. */
void follow_catch_up(const struct follow *follow, struct observer *observer);

/* Returns false if a thread is left, so that the process must end with _exit(). */
TALLY_NODISCARD bool follow_close(struct follow *follow);

#endif
