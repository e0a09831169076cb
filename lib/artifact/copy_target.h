/* copy_target - The ownership protocol for the directory into which an artifact is copied.
 *
 * A process locks the directory, and keeps a marker file with a unique name in it until its
 * copy is complete. The next process that finds a marker takes the directory over by removing
 * it. The lock only makes processes wait for each other, because a shared file system may
 * ignore it. Safety rests on the marker: a copy is complete only if its owner removed the
 * marker itself.
 *
 * Functions that return false set errno. Each thread needs its own struct copy_target. */
#ifndef ARTIFACT_COPY_TARGET_H
#define ARTIFACT_COPY_TARGET_H

#include <stdbool.h>
#include <tally/manifest.h>

struct copy_target {
    const char *path; /* borrowed */
    int fd;           /* of the directory */
    int marker_fd;
    char marker[48]; /* "" without a marker */
};

/* Creates and opens the directory, and waits for other copies into it. *ret_unfinished is set
 * if it contains a marker. Call copy_target_close() even after a failure. */
bool copy_target_open(const char *path, struct copy_target *ret_target, bool *ret_unfinished);
void copy_target_close(struct copy_target *target);
/* Creates this process's marker and removes all others. *ret_taken_over is set if it removed
 * one, which means that the files in the directory belong to an unfinished copy. */
bool copy_target_claim(struct copy_target *target, bool *ret_taken_over);
/* Returns false if another process has taken the directory over. */
bool copy_target_owned(const struct copy_target *target);
/* Removes the marker. It fails with ENOENT if another process has taken the directory over. */
bool copy_target_release(struct copy_target *target);
/* Removes the files of a copy, but not markers, lost+found, receipts or git's files. */
bool copy_target_empty(const struct copy_target *target);
/* Is this top-level entry a marker or lost+found, and not a part of `original`? */
bool copy_target_ignores(const struct tally_manifest *original, const char *name);
/* Is this top-level entry a marker? */
bool copy_target_is_marker(const char *name);

#endif
