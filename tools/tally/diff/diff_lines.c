/* The line diff. libgit2, which is loaded at run time, proposes the edits. They are used only
 * if the lines between them are equal, so the hunks are exact with any library or none. */
#include <dlfcn.h>
#include <git2/diff.h>
#include <git2/global.h>
#include <git2/version.h>
#include <jansson.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>

#include "diff/diff_text.h"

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

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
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
            const size_t before = smaller(edit.from, CONTEXT_LINES);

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
                edit.from_end + (ends ? smaller(gap, CONTEXT_LINES) : gap));
        if (ends) runs = NULL;
    }
    return hunks;
}

static json_t *compare(struct bytes from, struct bytes to, bool portable)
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
    return compare(from, to, false);
}

struct json_t *diff_lines_portable(struct bytes from, struct bytes to)
{
    return compare(from, to, true);
}
