#include "artifact/weights.h"

#include <stdlib.h>

#include "artifact/file_names.h"
#include "base/count.h"
#include "base/text/text.h"
#include "crypto/hash.h"

static bool is_state(const char *path)
{
    static const char *const begins[] = {"optimizer", "scheduler",     "scaler",
                                         "rng_state", "training_args", "random_states"};
    const char *name = text_last_segment(path);

    for (size_t i = 0; i < COUNT(begins); i++)
        if (text_begins(name, begins[i])) return true;
    return false;
}

void weights_name_of(struct tally_hash *digests, size_t count, struct tally_hash *ret_name)
{
    qsort(digests, count, sizeof *digests, hash_compare);
    hash_tagged("tally/weights/v1", digests, count * sizeof *digests, ret_name);
}

bool weights_name(const struct tally_manifest *manifest, struct tally_hash *ret_name)
{
    struct tally_hash *digests = malloc((manifest->files_count + 1) * sizeof *digests);
    size_t count = 0;

    for (size_t i = 0; digests != NULL && i < manifest->files_count; i++) {
        const struct tally_manifest_file *file = &manifest->files[i];

        if (faults_are_weights(file->path) && !is_state(file->path))
            digests[count++] = file->digest;
    }
    if (count > 0) weights_name_of(digests, count, ret_name);
    free(digests);
    return count > 0;
}
