/* topology - A model of the members and their links, which predicts whether the ledger works
 * after voters fail.
 *
 * No member relays Raft's messages or cosignatures, so a leader needs direct links to a
 * majority, and only those voters cosign its checkpoints. A leader that keeps such links stays.
 * Otherwise an election is needed. A voter refuses a candidate whose log is older than its own,
 * and a failure can leave the logs in any order, so the election is certain only if it succeeds
 * for every order.
 *
 * A set of members has bit i for ids[i]. Thread-safe: no shared state. */
#ifndef RECEIPT_TOPOLOGY_H
#define RECEIPT_TOPOLOGY_H

#include <stdbool.h>
#include <stdint.h>

#include "formats/receipt/links.h"

/* Where a set is empty, the members are healthy and their links are up. */
struct topology {
    uint32_t count, ids[LIMIT_MEMBERS];
    uint32_t voters; /* at most LIMIT_VOTERS of them */
    uint32_t leader; /* empty if there is none */
    uint32_t down;   /* they acknowledge no blocks */
    uint32_t unfit;  /* they vote and acknowledge, but do not lead */
    uint32_t unsure; /* they may be down, because they have no report */
    /* For each member, the other ends of its links of each kind. The sets are symmetric. */
    uint32_t missing[LIMIT_MEMBERS], unknown[LIMIT_MEMBERS];
    uint32_t slow[LIMIT_MEMBERS]; /* see links_is_slow() */
};

/* Adds a member, unless there are LIMIT_MEMBERS already. Voters beyond LIMIT_VOTERS count as
 * learners. */
void topology_add(struct topology *topology, uint32_t id, bool voter);
/* Returns the set that contains only this member; it is empty for an unknown id. */
uint32_t topology_member(const struct topology *topology, uint32_t id);
/* Enters what the reports say about the members that were added. */
void topology_observe(struct topology *topology, const struct link_set *links);
/* Marks the leader's links to these members as missing. */
void topology_cut_from_leader(struct topology *topology, uint32_t members);
/* Returns the voters that are not down, and whose link to the leader, if there is one, is not
 * missing. Without a leader, a voter needs a report, or a link to a member that has one. */
uint32_t topology_available(const struct topology *topology);
/* Returns a copy in which everything that is unknown works. */
struct topology topology_at_best(const struct topology *topology);

/* SITE_UNKNOWN: the outcome depends on something unknown, or on the order of the logs. */
enum site_outcome { SITE_STOP, SITE_UNKNOWN, SITE_CONTINUE };

/* A requirement on the voters that follow a leader, besides being a majority. A set that
 * satisfies it must also satisfy it with more voters. */
struct topology_need {
    bool (*is_met)(const void *context, uint32_t voters);
    const void *context;
};

/* Predicts whether there is a leader after the members in `lost`, and possibly any of those in
 * `perhaps_lost`, have failed. `need` may be NULL. */
enum site_outcome topology_outcome(const struct topology *topology, uint32_t lost,
                                   uint32_t perhaps_lost, const struct topology_need *need);
/* Returns the largest number such that events certainly continue after the failure of any set
 * of that many voters. It is also 0 if events are not certain without a failure. */
uint32_t topology_failures(const struct topology *topology);

#endif
