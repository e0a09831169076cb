#include "client/build/register/model_card.h"

#include <strings.h>

#include "artifact/file_list.h"
#include "crypto/hash.h"

const struct tally_manifest_file *model_card_find(const struct tally_manifest_file *files,
                                                  size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcasecmp(files[i].path, "README.md") == 0) return &files[i];
    return NULL;
}

bool model_card_is_proven(const struct document *card, const struct document *files,
                          const struct tally_hash *manifest_root, struct arena *arena)
{
    const struct tally_manifest_file *list = NULL, *file = NULL;
    struct tally_hash digest;
    size_t count = 0;

    if (files->size > MODEL_CARD_SIZE_MAX ||
        file_list_parse(bytes_of(files->data, (size_t)files->size), manifest_root->bytes, arena,
                        &list, &count, NULL) != TALLY_OK)
        return false;
    file = model_card_find(list, count);
    hash_sha256(card->data, (size_t)card->size, &digest);
    return file != NULL && hash_equal(&file->digest, &digest);
}
