/* recheck - Repeats a check that gave no yes, on its own thread and its own connections.
 *
 * It reads the trust file again for each check, and prints nothing. One thread at a time may
 * call these functions. */
#ifndef EVERYDAY_RECHECK_H
#define EVERYDAY_RECHECK_H

#include <tally/enforcement.h>

#include "auditor/log/cluster.h"
#include "base/buffer.h"
#include "gate/check/gate.h"

/* All that the fields point to is borrowed until recheck_close() succeeds. */
struct recheck_options {
    struct cluster_options cluster;
    struct tally_gate gate;
    /* Receives the content of the trust file that the last check used. While *trust is NULL,
     * that of the gate applies. */
    struct buffer **trust;
    const struct tally_question *question;
    /* The folders that were checked, or NULL. Unlike their copies, they have the leftovers. */
    const char *source, *base_source;
    struct tally_hash other_root;         /* as in a gate's result, or zeros */
    const struct gate_withheld *withheld; /* as in struct gate_repeat */
    bool had_yes;      /* the question is that of a yes, so the rules of a watch apply */
    uint32_t first_ms; /* the pause before the first check */
};

struct recheck;

/* The process stops if the thread cannot be started. */
struct recheck *recheck_open(const struct recheck_options *options);
/* Waits at most `wait_ms` for the next check, and returns false without one. The caller frees
 * *ret_result, which is NULL without an answer. The thread pauses after each check. */
bool recheck_take(struct recheck *recheck, uint32_t wait_ms,
                  struct tally_assessment *ret_assessment,
                  struct tally_gate_result **ret_result);
/* Ends the thread. Without `waits`, it returns false and frees nothing if a check is in
 * progress. NULL is accepted. */
bool recheck_close(struct recheck *recheck, bool waits);

#endif
