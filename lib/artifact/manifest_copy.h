/* manifest_copy - Recognises the entries that a copy adds to its target (manifest_copy.c).
 * Thread-safe: no shared state. */
#ifndef ARTIFACT_MANIFEST_COPY_H
#define ARTIFACT_MANIFEST_COPY_H

#include <stdbool.h>
#include <tally/manifest.h>

/* Is this top-level entry a marker or lost+found, and not a part of `original`? */
bool copy_target_ignores(const struct tally_manifest *original, const char *name);

#endif
