#include "client/read/cause_json.h"

#include <jansson.h>

#include "base/text/out_values.h"
#include "base/text/text.h"

static json_t *number_or_null(uint64_t number)
{
    return number == 0 ? json_null() : out_json_number(number);
}

static json_t *time_or_null(uint64_t time_ms)
{
    return time_ms == 0 ? json_null() : out_json_time(time_ms);
}

json_t *cause_json(const struct tally_cause *cause)
{
    if (text_or_null(cause->kind) == NULL) return json_null();
    return json_pack("{s:s, s:o, s:s?, s:o, s:o, s:s*}", "kind", cause->kind, "record",
                     number_or_null(cause->record), "subject", text_or_null(cause->subject),
                     "deadline", time_or_null(cause->deadline_ms), "deadline_ms",
                     number_or_null(cause->deadline_ms), "suite", text_or_null(cause->suite));
}

json_t *cause_warning_json(const struct tally_warning *warning, const struct tally_cause *cause)
{
    json_t *object =
        json_pack("{s:s, s:s, s:o, s:s*, s:s*, s:s*, s:s*}", "type", warning->type, "text",
                  warning->text, "index", out_json_number(warning->index), "subject",
                  text_or_null(cause->subject), "suite", text_or_null(cause->suite), "runs_on",
                  text_or_null(cause->runs_on), "unmet", text_or_null(cause->unmet));

    if (cause->deadline_ms == 0) return object;
    json_t *deadline = json_pack("{s:o, s:o}", "deadline", out_json_time(cause->deadline_ms),
                                 "deadline_ms", out_json_number(cause->deadline_ms));

    if (json_object_update_new(object, deadline) == 0) return object;
    json_decref(object);
    return NULL;
}
