/* Both texts of a hunk are written with one word per line, and the line diff compares them. */
#include "auditor/diff/diff_words.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/diff/diff.h"
#include "base/text/out_values.h"
#include "output/out.h"

enum { WORD_SIZE_MIN = 8, WORD_SIZE_MAX = 24, VALUE_SIZE_MAX = 200 }; /* bytes */
/* The line diff has a limit, so words are joined into groups for each of these many bytes. */
enum { GROUPING_SIZE = 128 * 1024 };

struct words {
    char *text;
    long long *lines; /* the line of the file in which each word is */
    size_t size, count;
};

/* A long word is divided after certain byte values, so that an insertion moves few divisions.
 * They include the last bytes of a quote, a colon and an ideographic full stop. */
static bool divides(const char *at, size_t size)
{
    return ((uint8_t)*at & 0xc0) != 0x80 &&
           (size >= WORD_SIZE_MAX || (size >= WORD_SIZE_MIN && (uint8_t)at[-1] % 8 == 2));
}

/* Takes the runs of a hunk, except those with the operation `other`. */
static bool split(const json_t *runs, const char *other, long long line, struct words *words)
{
    size_t total = 1;

    JSON_EACH (runs, run) total += strlen(out_text_in(run, "text")) + 1;
    words->text = malloc(2 * total);
    words->lines = calloc(total / 2 + 2, sizeof *words->lines);
    if (words->text == NULL || words->lines == NULL) return false;
    const size_t group = 1 + total / GROUPING_SIZE;
    size_t start = 0; /* of the group that has not ended */

    JSON_EACH (runs, run) {
        bool spaced = true;

        for (const char *at = out_is(run, "op", other) ? "" : out_text_in(run, "text");
             *at != '\0';) {
            size_t size = 0;

            while (strchr(" \t\n", at[size]) == NULL && !divides(at + size, size)) size++;
            if (size > 0) {
                if (spaced) words->text[words->size++] = ' ';
                memcpy(words->text + words->size, at, size);
                words->size += size;
                words->lines[words->count] = line;
            }
            if (size > 0 && ((uint8_t)at[size - 1] % group == 0 ||
                             words->size - start > group * WORD_SIZE_MAX)) {
                words->text[words->size++] = '\n';
                start = words->size;
                words->count++;
            }
            spaced = size == 0;
            line += *at == '\n';
            at += size + spaced;
        }
    }
    if (words->size == start)
        words->lines[words->count] = words->count == 0 ? line : words->lines[words->count - 1];
    words->lines[words->count + 1] = words->lines[words->count];
    return true;
}

/* Joins one side of a hunk of words into a run of one line; NULL if that side has no words. */
static json_t *join(const json_t *hunk, const char *op, const char *other, char *line)
{
    size_t size = 0;

    JSON_EACH (json_object_get(hunk, "runs"), run) {
        for (const char *at = out_is(run, "op", other) ? "" : out_text_in(run, "text");
             *at != '\0'; at++)
            if (*at != '\n' && (size > 0 || *at != ' ')) line[size++] = *at;
    }
    return size == 0 ? NULL : json_pack("{s:s, s:s%+}", "op", op, "text", line, size, "\n");
}

/* Appends hunks of words, with the numbers of the lines in which they begin. */
static void add_found(const json_t *found, const struct words *old, const struct words *new,
                      json_t *hunks)
{
    JSON_EACH (found, one) {
        const json_t *first = json_array_get(json_object_get(one, "runs"), 0);
        long long before = -1; /* with a hunk's line, the index of its first changed word */

        for (const char *at = out_is(first, "op", " ") ? out_text_in(first, "text") : "";
             *at != '\0'; at++)
            before += *at == '\n';
        out_push_pack(hunks, "{s:I, s:I, s:[o*, o*]}", "from_line",
                      old->lines[out_number_in(one, "from_line") + before], "to_line",
                      new->lines[out_number_in(one, "to_line") + before], "runs",
                      join(one, "-", "+", old->text), join(one, "+", "-", new->text));
    }
}

static bool add_words(const json_t *hunk, json_t *hunks)
{
    const json_t *runs = json_object_get(hunk, "runs");
    struct words old = {0}, new = {0};
    json_t *found =
        split(runs, "+", out_number_in(hunk, "from_line"), &old) &&
                split(runs, "-", out_number_in(hunk, "to_line"), &new)
            ? diff_lines.hunks(NULL, bytes_of(old.text, old.size), bytes_of(new.text, new.size))
            : NULL;
    const bool good = found != NULL;

    if (good) add_found(found, &old, &new, hunks);
    json_decref(found);
    free(old.text);
    free(old.lines);
    free(new.text);
    free(new.lines);
    return good;
}

size_t diff_excerpt(json_t *part)
{
    const char *from = out_text_in(part, "from"), *to = out_text_in(part, "to");
    size_t runs = 0;

    if (json_object_get(part, "keys") != NULL) {
        JSON_EACH (json_object_get(part, "keys"), key) runs += diff_excerpt(key);
        return runs;
    }
    if (from[0] != '\0' && to[0] != '\0' && strlen(from) + strlen(to) > VALUE_SIZE_MAX &&
        json_object_set_new(part, "hunks",
                            json_pack("[{s:[{s:s, s:s}, {s:s, s:s}]}]", "runs", "op", "-",
                                      "text", from, "op", "+", "text", to)) == 0) {
        (void)json_object_del(part, "from");
        (void)json_object_del(part, "to");
    }
    json_t *hunks = json_array();

    JSON_EACH (json_object_get(part, "hunks"), hunk) {
        const json_t *own = json_object_get(hunk, "runs");

        if (out_find(own, "op", "-") == NULL || out_find(own, "op", "+") == NULL ||
            !add_words(hunk, hunks))
            (void)json_array_append(hunks, hunk);
    }
    JSON_EACH (hunks, hunk)
        JSON_EACH (json_object_get(hunk, "runs"), run) runs += !out_is(run, "op", " ");
    out_put(part, "hunks", hunks);
    return runs + !out_is(part, "from", "") + !out_is(part, "to", "");
}
