/* report bundle: the records of a version and of its inputs. A new reason for a record to
 * belong to it also needs a query in bundle_needs.c. */
#include <jansson.h>
#include <string.h>

#include "base/assert.h"
#include "crypto/hash.h"
#include "output/out.h"
#include "report/bundle.h"
#include "report/bundle_part.h"
#include "report/bundle_shared.h"
#include "report/judgement.h"
#include "report/lineage.h"

/* maps[0]: event hash -> subject, for kept events; maps[1]: the bundle's subjects; maps[2]:
 * records that are included individually; maps[3]: subject -> its one shared string; state: the
 * version's manifest root. */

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
        const char *subject = lineage_at_hash(report->maps[0], &event->refs[i].event_hash);

        if (subject != NULL && strcmp(subject, report->subject) == 0) return true;
    }
    return false;
}

static enum tally_err note_root(struct report *report, const struct event *event)
{
    if (event->type != EVENT_VERSION_REGISTERED || strcmp(event->subject, report->subject) != 0)
        return TALLY_OK;
    const struct event_artifact *artifact =
        event_artifact(event, event_type_info(event->type)->artifact);
    struct tally_hash *root = arena_alloc(report->arena, sizeof *root);

    ASSERT(artifact != NULL); /* else it would not have been decoded */
    if (root == NULL) return TALLY_E_NO_MEMORY;
    *root = artifact->manifest_root;
    report->state = root;
    return TALLY_OK;
}

bool bundle_is_deployment(enum event_type type)
{
    return type == EVENT_DEPLOYMENT_STARTED || type == EVENT_DEPLOYMENT_ACTIVATED ||
           type == EVENT_DEPLOYMENT_FAILED || type == EVENT_DEPLOYMENT_ROLLED_BACK ||
           type == EVENT_DEPLOYMENT_RETIRED;
}

/* Returns whether the event brings the version's artifact to an endpoint or removes it. */
static bool deploys(const struct report *report, const struct event *event)
{
    const struct tally_hash *root = report->state;

    if (root == NULL || !bundle_is_deployment(event->type)) return false;
    return hash_equal(&event->deployment.manifest_root, root) ||
           (event->type == EVENT_DEPLOYMENT_ROLLED_BACK &&
            hash_equal(&event->deployment.to_root, root));
}

/* A failure of the same weights under another name also belongs to the version. Only the state
 * tells whether a result with metrics is one. */
static bool may_fail(const struct event *event)
{
    enum { RESULT_FAILED = 2 };

    return event->type == EVENT_EVALUATION_RECORDED &&
           (event->judged.verdict == RESULT_FAILED || event->metrics.count > 0);
}

/* A finding against another version, or its ending, may concern the version's weights. */
static bool may_concern(const struct event *event)
{
    if (event->type == EVENT_CORRECTION_RECORDED)
        return bytes_begin_with(text_bytes(event->correction_recorded.field),
                                text_bytes(EVENT_OVERRIDE));
    return event->type == EVENT_VERSION_REVOKED || event->type == EVENT_VERSION_QUARANTINED ||
           event->type == EVENT_VERSION_RELEASED;
}

static enum tally_err add_record(json_t *records, uint64_t index)
{
    char number[24];

    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)index);
    return lineage_note(records, number, "");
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
        err = lineage_note(report->maps[1], item->event.subject, "");
    json_decref(payload);
    return err;
}

static enum tally_err bundle(struct report *report, const struct replay_item *item)
{
    const struct event *event = &item->event;
    const bool is_it =
        item->record.kind == RECORD_EVENT && strcmp(event->subject, report->subject) == 0;
    char model[LIMIT_SUBJECT_SIZE + 1], hex[OUT_HEX_SIZE];
    enum tally_err err;

    if (is_it) report->found = true;
    if (!is_it && !report_allowed(item)) return TALLY_OK;
    err = check_about(report, item);
    if (err == TALLY_OK && report_allowed(item)) err = note_root(report, event);
    if (err != TALLY_OK) return err;
    (void)report_model_of(report->subject, model);
    if (refers(report, event) || deploys(report, event)) {
        err = add_record(report->maps[2], item->record.index);
    } else if (!is_it && !is_input(event) && !may_fail(event) && !may_concern(event) &&
               strcmp(event->subject, model) != 0 &&
               !lineage_has(report->maps[1], event->subject)) {
        return bundle_shared_type(event->type) ? report_keep(report, item) : TALLY_OK;
    }
    /* The model is always in the bundle, so a reference to one of its events adds nothing. */
    if (err == TALLY_OK && strcmp(event->subject, model) == 0) return report_keep(report, item);
    if (err == TALLY_OK && !lineage_has(report->maps[3], event->subject))
        err = lineage_note(report->maps[3], event->subject, event->subject);
    if (err != TALLY_OK) return err;
    if (json_object_set(report->maps[0], out_hex(event->hash.bytes, hex),
                        json_object_get(report->maps[3], event->subject)) != 0)
        return TALLY_E_NO_MEMORY;
    return report_keep(report, item);
}

static enum tally_err add_origin(struct report *report, const char *subject, const char *how)
{
    return lineage_note(report->maps[1], subject, how);
}

/* Returns whether a kept event belongs to the bundle. */
static bool in_bundle(const struct report *report, const struct replay_item *item)
{
    const struct event *event = &item->event;
    char number[24];

    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)item->record.index);
    if (lineage_has(report->maps[2], number)) return true;
    /* Of a source version's results, only those that can be failures belong to it. */
    if (bundle_shared_type(event->type) && !may_fail(event) &&
        event_subject_kind(event->subject, NULL) == SUBJECT_VERSION)
        return strcmp(event->subject, report->subject) == 0;
    return lineage_has(report->maps[1], event->subject);
}

enum tally_err bundle_has_weights_of(struct report *report, const char *other, bool *ret_has)
{
    const struct entries *entries = replay_entries(report->replay, &report->refusal);
    struct registration version, tested;
    enum tally_err err = registration_get(entries, report->subject, &version);

    if (err == TALLY_OK) err = registration_get(entries, other, &tested);
    if (err != TALLY_OK) return err;
    *ret_has = tested.index != 0 && hash_equal(&tested.root, &version.root);
    for (uint32_t i = 0; i < tested.own_count && !*ret_has; i++)
        *ret_has = hashes_have(&version.keys, &tested.keys.items[i]);
    return TALLY_OK;
}

static enum tally_err find_failures(struct report *report, const struct replay_item *item)
{
    struct judgement judgement;
    bool concerns = false;
    enum tally_err err = TALLY_OK;

    if (may_fail(&item->event))
        err = bundle_has_weights_of(report, item->event.subject, &concerns);
    if (err != TALLY_OK || !concerns) return err;
    err = judgement_of(report, &item->event, item->record.index, &judgement);
    return err == TALLY_OK && judgement.adverse
               ? add_record(report->maps[2], item->record.index)
               : err;
}

bool bundle_has_origins(enum event_type type)
{
    return type == EVENT_RUN_STARTED || type == EVENT_DATASET_REGISTERED ||
           type == EVENT_VERSION_REGISTERED;
}

static enum tally_err find_origins(struct report *report, const struct replay_item *item)
{
    const bool made = report_allowed(item) && bundle_has_origins(item->event.type);

    /* An event that only refers to the version does not add its own origins. */
    return made && lineage_has(report->maps[1], item->event.subject)
               ? lineage_each_origin(report, item, add_origin)
               : TALLY_OK;
}

/* Adds the data sets that the version was tested on, and the recipes that approved it. */
static enum tally_err find_tests(struct report *report, const struct replay_item *item)
{
    char recipe[LIMIT_SUBJECT_SIZE + 1];
    enum tally_err err = TALLY_OK;

    if (event_recipe(&item->event) != NULL && in_bundle(report, item)) {
        (void)snprintf(recipe, sizeof recipe, RECIPE_PREFIX "%s", event_recipe(&item->event));
        return lineage_note(report->maps[1], recipe, "");
    }
    if (item->event.type != EVENT_EVALUATION_RECORDED || !in_bundle(report, item))
        return TALLY_OK;
    for (uint32_t i = 0; i < item->event.refs_count && err == TALLY_OK; i++) {
        const char *subject = lineage_at_hash(report->maps[0], &item->event.refs[i].event_hash);

        if (item->event.refs[i].rel == REL_TESTED_ON && subject != NULL)
            err = lineage_note(report->maps[1], subject, "");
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

/* Adds the revocations, quarantines and withdrawals of what the item contains, with their
 * endings, against whichever subject they were recorded. */
static enum tally_err add_findings(json_t *records, const struct provenance_item *item)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t key = 0; key < item->registration.keys.count; key++) {
        const struct findings *findings = &item->contents[key].findings;

        for (uint32_t i = 0; i < findings->count && err == TALLY_OK; i++) {
            const struct finding *finding = &findings->items[i];

            if (finding->kind > FINDING_WITHDRAWAL) continue;
            err = add_record(records, finding->index);
            for (uint32_t k = 0; k < finding->endings_count && err == TALLY_OK; k++)
                err = add_record(records, finding->endings[k].index);
        }
    }
    return err;
}

enum tally_err bundle_inputs(struct report *report, json_t *subjects, json_t *records)
{
    struct provenance provenance = {.count = 0};
    const struct entries *entries = replay_entries(report->replay, &report->refusal);
    char model[LIMIT_SUBJECT_SIZE + 1];
    enum tally_err err = lineage_provenance(entries, report->subject, &provenance);

    if (err == TALLY_OK) err = bundle_shared_add(entries, &provenance, records);
    for (uint32_t i = 0; i < provenance.count && err == TALLY_OK; i++) {
        const struct provenance_item *item =
            &provenance.items[i]; /* the first is the version */

        /* What others attribute is no input of the version, but its findings still count. */
        if (provenance_by_makers(item)) err = lineage_note(subjects, item->subject, "");
        if (err == TALLY_OK) err = add_findings(records, item);
    }
    return err == TALLY_OK ? lineage_note(subjects, report_model_of(report->subject, model), "")
                           : err;
}

enum tally_err report_bundle_each(struct report *report, report_item_fn *visit)
{
    enum tally_err err = bundle_inputs(report, report->maps[1], report->maps[2]);
    size_t before;

    do {
        before = json_object_size(report->maps[1]);
        if (err == TALLY_OK) err = report_each_kept(report, find_origins);
    } while (err == TALLY_OK && json_object_size(report->maps[1]) > before);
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
                                          .needs = bundle_needs,
                                          .record = bundle,
                                          .state = bundle_state};
