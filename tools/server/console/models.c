#include "server/console/models.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "auditor/log/cluster.h"
#include "auditor/review/dossier_json.h"
#include "auditor/review/input_evidence.h"
#include "auditor/review/review_json.h"
#include "auditor/status/answer.h"
#include "auditor/status/live_reader.h"
#include "base/count.h"
#include "base/limits.h"
#include "base/text/text.h"
#include "client/read/catalog_json.h"
#include "client/read/newest.h"
#include "client/read/releases.h"
#include "client/read/search.h"
#include "formats/event/event_types.h"
#include "formats/event/event_values.h"
#include "formats/event/outcome.h"
#include "formats/record/record.h"
#include "formats/record/record_json.h"
#include "governance/rule_table/rules.h"
#include "output/out.h"
#include "server/console/model_scope.h"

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
           event_attestation_failed(event);
}

struct listing {
    struct call *call;
    struct arena *arena;                      /* of the filters */
    struct region *scratch;                   /* for one record */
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
           text_same(event_value_text(event->bytes, "kind", region_arena(listing->scratch)),
                     listing->kind);
}

/* The record is copied as text, because its numbers can exceed the range of a json_t. */
static enum tally_err print(struct listing *listing, struct bytes bytes,
                            const struct event *event, const char *concerns)
{
    struct call *call = listing->call;
    struct model_scope *scope = &listing->scope;
    struct arena *scratch = region_arena(listing->scratch);
    const bool back = listing->related && event->type == EVENT_DEPLOYMENT_ROLLED_BACK;
    json_t *row =
        json_pack("{s:s, s:s*, s:s*}", "concerns", concerns, "from",
                  back ? model_scope_version(scope, &event->deployment.manifest_root) : NULL,
                  "to", back ? model_scope_version(scope, &event->deployment.to_root) : NULL);
    struct bytes json = {0};
    enum tally_err err =
        row == NULL ? TALLY_E_NO_MEMORY
                    : record_json_encode(bytes, false, rule_name, scratch, &json, &call->diag);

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
    struct arena *scratch = region_arena(listing->scratch);
    struct record record;
    struct event event;

    region_reset(listing->scratch);
    enum tally_err err = record_decode(bytes, scratch, &record, &call->diag);
    if (err == TALLY_OK && record.kind == RECORD_EVENT) {
        err = record_event(&record, scratch, &event, &call->diag);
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
    bool outside = related && type == EVENT_MONITORING_REPORTED;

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

/* Does every record of this filter that concerns the scope have one of the scope's terms? */
static bool has_scope_terms(const struct listing *listing, const struct newest_filter *filter)
{
    if (!listing->related || filter->subject != NULL) return false;
    return !listing->scope.has_more || text_begins(event_type_name(filter->type), "incident.");
}

/* Lets the node skip the records of other artifacts and of other incidents. */
static enum tally_err add_terms(const struct listing *listing, struct newest_query *query)
{
    struct tally_hash root;
    const bool by_root = call_hash(listing->call, "root", &root);
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < query->filters_count && err == TALLY_OK; i++) {
        struct newest_filter *filter = &query->filters[i];

        if (by_root && filter->type != 0)
            err = newest_encode_list(SEARCH_TERM(term_of_digest(&root)), listing->arena,
                                     &filter->terms);
        else if (has_scope_terms(listing, filter))
            err = newest_encode_list(&listing->scope.terms, listing->arena, &filter->terms);
    }
    return err;
}

enum tally_err models_records(struct call *call)
{
    struct listing listing = {.call = call,
                              .arena = region_arena(call->region),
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

    if (listing.subject != NULL && !event_scope_valid(listing.subject))
        return call_fail(call, TALLY_E_INVALID,
                         "this is not a valid name of a model or a version");
    if ((related || listing.kind != NULL) &&
        (listing.subject == NULL || !text_begins(listing.subject, "model/")))
        return call_fail(call, TALLY_E_INVALID,
                         "'related' and 'kind' require a model or a version as 'subject'");
    listing.scratch = region_open();
    enum tally_err err = add_filters(&listing, call_text(call, "type"), related, &query);
    if (err == TALLY_OK && listing.only != NULL) err = select_only(&listing, query.filters);
    if (err == TALLY_OK && listing.related)
        err = model_scope_read(call, listing.subject, &listing.scope);
    if (err == TALLY_OK) err = add_terms(&listing, &query);
    (void)fputs("{\"records\":[", listing.out);
    if (err == TALLY_OK)
        err = newest_read(cluster_of(call->client), &query, &next, &call->diag);
    (void)fprintf(listing.out, "],\"next\":%llu%s}\n", (unsigned long long)next,
                  listing.scope.is_partial ? ",\"partial\":true" : "");
    region_close(listing.scratch);
    return err;
}

/* ---- what was live --------------------------------------------------------------------- */

enum tally_err models_live_then(struct call *call)
{
    struct live_reader reader = {.cluster = cluster_of(call->client),
                                 .endpoint = call_text(call, "endpoint"),
                                 .region = call->region,
                                 .diag = &call->diag};
    const struct live_moment moment = {.to = call_number(call, "to", 0),
                                       .time_ms = call_number(call, "time_ms", 0)};
    struct service_list live;

    if (event_subject_kind(reader.endpoint, NULL) != SUBJECT_ENDPOINT)
        return call_fail(call, TALLY_E_INVALID, "'endpoint' must have the form endpoint/NAME");
    enum tally_err err = live_reader_at(&reader, moment, &live);
    json_t *versions = json_array();

    for (uint32_t i = 0; i < live.count && err == TALLY_OK; i++) {
        const char *version = live.items[i]->version;

        if (version == NULL) continue;
        if (json_array_append_new(versions, json_string(version)) != 0) err = TALLY_E_NO_MEMORY;
    }
    return call_result(call, err, json_pack("{s:o}", "versions", versions));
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

static enum tally_err add_state(struct call *call, const char *version,
                                const struct catalog_state *state, json_t *states)
{
    const struct tally_question question = {
        .check = {.version = version, .environment = state->environment}};
    const struct tally_answer *answer = NULL;
    const enum tally_err err =
        cluster_calls->answer(call->client, &question, &answer, &call->diag);

    if (answer == NULL) return err;
    const struct tally_gate_result result = answer_of_node(answer);
    json_t *object = json_pack("{s:o}", "answer", answer_json(&result, NULL));

    cluster_calls->free_result(answer);
    object = out_extended(object, catalog_reviews_json(state));
    if (json_object_set_new(states, state->environment, object) != 0) return TALLY_E_NO_MEMORY;
    return TALLY_OK;
}

static enum tally_err add_thresholds(struct call *call, const char *version,
                                     const char *environment, json_t *state)
{
    const struct tally_approvals_query query = {.version = version, .environment = environment};
    const struct tally_approvals_result *result = NULL;
    const enum tally_err err =
        cluster_calls->approvals(call->client, &query, &result, &call->diag);

    if (err != TALLY_OK) return err;
    /* The last entry describes the version in that environment, without a request. */
    if (result->metrics != NULL && result->approvals_count > 0) {
        const struct tally_approval_metrics *all =
            &result->metrics[result->approvals_count - 1];

        for (size_t i = 0; i < all->count; i++)
            if (all->items[i].threshold[0] != '\0')
                out_append(state, "thresholds", review_metric_json(&all->items[i]));
    }
    cluster_calls->free_result(result);
    return TALLY_OK;
}

static void add_environment(struct catalog_version *version, const char *name,
                            struct region *region)
{
    for (size_t i = 0; i < version->states_count; i++)
        if (text_same(version->states[i].environment, name)) return;
    const struct catalog_state state = {.environment = region_strdup(region, name)};

    REGION_APPEND(region, version->states, version->states_count, state);
}

enum tally_err models_states(struct call *call)
{
    const char *names = call_text(call, "environments");
    char name[LIMIT_SUBJECT_SIZE + 1];
    struct catalog_version version = {0};
    json_t *states = json_object();
    enum tally_err err = begin_version(call, &version.subject);

    while (text_part(&names, name, sizeof name)) add_environment(&version, name, call->region);
    if (err == TALLY_OK)
        err = catalog_add_reviews(cluster_of(call->client), &version, call->arena, &call->diag);
    for (size_t i = 0; i < version.states_count && err == TALLY_OK; i++) {
        const char *environment = version.states[i].environment;

        err = add_state(call, version.subject, &version.states[i], states);
        if (err == TALLY_OK && call_number(call, "thresholds", 0) != 0)
            err = add_thresholds(call, version.subject, environment,
                                 json_object_get(states, environment));
    }
    return call_result(call, err, states);
}

/* ---- facts ---- */

enum tally_err models_version(struct call *call)
{
    const char *version = NULL;
    const struct records records = {
        .cluster = cluster_of(call->client), .arena = call->arena, .diag = &call->diag};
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

enum tally_err models_input_evidence(struct call *call)
{
    const char *subject = call_text(call, "subject");
    const enum event_subject_kind kind =
        subject == NULL ? SUBJECT_NONE : event_subject_kind(subject, NULL);
    const struct records records = {
        .cluster = cluster_of(call->client), .arena = call->arena, .diag = &call->diag};
    struct dossier_evidence evidence;

    if (kind != SUBJECT_DATASET && kind != SUBJECT_BASE)
        return call_fail(call, TALLY_E_INVALID,
                         "'subject' must have the form dataset/NAME or base/NAME");
    const enum tally_err err = input_evidence_read(records, subject, call->region, &evidence);

    if (err != TALLY_OK) return err;
    json_t *object = json_object();

    input_evidence_put_json(object, &evidence);
    return call_result(call, err, object);
}

enum tally_err models_undone_releases(struct call *call)
{
    static const enum event_type types[] = {EVENT_VERSION_QUARANTINED, EVENT_VERSION_RELEASED,
                                            EVENT_DATASET_QUARANTINED, EVENT_DATASET_RELEASED,
                                            EVENT_BASE_MODEL_STATUS};
    const char *subject = call_text(call, "subject");

    if (subject != NULL && !event_scope_valid(subject))
        return call_fail(call, TALLY_E_INVALID,
                         "'subject' must name a version, a data set or a base");
    json_t *indexes = json_array();
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < COUNT(types) && err == TALLY_OK; i++) {
        struct history undone;

        err = releases_read_undone(cluster_of(call->client), types[i], subject, call->arena,
                                   &undone, &call->diag);
        for (uint32_t k = 0; k < undone.count; k++)
            out_push(indexes, json_integer((json_int_t)undone.events[k].index));
    }
    return call_result(call, err, json_pack("{s:o}", "indexes", indexes));
}
