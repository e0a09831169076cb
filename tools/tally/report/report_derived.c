/* report derived: the versions that use a base, a data set, a piece of code or a version. */
#include <jansson.h>

#include "base/text/out_values.h"
#include "output/out.h"
#include "program/region.h"
#include "report/impact/impact.h"
#include "report/report.h"

struct derived {
    struct impact impact;
    struct ran_code ran_code;
    struct region *of_row;            /* NULL until the impact is opened */
    uint32_t serving_end, others_end; /* in impact.users, of those that have no row yet */
};

static enum tally_err derived_begin(struct report *report)
{
    ((struct derived *)report->state)->ran_code.region = report->region;
    return TALLY_OK;
}

static bool is_about_code(const struct report *report)
{
    return event_subject_kind(report->subject, NULL) == SUBJECT_CODE;
}

static enum tally_err open_impact(struct report *report)
{
    struct derived *derived = report->state;
    const struct impact_query query = {report->replay, report->subject, &derived->ran_code,
                                       .diag = &report->refusal};

    if (derived->of_row != NULL) return TALLY_OK;
    derived->of_row = region_open();
    return impact_open(&query, &derived->impact);
}

static void derived_close(struct report *report)
{
    struct derived *derived = report->state;

    if (derived == NULL) return;
    impact_close(&derived->impact);
    region_close(derived->of_row);
}

static void derived_needs(struct report *report, struct needs *needs)
{
    struct derived *derived = report->state;

    needs_query(needs, (struct mirror_query){MIRROR_SUBJECT, .text = report->subject,
                                             .allowed = true, .limit = 1});
    if (is_about_code(report))
        impact_code_read(needs, report->replay, report->subject, &derived->ran_code);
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
    return item->event.type == EVENT_VERSION_REGISTERED ? report_keep(report, item) : TALLY_OK;
}

/* ---- rows ---- */

/* Lists the origins that the registration names and that lead to the subject. If there are
 * none, the first step of the path takes their place. */
static enum tally_err add_origins(struct report *report, const struct replay_item *item,
                                  const json_t *path, json_t *origins)
{
    struct derived *derived = report->state;
    const struct event *event = &item->event;
    struct provenance provenance;
    text_set named = {0};
    enum tally_err err = TALLY_OK;

    region_reset(derived->of_row);
    for (uint32_t i = 0; i < event->refs_count; i++) {
        const char *subject = NULL;

        if (!report_is_origin(event->refs[i].rel)) continue;
        err = registered_path_get(report_entries(report), &event->refs[i].event_hash, &subject);
        if (err != TALLY_OK) return err;
        if (subject != NULL) (void)text_set_add(derived->of_row, &named, subject);
    }
    report_add_origins(event, derived->of_row, &named);
    MAP_EACH (&named, each) {
        err = impact_provenance(&derived->impact, map_key(each), &provenance);
        if (err != TALLY_OK) return err;
        if (input_reach_find(&derived->impact.reach, &provenance) != NULL)
            out_push(origins, json_string(map_key(each)));
    }
    if (json_array_size(origins) == 0)
        out_push(origins, json_string(out_text_in(json_array_get(path, 0), "to")));
    return TALLY_OK;
}

/* Adds the places as ENVIRONMENT:NAME, and the answers as ENVIRONMENT:REASON. */
static void add_cells(json_t *row, const json_t *view)
{
    (void)json_object_update_new(
        row, json_pack("{s:O, s:[], s:O, s:O, s:[], s:[]}", "manifest_root",
                       json_object_get(view, "manifest_root"), "derived_from", "use",
                       json_object_get(view, "use"), "link", json_object_get(view, "link"),
                       "serving", "answers"));
    JSON_EACH (json_object_get(view, "serving"), each)
        out_pushf(json_object_get(row, "serving"), "%s:%s", out_text_in(each, "environment"),
                  out_text_in(each, "name"));
    JSON_EACH (json_object_get(view, "answers"), each)
        out_pushf(json_object_get(row, "answers"), "%s:%s", out_text_in(each, "environment"),
                  out_true_in(each, "may_run") ? "yes" : out_text_in(each, "reason"));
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
    json_t *row = report_event(report, item), *view = NULL;
    bool failed = false;
    enum tally_err err = impact_view_item(&derived->impact, user, time_ms, &view);

    if (err == TALLY_OK) add_cells(row, view);
    if (err == TALLY_OK)
        err = add_origins(report, item, json_object_get(view, "path"),
                          json_object_get(row, "derived_from"));
    if (err == TALLY_OK)
        err = replay_failed(report->replay, user->version, &failed, &report->refusal);
    out_put(row, "tests", json_string(failed ? "failed" : ""));
    json_decref(view);
    if (err == TALLY_OK) return report_add(report, row);
    json_decref(row);
    return err;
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

static const char *const derived_columns[] = {REPORT_EVENT_COLUMNS,
                                              "derived_from",
                                              "manifest_root",
                                              "tests",
                                              "use",
                                              "link",
                                              "serving",
                                              "answers",
                                              NULL};
const struct report_kind report_derived = {.command = "report derived",
                                           .columns = derived_columns,
                                           .head = REPORT_EVENT_HEAD,
                                           .csv_last = "use",
                                           .needs = derived_needs,
                                           .record = derived_record,
                                           .state = derived_state,
                                           .state_size = sizeof(struct derived),
                                           .begin = derived_begin,
                                           .close = derived_close};
