#include "client/workflow/register/run_output.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/file_list.h"
#include "artifact/file_names.h"
#include "artifact/location.h"
#include "artifact/manifest.h"
#include "artifact/weights/classify.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/os/home.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/register/receipt_list.h"
#include "crypto/hash.h"

/* ---- saved lists ------------------------------------------------------------------------- */

static bool find_in(const char *folder, const struct tally_hash *hash, const char *suffix,
                    char to[PATH_MAX])
{
    char name[OUT_HEX_SIZE + 16];

    (void)snprintf(name, sizeof name, "%s%s", OUT_HEX(hash->bytes), suffix);
    return home_data(folder, name, to);
}

static bool find_path(const struct tally_hash *root, char to[PATH_MAX])
{
    return find_in("outputs", root, ".files", to);
}

static enum tally_err write_with_folders(const char *path, struct bytes content,
                                         struct tally_diag *diag)
{
    file_make_parents(path);
    return file_write(path, content, 0600, diag);
}

static enum tally_err save(const struct tally_manifest *output, struct arena *arena,
                           struct tally_diag *diag)
{
    const struct bytes list = file_list_of(output, arena);
    char path[PATH_MAX];

    if (list.size == 0) return TALLY_OK;
    if (!find_path(&output->root, path)) return fail(diag, TALLY_E_INVALID, "HOME is not set");
    return write_with_folders(path, list, diag);
}

void run_output_tell_missing(const struct command_context *context,
                             const struct tally_hash *root)
{
    char path[PATH_MAX];

    if (!find_path(root, path)) return;
    context_note(context,
                 "the run's file list, which can prove that the weights are the same, is not "
                 "on this machine; the machine that completed the run has it in "
                 "~/.local/share/tally/outputs (or $XDG_DATA_HOME/tally/outputs); copy it to "
                 "%s and repeat the command",
                 path);
}

/* ---- comparing --------------------------------------------------------------------------- */

bool run_output_is_weights(const struct tally_manifest *folder, const char *path)
{
    if (faults_ends(path, ".safetensors .gguf .ggml .llamafile .onnx .onnx_data .onnx.data "
                          ".npz .keras .tflite .pb .mlmodel .pte .ptd .engine .plan .nemo "
                          ".distcp"))
        return true;
    return classify_has_model_name(path) && !faults_ends(path, ".npy") &&
           !classify_is_auxiliary(folder, path);
}

/* Return the rest of a path below a top-level folder such as checkpoint-500, or NULL. */
static const char *in_checkpoint(const char *path)
{
    if (!text_begins(path, "checkpoint-")) return NULL;
    const char *step = path + strlen("checkpoint-");
    const size_t digits = strspn(step, "0123456789");

    return digits > 0 && step[digits] == '/' ? step + digits + 1 : NULL;
}

/* A Trainer that saves the model after the run has ended writes a checkpoint's weights again.
 * Weights in any other place, such as the starting adapter in ref/, need not be the run's. */
static void compare_file(const struct tally_manifest *list,
                         const struct tally_manifest_file *file, struct run_output_match *match)
{
    bool is_listed = false;

    for (size_t i = 0; i < list->files_count; i++) {
        const char *path = list->files[i].path, *rest = in_checkpoint(path);

        if (!hash_equal(&list->files[i].digest, &file->digest)) continue;
        if (text_same(path, file->path) || (rest != NULL && text_same(rest, file->path)))
            return;
        is_listed = true;
    }
    match->is_same = false;
    if (!is_listed && match->changed == NULL) match->changed = file->path;
}

struct run_output_match run_output_compare(const char *subject, const struct tally_hash *root,
                                           const struct tally_manifest *folder,
                                           struct arena *arena)
{
    const struct event completed = {.type = EVENT_RUN_COMPLETED, .subject = subject};
    struct run_output_match match = {.has_list = true, .is_same = true};
    struct tally_manifest list;
    char path[PATH_MAX];
    bool has_weights = false;

    if ((!find_path(root, path) ||
         file_list_read(path, root->bytes, arena, &list, NULL) != TALLY_OK) &&
        receipt_list_read(&completed, root, arena, &list) != TALLY_OK)
        return (struct run_output_match){.has_list = false};
    for (size_t i = 0; i < folder->files_count && match.changed == NULL; i++) {
        const struct tally_manifest_file *file = &folder->files[i];
        const bool is_weights = run_output_is_weights(folder, file->path);

        /* An array of the output may hold weights. An added one is taken for a result. */
        if (is_weights ||
            (faults_ends(file->path, ".npy") && manifest_find(&list, file->path) != NULL))
            compare_file(&list, file, &match);
        has_weights = has_weights || is_weights;
    }
    match.is_same = match.is_same && has_weights;
    return match;
}

/* ---- the outputs with some weights ------------------------------------------------------- */

/* The folder weights/KEY has an empty file for each such output, named after its root. The key
 * is the root of the weights alone, without checkpoints. */
static bool find_index(const struct tally_manifest *folder, struct arena *arena,
                       char to[PATH_MAX])
{
    struct tally_manifest_file *weights =
        arena_zalloc(arena, folder->files_count, sizeof *weights);
    struct tally_hash key;
    size_t count = 0;

    for (size_t i = 0; weights != NULL && i < folder->files_count; i++) {
        const char *path = folder->files[i].path;

        if (run_output_is_weights(folder, path) && in_checkpoint(path) == NULL)
            weights[count++] = folder->files[i];
    }
    if (count == 0) return false;
    manifest_root(weights, count, &key);
    return find_in("weights", &key, "", to);
}

static enum tally_err add_to_index(const struct tally_manifest *output, struct arena *arena,
                                   struct tally_diag *diag)
{
    char index[PATH_MAX], path[PATH_MAX + 2 * TALLY_HASH_BYTES + 1];

    if (!find_index(output, arena, index)) return TALLY_OK;
    (void)snprintf(path, sizeof path, "%s/%s", index, OUT_HEX(output->root.bytes));
    return write_with_folders(path, text_bytes(""), diag);
}

uint32_t run_output_find(const struct tally_manifest *folder, struct arena *arena,
                         struct tally_hash ret_roots[RUN_OUTPUTS_MAX])
{
    char path[PATH_MAX];
    DIR *index = find_index(folder, arena, path) ? opendir(path) : NULL;
    uint32_t count = 0;

    if (index == NULL) return 0;
    for (const struct dirent *entry;
         count < RUN_OUTPUTS_MAX && (entry = readdir(index)) != NULL;)
        count += bytes_unhex(entry->d_name, strlen(entry->d_name), ret_roots[count].bytes,
                             TALLY_HASH_BYTES) &&
                 run_output_compare("", &ret_roots[count], folder, arena).is_same;
    (void)closedir(index);
    return count;
}

void run_output_save(const struct workflow_run *run)
{
    struct tally_diag diag = {""};

    if (save(&run->manifest, run->arena, &diag) != TALLY_OK ||
        add_to_index(&run->manifest, run->arena, &diag) != TALLY_OK)
        context_note(run->context,
                     "warning: cannot save the folder's file list, which keeps its link with a "
                     "run after an edit: %s; set XDG_DATA_HOME to a writable folder",
                     diag.text);
}

/* ---- checkpoints ------------------------------------------------------------------------- */

/* Write a command that moves the checkpoints into a new folder beside the model's. */
static const char *move_command(const struct workflow_run *run)
{
    const char *directory = run->context->directory;
    char path[PATH_MAX], quoted[4 * PATH_MAX];
    struct text text = text_begin(quoted, sizeof quoted);

    /* With a source, the folder may be a temporary copy. */
    if (location_is_virtual(directory) || context_text(run->context, "source") != NULL ||
        realpath(directory, path) == NULL)
        return NULL;
    for (const char *c = path; *c != '\0'; c++) {
        if (*c == '\'')
            text_put(&text, "'\\''");
        else
            text_put(&text, "%c", *c);
    }
    return arena_printf(run->arena,
                        "mv '%s'/checkpoint-[0-9]* \"$(mktemp -d '%s-checkpoints.XXXXXX')\"",
                        quoted, quoted);
}

void run_output_tell_checkpoints(const struct workflow_run *run)
{
    const struct tally_manifest *folder = &run->manifest;
    struct tally_diag unused = {""};
    size_t count = 0;
    bool has_weights = false;

    for (size_t i = 0; i < folder->files_count; i++) {
        const char *path = folder->files[i].path;

        count += in_checkpoint(path) != NULL;
        if (strchr(path, '/') == NULL && run_output_is_weights(folder, path))
            has_weights = true;
    }
    if (count == 0 || !has_weights) return;
    const char *command = move_command(run);

    /* If another machine completed the run, the list of its exact output keeps the link. */
    (void)save(folder, run->arena, &unused);
    context_note(run->context,
                 "the version includes %zu %s in checkpoint-N folders, which approvers must "
                 "review too; to leave them out, move them out of the folder and register it "
                 "again, as a new version if this one is recorded; on the machine that "
                 "completed the run, --run still gives it the run's inputs",
                 count, count == 1 ? "file" : "files");
    if (command != NULL) context_note(run->context, "to move the checkpoints: %s", command);
}
