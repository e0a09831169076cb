#include "command/subjects/listing.h"

#include <jansson.h>
#include <string.h>

#include "auditor/compromise/remote.h"
#include "auditor/log/cluster.h"
#include "auditor/status/overview.h"
#include "auditor/status/serving_list.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/read/confirmation_output.h"
#include "client/read/search.h"
#include "command/subjects/known.h"
#include "formats/event/event_values.h"

/* ---- for every kind ---- */

bool listing_needs(const struct listing *listing, const struct listing_row *row)
{
    return listing->only == nullptr || text_same(listing->only, map_key(row));
}

bool listing_is_cancelled(const struct listing *listing, const struct history_event *item)
{
    return listing->authorities != nullptr &&
           reliance_of(listing->authorities, item).link > RELIANCE_POLICY;
}

const char *listing_field(const struct listing *listing, const struct history_event *item,
                          const char *name)
{
    return event_value_text(item->event.bytes, name, region_arena(listing->cli->region));
}

void listing_append(const struct listing *listing, const char **cell, const char *text)
{
    *cell = region_printf(listing->cli->region, "%s%s%s", *cell == nullptr ? "" : *cell,
                          *cell == nullptr ? "" : ", ", text);
}

json_t *listing_item_json(struct region *region, const char *subject,
                          const struct history_event *registration)
{
    const struct event *event = &registration->event;

    return json_pack("{s:s, s:s, s:o, s:o, s:o, s:s?}", "subject", subject, "name",
                     known_short(region, subject), "index",
                     out_json_number(registration->index), "time",
                     out_json_time(registration->time_ms), "event",
                     out_json_hash(event->hash.bytes), "by", text_or_null(event->actor));
}

/* Returns the newest value of a field among the row's events, or NULL. */
static const char *newest_field(const struct listing *listing, const struct listing_row *row,
                                const char *name)
{
    for (uint32_t i = row->history.count; i-- > 0;) {
        const struct history_event *item = &row->history.events[i];
        const char *value = text_or_null(listing_field(listing, item, name));

        if (value == nullptr) continue;
        if (item->event.type != EVENT_CORRECTION_RECORDED) return value;
        if (!listing_is_cancelled(listing, item)) return value;
    }
    return nullptr;
}

/* ---- environments ---- */

static enum tally_err describe_environments(struct listing *listing)
{
    MAP_EACH (&listing->rows, row) {
        row->cells[0] = newest_field(listing, row, "kind");
        row->cells[1] = newest_field(listing, row, "site");
        row->json = out_extended(
            row->json, json_pack("{s:s?, s:s?}", "kind", row->cells[0], "site", row->cells[1]));
    }
    return TALLY_OK;
}

/* ---- endpoints ---- */

enum { ENDPOINT_STATE, ENDPOINT_ENVIRONMENT, ENDPOINT_SERVING };

static json_t *served_json(const struct overview_entry *entry)
{
    const struct tally_serving *item = &entry->item;
    const struct tally_check_result *check = &item->answer->check;
    json_t *answer = serving_answer_json(item->answer);

    out_put(answer, "approvers", out_json_texts(check->approvers, check->approvers_count));
    json_t *json = json_pack(
        "{s:s, s:s?, s:s?, s:o, s:o, s:o, s:o}", "how", tally_serving_how_name(item->how),
        "name", text_or_null(item->name), "version", text_or_null(serving_version(item)),
        "manifest_root", out_json_hash(item->manifest_root), "index",
        out_json_number(item->index), "time", out_json_time(item->time_ms), "answer", answer);

    (void)confirmation_put_json(json, entry->confirmation);
    return json;
}

static void add_artifact(const struct listing *listing, struct listing_row *row,
                         const struct overview_artifact *artifact)
{
    struct region *region = listing->cli->region;
    const char *name = overview_artifact_name(artifact, region);
    const bool is_overdue =
        artifact->deployed == nullptr && confirmation_is_overdue(artifact->confirmation);

    if (!overview_may_run(artifact->first)) {
        row->cells[ENDPOINT_STATE] = "refused";
        name = region_printf(region, "%s (may not run)", name);
    } else if (text_same(row->cells[ENDPOINT_STATE], "idle")) {
        row->cells[ENDPOINT_STATE] = "serving";
    }
    listing_append(listing, &row->cells[ENDPOINT_SERVING],
                   is_overdue ? region_printf(region, "%s (overdue)", name) : name);
}

static enum tally_err describe_endpoints(struct listing *listing)
{
    struct cli *cli = listing->cli;
    const struct tally_serving_query query = {.endpoint = listing->only};
    struct overview_serving serving;

    if (listing->only != nullptr && MAP_GET(&listing->rows, listing->only) == nullptr)
        return TALLY_OK;
    const enum tally_err err =
        overview_read_serving(cli->output, cli->cluster.client, query, cli->region, &serving);

    listing->is_error_printed = err != TALLY_OK;
    if (err != TALLY_OK) return err;
    MAP_EACH (&listing->rows, row) {
        row->cells[ENDPOINT_STATE] = "idle";
        row->cells[ENDPOINT_ENVIRONMENT] = row->registration->event.environment;
        out_set_text(row->json, "environment", row->cells[ENDPOINT_ENVIRONMENT]);
        out_put(row->json, "serving", json_array());
    }
    for (uint32_t i = 0; i < serving.count; i++) {
        struct listing_row *row = MAP_GET(&listing->rows, serving.entries[i].item.subject);

        if (row != nullptr) out_append(row->json, "serving", served_json(&serving.entries[i]));
    }
    const struct overview_artifacts artifacts = overview_artifacts_of(&serving, cli->region);

    MAP_EACH (&artifacts.by_key, artifact) {
        struct listing_row *row = MAP_GET(&listing->rows, artifact->first->item.subject);

        if (row != nullptr) add_artifact(listing, row, artifact);
    }
    MAP_EACH (&listing->rows, row) out_set_text(row->json, "state", row->cells[ENDPOINT_STATE]);
    return TALLY_OK;
}

/* ---- incidents ---- */

static enum tally_err describe_incidents(struct listing *listing)
{
    struct region *region = listing->cli->region;

    MAP_EACH (&listing->rows, row) {
        const bool is_closed = history_newest(&row->history, EVENT_INCIDENT_CLOSED) != nullptr;
        const char *state = is_closed ? "closed" : "open";
        const char *status = is_closed ? nullptr : newest_field(listing, row, "status");
        const char *resolution = newest_field(listing, row, "resolution");
        const char *detail = is_closed ? resolution : status;

        row->cells[0] =
            detail == nullptr ? state : region_printf(region, "%s (%s)", state, detail);
        row->cells[1] = newest_field(listing, row, "severity");
        row->cells[2] = newest_field(listing, row, "kind");
        row->cells[3] = region_printf(region, "%.10s", OUT_TIME_MS(row->registration->time_ms));
        row->cells[4] = text_or_null(row->registration->event.incident.about);
        row->json = out_extended(
            row->json, json_pack("{s:s, s:s?, s:s?, s:s?, s:s?, s:s?}", "state", state,
                                 "status", status, "resolution", resolution, "severity",
                                 row->cells[1], "kind", row->cells[2], "about", row->cells[4]));
    }
    return TALLY_OK;
}

/* ---- the table ---- */

static const struct listing_kind kinds[] = {
    {SUBJECT_PRINCIPAL,
     "there is no principal",
     SEARCH_TYPES(EVENT_PRINCIPAL_REGISTERED, EVENT_LEDGER_GENESIS, EVENT_PRINCIPAL_UPDATED,
                  EVENT_PRINCIPAL_SUSPENDED, EVENT_PRINCIPAL_REINSTATED, EVENT_KEY_ENROLLED,
                  EVENT_KEY_ROTATED, EVENT_KEY_REVOKED, EVENT_ROLE_GRANTED, EVENT_ROLE_REVOKED),
     {"state", "kind", "keys", "roles"},
     .describe = listing_describe_people},
    {SUBJECT_BASE,
     "there is no base; 'tally help base register' says how to add one",
     SEARCH_TYPES(EVENT_BASE_MODEL_REGISTERED, EVENT_BASE_MODEL_STATUS,
                  EVENT_CORRECTION_RECORDED),
     {"state", "licence", "source"},
     .describe = listing_describe_inputs},
    {SUBJECT_DATASET,
     "there is no data set; 'tally help dataset register' says how to add one",
     SEARCH_TYPES(EVENT_DATASET_REGISTERED, EVENT_DATASET_QUARANTINED, EVENT_DATASET_RELEASED,
                  EVENT_DATASET_CONSENT_WITHDRAWN, EVENT_CORRECTION_RECORDED),
     {"state", "licence", "source"},
     .describe = listing_describe_inputs},
    {SUBJECT_ENVIRONMENT,
     "there is no environment; 'tally help environment register' says how to add one",
     SEARCH_TYPES(EVENT_ENVIRONMENT_REGISTERED, EVENT_CORRECTION_RECORDED),
     {"kind", "site"},
     .describe = describe_environments},
    {SUBJECT_ENDPOINT,
     "there is no endpoint; 'tally help endpoint register' says how to add one",
     SEARCH_TYPES(EVENT_ENDPOINT_REGISTERED),
     {"state", "environment", "serving"},
     .describe = describe_endpoints},
    {SUBJECT_INCIDENT,
     "no incident was ever opened",
     SEARCH_TYPES(EVENT_INCIDENT_OPENED, EVENT_INCIDENT_UPDATED, EVENT_INCIDENT_CLOSED),
     {"state", "severity", "kind", "opened", "about"},
     .is_newest_first = true,
     .describe = describe_incidents},
};

const struct listing_kind *listing_kind_of(enum event_subject_kind kind)
{
    for (size_t i = 0; i < COUNT(kinds); i++)
        if (kinds[i].kind == kind) return &kinds[i];
    return nullptr;
}

/* ---- reading ---- */

/* A principal can be registered again, which confirms the first registration. */
static void add_row(struct listing *listing, const char *subject,
                    const struct history_event *item)
{
    struct region *region = listing->cli->region;
    struct listing_row *row = REGION_MAP_PUT(region, &listing->rows, subject);

    json_decref(row->json);
    row->registration = item;
    row->json = listing_item_json(region, subject, item);
}

static void take_event(struct listing *listing, const struct listing_kind *kind,
                       const struct history_event *item)
{
    struct region *region = listing->cli->region;
    const struct event *event = &item->event;

    if (event->type == EVENT_LEDGER_GENESIS)
        for (uint32_t i = 0; i < event->genesis.principals_count; i++)
            add_row(listing,
                    region_printf(region, "principal/%s", event->genesis.principals[i].id),
                    item);
    if (event->type == kind->types[0]) add_row(listing, event->subject, item);
    struct listing_row *row = MAP_GET(&listing->rows, event->subject);

    if (row != nullptr) REGION_APPEND(region, row->history.events, row->history.count, *item);
}

static enum tally_err read_rows(struct listing *listing, const struct listing_kind *kind)
{
    const struct cluster cluster = listing->cli->cluster;
    struct region *region = listing->cli->region;
    const struct survivors_source source = {cluster, region, &listing->diag};
    struct observation_reader clock = {.now_ms = 0};

    TRY(cluster_tolerate(cluster, observations_open(cluster, &clock, &listing->diag)));
    listing->now_ms = clock.now_ms;
    TRY(cluster_tolerate(cluster, authorities_read(source, nullptr, &listing->authorities)));
    TRY(history_read_types(cluster, nullptr, kind->types, region_arena(region),
                           &listing->history, &listing->diag));
    for (uint32_t i = 0; i < listing->history.count; i++)
        take_event(listing, kind, &listing->history.events[i]);
    return kind->describe(listing);
}

enum tally_err listing_read(struct listing *listing, const struct listing_kind *kind)
{
    const enum tally_err err = read_rows(listing, kind);

    if (err == TALLY_OK || listing->is_error_printed) return err;
    return cluster_fail(listing->cli->output, err, &listing->diag);
}

void listing_close(struct listing *listing)
{
    MAP_EACH (&listing->rows, row) json_decref(row->json);
}
