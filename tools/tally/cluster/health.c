#include "cluster/health.h"

#include <stdio.h>
#include <string.h>

#include "base/text/text.h"
#include "formats/receipt/trust_file.h"

enum { SILENT_MS = 1000, ARENA_SIZE_MAX = 4 * 1024 * 1024, NAMES_SIZE = 256 };

/* The reasons why a voter is unavailable. `advice` holds the text that is printed before and
 * after the names of the affected voters. */
enum fault { DOWN, FULL, LATE, LOST, READS, OTHER, UNHEARD, FAULTS };

static const char *const advice[FAULTS][2] = {
    [DOWN] = {"start ", ""},
    [FULL] = {"free disk space on ", ""},
    [LATE] = {"check the clock on ", ""},
    [LOST] = {"wait for ", " to recover the lost part of the log"},
    [READS] = {"wait for the ledger to be loaded on ", ""},
    [OTHER] = {"check the problem reported by ", ""},
    [UNHEARD] = {"the leader has no contact with ",
                 " (check the address and firewall, or wait if the node has just started)"},
};

struct some {
    uint32_t count;
    char names[NAMES_SIZE];
};

/* One node's view of the voters, with the faulty ones grouped by reason. */
struct voters {
    const struct tally_status_result *view;
    uint32_t count, working, needed;
    struct some faulty[FAULTS];
    uint32_t absent; /* unavailable voters, as a bit set over view->members */
};

static void add(struct some *some, const char *name)
{
    const size_t at = strlen(some->names);

    (void)snprintf(some->names + at, sizeof some->names - at, "%s%s",
                   some->count++ == 0 ? "" : ", ", name);
}

/* Returns whether this node has had recent contact with the member. */
static bool hears(const struct tally_status_result *status, uint32_t id)
{
    for (size_t i = 0; i < status->members_count; i++) {
        const struct tally_member_status *member = &status->members[i];

        if (member->id == id)
            return member->reachable &&
                   (strcmp(status->role, "leader") != 0 || member->heard_ms_ago < SILENT_MS);
    }
    return false;
}

/* Uses the leader's view if there is one; otherwise contact with any node counts. */
static bool is_heard(const struct nodes *nodes, const struct tally_status_result *leader,
                     uint32_t id)
{
    if (leader != NULL) return leader->node_id == id || hears(leader, id);
    for (size_t i = 0; i < nodes->count; i++)
        if (nodes->list[i].status != NULL && hears(nodes->list[i].status, id)) return true;
    return false;
}

/* Returns the fault that keeps the node from working as leader, or FAULTS if it has none. */
static enum fault fault_of(const struct tally_status_result *status)
{
    switch (status->trouble_kind) {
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
    case TALLY_TROUBLE_CLOCK_WRONG:
    case TALLY_TROUBLE_BLOCK_EARLY:
    case TALLY_TROUBLE_ASKS:
        return FAULTS;
    default: /* the problem, if any, is reported only as text */
        return status->trouble[0] == '\0' ? FAULTS : OTHER;
    }
}

static void look_at_voters(const struct nodes *nodes, const struct tally_status_result *leader,
                           struct voters *voters)
{
    for (size_t i = 0; i < voters->view->members_count; i++) {
        const struct tally_member_status *member = &voters->view->members[i];
        const struct tally_status_result *own = nodes_answer(nodes, member->id);
        const bool heard = is_heard(nodes, leader, member->id);
        enum fault fault = own == NULL ? FAULTS : fault_of(own);

        if (!member->voter) continue;
        voters->count++;
        if (own == NULL && !heard) fault = DOWN;
        if (own != NULL && leader != NULL && !heard) fault = UNHEARD;
        if (fault < FAULTS) add(&voters->faulty[fault], member->name);
        if (fault == FAULTS || fault == READS ||
            (fault == FULL && own->trouble_kind == TALLY_TROUBLE_DISK_LOW))
            voters->working++;
        else
            voters->absent |= 1U << i;
    }
    voters->needed = voters->count / 2 + 1;
}

/* Returns whether the available voters can satisfy the publication policy. */
static bool is_published(const struct voters *voters, const struct ledger_config *config,
                         struct arena *arena)
{
    const struct tally_status_result *view = voters->view;
    struct trust *trust = arena_zalloc(arena, 1, sizeof *trust);
    struct tally_hash id;
    uint32_t working = 0;

    memcpy(id.bytes, view->ledger_id, sizeof id.bytes);
    if (trust == NULL || trust_file_make(view->ledger, &id, config, config->publication, trust,
                                         NULL) != TALLY_OK)
        return true;
    for (uint32_t i = 0; i < trust->witnesses_count; i++)
        for (size_t k = 0; k < view->members_count; k++)
            if ((voters->absent >> k & 1) == 0 &&
                strcmp(view->members[k].name, trust->witnesses[i].name) == 0)
                working |= 1U << i;
    return trust_satisfied(trust, working);
}

/* Fills in the margin, and returns whether receipts wait for voters that are unavailable. */
static bool look_at_receipts(const struct nodes *nodes, const struct voters *voters,
                             struct publication_margin *ret_margin)
{
    const struct tally_bytes *encoded = &voters->view->config;
    struct ledger_config config;
    struct arena *arena = NULL;
    bool delayed = false;

    if (arena_open(ARENA_SIZE_MAX, &arena) != TALLY_OK) return false;
    if (ledger_config_decode(bytes_of(encoded->data, encoded->size), arena, &config, NULL) ==
        TALLY_OK) {
        for (size_t i = 0; i < nodes->count; i++)
            if (nodes->list[i].has_genesis)
                publication_margin(&config, nodes->list[i].stolen_keys, ret_margin);
        delayed = voters->absent != 0 && (voters->working < ret_margin->needed ||
                                          !is_published(voters, &config, arena));
    }
    arena_close(arena);
    return delayed;
}

/* ---- messages -------------------------------------------------------------------------- */

static void part(struct text *text, const char *before, const char *names, const char *after)
{
    text_put(text, "%s%s%s%s", text->at > 0 ? "; " : "", before, names, after);
}

/* A quorum is running but has no leader: names the voters that reach too few of the others. */
static void advise_election(const struct nodes *nodes, const struct voters *voters,
                            struct text *todo)
{
    struct some alone = {.count = 0};

    for (size_t i = 0; i < voters->view->members_count; i++) {
        const struct tally_member_status *member = &voters->view->members[i];
        const struct tally_status_result *own = nodes_answer(nodes, member->id);
        uint32_t heard = 1;

        if (!member->voter || own == NULL) continue;
        for (size_t k = 0; k < voters->view->members_count; k++)
            heard += k != i && voters->view->members[k].voter &&
                     hears(own, voters->view->members[k].id);
        if (heard < voters->needed) add(&alone, member->name);
    }
    if (alone.count > 0)
        part(todo, "too few other voters are reachable from ", alone.names,
             " (check the addresses and firewalls)");
    else
        part(todo,
             "try again; if there is still no leader, check the node list and the nodes' logs "
             "for disk or clock problems",
             "", "");
}

static void say_taken(const struct tally_status_result *newest, const struct voters *voters,
                      struct text *why)
{
    text_put(why, "accepted: %s is the leader, %u of %u voters are available, ",
             nodes_name(newest, newest->leader_id), (unsigned)voters->working,
             (unsigned)voters->count);
    if (voters->count == 1)
        text_put(why, "so there is no redundancy");
    else if (voters->working == voters->needed)
        text_put(why, "so no further failure can be tolerated");
    else
        text_put(why, "so %u may fail", (unsigned)(voters->working - voters->needed));
}

static void judge(const struct nodes *nodes, struct health *health, struct text *why,
                  struct text *todo)
{
    const struct tally_status_result *newest = nodes_newest(nodes);
    const struct tally_status_result *leader =
        newest == NULL ? NULL : nodes_answer(nodes, newest->leader_id);
    struct voters voters = {.view = newest == NULL ? nodes_first(nodes) : newest};

    if (leader != NULL && strcmp(leader->role, "leader") != 0) leader = NULL;
    if (leader != NULL) voters.view = leader;
    look_at_voters(nodes, leader, &voters);
    const bool delayed = look_at_receipts(nodes, &voters, &health->margin);
    for (int i = 0; i < FAULTS; i++)
        if (voters.faulty[i].count > 0)
            part(todo, advice[i][0], voters.faulty[i].names, advice[i][1]);
    /* If a node follows a leader that we cannot reach, assume that the leader has a quorum. */
    if (newest != NULL && leader == NULL && voters.working < voters.needed)
        voters.working = voters.needed;
    health->err = TALLY_E_QUORUM;
    if (leader != NULL && fault_of(leader) != FAULTS) {
        health->err = TALLY_E_BUSY;
        text_put(why, "not accepted: the leader %s has a problem: %s", leader->node_name,
                 leader->trouble);
    } else if (voters.working < voters.needed) {
        text_put(why, "not accepted: %u of %u voters %s available, but a quorum needs %u",
                 (unsigned)voters.working, (unsigned)voters.count,
                 voters.working == 1 ? "is" : "are", (unsigned)voters.needed);
    } else if (newest == NULL) {
        text_put(why, "not accepted: %u of %u voters are available, but there is no leader",
                 (unsigned)voters.working, (unsigned)voters.count);
        advise_election(nodes, &voters, todo);
    } else {
        health->err = TALLY_OK;
        say_taken(newest, &voters, why);
        if (delayed) text_put(why, "; receipts are delayed until more voters are available");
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
    struct text why = text_begin(health->why, sizeof health->why);
    struct text todo = text_begin(health->todo, sizeof health->todo);

    health->err = TALLY_OK;
    health->margin = (struct publication_margin){.voters = 0};
    if (nodes_first(nodes) != NULL) {
        judge(nodes, health, &why, &todo);
        return;
    }
    health->err = health_failed(nodes)->err;
    if (health->err == TALLY_E_ACCESS) {
        text_put(&why, "unknown: the nodes refused access");
        text_put(&todo, "set TALLY_CERT to a valid reader certificate");
        return;
    }
    text_put(&why, "probably not accepted: no node responds");
    text_put(
        &todo,
        "start the nodes; if they are running, check --cluster and any firewall in between");
}
