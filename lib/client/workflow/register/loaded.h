/* loaded - Selects the files of a model folder that a server loads.
 *
 * These are the top-level files, and the subfolders that a top-level configuration names, as
 * those of diffusers and sentence-transformers do. In case of doubt, every file counts as
 * loaded. Thread-safe: no shared state. */
#ifndef REGISTER_LOADED_H
#define REGISTER_LOADED_H

#include <stdbool.h>
#include <tally/err.h>
#include <tally/manifest.h>

#include "base/arena.h"

/* Does the name indicate a file from which a server loads a model or an adapter? */
bool loaded_is_model_file(const char *path);

/* The result borrows from `folder` and from the arena, and has no root. It lists all files if
 * the top level has no model file. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err loaded_select(const char *directory,
                                             const struct tally_manifest *folder,
                                             struct arena *arena,
                                             struct tally_manifest *ret_loaded);

#endif
