/* Both texts of a hunk are written with one word per line, and the line diff compares them. */
#include "auditor/diff/diff_words.h"

#include <jansson.h>
#include <string.h>

#include "auditor/diff/diff.h"
#include "base/text/text.h"
#include "program/region.h"

enum { WORD_SIZE_MIN = 8, WORD_SIZE_MAX = 24, VALUE_SIZE_MAX = 200 }; /* bytes */
/* The line diff has a limit, so words are joined into groups for each of these many bytes. */
enum { GROUPING_SIZE = 128 * 1024 };

/* Is the run a part of the old text, if `side` is '-', or of the new one, if it is '+'? */
static bool is_on_side(const struct diff_run *run, char side)
{
    return run->op == ' ' || run->op == side;
}

/* Returns the size of all runs, with a separator after each and a final NUL. */
static size_t size_of_runs(const struct diff_hunk *hunk)
{
    size_t size = 1;

    for (size_t i = 0; i < hunk->runs_count; i++) size += strlen(hunk->runs[i].text) + 1;
    return size;
}

/* ---- from lines to words ---- */

/* One side of a hunk, with one group of words in each line. */
struct words {
    char *text;
    size_t size;
    long long *lines; /* for each group, the line of the file in which its last word is */
    size_t count;     /* the groups that have ended */
    size_t start;     /* the offset in `text` of the group that has not ended */
    size_t per_group; /* the average number of words */
};

/* A long word is divided after certain byte values, so that an insertion moves few divisions.
 * They include the last bytes of a quote, a colon and an ideographic full stop. */
static bool divides(const char *at, size_t size)
{
    return ((uint8_t)*at & 0xc0) != 0x80 &&
           (size >= WORD_SIZE_MAX || (size >= WORD_SIZE_MIN && (uint8_t)at[-1] % 8 == 2));
}

/* Returns 0 if the text begins with a space or is empty. */
static size_t word_size(const char *text)
{
    size_t size = 0;

    while (strchr(" \t\n", text[size]) == NULL && !divides(text + size, size)) size++;
    return size;
}

/* A group ends after certain words, for the same reason for which a long word is divided. */
static void add_word(struct words *words, struct bytes word, bool after_space, long long line)
{
    if (after_space) words->text[words->size++] = ' ';
    memcpy(words->text + words->size, word.data, word.size);
    words->size += word.size;
    words->lines[words->count] = line;
    if (word.data[word.size - 1] % words->per_group != 0 &&
        words->size - words->start <= words->per_group * WORD_SIZE_MAX)
        return;
    words->text[words->size++] = '\n';
    words->start = words->size;
    words->count++;
}

/* Adds a text that begins in `line`, and returns the line in which it ends. */
static long long add_text(struct words *words, const char *text, long long line)
{
    bool after_space = true;

    while (*text != '\0') {
        const size_t size = word_size(text);

        if (size > 0) add_word(words, bytes_of(text, size), after_space, line);
        if (*text == '\n') line++;
        after_space = size == 0;
        text += after_space ? 1 : size;
    }
    return line;
}

static struct words split(const struct diff_hunk *hunk, char side, struct region *region)
{
    const size_t total = size_of_runs(hunk);
    struct words words = {.text = region_alloc(region, 2 * total),
                          .lines = region_zalloc(region, total / 2 + 2, sizeof *words.lines),
                          .per_group = 1 + total / GROUPING_SIZE};
    long long line = side == '-' ? hunk->from_line : hunk->to_line;

    for (size_t i = 0; i < hunk->runs_count; i++)
        if (is_on_side(&hunk->runs[i], side)) line = add_text(&words, hunk->runs[i].text, line);
    /* A change can begin after the last group, which then gives its line. */
    if (words.size == words.start)
        words.lines[words.count] = words.count == 0 ? line : words.lines[words.count - 1];
    words.lines[words.count + 1] = words.lines[words.count];
    return words;
}

/* ---- from words to excerpts ---- */

/* Adds one side of a hunk of words to an excerpt as a single line, unless it has no words. */
static void add_side(const struct diff_hunk *found, char side, struct region *region,
                     struct diff_hunk *excerpt)
{
    char *line = region_zalloc(region, size_of_runs(found), 1);
    size_t size = 0;

    for (size_t i = 0; i < found->runs_count; i++) {
        if (!is_on_side(&found->runs[i], side)) continue;
        for (const char *at = found->runs[i].text; *at != '\0'; at++)
            if (*at != '\n' && (size > 0 || *at != ' ')) line[size++] = *at;
    }
    if (size == 0) return;
    line[size] = '\n';
    REGION_APPEND(region, excerpt->runs, excerpt->runs_count, (struct diff_run){side, line});
}

/* Returns the number of unchanged groups with which a hunk of words begins. */
static long long count_leading(const struct diff_hunk *found)
{
    long long count = 0;

    if (found->runs_count == 0 || found->runs[0].op != ' ') return 0;
    for (const char *at = found->runs[0].text; *at != '\0'; at++) count += *at == '\n';
    return count;
}

/* An excerpt has the lines of its first changed words. The line diff counts from 1. */
static struct diff_hunk excerpt_of(const struct diff_hunk *found, const struct words *old,
                                   const struct words *new, struct region *region)
{
    const long long leading = count_leading(found);
    struct diff_hunk excerpt = {.from_line = old->lines[found->from_line - 1 + leading],
                                .to_line = new->lines[found->to_line - 1 + leading]};

    add_side(found, '-', region, &excerpt);
    add_side(found, '+', region, &excerpt);
    return excerpt;
}

/* Appends the excerpts of a hunk. Returns false if the line diff has no memory. */
static bool add_excerpts(const struct diff_hunk *hunk, struct region *region,
                         struct diff_hunks *to)
{
    struct region *scratch = region_open();
    const struct words old = split(hunk, '-', scratch), new = split(hunk, '+', scratch);
    json_t *json =
        diff_lines.hunks(NULL, bytes_of(old.text, old.size), bytes_of(new.text, new.size));
    const struct diff_hunks found = diff_typed_hunks(json, scratch);

    for (size_t i = 0; i < found.count; i++)
        REGION_APPEND(region, to->items, to->count,
                      excerpt_of(&found.items[i], &old, &new, region));
    json_decref(json);
    region_close(scratch);
    return found.present;
}

/* ---- hunks and keys ---- */

static size_t count_runs(const struct diff_hunk *hunk, char op)
{
    size_t count = 0;

    for (size_t i = 0; i < hunk->runs_count; i++) count += hunk->runs[i].op == op;
    return count;
}

static bool is_same_hunk(const struct diff_hunk *a, const struct diff_hunk *b)
{
    if (a->from_line != b->from_line || a->to_line != b->to_line) return false;
    if (a->coarse != b->coarse || a->runs_count != b->runs_count) return false;
    for (size_t i = 0; i < a->runs_count; i++)
        if (a->runs[i].op != b->runs[i].op || !text_same(a->runs[i].text, b->runs[i].text))
            return false;
    return true;
}

static bool are_same_hunks(struct diff_hunks a, struct diff_hunks b)
{
    if (a.present != b.present || a.count != b.count) return false;
    for (size_t i = 0; i < a.count; i++)
        if (!is_same_hunk(&a.items[i], &b.items[i])) return false;
    return true;
}

struct diff_hunks diff_words_of_hunks(struct diff_hunks hunks, struct region *region,
                                      struct diff_excerpts *excerpts)
{
    struct diff_hunks to = {.present = true};

    for (size_t i = 0; i < hunks.count; i++) {
        const struct diff_hunk *hunk = &hunks.items[i];
        const bool replaces = count_runs(hunk, '-') > 0 && count_runs(hunk, '+') > 0;

        if (!replaces || !add_excerpts(hunk, region, &to))
            REGION_APPEND(region, to.items, to.count, *hunk);
    }
    for (size_t i = 0; i < to.count; i++)
        excerpts->changes_count +=
            count_runs(&to.items[i], '-') + count_runs(&to.items[i], '+');
    if (!are_same_hunks(hunks, to)) excerpts->inexact = true;
    return to;
}

/* Returns the key with one hunk, which has no line numbers, in the place of its two values. */
static struct diff_key with_values_as_hunk(struct diff_key key, struct region *region)
{
    struct diff_hunk hunk = {.runs_count = 0};

    REGION_APPEND(region, hunk.runs, hunk.runs_count, (struct diff_run){'-', key.from});
    REGION_APPEND(region, hunk.runs, hunk.runs_count, (struct diff_run){'+', key.to});
    key.hunks = (struct diff_hunks){.present = true};
    REGION_APPEND(region, key.hunks.items, key.hunks.count, hunk);
    key.from = key.to = "";
    return key;
}

struct diff_keys diff_words_of_keys(struct diff_keys keys, struct region *region,
                                    struct diff_excerpts *excerpts)
{
    struct diff_keys to = {.present = keys.present};

    for (size_t i = 0; i < keys.count; i++) {
        struct diff_key key = keys.items[i];

        if (key.from[0] != '\0' && key.to[0] != '\0' &&
            strlen(key.from) + strlen(key.to) > VALUE_SIZE_MAX) {
            key = with_values_as_hunk(key, region);
            excerpts->inexact = true;
        }
        key.hunks = diff_words_of_hunks(key.hunks, region, excerpts);
        if (key.from[0] != '\0') excerpts->changes_count++;
        if (key.to[0] != '\0') excerpts->changes_count++;
        REGION_APPEND(region, to.items, to.count, key);
    }
    return to;
}
