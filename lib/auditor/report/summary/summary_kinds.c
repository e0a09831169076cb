/* A summary reads only the released columns of a row, so it cannot contradict the rows. */
#include "auditor/report/summary/summary_kinds.h"

#include <string.h>
#include <tally/eligibility.h>

#include "auditor/report/approvals/register.h"
#include "auditor/report/report.h"
#include "auditor/report/rows/row_table.h"
#include "base/assert.h"
#include "base/text/text.h"
#include "ledger/views/service_words.h"

/* ---- cells ---- */

static const struct row_column *column_named(const struct row *row, const char *name)
{
    for (size_t i = 0; i < row->layout->count; i++)
        if (text_same(row->layout->columns[i].name, name)) return &row->layout->columns[i];
    UNREACHABLE("a summary names only the columns of its kind");
}

static const char *cell(const struct row *row, const char *name)
{
    return row_text(row, column_named(row, name));
}

static const void *value_of(const struct row *row, const char *name)
{
    return column_value(column_named(row, name), row->members);
}

static const char *either(const char *text, const char *otherwise)
{
    return text[0] != '\0' ? text : otherwise;
}

static const char *place_of(const struct row *row)
{
    return either(cell(row, "endpoint"), cell(row, "alias"));
}

/* Returns "version 7", or words for an artifact without a version. */
static const char *version_text(const struct row *row, const char *version)
{
    if (version[0] == '\0') return "an artifact";
    return region_printf(row->region, "version %s", text_last_segment(version));
}

/* Notes a row that describes an event. */
static void note_event(struct summary *summary, const struct row *row, const char *cause)
{
    const char *example = region_printf(row->region, "record %s: %s", cell(row, "index"),
                                        either(cell(row, "event"), "a truncated event"));

    summary_note(summary, (struct summary_note){cause, false, cell(row, "subject"), example});
}

/* ---- kinds ---- */

static void add_live(struct summary *summary, const struct row *row)
{
    const bool is_observed = text_same(cell(row, "serving"), "observed");
    const char *version = cell(row, is_observed ? "observed_version" : "version");
    const char *state = cell(row, "state");
    const struct row_warnings *warnings = value_of(row, "warnings");
    struct summary_note note = {
        .cause = cell(row, "reason"),
        .subject = either(version, place_of(row)),
        .example = region_printf(row->region, "%s at %s in %s", version_text(row, version),
                                 place_of(row), cell(row, "environment")),
    };

    if (cell(row, "observed_stopped_since")[0] != '\0')
        note.example = region_printf(row->region, "%s (observed stopped)", note.example);
    if (cell(row, "observation_overdue_since")[0] != '\0')
        note.example = region_printf(row->region, "%s (overdue, last confirmed at %s)",
                                     note.example, cell(row, "last_confirmed"));
    /* In a summary of periods, "observed" alone stands for an artifact that is not deployed. */
    summary_count(summary, text_same(state, "observed") ? "deployed and observed" : state);
    if (text_same(cell(row, "may_run"), "no")) summary_note(summary, note);
    note.is_warning = true;
    note.cause = "the endpoint differs from its deployments";
    if (text_same(state, "differs")) summary_note(summary, note);
    for (size_t i = 0; i < warnings->count; i++) {
        note.cause = region_printf(row->region, "%s (may run)", warnings->items[i].type);
        summary_note(summary, note);
    }
}

/* The words are few, because a summary has a line for each example. */
static const char *observed_mark(const struct row *row, const struct row_observed *observed)
{
    char text[SERVICE_TEXT_SIZE];
    const uint64_t running_ms = observed->running_ms.value;
    const bool has_stopped = observed->stopped_ms.value > 0;

    if (running_ms == 0) return has_stopped ? " (observed stopped)" : "";
    return region_printf(row->region, " (observed running for %s%s)",
                         service_duration_text(running_ms, text),
                         has_stopped ? ", and also observed stopped" : "");
}

static const char *overdue_mark(const struct row *row, const struct row_observed *observed)
{
    if (observed->overdue_ms.value == 0 && observed->overdue_since_ms == 0) return "";
    return region_printf(row->region, " (overdue, last confirmed at %s)",
                         row_minute(row, observed->confirmed_ms));
}

static void add_period(struct summary *summary, const struct row *row)
{
    const struct row_refusals *refusals = value_of(row, "not_allowed");
    const char *version = cell(row, "version"), *way = cell(row, "undeployed");
    const char *mark = way[0] == '\0' ? "" : region_printf(row->region, " (%s)", way);

    summary_count(summary, either(way, "deployed"));
    for (size_t i = 0; i < refusals->count; i++) {
        const struct row_refusal *part = &refusals->items[i];
        const char *example = region_printf(
            row->region, "%s at %s%s, from %s until %s%s%s", version_text(row, version),
            place_of(row), mark, row_minute(row, part->from_ms),
            part->until_ms == UINT64_MAX ? "the end of the log"
                                         : row_minute(row, part->until_ms),
            way[0] == '\0' ? observed_mark(row, &part->observed) : "",
            overdue_mark(row, &part->observed));

        summary_note(summary, (struct summary_note){part->reason, false,
                                                    either(version, place_of(row)), example});
    }
}

/* The items of `serving` and `answers` begin with an environment and a colon. */
static void add_derived(struct summary *summary, const struct row *row)
{
    const struct row_texts *places = value_of(row, "serving");
    const struct row_texts *answers = value_of(row, "answers");
    const char *version = cell(row, "subject"), *relation = cell(row, "relation");
    struct summary_note note = {.subject = version};

    summary_count(summary, places->count > 0 ? "serving" : "not serving");
    for (size_t i = 0; i < places->count; i++) {
        const char *place = places->items[i];
        const size_t size = strcspn(place, ":") + 1;

        note.example =
            region_printf(row->region, "%s at %s", version_text(row, version), place + size);
        for (size_t k = 0; k < answers->count; k++) {
            if (strncmp(answers->items[k], place, size) != 0) continue;
            note.cause = answers->items[k] + size;
            if (text_same(note.cause, "yes"))
                summary_list(summary, (struct summary_note){"serving and allowed to run", false,
                                                            version, note.example});
            else
                summary_note(summary, note);
        }
    }
    if (places->count == 0)
        summary_list(summary, (struct summary_note){"not serving", false, version,
                                                    version_text(row, version)});
    if (relation[0] == '\0') return;
    note.is_warning = true;
    note.cause = region_printf(row->region, "relation %s", relation);
    note.example = region_printf(row->region, "%s, which is %sserving",
                                 version_text(row, version), places->count > 0 ? "" : "not ");
    summary_note(summary, note);
}

static void add_duty(struct summary *summary, const struct row *row)
{
    summary_note(summary, (struct summary_note){cell(row, "what"), false, cell(row, "subject"),
                                                cell(row, "note")});
}

static void add_denial(struct summary *summary, const struct row *row)
{
    note_event(summary, row, cell(row, "failed_rules"));
}

static void add_compromised(struct summary *summary, const struct row *row)
{
    if (cell(row, "in_force")[0] != '\0') note_event(summary, row, cell(row, "why"));
}

static void add_emergency(struct summary *summary, const struct row *row)
{
    const char *example =
        region_printf(row->region, "opened %s by %s", cell(row, "opened"), cell(row, "by"));

    if (cell(row, "reviewed")[0] != '\0') return;
    summary_note(summary, (struct summary_note){cell(row, "review"), false,
                                                cell(row, "incident"), example});
}

static void add_bundled(struct summary *summary, const struct row *row)
{
    if (text_same(cell(row, "decision"), "denied")) add_denial(summary, row);
    if (cell(row, "missed_threshold")[0] != '\0')
        note_event(summary, row, "a result misses the policy's threshold");
}

static void add_approval(struct summary *summary, const struct row *row)
{
    const struct row_texts *exceptions = value_of(row, "exceptions");
    const char *version = cell(row, "version"), *separation = cell(row, "separation");
    const uint64_t *time_ms = value_of(row, "time");
    struct summary_note note = {
        .subject = either(version, either(cell(row, "served_at"), "a base or a data set")),
        .example = region_printf(row->region, "%s%s%s at %s", cell(row, "kind"),
                                 version[0] == '\0' ? "" : ", version ",
                                 text_last_segment(version), row_minute(row, *time_ms))};

    for (size_t i = 0; i < exceptions->count; i++) {
        note.cause = exceptions->items[i];
        summary_note(summary, note);
    }
    if (separation[0] == '\0' || text_same(separation, "yes")) return;
    note.cause = region_printf(row->region, "separation: %s", separation);
    summary_note(summary, note);
}

static const struct summarised_kind {
    const struct report_kind *kind;
    const char *noun, *question; /* as in struct summary */
    const char *counted;         /* the column whose values are counted, or NULL */
    void (*add)(struct summary *summary, const struct row *row); /* or NULL */
} kinds[] = {
    {&report_live, "rows", "whose artifact may not run", NULL, add_live},
    {&report_periods, "service periods", "in which a check said no", NULL, add_period},
    {&report_approvals, "rows", "with an exception, or without known separation", "kind",
     add_approval},
    {&report_derived, "versions", "that serve but may not run", NULL, add_derived},
    {&report_overdue, "overdue tasks", NULL, NULL, add_duty},
    {&report_denied, "denied events", NULL, NULL, add_denial},
    {&report_compromised, "affected records", "that stay in force", "why", add_compromised},
    {&report_breakglass, "emergencies", "that need a review", "review", add_emergency},
    {&report_bundle, "records", "that were denied or miss a threshold", "event", add_bundled},
    {&report_changes, "allowed events", NULL, "event", NULL},
    {&report_exports, "recorded exports", NULL, NULL, NULL},
    {&report_times, "events with a distant claimed time", NULL, "claimed", NULL},
    {&report_access, "rows about access", NULL, "what", NULL},
    {&report_inventory, "rows", "that need attention", NULL, NULL},
    {&report_compute, "pairs of a model and a base", NULL, NULL, NULL},
};

static const struct summarised_kind *find_kind(const struct report_kind *kind)
{
    for (size_t i = 0; i < COUNT(kinds); i++)
        if (kinds[i].kind == kind) return &kinds[i];
    return NULL;
}

bool summary_exists(const struct report_kind *kind)
{
    return find_kind(kind) != NULL;
}

struct summary summary_of_kind(const struct report_kind *kind, struct region *region)
{
    const struct summarised_kind *found = find_kind(kind);

    return (struct summary){.region = region,
                            .noun = found->noun,
                            .question = found->question,
                            .lead = kind == &report_derived ? "that used it" : NULL};
}

void summary_add_row(struct summary *summary, const struct report_kind *kind,
                     const struct row *row)
{
    const struct summarised_kind *found = find_kind(kind);

    summary_begin_row(summary);
    if (found->counted != NULL) summary_count(summary, cell(row, found->counted));
    if (found->add != NULL) found->add(summary, row);
}
