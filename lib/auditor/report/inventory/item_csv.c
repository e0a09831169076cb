/* Writes an item as CSV: one row for each use, or one for a model without any.
 *
 * A row is filled by subject, and then written in the order of the columns. A cell is a list of
 * values, which "; " separates, so a cell that nothing fills is empty. */
#include <string.h>

#include "auditor/report/csv.h"
#include "auditor/report/inventory/item.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "governance/eligibility/input_classes.h"
#include "program/region.h"

/* The names and their order are released, so new columns come last. */
#define COLUMN_TABLE(X)                                                                        \
    X(AS_OF, "as_of_utc")                                                                      \
    X(MODEL, "model")                                                                          \
    X(NAME, "name")                                                                            \
    X(PROBLEM, "problem")                                                                      \
    X(OWNER, "owner")                                                                          \
    X(OWNER_NAME, "owner_name")                                                                \
    X(PURPOSE, "purpose")                                                                      \
    X(PURPOSE_STATE, "purpose_state")                                                          \
    X(TIER, "tier")                                                                            \
    X(ARCHIVED, "archived")                                                                    \
    X(VERSIONS, "versions")                                                                    \
    X(VERSION, "version")                                                                      \
    X(SERVING, "serving")                                                                      \
    X(HOW, "how")                                                                              \
    X(ENVIRONMENT, "environment")                                                              \
    X(ENDPOINT, "endpoint")                                                                    \
    X(ALIAS, "alias")                                                                          \
    X(SINCE, "since_utc")                                                                      \
    X(OBSERVED, "observed_utc")                                                                \
    X(ENDPOINT_DIFFERS, "endpoint_differs")                                                    \
    X(MAY_RUN, "may_run")                                                                      \
    X(REASON, "reason")                                                                        \
    X(WHY, "why")                                                                              \
    X(VALID_UNTIL, "valid_until_utc")                                                          \
    X(WARNINGS, "warnings")                                                                    \
    X(APPROVERS, "approvers")                                                                  \
    X(APPROVER_NAMES, "approver_names")                                                        \
    X(RECIPE, "recipe")                                                                        \
    X(APPROVED, "approved_utc")                                                                \
    X(APPROVAL_EXPIRES, "approval_expires_utc")                                                \
    X(VERSION_TIER, "version_tier")                                                            \
    X(HOSTED, "hosted")                                                                        \
    X(BASES, "bases")                                                                          \
    X(BASE_LICENCES, "base_licences")                                                          \
    X(DATA_SETS, "data_sets")                                                                  \
    X(DATA_LICENCES, "data_licences")                                                          \
    X(SOURCE_VERSIONS, "source_versions")                                                      \
    X(SOURCE_LICENCES, "source_licences")                                                      \
    X(ATTRIBUTED_BY_OTHERS, "attributed_by_others")                                            \
    X(LAST_EVALUATION, "last_evaluation_utc")                                                  \
    X(SUITES_PASSED, "suites_passed")                                                          \
    X(SUITES_MEASURED, "suites_measured")                                                      \
    X(SUITES_INCONCLUSIVE, "suites_inconclusive")                                              \
    X(SUITES_FAILED, "suites_failed")                                                          \
    X(MONITORING_KIND, "monitoring_kind")                                                      \
    X(MONITORING_OUTCOME, "monitoring_outcome")                                                \
    X(MONITORED_UNTIL, "monitored_until_utc")                                                  \
    X(OPEN_BREACHES, "open_breaches")                                                          \
    X(OPEN_INCIDENTS, "open_incidents")                                                        \
    X(INCIDENT_SEVERITIES, "incident_severities")                                              \
    X(OLDER_APPROVALS, "older_approvals")                                                      \
    X(CHECKED_VERSION, "checked_version")                                                      \
    X(MANIFEST_ROOT, "manifest_root")                                                          \
    X(MONITORING_DUE, "monitoring_due_utc")                                                    \
    X(MONITORING_OVERDUE, "monitoring_overdue")                                                \
    X(DATA_CLASS, "data_class")                                                                \
    X(OBSERVED_STOPPED, "observed_stopped_since_utc")                                          \
    X(OBSERVATION_OVERDUE, "observation_overdue_since_utc")

#define X(name, heading) COLUMN_##name,
enum column { COLUMN_TABLE(X) COLUMNS_COUNT };
#undef X
#define X(name, heading) heading,
static const char *const headings[COLUMNS_COUNT] = {COLUMN_TABLE(X)};
#undef X

struct row {
    struct region *region; /* of the lists, and of the values that the item does not hold */
    struct names cells[COLUMNS_COUNT];
};

/* ---- values ---- */

/* Adds a value to a cell, which borrows it. NULL is no value. */
static void add(struct row *row, enum column column, const char *text)
{
    struct names *cell = &row->cells[column];

    if (text != NULL) REGION_APPEND(row->region, cell->items, cell->count, text);
}

static void add_flag(struct row *row, enum column column, bool flag)
{
    add(row, column, flag ? "yes" : "no");
}

static void add_count(struct row *row, enum column column, uint32_t count)
{
    add(row, column, region_printf(row->region, "%u", (unsigned)count));
}

/* Spreadsheets recognise "2026-03-01 12:00:00" as a time, but not the form of RFC 3339. */
static void add_time(struct row *row, enum column column, uint64_t time_ms)
{
    const char *text = OUT_TIME_MS(time_ms);

    if (time_ms == 0 || strlen(text) < strlen("2026-03-01T12:00:00")) return;
    const char *time_of_day = text + strlen("2026-03-01T");

    add(row, column, region_printf(row->region, "%.10s %.8s", text, time_of_day));
}

static void add_name(struct row *row, enum column column, const struct model_person *person)
{
    static const char *const in_place_of_name[] = {
        [PEOPLE_NAME_NONE] = "[not recorded]",
        [PEOPLE_NAME_ERASED] = "[erased]",
        [PEOPLE_NAME_UNAVAILABLE] = "[unavailable]",
    };

    if (person == NULL) return;
    if (person->state == PEOPLE_NAME_PRESENT)
        add(row, column, person->name);
    else
        add(row, column, in_place_of_name[person->state]);
}

/* Returns the values as one text, with `if_empty` in place of each empty one. */
static char *join(struct region *region, const struct names *values, const char *separator,
                  const char *if_empty)
{
    size_t size = 1;

    for (uint32_t i = 0; i < values->count; i++)
        size += strlen(separator) + strlen(values->items[i]) + strlen(if_empty);
    struct text text = text_begin(region_alloc(region, size), size);

    for (uint32_t i = 0; i < values->count; i++) {
        const char *value = values->items[i];

        if (text.at > 0) text_put(&text, "%s", separator);
        text_put(&text, "%s", value[0] == '\0' ? if_empty : value);
    }
    return text.to;
}

/* ---- the cells of a use ---- */

/* An input and its licences have the same position in their cells. */
static void fill_input(struct row *row, const struct model_input *input)
{
    static const struct {
        enum column subjects, licences;
    } columns[] = {
        [MODEL_INPUT_VERSION] = {COLUMN_SOURCE_VERSIONS, COLUMN_SOURCE_LICENCES},
        [MODEL_INPUT_BASE] = {COLUMN_BASES, COLUMN_BASE_LICENCES},
        [MODEL_INPUT_DATASET] = {COLUMN_DATA_SETS, COLUMN_DATA_LICENCES},
    };
    const char *licences = "[none]";

    if (input->link == LINK_BY_OTHERS) {
        add(row, COLUMN_ATTRIBUTED_BY_OTHERS, input->subject);
        return;
    }
    if (input->licences.count > 0)
        licences = join(row->region, &input->licences, " and ", "[not stated]");
    add(row, columns[input->kind].subjects, input->subject);
    add(row, columns[input->kind].licences, licences);
}

static enum column column_of_suite(const struct model_evaluation *evaluation)
{
    if (strcmp(evaluation->outcome, "passed") == 0) return COLUMN_SUITES_PASSED;
    if (strcmp(evaluation->outcome, "measured") == 0) return COLUMN_SUITES_MEASURED;
    if (strcmp(evaluation->outcome, "failed") == 0) return COLUMN_SUITES_FAILED;
    return COLUMN_SUITES_INCONCLUSIVE;
}

static void fill_evaluations(struct row *row, const struct model_facts *facts)
{
    uint64_t newest_ms = 0;

    for (uint32_t i = 0; i < facts->evaluations_count; i++) {
        const struct model_evaluation *evaluation = &facts->evaluations[i];

        add(row, column_of_suite(evaluation), evaluation->suite);
        newest_ms = max_u64(newest_ms, evaluation->time_ms);
    }
    add_time(row, COLUMN_LAST_EVALUATION, newest_ms);
}

static void fill_facts(struct row *row, const struct model_facts *facts)
{
    add(row, COLUMN_DATA_CLASS, class_word(facts->data_class));
    if (!facts->known) return;
    add_time(row, COLUMN_APPROVAL_EXPIRES, facts->approval_expires_ms);
    add(row, COLUMN_VERSION_TIER, policy_word_text(POLICY_WORD_TIER, facts->tier));
    add(row, COLUMN_HOSTED, facts->hosted);
    for (uint32_t i = 0; i < facts->inputs_count; i++) fill_input(row, &facts->inputs[i]);
    fill_evaluations(row, facts);
    for (uint32_t i = 0; i < facts->breaches_count; i++)
        add(row, COLUMN_OPEN_BREACHES,
            policy_word_text(POLICY_WORD_MONITORING, facts->breaches[i].kind));
}

static void fill_answer(struct row *row, const struct model_item *item,
                        const struct model_use *use)
{
    const struct tally_answer *answer = use->answer;

    add(row, COLUMN_WHY, model_use_why(use));
    if (answer == NULL) return;
    add_flag(row, COLUMN_MAY_RUN, model_use_may_run(use));
    add(row, COLUMN_REASON, answer->reason);
    add_time(row, COLUMN_VALID_UNTIL, answer->valid_until_ms);
    add(row, COLUMN_CHECKED_VERSION, answer->check.version);
    add(row, COLUMN_RECIPE, answer->recipe);
    add_time(row, COLUMN_APPROVED, use->approved_ms);
    for (size_t i = 0; i < answer->warnings_count; i++)
        add(row, COLUMN_WARNINGS, answer->warnings[i].type);
    for (size_t i = 0; i < answer->check.approvers_count; i++) {
        const char *approver = answer->check.approvers[i];

        add(row, COLUMN_APPROVERS, approver);
        add_name(row, COLUMN_APPROVER_NAMES, model_item_person(item, approver));
    }
}

static void fill_monitoring(struct row *row, const struct model_monitoring *monitoring)
{
    add_time(row, COLUMN_MONITORING_DUE, monitoring->due_ms);
    add_flag(row, COLUMN_MONITORING_OVERDUE, monitoring->overdue);
    if (!monitoring->has_report) return;
    add(row, COLUMN_MONITORING_KIND,
        policy_word_text(POLICY_WORD_MONITORING, monitoring->kind));
    add(row, COLUMN_MONITORING_OUTCOME, model_outcome_word(monitoring->outcome));
    add_time(row, COLUMN_MONITORED_UNTIL, monitoring->period_end_ms);
}

static void fill_use(struct row *row, const struct model_item *item,
                     const struct model_use *use)
{
    const char *root = region_strdup(row->region, OUT_HEX(use->manifest_root.bytes));

    add(row, COLUMN_VERSION, use->version);
    add(row, COLUMN_MANIFEST_ROOT, root);
    add_flag(row, COLUMN_SERVING, use->kind == MODEL_USE_SERVING);
    add(row, COLUMN_HOW, model_use_word(use));
    add(row, COLUMN_ENVIRONMENT, use->environment);
    add(row, COLUMN_ENDPOINT, use->endpoint);
    add(row, COLUMN_ALIAS, use->alias);
    add_time(row, COLUMN_SINCE, use->since_ms);
    add_time(row, COLUMN_OBSERVED, use->observed_ms);
    add_time(row, COLUMN_OBSERVED_STOPPED, use->stopped_ms);
    add_time(row, COLUMN_OBSERVATION_OVERDUE, use->overdue_since_ms);
    add_flag(row, COLUMN_ENDPOINT_DIFFERS, use->differs);
    fill_answer(row, item, use);
    fill_facts(row, &use->facts);
    fill_monitoring(row, &use->monitoring);
}

/* ---- the cells of a model ---- */

static void fill_purpose(struct row *row, const struct model_purpose *purpose)
{
    const char *text = purpose->text == NULL ? "" : purpose->text;

    if (purpose->truncated) text = region_printf(row->region, "%s [truncated]", text);
    add(row, COLUMN_PURPOSE, text);
    add(row, COLUMN_PURPOSE_STATE, model_purpose_word(purpose->state));
}

static void fill_model(struct row *row, const struct model_item *item)
{
    if (item->model != NULL) {
        add(row, COLUMN_MODEL, item->model);
        add(row, COLUMN_NAME, item->name);
        add(row, COLUMN_OWNER, item->owner);
        add_name(row, COLUMN_OWNER_NAME, model_item_person(item, item->owner));
        add(row, COLUMN_TIER, policy_word_text(POLICY_WORD_TIER, item->tier));
        fill_purpose(row, &item->purpose);
    }
    add_flag(row, COLUMN_ARCHIVED, item->archived);
    add_count(row, COLUMN_VERSIONS, item->versions_count);
    add_count(row, COLUMN_OLDER_APPROVALS, item->older_approvals);
    for (uint32_t i = 0; i < item->incidents_count; i++) {
        add(row, COLUMN_OPEN_INCIDENTS, item->incidents[i].subject);
        add(row, COLUMN_INCIDENT_SEVERITIES, model_severity_word(item->incidents[i].severity));
    }
}

/* ---- rows ---- */

/* Returns the most serious problem of a row, or NULL. */
static const char *problem_of(const struct model_item *item, const struct model_use *use)
{
    const bool serves = use != NULL && use->kind == MODEL_USE_SERVING;

    if (serves && !model_use_may_run(use)) return "SERVES BUT MAY NOT RUN";
    if (serves && use->differs) return "ENDPOINT DIFFERS";
    if (item->owner_state != MODEL_OWNER_ACTIVE) return "OWNER MISSING";
    if (serves && use->monitoring.overdue) return "MONITORING OVERDUE";
    return NULL;
}

static enum csv_type type_of(enum column column)
{
    if (column == COLUMN_VERSIONS || column == COLUMN_OLDER_APPROVALS) return CSV_NUMBER;
    return strstr(headings[column], "_utc") != NULL ? CSV_TIME : CSV_TEXT;
}

/* `use` is NULL for a model that has none. */
static void write_row(struct csv *csv, const struct model_item *item,
                      const struct model_use *use, uint64_t moment_ms)
{
    struct row row = {.region = region_open()};

    add_time(&row, COLUMN_AS_OF, moment_ms);
    add(&row, COLUMN_PROBLEM, problem_of(item, use));
    fill_model(&row, item);
    if (use != NULL) fill_use(&row, item, use);

    for (size_t i = 0; i < COLUMNS_COUNT; i++)
        csv_put_field(csv, type_of((enum column)i), join(row.region, &row.cells[i], "; ", ""));
    csv_end_line(csv);
    region_close(row.region);
}

void model_item_csv_header(struct csv *csv)
{
    csv_put_mark(csv); /* in both forms */
    for (size_t i = 0; i < COLUMNS_COUNT; i++) csv_put_heading(csv, headings[i]);
    csv_end_line(csv);
}

void model_item_csv(struct csv *csv, const struct model_item *item, uint64_t moment_ms)
{
    if (item->uses_count == 0) write_row(csv, item, NULL, moment_ms);
    for (uint32_t i = 0; i < item->uses_count; i++)
        write_row(csv, item, &item->uses[i], moment_ms);
}
