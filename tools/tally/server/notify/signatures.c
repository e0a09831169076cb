#include "server/notify/signatures.h"

#include <jansson.h>

#include "output/out.h"
#include "server/runtime/plain.h"

json_t *notify_signature_request(const struct notify_log *log, const json_t *entry,
                                 uint64_t now_ms, struct notify_topic *ret_topic)
{
    const json_t *waiting = json_object_get(entry, "waiting_for");
    char line[DELIVERY_TEXT_SIZE], id[NOTIFY_ID_SIZE];
    struct text text = text_begin(line, sizeof line);
    const struct notify_head head = {
        .id = id, .type = NOTIFY_SIGNATURE, .time_ms = now_ms, .text = line, .subject = ""};
    json_t *data = json_deep_copy(entry);

    *ret_topic = (struct notify_topic){NOTIFY_SIGNATURE, out_text_in(entry, "type"),
                                       out_text_in(entry, "subject")};
    (void)snprintf(id, sizeof id, "signature-%.32s", out_text_in(entry, "event_hash"));
    delivery_put_quoted(&text, "Signature requested: ", ret_topic->event);
    delivery_put_quoted(&text, " about ", ret_topic->subject);
    for (size_t i = 0; i < json_array_size(waiting); i++)
        delivery_put_quoted(&text, i == 0 ? " waits for " : ", ",
                            json_string_value(json_array_get(waiting, i)));
    delivery_put_quoted(&text, "; by ", out_text_in(entry, "actor"));
    text_put(&text, ", not yet recorded");
    /* A comment must stay erasable, and a signature is only for the server's callers. */
    (void)json_object_del(data, "comment");
    (void)json_object_del(data, "pending");
    return notify_message_new(log, &head, data);
}
