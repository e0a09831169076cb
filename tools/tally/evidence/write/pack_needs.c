/* Selects from a mirror the records that the pass of a pack must receive. The pack finds their
 * supporting records later, through the prover. */
#include <string.h>

#include "evidence/write/pack_work.h"
#include "governance/state/subject.h"
#include "report/needs.h"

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
};

static void need_endpoint(void *context, const struct replay_item *item)
{
    static const enum event_type types[] = {
        EVENT_ENDPOINT_REGISTERED, EVENT_DEPLOYMENT_ACTIVATED, EVENT_DEPLOYMENT_ROLLED_BACK,
        EVENT_DEPLOYMENT_RETIRED, 0};
    struct deployed *deployed = context;

    if (!text_set_add(deployed->report->arena, &deployed->endpoints, item->event.subject))
        return;
    for (const enum event_type *type = types; *type != 0; type++)
        needs_query(deployed->needs,
                    (struct mirror_query){MIRROR_SUBJECT, .text = item->event.subject,
                                          .type = *type, .allowed = true});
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
    if (strcmp(item->event.subject, deployed->report->subject) == 0)
        needs_query(deployed->needs, query);
}

/* Selects what pack_in_use_learn() reads: the model's versions and approvals, and the changes
 * of each endpoint that has served one of them. The bundle has the model's aliases.
 * It also selects the version's monitoring reports. */
static void need_uses(struct report *report, struct needs *needs)
{
    char prefix[LIMIT_SUBJECT_SIZE + 16];
    struct deployed deployed = {.needs = needs, .report = report};
    struct mirror_query query = {MIRROR_SUBJECT, .text = prefix, .prefix = true,
                                 .type = EVENT_STAGE_TRANSITIONED, .allowed = true};

    (void)snprintf(prefix, sizeof prefix, "%s/version/", SUBJECT_TOP(report->subject));
    needs_query(needs, query);
    query.type = EVENT_VERSION_REGISTERED;
    needs_each(needs, query, need_artifact, &deployed);
}

void pack_needs(struct report *report, struct needs *needs)
{
    static const enum event_type always[] = {
        EVENT_ENVIRONMENT_REGISTERED, EVENT_LEDGER_UPGRADED,  EVENT_ERASURE_REQUESTED,
        EVENT_ERASURE_EXECUTED,       EVENT_POLICY_PUBLISHED, 0};

    needs_types(needs, always, needs->size);
    if (report->subject == NULL) return; /* the scope has selected the rest */
    report_bundle.needs(report, needs);
    need_changes(report, needs);
    need_uses(report, needs);
}
