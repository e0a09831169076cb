/* Reads the samples that lm-evaluation-harness writes beside its results with --log_samples.
 *
 * The harness's own task hash covers the samples in the order in which its processes returned
 * them, and prompts that a chat template makes specific to the model. The set of the documents'
 * hashes depends on neither. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "artifact/results/harness.h"
#include "base/os/disk.h"

enum { HEX_SIZE = 2 * TALLY_HASH_BYTES, FILTERS_MAX = 64 };

static const uint32_t process_counts[HARNESS_PROCESS_COUNTS] = {1, 2,  3,  4,  5,  6, 7,
                                                                8, 12, 16, 24, 32, 64};

/* One document under one filter. */
struct line {
    uint64_t document;
    uint32_t filter;             /* numbered in the order of their first lines */
    uint32_t process;            /* that would handle it */
    struct tally_hash hashes[3]; /* of the document, the prompt and the target */
};

struct lines {
    struct line *items;
    uint32_t count;
    struct tally_hash filters[FILTERS_MAX]; /* of their names */
    uint32_t filters_count;
};

/* The samples of NAME_TIME.json are samples_TASK_TIME.jsonl. Returns NULL if there are none. */
static FILE *open_samples(const char *results, const char *task)
{
    const char *slash = strrchr(results, '/'), *name = slash == NULL ? results : slash + 1;
    const char *time = strrchr(name, '_'), *dot = strrchr(name, '.');
    char path[DISK_PATH_MAX];
    struct stat info;

    if (time == NULL || dot == NULL || dot < time || strchr(task, '/') != NULL ||
        snprintf(path, sizeof path, "%.*ssamples_%s%.*s.jsonl", (int)(name - results), results,
                 task, (int)(dot - time), time) >= (int)sizeof path)
        return NULL;
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    FILE *file =
        fd >= 0 && fstat(fd, &info) == 0 && S_ISREG(info.st_mode) ? fdopen(fd, "r") : NULL;

    if (file == NULL && fd >= 0) (void)close(fd);
    return file;
}

static bool parse_line(struct reader *reader, struct bytes text, struct lines *lines,
                       struct line *ret_line)
{
    static const char *const keys[] = {"doc_hash", "prompt_hash", "target_hash"};
    const struct elements sample = element_open_document(reader, text);
    const char *filter = element_text(reader, element_get(sample, "filter"));
    struct tally_hash name;

    *ret_line = (struct line){
        .document = strtoull(element_text(reader, element_get(sample, "doc_id")), NULL, 10)};
    for (size_t i = 0; i < 3; i++) {
        const char *hex = element_text(reader, element_get(sample, keys[i]));

        if (!bytes_unhex(hex, strlen(hex), ret_line->hashes[i].bytes, TALLY_HASH_BYTES))
            return false;
    }
    hash_sha256(filter, strlen(filter), &name);
    while (ret_line->filter < lines->filters_count &&
           !hash_equal(&lines->filters[ret_line->filter], &name))
        ret_line->filter++;
    if (ret_line->filter == FILTERS_MAX) return false;
    if (ret_line->filter == lines->filters_count) lines->filters[lines->filters_count++] = name;
    return true;
}

/* Allocates the lines in `arena`. Returns false if the file is damaged or too large. */
static bool read_lines(FILE *file, struct arena *arena, struct lines *lines)
{
    struct results unused = {0};
    struct reader reader = {.results = &unused};
    bool good = arena_open(RESULTS_MEMORY_MAX, &reader.arena) == TALLY_OK;
    char *text = NULL;
    size_t capacity = 0;

    for (ssize_t size; good && (size = getline(&text, &capacity, file)) > 0;) {
        if (text[strspn(text, " \r\n")] == '\0') continue;
        arena_reset(reader.arena, RESULTS_MEMORY_MAX);
        reader.scanned = 0;
        lines->items = arena_grow(arena, lines->items, lines->count, sizeof *lines->items);
        good = lines->items != NULL && parse_line(&reader, bytes_of(text, (size_t)size), lines,
                                                  &lines->items[lines->count++]);
    }
    free(text);
    arena_close(reader.arena);
    return good && lines->count > 0;
}

/* Computes the task hash as the harness does, for the present order of the lines. */
static void hash_lines(const struct lines *lines, struct tally_hash *ret_hash)
{
    char hex[3 * HEX_SIZE + 1];
    struct hash_state state;

    hash_begin(&state);
    for (uint32_t i = 0; i < lines->count; i++) {
        bytes_hex(lines->items[i].hashes, sizeof lines->items[i].hashes, hex);
        hash_update(&state, hex, sizeof hex - 1);
    }
    hash_finish(&state, ret_hash);
}

static int compare_lines(const void *first, const void *second)
{
    const struct line *a = first, *b = second;

    if (a->process != b->process) return a->process < b->process ? -1 : 1;
    if (a->filter != b->filter) return a->filter < b->filter ? -1 : 1;
    return a->document < b->document ? -1 : a->document > b->document;
}

static void describe(struct lines *lines, struct arena *arena, struct harness_samples *to)
{
    struct tally_hash *documents = arena_zalloc(arena, lines->count, sizeof *documents);
    struct hash_state state;

    if (documents == NULL) return;
    for (size_t n = 0; n < HARNESS_PROCESS_COUNTS; n++) {
        for (uint32_t i = 0; i < lines->count; i++)
            lines->items[i].process = (uint32_t)(lines->items[i].document % process_counts[n]);
        qsort(lines->items, lines->count, sizeof *lines->items, compare_lines);
        hash_lines(lines, &to->task_hashes[n]);
    }
    for (uint32_t i = 0; i < lines->count; i++) {
        documents[i] = lines->items[i].hashes[0];
        to->count += lines->items[i].filter == 0 ? 1 : 0;
    }
    hash_begin(&state);
    element_hash_set(&state, documents, lines->count);
    hash_finish(&state, &to->digest);
}

void harness_samples_read(const struct harness *harness, const char *name,
                          struct harness_samples *ret_samples)
{
    const char *hex = element_text(harness->reader, element_get(harness->hashes, name));
    struct tally_hash stated, computed;
    struct lines lines = {0};
    struct arena *arena = NULL;

    *ret_samples = (struct harness_samples){0};
    if (!bytes_unhex(hex, strlen(hex), stated.bytes, sizeof stated.bytes)) return;
    FILE *file = open_samples(harness->reader->path, name);

    if (file == NULL) return;
    if (arena_open(RESULTS_MEMORY_MAX, &arena) == TALLY_OK && read_lines(file, arena, &lines)) {
        hash_lines(&lines, &computed);
        if (hash_equal(&computed, &stated)) describe(&lines, arena, ret_samples);
    }
    arena_close(arena);
    (void)fclose(file);
}
