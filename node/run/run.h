/* run - Runs a node with its threads, sockets and disk, and maintains its data directory.
 *
 * A process can run only one node. The caller's thread only waits for signals. The others are:
 *   loop             the event loop around node/core
 *   writer           writes the block log and the safety file, and cosigns
 *   apply            applies committed blocks
 *   workers          verify blocks, send stored blocks to members and answer appends; one per
 *                    core, from 2 to 16
 *   request workers  validate appends and dry runs; as many as there are workers
 *   query workers    answer checks and other small lookups; as many as there are workers
 *   reader           serves long reads, such as logs and receipts
 *   scrub            checks all stored data and repairs damaged blocks
 *   space            monitors free disk space
 * Further threads serve connections (NNG's and those of lib/wire) and the monitoring endpoint,
 * follow missed membership changes, and save or rebuild the state tree. See "Threads of a node"
 * in docs/internals/architecture.md. */
#ifndef RUN_RUN_H
#define RUN_RUN_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/bytes.h"
#include "base/limits.h"
#include "config/node_config.h"

enum run_log_level { RUN_LOG_DEBUG, RUN_LOG_INFO, RUN_LOG_WARNING, RUN_LOG_ERROR };

/* Create the data directory from a sealed or recovered genesis file. The node's key file
 * `key_path` is moved into it, so that the key cannot be used for a second directory.
 *   join_as  the member id from `tally cluster add`, or 0 to take it from the genesis or,
 *            failing that, from the running members
 *   node     the configuration, of which only `data`, `passphrase_file` and `peers` are used
 * Errors: TALLY_E_CONFLICT (the directory exists), TALLY_E_NOT_FOUND (no such member or key
 * file), TALLY_E_MISMATCH (the member has different keys), TALLY_E_SIGNERS, TALLY_E_MALFORMED
 * (genesis), TALLY_E_IO (including too little space). */
TALLY_NODISCARD enum tally_err run_init(const struct node_config *node,
                                        const char *genesis_path, const char *key_path,
                                        uint32_t join_as, struct tally_diag *diag);

struct run_checked {
    uint64_t blocks, records, keys, bytes; /* checked; `bytes` counts blocks only */
    uint64_t signed_size;        /* records of the largest tree that this node signed */
    uint64_t published;          /* records that its checkpoint covers */
    uint64_t recovered;          /* the size from which the newest recovery continued, or 0 */
    uint64_t lost_to;            /* the block that a short log should reach, or 0 */
    unsigned safety_file_copies; /* damaged safety file copies; the next start repairs them */
    bool halted;                 /* it halted and must not start */
    bool ballast;                /* the reserved disk space exists */
};
/* Check the whole data directory of a stopped node without changing it. `ret_checked` reports
 * the progress even after an error. It is also shown if standard error is a terminal.
 * Errors: TALLY_E_CORRUPT (described in `diag`), TALLY_E_SPLIT_VIEW (signed roots differ, or
 * the node halted), TALLY_E_BUSY (a process is using the directory), TALLY_E_NOT_FOUND (no data
 * directory), TALLY_E_MISMATCH and TALLY_E_WRONG_LEDGER (files of different nodes or ledgers),
 * TALLY_E_MALFORMED (key file), TALLY_E_INVALID (passphrase), TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err run_check(const char *data, const char *passphrase_file,
                                         struct run_checked *ret_checked,
                                         struct tally_diag *diag);

/* A summary of the recreated safety file. */
struct run_recovered {
    char ledger[LIMIT_NAME_SIZE + 1]; /* the ledger's name */
    uint64_t last_block, signed_size;
    bool lacks_signed; /* the log ends before `signed_size` records */
};
/* Recreate a stopped node's missing or damaged safety file from its database and the remains of
 * the old file and journal. Any later votes and cosignatures are forgotten, so the operator
 * must have accepted that risk.
 * Errors: TALLY_E_INVALID (the file is intact), and those of run_check. */
TALLY_NODISCARD enum tally_err run_recover(const char *data, const char *passphrase_file,
                                           struct run_recovered *ret_recovered,
                                           struct tally_diag *diag);

struct run;

/* Start a node on a data directory, and return while it runs. A damaged database is rebuilt
 * first (run_rebuild). If there is too little space to open the database, the node serves only
 * reads, and restarts itself when space is available. `restart` has the NULL-terminated
 * arguments for that. It and `config` are borrowed for the life of the run.
 * Errors: TALLY_E_NOT_FOUND (run_init has not completed), TALLY_E_CORRUPT, TALLY_E_INVALID and
 * TALLY_E_MALFORMED (configuration), TALLY_E_WRONG_LEDGER, TALLY_E_MISMATCH (key),
 * TALLY_E_SPLIT_VIEW (the file `halted` exists), TALLY_E_IO (including a port in use). */
TALLY_NODISCARD enum tally_err run_open(const struct node_config *config, char **restart,
                                        struct run **ret_run, struct tally_diag *diag);
/* Handle a signal that the caller received. SIGUSR1 starts a scrub; SIGHUP and SIGUSR2 are only
 * logged. Returns true if the caller must stop the node with run_close(). */
bool run_signal(struct run *run, int signal);
/* Stop and free; NULL is accepted. A storage error exits the process instead of returning. */
void run_close(struct run *run);

/* Add complete lines to the log as they are. Like log events, they are dropped if standard
 * error is not being read. Thread-safe; needs no open node. */
void run_log_text(const char *text);
/* Wait at most one second until the log is written. Call it before an exit or an exec. */
void run_log_flush(void);

#endif
