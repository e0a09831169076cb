#include "server/console/models.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/limits.h"
#include "base/text/text.h"
#include "client/read/catalog.h"
#include "client/read/mistakes.h"
#include "client/read/newest.h"
#include "client/read/search.h"
#include "crypto/hash.h"
#include "formats/event/event_types.h"
#include "formats/event/event_values.h"
#include "formats/event/outcome.h"
#include "formats/record/record.h"
#include "formats/record/record_json.h"
#include "governance/rule_table/rules.h"
#include "governance/state/subject.h"
#include "log/cluster.h"
#include "log/mirror/mirror.h"
#include "output/out.h"
#include "program/allocated.h"
#include "report/report.h"
#include "review/dossier_json.h"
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

enum { PRELOADED_MAX = 128 }; /* versions; the others are looked up by their artifacts */

struct model_scope {
    struct call *call;
    struct arena *arena;
    const char *subject;  /* of the model or the version; not owned */
    struct json_t *roots; /* manifest root in hex -> its newest version in the model, or null */
    bool has_more;        /* the scope has versions that were not preloaded */
    struct event_terms terms; /* of the artifacts and the names of the preloaded ones */
    struct json_t *endpoints; /* unless `has_more`, the set of those where a version was live */
    struct json_t *incidents; /* incident/<id> -> the model or version that it concerns */
    struct json_t *mistakes;  /* the set of the retracted versions that were never approved */
    struct json_t *undecided; /* the incidents for which the records show no link */
    enum tally_err err;       /* of the first look-up that failed */
};

static enum tally_err scope_search(const struct model_scope *scope,
                                   const struct history_search *search, search_visit *visit)
{
    return search_each(cluster_of(scope->call->client), search, visit, &scope->call->diag);
}

/* No deployment was of one of these versions, although it may have had their artifact. */
static enum tally_err read_mistakes(struct model_scope *scope)
{
    const struct cluster cluster = cluster_of(scope->call->client);
    struct history retracted;
    enum tally_err err = mistakes_read(cluster, SUBJECT_TOP(scope->subject), scope->arena,
                                       &retracted, &scope->call->diag);

    for (uint32_t i = 0; err == TALLY_OK && i < retracted.count; i++) {
        const struct history_search approvals = {.subject = retracted.events[i].event.subject,
                                                 .types =
                                                     SEARCH_TYPES(EVENT_STAGE_TRANSITIONED)};
        const struct history_event *approval = NULL;

        err = search_first(cluster, &approvals, scope->arena, &approval, &scope->call->diag);
        if (approval == NULL) out_put(scope->mistakes, approvals.subject, json_true());
    }
    return err;
}

struct root_search {
    const struct tally_hash *root;
    const json_t *mistakes;
};

static bool has_root(void *context, const struct history_event *item)
{
    const struct root_search *search = context;

    return hash_equal(&event_own_artifact(&item->event)->manifest_root, search->root) &&
           json_object_get(search->mistakes, item->event.subject) == NULL;
}

/* Returns the version of the model that has this artifact, or NULL. */
static const char *model_scope_version(struct model_scope *scope, const struct tally_hash *root)
{
    const char *key = OUT_HEX(root->bytes);
    struct root_search wanted = {root, scope->mistakes};
    const struct history_search versions = {.subject = SUBJECT_TOP(scope->subject),
                                            .types = SEARCH_TYPES(EVENT_VERSION_REGISTERED),
                                            .terms = SEARCH_TERM(term_of_digest(root)),
                                            .accept = has_root,
                                            .context = &wanted};
    const struct history_event *found = NULL;

    if (scope->err == TALLY_OK && json_object_get(scope->roots, key) == NULL) {
        scope->err = search_first(cluster_of(scope->call->client), &versions, scope->arena,
                                  &found, &scope->call->diag);
        out_put(scope->roots, key,
                found == NULL ? json_null() : json_string(found->event.subject));
    }
    return json_string_value(json_object_get(scope->roots, key));
}

/* Returns the version that has this artifact, if that version is in the scope. */
static const char *version_within(struct model_scope *scope, const struct tally_hash *root)
{
    const char *version =
        scope->has_more
            ? model_scope_version(scope, root)
            : json_string_value(json_object_get(scope->roots, OUT_HEX(root->bytes)));

    return version != NULL && text_is_below(version, scope->subject) ? version : NULL;
}

static enum tally_err take_endpoint(void *context, const struct history_event *item,
                                    bool *ret_stop)
{
    const struct model_scope *scope = context;

    *ret_stop = false;
    out_put(scope->endpoints, item->event.subject, json_true());
    return TALLY_OK;
}

/* If several versions have one artifact, the version that is the scope takes precedence. */
static enum tally_err read_roots(struct model_scope *scope)
{
    const struct history_search versions = {scope->subject,
                                            .types = SEARCH_TYPES(EVENT_VERSION_REGISTERED)};
    struct history history = {0};
    const enum tally_err err =
        search_add(cluster_of(scope->call->client), &versions, PRELOADED_MAX, scope->arena,
                   &history, &scope->has_more, &scope->call->diag);

    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++) {
        const struct event *event = &history.events[i].event;
        const struct tally_hash *root = &event_own_artifact(event)->manifest_root;

        if (json_object_get(scope->mistakes, event->subject) != NULL) continue;
        out_set_text(scope->roots, OUT_HEX(root->bytes), event->subject);
        event_terms_add(&scope->terms, scope->arena, term_of_digest(root));
        event_terms_add(&scope->terms, scope->arena, term_of_text(event->subject));
    }
    return err;
}

static enum tally_err read_endpoints(struct model_scope *scope)
{
    struct history_search search = {.types = SEARCH_TYPES(EVENT_DEPLOYMENT_ACTIVATED),
                                    .terms = &scope->terms,
                                    .context = scope};
    const enum tally_err err = scope_search(scope, &search, take_endpoint);

    search.types = SEARCH_TYPES(EVENT_DEPLOYMENT_ROLLED_BACK);
    return err == TALLY_OK ? scope_search(scope, &search, take_endpoint) : err;
}

/* The search for what was live at an endpoint. The newest event about an artifact decides. */
struct live_search {
    struct model_scope *scope;
    json_t *decided;      /* the set of the manifest roots that such an event had */
    const char *concerns; /* the live version in the scope, or the scope if there are several */
};

static void note_live(struct live_search *search, const struct tally_hash *root, bool is_live)
{
    if (json_object_get(search->decided, OUT_HEX(root->bytes)) != NULL) return;
    out_put(search->decided, OUT_HEX(root->bytes), json_true());
    const char *version = is_live ? version_within(search->scope, root) : NULL;

    if (version != NULL)
        search->concerns = search->concerns == NULL ? version : search->scope->subject;
}

static enum tally_err take_deployment(void *context, const struct history_event *item,
                                      bool *ret_stop)
{
    struct live_search *search = context;
    const struct event *event = &item->event;
    const bool activates = event->type == EVENT_DEPLOYMENT_ACTIVATED;

    if (event->type == EVENT_DEPLOYMENT_ROLLED_BACK)
        note_live(search, &event->deployment.to_root, true);
    note_live(search, &event->deployment.manifest_root, activates);
    *ret_stop = (activates && event->deployment.mode == 0) ||
                search->concerns == search->scope->subject;
    return search->scope->err;
}

/* An incident concerns the whole model if several of its versions were live at the endpoint. */
static enum tally_err add_at_endpoint(struct model_scope *scope,
                                      const struct history_event *opened)
{
    struct live_search live = {.scope = scope};
    const struct history_search earlier = {.subject = opened->event.incident.about,
                                           .types = SEARCH_TYPES(EVENT_DEPLOYMENT_ACTIVATED,
                                                                 EVENT_DEPLOYMENT_ROLLED_BACK,
                                                                 EVENT_DEPLOYMENT_RETIRED),
                                           .to = opened->index,
                                           .context = &live};

    if (!scope->has_more && json_object_get(scope->endpoints, earlier.subject) == NULL)
        return TALLY_OK;
    live.decided = json_object();
    const enum tally_err err = scope_search(scope, &earlier, take_deployment);

    out_set_text(scope->incidents, opened->event.subject, live.concerns);
    json_decref(live.decided);
    return err;
}

static enum tally_err read_incidents(struct model_scope *scope, struct call *call)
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
            err = add_at_endpoint(scope, &history.events[i]); /* else the state decides */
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
    /* No incident is linked to a model through one of these alone. */
    static const enum event_type skipped[] = {
        EVENT_EVALUATION_RECORDED,  EVENT_MONITORING_REPORTED, EVENT_RUN_STARTED,
        EVENT_RUN_COMPLETED,        EVENT_APPROVAL_REQUESTED,  EVENT_APPROVAL_GRANTED,
        EVENT_DEPLOYMENT_ACTIVATED, EVENT_VERSION_RETIRED,     0};
    static const struct report_kind without_rows = {.types = no_types,
                                                    .interval_types = skipped};
    const char *incident;
    json_t *unused;
    struct report report;
    struct report_scope *found = &report.scopes[REPORT_MODEL];
    enum tally_err err = report_open(&call->output, &without_rows, &report);

    report.has_from = true; /* the interval is empty, so none of those is read */
    report.from_ms = UINT64_MAX;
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
static const char *model_scope_find(struct model_scope *scope, const struct event *event)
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

/* The events that jobs repeat without end. */
static const enum event_type routine_types[] = {
    EVENT_EVALUATION_RECORDED, EVENT_ATTESTATION_ATTACHED, EVENT_MONITORING_REPORTED,
    EVENT_OPLOG_ANCHORED,      EVENT_DEPLOYMENT_OBSERVED,  EVENT_DEPLOYMENT_STARTED,
    EVENT_DEPLOYMENT_ACTIVATED};

static bool is_routine(enum event_type type)
{
    for (size_t i = 0; i < COUNT(routine_types); i++)
        if (routine_types[i] == type) return true;
    return false;
}

static bool is_failure(const struct event *event)
{
    return (event->type == EVENT_EVALUATION_RECORDED &&
            event->judged.verdict == RESULT_FAILED) ||
           (event->type == EVENT_ATTESTATION_ATTACHED &&
            event->judged.verdict == ATTESTATION_FAILED);
}

struct listing {
    struct call *call;
    struct arena *arena;                      /* of the filters and the scope */
    const char *subject, *name, *kind, *only; /* each may be NULL */
    bool related;                             /* a filter needs `scope` */
    struct model_scope scope;
    uint64_t limit, listed, examined;
    FILE *out;
};

static bool is_wanted(const struct listing *listing, const struct event *event)
{
    if (listing->name != NULL && strstr(event->subject, listing->name) == NULL) return false;
    if (text_same(listing->only, "decisions") && is_routine(event->type)) return false;
    if (text_same(listing->only, "failures") && !is_failure(event)) return false;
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
    struct model_scope *scope = &listing->scope;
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

    arena_reset(call->arena);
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
    return err == TALLY_OK ? listing->scope.err : err;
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

/* Narrows the only filter to what the parameter `only` selects. */
static enum tally_err select_only(const struct listing *listing, struct newest_filter *filter)
{
    const bool failures = strcmp(listing->only, "failures") == 0;
    struct event_terms types = {0};

    if ((!failures && strcmp(listing->only, "decisions") != 0) || listing->subject == NULL ||
        listing->related || filter->type != 0)
        return call_fail(listing->call, TALLY_E_INVALID,
                         "'only' must be decisions or failures, requires 'subject', and "
                         "excludes 'type' and 'related'");
    for (uint32_t i = 0; i < EVENT_TYPES_COUNT; i++) {
        const enum event_type type = event_types[i]->type;

        if (failures ? type == EVENT_EVALUATION_RECORDED || type == EVENT_ATTESTATION_ATTACHED
                     : !is_routine(type))
            event_terms_add(&types, listing->arena, type);
    }
    const enum tally_err err = newest_encode_list(&types, listing->arena, &filter->types);

    if (err != TALLY_OK || !failures) return err;
    return newest_encode_list(SEARCH_TERM(term_of_text(TERM_FAILED)), listing->arena,
                              &filter->terms);
}

/* Lets the node skip the records of other artifacts and of other incidents. The term of the
 * scope's own name keeps a list from being empty, which would select everything. */
static enum tally_err add_terms(struct listing *listing, struct newest_query *query)
{
    struct model_scope *scope = &listing->scope;
    struct tally_hash root;
    const bool by_root = call_hash(listing->call, "root", &root);
    const char *incident = NULL;
    json_t *unused = NULL;
    enum tally_err err = TALLY_OK;

    if (listing->related)
        event_terms_add(&scope->terms, scope->arena, term_of_text(scope->subject));
    json_object_foreach(scope->incidents, incident, unused)
    {
        event_terms_add(&scope->terms, scope->arena, term_of_text(incident));
    }
    for (uint32_t i = 0; i < query->filters_count && err == TALLY_OK; i++) {
        struct newest_filter *filter = &query->filters[i];

        if (by_root && filter->type != 0)
            err = newest_encode_list(SEARCH_TERM(term_of_digest(&root)), listing->arena,
                                     &filter->terms);
        else if (listing->related && filter->subject == NULL &&
                 (!scope->has_more || text_begins(event_type_name(filter->type), "incident.")))
            err = newest_encode_list(&scope->terms, listing->arena, &filter->terms);
    }
    return err;
}

/* The pages about a model must work without the mirror, which takes a while to build. */
static enum tally_err read_scope(struct listing *listing, bool *ret_partial)
{
    struct call *call = listing->call;
    struct model_scope *scope = &listing->scope;

    *scope = (struct model_scope){.call = call,
                                  .arena = listing->arena,
                                  .subject = listing->subject,
                                  .roots = call_keep(call, json_object()),
                                  .endpoints = call_keep(call, json_object()),
                                  .incidents = call_keep(call, json_object()),
                                  .mistakes = call_keep(call, json_object()),
                                  .undecided = call_keep(call, json_object())};
    arena_remove_limit(call->arena); /* the history of a model has no limit */
    enum tally_err err = read_mistakes(scope);

    if (err == TALLY_OK) err = read_roots(scope);
    if (err == TALLY_OK && !scope->has_more) err = read_endpoints(scope);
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
                              .only = call_text(call, "only"),
                              .limit = call_number(call, "limit", MODELS_PAGE_MAX),
                              .out = call_stream(call, "application/json")};
    struct newest_query query = {.to = call_number(call, "to", 0),
                                 .first_page = (uint32_t)listing.limit,
                                 .visit = visit,
                                 .context = &listing};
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
    listing.arena = arena_or_stop();
    enum tally_err err = add_filters(&listing, call_text(call, "type"), related, &query);
    if (err == TALLY_OK && listing.only != NULL) err = select_only(&listing, query.filters);
    if (err == TALLY_OK && listing.related) err = read_scope(&listing, &partial);
    if (err == TALLY_OK) err = add_terms(&listing, &query);
    (void)fputs("{\"records\":[", listing.out);
    if (err == TALLY_OK)
        err = newest_read(cluster_of(call->client), &query, &next, &call->diag);
    (void)fprintf(listing.out, "],\"next\":%llu%s}\n", (unsigned long long)next,
                  partial ? ",\"partial\":true" : "");
    arena_close(listing.arena);
    return err;
}

/* ---- version --------------------------------------------------------------------------- */

/* Describes one version, with its state in each environment and its inputs, or one data set. */

static enum tally_err begin_version(struct call *call, const char **ret_version)
{
    arena_remove_limit(call->arena); /* the history of a version has no limit */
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
    const struct records records = {cluster_of(call->client), call->arena, &call->diag};
    struct dossier *dossier = NULL;
    enum tally_err err = begin_version(call, &version);

    if (err == TALLY_OK)
        err = dossier_read(records, version, NULL, true, call->region, &dossier);
    return call_result(call, err, dossier == NULL ? NULL : dossier_json(dossier));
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
