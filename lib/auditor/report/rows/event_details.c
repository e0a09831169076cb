#include "auditor/report/rows/event_details.h"

#include <jansson.h>

#include "base/count.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"
#include "output/out.h"
#include "program/allocated.h"

json_t *event_details_json(const struct replay_item *item)
{
    static const char *const envelope[] = {"artifacts", "refs", "commitments", "reason",
                                           "expected_head"};
    const struct event *event = &item->event;

    if (item->record.event.cut) return json_pack("{s:b}", "cut", true);
    struct region *scratch = region_open();
    json_t *whole = event_json_tree(item->record.event.event, region_arena(scratch));

    region_close(scratch);
    if (whole == NULL) return NULL;
    json_t *details = json_object();

    (void)json_object_update(details, json_object_get(whole, event_payload_name(event->type)));
    if (event->type == EVENT_LEDGER_GENESIS)
        out_put_authorities(details, "reader_authorities", event->genesis.reader_authorities);
    out_put_readers(details, event);
    for (size_t i = 0; i < COUNT(envelope); i++)
        (void)json_object_set(details, envelope[i], json_object_get(whole, envelope[i]));
    json_decref(whole);
    return details;
}

json_t *event_details_of(const struct event *event)
{
    return allocated(event_details_json(
        &(struct replay_item){.record.event.event = event->bytes, .event = *event}));
}

static const char *scalar_text(const json_t *value, struct region *region)
{
    if (json_is_string(value)) return region_strdup(region, json_string_value(value));
    if (json_is_integer(value))
        return region_printf(region, "%lld", (long long)json_integer_value(value));
    if (json_is_boolean(value)) return json_is_true(value) ? "true" : "false";
    return "";
}

/* The recursion is only as deep as the messages of proto/event.proto are nested. */
static void add_scalars(struct event_details *list, const char *path, json_t *value,
                        struct region *region)
{
    if (json_is_object(value)) {
        const char *dot = path[0] == '\0' ? "" : ".";
        const char *key;
        json_t *member;

        json_object_foreach(value, key, member)
        {
            add_scalars(list, region_printf(region, "%s%s%s", path, dot, key), member, region);
        }
    } else if (json_is_array(value)) {
        JSON_EACH (value, item)
            add_scalars(list, region_printf(region, "%s.%zu", path, item_at), item, region);
    } else {
        const struct event_detail detail = {path, scalar_text(value, region)};

        REGION_APPEND(region, list->items, list->count, detail);
    }
}

struct event_details event_details_list(const struct replay_item *item, struct region *region)
{
    json_t *details = allocated(event_details_json(item));
    struct event_details list = {.count = 0};

    add_scalars(&list, "", details, region);
    json_decref(details);
    return list;
}
