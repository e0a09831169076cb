/* phrases - Formats times, numbers, names and lists for a printed statement.
 *
 * A result lives in the sheet's region, and so until its next paragraph or row. It is untrusted
 * if an argument is. Times are in UTC. One thread. */
#ifndef STATEMENT_PHRASES_H
#define STATEMENT_PHRASES_H

#include "auditor/report/statement/facts.h"
#include "auditor/report/statement/sheet.h"

struct writer {
    struct sheet sheet;
    struct period_facts *facts;
    struct people people; /* whose names were read, in the report's region */
};
#define PHRASE(writer, ...) region_printf((writer)->sheet.region, __VA_ARGS__)

/* "2026-03-01 12:00:30", and "1 March 2026". */
const char *phrase_time(struct writer *writer, uint64_t time_ms);
const char *phrase_date(struct writer *writer, uint64_t time_ms);
/* "12,345", and "12,345 records", "1 record" or "no records". */
const char *phrase_number(struct writer *writer, uint64_t number);
const char *phrase_count(struct writer *writer, uint64_t number, const char *noun);
/* Shortens the people, versions and times in a text of Tally's, on one line. NULL gives "". */
const char *phrase_short(struct writer *writer, const char *text);
/* Joins at most `max` such texts with commas, and counts the rest. None gives "". */
const char *phrase_list(struct writer *writer, struct row_texts texts, size_t max);
/* Appends `part` after `between`, unless one of the two texts is NULL or empty. */
const char *phrase_add(struct writer *writer, const char *text, const char *between,
                       const char *part);
/* The same with a result in `region`, and a list of texts that are joined in that way. */
const char *phrase_append(struct region *region, const char *text, const char *between,
                          const char *part);
const char *phrase_join(struct region *region, const struct row_texts *texts,
                        const char *between);
/* Puts a person's text on one line, and cuts it after about `max` bytes. */
const char *phrase_quote(struct writer *writer, const char *text, size_t max);

#endif
