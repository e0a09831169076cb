/* monitoring - The rule that decides whether the monitoring of a serving artifact is overdue,
 * for `report overdue`, the inventory and the notifier.
 *
 * Monitoring is overdue once the artifact's reports at an endpoint are all older than a maximum
 * age. Without a report, the age counts from the record that made it serve, and not from
 * a gate's renewal of it. Times are in milliseconds since 1970.
 * Thread-safe if each thread has its own reader. */
#ifndef REPORT_MONITORING_H
#define REPORT_MONITORING_H

#include "auditor/log/mirror/mirror.h"
#include "base/map.h"
#include "governance/state/serving.h"

#define MONITORING_MAX_AGE "90d" /* the default */

/* The reports on one artifact at one endpoint. */
struct monitoring {
    uint64_t since_ms; /* from which the age counts */
    uint64_t index;    /* of the record that gives that time */
    bool reported;     /* that record is a report */
    uint64_t newest;   /* the index of the report that was recorded last, or 0 */
};

/* The records that began the observations which gates have renewed since. Set `arena`, which
 * holds everything, and zero the rest. */
struct monitoring_starts {
    struct arena *arena;
    /* By endpoint, replica and root. The index 0 means that the observation has ended. */
    MAP_OF(struct monitoring) records;
    MAP_OF(uint64_t) cleared; /* by endpoint and replica: the last end of all of them */
    MAP_OF(bool) read;        /* by endpoint: monitoring_read_start() has added its records */
};

/* Follows an allowed record; add them in their order. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err monitoring_starts_add(struct monitoring_starts *starts,
                                                     const struct replay_item *item);

/* Returns the item as which this one is judged: itself if it is live, or else the first of its
 * artifact's live deployment, rollout and newest observation. NULL for an alias. */
const struct served *monitoring_item(const struct endpoint *served, const struct served *item);
/* Returns the state of that item at an endpoint before any report is added. */
struct monitoring monitoring_begin(const struct monitoring_starts *starts, const char *endpoint,
                                   const struct endpoint *served, const struct served *item);
/* Returns the time from which the age of a report counts at this feature level. */
uint64_t monitoring_report_ms(uint32_t level, const struct event *report, uint64_t recorded_ms);
/* Adds a report with that time; add the last record first. Returns whether it now gives
 * `since_ms`. */
bool monitoring_add(struct monitoring *monitoring, uint64_t index, uint64_t report_ms);
/* Returns the last moment at which the monitoring is not overdue. */
uint64_t monitoring_due_ms(const struct monitoring *monitoring, uint64_t max_age_ms);

/* A mirror, and the state after `size` of its records. The arena of `entries` is scratch space,
 * and its `diag` receives the text of an error. Calls with the same `size` should share
 * `starts`, so that the observations of an endpoint are read only once. */
struct monitoring_source {
    struct mirror_reader *reader;
    const struct entries *entries;
    uint64_t size;
    struct monitoring_starts *starts;
};

/* Works like monitoring_begin(). Errors, also below: those of the reader and the entries. */
TALLY_NODISCARD enum tally_err monitoring_read_start(const struct monitoring_source *source,
                                                     const char *endpoint,
                                                     const struct served *item,
                                                     struct monitoring *ret_start);
/* Finds the reports on an item through the indexes of the mirror. */
TALLY_NODISCARD enum tally_err monitoring_read(const struct monitoring_source *source,
                                               const char *endpoint, const struct served *item,
                                               struct monitoring *ret_monitoring);

#endif
