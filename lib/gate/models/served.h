/* served - The note in a checked copy of what a name last served with a yes.
 *
 * A new version replaces a model under its name, and the store then lacks the earlier files.
 * The note lets a gate find them again among the blobs of the copy. For an Ollama model, it
 * also has the files other than weights of the bases under which the model was known.
 *
 * A note is not trusted. It only proposes files, which are hashed and checked like any others.
 * Only the thread for files may call these functions, without the lock. */
#ifndef MODELS_SERVED_H
#define MODELS_SERVED_H

#include "gate/models/models_internal.h"

/* Describes `base`, which has the weights of the model, for a note. Returns text in the model's
 * region, or NULL if a file of the base is unreadable or too large. */
const char *served_describe_base(const struct model *model, struct tally_gate_files base);
/* Prepares the note of an assembled model, which checked_copy_note() puts in place. Errors:
 * TALLY_E_IO. */
TALLY_NODISCARD enum tally_err served_prepare(struct model_store *store,
                                              const struct model *model,
                                              struct tally_diag *diag);

/* Returns the note of a name, or NULL. The caller releases it with json_decref(). */
struct json_t *served_read(const struct checked_copy *copy, const char *name);
/* Does the note have the files of this model? */
bool served_is_about(const struct checked_copy *copy, const struct json_t *note,
                     const struct model *model);
/* Hashes the note's blobs in the copy, and sets the files and the location of a model that is
 * not listed yet. Errors: TALLY_E_MISMATCH (a blob is missing or altered), TALLY_E_IO, and
 * those of ollama_parse() and manifest_of_list(). */
TALLY_NODISCARD enum tally_err served_restore(const struct checked_copy *copy,
                                              const struct json_t *note, struct model *model,
                                              struct tally_diag *diag);
/* Sets the model's `noted_bases` to those that can be restored. */
void served_restore_bases(const struct checked_copy *copy, const struct json_t *note,
                          struct model *model);

#endif
