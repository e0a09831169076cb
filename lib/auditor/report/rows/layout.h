/* layout - Describes the structure that is a report's row, as a table of columns.
 *
 * Each kind of report defines a plain structure and names a column for each member:
 *
 *     {"endpoint", TEXT_AT(struct live_row, endpoint)},
 *     {"since", TIME_AT(struct live_row, since_ms)},
 *
 * The compiler checks that the member has the column's type. The spool, the filters and the
 * three formats all follow this table, so they cannot disagree about a row. An absent value is
 * printed as an empty text in every format, unless its column is sparse. Thread-safe. */
#ifndef ROWS_LAYOUT_H
#define ROWS_LAYOUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/eligibility.h>
#include <tally/verify.h>

#include "base/count.h"

struct replay_item;

struct optional_number {
    bool present;
    uint64_t value;
};

struct row_texts {
    size_t count;
    const char **items;
};

struct row_warnings {
    size_t count;
    const struct tally_warning *items;
    const struct tally_cause *causes; /* one for each item */
};

/* What was observed in a time of service (observations.h). All zeros: it was not asked. */
struct row_observed {
    const char *text;
    struct optional_number running_ms, stopped_ms, unobserved_ms;
    struct optional_number overdue_ms; /* a part of `unobserved_ms` */
    /* If it was observed stopped, or its observation was overdue, at the end of that time: */
    uint64_t stopped_since_ms, overdue_since_ms;
    uint64_t confirmed_ms; /* the last confirmation before that end; 0: none is known */
};

/* A time in which a version was not allowed to run. */
struct row_refusal {
    uint64_t from_ms, until_ms; /* from_ms <= time < until_ms; UINT64_MAX: it has not ended */
    const char *reason, *why;   /* as in struct tally_answer */
    struct tally_cause cause;
    struct row_observed observed;
};

struct row_refusals {
    size_t count;
    struct row_refusal *items; /* in the order of time */
};

enum column_type {
    COLUMN_TEXT,            /* NULL is absent */
    COLUMN_WORD,            /* an enum, which is printed as one of `words` */
    COLUMN_NUMBER,          /* a count or an index */
    COLUMN_OPTIONAL_NUMBER, /* one that may be absent */
    COLUMN_ESTIMATE,        /* printed with six significant digits */
    COLUMN_TIME,            /* milliseconds since 1970; 0 is absent */
    COLUMN_DURATION,        /* milliseconds */
    COLUMN_HASH,            /* zeros are absent */
    COLUMN_TEXTS,           /* an array in JSON, and otherwise separated by spaces */
    COLUMN_WARNINGS,        /* objects in JSON, and otherwise only their types */
    COLUMN_REFUSALS,        /* objects in JSON, and otherwise a line for each */
    COLUMN_CAUSE,           /* an object or null in JSON, and otherwise absent */
    COLUMN_DETAILS,         /* an event's record, printed as in event_details.h */
};

/* Programs may select CSV fields by position, so each release has put its new columns last. */
enum csv_group {
    CSV_FIRST,
    CSV_BEFORE_NAMES,    /* precedes the fields `names` and `documents` */
    CSV_AFTER_DOCUMENTS, /* follows them */
    CSV_OMITTED,
};

struct row_column {
    const char *name; /* the label, the CSV heading and the JSON key */
    enum column_type type;
    size_t offset, size;      /* of the member, in bytes */
    const char *const *words; /* of a COLUMN_WORD, by value */
    bool is_environment;      /* a text that names an environment without "environment/" */
    bool is_repeat;           /* the text omits it, because another column says the same */
    bool is_sparse;           /* JSON omits the key if the value is absent */
    bool has_lines;           /* its texts are sentences, and each gets a line */
    enum csv_group csv_group;
};

/* A member of another type than `c_type` does not compile. */
/* NOLINTBEGIN(bugprone-macro-parentheses): the arguments are types */
#define COLUMN_AT(row, member, column_type, c_type)                                            \
    .type = (column_type), .size = sizeof(c_type),                                             \
    .offset = _Generic(((row *)NULL)->member, c_type: offsetof(row, member))
/* NOLINTEND(bugprone-macro-parentheses) */

#define TEXT_AT(row, member) COLUMN_AT(row, member, COLUMN_TEXT, const char *)
#define WORD_AT(row, member, list)                                                             \
    COLUMN_AT(row, member, COLUMN_WORD, unsigned), .words = (list)
#define NUMBER_AT(row, member) COLUMN_AT(row, member, COLUMN_NUMBER, uint64_t)
#define OPTIONAL_NUMBER_AT(row, member)                                                        \
    COLUMN_AT(row, member, COLUMN_OPTIONAL_NUMBER, struct optional_number)
#define ESTIMATE_AT(row, member) COLUMN_AT(row, member, COLUMN_ESTIMATE, double)
#define TIME_AT(row, member)     COLUMN_AT(row, member, COLUMN_TIME, uint64_t)
#define DURATION_AT(row, member) COLUMN_AT(row, member, COLUMN_DURATION, uint64_t)
#define HASH_AT(row, member)     COLUMN_AT(row, member, COLUMN_HASH, struct tally_hash)
#define TEXTS_AT(row, member)    COLUMN_AT(row, member, COLUMN_TEXTS, struct row_texts)
#define WARNINGS_AT(row, member) COLUMN_AT(row, member, COLUMN_WARNINGS, struct row_warnings)
#define REFUSALS_AT(row, member) COLUMN_AT(row, member, COLUMN_REFUSALS, struct row_refusals)
#define CAUSE_AT(row, member)                                                                  \
    COLUMN_AT(row, member, COLUMN_CAUSE, struct tally_cause), .csv_group = CSV_OMITTED
#define DETAILS_AT(row, member)                                                                \
    COLUMN_AT(row, member, COLUMN_DETAILS, const struct replay_item *)

/* The columns of a struct row_observed. Only the sentence is printed as text. */
#define OBSERVED_COLUMN(name, ...)                                                             \
    {name, __VA_ARGS__, .is_repeat = true, .csv_group = CSV_AFTER_DOCUMENTS}
/* NOLINTBEGIN(bugprone-macro-parentheses): the argument is a member */
#define OBSERVED_COLUMNS(row, member)                                                          \
    {"observations", TEXT_AT(row, member.text), .csv_group = CSV_AFTER_DOCUMENTS},             \
        OBSERVED_COLUMN("observed_running_ms", OPTIONAL_NUMBER_AT(row, member.running_ms)),    \
        OBSERVED_COLUMN("observed_stopped_ms", OPTIONAL_NUMBER_AT(row, member.stopped_ms)),    \
        OBSERVED_COLUMN("not_observed_ms", OPTIONAL_NUMBER_AT(row, member.unobserved_ms)),     \
        OBSERVED_COLUMN("observed_stopped_since", TIME_AT(row, member.stopped_since_ms))
#define OVERDUE_COLUMNS(row, member)                                                           \
    OBSERVED_COLUMN("observation_overdue_ms", OPTIONAL_NUMBER_AT(row, member.overdue_ms)),     \
        OBSERVED_COLUMN("observation_overdue_since", TIME_AT(row, member.overdue_since_ms)),   \
        OBSERVED_COLUMN("last_confirmed", TIME_AT(row, member.confirmed_ms))
/* NOLINTEND(bugprone-macro-parentheses) */

struct row_layout {
    size_t size;                      /* of the structure, in bytes */
    const struct row_column *columns; /* in the order of the text */
    size_t count;                     /* of the columns */
    size_t head_count;                /* of the columns on the first line of the text */
    /* If the released JSON has the last columns in another order: their names in that order,
     * ending with NULL. Otherwise NULL. */
    const char *const *json_order;
};
#define ROW_LAYOUT(row, table) .size = sizeof(row), .columns = (table), .count = COUNT(table)

/* Return the address of a column's member in a structure. */
static inline const void *column_value(const struct row_column *column, const void *members)
{
    return (const char *)members + column->offset;
}

#endif
