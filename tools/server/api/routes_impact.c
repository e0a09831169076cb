/* The route that lists what uses an input, with the schema of report/impact/impact.h. */
#include <jansson.h>

#include "auditor/report/impact/impact_json.h"
#include "base/text/text.h"
#include "governance/state/subject.h"
#include "output/out.h"
#include "server/api/list_cursor.h"
#include "server/api/reads.h"
#include "server/api/schemas.h"

SCHEMA(edge, "ImpactEdge", "A step from a subject to something that it uses.",
       TEXT("from", "The user."), TEXT("to", "What it uses."),
       TEXT("how", "This is base, trained_on, source, derived_from, inherited, same_weights, "
                   "shares_data, run, code, same_code or tested_on. In a graph, indirect "
                   "stands for several steps."),
       TEXT("text", "The same as words that stand between the two subjects."));
SCHEMA(node, "ImpactNode", "A subject in a lineage graph.", TEXT("id", "The subject."),
       TEXT("kind", "This is base, dataset, code, run or version."),
       TEXT("role", "This is subject, input (of the subject), user (an item of this page) or "
                    "between (on the path of a user)."),
       FLAG("serving", "It is a version that is serving."));
SCHEMA(graph_schema, "ImpactGraph", "The subject's inputs, and the paths of this page's items.",
       LIST("nodes", &node, "At most 250 subjects."), LIST("edges", &edge, "Their links."),
       FLAG("cut", "Inputs or users are missing, because they did not fit or are on other "
                   "pages."));
SCHEMA(place, "ImpactPlace", "A place at which a version is serving.",
       TEXT("environment", "The name of its environment."),
       TEXT("name", "This is endpoint/NAME or model/NAME@ALIAS."),
       TEXT("how", "This is live, rollout, observed or alias."),
       TIME("last_confirmed", "For an observation, the time of its newest record.", OR_NULL),
       TIME("observation_overdue_since",
            "Since when that observation is overdue. It is then unknown whether it runs.",
            OR_NULL));
SCHEMA(
    user_schema, "ImpactUser", "A version that uses the subject.",
    TEXT("version", "The version."), TEXT("model", "Its model."),
    NUMBER("index", "The record that registered it."),
    HASH("manifest_root", "The root of its artifact."),
    TEXT("link", "This is declared, by_maker (a maker of the weights named the input "
                 "elsewhere, before this registration) or by_others."),
    TEXT("relation",
         "This is null if the subject is an input. It is retracted if only a retracted "
         "registration says so, retracted_weights if the version has or builds on the weights "
         "of such a version, and tested if it was only tested on the data.",
         OR_NULL),
    TEXT("use", "The path as a sentence."),
    LIST("path", &edge, "The steps from the version to the subject."),
    LIST("serving", &place, "Where it is serving."),
    LIST("answers", &environment_answer_schema,
         "One for each environment in which it is serving or was ever approved."));
SCHEMA(stop_schema, "ImpactStop",
       "The listed versions that serve but may not run for one reason.",
       TEXT("reason", "The reason of their answers."),
       NUMBER("versions", "How many versions have it."),
       NUMBER("models", "How many models those belong to."));
SCHEMA(relations, "ImpactRelations", "How many items have each relation.",
       NUMBER("input", "The subject is an input."),
       NUMBER("retracted", "A retracted registration says so."),
       NUMBER("retracted_weights", "They have or build on the weights of such a version."),
       NUMBER("tested", "They were only tested on the data."));
SCHEMA(impact_schema, "Impact", "The versions that use a subject.", LIST_FIELDS(&user_schema),
       TEXT("subject", "The subject."), TIME("time", "The time of the answers."),
       NUMBER("total", "The number of items on all pages."),
       NUMBER("serving_total", "How many of those are serving."),
       PART("relations", &relations, "The parts of `total`."),
       LIST("stops", &stop_schema,
            "The serving items that may not run. Only a first page has this.", MAYBE),
       PART("graph", &graph_schema, "The lineage graph."));

/* An empty list for a mistyped name would look as if nothing used the input. */
static enum tally_err require_registered(struct call *call, const struct impact_query *query)
{
    struct subject_state state;
    bool found = false;
    const enum tally_err err =
        subject_state_find(replay_entries(query->replay, &call->diag), query->subject,
                           strlen(query->subject), &found, &state);

    if (err != TALLY_OK || (found && state.registered)) return err;
    return call_fail(call, TALLY_E_NOT_FOUND, "%s %s", query->subject,
                     call_text(call, "at") == NULL ? "is not registered"
                                                   : "was not registered at that time");
}

/* Responds with the graph of the subject's inputs alone. */
static enum tally_err respond_lineage(struct call *call, const struct list_cursor *cursor,
                                      struct impact *impact)
{
    struct impact_graph graph;
    const enum tally_err err = impact_graph_read(impact, NULL, 0, call->region, &graph);

    if (err != TALLY_OK) return err;
    json_t *response = json_pack("{s:o, s:o}", "time", out_json_time(cursor->time_ms), "graph",
                                 impact_graph_json(&graph));

    return list_respond(call, cursor, 0, response);
}

struct page {
    struct impact_item *items;
    uint32_t count;
    struct impact_graph graph; /* with the paths of those items */
    uint64_t next;             /* the position of the next page; 0: none follows */
};

static enum tally_err read_page(struct impact *impact, const struct list_cursor *cursor,
                                struct region *region, struct page *page)
{
    uint64_t at = cursor->position;

    for (; at < impact->count && page->count < cursor->limit; at++) {
        struct impact_item *item = REGION_PUSH(region, page->items, page->count);
        const enum tally_err err =
            impact_describe(impact, &impact->users[at], cursor->time_ms, region, item);

        if (err != TALLY_OK) return err;
    }
    page->next = at < impact->count ? at : 0;
    return impact_graph_read(impact, page->items, page->count, region, &page->graph);
}

/* ---- totals ---- */

struct stop {
    text_set versions, models;
};
typedef MAP_OF(struct stop) stop_map; /* by reason */

/* Returns the answer if the version serves in its environment and may not run, or else NULL. */
static const struct tally_answer *refusal_of(const struct impact_item *item,
                                             const struct impact_answer *answer)
{
    if (answer->answer->check.answer == TALLY_OK) return NULL;
    for (uint32_t i = 0; i < item->serving.count; i++)
        if (text_same(item->serving.items[i].environment, answer->environment))
            return answer->answer;
    return NULL;
}

/* Adds a user to the stops, and says whether it has one. */
static enum tally_err note_stops(struct impact *impact, const struct impact_user *user,
                                 uint64_t time_ms, struct region *region, stop_map *stops,
                                 bool *ret_refused)
{
    *ret_refused = false;
    if (!user->serving) return TALLY_OK;
    struct region *scratch = region_open();
    struct impact_item item;
    const enum tally_err err = impact_describe(impact, user, time_ms, scratch, &item);

    for (uint32_t i = 0; err == TALLY_OK && i < item.answers_count; i++) {
        const struct tally_answer *answer = refusal_of(&item, &item.answers[i]);

        if (answer == NULL) continue;
        struct stop *found = REGION_MAP_PUT(region, stops, answer->reason);

        (void)text_set_add(region, &found->versions, user->version);
        (void)text_set_add(region, &found->models, SUBJECT_TOP(user->version));
        *ret_refused = true;
    }
    region_close(scratch);
    return err;
}

static json_t *stops_json(const stop_map *stops)
{
    json_t *list = json_array();

    MAP_EACH (stops, each)
        out_push_pack(list, "{s:s, s:o, s:o}", "reason", map_key(each), "versions",
                      out_json_number(each->versions.map.count), "models",
                      out_json_number(each->models.map.count));
    return list;
}

static const char *relation_name(enum impact_relation relation)
{
    return relation == IMPACT_BY_INPUT ? "input" : impact_relation_words[relation];
}

static json_t *relations_json(const struct impact *impact)
{
    uint64_t counts[IMPACT_RELATIONS] = {0};
    json_t *object = json_object();

    for (uint32_t i = 0; i < impact->count; i++) counts[impact->users[i].relation]++;
    for (enum impact_relation each = 0; each < IMPACT_RELATIONS; each++)
        out_put(object, relation_name(each), out_json_number(counts[each]));
    return object;
}

/* Removes the users that the parameter `only` excludes. The stops need an answer for each
 * serving user, so a later page finds them only if it must select by them. */
static enum tally_err select_users(struct call *call, const struct list_cursor *cursor,
                                   struct impact *impact, stop_map *stops)
{
    const char *only = call_text(call, "only");
    const bool wants_refused = text_same(only, "refused");
    const uint32_t count = impact->count;
    enum tally_err err = TALLY_OK;

    impact->count = impact->serving_count = 0;
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        const struct impact_user each = impact->users[i];
        bool is_refused = false;

        if (only != NULL && !wants_refused && !text_same(only, relation_name(each.relation)))
            continue;
        if (wants_refused || cursor->position == 0)
            err = note_stops(impact, &each, cursor->time_ms, call->region, stops, &is_refused);
        if (wants_refused && !is_refused) continue;
        impact->users[impact->count++] = each;
        impact->serving_count += each.serving;
    }
    return err;
}

/* ---- the route ---- */

static enum tally_err respond_users(struct call *call, const struct list_cursor *cursor,
                                    struct impact *impact)
{
    struct page page = {.count = 0};
    stop_map stops = {0};
    enum tally_err err = select_users(call, cursor, impact, &stops);

    if (err == TALLY_OK) err = read_page(impact, cursor, call->region, &page);
    if (err != TALLY_OK) return err;
    json_t *items = json_array();

    for (uint32_t i = 0; i < page.count; i++)
        items = out_extended(items, impact_item_json(&page.items[i]));
    if (items == NULL) return TALLY_E_NO_MEMORY;
    json_t *response = json_object();

    out_put(response, "subject", json_string(impact->query.subject));
    out_put(response, "time", out_json_time(cursor->time_ms));
    out_put(response, "total", out_json_number(impact->count));
    out_put(response, "serving_total", out_json_number(impact->serving_count));
    out_put(response, "relations", relations_json(impact));
    if (cursor->position == 0) out_put(response, "stops", stops_json(&stops));
    out_put(response, "items", items);
    out_put(response, "graph", impact_graph_json(&page.graph));
    return list_respond(call, cursor, page.next, response);
}

static enum tally_err answer(struct call *call, bool without_users)
{
    struct ran_code ran_code = {.region = call->region};
    struct tested_on tested_on = {.region = call->region};
    struct impact_query query = {.subject = call_text(call, "subject"),
                                 .ran_code = &ran_code,
                                 .tested_on = &tested_on,
                                 .diag = &call->diag,
                                 .without_users = without_users};
    struct impact impact = {.count = 0};
    struct list_cursor cursor;

    if (!impact_accepts(query.subject))
        return call_fail(call, TALLY_E_INVALID,
                         "the parameter 'subject' is not an input; use base/NAME, "
                         "dataset/NAME, code/NAME or model/NAME/version/VERSION");
    enum tally_err err = list_open(call, &cursor);

    query.replay = call->replay;
    query.reader = call->reader;
    if (err == TALLY_OK) err = require_registered(call, &query);
    if (err == TALLY_OK && !without_users) {
        struct needs needs;

        needs_open(call->reader, cursor.size, &call->diag, &needs);
        if (event_subject_kind(query.subject, NULL) == SUBJECT_CODE)
            impact_code_read(&needs, query.replay, query.subject, &ran_code);
        tested_on_read(&needs, query.replay, query.subject, &tested_on);
        err = needs.err;
        needs_close(&needs);
    }
    if (err == TALLY_OK) err = impact_open(&query, &impact);
    if (err == TALLY_OK)
        err = without_users ? respond_lineage(call, &cursor, &impact)
                            : respond_users(call, &cursor, &impact);
    impact_close(&impact);
    return err;
}

static enum tally_err get_impact(struct call *call)
{
    return answer(call, false);
}

enum tally_err reads_lineage(struct call *call)
{
    return answer(call, true);
}

static const char *const selections[] = {"refused",           "input",  "retracted",
                                         "retracted_weights", "tested", NULL};
static const struct api_field parameters[] = {
    TEXT("subject", "A base, a data set, a piece of code or a version, with its full name.",
         .example = "dataset/loans"),
    TEXT("at", "Describe the state just before this date or time. The default is now.",
         .optional = true),
    TEXT("only",
         "List only the serving versions that may not run, or those with this relation.", MAYBE,
         .words = selections),
    LIST_PARAMETERS,
};
READ_ROUTE(route_impact, get_impact, "/v1/impact", "getImpact",
           "List the versions that use an input",
           "The list has every other version whose answer a finding against the subject can "
           "change through its inputs, and the versions with a weaker `relation` to it. The "
           "serving versions "
           "come first, and each group is ordered newest first.",
           ROUTE_PARAMETERS(parameters), .response = &impact_schema,
           ROUTE_ERRORS({404, .text = "The subject is not registered."},
                        {409, .text = "A recovery dropped records that the cursor covers."}));
