/* The dispatcher of the API checks the caller and the parameters of each query, and maps its
 * errors to statuses, so a refusal by the nodes is status 502 here too.
 *
 * Apart from /api/explain, the results are unverified responses of a node. The browser verifies
 * what it shows with the proofs of the last section. A no of /api/check has the status 200. */
#include "server/console/queries.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/catalog.h"
#include "client/read/history.h"
#include "cluster/cluster_view.h"
#include "diff/records.h"
#include "explain/explain.h"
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
#include "review/document_view.h"
#include "review/dossier.h"
#include "server/api/api_mirror.h"
#include "server/api/guard.h"
#include "server/api/reads.h"
#include "server/console/downloads.h"
#include "status/answer.h"
#include "status/deadlines.h"
#include "status/newest.h"

enum {
    LOG_RECORDS_MAX = 500,
    RECORD_ARENA_SIZE = 32 * 1024 * 1024,
    NODES_WAIT_MS = 2000,
    PROVE_WAIT_MS = 4000,
};

static const char type_text[] = "text/plain", type_json[] = "application/json";

/* ---- the state ------------------------------------------------------------------------- */

static enum tally_err answer_strict_status(struct call *call)
{
    out_put(call->parameters, "strict", json_true());
    return reads_status(call);
}

static enum tally_err answer_pending(struct call *call)
{
    return reads_review(call, (struct review_query){.all = true});
}

/* The open requests without their facts, for which no command has a fast enough form. */
static enum tally_err answer_inbox(struct call *call)
{
    return reads_review(call, (struct review_query){.all = true, .brief = true});
}

static enum tally_err answer_subject(struct call *call)
{
    return reads_subject(call, call_text(call, "subject"));
}

static enum tally_err answer_check(struct call *call)
{
    static const struct tally_manifest no_files;
    const struct answer_extras extras = {.files = &no_files, .base_files = &no_files};
    struct tally_gate_result *result = NULL;
    enum tally_err err = reads_check(call, &result);

    if (err == TALLY_OK) err = call_json(call, answer_json(result, &extras));
    tally_gate_result_free(result);
    return err;
}

static enum tally_err answer_nodes(struct call *call)
{
    struct cluster_view *view = arena_alloc(call->arena, sizeof *view);
    enum tally_err err =
        view == NULL ? TALLY_E_NO_MEMORY
                     : cluster_view_read(&call->api->settings.cluster, NODES_WAIT_MS, view);

    if (err != TALLY_OK) return err;
    err = nodes_first(&view->nodes) != NULL
              ? call_json(call, cluster_view_json(view))
              : call_fail(call, view->health.err, "%s", health_failed(&view->nodes)->diag.text);
    cluster_view_free(view);
    return err;
}

static enum tally_err add_naming(void *index, const struct history_event *item)
{
    return naming_add(index, item->index, &item->event);
}

/* Returns an object that maps principal/<id> to its name, for every principal that has one. */
static enum tally_err answer_names(struct call *call)
{
    const struct documents *store = call_documents(call);
    struct tally_log_query query = {.subject = "principal"};
    struct naming_index index = {0};
    json_t *names = json_object();
    char name[NAMES_SIZE_MAX + 1];
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; store != NULL && naming_types[i] != 0 && err == TALLY_OK; i++) {
        query.type = naming_types[i];
        err = history_scan_query(cluster_of(call->client), &query, add_naming, &index,
                                 &call->diag);
    }
    MAP_EACH (&index.subjects, facts) {
        const char *principal = map_key(facts);

        if (strcmp(document_view_name(&index, store, principal, name), "present") == 0)
            out_put(names, principal, json_string(name));
    }
    naming_free(&index);
    return call_result(call, err, names);
}

static enum tally_err answer_deadlines(struct call *call)
{
    json_t *list = NULL;
    const enum tally_err err = deadlines_ask(call->client, clock_wall_ms(), &list, &call->diag);

    if (err != TALLY_OK) return err;
    return call_json(call, json_pack("{s:i, s:o}", "horizon_days", DEADLINES_HORIZON_DAYS,
                                     "deadlines", list));
}

/* Returns {ledger, records, documents, feature_level}. It must be fast, because every list
 * starts with this request. */
static enum tally_err answer_ledger(struct call *call)
{
    const struct tally_status_result *result = NULL;
    enum tally_err err = cluster_calls->status(call->client, &result, &call->diag);

    if (err != TALLY_OK) return err;
    err = call_json(call, json_pack("{s:s, s:I, s:b, s:i}", "ledger", result->ledger, "records",
                                    (json_int_t)result->records, "documents",
                                    call->api->settings.documents != NULL, "feature_level",
                                    (int)result->feature_level));
    cluster_calls->free_result(result);
    return err;
}

/* ---- records --------------------------------------------------------------------------- */

static enum tally_err answer_record(struct call *call)
{
    if (json_object_size(call->parameters) == 1) return reads_record(call);
    return call_fail(call, TALLY_E_INVALID, "give exactly one of 'index' and 'event'");
}

static enum tally_err write_record(struct call *call, struct tally_bytes record, FILE *out)
{
    struct bytes json = {0};

    arena_reset(call->arena, RECORD_ARENA_SIZE);
    const enum tally_err err = record_json_encode(bytes_of(record.data, record.size), false,
                                                  rule_name, call->arena, &json, &call->diag);

    if (err != TALLY_OK) return call_blame_node(err);
    (void)fprintf(out, "%.*s\n", (int)json.size, json.data);
    return TALLY_OK;
}

/* Writes one record on each line. Only the last list has fewer than LOG_RECORDS_MAX. */
static enum tally_err answer_log(struct call *call)
{
    FILE *out = call_stream(call, type_json);
    struct tally_log_query query;
    enum tally_err err = reads_log_query(call, &query);

    query.limit = LOG_RECORDS_MAX;
    while (err == TALLY_OK && query.limit > 0 && (query.to == 0 || query.from < query.to)) {
        const struct tally_log_result *page = NULL;

        err = cluster_calls->log(call->client, &query, &page, &call->diag);
        if (err != TALLY_OK) break;
        const uint32_t count =
            page->records_count < query.limit ? (uint32_t)page->records_count : query.limit;
        const bool end = page->next >= page->size || page->next <= query.from;

        for (uint32_t i = 0; i < count && err == TALLY_OK; i++)
            err = write_record(call, page->records[i], out);
        query.limit = end ? 0 : query.limit - count;
        query.from = page->next;
        cluster_calls->free_result(page);
    }
    return err;
}

static enum tally_err answer_explain(struct call *call)
{
    struct mirror_reader *reader = NULL;
    struct output output = call->output;
    enum tally_err err = api_mirror(call->api, &reader, &call->diag);

    output.out = call_stream(call, type_json);
    output.json = true;
    if (err == TALLY_OK)
        err = explain_mirrored(&output, reader, call->api->settings.cluster.trust_file,
                               call_number(call, "index", 0), &call->diag);
    mirror_reader_close(reader);
    return err;
}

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
    struct json_t *undecided; /* incident/<id> -> the model, if the records show no link */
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
static enum tally_err read_roots(const struct model_scope *scope, struct records records,
                                 const char *model)
{
    struct history history;
    char versions[LIMIT_SUBJECT_SIZE + sizeof "/version"];

    (void)snprintf(versions, sizeof versions, "%s/version", model);
    enum tally_err err = history_read(records.cluster, versions, EVENT_VERSION_REGISTERED,
                                      records.arena, &history, records.diag);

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
static enum tally_err add_at_endpoint(const struct model_scope *scope, struct records records,
                                      const struct history_event *opened)
{
    static const enum event_type types[] = {
        EVENT_DEPLOYMENT_ACTIVATED, EVENT_DEPLOYMENT_ROLLED_BACK, EVENT_DEPLOYMENT_RETIRED, 0};
    struct history history;
    struct arena *arena = NULL;
    json_t *live = json_object();
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK)
        err = history_read_types(records.cluster, opened->event.incident.about, types, arena,
                                 &history, records.diag);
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

static enum tally_err read_incidents(const struct model_scope *scope, struct records records,
                                     const char *model)
{
    static const enum event_type types[] = {EVENT_VERSION_QUARANTINED, EVENT_VERSION_REVOKED,
                                            0};
    struct history history;
    enum tally_err err = history_read(records.cluster, NULL, EVENT_INCIDENT_OPENED,
                                      records.arena, &history, records.diag);

    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++) {
        const struct event *event = &history.events[i].event;
        const char *about = event->incident.about;

        if (text_is_below(about, scope->subject) || strcmp(about, model) == 0)
            out_set_text(scope->incidents, event->subject, about);
        else if (text_is_below(about, "endpoint") && event->incident.occurred_ms == 0)
            err = add_at_endpoint(scope, records,
                                  &history.events[i]); /* else the state decides */
        if (err == TALLY_OK && json_object_get(scope->incidents, event->subject) == NULL)
            out_set_text(scope->undecided, event->subject, model);
    }
    if (err == TALLY_OK)
        err = history_read_types(records.cluster, scope->subject, types, records.arena,
                                 &history, records.diag);
    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++) {
        const struct event *event = &history.events[i].event;
        const char *incident = event->bytes_changed.named;

        if (json_object_del(scope->undecided, incident) == 0)
            out_set_text(scope->incidents, incident, event->subject);
    }
    return err;
}

/* Reads the registrations of the model and the ledger's incidents. Call model_scope_free() even
 * after an error. Errors: those of history_read(). */
static enum tally_err model_scope_read(struct cluster cluster, const char *subject,
                                       struct model_scope *ret_scope, struct tally_diag *diag)
{
    struct records records = {.cluster = cluster, .diag = diag};
    const char *model = SUBJECT_TOP(subject);

    *ret_scope = (struct model_scope){subject, json_object(), json_object(), json_object()};
    enum tally_err err = arena_open(0, &records.arena);
    if (err == TALLY_OK) err = read_roots(ret_scope, records, model);
    if (err == TALLY_OK) err = read_incidents(ret_scope, records, model);
    arena_close(records.arena);
    return err;
}

/* Adds the undecided incidents that concern the scope through its weights, inputs or places.
 * Errors: those of report_pass_mirror(). */
static enum tally_err model_scope_complete(struct model_scope *scope, struct output *output,
                                           struct mirror_reader *reader,
                                           struct tally_diag *diag)
{
    static const enum event_type no_types[] = {0};
    static const struct report_kind without_rows = {.types = no_types};
    const char *incident;
    json_t *model;
    struct report report;
    struct report_scope *found = &report.scopes[REPORT_MODEL];
    enum tally_err err = report_open(output, &without_rows, &report);

    report.reader = reader;
    report.checkpoint = mirror_checkpoint(reader);
    (void)snprintf(found->subject, sizeof found->subject, "%s", scope->subject);
    if (err == TALLY_OK) err = report_pass_mirror(&report);
    if (err != TALLY_OK) *diag = report.refusal;
    json_object_foreach(scope->undecided, incident, model)
    {
        if (err == TALLY_OK && json_is_string(model) && report_scope_knows(found, incident))
            out_set_text(scope->incidents, incident, json_string_value(model));
    }
    err = table_check(&report.table, err, diag);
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

static void model_scope_free(struct model_scope *scope)
{
    json_decref(scope->roots);
    json_decref(scope->incidents);
    json_decref(scope->undecided);
}

/* ---- records of a model ---------------------------------------------------------------- */

/* Lists the records of a model or a version, from the newest to the oldest. */

enum { MODELS_PAGE_MAX = 200, EXAMINED_MAX = 10000 };

/* The events that concern a model although their subject is an endpoint or an incident. */
static const enum event_type related_types[] = {
    EVENT_DEPLOYMENT_STARTED,     EVENT_DEPLOYMENT_ACTIVATED, EVENT_DEPLOYMENT_FAILED,
    EVENT_DEPLOYMENT_ROLLED_BACK, EVENT_DEPLOYMENT_RETIRED,   EVENT_INCIDENT_OPENED,
    EVENT_INCIDENT_UPDATED,       EVENT_INCIDENT_CLOSED};
enum { RELATED_TYPES = COUNT(related_types) };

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
    const char *kind = strcmp(event->subject, listing->subject) == 0
                           ? event_value_text(event->bytes, "kind", listing->call->arena)
                           : NULL;
    return kind != NULL && strcmp(kind, listing->kind) == 0;
}

/* Returns the members that accompany a record. */
static json_t *describe_listed(const struct listing *listing, const struct event *event,
                               const char *concerns)
{
    const struct model_scope *scope = &listing->scope;
    const bool back = listing->related && event->type == EVENT_DEPLOYMENT_ROLLED_BACK;

    return json_pack("{s:s, s:s*, s:s*}", "concerns", concerns, "from",
                     back ? model_scope_version(scope, &event->deployment.manifest_root) : NULL,
                     "to",
                     back ? model_scope_version(scope, &event->deployment.to_root) : NULL);
}

/* The record is copied as text, because its numbers can exceed the range of a json_t. */
static enum tally_err print_listed(struct listing *listing, struct bytes bytes,
                                   const struct event *event, const char *concerns)
{
    struct call *call = listing->call;
    json_t *row = describe_listed(listing, event, concerns);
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

static enum tally_err list_record(void *context, struct bytes bytes, bool *ret_stop)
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
            err = print_listed(listing, bytes, &event, concerns);
    }
    *ret_stop = listing->listed >= listing->limit || ++listing->examined >= EXAMINED_MAX;
    return err;
}

static void add_filter(struct listing *listing, uint32_t type, bool related,
                       struct newest_query *query)
{
    bool outside = false;

    for (size_t i = 0; i < RELATED_TYPES; i++) outside |= related && related_types[i] == type;
    listing->related |= outside;
    query->filters[query->filters_count++] =
        (struct newest_filter){outside ? NULL : listing->subject, type};
}

static enum tally_err add_filters(struct listing *listing, const char *types, bool related,
                                  struct newest_query *query)
{
    if (types == NULL) {
        add_filter(listing, 0, false, query);
        for (size_t i = 0; related && i < RELATED_TYPES; i++)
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
    struct mirror_reader *reader = NULL;
    enum tally_err err = model_scope_read(cluster_of(call->client), listing->subject,
                                          &listing->scope, &call->diag);

    if (err != TALLY_OK || json_object_size(listing->scope.undecided) == 0) return err;
    *ret_partial = api_mirror_current(call, &reader) != TALLY_OK;
    if (!*ret_partial)
        err = model_scope_complete(&listing->scope, &call->output, reader, &call->diag);
    mirror_reader_close(reader);
    return err;
}

/* {records: [{record, concerns, from, to}], next}, newest first. The parameters are:
 *   subject  lists this subject and those below it
 *   related  if set, adds the deployments and incidents of that model or version
 *   type     event types, separated by commas
 *   name     a text that the subject must contain
 *   kind     only events about exactly `subject` whose payload has this `kind`
 *   limit    the number of records, at most 200
 *   to       the `next` of the previous page, which is 0 on the last page
 * A page can be short or empty without being the last, because each has a bound on its work.
 * It has `partial` if it may lack incidents, because the mirror is not available. */
static enum tally_err models_records(struct call *call)
{
    struct listing listing = {.call = call,
                              .subject = call_text(call, "subject"),
                              .name = call_text(call, "name"),
                              .kind = call_text(call, "kind"),
                              .limit = call_number(call, "limit", MODELS_PAGE_MAX),
                              .out = call_stream(call, "application/json")};
    struct newest_query query = {
        .to = call_number(call, "to", 0), .visit = list_record, .context = &listing};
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
    model_scope_free(&listing.scope);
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

/* {ENVIRONMENT: {answer, request, rejection}} for `version` and the names in `environments`,
 * which are separated by commas. `answer` is the output of `tally check --json`. */
static enum tally_err models_states(struct call *call)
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

/* The `facts` of `version`, as in `tally pending --json`. */
static enum tally_err models_version(struct call *call)
{
    const char *version = NULL;
    json_t *facts = NULL;
    enum tally_err err = begin_version(call, &version);

    if (err == TALLY_OK)
        err = dossier_read(call->client, version, NULL, true, call->arena, &facts, &call->diag);
    return call_result(call, err, facts);
}

/* {inherited: [{subject, reason}]}: the findings of others that the data set `subject` has. */
static enum tally_err models_inherited(struct call *call)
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

/* ---- proofs ---------------------------------------------------------------------------- */

/* Finds the record that `index` or, without that, `event` names. */
static enum tally_err find_index(struct call *call, uint64_t *ret_index)
{
    const struct tally_get_result *result = NULL;
    struct tally_hash event;

    *ret_index = call_number(call, "index", UINT64_MAX);
    if (*ret_index != UINT64_MAX) return TALLY_OK;
    if (!call_hash(call, "event", &event))
        return call_fail(call, TALLY_E_INVALID,
                         "the request identifies no record; add index=N or event=HASH");
    const enum tally_err err =
        cluster_calls->event(call->client, event.bytes, &result, &call->diag);

    if (err == TALLY_OK) *ret_index = result->index;
    cluster_calls->free_result(result);
    return err;
}

/* `cosignatures` is the minimum number of cosignatures in the receipt. */
static enum tally_err answer_receipt(struct call *call)
{
    const uint32_t cosignatures = (uint32_t)call_number(call, "cosignatures", 0);
    const struct tally_prove_result *result = NULL;
    uint64_t index = 0;
    enum tally_err err = find_index(call, &index);

    if (err == TALLY_OK)
        err = cluster_calls->prove(call->client, index, cosignatures, PROVE_WAIT_MS, &result,
                                   &call->diag);
    if (err != TALLY_OK) return err;
    err = call_bytes(call, type_text, bytes_of(result->proof.data, result->proof.size));
    cluster_calls->free_result(result);
    return err;
}

/* Returns the proof of the count and hash of the records about exactly this subject. */
static enum tally_err answer_story(struct call *call)
{
    const struct tally_subject_result *result = NULL;
    enum tally_err err = tally_client_subject_proof(call->client, call_text(call, "subject"),
                                                    &result, &call->diag);

    if (err != TALLY_OK) return err;
    err = call_bytes(call, type_text, bytes_of(result->proof.data, result->proof.size));
    tally_client_result_free(result);
    return err;
}

/* Returns a consistency proof from the tree of the first `since` records to the newest
 * checkpoint: the proof's hashes, one per line, and a receipt under that checkpoint. */
static enum tally_err answer_growth(struct call *call)
{
    const struct tally_prove_query query = {
        .count = 1, .since = call_number(call, "since", 0), .wait_ms = PROVE_WAIT_MS};
    const struct tally_prove_result *result = NULL;
    const enum tally_err err =
        tally_client_prove_many(call->client, &query, &result, &call->diag);

    if (err != TALLY_OK) return err;
    FILE *out = call_stream(call, type_text);

    for (size_t i = 0; i < result->growth_count; i++)
        (void)fprintf(out, "%s\n", OUT_HEX(result->growth[i].bytes));
    (void)fwrite(result->proof.data, 1, result->proof.size, out);
    tally_client_result_free(result);
    return TALLY_OK;
}

/* Returns the server's trust file, so that the user need not find it. */
static enum tally_err answer_trust(struct call *call)
{
    const char *path = call->api->settings.cluster.trust_file;
    struct bytes trust = {0};
    const enum tally_err err = api_trust(call->api, call->arena, &trust, &call->diag);

    if (err == TALLY_OK) return call_bytes(call, type_text, trust);
    return path == NULL || disk_exists(path) ? err : TALLY_E_NOT_FOUND;
}

/* ---- the table ------------------------------------------------------------------------- */

#define QUERY(at, ...)                                                                         \
    {"GET", at, .access = ACCESS_FULL, .of_console = true, .handle = __VA_ARGS__}
#define OF_NODES(...)          QUERY(__VA_ARGS__, .asks_nodes = true)
#define WITH(...)              ROUTE_PARAMETERS(((const struct api_field[]){__VA_ARGS__}))
#define NEEDS(parameter, kind) {parameter, .type = (kind)}
#define MAY(parameter, kind)   {parameter, .type = (kind), .optional = true}
#define MAY_TEXT(parameter)    MAY(parameter, API_TEXT)
#define RECORD                 MAY("index", API_NUMBER), MAY("event", API_HASH)
#define FILTERS                MAY_TEXT("subject"), MAY_TEXT("type")

const struct route console_queries[] = {
    OF_NODES("/api/check", answer_check,
             WITH(MAY("root", API_HASH), MAY_TEXT("environment"), MAY_TEXT("version"))),
    OF_NODES("/api/deadlines", answer_deadlines),
    OF_NODES("/api/diff", reads_diff, WITH(MAY_TEXT("from"), NEEDS("to", API_TEXT))),
    QUERY("/api/explain", answer_explain, WITH(NEEDS("index", API_NUMBER))),
    OF_NODES("/api/fresh-log", answer_log, WITH(FILTERS, MAY("from", API_NUMBER))),
    OF_NODES("/api/growth", answer_growth, WITH(MAY("since", API_NUMBER))),
    OF_NODES("/api/inbox", answer_inbox, WITH(MAY_TEXT("principal"))),
    OF_NODES("/api/inherited", models_inherited, WITH(NEEDS("subject", API_TEXT))),
    OF_NODES("/api/ledger", answer_ledger),
    OF_NODES(
        "/api/log", answer_log,
        WITH(FILTERS, MAY("from", API_NUMBER), {"to", API_NUMBER, .optional = true, .min = 1})),
    OF_NODES("/api/names", answer_names),
    QUERY("/api/nodes", answer_nodes),
    QUERY("/api/pack/file", downloads_file, WITH(NEEDS("id", API_TEXT))),
    QUERY("/api/pack/start", downloads_start, WITH(NEEDS("subject", API_TEXT))),
    QUERY("/api/pack/state", downloads_state, WITH(NEEDS("id", API_TEXT))),
    OF_NODES("/api/pending", answer_pending, WITH(MAY_TEXT("principal"))),
    OF_NODES(
        "/api/receipt", answer_receipt,
        WITH(RECORD, {"cosignatures", API_NUMBER, .optional = true, .max = LIMIT_MEMBERS})),
    OF_NODES("/api/record", answer_record, WITH(RECORD)),
    OF_NODES("/api/records", models_records,
             WITH(FILTERS, MAY_TEXT("related"), MAY_TEXT("name"), MAY_TEXT("kind"),
                  {"limit", API_NUMBER, .optional = true, .max = MODELS_PAGE_MAX},
                  MAY("to", API_NUMBER))),
    OF_NODES("/api/review", reads_pending,
             WITH(MAY_TEXT("version"), MAY_TEXT("environment"), MAY_TEXT("principal"))),
    OF_NODES("/api/states", models_states,
             WITH(NEEDS("version", API_TEXT), MAY_TEXT("environments"))),
    OF_NODES("/api/status", reads_status, WITH(MAY_TEXT("environment"))),
    OF_NODES("/api/story", answer_story, WITH(NEEDS("subject", API_TEXT))),
    OF_NODES("/api/strict-status", answer_strict_status),
    OF_NODES("/api/subject", answer_subject, WITH(NEEDS("subject", API_TEXT))),
    QUERY("/api/trust", answer_trust),
    OF_NODES("/api/version", models_version, WITH(NEEDS("version", API_TEXT))),
    {0},
};
