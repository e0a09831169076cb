#include "base/os/file_replace.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/file.h"
#include "base/text/text.h"

enum { ACL_SIZE_MAX = 4096 };

/* Returns false and sets errno on failure. */
static bool copy_access(const char *path, const struct stat *old, int fd)
{
    static const char name[] = "system.posix_acl_access";
    uint8_t acl[ACL_SIZE_MAX];
    struct stat now;
    const ssize_t size = lgetxattr(path, name, acl, sizeof acl);

    if ((size < 0 && errno == ERANGE) || fstat(fd, &now) != 0) return false;
    /* An owner may be unable to set the group, which matters only if the group has access. */
    if (fchown(fd, old->st_uid, old->st_gid) != 0 &&
        (now.st_uid != old->st_uid || (old->st_mode & S_IRWXG) != 0))
        return false;
    if (size > 0) return fsetxattr(fd, name, acl, (size_t)size, 0) == 0; /* sets the mode too */
    (void)fremovexattr(fd, name); /* the folder's default */
    return fchmod(fd, old->st_mode & 0777) == 0 || file_unsupported(errno);
}

static enum tally_err replace(const char *path, struct bytes data, bool may_overwrite,
                              struct tally_diag *diag)
{
    char temporary[PATH_MAX + 32];
    struct stat old;

    if (lstat(path, &old) != 0 || !S_ISREG(old.st_mode))
        return fail(diag, TALLY_E_IO, "%s: not a regular file", path);
    (void)snprintf(temporary, sizeof temporary, "%.*s.tally-%016llx~",
                   (int)(text_last_segment(path) - path), path,
                   (unsigned long long)file_unique_number());
    const int fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    const bool written = fd >= 0 && copy_access(path, &old, fd) && file_write_on(fd, data) &&
                         (fsync(fd) == 0 || file_unsupported(errno));
    const int error = written && rename(temporary, path) == 0 ? 0 : errno;

    if (fd >= 0) close(fd);
    if (error == 0) return file_sync_directory(path, diag);
    if (fd >= 0) unlink(temporary);
    /* A file that cannot be renamed, such as a mount point, is written in place. */
    if (may_overwrite && written &&
        (error == EBUSY || error == EXDEV || file_unsupported(error)))
        return file_write(path, data, old.st_mode & 0777, diag);
    return fail(diag, TALLY_E_IO, "%.140s: cannot replace the file: %s%s", path,
                strerror(error),
                error == EPERM ? "; run the command as its owner" : file_remedy(error));
}

enum tally_err file_replace(const char *path, struct bytes data, struct tally_diag *diag)
{
    return replace(path, data, true, diag);
}

enum tally_err file_replace_by_rename(const char *path, struct bytes data,
                                      struct tally_diag *diag)
{
    return replace(path, data, false, diag);
}
