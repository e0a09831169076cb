/* bench - Load generator and disk sync benchmark for `tally bench`.
 *
 * Each client is a thread with its own connection that appends batches of events. The threads
 * share no mutable state while they run. */
#ifndef CLUSTER_BENCH_H
#define CLUSTER_BENCH_H

#include <stdint.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "cli/cli.h"
#include "crypto/keys/keyfile.h"
#include "log/cluster.h"

/* Latency samples in microseconds. The array grows up to a cap; later samples are dropped. */
struct bench_times {
    uint32_t *items;
    size_t count, capacity;
};

struct bench_load {
    struct cli *cli;
    const struct user_key *key;
    struct tally_hash ledger_id;
    struct bytes event; /* one encoded event; its id is replaced in every copy */
    size_t id_offset;   /* offset of the event id in `event` */
    uint32_t clients, batch_events, proof_every;
    uint64_t duration_ms;
    uint64_t rate; /* events per second of all clients together; 0: as many as possible */
};

struct bench_result {
    uint64_t events;  /* committed */
    uint64_t refused; /* failed requests; the first error was printed */
    double seconds;
    struct bench_times connect, commit, proof; /* sorted; free with bench_times_free() */
};

/* Runs the load. Errors, reported through cli_fail: TALLY_E_NO_MEMORY, and TALLY_E_INVALID or
 * TALLY_E_IO from opening a client. */
TALLY_NODISCARD enum tally_err bench_run(const struct bench_load *load,
                                         const struct cluster_options *cluster,
                                         struct bench_result *ret_result);
/* Returns the `permille`/1000 quantile of sorted samples, or 0 if there are none. */
uint32_t bench_percentile(const struct bench_times *times, uint32_t permille);
void bench_times_free(struct bench_times *times);

struct bench_disk {
    double syncs_per_second;
    struct bench_times sync; /* sorted */
};
/* Repeatedly appends 4 KiB to a temporary file in `directory` and calls fdatasync, for one
 * second. Errors: TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err bench_disk(const char *directory, struct bench_disk *ret_disk,
                                          struct tally_diag *diag);

/* Encodes an event of about `size` bytes about `subject`, to be signed by `key`, and returns
 * the offset of its id. Errors: TALLY_E_INVALID (the size is out of range), TALLY_E_MALFORMED,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err bench_event(const struct user_key *key,
                                           const struct tally_hash *ledger_id,
                                           const char *subject, uint64_t size,
                                           struct arena *arena, struct bytes *ret_event,
                                           size_t *ret_id_offset, struct tally_diag *diag);

#endif
