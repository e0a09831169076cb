/* signatures - Builds the message about an event that waits for a signature. One thread. */
#ifndef NOTIFY_SIGNATURES_H
#define NOTIFY_SIGNATURES_H

#include "server/notify/message.h"

/* Returns a new message about an entry of server/signatures/signature_requests.h, or NULL
 * without memory. Its id depends only on the event. The topic borrows from the entry. */
struct json_t *notify_signature_request(const struct notify_log *log,
                                        const struct json_t *entry, uint64_t now_ms,
                                        struct notify_topic *ret_topic);

#endif
