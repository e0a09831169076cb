/* behaviour - Computes the digest of everything in a model folder that can affect its output.
 *
 * docs/reference/formats.md, "Behaviour digest", defines it. A gate refuses files whose digest
 * differs from the registered one, so the result for a folder must never change. No file is
 * read here. A computation belongs to one thread. */
#ifndef ARTIFACT_BEHAVIOUR_H
#define ARTIFACT_BEHAVIOUR_H

#include "artifact/object.h"
#include "artifact/weights.h"
#include "artifact/weights/classify.h"

struct behaviour;

/* Start a computation that lives in `arena`. Returns NULL without memory. */
struct behaviour *behaviour_begin(const struct tally_manifest *manifest, struct arena *arena);
/* Describe each file of the manifest, before any index. `tensors` is NULL unless it is a valid
 * tensor file, and must outlive the computation. */
void behaviour_add_file(struct behaviour *behaviour, const struct tally_manifest_file *file,
                        enum file_class class, const struct tensor_file *tensors);
/* Describe each index that has a weight_map, in the order of the manifest. `root` is the whole
 * index. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err behaviour_add_index(struct behaviour *behaviour,
                                                   const struct tally_manifest_file *index,
                                                   const struct object *root,
                                                   const struct object *map);
/* Set weights->behaviour; the weight digests must be complete. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err behaviour_finish(struct behaviour *behaviour,
                                                struct weight_digests *weights);

#endif
