#include "report/impact_view.h"

#include <jansson.h>

#include "governance/state/subject.h"
#include "output/out.h"
#include "report/impact_serving.h"
#include "report/report.h"

/* ---- steps, each from a user to what it uses ---- */

enum how {
    HOW_BASE,
    HOW_TRAINED_ON,
    HOW_SOURCE,
    HOW_DERIVED_FROM,
    HOW_INHERITED,
    HOW_SAME_WEIGHTS,
    HOW_SHARES_DATA,
    HOW_RUN,
    HOW_CODE,
    HOW_SAME_CODE,
};

static json_t *step(const char *from, enum how how, const char *to)
{
    static const char *const words[][2] = {
        [HOW_BASE] = {"base", "is built on"},
        [HOW_TRAINED_ON] = {"trained_on", "was trained on"},
        [HOW_SOURCE] = {"source", "is made from"},
        [HOW_DERIVED_FROM] = {"derived_from", "is derived from"},
        [HOW_INHERITED] = {"inherited", "has weights that were built from"},
        [HOW_SAME_WEIGHTS] = {"same_weights", "has weights of"},
        [HOW_SHARES_DATA] = {"shares_data", "shares data with"},
        [HOW_RUN] = {"run", "was produced by"},
        [HOW_CODE] = {"code", "executed"},
        [HOW_SAME_CODE] = {"same_code", "has the files of"}};

    return json_pack("{s:s, s:s, s:s, s:s}", "from", from, "to", to, "how", words[how][0],
                     "text", words[how][1]);
}

static json_t *input_step(const struct provenance_item *user,
                          const struct provenance_item *input)
{
    enum how how = input->what == ITEM_DATA   ? HOW_TRAINED_ON
                   : input->what == ITEM_BASE ? HOW_BASE
                                              : HOW_SOURCE;

    if (user->what == ITEM_DATA) how = HOW_DERIVED_FROM;
    if (user->what == ITEM_BASE) how = HOW_SAME_WEIGHTS; /* it was a version first */
    if (!names_have(&user->registration.inputs, input->subject)) how = HOW_INHERITED;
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

/* Appends the steps from an item that impact_find() returned to the subject. */
static int add_last_steps(const struct impact *impact, const struct provenance_item *item,
                          json_t *path)
{
    const char *subject = impact->query.subject;
    const struct names *origins = &item->registration.origins;

    if (strcmp(item->subject, subject) == 0) return 0;
    if (impact->first_code == NULL) {
        const bool data =
            item->what == ITEM_DATA || event_subject_kind(subject, NULL) == SUBJECT_DATASET;

        return json_array_append_new(
            path, step(item->subject, data ? HOW_SHARES_DATA : HOW_SAME_WEIGHTS, subject));
    }
    const bool in_state = names_have(origins, impact->first_code);
    const char *run = in_state ? origins->items[0]
                               : out_text_in(impact->query.ran_code, item->subject),
               *code = in_state && !names_have(origins, subject) ? impact->first_code : subject;
    int status = json_array_append_new(path, step(item->subject, HOW_RUN, run));

    status |= json_array_append_new(path, step(run, HOW_CODE, code));
    if (code != subject)
        status |= json_array_append_new(path, step(code, HOW_SAME_CODE, subject));
    return status;
}

/* Returns "it is built on base/b, which has weights of base/a"; NULL without memory. */
static json_t *sentence_of(const json_t *path)
{
    json_t *text = json_string("it");

    for (size_t i = 0; i < json_array_size(path) && text != NULL; i++) {
        const json_t *next = json_array_get(path, i);
        json_t *longer =
            json_sprintf("%s%s %s %s", json_string_value(text), i == 0 ? "" : ", which",
                         out_text_in(next, "text"), out_text_in(next, "to"));

        json_decref(text);
        text = longer;
    }
    return text;
}

enum tally_err impact_view_item(struct impact *impact, const struct impact_user *user,
                                uint64_t time_ms, json_t **ret_item)
{
    static const char *const links[] = {[LINK_DECLARED] = "declared",
                                        [LINK_BY_MAKER] = "by_maker",
                                        [LINK_BY_OTHERS] = "by_others"};
    char model[LIMIT_SUBJECT_SIZE + 1];
    struct provenance provenance;
    const enum tally_err err = impact_provenance(impact, user->version, &provenance);

    *ret_item = NULL;
    if (err != TALLY_OK) return err;
    const struct provenance_item *found = impact_find(impact, &provenance);
    const struct tally_hash *root = &provenance.items[0].registration.root;
    json_t *path = json_array();
    int status = add_last_steps(impact, found, path);

    for (const struct provenance_item *input = found; input != provenance.items;) {
        const struct provenance_item *from = user_of(&provenance, input);

        status |= json_array_insert_new(path, 0, input_step(from, input));
        input = from;
    }
    *ret_item =
        json_pack("{s:s, s:s, s:o, s:o, s:s, s:o, s:o}", "version", user->version, "model",
                  report_model_of(user->version, model), "index", out_json_number(user->index),
                  "manifest_root", out_json_hex(root->bytes, sizeof root->bytes), "link",
                  links[found->link], "use", sentence_of(path), "path", path);
    if (status != 0 || *ret_item == NULL) return TALLY_E_NO_MEMORY;
    return impact_serving_add(impact, user->version, root, time_ms, *ret_item);
}

/* ---- the graph ---- */

struct graph {
    struct impact *impact;
    json_t *nodes, *edges; /* objects, by the node's id and by both ids of the edge */
    bool cut;
    enum tally_err err;
};

static void check(struct graph *graph, int status)
{
    if (status != 0 && graph->err == TALLY_OK) graph->err = TALLY_E_NO_MEMORY;
}

/* A node keeps its first role, unless that is "between". */
static void add_node(struct graph *graph, const char *id, const char *role)
{
    const json_t *known = json_object_get(graph->nodes, id);
    const enum event_subject_kind kind = event_subject_kind(id, NULL);
    struct registration registration = {.index = 0};

    if (known != NULL && strcmp(out_text_in(known, "role"), "between") != 0) return;
    if (graph->err == TALLY_OK)
        graph->err = registration_get(&graph->impact->entries, id, &registration);
    const bool serving =
        kind == SUBJECT_VERSION && impact_serves(graph->impact, id, &registration.root);

    check(graph, json_object_set_new(graph->nodes, id,
                                     json_pack("{s:s, s:s, s:s, s:b}", "id", id, "kind",
                                               event_subject_word(kind), "role", role,
                                               "serving", serving)));
}

/* Takes the reference to `edge`, and adds the node at which it ends. */
static void add_edge(struct graph *graph, json_t *edge, const char *role)
{
    char key[2 * LIMIT_SUBJECT_SIZE + 2];

    if (edge != NULL) add_node(graph, out_text_in(edge, "to"), role);
    (void)snprintf(key, sizeof key, "%s %s", out_text_in(edge, "from"),
                   out_text_in(edge, "to"));
    check(graph, json_object_set_new(graph->edges, key, edge));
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
                     k == 0 ? step(item->subject, HOW_RUN, origins->items[0])
                            : step(origins->items[0], HOW_CODE, origins->items[k]),
                     "input");
    }
}

/* A path is drawn entirely or not at all. */
static void add_user(struct graph *graph, const json_t *item)
{
    const json_t *path = json_object_get(item, "path");
    size_t missing = 0;

    for (size_t i = 0; i < json_array_size(path); i++)
        missing +=
            json_object_get(graph->nodes, out_text_in(json_array_get(path, i), "from")) == NULL;
    if (!has_space(graph, missing, IMPACT_NODES_MAX)) return;
    add_node(graph, out_text_in(item, "version"), "user");
    for (size_t i = 0; i < json_array_size(path); i++)
        add_edge(graph, json_incref(json_array_get(path, i)), "between");
}

/* Releases the object. */
static json_t *values_of(struct graph *graph, json_t *object)
{
    json_t *list = json_array(), *value;
    const char *key;

    json_object_foreach(object, key, value) check(graph, json_array_append(list, value));
    json_decref(object);
    return list;
}

enum tally_err impact_view_graph(struct impact *impact, const json_t *items, json_t **ret_graph)
{
    struct graph graph = {.impact = impact,
                          .nodes = json_object(),
                          .edges = json_object(),
                          .cut = json_array_size(items) < impact->count};
    struct provenance provenance;

    graph.err = impact_provenance(impact, impact->query.subject, &provenance);
    add_node(&graph, impact->query.subject, "subject");
    if (graph.err == TALLY_OK) add_inputs(&graph, &provenance);
    for (size_t i = 0; i < json_array_size(items); i++)
        add_user(&graph, json_array_get(items, i));
    *ret_graph = json_pack("{s:o, s:o, s:b}", "nodes", values_of(&graph, graph.nodes), "edges",
                           values_of(&graph, graph.edges), "cut", graph.cut);
    check(&graph, *ret_graph == NULL);
    return graph.err;
}
