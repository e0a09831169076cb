#include "artifact/results/tool.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

bool tool_read_json(struct reader *reader, struct elements document)
{
    return mteb_read(reader, document) || lighteval_read(reader, document) ||
           promptfoo_read(reader, document) || trainer_read(reader, document) ||
           sklearn_read_json(reader, document);
}

void tool_begin(struct reader *reader, const char *name, const char *version)
{
    reader->results->format = RESULTS_TOOL;
    reader->results->certain = true;
    reader->results->tool =
        version[0] == '\0' ? name : reader_text(reader, "%s %.60s", name, version);
}

double tool_real(const char *written)
{
    enum results_number kind;
    char number[NUMBER_TEXT_SIZE];

    /* The parsed form has no decimal point, so the locale does not matter. */
    return number_parse(written, &kind, number) && kind == RESULTS_FINITE ? strtod(number, NULL)
                                                                          : (double)NAN;
}

double tool_member(struct reader *reader, struct elements object, const char *key)
{
    return tool_real(element_text(reader, element_get(object, key)));
}

uint64_t tool_count(double value)
{
    return value >= 0 && value <= 0x1p53 && (double)(uint64_t)value >= value ? (uint64_t)value
                                                                             : 0;
}

const char *tool_number(struct reader *reader, double value)
{
    char text[NUMBER_TEXT_SIZE];

    if (!isfinite(value)) return "NaN";
    /* number_parse() shortens an expansion of this length. */
    (void)snprintf(text, sizeof text, "%+.24e", value);
    return reader_text(reader, "%.2s.%s", text, text + 2 + strcspn(text + 2, "0123456789"));
}

bool tool_ends(const char *text, const char *end)
{
    return strlen(text) >= strlen(end) && strcmp(text + strlen(text) - strlen(end), end) == 0;
}

const char *tool_public_name(const char *name)
{
    return strstr(name, "://") != NULL || strpbrk(name, " ?=&") != NULL ? "" : name;
}

struct reader tool_begin_record(struct reader *reader, struct arena **scratch)
{
    if (*scratch == NULL && arena_open(RESULTS_MEMORY_MAX, scratch) != TALLY_OK)
        (void)reader_allocated(reader, NULL);
    struct reader record = *reader;

    if (*scratch != NULL) {
        arena_reset(*scratch, RESULTS_MEMORY_MAX);
        record.arena = *scratch;
    }
    return record;
}

void tool_end_record(struct reader *reader, const struct reader *record)
{
    if (reader->err == TALLY_OK) reader->err = record->err;
    reader->scanned = record->scanned;
}
