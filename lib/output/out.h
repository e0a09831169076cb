/* out - Output helpers for commands: labelled text lines, JSON and decisions. */
#ifndef OUTPUT_OUT_H
#define OUTPUT_OUT_H

#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/text/out_values.h"
#include "output/output.h"

struct json_t;
struct tally_subject_result;

/* Set a member of an object, or append to an array. The value is a new reference, which they
 * release, or the arguments of json_pack() or json_sprintf(). They do nothing if the container
 * or the value is NULL. */
#define out_put(object, key, value)    ((void)json_object_set_new(object, key, value))
#define out_put_pack(object, key, ...) out_put(object, key, json_pack(__VA_ARGS__))
#define out_putf(object, key, ...)     out_put(object, key, json_sprintf(__VA_ARGS__))
#define out_push(array, value)         ((void)json_array_append_new(array, value))
#define out_push_pack(array, ...)      out_push(array, json_pack(__VA_ARGS__))
#define out_pushf(array, ...)          out_push(array, json_sprintf(__VA_ARGS__))
/* Add the members of `more` to an object, or `more` itself to an array, and release `more`.
 * Returns the container; if either is NULL, it releases both and returns NULL. */
struct json_t *out_extended(struct json_t *container, struct json_t *more);
/* A new JSON array of strings. */
struct json_t *out_json_texts(const char *const *texts, size_t count);

/* A new JSON time, or null for 0. */
struct json_t *out_json_time_or_null(uint64_t time_ms);
/* A new JSON string with the hex digits of a hash's bytes. */
#define out_json_hash(bytes) out_json_hex(bytes, TALLY_HASH_BYTES)

/* Prints a JSON object, indented, and releases the caller's reference to it. Errors, reported
 * through output_fail: TALLY_E_NO_MEMORY (also when `object` is NULL). */
TALLY_NODISCARD enum tally_err out_json(struct output *output, struct json_t *object);
/* Writes JSON text, and escapes the characters on which a terminal would act. */
void out_json_text(FILE *out, const char *text);

/* Returns the state of a subject, as 'tally get --subject --json' prints it. */
struct json_t *out_json_subject(const char *subject, const struct tally_subject_result *result);

/* Prints `label` (NULL: none) and a printf-style text, with control characters replaced. */
void out_line(struct output *output, const char *label, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* The same for a detail, which is printed only with --verbose. */
#define out_detail(output, ...) ((output)->verbose ? out_line(output, __VA_ARGS__) : (void)0)
/* Prints the step that follows. A command in it runs as printed, once the user has replaced its
 * words in capitals. */
#define out_next(output, ...) out_line(output, NULL, "Next: " __VA_ARGS__)
/* Prints rows of ASCII strings in aligned columns, with `label` before the first, and releases
 * the list. A row that is itself a string is printed as it is. */
void out_table(struct output *output, const char *label, struct json_t *rows);

/* Prints whether a trust file requires verified answers. `level` is the ledger's feature level,
 * or 0 if it is unknown. REQUIREMENT_KEY is the key of the same boolean in JSON. */
void requirement_print(struct output *output, bool required, uint32_t level);
#define REQUIREMENT_KEY "requires_verified_answers"

/* An event_key_fn that maps the key's id to its owner in the JSON object `context`. */
enum tally_err out_put_owner(void *context, const char *owner, struct bytes key);
struct event;
/* Replace a payload's encoded authorities and serial numbers with lists. Evidence pages
 * quote the result, so it must not change. */
void out_put_authorities(struct json_t *all, const char *field, struct bytes certificates);
void out_put_readers(struct json_t *all, const struct event *event);

#endif
