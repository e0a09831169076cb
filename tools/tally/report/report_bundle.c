/* report bundle: the records of a version and of its inputs.
 *
 * One pass keeps the records that may belong to the bundle. The state then names the inputs,
 * results and findings that the version's answer depends on, and the kept records add what only
 * events link: runs, code, test data, recipes and incidents.
 *
 * Invariant: a mirror gives the same rows as the whole log. bundle_needs() therefore follows
 * every link that the decision follows, and a new reason for a record to belong to the bundle
 * needs a query there too. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "crypto/hash.h"
#include "formats/event/event.h"
#include "formats/event/level.h"
#include "governance/eligibility/provenance.h"
#include "governance/state/governance.h"
#include "governance/state/results.h"
#include "ledger/views/judged_results.h"
#include "ledger/views/version_inputs.h"
#include "output/out.h"
#include "report/lineage.h"
#include "report/needs.h"
#include "report/report.h"

/* In report->maps: event hash -> subject, for the kept events; the bundle's subjects; the
 * records that belong to it individually; subject -> its one shared string. report->state is
 * the version's manifest root. */
enum { SUBJECT_OF, SUBJECTS, RECORDS, STRINGS };

/* Returns the static text of the column `part`, such as "evaluation". */
static const char *bundle_part(const struct event *event)
{
    switch (event->type) {
    case EVENT_EVALUATION_RECORDED:
    case EVENT_EVALUATION_RETRACTED:
    case EVENT_RISK_ASSESSED:
        return "evaluation";
    case EVENT_APPROVAL_REQUESTED:
    case EVENT_APPROVAL_GRANTED:
    case EVENT_APPROVAL_REJECTED:
    case EVENT_APPROVAL_WITHDRAWN:
    case EVENT_APPROVAL_COMMENTED:
    case EVENT_STAGE_TRANSITIONED:
        return "approval";
    case EVENT_ATTESTATION_ATTACHED:
    case EVENT_ATTESTATION_RETRACTED:
        return "attestation";
    case EVENT_CORRECTION_RECORDED:
        return "correction";
    case EVENT_VERSION_REGISTERED:
        return "registration";
    default:
        break;
    }
    switch (event_subject_kind(event->subject, NULL)) {
    case SUBJECT_BASE:
        return "base";
    case SUBJECT_DATASET:
        return "data";
    case SUBJECT_CODE:
        return "code";
    case SUBJECT_RUN:
        return "run";
    case SUBJECT_MODEL:
        return "model";
    case SUBJECT_RECIPE:
        return "approval";
    case SUBJECT_INCIDENT:
        return "incident";
    case SUBJECT_ENDPOINT:
        return "deployment";
    default:
        return "other";
    }
}

/* ---- records under other names ----------------------------------------------------------- */

/* Can an allowed event of this type be such a record, or end one? */
static bool may_be_shared(enum event_type type)
{
    return type == EVENT_EVALUATION_RECORDED || type == EVENT_EVALUATION_RETRACTED ||
           type == EVENT_RISK_ASSESSED || type == EVENT_ATTESTATION_ATTACHED ||
           type == EVENT_ATTESTATION_RETRACTED || type == EVENT_APPROVAL_WITHDRAWN ||
           type == EVENT_CORRECTION_RECORDED;
}

static enum tally_err add_record(struct json_t *map, uint64_t index)
{
    char number[24];

    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)index);
    return lineage_note(map, number, "");
}

/* A pass under another model does not count for the version. */
static enum tally_err add_results(const struct entries *entries,
                                  const struct provenance_item *version, struct json_t *map)
{
    const struct tally_hash *list = registration_results(&version->registration);
    uint64_t model = 0;
    uint32_t count = 0;
    enum tally_err err = results_count(entries, list, &count);

    if (err == TALLY_OK) err = owning_subject_of(entries, version->subject, &model);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        struct result result;
        uint64_t retraction = 0;
        bool retracted = false;

        err = result_get(entries, list, i, &result);
        if (err != TALLY_OK || result.owning_subject != model) continue;
        err = add_record(map, result.index);
        if (err == TALLY_OK)
            err = retracted_get(entries, &result.event, &retracted, &retraction);
        if (err == TALLY_OK && retracted) err = add_record(map, retraction);
    }
    return err;
}

/* A finding belongs to the bundle if it is a revocation, a quarantine or a withdrawal of what
 * any input contains, a failure of the version's weights, or the end of an approval of a
 * version that behaves the same. So do its endings. `version` is NULL for the findings of an
 * input. */
static enum tally_err add_finding(const struct entries *entries,
                                  const struct provenance_item *version,
                                  const struct finding *finding, json_t *records)
{
    struct registration other;
    bool concerns = finding->kind <= FINDING_WITHDRAWAL ||
                    (version != NULL && finding->kind == FINDING_FAILURE);
    enum tally_err err = TALLY_OK;

    if (version != NULL && finding->kind == FINDING_APPROVAL_WITHDRAWN &&
        subject_same_top(finding->subject, version->subject)) {
        err = registration_get(entries, finding->subject, &other);
        concerns =
            err == TALLY_OK && registration_same_behaviour(&version->registration, &other);
    }
    if (!concerns) return err;
    err = add_record(records, finding->index);
    for (uint32_t i = 0; i < finding->endings_count && err == TALLY_OK; i++)
        err = add_record(records, finding->endings[i].index);
    return err;
}

static enum tally_err add_findings(const struct entries *entries,
                                   const struct provenance_item *item, bool is_version,
                                   json_t *records)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < item->registration.keys.count; i++) {
        const struct findings *findings = &item->contents[i].findings;

        for (uint32_t k = 0; k < findings->count && err == TALLY_OK; k++)
            err = add_finding(entries, is_version ? item : NULL, &findings->items[k], records);
    }
    return err;
}

/* ---- what belongs to the bundle ---------------------------------------------------------- */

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
        const char *subject =
            lineage_at_hash(report->maps[SUBJECT_OF], &event->refs[i].event_hash);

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

/* Does it bring an artifact to an endpoint or remove it? */
static bool is_deployment(enum event_type type)
{
    return type == EVENT_DEPLOYMENT_STARTED || type == EVENT_DEPLOYMENT_ACTIVATED ||
           type == EVENT_DEPLOYMENT_FAILED || type == EVENT_DEPLOYMENT_ROLLED_BACK ||
           type == EVENT_DEPLOYMENT_RETIRED;
}

/* Returns whether the event brings the version's artifact to an endpoint or removes it. */
static bool deploys(const struct report *report, const struct event *event)
{
    const struct tally_hash *root = report->state;

    if (root == NULL || !is_deployment(event->type)) return false;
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

/* An incident.opened event names the affected subject in its `about` field. */
static enum tally_err check_about(struct report *report, const struct replay_item *item)
{
    enum tally_err err = TALLY_OK;
    json_t *payload;
    const char *about;

    if (item->event.type != EVENT_INCIDENT_OPENED) return TALLY_OK;
    payload = report_payload(item);
    if (payload == NULL) return TALLY_E_NO_MEMORY;
    about = out_text_or_null(payload, "about");
    if ((about != NULL && strcmp(about, report->subject) == 0) || refers(report, &item->event))
        err = lineage_note(report->maps[SUBJECTS], item->event.subject, "");
    json_decref(payload);
    return err;
}

/* Keeps every record that may turn out to belong to the bundle. */
static enum tally_err bundle_record(struct report *report, const struct replay_item *item)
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
        err = add_record(report->maps[RECORDS], item->record.index);
    } else if (!is_it && !is_input(event) && !may_fail(event) && !may_concern(event) &&
               strcmp(event->subject, model) != 0 &&
               !lineage_has(report->maps[SUBJECTS], event->subject)) {
        return may_be_shared(event->type) ? report_keep(report, item) : TALLY_OK;
    }
    /* The model is always in the bundle, so a reference to one of its events adds nothing. */
    if (err == TALLY_OK && strcmp(event->subject, model) == 0) return report_keep(report, item);
    if (err == TALLY_OK && !lineage_has(report->maps[STRINGS], event->subject))
        err = lineage_note(report->maps[STRINGS], event->subject, event->subject);
    if (err != TALLY_OK) return err;
    if (json_object_set(report->maps[SUBJECT_OF], out_hex(event->hash.bytes, hex),
                        json_object_get(report->maps[STRINGS], event->subject)) != 0)
        return TALLY_E_NO_MEMORY;
    return report_keep(report, item);
}

static enum tally_err add_origin(struct report *report, const char *subject, const char *how)
{
    return lineage_note(report->maps[SUBJECTS], subject, how);
}

/* Returns whether a kept event belongs to the bundle. */
static bool in_bundle(const struct report *report, const struct replay_item *item)
{
    const struct event *event = &item->event;
    char number[24];

    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)item->record.index);
    if (lineage_has(report->maps[RECORDS], number)) return true;
    /* Of a source version's results, only those that can be failures belong to it. */
    if (may_be_shared(event->type) && !may_fail(event) &&
        event_subject_kind(event->subject, NULL) == SUBJECT_VERSION)
        return strcmp(event->subject, report->subject) == 0;
    return lineage_has(report->maps[SUBJECTS], event->subject);
}

/* Does the version have the artifact of `other`, or contain its weights? Errors, here and
 * below: those of report->replay. */
static enum tally_err has_weights_of(struct report *report, const char *other, bool *ret_has)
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

    if (may_fail(&item->event)) err = has_weights_of(report, item->event.subject, &concerns);
    if (err != TALLY_OK || !concerns) return err;
    err = judgement_of(replay_entries(report->replay, &report->refusal), &item->event,
                       item->record.index, &judgement);
    return err == TALLY_OK && judgement.adverse
               ? add_record(report->maps[RECORDS], item->record.index)
               : err;
}

/* Does an event of this type name origins of its subject? */
static bool has_origins(enum event_type type)
{
    return type == EVENT_RUN_STARTED || type == EVENT_DATASET_REGISTERED ||
           type == EVENT_VERSION_REGISTERED;
}

static enum tally_err find_origins(struct report *report, const struct replay_item *item)
{
    const bool made = report_allowed(item) && has_origins(item->event.type);

    /* An event that only refers to the version does not add its own origins. */
    return made && lineage_has(report->maps[SUBJECTS], item->event.subject)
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
        return lineage_note(report->maps[SUBJECTS], recipe, "");
    }
    if (item->event.type != EVENT_EVALUATION_RECORDED || !in_bundle(report, item))
        return TALLY_OK;
    for (uint32_t i = 0; i < item->event.refs_count && err == TALLY_OK; i++) {
        const char *subject =
            lineage_at_hash(report->maps[SUBJECT_OF], &item->event.refs[i].event_hash);

        if (item->event.refs[i].rel == REL_TESTED_ON && subject != NULL)
            err = lineage_note(report->maps[SUBJECTS], subject, "");
    }
    return err;
}

static enum tally_err bundle_row(struct report *report, const struct replay_item *item)
{
    struct judgement judgement = {.miss = ""};
    const enum tally_err err =
        report_allowed(item) ? judgement_of(replay_entries(report->replay, &report->refusal),
                                            &item->event, item->record.index, &judgement)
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

/* Add the version's model, and the subjects and record numbers that the ledger's state
 * attributes to the version, to two maps (lineage.h). */
static enum tally_err add_from_state(struct report *report, json_t *subjects, json_t *records)
{
    struct provenance provenance;
    struct governance governance;
    const struct entries *entries = replay_entries(report->replay, &report->refusal);
    char model[LIMIT_SUBJECT_SIZE + 1];
    enum tally_err err = version_provenance(entries, report->subject, &provenance);

    if (err == TALLY_OK) err = governance_get(entries, &governance);
    if (err == TALLY_OK && governance.level >= LEVEL_EVIDENCE)
        err = add_results(entries, provenance.items, records);
    for (uint32_t i = 0; i < provenance.count && err == TALLY_OK; i++) {
        const struct provenance_item *item = &provenance.items[i];

        /* What others attribute is no input of the version, but its findings still count. */
        if (provenance_by_makers(item)) err = lineage_note(subjects, item->subject, "");
        if (err == TALLY_OK) err = add_findings(entries, item, i == 0, records);
    }
    return err == TALLY_OK ? lineage_note(subjects, report_model_of(report->subject, model), "")
                           : err;
}

enum tally_err report_bundle_each(struct report *report, report_item_fn *visit)
{
    enum tally_err err = add_from_state(report, report->maps[SUBJECTS], report->maps[RECORDS]);
    size_t before;

    do {
        before = json_object_size(report->maps[SUBJECTS]);
        if (err == TALLY_OK) err = report_each_kept(report, find_origins);
    } while (err == TALLY_OK && json_object_size(report->maps[SUBJECTS]) > before);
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

/* ---- the candidates in a mirror ---------------------------------------------------------- */

/* A list that has each text once, and that may grow while it is read. */
struct queue {
    json_t *set, *list;
    size_t next;
};

struct search {
    struct report *report;
    struct needs *needs;
    struct queue subjects; /* whose records may all belong to the bundle */
    struct queue keys;     /* roots and content keys, in hexadecimal */
    struct arena *arena;
};

static void push(struct search *search, struct queue *queue, const char *text)
{
    if (lineage_has(queue->set, text)) return;
    if (lineage_note(queue->set, text, "") != TALLY_OK ||
        json_array_append_new(queue->list, json_string(text)) != 0)
        (void)needs_ok(search->needs, TALLY_E_NO_MEMORY);
}

/* Returns NULL at the end, and after an error. */
static const char *pop(struct search *search, struct queue *queue)
{
    if (!needs_ok(search->needs, report_continues(search->report)) ||
        queue->next == json_array_size(queue->list))
        return NULL;
    arena_reset(search->arena, 0);
    return json_string_value(json_array_get(queue->list, queue->next++));
}

static void push_subject(void *context, const struct replay_item *item)
{
    struct search *search = context;

    push(search, &search->subjects, item->event.subject);
}

static enum tally_err push_origin(struct report *report, const char *subject, const char *how)
{
    struct search *search = report->state;

    (void)how;
    push(search, &search->subjects, subject);
    return TALLY_OK;
}

/* Follows a record that may be in the bundle to its incident, its recipe or its test data. */
static void follow_member(void *context, const struct replay_item *item)
{
    struct search *search = context;
    const struct event *event = &item->event;
    char recipe[LIMIT_SUBJECT_SIZE + 1];

    if (item->record.kind != RECORD_EVENT) return;
    if (event->type == EVENT_INCIDENT_OPENED) push_subject(search, item);
    if (event_recipe(event) != NULL) {
        (void)snprintf(recipe, sizeof recipe, RECIPE_PREFIX "%s", event_recipe(event));
        push(search, &search->subjects, recipe);
    }
    for (uint32_t i = 0; i < event->refs_count; i++)
        if (event->type == EVENT_EVALUATION_RECORDED && event->refs[i].rel == REL_TESTED_ON)
            needs_event(search->needs, &event->refs[i].event_hash, push_subject, search);
}

static void follow_origins(void *context, const struct replay_item *item)
{
    struct search *search = context;

    lineage_need_references(search->needs, &item->event, push_subject, search);
    (void)needs_ok(search->needs, lineage_each_origin(search->report, item, push_origin));
}

/* Most records of a subject lead nowhere, and are not read here. */
static void follow_subject(struct search *search, const char *subject)
{
    const struct mirror_query query = {MIRROR_SUBJECT, .text = subject, .allowed = true};
    const struct mirror_matches matches = needs_find(search->needs, query, search->arena);

    for (size_t i = 0; i < matches.count; i++) {
        const enum event_type type = matches.items[i].type;
        needs_visit *visit = has_origins(type) ? follow_origins : NULL;

        if (type == EVENT_EVALUATION_RECORDED || type == EVENT_STAGE_TRANSITIONED)
            visit = follow_member;
        needs_record(search->needs, matches.items[i].index, visit, search);
    }
}

/* Follows an event about the version to the events that refer to it. */
static void follow_own(void *context, const struct replay_item *item)
{
    struct search *search = context;
    const struct mirror_query query = {MIRROR_INPUT_HASH, .hash = &item->event.hash,
                                       .allowed = true};

    follow_member(search, item);
    needs_each(search->needs, query, follow_member, search);
}

/* Queues the root and the content keys of a registered subject: all, or only its own. */
static void push_keys(struct search *search, const char *subject, bool all)
{
    const struct entries *entries = replay_entries(search->report->replay, search->needs->diag);
    struct registration registration;
    char hex[OUT_HEX_SIZE];

    if (!needs_ok(search->needs, registration_get(entries, subject, &registration)) ||
        registration.index == 0)
        return;
    push(search, &search->keys, out_hex(registration.root.bytes, hex));
    for (uint32_t i = 0; i < (all ? registration.keys.count : registration.own_count); i++)
        push(search, &search->keys, out_hex(registration.keys.items[i].bytes, hex));
}

/* A subject that has the version's weights passes them on to later ones with its root. */
static void follow_twin(void *context, const struct replay_item *item)
{
    struct search *search = context;
    const struct mirror_query results = {MIRROR_SUBJECT, .text = item->event.subject,
                                         .type = EVENT_EVALUATION_RECORDED, .allowed = true};
    bool shares = false;

    if (!needs_ok(search->needs,
                  has_weights_of(search->report, item->event.subject, &shares)) ||
        !shares)
        return;
    push_keys(search, item->event.subject, false);
    needs_each(search->needs, results, follow_member, search);
}

/* Adds the registrations and the deployments of a root or a content key. */
static void follow_key(struct search *search, const char *hex)
{
    struct tally_hash key;
    const struct mirror_query query = {MIRROR_INPUT_HASH, .hash = &key, .allowed = true};

    (void)bytes_unhex(hex, strlen(hex), key.bytes, sizeof key.bytes);
    const struct mirror_matches matches = needs_find(search->needs, query, search->arena);

    for (size_t i = 0; i < matches.count; i++) {
        const enum event_type type = matches.items[i].type;

        if (event_type_info(type)->artifact != NULL)
            needs_record(search->needs, matches.items[i].index, follow_twin, search);
        else if (is_deployment(type))
            needs_record(search->needs, matches.items[i].index, NULL, NULL);
    }
}

static void follow_state(struct search *search)
{
    json_t *subjects = json_object(), *records = json_object(), *unused;
    const char *key;

    (void)needs_ok(search->needs, add_from_state(search->report, subjects, records));
    json_object_foreach(subjects, key, unused) push(search, &search->subjects, key);
    json_object_foreach(records, key, unused)
        needs_record(search->needs, strtoull(key, NULL, 10), follow_member, search);
    json_decref(subjects);
    json_decref(records);
}

static void bundle_needs(struct report *report, struct needs *needs)
{
    struct search search = {.report = report,
                            .needs = needs,
                            .subjects = {.set = json_object(), .list = json_array()},
                            .keys = {.set = json_object(), .list = json_array()}};
    const struct mirror_query own = {MIRROR_SUBJECT, .text = report->subject};
    const struct mirror_query incidents = {MIRROR_INPUT_SUBJECT, .text = report->subject,
                                           .type = EVENT_INCIDENT_OPENED, .allowed = true};
    const char *next;

    report->state = &search;
    (void)needs_ok(needs, arena_open(0, &search.arena));
    needs_each(needs, own, follow_own, &search);
    needs_each(needs, incidents, follow_member, &search);
    follow_state(&search);
    push_keys(&search, report->subject, true);
    while ((next = pop(&search, &search.keys)) != NULL) follow_key(&search, next);
    while ((next = pop(&search, &search.subjects)) != NULL) follow_subject(&search, next);
    report->state = NULL;
    arena_close(search.arena);
    json_decref(search.subjects.set);
    json_decref(search.subjects.list);
    json_decref(search.keys.set);
    json_decref(search.keys.list);
}

static const char *const bundle_columns[] = {REPORT_EVENT_COLUMNS, "part", "missed_threshold",
                                             NULL};

const struct report_kind report_bundle = {.command = "report bundle",
                                          .columns = bundle_columns,
                                          .head = REPORT_EVENT_HEAD,
                                          .needs = bundle_needs,
                                          .record = bundle_record,
                                          .state = bundle_state};
