#include "diff/diff_text.h"

#include <dlfcn.h>
#include <git2/diff.h>
#include <git2/global.h>
#include <git2/version.h>
#include <jansson.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>

#include "artifact/object.h"
#include "base/count.h"

/* ---- keys ------------------------------------------------------------------------------ */

/* The diff by key. Jansson's parser would round numbers and refuse those that Python writes, so
 * the tree is built here, and holds a number as a string of a NUL and the number's text. */

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

enum { PATH_SIZE = 1024, KEYS_MAX = 10000 };

/* ---- parsing ------------------------------------------------------------------------- */

struct parser {
    struct json_scan scan;
    char *buffer;        /* it can hold any string of the text, and one more byte */
    const char *problem; /* a value of CONTENT's `json` */
};

/* The scanner turns several escapes into U+FFFD, so such strings may differ unnoticed. */
static const char *decode(struct parser *parser, struct bytes written)
{
    parser->buffer[json_string_decode(written, (uint8_t *)parser->buffer)] = '\0';
    if (strstr(parser->buffer, "\xef\xbf\xbd") != NULL) parser->problem = "too_complex";
    return parser->buffer;
}

static json_t *value_of(struct parser *parser, const struct json_item *item)
{
    switch (item->kind) {
    case JSON_KIND_OBJECT:
        return json_object();
    case JSON_KIND_ARRAY:
        return json_array();
    case JSON_KIND_STRING:
        return json_string_nocheck(decode(parser, item->text));
    case JSON_KIND_NUMBER:
        parser->buffer[0] = '\0';
        memcpy(parser->buffer + 1, item->text.data, item->text.size);
        return json_stringn_nocheck(parser->buffer, item->text.size + 1);
    case JSON_KIND_TRUE:
        return json_true();
    case JSON_KIND_FALSE:
        return json_false();
    default:
        return json_null();
    }
}

/* Adds the items up to the end of `container` to it. The scanner limits the depth. */
static void fill(struct parser *parser, json_t *container)
{
    while (parser->problem == NULL) {
        struct json_item item;
        const enum json_kind kind = json_scan_next(&parser->scan, &item);

        if (kind == JSON_KIND_BAD) parser->problem = "invalid";
        if (kind == JSON_KIND_BAD || kind == JSON_KIND_END || kind == JSON_KIND_DONE) return;
        json_t *value = value_of(parser, &item);

        if (kind == JSON_KIND_OBJECT || kind == JSON_KIND_ARRAY) fill(parser, value);
        if (json_is_array(container)) {
            (void)json_array_append_new(container, value);
            continue;
        }
        const char *key = decode(parser, item.key);

        if (json_object_get(container, key) != NULL) parser->problem = "duplicate_keys";
        (void)json_object_set_new_nocheck(container, key, value);
    }
}

/* Appends the value of `text` to `values`. Returns the problem, or NULL. */
static const char *parse(struct bytes text, json_t *values)
{
    struct parser parser = {.scan = object_scan(text), .buffer = malloc(text.size + 1)};

    if (parser.buffer == NULL) return "too_complex";
    fill(&parser, values);
    free(parser.buffer);
    return parser.problem;
}

/* ---- values -------------------------------------------------------------------------- */

static bool is_number(const json_t *value)
{
    return json_string_length(value) > 0 && json_string_value(value)[0] == '\0';
}

static struct bytes bytes_in(const json_t *string)
{
    return bytes_of(json_string_value(string), json_string_length(string));
}

static bool has_lines(const json_t *value)
{
    return json_is_string(value) && strchr(json_string_value(value), '\n') != NULL;
}

/* A list of plain values reads better as one value than element by element. */
static bool has_parts(const json_t *value)
{
    for (size_t i = 0; i < json_array_size(value); i++) {
        const json_t *item = json_array_get(value, i);

        if (json_is_object(item) || json_is_array(item) || has_lines(item)) return true;
    }
    return json_object_size(value) > 0;
}

static void write_value(FILE *out, const json_t *value)
{
    if (is_number(value)) {
        (void)fputs(json_string_value(value) + 1, out);
    } else if (json_is_real(value)) {
        char text[32];

        for (int digits = 1; digits <= 17; digits++) {
            (void)snprintf(text, sizeof text, "%.*g", digits, json_real_value(value));
            if (strtod(text, NULL) == json_real_value(value) && strstr(text, "e+") == NULL)
                break;
        }
        (void)fprintf(out, "%s%s", text, strpbrk(text, ".e") == NULL ? ".0" : "");
    } else if (json_array_size(value) > 0) {
        for (size_t i = 0; i < json_array_size(value); i++) {
            (void)fputs(i == 0 ? "[" : ", ", out);
            write_value(out, json_array_get(value, i));
        }
        (void)fputc(']', out);
    } else {
        (void)json_dumpf(value, out, JSON_ENCODE_ANY);
    }
}

/* Returns a value without parts as a JSON text, or NULL without memory. */
static json_t *text_of(const json_t *value)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    if (out == NULL) return NULL;
    write_value(out, value);
    json_t *string = fclose(out) == 0 ? json_stringn_nocheck(text, size) : NULL;
    free(text);
    return string;
}

/* ---- comparing ----------------------------------------------------------------------- */

struct walk {
    diff_line_method *lines;
    json_t *keys;
    char path[PATH_SIZE];
    bool dotted; /* a key at the top may contain dots */
    bool reordered, failed;
};

static void compare(struct walk *walk, const json_t *from, const json_t *to);

static void set(struct walk *walk, json_t *key, const char *name, json_t *value)
{
    if (json_object_set_new(key, name, value) != 0) walk->failed = true;
}

static void add_key(struct walk *walk, const json_t *from, const json_t *to)
{
    json_t *key = json_pack("{s:s, s:s}", "key", walk->path, "change",
                            diff_change(from != NULL, to != NULL));
    const bool are_texts = (from == NULL || (json_is_string(from) && !is_number(from))) &&
                           (to == NULL || (json_is_string(to) && !is_number(to)));

    if (are_texts && (has_lines(from) || has_lines(to))) {
        set(walk, key, "hunks", walk->lines(bytes_in(from), bytes_in(to)));
    } else {
        if (from != NULL) set(walk, key, "from", text_of(from));
        if (to != NULL) set(walk, key, "to", text_of(to));
    }
    if (json_array_append_new(walk->keys, key) != 0 || json_array_size(walk->keys) > KEYS_MAX)
        walk->failed = true;
}

/* Compares the members `name`, or without a name the elements `index`. */
static void descend(struct walk *walk, const char *name, size_t index, const json_t *from,
                    const json_t *to)
{
    const size_t size = strlen(walk->path), left = sizeof walk->path - size;
    const char *plain = walk->dotted && size == 0 ? NAME_CHARACTERS "." : NAME_CHARACTERS;
    int added = -1;

    if (name == NULL) {
        added = snprintf(walk->path + size, left, "[%zu]", index);
    } else if (name[0] != '\0' && name[strspn(name, plain)] == '\0') {
        added = snprintf(walk->path + size, left, "%s%s", size == 0 ? "" : ".", name);
    } else {
        json_t *string = json_string(name);
        char *quoted = json_dumps(string, JSON_ENCODE_ANY);

        if (quoted != NULL) added = snprintf(walk->path + size, left, "[%s]", quoted);
        free(quoted);
        json_decref(string);
    }
    if (added < 0 || (size_t)added >= left) walk->failed = true;
    compare(walk, from, to);
    walk->path[size] = '\0';
}

static void compare_members(struct walk *walk, json_t *from, json_t *to)
{
    void *old = json_object_iter(from);
    const char *name = NULL;
    json_t *value = NULL;

    json_object_foreach(to, name, value)
    {
        descend(walk, name, 0, json_object_get(from, name), value);
        if (json_object_get(from, name) == NULL) continue;
        while (old != NULL && strcmp(json_object_iter_key(old), name) != 0)
            old = json_object_iter_next(from, old);
        walk->reordered |= old == NULL;
    }
    json_object_foreach(from, name, value)
    {
        if (json_object_get(to, name) == NULL) descend(walk, name, 0, value, NULL);
    }
}

static void compare(struct walk *walk, const json_t *from, const json_t *to)
{
    if (walk->failed) return;
    if (!has_parts(from) && !has_parts(to)) {
        if (!json_equal(from, to)) add_key(walk, from, to);
    } else if (from != NULL && to != NULL && json_typeof(from) != json_typeof(to)) {
        compare(walk, from, NULL);
        compare(walk, NULL, to);
    } else if (json_is_object(from) || json_is_object(to)) {
        compare_members(walk, (json_t *)from, (json_t *)to);
    } else {
        for (size_t i = 0; i < json_array_size(from) || i < json_array_size(to); i++)
            descend(walk, NULL, i, json_array_get(from, i), json_array_get(to, i));
    }
}

struct json_t *diff_json(struct bytes from, struct bytes to, diff_line_method *lines)
{
    struct walk walk = {.lines = lines, .keys = json_array()};
    json_t *values = json_array();
    const char *problem = parse(from, values);

    if (problem == NULL) problem = parse(to, values);
    if (problem == NULL) compare(&walk, json_array_get(values, 0), json_array_get(values, 1));
    if (walk.failed) problem = "too_complex";
    json_t *result = json_pack("{s:s, s:O*}", "json",
                               problem != NULL                   ? problem
                               : walk.reordered                  ? "order"
                               : json_array_size(walk.keys) == 0 ? "formatting"
                                                                 : "keys",
                               "keys", problem == NULL ? walk.keys : NULL);
    json_decref(values);
    json_decref(walk.keys);
    return result;
}

struct json_t *diff_metadata(const struct json_t *from, const struct json_t *to,
                             diff_line_method *lines)
{
    struct walk walk = {.lines = lines, .keys = json_array(), .dotted = true};

    compare_members(&walk, (json_t *)from, (json_t *)to);
    if (!walk.failed) return walk.keys;
    json_decref(walk.keys);
    return NULL;
}

/* ---- lines ----------------------------------------------------------------------------- */

/* The line diff. libgit2, which is loaded at run time, proposes the edits. They are used only
 * if the lines between them are equal, so the hunks are exact with any library or none. */

enum {
    CONTEXT_LINES = 3,
    /* The library's time grows faster than the number of lines, so it gets no more than this
     * many from both texts together. */
    LIBRARY_LINES_MAX = 32 * 1024,
    TABLE_CELLS_MAX = 1024 * 1024, /* of the portable method */
};

/* Line n is the bytes from starts[n] to starts[n + 1]. */
struct lines {
    const uint8_t *data;
    size_t count, *starts;
};

/* Replaces the lines from `from` to `from_end` with those from `to` to `to_end`. */
struct edit {
    size_t from, from_end, to, to_end;
};

struct script {
    struct lines from, to;
    struct edit whole; /* everything between the common first and last lines */
    struct edit *edits;
    size_t count, capacity;
    bool portable, coarse;
};

static bool split(struct bytes text, struct lines *ret_lines)
{
    size_t count = 0;

    for (size_t i = 0; i < text.size; i++) count += text.data[i] == '\n' || i + 1 == text.size;
    *ret_lines = (struct lines){.data = text.size == 0 ? (const uint8_t *)"" : text.data,
                                .starts = calloc(count + 1, sizeof(size_t))};
    if (ret_lines->starts == NULL) return false;
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] == '\n' || i + 1 == text.size)
            ret_lines->starts[++ret_lines->count] = i + 1;
    return true;
}

static struct bytes span(const struct lines *lines, size_t first, size_t end)
{
    return bytes_of(lines->data + lines->starts[first],
                    lines->starts[end] - lines->starts[first]);
}

static bool is_same(const struct script *script, struct edit range)
{
    return bytes_equal(span(&script->from, range.from, range.from_end),
                       span(&script->to, range.to, range.to_end));
}

/* ---- edits --------------------------------------------------------------------------- */

static __typeof__(git_diff_buffers) *diff_buffers; /* written once, by load() */

/* A static program has no dynamic linker. The structures are those of one soname. */
static void load(void)
{
    void *library = getauxval(AT_BASE) == 0
                        ? NULL
                        : dlopen("libgit2.so." LIBGIT2_SOVERSION, RTLD_NOW | RTLD_LOCAL);
    if (library == NULL) return;
    __typeof__(git_libgit2_init) *init = (__typeof__(init))dlsym(library, "git_libgit2_init");

    if (init != NULL && init() > 0)
        diff_buffers = (__typeof__(diff_buffers))dlsym(library, "git_diff_buffers");
}

/* A hunk numbers lines from 1, and an empty range has the number of the line before it. */
static int on_hunk(const git_diff_delta *delta, const git_diff_hunk *hunk, void *context)
{
    struct script *script = context;
    const size_t from = script->whole.from + (size_t)(hunk->old_start - (hunk->old_lines > 0));
    const size_t to = script->whole.to + (size_t)(hunk->new_start - (hunk->new_lines > 0));

    (void)delta;
    if (script->count == script->capacity) return -1;
    script->edits[script->count++] =
        (struct edit){from, from + (size_t)hunk->old_lines, to, to + (size_t)hunk->new_lines};
    return 0;
}

/* Are the edits in order, and are all lines outside them equal? */
static bool is_exact(const struct script *script)
{
    const struct edit last = {script->from.count, script->from.count, script->to.count,
                              script->to.count};
    struct edit before = {0};

    for (size_t i = 0; i <= script->count; i++) {
        const struct edit edit = i < script->count ? script->edits[i] : last;

        if (edit.from < before.from_end || edit.from > edit.from_end ||
            edit.from_end > last.from || edit.to < before.to_end || edit.to > edit.to_end ||
            edit.to_end > last.to ||
            !is_same(script, (struct edit){before.from_end, edit.from, before.to_end, edit.to}))
            return false;
        before = edit;
    }
    return true;
}

static bool ask_library(struct script *script)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const struct bytes from = span(&script->from, script->whole.from, script->whole.from_end);
    const struct bytes to = span(&script->to, script->whole.to, script->whole.to_end);
    const git_diff_options options = {.version = GIT_DIFF_OPTIONS_VERSION,
                                      .flags = GIT_DIFF_FORCE_TEXT | GIT_DIFF_INDENT_HEURISTIC};

    return pthread_once(&once, load) == 0 && diff_buffers != NULL &&
           diff_buffers(from.data, from.size, NULL, to.data, to.size, NULL, &options, NULL,
                        NULL, on_hunk, NULL, script) == 0 &&
           is_exact(script);
}

static bool same_line(const struct script *script, size_t from, size_t to)
{
    from += script->whole.from;
    to += script->whole.to;
    return is_same(script, (struct edit){from, from + 1, to, to + 1});
}

/* Finds a longest common subsequence. A cell holds its length for the lines from there on. */
static bool fill_table(struct script *script)
{
    const struct edit all = script->whole;
    const size_t rows = all.from_end - all.from, columns = all.to_end - all.to,
                 width = columns + 1;
    uint16_t *table =
        rows <= TABLE_CELLS_MAX / columns ? calloc(rows + 1, width * sizeof *table) : NULL;
    struct edit *edit = NULL;

    if (table == NULL) return false;
    for (size_t i = rows; i-- > 0;) {
        for (size_t k = columns; k-- > 0;) {
            uint16_t *cell = &table[i * width + k];

            *cell = cell[width] > cell[1] ? cell[width] : cell[1];
            if (same_line(script, i, k)) *cell = (uint16_t)(cell[width + 1] + 1);
        }
    }
    for (size_t i = 0, k = 0; i < rows || k < columns;) {
        if (i < rows && k < columns && same_line(script, i, k)) {
            edit = NULL;
            i++;
            k++;
            continue;
        }
        if (edit == NULL) {
            edit = &script->edits[script->count++];
            *edit = (struct edit){.from = all.from + i, .to = all.to + k};
        }
        if (k == columns ||
            (i < rows && table[(i + 1) * width + k] >= table[i * width + k + 1]))
            i++;
        else
            k++;
        edit->from_end = all.from + i;
        edit->to_end = all.to + k;
    }
    free(table);
    return true;
}

static bool find_edits(struct script *script)
{
    struct edit *all = &script->whole;

    *all = (struct edit){0, script->from.count, 0, script->to.count};
    while (all->from < all->from_end && all->to < all->to_end &&
           is_same(script, (struct edit){all->from, all->from + 1, all->to, all->to + 1})) {
        all->from++;
        all->to++;
    }
    while (all->from < all->from_end && all->to < all->to_end &&
           is_same(script, (struct edit){all->from_end - 1, all->from_end, all->to_end - 1,
                                         all->to_end})) {
        all->from_end--;
        all->to_end--;
    }
    const size_t removed = all->from_end - all->from, added = all->to_end - all->to;
    const bool may_share = removed > 0 && added > 0 && removed + added > 3;

    script->capacity = removed + 1;
    script->edits = calloc(script->capacity, sizeof *script->edits);
    if (script->edits == NULL) return false;
    if (may_share && removed + added <= LIBRARY_LINES_MAX &&
        (script->portable ? fill_table(script) : ask_library(script)))
        return true;
    script->edits[0] = *all;
    script->count = removed + added > 0 ? 1 : 0;
    script->coarse = may_share;
    return true;
}

/* ---- hunks --------------------------------------------------------------------------- */

static void add_run(json_t *runs, const char *op, const struct lines *lines, size_t first,
                    size_t end)
{
    const struct bytes text = span(lines, first, end);

    if (first < end)
        (void)json_array_append_new(
            runs, json_pack("{s:s, s:o}", "op", op, "text",
                            json_stringn_nocheck((const char *)text.data, text.size)));
}

/* Edits whose contexts would touch share a hunk. */
static json_t *hunks_of(const struct script *script)
{
    json_t *hunks = json_array(), *runs = NULL;

    for (size_t i = 0; i < script->count; i++) {
        const struct edit edit = script->edits[i];
        const bool is_last = i + 1 == script->count;
        const size_t gap =
            (is_last ? script->from.count : script->edits[i + 1].from) - edit.from_end;
        const bool ends = is_last || gap > (size_t)2 * CONTEXT_LINES;

        if (runs == NULL) {
            const size_t before = min_u64(edit.from, CONTEXT_LINES);

            runs = json_array();
            (void)json_array_append_new(
                hunks, json_pack("{s:I, s:I, s:o*, s:o}", "from_line",
                                 (json_int_t)(edit.from - before) + 1, "to_line",
                                 (json_int_t)(edit.to - before) + 1, "coarse",
                                 script->coarse ? json_true() : NULL, "runs", runs));
            add_run(runs, " ", &script->from, edit.from - before, edit.from);
        }
        add_run(runs, "-", &script->from, edit.from, edit.from_end);
        add_run(runs, "+", &script->to, edit.to, edit.to_end);
        add_run(runs, " ", &script->from, edit.from_end,
                edit.from_end + (ends ? min_u64(gap, CONTEXT_LINES) : gap));
        if (ends) runs = NULL;
    }
    return hunks;
}

static json_t *lines_compare(struct bytes from, struct bytes to, bool portable)
{
    struct script script = {.portable = portable};
    json_t *hunks = split(from, &script.from) && split(to, &script.to) && find_edits(&script)
                        ? hunks_of(&script)
                        : NULL;

    free(script.from.starts);
    free(script.to.starts);
    free(script.edits);
    return hunks;
}

struct json_t *diff_lines(struct bytes from, struct bytes to)
{
    return lines_compare(from, to, false);
}

struct json_t *diff_lines_portable(struct bytes from, struct bytes to)
{
    return lines_compare(from, to, true);
}
