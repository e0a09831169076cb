#include "client/workflow/defaults/open_stops.h"

#include <jansson.h>

#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/releases.h"
#include "client/workflow/defaults/defaults.h"
#include "crypto/hash.h"
#include "formats/event/event_values.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"
#include "formats/event/outcome.h"

struct stops {
    struct cluster cluster;
    struct arena *arena;
    struct history history; /* of the subject's stops and endings that count */
    struct history open;    /* oldest first */
};

/* ---- reading ---- */

/* `release` is the type of the events that release the subject. */
static enum tally_err read_quarantines(struct stops *stops, const char *subject,
                                       enum event_type release, struct tally_diag *diag)
{
    const enum event_type quarantine =
        release == EVENT_VERSION_RELEASED   ? EVENT_VERSION_QUARANTINED
        : release == EVENT_DATASET_RELEASED ? EVENT_DATASET_QUARANTINED
                                            : 0; /* a base has one type for both */
    const struct history_search search = {
        subject, .types = SEARCH_TYPES(EVENT_CORRECTION_RECORDED, release, quarantine)};
    struct history *history = &stops->history;

    TRY(search_add(stops->cluster, &search, SEARCH_ALL, stops->arena, history, nullptr, diag));
    TRY(releases_remove_undone(stops->cluster, stops->arena, history, diag));
    for (uint32_t i = 0; i < history->count; i++) {
        const struct history_event *item = &history->events[i];

        if (event_quarantines(&item->event) && !find_has_ended(history, &item->event))
            TRY(ARENA_APPEND(stops->arena, stops->open.events, stops->open.count, *item));
    }
    return TALLY_OK;
}

/* A reinstatement ends all earlier suspensions. */
static enum tally_err read_suspensions(struct stops *stops, const char *subject,
                                       struct tally_diag *diag)
{
    const struct history_search search = {
        subject, .types = SEARCH_TYPES(EVENT_PRINCIPAL_SUSPENDED, EVENT_PRINCIPAL_REINSTATED)};
    struct history *history = &stops->history;

    TRY(search_add(stops->cluster, &search, SEARCH_ALL, stops->arena, history, nullptr, diag));
    for (uint32_t i = 0; i < history->count; i++)
        if (history->events[i].event.type == EVENT_PRINCIPAL_REINSTATED)
            stops->open.count = 0;
        else
            TRY(ARENA_APPEND(stops->arena, stops->open.events, stops->open.count,
                             history->events[i]));
    return TALLY_OK;
}

/* Returns a phrase such as "the quarantine for safety by principal/bo at TIME". */
static const char *describe(const struct stops *stops, const struct history_event *stop)
{
    const char *cause = event_value_text(stop->event.bytes, "cause", stops->arena);
    const char *phrase = arena_printf(
        stops->arena, "the %s%s%s by %s at %s",
        stop->event.type == EVENT_PRINCIPAL_SUSPENDED ? "suspension" : "quarantine",
        cause == nullptr ? "" : " for ", cause == nullptr ? "" : cause,
        out_actor(stop->event.actor), OUT_TIME_MS(stop->time_ms));

    return phrase == nullptr ? "a stop" : phrase;
}

/* ---- choosing ---- */

/* The history shows neither that a release was too narrow, nor that a key compromise has undone
 * a reinstatement. */
static enum tally_err fail_without_stop(struct workflow_run *run, const struct stops *stops,
                                        const char *stop)
{
    for (uint32_t i = stops->history.count; i > 0; i--) {
        const struct event *ending = &stops->history.events[i - 1].event;

        if (open_stops_apply(ending))
            return context_failf(run->context, TALLY_E_NOT_FOUND,
                                 "%s has no open %s, unless the last end of one does not count "
                                 "everywhere; to repeat that event, add --%s=%s",
                                 run->subject, stop, stop,
                                 OUT_HEX(history_answered(ending)->bytes));
    }
    return context_failf(run->context, TALLY_E_NOT_FOUND, "%s has no open %s", run->subject,
                         stop);
}

static void list_quarantines(const struct workflow_run *run, const struct stops *stops)
{
    for (uint32_t i = 0; i < stops->open.count; i++)
        context_note(run->context, "--quarantine=%s: %s",
                     OUT_HEX(stops->open.events[i].event.hash.bytes),
                     describe(stops, &stops->open.events[i]));
}

static bool have_same_actor_and_cause(const struct event *a, const struct event *b)
{
    return a->bytes_changed.cause == b->bytes_changed.cause && text_same(a->actor, b->actor);
}

/* Has the command's report already served, before the open quarantine was recorded, to release
 * one of another actor or cause? The command may then be a retry of that release. */
static bool report_predates(const struct workflow_run *run, const struct stops *stops)
{
    const struct history_event *open = stops->open.events;
    const char *field =
        run->row->type == EVENT_BASE_MODEL_STATUS ? "advisory_digest" : "report_digest";

    for (uint32_t i = 0; workflow_has(run, field) && i < stops->history.count; i++) {
        const struct history_event *release = &stops->history.events[i];

        if (release->index > open->index || !event_releases(&release->event)) continue;
        const struct history_event *ended =
            history_find(&stops->history, &release->event.bytes_changed.quarantine);
        json_auto_t *payload = event_json_payload(&release->event, run->arena);

        if (ended != nullptr && !have_same_actor_and_cause(&ended->event, &open->event) &&
            out_is(payload, field, out_text_in(run->payload, field)))
            return true;
    }
    return false;
}

enum tally_err find_released(struct workflow_run *run)
{
    struct stops stops = {run->cluster, .arena = run->arena};

    if (workflow_has(run, "quarantine")) return TALLY_OK;
    TRY(find_checked(run, read_quarantines(&stops, run->subject, run->row->type, &run->diag)));
    if (stops.open.count == 0) return fail_without_stop(run, &stops, "quarantine");
    if (stops.open.count == 1 && !report_predates(run, &stops))
        return workflow_set_hash(run, "quarantine", stops.open.events[0].event.hash.bytes);
    list_quarantines(run, &stops);
    if (stops.open.count == 1)
        return context_failf(
            run->context, TALLY_E_INVALID,
            "nothing was released, because an earlier release used this report "
            "before that quarantine was recorded; give a report about it, or "
            "name it with --quarantine");
    return context_failf(
        run->context, TALLY_E_INVALID,
        "%s has %u open quarantines, so nothing was released; name the one that "
        "your report resolves with --quarantine%s",
        run->subject, stops.open.count,
        run->releases_several ? ", or several with commas between their hashes" : "");
}

enum tally_err find_reinstated(struct workflow_run *run)
{
    struct stops stops = {run->cluster, .arena = run->arena};

    if (workflow_has(run, "suspension")) return TALLY_OK;
    TRY(find_checked(run, read_suspensions(&stops, run->subject, &run->diag)));
    if (stops.open.count == 0) return fail_without_stop(run, &stops, "suspension");
    return workflow_set_hash(run, "suspension",
                             stops.open.events[stops.open.count - 1].event.hash.bytes);
}

/* ---- telling the signers ---- */

bool open_stops_apply(const struct event *event)
{
    return event_releases(event) || event->type == EVENT_PRINCIPAL_REINSTATED;
}

static void add_warning(json_t *warnings, json_t *sentence)
{
    (void)json_array_append_new(warnings, sentence);
}

static void tell_quarantines(const struct stops *stops, const struct event *release,
                             json_t *warnings)
{
    const struct history_event *named =
        history_find(&stops->history, &release->bytes_changed.quarantine);

    if (named != nullptr)
        add_warning(warnings, json_sprintf("the release is for %s", describe(stops, named)));
    for (uint32_t i = 0; i < stops->open.count; i++) {
        const struct history_event *other = &stops->open.events[i];

        if (!hash_equal(&other->event.hash, &release->bytes_changed.quarantine))
            add_warning(warnings,
                        json_sprintf("%s stays in quarantine, because %s needs its own "
                                     "release; its hash is %s",
                                     release->subject, describe(stops, other),
                                     OUT_HEX(other->event.hash.bytes)));
    }
}

static void tell_suspensions(const struct stops *stops, const struct event *reinstatement,
                             json_t *warnings)
{
    for (uint32_t i = 0; i < stops->open.count; i++) {
        const struct history_event *newest = &stops->open.events[stops->open.count - 1];
        const bool ends = hash_equal(&newest->event.hash, history_answered(reinstatement));

        add_warning(warnings,
                    json_sprintf("the reinstatement %s %s", ends ? "ends" : "does not end",
                                 describe(stops, &stops->open.events[i])));
    }
}

struct json_t *open_stops_warnings(struct cluster cluster, const struct event *ending)
{
    SCOPED(scoped_arena_close) struct arena *arena = nullptr;
    struct tally_diag diag = {""};
    json_t *warnings = json_array();
    enum tally_err err = scoped_arena_open(&arena, &diag);
    struct stops stops = {cluster, .arena = arena};

    if (err == TALLY_OK)
        err = event_releases(ending)
                  ? read_quarantines(&stops, ending->subject, ending->type, &diag)
                  : read_suspensions(&stops, ending->subject, &diag);
    if (err != TALLY_OK)
        add_warning(warnings,
                    json_sprintf("the causes for which %s is stopped cannot be read: %s",
                                 ending->subject, tally_err_text(err)));
    else if (event_releases(ending))
        tell_quarantines(&stops, ending, warnings);
    else
        tell_suspensions(&stops, ending, warnings);
    return warnings;
}

const char *open_stops_repeated(struct cluster cluster, const struct event *quarantine,
                                uint64_t index, struct arena *arena)
{
    const enum event_type release =
        quarantine->type == EVENT_VERSION_QUARANTINED   ? EVENT_VERSION_RELEASED
        : quarantine->type == EVENT_DATASET_QUARANTINED ? EVENT_DATASET_RELEASED
                                                        : quarantine->type;
    const struct history_search search = {
        quarantine->subject,
        .types = SEARCH_TYPES(EVENT_CORRECTION_RECORDED, release, quarantine->type),
        .to = index};
    struct stops stops = {cluster, .arena = arena};

    if (search_add(cluster, &search, SEARCH_ALL, arena, &stops.history, nullptr,
                   &(struct tally_diag){""}) != TALLY_OK)
        return nullptr;
    /* Only the newest one counts, because a repetition can replace the earlier ones. */
    for (uint32_t i = stops.history.count; i-- > 0;) {
        const struct history_event *item = &stops.history.events[i];

        if (event_quarantines(&item->event) &&
            have_same_actor_and_cause(&item->event, quarantine))
            return find_has_ended(&stops.history, &item->event) ? nullptr
                                                                : describe(&stops, item);
    }
    return nullptr;
}
