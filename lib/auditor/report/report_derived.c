/* report derived: the versions that use a base, a data set, a piece of code or a version. */
#include <string.h>

#include "auditor/report/impact/impact.h"
#include "auditor/report/report.h"
#include "base/scoped.h"
#include "ledger/views/judged_results.h"
#include "ledger/views/service_words.h"

struct derived_row {
    struct event_row event;          /* the registration of the version */
    struct row_texts derived_from;   /* its origins that lead to the subject */
    struct tally_hash manifest_root; /* of the version */
    const char *tests;               /* "failed", or NULL */
    const char *use, *link;          /* as in struct impact_item */
    struct row_texts serving;        /* ENVIRONMENT:NAME for each place */
    struct row_texts answers;        /* ENVIRONMENT:yes or ENVIRONMENT:REASON */
    const char *relation;            /* one of impact_relation_words */
    struct row_texts observations;   /* a sentence for each place where it is only observed */
};

static const struct row_column columns[] = {
    EVENT_ROW_COLUMNS(struct derived_row),
    {"derived_from", TEXTS_AT(struct derived_row, derived_from)},
    {"manifest_root", HASH_AT(struct derived_row, manifest_root)},
    {"tests", TEXT_AT(struct derived_row, tests)},
    {"use", TEXT_AT(struct derived_row, use), .csv_group = CSV_AFTER_DOCUMENTS},
    {"link", TEXT_AT(struct derived_row, link), .csv_group = CSV_AFTER_DOCUMENTS},
    {"serving", TEXTS_AT(struct derived_row, serving), .csv_group = CSV_AFTER_DOCUMENTS},
    {"answers", TEXTS_AT(struct derived_row, answers), .csv_group = CSV_AFTER_DOCUMENTS},
    {"relation", TEXT_AT(struct derived_row, relation), .csv_group = CSV_AFTER_DOCUMENTS},
    {"observations", TEXTS_AT(struct derived_row, observations), .has_lines = true,
     .csv_group = CSV_AFTER_DOCUMENTS},
};
static const char *const json_order[] = {
    "manifest_root", "derived_from", "use",      "link",         "serving",
    "answers",       "tests",        "relation", "observations", NULL};
static const struct row_layout layout = {ROW_LAYOUT(struct derived_row, columns),
                                         .head_count = EVENT_ROW_HEAD_COUNT,
                                         .json_order = json_order};

struct derived {
    struct impact impact;
    struct ran_code ran_code;
    struct tested_on tested_on;
    struct observed_periods observed; /* in an audit, until the impact is opened */
    bool opened;                      /* the impact */
    uint32_t serving_end, others_end; /* in impact.users, of those that have no row yet */
};

static enum tally_err derived_begin(struct report *report)
{
    struct derived *derived = report->state;

    derived->ran_code.region = derived->tested_on.region = report->region;
    derived->observed.arena = report->arena;
    return TALLY_OK;
}

static bool is_about_code(const struct report *report)
{
    return event_subject_kind(report->subject, NULL) == SUBJECT_CODE;
}

static enum tally_err open_impact(struct report *report)
{
    struct derived *derived = report->state;
    const struct impact_query query = {report->replay,
                                       report->subject,
                                       &derived->ran_code,
                                       .diag = &report->refusal,
                                       .tested_on = &derived->tested_on,
                                       .reader = report->reader,
                                       .observed = &derived->observed};

    if (derived->opened) return TALLY_OK;
    derived->opened = true;
    return impact_open(&query, &derived->impact);
}

static void derived_close(struct report *report)
{
    struct derived *derived = report->state;

    if (derived == NULL) return;
    impact_close(&derived->impact);
}

static void derived_needs(struct report *report, struct needs *needs)
{
    struct derived *derived = report->state;

    needs_query(needs, (struct mirror_query){MIRROR_SUBJECT, .text = report->subject,
                                             .allowed = true, .limit = 1});
    if (is_about_code(report))
        impact_code_read(needs, report->replay, report->subject, &derived->ran_code);
    tested_on_read(needs, report->replay, report->subject, &derived->tested_on);
    if (needs->err != TALLY_OK || !needs_ok(needs, open_impact(report))) return;
    for (uint32_t i = 0; i < derived->impact.count; i++)
        needs_record(needs, derived->impact.users[i].index, NULL, NULL);
}

static enum tally_err derived_record(struct report *report, const struct replay_item *item)
{
    struct derived *derived = report->state;

    if (!report_allowed(item)) return TALLY_OK;
    if (strcmp(item->event.subject, report->subject) == 0) report->found = true;
    if (is_about_code(report)) impact_code_learn(&derived->ran_code, report->subject, item);
    if (!derived->opened && event_subject_kind(report->subject, NULL) == SUBJECT_DATASET)
        tested_on_learn(&derived->tested_on, item);
    if (!derived->opened)
        TRY(observed_periods_add(
            &derived->observed,
            (struct service_record){item->record.index, item->record.time_ms}, &item->event));
    return item->event.type == EVENT_VERSION_REGISTERED ? report_keep(report, item) : TALLY_OK;
}

/* ---- rows ---- */

/* Lists the origins that the registration names and that lead to the subject. If there are
 * none, the first step of the path takes their place. */
static enum tally_err add_origins(struct report *report, const struct replay_item *item,
                                  const struct impact_path *path, struct row_texts *origins)
{
    struct derived *derived = report->state;
    const struct event *event = &item->event;
    struct provenance provenance;
    text_set named = {0};
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < event->refs_count; i++) {
        const char *subject = NULL;

        if (!report_is_origin(event->refs[i].rel)) continue;
        err = registered_path_get(report_entries(report), &event->refs[i].event_hash, &subject);
        if (err != TALLY_OK) return err;
        if (subject != NULL) (void)text_set_add(report->of_row, &named, subject);
    }
    report_add_origins(event, report->of_row, &named);
    MAP_EACH (&named, each) {
        err = impact_provenance(&derived->impact, map_key(each), &provenance);
        if (err != TALLY_OK) return err;
        if (input_reach_find(&derived->impact.reach, &provenance) != NULL)
            REGION_APPEND(report->of_row, origins->items, origins->count, map_key(each));
    }
    if (origins->count == 0)
        REGION_APPEND(report->of_row, origins->items, origins->count, path->steps[0].to);
    return TALLY_OK;
}

static void add_places_and_answers(const struct impact_item *version, struct region *region,
                                   struct derived_row *row)
{
    for (uint32_t i = 0; i < version->serving.count; i++) {
        const struct impact_place *place = &version->serving.items[i];

        REGION_APPEND(region, row->serving.items, row->serving.count,
                      region_printf(region, "%s:%s", place->environment, place->name));
        if (place->how != TALLY_SERVING_OBSERVED) continue;
        const struct observed_last last = {place->confirmed_ms, place->overdue_since_ms};
        char text[SERVICE_TEXT_SIZE];

        REGION_APPEND(region, row->observations.items, row->observations.count,
                      region_printf(region, "at %s, %s", place->name,
                                    observed_last_text(last, UINT64_MAX, text)));
    }
    for (uint32_t i = 0; i < version->answers_count; i++) {
        const struct tally_answer *answer = version->answers[i].answer;
        const char *word = answer->check.answer == TALLY_OK ? "yes" : answer->reason;

        REGION_APPEND(region, row->answers.items, row->answers.count,
                      region_printf(region, "%s:%s", version->answers[i].environment, word));
    }
}

/* Returns the user that the record registered, or NULL. Records come in log order. */
static const struct impact_user *take_user(struct derived *derived, uint64_t index)
{
    const struct impact *impact = &derived->impact;

    if (derived->serving_end > 0 && impact->users[derived->serving_end - 1].index == index)
        return &impact->users[--derived->serving_end];
    if (derived->others_end > impact->serving_count &&
        impact->users[derived->others_end - 1].index == index)
        return &impact->users[--derived->others_end];
    return NULL;
}

static enum tally_err add_row(struct report *report, const struct replay_item *item)
{
    struct derived *derived = report->state;
    const struct impact_user *user = take_user(derived, item->record.index);

    if (user == NULL) return TALLY_OK;
    const uint64_t time_ms = report->of_moment ? report_moment(report) : report_now(report);
    struct impact_item version;
    bool failed = false;
    enum tally_err err =
        impact_describe(&derived->impact, user, time_ms, report->of_row, &version);

    if (err == TALLY_OK)
        err = judged_failure_is_open(report_entries(report), user->version, time_ms, &failed);
    if (err != TALLY_OK) return err;
    struct derived_row row = {
        .event = event_row_of(report, item),
        .manifest_root = version.manifest_root,
        .tests = failed ? "failed" : NULL,
        .use = version.use,
        .link = version_link_word(version.link),
        .relation = impact_relation_words[version.relation],
    };

    add_places_and_answers(&version, report->of_row, &row);
    err = add_origins(report, item, &version.path, &row.derived_from);
    return err == TALLY_OK ? report_add(report, &row) : err;
}

/* The rows are in the order of the log, on which readers of the released report rely. */
static enum tally_err derived_state(struct report *report)
{
    enum tally_err err = open_impact(report);
    struct derived *derived = report->state;

    if (err != TALLY_OK || derived->impact.count == 0) return err;
    derived->serving_end = derived->impact.serving_count;
    derived->others_end = derived->impact.count;
    return report_each_kept(report, add_row);
}

const struct report_kind report_derived = {
    .command = "report derived",
    .layout = &layout,
    .omits =
        "versions that do not declare the input and omit their weight digests, hosted versions "
        "whose identifier has moved to it, and links through a retracted base or data set",
    .needs = derived_needs,
    .record = derived_record,
    .state = derived_state,
    .state_size = sizeof(struct derived),
    .begin = derived_begin,
    .close = derived_close};
