/* stops - Finds the versions that each batch stops (report/stopped.h), and names them in the
 * messages about its records.
 *
 * A stop belongs to the record that is its cause. If that is not in the batch, as after a key
 * compromise, it belongs to the batch's last record. A zeroed struct can be closed. The errors
 * are those of report/answers.h. One thread. */
#ifndef NOTIFY_STOPS_H
#define NOTIFY_STOPS_H

#include "server/notify/message.h"

struct stops {
    const struct notify_settings *settings;
    struct answers *answers;
    uint64_t first, last; /* the indexes of the present batch */
    /* For each record of that batch: NULL, or an object with the list of stops by version. */
    struct json_t *by_record[LIMIT_BLOCK_EVENTS];
};

/* Begins to observe the log's replay, beside the answers that already do. The struct must not
 * be moved. */
void stops_open(struct notify_log *log, struct answers *beside, struct stops *ret_stops);
void stops_close(struct stops *stops);
/* Learns which versions the replay has already stopped. `time_ms` is its last record's. */
TALLY_NODISCARD enum tally_err stops_resume(struct stops *stops, uint64_t time_ms);
/* Call it after each batch, and before the functions below. */
TALLY_NODISCARD enum tally_err stops_follow(struct stops *stops,
                                            const struct replay_item *const *batch,
                                            uint32_t count);

/* Does the target want the message about this record because of a version that it stops?
 * `also` is as for notify_wants_any(). */
bool stops_select(const struct stops *stops, const struct notify_target *target,
                  struct notify_topic topic, uint32_t also, uint64_t index);
/* Returns a new reference to the message as this target gets it. `message` is not changed. */
struct json_t *stops_add_to(const struct stops *stops, const struct notify_target *target,
                            const struct notify_topic *topic, uint64_t index,
                            struct json_t *message);

#endif
