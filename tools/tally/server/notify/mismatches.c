#include "server/notify/mismatches.h"

#include <inttypes.h>
#include <jansson.h>
#include <string.h>

#include "cli/out.h"
#include "governance/eligibility/mismatch.h"
#include "server/runtime/plain.h"

/* The comparison of one endpoint after a batch. */
struct comparison {
    struct notify_log *log;
    const struct replay_item *item;
    const json_t *known; /* the endpoint's value in mismatches->endpoints */
    mismatches_visit *visit;
    void *context;
};

/* A filter that passes the beginning of a mismatch must also pass its end, so the topic does
 * not depend on the event that caused either. */
static struct notify_topic topic_of(const char *endpoint)
{
    return (struct notify_topic){NOTIFY_MISMATCH,
                                 event_type_info(EVENT_DEPLOYMENT_OBSERVED)->name, endpoint};
}

static bool changes_endpoint(const struct replay_item *item)
{
    return report_allowed(item) && item->event.type >= EVENT_DEPLOYMENT_STARTED &&
           item->event.type <= EVENT_DEPLOYMENT_OBSERVED;
}

enum tally_err mismatches_learn(struct mismatches *mismatches, const struct replay_item *item)
{
    const struct event *event = &item->event;
    int status = 0;

    if (report_allowed(item) && event->type == EVENT_ENDPOINT_REGISTERED) {
        if (mismatches->endpoints == NULL) mismatches->endpoints = json_object();
        if (mismatches->open == NULL) mismatches->open = json_object();
        status = json_object_set_new(mismatches->endpoints, event->subject,
                                     json_pack("{s:s}", "environment", event->environment));
    } else if (changes_endpoint(item)) {
        json_t *known = json_object_get(mismatches->endpoints, event->subject);

        status = json_object_set_new(known, "changed", out_json_number(item->record.index));
        if (event->type == EVENT_DEPLOYMENT_STARTED)
            status |= json_object_set_new(known, "deployed", json_true());
    }
    return status == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

void mismatches_close(struct mismatches *mismatches)
{
    json_decref(mismatches->endpoints);
    json_decref(mismatches->open);
    *mismatches = (struct mismatches){.open = NULL};
}

/* ---- messages ---- */

/* Returns a new message, or NULL without memory. `version` is "" if the artifact has none. */
static json_t *message_of(const struct comparison *comparison, const char *root,
                          const char *version, bool ended)
{
    const struct replay_item *item = comparison->item;
    const char *endpoint = item->event.subject;
    char line[DELIVERY_TEXT_SIZE], id[NOTIFY_ID_SIZE], leaf[OUT_HEX_SIZE];
    struct text text = text_begin(line, sizeof line);

    delivery_put_quoted(&text, ended ? "Mismatch ended: " : "Mismatch: ", endpoint);
    delivery_put_quoted(&text, ended ? " is no longer observed to serve " : " serves ",
                        version[0] != '\0' ? version : root);
    text_put(&text, "%s; record %" PRIu64,
             ended ? " without a deployment" : ", which is not deployed there",
             item->record.index);
    (void)snprintf(id, sizeof id, "mismatch-%" PRIu64 "-%.16s-%s", item->record.index,
                   out_hex(item->hash.bytes, leaf), root);
    const struct notify_head head = {.id = id,
                                     .type = NOTIFY_MISMATCH,
                                     .time_ms = item->record.time_ms,
                                     .text = line,
                                     .subject = endpoint};

    return notify_message_new(comparison->log, &head,
                              json_pack("{s:s, s:s, s:s, s:s, s:b, s:o}", "subject", endpoint,
                                        "environment",
                                        out_text_in(comparison->known, "environment"),
                                        "manifest_root", root, "version", version, "ended",
                                        ended, "index", out_json_number(item->record.index)));
}

static enum tally_err announce(const struct comparison *comparison, const json_t *message)
{
    const struct notify_topic topic = topic_of(comparison->item->event.subject);

    return message == NULL ? TALLY_E_NO_MEMORY
                           : comparison->visit(comparison->context, &topic,
                                               comparison->item->record.index, message);
}

/* Adds the first message of a mismatch to `open`. */
static enum tally_err begin(const struct comparison *comparison, const char *root, json_t *open)
{
    struct report *report = &comparison->log->report;
    struct eligibility_question question = {
        .environment = text_bytes(out_text_in(comparison->known, "environment")),
        .time_ms = comparison->item->record.time_ms};
    struct eligibility eligibility;

    (void)bytes_unhex(root, strlen(root), question.root.bytes, TALLY_HASH_BYTES);
    const enum tally_err err =
        replay_eligibility(report->replay, &question, &eligibility, &report->refusal);

    if (err != TALLY_OK) return err;
    json_t *message = message_of(comparison, root, eligibility.answer.check.version, false);

    return json_object_set_new(open, root, message) == 0 ? announce(comparison, message)
                                                         : TALLY_E_NO_MEMORY;
}

static enum tally_err end(const struct comparison *comparison, const char *root,
                          const json_t *first)
{
    json_t *message = message_of(comparison, root,
                                 out_text_in(json_object_get(first, "data"), "version"), true);
    const enum tally_err err = announce(comparison, message);

    json_decref(message);
    return err;
}

/* ---- comparing ---- */

/* Sets a key of `roots` for each artifact that is a mismatch now. */
static enum tally_err find_roots(const struct comparison *comparison, json_t *roots)
{
    struct report *report = &comparison->log->report;
    const bool ever = json_is_true(json_object_get(comparison->known, "deployed"));
    struct endpoint endpoint;
    char hex[OUT_HEX_SIZE];
    enum tally_err err = endpoint_get(replay_entries(report->replay, &report->refusal),
                                      comparison->item->event.subject, &endpoint);

    for (uint32_t i = 0; err == TALLY_OK && i < endpoint.count; i++)
        if (mismatch_is(&endpoint, ever, &endpoint.items[i]) &&
            json_object_set_new(roots, out_hex(endpoint.items[i].manifest_root.bytes, hex),
                                json_true()) != 0)
            err = TALLY_E_NO_MEMORY;
    return err;
}

/* Announces the differences between `open` and `roots`, and makes `open` follow them. */
static enum tally_err follow_roots(const struct comparison *comparison, json_t *roots,
                                   json_t *open)
{
    enum tally_err err = TALLY_OK;
    const char *root;
    json_t *value;
    void *next;

    json_object_foreach_safe(open, next, root, value)
    {
        if (err != TALLY_OK || json_object_get(roots, root) != NULL) continue;
        err = end(comparison, root, value);
        (void)json_object_del(open, root);
    }
    json_object_foreach(roots, root, value)
    {
        if (err == TALLY_OK && json_object_get(open, root) == NULL)
            err = begin(comparison, root, open);
    }
    return err;
}

enum tally_err mismatches_compare(struct mismatches *mismatches, struct notify_log *log,
                                  const struct replay_item *item, mismatches_visit *visit,
                                  void *context)
{
    if (!changes_endpoint(item)) return TALLY_OK;
    const char *endpoint = item->event.subject;
    const struct comparison comparison = {
        log, item, json_object_get(mismatches->endpoints, endpoint), visit, context};

    if (report_number(json_object_get(comparison.known, "changed")) != item->record.index)
        return TALLY_OK;
    json_t *roots = json_object(), *open = json_object_get(mismatches->open, endpoint);
    enum tally_err err = find_roots(&comparison, roots);

    if (open == NULL) {
        open = json_object();
        if (json_object_set_new(mismatches->open, endpoint, open) != 0) err = TALLY_E_NO_MEMORY;
    }
    if (err == TALLY_OK) err = follow_roots(&comparison, roots, open);
    if (err == TALLY_OK && json_object_size(open) == 0)
        (void)json_object_del(mismatches->open, endpoint);
    json_decref(roots);
    return err;
}

enum tally_err mismatches_each(const struct mismatches *mismatches, mismatches_visit *visit,
                               void *context)
{
    enum tally_err err = TALLY_OK;
    const char *endpoint, *root;
    json_t *open, *message;

    json_object_foreach(mismatches->open, endpoint, open)
    {
        const struct notify_topic topic = topic_of(endpoint);

        json_object_foreach(open, root, message)
        {
            const json_t *index = json_object_get(json_object_get(message, "data"), "index");

            if (err == TALLY_OK) err = visit(context, &topic, report_number(index), message);
        }
    }
    return err;
}
