#include "client/read/confirmation_output.h"

#include <jansson.h>

#include "base/text/out_values.h"
#include "base/text/text.h"

const char *confirmation_text(struct confirmation confirmation, char to[CONFIRMATION_TEXT_SIZE])
{
    struct text text = text_begin(to, CONFIRMATION_TEXT_SIZE);
    const char *time = OUT_TIME_S(confirmation.last.confirmed_ms / 1000);

    if (confirmation_is_overdue(confirmation))
        text_put(&text,
                 "overdue: last confirmed %s; it may have stopped or may still be running",
                 time);
    else if (confirmation.overdue_count > 0)
        text_put(&text, "last confirmed %s; %u overdue", time, confirmation.overdue_count);
    else
        text_put(&text, "last confirmed %s", time);
    return to;
}

bool confirmation_put_json(json_t *object, struct confirmation confirmation)
{
    const struct observed_last last = confirmation.last;
    json_t *confirmed = confirmation.count > 0 ? out_json_time(last.confirmed_ms) : json_null();

    if (json_object_set_new(object, "last_confirmed", confirmed) != 0) return false;
    json_t *since = confirmation_is_overdue(confirmation) ? out_json_time(last.overdue_from_ms)
                                                          : json_null();

    return json_object_set_new(object, "observation_overdue_since", since) == 0;
}
