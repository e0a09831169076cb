/* signatures - Builds the messages about the events that wait on the server for a signature,
 * and about those that it has dropped. One thread. */
#ifndef NOTIFY_SIGNATURES_H
#define NOTIFY_SIGNATURES_H

#include "server/notify/message.h"

/* Return a new message about an entry or a notice of server/signatures/signature_requests.h, or
 * NULL without memory. Its id is the same in every scan. */
struct json_t *signatures_requested(const struct notify_log *log, const struct json_t *entry,
                                    uint64_t now_ms);
struct json_t *signatures_dropped(const struct notify_log *log, const struct json_t *notice);

#endif
