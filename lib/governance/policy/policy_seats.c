#include "governance/policy/policy_seats.h"

#include <string.h>

#include "base/assert.h"

enum { NOBODY = UINT8_MAX };

/* A breadth-first search over persons for an augmenting path that ends at a free person. A
 * reached person p would take a seat of clause via[p]. That seat is empty if from[p] is NOBODY;
 * otherwise person from[p] vacates it. */
struct search {
    struct policy_seats *seats;
    uint64_t seen;
    uint64_t opened[POLICY_APPROVALS_MAX / 64]; /* clauses whose empty seats were offered */
    uint16_t via[POLICY_PERSONS_MAX];
    uint8_t from[POLICY_PERSONS_MAX];
    uint8_t queue[POLICY_PERSONS_MAX];
    uint32_t head, tail;
};

static const uint64_t *groups_of(const struct policy_seats *seats,
                                 enum policy_distinct distinct)
{
    if (distinct == POLICY_DISTINCT_ORG_UNIT) return seats->same_unit;
    return distinct == POLICY_DISTINCT_SITE ? seats->same_site : NULL;
}

static uint32_t lowest(uint64_t bits)
{
    return (uint32_t)__builtin_ctzll(bits);
}

void policy_seats_begin(struct policy_seats *seats, const struct policy_person *persons,
                        uint32_t count)
{
    ASSERT(count <= POLICY_PERSONS_MAX);
    seats->persons = persons;
    seats->persons_count = count;
    seats->clauses_count = 0;
    memset(seats->known, 0, sizeof seats->known);
    for (uint32_t i = 0; i < POLICY_PERSONS_MAX; i++) seats->holds[i] = POLICY_SEATS_FREE;
}

/* Find the persons who share a unit or site. This compares strings, so it is done only for the
 * persons who are eligible for the clause. */
static void know_groups(struct policy_seats *seats, const struct policy_seats_clause *clause)
{
    uint64_t left = clause->eligible & ~seats->known[clause->distinct];
    const bool by_unit = clause->distinct == POLICY_DISTINCT_ORG_UNIT;
    uint64_t *groups = by_unit ? seats->same_unit : seats->same_site;

    if (clause->distinct == POLICY_DISTINCT_PERSON) return;
    seats->known[clause->distinct] |= left;
    for (; left != 0; left &= left - 1) {
        const uint32_t person = lowest(left);
        const char *own = by_unit ? seats->persons[person].unit : seats->persons[person].site;

        groups[person] = 0;
        for (uint32_t i = 0; i < seats->persons_count; i++) {
            const char *other = by_unit ? seats->persons[i].unit : seats->persons[i].site;

            if (strcmp(own, other) == 0) groups[person] |= UINT64_C(1) << i;
        }
    }
}

static void reach(struct search *search, uint64_t persons, uint32_t via, uint32_t from)
{
    for (persons &= ~search->seen; persons != 0; persons &= persons - 1) {
        const uint32_t person = lowest(persons);

        search->seen |= UINT64_C(1) << person;
        search->via[person] = (uint16_t)via;
        search->from[person] = (uint8_t)from;
        search->queue[search->tail++] = (uint8_t)person;
    }
}

/* Offer a seat of a clause, either an empty one or the one that `from` vacates, to everyone who
 * may hold it together with the remaining holders. */
static void open_clause(struct search *search, uint32_t number, uint32_t from)
{
    const struct policy_seats *seats = search->seats;
    const struct policy_seats_clause *clause = &seats->clauses[number];
    const uint64_t *groups = groups_of(seats, clause->distinct);
    uint64_t taken = 0;

    if ((search->opened[number / 64] >> (number % 64) & 1) != 0) return;
    search->opened[number / 64] |= UINT64_C(1) << (number % 64);
    for (uint32_t i = 0; i < POLICY_PERSONS_MAX; i++)
        if (seats->holds[i] == number) taken |= groups == NULL ? UINT64_C(1) << i : groups[i];
    reach(search, clause->eligible & ~taken, number, from);
}

/* Continue the search with the moves that become possible if this person vacates a seat. */
static void leave(struct search *search, uint32_t person)
{
    const struct policy_seats *seats = search->seats;
    const uint32_t number = seats->holds[person];
    const struct policy_seats_clause *clause = &seats->clauses[number];
    const uint64_t *groups = groups_of(seats, clause->distinct);

    if (groups != NULL)
        reach(search, clause->eligible & groups[person] & ~(UINT64_C(1) << person), number,
              person);
    open_clause(search, number, person);
}

/* Apply the augmenting path, from the free person back to the empty seat. */
static void move_up(struct search *search, uint32_t person)
{
    for (;;) {
        const uint32_t next = search->from[person];

        search->seats->holds[person] = search->via[person];
        if (next == NOBODY) return;
        person = next;
    }
}

/* Fill one more seat of clause `number`, if that is possible. */
static bool fill_one(struct policy_seats *seats, uint32_t number)
{
    struct search search = {.seats = seats};

    open_clause(&search, number, NOBODY);
    while (search.head < search.tail) {
        const uint32_t person = search.queue[search.head++];

        if (seats->holds[person] == POLICY_SEATS_FREE) {
            move_up(&search, person);
            seats->clauses[number].filled++;
            return true;
        }
        leave(&search, person);
    }
    return false;
}

uint32_t policy_seats_add(struct policy_seats *seats, const struct policy_seats_clause *clause)
{
    const uint32_t number = seats->clauses_count++;

    ASSERT(number < POLICY_APPROVALS_MAX);
    know_groups(seats, clause);
    seats->clauses[number] = *clause;
    seats->clauses[number].filled = 0;
    seats->clauses[number].short_of = false;
    while (seats->clauses[number].filled < clause->count && fill_one(seats, number)) continue;
    return seats->clauses[number].filled;
}

uint32_t policy_seats_short(struct policy_seats *seats)
{
    struct search search = {.seats = seats};
    uint32_t count = 0;

    for (uint32_t i = 0; i < seats->clauses_count; i++)
        if (seats->clauses[i].filled < seats->clauses[i].count) open_clause(&search, i, NOBODY);
    while (search.head < search.tail) {
        const uint32_t person = search.queue[search.head++];

        /* The flow is maximal, so the search cannot reach a free person. */
        ASSERT(seats->holds[person] != POLICY_SEATS_FREE);
        leave(&search, person);
    }
    for (uint32_t i = 0; i < seats->clauses_count; i++) {
        seats->clauses[i].short_of = (search.opened[i / 64] >> (i % 64) & 1) != 0;
        count += seats->clauses[i].short_of ? 1 : 0;
    }
    return count;
}

uint32_t policy_seats_alone(const struct policy_seats *seats,
                            const struct policy_seats_clause *clause)
{
    const uint64_t *groups = groups_of(seats, clause->distinct);
    uint64_t left = clause->eligible;
    uint32_t count = 0;

    while (left != 0 && count < clause->count) {
        const uint32_t person = lowest(left);

        left &= groups == NULL ? left - 1 : ~groups[person];
        count++;
    }
    return count;
}
