/* manifest_file - Helpers for the manifest of one file (tally/inputs.h).
 *
 * Thread-safe: no shared state. */
#ifndef ARTIFACT_MANIFEST_FILE_H
#define ARTIFACT_MANIFEST_FILE_H

#include <stdbool.h>

#include "base/os/disk.h"

/* Is `path` a regular file, or a link to one? If so, write the path of its directory. */
bool manifest_is_file(const char *path, char ret_directory[DISK_PATH_MAX]);

#endif
