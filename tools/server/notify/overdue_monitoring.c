/* Each scan reads the places from the state and the reports from the mirror's indexes, so a
 * restart changes nothing. There is no advance reminder, because with a short maximum age every
 * punctual report would cause one. */
#include "server/notify/overdue_monitoring.h"

#include <inttypes.h>
#include <jansson.h>

#include "auditor/report/monitoring.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "ledger/views/place.h"
#include "output/out.h"
#include "program/allocated.h"
#include "server/runtime/plain.h"

struct scan {
    struct notify_log *log;
    struct entries entries; /* its arena is reset for each artifact */
    uint64_t now_ms;
    overdue_monitoring_visit *visit;
    void *context;
    struct monitoring_starts *starts;
};

struct overdue {
    const struct place *place;
    const struct served *item;
    const char *version; /* or "" */
    uint64_t due_ms;
    struct replay_item basis; /* the record from which the age counts */
};

static json_t *message_of(const struct scan *scan, const struct overdue *overdue)
{
    const struct place *place = overdue->place;
    const char *root = OUT_HEX(overdue->item->manifest_root.bytes);
    char line[DELIVERY_TEXT_SIZE], id[NOTIFY_ID_SIZE];
    struct text text = text_begin(line, sizeof line);
    const struct notify_head head = {.id = id,
                                     .type = NOTIFY_DEADLINE,
                                     .time_ms = scan->now_ms,
                                     .text = line,
                                     .subject = place->subject};
    struct tally_hash endpoint;

    hash_leaf((const uint8_t *)place->subject, strlen(place->subject), &endpoint);
    (void)snprintf(id, sizeof id, "monitoring-%.16s-%.16s-%" PRIu64, OUT_HEX(endpoint.bytes),
                   root, overdue->due_ms);
    delivery_put_quoted(&text, "Deadline passed: a monitoring report on ",
                        overdue->version[0] != '\0' ? overdue->version : root);
    delivery_put_quoted(&text, " at ", place->subject);
    delivery_put_quoted(&text, " in ", place->environment);
    text_put(&text, " was due at %s", OUT_TIME_S(overdue->due_ms / 1000));
    return notify_message_new(
        scan->log, &head,
        json_pack("{s:s, s:s, s:s, s:o, s:b, s:s, s:o, s:o, s:s, s:s}", "what", "monitoring",
                  "subject", place->subject, "environment", place->environment, "due",
                  out_json_time(overdue->due_ms), "passed", true, "notice", "0s", "index",
                  out_json_number(overdue->basis.record.index), "event_hash",
                  out_json_hash(overdue->basis.event.hash.bytes), "manifest_root", root,
                  "version", overdue->version));
}

static enum tally_err announce(const struct scan *scan, const struct overdue *overdue)
{
    struct notify_topic topic = {NOTIFY_DEADLINE, event_type_name(EVENT_MONITORING_REPORTED),
                                 overdue->place->subject};
    json_t *message = message_of(scan, overdue);
    enum tally_err err =
        message == NULL ? TALLY_E_NO_MEMORY : scan->visit(scan->context, &topic, message);

    topic.subject = overdue->version;
    if (err == TALLY_OK && topic.subject[0] != '\0')
        err = scan->visit(scan->context, &topic, message);
    json_decref(message);
    return err;
}

/* An observation names no version, so it has the one that a check of its artifact names. */
static enum tally_err find_version(const struct scan *scan, struct overdue *overdue)
{
    const struct eligibility_question question = {.root = overdue->item->manifest_root,
                                                  .environment =
                                                      text_bytes(overdue->place->environment),
                                                  .endpoint = place_endpoint(overdue->place),
                                                  .time_ms = scan->now_ms};
    struct eligibility eligibility;
    const enum tally_err err = eligibility_answer(&scan->entries, &question, &eligibility);

    if (err == TALLY_OK) overdue->version = eligibility.answer.check.version;
    return err;
}

static enum tally_err scan_item(const struct scan *scan, const struct place *place,
                                const struct served *item)
{
    const struct notify_log *log = scan->log;
    struct overdue overdue = {.place = place, .item = item, .version = item->version};
    struct monitoring monitoring;

    if (item != monitoring_item(&place->served, item)) return TALLY_OK;
    arena_reset(scan->entries.arena);
    const struct monitoring_source source = {log->reader, &scan->entries,
                                             replay_size(log->report.replay), scan->starts};
    enum tally_err err = monitoring_read(&source, place->subject, item, &monitoring);

    overdue.due_ms = monitoring_due_ms(&monitoring, log->settings->monitoring_max_age_ms);
    if (err != TALLY_OK || scan->now_ms <= overdue.due_ms) return err;
    err = mirror_record(log->reader, monitoring.index, scan->entries.arena, &overdue.basis,
                        scan->entries.diag);
    if (err == TALLY_OK && item->how == SERVED_OBSERVED) err = find_version(scan, &overdue);
    return err == TALLY_OK ? announce(scan, &overdue) : err;
}

enum tally_err overdue_monitoring_scan(struct notify_log *log, uint64_t now_ms,
                                       overdue_monitoring_visit *visit, void *context)
{
    struct report *report = &log->report;
    struct arena *arena = arena_or_stop();
    struct monitoring_starts starts = {.arena = arena};
    struct scan scan = {
        log,    *report_entries(report), max_u64(now_ms, report->last_ms), visit, context,
        &starts};
    struct places places;
    enum tally_err err = places_read(report->replay, arena, &places, &report->refusal);

    scan.entries.arena = arena_or_stop();
    for (uint32_t i = 0; i < places.count; i++) {
        const struct place *place = &places.items[i];

        for (uint32_t k = 0; k < place->served.count && err == TALLY_OK; k++)
            err = scan_item(&scan, place, &place->served.items[k]);
    }
    arena_close(scan.entries.arena);
    arena_close(arena);
    return err;
}
