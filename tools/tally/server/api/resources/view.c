/* The functions with which resources read the state and build their items. */
#include <jansson.h>

#include "crypto/hash.h"
#include "server/api/resources/resource.h"
#include "status/answer.h"

enum { SCAN_WORK = 4, RECORD_WORK = 50 }; /* in reads of an entry */

const char *view_filter(const struct view *view, const char *name)
{
    return json_string_value(json_object_get(view->filters, name));
}

bool view_wants(const struct view *view, const char *name, const char *value)
{
    const char *wanted = view_filter(view, name);

    return wanted == NULL || (value != NULL && strcmp(wanted, value) == 0);
}

enum tally_err view_accept(struct view *view, json_t *members, enum tally_err err)
{
    view->item = members;
    return err == TALLY_OK && members == NULL ? TALLY_E_NO_MEMORY : err;
}

struct scan {
    struct arena *arena;
    size_t skipped; /* bytes of each key */
    struct view_keys keys;
    bool no_memory;
};

static bool add_key(void *context, struct bytes key, struct bytes value)
{
    struct scan *scan = context;
    struct view_keys *keys = &scan->keys;
    const struct bytes rest =
        arena_copy(scan->arena, bytes_of(key.data + scan->skipped, key.size - scan->skipped));

    (void)value;
    keys->items = arena_grow(scan->arena, keys->items, keys->count, sizeof *keys->items);
    scan->no_memory = keys->items == NULL || rest.data == NULL;
    if (!scan->no_memory) keys->items[keys->count++] = rest;
    return !scan->no_memory;
}

enum tally_err view_keys(struct view *view, char tag, struct bytes prefix,
                         struct view_keys *ret_keys)
{
    struct scan scan = {.arena = view->entries.arena, .skipped = 1 + prefix.size};
    struct entry_key first;

    view->work += SCAN_WORK;
    entry_key_make(tag, prefix.data, prefix.size, &first);
    const enum tally_err err = replay_scan(view->replay, bytes_of(first.data, first.size),
                                           add_key, &scan, &view->call->diag);

    *ret_keys = scan.no_memory ? (struct view_keys){0} : scan.keys;
    return scan.no_memory ? TALLY_E_NO_MEMORY : err;
}

enum tally_err view_record(struct view *view, uint64_t index, struct replay_item *ret_record)
{
    view->work += RECORD_WORK;
    return mirror_record(view->reader, index, view->entries.arena, ret_record,
                         &view->call->diag);
}

enum tally_err view_answer(struct view *view, struct eligibility_question question,
                           struct tally_answer *ret_answer)
{
    struct eligibility found;

    question.time_ms = view->checker.govern.time_ms;
    const enum tally_err err = eligibility_answer(&view->entries, &question, &found);

    if (err == TALLY_OK) *ret_answer = found.answer;
    return err;
}

/* ---- JSON ---- */

json_t *resource_text(struct bytes text)
{
    return text.size == 0 ? json_null() : json_stringn((const char *)text.data, text.size);
}

json_t *resource_time(uint64_t time_ms)
{
    return time_ms == 0 ? json_null() : out_json_time(time_ms);
}

json_t *resource_hash(const struct tally_hash *hash)
{
    return hash_is_zero(hash) ? json_null() : out_json_hex(hash->bytes, sizeof hash->bytes);
}

json_t *resource_answer(const struct tally_answer *answer)
{
    json_t *approvers = json_array();
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < answer->check.approvers_count; i++)
        err = resource_append(approvers, json_string(answer->check.approvers[i]), err);
    json_t *object = json_pack("{s:b, s:o}", "may_run", answer->check.answer == TALLY_OK,
                               "approvers", approvers);

    if (err == TALLY_OK) return answer_add_json(object, answer);
    json_decref(object);
    return NULL;
}

enum tally_err resource_append(json_t *list, json_t *value, enum tally_err err)
{
    if (err == TALLY_OK)
        return json_array_append_new(list, value) == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
    json_decref(value);
    return err;
}
