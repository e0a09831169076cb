/* tally/model.h - Tells which files make up a model, and whether they can be registered.
 *
 * The functions apply the rules of `tally register` (docs/reference/model-folders.md), and need
 * no ledger. A later release may recognise more formats. They are thread-safe. */
#ifndef TALLY_MODEL_H
#define TALLY_MODEL_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* What the path of a file or a folder says about it. */
enum tally_path_kind {
    TALLY_PATH_OTHER,         /* It is none of the following. */
    TALLY_PATH_IGNORED,       /* Another program left it, and a manifest ignores it. */
    TALLY_PATH_CHECKPOINT,    /* It is a training checkpoint, or a part of one. */
    TALLY_PATH_DOCUMENTATION, /* It is a README, a licence or a similar file. */
};

/* Classifies a path that is relative to a model's directory. The path of a folder ends with
 * '/'. `size` is a file's size in bytes. Nothing is read. */
TALLY_API enum tally_path_kind tally_model_path_kind(const char *path, uint64_t size);

/* Tells whether a file holds a model's weights, by its name and its first bytes. A tokenizer, a
 * trainer's state, a single NumPy array and a `.zip` file do not count.
 *
 * Errors:
 *   TALLY_E_IO         `path` is not a regular file that can be read.
 *   TALLY_E_NO_MEMORY  An allocation failed. */
TALLY_API TALLY_NODISCARD enum tally_err tally_model_is_weights(const char *path,
                                                                bool *ret_is_weights,
                                                                struct tally_diag *diag);

/* Checks that the files of `directory` are neither incomplete nor damaged, as `tally base
 * register` does. It hashes no large file.
 *
 * Errors: those of tally_manifest_read(). TALLY_E_INVALID also means that the files are
 * incomplete, and TALLY_E_MALFORMED means that one is damaged. */
TALLY_API TALLY_NODISCARD enum tally_err tally_model_check_files(const char *directory,
                                                                 struct tally_diag *diag);

/* Checks the files of `directory` as `tally register` does with the options --kind and
 * --any-files. `kind` may be NULL. It hashes no large file, but reads an adapter's values.
 *
 * Errors: those of tally_model_check_files(). TALLY_E_INVALID also means that the files are not
 * one model of that kind. */
TALLY_API TALLY_NODISCARD enum tally_err tally_model_check_version(const char *directory,
                                                                   const char *kind,
                                                                   bool any_files,
                                                                   struct tally_diag *diag);

#ifdef __cplusplus
}
#endif

#endif
