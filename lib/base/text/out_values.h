/* out_values - Formats times, hashes and numbers as text and as JSON, and reads and fills JSON
 * objects and arrays. Thread-safe. */
#ifndef TEXT_OUT_VALUES_H
#define TEXT_OUT_VALUES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct json_t;
struct tally_hash;

enum { OUT_TIME_SIZE = 32, OUT_HEX_SIZE = 65 };

/* Milliseconds or seconds since 1970 as "2026-03-01T12:00:00.000Z" (without the fraction for
 * seconds). Returns `to`. */
const char *out_time_ms(uint64_t time_ms, char to[OUT_TIME_SIZE]);
const char *out_time_s(uint64_t time_s, char to[OUT_TIME_SIZE]);
/* 32 bytes as hex. Returns `to`. */
const char *out_hex(const uint8_t bytes[32], char to[OUT_HEX_SIZE]);
/* The same as expressions, for a text that lives until the end of the enclosing block. */
#define OUT_TIME_MS(time_ms) out_time_ms(time_ms, (char[OUT_TIME_SIZE]){""})
#define OUT_TIME_S(time_s)   out_time_s(time_s, (char[OUT_TIME_SIZE]){""})
#define OUT_HEX(bytes)       out_hex(bytes, (char[OUT_HEX_SIZE]){""})

/* Return an event's actor for display: "root keys" if the event has none. */
const char *out_actor(const char *actor);

/* New JSON values; NULL without memory, which jansson's setters turn into an error. */
struct json_t *out_json_hex(const void *data, size_t size);
struct json_t *out_json_number(uint64_t value); /* above 2^63 - 1: a string, as in events */
struct json_t *out_json_time(uint64_t time_ms);

/* Read an object's member. If it is absent or has another type, or `object` is NULL, they
 * return "", NULL, 0 and false. A string belongs to the object. */
const char *out_text_in(const struct json_t *object, const char *key);
const char *out_text_or_null(const struct json_t *object, const char *key);
long long out_number_in(const struct json_t *object, const char *key);
bool out_true_in(const struct json_t *object, const char *key);
/* Does out_text_in() return `word`? */
bool out_is(const struct json_t *object, const char *key, const char *word);
/* Does out_text_in() return the same for both objects? */
bool out_same(const struct json_t *a, const struct json_t *b, const char *key);
/* Read an object's member as a hash. False if it is absent or is not 64 hex digits. */
bool out_hash_in(const struct json_t *object, const char *key, struct tally_hash *ret_hash);

/* Return the first object of an array for which out_is() holds, or NULL. */
struct json_t *out_find(const struct json_t *array, const char *key, const char *word);
/* Does an array have an element that equals `value`? */
bool out_has(const struct json_t *array, const struct json_t *value);

/* Set a string member, unless `text` is NULL or empty. */
void out_set_text(struct json_t *object, const char *key, const char *text);
/* Append a value to a member, which becomes an array if it is absent, and release the value. */
void out_append(struct json_t *object, const char *key, struct json_t *value);
/* Insert a string into a sorted array of strings, unless it is there. False without memory. */
bool out_insert_sorted(struct json_t *array, const char *text);

/* A loop that declares `each` and points it at every element of `array`, which it evaluates for
 * each element. Anything but an array has no elements. The outer loop only holds the index. */
#define JSON_EACH(array, each)                                                                 \
    for (size_t each##_at = 0, each##_runs = 1; each##_runs > 0; each##_runs--)                \
        for (struct json_t * (each); ((each) = json_array_get(array, each##_at)) != NULL;      \
             each##_at++)

#endif
