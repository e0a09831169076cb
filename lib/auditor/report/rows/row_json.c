/* Makes the released JSON of a row. */
#include <jansson.h>
#include <string.h>
#include <tally/gate.h>

#include "auditor/report/rows/event_details.h"
#include "auditor/report/rows/row.h"
#include "base/assert.h"
#include "base/text/inert.h"
#include "client/read/cause_json.h"
#include "output/out.h"

/* A sentence that was truncated may end inside a character, which JSON cannot represent. */
static const char *valid_text(const char *text, struct region *region)
{
    if (bytes_utf8(text, strlen(text))) return text;
    char *repaired = region_strdup(region, text);

    (void)inert_copy(text_bytes(repaired), true, repaired);
    return repaired;
}

static json_t *text_json(const char *text, struct region *region)
{
    return json_string(valid_text(text, region));
}

static json_t *optional_json(const struct optional_number *number)
{
    return number->present ? out_json_number(number->value) : json_string("");
}

static json_t *texts_json(const struct row_texts *texts)
{
    return out_json_texts(texts->items, texts->count);
}

static json_t *warnings_json(const struct row_warnings *warnings, struct region *region)
{
    json_t *list = json_array();

    for (size_t i = 0; i < warnings->count; i++) {
        struct tally_warning warning = warnings->items[i];
        struct tally_cause cause = warnings->causes[i];

        warning.text = valid_text(warning.text, region);
        cause.unmet = valid_text(cause.unmet, region);
        list = out_extended(list, cause_warning_json(&warning, &cause));
    }
    return list;
}

static json_t *time_json(uint64_t time_ms)
{
    return time_ms == 0 ? json_string("") : out_json_time(time_ms);
}

static void put_observed(json_t *object, const struct row_observed *observed)
{
    out_put_pack(object, "observations", "s", observed->text);
    out_put(object, "observed_running_ms", out_json_number(observed->running_ms.value));
    out_put(object, "observed_stopped_ms", out_json_number(observed->stopped_ms.value));
    out_put(object, "not_observed_ms", out_json_number(observed->unobserved_ms.value));
    out_put(object, "observed_stopped_since", time_json(observed->stopped_since_ms));
    out_put(object, "observation_overdue_ms", out_json_number(observed->overdue_ms.value));
    out_put(object, "observation_overdue_since", time_json(observed->overdue_since_ms));
    out_put(object, "last_confirmed", time_json(observed->confirmed_ms));
}

static json_t *refusals_json(const struct row_refusals *refusals, struct region *region)
{
    json_t *list = json_array();

    for (size_t i = 0; i < refusals->count; i++) {
        const struct row_refusal *refusal = &refusals->items[i];
        json_t *until = refusal->until_ms == UINT64_MAX ? json_string("")
                                                        : out_json_time(refusal->until_ms);
        json_t *object =
            json_pack("{s:o, s:o, s:s, s:o, s:o}", "from", out_json_time(refusal->from_ms),
                      "until", until, "reason", refusal->reason, "cause",
                      cause_json(&refusal->cause), "why", text_json(refusal->why, region));

        if (refusal->observed.text != NULL) put_observed(object, &refusal->observed);
        list = out_extended(list, object);
    }
    return list;
}

static json_t *value_json(const struct row *row, const struct row_column *column)
{
    const void *value = column_value(column, row->members);

    switch (column->type) {
    case COLUMN_NUMBER:
        return out_json_number(*(const uint64_t *)value);
    case COLUMN_OPTIONAL_NUMBER:
        return optional_json(value);
    case COLUMN_TEXTS:
        return texts_json(value);
    case COLUMN_WARNINGS:
        return warnings_json(value, row->region);
    case COLUMN_REFUSALS:
        return refusals_json(value, row->region);
    case COLUMN_CAUSE:
        return cause_json(value);
    case COLUMN_DETAILS:
        return event_details_json(row_record(row));
    case COLUMN_TEXT:
    case COLUMN_WORD:
    case COLUMN_ESTIMATE:
    case COLUMN_TIME:
    case COLUMN_DURATION:
    case COLUMN_HASH:
        return text_json(row_text(row, column), row->region);
    }
    UNREACHABLE("every type of column has a JSON value");
}

json_t *row_json(const struct row *row)
{
    json_t *object = json_object();

    for (size_t i = 0; i < row->layout->count; i++) {
        const struct row_column *column = row_json_column(row->layout, i);

        if (column->is_sparse && row_text(row, column)[0] == '\0') continue;
        if (json_object_set_new(object, column->name, value_json(row, column)) != 0) {
            json_decref(object);
            return NULL;
        }
        if (column->type == COLUMN_DETAILS && row->documents.count > 0)
            out_put(object, "documents", document_views_json(&row->documents));
    }
    if (row->people.named_count > 0) out_put(object, "names", people_json(&row->people));
    return object;
}
