/* view - Copies a protobuf payload into struct event for the rules. Internal to
 * lib/formats/event. */
#ifndef ROWS_VIEW_H
#define ROWS_VIEW_H

#include <protobuf-c/protobuf-c.h>

#include "formats/event/event.h"

struct Tally__Event;

/* Copy a hash. `to` is unchanged if `from` does not have 32 bytes, which means absent. */
void event_view_hash(struct tally_hash *to, ProtobufCBinaryData from);
/* Fill in the payload. `to` must have its type set and a zeroed payload, and `from` must have
 * passed event_check(). Returns false if out of memory. */
bool event_view(const struct Tally__Event *from, struct arena *arena, struct event *to);

#endif
