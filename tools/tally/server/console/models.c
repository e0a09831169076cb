#include "server/console/models.h"

#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/limits.h"
#include "base/text/text.h"
#include "client/read/catalog.h"
#include "formats/event/event_types.h"
#include "formats/event/event_values.h"
#include "formats/record/record.h"
#include "formats/record/record_json.h"
#include "governance/rule_table/rules.h"
#include "log/cluster.h"
#include "review/dossier.h"
#include "server/api/api_mirror.h"
#include "server/console/model_scope.h"
#include "status/answer.h"
#include "status/newest.h"

/* ---- records --------------------------------------------------------------------------- */

/* Lists the records of a model or a version, from the newest to the oldest. */

enum { EXAMINED_MAX = 10000 };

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
static json_t *describe(const struct listing *listing, const struct event *event,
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
static enum tally_err print(struct listing *listing, struct bytes bytes,
                            const struct event *event, const char *concerns)
{
    struct call *call = listing->call;
    json_t *row = describe(listing, event, concerns);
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
    while (types != NULL && types[0] != '\0') {
        const size_t size = strcspn(types, ",");
        char name[64];

        (void)snprintf(name, sizeof name, "%.*s", (int)size, types);
        const struct event_type_info *info = event_type_named(name);
        if (info == NULL || query->filters_count == NEWEST_FILTERS_MAX)
            return call_fail(listing->call, TALLY_E_INVALID,
                             "'type' must list at most 32 known event types");
        add_filter(listing, (uint32_t)info->type, related, query);
        types += size + (types[size] == ',');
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

enum tally_err models_states(struct call *call)
{
    const char *names = call_text(call, "environments"), *version = NULL;
    json_t *states = json_object();
    enum tally_err err = begin_version(call, &version);

    while (err == TALLY_OK && names != NULL && names[0] != '\0') {
        const size_t size = strcspn(names, ",");
        char name[LIMIT_SUBJECT_SIZE + 1];

        (void)snprintf(name, sizeof name, "%.*s", (int)size, names);
        err = add_answer(call, version, name, states);
        names += size + (names[size] == ',');
    }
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
