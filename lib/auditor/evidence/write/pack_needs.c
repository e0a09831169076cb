/* Selects from a mirror the records that the pass of a pack must receive. The pack finds their
 * supporting records later, through the prover. */
#include <string.h>

#include "auditor/evidence/write/pack_work.h"
#include "auditor/report/needs.h"
#include "base/text/out_values.h"
#include "governance/state/subject.h"
#include "program/allocated.h"

/* Selects the last change requests before the version's registration, and one registration
 * between each two of them if there is any. */
static void need_changes(struct report *report, struct needs *needs)
{
    char prefix[LIMIT_SUBJECT_SIZE + 16];
    struct mirror_query query = {MIRROR_SUBJECT, .text = report->subject,
                                 .type = EVENT_VERSION_REGISTERED, .allowed = true};
    const struct mirror_matches own = needs_find(needs, query, report->arena);
    const struct mirror_matches requests = needs_find(
        needs,
        (struct mirror_query){MIRROR_INPUT_SUBJECT, .text = SUBJECT_TOP(report->subject),
                              .type = EVENT_CHANGE_REQUESTED, .allowed = true,
                              .to = own.count > 0 ? own.items[0].index : 0},
        report->arena);

    if (requests.count == 0) return;
    const size_t first =
        requests.count > PACK_CHANGES_MAX ? requests.count - PACK_CHANGES_MAX : 0;

    (void)snprintf(prefix, sizeof prefix, "%s/version/", SUBJECT_TOP(report->subject));
    query.text = prefix;
    query.prefix = true;
    query.from = requests.items[first].index;
    const struct mirror_matches versions = needs_find(needs, query, report->arena);

    for (size_t i = first, k = 0; i < requests.count; i++) {
        needs_record(needs, requests.items[i].index, NULL, NULL);
        while (k < versions.count && versions.items[k].index < requests.items[i].index) k++;
        if (k < versions.count) needs_record(needs, versions.items[k].index, NULL, NULL);
    }
}

struct deployed {
    struct needs *needs;
    const struct report *report;
    text_set endpoints; /* those that were visited */
    text_set observed;  /* likewise, for their observations */
    text_set targets;   /* likewise, the manifest roots that rollbacks restored */
};

/* Selects the approvals that tell which version a rollback restored. */
static void need_target(void *context, const struct replay_item *rollback)
{
    const struct tally_hash *root = &rollback->event.deployment.to_root;
    struct deployed *deployed = context;

    if (!text_set_add(deployed->report->region, &deployed->targets, OUT_HEX(root->bytes)))
        return;
    needs_query(deployed->needs,
                (struct mirror_query){MIRROR_INPUT_HASH, .hash = root,
                                      .type = EVENT_STAGE_TRANSITIONED, .allowed = true});
}

static void need_endpoint(void *context, const struct replay_item *item)
{
    static const enum event_type types[] = {EVENT_ENDPOINT_REGISTERED,
                                            EVENT_DEPLOYMENT_STARTED,
                                            EVENT_DEPLOYMENT_ACTIVATED,
                                            EVENT_DEPLOYMENT_FAILED,
                                            EVENT_DEPLOYMENT_ROLLED_BACK,
                                            EVENT_DEPLOYMENT_RETIRED,
                                            0};
    struct deployed *deployed = context;

    if (!text_set_add(deployed->report->region, &deployed->endpoints, item->event.subject))
        return;
    for (const enum event_type *type = types; *type != 0; type++)
        needs_query(deployed->needs,
                    (struct mirror_query){MIRROR_SUBJECT, .text = item->event.subject,
                                          .type = *type, .allowed = true});
    needs_each(deployed->needs,
               (struct mirror_query){MIRROR_SUBJECT, .text = item->event.subject,
                                     .type = EVENT_DEPLOYMENT_ROLLED_BACK, .allowed = true},
               need_target, context);
}

/* Visits the matching observations, although the scope of a pack skips those outside its
 * interval. A later one may state a time inside it. */
static void need_observations(struct needs *needs, struct mirror_query query,
                              needs_visit *visit, void *context)
{
    struct arena *arena = arena_or_stop();

    query.type = EVENT_DEPLOYMENT_OBSERVED;
    query.allowed = true;
    const struct mirror_matches matches = needs_find(needs, query, arena);

    for (size_t i = 0; i < matches.count; i++)
        needs_record(needs, matches.items[i].index, visit, context);
    arena_close(arena);
}

static void need_observed_endpoint(void *context, const struct replay_item *item)
{
    struct deployed *deployed = context;

    if (!text_set_add(deployed->report->region, &deployed->observed, item->event.subject))
        return;
    need_observations(deployed->needs,
                      (struct mirror_query){MIRROR_SUBJECT, .text = item->event.subject}, NULL,
                      NULL);
    need_endpoint(context, item);
}

static void need_artifact(void *context, const struct replay_item *item)
{
    const struct deployed *deployed = context;
    struct mirror_query query = {
        MIRROR_INPUT_HASH, .hash = &event_artifact(&item->event, "adapter")->manifest_root,
        .type = EVENT_DEPLOYMENT_ACTIVATED, .allowed = true};

    needs_each(deployed->needs, query, need_endpoint, context);
    query.type = EVENT_DEPLOYMENT_ROLLED_BACK;
    needs_each(deployed->needs, query, need_endpoint, context);
    query.type = EVENT_MONITORING_REPORTED;
    if (strcmp(item->event.subject, deployed->report->subject) != 0) return;
    needs_query(deployed->needs, query);
    need_observations(deployed->needs, query, need_observed_endpoint, context);
}

/* Selects what pack_in_use_learn() reads: the model's versions, approvals and retractions, and
 * the changes of each endpoint that has served one of them. The bundle has the model's aliases.
 * It also selects the version's monitoring reports, and the endpoints that observed it. */
static void need_uses(struct report *report, struct needs *needs)
{
    char prefix[LIMIT_SUBJECT_SIZE + 16];
    struct deployed deployed = {.needs = needs, .report = report};
    struct mirror_query query = {MIRROR_SUBJECT, .text = prefix, .prefix = true,
                                 .type = EVENT_STAGE_TRANSITIONED, .allowed = true};

    (void)snprintf(prefix, sizeof prefix, "%s/version/", SUBJECT_TOP(report->subject));
    needs_query(needs, query);
    query.type = EVENT_CORRECTION_RECORDED;
    needs_query(needs, query);
    query.type = EVENT_VERSION_REGISTERED;
    needs_each(needs, query, need_artifact, &deployed);
}

/* Selects the deployments of the pack's environment, also those after its interval, and its
 * observations. */
static void need_endpoints(struct report *report, struct needs *needs)
{
    struct deployed deployed = {.needs = needs, .report = report};
    const struct mirror_query query = {MIRROR_INPUT_SUBJECT, .text = pack_subject_of(report),
                                       .type = EVENT_ENDPOINT_REGISTERED, .allowed = true};

    needs_each(needs, query, need_observed_endpoint, &deployed);
}

void pack_needs(struct report *report, struct needs *needs)
{
    static const enum event_type always[] = {EVENT_ENVIRONMENT_REGISTERED,
                                             EVENT_LEDGER_UPGRADED,
                                             EVENT_ERASURE_REQUESTED,
                                             EVENT_ERASURE_EXECUTED,
                                             EVENT_POLICY_PUBLISHED,
                                             EVENT_INCIDENT_OPENED,
                                             0};

    needs_types(needs, always, needs->size);
    if (report->subject == NULL) {
        need_endpoints(report, needs);
        return; /* the scope has selected the rest */
    }
    report_bundle.needs(report, needs);
    need_changes(report, needs);
    need_uses(report, needs);
}

/* ---- an early refusal -------------------------------------------------------------------- */

/* Counts the matches in the interval that a pack must not omit. */
static uint64_t count_required(const struct report *report, struct needs *needs,
                               struct mirror_query query)
{
    struct arena *arena = arena_or_stop();
    uint64_t count = 0;

    query.from = needs->from;
    query.to = needs->to;
    const struct mirror_matches matches = needs_find(needs, query, arena);

    for (size_t i = 0; i < matches.count; i++)
        count += !pack_is_routine(matches.items[i].type, matches.items[i].allowed) ||
                 report_is_adverse(report, matches.items[i].index);
    arena_close(arena);
    return count;
}

struct estimate {
    struct report *report;
    text_set subjects; /* those that were counted */
    uint64_t count;
};

static void count_subject(struct estimate *estimate, const char *subject)
{
    struct report *report = estimate->report;

    if (!text_set_add(report->region, &estimate->subjects, subject)) return;
    estimate->count += count_required(report, report->needs,
                                      (struct mirror_query){MIRROR_SUBJECT, .text = subject});
    if (estimate->count > PACK_RECORDS_MAX)
        (void)needs_ok(report->needs, pack_refuse_size(report));
}

static void count_member(void *context, const struct replay_item *item)
{
    struct estimate *estimate = context;
    const char *environment = strchr(pack_subject_of(estimate->report), '/') + 1;

    if (strcmp(item->event.environment, environment) == 0)
        count_subject(estimate, item->event.subject);
}

/* The count is a lower bound. For an environment, it covers the endpoints and the versions that
 * were approved in the interval. */
void pack_precheck(struct report *report, struct needs *needs)
{
    struct estimate estimate = {.report = report};
    struct mirror_query query = {MIRROR_INPUT_SUBJECT, .text = pack_subject_of(report),
                                 .type = EVENT_ENDPOINT_REGISTERED, .allowed = true};

    if (needs->to - needs->from <= PACK_RECORDS_MAX) return;
    count_subject(&estimate, pack_subject_of(report));
    if (report->subject != NULL) return;
    needs_each(needs, query, count_member, &estimate);
    query.type = EVENT_STAGE_TRANSITIONED;
    query.from = needs->from;
    query.to = needs->to;
    needs_each(needs, query, count_member, &estimate);
}
