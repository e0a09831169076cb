/* Each model's endpoint: deployments, replicas and monitoring. */
#include <inttypes.h>

#include "ageing/organisation.h"

enum { KILLED_SHARE = 10 }; /* one in so many replaced replicas does not report its end */

const char *serving_endpoint(const struct model *model)
{
    return text("endpoint/%s", model->name);
}

void serving_start_replica(struct model *model)
{
    record("deployment.observed", &staff[MONITOR], serving_endpoint(model),
           "{'replica': 'pod-%u', 'manifest_root': '%s', 'method': 'OBSERVATION_METHOD_FILES', "
           "'observed_ms': %" PRIu64 "}",
           model->replicas_started++, model->live->input.root, now_ms());
}

static void stop_replica(const struct model *model, unsigned number)
{
    record("deployment.observed", &staff[MONITOR], serving_endpoint(model),
           "{'replica': 'pod-%u', 'stopped': true, 'observed_ms': %" PRIu64 "}", number,
           now_ms());
}

/* The assistant's old versions are not retired, so one that seems to serve would rightly stay a
 * baseline. */
static bool is_killed(const struct model *model, unsigned number)
{
    return model->kind != MODEL_ASSISTANT && number % KILLED_SHARE == 0;
}

void serving_clear_replicas(struct model *model)
{
    for (; model->replicas_cleared < model->replicas_started - REPLICAS;
         model->replicas_cleared++)
        if (is_killed(model, model->replicas_cleared))
            stop_replica(model, model->replicas_cleared);
}

static void take_out_of_service(struct model *model)
{
    struct version *old = model->live;

    for (unsigned i = model->replicas_started - REPLICAS; i < model->replicas_started; i++)
        if (!is_killed(model, i)) stop_replica(model, i);
    if (model->kind != MODEL_ASSISTANT && !old->is_retired)
        old->is_retired =
            record("version.retired", staff_author(model->number), old->input.subject,
                   "{'manifest_root': '%s', 'cause': 'END_CAUSE_REPLACED'}", old->input.root)
                .allowed;
    if (model->first == NULL) model->first = old;
    model->previous = old;
}

bool serving_activate(const struct model *model, const struct version *version)
{
    const char *endpoint = serving_endpoint(model);
    const char *deployment = text("'deployment': 'd%u', 'manifest_root': '%s'",
                                  model->versions_count, version->input.root);

    record("deployment.started", &staff[DEPLOYER], endpoint,
           "{%s, 'version': '%s', 'transition': '%s'}", deployment, version->input.subject,
           version->promotion.hash);
    return record("deployment.activated", &staff[DEPLOYER], endpoint, "{%s}", deployment)
        .allowed;
}

void serving_deploy(struct model *model, struct version *version)
{
    if (!serving_activate(model, version)) return;
    if (model->live != NULL) take_out_of_service(model);
    model->live = version;
    for (unsigned i = 0; i < REPLICAS; i++) serving_start_replica(model);
}

struct recorded serving_report(const struct model *model)
{
    return record("monitoring.reported", &staff[MONITOR], serving_endpoint(model),
                  "{'kind': 'MONITORING_KIND_DRIFT', 'outcome': 'MONITORING_OUTCOME_%s', "
                  "'manifest_root': '%s', 'from_ms': %" PRIu64 ", 'to_ms': %" PRIu64 ", "
                  "'report_digest': '%s'}",
                  model->is_drifting ? "BREACH" : "WITHIN", model->live->input.root,
                  now_ms() - DAY_MS, now_ms(),
                  digest(text("drift of %s on day %u", model->name, today())));
}
