/* links - A collection of the members' reports on their links, and the state of each link.
 *
 * A link works only if messages pass in both directions. One end's report suffices to show that
 * it is down. It is up if both ends report so, or if one has measured a round trip. Members are
 * identified by their ids. Thread-safe: no shared state. */
#ifndef RECEIPT_LINKS_H
#define RECEIPT_LINKS_H

#include <stdint.h>
#include <tally/node_status.h>

#include "base/limits.h"

/* A struct tally_link_report that contains its links. */
struct links_report {
    uint32_t member, trouble_kind;
    uint32_t election_ms; /* 0: unknown */
    uint32_t count;
    struct tally_link_status links[LIMIT_MEMBERS];
};

struct link_set {
    uint32_t count;
    struct links_report reports[LIMIT_MEMBERS];
};

enum links_state { LINKS_DOWN, LINKS_UNKNOWN, LINKS_UP };

/* Adds a copy of the report, unless its member already has one or the collection is full. */
void links_add(struct link_set *links, const struct links_report *report);
/* Returns the member's report, or NULL. */
const struct links_report *links_report_of(const struct link_set *links, uint32_t member);
/* Returns what member `from` reports about its link to member `to`, or NULL. */
const struct tally_link_status *links_end(const struct link_set *links, uint32_t from,
                                          uint32_t to);

enum links_state links_state(const struct link_set *links, uint32_t a, uint32_t b);
/* Returns the shorter of the two ends' round-trip times in microseconds, or 0 if the link is
 * not up or neither end has measured it. */
uint32_t links_round_trip_us(const struct link_set *links, uint32_t a, uint32_t b);
/* Returns whether a round trip lasts as long as the election timeout of either end. A new
 * leader then resigns before the first reply arrives over this link. */
bool links_is_slow(const struct link_set *links, uint32_t a, uint32_t b);
/* Returns whether any report has a link to the member that is not down. */
bool links_reach(const struct link_set *links, uint32_t member);

#endif
