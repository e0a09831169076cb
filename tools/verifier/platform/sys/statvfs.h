/* statvfs - A declaration for base/os/disk.c. Verification does not ask for free space. */
#ifndef PLATFORM_SYS_STATVFS_H
#define PLATFORM_SYS_STATVFS_H

struct statvfs {
    unsigned long f_frsize, f_blocks, f_bavail;
};
int statvfs(const char *path, struct statvfs *ret_status);

#endif
