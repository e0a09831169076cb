/* own_file - Opens files that are closed automatically in a forked child.
 *
 * A child of fork() inherits its parent's open files, and with them the parent's locks, which
 * then outlive the parent. Thread-safe. */
#ifndef OS_OWN_FILE_H
#define OS_OWN_FILE_H

#include <stdint.h>

/* As open(), with O_CLOEXEC: a descriptor, or -1 and errno. */
int own_file_open(const char *path, int flags, uint32_t mode);
void own_file_close(int fd); /* -1 is accepted */

#endif
