/* Gives access to the values of a JSON document one level at a time, so that large parts that
 * nobody needs take no memory. It accepts the bare NaN and Infinity that Python writes. */
#include <stdlib.h>

#include "artifact/results/reader.h"

/* Each level of nesting is another pass over its content. */
static const uint64_t scanned_max = 3 * (uint64_t)RESULTS_UNPACKED_SIZE_MAX;

static int compare_keys(const void *a, const void *b)
{
    return strcmp(((const struct element *)a)->key, ((const struct element *)b)->key);
}

static const char *decode(struct reader *reader, struct bytes written)
{
    if (written.size == 0) return "";
    uint8_t *text = reader_allocated(reader, arena_alloc(reader->arena, written.size + 1));

    if (text == NULL) return "";
    text[json_string_decode(written, text)] = '\0';
    return (const char *)text;
}

static void fail_syntax(struct reader *reader, const struct json_scan *scan)
{
    size_t line = 1;

    for (size_t i = 0; i < scan->at && i < scan->size; i++)
        line += scan->data[i] == '\n' ? 1 : 0;
    if (!bytes_utf8(scan->data, scan->size))
        reader_fail(reader, TALLY_E_INVALID, "it is not valid UTF-8; save it as UTF-8");
    reader_fail(reader, TALLY_E_INVALID, "it is not valid JSON: %s line %zu",
                scan->depth >= JSON_SCAN_DEPTH ? "it is nested too deeply in"
                : scan->at >= scan->size       ? "it ends too early, in"
                                               : "there is a syntax error in",
                line);
}

void element_sort(struct elements object)
{
    if (object.count > 0) qsort(object.items, object.count, sizeof *object.items, compare_keys);
}

static void sort_members(struct reader *reader, struct elements object)
{
    element_sort(object);
    for (uint32_t i = 1; i < object.count; i++)
        if (compare_keys(&object.items[i - 1], &object.items[i]) == 0)
            reader_fail(reader, TALLY_E_INVALID,
                        "an object has the key '%.128s' twice; keep one of them",
                        object.items[i].key);
}

struct elements element_open_document(struct reader *reader, struct bytes json)
{
    struct json_scan scan = json_scan(json);
    struct elements values = {0};
    struct json_item item;

    scan.python = true;
    reader->scanned += json.size;
    if (reader->scanned > scanned_max)
        reader_fail(reader, TALLY_E_TOO_LARGE, "it has too much deeply nested JSON");
    const enum json_kind outer = json_scan_next(&scan, &item);
    bool valid = outer == JSON_KIND_OBJECT || outer == JSON_KIND_ARRAY;

    while (valid && reader->err == TALLY_OK && json_scan_next(&scan, &item) != JSON_KIND_END) {
        const size_t after_bracket = scan.at;

        valid = !scan.bad && json_scan_skip(&scan, &item);
        values.items =
            reader_allocated(reader, arena_grow(reader->arena, values.items, values.count,
                                                sizeof(struct element)));
        if (!valid || values.items == NULL) break;
        if (item.kind == JSON_KIND_OBJECT || item.kind == JSON_KIND_ARRAY)
            item.text = bytes_of(json.data + after_bracket - 1, scan.at - after_bracket + 1);
        values.items[values.count++] =
            (struct element){item.kind, decode(reader, item.key), item.text};
    }
    if (reader->err == TALLY_OK && (!valid || json_scan_next(&scan, &item) != JSON_KIND_DONE))
        fail_syntax(reader, &scan);
    if (reader->err == TALLY_OK && outer == JSON_KIND_OBJECT) sort_members(reader, values);
    return reader->err == TALLY_OK ? values : (struct elements){0};
}

struct elements element_open(struct reader *reader, struct element value)
{
    return value.kind == JSON_KIND_OBJECT || value.kind == JSON_KIND_ARRAY
               ? element_open_document(reader, value.text)
               : (struct elements){0};
}

uint32_t element_index(struct elements object, const char *key)
{
    const struct element wanted = {.key = key};
    const struct element *found =
        object.count == 0
            ? NULL
            : bsearch(&wanted, object.items, object.count, sizeof wanted, compare_keys);

    return found == NULL ? object.count : (uint32_t)(found - object.items);
}

struct element element_get(struct elements object, const char *key)
{
    const uint32_t index = element_index(object, key);

    return index < object.count ? object.items[index] : (struct element){0};
}

struct elements element_enter(struct reader *reader, struct elements object, const char *key)
{
    return element_open(reader, element_get(object, key));
}

const char *element_text(struct reader *reader, struct element value)
{
    return value.kind == JSON_KIND_STRING || value.kind == JSON_KIND_NUMBER
               ? decode(reader, value.text)
               : "";
}

uint64_t element_count(struct reader *reader, struct elements object, const char *key)
{
    return strtoull(element_text(reader, element_get(object, key)), NULL, 10);
}

bool element_is_set(struct element value)
{
    return value.kind != JSON_KIND_BAD && value.kind != JSON_KIND_NULL &&
           value.kind != JSON_KIND_FALSE;
}

void element_hash_text(struct hash_state *state, const char *text)
{
    hash_update(state, text, strlen(text) + 1);
}

/* Python writes a function as "<function f at 0x7f3a5c>", with a new address in each run. */
static void hash_string(struct hash_state *state, const char *text)
{
    for (const char *at; (at = strstr(text, " at 0x")) != NULL;) {
        const char *end = at + 6 + strspn(at + 6, "0123456789abcdefABCDEF");

        hash_update(state, text, (size_t)((*end == '>' ? at : end) - text));
        text = end;
    }
    element_hash_text(state, text);
}

static void hash_items(struct reader *reader, struct hash_state *state, struct element value,
                       const char *without)
{
    const struct elements items = element_open(reader, value);
    const bool is_object = value.kind == JSON_KIND_OBJECT;

    hash_update(state, is_object ? "{" : "[", 1);
    for (uint32_t i = 0; i < items.count; i++) {
        const struct element item = items.items[i];

        if (is_object && (item.kind == JSON_KIND_NULL || reader_word_in(without, item.key)))
            continue;
        if (is_object) {
            hash_update(state, "k", 1);
            element_hash_text(state, item.key);
        }
        element_hash(reader, state, item, without);
    }
    hash_update(state, is_object ? "}" : "]", 1);
}

void element_hash(struct reader *reader, struct hash_state *state, struct element value,
                  const char *without)
{
    enum results_number kind;
    char number[NUMBER_TEXT_SIZE];
    const char *text = element_text(reader, value);

    if (value.kind == JSON_KIND_OBJECT || value.kind == JSON_KIND_ARRAY) {
        hash_items(reader, state, value, without);
    } else if (value.kind == JSON_KIND_STRING) {
        hash_update(state, "s", 1);
        hash_string(state, text);
    } else if (value.kind == JSON_KIND_NUMBER) {
        hash_update(state, "d", 1);
        element_hash_text(state, number_parse(text, &kind, number) ? number : text);
    } else {
        hash_update(state,
                    value.kind == JSON_KIND_TRUE    ? "t"
                    : value.kind == JSON_KIND_FALSE ? "f"
                                                    : "n",
                    1);
    }
}

void element_digest(struct reader *reader, struct element value, struct tally_hash *ret_digest)
{
    struct hash_state state;

    hash_begin(&state);
    element_hash(reader, &state, value, "");
    hash_finish(&state, ret_digest);
}

bool element_equal(struct reader *reader, struct element a, struct element b)
{
    struct tally_hash first, second;

    element_digest(reader, a, &first);
    element_digest(reader, b, &second);
    return hash_equal(&first, &second);
}

void element_hash_members(struct reader *reader, struct hash_state *state,
                          struct elements object, const char *keys, const char *without)
{
    for (uint32_t i = 0; i < object.count; i++) {
        const struct element item = object.items[i];

        if (item.kind == JSON_KIND_NULL || !reader_word_in(keys, item.key)) continue;
        element_hash_text(state, item.key);
        element_hash(reader, state, item, without);
    }
    element_hash_text(state, "");
}

static int compare_digests(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct tally_hash));
}

void element_hash_set(struct hash_state *state, struct tally_hash *digests, uint32_t count)
{
    if (count > 0) qsort(digests, count, sizeof *digests, compare_digests);
    for (uint32_t i = 0; i < count; i++)
        if (i == 0 || !hash_equal(&digests[i - 1], &digests[i]))
            hash_update(state, digests[i].bytes, sizeof digests[i].bytes);
}
