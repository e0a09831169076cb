/* Prints a diff from its JSON alone, so the text never says more than `--json` does. Each
 * public function first reads the JSON into the structures of diff_typed.h.
 *
 * Every line of a file goes through put_rows(), which makes hidden characters visible and wraps
 * the line itself. In a review each part has a budget of rows. A file that exceeds it loses its
 * unchanged lines first, and then its unchanged words. A prompt never loses a change. A part
 * that is cut says so, and names the command that shows it. */
#include "auditor/diff/diff_print.h"

#include <jansson.h>
#include <stdarg.h>
#include <string.h>
#include <sys/ioctl.h>

#include "artifact/texts.h"
#include "artifact/weights/classify.h"
#include "auditor/diff/diff_typed.h"
#include "auditor/diff/diff_words.h"
#include "base/count.h"
#include "base/text/inert.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "base/text/visible.h"
#include "output/out.h"
#include "program/region.h"

enum {
    DIFF_LINE_SIZE = 1024,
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
    CHECKPOINT_FILES_MAX = 8, /* more are only counted */
    INPUTS_MAX = 8,           /* of a folded review */
    VALUE_MAX = 300,          /* characters of a hyper-parameter */
};

struct printer {
    FILE *out; /* NULL: rows are only counted */
    const struct diff_artifacts *diff;
    enum diff_form form;
    size_t width;
    size_t rows, rows_max; /* those printed so far, and where the current part is cut */
    size_t run_rows;       /* unless 0, the limit of each run; unchanged lines are left out */
    bool cut;              /* something of the current part was left out */
    bool folds;            /* the form DIFF_REVIEW stands for DIFF_FOLDED */
    bool folds_tensors;    /* they are only counted */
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

/* Completes `start` with why a part is unknown, as in "VERSION was erased". */
static json_t *why_unknown(const char *start, struct diff_gap gap)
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

    return json_sprintf("%s %s %s", start, gap.version,
                        look_up(reasons, COUNT(reasons), gap.reason));
}

static const char *or_else(const char *text, const char *absent)
{
    return text == NULL ? absent : text;
}

/* ---- the summary --------------------------------------------------------------------- */

static size_t count_files(const struct diff_files *files, enum diff_change change)
{
    size_t count = 0;

    for (size_t i = 0; i < files->count; i++) count += files->items[i].change == change;
    return count;
}

/* Each of these files is listed twice, as removed and as added. */
static size_t count_renamed(const struct diff_files *files)
{
    size_t count = 0;

    for (size_t i = 0; i < files->count; i++) count += files->items[i].has_new_path;
    return count;
}

static void put_count(struct text *text, size_t count, const char *what)
{
    if (count > 0) text_put(text, ", %zu %s", count, what);
}

static json_t *files_summary(const struct diff_artifacts *diff)
{
    const struct diff_files *files = &diff->files;
    const bool has_prompts = diff->runs_on != NULL;
    const char *label = has_prompts ? "files of the prompts" : "files";
    const size_t renamed = count_renamed(files);
    char line[256];
    struct text text = text_begin(line, sizeof line);

    if (files->state == DIFF_STATE_SAME)
        return json_sprintf("%s: %s", label,
                            has_prompts ? "identical" : "both have the same files");
    if (files->state == DIFF_STATE_UNKNOWN)
        return why_unknown(
            diff->has_from ? "files: cannot tell which files differ, because the file list of"
                           : "files: cannot tell which files it has, because the file list of",
            files->gap);
    put_count(&text, count_files(files, DIFF_CHANGE_CHANGED), "changed");
    put_count(&text, renamed, "renamed");
    put_count(&text, count_files(files, DIFF_CHANGE_ADDED) - renamed, "added");
    put_count(&text, count_files(files, DIFF_CHANGE_REMOVED) - renamed, "removed");
    put_count(&text, files->unchanged_count, "identical");
    return json_sprintf("%s: %s", label, line[0] == '\0' ? "none" : line + strlen(", "));
}

static bool compares_sources(const struct diff_artifacts *diff)
{
    return diff->runs_on != NULL && diff->runs_on->files.state != DIFF_STATE_ABSENT;
}

static json_t *source_summary(const struct diff_artifacts *diff)
{
    const struct diff_artifacts *sources = diff->runs_on;

    if (diff->runs_on_state == DIFF_STATE_UNKNOWN)
        return json_string("cannot tell which files the prompts run on");
    if (sources == NULL || sources->from_version[0] == '\0') return NULL;
    if (diff->runs_on_state == DIFF_STATE_SAME)
        return json_sprintf("both run on %s, whose files stay in use", sources->to_version);
    return json_sprintf(
        "it runs on %s instead of %s; %s", sources->to_version, sources->from_version,
        compares_sources(diff)
            ? "the differences between those two apply as well"
            : "cannot tell how their files differ, because a base is not compared");
}

static json_t *whole_summary(const struct diff_artifacts *diff)
{
    const struct diff_hosted *hosted = &diff->hosted;
    json_t *list = json_pack("[s]", diff->weights_text);

    if (hosted->state == DIFF_STATE_SAME)
        out_pushf(list, "hosted model: the same identifier, %s", or_else(hosted->to, "none"));
    else if (hosted->state != DIFF_STATE_ABSENT)
        out_pushf(list, "hosted model: %s -> %s", or_else(hosted->from, "none"),
                  or_else(hosted->to, "none"));
    out_push(list, source_summary(diff));
    out_push(list, files_summary(diff));
    return list;
}

struct json_t *diff_source_summary(const struct json_t *diff)
{
    struct region *region = region_open();
    const struct diff_artifacts artifacts = diff_typed_artifacts(diff, region);
    json_t *summary = source_summary(&artifacts);

    region_close(region);
    return summary;
}

struct json_t *diff_summary(const struct json_t *diff)
{
    struct region *region = region_open();
    const struct diff_artifacts artifacts = diff_typed_artifacts(diff, region);
    json_t *summary = whole_summary(&artifacts);

    region_close(region);
    return summary;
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
                        struct diff_gap gap)
{
    json_t *why = why_unknown(start, gap);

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
static void put_version(struct printer *printer, const char *version)
{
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
    put_version(printer, printer->diff->from_version);
    put_version(printer, printer->diff->to_version);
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
static void print_hunk(struct printer *printer, const struct diff_hunk *hunk)
{
    long long from = hunk->from_line, to = hunk->to_line;

    if (hunk->coarse)
        say(printer, "", "these lines are shown as replaced, although some may be equal");
    for (size_t i = 0; i < hunk->runs_count; i++) {
        const struct diff_run *run = &hunk->runs[i];
        const long long count =
            put_text(printer, run->op == '-' ? from : to, run->op, run->text, true);

        if (run->op != '+') from += count;
        if (run->op != '-') to += count;
    }
}

static void print_hunks(struct printer *printer, struct diff_hunks hunks)
{
    for (size_t i = 0; i < hunks.count; i++) {
        if (i > 0 && printer->run_rows == 0) say(printer, "", "...");
        print_hunk(printer, &hunks.items[i]);
    }
}

/* Does the key only appear or disappear, with the value null? */
static bool is_null_key(const struct diff_key *key)
{
    return (key->change == DIFF_CHANGE_ADDED && text_same(key->to, "null")) ||
           (key->change == DIFF_CHANGE_REMOVED && text_same(key->from, "null"));
}

static void print_keys(struct printer *printer, struct diff_keys keys)
{
    for (size_t i = 0; i < keys.count; i++) {
        const struct diff_key *key = &keys.items[i];
        char was[48] = "";

        if (printer->folds && is_null_key(key)) {
            printer->nulls++;
            continue;
        }
        if (key->change == DIFF_CHANGE_MOVED)
            (void)snprintf(was, sizeof was, " from index %lld", key->from_index);
        say(printer, "", "%s %s%s%s", diff_change_name(key->change),
            key->path[0] == '\0' ? "the whole value" : "key ", key->path, was);
        (void)put_text(printer, 0, '-', key->from, false);
        (void)put_text(printer, 0, '+', key->to, false);
        print_hunks(printer, key->hunks);
    }
}

static void print_content(struct printer *printer, const struct diff_content *content)
{
    static const char *const notes[][2] = {
        {"keys", ""},
        {"order", "the order of the keys differs"},
        {"formatting", "only the formatting differs"},
        {"duplicate_keys", "a key occurs twice, so the file is compared by line"},
        {"invalid", "a version of the file is not valid JSON, so it is compared by line"},
        {"too_complex", "the file cannot be compared by key, so it is compared by line"}};
    const char *note = look_up(notes, COUNT(notes), content->json_result);

    if (content->new_text != NULL) {
        say(printer, "", "any line of its new text may be a change:");
        (void)put_text(printer, 1, '?', content->new_text, true);
    }
    if (!content->keys.present || printer->form == DIFF_LINES) {
        if (note[0] != '\0') say(printer, "", "%s", note);
        print_hunks(printer, content->hunks);
        return;
    }
    if (note[0] != '\0') put_command(printer, "", note, " --lines");
    print_keys(printer, content->keys);
}

static void print_metadata(struct printer *printer, const struct diff_metadata *metadata)
{
    const char *other = metadata->compared_with;

    if (!metadata->present) return;
    if (!metadata->keys.present)
        say_unknown(printer, "", "cannot show the metadata, because that in", metadata->gap);
    else if (metadata->keys.count > 0)
        say(printer, "", "its metadata, as the author states it%s%s:",
            other[0] == '\0' ? "" : ", compared with that of ", other);
    print_keys(printer, metadata->keys);
}

/* Writes a text such as "UTF-8, LF line ends". */
static void describe_encoding(const struct diff_encoding *encoding, char to[DIFF_LINE_SIZE])
{
    (void)snprintf(to, DIFF_LINE_SIZE, "%s%s%s, %s line ends", encoding->name,
                   text_same(encoding->name, "Windows-1252") ? " (assumed)" : "",
                   encoding->has_bom ? " with a byte order mark" : "",
                   encoding->has_mixed_ends ? "mixed" : or_else(encoding->line_end, "no"));
}

/* Says how the file is saved, unless both versions have the same ordinary encoding. */
static void print_encodings(struct printer *printer, const struct diff_encoding *from,
                            const struct diff_encoding *to)
{
    const struct diff_encoding *latest = to == NULL ? from : to;
    char old[DIFF_LINE_SIZE], new[DIFF_LINE_SIZE];

    if (latest == NULL) return;
    const bool is_ordinary = text_same(latest->name, "UTF-8") && !latest->has_mixed_ends;

    describe_encoding(from == NULL ? latest : from, old);
    describe_encoding(latest, new);
    if (strcmp(old, new) != 0)
        say(printer, "", "it is now saved as %s; before, as %s", new, old);
    else if (from == NULL || to == NULL || !is_ordinary)
        say(printer, "", "it is saved as %s", new);
    if (latest->has_mixed_ends)
        put_command(printer, "", "to see the end of each line", " --json");
}

static bool fits(struct printer trial, const struct diff_file *file)
{
    trial.out = NULL;
    print_content(&trial, &file->content);
    print_metadata(&trial, &file->metadata);
    return !trial.cut;
}

/* Prints only the words around each change, and divides the rows among the changes. */
static void print_excerpts(struct printer *printer, const struct diff_file *file, size_t rows)
{
    struct region *region = region_open();
    struct diff_content content = file->content;
    struct diff_metadata metadata = file->metadata;
    struct diff_excerpts excerpts = {.changes_count = 0};

    if (content.keys.present)
        content.keys = diff_words_of_keys(content.keys, region, &excerpts);
    else
        content.hunks = diff_words_of_hunks(content.hunks, region, &excerpts);
    metadata.keys = diff_words_of_keys(metadata.keys, region, &excerpts);
    printer->run_rows = (size_t)max_u64(2, rows / max_u64(excerpts.changes_count, 1) * 3 / 4);
    printer->rows_max++; /* for the following line */
    if (excerpts.inexact || metadata.present)
        say(printer, "", "these are excerpts, without changes of spacing:");
    print_content(printer, &content);
    print_metadata(printer, &metadata);
    region_close(region);
}

/* Prints as much around each change as `rows` allow. */
static void print_changes(struct printer *printer, const struct diff_file *file, size_t rows)
{
    start_part(printer, rows);
    if (printer->form == DIFF_REVIEW && !fits(*printer, file))
        printer->run_rows = rows; /* this leaves out the unchanged lines */
    if (printer->run_rows > 0 && !fits(*printer, file)) {
        const bool is_prompt = texts_rank(file->path) == TEXT_PROMPT;

        if (is_prompt) start_part(printer, UINT32_MAX);
        print_excerpts(printer, file, is_prompt ? UINT32_MAX : rows);
    } else {
        print_content(printer, &file->content);
        print_metadata(printer, &file->metadata);
    }
    end_part(printer);
}

static void print_heading(struct printer *printer, const struct diff_file *file)
{
    const char *change = diff_change_name(file->change);

    if (file->content.from_path != NULL)
        say(printer, "renamed", "%s -> %s (%lld bytes)", file->content.from_path, file->path,
            file->to_size);
    else if (file->in_from && file->in_to)
        say(printer, change, "%s (%lld -> %lld bytes)", file->path, file->from_size,
            file->to_size);
    else
        say(printer, change, "%s (%lld bytes)", file->path,
            file->in_to ? file->to_size : file->from_size);
}

static void print_file(struct printer *printer, const struct diff_file *file, size_t rows)
{
    const struct diff_content *content = &file->content;
    const bool is_renamed = content->from_path != NULL;
    const bool is_new = !file->in_from && !is_renamed;

    printer->folds_nulls =
        printer->folds && is_new && strstr(file->path, "config.json") != NULL;
    print_heading(printer, file);
    if (is_renamed && !content->hunks.present) {
        say(printer, "", "its bytes are the same");
        return;
    }
    if (text_same(content->gap.reason, "binary") && content->new_text == NULL)
        say(printer, "", "cannot show the file, because it is not text");
    else if (content->state == DIFF_STATE_UNKNOWN)
        say_unknown(printer, "", "cannot show the file, because its content in", content->gap);
    print_encodings(printer, content->from, content->to);
    if (content->hunks.present && content->hunks.count == 0 && !is_new && file->in_to)
        say(printer, "", "its text is the same");
    else if (printer->form == DIFF_REVIEW && is_new && content->hunks.present &&
             text_same(file->path, "README.md"))
        put_command(printer, "", "this is the model card; to see its lines", "");
    else
        print_changes(printer, file, rows);
    if (printer->nulls > 0)
        say(printer, "", "not shown: %zu %s null", printer->nulls,
            printer->nulls == 1 ? "setting that is" : "settings that are");
    printer->nulls = 0;
}

/* If a review cannot name all files, it prefers them in this order. */
enum priority {
    PRIORITY_EDITED,
    PRIORITY_PROMPT,
    PRIORITY_OTHER,
    PRIORITY_SAME_TEXT,
    PRIORITIES
};

static enum priority priority_of(const struct diff_file *file)
{
    const struct diff_content *content = &file->content;

    if (content->hunks.count == 0)
        return content->state == DIFF_STATE_SHOWN ? PRIORITY_SAME_TEXT : PRIORITY_OTHER;
    if (file->change == DIFF_CHANGE_CHANGED || content->from_path != NULL)
        return PRIORITY_EDITED;
    return texts_rank(file->path) == TEXT_PROMPT ? PRIORITY_PROMPT : PRIORITY_OTHER;
}

/* The order of the files within one priority. */
enum turn { TURN_PROMPT, TURN_OTHER, TURN_DOCUMENTATION, TURNS };

static enum turn turn_of(const struct diff_file *file)
{
    const enum text_rank rank = texts_rank(file->path);

    if (rank == TEXT_PROMPT) return TURN_PROMPT;
    return rank == TEXT_DOCUMENTATION ? TURN_DOCUMENTATION : TURN_OTHER;
}

/* Returns the pass over the list in which a file is printed. */
static int pass_of(const struct diff_file *file, bool by_priority)
{
    return (by_priority ? (int)priority_of(file) * TURNS : 0) + (int)turn_of(file);
}

/* Each of `count` files has an equal share of the rows, and may use what the earlier ones have
 * left. `later` files follow this one. */
static size_t rows_for(const struct printer *printer, const struct diff_file *file,
                       size_t count, size_t later)
{
    /* Nobody has judged the prompts of a first version, so they are never cut. */
    if (!printer->diff->has_from && turn_of(file) == TURN_PROMPT) return UINT32_MAX;
    const size_t share = ROWS_MAX / max_u64(count, 1);
    const size_t used = printer->rows + share * later;
    const size_t rows = max_u64(share, used < ROWS_MAX ? ROWS_MAX - used : 0);
    const size_t least = priority_of(file) < PRIORITY_OTHER ? EDITED_ROWS_MIN : FILE_ROWS_MIN;

    return min_u64(max_u64(rows, least), FILE_ROWS_MAX);
}

/* Is it a file of a training checkpoint, of which a review could show no text? */
static bool is_checkpoint(const struct diff_file *file)
{
    return classify_is_checkpoint(file->path) && !file->has_new_path &&
           !file->content.hunks.present && !file->content.keys.present;
}

/* Returns the number of files that one line about checkpoints replaces. */
static size_t count_folded(const struct printer *printer, const struct diff_files *files)
{
    size_t count = 0;

    for (size_t i = 0; i < files->count; i++) count += is_checkpoint(&files->items[i]);
    return printer->form == DIFF_REVIEW && count > CHECKPOINT_FILES_MAX ? count : 0;
}

static void print_files(struct printer *printer, const struct diff_files *files)
{
    const size_t folded = count_folded(printer, files);
    const size_t count = files->count - count_renamed(files) - folded;
    const bool too_many = printer->form == DIFF_REVIEW && count > FILES_MAX;
    const size_t most = too_many ? FILES_MAX : count;
    size_t done = 0;

    for (int pass = 0; pass < (int)PRIORITIES * TURNS; pass++) {
        for (size_t i = 0; i < files->count && done < most; i++) {
            const struct diff_file *file = &files->items[i];

            if (file->has_new_path || pass_of(file, too_many) != pass) continue;
            if (folded > 0 && is_checkpoint(file)) continue;
            done++;
            print_file(printer, file, rows_for(printer, file, count, count - done));
        }
    }
    if (folded > 0) {
        char words[DIFF_LINE_SIZE];

        (void)snprintf(words, sizeof words,
                       "%zu files of training checkpoints differ; to see them", folded);
        put_command(printer, "cut", words, "");
    }
    if (too_many) put_command(printer, "cut", "more files differ; to see all", "");
}

/* ---- tensors ------------------------------------------------------------------------- */

static void put_tensor_type(struct text *text, const char *before,
                            const struct diff_tensor_type *type)
{
    if (type == NULL) return;
    text_put(text, "%s%.64s [", before, type->dtype);
    for (size_t i = 0; i < type->shape_count; i++)
        text_put(text, "%s%lld", i == 0 ? "" : ", ", type->shape[i]);
    text_put(text, "]");
}

static bool is_same_shape(const struct diff_tensor_type *a, const struct diff_tensor_type *b)
{
    if (a->shape_count != b->shape_count) return false;
    for (size_t i = 0; i < a->shape_count; i++)
        if (a->shape[i] != b->shape[i]) return false;
    return true;
}

static void print_tensor_counts(struct printer *printer, const struct diff_tensors *tensors)
{
    size_t added = 0, removed = 0, reshaped = 0, converted = 0;
    char line[256];
    struct text counts = text_begin(line, sizeof line);

    for (size_t i = 0; i < tensors->count; i++) {
        const struct diff_tensor *tensor = &tensors->items[i];

        added += tensor->change == DIFF_CHANGE_ADDED;
        removed += tensor->change == DIFF_CHANGE_REMOVED;
        if (tensor->from == NULL || tensor->to == NULL) continue;
        reshaped += !is_same_shape(tensor->from, tensor->to);
        converted += !text_same(tensor->from->dtype, tensor->to->dtype);
    }
    put_count(&counts, added, "added");
    put_count(&counts, removed, "removed");
    put_count(&counts, reshaped, "reshaped");
    put_count(&counts, converted, "with another precision");
    put_count(&counts, tensors->other_values_count, "with other values only");
    say(printer, "tensors", "%s; %lld in all%s",
        line[0] == '\0' ? "none of those listed differs" : line + strlen(", "),
        tensors->to_count,
        printer->folds_tensors && tensors->count > 0 ? "; --verbose lists them" : "");
}

static void print_tensors(struct printer *printer, const struct diff_tensors *tensors)
{
    if (!tensors->compared) {
        say_unknown(printer, "tensors", "cannot compare them, because the list of",
                    tensors->gap);
        return;
    }
    print_tensor_counts(printer, tensors);
    if (printer->folds_tensors) return;
    if (printer->diff->has_from) start_part(printer, TENSOR_ROWS_MAX);
    for (size_t i = 0; i < tensors->count; i++) {
        const struct diff_tensor *tensor = &tensors->items[i];
        char types[4096];
        struct text text = text_begin(types, sizeof types);

        put_tensor_type(&text, "", tensor->from);
        put_tensor_type(&text, tensor->from == NULL ? "" : " -> ", tensor->to);
        say(printer, "", "%s tensor %s: %s", diff_change_name(tensor->change), tensor->name,
            types);
    }
    end_part(printer);
}

/* ---- two artifacts ------------------------------------------------------------------- */

static void print_artifacts(struct output *output, const struct diff_artifacts *diff,
                            enum diff_form form, bool of_sources)
{
    FILE *out = output->out;
    struct printer printer = {.out = out,
                              .diff = diff,
                              .form = form == DIFF_FOLDED ? DIFF_REVIEW : form,
                              .width = WIDTH_MAX,
                              .rows_max = SIZE_MAX,
                              .folds = form == DIFF_FOLDED,
                              .folds_tensors =
                                  form == DIFF_FOLDED || (!diff->has_from && !output->verbose)};
    struct winsize window = {0};

    if (ioctl(fileno(out), TIOCGWINSZ, &window) == 0 && window.ws_col > 0 &&
        window.ws_col < WIDTH_MAX)
        printer.width = window.ws_col < WIDTH_MIN ? WIDTH_MIN : window.ws_col;
    json_t *summary = whole_summary(diff);

    if (of_sources) put_command(&printer, "source", "what they run on differs as follows", "");
    JSON_EACH (summary, item)
        say(&printer, of_sources ? "source" : "changes", "%s", json_string_value(item));
    json_decref(summary);
    if (diff->tensors.present && diff->has_from) print_tensors(&printer, &diff->tensors);
    print_files(&printer, &diff->files);
    if (diff->tensors.present && !diff->has_from) print_tensors(&printer, &diff->tensors);
}

void diff_print(struct output *output, const struct json_t *diff, enum diff_form form)
{
    struct region *region = region_open();
    const struct diff_artifacts artifacts = diff_typed_artifacts(diff, region);

    print_artifacts(output, &artifacts, form, false);
    if (compares_sources(&artifacts)) print_artifacts(output, artifacts.runs_on, form, true);
    region_close(region);
}

/* ---- inputs and training ----------------------------------------------------------------- */

/* Returns NULL for an input that is kept. */
static json_t *describe_change(const struct diff_input *input)
{
    static const char *const verbs[] = {[DIFF_INPUT_SOURCE] = "made from",
                                        [DIFF_INPUT_BASE] = "built on",
                                        [DIFF_INPUT_DATA] = "trained on"};

    if (input->change == DIFF_CHANGE_ADDED)
        return json_sprintf("%s %s", verbs[input->kind], input->subject);
    if (input->change == DIFF_CHANGE_REMOVED)
        return json_sprintf("no longer %s %s", verbs[input->kind], input->subject);
    if (input->change != DIFF_CHANGE_UNKNOWN) return NULL;
    return json_sprintf("does not name %s, but may still depend on it: %s", input->subject,
                        input->reason);
}

struct json_t *diff_input_change(const struct json_t *input)
{
    const struct diff_input typed = diff_typed_input(input);

    return describe_change(&typed);
}

static const char *describe_inheritance(const struct diff_input *input, char to[DIFF_LINE_SIZE])
{
    struct text text = text_begin(to, DIFF_LINE_SIZE);

    switch (input->inheritance) {
    case DIFF_NOT_INHERITED:
        break;
    case DIFF_INHERITED_FROM_SOURCE:
        text_put(&text, "; inherited from %s", input->inherited_from);
        break;
    case DIFF_INHERITED_BY_DERIVATION:
        text_put(&text, "; inherited, because %s is derived from it", input->inherited_from);
        break;
    case DIFF_INHERITED_BY_CONTENT:
        text_put(&text, "; inherited, because another record names it for the same content");
        break;
    }
    return to;
}

static void print_input(struct output *output, const struct diff_input *input)
{
    json_t *change = describe_change(input);
    char inherited[DIFF_LINE_SIZE];

    (void)describe_inheritance(input, inherited);
    if (change != NULL)
        out_line(output, "  changes", "%s%s", json_string_value(change),
                 input->change == DIFF_CHANGE_ADDED ? inherited : "");
    else
        out_line(output, "  inputs", "still depends on %s%s", input->subject, inherited);
    json_decref(change);
}

/* Prints at most `most` of the inputs that differ, and counts the others. */
static void print_changed_inputs(struct output *output, struct diff_inputs inputs, size_t most)
{
    size_t count = 0;

    if (inputs.state == DIFF_STATE_SAME) out_line(output, "  inputs", "the same are recorded");
    for (size_t i = 0; i < inputs.count; i++) {
        const struct diff_input *input = &inputs.items[i];

        if (input->change == DIFF_CHANGE_KEPT && !input->is_newly_inherited) continue;
        if (++count <= most) print_input(output, input);
    }
    if (count > most)
        out_line(output, "  changes", "%zu more %s", count - most,
                 count - most == 1 ? "input differs" : "inputs differ");
    if (inputs.reason[0] != '\0')
        out_line(output, "  inputs", "cannot tell whether others differ: %s", inputs.reason);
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

static void print_settings(struct output *output, const struct diff_training_part *part)
{
    out_line(output, "", "the hyper-parameters differ%s%s",
             part->reason[0] == '\0' ? ":" : " as files, but ", part->reason);
    for (size_t i = 0; i < part->settings_count; i++) {
        const char *name = part->settings[i].key;
        const char *from = or_else(part->settings[i].from, "(absent)");
        const char *to = or_else(part->settings[i].to, "(absent)");
        const bool cut = is_shortened(name) || is_shortened(from) || is_shortened(to);

        out_line(output, "", "  %.*s: %.*s -> %.*s%s", shown_size(name), name, shown_size(from),
                 from, shown_size(to), to, cut ? " (shortened; see --json)" : "");
    }
    if (part->omitted_count > 0)
        out_line(output, "", "  %lld more keys differ", part->omitted_count);
}

/* The parts that are the same share one line, and so do those that neither run records. */
static void print_parts(struct output *output, const struct diff_training *training)
{
    char lines[2][DIFF_LINE_SIZE];
    struct text same = text_begin(lines[0], DIFF_LINE_SIZE),
                neither = text_begin(lines[1], DIFF_LINE_SIZE);

    for (size_t i = 0; i < training->parts_count; i++) {
        const struct diff_training_part *part = &training->parts[i];
        const char *name = part->is_hyper_parameters ? "hyper-parameters" : part->what;
        const char *absent = part->state == DIFF_STATE_UNKNOWN ? "(not recorded)" : "(none)";
        const bool has_from = text_or_null(part->from) != NULL;
        const bool has_to = text_or_null(part->to) != NULL;

        if (part->state == DIFF_STATE_SAME)
            text_put(&same, "%s%s", same.at == 0 ? "" : ", ", name);
        else if (!has_from && !has_to)
            text_put(&neither, "%s%s", neither.at == 0 ? "" : ", ", name);
        else if (training->from_run == NULL && !has_from)
            out_line(output, "", "%s: %s", name, part->to);
        else if (part->is_hyper_parameters && part->state != DIFF_STATE_UNKNOWN)
            print_settings(output, part);
        else
            out_line(output, "", "%s: %s -> %s", name, or_else(part->from, absent),
                     or_else(part->to, absent));
    }
    if (same.at > 0) out_line(output, "", "the same: %s", lines[0]);
    if (neither.at > 0 && training->from_run != NULL)
        out_line(output, "", "cannot tell, because neither run records it: %s", lines[1]);
}

static void print_missing(struct output *output, struct diff_texts missing)
{
    char line[DIFF_LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    for (size_t i = 0; i < missing.count; i++)
        text_put(&text, "%s%s", i == 0 ? "" : ", ", missing.items[i]);
    if (text.at > 0) out_line(output, "", "missing to repeat the run: %s", line);
}

static void print_training(struct output *output, const struct diff_training *training)
{
    const char *from = training->from_run, *to = training->to_run;

    if (to == NULL)
        out_line(output, "  training", "cannot tell: %s", training->reason);
    else if (from == NULL)
        out_line(output, "  training", "%s; %s", to, training->reason);
    else if (strcmp(from, to) == 0)
        out_line(output, "  training", "the same run, %s", to);
    else
        out_line(output, "  training", "%s -> %s", from, to);
    print_parts(output, training);
    if (to != NULL) print_missing(output, training->missing);
    for (size_t i = 0; i < training->reproductions_count; i++) {
        const struct diff_reproduction *reproduction = &training->reproductions[i];

        out_line(output, "  repeated",
                 "%s, who is not an author, recorded %s with the same inputs and weights at %s",
                 reproduction->by, reproduction->run, reproduction->time);
    }
    for (size_t i = 0; i < training->limits.count; i++)
        out_line(output, "  note", "%s", training->limits.items[i]);
}

void diff_print_origins(struct output *output, const json_t *diff, enum diff_form form)
{
    struct region *region = region_open();
    const struct diff_training training = diff_typed_training(diff, region);

    if (diff_typed_artifacts(diff, region).has_from)
        print_changed_inputs(output, diff_typed_inputs(diff, region),
                             form == DIFF_FOLDED ? INPUTS_MAX : SIZE_MAX);
    if (training.present) print_training(output, &training);
    region_close(region);
}

bool diff_prints_change(const json_t *diff, const json_t *change)
{
    struct region *region = region_open();
    const struct diff_inputs inputs = diff_typed_inputs(diff, region);
    bool found = false;

    for (size_t i = 0; i < inputs.count && !found; i++) {
        json_t *text = describe_change(&inputs.items[i]);

        found = json_equal(text, change);
        json_decref(text);
    }
    region_close(region);
    return found;
}
