/* rates - Token buckets that limit the events per second that a leader admits for a principal.
 *
 * The thread that validates an append calls rates_charge_of(), and the leader passes the result
 * to rates_admit(). The table has a fixed size and is not stored. When it is full, a new
 * account replaces the one that is closest to a full bucket, so that no principal ever loses
 * allowance to another. A zeroed struct is an empty table. The table is not thread-safe. */
#ifndef CORE_RATES_H
#define CORE_RATES_H

#include "formats/record/batch.h"

enum {
    RATES_ACCOUNTS = 1024,
    RATES_BATCHES = 16, /* recent batches of an account whose retries are free */
};

struct rate_limit {
    uint32_t events_per_second; /* 0: no limit */
    uint32_t burst;             /* the size of the bucket, in events; at least 1 */
};

struct rate_override {
    const char *name; /* without "principal/" */
    struct rate_limit limit;
};

/* The configured limits. A zeroed struct limits nobody. */
struct rate_limits {
    struct rate_limit others; /* for principals without an override */
    const struct rate_override *overrides;
    uint32_t overrides_count;
};

/* The allowance that a batch uses. */
struct rate_charge {
    struct rate_limit limit; /* zero: the batch is free */
    struct tally_hash account;
    uint64_t batch_id; /* the same for every retry of the batch */
    uint32_t events_count;
};

struct rates_account {
    struct tally_hash id;
    uint64_t full_ns; /* the monotonic time at which the bucket is full again */
    uint64_t admitted;
    uint64_t batches[RATES_BATCHES]; /* a ring; the next id goes to position `admitted` */
};

struct rates {
    struct rates_account accounts[RATES_ACCOUNTS];
};

/* Charge a batch to the actor of its first event. The caller must have verified that this actor
 * signed the batch. If a limit applies, `diag` holds the message for a refusal. Thread-safe. */
struct rate_charge rates_charge_of(const struct rate_limits *limits, const struct batch *batch,
                                   struct tally_diag *diag);

/* Return true if the batch may be proposed at the monotonic time `now_ms`, and count its
 * events. A batch that is larger than the burst needs a full bucket, and leaves a debt. A retry
 * of a recently admitted batch is not counted again, and neither is a refused batch. */
bool rates_admit(struct rates *rates, const struct rate_charge *charge, uint64_t now_ms);

#endif
