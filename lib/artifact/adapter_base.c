#include "artifact/adapter_base.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <tally/inputs.h>
#include <tally/loaded.h>

#include "artifact/adapter.h"
#include "artifact/kind.h"
#include "artifact/manifest.h"
#include "artifact/ollama.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/scoped.h"
#include "base/text/text.h"

_Static_assert(DISK_PATH_MAX >= PATH_MAX, "file_resolve() writes PATH_MAX bytes");

static bool is_inside(const char *path, const char *folder)
{
    char inner[PATH_MAX], outer[PATH_MAX];

    return disk_exists(path) && file_resolve(path, false, inner) &&
           file_resolve(folder, false, outer) &&
           (strcmp(inner, outer) == 0 || text_is_below(inner, outer));
}

static enum tally_err inspect(const struct tally_gate_files *files,
                              const struct tally_manifest *manifest, struct adapter_need *need,
                              struct tally_diag *diag)
{
    const char *location = files->directory;
    struct adapter adapter;
    struct kind_view kinds;

    SCOPED_ARENA(arena, diag);
    TRY(adapter_read(location, manifest, arena, &adapter, diag));
    TRY(kind_find(location, manifest, &adapter, arena, &kinds, diag));
    const char *name = adapter.config.base_name, *revision = adapter.config.base_revision;
    const bool names_base = name[0] != '\0', is_path = names_base && disk_exists(name);

    if (kinds.adapter == nullptr) return TALLY_OK;
    /* Even beside a whole model, PEFT loads the base that the configuration names. */
    const bool has_base = kinds.whole != nullptr && (!names_base || is_inside(name, location));

    need->names_source = has_base && names_base && files->copied;
    need->needs_base = !has_base || need->names_source;
    if (!has_base && names_base)
        (void)snprintf(need->name, sizeof need->name, "%s%s%s", name,
                       is_path || revision[0] == '\0' ? "" : "@", is_path ? "" : revision);
    return TALLY_OK;
}

enum tally_err adapter_base_need(const struct tally_gate_files *files,
                                 struct adapter_need *ret_need, struct tally_diag *diag)
{
    const struct manifest_options configurations = {.how.directory = files->directory,
                                                    .hashed_size_max = ADAPTER_CONFIG_SIZE_MAX};
    const bool has_manifest = files->manifest != nullptr && files->manifest->files_count > 0;
    SCOPED(tally_manifest_free) struct tally_manifest own = {};

    *ret_need = (struct adapter_need){};
    /* An Ollama model lists its base's weights. */
    if (files->directory == nullptr || ollama_is_named(files->directory)) return TALLY_OK;
    if (!has_manifest) TRY(manifest_read(&configurations, &own, diag));
    return inspect(files, has_manifest ? files->manifest : &own, ret_need, diag);
}

static enum tally_err refuse_copy(const char *location, struct tally_diag *diag)
{
    return fail(diag, TALLY_E_NOT_FOUND,
                "%.60s names itself as its base, so a copy would load from the source; serve "
                "it without a copy",
                location);
}

enum tally_err adapter_base_require_whole(const struct tally_gate_files *lowest,
                                          struct tally_diag *diag)
{
    struct adapter_need need;

    TRY(adapter_base_need(lowest, &need, diag));
    if (need.names_source) return refuse_copy(lowest->directory, diag);
    if (!need.needs_base) return TALLY_OK;
    return fail(diag, TALLY_E_NOT_FOUND,
                "%.80s is an adapter, and the model that it runs on was not checked",
                lowest->directory);
}

enum tally_err adapter_base_locate(const char *location, const struct adapter_need *need,
                                   char to[DISK_PATH_MAX], struct tally_diag *diag)
{
    char snapshot[DISK_PATH_MAX];
    const char *path = need->name;

    to[0] = '\0';
    if (!need->needs_base) return TALLY_OK;
    if (need->names_source) return refuse_copy(location, diag);
    if (path[0] == '\0')
        return fail(diag, TALLY_E_NOT_FOUND, "%.80s is an adapter, and names no base model",
                    location);
    if (!disk_exists(path) &&
        tally_hub_find(path, snapshot, sizeof snapshot, nullptr) == TALLY_OK)
        path = snapshot;
    if (disk_exists(path) && file_resolve(path, false, to)) return TALLY_OK;
    return fail(diag, TALLY_E_NOT_FOUND,
                "the adapter's base model '%.80s' is neither a folder nor in the Hugging Face "
                "cache",
                need->name);
}

enum tally_err tally_gate_find_base(const struct tally_gate_files *artifact, char *to,
                                    size_t to_size, struct tally_diag *diag)
{
    struct adapter_need need;
    char path[DISK_PATH_MAX];

    TRY(adapter_base_need(artifact, &need, diag));
    TRY(adapter_base_locate(artifact->directory, &need, path, diag));
    if ((size_t)snprintf(to, to_size, "%s", path) < to_size) return TALLY_OK;
    return fail(diag, TALLY_E_NOT_FOUND, "the path of the base model is too long: %.150s",
                path);
}
