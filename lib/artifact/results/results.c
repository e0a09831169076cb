/* Reads a result file, decodes its text and selects its parser, and finds the result files in
 * an output folder.
 *
 * The content selects the format. The name only decides whether a file that cannot be parsed
 * is an error or some other document. Sizes are checked before a file is read, UTF-16 is
 * converted to UTF-8, and the text that a parser gets has no byte-order mark and ends with a
 * NUL. */
#include "artifact/results/results.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "artifact/results/reader.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/scoped.h"
#include "base/text/encoding.h"

enum { HEAD_SIZE = 256 };

/* ---- encodings ------------------------------------------------------------------------- */

struct decoded {
    struct bytes text;     /* UTF-8 without byte-order marks; a NUL follows it */
    bool has_replacements; /* the file is neither UTF-8 nor UTF-16 with a byte-order mark */
    char *copy;            /* NULL if the text points into the file */
};

static void decoded_release(struct decoded *decoded)
{
    free(decoded->copy);
}

/* A NUL must follow `file`. */
static struct decoded decode_text(struct reader *reader, struct bytes file)
{
    struct decoded decoded = {.text = file};

    if (!bytes_utf8(file.data, file.size)) {
        decoded.copy = reader_allocated(reader, malloc(ENCODING_DECODED_SIZE(file.size)));
        if (decoded.copy == nullptr) return (struct decoded){.text = text_bytes("")};
        decoded.has_replacements = encoding_decode(file, decoded.copy) == nullptr;
        decoded.text = text_bytes(decoded.copy);
    }
    while (bytes_skip(&decoded.text, text_bytes("\xef\xbb\xbf"))) continue;
    return decoded;
}

/* The encoding is the cause of whatever a parser has found invalid, so this replaces that. */
static void refuse_encoding(struct reader *reader)
{
    const bool is_table = reader->results->format == RESULTS_TABLE;

    if (reader->err == TALLY_E_INVALID) reader->err = TALLY_OK;
    reader_fail(reader, TALLY_E_INVALID, "it is not UTF-8 text; save it as %s",
                is_table ? "CSV in UTF-8 (in Excel, as the file type 'CSV UTF-8')" : "UTF-8");
}

enum tally_err csv_parse(struct bytes file, struct arena *arena, struct table *ret_table,
                         struct tally_diag *diag)
{
    struct results results = {.format = RESULTS_TABLE};
    struct reader reader = {.arena = arena, .results = &results};
    SCOPED(decoded_release) struct decoded decoded = decode_text(&reader, file);

    if (decoded.has_replacements) refuse_encoding(&reader);
    *ret_table = csv_split(&reader, decoded.text, false);
    return reader.err == TALLY_OK ? TALLY_OK : fail(diag, reader.err, "%s", results.why);
}

/* ---- formats --------------------------------------------------------------------------- */

/* It skips white space and U+FFFD, so JSON is recognised even if it cannot be decoded. */
static char first_character(struct bytes text)
{
    const char *string = (const char *)text.data;

    return string[strspn(string, " \t\r\n\xef\xbf\xbd")];
}

/* Returns false if the document is left to plain_json_read(). */
static bool read_tool_json(struct reader *reader, struct elements document)
{
    if (harness_read(reader, document) || inspect_read(reader, document)) return true;
    if (plain_has_form(document)) return false;
    return mteb_read(reader, document) || lighteval_read(reader, document) ||
           promptfoo_read(reader, document) || trainer_read(reader, document) ||
           sklearn_read_json(reader, document);
}

/* Does the text begin a JSON object and never close it? The position of the syntax error does
 * not show that, because a line break or zeros can follow the part that was written. */
static bool is_truncated(const char *text)
{
    size_t depth = 0;
    bool quoted = false;

    if (text[strspn(text, "{ \t\r\n")] != '"') return false;
    for (; *text != '\0'; text++) {
        if (*text == '"') quoted = !quoted;
        if (!quoted && *text == '{') depth++;
        if (!quoted && *text == '}' && --depth == 0) return false;
        if (quoted && *text == '\\' && text[1] != '\0') text++;
    }
    return true;
}

static void read_json(struct reader *reader, struct bytes text)
{
    if (garak_read(reader, text)) return;
    const struct elements document = element_open_document(reader, text);

    if (reader->err != TALLY_OK && is_truncated((const char *)text.data))
        reader->results->incomplete = "its JSON is truncated";
    else if (!read_tool_json(reader, document))
        plain_json_read(reader, document, first_character(text) == '[');
}

static void read_text(struct reader *reader, int fd, size_t size)
{
    SCOPED(scoped_free) uint8_t *data = reader_allocated(reader, malloc(size + 1));
    const bool is_json = reader->results->format == RESULTS_JSON;

    if (data == nullptr) return;
    if (!file_read_at(fd, data, size, 0)) {
        reader_fail(reader, TALLY_E_IO, "it cannot be read to its end");
        return;
    }
    data[size] = '\0';
    hash_sha256(data, size, &reader->results->file_digest);
    SCOPED(decoded_release) struct decoded decoded = decode_text(reader, bytes_of(data, size));

    /* A text with replacements is parsed too, because it may show an incomplete run. */
    if (is_json)
        read_json(reader, decoded.text);
    else if (!sklearn_read_text(reader, decoded.text))
        csv_read(reader, decoded.text);
    reader->results->has_other_encoding = decoded.has_replacements;
}

/* Selects the format from the first bytes. Returns whether they show that the file is meant as
 * results. */
static bool read_file(struct reader *reader, int fd, uint64_t size)
{
    uint8_t head[HEAD_SIZE + 1] = {0};
    const size_t head_size = size < HEAD_SIZE ? (size_t)size : HEAD_SIZE;

    if (!file_read_at(fd, head, head_size, 0))
        reader_fail(reader, TALLY_E_IO, "it cannot be read");
    if (memcmp(head, "PK\3\4", 4) == 0) {
        inspect_read_archive(reader, fd, size);
        if (reader->results->format == RESULTS_TOOL) return true;
        if (fnmatch("*.eval", reader->path, 0) == 0)
            reader->results->incomplete = "it is not a complete Inspect log";
        reader_fail(
            reader, TALLY_E_INVALID,
            "it is a zip file, but not a complete Inspect log; save a spreadsheet as CSV");
        return false;
    }
    SCOPED(decoded_release)
    struct decoded start = decode_text(reader, bytes_of(head, head_size));
    const char first = first_character(start.text);
    const bool is_json = first == '{' || first == '[';
    const bool is_rich_text = bytes_begin_with(start.text, bytes_of("{\\rtf", 5));
    const int size_max = is_json ? RESULTS_JSON_SIZE_MAX : RESULTS_TABLE_SIZE_MAX;

    reader->results->format = is_json ? RESULTS_JSON : RESULTS_TABLE;
    if (size > (uint64_t)size_max)
        reader_fail(reader, TALLY_E_TOO_LARGE,
                    "it is larger than %d MiB, the limit for %s; use a file with only the "
                    "aggregated metrics",
                    size_max >> 20, is_json ? "JSON" : "a table");
    if (reader->err == TALLY_OK) read_text(reader, fd, (size_t)size);
    return first == '{' && !is_rich_text;
}

static enum tally_err read_path(struct reader reader, const char *select_name)
{
    struct results *ret_results = reader.results;
    const char *path = reader.path, *select = reader.select;
    const char *dot = strrchr(path, '.');
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    bool meant = dot != NULL && reader_word_in(".csv .tsv .json .eval", dot);
    struct stat info;

    *ret_results =
        (struct results){.tool = "", .model = "", .adapter = "", .select_name = select_name};
    if (fd < 0 || fstat(fd, &info) != 0)
        reader_fail(&reader, errno == ENOENT ? TALLY_E_NOT_FOUND : TALLY_E_IO, "%s",
                    strerror(errno));
    else if (!S_ISREG(info.st_mode))
        reader_fail(&reader, TALLY_E_INVALID, "it is not a regular file");
    else
        meant |= read_file(&reader, fd, (uint64_t)info.st_size);
    if (fd >= 0) (void)close(fd);
    reader_finish(&reader);
    if (reader.err == TALLY_E_INVALID && ret_results->is_ambiguous)
        (void)snprintf(ret_results->why, sizeof ret_results->why, "%s", ret_results->doubt);
    if (ret_results->has_other_encoding && !reader.allows_gaps) {
        meant |= reader.err == TALLY_OK;
        refuse_encoding(&reader);
    }
    if (reader.err == TALLY_E_INVALID && ret_results->format == RESULTS_TABLE &&
        !ret_results->has_other_encoding && dot != NULL && reader_word_in(".json", dot))
        (void)snprintf(
            ret_results->why, sizeof ret_results->why,
            "it is not valid JSON, which begins with '{' or '['; remove any text before that");
    if (meant || select != NULL || reader.err == TALLY_OK || reader.err == TALLY_E_IO ||
        reader.err == TALLY_E_NOT_FOUND || ret_results->incomplete != NULL)
        return reader.err;
    ret_results->format = RESULTS_OTHER; /* `why` keeps the reason */
    ret_results->tasks_count = 0;
    return TALLY_OK;
}

enum tally_err results_read_selected(const char *path, const char *select,
                                     const char *select_name, struct arena *arena,
                                     struct results *ret_results)
{
    const struct reader reader = {
        .arena = arena, .results = ret_results, .select = select, .path = path};

    return read_path(reader, select_name);
}

enum tally_err results_read_without_attributes(const char *path, const char *select,
                                               const char *select_name, struct arena *arena,
                                               struct results *ret_results)
{
    const struct reader reader = {.arena = arena,
                                  .results = ret_results,
                                  .select = select,
                                  .path = path,
                                  .omits_attributes = true};

    return read_path(reader, select_name);
}

enum tally_err results_read_with_gaps(const char *path, const char *select,
                                      const char *select_name, bool omits_attributes,
                                      struct arena *arena, struct results *ret_results)
{
    const struct reader reader = {.arena = arena,
                                  .results = ret_results,
                                  .select = select,
                                  .path = path,
                                  .omits_attributes = omits_attributes,
                                  .allows_gaps = true};

    return read_path(reader, select_name);
}

/* ---- output folders -------------------------------------------------------------------- */

/* The harness writes FOLDER/MODEL/FILE, and lighteval FOLDER/results/OWNER/MODEL/FILE. */
enum { DEPTH_MAX = 8 };

/* Both the harness and Inspect put the time of the run into the name of a JSON file. */
static bool is_result(const char *name)
{
    return fnmatch("*.eval", name, 0) == 0 || fnmatch("results*.json", name, 0) == 0 ||
           fnmatch("*[0-9]-[01][0-9]-[0-3][0-9]T[0-2][0-9][-:_]*.json", name, 0) == 0;
}

static bool comes_before(const char *path, const char *other)
{
    const int order = strcmp(strrchr(path, '/'), strrchr(other, '/'));

    return (order != 0 ? order : strcmp(path, other)) > 0;
}

static void add_in_order(struct output_folder *found, const char *path)
{
    uint32_t at = found->count < OUTPUT_FOLDER_SHOWN ? found->count : OUTPUT_FOLDER_SHOWN;

    found->count++;
    for (; at > 0 && comes_before(path, found->paths[at - 1]); at--)
        if (at < OUTPUT_FOLDER_SHOWN)
            memcpy(found->paths[at], found->paths[at - 1], DISK_PATH_MAX);
    if (at < OUTPUT_FOLDER_SHOWN) (void)snprintf(found->paths[at], DISK_PATH_MAX, "%s", path);
}

/* `path` is a buffer of DISK_PATH_MAX bytes, whose first `size` name the folder. */
static enum tally_err search_folder(char *path, size_t size, uint32_t depth,
                                    struct output_folder *found, struct tally_diag *diag)
{
    DIR *folder = opendir(size == 0 ? "/" : path);
    enum tally_err err = TALLY_OK;
    struct stat info;

    if (folder == NULL)
        return fail(diag, TALLY_E_IO, "cannot list %s: %s", path, strerror(errno));
    for (const struct dirent *entry; err == TALLY_OK && (entry = readdir(folder)) != NULL;) {
        if (entry->d_name[0] == '.' || strcmp(entry->d_name, "lost+found") == 0) continue;
        const size_t end =
            size + (size_t)snprintf(path + size, DISK_PATH_MAX - size, "/%s", entry->d_name);

        if (end >= DISK_PATH_MAX) {
            err = fail(diag, TALLY_E_TOO_LARGE, "a path in the folder is too long");
        } else if (lstat(path, &info) == 0 && S_ISDIR(info.st_mode)) {
            if (depth < DEPTH_MAX) err = search_folder(path, end, depth + 1, found, diag);
        } else if (is_result(entry->d_name)) {
            add_in_order(found, path);
        }
    }
    (void)closedir(folder);
    return err;
}

enum tally_err output_folder_search(const char *folder, struct output_folder *ret_found,
                                    struct tally_diag *diag)
{
    char path[DISK_PATH_MAX];

    (void)snprintf(path, sizeof path, "%s", folder);
    size_t size = strlen(path);

    while (size > 0 && path[size - 1] == '/') path[--size] = '\0';
    ret_found->count = 0;
    return search_folder(path, size, 0, ret_found, diag);
}
