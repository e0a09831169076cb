#include "client/workflow/register/data_links.h"

#include <jansson.h>
#include <string.h>

#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"

static constexpr char SOURCES_FIELD[] = "derived_from";
static constexpr char SHARES_FIELD[] = "shares_files_with";
static constexpr char LICENCE_FIELD[] = "licence";

/* Texts are copied, because data_links_write() replaces the values that hold them. */
static enum tally_err copy_text(struct workflow_run *run, const char *text,
                                const char **ret_copy)
{
    const char *copy = arena_strdup(run->arena, text);

    if (copy == nullptr) return context_fail(run->context, TALLY_E_NO_MEMORY, nullptr);
    *ret_copy = copy;
    return TALLY_OK;
}

static enum tally_err read_list(struct workflow_run *run, const char *field,
                                struct event_subjects *ret_list)
{
    const json_t *array = json_object_get(run->payload, field);
    const uint32_t count = (uint32_t)json_array_size(array);
    const char **items = arena_zalloc(run->arena, count, sizeof *items);

    if (items == nullptr) return context_fail(run->context, TALLY_E_NO_MEMORY, nullptr);
    for (uint32_t i = 0; i < count; i++)
        TRY(copy_text(run, json_string_value(json_array_get(array, i)), &items[i]));
    *ret_list = (struct event_subjects){count, items};
    return TALLY_OK;
}

enum tally_err data_links_read(struct workflow_run *run, struct data_links *ret_links)
{
    const char *licence = text_or_null(out_text_in(run->payload, LICENCE_FIELD));
    struct data_links links = {};

    TRY(read_list(run, SOURCES_FIELD, &links.sources));
    TRY(read_list(run, SHARES_FIELD, &links.shares));
    if (licence != nullptr) TRY(copy_text(run, licence, &links.licence));
    *ret_links = links;
    return TALLY_OK;
}

enum tally_err data_links_write(struct workflow_run *run, const struct data_links *links)
{
    if (links->licence != nullptr)
        TRY(workflow_set(run, LICENCE_FIELD, json_string(links->licence)));
    if (links->sources.count > 0)
        TRY(workflow_set(run, SOURCES_FIELD, data_links_json(links->sources)));
    if (links->shares.count > 0)
        TRY(workflow_set(run, SHARES_FIELD, data_links_json(links->shares)));
    return TALLY_OK;
}

enum tally_err data_links_add(struct arena *arena, struct event_subjects *list,
                              const char *subject)
{
    uint32_t position = 0;

    while (position < list->count && strcmp(list->items[position], subject) < 0) position++;
    if (position < list->count && text_same(list->items[position], subject)) return TALLY_OK;

    const char **items = arena_zalloc(arena, list->count + 1, sizeof *items);
    const char *copy = arena_strdup(arena, subject);

    if (items == nullptr || copy == nullptr) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < position; i++) items[i] = list->items[i];
    items[position] = copy;
    for (uint32_t i = position; i < list->count; i++) items[i + 1] = list->items[i];
    *list = (struct event_subjects){list->count + 1, items};
    return TALLY_OK;
}

json_t *data_links_json(struct event_subjects list)
{
    json_auto_t *array = json_array();

    for (uint32_t i = 0; i < list.count; i++)
        if (json_array_append_new(array, json_string(list.items[i])) != 0) return nullptr;
    return json_incref(array);
}
