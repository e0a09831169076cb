/* model_card - The README.md of a version's folder, which contents_take() stores as a document.
 *
 * A second document lists the artifact's files. It hashes to the manifest root, and so proves
 * to a reader without the artifact that the card is one of them. Neither document is an
 * attestation, so neither satisfies a policy's `model_card` evidence. One thread. */
#ifndef REGISTER_MODEL_CARD_H
#define REGISTER_MODEL_CARD_H

#include "client/build/workflow.h"
#include "client/documents/document.h"

/* The kinds of the two commitments. */
#define MODEL_CARD_KIND  "model_card"
#define MODEL_CARD_FILES "file_list"
enum { MODEL_CARD_SIZE_MAX = 1024 * 1024 }; /* of each document */

/* The file that is the model card, or NULL. */
const struct tally_manifest_file *model_card_find(const struct tally_manifest_file *files,
                                                  size_t count);
/* Does the file list prove that `card` is the README.md of the artifact with this root? */
bool model_card_is_proven(const struct document *card, const struct document *files,
                          const struct tally_hash *manifest_root, struct arena *arena);

#endif
