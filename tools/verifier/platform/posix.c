/* The functions of posix.h that verification calls. Its callers handle ENOSYS, because other
 * file systems lack these features too. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int unsupported(void)
{
    errno = ENOSYS;
    return -1;
}

int eaccess(const char *path, int mode)
{
    return unsupported();
}

int fchmod(int fd, mode_t mode)
{
    return unsupported();
}

int flock(int fd, int operation)
{
    return unsupported();
}

int renameat2(int from_fd, const char *from, int to_fd, const char *to, unsigned flags)
{
    return unsupported();
}

int sched_getaffinity(pid_t process, size_t size, cpu_set_t *ret_set)
{
    return 0;
}

uid_t geteuid(void)
{
    return 0;
}

ssize_t getrandom(void *to, size_t size, unsigned flags)
{
    return getentropy(to, size) == 0 ? (ssize_t)size : -1;
}

/* Appends `path` to `resolved`, which has no links and is empty for the root. */
static bool resolve(const char *path, char resolved[PATH_MAX], int *links_left)
{
    if (path[0] == '/') resolved[0] = '\0';
    for (size_t size; *(path += strspn(path, "/")) != '\0'; path += size) {
        const size_t end = strlen(resolved);
        char target[PATH_MAX];

        size = strcspn(path, "/");
        if (size <= 2 && strspn(path, ".") == size) {
            if (size == 2 && end > 0) *strrchr(resolved, '/') = '\0';
            continue;
        }
        errno = ENAMETOOLONG;
        if (end + 1 + size >= PATH_MAX) return false;
        (void)snprintf(resolved + end, PATH_MAX - end, "/%.*s", (int)size, path);
        const ssize_t length = readlink(resolved, target, sizeof target - 1);

        if (length < 0 && errno == ENOENT) return false;
        if (length < 0) continue; /* it is no link, or the host has none */
        target[length] = resolved[end] = '\0';
        errno = ELOOP;
        if (--*links_left < 0 || !resolve(target, resolved, links_left)) return false;
    }
    return true;
}

char *realpath(const char *path, char *ret_path)
{
    char resolved[PATH_MAX];
    int links_left = 40; /* as on Linux */

    if (getcwd(resolved, sizeof resolved) == NULL) return NULL;
    if (strcmp(resolved, "/") == 0) resolved[0] = '\0';
    if (!resolve(path, resolved, &links_left)) return NULL;
    path = resolved[0] == '\0' ? "/" : resolved;
    return ret_path == NULL ? strdup(path) : strcpy(ret_path, path);
}

/* Replaces the final XXXXXX. No other process can take the name. */
static char *name_uniquely(char *path)
{
    static unsigned count;

    (void)snprintf(path + strlen(path) - 6, 7, "%06u", count++ % 1000000);
    return path;
}

char *mkdtemp(char *path)
{
    return mkdir(name_uniquely(path), 0700) == 0 ? path : NULL;
}

int mkostemp(char *path, int flags)
{
    return open(name_uniquely(path), flags | O_RDWR | O_CREAT | O_EXCL, 0600);
}
