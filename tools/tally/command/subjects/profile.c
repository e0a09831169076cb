/* A kind that has a list shows its row. Every other kind shows the fields of its registration,
 * and has a state only if the records or a node decide it. */
#include "command/subjects/profile.h"

#include <jansson.h>
#include <string.h>

#include "auditor/log/cluster.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/read/catalog_json.h"
#include "client/read/search.h"
#include "command/subjects/known.h"
#include "command/subjects/listing.h"
#include "formats/event/event_values.h"

enum { LATEST_MAX = 5, FIELDS_MAX = 32 };

struct profile_reader {
    struct cli *cli;
    struct profile *profile;
    struct tally_diag diag;
};

static void add_fact(const struct profile_reader *reader, const char *label, const char *text)
{
    struct profile *profile = reader->profile;

    if (text_or_null(text) == nullptr) return;
    REGION_APPEND(reader->cli->region, profile->facts, profile->facts_count,
                  (struct profile_fact){label, text});
}

static void add_member(const struct profile_reader *reader, const char *key, const char *text)
{
    add_fact(reader, key, text);
    out_set_text(reader->profile->json, key, text);
}

static void add_origin(const struct profile_reader *reader, const struct history_event *item)
{
    add_fact(reader, "created",
             region_printf(reader->cli->region, "%s, by %s", OUT_TIME_MS(item->time_ms),
                           text_last_segment(out_actor(item->event.actor))));
}

/* ---- the kinds ---- */

static enum tally_err read_row(struct profile_reader *reader, const struct listing_kind *kind)
{
    struct profile *profile = reader->profile;
    SCOPED(listing_close)
    struct listing listing = {.cli = reader->cli, .only = profile->subject};

    TRY(listing_read(&listing, kind));
    const struct listing_row *row = MAP_GET(&listing.rows, profile->subject);

    if (row == nullptr) return TALLY_OK;
    profile->json = json_incref(row->json);
    for (size_t i = 0; i < LISTING_COLUMNS_MAX; i++)
        if (!text_same(kind->columns[i], "opened"))
            add_fact(reader, kind->columns[i], row->cells[i]);
    add_origin(reader, row->registration);
    return TALLY_OK;
}

static enum tally_err read_model(struct profile_reader *reader)
{
    struct cli *cli = reader->cli;
    struct profile *profile = reader->profile;
    const struct catalog_query query = {.subject = profile->subject, .with_serving = true};
    struct catalog catalog;

    TRY(catalog_read(cli->cluster, &query, region_arena(cli->region), &catalog, &reader->diag));
    const struct catalog_model *model = MAP_GET(&catalog.models, profile->subject);

    add_member(reader, "state", catalog_model_state(model));
    add_member(reader, "tier", model->tier);
    add_fact(reader, "owner", text_last_segment(model->owner));
    add_fact(reader, "versions", region_printf(cli->region, "%zu", model->versions_count));
    out_set_text(profile->json, "owner", model->owner);
    out_put(profile->json, "versions", out_json_number(model->versions_count));
    for (size_t i = 0; i < catalog.environments.count; i++) {
        const size_t count = model->summaries[i].must_stop.count;

        if (count > 0)
            add_fact(reader, "warning",
                     region_printf(cli->region,
                                   "versions that serve in %s but may not run: %zu",
                                   catalog.environments.items[i], count));
    }
    profile->next =
        region_printf(cli->region, "tally list %s", text_last_segment(model->subject));
    return TALLY_OK;
}

static enum tally_err read_policy(struct profile_reader *reader)
{
    struct cli *cli = reader->cli;
    struct profile *profile = reader->profile;
    struct arena *arena = region_arena(cli->region);
    const struct history_event *first = nullptr;
    struct history_policy now;
    struct history all;
    bool is_in_force = false;
    uint64_t newest = 0;

    TRY(history_policies(cli->cluster, arena, &all, &reader->diag));
    TRY(history_policy_now(cli->cluster, arena, &now, &reader->diag));
    for (uint32_t i = 0; i < all.count; i++) {
        const struct event *event = &all.events[i].event;

        if (!text_same(event->subject, profile->subject)) continue;
        if (first == nullptr) first = &all.events[i];
        newest = event->policy_published.version;
        is_in_force |= newest == now.version;
    }
    if (first == nullptr) return TALLY_OK;
    const unsigned long long version = is_in_force ? now.version : newest;

    profile->json = listing_item_json(cli->region, profile->subject, first);
    out_put(profile->json, "in_force", json_boolean(is_in_force));
    out_put(profile->json, "version", out_json_number(version));
    add_fact(reader, "state", is_in_force ? "in force" : "not in force");
    add_fact(reader, "version", region_printf(cli->region, "%llu", version));
    add_origin(reader, first);
    profile->next = region_printf(cli->region, "tally policy explain --version=%llu", version);
    return TALLY_OK;
}

static enum tally_err add_fields(struct profile_reader *reader, const struct event *event)
{
    struct event_value values[FIELDS_MAX];
    struct region *region = reader->cli->region;
    uint32_t count = 0;

    TRY(event_values(event->bytes, region_arena(region), values, FIELDS_MAX, &count));
    for (uint32_t i = 0; i < count; i++) {
        const struct event_value *value = &values[i];
        const bool is_time = text_ends(value->name, "_ms");

        if (value->text != nullptr)
            add_fact(reader, value->name, value->text);
        else if (is_time && value->number != 0)
            add_fact(reader,
                     region_printf(region, "%.*s", (int)strlen(value->name) - 3, value->name),
                     region_strdup(region, OUT_TIME_MS(value->number)));
    }
    return TALLY_OK;
}

static bool is_own(void *profile, const struct history_event *item)
{
    return text_same(item->event.subject, ((const struct profile *)profile)->subject);
}

/* Reads the events that begin and end the subject's life. */
static enum tally_err read_life(struct profile_reader *reader, enum event_subject_kind kind,
                                struct history *ret_life)
{
    enum event_type types[EVENT_TYPES_COUNT + 1] = {};
    size_t count = 0;

    for (size_t i = 0; i < EVENT_TYPES_COUNT; i++) {
        const struct event_type_info *info = event_types[i];

        if (info->effect != EFFECT_NONE && info->effect != EFFECT_RETRACTS &&
            event_subject_fits(info->subject, kind))
            types[count++] = info->type;
    }
    return history_read_types(reader->cli->cluster, reader->profile->subject, types,
                              region_arena(reader->cli->region), ret_life, &reader->diag);
}

static enum tally_err read_other(struct profile_reader *reader, enum event_subject_kind kind)
{
    struct profile *profile = reader->profile;
    struct region *region = reader->cli->region;
    const struct history_event *first = nullptr, *last = nullptr;
    struct history life;

    TRY(read_life(reader, kind, &life));
    for (uint32_t i = 0; i < life.count; i++) {
        if (!is_own(profile, &life.events[i])) continue;
        last = &life.events[i];
        if (first == nullptr) first = last;
    }
    if (first == nullptr) return TALLY_OK;
    profile->json = listing_item_json(region, profile->subject, first);
    if (kind == SUBJECT_MODEL) {
        TRY(read_model(reader));
    } else if (kind == SUBJECT_RECIPE) { /* it can also expire, or lose its approvals */
        profile->next =
            region_printf(region, "tally recipe show %s", text_last_segment(profile->subject));
    } else if (kind != SUBJECT_LEDGER) {
        /* The name of a type ends with a participle, as in run.completed. */
        add_member(reader, "state", strchr(event_type_name(last->event.type), '.') + 1);
        TRY(add_fields(reader, &first->event));
    }
    add_origin(reader, first);
    return TALLY_OK;
}

/* ---- the profile ---- */

static enum tally_err read_latest(struct profile_reader *reader)
{
    struct profile *profile = reader->profile;
    const struct history_search search = {.subject = profile->subject};
    json_t *records = json_array();

    out_put(profile->json, "latest_records", json_incref(records));
    const enum tally_err err =
        search_add(reader->cli->cluster, &search, LATEST_MAX, region_arena(reader->cli->region),
                   &profile->latest, &profile->has_earlier, &reader->diag);

    for (uint32_t i = 0; i < profile->latest.count; i++) {
        const struct history_event *item = &profile->latest.events[i];

        out_push_pack(records, "{s:o, s:o, s:s, s:s, s:s?, s:o}", "index",
                      out_json_number(item->index), "time", out_json_time(item->time_ms),
                      "type", event_type_name(item->event.type), "subject", item->event.subject,
                      "by", text_or_null(item->event.actor), "event",
                      out_json_hash(item->event.hash.bytes));
    }
    json_decref(records);
    return err;
}

enum tally_err profile_read(struct cli *cli, const char *subject, struct profile *ret_profile)
{
    const enum event_subject_kind kind = event_subject_kind(subject, nullptr);
    const struct listing_kind *listed = listing_kind_of(kind);
    struct profile_reader reader = {cli, ret_profile, {""}};
    enum tally_err err = TALLY_OK;

    *ret_profile = (struct profile){.subject = subject};
    if (listed != nullptr)
        TRY(cluster_tolerate(cli->cluster, read_row(&reader, listed)));
    else
        err = kind == SUBJECT_POLICY ? read_policy(&reader) : read_other(&reader, kind);
    if (cluster_tolerate(cli->cluster, err) == TALLY_OK) err = read_latest(&reader);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &reader.diag);
    if (ret_profile->json != nullptr || cluster_rehearses(cli->cluster)) return TALLY_OK;
    return known_refuse(cli, subject);
}

void profile_close(struct profile *profile)
{
    json_decref(profile->json);
}

void profile_print_facts(struct cli *cli, const struct profile *profile)
{
    cli_line(cli, "subject", "%s", profile->subject);
    for (size_t i = 0; i < profile->facts_count; i++) {
        const struct profile_fact *fact = &profile->facts[i];

        cli_line(cli, fact->label, "%s%s", fact->text,
                 text_same(fact->label, "state") ? " (unverified)" : "");
    }
}

void profile_print_records(struct cli *cli, const struct profile *profile)
{
    json_t *rows = json_array();

    for (uint32_t i = 0; i < profile->latest.count; i++) {
        const struct history_event *item = &profile->latest.events[i];
        const struct event *event = &item->event;
        const bool is_below =
            event->type != EVENT_LEDGER_GENESIS && !text_same(event->subject, profile->subject);

        out_push_pack(rows, "[oso]", json_sprintf("%llu", (unsigned long long)item->index),
                      OUT_TIME_S(item->time_ms / 1000),
                      json_sprintf("%s%s%s by %s", event_type_name(event->type),
                                   is_below ? " " : "",
                                   is_below ? known_short(cli->region, event->subject) : "",
                                   text_last_segment(out_actor(event->actor))));
    }
    out_table(cli->output, profile->has_earlier ? "latest" : "records", rows);
    if (profile->next != nullptr)
        cli_next(cli, "%s", profile->next);
    else if (profile->has_earlier)
        cli_next(cli, "tally log %s", profile->subject);
}
