/* file_list - the files behind a manifest root, kept beside a receipt as RECEIPT.files.
 *
 * It is there to name the file when a folder is not the one that was recorded. No verdict needs
 * it, and it is believed only as far as its root is the recorded one. One line for each file:
 * SHA-256, size, path; "\n" and "\\" stand for a new line and a backslash. One thread. */
#ifndef ARTIFACT_FILE_LIST_H
#define ARTIFACT_FILE_LIST_H

#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/manifest.h>

#include "base/arena.h"
#include "base/bytes.h"

enum { FILE_LIST_SIZE_MAX = 32 * 1024 * 1024 };

/* The list of a manifest. data is NULL when it would be larger than FILE_LIST_SIZE_MAX, or
 * without memory. */
struct bytes file_list_of(const struct tally_manifest *manifest, struct arena *arena);

/* Read a list whose root is `root` (32 bytes). Errors, with the path in the diag: as file_read;
 * TALLY_E_MALFORMED, TALLY_E_MISMATCH (the list of another folder), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err file_list_read(const char *path, const uint8_t *root,
                                              struct arena *arena,
                                              const struct tally_manifest_file **ret_files,
                                              size_t *ret_count, struct tally_diag *diag);

#endif
