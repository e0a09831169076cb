/* reader - The state and helpers that the parsers of result files share. Internal to
 * lib/artifact/results.
 *
 * The first error is permanent. After it every helper returns an empty value, so a parser needs
 * to test for errors only in its loops. One thread. */
#ifndef RESULTS_READER_H
#define RESULTS_READER_H

#include "artifact/results/results.h"
#include "base/bytes.h"
#include "base/text/json_scan.h"

struct reader {
    struct arena *arena;
    struct results *results;
    const char *select; /* the value of --select, or NULL */
    const char *path;   /* of the file */
    enum tally_err err;
    uint32_t values;  /* added so far, to all tasks */
    uint64_t scanned; /* bytes of JSON, counting every pass */
};

/* ---- reader.c ---- */

void reader_fail(struct reader *reader, enum tally_err err, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Add a remark for the user. Repeated remarks, and those beyond the limit, are dropped. */
void reader_note(struct reader *reader, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Tell the user that a member or a column was not read. */
void reader_ignore(struct reader *reader, const char *name);
/* Return `memory`, which the arena returned, and fail if it is NULL. */
void *reader_allocated(struct reader *reader, void *memory);
/* Format a string in the arena. It is cut at 1,023 bytes, which no name may have. */
const char *reader_text(struct reader *reader, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Return whether `text` is one of the space-separated `words`, ignoring case. */
bool reader_word_in(const char *words, const char *text);
/* Find or add a task. The pointer is valid until the next call; NULL after an error. */
struct results_task *reader_task(struct reader *reader, const char *name);
/* Add a value to a task, which may be NULL. Fails unless number_parse() accepts `written`. */
void reader_add(struct reader *reader, struct results_task *task, const char *name,
                const char *group, const char *written);
/* Sort the metrics, refuse duplicates, and give a weak digest to each task that has none. */
void reader_finish(struct reader *reader);

/* ---- number.c ---- */

enum { NUMBER_TEXT_SIZE = 128 };

/* Parse a number with a decimal point and an optional percent sign, or a word for a missing or
 * not finite value. Returns false for other text. */
bool number_parse(const char *written, enum results_number *ret_kind,
                  char ret_number[NUMBER_TEXT_SIZE]);

/* ---- element.c ---- */

/* A JSON value whose content is parsed on demand. An absent value is all zero. */
struct element {
    enum json_kind kind;
    const char *key;   /* of an object's member; otherwise "" */
    struct bytes text; /* as written; a string is without its quotes */
};

/* The members of an object, sorted by key, or the elements of an array. */
struct elements {
    struct element *items;
    uint32_t count;
};

/* Parse one level of an object or array. Other values have no items. Fails on a syntax error
 * and on a repeated key. */
struct elements element_open(struct reader *reader, struct element value);
/* element_open() for a whole document. */
struct elements element_open_document(struct reader *reader, struct bytes json);
struct element element_get(struct elements object, const char *key);
/* Return the position of a member, or object.count if there is none. */
uint32_t element_index(struct elements object, const char *key);
/* element_open() of element_get(). */
struct elements element_enter(struct reader *reader, struct elements object, const char *key);
/* Return a string's decoded text or a number's text, and "" for other values. */
const char *element_text(struct reader *reader, struct element value);
/* Return a member as a whole number, or 0 if it is absent. */
uint64_t element_count(struct reader *reader, struct elements object, const char *key);
/* Sort by key, as element_get() requires. */
void element_sort(struct elements object);
bool element_is_set(struct element value); /* neither absent, null nor false */
/* Add a value to a digest in a form that does not depend on white space, escapes or the order
 * of members. Members that are null, or whose key is among the words of `without`, are left out
 * at every depth. */
void element_hash(struct reader *reader, struct hash_state *state, struct element value,
                  const char *without);
/* element_hash() of one value alone. */
void element_digest(struct reader *reader, struct element value, struct tally_hash *ret_digest);
bool element_equal(struct reader *reader, struct element a, struct element b);
/* element_hash() of the members of `object` that the space-separated `keys` name. */
void element_hash_members(struct reader *reader, struct hash_state *state,
                          struct elements object, const char *keys, const char *without);
/* Sort `digests`, and add each distinct one to a digest. */
void element_hash_set(struct hash_state *state, struct tally_hash *digests, uint32_t count);
/* Add a string and a NUL to a digest. */
void element_hash_text(struct hash_state *state, const char *text);

/* ---- table.c ---- */

struct table_row {
    const char **cells; /* without surrounding white space */
    uint32_t count;
    uint32_t line; /* or the number of a JSON record; from 1 */
};

struct table {
    struct table_row *rows; /* the first is the header; all have the same number of cells */
    uint32_t count;
    char separator; /* 0 if the table comes from JSON */
};

/* Add the metrics of a long or wide table. Rows without a suite go to the task `suite`. */
void table_read(struct reader *reader, const struct table *table, const char *suite);

/* ---- one file for each format ---- */

void csv_read(struct reader *reader, struct bytes text);
void plain_json_read(struct reader *reader, struct elements document, bool is_array);
bool harness_matches(struct reader *reader, struct elements document);
void harness_read(struct reader *reader, struct elements document);
bool inspect_matches(struct elements document);
void inspect_read(struct reader *reader, struct elements document);
/* Leaves the format as it is if the zip file is not an Inspect log. */
void inspect_read_archive(struct reader *reader, int fd, uint64_t size);

#endif
