/* Lists the users of an input, and explains how each one uses it.
 *
 * The state has no index from an input to its users, because findings are never propagated. So
 * every version's provenance is read, and input_reach_find() decides whether it uses the input.
 * The registrations and contents are copied first, since two scans cost far less than several
 * lookups for each version, unless they exceed the memory budget. A path is rebuilt only for
 * the users that are shown. */
#include "report/impact/impact.h"

#include <jansson.h>
#include <stdlib.h>

#include "base/text/out_values.h"
#include "governance/rules/subjects.h"
#include "governance/state/serving.h"
#include "governance/state/stage.h"
#include "governance/state/subject.h"
#include "ledger/views/keys.h"
#include "ledger/views/place.h"
#include "output/out.h"
#include "program/allocated.h"
#include "program/region.h"
#include "report/report.h"
#include "status/serving_list.h"
#include "store/budget.h"

/* ---- where the users serve, and their answers -------------------------------------------- */

/* Several deployments of a version at an endpoint are one place. */
static void add_place(struct impact *impact, const struct place *at,
                      const struct served *served)
{
    const char *key =
        served->how == SERVED_OBSERVED ? OUT_HEX(served->manifest_root.bytes) : served->version;
    json_t *list = json_object_get(impact->places, key),
           *name = at->alias == NULL ? json_string(at->subject)
                                     : json_sprintf("%s@%s", at->subject, at->alias),
           *place =
               json_pack("{s:s, s:o, s:s}", "environment", at->environment, "name", name, "how",
                         tally_serving_how_name((enum tally_serving_how)served->how));

    if (json_equal(place, json_array_get(list, json_array_size(list) - 1)))
        json_decref(place);
    else
        out_append(impact->places, key, place);
}

/* Sets impact->places, which maps each version that is deployed or behind an alias, and the
 * manifest root of each artifact that is only observed, to a list of places. */
static enum tally_err read_places(struct impact *impact)
{
    struct places places = {.count = 0};
    enum tally_err err =
        places_read(impact->query.replay, impact->arena, &places, impact->query.diag);

    impact->places = json_object();
    for (uint32_t i = 0; i < places.count && err == TALLY_OK; i++) {
        const struct endpoint *served = &places.items[i].served;

        for (uint32_t k = 0; k < served->count; k++)
            if (!served_is_repeat(served, &served->items[k]))
                add_place(impact, &places.items[i], &served->items[k]);
    }
    return err;
}

static json_t *observed_at(const struct impact *impact, const struct tally_hash *root)
{
    return json_object_get(impact->places, OUT_HEX(root->bytes));
}

static bool is_serving(const struct impact *impact, const char *version,
                       const struct tally_hash *root)
{
    return json_object_get(impact->places, version) != NULL ||
           observed_at(impact, root) != NULL;
}

static enum tally_err add_answer(struct impact *impact, struct eligibility_question question,
                                 const char *environment, json_t *answers)
{
    struct eligibility eligibility;

    if (out_find(answers, "environment", environment) != NULL) return TALLY_OK;
    question.environment = text_bytes(environment);
    const enum tally_err err =
        replay_eligibility(impact->query.replay, &question, &eligibility, impact->query.diag);

    if (err != TALLY_OK) return err;
    json_t *answer = json_pack("{s:s}", "environment", environment);
    const int status = json_object_update_new(answer, serving_answer_json(&eligibility.answer));

    return (status | json_array_append_new(answers, answer)) == 0 ? TALLY_OK
                                                                  : TALLY_E_NO_MEMORY;
}

/* Adds an answer for each environment in which the version was ever approved. */
static enum tally_err add_approved(struct impact *impact,
                                   const struct eligibility_question *question, json_t *answers)
{
    const size_t size = strlen(question->version) + 1; /* the environment follows it in a key */
    struct state_keys keys;
    enum tally_err err =
        state_keys_read(impact->query.replay, 'x', bytes_of(question->version, size),
                        impact->entries.arena, &keys, impact->query.diag);

    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        const char *environment = (const char *)keys.items[i].data + size;
        struct stage stage;

        err = stage_get(&impact->entries, question->version, text_bytes(environment), &stage);
        if (err == TALLY_OK && stage.index != 0)
            err = add_answer(impact, *question, environment, answers);
    }
    return err;
}

/* Adds to `item` the lists `serving`, of {environment, name, how}, and `answers`. That has one
 * answer for each environment in which the version serves or was ever approved. */
static enum tally_err add_places_and_answers(struct impact *impact, const char *version,
                                             const struct tally_hash *root, uint64_t time_ms,
                                             json_t *item)
{
    const struct eligibility_question question = {
        .root = *root, .version = version, .time_ms = time_ms};
    json_t *serving = json_array(), *answers = json_array();
    enum tally_err err = TALLY_OK;

    out_put(item, "serving", serving);
    out_put(item, "answers", answers);
    (void)json_array_extend(serving, json_object_get(impact->places, version));
    (void)json_array_extend(serving, observed_at(impact, root));
    JSON_EACH (serving, place)
        if (err == TALLY_OK)
            err = add_answer(impact, question, out_text_in(place, "environment"), answers);
    return err == TALLY_OK ? add_approved(impact, &question, answers) : err;
}

/* ---- code that was registered below feature level 5 -------------------------------------- */

void impact_code_learn(struct ran_code *ran_code, const char *code,
                       const struct replay_item *item)
{
    const struct event *event = &item->event;
    char run[LIMIT_SUBJECT_SIZE + 1], hex[OUT_HEX_SIZE];
    const char *key = NULL;

    if (!report_allowed(item)) return;
    if (event->type == EVENT_CODE_REGISTERED && strcmp(event->subject, code) == 0)
        key = out_hex(event->hash.bytes, hex);
    for (uint32_t i = 0; event->type == EVENT_RUN_STARTED && i < event->refs_count; i++)
        if (event->refs[i].rel == REL_PRODUCED_BY &&
            MAP_GET(&ran_code->known, out_hex(event->refs[i].event_hash.bytes, hex)) != NULL)
            key = event->subject;
    if (key != NULL) (void)REGION_MAP_PUT(ran_code->region, &ran_code->known, key);
    if (event->type != EVENT_VERSION_REGISTERED || !subject_run(event, run)) return;
    const bool *known = MAP_GET(&ran_code->known, run);

    if (known == NULL) return;
    const char **of_version = REGION_MAP_PUT(ran_code->region, &ran_code->runs, event->subject);

    *of_version = map_key(known);
}

/* Returns the version's run if that names the code, or else "". */
static const char *run_of(const struct ran_code *ran_code, const char *version)
{
    const char **run = ran_code == NULL ? NULL : MAP_GET(&ran_code->runs, version);

    return run == NULL ? "" : *run;
}

struct search {
    struct needs *needs;
    const char *code;
    struct ran_code *ran_code;
    text_set prefixes; /* of the versions of each model with such a run */
};

static void learn_from_mirror(void *context, const struct replay_item *item)
{
    struct search *search = context;
    const struct event *event = &item->event;
    char prefix[2 * LIMIT_SUBJECT_SIZE];

    impact_code_learn(search->ran_code, search->code, item);
    if (event->type == EVENT_CODE_REGISTERED)
        needs_each(search->needs,
                   (struct mirror_query){MIRROR_INPUT_HASH, .hash = &event->hash,
                                         .type = EVENT_RUN_STARTED, .allowed = true},
                   learn_from_mirror, search);
    if (event->type != EVENT_RUN_STARTED) return;
    (void)snprintf(prefix, sizeof prefix, "%s/version/", SUBJECT_TOP(event->subject));
    (void)text_set_add(search->ran_code->region, &search->prefixes, prefix);
}

void impact_code_read(struct needs *needs, struct ledger_replay *replay, const char *code,
                      struct ran_code *ran_code)
{
    struct mirror_query query = {MIRROR_SUBJECT, .text = code, .type = EVENT_CODE_REGISTERED,
                                 .allowed = true};
    struct registration registration;

    if (!needs_ok(needs,
                  registration_get(replay_entries(replay, needs->diag), code, &registration)) ||
        registration.index != 0)
        return;
    struct search search = {.needs = needs, .code = code, .ran_code = ran_code};

    needs_each(needs, query, learn_from_mirror, &search);
    query.type = EVENT_VERSION_REGISTERED;
    query.prefix = true;
    MAP_EACH (&search.prefixes, prefix) {
        query.text = map_key(prefix);
        needs_each(needs, query, learn_from_mirror, &search);
    }
}

/* ---- a copy of the entries that provenances read ----------------------------------------- */

struct impact_entry {
    struct bytes key, value;
};

static bool copy_entry(void *context, struct bytes key, struct bytes value)
{
    struct impact *impact = context;
    const struct impact_entry entry = {arena_copy(impact->copies, key),
                                       arena_copy(impact->copies, value)};

    if (entry.key.data != NULL && entry.value.data != NULL &&
        ARENA_APPEND(impact->copies, impact->copied, impact->copied_count, entry) == TALLY_OK &&
        arena_used(impact->copies) <= budget_get().write_buffers)
        return true;
    arena_close(impact->copies);
    impact->copies = NULL;
    return false;
}

static const char copied_tags[] = {'O', 'W'}; /* ascending: registration.h, content.h */

static enum tally_err copy_entries(struct impact *impact)
{
    enum tally_err err = arena_open(0, &impact->copies);

    for (size_t i = 0; i < sizeof copied_tags && err == TALLY_OK && impact->copies != NULL; i++)
        err = replay_scan(impact->query.replay, bytes_of(&copied_tags[i], 1), copy_entry,
                          impact, impact->query.diag);
    return err;
}

static int compare_entries(const void *a, const void *b)
{
    const struct impact_entry *x = a, *y = b;

    return bytes_compare(x->key, y->key);
}

static enum tally_err get_entry(void *context, const struct entry_key *key, struct arena *arena,
                                struct bytes *ret_value, struct tally_diag *diag)
{
    const struct impact *impact = context;
    const struct impact_entry wanted = {.key = bytes_of(key->data, key->size)}, *found = NULL;

    if (impact->copies == NULL || key->family != ENTRY_STATE ||
        memchr(copied_tags, key->data[0], sizeof copied_tags) == NULL) {
        const struct entries *all = replay_entries(impact->query.replay, diag);

        return all->get(all->context, key, arena, ret_value, diag);
    }
    if (impact->copied_count > 0)
        found = bsearch(&wanted, impact->copied, impact->copied_count, sizeof wanted,
                        compare_entries);
    *ret_value = found == NULL ? wanted.value : found->value;
    return TALLY_OK;
}

/* ---- the users --------------------------------------------------------------------------- */

static bool has_run_code(const void *ran_code, const char *version)
{
    return run_of(ran_code, version)[0] != '\0';
}

enum tally_err impact_provenance(struct impact *impact, const char *subject,
                                 struct provenance *ret_provenance)
{
    arena_reset(impact->entries.arena);
    return version_provenance(&impact->entries, subject, ret_provenance);
}

static enum tally_err add_if_user(struct impact *impact, const char *version)
{
    struct provenance provenance;
    const enum tally_err err = impact_provenance(impact, version, &provenance);

    if (err != TALLY_OK || input_reach_find(&impact->reach, &provenance) == NULL) return err;
    const struct registration *registration = &provenance.items[0].registration;
    const struct impact_user user = {version, registration->index,
                                     is_serving(impact, version, &registration->root)};

    if (!registration_counts(registration) && !user.serving) return TALLY_OK;
    impact->serving_count += user.serving;
    return ARENA_APPEND(impact->arena, impact->users, impact->count, user);
}

static enum tally_err find_users(struct impact *impact)
{
    const struct impact_query *query = &impact->query;
    struct state_keys keys;
    enum tally_err err = state_keys_read(query->replay, 'O', text_bytes("model/"),
                                         impact->arena, &keys, query->diag);

    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        const char *subject = (const char *)keys.items[i].data;

        if (event_subject_kind(subject, NULL) == SUBJECT_VERSION &&
            strcmp(subject, query->subject) != 0)
            err = add_if_user(impact, subject);
    }
    return err;
}

static int compare_users(const void *a, const void *b)
{
    const struct impact_user *x = a, *y = b;

    if (x->serving != y->serving) return x->serving ? -1 : 1;
    return (x->index < y->index) - (x->index > y->index);
}

bool impact_accepts(const char *subject)
{
    const enum event_subject_kind kind = event_subject_kind(subject, NULL);

    return kind == SUBJECT_BASE || kind == SUBJECT_DATASET || kind == SUBJECT_CODE ||
           kind == SUBJECT_VERSION;
}

enum tally_err impact_open(const struct impact_query *query, struct impact *impact)
{
    *impact = (struct impact){
        .query = *query, .entries = {.get = get_entry, .context = impact, .diag = query->diag}};
    impact->arena = arena_or_stop();
    impact->entries.arena = arena_or_stop();
    if (query->without_users) return read_places(impact);
    enum tally_err err = copy_entries(impact);
    struct entries lasting = impact->entries;

    lasting.arena = impact->arena;
    if (err == TALLY_OK) err = input_reach_read(&lasting, query->subject, &impact->reach);
    impact->reach.ran_code = has_run_code;
    impact->reach.context = query->ran_code;
    if (err == TALLY_OK) err = read_places(impact);
    if (err == TALLY_OK) err = find_users(impact);
    if (err == TALLY_OK && impact->count > 1)
        qsort(impact->users, impact->count, sizeof *impact->users, compare_users);
    return err;
}

void impact_close(struct impact *impact)
{
    json_decref(impact->places);
    arena_close(impact->entries.arena);
    arena_close(impact->copies);
    arena_close(impact->arena);
    *impact = (struct impact){.count = 0};
}

/* ---- steps, each from a user to what it uses --------------------------------------------- */

struct how {
    const char *name, *text;
};
static const struct how how_base = {"base", "is built on"};
static const struct how how_trained_on = {"trained_on", "was trained on"};
static const struct how how_source = {"source", "is made from"};
static const struct how how_derived_from = {"derived_from", "is derived from"};
static const struct how how_inherited = {"inherited", "has weights that were built from"};
static const struct how how_same_weights = {"same_weights", "has weights of"};
static const struct how how_shares_data = {"shares_data", "shares data with"};
static const struct how how_run = {"run", "was produced by"};
static const struct how how_code = {"code", "executed"};
static const struct how how_same_code = {"same_code", "has the files of"};
static const struct how how_indirect = {"indirect", "depends, through other inputs, on"};

enum { PATH_STEPS_MAX = 16 }; /* a longer path is shortened in a sentence and in a graph */

static json_t *step(const char *from, struct how how, const char *to)
{
    return json_pack("{s:s, s:s, s:s, s:s}", "from", from, "to", to, "how", how.name, "text",
                     how.text);
}

static json_t *input_step(const struct provenance_item *user,
                          const struct provenance_item *input)
{
    struct how how = input->what == ITEM_DATA   ? how_trained_on
                     : input->what == ITEM_BASE ? how_base
                                                : how_source;

    if (user->what == ITEM_DATA) how = how_derived_from;
    if (user->what == ITEM_BASE) how = how_same_weights; /* it was a version first */
    if (!names_have(&user->registration.inputs, input->subject)) how = how_inherited;
    if (!registration_counts(&user->registration)) how.text = "has a retracted claim to use";
    return step(user->subject, how, input->subject);
}

/* Was the input named for the weights of this item, by somebody with a link that strong? */
static bool is_claimed(const struct provenance_item *user, const struct provenance_item *input)
{
    for (uint32_t i = 0; user->what != ITEM_DATA && i < user->registration.keys.count; i++) {
        for (uint32_t k = 0; k < user->contents[i].claims_count; k++) {
            const struct input_claim *claim = &user->contents[i].claims[k];

            if (strcmp(claim->input, input->subject) == 0 &&
                (input->link != LINK_DECLARED || subject_same_top(claim->model, user->subject)))
                return true;
        }
    }
    return false;
}

/* Returns the earlier item through which an input entered the provenance. */
static const struct provenance_item *user_of(const struct provenance *provenance,
                                             const struct provenance_item *input)
{
    for (const struct provenance_item *user = provenance->items; user < input; user++)
        if (names_have(&user->registration.inputs, input->subject) || is_claimed(user, input))
            return user;
    return provenance->items;
}

/* Appends the steps from an item that input_reach_find() returned to the subject. */
static void add_last_steps(const struct impact *impact, const struct provenance_item *item,
                           json_t *path)
{
    const char *subject = impact->query.subject;
    const struct names *origins = &item->registration.origins;

    if (strcmp(item->subject, subject) == 0) return;
    if (impact->reach.first_code == NULL) {
        const bool data =
            item->what == ITEM_DATA || event_subject_kind(subject, NULL) == SUBJECT_DATASET;

        out_push(path, step(item->subject, data ? how_shares_data : how_same_weights, subject));
        return;
    }
    const bool in_state = names_have(origins, impact->reach.first_code);
    const char *run =
                   in_state ? origins->items[0] : run_of(impact->query.ran_code, item->subject),
               *code = in_state && !names_have(origins, subject) ? impact->reach.first_code
                                                                 : subject;

    out_push(path, step(item->subject, how_run, run));
    out_push(path, step(run, how_code, code));
    if (code != subject) out_push(path, step(code, how_same_code, subject));
}

/* Returns a copy of a path. One step stands for the middle of a long one. */
static json_t *shortened(const json_t *path)
{
    enum { KEPT = 3 }; /* at each end */
    const size_t count = json_array_size(path);
    json_t *copy = json_array();

    JSON_EACH (path, each) {
        if (count <= PATH_STEPS_MAX || each_at < KEPT || each_at >= count - KEPT)
            out_push(copy, json_incref(each));
        else if (each_at == KEPT)
            out_push(copy, step(out_text_in(each, "from"), how_indirect,
                                out_text_in(json_array_get(path, count - KEPT), "from")));
    }
    return copy;
}

/* Returns "it is built on base/b, which has weights of base/a". */
static json_t *sentence_of(const json_t *path)
{
    json_t *text = json_string("it"), *steps = shortened(path);

    JSON_EACH (steps, next) {
        json_t *longer =
            json_sprintf("%s%s %s %s", json_string_value(text), next_at == 0 ? "" : ", which",
                         out_text_in(next, "text"), out_text_in(next, "to"));

        json_decref(text);
        text = longer;
    }
    json_decref(steps);
    return text;
}

enum tally_err impact_view_item(struct impact *impact, const struct impact_user *user,
                                uint64_t time_ms, json_t **ret_item)
{
    struct provenance provenance;
    const enum tally_err err = impact_provenance(impact, user->version, &provenance);

    *ret_item = NULL;
    if (err != TALLY_OK) return err;
    const struct provenance_item *found = input_reach_find(&impact->reach, &provenance);
    const struct tally_hash *root = &provenance.items[0].registration.root;
    json_t *path = json_array();

    add_last_steps(impact, found, path);
    for (const struct provenance_item *input = found; input != provenance.items;) {
        const struct provenance_item *from = user_of(&provenance, input);

        (void)json_array_insert_new(path, 0, input_step(from, input));
        input = from;
    }
    *ret_item =
        json_pack("{s:s, s:s, s:o, s:o, s:s, s:o, s:o}", "version", user->version, "model",
                  SUBJECT_TOP(user->version), "index", out_json_number(user->index),
                  "manifest_root", out_json_hash(root->bytes), "link",
                  version_link_word(found->link), "use", sentence_of(path), "path", path);
    return add_places_and_answers(impact, user->version, root, time_ms, *ret_item);
}

/* ---- the graph --------------------------------------------------------------------------- */

struct graph {
    struct impact *impact;
    json_t *nodes, *edges; /* objects, by the node's id and by both ids of the edge */
    bool cut;
    enum tally_err err;
};

/* A node keeps its first role, unless that is "between". */
static void add_node(struct graph *graph, const char *id, const char *role)
{
    const json_t *known = json_object_get(graph->nodes, id);
    const enum event_subject_kind kind = event_subject_kind(id, NULL);
    struct registration registration = {.index = 0};

    if (known != NULL && !out_is(known, "role", "between")) return;
    if (graph->err == TALLY_OK)
        graph->err = registration_get(&graph->impact->entries, id, &registration);
    const bool serving =
        kind == SUBJECT_VERSION && is_serving(graph->impact, id, &registration.root);

    out_put_pack(graph->nodes, id, "{s:s, s:s, s:s, s:b}", "id", id, "kind",
                 event_subject_word(kind), "role", role, "serving", serving);
}

/* Takes the reference to `edge`, and adds the node at which it ends. */
static void add_edge(struct graph *graph, json_t *edge, const char *role)
{
    char key[2 * LIMIT_SUBJECT_SIZE + 2];

    add_node(graph, out_text_in(edge, "to"), role);
    (void)snprintf(key, sizeof key, "%s %s", out_text_in(edge, "from"),
                   out_text_in(edge, "to"));
    out_put(graph->edges, key, edge);
}

static bool has_space(struct graph *graph, size_t more, size_t limit)
{
    const bool fits = json_object_size(graph->nodes) + more <= limit;

    graph->cut |= !fits;
    return fits;
}

/* The nearest inputs come first. */
static void add_inputs(struct graph *graph, const struct provenance *provenance)
{
    for (uint32_t i = 0; i < provenance->count; i++) {
        const struct provenance_item *item = &provenance->items[i];
        const struct names *origins = &item->registration.origins; /* a run, then its code */

        if (!has_space(graph, 1, IMPACT_INPUT_NODES_MAX)) return;
        if (i > 0) add_edge(graph, input_step(user_of(provenance, item), item), "input");
        for (uint32_t k = 0; k < i; k++)
            if (names_have(&provenance->items[k].registration.inputs, item->subject))
                add_edge(graph, input_step(&provenance->items[k], item), "input");
        for (uint32_t k = 0; k < origins->count && has_space(graph, 1, IMPACT_INPUT_NODES_MAX);
             k++)
            add_edge(graph,
                     k == 0 ? step(item->subject, how_run, origins->items[0])
                            : step(origins->items[0], how_code, origins->items[k]),
                     "input");
    }
}

/* Adds, whatever the limit is, one input for each open finding of the subject's inputs. It is
 * the one that the finding was recorded against, or else the nearest one that it reaches. */
static enum tally_err add_stopped_inputs(struct graph *graph)
{
    const struct entries *entries = &graph->impact->entries;
    const char *subject = graph->impact->query.subject;
    struct concerns concerns = {.count = 0};
    struct inquiry inquiry;
    text_set seen = {0};
    enum tally_err err = inquiry_open(entries, 0, &inquiry);

    if (err == TALLY_OK) err = concerns_find(&inquiry, subject, NULL, &concerns);
    for (uint32_t i = 0; err == TALLY_OK && i < concerns.count; i++) {
        const struct concern *concern = &concerns.items[i];
        const char *input = concern->finding->subject;

        if (concern->finding->kind == FINDING_ASSESSMENT || MAP_GET(&seen, input) != NULL)
            continue;
        if (MAP_PUT(entries->arena, &seen, input) == NULL) return TALLY_E_NO_MEMORY;
        if (provenance_find(&concerns.provenance, input) == NULL)
            input = concern->item->subject;
        if (json_object_get(graph->nodes, input) == NULL)
            add_edge(graph, step(subject, how_indirect, input), "input");
    }
    return err == TALLY_OK ? graph->err : err;
}

/* A path is drawn entirely or not at all. */
static void add_user(struct graph *graph, const json_t *item)
{
    json_t *path = shortened(json_object_get(item, "path"));
    size_t missing = 0;

    JSON_EACH (path, each)
        missing += json_object_get(graph->nodes, out_text_in(each, "from")) == NULL;
    if (has_space(graph, missing, IMPACT_NODES_MAX)) {
        add_node(graph, out_text_in(item, "version"), "user");
        JSON_EACH (path, each) add_edge(graph, json_incref(each), "between");
    }
    json_decref(path);
}

/* Releases the object. */
static json_t *values_of(json_t *object)
{
    json_t *list = json_array(), *value;
    const char *key;

    json_object_foreach(object, key, value) out_push(list, json_incref(value));
    json_decref(object);
    return list;
}

enum tally_err impact_view_graph(struct impact *impact, const json_t *items, json_t **ret_graph)
{
    struct graph graph = {.impact = impact, .nodes = json_object(), .edges = json_object()};
    struct provenance provenance;

    graph.err = impact_provenance(impact, impact->query.subject, &provenance);
    add_node(&graph, impact->query.subject, "subject");
    if (graph.err == TALLY_OK) add_inputs(&graph, &provenance);
    if (graph.err == TALLY_OK && graph.cut) graph.err = add_stopped_inputs(&graph);
    graph.cut |= json_array_size(items) < impact->count;
    JSON_EACH (items, item) add_user(&graph, item);
    *ret_graph = json_pack("{s:o, s:o, s:b}", "nodes", values_of(graph.nodes), "edges",
                           values_of(graph.edges), "cut", graph.cut);
    return graph.err;
}
