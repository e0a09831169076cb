/* job_triggers - Tells from a CI job's claims whether a pull or merge request may have started
 * it. The signer and the rules of `access.oidc` share these checks. Thread-safe. */
#ifndef SIGN_IN_JOB_TRIGGERS_H
#define SIGN_IN_JOB_TRIGGERS_H

struct json_t;

enum job_trigger {
    JOB_TRIGGER_ACCEPTED,
    JOB_TRIGGER_UNLISTED,    /* the kind of trigger is not among the accepted ones */
    JOB_TRIGGER_FOR_REQUEST, /* the job does not run for a branch or a tag of its own project */
};

enum job_trigger job_trigger_on_github(const struct json_t *claims);
enum job_trigger job_trigger_on_gitlab(const struct json_t *claims);

#endif
