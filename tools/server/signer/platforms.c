/* A job document has only facts that all tokens of one attempt share, so that a job can renew
 * its token between drafting an event and having it signed. It never has the starter. */
#include "server/signer/platforms.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/job_document.h"
#include "server/sign_in/job_triggers.h"
#include "wire/http/url.h"

const char *platform_pair_value(const struct config_texts *pairs, const char *name)
{
    for (uint32_t i = 0; i < pairs->count; i += 2)
        if (strcmp(pairs->items[i].text, name) == 0) return pairs->items[i + 1].text;
    return NULL;
}

bool platform_is_id(const char *text)
{
    return text_or_null(text) != NULL && text[strspn(text, "0123456789")] == '\0';
}

static bool binds_id(const struct config_texts *claims, const char *name)
{
    return platform_is_id(platform_pair_value(claims, name));
}

static bool binds_exactly(const struct config_texts *claims, const char *name)
{
    const char *value = platform_pair_value(claims, name);

    return value != NULL && !text_ends(value, "*");
}

static bool binds_true(const struct config_texts *claims, const char *name)
{
    return text_same(platform_pair_value(claims, name), "true");
}

static bool refuse_request_ref(struct refusal *ret_refusal)
{
    return refusal_set(ret_refusal, 403, "trigger",
                       "the job runs for a pull or merge request, and not for a branch or a "
                       "tag; record events from a job that runs after the merge");
}

static const char *escaped(struct region *region, const json_t *document, const char *member)
{
    const char *value = out_text_in(document, member);
    const size_t size = 3 * strlen(value) + 1;
    struct text text = text_begin(region_alloc(region, size), size);

    text_put_percent(&text, value, strlen(value), "-._~/");
    return text.to;
}

/* ---- GitHub Actions -------------------------------------------------------------------- */

static const struct platform_fact github_facts[] = {
    {"repository", "repository", true},
    {"workflow", "workflow_ref", true},
    {"ref", "ref", true},
    {"commit", "sha", true},
    {"run", "run_id", true},
    {"attempt", "run_attempt", true},
    {"job", "check_run_id", false},
    {"environment", "environment", false},
    {0},
};

static const char *github_rule_fault(const struct config_texts *claims)
{
    const char *workflow = platform_pair_value(claims, "workflow_ref");

    if (!binds_id(claims, "repository_id") || !binds_id(claims, "repository_owner_id"))
        return "a stranger can take over a repository's name, so 'claims' requires the numbers "
               "'repository_id' and 'repository_owner_id'; 'gh api repos/OWNER/NAME --jq "
               ".id,.owner.id' prints them";
    if (workflow == NULL || strchr(workflow, '@') == NULL)
        return "'claims' requires 'workflow_ref' with a workflow and its ref, such as "
               "acme/scorer/.github/workflows/release.yml@refs/heads/main";
    if (text_ends(workflow, "*") && !binds_exactly(claims, "environment") &&
        !binds_true(claims, "ref_protected"))
        return "whoever can push a branch or a tag could match this 'workflow_ref'; name one "
               "ref, or add an 'environment' or 'ref_protected: \"true\"'";
    return NULL;
}

static bool github_check_trigger(const json_t *claims, struct refusal *ret_refusal)
{
    const enum job_trigger trigger = job_trigger_on_github(claims);

    if (trigger == JOB_TRIGGER_UNLISTED)
        return refusal_set(ret_refusal, 403, "trigger",
                           "the signer refuses jobs with the trigger '%.60s'; use push, "
                           "release, schedule, workflow_dispatch or repository_dispatch, which "
                           "a pull request cannot cause",
                           out_text_in(claims, "event_name"));
    return trigger == JOB_TRIGGER_ACCEPTED || refuse_request_ref(ret_refusal);
}

/* GitHub Enterprise Server and ghe.com have issuers of their own. */
static const char *github_web_url(struct region *region, const char *issuer)
{
    static const char prefix[] = "token.actions.";
    struct http_url url;

    if (!http_url_parse(issuer, &url)) return "https://github.com";
    if (text_is_below(url.target, "/_services/token"))
        return region_printf(region, "https://%s", url.authority);
    if (text_begins(url.host, prefix) && text_ends(url.host, ".ghe.com"))
        return region_printf(region, "https://%s", url.host + strlen(prefix));
    return "https://github.com";
}

static const char *github_job_path(struct region *region, const json_t *document)
{
    return region_printf(
        region, "/%s/actions/runs/%s/attempts/%s", escaped(region, document, "repository"),
        escaped(region, document, "run"), escaped(region, document, "attempt"));
}

/* ---- GitLab CI ------------------------------------------------------------------------- */

static const struct platform_fact gitlab_facts[] = {
    {"repository", "project_path", true},
    {"workflow", "ci_config_ref_uri", false},
    {"ref", "ref_path", true},
    {"commit", "sha", true},
    {"run", "pipeline_id", true},
    {"job", "job_id", true},
    {"environment", "environment", false},
    {0},
};

static const char *gitlab_rule_fault(const struct config_texts *claims)
{
    if (!binds_id(claims, "project_id") || !binds_id(claims, "namespace_id"))
        return "a stranger can take over a project's path, so 'claims' requires the numbers "
               "'project_id' and 'namespace_id'; a job has them in CI_PROJECT_ID and "
               "CI_PROJECT_NAMESPACE_ID";
    if (!binds_true(claims, "ref_protected") &&
        !(binds_exactly(claims, "environment") && binds_true(claims, "environment_protected")))
        return "whoever can push a branch could match this rule; add 'ref_protected: \"true\"' "
               "to 'claims', or an 'environment' with 'environment_protected: \"true\"'";
    return NULL;
}

static bool gitlab_check_trigger(const json_t *claims, struct refusal *ret_refusal)
{
    const enum job_trigger trigger = job_trigger_on_gitlab(claims);

    if (trigger == JOB_TRIGGER_UNLISTED)
        return refusal_set(ret_refusal, 403, "trigger",
                           "the signer refuses pipelines with the source '%.60s'; use push, "
                           "web, schedule, api or trigger, which a merge request cannot cause",
                           out_text_in(claims, "pipeline_source"));
    return trigger == JOB_TRIGGER_ACCEPTED || refuse_request_ref(ret_refusal);
}

static const char *gitlab_web_url(struct region *region, const char *issuer)
{
    const size_t size = strlen(issuer) - (text_ends(issuer, "/") ? 1 : 0);

    return region_printf(region, "%.*s", (int)size, issuer);
}

static const char *gitlab_job_path(struct region *region, const json_t *document)
{
    return region_printf(region, "/%s/-/jobs/%s", escaped(region, document, "repository"),
                         escaped(region, document, "job"));
}

/* ---- Kubernetes ------------------------------------------------------------------------ */

static const struct platform_fact kubernetes_facts[] = {
    {"cluster", "iss", true},
    {"namespace", "namespace", true},
    {"service_account", "service_account", true},
    {"pod", "pod", true},
    {"pod_uid", "pod_uid", true},
    {0},
};

static const char *kubernetes_rule_fault(const struct config_texts *claims)
{
    if (binds_exactly(claims, "namespace") && binds_exactly(claims, "service_account"))
        return NULL;
    return "'claims' requires 'namespace' and 'service_account', without a '*'; also add "
           "'service_account_uid', so that a new account of the same name gets nothing";
}

static void copy_claim(json_t *claims, const char *name, json_t *value)
{
    (void)json_object_del(claims, name);
    if (value != NULL) (void)json_object_set(claims, name, value);
}

static void kubernetes_add_short_names(json_t *claims)
{
    const json_t *own = json_object_get(claims, "kubernetes.io");
    const json_t *account = json_object_get(own, "serviceaccount");
    const json_t *pod = json_object_get(own, "pod");

    copy_claim(claims, "namespace", json_object_get(own, "namespace"));
    copy_claim(claims, "service_account", json_object_get(account, "name"));
    copy_claim(claims, "service_account_uid", json_object_get(account, "uid"));
    copy_claim(claims, "pod", json_object_get(pod, "name"));
    copy_claim(claims, "pod_uid", json_object_get(pod, "uid"));
}

/* ---- all platforms --------------------------------------------------------------------- */

const char *const platform_names[] = {"github", "gitlab", "kubernetes", NULL};

static const struct platform platforms[] = {
    {.name = "github",
     .starter_claim = "actor_id",
     .facts = github_facts,
     .rule_fault = github_rule_fault,
     .check_trigger = github_check_trigger,
     .web_url = github_web_url,
     .job_path = github_job_path},
    {.name = "gitlab",
     .starter_claim = "user_id",
     .facts = gitlab_facts,
     .rule_fault = gitlab_rule_fault,
     .check_trigger = gitlab_check_trigger,
     .web_url = gitlab_web_url,
     .job_path = gitlab_job_path},
    {.name = "kubernetes",
     .facts = kubernetes_facts,
     .rule_fault = kubernetes_rule_fault,
     .add_short_names = kubernetes_add_short_names},
};
_Static_assert(COUNT(platform_names) == COUNT(platforms) + 1, "each platform has a name");

const struct platform *platform_named(const char *name)
{
    size_t index = 0;

    while (index < COUNT(platforms) && strcmp(platforms[index].name, name) != 0) index++;
    ASSERT(index < COUNT(platforms));
    return &platforms[index];
}

const char *platform_job_document(struct region *region, const struct platform *platform,
                                  const char *web_url, const json_t *claims,
                                  struct refusal *ret_refusal)
{
    for (const struct platform_fact *fact = platform->facts; fact->member != NULL; fact++) {
        if (!fact->required || !out_is(claims, fact->claim, "")) continue;
        (void)refusal_set(ret_refusal, 403, "job_claims",
                          "the token has no '%s', so it names no job; use the token that the "
                          "platform gives to a running job",
                          fact->claim);
        return NULL;
    }
    json_t *document = json_pack("{s:s}", "platform", platform->name);

    for (const struct platform_fact *fact = platform->facts; fact->member != NULL; fact++)
        out_set_text(document, fact->member, out_text_in(claims, fact->claim));
    if (platform->job_path != NULL)
        out_set_text(
            document, "url",
            region_printf(region, "%s%s", web_url, platform->job_path(region, document)));
    char *dumped = allocated(json_dumps(document, JSON_COMPACT | JSON_SORT_KEYS));
    const char *text = region_strdup(region, dumped);

    free(dumped);
    json_decref(document);
    if (strlen(text) <= JOB_DOCUMENT_SIZE_MAX) return text;
    (void)refusal_set(ret_refusal, 403, "job_claims",
                      "the token's claims give a job document of more than %d bytes",
                      JOB_DOCUMENT_SIZE_MAX);
    return NULL;
}
