/* tensors - A table of the per-tensor digests of safetensors and GGUF files.
 *
 * The table is filled while a manifest is hashed. It takes 64 bytes for each tensor.
 * docs/spec/formats.md, "Weight digests", defines the digest of a tensor. */
#ifndef WEIGHTS_TENSORS_H
#define WEIGHTS_TENSORS_H

#include <stddef.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "artifact/formats/tensor.h"
#include "artifact/manifest_hash.h"
#include "artifact/weights/classify.h"

struct json_t;
struct tensors;

struct tensor_file {
    struct tally_hash *digests; /* of the tensors that have data, in no particular order */
    struct tally_hash *names;   /* the SHA-256 of the name of each of them, ascending */
    size_t count;               /* may be 0 */
    struct tally_hash settings; /* of the metadata that settings.h selects; zeros: none */
    struct json_t *header;      /* see tensors_open(); or NULL */
};

/* With `listed`, the entries also describe their files' headers, which takes about 1 KiB for
 * each tensor. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err tensors_open(bool listed, struct tensors **ret_tensors);
/* Whether the files have more than LISTING_TENSORS_MAX tensors. Some then have no header. */
bool tensors_are_too_many(const struct tensors *tensors);
void tensors_close(struct tensors *tensors); /* NULL is accepted */

/* The reader that adds every valid safetensors or GGUF file to the table, whatever its name,
 * and classifies every file. It is thread-safe and lives as long as the table. */
const struct manifest_reader *tensors_reader(struct tensors *tensors);

/* The entry of a path, or NULL if that is no valid tensor file. The table owns the entry. Call
 * it from one thread, after all reading has ended. */
const struct tensor_file *tensors_find(struct tensors *tensors, const char *path);

/* The class of a file, or NULL if it was not read. The same conditions apply. */
const enum file_class *tensors_class(struct tensors *tensors, const char *path);

/* Copy an entry without its header, for the caller or into a table. False: no memory. */
bool tensors_copy_file(const struct tensor_file *file, struct tensor_file *ret_copy);
bool tensors_add_copy(struct tensors *tensors, const char *path,
                      const struct tensor_file *file);
void tensors_free_file(struct tensor_file *file);

/* Whether a file that begins with `start` can be a tensor file. */
bool tensors_may_start(struct bytes start);

/* The two steps from a tensor and the SHA-256 of its data to its digest. */
void tensors_describe(const struct tensor_entry *entry, struct tally_hash *ret_description);
void tensors_digest(const struct tally_hash *description, const struct tally_hash *data,
                    struct tally_hash *ret_digest);

#endif
