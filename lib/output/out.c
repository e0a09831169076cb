#include "output/out.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/text/inert.h"
#include "base/text/text.h"
#include "base/text/visible.h"
#include "crypto/pubkey.h"
#include "crypto/x509/issuer.h"
#include "formats/event/event.h"
#include "formats/event/feature.h"

enum { LINE_SIZE = 4096, LABEL_WIDTH = 10 };

json_t *out_extended(json_t *container, json_t *more)
{
    const int failed = json_is_array(container) ? json_array_append_new(container, more)
                                                : json_object_update_new(container, more);

    if (failed != 0) json_decref(container);
    return failed == 0 ? container : NULL;
}

json_t *out_json_texts(const char *const *texts, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++) out_push(list, json_string(texts[i]));
    return list;
}

json_t *out_json_time_or_null(uint64_t time_ms)
{
    return time_ms == 0 ? json_null() : out_json_time(time_ms);
}

/* Jansson escapes only the characters below a space, but a terminal acts on others too. */
void out_json_text(FILE *out, const char *text)
{
    struct bytes rest = text_bytes(text);

    while (rest.size > 0) {
        const char *at = (const char *)rest.data;
        const uint32_t c = inert_take(&rest);

        if (c < ' ' || c == INERT_INVALID || !inert_is_active(c)) continue;
        (void)fprintf(out, "%.*s\\u%04X", (int)(at - text), text, (unsigned)c);
        text = (const char *)rest.data;
    }
    (void)fputs(text, out);
}

enum tally_err out_json(struct output *output, struct json_t *object)
{
    const size_t form = output->json_lines ? JSON_COMPACT : JSON_INDENT(2);

    if (output->unconfirmed != NULL) out_put(object, "unconfirmed", json_true());
    if (output->trust != NULL) out_put(object, "trust_fingerprint", json_string(output->trust));
    char *text = object == NULL ? NULL : json_dumps(object, form);

    json_decref(object);
    if (text == NULL) return output_fail(output, TALLY_E_NO_MEMORY, NULL);
    out_json_text(output->out, text);
    (void)fputc('\n', output->out);
    free(text);
    return TALLY_OK;
}

void out_line(struct output *output, const char *label, const char *format, ...)
{
    char text[LINE_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (output->rewrite != NULL) output->rewrite(output->rewrite_context, text, sizeof text);
    (void)inert_copy(text_bytes(text), false, text);
    if (label != NULL)
        (void)fprintf(output->out, "%s%*s ", output_coloured(output->out, label),
                      (int)(LABEL_WIDTH - min_u64(LABEL_WIDTH, strlen(label))), "");
    (void)fprintf(output->out, "%s\n", text);
}

static size_t columns_of(const json_t *cell)
{
    return visible_columns(bytes_of(json_string_value(cell), json_string_length(cell)));
}

static void put_cell(struct text *text, const json_t *cell, size_t width)
{
    const size_t padding = width - (size_t)min_u64(width, columns_of(cell));

    text_put(text, "%s%*s", json_string_value(cell), (int)padding, "");
}

void out_table(struct output *output, const char *label, struct json_t *rows)
{
    size_t widths[LINE_SIZE / 2] = {0}; /* a line has no room for more columns */

    JSON_EACH (rows, row)
        for (size_t i = 0; i + 1 < min_u64(json_array_size(row), COUNT(widths)); i++)
            widths[i] = (size_t)max_u64(widths[i], columns_of(json_array_get(row, i)) + 2);
    JSON_EACH (rows, row) {
        char line[LINE_SIZE] = "";
        struct text text = text_begin(line, sizeof line);

        for (size_t i = 0; i < min_u64(json_array_size(row), COUNT(widths)); i++)
            put_cell(&text, json_array_get(row, i),
                     i + 1 < json_array_size(row) ? widths[i] : 0);
        out_line(output, row_at == 0 || label == NULL ? label : "", "%s",
                 json_is_string(row) ? json_string_value(row) : line);
    }
    json_decref(rows);
}

struct json_t *out_json_subject(const char *subject, const struct tally_subject_result *result)
{
    json_t *object = json_pack(
        "{s:s, s:o, s:o, s:o, s:o}", "subject", subject, "event_hash",
        out_json_hex(result->registered, 32), "head", out_json_hex(result->head, 32), "index",
        out_json_number(result->index), "events", out_json_number(result->events));

    if (result->has_manifest_root)
        out_put(object, "manifest_root", out_json_hex(result->manifest_root, 32));
    return object;
}

void out_put_authorities(json_t *all, const char *field, struct bytes certificates)
{
    char label[AUTHORITY_LABEL_SIZE];

    if (!authority_label(certificates, 0, label)) return;
    (void)json_object_set_new(all, field, json_array());
    for (size_t n = 0; authority_label(certificates, n, label); n++)
        (void)json_array_append_new(json_object_get(all, field), json_string(label));
}

void out_put_readers(json_t *all, const struct event *event)
{
    const bool changes = event->type == EVENT_READING_CHANGED;
    const char *field = changes ? "revoked" : "serials";

    if (!changes && event->type != EVENT_READER_REVOKED) return;
    const struct bytes serials = event->reading.revoked;

    if (changes) out_put_authorities(all, "authorities", event->reading.authorities);
    if (serials.size > 0) out_put(all, field, json_array());
    for (size_t at = 0; at + sizeof(uint64_t) <= serials.size; at += sizeof(uint64_t))
        out_append(all, field, out_json_hex(serials.data + at, sizeof(uint64_t)));
}

enum tally_err out_put_owner(void *context, const char *owner, struct bytes key)
{
    struct tally_hash id;

    pubkey_id(key, &id);
    out_put(context, OUT_HEX(id.bytes), json_string(owner));
    return TALLY_OK;
}

void requirement_print(struct output *output, bool required, uint32_t level)
{
    if (required)
        out_detail(output, "answers",
                   "must be verified (a check never accepts an unverified yes)");
    else if (level != 0 && !level_has(level, FEATURE_STATUS_PROOFS))
        out_line(output, "answers",
                 "unverified (feature level %u has no status proofs; run 'tally trust require' "
                 "after the upgrade to level %d)",
                 (unsigned)level, FEATURE_LEVEL(FEATURE_STATUS_PROOFS));
    else
        out_line(output, "answers",
                 "may be unverified (forbid that with 'tally trust require')");
}
