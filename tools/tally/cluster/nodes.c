#include "cluster/nodes.h"

#include <string.h>

#include "base/pool.h"
#include "cluster/publication.h"
#include "formats/event/ledger_config.h"
#include "log/cluster.h"

enum { OPEN_TIMEOUT_MS = 1000 };

struct nodes nodes_named(const struct cluster_options *cluster, uint32_t timeout_ms)
{
    struct nodes nodes = {.count = 0};

    for (const char *url = cluster->urls; nodes.count < NODES_MAX;) {
        const size_t size = strcspn(url, ",");

        nodes.list[nodes.count++] = (struct node){
            .cluster = *cluster, .url = url, .url_size = size, .timeout_ms = timeout_ms};
        if (url[size] == '\0') break;
        url += size + 1;
    }
    return nodes;
}

static void ask_node(void *argument)
{
    struct node *node = argument;
    struct tally_client *client = NULL;

    node->diag = (struct tally_diag){""};
    node->err = cluster_open_one(&node->cluster, node->url, node->url_size, node->timeout_ms,
                                 &client, &node->diag);
    if (node->err != TALLY_OK) return;
    node->err = tally_client_status(client, &node->status, &node->diag);
    if (node->err == TALLY_OK && !node->has_genesis && node->status->trouble[0] == '\0')
        node->has_genesis =
            publication_stolen_keys(client, &node->stolen_keys, NULL) == TALLY_OK;
    tally_client_close(client);
}

/* Queries the nodes from `first` on, or with `again` only those that have responded. It does so
 * in parallel, so that unreachable nodes cost one timeout in total. */
static enum tally_err ask_from(struct nodes *nodes, size_t first, bool again)
{
    const size_t end = nodes->count + nodes->others;
    struct pool *pool = NULL;
    struct pool_group group = {0};
    const enum tally_err err = pool_open((uint32_t)(end - first), &pool);

    if (err != TALLY_OK) return err;
    for (size_t i = first; i < end; i++) {
        if (again && nodes->list[i].status == NULL) continue;
        tally_client_result_free(nodes->list[i].status);
        nodes->list[i].status = NULL;
        pool_submit(pool, &group, ask_node, &nodes->list[i]);
    }
    pool_wait(pool, &group);
    pool_close(pool);
    return TALLY_OK;
}

static bool was_asked(const struct nodes *nodes, const struct ledger_member *member)
{
    for (size_t i = 0; i < nodes->count + nodes->others; i++) {
        const struct node *node = &nodes->list[i];

        if (node->status != NULL && node->status->node_id == member->id) return true;
        if (node->url_size == strlen(member->client_url) &&
            memcmp(node->url, member->client_url, node->url_size) == 0)
            return true;
    }
    return false;
}

static void add_members(struct nodes *nodes)
{
    const struct tally_status_result *best = nodes_furthest(nodes);
    struct ledger_config config;
    struct arena *arena = NULL;

    if (best == NULL || arena_open(0, &arena) != TALLY_OK) return;
    if (ledger_config_decode(bytes_of(best->config.data, best->config.size), arena, &config,
                             NULL) != TALLY_OK)
        config.members_count = 0;
    for (uint32_t i = 0; i < config.members_count && nodes->others < LIMIT_MEMBERS; i++) {
        const struct ledger_member *member = &config.members[i];
        struct node *node = &nodes->list[nodes->count + nodes->others];

        if (member->client_url[0] == '\0' || was_asked(nodes, member)) continue;
        *node = (struct node){.cluster = nodes->list[0].cluster,
                              .url = node->member_url,
                              .url_size = strlen(member->client_url),
                              .timeout_ms = nodes->list[0].timeout_ms};
        memcpy(node->member_url, member->client_url, node->url_size);
        /* The other members cannot make an open ledger restricted, so they get little time. */
        if (best->readers == 0 && node->timeout_ms > OPEN_TIMEOUT_MS)
            node->timeout_ms = OPEN_TIMEOUT_MS;
        nodes->others++;
    }
    arena_close(arena);
}

enum tally_err nodes_ask(struct nodes *nodes)
{
    enum tally_err err = TALLY_OK;
    bool waited = false;

    /* A member that was added to the list may know of further members. */
    for (size_t asked = 0; err == TALLY_OK && asked < nodes->count + nodes->others;) {
        err = ask_from(nodes, asked, false);
        asked = nodes->count + nodes->others;
        add_members(nodes);
    }
    for (size_t i = 0; i < nodes->count + nodes->others; i++)
        waited |= nodes->list[i].err == TALLY_E_TIMEOUT;
    /* The responses are a timeout old, and may still count a node that had just failed. */
    if (err == TALLY_OK && waited) err = ask_from(nodes, 0, true);
    if (err != TALLY_OK) nodes_free(nodes);
    return err;
}

void nodes_free(struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->count + nodes->others; i++) {
        tally_client_result_free(nodes->list[i].status);
        nodes->list[i].status = NULL;
    }
    nodes->others = 0;
}

const struct tally_status_result *nodes_furthest(const struct nodes *nodes)
{
    const struct tally_status_result *best = NULL;

    for (size_t i = 0; i < nodes->count + nodes->others; i++) {
        const struct tally_status_result *status = nodes->list[i].status;

        if (status != NULL && (best == NULL || status->blocks_applied > best->blocks_applied))
            best = status;
    }
    return best;
}

const struct tally_status_result *nodes_newest(const struct nodes *nodes)
{
    const struct tally_status_result *best = NULL;

    for (size_t i = 0; i < nodes->count; i++) {
        const struct tally_status_result *status = nodes->list[i].status;

        if (status == NULL || status->leader_id == 0) continue;
        if (best == NULL || status->term > best->term) best = status;
    }
    return best;
}

const struct tally_status_result *nodes_first(const struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++)
        if (nodes->list[i].status != NULL) return nodes->list[i].status;
    return NULL;
}

const struct tally_status_result *nodes_answer(const struct nodes *nodes, uint32_t id)
{
    for (size_t i = 0; i < nodes->count; i++) {
        const struct tally_status_result *status = nodes->list[i].status;

        if (status != NULL && status->node_id == id) return status;
    }
    return NULL;
}

const char *nodes_name(const struct tally_status_result *status, uint32_t id)
{
    for (size_t i = 0; i < status->members_count; i++)
        if (status->members[i].id == id) return status->members[i].name;
    return status->node_id == id ? status->node_name : "";
}

bool nodes_hears(const struct tally_status_result *status, uint32_t id)
{
    enum { SILENT_MS = 1000 };

    for (size_t i = 0; i < status->members_count; i++) {
        const struct tally_member_status *member = &status->members[i];

        if (member->id == id)
            return member->reachable &&
                   (strcmp(status->role, "leader") != 0 || member->heard_ms_ago < SILENT_MS);
    }
    return false;
}
