#include "explain/unmet_evidence.h"

#include <jansson.h>
#include <string.h>

#include "governance/policy/policy_text.h"
#include "log/cluster.h"

/* A node describes the clauses of require rules by their text. Returns false if it does not. */
static bool add_demand(const struct tally_approval *approval, const char *text, json_t *list)
{
    for (size_t i = 0; i < approval->demands_count; i++) {
        const struct tally_demand *demand = &approval->demands[i];

        if (strcmp(demand->text, text) != 0) continue;
        if (demand->lacks[0] != '\0')
            (void)json_array_append_new(list, json_string(demand->lacks));
        return true;
    }
    return false;
}

/* For a clause of a permit, the table of metrics has the facts. */
static void add_rows(const struct tally_approval_metrics *metrics,
                     const struct policy_evidence_need *need, json_t *list)
{
    const char *category = policy_word_text(POLICY_WORD_EVIDENCE, need->kind);

    for (size_t i = 0; i < metrics->count; i++) {
        const struct tally_metric *row = &metrics->items[i];

        if (row->outcome[0] == '\0' || strcmp(row->outcome, "met") == 0 ||
            strcmp(row->category, category) != 0)
            continue;
        (void)json_array_append_new(
            list, json_sprintf("in suite %s, %s%s%s is %s%s%s, which does not meet %s: %s",
                               row->suite, row->name, row->group[0] == '\0' ? "" : " for ",
                               row->group, row->value[0] == '\0' ? "missing" : row->value,
                               row->value_in_use[0] == '\0' ? "" : " against ",
                               row->value_in_use, row->threshold, row->limit));
    }
}

static bool has_evidence(const struct policy_rule *rule)
{
    for (uint32_t i = 0; i < rule->clauses_count; i++)
        if (rule->clauses[i].type == POLICY_CLAUSE_EVIDENCE) return true;
    return false;
}

json_t *unmet_evidence(struct tally_client *client, const struct event *event,
                       const struct policy *policy, const struct policy_rule *rule)
{
    const struct tally_approvals_result *result = NULL;
    char text[POLICY_TEXT_SIZE];

    if (event == NULL || event->type != EVENT_STAGE_TRANSITIONED || !has_evidence(rule))
        return NULL;
    const struct tally_approvals_query query = {.version = event->subject,
                                                .environment = event->environment};

    if (cluster_calls->approvals(client, &query, &result, NULL) != TALLY_OK) return NULL;
    json_t *list = json_array();
    const size_t last = result->approvals_count - 1; /* the entry without a request */

    for (uint32_t i = 0; result->approvals_count > 0 && i < rule->clauses_count; i++) {
        const struct policy_clause *clause = &rule->clauses[i];

        if (clause->type == POLICY_CLAUSE_EVIDENCE &&
            !add_demand(&result->approvals[last], policy_text_clause(policy, clause, text),
                        list) &&
            clause->evidence.thresholds.count > 0 && result->metrics != NULL)
            add_rows(&result->metrics[last], &clause->evidence, list);
    }
    cluster_calls->free_result(result);
    if (json_array_size(list) > 0) return list;
    json_decref(list);
    return NULL;
}
