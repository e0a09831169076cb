/* stage - Unnamed files that receive the bytes of a folder while it is hashed.
 *
 * tally/manifest.h opens and closes a stage. Staging never fails: a file that is not staged is
 * copied from its source later. */
#ifndef ARTIFACT_STAGE_H
#define ARTIFACT_STAGE_H

#include <stdbool.h>
#include <sys/stat.h>
#include <tally/manifest.h>

#include "base/bytes.h"

enum { STAGE_FILES_MAX = 256 };

struct staged_file {
    int fd; /* -1 after a failed write, and once the file has a name */
    uint64_t size;
    struct tally_hash name;   /* the SHA-256 of its path */
    struct tally_hash digest; /* of all that was written; the writer sets it at the end */
};

/* Hashing calls through pointers, so that the WebAssembly verifier need not link stage.c. */
struct tally_stage {
    /* Begins a file of a folder that has `total` bytes, or returns NULL. The stage owns the
     * result. Calls must not overlap. */
    struct staged_file *(*add)(struct tally_stage *stage, const char *path, mode_t source,
                               uint64_t total);
    /* Different threads may write different files. */
    void (*write)(struct staged_file *file, struct bytes data);
    int lock_fd;
    uint64_t free_size; /* bytes, when the stage was opened */
    size_t count, capacity;
    struct staged_file files[STAGE_FILES_MAX];
    char to[]; /* the target, as an absolute path */
};

/* Returns the mode of a copy, given that of its source. */
static inline mode_t stage_mode(mode_t source)
{
    return (source & S_IXUSR) != 0 ? 0755 : 0644;
}

/* Gives the staged file with this path and digest its name in the open directory `to`. Returns
 * false if there is none, or if that fails. `stage` may be NULL. */
bool stage_link(struct tally_stage *stage, const struct tally_manifest_file *file, int to);

#endif
