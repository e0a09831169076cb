/* A staged file is opened with O_TMPFILE on the target's file system. No directory lists it,
 * and the kernel frees it when its process ends, so neither a no nor a crash leaves anything
 * behind. It is written from the buffer that is hashed, so its digest is that of its
 * content. */
#include "artifact/stage.h"

#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/count.h"
#include "base/os/file.h"
#include "base/os/own_file.h"
#include "crypto/hash.h"

enum { WRITE_BACK_SIZE = 8 * 1024 * 1024 };

/* Returns the target, or its parent if it does not exist yet. */
static const char *folder_of(const struct tally_stage *stage, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s", stage->to);
    return access(path, F_OK) == 0 ? path : dirname(path);
}

static void drop(struct staged_file *file)
{
    own_file_close(file->fd);
    file->fd = -1;
}

static struct staged_file *add_file(struct tally_stage *stage, const char *name, mode_t source,
                                    uint64_t total)
{
    char path[PATH_MAX];

    /* Another process may need the space to fill the target. An earlier copy is only
     * verified. */
    if (stage->count == stage->capacity || total > stage->free_size / 2 ||
        snprintf(path, sizeof path, "%s/%s", stage->to, name) >= (int)sizeof path ||
        access(path, F_OK) == 0)
        return NULL;
    struct staged_file *file = &stage->files[stage->count++];

    file->fd = own_file_open(folder_of(stage, path), O_TMPFILE | O_WRONLY, stage_mode(source));
    hash_sha256(name, strlen(name), &file->name);
    return file;
}

static void write_file(struct staged_file *file, struct bytes data)
{
    if (file->fd < 0) return;
    file->size += data.size;
    if (!file_write_on(file->fd, data))
        drop(file);
    else if (file->size % WRITE_BACK_SIZE < data.size) /* the disk works during the hashing */
        (void)sync_file_range(file->fd, 0, 0, SYNC_FILE_RANGE_WRITE);
}

/* The workers of a server often share a target, and must not each stage the model. The target
 * may not exist, so a lock on one byte of its parent stands for it. A directory takes only
 * shared locks; the second call looks for another holder. */
static bool is_alone(struct tally_stage *stage, const char *parent)
{
    struct tally_hash hash;

    hash_sha256(stage->to, strlen(stage->to), &hash);
    struct flock lock = {
        .l_type = F_RDLCK, .l_start = (off_t)bytes_little(hash.bytes, 3), .l_len = 1};

    stage->lock_fd = own_file_open(parent, O_RDONLY | O_DIRECTORY, 0);
    if (stage->lock_fd < 0 || fcntl(stage->lock_fd, F_OFD_SETLK, &lock) != 0) return false;
    lock.l_type = F_WRLCK;
    return fcntl(stage->lock_fd, F_OFD_GETLK, &lock) == 0 && lock.l_type == F_UNLCK;
}

struct tally_stage *tally_stage_open(const char *to)
{
    struct tally_stage *stage = to == NULL ? NULL : calloc(1, sizeof *stage + PATH_MAX);
    char path[PATH_MAX];
    struct statvfs space;

    if (stage == NULL) return NULL;
    stage->lock_fd = -1;
    if (!file_resolve(to, false, stage->to) ||
        !is_alone(stage, dirname(memcpy(path, stage->to, sizeof path))) ||
        statvfs(folder_of(stage, path), &space) != 0) {
        tally_stage_close(stage);
        return NULL;
    }
    stage->add = add_file;
    stage->write = write_file;
    stage->free_size = (uint64_t)space.f_bavail * space.f_frsize;
    stage->capacity = (size_t)min_u64(STAGE_FILES_MAX, (uint64_t)sysconf(_SC_OPEN_MAX) / 8);
    return stage;
}

bool stage_link(struct tally_stage *stage, const struct tally_manifest_file *file, int to)
{
    struct tally_hash name;
    char path[32];

    hash_sha256(file->path, strlen(file->path), &name);
    for (size_t i = 0; stage != NULL && i < stage->count; i++) {
        struct staged_file *staged = &stage->files[i];

        if (staged->fd < 0 || !hash_equal(&staged->name, &name)) continue;
        (void)snprintf(path, sizeof path, "/proc/self/fd/%d", staged->fd);
        /* Only this descriptor is sure to report a write-back that failed earlier. */
        const bool linked = hash_equal(&staged->digest, &file->digest) &&
                            fdatasync(staged->fd) == 0 &&
                            linkat(AT_FDCWD, path, to, file->path, AT_SYMLINK_FOLLOW) == 0;

        drop(staged);
        return linked;
    }
    return false;
}

void tally_stage_close(struct tally_stage *stage)
{
    if (stage == NULL) return;
    for (size_t i = 0; i < stage->count; i++) drop(&stage->files[i]);
    own_file_close(stage->lock_fd);
    free(stage);
}
