/* reader - The state and helpers that the parsers of result files share. Internal to
 * lib/artifact/results.
 *
 * The first error is permanent. After it every helper returns an empty value, so a parser needs
 * to test for errors only in its loops. One thread. */
#ifndef RESULTS_READER_H
#define RESULTS_READER_H

#include "artifact/results/csv.h"
#include "artifact/results/results.h"
#include "base/bytes.h"
#include "base/text/json_scan.h"

#define FEATURE_TITLES "feature feature_name column column_name variable variable_name"

struct reader {
    struct arena *arena;
    struct results *results;
    const char *select;    /* the value of --select, or NULL */
    const char *path;      /* of the file */
    bool omits_attributes; /* see results_read_without_attributes() */
    bool allows_gaps;      /* see results_read_with_gaps() */
    bool lists_features;   /* each row is a feature, which can have a name such as loan_total */
    enum tally_err err;
    uint32_t values;  /* added so far, to all tasks */
    uint64_t scanned; /* bytes of JSON, counting every pass */
};

/* ---- errors, remarks and metrics ------------------------------------------------------- */

void reader_fail(struct reader *reader, enum tally_err err, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Add a remark for the user. Repeated remarks, and those beyond the limit, are dropped. */
void reader_note(struct reader *reader, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Tell the user that a member or a column was not read. */
void reader_ignore(struct reader *reader, const char *name);
/* Return `memory`, which the arena returned, and fail if it is NULL. */
void *reader_allocated(struct reader *reader, void *memory);
/* arena_zalloc() and ARENA_APPEND() with reader_allocated(). */
void *reader_zalloc(struct reader *reader, size_t count, size_t size);
#define READER_APPEND(reader, ...)                                                             \
    ((void)(ARENA_APPEND((reader)->arena, __VA_ARGS__) == TALLY_OK ||                          \
            reader_allocated(reader, NULL)))
/* Format a string in the arena. It is cut at 1,023 bytes, which no name may have. */
const char *reader_text(struct reader *reader, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Return a copy of `text` in printable ASCII, for a message that the caller gives. */
const char *reader_remark(struct reader *reader, const char *text);
/* Return whether `text` is one of the space-separated `words`, ignoring case. */
bool reader_word_in(const char *words, const char *text);
/* Find or add a task. The pointer is valid until the next call; NULL after an error. */
struct results_task *reader_task(struct reader *reader, const char *name);
/* Add a value to a task, which may be NULL. Fails unless number_parse() accepts `written`. */
void reader_add(struct reader *reader, struct results_task *task, const char *name,
                const char *group, const char *written);
/* Sort the metrics, refuse duplicates, and give a weak digest to each task that has none. */
void reader_finish(struct reader *reader);

/* ---- numbers --------------------------------------------------------------------------- */

enum { NUMBER_TEXT_SIZE = 128 };

struct number {
    bool valid; /* if it is not, `kind` is RESULTS_MISSING */
    enum results_number kind;
    char text[NUMBER_TEXT_SIZE]; /* as in struct results_metric */
};

/* Parse a number with a decimal point and an optional percent sign, or a word for a missing or
 * not finite value. Other text is not valid. */
struct number number_parse(const char *written);

/* ---- JSON values ----------------------------------------------------------------------- */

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
/* element_text() of element_get(). */
const char *element_text_in(struct reader *reader, struct elements object, const char *key);
/* Return a member as a whole number, or 0 if it is absent. */
uint64_t element_count(struct reader *reader, struct elements object, const char *key);
/* Sort by key, as element_get() requires. */
void element_sort(struct elements object);
bool element_is_set(struct element value); /* neither absent, null nor false */
/* element_is_set() of element_get(). */
bool element_has(struct elements object, const char *key);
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
/* Sort `digests`, and return how many are distinct. */
uint32_t element_hash_distinct(struct tally_hash *digests, uint32_t count);
/* Sort `digests`, and add each distinct one to a digest. */
void element_hash_set(struct hash_state *state, struct tally_hash *digests, uint32_t count);
/* Add a string and a NUL to a digest. */
void element_hash_text(struct hash_state *state, const char *text);
/* Begin a digest with element_hash_text() of its domain ("tally/tests/json/1"), if not NULL. */
struct hash_state element_hash_begin(const char *domain);

/* ---- the files of tools ---------------------------------------------------------------- */

/* Declare that the file is this tool's. `version` may be "". */
void tool_begin(struct reader *reader, const char *name, const char *version);
/* Return the value of a number's text; NaN unless it is finite. */
double tool_real(const char *written);
/* tool_real() of a member; NaN if it is absent. */
double tool_member(struct reader *reader, struct elements object, const char *key);
/* Return a whole number from 0 to 2^53 as it is, and 0 for any other value. */
uint64_t tool_count(double value);
/* Return a text that reader_add() reads as the shortest number that is this double. */
const char *tool_number(struct reader *reader, double value);
/* Return `name`, or "" if it may be an address or a command, which can contain credentials. */
const char *tool_public_name(const char *name);
/* Return `text`, or "" if it is Python's description of an object, or a URL that may contain
 * credentials. */
const char *model_name_or_none(const char *text);
/* Return a reader for one record of a long file, whose memory the next call reuses. *scratch
 * is NULL at first, and the caller closes it. Pass the result to tool_end_record(). */
struct reader tool_begin_record(struct reader *reader, struct arena **scratch);
void tool_end_record(struct reader *reader, const struct reader *record);

/* ---- plain JSON and tables ------------------------------------------------------------- */

/* Unlike the file of a tool, these do not define what their numbers mean. */

/* Return whether a document has the member "metrics" of Tally's own form. */
bool plain_has_form(struct elements document);
/* Return why the members of a document show an incomplete run, or NULL. */
const char *plain_why_incomplete(struct reader *reader, struct elements document);

bool plain_is_setting(const char *name); /* of the run, such as the seed */
/* Parse a whole number from 0 on, which may be written as "12.0". */
bool plain_whole_number(const char *written, uint64_t *ret_number);
/* The titles of a column or member whose values name metrics, for reader_word_in(). */
#define METRIC_TITLES "metric metrics metric_name metrik"
/* Return why a member or a column with this value shows an incomplete run, or NULL. A JSON
 * Boolean is the text "true" or "false". */
const char *plain_sign(struct reader *reader, const char *name, const char *value);
/* What the values of one column, or of one member of several records, have shown so far. */
struct plain_states {
    bool of_runs; /* one is a state such as "finished" */
    bool of_data; /* one is another label, such as "active" */
};
void plain_add_state(struct plain_states *states, const char *value);
/* plain_sign() for a row or a record. There, "limit" is a threshold, and a status such as
 * "cancelled" is a category of the data if `states` suggests that. */
const char *plain_row_sign(struct reader *reader, const char *name, const char *value,
                           struct plain_states states);
/* Lower the task's number of samples to `count`. A count of 0 makes the task incomplete. */
void plain_count(struct results_task *task, uint64_t count);
/* Set the measured model, unless the text could contain arguments or credentials. */
void plain_model(struct reader *reader, const char *model);
/* Take sample counts, limits and settings from the names of all metrics. */
void plain_interpret(struct reader *reader);
/* Add the numbers of an object under `prefix`, joining the keys of nested objects with "/".
 * Text that is no number is an error if the object is known to hold only metrics (`strict`). */
void plain_add_members(struct reader *reader, const char *suite, struct elements object,
                       const char *prefix, const char *group, bool strict);

/* Remove "NAME=" from the beginning of a selector. Returns the name, or NULL if it has none. */
const char *selector_name(struct reader *reader, const char **at);

/* ---- tables ---------------------------------------------------------------------------- */

/* It follows any advice to name a column "group", which alone could hide the attributes. */
#define TABLE_ATTRIBUTES_ADVICE                                                                \
    "if a column has names of attributes, such as sex or disabled, give it the title "         \
    "'attribute', and give the column of their groups the title 'group'"

/* Add the metrics of a long or wide table. Rows without a suite go to the task `suite`. */
void table_read(struct reader *reader, const struct table *table, const char *suite);
/* Return whether table_read() can tell rows apart by the numbers in a column of this title. */
bool table_may_label_rows(const char *title);
/* Return whether a label, such as "Total" or "sex=Grand Total:", stands for all samples. */
bool table_is_total(const char *label);
/* Return a copy of the table whose counts, such as "1,187", have no thousands separators. */
struct table thousands_remove(struct reader *reader, const struct table *table);
/* table_read(), which also names each group after its attribute if a column has that. The
 * results must have no task yet. */
void attributes_read(struct reader *reader, const struct table *written, const char *suite);

/* ---- the parsers ----------------------------------------------------------------------- */

/* Splits text into a table. A first line of one cell is a title if a wider line follows, and
 * with `titled` also if other text than a number does. */
struct table csv_split(struct reader *reader, struct bytes text, bool titled);
void csv_read(struct reader *reader, struct bytes text);
void plain_json_read(struct reader *reader, struct elements document, bool is_array);
/* Leaves the format as it is if the zip file is not an Inspect log. */
void inspect_read_archive(struct reader *reader, int fd, uint64_t size);

/* Returns whether the document has the Trainer's PREFIX_samples of some evaluation. */
bool trainer_has_count(struct reader *reader, struct elements document);
/* Sets the task's samples from the Trainer's PREFIX_samples, or to 0 if one is missing. */
void trainer_count(struct reader *reader, struct results_task *task, struct elements document);

/* These return false for a file of another format. */
bool harness_read(struct reader *reader, struct elements document);
bool inspect_read(struct reader *reader, struct elements document);
bool mteb_read(struct reader *reader, struct elements document);
bool lighteval_read(struct reader *reader, struct elements document);
bool promptfoo_read(struct reader *reader, struct elements document);
bool trainer_read(struct reader *reader, struct elements document);
bool garak_read(struct reader *reader, struct bytes text);
bool lightning_read(struct reader *reader, const struct table *table);
bool sklearn_read_json(struct reader *reader, struct elements document);
bool sklearn_read_table(struct reader *reader, const struct table *table);
/* `text` ends with a NUL. */
bool sklearn_read_text(struct reader *reader, struct bytes text);

#endif
