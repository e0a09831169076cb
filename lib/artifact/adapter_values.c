#include "artifact/adapter_values.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "artifact/file_names.h"
#include "artifact/formats/floats.h"
#include "artifact/formats/safetensors.h"
#include "artifact/location.h"
#include "artifact/weights/classify.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/scoped.h"
#include "base/text/text.h"

enum { PATH_CAPACITY = 8192, PART_SIZE = 256 * 1024, NAME_SHOWN_SIZE = 100 };

struct scan {
    struct tally_diag *diag;
    uint8_t *part;
    enum tally_err err;
    struct floats_found b_matrices; /* of LoRA, in all files */
    const char *b_path;             /* a file with such a matrix */
    /* The file that is being read. */
    const char *path;
    int fd;
    uint64_t data_at;
};

bool adapter_is_file_name(const char *path)
{
    return file_name_matches(
        text_last_segment(path),
        "adapter_model* adapters.* pytorch_adapter.* pytorch_lora_weights*");
}

static bool is_b_matrix(struct bytes name)
{
    return bytes_contain(name, ".lora_B.") || bytes_contain(name, ".lora_b") ||
           bytes_contain(name, ".lora_up.");
}

static void scan_tensor(void *context, const struct tensor_entry *entry)
{
    struct scan *scan = context;
    const struct float_type *type = floats_type(entry->dtype);
    const bool is_b = is_b_matrix(entry->name);
    struct floats_found other = {}, *found = is_b ? &scan->b_matrices : &other;

    if (is_b) scan->b_path = scan->path;
    if (type == nullptr) found->not_zero = true;
    /* A module that is saved whole may have an attention mask, which is infinite on purpose. */
    if (type == nullptr || bytes_contain(entry->name, "mask")) return;
    for (uint64_t at = 0; at < entry->size && scan->err == TALLY_OK; at += PART_SIZE) {
        const size_t size = (size_t)min_u64(entry->size - at, PART_SIZE);

        if (!file_read_at(scan->fd, scan->part, size, scan->data_at + entry->at + at)) {
            scan->err = fail(scan->diag, TALLY_E_IO, "%s: cannot read the file", scan->path);
            return;
        }
        floats_scan(type, bytes_of(scan->part, size), found);
        if (found->not_finite)
            scan->err = fail(scan->diag, TALLY_E_MALFORMED,
                             "%s: the tensor '%.*s' has values that are not finite (NaN or "
                             "infinity); use an earlier checkpoint, or train again",
                             scan->path, (int)min_u64(entry->name.size, NAME_SHOWN_SIZE),
                             (const char *)entry->name.data);
    }
}

static enum tally_err scan_safetensors(struct scan *scan)
{
    const struct tensor_visitor visitor = {scan_tensor, scan};
    struct safetensors_view view;

    SCOPED_ARENA(arena, scan->diag);
    const enum tally_err err = safetensors_visit(scan->fd, nullptr, arena, &view, scan->diag);

    if (err != TALLY_OK) return err == TALLY_E_MALFORMED ? TALLY_OK : err;
    if (!view.adapts && !adapter_is_file_name(scan->path)) return TALLY_OK;
    scan->data_at = sizeof(uint64_t) + view.header_size;
    TRY(safetensors_visit(scan->fd, &visitor, arena, &view, scan->diag));
    return scan->err;
}

static enum tally_err scan_file(struct scan *scan, const char *directory,
                                const struct tally_manifest_file *file)
{
    char path[PATH_CAPACITY];

    (void)location_path(directory, file->path, path, sizeof path);
    scan->path = file->path;
    scan->fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (scan->fd < 0) return fail(scan->diag, TALLY_E_IO, "%s: %s", path, strerror(errno));
    const enum tally_err err = scan_safetensors(scan);

    (void)close(scan->fd);
    return err;
}

static enum tally_err scan_files(struct scan *scan, const char *directory,
                                 const struct tally_manifest *manifest, bool checkpoints)
{
    for (size_t i = 0; i < manifest->files_count; i++) {
        const struct tally_manifest_file *file = &manifest->files[i];

        if (faults_ends(file->path, ".safetensors") &&
            classify_is_checkpoint(file->path) == checkpoints &&
            !classify_is_auxiliary(manifest, file->path))
            TRY(scan_file(scan, directory, file));
    }
    return TALLY_OK;
}

enum tally_err adapter_values_check(const char *directory,
                                    const struct tally_manifest *manifest,
                                    struct tally_diag *diag)
{
    SCOPED_ARENA(arena, diag);
    struct scan scan = {.diag = diag, .part = arena_alloc(arena, PART_SIZE)};

    if (scan.part == nullptr) return fail(diag, TALLY_E_NO_MEMORY, "out of memory");
    TRY(scan_files(&scan, directory, manifest, false));
    /* A trainer may save its best checkpoint beside later ones that have diverged. */
    if (scan.path == nullptr) TRY(scan_files(&scan, directory, manifest, true));
    /* A review recognises zeros by their hash, but only if none of them has a sign. */
    if (scan.b_matrices.not_zero || !scan.b_matrices.negative) return TALLY_OK;
    return fail(diag, TALLY_E_MALFORMED,
                "%s: every B matrix was rounded or scaled to zero, so the matrices change "
                "nothing; save the adapter again, with a more precise type",
                scan.b_path);
}
