/* The reports `bundle` (the inputs of a version) and `derived` (everything built from a base or
 * a data set). */
#include <jansson.h>
#include <string.h>

#include "base/assert.h"
#include "cli/out.h"
#include "crypto/hash.h"
#include "report/bundle_part.h"
#include "report/judgement.h"
#include "report/report.h"

static bool has(const json_t *map, const char *key)
{
    return json_object_get(map, key) != NULL;
}

static enum tally_err put(json_t *map, const char *key, const char *value)
{
    return json_object_set_new(map, key, json_string(value)) == 0 ? TALLY_OK
                                                                  : TALLY_E_NO_MEMORY;
}

static enum tally_err put_hash(json_t *map, const struct tally_hash *hash, const char *value)
{
    char hex[OUT_HEX_SIZE];

    return put(map, out_hex(hash->bytes, hex), value);
}

static const char *at_hash(const json_t *map, const struct tally_hash *hash)
{
    char hex[OUT_HEX_SIZE];

    return json_string_value(json_object_get(map, out_hex(hash->bytes, hex)));
}

/* Returns whether a reference of this kind names an origin of a run or version. */
static bool is_origin(enum event_rel rel)
{
    return rel == REL_BASE || rel == REL_TRAINED_ON || rel == REL_PRODUCED_BY ||
           rel == REL_MERGES;
}

/* The subject of the run that made a version; false when it names none. */
static bool run_of(const struct event *event, char to[LIMIT_SUBJECT_SIZE + 1])
{
    char model[LIMIT_SUBJECT_SIZE + 1];

    if (event->version_registered.run[0] == '\0') return false;
    (void)report_model_of(event->subject, model);
    return snprintf(to, LIMIT_SUBJECT_SIZE + 1, "%s/run/%s", model,
                    event->version_registered.run) <= LIMIT_SUBJECT_SIZE;
}

/* Calls `each` for every origin of a run or version. `maps[0]` maps events to their subjects.
 * Errors: TALLY_E_NO_MEMORY, or those of `each`. */
static enum tally_err each_origin(struct report *report, const struct replay_item *item,
                                  enum tally_err (*each)(struct report *, const char *,
                                                         const char *))
{
    const struct event *event = &item->event;
    char run[LIMIT_SUBJECT_SIZE + 1];
    enum tally_err err = TALLY_OK;

    for (uint32_t r = 0; r < event->refs_count && err == TALLY_OK; r++) {
        const char *subject = at_hash(report->maps[0], &event->refs[r].event_hash);

        if (subject != NULL && is_origin(event->refs[r].rel))
            err = each(report, subject, "reference");
    }
    if (event->type == EVENT_DATASET_REGISTERED)
        for (uint32_t i = 0; i < event->derived_from.count && err == TALLY_OK; i++)
            err = each(report, event->derived_from.items[i], "source");
    if (err != TALLY_OK || event->type != EVENT_VERSION_REGISTERED) return err;
    err = each(report, event->version_registered.base, "base_model");
    if (err == TALLY_OK && run_of(event, run)) err = each(report, run, "run");
    for (uint32_t i = 0; i < event->version_registered.merged_count && err == TALLY_OK; i++)
        err = each(report, event->version_registered.merged[i].version, "merge");
    return err;
}

/* ---- derived ----
 * maps[0]: event hash -> subject, for events about derived subjects; maps[1]: those subjects;
 * maps[2]: the origins of the current event; maps[3]: roots and weights of derived versions. */

static enum tally_err note_origin(struct report *report, const char *subject, const char *how)
{
    (void)how;
    return has(report->maps[1], subject) ? put(report->maps[2], subject, "") : TALLY_OK;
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

struct tested {
    struct report *report;
    struct ledger_replay *replay;
};

static enum tally_err add_tested(void *context, uint64_t number, struct bytes entry)
{
    const struct tested *tested = context;
    json_t *row = json_loadb((const char *)entry.data, entry.size, JSON_ALLOW_NUL, NULL);
    const char *version = json_string_value(json_object_get(row, "subject"));
    bool failed = false;
    enum tally_err err =
        row == NULL ? TALLY_E_NO_MEMORY : replay_failed(tested->replay, version, &failed, NULL);

    (void)number;
    if (err == TALLY_OK) err = put(row, "tests", failed ? "failed" : "");
    if (err == TALLY_OK) return report_add(tested->report, row);
    json_decref(row);
    return err;
}

/* Finds versions whose weights failed a test, under any name, and passed no newer one. */
static enum tally_err derived_state(struct report *report, struct ledger_replay *replay)
{
    struct tested tested = {.report = report, .replay = replay};
    struct spool rows = report->rows;

    report->rows = (struct spool){0};
    const enum tally_err err = spool_each(&rows, add_tested, &tested, &report->refusal);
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
    enum tally_err err = derived_row(report, item);

    for (uint32_t n = 0; err == TALLY_OK && (hash = identity_at(&item->event, n)) != NULL; n++)
        err = put_hash(report->maps[3], hash, "");
    return err;
}

/* A derived version that is registered again as a base passes its lineage on. */
static bool is_derived_base(const struct report *report, const struct event *event)
{
    const struct tally_hash *hash;

    if (event->type != EVENT_BASE_MODEL_REGISTERED) return false;
    for (uint32_t n = 0; (hash = identity_at(event, n)) != NULL; n++)
        if (at_hash(report->maps[3], hash) != NULL) return true;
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

        if (asked) err = put_hash(report->maps[3], file, "");
        follows = follows || at_hash(report->maps[3], file) != NULL;
    }
    for (uint32_t i = 0; i < event->shares_files_with.count; i++)
        follows = follows || strcmp(event->shares_files_with.items[i], report->subject) == 0;
    for (uint32_t i = 0; i < event->derived_from.count; i++)
        follows = follows || has(report->maps[1], event->derived_from.items[i]);
    return err == TALLY_OK && follows ? put(report->maps[1], event->subject, "") : err;
}

static enum tally_err derived(struct report *report, const struct replay_item *item)
{
    const struct event *event = &item->event;
    enum tally_err err = TALLY_OK;

    if (!report_allowed(item)) return TALLY_OK;
    if (!report->found && strcmp(event->subject, report->subject) == 0) {
        report->found = true;
        err = put(report->maps[1], event->subject, "");
    }
    if (err == TALLY_OK && report->found &&
        (event->type == EVENT_RUN_STARTED || event->type == EVENT_VERSION_REGISTERED)) {
        (void)json_object_clear(report->maps[2]);
        err = each_origin(report, item, note_origin);
        if (err == TALLY_OK && json_object_size(report->maps[2]) > 0) {
            err = put(report->maps[1], event->subject, "");
            if (err == TALLY_OK && event->type == EVENT_VERSION_REGISTERED)
                err = add_derived(report, item);
        }
    }
    if (err == TALLY_OK && report->found && event->type == EVENT_DATASET_REGISTERED)
        err = see_data_set(report, event);
    if (err == TALLY_OK && is_derived_base(report, event))
        err = put(report->maps[1], event->subject, "");
    if (err == TALLY_OK && has(report->maps[1], event->subject))
        err = put_hash(report->maps[0], &event->hash, event->subject);
    return err;
}

static const char *const derived_columns[] = {REPORT_EVENT_COLUMNS, "derived_from",
                                              "manifest_root", "tests", NULL};
const struct report_kind report_derived = {.command = "report derived",
                                           .columns = derived_columns,
                                           .head = REPORT_EVENT_HEAD,
                                           .record = derived,
                                           .state = derived_state};

/* ---- bundle ----
 * maps[0]: event hash -> subject, for kept events; maps[1]: the bundle's subjects; maps[2]:
 * records that are included individually; maps[3]: subject -> its one shared string; state: the
 * version's artifact. */

struct bytes_of_version {
    struct tally_hash root, weights; /* weights: zeros when the registration names none */
};

static bool is_input(const struct event *event)
{
    const enum event_subject_kind kind = event_subject_kind(event->subject, NULL);

    return kind == SUBJECT_BASE || kind == SUBJECT_DATASET || kind == SUBJECT_CODE ||
           kind == SUBJECT_RUN || kind == SUBJECT_RECIPE ||
           event->type == EVENT_VERSION_REGISTERED;
}

/* Does it name an event about the version? */
static bool refers(const struct report *report, const struct event *event)
{
    for (uint32_t i = 0; i < event->refs_count; i++) {
        const char *subject = at_hash(report->maps[0], &event->refs[i].event_hash);

        if (subject != NULL && strcmp(subject, report->subject) == 0) return true;
    }
    return false;
}

static enum tally_err note_bytes(struct report *report, const struct event *event)
{
    const struct event_artifact *artifact;
    struct bytes_of_version *bytes;

    if (event->type != EVENT_VERSION_REGISTERED || strcmp(event->subject, report->subject) != 0)
        return TALLY_OK;
    artifact = event_artifact(event, event_type_info(event->type)->artifact);
    ASSERT(artifact != NULL); /* else it would not have been decoded */
    bytes = arena_alloc(report->arena, sizeof *bytes);
    if (bytes == NULL) return TALLY_E_NO_MEMORY;
    *bytes = (struct bytes_of_version){artifact->manifest_root, artifact->weights};
    report->state = bytes;
    return TALLY_OK;
}

/* Returns whether the event brings the version's artifact to an endpoint or removes it. */
static bool deploys(const struct report *report, const struct event *event)
{
    const struct bytes_of_version *bytes = report->state;
    const struct tally_hash *root = bytes == NULL ? NULL : &bytes->root;

    if (root == NULL) return false;
    switch (event->type) {
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        if (hash_equal(&event->deployment.to_root, root)) return true;
        return hash_equal(&event->deployment.manifest_root, root);
    case EVENT_DEPLOYMENT_STARTED:
    case EVENT_DEPLOYMENT_ACTIVATED:
    case EVENT_DEPLOYMENT_FAILED:
    case EVENT_DEPLOYMENT_RETIRED:
        return hash_equal(&event->deployment.manifest_root, root);
    default:
        return false;
    }
}

/* A failure of the same weights under another name also belongs to the version. Only the state
 * tells whether a result with metrics is one. */
static bool may_fail(const struct event *event)
{
    enum { RESULT_FAILED = 2 };

    return event->type == EVENT_EVALUATION_RECORDED &&
           (event->judged.verdict == RESULT_FAILED || event->metrics.count > 0);
}

/* An incident.opened event names the affected subject in its `about` field. */
static enum tally_err check_about(struct report *report, const struct replay_item *item)
{
    enum tally_err err = TALLY_OK;
    json_t *payload;
    const char *about;

    if (item->event.type != EVENT_INCIDENT_OPENED) return TALLY_OK;
    payload = report_payload(item);
    if (payload == NULL) return TALLY_E_NO_MEMORY;
    about = json_string_value(json_object_get(payload, "about"));
    if ((about != NULL && strcmp(about, report->subject) == 0) || refers(report, &item->event))
        err = put(report->maps[1], item->event.subject, "");
    json_decref(payload);
    return err;
}

static enum tally_err bundle(struct report *report, const struct replay_item *item)
{
    const struct event *event = &item->event;
    const bool is_it =
        item->record.kind == RECORD_EVENT && strcmp(event->subject, report->subject) == 0;
    char number[24], model[LIMIT_SUBJECT_SIZE + 1], hex[OUT_HEX_SIZE];
    enum tally_err err;

    if (is_it) report->found = true;
    if (!is_it && !report_allowed(item)) return TALLY_OK;
    err = check_about(report, item);
    if (err == TALLY_OK && report_allowed(item)) err = note_bytes(report, event);
    if (err != TALLY_OK) return err;
    (void)report_model_of(report->subject, model);
    if (refers(report, event) || deploys(report, event)) {
        (void)snprintf(number, sizeof number, "%llu", (unsigned long long)item->record.index);
        err = put(report->maps[2], number, "");
    } else if (!is_it && !is_input(event) && !may_fail(event) &&
               strcmp(event->subject, model) != 0 && !has(report->maps[1], event->subject)) {
        return TALLY_OK;
    }
    /* The model is always in the bundle, so a reference to one of its events adds nothing. */
    if (err == TALLY_OK && strcmp(event->subject, model) == 0) return report_keep(report, item);
    if (err == TALLY_OK && !has(report->maps[3], event->subject))
        err = put(report->maps[3], event->subject, event->subject);
    if (err != TALLY_OK) return err;
    if (json_object_set(report->maps[0], out_hex(event->hash.bytes, hex),
                        json_object_get(report->maps[3], event->subject)) != 0)
        return TALLY_E_NO_MEMORY;
    return report_keep(report, item);
}

static enum tally_err add_origin(struct report *report, const char *subject, const char *how)
{
    return put(report->maps[1], subject, how);
}

/* Returns whether a kept event belongs to the bundle. */
static bool in_bundle(const struct report *report, const struct replay_item *item)
{
    char number[24];

    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)item->record.index);
    return has(report->maps[1], item->event.subject) || has(report->maps[2], number);
}

/* Finds other versions with the same artifact or weights, and adds their subjects to
 * maps[0]. */
static enum tally_err find_twins(struct report *report, const struct replay_item *item)
{
    const struct bytes_of_version *bytes = report->state;
    const struct event *event = &item->event;
    const struct event_artifact *artifact;

    if (bytes == NULL || event->type != EVENT_VERSION_REGISTERED || !report_allowed(item))
        return TALLY_OK;
    artifact = event_artifact(event, event_type_info(event->type)->artifact);
    return hash_equal(&artifact->manifest_root, &bytes->root) ||
                   (!hash_is_zero(&bytes->weights) &&
                    hash_equal(&artifact->weights, &bytes->weights))
               ? put(report->maps[0], event->subject, "")
               : TALLY_OK;
}

static enum tally_err find_failures(struct report *report, const struct replay_item *item)
{
    struct judgement judgement;
    char number[24];

    if (!may_fail(&item->event) || !has(report->maps[0], item->event.subject)) return TALLY_OK;
    const enum tally_err err =
        judgement_of(report, &item->event, item->record.index, &judgement);
    if (err != TALLY_OK || !judgement.adverse) return err;
    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)item->record.index);
    return put(report->maps[2], number, "");
}

static enum tally_err find_origins(struct report *report, const struct replay_item *item)
{
    const bool made = report_allowed(item) && (item->event.type == EVENT_RUN_STARTED ||
                                               item->event.type == EVENT_DATASET_REGISTERED ||
                                               item->event.type == EVENT_VERSION_REGISTERED);

    /* An event that only refers to the version does not add its own origins. */
    return made && has(report->maps[1], item->event.subject)
               ? each_origin(report, item, add_origin)
               : TALLY_OK;
}

/* Adds the data sets that the version was tested on, and the recipes that approved it. */
static enum tally_err find_tests(struct report *report, const struct replay_item *item)
{
    char recipe[LIMIT_SUBJECT_SIZE + 1];
    enum tally_err err = TALLY_OK;

    if (event_recipe(&item->event) != NULL && in_bundle(report, item)) {
        (void)snprintf(recipe, sizeof recipe, RECIPE_PREFIX "%s", event_recipe(&item->event));
        return put(report->maps[1], recipe, "");
    }
    if (item->event.type != EVENT_EVALUATION_RECORDED || !in_bundle(report, item))
        return TALLY_OK;
    for (uint32_t i = 0; i < item->event.refs_count && err == TALLY_OK; i++) {
        const char *subject = at_hash(report->maps[0], &item->event.refs[i].event_hash);

        if (item->event.refs[i].rel == REL_TESTED_ON && subject != NULL)
            err = put(report->maps[1], subject, "");
    }
    return err;
}

static enum tally_err bundle_row(struct report *report, const struct replay_item *item)
{
    struct judgement judgement = {.miss = ""};
    const enum tally_err err =
        report_allowed(item)
            ? judgement_of(report, &item->event, item->record.index, &judgement)
            : TALLY_OK;

    if (err != TALLY_OK) return err;
    json_t *row = report_event(report, item);
    (void)json_object_set_new(row, "part", json_string(bundle_part(&item->event)));
    (void)json_object_set_new(row, "missed_threshold", json_string(judgement.miss));
    return report_add(report, row);
}

static enum tally_err visit_member(struct report *report, const struct replay_item *item)
{
    return in_bundle(report, item) ? report->visit(report, item) : TALLY_OK;
}

enum tally_err report_bundle_each(struct report *report, report_item_fn *visit)
{
    char model[LIMIT_SUBJECT_SIZE + 1];
    size_t before;
    enum tally_err err;

    (void)report_model_of(report->subject, model);
    err = put(report->maps[1], report->subject, "");
    if (err == TALLY_OK) err = put(report->maps[1], model, "");
    do {
        before = json_object_size(report->maps[1]);
        if (err == TALLY_OK) err = report_each_kept(report, find_origins);
    } while (err == TALLY_OK && json_object_size(report->maps[1]) > before);
    if (err == TALLY_OK) err = report_each_kept(report, find_twins);
    if (err == TALLY_OK) err = report_each_kept(report, find_failures);
    if (err == TALLY_OK) err = report_each_kept(report, find_tests);
    report->visit = visit;
    return err == TALLY_OK ? report_each_kept(report, visit_member) : err;
}

static enum tally_err bundle_state(struct report *report, struct ledger_replay *replay)
{
    (void)replay;
    return report_bundle_each(report, bundle_row);
}

static const char *const bundle_columns[] = {REPORT_EVENT_COLUMNS, "part", "missed_threshold",
                                             NULL};
const struct report_kind report_bundle = {.command = "report bundle",
                                          .columns = bundle_columns,
                                          .head = REPORT_EVENT_HEAD,
                                          .record = bundle,
                                          .state = bundle_state};
