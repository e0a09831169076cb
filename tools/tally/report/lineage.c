#include "report/lineage.h"

#include <jansson.h>

#include "governance/rules/subjects.h"
#include "output/out.h"

bool lineage_has(const json_t *map, const char *key)
{
    return json_object_get(map, key) != NULL;
}

enum tally_err lineage_note(json_t *map, const char *key, const char *value)
{
    return json_object_set_new(map, key, json_string(value)) == 0 ? TALLY_OK
                                                                  : TALLY_E_NO_MEMORY;
}

enum tally_err lineage_note_hash(json_t *map, const struct tally_hash *hash, const char *value)
{
    char hex[OUT_HEX_SIZE];

    return lineage_note(map, out_hex(hash->bytes, hex), value);
}

const char *lineage_at_hash(const json_t *map, const struct tally_hash *hash)
{
    char hex[OUT_HEX_SIZE];

    return out_text_or_null(map, out_hex(hash->bytes, hex));
}

/* Returns whether a reference of this kind names an origin of a run or version. */
static bool is_origin(enum event_rel rel)
{
    return rel == REL_BASE || rel == REL_TRAINED_ON || rel == REL_PRODUCED_BY ||
           rel == REL_MERGES;
}

void lineage_need_references(struct needs *needs, const struct event *event, needs_visit *visit,
                             void *context)
{
    for (uint32_t i = 0; i < event->refs_count; i++)
        if (is_origin(event->refs[i].rel))
            needs_event(needs, &event->refs[i].event_hash, visit, context);
}

enum tally_err lineage_each_origin(struct report *report, const struct replay_item *item,
                                   enum tally_err (*each)(struct report *, const char *,
                                                          const char *))
{
    const struct event *event = &item->event;
    char run[LIMIT_SUBJECT_SIZE + 1];
    enum tally_err err = TALLY_OK;

    for (uint32_t r = 0; r < event->refs_count && err == TALLY_OK; r++) {
        const char *subject = lineage_at_hash(report->maps[0], &event->refs[r].event_hash);

        if (subject != NULL && is_origin(event->refs[r].rel))
            err = each(report, subject, "reference");
    }
    if (event->type == EVENT_DATASET_REGISTERED)
        for (uint32_t i = 0; i < event->derived_from.count && err == TALLY_OK; i++)
            err = each(report, event->derived_from.items[i], "source");
    if (err != TALLY_OK || event->type != EVENT_VERSION_REGISTERED) return err;
    err = each(report, event->version_registered.base, "base_model");
    if (err == TALLY_OK && subject_run(event, run)) err = each(report, run, "run");
    for (uint32_t i = 0; i < event->version_registered.merged_count && err == TALLY_OK; i++)
        err = each(report, event->version_registered.merged[i].version, "merge");
    return err;
}
