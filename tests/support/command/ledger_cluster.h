/* ledger_cluster - Cluster client that is backed by a real in-process ledger instead of the
 * network.
 *
 * Commands append to the ledger and read from it, and the real rules decide each event. The
 * ledger has one member and an in-memory store (support/ledger/ledger_run.h). Its receipts
 * cannot be verified, so do not pass a trust file to commands. Not thread-safe. */
#ifndef SUPPORT_LEDGER_CLUSTER_H
#define SUPPORT_LEDGER_CLUSTER_H

#include <stdint.h>
#include <tally/err.h>

#include "support/ledger/ledger_run.h"

struct ledger_cluster {
    struct ledger_run run;
    enum tally_err refuse;    /* the next append is refused with this; TALLY_OK: not */
    bool lose_answer;         /* the next append is recorded, and its answer lost */
    uint64_t records_read;    /* that its responses have had */
    uint64_t entries_indexed; /* by its searches */
    uint32_t appends;
    void (*after_status)(void); /* runs when a status response is complete; may be NULL */
};
extern struct ledger_cluster ledger_cluster;

/* Begin with a ledger right after genesis, and let commands talk to it. */
void ledger_cluster_open(void);
void ledger_cluster_open_level(uint32_t feature_level);
void ledger_cluster_free_results(void); /* they otherwise last until the cluster is closed */
void ledger_cluster_close(void);

#endif
