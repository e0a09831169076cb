#include "client/workflow/register/unmerged.h"

#include <string.h>

#include "artifact/adapter_values.h"
#include "artifact/file_names.h"
#include "artifact/kind.h"
#include "artifact/manifest.h"
#include "artifact/weights/digests.h"
#include "base/scoped.h"
#include "client/workflow/register/known_weights.h"
#include "client/workflow/register/loaded.h"
#include "crypto/hash.h"
#include "formats/event/prompts.h"

/* ---- the files ---- */

struct layout {
    const struct tally_manifest *files;
    bool is_whole;    /* the version is no adapter, so an adapter beside it is not its model */
    const char *top;  /* the first file that a server loads, or NULL */
    const char *side; /* a file with further weights, preferably an adapter's; or NULL */
    bool has_model_at_side;
};

static bool is_top(const struct layout *layout, const char *path)
{
    return strchr(path, '/') == nullptr && loaded_is_model_file(path) &&
           !(layout->is_whole && adapter_is_file_name(path)) &&
           !classify_is_auxiliary(layout->files, path);
}

static struct layout layout_of(const struct event *version, const struct tally_manifest *files)
{
    struct layout layout = {files,
                            .is_whole = version->version_registered.kind != KIND_ADAPTER};
    /* Sentence Transformers loads modules in subfolders, which may be all that is trained. */
    const bool has_modules = manifest_find(files, "modules.json") != nullptr;

    for (size_t i = 0; i < files->files_count; i++) {
        const char *path = files->files[i].path;

        if (!faults_are_weights(path) || classify_is_checkpoint(path) ||
            classify_is_auxiliary(files, path))
            continue;
        if (is_top(&layout, path)) {
            if (layout.top == nullptr) layout.top = path;
        } else if (adapter_is_file_name(path)) {
            layout.side = path;
        } else if (strchr(path, '/') != nullptr && !has_modules) {
            if (layout.side == nullptr) layout.side = path;
            layout.has_model_at_side = true;
        }
    }
    return layout;
}

/* ---- the digests of the top level ---- */

struct selection {
    const struct event_artifact *artifact;
    struct tally_hash digests[WEIGHTS_DIGESTS_MAX];
    uint32_t count;
};

/* Returns whether the digest is a primary one of the version. */
static bool select_digest(struct selection *selection, const struct tally_hash *digest)
{
    if (!hash_among(digest, selection->artifact->digests, selection->artifact->primary_count))
        return false;
    if (selection->count < WEIGHTS_DIGESTS_MAX &&
        !hash_among(digest, selection->digests, selection->count))
        selection->digests[selection->count++] = *digest;
    return true;
}

/* Select the digest of the top-level files with these endings, which are hashed whole. */
static enum tally_err select_whole(struct selection *selection, const struct layout *layout,
                                   const char *ends, bool *is_complete)
{
    struct weight_digests weights = {};
    struct digests digests = {};

    for (size_t i = 0; i < layout->files->files_count; i++) {
        const struct tally_manifest_file *file = &layout->files->files[i];

        if (is_top(layout, file->path) && faults_ends(file->path, ends))
            digests_add(&digests, file, nullptr, RANK_LOADED);
    }
    digests_close_set(&digests);
    TRY(digests_finish(&digests, &weights));
    if (weights.count > 0 && !select_digest(selection, &weights.digests[0]))
        *is_complete = false;
    return TALLY_OK;
}

static bool select_listed(struct selection *selection, const struct content_tensors *tensors,
                          const char *path)
{
    for (size_t i = 0; i < tensors->count; i++)
        if (strcmp(tensors->files[i].path, path) == 0)
            return select_digest(selection, &tensors->files[i].digest);
    return false;
}

/* Libraries prefer safetensors, so other formats count only in its absence. The selection is
 * empty unless it covers all those files. */
static enum tally_err select_top(struct selection *selection, const struct layout *layout,
                                 const struct content_tensors *tensors)
{
    bool is_complete = true;

    for (size_t i = 0; i < layout->files->files_count; i++) {
        const char *path = layout->files->files[i].path;

        if (is_top(layout, path) && faults_ends(path, ".safetensors .gguf"))
            is_complete &= select_listed(selection, tensors, path);
    }
    if (is_complete && selection->count == 0)
        TRY(select_whole(selection, layout, ".bin .pt .pth .ckpt .h5 .msgpack .onnx",
                         &is_complete));
    if (!is_complete) selection->count = 0;
    return TALLY_OK;
}

/* ---- the search ---- */

static enum tally_err tell_of_top(const struct origins *origins, const struct layout *layout,
                                  const char *holder, struct unmerged *ret_found)
{
    ret_found->holder = holder;
    ret_found->warning = arena_printf(origins->arena,
                                      "the top-level weights are identical to those of %s; "
                                      "%.200s is not merged into them, so "
                                      "a server that loads only %.200s runs %s unchanged",
                                      holder, layout->side, layout->top, holder);
    return ret_found->warning == nullptr ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* Without the list of tensors, a digest can be attributed to a file only by elimination. */
static enum tally_err compare_with_base(const struct origins *origins,
                                        const struct layout *layout, struct unmerged *ret_found)
{
    const struct event_artifact *own = event_own_artifact(origins->version);
    const struct event_ref *ref = event_ref(origins->version, REL_BASE);
    struct history_event base;
    uint32_t shared = 0;

    if (ref == nullptr || !layout->is_whole) return TALLY_OK;
    TRY(history_event(origins->cluster, &ref->event_hash, origins->arena, &base,
                      origins->diag));
    const struct event_artifact *theirs = event_own_artifact(&base.event);

    for (uint32_t i = 0; theirs != nullptr && i < theirs->primary_count; i++)
        shared += hash_among(&theirs->digests[i], own->digests, own->primary_count);
    if (shared == 0) return TALLY_OK;
    if (layout->side != nullptr && !layout->has_model_at_side &&
        manifest_find(layout->files, "modules.json") == nullptr)
        return tell_of_top(origins, layout, base.event.subject, ret_found);
    if (shared < theirs->primary_count) return TALLY_OK;
    ret_found->holder = base.event.subject;
    ret_found->warning = arena_printf(
        origins->arena,
        "the version holds the unchanged weights of %s beside others, and without its list of "
        "tensors Tally cannot tell which of them a server loads",
        base.event.subject);
    return ret_found->warning == nullptr ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum tally_err unmerged_find(const struct origins *origins, const struct tally_manifest *files,
                             const struct content_tensors *tensors, struct unmerged *ret_found)
{
    const struct event *version = origins->version;
    struct selection selection = {.artifact = event_own_artifact(version)};
    const struct history_event *holder = nullptr;

    *ret_found = (struct unmerged){};
    if (selection.artifact == nullptr || selection.artifact->primary_count < 2 ||
        event_is_hosted(version) || event_is_prompts(version))
        return TALLY_OK;
    const struct layout layout = layout_of(version, files);

    if (files->files_count > 0 && (layout.top == nullptr || layout.side == nullptr))
        return TALLY_OK;
    TRY(select_top(&selection, &layout, tensors));
    if (selection.count == 0) return compare_with_base(origins, &layout, ret_found);
    TRY(known_weights_find_part(origins, selection.digests, selection.count, &holder));
    return holder == nullptr ? TALLY_OK
                             : tell_of_top(origins, &layout, holder->event.subject, ret_found);
}
