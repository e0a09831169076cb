/* Triggers are checked against lists of what is allowed, because the platforms add new ones. */
#include "server/sign_in/job_triggers.h"

#include <jansson.h>

#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"

static bool is_branch_or_tag(const char *ref)
{
    return text_begins(ref, "refs/heads/") || text_begins(ref, "refs/tags/");
}

/* pull_request_target, workflow_run and issue_comment run on the default branch, so their
 * tokens match its rule, but a stranger starts them and they often fetch that person's code. */
enum job_trigger job_trigger_on_github(const json_t *claims)
{
    static const char *const allowed[] = {"push", "release", "schedule", "workflow_dispatch",
                                          "repository_dispatch"};

    if (!text_among(out_text_in(claims, "event_name"), allowed, COUNT(allowed)))
        return JOB_TRIGGER_UNLISTED;
    if (!is_branch_or_tag(out_text_in(claims, "ref")) || !out_is(claims, "head_ref", ""))
        return JOB_TRIGGER_FOR_REQUEST;
    return JOB_TRIGGER_ACCEPTED;
}

/* Older releases of GitLab have no claims about the project in which the job runs. */
static bool gitlab_agrees(const json_t *claims, const char *of_job, const char *of_source)
{
    const json_t *value = json_object_get(claims, of_job);

    return value == NULL || json_equal(value, json_object_get(claims, of_source)) != 0;
}

/* The token of a downstream pipeline does not say whether a merge request started its
 * parent. */
enum job_trigger job_trigger_on_gitlab(const json_t *claims)
{
    static const char *const allowed[] = {"push", "web", "schedule", "api", "trigger"};

    if (!text_among(out_text_in(claims, "pipeline_source"), allowed, COUNT(allowed)))
        return JOB_TRIGGER_UNLISTED;
    if (!is_branch_or_tag(out_text_in(claims, "ref_path")) ||
        !gitlab_agrees(claims, "job_project_id", "project_id") ||
        !gitlab_agrees(claims, "job_namespace_id", "namespace_id"))
        return JOB_TRIGGER_FOR_REQUEST;
    return JOB_TRIGGER_ACCEPTED;
}
