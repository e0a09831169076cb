/* Prints a diff from its JSON alone, so the text never says more than `--json` does.
 *
 * Every line of a file goes through put_rows(), which makes hidden characters visible and wraps
 * the line itself. In a review each part has a budget of rows. A file that exceeds it loses its
 * unchanged lines first, and then its unchanged words. A part that is cut says so, and names
 * the command that shows it. */
#include "auditor/diff/diff_print.h"

#include <jansson.h>
#include <stdarg.h>
#include <string.h>
#include <sys/ioctl.h>

#include "artifact/texts.h"
#include "auditor/diff/diff.h"
#include "auditor/diff/diff_words.h"
#include "base/count.h"
#include "base/text/inert.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "base/text/visible.h"
#include "output/out.h"

enum {
    LABEL_WIDTH = 11,
    WIDTH_MIN = 40,
    WIDTH_MAX = 120,
    /* The limits of a review, in rows of the terminal. */
    FILE_ROWS_MIN = 4,
    EDITED_ROWS_MIN = 12,
    FILE_ROWS_MAX = 80,
    ROWS_MAX = 400,
    TENSOR_ROWS_MAX = 10,
    FILES_MAX = 200,
    INPUTS_MAX = 8,  /* of a folded review */
    VALUE_MAX = 300, /* characters of a hyper-parameter */
};

struct printer {
    FILE *out; /* NULL: rows are only counted */
    const json_t *diff;
    enum diff_form form;
    size_t width;
    size_t rows, rows_max; /* those printed so far, and where the current part is cut */
    size_t run_rows;       /* unless 0, the limit of each run; unchanged lines are left out */
    bool cut;              /* something of the current part was left out */
    bool folds;            /* the form DIFF_REVIEW stands for DIFF_FOLDED */
    bool folds_nulls;      /* and the current file is a new configuration */
    size_t nulls;          /* settings of the current file that were left out */
};

/* Returns the second text of the row whose first is `word`, or else `word`. */
static const char *look_up(const char *const rows[][2], size_t count, const char *word)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(rows[i][0], word) == 0) return rows[i][1];
    return word;
}

/* Completes `start` with why a part's state is "unknown", as in "VERSION was erased". */
static json_t *why_unknown(const json_t *diff, const char *start, const json_t *part)
{
    static const char *const reasons[][2] = {
        {"missing", "is missing from the document store"},
        {"erased", "was erased"},
        {"damaged", "is damaged in the document store"},
        {"unreadable", "cannot be read from the document store"},
        {"out_of_scope", "is outside your scope; ask for a role or a token that covers it"},
        {"withheld", "was withheld by the author"},
        {"too_large", "is too large"},
        {"binary", "is not text"},
        {"credential", "appears to contain a credential, and was withheld"},
        {"not_stored", "was not stored at registration"},
        {"incomplete", "does not cover all weights"},
        {"restricted", "is in the document store, which was not read"}};

    return json_sprintf(
        "%s %s %s", start,
        out_text_in(json_object_get(diff, out_text_in(part, "side")), "version"),
        look_up(reasons, COUNT(reasons), out_text_in(part, "reason")));
}

/* ---- the summary --------------------------------------------------------------------- */

static size_t count_of(const json_t *items, const char *key, const char *word)
{
    size_t count = 0;

    JSON_EACH (items, item) count += out_is(item, key, word);
    return count;
}

static void put_count(struct text *text, size_t count, const char *what)
{
    if (count > 0) text_put(text, ", %zu %s", count, what);
}

static const char *value_in(const json_t *object, const char *key, const char *absent)
{
    return json_object_get(object, key) == NULL ? absent : out_text_in(object, key);
}

static json_t *files_summary(const json_t *diff)
{
    const json_t *files = json_object_get(diff, "files"),
                 *changes = json_object_get(files, "changes");
    const size_t renamed = json_array_size(changes) - count_of(changes, "renamed_to", "");
    char line[256];
    struct text text = text_begin(line, sizeof line);

    const char *label =
        json_object_get(diff, "runs_on") == NULL ? "files" : "files of the prompts";

    if (out_is(files, "state", "same"))
        return json_sprintf("%s: %s", label,
                            json_object_get(diff, "runs_on") == NULL
                                ? "both have the same files"
                                : "identical");
    if (out_is(files, "state", "unknown"))
        return why_unknown(
            diff,
            json_object_get(diff, "from") == NULL
                ? "files: cannot tell which files it has, because the file list of"
                : "files: cannot tell which files differ, because the file list of",
            files);
    put_count(&text, count_of(changes, "change", "changed"), "changed");
    put_count(&text, renamed, "renamed");
    put_count(&text, count_of(changes, "change", "added") - renamed, "added");
    put_count(&text, count_of(changes, "change", "removed") - renamed, "removed");
    put_count(&text, (size_t)out_number_in(files, "unchanged"), "identical");
    return json_sprintf("%s: %s", label, line[0] == '\0' ? "none" : line + strlen(", "));
}

struct json_t *diff_source_summary(const struct json_t *diff)
{
    const json_t *runs_on = json_object_get(diff, "runs_on");
    const char *from = out_text_in(json_object_get(runs_on, "from"), "version"),
               *to = out_text_in(json_object_get(runs_on, "to"), "version");

    if (out_is(runs_on, "state", "unknown"))
        return json_string("cannot tell which files the prompts run on");
    if (from[0] == '\0') return NULL;
    if (out_is(runs_on, "state", "same"))
        return json_sprintf("both run on %s, whose files stay in use", to);
    return json_sprintf(
        "it runs on %s instead of %s; %s", to, from,
        json_object_get(runs_on, "files") != NULL
            ? "the differences between those two apply as well"
            : "cannot tell how their files differ, because a base is not compared");
}

struct json_t *diff_summary(const struct json_t *diff)
{
    const json_t *hosted = json_object_get(diff, "hosted");
    json_t *list = json_pack("[s]", out_text_in(json_object_get(diff, "weights"), "text"));

    if (out_is(hosted, "state", "same"))
        out_pushf(list, "hosted model: the same identifier, %s",
                  value_in(hosted, "to", "none"));
    else if (hosted != NULL)
        out_pushf(list, "hosted model: %s -> %s", value_in(hosted, "from", "none"),
                  value_in(hosted, "to", "none"));
    out_push(list, diff_source_summary(diff));
    out_push(list, files_summary(diff));
    return list;
}

/* ---- rows ---------------------------------------------------------------------------- */

/* Prints one line without its newline after `first`, and the rows that continue it after
 * `next`, which has the same length. */
static void put_rows(struct printer *printer, const char *first, const char *next,
                     struct bytes text)
{
    struct visible line = visible_begin(text);
    char row[VISIBLE_ROW_SIZE(WIDTH_MAX)];

    do {
        printer->cut |= printer->rows >= printer->rows_max;
        if (printer->cut) return;
        visible_take(&line, printer->width - strlen(first), row);
        if (printer->out != NULL)
            (void)fprintf(printer->out, "%.*s%s\n", (int)strlen(first) - (row[0] == '\0'),
                          first, row);
        printer->rows++;
        first = next;
    } while (line.rest.size > 0);
}

/* Prints a line of the program, which may quote names. */
__attribute__((format(printf, 3, 4))) static void say(struct printer *printer,
                                                      const char *label, const char *format,
                                                      ...)
{
    char first[LABEL_WIDTH + 1];
    va_list arguments;

    va_start(arguments, format);
    json_t *text = json_vsprintf(format, arguments);
    va_end(arguments);
    (void)snprintf(first, sizeof first, "  %-8.8s ", label);
    put_rows(printer, first, "         : ",
             bytes_of(json_string_value(text), json_string_length(text)));
    json_decref(text);
}

static void say_unknown(struct printer *printer, const char *label, const char *start,
                        const json_t *part)
{
    json_t *why = why_unknown(printer->diff, start, part);

    say(printer, label, "%s", json_string_value(why));
    json_decref(why);
}

/* Is the line exactly one member of a JSON object, with a plain name and the value null? */
static bool is_null_setting(const char *line, size_t size)
{
    const char *name = line + strspn(line, " ");

    if (name[0] != '"') return false;
    const char *rest = name + 1 + strspn(name + 1, "abcdefghijklmnopqrstuvwxyz0123456789_");

    if (!text_begins(rest, "\": null")) return false;
    rest += strlen("\": null");
    return rest + (rest[0] == ',') == line + size;
}

/* Returns the number of lines in `text`. Without `ends`, a final newline is not expected. */
static long long put_text(struct printer *printer, long long number, char op, const char *text,
                          bool ends)
{
    const size_t rows_max = printer->rows_max;
    const bool limited =
        printer->run_rows > 0 && !printer->cut && printer->rows + printer->run_rows < rows_max;
    char first[32], next[32];
    long long count = 0;

    if (limited) printer->rows_max = printer->rows + printer->run_rows;
    for (; text[0] != '\0'; count++) {
        const size_t size = strcspn(text, "\n");

        if (printer->folds_nulls && op == '+' && is_null_setting(text, size)) {
            printer->nulls++;
        } else if (!printer->cut && (op != ' ' || printer->run_rows == 0)) {
            /* A number of 0 is left out. */
            (void)snprintf(first, sizeof first, "%8.0lld %c | ", number + count, op);
            (void)snprintf(next, sizeof next, "%8s %c : ", "", op);
            put_rows(printer, first, next, bytes_of(text, size));
        }
        if (ends && text[size] == '\0' && op != ' ')
            say(printer, "", "\\ no newline at the end");
        text += size + (text[size] == '\n');
    }
    printer->rows_max = rows_max;
    if (limited && printer->cut) {
        printer->cut = false;
        say(printer, "", "...");
    }
    return count;
}

static void start_part(struct printer *printer, size_t rows_max)
{
    if (printer->form == DIFF_REVIEW) printer->rows_max = printer->rows + rows_max;
}

/* Prints a version's subject as MODEL/VERSION. */
static void put_version(struct printer *printer, const char *side)
{
    const char *version = out_text_in(json_object_get(printer->diff, side), "version");
    const char *model = strchr(version, '/');

    if (model != NULL)
        (void)fprintf(printer->out, " %.*s%s", (int)strcspn(model + 1, "/"), model + 1,
                      strrchr(version, '/'));
}

static void put_command(struct printer *printer, const char *label, const char *text,
                        const char *option)
{
    if (printer->out == NULL) return;
    (void)fprintf(printer->out, "  %-8s %s: tally diff%s", label, text, option);
    put_version(printer, "from");
    put_version(printer, "to");
    (void)fputc('\n', printer->out);
}

static void end_part(struct printer *printer)
{
    if (printer->cut || printer->run_rows > 0)
        put_command(printer, "cut", "not all of this is shown; to see all", "");
    printer->run_rows = 0;
    printer->cut = false;
    printer->rows_max = SIZE_MAX;
}

/* ---- files --------------------------------------------------------------------------- */

/* A removed line has its old number, and any other its new one. */
static void print_hunks(struct printer *printer, const json_t *hunks)
{
    JSON_EACH (hunks, hunk) {
        long long from = out_number_in(hunk, "from_line"), to = out_number_in(hunk, "to_line");

        if (hunk_at > 0 && printer->run_rows == 0) say(printer, "", "...");
        if (json_object_get(hunk, "coarse") != NULL)
            say(printer, "", "these lines are shown as replaced, although some may be equal");
        JSON_EACH (json_object_get(hunk, "runs"), run) {
            const char op = out_text_in(run, "op")[0];
            const long long count =
                put_text(printer, op == '-' ? from : to, op, out_text_in(run, "text"), true);

            from += op == '+' ? 0 : count;
            to += op == '-' ? 0 : count;
        }
    }
}

/* Does the key only appear or disappear, with the value null? */
static bool is_null_key(const json_t *key)
{
    return (out_is(key, "change", "added") && out_is(key, "to", "null")) ||
           (out_is(key, "change", "removed") && out_is(key, "from", "null"));
}

static void print_keys(struct printer *printer, const json_t *keys)
{
    JSON_EACH (keys, key) {
        char was[48] = "";

        if (printer->folds && is_null_key(key)) {
            printer->nulls++;
            continue;
        }
        if (out_is(key, "change", "moved"))
            (void)snprintf(was, sizeof was, " from index %lld",
                           out_number_in(key, "from_index"));
        say(printer, "", "%s %s%s%s", out_text_in(key, "change"),
            out_is(key, "key", "") ? "the whole value" : "key ", out_text_in(key, "key"), was);
        (void)put_text(printer, 0, '-', out_text_in(key, "from"), false);
        (void)put_text(printer, 0, '+', out_text_in(key, "to"), false);
        print_hunks(printer, json_object_get(key, "hunks"));
    }
}

static void print_content(struct printer *printer, const json_t *content)
{
    static const char *const notes[][2] = {
        {"keys", ""},
        {"order", "the order of the keys differs"},
        {"formatting", "only the formatting differs"},
        {"duplicate_keys", "a key occurs twice, so the file is compared by line"},
        {"invalid", "a version of the file is not valid JSON, so it is compared by line"},
        {"too_complex", "the file cannot be compared by key, so it is compared by line"}};
    const char *note = look_up(notes, COUNT(notes), out_text_in(content, "json"));
    const json_t *keys = json_object_get(content, "keys");

    if (json_object_get(content, "new_text") != NULL) {
        say(printer, "", "any line of its new text may be a change:");
        (void)put_text(printer, 1, '?', out_text_in(content, "new_text"), true);
    }
    if (keys == NULL || printer->form == DIFF_LINES) {
        if (note[0] != '\0') say(printer, "", "%s", note);
        print_hunks(printer, json_object_get(content, "hunks"));
        return;
    }
    if (note[0] != '\0') put_command(printer, "", note, " --lines");
    print_keys(printer, keys);
}

static void print_metadata(struct printer *printer, const json_t *metadata)
{
    const json_t *keys = json_object_get(metadata, "keys");
    const char *other = out_text_in(metadata, "compared_with");

    if (metadata == NULL) return;
    if (keys == NULL)
        say_unknown(printer, "", "cannot show the metadata, because that in", metadata);
    else if (json_array_size(keys) > 0)
        say(printer, "", "its metadata, as the author states it%s%s:",
            other[0] == '\0' ? "" : ", compared with that of ", other);
    print_keys(printer, keys);
}

/* Describes a FORM, as in "UTF-8, LF line ends". Returns whether its line ends are mixed. */
static bool describe_form(const json_t *form, char to[DIFF_LINE_SIZE])
{
    const json_t *ends = json_object_get(form, "line_ends");
    const bool mixed = json_array_size(ends) > 1;

    (void)snprintf(to, DIFF_LINE_SIZE, "%s%s%s, %s line ends", out_text_in(form, "encoding"),
                   out_is(form, "encoding", "Windows-1252") ? " (assumed)" : "",
                   out_true_in(form, "bom") ? " with a byte order mark" : "",
                   mixed ? "mixed" : value_in(json_array_get(ends, 0), "end", "no"));
    return mixed;
}

/* Says how the file is saved, unless both versions have the same ordinary form. */
static void print_forms(struct printer *printer, const json_t *from, const json_t *to)
{
    char old[DIFF_LINE_SIZE], new[DIFF_LINE_SIZE];

    if (from == NULL && to == NULL) return;
    (void)describe_form(from == NULL ? to : from, old);
    const bool mixed = describe_form(to == NULL ? from : to, new);

    if (strcmp(old, new) != 0)
        say(printer, "", "it is now saved as %s; before, as %s", new, old);
    else if (from == NULL || to == NULL || mixed || !text_begins(new, "UTF-8"))
        say(printer, "", "it is saved as %s", new);
    if (mixed) put_command(printer, "", "to see the end of each line", " --json");
}

static bool fits(struct printer trial, const json_t *content, const json_t *metadata)
{
    trial.out = NULL;
    print_content(&trial, content);
    print_metadata(&trial, metadata);
    return !trial.cut;
}

/* Prints as much around each change as `rows` allow. */
static void print_changes(struct printer *printer, const json_t *content,
                          const json_t *metadata, size_t rows)
{
    json_t *excerpts[2] = {NULL, NULL};

    start_part(printer, rows);
    if (printer->form == DIFF_REVIEW && !fits(*printer, content, metadata))
        printer->run_rows = rows;
    if (printer->run_rows > 0 && !fits(*printer, content, metadata)) {
        excerpts[0] = json_deep_copy(content);
        excerpts[1] = json_deep_copy(metadata);
        const size_t runs = diff_excerpt(excerpts[0]) + diff_excerpt(excerpts[1]);

        printer->run_rows = (size_t)max_u64(2, rows / max_u64(runs, 1) * 3 / 4);
        printer->rows_max++;
        if (!json_equal(content, excerpts[0]) || metadata != NULL)
            say(printer, "", "these are excerpts, without changes of spacing:");
    }
    print_content(printer, excerpts[0] == NULL ? content : excerpts[0]);
    print_metadata(printer, excerpts[1] == NULL ? metadata : excerpts[1]);
    end_part(printer);
    json_decref(excerpts[0]);
    json_decref(excerpts[1]);
}

const json_t *diff_shown_content(const json_t *file)
{
    return json_object_get(file, json_object_get(file, "view") == NULL ? "content" : "view");
}

static void print_file(struct printer *printer, const json_t *file, size_t rows)
{
    const json_t *content = diff_shown_content(file),
                 *hunks = json_object_get(content, "hunks");
    const json_t *from = json_object_get(file, "from"), *to = json_object_get(file, "to");
    const char *change = out_text_in(file, "change"), *path = out_text_in(file, "path");
    const char *renamed = out_text_or_null(content, "from_path");
    const bool is_new = from == NULL && renamed == NULL;

    printer->folds_nulls = printer->folds && is_new && strstr(path, "config.json") != NULL;
    if (renamed != NULL)
        say(printer, "renamed", "%s -> %s (%lld bytes)", renamed, path,
            out_number_in(to, "size"));
    else if (from != NULL && to != NULL)
        say(printer, change, "%s (%lld -> %lld bytes)", path, out_number_in(from, "size"),
            out_number_in(to, "size"));
    else
        say(printer, change, "%s (%lld bytes)", path,
            out_number_in(to == NULL ? from : to, "size"));
    if (renamed != NULL && hunks == NULL) {
        say(printer, "", "its bytes are the same");
        return;
    }
    if (out_is(content, "reason", "binary") && json_object_get(content, "new_text") == NULL)
        say(printer, "", "cannot show the file, because it is not text");
    else if (out_is(content, "state", "unknown"))
        say_unknown(printer, "", "cannot show the file, because its content in", content);
    print_forms(printer, json_object_get(content, "from"), json_object_get(content, "to"));
    if (hunks != NULL && json_array_size(hunks) == 0 && !is_new && to != NULL)
        say(printer, "", "its text is the same");
    else if (printer->form == DIFF_REVIEW && is_new && hunks != NULL &&
             strcmp(path, "README.md") == 0)
        put_command(printer, "", "this is the model card; to see its lines", "");
    else
        print_changes(printer, content, json_object_get(file, "metadata"), rows);
    if (printer->nulls > 0)
        say(printer, "", "not shown: %zu %s null", printer->nulls,
            printer->nulls == 1 ? "setting that is" : "settings that are");
    printer->nulls = 0;
}

/* If a review cannot name all files, it prefers edited texts (0) and other prompts (1). */
static int priority_of(const json_t *file)
{
    const json_t *content = diff_shown_content(file);

    if (json_array_size(json_object_get(content, "hunks")) == 0)
        return out_is(content, "state", "shown") ? 3 : 2;
    if (out_is(file, "change", "changed") || !out_is(content, "from_path", "")) return 0;
    return texts_rank(out_text_in(file, "path")) == TEXT_PROMPT ? 1 : 2;
}

/* Within one priority, prompts come first (0) and documentation comes last (2). */
static int turn_of(const json_t *file)
{
    const enum text_rank rank = texts_rank(out_text_in(file, "path"));

    return rank == TEXT_PROMPT ? 0 : rank == TEXT_DOCUMENTATION ? 2 : 1;
}

/* Each file has an equal share of the rows, and may use what the earlier ones have left. */
static void print_files(struct printer *printer, const json_t *files)
{
    const size_t count = count_of(files, "renamed_to", "");
    const bool too_many = printer->form == DIFF_REVIEW && count > FILES_MAX;
    const size_t share = ROWS_MAX / max_u64(count, 1);
    size_t done = 0;

    for (int pass = 0; pass < (too_many ? 4 : 1) * 3; pass++) {
        JSON_EACH (files, file) {
            if (!out_is(file, "renamed_to", "") ||
                (too_many && (done == FILES_MAX || priority_of(file) != pass / 3)) ||
                turn_of(file) != pass % 3)
                continue;
            const size_t used = printer->rows + share * (count - ++done);
            const size_t rows = max_u64(share, used < ROWS_MAX ? ROWS_MAX - used : 0);
            const size_t least = priority_of(file) < 2 ? EDITED_ROWS_MIN : FILE_ROWS_MIN;

            print_file(printer, file, min_u64(max_u64(rows, least), FILE_ROWS_MAX));
        }
    }
    if (too_many) put_command(printer, "cut", "more files differ; to see all", "");
}

/* ---- tensors ------------------------------------------------------------------------- */

static void put_form(struct text *text, const char *before, const json_t *form)
{
    const json_t *shape = json_object_get(form, "shape");

    if (form == NULL) return;
    text_put(text, "%s%.64s [", before, out_text_in(form, "dtype"));
    JSON_EACH (shape, size)
        text_put(text, "%s%lld", size_at == 0 ? "" : ", ", json_integer_value(size));
    text_put(text, "]");
}

static size_t count_differing(const json_t *changes, const char *key)
{
    size_t count = 0;

    JSON_EACH (changes, tensor) {
        count += out_is(tensor, "change", "changed") &&
                 !json_equal(json_object_get(json_object_get(tensor, "from"), key),
                             json_object_get(json_object_get(tensor, "to"), key));
    }
    return count;
}

static void print_tensors(struct printer *printer, const json_t *tensors)
{
    const json_t *changes = json_object_get(tensors, "changes");
    char line[256];
    struct text counts = text_begin(line, sizeof line);

    if (changes == NULL) {
        say_unknown(printer, "tensors", "cannot compare them, because the list of", tensors);
        return;
    }
    put_count(&counts, count_of(changes, "change", "added"), "added");
    put_count(&counts, count_of(changes, "change", "removed"), "removed");
    put_count(&counts, count_differing(changes, "shape"), "reshaped");
    put_count(&counts, count_differing(changes, "dtype"), "with another precision");
    put_count(&counts, (size_t)out_number_in(tensors, "other_values"),
              "with other values only");
    say(printer, "tensors", "%s; %lld in all",
        line[0] == '\0' ? "none of those listed differs" : line + strlen(", "),
        out_number_in(tensors, "to_count"));
    if (printer->folds) return;
    start_part(printer, TENSOR_ROWS_MAX);
    JSON_EACH (changes, tensor) {
        char forms[4096];
        struct text text = text_begin(forms, sizeof forms);

        put_form(&text, "", json_object_get(tensor, "from"));
        put_form(&text, forms[0] == '\0' ? "" : " -> ", json_object_get(tensor, "to"));
        say(printer, "", "%s tensor %s: %s", out_text_in(tensor, "change"),
            out_text_in(tensor, "name"), forms);
    }
    end_part(printer);
}

static void print_one(FILE *out, const json_t *diff, enum diff_form form, bool of_sources)
{
    const json_t *tensors = json_object_get(json_object_get(diff, "weights"), "tensors");
    const json_t *files = json_object_get(json_object_get(diff, "files"), "changes");
    struct printer printer = {out,
                              diff,
                              form == DIFF_FOLDED ? DIFF_REVIEW : form,
                              WIDTH_MAX,
                              .rows_max = SIZE_MAX,
                              .folds = form == DIFF_FOLDED};
    struct winsize window = {0};

    if (ioctl(fileno(out), TIOCGWINSZ, &window) == 0 && window.ws_col > 0 &&
        window.ws_col < WIDTH_MAX)
        printer.width = window.ws_col < WIDTH_MIN ? WIDTH_MIN : window.ws_col;
    json_t *summary = diff_summary(diff);

    if (of_sources) put_command(&printer, "source", "what they run on differs as follows", "");
    JSON_EACH (summary, item)
        say(&printer, of_sources ? "source" : "changes", "%s", json_string_value(item));
    json_decref(summary);
    if (tensors != NULL) print_tensors(&printer, tensors);
    print_files(&printer, files);
}

void diff_print(FILE *out, const struct json_t *diff, enum diff_form form)
{
    const json_t *runs_on = json_object_get(diff, "runs_on");

    print_one(out, diff, form, false);
    if (json_object_get(runs_on, "files") != NULL) print_one(out, runs_on, form, true);
}

/* ---- inputs and training ----------------------------------------------------------------- */

struct json_t *diff_input_change(const struct json_t *input)
{
    const char *subject = out_text_in(input, "subject"), *change = out_text_in(input, "change");
    const char *kind = out_text_in(input, "kind");
    const char *verb = strcmp(kind, "data") == 0   ? "trained on"
                       : strcmp(kind, "base") == 0 ? "built on"
                                                   : "made from";

    if (strcmp(change, "added") == 0) return json_sprintf("%s %s", verb, subject);
    if (strcmp(change, "removed") == 0) return json_sprintf("no longer %s %s", verb, subject);
    if (strcmp(change, "unknown") != 0) return NULL;
    return json_sprintf("does not name %s, but may still depend on it: %s", subject,
                        out_text_in(input, "reason"));
}

const char *diff_inherited_text(const json_t *input, char to[DIFF_LINE_SIZE])
{
    const json_t *way = json_object_get(input, "inherited");
    struct text text = text_begin(to, DIFF_LINE_SIZE);

    if (out_is(way, "how", "source"))
        text_put(&text, "; inherited from %s", out_text_in(way, "from"));
    else if (out_is(way, "how", "derived"))
        text_put(&text, "; inherited, because %s is derived from it", out_text_in(way, "from"));
    else if (way != NULL)
        text_put(&text, "; inherited, because another record names it for the same content");
    return to;
}

/* Prints at most `most` of the inputs that differ, and counts the others. */
static void print_changed_inputs(struct output *output, const json_t *inputs, size_t most)
{
    const json_t *items = json_object_get(inputs, "items");
    char inherited[DIFF_LINE_SIZE];
    size_t count = 0;

    if (out_is(inputs, "state", "same")) out_line(output, "  inputs", "the same are recorded");
    JSON_EACH (items, input) {
        json_t *change = diff_input_change(input);
        const json_t *way = json_object_get(input, "inherited");
        const bool has_moved =
            way != NULL && !json_equal(way, json_object_get(input, "was_inherited"));
        const bool is_shown = (change != NULL || has_moved) && ++count <= most;

        if (is_shown && change != NULL)
            out_line(output, "  changes", "%s%s", json_string_value(change),
                     out_is(input, "change", "added") ? diff_inherited_text(input, inherited)
                                                      : "");
        else if (is_shown)
            out_line(output, "  inputs", "still depends on %s%s", out_text_in(input, "subject"),
                     diff_inherited_text(input, inherited));
        json_decref(change);
    }
    if (count > most)
        out_line(output, "  changes", "%zu more %s", count - most,
                 count - most == 1 ? "input differs" : "inputs differ");
    if (!out_is(inputs, "reason", ""))
        out_line(output, "  inputs", "cannot tell whether others differ: %s",
                 out_text_in(inputs, "reason"));
}

/* Returns the size in bytes of the first VALUE_MAX characters. */
static int shown_size(const char *text)
{
    struct bytes rest = text_bytes(text);

    for (size_t i = 0; i < VALUE_MAX && rest.size > 0; i++) (void)inert_take(&rest);
    return (int)(strlen(text) - rest.size);
}

static bool is_shortened(const char *text)
{
    return text[shown_size(text)] != '\0';
}

static void print_settings(struct output *output, const json_t *part)
{
    out_line(output, "", "the hyper-parameters differ%s%s",
             out_is(part, "reason", "") ? ":" : " as files, but ", out_text_in(part, "reason"));
    JSON_EACH (json_object_get(part, "keys"), key) {
        const char *name = out_text_in(key, "key"), *from = value_in(key, "from", "(absent)"),
                   *to = value_in(key, "to", "(absent)");
        const bool cut = is_shortened(name) || is_shortened(from) || is_shortened(to);

        out_line(output, "", "  %.*s: %.*s -> %.*s%s", shown_size(name), name, shown_size(from),
                 from, shown_size(to), to, cut ? " (shortened; see --json)" : "");
    }
    if (out_number_in(part, "keys_omitted") > 0)
        out_line(output, "", "  %lld more keys differ", out_number_in(part, "keys_omitted"));
}

static const char *name_of(const json_t *part)
{
    return out_is(part, "what", "hyper_parameters") ? "hyper-parameters"
                                                    : out_text_in(part, "what");
}

/* The parts that are the same share one line, and so do those that neither run records. */
static void print_parts(struct output *output, const json_t *training)
{
    const json_t *parts = json_object_get(training, "parts");
    char lines[2][DIFF_LINE_SIZE];
    struct text same = text_begin(lines[0], DIFF_LINE_SIZE),
                neither = text_begin(lines[1], DIFF_LINE_SIZE);

    JSON_EACH (parts, part) {
        const char *absent = out_is(part, "state", "unknown") ? "(not recorded)" : "(none)";
        if (out_is(part, "state", "same"))
            text_put(&same, "%s%s", same.at == 0 ? "" : ", ", name_of(part));
        else if (out_is(part, "from", "") && out_is(part, "to", ""))
            text_put(&neither, "%s%s", neither.at == 0 ? "" : ", ", name_of(part));
        else if (json_object_get(training, "from") == NULL && out_is(part, "from", ""))
            out_line(output, "", "%s: %s", name_of(part), out_text_in(part, "to"));
        else if (out_is(part, "what", "hyper_parameters") && !out_is(part, "state", "unknown"))
            print_settings(output, part);
        else
            out_line(output, "", "%s: %s -> %s", name_of(part), value_in(part, "from", absent),
                     value_in(part, "to", absent));
    }
    if (same.at > 0) out_line(output, "", "the same: %s", lines[0]);
    if (neither.at > 0 && json_object_get(training, "from") != NULL)
        out_line(output, "", "cannot tell, because neither run records it: %s", lines[1]);
}

static void print_training(struct output *output, const json_t *training)
{
    const json_t *from = json_object_get(training, "from"),
                 *to = json_object_get(training, "to");
    const json_t *missing = to == NULL ? NULL : json_object_get(training, "missing");
    char line[DIFF_LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    if (to == NULL)
        out_line(output, "  training", "cannot tell: %s", out_text_in(training, "reason"));
    else if (from == NULL)
        out_line(output, "  training", "%s; %s", out_text_in(to, "subject"),
                 out_text_in(training, "reason"));
    else if (out_is(from, "subject", out_text_in(to, "subject")))
        out_line(output, "  training", "the same run, %s", out_text_in(to, "subject"));
    else
        out_line(output, "  training", "%s -> %s", out_text_in(from, "subject"),
                 out_text_in(to, "subject"));
    print_parts(output, training);
    JSON_EACH (missing, item)
        text_put(&text, "%s%s", item_at == 0 ? "" : ", ", json_string_value(item));
    if (text.at > 0) out_line(output, "", "missing to repeat the run: %s", line);
    JSON_EACH (json_object_get(training, "reproduced"), run) {
        out_line(output, "  repeated",
                 "%s, who is not an author, recorded %s with the same inputs and weights at %s",
                 out_text_in(run, "by"), out_text_in(run, "run"), out_text_in(run, "time"));
    }
    JSON_EACH (json_object_get(training, "limits"), item)
        out_line(output, "  note", "%s", json_string_value(item));
}

void diff_print_origins(struct output *output, const json_t *diff, enum diff_form form)
{
    if (json_object_get(diff, "from") != NULL)
        print_changed_inputs(output, json_object_get(diff, "inputs"),
                             form == DIFF_FOLDED ? INPUTS_MAX : SIZE_MAX);
    if (json_object_get(diff, "training") != NULL)
        print_training(output, json_object_get(diff, "training"));
}

bool diff_prints_change(const json_t *diff, const json_t *change)
{
    const json_t *items = json_object_get(json_object_get(diff, "inputs"), "items");
    bool found = false;

    for (size_t i = 0; i < json_array_size(items) && !found; i++) {
        json_t *text = diff_input_change(json_array_get(items, i));

        found = json_equal(text, change);
        json_decref(text);
    }
    return found;
}
