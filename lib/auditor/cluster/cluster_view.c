/* Judges a cluster from the status responses of its nodes.
 *
 * The responses are taken at different moments and some are missing, so each judgement says
 * what it assumes. A prediction rests on the reports of all members, and relies on no member
 * and no link without one. Reading counts as restricted only if every member has confirmed it.
 * Only nodes_ask() and cluster_view_read() do I/O. */
#include "auditor/cluster/cluster_view.h"

#include <jansson.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/cluster/link_view.h"
#include "auditor/log/recoveries.h"
#include "base/assert.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/pool.h"
#include "base/text/text.h"
#include "formats/event/feature.h"
#include "formats/event/ledger_config.h"
#include "output/out.h"

/* ---- asking the nodes -------------------------------------------------------------------- */

enum { OPEN_TIMEOUT_MS = 1000, ARENA_SIZE_MAX = 4 * 1024 * 1024 };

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

/* Returns the response with the most applied blocks, also of `others`, or NULL. */
static const struct tally_status_result *nodes_furthest(const struct nodes *nodes)
{
    const struct tally_status_result *best = NULL;

    for (size_t i = 0; i < nodes->count + nodes->others; i++) {
        const struct tally_status_result *status = nodes->list[i].status;

        if (status != NULL && (best == NULL || status->blocks_applied > best->blocks_applied))
            best = status;
    }
    return best;
}

static bool config_of(const struct tally_status_result *status,
                      struct ledger_config *ret_config)
{
    const struct bytes encoded = bytes_of(status->config.data, status->config.size);
    struct arena *arena = NULL;
    enum tally_err err = arena_open(ARENA_SIZE_MAX, &arena);

    if (err == TALLY_OK) err = ledger_config_decode(encoded, arena, ret_config, NULL);
    arena_close(arena);
    return err == TALLY_OK;
}

static void add_members(struct nodes *nodes)
{
    const struct tally_status_result *best = nodes_furthest(nodes);
    struct ledger_config config;

    if (best == NULL || !config_of(best, &config)) return;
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
}

static bool needs_witnesses(const char *path)
{
    uint8_t *data = NULL;
    size_t size = 0;
    const bool needs = path != NULL &&
                       file_read(path, LIMIT_TRUST_FILE_SIZE, &data, &size, NULL) == TALLY_OK &&
                       publication_is_witnessed(bytes_of(data, size));

    free(data);
    return needs;
}

enum tally_err nodes_ask(struct nodes *nodes)
{
    const struct cluster_options *cluster = &nodes->list[0].cluster;

    nodes->witnessed =
        needs_witnesses(cluster->trust_file) || needs_witnesses(cluster->ca_file);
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

/* Returns the response of list[i], unless there is none or it is about another ledger. */
static const struct tally_status_result *response_at(const struct nodes *nodes, size_t i)
{
    const struct tally_status_result *status = nodes->list[i].status;
    const struct tally_status_result *first = nodes_first(nodes);

    return status != NULL && first != NULL &&
                   memcmp(status->ledger_id, first->ledger_id, sizeof first->ledger_id) == 0
               ? status
               : NULL;
}

const struct tally_status_result *nodes_newest(const struct nodes *nodes)
{
    const struct tally_status_result *best = NULL;

    for (size_t i = 0; i < nodes->count + nodes->others; i++) {
        const struct tally_status_result *status = response_at(nodes, i);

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
    for (size_t i = 0; i < nodes->count + nodes->others; i++) {
        const struct tally_status_result *status = response_at(nodes, i);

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

/* ---- health ---------------------------------------------------------------------------- */

enum { NAMES_SIZE = 256 };

/* The reasons why a voter is unavailable. `advice` holds the text that is printed before and
 * after the names of the affected voters. */
enum fault { DOWN, FULL, LATE, LOST, READS, STUCK, OTHER, UNHEARD, FAULTS };

static const char *const advice[FAULTS][2] = {
    [DOWN] = {"start ", ""},
    [FULL] = {"free disk space on ", ""},
    [LATE] = {"check the clock on ", ""},
    [LOST] = {"wait for ", " to recover the lost part of the log"},
    [READS] = {"wait for the ledger to be loaded on ", ""},
    [STUCK] =
        {"install a corrected tallyd on ",
         ", or see \"When a node cannot apply a block\" in docs/operations/troubleshooting.md"},
    [OTHER] = {"check the problem reported by ", ""},
    [UNHEARD] = {"the leader has no contact with ",
                 " (check the address and firewall, or wait if the node has just started)"},
};

/* The voters, with the faulty ones grouped by reason. */
struct voters {
    uint32_t count, working, needed;
    uint32_t available; /* the working ones, as a set of health->topology */
    char faulty[FAULTS][NAMES_SIZE];
};

static void add_name(char names[NAMES_SIZE], const char *name)
{
    const size_t at = strlen(names);

    (void)snprintf(names + at, NAMES_SIZE - at, "%s%s", at == 0 ? "" : ", ", name);
}

/* `set` is a set of health->topology. */
static const char *names_of(const struct health *health, uint32_t set, char names[NAMES_SIZE])
{
    names[0] = '\0';
    for (uint32_t i = 0; i < health->topology.count; i++)
        if ((set >> i & 1) != 0) add_name(names, health->view->members[i].name);
    return names;
}

/* Returns the fault that keeps a member from working as leader, or FAULTS if it has none. */
static enum fault fault_of(const struct links_report *report)
{
    switch (report == NULL ? TALLY_TROUBLE_NONE : report->trouble_kind) {
    case TALLY_TROUBLE_READ_ONLY:
    case TALLY_TROUBLE_DISK_FULL:
    case TALLY_TROUBLE_DISK_LOW:
        return FULL;
    case TALLY_TROUBLE_LOG_LOST:
        return LOST;
    case TALLY_TROUBLE_CLOCK_LATE:
        return LATE;
    case TALLY_TROUBLE_READS:
        return READS;
    case TALLY_TROUBLE_APPLY_FAILED:
        return STUCK;
    case TALLY_TROUBLE_NONE:
    case TALLY_TROUBLE_CLOCK_WRONG:
    case TALLY_TROUBLE_BLOCK_EARLY:
    case TALLY_TROUBLE_ASKS:
        return FAULTS;
    default:
        return OTHER;
    }
}

/* A leader expects a reply to each heartbeat, so it notices a silent member before the reports
 * do. Such a member may have failed, unless it responded itself. */
static void heed_leader(const struct nodes *nodes, const struct tally_status_result *leader,
                        struct topology *topology)
{
    enum { SILENT_MS = 1000 };

    for (uint32_t i = 0; i < topology->count; i++) {
        if (leader->members[i].heard_ms_ago < SILENT_MS) continue;
        topology_cut_from_leader(topology, 1U << i);
        if (nodes_answer(nodes, topology->ids[i]) == NULL) topology->unsure |= 1U << i;
    }
}

/* Sets the links and the topology. `leader` is health->view, or NULL if no leader responded. */
static void look_at_links(const struct nodes *nodes, const struct tally_status_result *leader,
                          struct health *health)
{
    const struct tally_status_result *view = health->view, *status;
    struct topology *topology = &health->topology;

    for (size_t i = 0; i < nodes->count + nodes->others; i++)
        if ((status = response_at(nodes, i)) != NULL) link_view_add_own(&health->links, status);
    for (size_t i = 0; i < nodes->count + nodes->others; i++)
        if ((status = response_at(nodes, i)) != NULL)
            link_view_add_relayed(&health->links, status);
    for (size_t i = 0; i < view->members_count; i++)
        topology_add(topology, view->members[i].id, view->members[i].voter);
    topology->leader = topology_member(topology, view->leader_id);
    topology_observe(topology, &health->links);
    if (leader != NULL) heed_leader(nodes, leader, topology);
    /* A member that nobody reaches may have failed since it sent its report. */
    for (uint32_t i = 0; i < topology->count; i++)
        if (nodes_answer(nodes, topology->ids[i]) == NULL &&
            !links_reach(&health->links, topology->ids[i]))
            topology->unsure |= 1U << i;
    health->failures = topology_failures(topology);
}

/* Returns the members that did not respond, and that no other member reaches. */
static uint32_t unreached(const struct nodes *nodes, const struct health *health)
{
    uint32_t set = 0;

    for (uint32_t i = 0; i < health->topology.count; i++) {
        const uint32_t id = health->topology.ids[i];

        if (nodes_answer(nodes, id) == NULL && !links_reach(&health->links, id)) set |= 1U << i;
    }
    return set;
}

static void look_at_voters(const struct nodes *nodes, const struct health *health,
                           struct voters *voters)
{
    const struct topology *topology = &health->topology;
    const uint32_t gone = unreached(nodes, health) & ~topology->leader;

    voters->available = topology_available(topology) & ~gone;
    for (uint32_t i = 0; i < topology->count; i++) {
        enum fault fault = fault_of(links_report_of(&health->links, topology->ids[i]));

        if ((topology->voters >> i & 1) == 0) continue;
        if ((gone >> i & 1) != 0)
            fault = DOWN;
        else if (((voters->available | topology->down) >> i & 1) == 0)
            fault = UNHEARD;
        if (fault < FAULTS) add_name(voters->faulty[fault], health->view->members[i].name);
    }
    voters->count = (uint32_t)__builtin_popcount(topology->voters);
    voters->working = (uint32_t)__builtin_popcount(voters->available);
    voters->needed = voters->count / 2 + 1;
}

/* Fills in the margin, and returns whether receipts wait for voters that are unavailable. */
static bool look_at_receipts(const struct nodes *nodes, const struct voters *voters,
                             struct health *health)
{
    struct publication_margin *margin = &health->margin;
    struct ledger_config config;

    if (!config_of(health->view, &config)) return false;
    for (size_t i = 0; i < nodes->count + nodes->others && margin->voters == 0; i++)
        if (nodes->list[i].has_genesis && response_at(nodes, i) != NULL)
            publication_margin(&config, nodes->list[i].stolen_keys, &health->topology, margin);
    if (margin->voters == 0) sites_judge(&config, 0, &health->topology, &margin->sites);
    if (nodes->witnessed) publication_require_witnesses(margin);
    return voters->working < voters->count && !margin->sites.has_proofs;
}

/* ---- the diagnosis and the remedy -------------------------------------------------------- */

static void put_advice(struct text *text, const char *before, const char *names,
                       const char *after)
{
    text_put(text, "%s%s%s%s", text->at > 0 ? "; " : "", before, names, after);
}

static const char slow_network[] = "if round trips between the nodes approach 150 ms, set "
                                   "'profile: wan' on every node";

/* Winning an election does not suffice. If round trips are too long, each leader resigns before
 * a quorum has acknowledged a block of its term, while the followers still name it. */
static bool is_leader_unconfirmed(const struct nodes *nodes)
{
    const struct tally_status_result *newest = nodes_newest(nodes);
    const struct tally_status_result *leader =
        newest == NULL ? NULL : nodes_answer(nodes, newest->leader_id);
    uint32_t voters = 0, confirmed = 0;

    if (leader == NULL) return false;
    if (strcmp(leader->role, "leader") != 0) return true;
    for (size_t i = 0; i < leader->members_count; i++) {
        const struct tally_member_status *member = &leader->members[i];

        if (!member->voter) continue;
        voters++;
        if (member->id == leader->node_id || member->match > 0) confirmed++;
    }
    return leader->blocks_last > 0 && confirmed <= voters / 2;
}

/* A quorum is running but has no leader: names the voters that reach too few of the others. */
static void advise_election(const struct health *health, const struct voters *voters,
                            struct text *todo)
{
    const struct topology *topology = &health->topology;
    char alone[NAMES_SIZE] = "";

    for (uint32_t i = 0; i < topology->count; i++) {
        const uint32_t reached = topology->voters & ~topology->missing[i];

        if (((topology->voters & ~topology->unsure) >> i & 1) != 0 &&
            (uint32_t)__builtin_popcount(reached) < voters->needed)
            add_name(alone, health->view->members[i].name);
    }
    if (alone[0] != '\0')
        put_advice(todo, "too few other voters are reachable from ", alone,
                   " (check the addresses and firewalls)");
    else
        put_advice(
            todo,
            "try again; if there is still no leader, check the node list and the nodes' logs "
            "for disk or clock problems; ",
            slow_network, "");
}

/* Names the missing and the slow links among these voters and the working learners. The other
 * members have remedies of their own. */
static void advise_links(const struct nodes *nodes, const struct health *health,
                         uint32_t voters, struct text *todo)
{
    const struct topology *topology = &health->topology;
    const uint32_t learners = ~topology->voters & ~topology->down & ~unreached(nodes, health);
    const uint32_t members = voters | learners;
    char pairs[NAMES_SIZE];
    struct text list = text_begin(pairs, sizeof pairs);
    uint32_t count = 0;
    bool slow = false;

    for (uint32_t i = 0; i < topology->count; i++) {
        for (uint32_t k = i + 1; (members >> i & 1) != 0 && k < topology->count; k++) {
            if ((members >> k & 1) == 0) continue;
            slow |= (topology->voters >> i & 1) != 0 &&
                    ((topology->slow[i] & topology->voters) >> k & 1) != 0;
            if (links_state(&health->links, topology->ids[i], topology->ids[k]) != LINKS_DOWN)
                continue;
            text_put(&list, "%s%s and %s", count++ == 0 ? "" : ", ",
                     health->view->members[i].name, health->view->members[k].name);
        }
    }
    if (count > 0)
        put_advice(todo, count == 1 ? "repair the link between " : "repair the links between ",
                   pairs, " (check the peer addresses and firewalls)");
    if (slow)
        put_advice(todo, "a round trip between two voters exceeds the election timeout; ",
                   "set 'profile: wan' on every node, or repair the network", "");
}

/* Ends the diagnosis of a working ledger with the failures that it tolerates. */
static void put_tolerance(const struct health *health, const struct voters *voters,
                          struct text *why)
{
    const struct topology best = topology_at_best(&health->topology);
    char names[NAMES_SIZE];
    uint32_t critical = 0;

    for (uint32_t i = 0; i < best.count; i++)
        if (topology_outcome(&best, 1U << i, 0, NULL) != SITE_CONTINUE) critical |= 1U << i;
    critical &= voters->available;
    if (voters->count == 1)
        text_put(why, "so there is no redundancy");
    else if (health->failures > 0)
        text_put(why, "so %u may fail", (unsigned)health->failures);
    else if (critical == 0)
        text_put(why, "but it is unknown whether a failure can be tolerated");
    else if (voters->working == voters->needed)
        text_put(why, "so no further failure can be tolerated");
    else
        text_put(why, "but the failure of %s%s can stop the ledger",
                 (critical & (critical - 1)) == 0 ? "" : "any one of ",
                 names_of(health, critical, names));
}

/* Returns whether the voters that did not respond could have a leader among themselves. */
static bool may_work_elsewhere(const struct nodes *nodes, const struct health *health,
                               const struct voters *voters)
{
    const struct topology *topology = &health->topology;
    uint32_t others = topology->voters & ~topology->down;

    if (topology->leader != 0) return false;
    for (uint32_t i = 0; i < topology->count; i++)
        if (nodes_answer(nodes, topology->ids[i]) != NULL) others &= ~(1U << i);
    for (uint32_t i = 0; i < topology->count; i++)
        if ((others >> i & 1) != 0 &&
            (uint32_t)__builtin_popcount(others & ~topology->missing[i]) >= voters->needed)
            return true;
    return false;
}

/* Returns whether any node that the client lists knows a leader. */
static bool is_led(const struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++)
        if (nodes->list[i].status != NULL && nodes->list[i].status->leader_id != 0) return true;
    return false;
}

static void describe_unknown(const struct nodes *nodes, const struct voters *voters,
                             struct health *health)
{
    const uint32_t gone = unreached(nodes, health), silent = health->topology.unsure & ~gone;
    struct text text = text_begin(health->unknown, sizeof health->unknown);
    char names[NAMES_SIZE];

    if (silent != 0)
        put_advice(&text, "the health and some links of ", names_of(health, silent, names),
                   ", for which no report arrived");
    if (gone != 0)
        put_advice(&text, "the state of ", names_of(health, gone, names),
                   ", which neither this client nor any reporting member reaches");
    if (may_work_elsewhere(nodes, health, voters))
        put_advice(&text, "whether the voters that did not respond accept events", "", "");
}

static void put_count(const struct health *health, const struct voters *voters,
                      struct text *why)
{
    text_put(why, "%s%u of %u voters %s available",
             (voters->available & health->topology.unsure) != 0 ? "up to " : "",
             (unsigned)voters->working, (unsigned)voters->count,
             voters->working == 1 && voters->count > 1 ? "is" : "are");
}

/* Enough voters are available, but no response names a leader. */
static void judge_without_leader(const struct nodes *nodes, const struct health *health,
                                 const struct voters *voters, struct text *why,
                                 struct text *todo)
{
    const bool is_unknown = may_work_elsewhere(nodes, health, voters);

    text_put(why, "%s: ", is_unknown ? "unknown" : "not accepted");
    put_count(health, voters, why);
    text_put(why, ", but %s",
             is_unknown || (voters->available & health->topology.unsure) != 0
                 ? "no node that responded knows a leader"
                 : "there is no leader");
    if (is_unknown)
        put_advice(todo, "run this command where it reaches the other members", "", "");
    else
        advise_election(health, voters, todo);
    advise_links(nodes, health, voters->available, todo);
}

static void judge_health(const struct nodes *nodes, struct health *health, struct text *why,
                         struct text *todo)
{
    const struct tally_status_result *newest = nodes_newest(nodes);
    const struct tally_status_result *leader =
        newest == NULL ? NULL : nodes_answer(nodes, newest->leader_id);
    struct voters voters = {.count = 0};

    if (leader != NULL && strcmp(leader->role, "leader") != 0) leader = NULL;
    health->view = leader != NULL ? leader : newest != NULL ? newest : nodes_first(nodes);
    ASSERT(health->view != NULL); /* a node has answered */
    look_at_links(nodes, leader, health);
    look_at_voters(nodes, health, &voters);
    describe_unknown(nodes, &voters, health);
    const bool delayed = look_at_receipts(nodes, &voters, health);
    for (int i = 0; i < FAULTS; i++)
        if (voters.faulty[i][0] != '\0')
            put_advice(todo, advice[i][0], voters.faulty[i], advice[i][1]);
    /* If a node follows a leader that has no report, assume that the leader has a quorum. */
    if ((health->topology.leader & health->topology.unsure) != 0 &&
        voters.working < voters.needed)
        voters.working = voters.needed;
    const struct links_report *leading =
        links_report_of(&health->links, health->view->leader_id);

    health->err = TALLY_E_QUORUM;
    if (fault_of(leading) != FAULTS) {
        health->err = TALLY_E_BUSY;
        text_put(why, "not accepted: the leader %s has a problem%s%s",
                 nodes_name(health->view, leading->member), leader != NULL ? ": " : "",
                 leader != NULL ? leader->trouble : "");
    } else if (voters.working < voters.needed && voters.faulty[STUCK][0] != '\0') {
        /* Stuck voters store a healthy leader's blocks, but cosign none of them. */
        text_put(why, "%s: %s cannot apply a committed block",
                 leader == NULL ? "not accepted" : "no receipts", voters.faulty[STUCK]);
    } else if (voters.working < voters.needed) {
        text_put(why, "not accepted: ");
        put_count(health, &voters, why);
        text_put(why, ", but a quorum needs %u", (unsigned)voters.needed);
        if (may_work_elsewhere(nodes, health, &voters))
            text_put(why, ", unless the others are running and only cut off from here");
    } else if (newest == NULL) {
        judge_without_leader(nodes, health, &voters, why, todo);
    } else if (is_leader_unconfirmed(nodes)) {
        text_put(why, "not accepted: the leader is changing, and no quorum follows %s",
                 nodes_name(newest, newest->leader_id));
        put_advice(todo, "try again; ", slow_network, "");
    } else if (!is_led(nodes)) {
        text_put(why,
                 "not accepted from this client: %s is the leader, but none of the client's "
                 "nodes has contact with it",
                 nodes_name(newest, newest->leader_id));
        put_advice(todo, "list all members in --cluster", "", "");
        advise_links(nodes, health, ~unreached(nodes, health), todo);
    } else {
        health->err = TALLY_OK;
        text_put(why, "accepted: %s is the leader, ", nodes_name(newest, newest->leader_id));
        put_count(health, &voters, why);
        text_put(why, ", ");
        put_tolerance(health, &voters, why);
        if (delayed) text_put(why, "; receipts are delayed until more voters are available");
        advise_links(nodes, health, voters.available, todo);
    }
}

const struct node *health_failed(const struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++)
        if (nodes->list[i].err == TALLY_E_ACCESS) return &nodes->list[i];
    return &nodes->list[0];
}

void health_of(const struct nodes *nodes, struct health *health)
{
    *health = (struct health){.err = health_failed(nodes)->err};
    struct text why = text_begin(health->why, sizeof health->why);
    struct text todo = text_begin(health->todo, sizeof health->todo);

    if (nodes_first(nodes) != NULL) {
        judge_health(nodes, health, &why, &todo);
    } else if (health->err == TALLY_E_ACCESS) {
        text_put(&why, "unknown: the nodes refused access");
        text_put(&todo, "set TALLY_CERT to a valid reader certificate");
    } else {
        text_put(&why, "probably not accepted: no node responds");
        text_put(&todo, "start the nodes; if they are running, check --cluster and any "
                        "firewall in between");
    }
}

/* ---- who may read ------------------------------------------------------------------------ */

static bool is_behind(const struct tally_status_result *status)
{
    return (status->reading_flags & TALLY_READING_BEHIND) != 0;
}

static bool has_confirmed(const struct nodes *nodes, const struct tally_status_result *best,
                          uint32_t id)
{
    for (size_t i = 0; i < nodes->count + nodes->others; i++) {
        const struct tally_status_result *status = nodes->list[i].status;

        if (status != NULL && status->node_id == id && !is_behind(status) &&
            memcmp(status->ledger_id, best->ledger_id, sizeof best->ledger_id) == 0)
            return true;
    }
    return false;
}

/* A node that refused access evidently has other rules. */
static enum reading compare_readers(const struct nodes *nodes, char open[NAMES_SIZE],
                                    uint32_t *ret_flags)
{
    uint32_t rules = 0;
    bool refused = false, differs = false;

    *ret_flags = 0;
    for (size_t i = 0; i < nodes->count + nodes->others; i++) {
        const struct tally_status_result *status = nodes->list[i].status;

        refused |= nodes->list[i].err == TALLY_E_ACCESS;
        if (status == NULL || is_behind(status)) continue;
        *ret_flags |= status->reading_flags;
        if (status->readers == 0) add_name(open, status->node_name);
        if (rules == 0) rules = status->readers;
        differs |= status->readers != 0 && status->readers != rules;
    }
    if (open[0] != '\0') return rules != 0 || refused ? READING_PARTLY_OPEN : READING_OPEN;
    if (differs || refused) return READING_DIFFERS;
    return rules == 0 ? READING_UNCONFIRMED : READING_RESTRICTED;
}

static const char *restriction_advice(const struct restriction *restriction,
                                      const struct tally_status_result *best)
{
    if ((restriction->flags & TALLY_READING_LOCAL_REVOCATIONS) != 0)
        return "a node's readers.crl revokes a certificate that the ledger does not, so a new "
               "member would admit that reader; record the list with 'tally reader restrict'";
    if ((restriction->flags & TALLY_READING_RECORDED) != 0 ||
        restriction->reading == READING_OPEN ||
        (restriction->reading == READING_UNCONFIRMED && best->readers == 0))
        return "";
    if (level_has(best->feature_level, FEATURE_RECORDED_READERS))
        return "only the nodes' configuration limits who may read, so anyone could read from a "
               "new member that lacks 'readers'; record the limit with 'tally reader restrict'";
    return "only the nodes' configuration limits who may read, so anyone could read from a new "
           "member that lacks 'readers'; give it that section and the current files, or run "
           "'tally cluster upgrade' up to feature level 5 and then 'tally reader restrict'";
}

void restriction_of(const struct nodes *nodes, struct restriction *ret_restriction)
{
    static const char *const names[] = {"open", "restricted", "unconfirmed", "partly_open",
                                        "differs"};
    const struct tally_status_result *best = nodes_furthest(nodes);
    struct restriction *to = ret_restriction;
    char open[NAMES_SIZE] = "", silent[NAMES_SIZE] = "";
    struct text text = text_begin(to->text, sizeof to->text);

    for (size_t i = 0; i < best->members_count; i++)
        if (!has_confirmed(nodes, best, best->members[i].id))
            add_name(silent, best->members[i].name);
    to->reading = compare_readers(nodes, open, &to->flags);
    if (to->reading == READING_RESTRICTED && silent[0] != '\0')
        to->reading = READING_UNCONFIRMED;
    to->name = names[to->reading];
    to->todo = restriction_advice(to, best);
    switch (to->reading) {
    case READING_OPEN:
        text_put(&text, "open: anyone who reaches a node can read the whole ledger");
        return;
    case READING_RESTRICTED:
        text_put(&text, "restricted to clients that have a reader certificate");
        return;
    case READING_UNCONFIRMED:
        text_put(&text, "unconfirmed: no node is known to be open");
        break;
    case READING_PARTLY_OPEN:
        text_put(&text, "warning: anyone can read from %s, unlike from the other nodes", open);
        break;
    case READING_DIFFERS:
        text_put(&text, "warning: the nodes have different rules for readers; give them the "
                        "same 'readers' and the same files");
        break;
    }
    if (silent[0] != '\0')
        text_put(&text, "; not responding, or still catching up: %s", silent);
}

/* ---- the view ---------------------------------------------------------------------------- */

enum { ASK_AGAIN_MS = 100 };

static json_t *json_node(const struct node *node)
{
    const struct tally_status_result *status = node->status;
    json_t *object =
        json_pack("{s:s%, s:b}", "url", node->url, node->url_size, "reachable", status != NULL);

    if (status == NULL) {
        out_put(object, "error", json_string(tally_err_text(node->err)));
        out_put(object, "why", json_string(node->diag.text));
        return object;
    }
    json_t *facts = json_pack(
        "{s:i, s:s, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:s}", "id", (int)status->node_id,
        "name", status->node_name, "role", status->role, "term", out_json_number(status->term),
        "blocks_last", out_json_number(status->blocks_last), "blocks_committed",
        out_json_number(status->blocks_committed), "blocks_applied",
        out_json_number(status->blocks_applied), "records", out_json_number(status->records),
        "published", out_json_number(status->published), "version", status->version);

    (void)json_object_update_new(object, facts);
    out_put(object, "time_ms", out_json_number(status->time_ms));
    out_put(object, "disk_written", out_json_number(status->disk_written));
    out_put(object, "uptime_ms", out_json_number(status->uptime_ms));
    out_put(object, "scrubbed_ms", out_json_number(status->scrubbed_ms));
    out_put(object, "scrubbed_records", out_json_number(status->scrubbed_records));
    out_put(object, "feature_level", out_json_number(status->feature_level));
    out_put(object, "readers", out_json_number(status->readers));
    out_put(object, "trouble", json_string(status->trouble));
    out_put(object, "members", json_array());
    for (size_t i = 0; i < status->members_count; i++) {
        const struct tally_member_status *member = &status->members[i];

        out_push_pack(json_object_get(object, "members"), "{s:i, s:s, s:s, s:b, s:o, s:b, s:o}",
                      "id", (int)member->id, "name", member->name, "site", member->site,
                      "voter", member->voter, "match", out_json_number(member->match),
                      "reachable", member->reachable, "heard_ms_ago",
                      out_json_number(member->heard_ms_ago));
    }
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
        out_push(i < nodes->count ? list : others, json_node(&nodes->list[i]));
    return json_pack(
        "{s:b, s:s, s:s, s:s, s:o, s:s, s:s, s:o, s:o*, s:o*, s:s, s:s, s:s, s:b, s:b, s:o, "
        "s:o*, s:i, s:s, s:o}",
        "takes_events", health->err == TALLY_OK, "why", health->why, "do", health->todo,
        "ledger", any->ledger, "ledger_id", out_json_hash(any->ledger_id), "origin",
        any->origin, "leader", best == NULL ? "" : nodes_name(best, best->leader_id), "nodes",
        list, "unacknowledged_recovery", recovery_notice_json(&view->recovery), "receipts",
        health->margin.voters == 0 ? NULL : publication_json(&health->margin), "reading",
        restriction.name, "reading_why", restriction.text, "reading_do", restriction.todo,
        "reading_recorded", (restriction.flags & TALLY_READING_RECORDED) != 0,
        "reading_expires", (restriction.flags & TALLY_READING_EXPIRES) != 0, "other_nodes",
        others, "sites",
        health->margin.voters == 0 ? NULL : publication_sites_json(&health->margin),
        "failures_tolerated", (int)health->failures, "unknown", health->unknown, "links",
        link_view_json(&health->links, health->view));
}

/* Asks the node with the most records, which is the first to have an acknowledgement. */
static struct recovery_notice find_recovery(const struct nodes *nodes)
{
    const struct node *best = NULL;
    struct tally_client *client = NULL;

    for (size_t i = 0; i < nodes->count; i++) {
        const struct tally_status_result *status = nodes->list[i].status;

        if (status != NULL && level_has(status->feature_level, FEATURE_RECOVERY) &&
            (best == NULL || status->records > best->status->records))
            best = &nodes->list[i];
    }
    if (best == NULL || cluster_open_one(&best->cluster, best->url, best->url_size,
                                         best->timeout_ms, &client, NULL) != TALLY_OK)
        return (struct recovery_notice){.found = false};
    const struct recovery_notice recovery = recovery_notice_find(cluster_of(client));
    tally_client_close(client);
    return recovery;
}

/* Returns whether a later poll may differ because an election is in progress, or because a node
 * has just started and is still connecting to the others. */
static bool is_settling(const struct nodes *nodes, const struct health *health)
{
    enum { CONNECTING_MS = 2000 };
    const struct topology *topology = &health->topology;

    for (uint32_t i = 0; i < topology->count; i++) {
        const struct tally_status_result *status = nodes_answer(nodes, topology->ids[i]);

        if (status != NULL && status->uptime_ms < CONNECTING_MS &&
            (topology->missing[i] & ~topology->unsure) != 0)
            return true;
    }
    return !is_led(nodes) || is_leader_unconfirmed(nodes);
}

enum tally_err cluster_view_read(const struct cluster_options *cluster, uint32_t timeout_ms,
                                 struct cluster_view *ret_view)
{
    const uint64_t deadline_ms = clock_monotonic_ms() + timeout_ms;
    struct nodes *nodes = &ret_view->nodes;

    *nodes = nodes_named(cluster, timeout_ms);
    for (;;) {
        const enum tally_err err = nodes_ask(nodes);

        if (err != TALLY_OK) return err;
        health_of(nodes, &ret_view->health);
        if (nodes_first(nodes) == NULL || !is_settling(nodes, &ret_view->health) ||
            clock_monotonic_ms() >= deadline_ms)
            break;
        nodes_free(nodes);
        (void)poll(NULL, 0, ASK_AGAIN_MS);
    }
    ret_view->recovery = find_recovery(nodes);
    return TALLY_OK;
}

void cluster_view_free(struct cluster_view *view)
{
    nodes_free(&view->nodes);
}
