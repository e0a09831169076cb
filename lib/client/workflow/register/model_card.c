#include "client/workflow/register/model_card.h"

#include <stdio.h>
#include <strings.h>

#include "artifact/file_list.h"
#include "base/os/disk.h"
#include "client/workflow/remote.h"
#include "client/workflow/workflow_documents.h"
#include "crypto/hash.h"

static const struct tally_manifest_file *find_card(const struct tally_manifest_file *files,
                                                   size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcasecmp(files[i].path, "README.md") == 0) return &files[i];
    return NULL;
}

enum tally_err model_card_take(struct workflow_run *run)
{
    const struct tally_manifest_file *file =
        find_card(run->manifest.files, run->manifest.files_count);
    struct tally_diag diag = {""};
    char path[DISK_PATH_MAX] = "";
    struct document card;

    /* A pending event of an earlier release has no card, and a retry must be identical. */
    if (file == NULL || file->size == 0 ||
        (run->earlier != NULL && run->before->commitments_count == 0))
        return TALLY_OK;
    if (file->size > MODEL_CARD_SIZE_MAX) {
        context_note(run->context,
                     "warning: %s is larger than %d bytes, so approvers will not see it as the "
                     "model card",
                     file->path, MODEL_CARD_SIZE_MAX);
        return TALLY_OK;
    }
    enum tally_err err = TALLY_OK;
    if (run->context->remote == NULL) {
        (void)snprintf(path, sizeof path, "%s/%s", run->context->directory, file->path);
        err = document_load(path, NULL, &card, &diag);
    } else if (!remote_file(run, file->path, &card)) {
        return TALLY_OK;
    } else if (card.size != file->size) {
        document_free(&card);
        return context_failf(run->context, TALLY_E_INVALID, "the listed size of %s is wrong",
                             file->path);
    }
    if (err != TALLY_OK) return context_fail(run->context, err, &diag);
    if (hash_equal(&card.id.hash, &file->digest))
        err = workflow_commit(run, MODEL_CARD_KIND, bytes_of(card.data, (size_t)card.size),
                              false);
    else
        err =
            context_failf(run->context, TALLY_E_MISMATCH,
                          "%s changed while the folder was read; run the command again", path);
    document_free(&card);
    if (err != TALLY_OK) return err;
    const struct bytes list = file_list_of(&run->manifest, run->arena);
    return list.data == NULL || list.size > MODEL_CARD_SIZE_MAX
               ? TALLY_OK
               : workflow_commit(run, MODEL_CARD_FILES, list, false);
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
    file = find_card(list, count);
    hash_sha256(card->data, (size_t)card->size, &digest);
    return file != NULL && hash_equal(&file->digest, &digest);
}
