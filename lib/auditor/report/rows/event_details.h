/* event_details - The column `details`: an event's payload, and its other fields that have no
 * column. The fields differ for each type of event, so their names and forms are those of
 * formats/event/json/event_json.h. Thread-safe. */
#ifndef ROWS_EVENT_DETAILS_H
#define ROWS_EVENT_DETAILS_H

#include "ledger/replay/replay.h"
#include "program/region.h"

struct json_t;

struct event_detail {
    const char *path;  /* such as "artifacts.0.role" */
    const char *value; /* untrusted text */
};

struct event_details {
    size_t count;
    struct event_detail *items;
};

/* Return the details as a new JSON object; NULL without memory. */
struct json_t *event_details_json(const struct replay_item *item);
/* The same for an event that has no record. It cannot fail. */
struct json_t *event_details_of(const struct event *event);
/* List the scalar values of that object, in its order. */
struct event_details event_details_list(const struct replay_item *item, struct region *region);

#endif
