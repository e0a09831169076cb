/* stopped - Decides whether a version is stopped, now or from a known time on.
 *
 * It has no list of the events that stop a version. It asks what a check would answer, and
 * every no counts except the one that says only that the version has no approval. A version
 * that may run also counts if a withdrawal of data will stop it later.
 *
 * Results live in the entries' arena. Errors are those of the entries. One thread. */
#ifndef REPORT_STOPPED_H
#define REPORT_STOPPED_H

#include "governance/eligibility/eligibility.h"
#include "ledger/replay/replay.h"

struct json_t;

/* Stands for every environment in which a version was never approved. It is no valid name. */
#define STOPPED_ELSEWHERE "*"

struct stopped {
    const char *reason;       /* of the no; NULL if the version is not stopped */
    struct tally_cause cause; /* of the no */
    uint64_t from_ms;         /* when the no begins; 0: it has begun */
};

/* Judges a registered version in an environment, or in STOPPED_ELSEWHERE. An environment in
 * which it was never approved gives no stop, because STOPPED_ELSEWHERE has that answer.
 * *ret_changes_ms is as in struct eligibility. */
TALLY_NODISCARD enum tally_err stopped_find(const struct entries *entries, const char *version,
                                            const char *environment, uint64_t time_ms,
                                            struct stopped *ret_stopped,
                                            uint64_t *ret_changes_ms);

/* Returns a new object with the schema Stop of the HTTP API, or NULL without memory. */
struct json_t *stopped_json(const struct stopped *stopped, const char *environment);
/* If a version has a stop in any environment, this appends a StoppedVersion of the HTTP API to
 * the list `items`. It allocates in `scratch`. Errors: also those of state_keys_read(). */
TALLY_NODISCARD enum tally_err stopped_append(struct ledger_replay *replay, const char *version,
                                              uint64_t time_ms, struct arena *scratch,
                                              struct json_t *items, struct tally_diag *diag);

#endif
