#include "server/console/models.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/allocated.h"
#include "base/count.h"
#include "base/limits.h"
#include "base/text/text.h"
#include "client/read/catalog.h"
#include "client/read/history.h"
#include "client/read/newest.h"
#include "formats/event/event_types.h"
#include "formats/event/event_values.h"
#include "formats/record/record.h"
#include "formats/record/record_json.h"
#include "governance/rule_table/rules.h"
#include "governance/state/subject.h"
#include "log/cluster.h"
#include "log/mirror/mirror.h"
#include "output/out.h"
#include "report/report.h"
#include "review/dossier.h"
#include "server/api/api_mirror.h"
#include "status/answer.h"

/* ---- the scope of a model ---------------------------------------------------------------- */

/* Decides which deployments and incidents concern a model or one of its versions.
 *
 * Those events have an endpoint or an incident as their subject, so the subject index does not
 * find them. A deployment concerns the version that has its artifact. An incident concerns the
 * subject that it is about, the versions that were live at the endpoint that it is about, and a
 * version whose quarantine or revocation names it. Whether any other incident concerns the
 * scope depends on the ledger's state, and is decided as for `tally report changes --model`.
 * The results serve to list history, and play no part in eligibility. One thread.
 *
 * The records that a node lists show which version an incident or a deployment is about, even
 * while the console's mirror is still being built. The remaining incidents are not judged here:
 * the scope of a report (report/report_scope.c) decides about them, so that both agree. */

struct model_scope {
    const char *subject;  /* of the model or the version; not owned */
    struct json_t *roots; /* manifest root in hex -> its newest version in the whole model */
    struct json_t *incidents; /* incident/<id> -> the model or version that it concerns */
    struct json_t *undecided; /* the incidents for which the records show no link */
};

/* Returns the version of the model that has this artifact, or NULL. */
static const char *model_scope_version(const struct model_scope *scope,
                                       const struct tally_hash *root)
{
    return out_text_or_null(scope->roots, OUT_HEX(root->bytes));
}

/* Returns the version that has this artifact, if that version is in the scope. */
static const char *version_within(const struct model_scope *scope,
                                  const struct tally_hash *root)
{
    const char *version = model_scope_version(scope, root);

    return version != NULL && text_is_below(version, scope->subject) ? version : NULL;
}

/* If several versions have one artifact, the version that is the scope takes precedence. */
static enum tally_err read_roots(const struct model_scope *scope, struct call *call)
{
    struct history history;
    char versions[LIMIT_SUBJECT_SIZE + sizeof "/version"];

    (void)snprintf(versions, sizeof versions, "%s/version", SUBJECT_TOP(scope->subject));
    enum tally_err err =
        history_read(cluster_of(call->client), versions, EVENT_VERSION_REGISTERED, call->arena,
                     &history, &call->diag);

    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++) {
        const struct event *event = &history.events[i].event;
        const struct event_artifact *artifact = event_artifact(event, "adapter");

        if (artifact != NULL && (text_is_below(event->subject, scope->subject) ||
                                 version_within(scope, &artifact->manifest_root) == NULL))
            out_set_text(scope->roots, OUT_HEX(artifact->manifest_root.bytes), event->subject);
    }
    return err;
}

/* Applies a deployment to `live`, which maps manifest roots to versions in the scope. */
static void apply_deployment(const struct model_scope *scope, const struct event *event,
                             json_t *live)
{
    const struct tally_hash *root = &event->deployment.manifest_root;

    if (event->type != EVENT_DEPLOYMENT_ACTIVATED)
        (void)json_object_del(live, OUT_HEX(root->bytes));
    else if (event->deployment.mode == 0)
        (void)json_object_clear(live);
    if (event->type == EVENT_DEPLOYMENT_RETIRED) return;
    if (event->type == EVENT_DEPLOYMENT_ROLLED_BACK) root = &event->deployment.to_root;
    out_set_text(live, OUT_HEX(root->bytes), version_within(scope, root));
}

/* An incident concerns the whole model if several of its versions were live at the endpoint. */
static enum tally_err add_at_endpoint(const struct model_scope *scope, struct call *call,
                                      const struct history_event *opened)
{
    static const enum event_type types[] = {
        EVENT_DEPLOYMENT_ACTIVATED, EVENT_DEPLOYMENT_ROLLED_BACK, EVENT_DEPLOYMENT_RETIRED, 0};
    struct history history;
    struct arena *arena = arena_or_stop();
    json_t *live = json_object();
    enum tally_err err =
        history_read_types(cluster_of(call->client), opened->event.incident.about, types, arena,
                           &history, &call->diag);

    for (uint32_t i = 0;
         err == TALLY_OK && i < history.count && history.events[i].index < opened->index; i++)
        apply_deployment(scope, &history.events[i].event, live);
    if (err == TALLY_OK && json_object_size(live) > 0)
        out_set_text(scope->incidents, opened->event.subject,
                     json_object_size(live) > 1
                         ? scope->subject
                         : json_string_value(json_object_iter_value(json_object_iter(live))));
    json_decref(live);
    arena_close(arena);
    return err;
}

static enum tally_err read_incidents(const struct model_scope *scope, struct call *call)
{
    static const enum event_type types[] = {EVENT_VERSION_QUARANTINED, EVENT_VERSION_REVOKED,
                                            0};
    struct history history;
    enum tally_err err = history_read(cluster_of(call->client), NULL, EVENT_INCIDENT_OPENED,
                                      call->arena, &history, &call->diag);

    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++) {
        const struct event *event = &history.events[i].event;
        const char *about = event->incident.about;

        if (text_is_below(about, scope->subject) ||
            strcmp(about, SUBJECT_TOP(scope->subject)) == 0)
            out_set_text(scope->incidents, event->subject, about);
        else if (text_is_below(about, "endpoint") && event->incident.occurred_ms == 0)
            err = add_at_endpoint(scope, call, &history.events[i]); /* else the state decides */
        if (err == TALLY_OK && json_object_get(scope->incidents, event->subject) == NULL)
            out_put(scope->undecided, event->subject, json_true());
    }
    if (err == TALLY_OK)
        err = history_read_types(cluster_of(call->client), scope->subject, types, call->arena,
                                 &history, &call->diag);
    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++) {
        const struct event *event = &history.events[i].event;
        const char *incident = event->bytes_changed.named;

        if (json_object_del(scope->undecided, incident) == 0)
            out_set_text(scope->incidents, incident, event->subject);
    }
    return err;
}

/* Adds the undecided incidents that concern the scope through its weights, inputs or places.
 * Errors: those of report_pass_mirror(). */
static enum tally_err model_scope_complete(struct model_scope *scope, struct call *call)
{
    static const enum event_type no_types[] = {0};
    static const struct report_kind without_rows = {.types = no_types};
    const char *incident;
    json_t *unused;
    struct report report;
    struct report_scope *found = &report.scopes[REPORT_MODEL];
    enum tally_err err = report_open(&call->output, &without_rows, &report);

    report.reader = call->reader;
    report.checkpoint = mirror_checkpoint(call->reader);
    (void)snprintf(found->subject, sizeof found->subject, "%s", scope->subject);
    if (err == TALLY_OK) err = report_pass_mirror(&report);
    if (err != TALLY_OK) call->diag = report.refusal;
    json_object_foreach(scope->undecided, incident, unused)
    {
        if (err == TALLY_OK && report_scope_knows(found, incident))
            out_set_text(scope->incidents, incident, SUBJECT_TOP(scope->subject));
    }
    err = table_check(&report.table, err, &call->diag);
    report_close(&report);
    return err;
}

/* Returns the model or version in the scope that the event concerns, or NULL. The result lives
 * as long as the scope and the event. */
static const char *model_scope_find(const struct model_scope *scope, const struct event *event)
{
    if (text_is_below(event->subject, scope->subject)) return event->subject;
    if (text_is_below(event->subject, "incident"))
        return out_text_or_null(scope->incidents, event->subject);
    if (event->type == EVENT_DEPLOYMENT_STARTED)
        return event->deployment.version != NULL &&
                       text_is_below(event->deployment.version, scope->subject)
                   ? event->deployment.version
                   : NULL;
    if (event->type < EVENT_DEPLOYMENT_STARTED || event->type > EVENT_DEPLOYMENT_OBSERVED)
        return NULL;
    const char *version = version_within(scope, &event->deployment.manifest_root);
    return version == NULL && event->type == EVENT_DEPLOYMENT_ROLLED_BACK
               ? version_within(scope, &event->deployment.to_root)
               : version;
}

/* ---- records --------------------------------------------------------------------------- */

/* Lists the records of a model or a version, from the newest to the oldest. */

enum { EXAMINED_MAX = 10000 };

/* The events that concern a model although their subject is an endpoint or an incident. */
static const enum event_type related_types[] = {
    EVENT_DEPLOYMENT_STARTED,     EVENT_DEPLOYMENT_ACTIVATED, EVENT_DEPLOYMENT_FAILED,
    EVENT_DEPLOYMENT_ROLLED_BACK, EVENT_DEPLOYMENT_RETIRED,   EVENT_INCIDENT_OPENED,
    EVENT_INCIDENT_UPDATED,       EVENT_INCIDENT_CLOSED};

struct listing {
    struct call *call;
    const char *subject, *name, *kind; /* each may be NULL */
    bool related;                      /* a filter needs `scope` */
    struct model_scope scope;
    uint64_t limit, listed, examined;
    FILE *out;
};

static bool is_wanted(const struct listing *listing, const struct event *event)
{
    if (listing->name != NULL && strstr(event->subject, listing->name) == NULL) return false;
    if (listing->kind == NULL) return true;
    return strcmp(event->subject, listing->subject) == 0 &&
           text_same(event_value_text(event->bytes, "kind", listing->call->arena),
                     listing->kind);
}

/* The record is copied as text, because its numbers can exceed the range of a json_t. */
static enum tally_err print(struct listing *listing, struct bytes bytes,
                            const struct event *event, const char *concerns)
{
    struct call *call = listing->call;
    const struct model_scope *scope = &listing->scope;
    const bool back = listing->related && event->type == EVENT_DEPLOYMENT_ROLLED_BACK;
    json_t *row =
        json_pack("{s:s, s:s*, s:s*}", "concerns", concerns, "from",
                  back ? model_scope_version(scope, &event->deployment.manifest_root) : NULL,
                  "to", back ? model_scope_version(scope, &event->deployment.to_root) : NULL);
    struct bytes json = {0};
    enum tally_err err = row == NULL ? TALLY_E_NO_MEMORY
                                     : record_json_encode(bytes, false, rule_name, call->arena,
                                                          &json, &call->diag);

    if (err == TALLY_OK) {
        (void)fprintf(listing->out, "%s{\"record\":%s,", listing->listed++ == 0 ? "" : ",",
                      (const char *)json.data);
        (void)json_dumpf(row, listing->out, JSON_COMPACT | JSON_EMBED);
        (void)fputs("}\n", listing->out);
    }
    json_decref(row);
    return err;
}

static enum tally_err visit(void *context, struct bytes bytes, bool *ret_stop)
{
    struct listing *listing = context;
    struct call *call = listing->call;
    struct record record;
    struct event event;

    arena_reset(call->arena, 0);
    enum tally_err err = record_decode(bytes, call->arena, &record, &call->diag);
    if (err == TALLY_OK && record.kind == RECORD_EVENT) {
        err = record_event(&record, call->arena, &event, &call->diag);
        if (err != TALLY_OK) return err;
        const char *concerns =
            listing->related ? model_scope_find(&listing->scope, &event) : event.subject;
        if (concerns != NULL && is_wanted(listing, &event))
            err = print(listing, bytes, &event, concerns);
    }
    *ret_stop = listing->listed >= listing->limit || ++listing->examined >= EXAMINED_MAX;
    return err;
}

static void add_filter(struct listing *listing, uint32_t type, bool related,
                       struct newest_query *query)
{
    bool outside = false;

    for (size_t i = 0; i < COUNT(related_types); i++)
        outside |= related && related_types[i] == type;
    listing->related |= outside;
    query->filters[query->filters_count++] =
        (struct newest_filter){.subject = outside ? NULL : listing->subject, .type = type};
}

static enum tally_err add_filters(struct listing *listing, const char *types, bool related,
                                  struct newest_query *query)
{
    if (types == NULL) {
        add_filter(listing, 0, false, query);
        for (size_t i = 0; related && i < COUNT(related_types); i++)
            add_filter(listing, related_types[i], true, query);
    }
    for (char name[64]; text_part(&types, name, sizeof name);) {
        const struct event_type_info *info = event_type_named(name);
        if (info == NULL || query->filters_count == NEWEST_FILTERS_MAX)
            return call_fail(listing->call, TALLY_E_INVALID,
                             "'type' must list at most 32 known event types");
        add_filter(listing, (uint32_t)info->type, related, query);
    }
    return TALLY_OK;
}

/* The pages about a model must work without the mirror, which takes a while to build. */
static enum tally_err read_scope(struct listing *listing, bool *ret_partial)
{
    struct call *call = listing->call;
    struct model_scope *scope = &listing->scope;

    *scope =
        (struct model_scope){listing->subject, call_keep(call, json_object()),
                             call_keep(call, json_object()), call_keep(call, json_object())};
    arena_reset(call->arena, 0); /* the history of a model has no limit */
    enum tally_err err = read_roots(scope, call);

    if (err == TALLY_OK) err = read_incidents(scope, call);
    if (err != TALLY_OK || json_object_size(scope->undecided) == 0) return err;
    *ret_partial = api_mirror_current(call, &call->reader) != TALLY_OK;
    return *ret_partial ? TALLY_OK : model_scope_complete(scope, call);
}

enum tally_err models_records(struct call *call)
{
    struct listing listing = {.call = call,
                              .subject = call_text(call, "subject"),
                              .name = call_text(call, "name"),
                              .kind = call_text(call, "kind"),
                              .limit = call_number(call, "limit", MODELS_PAGE_MAX),
                              .out = call_stream(call, "application/json")};
    struct newest_query query = {
        .to = call_number(call, "to", 0), .visit = visit, .context = &listing};
    const bool related = call_text(call, "related") != NULL;
    uint64_t next = 0;
    bool partial = false;

    if (listing.subject != NULL && !event_scope_valid(listing.subject))
        return call_fail(call, TALLY_E_INVALID,
                         "this is not a valid name of a model or a version");
    if ((related || listing.kind != NULL) &&
        (listing.subject == NULL || !text_begins(listing.subject, "model/")))
        return call_fail(call, TALLY_E_INVALID,
                         "'related' and 'kind' require a model or a version as 'subject'");
    enum tally_err err = add_filters(&listing, call_text(call, "type"), related, &query);
    if (err == TALLY_OK && listing.related) err = read_scope(&listing, &partial);
    (void)fputs("{\"records\":[", listing.out);
    if (err == TALLY_OK)
        err = newest_read(cluster_of(call->client), &query, &next, &call->diag);
    (void)fprintf(listing.out, "],\"next\":%llu%s}\n", (unsigned long long)next,
                  partial ? ",\"partial\":true" : "");
    return err;
}

/* ---- version --------------------------------------------------------------------------- */

/* Describes one version, with its state in each environment and its inputs, or one data set. */

static enum tally_err begin_version(struct call *call, const char **ret_version)
{
    arena_reset(call->arena, 0); /* the history of a version has no limit */
    *ret_version = call_text(call, "version");
    if (*ret_version != NULL && event_subject_kind(*ret_version, NULL) == SUBJECT_VERSION)
        return TALLY_OK;
    return call_fail(call, TALLY_E_INVALID,
                     "'version' must have the form model/NAME/version/VERSION");
}

/* ---- states ---- */

static enum tally_err add_answer(struct call *call, const char *version,
                                 const char *environment, json_t *states)
{
    const struct tally_question question = {
        .check = {.version = version, .environment = environment}};
    const struct tally_answer *answer = NULL;
    const enum tally_err err =
        cluster_calls->answer(call->client, &question, &answer, &call->diag);

    if (answer == NULL) return err;
    const struct tally_gate_result result = answer_of_node(answer);
    json_t *state = json_pack("{s:o}", "answer", answer_json(&result, NULL));
    cluster_calls->free_result(answer);
    return json_object_set_new(states, environment, state) == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

enum tally_err models_states(struct call *call)
{
    const char *names = call_text(call, "environments"), *version = NULL;
    char name[LIMIT_SUBJECT_SIZE + 1];
    json_t *states = json_object();
    enum tally_err err = begin_version(call, &version);

    while (err == TALLY_OK && text_part(&names, name, sizeof name))
        err = add_answer(call, version, name, states);
    if (err == TALLY_OK)
        err = catalog_add_reviews(cluster_of(call->client), version, states, &call->diag);
    return call_result(call, err, states);
}

/* ---- facts ---- */

enum tally_err models_version(struct call *call)
{
    const char *version = NULL;
    json_t *facts = NULL;
    enum tally_err err = begin_version(call, &version);

    if (err == TALLY_OK)
        err = dossier_read(call->client, version, NULL, true, call->arena, &facts, &call->diag);
    return call_result(call, err, facts);
}

enum tally_err models_inherited(struct call *call)
{
    const struct tally_approvals_query query = {.version = call_text(call, "subject")};
    const struct tally_approvals_result *result = NULL;

    if (query.version == NULL || event_subject_kind(query.version, NULL) != SUBJECT_DATASET)
        return call_fail(call, TALLY_E_INVALID, "'subject' must have the form dataset/NAME");
    enum tally_err err = cluster_calls->approvals(call->client, &query, &result, &call->diag);

    if (err != TALLY_OK) return err;
    json_t *list = json_array();

    for (size_t i = 0; i < result->inputs_count && err == TALLY_OK; i++)
        if (json_array_append_new(list,
                                  json_pack("{s:s, s:s}", "subject", result->inputs[i].subject,
                                            "reason", result->inputs[i].reason)) != 0)
            err = TALLY_E_NO_MEMORY;
    cluster_calls->free_result(result);
    return call_result(call, err, json_pack("{s:o}", "inherited", list));
}
