/* job_limits - Limits the rate at which one job gets signatures, and the number of workers that
 * wait for a slow key.
 *
 * Stops bypass this module, and it leaves workers free for them. Thread-safe. */
#ifndef SIGNER_JOB_LIMITS_H
#define SIGNER_JOB_LIMITS_H

#include "server/signer/job_checks.h"

enum {
    JOB_LIMITS_WORKERS = 64,     /* of the signer */
    JOB_LIMITS_SIGNING_MAX = 48, /* of those, for all keys together */
    JOB_LIMITS_SIGNING_PER_KEY = 8,
};

struct job_limits;

/* The result lives as long as the configuration. */
struct job_limits *job_limits_open(const struct signer_config *config);
/* Counts one signature of the job at the monotonic `now_ms`, or refuses it. After true, call
 * job_limits_leave() when the key has answered. */
bool job_limits_enter(struct job_limits *limits, const struct job *job, uint64_t now_ms,
                      struct refusal *ret_refusal);
void job_limits_leave(struct job_limits *limits, const struct job *job);

#endif
