#include "artifact/kind.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "artifact/adapter.h"
#include "artifact/file_names.h"
#include "artifact/formats/gguf.h"
#include "artifact/location.h"
#include "artifact/object.h"
#include "artifact/ollama.h"
#include "base/count.h"
#include "base/os/file.h"
#include "base/text/text.h"

enum { PATH_CAPACITY = 8192 };

struct finding {
    const char *directory;
    struct arena *arena;
    struct tally_diag *diag;
    struct kind_view *view;
    const char *weights; /* a weights file named like a whole model's */
    bool full;           /* the adapter's configuration describes a full fine-tune */
};

static const char *const words[] = {"", "adapter", "full", "merge", "quantised", "distilled"};

const char *kind_word(enum kind kind)
{
    return words[kind];
}

enum kind kind_of_word(const char *word)
{
    for (uint32_t i = 1; i < COUNT(words); i++)
        if (strcmp(word, words[i]) == 0) return (enum kind)i;
    return KIND_UNKNOWN;
}

/* ---- names --------------------------------------------------------------------------- */

/* Libraries give a whole model's weights these names, and no adapter's. */
static bool is_whole_name(const char *path)
{
    /* Keras, TensorFlow, NeMo, Core ML, ONNX and OpenVINO have no adapters. */
    static const char always[] = "*.keras *.tflite *.nemo *.mlmodel *.onnx *saved_model.pb "
                                 "*.llamafile *openvino_model.bin";
    static const char begins[] = "model* pytorch_model* tf_model* flax_model* consolidated* "
                                 "diffusion_pytorch_model* open_clip_*";
    static const char ends[] = ".safetensors .bin .pth .pt .h5 .msgpack .pkl .joblib .ubj";
    const char *name = text_last_segment(path);

    return (file_name_matches(name, begins) && faults_ends(name, ends)) ||
           file_name_matches(name, always);
}

static bool is_adapter_name(const char *path)
{
    const char *name = text_last_segment(path);

    return text_begins(name, "adapter_model.") || text_begins(name, "adapters.") ||
           text_begins(name, "pytorch_adapter.") || text_begins(name, "pytorch_lora_weights.");
}

bool kind_is_standard_name(const char *path)
{
    return is_whole_name(path) || is_adapter_name(path);
}

/* Remember the first file, preferring one at the top level. */
static void keep(const char **to, const char *path)
{
    if (*to == NULL || (strchr(*to, '/') != NULL && strchr(path, '/') == NULL)) *to = path;
}

static void look_at_name(struct finding *finding, const char *path)
{
    static const char *const merges[] = {"mergekit_config.yml", "mergekit_moe_config.yml",
                                         "mergekit_config.yaml"};
    static const char *const quantised[] = {"quantize_config.json", "quant_config.json",
                                            "hf_quant_config.json"};
    const char *name = text_last_segment(path);

    if (text_among(name, merges, COUNT(merges))) keep(&finding->view->merged, path);
    if (text_among(name, quantised, COUNT(quantised))) keep(&finding->view->quantised, path);
    if (is_whole_name(path)) keep(&finding->weights, path);
    if (is_adapter_name(path))
        keep(finding->full ? &finding->view->whole : &finding->view->adapter, path);
}

/* ---- contents ------------------------------------------------------------------------ */

/* config.json of transformers and model_index.json of diffusers. */
static enum tally_err look_at_config(struct finding *finding, const char *path)
{
    struct kind_view *view = finding->view;
    struct object root = {0};
    char full[PATH_CAPACITY];
    uint8_t *data = NULL;
    size_t size = 0;

    (void)snprintf(full, sizeof full, "%s/%s", finding->directory, path);
    enum tally_err err = file_read(full, ADAPTER_CONFIG_SIZE_MAX, &data, &size, finding->diag);
    if (err == TALLY_E_TOO_LARGE) return TALLY_OK; /* not a configuration */
    if (err != TALLY_OK) return err;
    const bool read =
        object_read(bytes_of(data, size), finding->arena, &root, NULL) == TALLY_OK;

    if (read && (object_find(&root, "model_type") != NULL ||
                 object_find(&root, "architectures") != NULL ||
                 object_find(&root, "_class_name") != NULL)) {
        if (view->config == NULL) {
            view->config = path;
            err = adapter_calls(bytes_of(data, size), finding->arena, &view->calls,
                                &view->calls_count);
        }
        if (object_has(&root, "quantization_config", JSON_KIND_OBJECT) ||
            object_has(&root, "compression_config", JSON_KIND_OBJECT) ||
            object_has(&root, "quantization", JSON_KIND_OBJECT))
            keep(&view->quantised, path);
    }
    free(data);
    return err;
}

/* An unreadable file is reported separately (faults.h). */
static void look_at_gguf(struct finding *finding, const struct tally_manifest_file *file)
{
    struct gguf_view view;
    char full[PATH_CAPACITY];

    (void)location_path(finding->directory, file->path, full, sizeof full);
    const int fd = open(full, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

    if (fd < 0) return;
    if (gguf_read(fd, file->size, &view, NULL) == TALLY_OK) {
        if (strcmp(view.type, "adapter") == 0) {
            keep(&finding->view->adapter, file->path);
            keep(&finding->view->gguf, file->path);
        } else if (view.type[0] == '\0' || strcmp(view.type, "model") == 0) {
            keep(&finding->view->whole, file->path);
            if (view.quantised) keep(&finding->view->quantised, file->path);
        }
    }
    (void)close(fd);
}

/* The top level determines the kind: models come with adapters in subfolders, and trainers
 * leave whole models below an adapter. */
static void drop_inner(struct kind_view *view)
{
    if (view->adapter == NULL || view->whole == NULL) return;
    const bool adapter = strchr(view->adapter, '/') == NULL;
    const bool whole = strchr(view->whole, '/') == NULL;

    if (whole && !adapter) view->adapter = NULL;
    if (adapter && !whole) view->whole = NULL;
}

enum tally_err kind_find(const char *directory, const struct tally_manifest *manifest,
                         const struct adapter *adapter, struct arena *arena,
                         struct kind_view *ret_view, struct tally_diag *diag)
{
    static const char *const configs[] = {"config.json", "model_index.json"};
    struct kind_view view = {.calls_count = 0};
    struct finding finding = {directory, arena, diag, &view,
                              .full = adapter_is_full(&adapter->config)};
    const bool configured =
        adapter->config.found && strcmp(adapter->config.schema, "unknown") != 0;
    enum tally_err err = TALLY_OK;

    if (configured && !finding.full) view.adapter = adapter->config.file;
    for (uint32_t i = 0; i < adapter->weights_count; i++)
        if (adapter->weights[i].view != NULL && adapter->weights[i].view->adapts)
            keep(&view.adapter, adapter->weights[i].path);
    for (size_t i = 0; i < manifest->files_count && err == TALLY_OK; i++) {
        const struct tally_manifest_file *file = &manifest->files[i];

        look_at_name(&finding, file->path);
        if (file_name_matches(file->path, "*.gguf")) look_at_gguf(&finding, file);
        if (text_among(text_last_segment(file->path), configs, COUNT(configs)))
            err = look_at_config(&finding, file->path);
    }
    /* An adapter's folder may have the base's configuration, or weights of that name. */
    if (finding.weights != NULL && (view.config != NULL || view.adapter == NULL))
        keep(&view.whole, finding.weights);
    drop_inner(&view);
    /* Ollama lists an adapter together with the model that it adapts. */
    if (ollama_is_named(directory) && view.gguf != NULL) view.whole = view.quantised = NULL;
    if (err == TALLY_OK) *ret_view = view;
    return err;
}

struct kind_view kind_by_names(const struct tally_manifest *manifest)
{
    struct kind_view view = {.calls_count = 0};
    struct finding finding = {.view = &view};

    for (size_t i = 0; i < manifest->files_count; i++)
        look_at_name(&finding, manifest->files[i].path);
    if (view.adapter == NULL) view.whole = finding.weights;
    return view;
}

/* ---- deriving the kind --------------------------------------------------------------- */

enum kind kind_of(const struct kind_view *view)
{
    if ((view->adapter == NULL) == (view->whole == NULL)) return KIND_UNKNOWN;
    if (view->adapter != NULL) return KIND_ADAPTER;
    if (view->quantised != NULL) return KIND_QUANTISED;
    return view->merged != NULL ? KIND_MERGE : KIND_FULL;
}

const char *kind_denied(const struct kind_view *view, enum kind kind)
{
    const enum kind shown = kind_of(view);

    /* Any files can be a merge or a distillation, even those of an adapter. */
    if (shown == KIND_UNKNOWN || shown == kind) return NULL;
    if (kind == KIND_ADAPTER) return view->whole;
    if (kind == KIND_FULL) return shown == KIND_ADAPTER ? view->adapter : view->quantised;
    if (kind == KIND_QUANTISED) return shown == KIND_ADAPTER ? view->adapter : view->whole;
    return NULL;
}
