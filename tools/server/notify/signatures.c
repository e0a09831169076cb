#include "server/notify/signatures.h"

#include <jansson.h>

#include "base/text/text.h"
#include "output/out.h"
#include "server/runtime/plain.h"

static void put_event(struct text *text, const char *title, const json_t *item,
                      size_t batch_size)
{
    delivery_put_quoted(text, title, out_text_in(item, "type"));
    delivery_put_quoted(text, " about ", out_text_in(item, "subject"));
    if (batch_size > 1) text_put(text, ", the first of a batch of %zu events,", batch_size);
}

static void put_actor(struct text *text, const json_t *item)
{
    if (out_is(item, "actor", ""))
        text_put(text, " by the root keys");
    else
        delivery_put_quoted(text, " by ", out_text_in(item, "actor"));
}

/* An event can be dropped and sent again several times. `notice` is its last one, or NULL. */
static void make_id(char id[NOTIFY_ID_SIZE], const char *kind, const json_t *item,
                    const json_t *notice)
{
    struct text text = text_begin(id, NOTIFY_ID_SIZE);

    text_put(&text, "%s-%.32s", kind, out_text_in(item, "event_hash"));
    if (notice != NULL)
        text_put(&text, "-%lld", (long long)out_number_in(notice, "dropped_ms"));
}

json_t *signatures_requested(const struct notify_log *log, const json_t *entry, uint64_t now_ms)
{
    const json_t *waiting = json_object_get(entry, "waiting_for");
    char line[DELIVERY_TEXT_SIZE], id[NOTIFY_ID_SIZE];
    struct text text = text_begin(line, sizeof line);
    const struct notify_head head = {
        .id = id, .type = NOTIFY_SIGNATURE, .time_ms = now_ms, .text = line, .subject = ""};
    json_t *data = json_deep_copy(entry);

    make_id(id, "signature", entry, json_object_get(entry, "dropped_before"));
    put_event(&text, "Signature requested: ", entry,
              json_array_size(json_object_get(entry, "events")));
    for (size_t i = 0; i < json_array_size(waiting); i++)
        delivery_put_quoted(&text, i == 0 ? " waits for " : ", ",
                            json_string_value(json_array_get(waiting, i)));
    text_put(&text, ";");
    put_actor(&text, entry);
    text_put(&text, ", not yet recorded");
    /* A comment must stay erasable, and a signature is only for the server's callers. */
    (void)json_object_del(data, "comment");
    (void)json_object_del(data, "pending");
    (void)json_object_del(data, "sequel");
    return notify_message_new(log, &head, data);
}

json_t *signatures_dropped(const struct notify_log *log, const json_t *notice)
{
    const char *denial = out_text_or_null(notice, "denial");
    char line[DELIVERY_TEXT_SIZE], id[NOTIFY_ID_SIZE];
    struct text text = text_begin(line, sizeof line);
    const struct notify_head head = {.id = id,
                                     .type = NOTIFY_SIGNATURE,
                                     .time_ms = (uint64_t)out_number_in(notice, "dropped_ms"),
                                     .text = line,
                                     .subject = ""};
    json_t *data = json_deep_copy(notice);

    make_id(id, "signature-dropped", notice, notice);
    put_event(&text, "Signature request dropped: ", notice,
              (size_t)out_number_in(notice, "batch_size"));
    put_actor(&text, notice);
    delivery_put_quoted(&text, " has not taken effect: ", out_text_in(notice, "reason"));
    if (denial != NULL) delivery_put_quoted(&text, "; ", denial);
    /* A receiver may ask everybody in this list to sign. */
    out_put(data, "waiting_for", json_array());
    return notify_message_new(log, &head, data);
}
