/* Looks up deployments, log segments and aliases. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/text/out_values.h"
#include "client/build/defaults/find.h"

/* Query the endpoint's live and in-progress deployments. The caller frees *ret_result. */
static enum tally_err ask_endpoint(struct workflow_run *run,
                                   const struct tally_live_result **ret_result)
{
    const struct tally_live_query query = {.endpoint = run->subject};
    struct tally_diag diag = {""};
    const enum tally_err err =
        run->cluster.calls->live(run->cluster.client, &query, ret_result, &diag);

    return err == TALLY_OK ? TALLY_OK : cluster_refused(run->context, err, &diag);
}

/* A new deployment is named after its time: d-20260301t120000. */
static enum tally_err name_deployment(struct workflow_run *run)
{
    const time_t time = (time_t)(run->now_ms / 1000);
    struct tm parts;
    char name[32];

    if (workflow_has(run, "deployment")) return TALLY_OK;
    if (gmtime_r(&time, &parts) == NULL ||
        strftime(name, sizeof name, "d-%Y%m%dt%H%M%S", &parts) == 0)
        return context_failf(
            run->context, TALLY_E_INVALID,
            "cannot derive a deployment name from the system clock; give --deployment=NAME");
    return workflow_set(run, "deployment", json_string(name));
}

enum tally_err find_started(struct workflow_run *run)
{
    const char *version = json_string_value(json_object_get(run->payload, "version"));
    const enum tally_err err = find_transition(run, version);

    return err == TALLY_OK ? name_deployment(run) : err;
}

enum tally_err find_set_deployment(struct workflow_run *run, const char *deployment,
                                   const char *field, const uint8_t manifest_root[32])
{
    enum tally_err err = TALLY_OK;

    if (deployment[0] == '\0')
        return context_failf(
            run->context, TALLY_E_NOT_FOUND,
            "no deployment is in progress at %s; start one with 'tally deploy start'",
            run->subject);
    if (!workflow_has(run, "deployment"))
        err = workflow_set(run, "deployment", json_string(deployment));
    if (err == TALLY_OK && !workflow_has(run, field))
        err = workflow_set_hash(run, field, manifest_root);
    return err;
}

enum tally_err find_under_way(struct workflow_run *run)
{
    const struct tally_live_result *result = NULL;
    enum tally_err err = ask_endpoint(run, &result);

    if (err != TALLY_OK) return err;
    err = find_set_deployment(run, result->endpoints[0].next_deployment, "manifest_root",
                              result->endpoints[0].next_root);
    run->cluster.calls->free_result(result);
    return err;
}

/* ---- serving artifacts --------------------------------------------------------------- */

enum tally_err find_end_now(struct workflow_run *run)
{
    return workflow_has(run, "to_ms")
               ? TALLY_OK
               : workflow_set(run, "to_ms", out_json_number(run->now_ms));
}

enum tally_err find_previous_segment(struct workflow_run *run)
{
    const char *kind = json_string_value(json_object_get(run->payload, "kind"));
    json_t *payload = NULL, *root = NULL;
    struct history history;
    enum tally_err err = find_end_now(run);

    if (err == TALLY_OK) err = find_history(run, run->subject, EVENT_OPLOG_ANCHORED, &history);
    if (err != TALLY_OK || workflow_has(run, "previous_root")) return err;
    for (uint32_t i = history.count; i > 0 && root == NULL; i--) {
        payload = history_payload(&history.events[i - 1].event, run->arena);
        const char *other = json_string_value(json_object_get(payload, "kind"));
        if (other != NULL && strcmp(kind, other) == 0)
            root = json_incref(json_object_get(payload, "root"));
        json_decref(payload);
    }
    return root == NULL ? TALLY_OK : workflow_set(run, "previous_root", root);
}

/* ---- aliases ------------------------------------------------------------------------- */

static bool same_alias(const struct workflow_run *run, const struct event *event)
{
    const char *environment = workflow_environment(run->context);

    return strcmp(event->alias.alias, context_text(run->context, "alias")) == 0 &&
           strcmp(event->environment, environment == NULL ? "" : environment) == 0;
}

enum tally_err find_alias(struct workflow_run *run)
{
    static const enum event_type types[] = {EVENT_ALIAS_SET, EVENT_ALIAS_REMOVED, 0};
    const char *version = json_string_value(json_object_get(run->payload, "version"));
    struct tally_diag diag = {""};
    const struct event *last = NULL;
    struct tally_hash root;
    struct history history;
    enum tally_err err =
        history_read_types(run->cluster, run->subject, types, run->arena, &history, &diag);

    if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
    for (uint32_t i = 0; i < history.count; i++)
        if (same_alias(run, &history.events[i].event)) last = &history.events[i].event;
    if (last != NULL && last->type == EVENT_ALIAS_SET)
        err = workflow_set_hash(run, "old_root", last->alias.new_root.bytes);
    if (err != TALLY_OK || version == NULL) return err; /* alias.removed */
    err = find_root(run, version, &root);
    return err == TALLY_OK ? workflow_set_hash(run, "new_root", root.bytes) : err;
}
