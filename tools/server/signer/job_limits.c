/* Each job has a token bucket that holds one minute's signatures. The bucket is stored as the
 * time at which it is full again, so an entry whose time has passed can be reused freely. */
#include "server/signer/job_limits.h"

#include <pthread.h>
#include <string.h>

#include "base/count.h"
#include "crypto/hash.h"

enum { JOBS_MAX = 1024, MINUTE_US = 60 * 1000 * 1000, SECOND_US = 1000 * 1000 };

struct job_bucket {
    struct tally_hash job; /* of its document */
    uint64_t full_us;
};

struct job_limits {
    uint32_t per_minute;
    pthread_mutex_t mutex; /* for all below */
    uint32_t signing, *signing_by_key;
    struct job_bucket buckets[JOBS_MAX];
};

struct job_limits *job_limits_open(const struct signer_config *config)
{
    struct job_limits *limits = region_zalloc(config->region, 1, sizeof *limits);

    limits->per_minute = config->signatures_per_minute;
    limits->signing_by_key =
        region_zalloc(config->region, config->keys_count, sizeof *limits->signing_by_key);
    (void)pthread_mutex_init(&limits->mutex, NULL);
    return limits;
}

/* A new job replaces the one that has used the least. */
static struct job_bucket *bucket_of(struct job_limits *limits, const struct tally_hash *job)
{
    struct job_bucket *fullest = &limits->buckets[0];

    for (size_t i = 0; i < JOBS_MAX; i++) {
        if (hash_equal(&limits->buckets[i].job, job)) return &limits->buckets[i];
        if (limits->buckets[i].full_us < fullest->full_us) fullest = &limits->buckets[i];
    }
    *fullest = (struct job_bucket){.job = *job};
    return fullest;
}

static bool take_signature(struct job_limits *limits, const struct job *job, uint64_t now_us,
                           struct refusal *ret_refusal)
{
    struct tally_hash name;

    hash_sha256(job->document, strlen(job->document), &name);
    struct job_bucket *bucket = bucket_of(limits, &name);
    const uint64_t full_us = max_u64(bucket->full_us, now_us) + MINUTE_US / limits->per_minute;

    if (full_us <= now_us + MINUTE_US) {
        bucket->full_us = full_us;
        return true;
    }
    (void)refusal_set(ret_refusal, 429, "rate",
                      "the job has used its %u signatures per minute; try again later",
                      limits->per_minute);
    ret_refusal->retry_after_s = (uint32_t)((full_us - now_us - MINUTE_US) / SECOND_US) + 1;
    return false;
}

bool job_limits_enter(struct job_limits *limits, const struct job *job, uint64_t now_ms,
                      struct refusal *ret_refusal)
{
    uint32_t *with_key = &limits->signing_by_key[job->rule->key->index];
    bool entered = false;

    (void)pthread_mutex_lock(&limits->mutex);
    if (limits->signing == JOB_LIMITS_SIGNING_MAX || *with_key == JOB_LIMITS_SIGNING_PER_KEY)
        (void)refusal_set(ret_refusal, 503, "busy",
                          "too many requests are waiting for the signer's keys; try again "
                          "later");
    else
        entered = take_signature(limits, job, now_ms * 1000, ret_refusal);
    if (entered) {
        limits->signing++;
        (*with_key)++;
    }
    (void)pthread_mutex_unlock(&limits->mutex);
    return entered;
}

void job_limits_leave(struct job_limits *limits, const struct job *job)
{
    (void)pthread_mutex_lock(&limits->mutex);
    limits->signing--;
    limits->signing_by_key[job->rule->key->index]--;
    (void)pthread_mutex_unlock(&limits->mutex);
}
