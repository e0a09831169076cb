/* job_checks - Decides from a request's token which job is calling, and under which rule.
 *
 * Nothing here waits for an issuer. Thread-safe. */
#ifndef SIGNER_JOB_CHECKS_H
#define SIGNER_JOB_CHECKS_H

#include "server/sign_in/key_cache.h"
#include "server/signer/signer_config.h"

/* The strings are in the caller's region, or belong to the configuration. */
struct job {
    /* The token's subject and job, safe for a log line; NULL until the token is verified. */
    const char *label;
    const struct job_rule *rule; /* NULL until one matches */
    const char *document;
    struct event_subjects authors; /* whom registrations and runs must name */
    const char *authors_problem;   /* why they are unknown, or NULL */
};

enum job_verdict {
    JOB_ACCEPTED,
    JOB_REFUSED,
    JOB_UNDECIDED, /* a running fetch may bring the token's key; otherwise it is refused */
};

/* Checks the token. `caches` has one for each issuer. Unless the job is accepted, *ret_refusal
 * is set, and *ret_job has only what was established before the failed check. */
enum job_verdict job_check(struct region *region, const struct signer_config *config,
                           struct key_cache *const *caches, const struct http_request *request,
                           struct job *ret_job, struct refusal *ret_refusal);

#endif
