/* platforms - What the signer knows about the tokens of GitHub Actions, GitLab CI and
 * Kubernetes: which claims identify a job, and which jobs may run a stranger's code.
 *
 * Thread-safe. */
#ifndef SIGNER_PLATFORMS_H
#define SIGNER_PLATFORMS_H

#include "config/config.h"
#include "program/region.h"
#include "server/signer/refusal.h"

struct json_t;

/* A member of the job document, and the claim from which it is copied. */
struct platform_fact {
    const char *member, *claim;
    bool required;
};

struct platform {
    const char *name;
    /* The claim with the immutable id of the account that started the job, or NULL. */
    const char *starter_claim;
    const struct platform_fact *facts; /* the last has no member */

    /* Returns NULL if a rule's claims (names and values in turn) identify jobs that a stranger
     * cannot imitate, or else a static sentence with the remedy. */
    const char *(*rule_fault)(const struct config_texts *claims);
    /* The remaining functions may be NULL. This one gives nested claims a short name. */
    void (*add_short_names)(struct json_t *claims);
    /* Refuses a job that a pull request or a merge request may have started. */
    bool (*check_trigger)(const struct json_t *claims, struct refusal *ret_refusal);
    /* Returns the address of the platform's web pages, without a final slash. */
    const char *(*web_url)(struct region *region, const char *issuer);
    /* Returns the path of a job's page, from its document. */
    const char *(*job_path)(struct region *region, const struct json_t *document);
};

extern const char *const platform_names[]; /* ends with NULL */
/* `name` is one of those. */
const struct platform *platform_named(const char *name);

/* Returns the value that a list of names and values has for `name`, or NULL. */
const char *platform_pair_value(const struct config_texts *pairs, const char *name);
/* Is it a numeric id, which a platform never reuses? `text` may be NULL. */
bool platform_is_id(const char *text);

/* Returns the job document (formats/event/job_document.h) of verified claims, as compact JSON
 * with sorted members. Returns NULL if they lack a required fact. */
const char *platform_job_document(struct region *region, const struct platform *platform,
                                  const char *web_url, const struct json_t *claims,
                                  struct refusal *ret_refusal);

#endif
