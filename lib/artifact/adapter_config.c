/* Parses adapter configurations. Several libraries use the same file name for different
 * formats, so the format is recognised by its keys. An entry without a field of its own is kept
 * as a setting. */
#include "artifact/adapter.h"

#include <string.h>

#include "artifact/adapter_tensors.h"
#include "crypto/hash.h"

/* ---- settings ------------------------------------------------------------------------ */

/* Without the white space that is not in a string; NULL without memory. */
static const char *compact(struct bytes text, struct arena *arena)
{
    char *to = arena_alloc(arena, text.size + 1);
    size_t done = 0;
    bool string = false;

    if (to == NULL) return NULL;
    for (size_t i = 0; i < text.size; i++) {
        const char c = (char)text.data[i];

        if (!string && strchr(" \t\r\n", c) != NULL) continue;
        if (c == '"') string = !string;
        to[done++] = c;
        if (string && c == '\\' && i + 1 < text.size) to[done++] = (char)text.data[++i];
    }
    to[done] = '\0';
    return to;
}

/* Does this member have a value that only means that the feature is unused? */
static bool is_plain(const struct member *member, const char *text)
{
    const bool begins = strncmp(member->name, "init_", 5) == 0; /* true is the default */

    if (member->kind == JSON_KIND_TRUE) return begins;
    if (member->kind == JSON_KIND_FALSE) return !begins;
    return text[0] == '\0' || strcmp(text, "none") == 0 || strcmp(text, "[]") == 0 ||
           strcmp(text, "{}") == 0;
}

/* Collect the members that have no field of their own in the view. */
static enum tally_err take_settings(const struct object *object, struct adapter_view *view)
{
    struct adapter_setting *settings = arena_zalloc(
        object->arena, (size_t)view->settings_count + object->count, sizeof *settings);

    if (settings == NULL) return TALLY_E_NO_MEMORY;
    if (view->settings_count > 0)
        memcpy(settings, view->settings, view->settings_count * sizeof *settings);
    view->settings = settings;
    for (uint32_t i = 0; i < object->count; i++) {
        const struct member *member = &object->members[i];
        const char *text = member->kind == JSON_KIND_TRUE ? "yes" : "no";

        if (member->taken || member->kind == JSON_KIND_NULL) continue;
        if (member->kind == JSON_KIND_STRING)
            text = object_string(member->text, object->arena);
        else if (member->kind != JSON_KIND_TRUE && member->kind != JSON_KIND_FALSE)
            text = compact(member->text, object->arena);
        if (text == NULL) return TALLY_E_NO_MEMORY;
        settings[view->settings_count++] =
            (struct adapter_setting){member->name, text, is_plain(member, text)};
    }
    return TALLY_OK;
}

/* ---- calls --------------------------------------------------------------------------- */

/* Members at any depth; `usual` is the value that every file has. */
static const struct {
    const char *name, *usual, *what;
} calls[] = {
    {"parent_library", "", "imports this Python module"},
    {"megatron_core", "megatron.core", "imports this Python module"},
    {"megatron_config", "", "imports Megatron"},
    {"trust_remote_code", "", "runs code from the repository that it names"},
    {"auto_map", "", "runs code that is not part of the library"},
    {"prompt_tuning_init_state_dict_path", "", "unpickles this file"},
    {"cache_file", "", "unpickles this file"},
    {"covariance_file", "", "unpickles this file"},
    {"adapters", "", "loads these other adapters, which are not recorded with it"},
    {"shadow_model", "mirror", "loads this other model, which is not recorded with it"},
};

/* Return the value of an item that enables something, as text. Returns NULL for other items, or
 * if out of memory. */
static const char *asked(struct json_scan scan, const struct json_item *item,
                         struct arena *arena)
{
    const size_t start = scan.at - 1;

    if (item->kind == JSON_KIND_TRUE) return "yes";
    if (item->kind == JSON_KIND_STRING) return object_string(item->text, arena);
    if (item->kind != JSON_KIND_OBJECT || !json_scan_skip(&scan, item)) return NULL;
    return compact(bytes_of(scan.data + start, scan.at - start), arena);
}

/* The calls are counted first, because an array element for every item of the file would use
 * too much memory. */
static uint32_t find_calls(struct bytes json, struct arena *arena, struct adapter_call *found)
{
    struct json_scan scan = object_scan(json);
    struct json_item item;
    uint32_t count = 0;

    while (json_scan_next(&scan, &item) > JSON_KIND_DONE) {
        for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++) {
            if (!json_string_is(item.key, calls[i].name)) continue;
            const char *value = asked(scan, &item, arena);

            if (value == NULL || value[0] == '\0' || strcmp(value, "{}") == 0 ||
                strcmp(value, calls[i].usual) == 0)
                continue;
            if (found != NULL)
                found[count] = (struct adapter_call){calls[i].name, value, calls[i].what};
            count++;
        }
    }
    return count;
}

enum tally_err adapter_calls(struct bytes json, struct arena *arena,
                             const struct adapter_call **ret_calls, uint32_t *ret_count)
{
    const uint32_t count = find_calls(json, arena, NULL);
    struct adapter_call *found = arena_zalloc(arena, count, sizeof *found);

    if (found == NULL) return TALLY_E_NO_MEMORY;
    *ret_count = find_calls(json, arena, found);
    *ret_calls = found;
    return TALLY_OK;
}

/* ---- the formats --------------------------------------------------------------------- */

/* The member for alpha: PEFT names it after the method, lora_alpha or psoft_alpha, or alpha. */
static struct object_number peft_alpha(const struct object *root, const char *method)
{
    struct object_number alpha = object_number(root, "lora_alpha");
    char name[64] = "";
    size_t size = 0;

    if (!alpha.found) alpha = object_number(root, "alpha");
    if (alpha.found || strlen(method) + 7 > sizeof name) return alpha;
    for (; method[size] != '\0'; size++)
        name[size] = (char)(method[size] >= 'A' && method[size] <= 'Z' ? method[size] + 32
                                                                       : method[size]);
    memcpy(name + size, "_alpha", 7);
    return object_number(root, name);
}

static enum tally_err take_peft(const struct object *root, struct adapter_view *view)
{
    view->schema = "peft";
    view->method = object_text(root, "peft_type");
    view->version = object_text(root, "peft_version");
    view->task = object_text(root, "task_type");
    view->base_name = object_text(root, "base_model_name_or_path");
    view->base_revision = object_text(root, "revision");
    /* AdaLoRA ignores r, begins with init_r and ends with target_r on average. */
    view->rank = object_whole(root, strcmp(view->method, "ADALORA") == 0 ? "target_r" : "r");
    view->alpha = peft_alpha(root, view->method);
    /* A list is a set of names; one text is a pattern over module names. */
    view->target_modules = object_set(root, "target_modules");
    view->target_pattern = object_text(root, "target_modules");
    view->exclude_modules = object_set(root, "exclude_modules");
    view->exclude_pattern = object_text(root, "exclude_modules");
    view->modules_to_save = object_set(root, "modules_to_save");
    view->rslora = object_choice(root, "use_rslora");
    view->dora = object_choice(root, "use_dora");
    return take_settings(root, view);
}

static enum tally_err take_adapterhub(const struct object *root, struct adapter_view *view)
{
    struct member *member = object_find(root, "config");
    struct object config = {0};
    enum tally_err err;

    view->schema = "adapterhub";
    view->version = object_text(root, "version");
    view->base_name = object_text(root, "model_name");
    view->method = object_text(root, "config");
    if (member->kind != JSON_KIND_OBJECT) return take_settings(root, view);
    err = object_read(member->text, root->arena, &config, NULL);
    if (err != TALLY_OK) return err;
    member->taken = true;
    view->method = object_text(&config, "architecture");
    /* A null architecture means a bottleneck adapter, the original kind. */
    if (view->method[0] == '\0' && object_find(&config, "reduction_factor") != NULL)
        view->method = "bottleneck";
    view->rank = object_whole(&config, "r");
    view->alpha = object_number(&config, "alpha");
    view->target_modules = object_set(&config, "attn_matrices");
    err = take_settings(&config, view);
    return err == TALLY_OK ? take_settings(root, view) : err;
}

static enum tally_err take_mlx(const struct object *root, struct adapter_view *view)
{
    struct member *member = object_find(root, "lora_parameters");
    struct object parameters = {0};
    enum tally_err err = TALLY_OK;

    view->schema = "mlx-lm";
    view->method = object_text(root, "fine_tune_type");
    view->base_name = object_text(root, "model");
    view->dora = object_choice(root, "use_dora");
    if (view->method[0] == '\0') view->method = view->dora == OBJECT_YES ? "dora" : "lora";
    if (view->dora == OBJECT_UNSAID)
        view->dora = strcmp(view->method, "dora") == 0 ? OBJECT_YES : OBJECT_NO;
    /* MLX-LM writes its default LoRA parameters for a full fine-tune, too. */
    if (member == NULL || member->kind != JSON_KIND_OBJECT || adapter_is_full(view))
        return take_settings(root, view);
    err = object_read(member->text, root->arena, &parameters, NULL);
    if (err != TALLY_OK) return err;
    member->taken = true;
    view->rank = object_whole(&parameters, "rank");
    view->alpha = object_number(&parameters, "alpha");
    view->scale = object_number(&parameters, "scale"); /* alpha / rank, or its own quantity */
    view->target_modules = object_set(&parameters, "keys");
    err = take_settings(&parameters, view);
    return err == TALLY_OK ? take_settings(root, view) : err;
}

/* AdapterHub writes prediction heads in the same shape, but they are not adapters. */
static bool is_adapterhub(const struct object *root)
{
    const struct member *member = object_find(root, "config");
    struct object config = {0};

    if (member == NULL) return false;
    if (member->kind == JSON_KIND_OBJECT &&
        (object_read(member->text, root->arena, &config, NULL) != TALLY_OK ||
         object_find(&config, "head_type") != NULL))
        return false;
    return (member->kind == JSON_KIND_OBJECT || member->kind == JSON_KIND_STRING) &&
           object_has(root, "model_type", JSON_KIND_STRING) +
                   object_has(root, "model_class", JSON_KIND_STRING) +
                   object_has(root, "hidden_size", JSON_KIND_NUMBER) >=
               2;
}

struct adapter_view adapter_nothing(void)
{
    return (struct adapter_view){.file = "",
                                 .schema = "unknown",
                                 .method = "",
                                 .base_name = "",
                                 .base_revision = "",
                                 .target_pattern = "",
                                 .version = "",
                                 .task = "",
                                 .exclude_pattern = ""};
}

enum tally_err adapter_parse(struct bytes json, struct arena *arena,
                             struct adapter_view *ret_view, struct tally_diag *diag)
{
    struct adapter_view view = adapter_nothing();
    struct object root = {0};
    enum tally_err err = object_read(json, arena, &root, diag);

    if (err != TALLY_OK) return err;
    view.found = true;
    hash_sha256(json.data, json.size, &view.raw_digest);
    if (object_has(&root, "peft_type", JSON_KIND_STRING))
        err = take_peft(&root, &view);
    else if (object_has(&root, "lora_parameters", JSON_KIND_OBJECT) ||
             object_has(&root, "fine_tune_type", JSON_KIND_STRING))
        err = take_mlx(&root, &view);
    else if (is_adapterhub(&root))
        err = take_adapterhub(&root, &view);
    if (err == TALLY_OK) err = adapter_calls(json, arena, &view.calls, &view.calls_count);
    if (err == TALLY_OK) *ret_view = view;
    return err;
}
