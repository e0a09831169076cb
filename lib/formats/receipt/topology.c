/* Each prediction compares two graphs. In the best one, everything that is unknown works, and
 * in the worst one, nothing of it does. */
#include "formats/receipt/topology.h"

#include <string.h>

static uint32_t size_of(uint32_t set)
{
    return (uint32_t)__builtin_popcount(set);
}

static bool has(uint32_t set, uint32_t position)
{
    return (set >> position & 1) != 0;
}

void topology_add(struct topology *topology, uint32_t id, bool voter)
{
    if (topology->count == LIMIT_MEMBERS) return;
    if (voter && size_of(topology->voters) < LIMIT_VOTERS)
        topology->voters |= 1U << topology->count;
    topology->ids[topology->count++] = id;
}

uint32_t topology_member(const struct topology *topology, uint32_t id)
{
    for (uint32_t i = 0; i < topology->count; i++)
        if (topology->ids[i] == id) return 1U << i;
    return 0;
}

static void observe_member(struct topology *topology, uint32_t member,
                           const struct links_report *report)
{
    if (report == NULL) {
        topology->unsure |= member;
        return;
    }
    switch (report->trouble_kind) {
    case TALLY_TROUBLE_DISK_LOW: /* these four keep a voter from campaigning */
    case TALLY_TROUBLE_CLOCK_WRONG:
    case TALLY_TROUBLE_BLOCK_EARLY:
    case TALLY_TROUBLE_READS:
        topology->unfit |= member;
        return;
    case TALLY_TROUBLE_NONE:
    case TALLY_TROUBLE_ASKS:
        return;
    default:
        topology->down |= member;
    }
}

void topology_observe(struct topology *topology, const struct link_set *links)
{
    for (uint32_t i = 0; i < topology->count; i++) {
        const uint32_t id = topology->ids[i];

        observe_member(topology, 1U << i, links_report_of(links, id));
        for (uint32_t k = 0; k < topology->count; k++) {
            if (k == i) continue;
            const enum links_state state = links_state(links, id, topology->ids[k]);

            if (state == LINKS_DOWN) topology->missing[i] |= 1U << k;
            if (state == LINKS_UNKNOWN) topology->unknown[i] |= 1U << k;
            if (links_is_slow(links, id, topology->ids[k])) topology->slow[i] |= 1U << k;
        }
    }
}

void topology_cut_from_leader(struct topology *topology, uint32_t members)
{
    members &= ~topology->leader;
    for (uint32_t i = 0; i < topology->count; i++) {
        if (has(topology->leader, i)) topology->missing[i] |= members;
        if (has(members, i)) topology->missing[i] |= topology->leader;
    }
}

uint32_t topology_available(const struct topology *topology)
{
    const uint32_t from = topology->leader != 0 ? topology->leader : ~topology->unsure;
    uint32_t reached = 0;

    for (uint32_t i = 0; i < topology->count; i++)
        if (has(from, i)) reached |= ~topology->missing[i];
    return topology->voters & ~topology->down & reached;
}

struct topology topology_at_best(const struct topology *topology)
{
    struct topology best = *topology;

    best.unsure = 0;
    memset(best.unknown, 0, sizeof best.unknown);
    return best;
}

static bool is_majority(const struct topology *topology, uint32_t voters)
{
    return size_of(voters) > size_of(topology->voters) / 2;
}

static bool is_met(const struct topology_need *need, uint32_t voters)
{
    return need == NULL || need->is_met(need->context, voters);
}

/* Returns the voters among `sure` that can certainly elect voter i. */
static uint32_t electors(const struct topology *topology, uint32_t i, uint32_t sure)
{
    return sure & ~(topology->missing[i] | topology->unknown[i] | topology->slow[i]);
}

/* A voter that cannot win may have the newest log, and then votes for no other. Removing such
 * voters one by one therefore builds an order of logs without a winner, if there is one. */
static bool always_elects(const struct topology *topology, uint32_t sure)
{
    uint32_t left = sure & ~topology->unfit, before = 0;

    while (left != before) {
        before = left;
        for (uint32_t i = 0; i < topology->count; i++)
            if (!is_majority(topology, electors(topology, i, left))) left &= ~(1U << i);
    }
    return left != 0;
}

/* Returns whether voter i meets the need with every majority that may follow it. */
static bool always_meets(const struct topology *topology, uint32_t i, uint32_t sure,
                         uint32_t maybe, const struct topology_need *need)
{
    const uint32_t least = (sure & ~(topology->missing[i] | topology->unknown[i])) | 1U << i;
    const uint32_t open = maybe & ~topology->missing[i] & ~least;

    for (uint32_t more = open;; more = (more - 1) & open) {
        if (is_majority(topology, least | more) && !is_met(need, least | more)) return false;
        if (more == 0) return true;
    }
}

enum site_outcome topology_outcome(const struct topology *topology, uint32_t lost,
                                   uint32_t perhaps_lost, const struct topology_need *need)
{
    const uint32_t maybe = topology->voters & ~topology->down & ~lost;
    const uint32_t sure = maybe & ~topology->unsure & ~perhaps_lost;
    bool possible = false, stays = false, leader_meets = false, all_meet = true;

    for (uint32_t i = 0; i < topology->count; i++) {
        if (!has(maybe & ~topology->unfit, i)) continue;
        const uint32_t best = maybe & ~topology->missing[i];
        const uint32_t worst = best & sure & ~topology->unknown[i];

        possible |= is_majority(topology, best) && is_met(need, best);
        all_meet = all_meet && (need == NULL || always_meets(topology, i, sure, maybe, need));
        if (!has(topology->leader & sure, i)) continue;
        stays = is_majority(topology, worst);
        leader_meets = is_met(need, worst);
    }
    if (!possible) return SITE_STOP;
    return (stays ? leader_meets : all_meet && always_elects(topology, sure)) ? SITE_CONTINUE
                                                                              : SITE_UNKNOWN;
}

uint32_t topology_failures(const struct topology *topology)
{
    uint32_t fatal = size_of(topology->voters); /* the smallest set that can stop events */

    for (uint32_t lost = topology->voters;; lost = (lost - 1) & topology->voters) {
        if (size_of(lost) < fatal && topology_outcome(topology, lost, 0, NULL) != SITE_CONTINUE)
            fatal = size_of(lost);
        if (lost == 0) return fatal == 0 ? 0 : fatal - 1;
    }
}
