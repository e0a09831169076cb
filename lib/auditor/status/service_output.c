#include "auditor/status/service_output.h"

#include <jansson.h>

#include "base/text/text.h"
#include "client/read/confirmation_output.h"
#include "ledger/views/service_words.h"
#include "output/out.h"

/* ---- JSON ---- */

static void put_end(json_t *object, const struct service_period *period)
{
    const bool has_ended = period->end != SERVICE_NOT_ENDED;
    const char *successor = period->successor == NULL ? NULL : period->successor->version;
    char why[SERVICE_TEXT_SIZE];

    out_put(object, "until", out_json_time_or_null(period->until.time_ms));
    out_put(object, "until_index",
            has_ended ? out_json_number(period->until.index) : json_null());
    out_put_pack(object, "ended", "s?", text_or_null(service_end_words[period->end]));
    out_put_pack(object, "cause", "s?", service_cause_word(period->cause));
    out_put_pack(object, "successor", "s?", successor);
    out_put_pack(object, "why", "s?", service_end_text(period, why));
}

static json_t *item_json(const struct service_item *item)
{
    const struct service_period *period = item->period;
    json_t *object = json_object();

    out_put_pack(object, "version", "s?", period->version);
    out_put(object, "version_inferred", json_boolean(period->is_inferred));
    out_put(object, "endpoint", json_string(period->endpoint));
    out_put(object, "environment", json_string(item->environment));
    out_put(object, "deployment", json_string(period->deployment));
    out_put(object, "manifest_root", out_json_hash(period->manifest_root.bytes));
    out_put(object, "from", out_json_time(period->from.time_ms));
    out_put(object, "from_index", out_json_number(period->from.index));
    out_put(object, "began", json_string(service_start_words[period->start]));
    put_end(object, period);
    return object;
}

json_t *service_page_json(const struct service_page *page)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < page->count; i++)
        list = out_extended(list, item_json(&page->items[i]));
    return list;
}

static json_t *undeployed_json(const struct undeployed_item *item)
{
    const struct undeployed_period *period = item->period;
    const bool is_alias = period->kind == UNDEPLOYED_ALIAS;
    const bool has_ended = period->end != UNDEPLOYED_NOT_ENDED;
    json_t *object = json_object();
    char text[SERVICE_TEXT_SIZE];

    out_put(object, "undeployed", json_string(undeployed_kind_words[period->kind]));
    out_put_pack(object, "version", "s?", item->version);
    out_put_pack(object, "endpoint", "s?", is_alias ? NULL : period->subject);
    out_put_pack(object, "alias", "s?", is_alias ? undeployed_place_text(period, text) : NULL);
    out_put(object, "environment", json_string(item->environment));
    out_put(object, "manifest_root", out_json_hash(period->manifest_root.bytes));
    out_put(object, "replicas", is_alias ? json_null() : out_json_number(period->replicas));
    out_put(object, "from", out_json_time(period->from.time_ms));
    out_put(object, "from_index", out_json_number(period->from.index));
    out_put(object, "until", out_json_time_or_null(period->until.time_ms));
    out_put(object, "until_index",
            has_ended ? out_json_number(period->until.index) : json_null());
    out_put_pack(object, "ended", "s?", text_or_null(undeployed_end_words[period->end]));
    out_put_pack(object, "successor", "s?", period->successor);
    out_put_pack(object, "why", "s?", undeployed_end_text(period, text));
    (void)confirmation_put_json(object, item->confirmation);
    return object;
}

json_t *undeployed_page_json(const struct undeployed_page *page)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < page->count; i++)
        list = out_extended(list, undeployed_json(&page->items[i]));
    return list;
}

/* ---- text ---- */

static json_t *cells_of(const struct service_period *period)
{
    char name[SERVICE_TEXT_SIZE], why[SERVICE_TEXT_SIZE];
    json_t *cells = json_pack("[sss]", service_name_text(period, name), period->endpoint,
                              OUT_TIME_S(period->from.time_ms / 1000));

    if (period->end == SERVICE_NOT_ENDED) {
        out_push(cells, json_string("still live"));
    } else {
        out_push(cells, json_string(OUT_TIME_S(period->until.time_ms / 1000)));
        out_push(cells, json_string(service_end_text(period, why)));
    }
    return cells;
}

void service_page_print(struct output *output, const struct service_page *page)
{
    if (page->count == 0) return;
    json_t *table = json_pack("[[sssss]]", "VERSION", "AT", "FROM", "UNTIL", "WHY IT ENDED");

    for (uint32_t i = 0; i < page->count; i++) out_push(table, cells_of(page->items[i].period));
    out_table(output, "service", table);
    if (page->next != 0)
        out_line(output, "", "older periods are omitted; see 'tally report live --periods'");
}

void service_page_print_stops(struct output *output, const struct service_page *page,
                              const struct observed_periods *observed)
{
    for (uint32_t i = 0; observed != NULL && i < page->count; i++) {
        const struct service_period *period = page->items[i].period;
        const uint64_t since_ms =
            undeployed_stopped_since(observed, period->endpoint, &period->manifest_root);
        char name[SERVICE_TEXT_SIZE];

        if (period->end != SERVICE_NOT_ENDED || since_ms == 0) continue;
        out_line(output, "",
                 "%s at %s is observed stopped since %s (" OBSERVED_STOPPED_MEANS ")",
                 service_name_text(period, name), period->endpoint, OUT_TIME_MS(since_ms));
    }
}

static json_t *undeployed_cells(const struct undeployed_item *item)
{
    const struct undeployed_period *period = item->period;
    const struct service_period named = {.version = item->version,
                                         .manifest_root = period->manifest_root};
    const bool is_overdue = confirmation_is_overdue(item->confirmation);
    char name[SERVICE_TEXT_SIZE], place[SERVICE_TEXT_SIZE], why[SERVICE_TEXT_SIZE];
    json_t *cells =
        json_pack("[ss]", service_name_text(&named, name), undeployed_kind_words[period->kind]);

    out_pushf(cells, "%s in %s", undeployed_place_text(period, place), item->environment);
    out_push(cells, json_string(OUT_TIME_S(period->from.time_ms / 1000)));
    if (period->end == UNDEPLOYED_NOT_ENDED) {
        out_push(cells, json_string(is_overdue ? "unknown" : "still serving"));
        if (item->confirmation.count > 0)
            out_pushf(cells, "(%s)", CONFIRMATION_TEXT(item->confirmation));
    } else {
        out_push(cells, json_string(OUT_TIME_S(period->until.time_ms / 1000)));
        out_pushf(cells, "%s%s%s", undeployed_end_text(period, why),
                  is_overdue ? "; overdue by then, last confirmed " : "",
                  is_overdue ? OUT_TIME_S(item->confirmation.last.confirmed_ms / 1000) : "");
    }
    return cells;
}

void undeployed_page_print(struct output *output, const struct undeployed_page *page)
{
    const char *label = page->count == 0 ? "service" : "";

    if (page->count > 0) {
        json_t *table =
            json_pack("[[ssssss]]", "VERSION", "HOW", "AT", "FROM", "UNTIL", "WHY IT ENDED");

        for (uint32_t i = 0; i < page->count; i++)
            out_push(table, undeployed_cells(&page->items[i]));
        out_table(output, "service", table);
    }
    if (page->next != 0 || page->is_partial)
        out_line(output, label,
                 "periods of aliases and observations may be omitted; see "
                 "'tally report live --periods'");
}
