/* The report `compute`: the compute that fine-tuning used, for each model and its base. */
#include <jansson.h>

#include "base/map.h"
#include "base/text/out_values.h"
#include "governance/state/subject.h"
#include "program/region.h"
#include "report/report.h"

enum { EXPONENT_MAX = 400 }; /* beyond what a double holds */

/* One row. */
struct sum {
    uint64_t completed, failed, energy_wh, duration_ms;
    double flop;
    uint64_t ratio_ppm; /* of the newest assessment that states one; or 0 */
};

/* TABLE_BASES has the base of each base and version, by subject and by event hash. TABLE_RUNS
 * has the distinct bases of each run, numbered from 0. */
typedef MAP_OF(struct sum) sum_map; /* by "model base" */

static enum tally_err note_base(struct report *report, const struct event *event,
                                const char *base)
{
    table_put(&report->table, TABLE_BASES, OUT_HEX(event->hash.bytes), 0, base);
    table_put(&report->table, TABLE_BASES, event->subject, 0, base);
    return TALLY_OK;
}

static enum tally_err run_started(struct report *report, const struct event *event)
{
    struct table *table = &report->table;

    for (uint32_t i = 0; i < event->refs_count; i++) {
        const char *found =
            table_get(table, TABLE_BASES, OUT_HEX(event->refs[i].event_hash.bytes), 0);
        char base[LIMIT_SUBJECT_SIZE + 1];
        uint64_t number = 0;

        if (found == NULL || event->refs[i].rel != REL_BASE) continue;
        (void)snprintf(base, sizeof base, "%s", found);
        while ((found = table_get(table, TABLE_RUNS, event->subject, number)) != NULL &&
               strcmp(found, base) != 0)
            number++;
        table_put(table, TABLE_RUNS, event->subject, number, base);
    }
    return TALLY_OK;
}

/* Returns the sum for a base and the model of a run or a version. */
static struct sum *sum_of(struct report *report, const char *subject, const char *base)
{
    sum_map *sums = report->state;
    char key[2 * (LIMIT_SUBJECT_SIZE + 1)];

    (void)snprintf(key, sizeof key, "%s %s", SUBJECT_TOP(subject), base);
    return REGION_MAP_PUT(report->region, sums, key);
}

/* Returns value * 10^exponent, which is precise enough for a sum of estimates. */
static double decimal_of(const json_t *decimal)
{
    const json_int_t exponent = out_number_in(decimal, "exponent");
    double value = (double)out_number_in(decimal, "value");

    for (json_int_t i = 0; i < exponent && i < EXPONENT_MAX; i++) value *= 10;
    for (json_int_t i = 0; i > exponent && i > -EXPONENT_MAX; i--) value /= 10;
    return value;
}

static void run_ended(struct report *report, const struct event *event, const json_t *effort)
{
    const char *base;

    for (uint64_t i = 0;
         (base = table_get(&report->table, TABLE_RUNS, event->subject, i)) != NULL; i++) {
        struct sum *sum = sum_of(report, event->subject, base);

        sum->completed += event->type == EVENT_RUN_COMPLETED;
        sum->failed += event->type == EVENT_RUN_FAILED;
        sum->energy_wh += report_number(json_object_get(effort, "energy_wh"));
        sum->duration_ms += report_number(json_object_get(effort, "duration_ms"));
        sum->flop += decimal_of(json_object_get(effort, "compute_flop"));
    }
}

static void assessed(struct report *report, const char *version, const json_t *payload)
{
    const char *base = table_get(&report->table, TABLE_BASES, version, 0);
    const uint64_t ratio_ppm = report_number(json_object_get(payload, "cumulative_ratio_ppm"));

    if (base != NULL && ratio_ppm != 0) sum_of(report, version, base)->ratio_ppm = ratio_ppm;
}

static enum tally_err compute_record(struct report *report, const struct replay_item *item)
{
    const struct event *event = &item->event;

    if (event->type == EVENT_BASE_MODEL_REGISTERED)
        return note_base(report, event, event->subject);
    if (event->type == EVENT_VERSION_REGISTERED)
        return note_base(report, event, event->version_registered.base);
    if (event->type == EVENT_RUN_STARTED) return run_started(report, event);
    if (!report_inside(report, item->record.time_ms)) return TALLY_OK;
    json_t *payload = report_payload(item);

    if (payload == NULL) return TALLY_E_NO_MEMORY;
    if (event->type == EVENT_RISK_ASSESSED)
        assessed(report, event->subject, payload);
    else
        run_ended(report, event, json_object_get(payload, "effort"));
    json_decref(payload);
    return TALLY_OK;
}

/* Six digits suffice, because the sum is of estimates. */
static enum tally_err compute_end(struct report *report)
{
    const sum_map *sums = report->state;

    MAP_EACH (sums, sum) {
        const char *key = map_key(sum);
        const enum tally_err err = report_add(
            report,
            json_pack(
                "{s:s%, s:s, s:o, s:o, s:o, s:o, s:o, s:o}", "model", key, strcspn(key, " "),
                "base", strchr(key, ' ') + 1, "runs_completed", out_json_number(sum->completed),
                "runs_failed", out_json_number(sum->failed), "compute_flop",
                json_sprintf("%.6g", sum->flop), "energy_wh", out_json_number(sum->energy_wh),
                "duration_ms", out_json_number(sum->duration_ms), "stated_cumulative_ratio_ppm",
                sum->ratio_ppm == 0 ? json_string("") : out_json_number(sum->ratio_ppm)));

        if (err != TALLY_OK) return err;
    }
    return TALLY_OK;
}

static const enum event_type types[] = {EVENT_BASE_MODEL_REGISTERED,
                                        EVENT_VERSION_REGISTERED,
                                        EVENT_RUN_STARTED,
                                        EVENT_RUN_COMPLETED,
                                        EVENT_RUN_FAILED,
                                        EVENT_RISK_ASSESSED,
                                        0};
static const char *const columns[] = {
    "model",       "base",           "compute_flop", "energy_wh",
    "duration_ms", "runs_completed", "runs_failed",  "stated_cumulative_ratio_ppm",
    NULL};
const struct report_kind report_compute = {.command = "report compute",
                                           .columns = columns,
                                           .head = 3,
                                           .state_size = sizeof(sum_map),
                                           .types = types,
                                           .record = compute_record,
                                           .end = compute_end};
