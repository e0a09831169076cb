/* incidents - The view that tells which incidents concern a model, a version or a place.
 *
 * An incident concerns whatever the rules attached it to when it was opened, which is what a
 * check warns about while it is open. The state keeps these links after the incident is closed.
 * Two more links are only in the records, which the caller supplies through incidents_learn():
 * the subject that an incident is about, and the quarantines and revocations that name it.
 * Errors: those of the entries. One thread. */
#ifndef VIEWS_INCIDENTS_H
#define VIEWS_INCIDENTS_H

#include "base/map.h"
#include "governance/state/value.h"
#include "ledger/replay/replay.h"

struct incident {
    /* From the state: */
    struct tally_hash opening; /* the event */
    uint8_t severity;          /* the newest Severity */
    uint64_t closed_index;     /* its last record, if it is closed; otherwise 0 */
    /* From the record that opened it: */
    const char *about; /* a subject, or "" */
    uint64_t index, time_ms;
};

/* Zero it, and set the arena, which holds everything. */
struct incidents {
    struct arena *arena;
    MAP_OF(struct incident) all; /* by subject */
    /* The subjects of the incidents, by content key in hexadecimal or by subject: */
    MAP_OF(struct names) attached;
    MAP_OF(struct names) of_models; /* about the model or anything below it */
};

/* Reads the incidents of the state, or only the open ones. */
TALLY_NODISCARD enum tally_err incidents_read(struct incidents *incidents,
                                              struct ledger_replay *replay, bool only_open,
                                              struct tally_diag *diag);
/* Takes note of an allowed incident.opened, version.quarantined or version.revoked, before or
 * after incidents_read(). It ignores other events. */
TALLY_NODISCARD enum tally_err incidents_learn(struct incidents *incidents,
                                               const struct replay_item *item);

/* What earlier queries with the same `found` and arena have learnt about the ancestors of their
 * versions. If the newest versions come first, a chain needs few walks. Zero it. */
struct incident_ancestors {
    MAP_OF(uint64_t) settled_since; /* a query with at least this `since` finds nothing new */
};

/* Each subject may be NULL or empty. An incident is found if it concerns any of them. */
struct incident_query {
    const char *model;
    const char *version; /* registered; with its weights, its inputs and its ancestors */
    const char *environment, *endpoint; /* the environment is a name */
    uint64_t since; /* omit the incidents that were closed before this record */
    struct incident_ancestors *ancestors; /* or NULL */
};
/* Adds the subjects of the incidents to `found`, whose list is in `arena`. */
TALLY_NODISCARD enum tally_err incidents_find(const struct incidents *incidents,
                                              const struct entries *entries,
                                              const struct incident_query *query,
                                              struct arena *arena, struct names *found);

#endif
