/* report derived: everything that is built from a base or a data set. */
#include <jansson.h>
#include <string.h>

#include "cli/out.h"
#include "crypto/hash.h"
#include "report/lineage.h"

/* maps[0]: event hash -> subject, for events about derived subjects; maps[1]: those subjects;
 * maps[2]: the origins of the current event; maps[3]: roots and weights of derived versions. */

static enum tally_err note_origin(struct report *report, const char *subject, const char *how)
{
    (void)how;
    return lineage_has(report->maps[1], subject) ? lineage_note(report->maps[2], subject, "")
                                                 : TALLY_OK;
}

static enum tally_err derived_row(struct report *report, const struct replay_item *item)
{
    const struct event_artifact *artifact =
        event_artifact(&item->event, event_type_info(item->event.type)->artifact);
    json_t *row = report_event(report, item), *from = json_array(), *value;
    const char *key;

    json_object_foreach(report->maps[2], key, value)(void)
        json_array_append_new(from, json_string(key));
    if (row == NULL || from == NULL) {
        json_decref(row);
        json_decref(from);
        return TALLY_E_NO_MEMORY;
    }
    (void)json_object_set_new(row, "manifest_root",
                              out_json_hex(artifact->manifest_root.bytes, TALLY_HASH_BYTES));
    if (json_object_set_new(row, "derived_from", from) != 0) return TALLY_E_NO_MEMORY;
    return report_add(report, row);
}

/* Does the item contain weights to which a finding against `origin` would attach? */
static bool contains(const struct provenance_item *item, const struct registration *origin)
{
    const struct hashes *keys = &item->registration.keys;

    for (uint32_t i = 0; i < origin->own_count; i++)
        for (uint32_t k = 0; k < keys->count; k++)
            if (hash_equal(&origin->keys.items[i], &keys->items[k])) return true;
    return false;
}

/* For a version that names no derived origin, adds those that its eligibility answer has. */
static enum tally_err add_unnamed(struct report *report, const char *version, json_t *from)
{
    const struct entries *entries = replay_entries(report->replay, &report->refusal);
    struct provenance provenance = {.count = 0};
    struct registration origin;
    enum tally_err err = registration_get(entries, report->subject, &origin);

    if (err == TALLY_OK) err = lineage_provenance(entries, version, &provenance);
    for (uint32_t i = 0; i < provenance.count && err == TALLY_OK; i++) {
        const struct provenance_item *item = &provenance.items[i];

        /* A version is not derived from a later registration of its own weights. */
        if (!provenance_by_makers(item) ||
            (i == 0 && item->registration.index <= origin.index) ||
            (strcmp(item->subject, report->subject) != 0 && !contains(item, &origin)))
            continue;
        if (json_array_append_new(from,
                                  json_string(i == 0 ? report->subject : item->subject)) != 0)
            err = TALLY_E_NO_MEMORY;
    }
    return err;
}

static enum tally_err add_tested(void *context, uint64_t number, struct bytes entry)
{
    struct report *report = context;
    json_t *row = json_loadb((const char *)entry.data, entry.size, JSON_ALLOW_NUL, NULL);
    json_t *from = json_object_get(row, "derived_from");
    const char *version = json_string_value(json_object_get(row, "subject"));
    bool failed = false;
    enum tally_err err = row == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    (void)number;
    if (err == TALLY_OK && json_array_size(from) == 0) err = add_unnamed(report, version, from);
    if (err == TALLY_OK && json_array_size(from) > 0) {
        err = replay_failed(report->replay, version, &failed, NULL);
        if (err == TALLY_OK) err = lineage_note(row, "tests", failed ? "failed" : "");
        if (err == TALLY_OK) return report_add(report, row);
    }
    json_decref(row);
    return err;
}

/* The rows are those of all versions so far. Keeps the derived ones, and marks those whose
 * weights failed a test, under any name, and passed no newer one. */
static enum tally_err derived_state(struct report *report, struct ledger_replay *replay)
{
    struct spool rows = report->rows;

    (void)replay;
    report->rows = (struct spool){0};
    const enum tally_err err = spool_each(&rows, add_tested, report, &report->refusal);
    spool_close(&rows);
    return err;
}

/* Returns the hashes that identify an artifact: its root, then its primary weights, then
 * NULL. */
static const struct tally_hash *identity_at(const struct event *event, uint32_t n)
{
    const struct event_artifact *artifact =
        event_artifact(event, event_type_info(event->type)->artifact);

    if (n == 0) return &artifact->manifest_root;
    if (n <= artifact->primary_count) return &artifact->digests[n - 1];
    return n == artifact->primary_count + 1 && !hash_is_zero(&artifact->weights)
               ? &artifact->weights
               : NULL;
}

static enum tally_err add_derived(struct report *report, const struct replay_item *item)
{
    const struct tally_hash *hash;
    enum tally_err err = TALLY_OK;

    for (uint32_t n = 0; err == TALLY_OK && (hash = identity_at(&item->event, n)) != NULL; n++)
        err = lineage_note_hash(report->maps[3], hash, "");
    return err;
}

/* A derived version that is registered again as a base passes its lineage on. */
static bool is_derived_base(const struct report *report, const struct event *event)
{
    const struct tally_hash *hash;

    if (event->type != EVENT_BASE_MODEL_REGISTERED) return false;
    for (uint32_t n = 0; (hash = identity_at(event, n)) != NULL; n++)
        if (lineage_at_hash(report->maps[3], hash) != NULL) return true;
    return false;
}

/* A later data set passes the lineage on if it has a derived source, or if it overlaps the data
 * set that the report is about. */
static enum tally_err see_data_set(struct report *report, const struct event *event)
{
    const struct event_artifact *data = event_artifact(event, "data");
    const bool asked = strcmp(event->subject, report->subject) == 0;
    enum tally_err err = TALLY_OK;
    bool follows = false;

    for (uint32_t i = 0; i < data->files_count + data->primary_count && err == TALLY_OK; i++) {
        const struct tally_hash *file =
            i < data->files_count ? &data->files[i] : &data->digests[i - data->files_count];

        if (asked) err = lineage_note_hash(report->maps[3], file, "");
        follows = follows || lineage_at_hash(report->maps[3], file) != NULL;
    }
    for (uint32_t i = 0; i < event->shares_files_with.count; i++)
        follows = follows || strcmp(event->shares_files_with.items[i], report->subject) == 0;
    for (uint32_t i = 0; i < event->derived_from.count; i++)
        follows = follows || lineage_has(report->maps[1], event->derived_from.items[i]);
    return err == TALLY_OK && follows ? lineage_note(report->maps[1], event->subject, "") : err;
}

static enum tally_err derived(struct report *report, const struct replay_item *item)
{
    const struct event *event = &item->event;
    enum tally_err err = TALLY_OK;

    if (!report_allowed(item)) return TALLY_OK;
    if (!report->found && strcmp(event->subject, report->subject) == 0) {
        report->found = true;
        err = lineage_note(report->maps[1], event->subject, "");
    }
    if (err == TALLY_OK &&
        (event->type == EVENT_RUN_STARTED || event->type == EVENT_VERSION_REGISTERED)) {
        (void)json_object_clear(report->maps[2]);
        err = lineage_each_origin(report, item, note_origin);
        if (err == TALLY_OK && json_object_size(report->maps[2]) > 0) {
            err = lineage_note(report->maps[1], event->subject, "");
            if (err == TALLY_OK && event->type == EVENT_VERSION_REGISTERED)
                err = add_derived(report, item);
        }
        if (err == TALLY_OK && event->type == EVENT_VERSION_REGISTERED)
            err = derived_row(report, item);
    }
    if (err == TALLY_OK && report->found && event->type == EVENT_DATASET_REGISTERED)
        err = see_data_set(report, event);
    if (err == TALLY_OK && is_derived_base(report, event))
        err = lineage_note(report->maps[1], event->subject, "");
    if (err == TALLY_OK && lineage_has(report->maps[1], event->subject))
        err = lineage_note_hash(report->maps[0], &event->hash, event->subject);
    return err;
}

static const char *const derived_columns[] = {REPORT_EVENT_COLUMNS, "derived_from",
                                              "manifest_root", "tests", NULL};
const struct report_kind report_derived = {.command = "report derived",
                                           .columns = derived_columns,
                                           .head = REPORT_EVENT_HEAD,
                                           .record = derived,
                                           .state = derived_state};
