#include "description.h"

#include <jansson.h>

#include "base/text/text.h"
#include "formats/record/record.h"
#include "output/out.h"
#include "program/region.h"

#define ENVIRONMENT_PREFIX "environment/"

struct description {
    uint64_t first_ms, last_ms;
    json_t *environments; /* an object whose keys are their names */
};

static void describe_record(struct description *description, struct bytes leaf,
                            struct arena *arena)
{
    struct record record;
    struct event event;

    if (record_decode(leaf, arena, &record, NULL) != TALLY_OK) return;
    if (description->first_ms == 0) description->first_ms = record.time_ms;
    description->last_ms = record.time_ms;
    if (record.kind == RECORD_EVENT && record.event.decision.allowed &&
        record_event(&record, arena, &event, NULL) == TALLY_OK &&
        event_subject_kind(event.subject, NULL) == SUBJECT_ENVIRONMENT)
        out_put(description->environments, text_last_segment(event.subject), json_true());
}

/* Decoding every record would take a quarter of the audit's time. */
static void describe_page(struct description *description, const struct source_page *page,
                          struct arena *arena)
{
    for (uint32_t i = 0; i < page->count; i++)
        if (description->first_ms == 0 || i + 1 == page->count ||
            bytes_contain(page->leaves[i], ENVIRONMENT_PREFIX))
            describe_record(description, page->leaves[i], arena);
}

enum tally_err description_print(struct output *output, const struct source_options *options,
                                 uint64_t records_max)
{
    static struct source source;
    static struct source_page page;
    enum tally_err err = source_open_directory(output, options, &source);

    if (err == TALLY_OK) err = source_require_witnessed(output, &source);
    if (err != TALLY_OK) return err;
    const uint64_t size = source.checkpoint.checkpoint.size;
    struct description description = {.environments = json_object()};
    struct region *region = region_open();

    for (uint64_t first = 0; size <= records_max && first < size; first += TILES_WIDTH) {
        if (source_page(&source, first, &page, NULL) == TALLY_OK)
            describe_page(&description, &page, region_arena(region));
        source_page_free(&page);
        region_reset(region);
    }
    return out_json(output, json_pack("{s:o, s:o, s:o, s:o}", "records", out_json_number(size),
                                      "first_ms", out_json_number(description.first_ms),
                                      "last_ms", out_json_number(description.last_ms),
                                      "environments", description.environments));
}
