#include "gateway/watched_file.h"

#include <stdint.h>

#include "base/os/clock.h"

/* Two changes within one tick of the file system's clock get the same timestamp. */
enum { TICK_MS_MAX = 1100 };

bool watched_file_changed(struct watched_file *file)
{
    const struct stat *seen = &file->seen;
    struct stat now;

    if (stat(file->path, &now) != 0) now = (struct stat){0};
    if (file->settled && now.st_ino == seen->st_ino && now.st_size == seen->st_size &&
        now.st_ctim.tv_sec == seen->st_ctim.tv_sec &&
        now.st_ctim.tv_nsec == seen->st_ctim.tv_nsec)
        return false;
    file->seen = now;
    file->settled = clock_wall_ms() > (uint64_t)now.st_ctim.tv_sec * 1000 +
                                          (uint64_t)now.st_ctim.tv_nsec / 1000000 + TICK_MS_MAX;
    return true;
}
