/* gate_metrics - The monitoring listener of a running gate.
 *
 * A process has at most one. Its thread never ends, and borrows the command line, so the
 * process must end with _exit(). Only the main thread may call these functions. */
#ifndef EVERYDAY_GATE_METRICS_H
#define EVERYDAY_GATE_METRICS_H

#include <tally/enforcement.h>

#include "cli/cli.h"

struct gate_metrics {
    struct tally_switch_state mode;
    struct tally_assessment known;
    enum tally_action action;
    struct tally_hash root; /* or zeros */
    uint64_t max_age_ms;
};

/* Listens at the address of --monitoring. Errors, printed: those of http_server_open(). */
TALLY_NODISCARD enum tally_err gate_metrics_open(struct cli *cli);
/* Replaces what the listener reports. It never waits for a request. */
void gate_metrics_publish(const struct gate_metrics *metrics);

#endif
