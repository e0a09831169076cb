/* manifest_copy - The ownership protocol for the directory into which an artifact is copied.
 *
 * A process locks the directory, and keeps a marker file with a unique name in it until its
 * copy is complete. The next process that finds a marker takes the directory over by removing
 * it. The lock only makes processes wait for each other, because a shared file system may
 * ignore it. Safety rests on the marker: a copy is complete only if its owner removed the
 * marker itself.
 *
 * Functions that return false set errno. Each thread needs its own struct copy_target. */
#ifndef ARTIFACT_MANIFEST_COPY_H
#define ARTIFACT_MANIFEST_COPY_H

#include <stdbool.h>
#include <tally/manifest.h>

struct copy_target {
    const char *path; /* borrowed */
    int fd;           /* of the directory */
    int marker_fd;
    char marker[48]; /* "" without a marker */
};

/* Is this top-level entry a marker or lost+found, and not a part of `original`? */
bool copy_target_ignores(const struct tally_manifest *original, const char *name);

#endif
