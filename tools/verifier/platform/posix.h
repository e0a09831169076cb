/* posix - The names of Linux that Tally uses and wasi-libc lacks. Every file of the module is
 * compiled with this header first.
 *
 * The module has one thread, one user and a private file system. posix.c defines the functions
 * that verification calls, and a call of any other fails the link. */
#ifndef PLATFORM_POSIX_H
#define PLATFORM_POSIX_H

#include <sys/types.h>

#define CLOCK_BOOTTIME   CLOCK_MONOTONIC
#define F_DUPFD_CLOEXEC  1030 /* fcntl() refuses it */
#define GRND_NONBLOCK    1
#define NAME_MAX         255
#define O_PATH           O_RDONLY
#define RENAME_NOREPLACE 1

typedef int cpu_set_t;
#define CPU_COUNT(set) 1

int chmod(const char *path, mode_t mode);
int chown(const char *path, uid_t user, gid_t group);
int eaccess(const char *path, int mode);
int fchmod(int fd, mode_t mode);
int flock(int fd, int operation);
uid_t geteuid(void);
ssize_t getrandom(void *to, size_t size, unsigned flags);
char *mkdtemp(char *path);
int mkostemp(char *path, int flags);
char *realpath(const char *path, char *ret_path);
int renameat2(int from_fd, const char *from, int to_fd, const char *to, unsigned flags);
int sched_getaffinity(pid_t process, size_t size, cpu_set_t *ret_set);
int syncfs(int fd);

#endif
