#include "artifact/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/file.h"

static const char data_link[] = "..data/";
static const char timestamped[] = "..[0-9][0-9][0-9][0-9]_[0-9][0-9]_[0-9][0-9]_*";

static bool is_directory(int directory, const char *name)
{
    struct stat status;

    return fstatat(directory, name, &status, 0) == 0 && S_ISDIR(status.st_mode);
}

static bool read_link(int directory, const char *name, char ret_target[PATH_MAX])
{
    const ssize_t size = readlinkat(directory, name, ret_target, PATH_MAX - 1);

    ret_target[size < 0 ? 0 : size] = '\0';
    return size > 0;
}

static bool is_kubernetes(int directory)
{
    char target[PATH_MAX];

    return read_link(directory, "..data", target) &&
           fnmatch(timestamped, target, FNM_PATHNAME) == 0 && is_directory(directory, "..data");
}

bool volume_ignores(int directory, const char *name)
{
    if (file_belongs_to_volume(name)) {
        const int fd = openat(directory, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

        if (fd >= 0) (void)close(fd);
        return fd < 0 && errno == EACCES;
    }
    return (strcmp(name, "..data") == 0 || strcmp(name, "..data_tmp") == 0 ||
            fnmatch(timestamped, name, 0) == 0) &&
           is_directory(directory, name) && is_kubernetes(directory);
}

bool volume_links_directory(int directory, const char *name)
{
    char target[PATH_MAX];

    return read_link(directory, name, target) &&
           strncmp(target, data_link, sizeof data_link - 1) == 0 &&
           strcmp(target + sizeof data_link - 1, name) == 0 && is_directory(directory, name) &&
           is_kubernetes(directory);
}
