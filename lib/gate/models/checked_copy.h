/* checked_copy - The folder from which a server loads the models of a store.
 *
 *   NAME, or manifests/...     A published model. A rename makes it appear and disappear.
 *   .tally/blobs, or blobs     Each content once, under its SHA-256. Folders link to these.
 *   .tally/work/NUMBER         A model that is assembled, but not published.
 *   .tally/work/NUMBER-files   Folders that last as long as that model is known.
 *   .tally/served              A note for each name (served.h).
 *   .tally/unverified          The blobs of an earlier process, which are hashed before use.
 *
 * Invariant: a blob gets its name only after this process has hashed it, in a file that has no
 * other name. A new process trusts nothing in the folder, so nothing needs to be synced.
 *
 * One thread may assemble, discard and collect while another publishes and withdraws. */
#ifndef MODELS_CHECKED_COPY_H
#define MODELS_CHECKED_COPY_H

#include <limits.h>

#include "gate/models/model_source.h"

struct checked_copy {
    const char *path; /* borrowed; absolute */
    bool is_ollama;
    /* Ollama lists all manifests for each request, and fails it if one disappears meanwhile. If
     * the caller sets this, an empty folder takes the place of a withdrawn manifest. */
    bool keeps_names;

    /* The other fields are private. */
    int fd, lock_fd;   /* open until the process ends, even after an error */
    const char *blobs; /* relative */
};

/* Locks an existing folder until the process ends, and removes all models from it. Errors:
 * TALLY_E_CONFLICT (it has other files, and was never a checked copy), TALLY_E_BUSY (another
 * gate uses it), TALLY_E_IO. */
TALLY_NODISCARD enum tally_err checked_copy_open(const char *path, bool is_ollama,
                                                 struct checked_copy *ret_copy,
                                                 struct tally_diag *diag);

/* Copies the blobs that are missing, and assembles a model under a number that is not in use.
 * Discard it after an error. Errors: TALLY_E_MISMATCH (the source differs from the manifest),
 * TALLY_E_IO. */
TALLY_NODISCARD enum tally_err checked_copy_assemble(const struct checked_copy *copy,
                                                     uint64_t number, const char *location,
                                                     const struct source_files *files,
                                                     struct tally_diag *diag);
/* Returns the absolute path of an assembled model. */
const char *checked_copy_assembled(const struct checked_copy *copy, uint64_t number,
                                   struct region *region);
/* Removes an assembled model, but not its blobs. */
void checked_copy_discard(const struct checked_copy *copy, uint64_t number);
/* Removes all blobs except those with these digests, which it sorts. */
void checked_copy_collect(const struct checked_copy *copy, struct tally_hash *kept,
                          size_t count);

/* Move an assembled model to a relative path, which replaces a file, and back. Errors:
 * TALLY_E_IO. */
TALLY_NODISCARD enum tally_err checked_copy_publish(const struct checked_copy *copy,
                                                    uint64_t number, const char *path,
                                                    struct tally_diag *diag);
TALLY_NODISCARD enum tally_err checked_copy_withdraw(const struct checked_copy *copy,
                                                     uint64_t number, const char *path,
                                                     struct tally_diag *diag);

/* ---- notes ---- */

/* Writes the note of an assembled model, which is discarded with it. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err checked_copy_prepare_note(const struct checked_copy *copy,
                                                         uint64_t number, struct bytes note,
                                                         struct tally_diag *diag);
/* Makes that note the one of `name`, by a rename. It does nothing if there is no such note. */
void checked_copy_note(const struct checked_copy *copy, uint64_t number, const char *name);
/* As file_read(). */
TALLY_NODISCARD enum tally_err checked_copy_read_note(const struct checked_copy *copy,
                                                      const char *name, size_t size_max,
                                                      uint8_t **ret_data, size_t *ret_size);
void checked_copy_drop_note(const struct checked_copy *copy, const char *name);
/* Removes the notes of all other names. */
void checked_copy_collect_notes(const struct checked_copy *copy,
                                const struct source_list *kept);

/* Finds the blob with the file's digest and this mode, and hashes it if it is an earlier
 * process's. Sets the file's size and the blob's absolute path. False: no such blob is
 * intact. */
bool checked_copy_recover(const struct checked_copy *copy, struct tally_manifest_file *file,
                          bool is_executable, char ret_path[PATH_MAX]);
/* Creates a folder for a model, and returns its absolute path. Its use reveals a failure. */
const char *checked_copy_make_folder(const struct checked_copy *copy, uint64_t number,
                                     const char *name, struct region *region);
void checked_copy_remove_folders(const struct checked_copy *copy, uint64_t number);

#endif
