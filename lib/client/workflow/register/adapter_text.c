#include "client/workflow/register/adapter_text.h"

#include <jansson.h>
#include <string.h>

#include "base/text/out_values.h"

/* ---- JSON -------------------------------------------------------------------------------- */

static void set_set(json_t *object, const char *key, const struct object_set *set)
{
    for (uint32_t i = 0; i < set->count; i++)
        out_append(object, key, json_string(set->texts[i]));
}

/* value * 10^exponent; absent and zero parts are the same. */
static void set_decimal(json_t *object, const char *key, const struct object_number *decimal)
{
    if (!decimal->found) return;
    (void)json_object_set_new(
        object, key,
        json_pack("{s:o*, s:o*}", "value",
                  decimal->value == 0 ? NULL : json_integer(decimal->value), "exponent",
                  decimal->exponent == 0 ? NULL : json_integer(decimal->exponent)));
}

static void set_choice(json_t *object, const char *key, enum object_choice choice)
{
    if (choice != OBJECT_UNSAID)
        (void)json_object_set_new(object, key, json_boolean(choice == OBJECT_YES));
}

json_t *adapter_json_config(const struct adapter_view *view, uint32_t modules_max)
{
    json_t *config = json_pack("{s:s, s:s}", "schema", view->schema, "raw_digest",
                               OUT_HEX(view->raw_digest.bytes));

    out_set_text(config, "method", view->method);
    out_set_text(config, "base_name", view->base_name);
    out_set_text(config, "base_revision", view->base_revision);
    if (view->rank != 0) (void)json_object_set_new(config, "rank", json_integer(view->rank));
    set_decimal(config, "alpha", &view->alpha);
    if (view->target_modules.count <= modules_max)
        set_set(config, "target_modules", &view->target_modules);
    out_set_text(config, "target_pattern", view->target_pattern);
    return config;
}

/* Returns the properties that no event has a field for. */
static json_t *json_more(const struct adapter_view *view)
{
    json_t *more = json_object(), *settings = json_object();

    out_set_text(more, "file", view->file);
    out_set_text(more, "version", view->version);
    out_set_text(more, "task", view->task);
    set_decimal(more, "scale", &view->scale);
    set_set(more, "exclude_modules", &view->exclude_modules);
    out_set_text(more, "exclude_pattern", view->exclude_pattern);
    set_set(more, "modules_to_save", &view->modules_to_save);
    set_choice(more, "rslora", view->rslora);
    set_choice(more, "dora", view->dora);
    for (uint32_t i = 0; i < view->settings_count; i++)
        out_set_text(settings, view->settings[i].name, view->settings[i].text);
    if (view->settings_count > 0) (void)json_object_set(more, "settings", settings);
    json_decref(settings);
    return more;
}

static json_t *json_view(const struct safetensors_view *view)
{
    json_t *dtypes = json_array(), *metadata = json_object(), *unusual = json_array();

    for (uint32_t i = 0; i < view->dtypes_count; i++)
        (void)json_array_append_new(
            dtypes, json_pack("{s:s, s:o, s:o, s:o}", "dtype", view->dtypes[i].name, "tensors",
                              out_json_number(view->dtypes[i].tensors), "parameters",
                              out_json_number(view->dtypes[i].parameters), "size",
                              out_json_number(view->dtypes[i].size)));
    for (uint32_t i = 0; i < view->metadata_count; i++)
        (void)json_object_set_new(metadata, view->metadata[i].key,
                                  json_string(view->metadata[i].value));
    for (uint32_t i = 0; i < SAFETENSORS_ODDITIES; i++)
        if ((view->oddities & 1u << i) != 0)
            (void)json_array_append_new(unusual, json_string(safetensors_oddity(1u << i)));
    return json_pack("{s:o, s:o, s:o, s:o, s:o, s:o}", "tensors",
                     out_json_number(view->tensors), "parameters",
                     out_json_number(view->parameters), "header_size",
                     out_json_number(view->header_size), "dtypes", dtypes, "metadata", metadata,
                     "unusual", unusual);
}

static json_t *json_weights(const struct adapter *adapter)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < adapter->weights_count; i++) {
        const struct adapter_weights *weights = &adapter->weights[i];
        json_t *item = weights->view == NULL ? json_pack("{s:s}", "fault", weights->fault)
                                             : json_view(weights->view);

        (void)json_object_set_new(item, "path", json_string(weights->path));
        (void)json_array_append_new(list, item);
    }
    return list;
}

json_t *adapter_json(const struct tally_manifest *manifest, const struct adapter *adapter)
{
    json_t *ignored = json_array(), *pickles = json_array(), *object;

    for (size_t i = 0; i < manifest->ignored_count; i++)
        (void)json_array_append_new(ignored, json_string(manifest->ignored[i]));
    for (uint32_t i = 0; i < adapter->pickles_count; i++)
        (void)json_array_append_new(pickles,
                                    json_pack("{s:s, s:s}", "path", adapter->pickles[i].path,
                                              "why", pickle_text(adapter->pickles[i].kind)));
    object = json_pack("{s:o, s:o, s:o, s:o, s:o, s:o}", "manifest_root",
                       out_json_hex(manifest->root.bytes, TALLY_HASH_BYTES), "size",
                       out_json_number(manifest->size), "file_count",
                       out_json_number(manifest->files_count), "ignored", ignored,
                       "safetensors", json_weights(adapter), "pickle", pickles);
    if (object == NULL || !adapter->config.found) return object;
    (void)json_object_set_new(object, "config",
                              adapter_json_config(&adapter->config, UINT32_MAX));
    (void)json_object_set_new(object, "more", json_more(&adapter->config));
    return object;
}

/* ---- warnings ---------------------------------------------------------------------------- */

void adapter_warn_calls(const struct command_context *context, const char *file,
                        const struct adapter_call *calls, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        context_note(context, "warning: %s: loading it %s: %.100s = %.200s", file,
                     calls[i].what, calls[i].name, calls[i].value);
}

void adapter_warn(const struct command_context *context, const struct adapter *adapter)
{
    const struct adapter_view *config = &adapter->config;

    for (uint32_t i = 0; i < adapter->pickles_count; i++)
        context_note(context, "%s can run code when it is loaded: %s", adapter->pickles[i].path,
                     pickle_text(adapter->pickles[i].kind));
    for (uint32_t i = 0; i < adapter->weights_count; i++) {
        const struct adapter_weights *weights = &adapter->weights[i];
        const uint32_t oddities = weights->view == NULL ? 0 : weights->view->oddities;

        for (uint32_t bit = 0; bit < SAFETENSORS_ODDITIES; bit++)
            if ((oddities & 1u << bit) != 0)
                context_note(context, "%s: %s", weights->path, safetensors_oddity(1u << bit));
    }
    if (config->found && strcmp(config->schema, "unknown") == 0)
        context_note(context, "%s is not a PEFT, MLX-LM or AdapterHub configuration",
                     config->file);
    if (config->contradiction != NULL)
        context_note(context, "warning: %s: %s", config->file, config->contradiction);
    adapter_warn_calls(context, config->file, config->calls, config->calls_count);
    if (config->configs > 1)
        context_note(context, "%u files look like a configuration; using %s", config->configs,
                     config->file);
}

const struct adapter_weights *adapter_broken(const struct adapter *adapter)
{
    for (uint32_t i = 0; i < adapter->weights_count; i++)
        if (adapter->weights[i].view == NULL) return &adapter->weights[i];
    return NULL;
}
