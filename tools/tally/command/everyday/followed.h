/* followed - The answer of a running gate for one content of its files.
 *
 * It watches a yes, and repeats any other outcome with recheck.h. No turn waits for a node.
 * Only the main thread may use it. */
#ifndef EVERYDAY_FOLLOWED_H
#define EVERYDAY_FOLLOWED_H

#include "command/everyday/check.h"
#include "command/everyday/recheck.h"
#include "gate/watch/replacements.h"

/* It contains pointers into itself while it is open, so it must not be copied. */
struct followed {
    struct tally_assessment known;
    enum tally_action action; /* as of the last turn */
    struct tally_hash root;   /* of the artifact; zeros: it is not known */
    bool was_read;            /* its files could be hashed */
    bool is_current;          /* the folder has these files now; the caller sets it */

    /* The other fields are private. */
    struct check *check;
    struct replacement *replacement; /* NULL for the files of `check` */
    struct recheck_options files;    /* the gate and the question before the first yes */
    bool can_repeat;
    struct tally_gate_result *result; /* the first answer or the last yes, or NULL */
    struct watch *watch;
    struct recheck *recheck;
    struct buffer *trust; /* with which the recheck verified; NULL: that of the check */
    bool watch_ended;
    /* What followed_print_end() prints: a no that has not been printed, or else an error. */
    struct tally_gate_result *no;
    enum tally_err end;
    struct tally_diag diag;
    struct tally_diag told; /* identifies the last cause that was logged as tolerated */
};

/* Returns the options of a watch for a check's gate. They borrow from the check. */
struct tally_watch_options followed_watch_options(const struct check *check);

/* Takes over the result of a check. `earlier` is what the gate knew about the artifact with the
 * root `earlier_root`. With `runs`, it begins to watch a yes. */
void followed_open(struct check *check, const struct tally_assessment *earlier,
                   const struct tally_hash *earlier_root, bool runs,
                   struct followed *ret_followed);
/* Takes over a replacement of the check's files. */
void followed_open_new(struct check *check, struct replacement *replacement,
                       struct followed *ret_followed);
/* Returns the question that identifies the content. */
const struct tally_question *followed_question(const struct followed *followed);
/* Prints the yes, if there is one, and writes its proof. */
void followed_print_yes(const struct followed *followed);

/* Waits at most `wait_ms` for news, and prints a changed yes. */
void followed_listen(struct followed *followed, uint32_t wait_ms);
/* Sets `action`, and logs a new cause for which the artifact is only tolerated. */
void followed_decide(struct followed *followed, enum tally_enforcement mode);
/* Prints the no or the error that has not been printed yet. Returns its code, or TALLY_OK. */
enum tally_err followed_print_end(struct followed *followed);

/* Without `waits`, it returns false if a thread is left, and then frees nothing that the thread
 * uses. */
bool followed_close(struct followed *followed, bool waits);

/* Returns how long the gate's yes lasts without a confirmation. */
static inline uint64_t followed_max_age_ms(const struct check *check)
{
    return check->gate.max_age_ms == 0 ? TALLY_WATCH_MAX_AGE_MS : check->gate.max_age_ms;
}

#endif
