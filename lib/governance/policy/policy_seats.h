/* policy_seats - Assigns approvers to the approval seats of several APPROVALS clauses.
 *
 * This is a maximum-flow problem. Each clause has a number of seats, and each person fills at
 * most one seat in total. If a clause requires different units or sites, each unit or site
 * fills at most one of its seats. The problem is bounded by POLICY_APPROVALS_MAX clauses and
 * POLICY_PERSONS_MAX persons, and is solved without allocation or recursion. Results do not
 * depend on the order of clauses or persons. Thread-safe. */
#ifndef POLICY_POLICY_SEATS_H
#define POLICY_POLICY_SEATS_H

#include <stdbool.h>
#include <stdint.h>

#include "governance/policy/policy_decide.h"

struct policy_seats_clause {
    uint64_t eligible; /* persons */
    uint8_t count, filled;
    enum policy_distinct distinct;
    uint16_t rule; /* for the caller's use */
    uint8_t clause;
    bool short_of; /* set by policy_seats_short() */
};

struct policy_seats {
    const struct policy_person *persons;
    uint32_t persons_count, clauses_count;
    struct policy_seats_clause clauses[POLICY_APPROVALS_MAX];
    uint16_t holds[POLICY_PERSONS_MAX]; /* each person's clause, or POLICY_SEATS_FREE */
    /* known[distinct] is the set of persons whose unit or site is known. For each of them,
     * same_unit and same_site hold the persons who share it, including that person. */
    uint64_t known[POLICY_DISTINCT_SITE + 1];
    uint64_t same_unit[POLICY_PERSONS_MAX], same_site[POLICY_PERSONS_MAX];
};
enum { POLICY_SEATS_FREE = UINT16_MAX };

/* Start an assignment. `persons` is borrowed for as long as `seats` is used. */
void policy_seats_begin(struct policy_seats *seats, const struct policy_person *persons,
                        uint32_t count);
/* Add a clause and fill as many seats as possible, reassigning persons where that helps. Seats
 * that were filled stay filled. Returns the number of newly filled seats. */
uint32_t policy_seats_add(struct policy_seats *seats, const struct policy_seats_clause *clause);
/* Mark the clauses that lack approvers: those with empty seats, and those that compete with
 * them for the same persons (the source side of the minimum cut). Returns their number. */
uint32_t policy_seats_short(struct policy_seats *seats);
/* Return how many seats of an added clause could be filled if it were the only clause; at most
 * its `count`. */
uint32_t policy_seats_alone(const struct policy_seats *seats,
                            const struct policy_seats_clause *clause);

#endif
