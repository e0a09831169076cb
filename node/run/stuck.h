/* stuck - The handling of a committed block that the program cannot apply.
 *
 * A failed apply leaves the ledger's memory unusable, so a running node records the block in
 * the file `stuck` and restarts itself. If the block fails again during startup although the
 * database is intact, the node is stuck: it has applied exactly the blocks before that one, and
 * applies no more. That is decided before any request is served, and lasts until the process
 * ends. See "When a node cannot apply a block" in docs/operations/troubleshooting.md. */
#ifndef RUN_STUCK_H
#define RUN_STUCK_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "run/jobs/jobs.h"

struct run;
struct served_request;

/* After startup, only `leader` changes. */
struct stuck {
    uint64_t block;            /* that cannot be applied; 0: the node is not stuck */
    struct tally_diag trouble; /* for the status, which must reveal no subject or person */
    _Atomic uint32_t leader;   /* as of the last tick */
};

/* Call job_apply(), and turn a failed assertion into TALLY_E_FAULT. *ret_suspect is true after
 * a failure that the program, and not the machine, may have caused. Only the ledger's owner may
 * call it. */
TALLY_NODISCARD enum tally_err stuck_try_apply(struct run *run, uint64_t from, uint64_t to,
                                               bool verified, struct job_applied *ret_applied,
                                               bool *ret_suspect, struct tally_diag *diag);
/* After a suspect failure of the committed blocks up to `last`, restart the process. */
_Noreturn void stuck_restart(struct run *run, uint64_t last, enum tally_err err,
                             const struct tally_diag *diag);

/* ---- during startup ---- */

/* Return the committed block that the file `stuck` names, or 0 if the log lacks that block or
 * there is no such file. The stored commit index may be lower. */
uint64_t stuck_recorded(struct run *run);
/* Make the node stuck, because `block` has failed with `failure` and the message in `diag`.
 * run->ledger is still the one that failed. Errors: as store_read and file_write. */
TALLY_NODISCARD enum tally_err stuck_begin(struct run *run, uint64_t block,
                                           enum tally_err failure, struct tally_diag *diag);
/* A read-only node cannot try the block again, so it stays stuck if it was. */
void stuck_resume(struct run *run);
/* Remove the file, because all committed blocks are applied. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err stuck_end(struct run *run, struct tally_diag *diag);

/* ---- requests; thread-safe ---- */

/* Return true if the node is stuck and must not serve this request. A check that passes may be
 * answered only with a no. */
bool stuck_refuses(const struct run *run, const struct served_request *request);
/* Send the client to another node, and free the request. */
void stuck_refuse(struct run *run, struct served_request *request);

#endif
