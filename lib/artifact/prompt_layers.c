#include "artifact/prompt_layers.h"

#include <string.h>

#include "artifact/file_names.h"
#include "artifact/manifest.h"
#include "base/count.h"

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

bool layers_of(const struct tally_manifest *model, struct prompt_layers *ret_layers)
{
    if (model == NULL || model->files_count > OLLAMA_FILES_MAX ||
        manifest_find(model, MODEL_LAYER) == NULL)
        return false;
    struct tally_manifest others = {.files = ret_layers->files,
                                    .ignored = model->ignored,
                                    .ignored_count = model->ignored_count};

    for (size_t i = 0; i < model->files_count; i++) {
        const struct tally_manifest_file *file = &model->files[i];

        if (!is_layer(file->path)) return false;
        if (faults_are_weights(file->path)) continue;
        ret_layers->files[others.files_count++] = *file;
        others.size += file->size;
    }
    if (others.files_count == 0) return false;
    manifest_root(others.files, others.files_count, &others.root);
    ret_layers->manifest = others;
    return true;
}
