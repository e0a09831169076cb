#include "client/gate/folder.h"

#include "artifact/leftovers.h"
#include "client/build/register/prompts.h"
#include "formats/event/content_key.h"
#include "formats/event/prompts.h"

/* Returns 1 if the contents list this key, and otherwise 0. */
static size_t count_key(struct tally_contents listed, const struct tally_hash *key)
{
    for (size_t i = 0; i < listed.count; i++)
        if (hash_equal(&listed.keys[i], key)) return 1;
    return 0;
}

static size_t count_digest(struct tally_contents listed, const struct tally_hash *digest)
{
    struct tally_hash key;

    content_key(digest, &key);
    return count_key(listed, &key);
}

static bool has_digest(const struct weight_digests *weights, const struct tally_hash *digest)
{
    for (uint32_t i = 0; i < weights->count; i++)
        if (hash_equal(&weights->digests[i], digest)) return true;
    return false;
}

/* `others` is the number of keys that are neither the root nor the digest of level 3. */
static enum tally_err count_differences(struct gate_folder *folder,
                                        struct tally_contents listed, size_t others,
                                        size_t *ret_found)
{
    const struct weight_digests *weights = &folder->weights;
    struct weight_digests data;
    const enum tally_err err = weights_of_data(folder->files->manifest, &data);
    size_t found = 0;

    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < weights->count; i++)
        found += count_digest(listed, &weights->digests[i]);
    *ret_found = found;
    /* The same files may have been registered as a data set before. */
    if (!has_digest(weights, &data.digests[0]))
        others -= count_digest(listed, &data.digests[0]);
    if (others == 0) return TALLY_OK;
    if (weights->count - found > folder->omitted) folder->omitted = weights->count - found;
    if (others - found > folder->invented) folder->invented = others - found;
    return TALLY_OK;
}

static enum tally_err read_files(struct gate_folder *folder, struct weight_digests *weights,
                                 struct tally_diag *diag)
{
    const enum tally_err err = weights_read(folder->files->directory, folder->files->manifest,
                                            NULL, NULL, weights, diag);

    if (err != TALLY_OK) return err;
    behaviour_key(&weights->behaviour, weights->digests, weights->primary_count,
                  &folder->behaviour);
    return hash_is_zero(&folder->prompts_for)
               ? TALLY_OK
               : prompts_bind(folder->files->manifest, &folder->prompts_for, weights);
}

enum tally_err gate_folder_find_behaviour(struct gate_folder *folder, struct tally_diag *diag)
{
    struct weight_digests weights;

    if (folder->files->manifest == NULL || folder->hosted || !hash_is_zero(&folder->behaviour))
        return TALLY_OK;
    return read_files(folder, &weights, diag);
}

enum tally_err gate_folder_compare(struct gate_folder *folder, struct tally_contents listed,
                                   bool strict, bool *ret_unlisted, struct tally_diag *diag)
{
    const struct tally_manifest *manifest = folder->files->manifest;
    struct weight_digests *weights = &folder->weights;
    enum tally_err err = TALLY_OK;
    size_t found = 0;

    *ret_unlisted = false;
    if (manifest == NULL || folder->hosted || listed.count == 0) return TALLY_OK;
    /* The digest of level 3 follows from the manifest alone. */
    const bool has_name = weights_name(manifest, &weights->name);
    const size_t names = has_name ? count_digest(listed, &weights->name) : 0;
    /* The root is listed if any registration of these files began without a digest. */
    struct tally_hash root = manifest->root;

    if (!hash_is_zero(&folder->prompts_for))
        prompts_root(&folder->prompts_for, &manifest->root, &root);
    const size_t roots = count_key(listed, &root);
    const size_t others = listed.count - names - roots;

    if (!folder->read && (strict || roots > 0 || others == 0)) {
        err = read_files(folder, weights, diag);
        folder->read = err == TALLY_OK;
    }
    if (folder->read) err = count_differences(folder, listed, others, &found);
    *ret_unlisted = found < weights->count || (has_name && names == 0);
    return err;
}

const char *gate_folder_unchecked_file(const struct gate_folder *folder)
{
    const struct tally_manifest *manifest = folder->files->manifest;

    if (manifest == NULL || folder->files->copied) return NULL;
    for (size_t i = 0; i < manifest->ignored_count; i++)
        if (leftover_runs(manifest->ignored[i]) || leftover_loads(manifest->ignored[i]))
            return manifest->ignored[i];
    return NULL;
}
