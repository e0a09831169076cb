/* Writes the facts about a folder in two forms: `artifact`, from which a server builds the
 * event, and `event`, for a client that builds it itself. Only the second depends on the
 * feature level, which a server looks up. */
#include "client/workflow/register/description.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/file_list.h"
#include "artifact/kind.h"
#include "base/text/base64.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/register/adapter_text.h"
#include "client/workflow/register/contents.h"
#include "client/workflow/register/data_files.h"
#include "client/workflow/register/folder.h"
#include "client/workflow/register/prompts.h"
#include "client/workflow/register/register.h"
#include "crypto/hash.h"
#include "formats/event/event_terms.h"
#include "formats/event/feature.h"
#include "formats/event/json/event_json.h"
#include "formats/event/level.h"

struct description {
    struct workflow_run run;
    bool is_version, is_base; /* neither: the folder holds prompts */
    struct weight_digests weights;
    struct adapter adapter;
    struct kind_view view;
    json_t *documents;
};

/* ---- JSON values; each function returns NULL without memory ------------------------------ */

static json_t *base64_json(struct bytes data)
{
    char *text = malloc(BASE64_TEXT_SIZE(data.size) + 1);

    if (text == NULL) return NULL;
    base64_encode(data.data, data.size, text);
    json_t *json = json_stringn(text, BASE64_TEXT_SIZE(data.size));

    free(text);
    return json;
}

/* Takes both values, and returns the longer list. */
static json_t *with_item(json_t *list, json_t *item)
{
    if (json_array_append_new(list, item) == 0) return list;
    json_decref(list);
    return NULL;
}

static json_t *hashes_json(const struct tally_hash *hashes, uint32_t count)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < count; i++)
        list = with_item(list, out_json_hex(hashes[i].bytes, TALLY_HASH_BYTES));
    return list;
}

json_t *description_files(const struct tally_manifest *manifest)
{
    json_t *list = json_array();

    for (size_t i = 0; i < manifest->files_count; i++) {
        const struct tally_manifest_file *file = &manifest->files[i];

        list = with_item(list, json_pack("{s:s, s:o, s:s}", "path", file->path, "size",
                                         out_json_number(file->size), "sha256",
                                         OUT_HEX(file->digest.bytes)));
    }
    return list;
}

json_t *description_weights(const struct weight_digests *weights)
{
    const uint32_t primary = weights->primary_count;

    return json_pack("{s:o, s:o}", "primary", hashes_json(weights->digests, primary),
                     "secondary",
                     hashes_json(weights->digests + primary, weights->count - primary));
}

/* `listed` is the number of digests in the member `weights`. */
static json_t *inspection_json(const struct description *description, uint32_t listed)
{
    const struct command_context *context = description->run.context;
    const struct adapter_view *config = &description->adapter.config;
    const struct kind_view *view = &description->view;
    const struct weight_digests all = weights_follow(&description->weights);
    json_t *fields = config->found ? adapter_json_config(config, LIMIT_REPEATED) : NULL;
    char *text = json_tree_text(fields, JSON_COMPACT);

    json_decref(fields);
    if (config->found && text == NULL) return NULL;
    json_t *json = json_pack(
        "{s:s, s:s*, s:s*, s:s*, s:s*, s:s*, s:s*, s:o, s:s*, s:O}", "describes",
        context_text(context, "describe"), "adapter_file", view->adapter, "model_file",
        view->whole, "merge_file", view->merged, "quantisation_file", view->quantised,
        "config_file", config->found ? config->file : NULL, "config", text, "indexed_weights",
        hashes_json(all.digests + listed, all.count - listed), "withhold",
        context_text(context, "withhold"), "documents", description->documents);

    free(text);
    return json;
}

static json_t *artifact_json(const struct description *description)
{
    const struct tally_manifest *manifest = &description->run.manifest;
    struct weight_digests weights = description->weights;

    folder_weights_at(FEATURE_LEVEL(FEATURE_PRIMARY_WEIGHT_DIGESTS), &weights);
    return json_pack("{s:s, s:o, s:o, s:s*, s:b, s:o}", "manifest_root",
                     OUT_HEX(manifest->root.bytes), "files", description_files(manifest),
                     "weights", description_weights(&weights), "behaviour",
                     hash_is_zero(&weights.behaviour) ? NULL : OUT_HEX(weights.behaviour.bytes),
                     "pickle", description->adapter.pickles_count > 0, "inspection",
                     inspection_json(description, weights.count));
}

/* ---- the description --------------------------------------------------------------------- */

static enum tally_err add_document(void *context, const char *kind, struct bytes content)
{
    const struct description *description = context;

    return workflow_append(
        description->run.context, description->documents,
        json_pack("{s:s, s:o}", "kind", kind, "content", base64_json(content)));
}

static enum tally_err inspect(struct description *description)
{
    struct workflow_run *run = &description->run;
    struct tensors *tensors = NULL;

    if (tensors_open(true, &tensors) != TALLY_OK)
        return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    enum tally_err err = folder_inspect(run, tensors, &description->weights);

    if (err == TALLY_OK) err = contents_describe(run, tensors, add_document, description);
    tensors_close(tensors);
    if (err != TALLY_OK || description->is_base) return err;
    return description->is_version
               ? register_inspect(run, &description->adapter, &description->view)
               : register_find_pickles(run, &description->adapter);
}

/* Turns the artifact of run->event into that of prompts for the weights with this root. */
static enum tally_err bind_prompts(struct description *description, const char *root)
{
    struct workflow_run *run = &description->run;
    struct prompts_weights weights = {.base = ""};

    if (!bytes_unhex(root, strlen(root), weights.root.bytes, sizeof weights.root.bytes))
        return context_failf(run->context, TALLY_E_INVALID,
                             "--weights-root: the value must be 64 lower-case hex digits");
    const enum tally_err err = prompts_set_artifact(run, &weights);

    if (err != TALLY_OK || description->adapter.pickles_count == 0) return err;
    return workflow_set(run, "pickle", json_true());
}

static enum tally_err put_event(struct description *description, json_t *result)
{
    struct workflow_run *run = &description->run;
    struct weight_digests weights = description->weights;
    struct bytes encoded = {0};

    folder_weights_at((uint32_t)context_number(run->context, "level", LEVEL_NEWEST), &weights);
    folder_warn_of_omitted(run->context, &weights);
    run->event = json_pack(
        "{s:o, s:O*}", "artifacts",
        workflow_artifacts(run, description->is_base ? "weights" : "adapter", &weights),
        "version_registered", description->is_base ? NULL : run->payload);
    if (run->event == NULL) return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    enum tally_err err = TALLY_OK;

    if (!description->is_version && !description->is_base)
        err = bind_prompts(description, context_text(run->context, "weights-root"));
    if (err != TALLY_OK) return err;
    err = event_json_decode(run->event, run->arena, &encoded, &run->diag);
    if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
    return workflow_put(run, result, "event", base64_json(encoded));
}

/* ---- data sets --------------------------------------------------------------------------- */

static enum tally_err describe_data(struct workflow_run *run, json_t **ret_description)
{
    const struct tally_manifest *manifest = &run->manifest;
    struct weight_digests weights = {.count = 0};
    struct data_files files = {.count = 0};
    struct bytes encoded = {0};
    enum tally_err err = folder_hash(run, NULL);

    if (err != TALLY_OK) return err;
    folder_tell(run->context, manifest);
    err = folder_check(run->context, run->context->directory, manifest, false);
    if (err != TALLY_OK) return err;
    err = weights_of_data(manifest, &weights);
    if (err == TALLY_OK) err = data_files_of(manifest, run->arena, &files);
    if (err != TALLY_OK) return context_fail(run->context, err, NULL);
    folder_weights_at((uint32_t)context_number(run->context, "level", LEVEL_NEWEST), &weights);
    run->event = json_pack("{s:o}", "artifacts", workflow_artifacts(run, "data", &weights));
    if (run->event == NULL) return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    err = event_json_decode(run->event, run->arena, &encoded, &run->diag);
    if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
    const struct bytes list = file_list_of(manifest, run->arena);

    *ret_description =
        json_pack("{s:{s:o}, s:o, s:o, s:i, s:o*}", "artifact", "files",
                  description_files(manifest), "event", base64_json(encoded), "data_files",
                  hashes_json(files.digests, (uint32_t)files.count), "listed_max",
                  manifest->files_count == 1 ? 0 : EVENT_DATA_FILES_LISTED_MAX, "file_list",
                  list.data == NULL ? NULL : base64_json(list));
    return *ret_description == NULL ? context_fail(run->context, TALLY_E_NO_MEMORY, NULL)
                                    : TALLY_OK;
}

enum tally_err description_of_data(const struct command_context *context, struct arena *arena,
                                   json_t **ret_description)
{
    const struct workflow row = {.type = EVENT_DATASET_REGISTERED};
    struct workflow_run run = {.context = context, .row = &row, .arena = arena};
    const enum tally_err err = describe_data(&run, ret_description);

    json_decref(run.event);
    tally_manifest_free(&run.manifest);
    return err;
}

/* ---- models and prompts ------------------------------------------------------------------ */

enum tally_err description_make(const struct command_context *context, description_check *check,
                                struct arena *arena, json_t **ret_description)
{
    const char *what = context_text(context, "describe");
    const bool is_version = text_same(what, "version"), is_base = text_same(what, "base");

    if (!is_version && !is_base && !text_same(what, "prompts"))
        return context_failf(context, TALLY_E_INVALID,
                             "--describe: the value must be version, base or prompts");
    const struct workflow row = {.type = is_base ? EVENT_BASE_MODEL_REGISTERED
                                                 : EVENT_VERSION_REGISTERED};
    struct description description = {
        .run = {.context = context, .row = &row, .arena = arena, .payload = json_object()},
        .is_version = is_version,
        .is_base = is_base,
        .documents = json_array()};
    json_t *result = json_object();
    enum tally_err err = inspect(&description);

    if (err == TALLY_OK && is_version && check != NULL) {
        err = check(context->directory, &description.run.manifest, &description.run.diag);
        if (err != TALLY_OK) (void)context_fail(context, err, &description.run.diag);
    }
    if (err == TALLY_OK)
        err = workflow_put(&description.run, result, "artifact", artifact_json(&description));
    /* The artifact of prompts depends on the model that they are for. */
    if (err == TALLY_OK &&
        (is_version || is_base || context_text(context, "weights-root") != NULL))
        err = put_event(&description, result);
    if (err == TALLY_OK) *ret_description = json_incref(result);
    json_decref(result);
    json_decref(description.documents);
    json_decref(description.run.event);
    json_decref(description.run.payload);
    tally_manifest_free(&description.run.manifest);
    return err;
}
