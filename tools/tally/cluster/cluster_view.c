#include "cluster/cluster_view.h"

#include <jansson.h>
#include <time.h>

#include "base/os/clock.h"
#include "cluster/restriction.h"
#include "formats/event/level.h"
#include "log/recovery_notice.h"
#include "output/out.h"

enum { ASK_AGAIN_MS = 100 };

/* If no node reports a leader, an election may be in progress, so poll until the timeout. */
static enum tally_err ask_for_leader(struct nodes *nodes, uint32_t timeout_ms)
{
    const struct timespec pause = {.tv_nsec = ASK_AGAIN_MS * 1000000L};
    const uint64_t deadline_ms = clock_monotonic_ms() + timeout_ms;

    for (;;) {
        const enum tally_err err = nodes_ask(nodes);

        if (err != TALLY_OK || nodes_first(nodes) == NULL) return err;
        if (nodes_newest(nodes) != NULL || clock_monotonic_ms() >= deadline_ms) return TALLY_OK;
        nodes_free(nodes);
        (void)nanosleep(&pause, NULL);
    }
}

static json_t *json_members(const struct tally_status_result *status)
{
    json_t *list = json_array();

    for (size_t i = 0; i < status->members_count; i++) {
        const struct tally_member_status *member = &status->members[i];

        (void)json_array_append_new(
            list,
            json_pack("{s:i, s:s, s:s, s:b, s:o, s:b, s:o}", "id", (int)member->id, "name",
                      member->name, "site", member->site, "voter", member->voter, "match",
                      out_json_number(member->match), "reachable", member->reachable,
                      "heard_ms_ago", out_json_number(member->heard_ms_ago)));
    }
    return list;
}

static json_t *json_node(const struct node *node)
{
    const struct tally_status_result *status = node->status;
    json_t *object =
        json_pack("{s:s%, s:b}", "url", node->url, node->url_size, "reachable", status != NULL);

    if (object == NULL) return NULL;
    if (status == NULL) {
        (void)json_object_set_new(object, "error", json_string(tally_err_text(node->err)));
        (void)json_object_set_new(object, "why", json_string(node->diag.text));
        return object;
    }
    json_t *facts = json_pack(
        "{s:i, s:s, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:s}", "id", (int)status->node_id,
        "name", status->node_name, "role", status->role, "term", out_json_number(status->term),
        "blocks_last", out_json_number(status->blocks_last), "blocks_committed",
        out_json_number(status->blocks_committed), "blocks_applied",
        out_json_number(status->blocks_applied), "records", out_json_number(status->records),
        "published", out_json_number(status->published), "version", status->version);

    if (facts != NULL) (void)json_object_update(object, facts);
    json_decref(facts);
    (void)json_object_set_new(object, "time_ms", out_json_number(status->time_ms));
    (void)json_object_set_new(object, "disk_written", out_json_number(status->disk_written));
    (void)json_object_set_new(object, "uptime_ms", out_json_number(status->uptime_ms));
    (void)json_object_set_new(object, "scrubbed_ms", out_json_number(status->scrubbed_ms));
    (void)json_object_set_new(object, "scrubbed_records",
                              out_json_number(status->scrubbed_records));
    (void)json_object_set_new(object, "feature_level", out_json_number(status->feature_level));
    (void)json_object_set_new(object, "readers", out_json_number(status->readers));
    (void)json_object_set_new(object, "trouble", json_string(status->trouble));
    (void)json_object_set_new(object, "members", json_members(status));
    return object;
}

json_t *cluster_view_json(const struct cluster_view *view)
{
    const struct nodes *nodes = &view->nodes;
    const struct health *health = &view->health;
    const struct tally_status_result *any = nodes_first(nodes), *best = nodes_newest(nodes);
    json_t *list = json_array(), *others = json_array();
    struct restriction restriction;

    restriction_of(nodes, &restriction);
    for (size_t i = 0; i < nodes->count + nodes->others; i++)
        (void)json_array_append_new(i < nodes->count ? list : others,
                                    json_node(&nodes->list[i]));
    return json_pack(
        "{s:b, s:s, s:s, s:s, s:o, s:s, s:s, s:o, s:O*, s:o*, s:s, s:s, s:s, s:b, s:b, s:o}",
        "takes_events", health->err == TALLY_OK, "why", health->why, "do", health->todo,
        "ledger", any->ledger, "ledger_id", out_json_hex(any->ledger_id, 32), "origin",
        any->origin, "leader", best == NULL ? "" : nodes_name(best, best->leader_id), "nodes",
        list, "unacknowledged_recovery", view->recovery, "receipts",
        health->margin.voters == 0 ? NULL : publication_json(&health->margin), "reading",
        restriction.name, "reading_why", restriction.text, "reading_do", restriction.todo,
        "reading_recorded", (restriction.flags & TALLY_READING_RECORDED) != 0,
        "reading_expires", (restriction.flags & TALLY_READING_EXPIRES) != 0, "other_nodes",
        others);
}

/* Asks the node with the most records, which is the first to have an acknowledgement. */
static json_t *find_recovery(const struct nodes *nodes)
{
    const struct node *best = NULL;
    struct tally_client *client = NULL;

    for (size_t i = 0; i < nodes->count; i++) {
        const struct tally_status_result *status = nodes->list[i].status;

        if (status != NULL && status->feature_level >= LEVEL_ELIGIBILITY &&
            (best == NULL || status->records > best->status->records))
            best = &nodes->list[i];
    }
    if (best == NULL || cluster_open_one(&best->cluster, best->url, best->url_size,
                                         best->timeout_ms, &client, NULL) != TALLY_OK)
        return NULL;
    json_t *recovery = recovery_notice_find(cluster_of(client));
    tally_client_close(client);
    return recovery;
}

enum tally_err cluster_view_read(const struct cluster_options *cluster, uint32_t timeout_ms,
                                 struct cluster_view *ret_view)
{
    ret_view->nodes = nodes_named(cluster, timeout_ms);
    const enum tally_err err = ask_for_leader(&ret_view->nodes, timeout_ms);

    if (err != TALLY_OK) return err;
    health_of(&ret_view->nodes, &ret_view->health);
    ret_view->recovery = find_recovery(&ret_view->nodes);
    return TALLY_OK;
}

void cluster_view_free(struct cluster_view *view)
{
    json_decref(view->recovery);
    nodes_free(&view->nodes);
}
