/* No function depends on the locale or on the time zone. */
#include "auditor/report/statement/phrases.h"

#include <stdlib.h>
#include <string.h>

#include "base/text/moment.h"
#include "base/text/out_values.h"
#include "base/text/text.h"

enum { DATE_SIZE = 10, TIME_SIZE = 19 }; /* of "2026-03-01" and "2026-03-01T12:00:30" */

const char *phrase_time(struct writer *writer, uint64_t time_ms)
{
    return phrase_short(writer, OUT_TIME_MS(time_ms));
}

const char *phrase_date(struct writer *writer, uint64_t time_ms)
{
    static const char *const months[] = {"January",   "February", "March",    "April",
                                         "May",       "June",     "July",     "August",
                                         "September", "October",  "November", "December"};
    struct tm parts;

    if (!moment_split(time_ms / 1000, &parts)) return phrase_time(writer, time_ms);
    return PHRASE(writer, "%d %s %d", parts.tm_mday, months[parts.tm_mon],
                  parts.tm_year + 1900);
}

const char *phrase_number(struct writer *writer, uint64_t number)
{
    const char *rest = "";

    for (; number >= 1000; number /= 1000)
        rest = PHRASE(writer, ",%03u%s", (unsigned)(number % 1000), rest);
    return PHRASE(writer, "%u%s", (unsigned)number, rest);
}

const char *phrase_count(struct writer *writer, uint64_t number, const char *noun)
{
    return PHRASE(writer, "%s %s%s", number == 0 ? "no" : phrase_number(writer, number), noun,
                  number == 1 ? "" : "s");
}

static bool begins_with_time(const char *text)
{
    static const char form[] = "0000-00-00T00:00:00.000Z";

    for (size_t i = 0; form[i] != '\0'; i++)
        if (form[i] == '0' ? text[i] < '0' || text[i] > '9' : text[i] != form[i]) return false;
    return true;
}

/* Writes the short form of the word that begins here. Returns how many bytes it replaces. */
static size_t put_short(FILE *to, const char *word)
{
    const size_t first = strlen("model/");

    if (begins_with_time(word)) {
        (void)fprintf(to, "%.*s %.*s", DATE_SIZE, word, TIME_SIZE - DATE_SIZE - 1,
                      word + DATE_SIZE + 1);
        return TIME_SIZE + strlen(".000Z");
    }
    if (text_begins(word, "principal/")) return strlen("principal/");
    if (!text_begins(word, "model/")) return 0;
    const size_t name = strcspn(word + first, "/ ");

    if (!text_begins(word + first + name, "/version/")) return 0;
    (void)fprintf(to, "%.*s", (int)name, word + first);
    return first + name + strlen("/version");
}

const char *phrase_short(struct writer *writer, const char *text)
{
    struct report *report = writer->facts->report;
    struct report_documents *documents = &report->documents;
    char *written = NULL;
    size_t size = 0;

    if (text == NULL) return "";
    if (documents->exists)
        people_collect(&writer->people, &documents->naming, &documents->store, text,
                       report->region);
    if (writer->people.named_count > 0)
        text = people_rename(&writer->people, text, writer->sheet.region);
    FILE *to = allocated(open_memstream(&written, &size));

    for (const char *at = text; *at != '\0';) {
        const size_t replaced = at == text || at[-1] == ' ' ? put_short(to, at) : 0;

        if (replaced == 0) (void)fputc(*at == '\n' ? ' ' : *at, to);
        at += replaced == 0 ? 1 : replaced;
    }
    ALLOCATED(fclose(to) == 0);
    text = region_strdup(writer->sheet.region, written);
    free(written);
    return text;
}

const char *phrase_append(struct region *region, const char *text, const char *between,
                          const char *part)
{
    if (text_or_null(part) == NULL) return text == NULL ? "" : text;
    return text_or_null(text) == NULL ? part
                                      : region_printf(region, "%s%s%s", text, between, part);
}

const char *phrase_join(struct region *region, const struct row_texts *texts,
                        const char *between)
{
    size_t size = 1;

    for (size_t i = 0; i < texts->count; i++) size += strlen(between) + strlen(texts->items[i]);
    char *all = region_zalloc(region, size, 1), *end = all;

    for (size_t i = 0; i < texts->count; i++)
        end = stpcpy(stpcpy(end, i == 0 ? "" : between), texts->items[i]);
    return all;
}

const char *phrase_add(struct writer *writer, const char *text, const char *between,
                       const char *part)
{
    return phrase_append(writer->sheet.region, text, between, part);
}

const char *phrase_list(struct writer *writer, struct row_texts texts, size_t max)
{
    const char *list = "";

    for (size_t i = 0; i < texts.count && i < max; i++)
        list = phrase_add(writer, list, ", ", phrase_short(writer, texts.items[i]));
    if (texts.count <= max) return list;
    return PHRASE(writer, "%s and %s more", list, phrase_number(writer, texts.count - max));
}

const char *phrase_quote(struct writer *writer, const char *text, size_t max)
{
    size_t size = strlen(text);

    while (size > 0 && strchr(" \t\r\n", text[size - 1]) != NULL) size--;
    const bool is_cut = size > max;

    if (is_cut) size = max;
    while (is_cut && size > 0 && ((unsigned char)text[size] & 0xc0) == 0x80) size--;
    char *quote = PHRASE(writer, "\"%.*s%s\"", (int)size, text, is_cut ? " [...]" : "");

    for (char *at = quote; (at = strpbrk(at, "\t\r\n")) != NULL;) *at = ' ';
    return quote;
}
