/* Implements tally/model.h. It has no rules of its own, and calls those of a registration, so
 * that a program's prediction and `tally register` agree. */
#include <tally/model.h>

#include <sys/stat.h>

#include "artifact/adapter_values.h"
#include "artifact/leftovers.h"
#include "artifact/manifest.h"
#include "artifact/weights/classify.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/text/text.h"
#include "client/workflow/register/folder.h"
#include "client/workflow/register/register.h"

enum tally_path_kind tally_model_path_kind(const char *path, uint64_t size)
{
    if (leftover_covers(path, size)) return TALLY_PATH_IGNORED;
    if (classify_is_checkpoint(path)) return TALLY_PATH_CHECKPOINT;
    return classify_is_documentation(path) ? TALLY_PATH_DOCUMENTATION : TALLY_PATH_OTHER;
}

enum tally_err tally_model_is_weights(const char *path, bool *ret_is_weights,
                                      struct tally_diag *diag)
{
    char directory[DISK_PATH_MAX];
    struct stat status;

    if (!manifest_is_file(path, directory) || stat(path, &status) != 0)
        return fail(diag, TALLY_E_IO, "%.150s: this is not a regular file", path);
    const struct tally_manifest_file file = {.path = text_last_segment(path),
                                             .size = (uint64_t)status.st_size};
    const struct tally_manifest alone = {.files = &file, .files_count = 1};

    return classify_has_weights(directory, &alone, ret_is_weights, diag);
}

static void keep_error(void *diag, enum tally_err err, const char *text)
{
    if (err != TALLY_OK) tally_diag_set(diag, "%s", text);
}

/* List the files and look for faults. The caller frees the manifest, also after an error. */
static enum tally_err check_files(const struct command_context *context,
                                  struct tally_manifest *ret_manifest, struct tally_diag *diag)
{
    /* Only the digests of configuration files are compared later. */
    const struct manifest_options options = {.how.directory = context->directory,
                                             .hashed_size_max = ADAPTER_CONFIG_SIZE_MAX};
    const enum tally_err err = manifest_read(&options, ret_manifest, diag);

    if (err != TALLY_OK) return err;
    return folder_check(context, context->directory, ret_manifest, false);
}

enum tally_err tally_model_check_files(const char *directory, struct tally_diag *diag)
{
    const struct command_context context = {
        .directory = directory, .say = keep_error, .context = diag};
    struct tally_manifest manifest = {0};
    const enum tally_err err = check_files(&context, &manifest, diag);

    tally_manifest_free(&manifest);
    return err;
}

enum tally_err tally_model_check_version(const char *directory, const char *kind,
                                         bool any_files, struct tally_diag *diag)
{
    const struct tally_option options[] = {{"kind", kind},
                                           {"any-files", any_files ? "" : NULL}};
    const struct command_context context = {.options = options,
                                            .options_count = COUNT(options),
                                            .directory = directory,
                                            .say = keep_error,
                                            .context = diag};
    struct workflow_run run = {.context = &context};
    enum tally_err err = check_files(&context, &run.manifest, diag);

    if (err == TALLY_OK) err = arena_open(0, &run.arena);
    if (err == TALLY_OK) err = register_check_version(&run);
    if (err == TALLY_OK) err = adapter_values_check(directory, &run.manifest, diag);
    arena_close(run.arena);
    tally_manifest_free(&run.manifest);
    return err;
}
