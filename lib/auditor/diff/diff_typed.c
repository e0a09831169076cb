#include "auditor/diff/diff_typed.h"

#include <jansson.h>

#include "auditor/diff/diff.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "program/region.h"

/* ---- single members ---- */

static const char *const change_names[] = {
    [DIFF_CHANGE_KEPT] = "kept",       [DIFF_CHANGE_ADDED] = "added",
    [DIFF_CHANGE_CHANGED] = "changed", [DIFF_CHANGE_REMOVED] = "removed",
    [DIFF_CHANGE_MOVED] = "moved",     [DIFF_CHANGE_UNKNOWN] = "unknown"};

const char *diff_change_name(enum diff_change change)
{
    return change_names[change];
}

static enum diff_change read_change(const json_t *item)
{
    for (size_t i = 0; i < COUNT(change_names); i++)
        if (out_is(item, "change", change_names[i])) return (enum diff_change)i;
    return DIFF_CHANGE_KEPT;
}

static enum diff_state read_state(const json_t *part)
{
    if (part == NULL) return DIFF_STATE_ABSENT;
    if (out_is(part, "state", "same")) return DIFF_STATE_SAME;
    if (out_is(part, "state", "shown")) return DIFF_STATE_SHOWN;
    return out_is(part, "state", "unknown") ? DIFF_STATE_UNKNOWN : DIFF_STATE_DIFFERENT;
}

static bool has(const json_t *object, const char *key)
{
    return json_object_get(object, key) != NULL;
}

static const char *read_optional(const json_t *object, const char *key)
{
    return has(object, key) ? out_text_in(object, key) : NULL;
}

static const char *read_version(const json_t *diff, const char *side)
{
    return out_text_in(json_object_get(diff, side), "version");
}

static struct diff_gap read_gap(const json_t *diff, const json_t *part)
{
    return (struct diff_gap){.reason = out_text_in(part, "reason"),
                             .version = read_version(diff, out_text_in(part, "side"))};
}

static struct diff_texts read_texts(const json_t *texts, struct region *region)
{
    struct diff_texts to = {.count = 0};

    JSON_EACH (texts, text) REGION_APPEND(region, to.items, to.count, json_string_value(text));
    return to;
}

/* ---- files ---- */

static struct diff_hunk read_hunk(const json_t *hunk, struct region *region)
{
    struct diff_hunk to = {.from_line = out_number_in(hunk, "from_line"),
                           .to_line = out_number_in(hunk, "to_line"),
                           .coarse = has(hunk, "coarse")};

    JSON_EACH (json_object_get(hunk, "runs"), run) {
        const struct diff_run item = {out_text_in(run, "op")[0], out_text_in(run, "text")};

        REGION_APPEND(region, to.runs, to.runs_count, item);
    }
    return to;
}

struct diff_hunks diff_typed_hunks(const json_t *hunks, struct region *region)
{
    struct diff_hunks to = {.present = hunks != NULL};

    JSON_EACH (hunks, hunk) REGION_APPEND(region, to.items, to.count, read_hunk(hunk, region));
    return to;
}

static struct diff_keys read_keys(const json_t *keys, struct region *region)
{
    struct diff_keys to = {.present = keys != NULL};

    JSON_EACH (keys, key) {
        const struct diff_key item = {
            .path = out_text_in(key, "key"),
            .change = read_change(key),
            .from_index = out_number_in(key, "from_index"),
            .from = out_text_in(key, "from"),
            .to = out_text_in(key, "to"),
            .hunks = diff_typed_hunks(json_object_get(key, "hunks"), region)};

        REGION_APPEND(region, to.items, to.count, item);
    }
    return to;
}

static const struct diff_encoding *read_encoding(const json_t *form, struct region *region)
{
    if (form == NULL) return NULL;
    const json_t *ends = json_object_get(form, "line_ends");
    struct diff_encoding *to = region_alloc(region, sizeof *to);

    *to = (struct diff_encoding){.name = out_text_in(form, "encoding"),
                                 .has_bom = out_true_in(form, "bom"),
                                 .has_mixed_ends = json_array_size(ends) > 1,
                                 .line_end = read_optional(json_array_get(ends, 0), "end")};
    return to;
}

static struct diff_content read_content(const json_t *diff, const json_t *content,
                                        struct region *region)
{
    return (struct diff_content){
        .state = read_state(content),
        .gap = read_gap(diff, content),
        .hunks = diff_typed_hunks(json_object_get(content, "hunks"), region),
        .keys = read_keys(json_object_get(content, "keys"), region),
        .json_result = out_text_in(content, "json"),
        .new_text = read_optional(content, "new_text"),
        .from_path = out_text_or_null(content, "from_path"),
        .from = read_encoding(json_object_get(content, "from"), region),
        .to = read_encoding(json_object_get(content, "to"), region)};
}

static struct diff_file read_file(const json_t *diff, const json_t *file, struct region *region)
{
    const json_t *metadata = json_object_get(file, "metadata");

    return (struct diff_file){
        .path = out_text_in(file, "path"),
        .change = read_change(file),
        .in_from = has(file, "from"),
        .in_to = has(file, "to"),
        .from_size = out_number_in(json_object_get(file, "from"), "size"),
        .to_size = out_number_in(json_object_get(file, "to"), "size"),
        .has_new_path = !out_is(file, "renamed_to", ""),
        .content = read_content(diff, diff_shown_content(file), region),
        .metadata = {.present = metadata != NULL,
                     .gap = read_gap(diff, metadata),
                     .keys = read_keys(json_object_get(metadata, "keys"), region),
                     .compared_with = out_text_in(metadata, "compared_with")}};
}

static struct diff_files read_files(const json_t *diff, struct region *region)
{
    const json_t *files = json_object_get(diff, "files");
    struct diff_files to = {.state = read_state(files),
                            .gap = read_gap(diff, files),
                            .unchanged_count = (size_t)out_number_in(files, "unchanged")};

    JSON_EACH (json_object_get(files, "changes"), file)
        REGION_APPEND(region, to.items, to.count, read_file(diff, file, region));
    return to;
}

/* ---- tensors ---- */

static const struct diff_tensor_type *read_tensor_type(const json_t *type,
                                                       struct region *region)
{
    if (type == NULL) return NULL;
    struct diff_tensor_type *to = region_zalloc(region, 1, sizeof *to);

    to->dtype = out_text_in(type, "dtype");
    JSON_EACH (json_object_get(type, "shape"), size)
        REGION_APPEND(region, to->shape, to->shape_count, json_integer_value(size));
    return to;
}

static struct diff_tensors read_tensors(const json_t *diff, struct region *region)
{
    const json_t *tensors = json_object_get(json_object_get(diff, "weights"), "tensors");
    struct diff_tensors to = {.present = tensors != NULL,
                              .compared = has(tensors, "changes"),
                              .gap = read_gap(diff, tensors),
                              .to_count = out_number_in(tensors, "to_count"),
                              .other_values_count =
                                  (size_t)out_number_in(tensors, "other_values")};

    JSON_EACH (json_object_get(tensors, "changes"), tensor) {
        const struct diff_tensor item = {
            .name = out_text_in(tensor, "name"),
            .change = read_change(tensor),
            .from = read_tensor_type(json_object_get(tensor, "from"), region),
            .to = read_tensor_type(json_object_get(tensor, "to"), region)};

        REGION_APPEND(region, to.items, to.count, item);
    }
    return to;
}

/* ---- two artifacts ---- */

/* Reads the members that a diff and its `runs_on` have in common. */
static struct diff_artifacts read_pair(const json_t *diff, struct region *region)
{
    const json_t *hosted = json_object_get(diff, "hosted");

    return (struct diff_artifacts){.has_from = has(diff, "from"),
                                   .from_version = read_version(diff, "from"),
                                   .to_version = read_version(diff, "to"),
                                   .weights_text =
                                       out_text_in(json_object_get(diff, "weights"), "text"),
                                   .tensors = read_tensors(diff, region),
                                   .hosted = {.state = read_state(hosted),
                                              .from = read_optional(hosted, "from"),
                                              .to = read_optional(hosted, "to")},
                                   .files = read_files(diff, region)};
}

struct diff_artifacts diff_typed_artifacts(const json_t *diff, struct region *region)
{
    const json_t *runs_on = json_object_get(diff, "runs_on");
    struct diff_artifacts to = read_pair(diff, region);

    if (runs_on == NULL) return to;
    struct diff_artifacts *sources = region_alloc(region, sizeof *sources);

    *sources = read_pair(runs_on, region);
    to.runs_on = sources;
    to.runs_on_state = read_state(runs_on);
    return to;
}

/* ---- inputs and training ---- */

static enum diff_input_kind read_input_kind(const json_t *input)
{
    if (out_is(input, "kind", "data")) return DIFF_INPUT_DATA;
    return out_is(input, "kind", "base") ? DIFF_INPUT_BASE : DIFF_INPUT_SOURCE;
}

static enum diff_inheritance read_inheritance(const json_t *way)
{
    if (way == NULL) return DIFF_NOT_INHERITED;
    if (out_is(way, "how", "source")) return DIFF_INHERITED_FROM_SOURCE;
    return out_is(way, "how", "derived") ? DIFF_INHERITED_BY_DERIVATION
                                         : DIFF_INHERITED_BY_CONTENT;
}

struct diff_input diff_typed_input(const json_t *input)
{
    const json_t *way = json_object_get(input, "inherited");

    return (struct diff_input){.subject = out_text_in(input, "subject"),
                               .kind = read_input_kind(input),
                               .change = read_change(input),
                               .reason = out_text_in(input, "reason"),
                               .inheritance = read_inheritance(way),
                               .inherited_from = out_text_in(way, "from"),
                               .is_newly_inherited =
                                   way != NULL &&
                                   !json_equal(way, json_object_get(input, "was_inherited"))};
}

struct diff_inputs diff_typed_inputs(const json_t *diff, struct region *region)
{
    const json_t *inputs = json_object_get(diff, "inputs");
    struct diff_inputs to = {.state = read_state(inputs),
                             .reason = out_text_in(inputs, "reason")};

    JSON_EACH (json_object_get(inputs, "items"), input)
        REGION_APPEND(region, to.items, to.count, diff_typed_input(input));
    return to;
}

static struct diff_training_part read_part(const json_t *part, struct region *region)
{
    struct diff_training_part to = {.what = out_text_in(part, "what"),
                                    .is_hyper_parameters =
                                        out_is(part, "what", "hyper_parameters"),
                                    .state = read_state(part),
                                    .reason = out_text_in(part, "reason"),
                                    .from = read_optional(part, "from"),
                                    .to = read_optional(part, "to"),
                                    .omitted_count = out_number_in(part, "keys_omitted")};

    JSON_EACH (json_object_get(part, "keys"), key) {
        const struct diff_setting item = {.key = out_text_in(key, "key"),
                                          .from = read_optional(key, "from"),
                                          .to = read_optional(key, "to")};

        REGION_APPEND(region, to.settings, to.settings_count, item);
    }
    return to;
}

static const char *read_run(const json_t *training, const char *side)
{
    return has(training, side) ? out_text_in(json_object_get(training, side), "subject") : NULL;
}

struct diff_training diff_typed_training(const json_t *diff, struct region *region)
{
    const json_t *training = json_object_get(diff, "training");
    struct diff_training to = {
        .present = training != NULL,
        .from_run = read_run(training, "from"),
        .to_run = read_run(training, "to"),
        .reason = out_text_in(training, "reason"),
        .missing = read_texts(json_object_get(training, "missing"), region),
        .limits = read_texts(json_object_get(training, "limits"), region)};

    JSON_EACH (json_object_get(training, "parts"), part)
        REGION_APPEND(region, to.parts, to.parts_count, read_part(part, region));
    JSON_EACH (json_object_get(training, "reproduced"), run) {
        const struct diff_reproduction item = {.run = out_text_in(run, "run"),
                                               .by = out_text_in(run, "by"),
                                               .time = out_text_in(run, "time")};

        REGION_APPEND(region, to.reproductions, to.reproductions_count, item);
    }
    return to;
}
