#include "auditor/report/impact/impact_json.h"

#include <jansson.h>

#include "auditor/status/serving_list.h"
#include "base/text/text.h"
#include "governance/state/subject.h"
#include "output/out.h"

static json_t *step_json(const struct impact_step *step)
{
    return json_pack("{s:s, s:s, s:s, s:s}", "from", step->from, "to", step->to, "how",
                     impact_step_name(step), "text", impact_step_text(step));
}

static json_t *steps_json(const struct impact_step *steps, uint32_t count)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < count; i++) list = out_extended(list, step_json(&steps[i]));
    return list;
}

/* ---- a user ---- */

static json_t *place_json(const struct impact_place *place)
{
    return json_pack("{s:s, s:s, s:s, s:o, s:o}", "environment", place->environment, "name",
                     place->name, "how", tally_serving_how_name(place->how), "last_confirmed",
                     out_json_time_or_null(place->confirmed_ms), "observation_overdue_since",
                     out_json_time_or_null(place->overdue_since_ms));
}

static json_t *environment_answer_json(const struct impact_answer *answer)
{
    return out_extended(json_pack("{s:s}", "environment", answer->environment),
                        serving_answer_json(answer->answer));
}

json_t *impact_item_json(const struct impact_item *item)
{
    json_t *json = json_object();
    json_t *serving = json_array();
    json_t *answers = json_array();

    for (uint32_t i = 0; i < item->serving.count; i++)
        serving = out_extended(serving, place_json(&item->serving.items[i]));
    for (uint32_t i = 0; i < item->answers_count; i++)
        answers = out_extended(answers, environment_answer_json(&item->answers[i]));

    out_put(json, "version", json_string(item->version));
    out_put(json, "model", json_string(SUBJECT_TOP(item->version)));
    out_put(json, "index", out_json_number(item->index));
    out_put(json, "manifest_root", out_json_hash(item->manifest_root.bytes));
    out_put(json, "link", json_string(version_link_word(item->link)));
    out_put_pack(json, "relation", "s?", text_or_null(impact_relation_words[item->relation]));
    out_put(json, "use", json_string(item->use));
    out_put(json, "path", steps_json(item->path.steps, item->path.count));
    return out_extended(json, json_pack("{s:o, s:o}", "serving", serving, "answers", answers));
}

/* ---- the graph ---- */

static json_t *node_json(const struct impact_node *node)
{
    static const char *const roles[] = {
        [IMPACT_ROLE_SUBJECT] = "subject",
        [IMPACT_ROLE_INPUT] = "input",
        [IMPACT_ROLE_USER] = "user",
        [IMPACT_ROLE_BETWEEN] = "between",
    };

    return json_pack("{s:s, s:s, s:s, s:b}", "id", node->subject, "kind",
                     event_subject_word(node->kind), "role", roles[node->role], "serving",
                     node->serving);
}

json_t *impact_graph_json(const struct impact_graph *graph)
{
    json_t *nodes = json_array();
    json_t *edges = steps_json(graph->edges, graph->edges_count);

    for (uint32_t i = 0; i < graph->nodes_count; i++)
        nodes = out_extended(nodes, node_json(&graph->nodes[i]));
    return json_pack("{s:o, s:o, s:b}", "nodes", nodes, "edges", edges, "cut", graph->cut);
}
