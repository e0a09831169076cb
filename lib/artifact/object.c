#include "artifact/object.h"

#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/limits.h"
#include "base/text/lines.h"
#include "base/text/text.h"

enum { EXPONENT_MAX = 1000000 };

/* ---- members ------------------------------------------------------------------------- */

struct json_scan object_scan(struct bytes json)
{
    struct json_scan scan = json_scan(json);

    scan.python = true; /* the programs that write these files use Python */
    return scan;
}

const char *object_string(struct bytes written, struct arena *arena)
{
    char *text = arena_alloc(arena, written.size + 1);

    if (text != NULL) text[json_string_decode(written, (uint8_t *)text)] = '\0';
    return text;
}

const char *object_repeated(const char **names, uint32_t count)
{
    qsort(names, count, sizeof *names, text_compare);
    for (uint32_t i = 1; i < count; i++)
        if (strcmp(names[i - 1], names[i]) == 0) return names[i];
    return NULL;
}

bool object_next(struct json_scan *scan, struct json_item *ret_item)
{
    const enum json_kind kind = json_scan_next(scan, ret_item);
    const size_t start = scan->at - 1; /* of a container */

    if (kind == JSON_KIND_BAD || kind == JSON_KIND_END || !json_scan_skip(scan, ret_item))
        return false;
    if (kind == JSON_KIND_OBJECT || kind == JSON_KIND_ARRAY)
        ret_item->text = bytes_of(scan->data + start, scan->at - start);
    return true;
}

static enum tally_err no_object(const struct json_scan *scan, struct tally_diag *diag)
{
    struct bytes text = bytes_of(scan->data, scan->size);
    int line = 1;

    if (lines_utf8(&text, diag) != TALLY_OK) return TALLY_E_MALFORMED;
    for (size_t i = 0; i < scan->at; i++) line += scan->data[i] == '\n' ? 1 : 0;
    if (text.size < scan->size) /* the programs that load it would also fail */
        tally_diag_set(diag,
                       "the file begins with a byte order mark; save it as UTF-8 without one");
    else
        tally_diag_set(diag, "line %d: %s", line,
                       scan->bad ? "the text is not valid JSON"
                                 : "the text must be a single JSON object");
    return TALLY_E_MALFORMED;
}

enum tally_err object_read(struct bytes json, struct arena *arena, struct object *ret_object,
                           struct tally_diag *diag)
{
    struct object object = {.arena = arena};
    struct json_scan scan = object_scan(json), again;
    struct json_item item;
    const char *twice;

    if (json_scan_next(&scan, &item) != JSON_KIND_OBJECT) return no_object(&scan, diag);
    again = scan;
    while (object_next(&scan, &item)) object.count++;
    if (json_scan_next(&scan, &item) != JSON_KIND_DONE) return no_object(&scan, diag);
    object.members = arena_zalloc(arena, object.count, sizeof *object.members);
    const char **names = arena_zalloc(arena, object.count, sizeof *names);

    if (object.members == NULL || names == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; object_next(&again, &item); i++) {
        names[i] = object_string(item.key, arena);
        if (names[i] == NULL) return TALLY_E_NO_MEMORY;
        object.members[i] = (struct member){names[i], item.kind, item.text, false};
    }
    twice = object_repeated(names, object.count);
    if (twice != NULL)
        return fail(diag, TALLY_E_MALFORMED, "the key '%.80s' appears twice", twice);
    *ret_object = object;
    return TALLY_OK;
}

struct member *object_find(const struct object *object, const char *name)
{
    for (uint32_t i = 0; i < object->count; i++)
        if (strcmp(object->members[i].name, name) == 0)
            return object->members[i].kind == JSON_KIND_NULL ? NULL : &object->members[i];
    return NULL;
}

enum tally_err object_child(const struct object *object, const char *name,
                            struct object *ret_child)
{
    struct member *member = object_find(object, name);

    if (member == NULL || member->kind != JSON_KIND_OBJECT) return TALLY_E_MALFORMED;
    member->taken = true;
    return object_read(member->text, object->arena, ret_child, NULL);
}

bool object_has(const struct object *object, const char *name, enum json_kind kind)
{
    const struct member *member = object_find(object, name);

    return member != NULL && member->kind == kind;
}

/* ---- numbers ------------------------------------------------------------------------- */

/* Parse the exponent after the digits: "", "e5" or "E-05". Returns false if it exceeds
 * EXPONENT_MAX. */
static bool exponent_of(struct bytes text, size_t at, int64_t *ret_exponent)
{
    bool negative = false;

    *ret_exponent = 0;
    if (at == text.size) return true;
    at++; /* e or E */
    if (text.data[at] == '+' || text.data[at] == '-') negative = text.data[at++] == '-';
    for (; at < text.size; at++) {
        *ret_exponent = *ret_exponent * 10 + (text.data[at] - '0');
        if (*ret_exponent > EXPONENT_MAX) return false;
    }
    if (negative) *ret_exponent = -*ret_exponent;
    return true;
}

/* A JSON number, exactly; not found when it has too many digits for 64 bits, or is NaN or
 * infinite. */
static struct object_number decimal_of(struct bytes text)
{
    const bool negative = text.size > 0 && text.data[0] == '-';
    struct object_number decimal = {0};
    int64_t value = 0, exponent = 0, zeros = 0, fraction = 0;
    bool after_point = false;
    size_t at = negative ? 1 : 0;

    if (at == text.size || text.data[at] > '9') return decimal;
    for (; at < text.size && text.data[at] != 'e' && text.data[at] != 'E'; at++) {
        if (text.data[at] == '.') {
            after_point = true;
            continue;
        }
        if (after_point) fraction++;
        zeros++;
        if (text.data[at] == '0') continue;
        if (value == 0) zeros = 0; /* leading zeros */
        for (; zeros > 0; zeros--)
            if (ckd_mul(&value, value, 10)) return decimal;
        if (ckd_add(&value, value, text.data[at] - '0')) return decimal;
    }
    if (!exponent_of(text, at, &exponent)) return decimal;
    decimal.found = true;
    if (value == 0) return decimal;
    exponent += zeros - fraction;
    decimal.value = negative ? -value : value;
    decimal.exponent = (int32_t)exponent;
    for (; exponent > 0; exponent--)
        if (ckd_mul(&value, value, 10)) return decimal;
    decimal.value = negative ? -value : value;
    if (decimal.exponent > 0) decimal.exponent = 0;
    return decimal;
}

struct object_number object_number(const struct object *object, const char *name)
{
    struct member *member = object_find(object, name);
    struct object_number decimal = {0};
    struct json_item item;

    if (member == NULL) return decimal;
    if (member->kind == JSON_KIND_STRING) {
        struct json_scan scan = json_scan(member->text);

        if (json_scan_next(&scan, &item) == JSON_KIND_NUMBER) decimal = decimal_of(item.text);
        if (json_scan_next(&scan, &item) != JSON_KIND_DONE) decimal.found = false;
    } else if (member->kind == JSON_KIND_NUMBER) {
        decimal = decimal_of(member->text);
    }
    member->taken = decimal.found;
    return decimal.found ? decimal : (struct object_number){0};
}

uint32_t object_whole(const struct object *object, const char *name)
{
    const struct object_number rank = object_number(object, name);
    struct member *member = object_find(object, name);

    if (rank.exponent == 0 && rank.value > 0 && rank.value <= UINT32_MAX)
        return (uint32_t)rank.value;
    if (member != NULL) member->taken = false;
    return 0;
}

/* ---- other values -------------------------------------------------------------------- */

const char *object_text(const struct object *object, const char *name)
{
    struct member *member = object_find(object, name);
    const char *text;

    if (member == NULL || member->kind != JSON_KIND_STRING) return "";
    text = object_string(member->text, object->arena);
    if (text == NULL || strlen(text) > LIMIT_TEXT_SIZE) return "";
    member->taken = true;
    return text;
}

enum object_choice object_choice(const struct object *object, const char *name)
{
    struct member *member = object_find(object, name);

    if (member == NULL || (member->kind != JSON_KIND_TRUE && member->kind != JSON_KIND_FALSE))
        return OBJECT_UNSAID;
    member->taken = true;
    return member->kind == JSON_KIND_TRUE ? OBJECT_YES : OBJECT_NO;
}

/* The set is empty unless the member is a list of strings of 1 to LIMIT_TEXT_SIZE bytes. */
struct object_set object_set(const struct object *object, const char *name)
{
    struct member *member = object_find(object, name);
    const char **texts = NULL;
    uint32_t count = 0, unique = 0;
    struct json_item item;

    if (member == NULL || member->kind != JSON_KIND_ARRAY) return (struct object_set){0};
    struct json_scan scan = object_scan(member->text);

    (void)json_scan_next(&scan, &item);
    while (json_scan_next(&scan, &item) == JSON_KIND_STRING) {
        const char *text = object_string(item.text, object->arena);

        if (text == NULL || text[0] == '\0' || strlen(text) > LIMIT_TEXT_SIZE ||
            ARENA_APPEND(object->arena, texts, count, text) != TALLY_OK)
            break;
    }
    if (count == 0 || item.kind != JSON_KIND_END) return (struct object_set){0};
    qsort(texts, count, sizeof *texts, text_compare);
    for (uint32_t i = 0; i < count; i++) {
        if (unique == 0 || strcmp(texts[unique - 1], texts[i]) != 0) texts[unique++] = texts[i];
    }
    member->taken = true;
    return (struct object_set){unique, texts};
}
