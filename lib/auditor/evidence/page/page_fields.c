/* Writes the fields of a record for a reader, from edition 2 on. The field rows
 * (event_fields.h) and the suffix of a field's name select the format, so a new event type or
 * field needs no code here. */
#include <ctype.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/compare/letters.h"
#include "auditor/evidence/page/html.h"
#include "auditor/evidence/page/page.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/event_fields.h"

enum { WORD_SIZE = 64, DIGITS_SIZE = 48, PLAIN_DIGITS_MAX = 15 };

/* ---- words ------------------------------------------------------------------------------- */

void page_word(FILE *to, const char *word)
{
    static const char *const spellings[][2] = {
        {"lora", "LoRA"},
        {"qlora", "QLoRA"},
        {"dora", "DoRA"},
        {"ia3", "IA3"},
        {"dpo", "DPO"},
        {"ppo", "PPO"},
        {"grpo", "GRPO"},
        {"slerp", "SLERP"},
        {"ties", "TIES"},
        {"dare", "DARE"},
        {"oms", "OpenSSF model signature"},
        {"in_toto", "in-toto statement"},
        {"slsa", "SLSA provenance"},
        {"cyclonedx", "CycloneDX bill of materials"},
        {"spdx", "SPDX bill of materials"},
        {"annex_iv", "Annex IV technical documentation"},
        {"dpia", "data protection impact assessment"},
        {"fria", "fundamental rights impact assessment"},
        {"conformity", "declaration or certificate of conformity"},
        {"within", "within the limits"},
        {"partly", "partly justified"},
    };
    char plain[WORD_SIZE];

    (void)snprintf(plain, sizeof plain, "%s", word);
    for (char *c = plain; *c != '\0'; c++) *c = (char)tolower((unsigned char)*c);
    for (size_t i = 0; i < COUNT(spellings); i++) {
        if (strcmp(plain, spellings[i][0]) != 0) continue;
        (void)fputs(spellings[i][1], to);
        return;
    }
    for (char *c = plain; *c != '\0'; c++)
        if (*c == '_' || *c == '.') *c = ' ';
    html_text(to, plain);
}

/* "energy" of energy_wh, "number of records" of records_count. The value states the unit. */
static void put_label(FILE *to, const char *name)
{
    static const char *const suffixes[][2] = {
        {"_ms", ""},         {"_ppm", ""}, {"_wh", ""}, {"_flop", ""}, {"_count", "number of "},
        {"_max", "maximum "}};
    size_t size = strlen(name);

    for (size_t i = 0; i < COUNT(suffixes); i++) {
        if (!text_ends(name, suffixes[i][0])) continue;
        (void)fputs(suffixes[i][1], to);
        size -= strlen(suffixes[i][0]);
    }
    for (size_t i = 0; i < size; i++) (void)fputc(name[i] == '_' ? ' ' : name[i], to);
    (void)fputs(": ", to);
}

/* ---- numbers ----------------------------------------------------------------------------- */

void page_count(FILE *to, uint64_t number)
{
    if (number >= 1000) page_count(to, number / 1000);
    (void)fprintf(to, number >= 1000 ? ",%03u" : "%u", (unsigned)(number % 1000));
}

void page_amount(FILE *to, uint64_t number, const char *unit)
{
    page_count(to, number);
    (void)fprintf(to, " %s%s", unit, number == 1 ? "" : "s");
}

void page_decimal(FILE *to, int64_t value, int64_t exponent)
{
    uint64_t magnitude = value < 0 ? 0 - (uint64_t)value : (uint64_t)value;
    char digits[DIGITS_SIZE];

    for (; magnitude != 0 && magnitude % 10 == 0; magnitude /= 10) exponent++;
    if (magnitude == 0) exponent = 0;
    const int size = snprintf(digits, sizeof digits, "%llu", (unsigned long long)magnitude);
    const int64_t whole = size + exponent; /* digits before the point */

    if (value < 0) (void)fputc('-', to);
    if (exponent >= 0 && whole <= PLAIN_DIGITS_MAX) {
        for (int64_t i = 0; i < exponent; i++) magnitude *= 10;
        page_count(to, magnitude);
    } else if (exponent < 0 && whole > 0) {
        for (int64_t i = exponent; i < 0; i++) magnitude /= 10;
        page_count(to, magnitude);
        (void)fprintf(to, ".%s", digits + whole);
    } else if (exponent < 0 && whole > -6) {
        (void)fprintf(to, "0.%.*s%s", (int)-whole, "000000", digits);
    } else {
        (void)fprintf(to, "%c%s%s\xc2\xa0\xc3\x97\xc2\xa0%s<sup>%lld</sup>", digits[0],
                      size > 1 ? "." : "", digits + 1, "10", (long long)whole - 1);
    }
}

/* "1 day 2 hours" */
static void put_duration(FILE *to, uint64_t time_ms)
{
    static const struct {
        uint64_t ms;
        const char *name;
    } units[] = {{86400000, "day"},
                 {3600000, "hour"},
                 {60000, "minute"},
                 {1000, "second"},
                 {1, "millisecond"}};

    if (time_ms == 0) (void)fputs("none", to);
    for (size_t i = 0; i < COUNT(units); i++) {
        if (time_ms < units[i].ms) continue;
        page_amount(to, time_ms / units[i].ms, units[i].name);
        time_ms %= units[i].ms;
        if (time_ms > 0) (void)fputc(' ', to);
    }
}

/* A number of milliseconds is a time if its name says when, and otherwise a duration. */
static bool is_time(const struct event_field *row)
{
    return row->form == FORM_TIME || text_ends(row->name, "expires_ms") ||
           text_ends(row->name, "until_ms") || text_ends(row->name, "before_ms");
}

static void put_number(FILE *to, const struct event_field *row, uint64_t number)
{
    const uint64_t year_10000_ms = 253402300800000;

    if (is_time(row) && number >= year_10000_ms) {
        (void)fputs("after the year 9999", to);
    } else if (is_time(row)) {
        (void)fprintf(to, "%s UTC", PAGE_TIME(number));
    } else if (text_ends(row->name, "_ms")) {
        put_duration(to, number);
    } else if (text_ends(row->name, "_ppm") && number <= INT64_MAX) {
        page_decimal(to, (int64_t)number, -4);
        (void)fputc('%', to);
    } else if (strcmp(row->name, "seed") == 0) {
        (void)fprintf(to, "<code>%llu</code>", (unsigned long long)number);
    } else {
        page_count(to, number);
        if (text_ends(row->name, "_wh")) (void)fputs(" watt-hours", to);
    }
}

/* ---- values ------------------------------------------------------------------------------ */

static const struct event_field *row_of(const struct event_message *message, const char *name)
{
    for (size_t i = 0; i < message->fields_count; i++)
        if (strcmp(message->fields[i].name, name) == 0) return &message->fields[i];
    return NULL;
}

static void put_enum(FILE *to, const struct event_message *message,
                     const struct event_field *row, const char *text)
{
    const char *name, *word;

    for (size_t n = 0; (name = event_field_value(message, row, n, &word)) != NULL; n++)
        if (strcmp(name, text) == 0) page_word(to, word);
}

static void put_decimal(FILE *to, const json_t *decimal)
{
    page_decimal(to, out_number_in(decimal, "value"), out_number_in(decimal, "exponent"));
}

static void put_metric_name(FILE *to, const char *name, const char *group)
{
    html_word(to, name);
    if (group[0] != '\0') html_between(to, " for ", group, "");
}

void page_metric_name(struct page *page, const char *name, const char *group)
{
    if (!page_has(page, EDITION_LETTERS))
        put_metric_name(page->to, name, group);
    else
        put_metric_name(page->to, LETTERS(name), LETTERS(group));
}

/* "auc for sex=female: 0.93" */
static void put_metric(struct page *page, const json_t *metric)
{
    page_metric_name(page, out_text_in(metric, "name"), out_text_in(metric, "group"));
    (void)fputs(" = ", page->to);
    put_decimal(page->to, json_object_get(metric, "value"));
}

static void put_value(struct page *page, const struct event_message *message,
                      const struct event_field *row, const json_t *value);

static void put_part(struct page *page, const struct event_field *row, const json_t *object)
{
    const char *separator = "";

    if (row->part == &event_part_decimal) {
        put_decimal(page->to, object);
        if (text_ends(row->name, "_flop")) page_put(page, " floating-point operations");
        return;
    }
    if (row->part == &event_part_metric) {
        put_metric(page, object);
        return;
    }
    (void)fputc('(', page->to);
    for (size_t i = 0; i < row->part->fields_count; i++) {
        const struct event_field *member = &row->part->fields[i];
        const json_t *value = json_object_get(object, member->name);

        if (value == NULL) continue;
        (void)fputs(separator, page->to);
        separator = "; ";
        put_label(page->to, member->name);
        put_value(page, row->part, member, value);
    }
    (void)fputs(separator[0] == '\0' ? "all zero)" : ")", page->to);
}

static void put_text(struct page *page, const struct event_field *row, const char *text)
{
    if (row->form == FORM_SUBJECT && event_subject_kind(text, NULL) == SUBJECT_PRINCIPAL)
        page_actor(page, text);
    else
        html_word(page->to, text);
}

static void put_value(struct page *page, const struct event_message *message,
                      const struct event_field *row, const json_t *value)
{
    const char *text = json_is_string(value) ? json_string_value(value) : "";

    JSON_EACH (value, each) {
        if (each_at > 0) page_put(page, ", ");
        put_value(page, message, row, each);
    }
    if (json_is_array(value)) return;
    switch (row->form) {
    case FORM_HASH:
    case FORM_KEY:
        page_hash(page, text, "");
        return;
    case FORM_BYTES:
        page_put(page, "in the receipt");
        return;
    case FORM_ENUM:
        put_enum(page->to, message, row, text);
        return;
    case FORM_NUMBER:
    case FORM_TIME:
        /* A number above 2^63 - 1 is a string. */
        put_number(page->to, row,
                   json_is_string(value) ? strtoull(text, NULL, 10)
                                         : (uint64_t)json_integer_value(value));
        return;
    case FORM_FLAG:
        (void)fputs(json_is_true(value) ? "yes" : "no", page->to);
        return;
    case FORM_PART:
        if (row->part != NULL) put_part(page, row, value);
        if (row->part == NULL) page_put(page, "in the receipt");
        return;
    default:
        put_text(page, row, text);
    }
}

void page_field(struct page *page, enum event_type type, const char *name, const json_t *value)
{
    const struct event_message *message = type == 0 ? &event_envelope : event_payload(type);

    if (row_of(message, name) == NULL) message = &event_envelope;
    const struct event_field *row = row_of(message, name);
    if (row == NULL) {
        page_put(page, "the ledger did not keep the rest of this denied event");
        return;
    }
    /* Only events of feature level 8 have this field, so no released page changes. */
    if (strcmp(name, "authors") == 0)
        page_put(page, "further authors (the actor's statement, not their signatures): ");
    else
        put_label(page->to, name);
    put_value(page, message, row, value);
}

void page_scalar(struct page *page, enum event_type type, const struct event_value *value)
{
    const struct event_field *row = row_of(event_payload(type), value->name);

    if (row == NULL)
        html_word(page->to, value->text);
    else if (row->form == FORM_ENUM)
        page_word(page->to, value->text);
    else if (value->text != NULL)
        put_text(page, row, value->text);
    else
        put_number(page->to, row, value->number);
}
