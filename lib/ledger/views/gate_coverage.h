/* gate_coverage - The view of the modes that gates claimed for the replicas of each endpoint.
 *
 * An observation has the state of the mode that it claims, until two of its intervals have
 * passed since its record; then it is overdue, which does not end it. A replica has the weakest
 * state of its observations, and an endpoint that of its replicas. A gate vouches only for
 * its own artifact, so a live deployment whose artifact has no observation has no known gate.
 * The status and the console ask about the
 * present, and a statement about a period. Times are in milliseconds since 1970. One thread. */
#ifndef VIEWS_GATE_COVERAGE_H
#define VIEWS_GATE_COVERAGE_H

#include "ledger/views/observed_periods.h"

enum { CLAIMED_ENFORCE = 1, CLAIMED_FAIL_OPEN = 2, CLAIMED_REPORT = 3 }; /* GateMode */

/* From the strongest to the weakest. */
enum gate_state {
    GATE_STATE_ENFORCING,
    GATE_STATE_FAIL_OPEN,
    GATE_STATE_REPORTING,
    GATE_STATE_OVERDUE,
    GATE_STATE_NONE,
    GATE_STATES,
};

struct gate_state_words {
    const char *key; /* in JSON */
    const char *text;
};
extern const struct gate_state_words gate_state_words[GATE_STATES];

/* What a page, a report or a JSON result says beside the states. */
#define GATE_COVERAGE_CAVEAT                                                                   \
    "These states are the gates' own claims. Ungated replicas, and gates that never had a "    \
    "yes, can be missing."

/* Classifies an observation that is in effect at a time. */
enum gate_state gate_state_at(const struct observed_claim *claim, uint64_t time_ms);

/* What is known about one endpoint. Begin with gate_summary_begin(). */
struct gate_summary {
    const char *endpoint, *environment; /* endpoint/<name>; the caller sets the environment */
    enum gate_state state;              /* the weakest */
    uint32_t replicas_count;            /* observations that name no replica count as one */
    uint32_t replicas[GATE_STATES];     /* each counts once, under its weakest state */
    uint64_t renewed_ms;                /* the newest record of a mode, or 0 */
    /* Of the weakest replicas, the one whose last renewal is the oldest; or NULL and 0. */
    const char *weakest_replica;
    uint64_t weakest_renewed_ms;
    uint64_t durations_ms[GATE_STATES]; /* of a period: how long each state was the weakest */
    /* The live versions that no gate reported, or else their artifacts in hexadecimal. */
    uint32_t ungated_count;
    const char **ungated;
};

struct gate_summary gate_summary_begin(const char *endpoint);
/* Adds a replica once, and borrows its name. `renewed_ms` is 0 if it claimed no mode. */
void gate_summary_add(struct gate_summary *summary, const char *replica, enum gate_state state,
                      uint64_t renewed_ms);
/* Sorts by state, the weakest first, and then by endpoint. */
void gate_summaries_sort(struct gate_summary *summaries, size_t count);

enum { GATE_COUNTS_TEXT_SIZE = 160 };
/* Writes counts by state, the weakest first, such as "1 overdue, 2 enforcing". Returns `to`. */
const char *gate_counts_text(const uint32_t counts[GATE_STATES],
                             char to[GATE_COUNTS_TEXT_SIZE]);

/* ---- a period ----
 *
 * A weaker mode also counts from its claimed time until its record. It ends earlier only at the
 * next claim of the same replica in the same batch, or, if its event is a stop, at the
 * replica's recorded stop. A claimed time therefore never makes a state stronger than earlier
 * records showed it.
 *
 * In a gap, an artifact is live and has no observation there, as in every rollout and restart.
 * Each gap adds to the duration of GATE_STATE_NONE. The known replicas still decide the state
 * if an observation begins or ends each gap, and none lasts longer than GATE_GAP_MAX_MS, even
 * with its part outside the period. */
enum { GATE_GAP_MAX_MS = 60 * 60 * 1000 };

/* Set the first three members, and zero the rest. The struct must not move. The memory grows
 * with replicas and their changes of state, and not with renewals. */
struct gate_coverage {
    struct arena *arena;
    uint64_t from_ms, until_ms; /* from_ms <= time < until_ms */

    /* The rest belongs to gate_coverage.c. */
    struct observed_periods observed;
    MAP_OF(struct covered_endpoint *) endpoints; /* by subject */
    struct covered_endpoint *current;
    bool no_memory;
};

/* Adds an allowed event, like observed_periods_add(), and with its errors. Add the whole log,
 * because a later record can claim a time in the period. */
TALLY_NODISCARD enum tally_err gate_coverage_add(struct gate_coverage *coverage,
                                                 struct service_record record,
                                                 const struct event *event);

struct gate_summaries {
    uint32_t count;
    struct gate_summary *items;
};
/* Call it once, with the time of the log's newest record, after which nothing is counted. Lists
 * each endpoint that had a state in the period, sorted, in the arena. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err gate_coverage_finish(struct gate_coverage *coverage,
                                                    uint64_t newest_ms,
                                                    struct gate_summaries *ret_summaries);

#endif
