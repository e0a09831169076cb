#include "auditor/report/rows/row.h"

#include <inttypes.h>
#include <string.h>
#include <tally/gate.h>

#include "auditor/explain/policy_json.h"
#include "auditor/report/rows/event_details.h"
#include "base/assert.h"
#include "base/text/duration.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"

/* A value that is longer than any subject is opaque. */
enum { READABLE_SIZE_MAX = LIMIT_SUBJECT_SIZE, SHORTENED_SIZE = 32 };

/* ---- columns ---- */

const struct replay_item *row_record(const struct row *row)
{
    for (size_t i = 0; i < row->layout->count; i++) {
        const struct row_column *column = &row->layout->columns[i];

        if (column->type == COLUMN_DETAILS)
            return *(const struct replay_item *const *)column_value(column, row->members);
    }
    return NULL;
}

const struct row_column *row_json_column(const struct row_layout *layout, size_t position)
{
    size_t moved_count = 0;

    while (layout->json_order != NULL && layout->json_order[moved_count] != NULL) moved_count++;
    const size_t first_moved = layout->count - moved_count;

    if (moved_count == 0 || position < first_moved) return &layout->columns[position];
    const char *name = layout->json_order[position - first_moved];

    for (size_t i = first_moved; i < layout->count; i++)
        if (strcmp(layout->columns[i].name, name) == 0) return &layout->columns[i];
    UNREACHABLE("json_order names the last columns");
}

/* ---- values as text ---- */

/* The separator has one character. */
static const char *join(const struct row_texts *texts, const char *separator,
                        struct region *region)
{
    size_t size = 1;

    for (size_t i = 0; i < texts->count; i++) size += strlen(texts->items[i]) + 1;
    struct text text = text_begin(region_alloc(region, size), size);

    for (size_t i = 0; i < texts->count; i++)
        text_put(&text, "%s%s", i == 0 ? "" : separator, texts->items[i]);
    return text.to;
}

const char *row_texts_join(const struct row_texts *texts, struct region *region)
{
    return join(texts, " ", region);
}

const char *row_shorten(const char *value, struct region *region)
{
    if (strlen(value) <= READABLE_SIZE_MAX) return value;
    return region_printf(region, "%.*s...", SHORTENED_SIZE, value);
}

static const char *plain_text(const char *const *text)
{
    return *text == NULL ? "" : *text;
}

static const char *number_text(const uint64_t *number, struct region *region)
{
    return region_printf(region, "%" PRIu64, *number);
}

static const char *optional_text(const struct optional_number *number, struct region *region)
{
    return number->present ? number_text(&number->value, region) : "";
}

static const char *time_text(const uint64_t *time_ms, struct region *region)
{
    return *time_ms == 0 ? "" : out_time_ms(*time_ms, region_alloc(region, OUT_TIME_SIZE));
}

static const char *duration_text(const uint64_t *duration_ms, struct region *region)
{
    return duration_format(*duration_ms, region_alloc(region, DURATION_TEXT_SIZE));
}

static const char *hash_text(const struct tally_hash *hash, struct region *region)
{
    return hash_is_zero(hash) ? "" : out_hex(hash->bytes, region_alloc(region, OUT_HEX_SIZE));
}

static const char *warnings_text(const struct row_warnings *warnings, struct region *region)
{
    struct row_texts types = {.count = 0};

    for (size_t i = 0; i < warnings->count; i++)
        REGION_APPEND(region, types.items, types.count, warnings->items[i].type);
    return row_texts_join(&types, region);
}

const char *row_refusal_text(const struct row_refusal *refusal, struct region *region)
{
    const char *from = time_text(&refusal->from_ms, region);

    if (refusal->until_ms == UINT64_MAX)
        return region_printf(region, "from %s onwards (%s): %s", from, refusal->reason,
                             refusal->why);
    return region_printf(region, "from %s until %s (%s): %s", from,
                         time_text(&refusal->until_ms, region), refusal->reason, refusal->why);
}

static const char *refusals_text(const struct row_refusals *refusals, struct region *region)
{
    struct row_texts lines = {.count = 0};

    for (size_t i = 0; i < refusals->count; i++)
        REGION_APPEND(region, lines.items, lines.count,
                      row_refusal_text(&refusals->items[i], region));
    return join(&lines, "\n", region);
}

/* Returns "a=1 b.c=2". */
static const char *details_text(struct event_details details, struct region *region)
{
    struct row_texts pairs = {.count = 0};

    for (size_t i = 0; i < details.count; i++) {
        const struct event_detail *detail = &details.items[i];

        REGION_APPEND(region, pairs.items, pairs.count,
                      region_printf(region, "%s=%s", detail->path, detail->value));
    }
    return row_texts_join(&pairs, region);
}

const char *row_text(const struct row *row, const struct row_column *column)
{
    const void *value = column_value(column, row->members);
    struct region *region = row->region;

    switch (column->type) {
    case COLUMN_TEXT:
        return plain_text(value);
    case COLUMN_WORD:
        return column->words[*(const unsigned *)value];
    case COLUMN_NUMBER:
        return number_text(value, region);
    case COLUMN_OPTIONAL_NUMBER:
        return optional_text(value, region);
    case COLUMN_ESTIMATE:
        return region_printf(region, "%.6g", *(const double *)value);
    case COLUMN_TIME:
        return time_text(value, region);
    case COLUMN_DURATION:
        return duration_text(value, region);
    case COLUMN_HASH:
        return hash_text(value, region);
    case COLUMN_TEXTS:
        return join(value, column->has_lines ? "\n" : " ", region);
    case COLUMN_WARNINGS:
        return warnings_text(value, region);
    case COLUMN_REFUSALS:
        return refusals_text(value, region);
    case COLUMN_CAUSE:
        return ""; /* the text of the answer says the same */
    case COLUMN_DETAILS:
        return details_text(event_details_list(row_record(row), region), region);
    }
    UNREACHABLE("every type of column has a text");
}

static const char *with_names(const struct row *row, const char *text)
{
    return row->people.named_count == 0 ? text : people_rename(&row->people, text, row->region);
}

/* Names the rules of a record's policy. Returns NULL if it has none that can be decoded. */
static const char *readable_policy(const struct replay_item *item, struct region *region)
{
    const struct event *event = &item->event;
    struct row_texts names = {.count = 0};
    struct policy policy;

    if (policy_decode(event_policy(event), region_arena(region), &policy, NULL) != TALLY_OK)
        return NULL;
    for (uint32_t i = 0; i < policy.rules_count; i++)
        REGION_APPEND(region, names.items, names.count, policy.rules[i].name);
    const char *text =
        region_printf(region, "%s (rules: %s", policy.name, join(&names, " ", region));
    const uint64_t version =
        event->type == EVENT_LEDGER_GENESIS ? 1 : event->policy_published.version;

    if (!item->record.event.decision.allowed) return region_printf(region, "%s)", text);
    return region_printf(region, "%s; see 'tally policy explain --version=%" PRIu64 "')", text,
                         version);
}

static const char *readable_details(const struct row *row)
{
    const struct event_details details = event_details_list(row_record(row), row->region);

    for (size_t i = 0; i < details.count; i++) {
        const char *value = with_names(row, details.items[i].value);
        const char *rules = text_same(details.items[i].path, "policy")
                                ? readable_policy(row_record(row), row->region)
                                : NULL;

        details.items[i].value = rules != NULL ? rules : row_shorten(value, row->region);
    }
    return details_text(details, row->region);
}

const char *row_readable_text(const struct row *row, const struct row_column *column)
{
    if (column->type == COLUMN_DETAILS) return readable_details(row);
    return with_names(row, row_text(row, column));
}

/* ---- names and documents ---- */

static void collect_people(struct row *row, const struct row_column *column,
                           struct naming_index *naming, const struct documents *store)
{
    struct region *region = row->region;

    if (column->type == COLUMN_DETAILS) {
        const struct event_details details = event_details_list(row_record(row), region);

        for (size_t i = 0; i < details.count; i++)
            people_collect(&row->people, naming, store, details.items[i].value, region);
    } else if (column->type == COLUMN_WARNINGS) {
        const struct row_warnings *warnings = column_value(column, row->members);

        for (size_t i = 0; i < warnings->count; i++)
            people_collect(&row->people, naming, store, warnings->items[i].text, region);
    } else {
        people_collect(&row->people, naming, store, row_text(row, column), region);
    }
}

static void read_documents(struct row *row, const struct event *event,
                           struct naming_index *naming, const struct documents *store)
{
    struct event_documents named;

    ALLOCATED(event_documents(event, region_arena(row->region), &named) == TALLY_OK);
    for (uint32_t i = 0; i < named.count; i++) {
        const struct event_document *document = &named.items[i];
        const bool erased =
            erasure_index_find(&naming->erasures, &event->hash, &document->id.hash, NULL);
        const struct document_view *view =
            document_view_read(store, document, erased, region_arena(row->region));

        ALLOCATED(view != NULL);
        REGION_APPEND(row->region, row->documents.items, row->documents.count, *view);
    }
}

/* The documents of a denied event are not shown, and the genesis precedes the store. */
static bool shows_documents(const struct replay_item *item)
{
    return item->record.event.decision.allowed && item->event.type != EVENT_LEDGER_GENESIS;
}

void row_read_store(struct row *row, struct naming_index *naming, const struct documents *store)
{
    const struct replay_item *item = row_record(row);

    if (item != NULL && shows_documents(item)) read_documents(row, &item->event, naming, store);
    row_read_people(row, naming, store);
}

void row_read_people(struct row *row, struct naming_index *naming,
                     const struct documents *store)
{
    if (naming->subjects.map.count == 0) return; /* nobody has a name */
    /* Every format lists the names in the order in which the JSON mentions them. */
    for (size_t i = 0; i < row->layout->count; i++)
        collect_people(row, row_json_column(row->layout, i), naming, store);
}
