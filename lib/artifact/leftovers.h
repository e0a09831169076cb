/* leftovers - The list of files that a manifest ignores.
 *
 * A leftover is a file that programs create beside a model, such as a cache. It is not part of
 * the model and differs between machines. The list is part of the meaning of a recorded root,
 * so it must never change; an improved list would have to be a second one, tried in addition.
 * docs/reference/model-folders.md documents it. Thread-safe: no shared state. */
#ifndef ARTIFACT_LEFTOVERS_H
#define ARTIFACT_LEFTOVERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/os/disk.h"

/* Is this a leftover? `path` is relative and uses '/'. A leftover folder is ignored with all
 * its content. `size` is the size of a file. */
bool leftover(const char *path, bool is_folder, uint64_t size);
/* Is the file, or one of its parent folders, a leftover? Size 0: unknown. */
bool leftover_covers(const char *path, uint64_t file_size);
/* Is this a top-level entry that every manifest ignores (git's files and receipts)? */
bool leftover_always(const char *path);
/* Is this a leftover that Python may run instead of the source files beside it? */
bool leftover_runs(const char *path);
/* May a loader use this ignored entry of `directory`, or a weights file below it? If so,
 * `ret_file` receives its path, beginning with `directory`. The search skips unreadable folders
 * and follows no links. The answer is true if the search fails in another way. */
bool leftover_is_used(const char *directory, const char *path, char ret_file[DISK_PATH_MAX]);

/* Return pattern number `n` as docs/reference/model-folders.md shows it, or NULL past the last
 * one. */
const char *leftover_pattern(size_t n);

#endif
