#include "server/notify/stops.h"

#include <jansson.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/text/text.h"
#include "governance/eligibility/concerns.h"
#include "output/out.h"
#include "program/allocated.h"
#include "server/runtime/plain.h"

enum { VERSIONS_IN_DATA = 256, VERSIONS_IN_TEXT = 3 };

/* ---- following ---- */

static bool is_wanted(void *context, const struct answer_item *item)
{
    const struct stops *stops = context;

    for (size_t i = 0; i < stops->settings->targets.count; i++)
        if (notify_wants_version(notify_target_at(stops->settings, i), item->model))
            return true;
    return false;
}

static enum tally_err on_stop(void *context, const struct answer_item *item,
                              const struct stopped *stopped)
{
    struct stops *stops = context;
    const uint64_t cause = stopped->cause.record;
    const uint64_t index = cause >= stops->first && cause <= stops->last ? cause : stops->last;
    json_t **versions = &stops->by_record[index - stops->first];

    if (*versions == NULL) *versions = allocated(json_object());
    if (json_object_get(*versions, item->model) == NULL)
        out_put(*versions, item->model, json_array());
    out_push(json_object_get(*versions, item->model), stopped_json(stopped, item->environment));
    return TALLY_OK;
}

static void forget_batch(struct stops *stops)
{
    for (uint64_t i = 0; i <= stops->last - stops->first; i++) {
        json_decref(stops->by_record[i]);
        stops->by_record[i] = NULL;
    }
}

void stops_open(struct notify_log *log, struct answers *beside, struct stops *ret_stops)
{
    const struct answers_options options = {.context = ret_stops,
                                            .diag = &log->report.refusal,
                                            .follows = is_wanted,
                                            .visit_stop = on_stop,
                                            .beside = beside};

    *ret_stops = (struct stops){.settings = log->settings,
                                .answers = answers_open(log->report.replay, &options)};
}

void stops_close(struct stops *stops)
{
    forget_batch(stops);
    answers_close(stops->answers);
}

enum tally_err stops_resume(struct stops *stops, uint64_t time_ms)
{
    enum tally_err err = answers_add_versions(stops->answers);

    if (err == TALLY_OK) err = answers_advance(stops->answers, time_ms);
    return err == TALLY_OK ? answers_follow(stops->answers, NULL) : err;
}

enum tally_err stops_follow(struct stops *stops, const struct replay_item *const *batch,
                            uint32_t count)
{
    ASSERT(count > 0 && count <= COUNT(stops->by_record));
    forget_batch(stops);
    stops->first = batch[0]->record.index;
    stops->last = stops->first + count - 1;
    return answers_follow(stops->answers, batch[count - 1]);
}

/* ---- messages ---- */

/* Returns NULL if the record has stopped nothing. */
static json_t *versions_of(const struct stops *stops, uint64_t index)
{
    ASSERT(index >= stops->first && index <= stops->last);
    return stops->by_record[index - stops->first];
}

/* Does the list have more than the ordinary end of a version or a model? */
static bool has_finding(const json_t *list)
{
    JSON_EACH (list, stop) {
        const char *reason = out_text_in(stop, "reason");

        if (!text_same(reason, reason_word(REASON_RETIRED)) &&
            !text_same(reason, reason_word(REASON_MODEL_ARCHIVED)))
            return true;
    }
    return false;
}

bool stops_select(const struct stops *stops, const struct notify_target *target,
                  struct notify_topic topic, uint32_t also, uint64_t index)
{
    const char *version;
    json_t *list;

    json_object_foreach(versions_of(stops, index), version, list)
    {
        /* An ordinary record, such as a registration, can link a version to an old finding. */
        const bool links = topic.type == NOTIFY_RECORD && has_finding(list);

        topic.subject = version;
        if (notify_wants_any(target, topic, also | (links ? NOTIFY_BIT(FINDING) : 0)))
            return true;
    }
    return false;
}

static json_t *text_with(const char *before, const json_t *items, size_t total)
{
    char line[DELIVERY_TEXT_SIZE];
    struct text text = text_begin(line, sizeof line);

    text_put(&text, "%s", before);
    if (total > 0) text_put(&text, "; it reaches %zu version%s", total, total == 1 ? "" : "s");
    for (size_t i = 0; i < total && i < VERSIONS_IN_TEXT; i++) {
        const char *version = out_text_in(json_array_get(items, i), "version");
        const char *first = total > VERSIONS_IN_TEXT ? ", such as " : ": ";

        delivery_put_quoted(&text, i == 0 ? first : ", ", version);
    }
    return json_string(line);
}

json_t *stops_add_to(const struct stops *stops, const struct notify_target *target,
                     const struct notify_topic *topic, uint64_t index, json_t *message)
{
    json_t *versions = versions_of(stops, index), *list;
    const char *version;
    size_t total = 0;

    if (versions == NULL && topic->type != NOTIFY_FINDING && topic->type != NOTIFY_FAILURE)
        return json_incref(message);
    json_t *items = json_array(), *own = allocated(json_deep_copy(message));

    json_object_foreach(versions, version, list)
    {
        if (!notify_wants_version(target, version)) continue;
        if (++total <= VERSIONS_IN_DATA)
            out_push_pack(items, "{s:s, s:O}", "version", version, "stops", list);
    }
    /* The text already names the record's own subject. */
    if (total != 1 || json_object_get(versions, topic->subject) == NULL)
        out_put(own, "text", text_with(out_text_in(message, "text"), items, total));
    out_put_pack(json_object_get(own, "data"), "stopped", "{s:o, s:o, s:b}", "items", items,
                 "total", out_json_number(total), "complete", total <= VERSIONS_IN_DATA);
    return own;
}
