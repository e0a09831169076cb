/* Prints the past of a pack's version as text and as JSON (pack_history.h). */
#include <jansson.h>

#include "auditor/evidence/pack/pack_history.h"
#include "auditor/evidence/pack/pack_result.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "output/out.h"

enum { LINE_SIZE = 2048 };

/* ---- text -------------------------------------------------------------------------------- */

static void put_people(struct text *text, const char *before, struct pack_people people)
{
    for (uint32_t i = 0; i < people.count; i++)
        text_put(text, "%s%s",
                 i == 0                  ? before
                 : i + 1 == people.count ? " and "
                                         : ", ",
                 text_last_segment(people.items[i]));
}

static void print_approval(struct output *output, const struct pack_approval *approval)
{
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    if (approval->recipe != NULL) {
        text_put(&text, ", automatically by %s", approval->recipe);
        put_people(&text, ", which was approved by ", approval->voters);
    } else {
        put_people(&text, approval->votes_counted ? ", by " : ", after voting by ",
                   approval->voters);
    }
    if (approval->missing_count > 0)
        text_put(&text, "; the pack lacks %u of the votes", approval->missing_count);
    else if (text.at == 0 && approval->promoter != NULL)
        text_put(&text, ", without a vote%s", approval->votes_counted ? " that counted" : "");
    put_people(&text, "; also signed by ", approval->cosigners);
    out_line(output, "approved", "for %s at %s%s; rule: %s", approval->environment,
             OUT_TIME_MS(approval->time_ms), line,
             approval->rule != NULL ? approval->rule : "not known");
}

static void print_placement(struct output *output, const struct pack_placement *placement)
{
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    if (placement->environment != NULL) text_put(&text, " in %s", placement->environment);
    text_put(&text, " from %s", OUT_TIME_MS(placement->from_ms));
    if (placement->until_ms == 0)
        text_put(&text, ", %s", placement->is_proven ? "and still live" : "with no end shown");
    else
        text_put(&text, " until %s%s", OUT_TIME_MS(placement->until_ms),
                 placement->is_proven ? "" : " at the latest");
    if (placement->end != NULL) text_put(&text, ", and then %s", placement->end);
    out_line(output, "served", "%s%s %s%s", placement->is_inferred ? "its files were " : "",
             pack_placement_words(placement), placement->place, line);
}

static void print_exception(struct output *output, const char *label,
                            const struct pack_exception *exception)
{
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    if (exception->count > 1) text_put(&text, "; %u such records", exception->count);
    if (exception->time_ms != 0) text_put(&text, "; %s", OUT_TIME_MS(exception->time_ms));
    if (exception->index != 0)
        text_put(&text, " (record %llu)", (unsigned long long)exception->index);
    out_line(output, label, "%s%s", exception->text, line);
}

void pack_result_print_history(struct output *output, const struct pack_history *history)
{
    const struct pack_record *registration = history->registration;
    const uint32_t count = history->placements_count;
    uint32_t unlisted = 0;

    out_line(output, "history", "%s", history->summary);
    if (registration != NULL)
        out_line(output, "recorded", "at %s, by %s",
                 OUT_TIME_MS(registration->item->record.time_ms),
                 text_last_segment(registration->item->event.actor));
    for (uint32_t i = 0; i < history->approvals_count; i++) {
        if (history->approvals[i].is_listed) print_approval(output, &history->approvals[i]);
        unlisted += !history->approvals[i].is_listed;
    }
    if (unlisted > 0) out_line(output, "approved", "%u more, which --json lists", unlisted);
    if (count == 0) out_line(output, "served", "the pack shows no service");
    if (count > PACK_PLACEMENTS_LISTED)
        out_line(output, "served", "%u earlier, which --json lists",
                 count - PACK_PLACEMENTS_LISTED);
    for (uint32_t i = 0; i < count; i++)
        if (count - i <= PACK_PLACEMENTS_LISTED)
            print_placement(output, &history->placements[i]);
    if (history->retirement.is_ordinary)
        out_line(output, "ended", "at %s, %s",
                 OUT_TIME_MS(history->retirement.record->item->record.time_ms),
                 history->retirement.text);
    for (uint32_t i = 0; i < history->exceptions.count; i++)
        print_exception(output, "exception", &history->exceptions.items[i]);
    for (uint32_t i = 0; i < history->notes.count; i++)
        print_exception(output, "also", &history->notes.items[i]);
    for (uint32_t i = 0; i < history->limits_count; i++)
        out_line(output, "unknown", "%s", history->limits[i]);
}

/* ---- JSON -------------------------------------------------------------------------------- */

static json_t *people_json(struct pack_people people)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < people.count; i++) out_push(list, json_string(people.items[i]));
    return list;
}

static json_t *approval_json(const struct pack_approval *approval)
{
    return json_pack(
        "{s:s, s:o, s:o, s:s?, s:s?, s:o, s:b, s:o, s:o, s:o, s:s?}", "environment",
        approval->environment, "record", out_json_number(approval->index), "time",
        out_json_time(approval->time_ms), "promoted_by", approval->promoter, "recipe",
        approval->recipe, "voters", people_json(approval->voters), "votes_counted",
        approval->votes_counted, "missing_votes", out_json_number(approval->missing_count),
        "cosigners", people_json(approval->cosigners), "policy_version",
        approval->promoter == NULL ? json_null() : out_json_number(approval->policy_version),
        "rule", approval->rule);
}

static json_t *placement_json(const struct pack_placement *placement)
{
    return json_pack("{s:s, s:s, s:s?, s:o, s:o, s:s?, s:b, s:b}", "kind", placement->kind,
                     "place", placement->place, "environment", placement->environment, "from",
                     out_json_time(placement->from_ms), "until",
                     out_json_time_or_null(placement->until_ms), "end", placement->end,
                     "proven", placement->is_proven, "version_inferred",
                     placement->is_inferred);
}

static json_t *exceptions_json(const struct pack_exceptions *exceptions)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < exceptions->count; i++) {
        const struct pack_exception *item = &exceptions->items[i];

        out_push_pack(list, "{s:s, s:s, s:b, s:o, s:o, s:o, s:b, s:b}", "kind", item->kind,
                      "text", item->text, "stops", item->is_stop, "record",
                      item->index == 0 ? json_null() : out_json_number(item->index), "time",
                      out_json_time_or_null(item->time_ms), "count",
                      out_json_number(item->count), "control_worked", item->control_worked,
                      "grave", pack_is_grave(item));
    }
    return list;
}

static json_t *act_json(const struct pack_record *record)
{
    if (record == NULL) return json_null();
    return json_pack("{s:o, s:o, s:s}", "record", out_json_number(record->index), "time",
                     out_json_time(record->item->record.time_ms), "actor",
                     record->item->event.actor);
}

/* The members that a history shares with an outcome. */
static json_t *end_json(struct pack_retirement retirement, bool is_ordinary,
                        const struct pack_exceptions *exceptions)
{
    json_t *act = act_json(retirement.record);

    if (retirement.record != NULL) out_put(act, "text", json_string(retirement.text));
    return json_pack("{s:o, s:b, s:o}", "retirement", act, "ordinary_end", is_ordinary,
                     "exceptions", exceptions_json(exceptions));
}

json_t *pack_result_outcome_json(const struct pack_outcome *outcome)
{
    if (outcome == NULL) return json_null();
    json_t *object = end_json(outcome->retirement, outcome->is_ordinary, &outcome->exceptions);

    out_put(object, "ever_approved", json_boolean(outcome->approval_index != 0));
    return object;
}

json_t *pack_result_history_json(const struct pack_history *history)
{
    if (history == NULL) return json_null();
    json_t *object = end_json(history->retirement, history->is_ordinary, &history->exceptions);
    json_t *approvals = json_array(), *placements = json_array(), *limits = json_array();

    for (uint32_t i = 0; i < history->approvals_count; i++)
        out_push(approvals, approval_json(&history->approvals[i]));
    for (uint32_t i = 0; i < history->placements_count; i++)
        out_push(placements, placement_json(&history->placements[i]));
    for (uint32_t i = 0; i < history->limits_count; i++)
        out_push(limits, json_string(history->limits[i]));
    out_put(object, "limits", limits);
    out_put(object, "notes", exceptions_json(&history->notes));
    out_put(object, "only_expired", json_boolean(history->only_expired));
    out_put(object, "summary", json_string(history->summary));
    out_put(object, "expired_after_replacement", json_boolean(history->expired_unused));
    out_put(object, "registration", act_json(history->registration));
    out_put(object, "approvals", approvals);
    out_put(object, "served", placements);
    return object;
}
