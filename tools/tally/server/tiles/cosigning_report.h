/* cosigning_report - The messages and metrics that tell an operator how the outside witnesses
 * answer. Thread-safe. */
#ifndef TILES_COSIGNING_REPORT_H
#define TILES_COSIGNING_REPORT_H

#include <stdio.h>

#include "output/output.h"
#include "server/tiles/cosigning_call.h"

#define COSIGNING_RECOVERY_REMEDY                                                              \
    "if it has not cosigned since the ledger's recovery, ask its operator to run 'tally "      \
    "witness accept' and restart it, or to reset a standard witness with the new log key"

/* What is known of one witness. */
struct cosigning_status {
    const char *name;
    enum cosigning_outcome outcome;
    unsigned http_status; /* of the last request; 0: it got no response */
    uint64_t size;        /* the latest size that the witness is known to have cosigned */
    uint64_t success_s;   /* when it last cosigned, since 1970; 0: not since the start */
    uint64_t requests, failures;
    bool alert; /* it has needed an operator's attention, and has not cosigned since */
};

/* Prints why a call failed, and the remedy. For a conflict it also saves the call.
 * `recovering` is that of the witness's `struct cosigning_peer`. */
void cosigning_report_failure(struct output *output, const struct cosigning_call *call,
                              enum cosigning_outcome outcome, bool recovering,
                              uint64_t pause_ms);
/* Writes metrics in the Prometheus text format. */
void cosigning_report_metrics(FILE *out, const struct cosigning_status *statuses, size_t count);

#endif
