#include "client/workflow/register/loaded.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/file_names.h"
#include "artifact/kind.h"
#include "artifact/weights/classify.h"
#include "base/os/file.h"
#include "base/text/json_tree.h"
#include "base/text/text.h"

enum { CONFIGURATION_SIZE_MAX = 64 * 1024 * 1024 };

bool loaded_is_model_file(const char *path)
{
    return faults_ends(path, ".gguf") ||
           (kind_is_standard_name(path) && faults_are_weights(path));
}

/* Mark the files below each subfolder that is a segment of `path`. An absolute path may lead
 * into the folder too. */
static void mark_path(const struct tally_manifest *folder, const char *path, bool *is_loaded)
{
    while (*path != '\0') {
        const size_t size = strcspn(path, "/\\");

        for (size_t i = 0; size > 0 && i < folder->files_count; i++)
            if (strncmp(folder->files[i].path, path, size) == 0 &&
                folder->files[i].path[size] == '/')
                is_loaded[i] = true;
        path += size + (path[size] != '\0');
    }
}

/* Mark what the keys and strings of a configuration name. The parser limits the depth. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static void mark_named(const struct tally_manifest *folder, json_t *json, bool *is_loaded)
{
    if (json_is_string(json)) mark_path(folder, json_string_value(json), is_loaded);
    for (size_t i = 0; i < json_array_size(json); i++)
        mark_named(folder, json_array_get(json, i), is_loaded);
    for (void *at = json_object_iter(json); at != NULL; at = json_object_iter_next(json, at)) {
        mark_path(folder, json_object_iter_key(at), is_loaded);
        mark_named(folder, json_object_iter_value(at), is_loaded);
    }
}

/* Returns false if the configuration cannot be read. */
static bool mark_configured(const char *directory, const struct tally_manifest *folder,
                            const char *name, struct arena *arena, bool *is_loaded)
{
    const char *path = arena_printf(arena, "%s/%s", directory, name);
    uint8_t *data = NULL;
    size_t size = 0;

    if (path == NULL || file_read(path, CONFIGURATION_SIZE_MAX, &data, &size, NULL) != TALLY_OK)
        return false;
    json_t *json = json_tree_of(bytes_of(data, size));
    const bool is_read = json != NULL;

    free(data);
    mark_named(folder,
               text_same(name, "adapter_config.json")
                   ? json_object_get(json, "base_model_name_or_path")
                   : json,
               is_loaded);
    json_decref(json);
    return is_read;
}

/* Returns false if a server may load any subfolder. */
static bool mark_loaded(const char *directory, const struct tally_manifest *folder,
                        struct arena *arena, bool *is_loaded)
{
    static const char configurations[] = "modules.json *model_index.json adapter_config.json";
    bool has_model = false;

    for (size_t i = 0; i < folder->files_count; i++) {
        const char *path = folder->files[i].path;

        if (strchr(path, '/') != NULL) continue;
        is_loaded[i] = true;
        if (faults_ends(path, ".onnx") || classify_is_graph(folder, path)) return false;
        if ((faults_is_index(path) || file_name_matches(path, configurations)) &&
            !mark_configured(directory, folder, path, arena, is_loaded))
            return false;
        has_model |= loaded_is_model_file(path) && !classify_is_auxiliary(folder, path);
    }
    return has_model;
}

enum tally_err loaded_select(const char *directory, const struct tally_manifest *folder,
                             struct arena *arena, struct tally_manifest *ret_loaded)
{
    bool *is_loaded = arena_zalloc(arena, folder->files_count, sizeof *is_loaded);
    struct tally_manifest_file *files = arena_zalloc(arena, folder->files_count, sizeof *files);

    if (is_loaded == NULL || files == NULL) return TALLY_E_NO_MEMORY;
    const bool is_known = mark_loaded(directory, folder, arena, is_loaded);

    *ret_loaded = (struct tally_manifest){.files = files};
    for (size_t i = 0; i < folder->files_count; i++) {
        if (is_known && !is_loaded[i]) continue;
        files[ret_loaded->files_count++] = folder->files[i];
        ret_loaded->size += folder->files[i].size;
    }
    return TALLY_OK;
}
