#include "client/gate/layers.h"

#include <string.h>

#include "artifact/manifest.h"
#include "base/count.h"
#include "client/workflow/register/prompts.h"
#include "crypto/hash.h"

#define MODEL_LAYER "model.gguf"

/* Is it one of the names that ollama_find() gives? */
static bool is_layer(const char *path)
{
    static const char *const names[] = {MODEL_LAYER,   "adapter.gguf",  "projector.gguf",
                                        "draft.gguf",  "template.txt",  "system.txt",
                                        "params.json", "messages.json", "LICENSE.txt",
                                        "embed.txt",   "ollama.json"};
    const size_t stem = strcspn(path, "-.");
    const char *ending = path + stem;

    if (ending[0] == '-' && ending[1] >= 'b' && ending[1] <= 'z') ending += 2;
    for (size_t i = 0; i < COUNT(names) && ending[0] == '.'; i++)
        if (strncmp(names[i], path, stem) == 0 && strcmp(names[i] + stem, ending) == 0)
            return true;
    return false;
}

static bool is_weights(const struct tally_manifest_file *file)
{
    const struct tally_manifest alone = {.files = file, .files_count = 1};

    return prompts_weights_file(&alone) != NULL;
}

/* `count` is the number of the model's weight layers. */
static bool has_weights_of(const struct tally_manifest *model, size_t count,
                           const struct tally_manifest *base)
{
    size_t found = 0;

    for (size_t i = 0; i < base->files_count; i++) {
        const struct tally_manifest_file *file = &base->files[i];

        if (!is_weights(file)) continue;
        const struct tally_manifest_file *layer =
            manifest_find(model, count == 1 ? MODEL_LAYER : file->path);

        if (layer == NULL || !hash_equal(&layer->digest, &file->digest)) return false;
        found++;
    }
    return found == count;
}

bool layers_split(const struct tally_manifest *model, const struct tally_manifest *base,
                  struct prompt_layers *ret_layers)
{
    if (model == NULL || base == NULL || model->files_count > OLLAMA_FILES_MAX ||
        manifest_find(model, MODEL_LAYER) == NULL)
        return false;
    struct tally_manifest others = {.files = ret_layers->files,
                                    .ignored = model->ignored,
                                    .ignored_count = model->ignored_count};

    for (size_t i = 0; i < model->files_count; i++) {
        const struct tally_manifest_file *file = &model->files[i];

        if (!is_layer(file->path)) return false;
        if (is_weights(file)) continue;
        ret_layers->files[others.files_count++] = *file;
        others.size += file->size;
    }
    if (others.files_count == 0 ||
        !has_weights_of(model, model->files_count - others.files_count, base))
        return false;
    manifest_root(others.files, others.files_count, &others.root);
    ret_layers->manifest = others;
    return true;
}

bool layers_is_stop(enum tally_err code, const char *reason)
{
    if (code == TALLY_E_NOT_APPROVED)
        return reason != NULL && strcmp(reason, "wrong_behaviour") == 0;
    return code != TALLY_OK && code != TALLY_E_ABSENT;
}
