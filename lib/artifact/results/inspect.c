/* Parses an Inspect log: one JSON document, or a zip file (.eval) with header.json and an entry
 * for each sample. */
#include "artifact/results/inspect.h"

#include <stdlib.h>

#include "artifact/formats/zip.h"
#include "artifact/results/model_name.h"

enum { ENTRY_COST = 1024 }; /* bytes that each entry counts as, in addition to its size */

bool inspect_matches(struct elements document)
{
    return element_get(document, "eval").kind == JSON_KIND_OBJECT &&
           element_get(document, "plan").kind == JSON_KIND_OBJECT;
}

/* A model is "PROVIDER/NAME". The name is "local" if `model_path` says where the model is, and
 * vLLM's may end in ":ADAPTER". */
static void read_model(struct reader *reader, struct elements spec)
{
    const char *model = element_text(reader, element_get(spec, "model"));
    const char *path = element_text(
        reader, element_get(element_enter(reader, spec, "model_args"), "model_path"));
    const bool is_vllm = strncmp(model, "vllm/", 5) == 0, is_hf = strncmp(model, "hf/", 3) == 0;
    struct results *results = reader->results;

    model = model_name_or_none(model);
    const char *colon = is_vllm ? strchr(model, ':') : NULL;

    if (colon != NULL) {
        results->adapter = colon + 1;
        model = reader_text(reader, "%.*s", (int)(colon - model), model);
    }
    results->model = path[0] != '\0' ? model_name_or_none(path) : model;
    results->names_adapters = (is_vllm || is_hf) && results->model[0] != '\0';
}

static bool has_overall(const struct results_task *task, const char *name)
{
    for (uint32_t i = 0; i < task->metrics_count; i++)
        if (task->metrics[i].group[0] == '\0' && strcmp(task->metrics[i].name, name) == 0)
            return true;
    return false;
}

/* grouped(accuracy(), "size") reports a metric for each size, and one named "all". */
static void add_grouped(struct reader *reader, struct results_task *task, const char *prefix,
                        struct elements metric, struct elements parameters)
{
    const char *label = element_text(reader, element_get(metric, "name"));
    const char *all = element_text(reader, element_get(parameters, "all_label"));
    const char *value = element_text(reader, element_get(metric, "value"));
    const char *inner =
        element_text(reader, element_get(element_enter(reader, parameters, "metric"), "name"));
    const char *slash = strrchr(inner, '/');
    const char *name = reader_text(reader, "%s%s", prefix, slash == NULL ? inner : slash + 1);

    if (strcmp(label, all[0] == '\0' ? "all" : all) != 0)
        reader_add(reader, task, name,
                   reader_text(reader, "%s=%s",
                               element_text(reader, element_get(parameters, "group_key")),
                               label),
                   value);
    else if (!has_overall(task, name))
        reader_add(reader, task, name, "", value);
}

/* Adds the metrics of one score: first the plain ones, whose overall values have priority. */
static void add_score(struct reader *reader, struct results_task *task, struct elements score,
                      bool several)
{
    const struct elements metrics = element_enter(reader, score, "metrics");
    const char *name = element_text(reader, element_get(score, "name"));
    const char *scorer = element_text(reader, element_get(score, "scorer"));
    const char *reducer = element_text(reader, element_get(score, "reducer"));
    const bool own_name = strcmp(name, scorer) != 0;
    const char *prefix =
        !several ? ""
                 : reader_text(reader, "%s/%s%s%s%s", scorer, own_name ? name : "",
                               own_name ? "/" : "", reducer, reducer[0] == '\0' ? "" : "/");

    for (uint32_t n = 0; reader->err == TALLY_OK && n < 2 * metrics.count; n++) {
        const struct element item = metrics.items[n % metrics.count];
        const struct elements metric = element_open(reader, item);
        const struct elements parameters = element_enter(reader, metric, "params");
        const struct element value = element_get(metric, "value");
        const bool grouped = element_is_set(element_get(parameters, "group_key")) &&
                             element_get(parameters, "metric").kind == JSON_KIND_OBJECT;

        if (grouped != (n >= metrics.count)) continue;
        if (grouped)
            add_grouped(reader, task, prefix, metric, parameters);
        else
            reader_add(reader, task, reader_text(reader, "%s%s", prefix, item.key), "",
                       value.kind == JSON_KIND_NULL ? "NaN" : element_text(reader, value));
    }
}

static void read_log(struct reader *reader, struct elements log,
                     struct inspect_samples *samples)
{
    const struct elements spec = element_enter(reader, log, "eval");
    const struct elements scores =
        element_enter(reader, element_enter(reader, log, "results"), "scores");
    const char *version = element_text(
        reader, element_get(element_enter(reader, spec, "packages"), "inspect_ai"));
    struct results_task *task =
        reader_task(reader, element_text(reader, element_get(spec, "task")));

    reader->results->tool =
        version[0] == '\0' ? "inspect-ai" : reader_text(reader, "inspect-ai %s", version);
    if (task == NULL) return;
    read_model(reader, spec);
    inspect_digest(reader, log, samples, task);
    inspect_coverage(reader, log, samples, task);
    for (uint32_t i = 0; reader->err == TALLY_OK && i < scores.count; i++)
        add_score(reader, task, element_open(reader, scores.items[i]), scores.count > 1);
}

void inspect_read(struct reader *reader, struct elements document)
{
    const struct elements list = element_enter(reader, document, "samples");
    struct inspect_samples samples = {0};

    reader->results->format = RESULTS_INSPECT;
    for (uint32_t i = 0; reader->err == TALLY_OK && i < list.count; i++)
        inspect_add_sample(reader, &samples, list.items[i].text);
    arena_close(samples.scratch);
    read_log(reader, document, &samples);
}

/* ---- archives ------------------------------------------------------------------------ */

static bool is_named(const struct zip_entry *entry, const char *name)
{
    return bytes_equal(bytes_of(entry->name, entry->name_size), bytes_of(name, strlen(name)));
}

static bool is_sample(const struct zip_entry *entry)
{
    return entry->size > 0 &&
           bytes_begin_with(bytes_of(entry->name, entry->name_size), bytes_of("samples/", 8));
}

/* Returns an entry's content, which the caller frees; NULL after an error. */
static uint8_t *extract(struct reader *reader, int fd, const struct zip_entry *entry)
{
    uint8_t *data = reader->err != TALLY_OK
                        ? NULL
                        : reader_allocated(reader, malloc((size_t)entry->size + 1));

    if (data == NULL || zip_extract(fd, entry, data)) return data;
    reader_fail(reader, TALLY_E_INVALID,
                "its entry %.*s is damaged, or compressed with neither DEFLATE nor Zstandard",
                entry->name_size < 128 ? (int)entry->name_size : 128, entry->name);
    free(data);
    return NULL;
}

/* Finds the newest header, or the start of a run that wrote none, and checks the sizes before
 * anything is decompressed. */
static struct zip_entry find_header(struct reader *reader, struct zip *zip)
{
    struct zip_entry entry, header = {0}, start = {0};
    uint64_t total = 0, largest = 0;

    while (zip_next(zip, &entry)) {
        if (is_named(&entry, "header.json"))
            header = entry;
        else if (is_named(&entry, "_journal/start.json"))
            start = entry;
        else if (!is_sample(&entry))
            continue;
        total += entry.size + ENTRY_COST;
        if (entry.size > largest) largest = entry.size;
    }
    if (header.name == NULL) header = start;
    if (header.name == NULL) return header;
    reader->results->format = RESULTS_INSPECT;
    if (zip->damaged) reader_fail(reader, TALLY_E_INVALID, "its zip directory is damaged");
    if (largest > RESULTS_JSON_SIZE_MAX || total > RESULTS_UNPACKED_SIZE_MAX)
        reader_fail(reader, TALLY_E_TOO_LARGE,
                    "it unpacks to more than %d MiB, or one entry to more than %d MiB; use the "
                    "output of 'inspect log dump --header-only'",
                    RESULTS_UNPACKED_SIZE_MAX >> 20, RESULTS_JSON_SIZE_MAX >> 20);
    return header;
}

void inspect_read_archive(struct reader *reader, int fd, uint64_t size)
{
    struct inspect_samples samples = {0};
    struct zip_entry entry;
    struct zip zip;

    if (!zip_open(fd, size, &zip)) return;
    const struct zip_entry header = find_header(reader, &zip);
    uint8_t *log = header.name == NULL ? NULL : extract(reader, fd, &header);

    for (zip.at = 0; log != NULL && reader->err == TALLY_OK && zip_next(&zip, &entry);) {
        uint8_t *sample = is_sample(&entry) ? extract(reader, fd, &entry) : NULL;

        if (sample != NULL)
            inspect_add_sample(reader, &samples, bytes_of(sample, (size_t)entry.size));
        free(sample);
    }
    if (log != NULL)
        read_log(reader, element_open_document(reader, bytes_of(log, (size_t)header.size)),
                 &samples);
    free(log);
    arena_close(samples.scratch);
    zip_close(&zip);
}
