/* file - Reads whole small files, and writes them atomically and durably.
 *
 * Several processes may write the same path at once. A file system that lacks chmod, fsync,
 * rename or link, as a mounted bucket does, gets a plain write with the guarantees that it has.
 * Thread-safe. */
#ifndef OS_FILE_H
#define OS_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <tally/err.h>

#include "base/bytes.h"

/* Read a regular file of at most `size_max` bytes. *ret_data is malloc'd, with a NUL behind it
 * that is not counted; free() it. Errors, with the path in the diag: TALLY_E_NOT_FOUND,
 * TALLY_E_TOO_LARGE, TALLY_E_IO (also when it is no regular file), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err file_read(const char *path, size_t size_max, uint8_t **ret_data,
                                         size_t *ret_size, struct tally_diag *diag);
/* As file_read(), for a file that the user names, which may also be a pipe. A pipe is read
 * once, and its content is remembered for later calls. */
TALLY_NODISCARD enum tally_err file_read_input(const char *path, size_t size_max,
                                               uint8_t **ret_data, size_t *ret_size,
                                               struct tally_diag *diag);
/* As file_read_input(), for a file that holds a secret. Returns TALLY_E_INVALID if group or
 * others have any access, or if it is neither a regular file nor a pipe. A file owned by root
 * may be group-readable in two cases: another user is reading it, or its mode is 0440, as in a
 * secret volume. */
TALLY_NODISCARD enum tally_err file_read_private(const char *path, size_t size_max,
                                                 uint8_t **ret_data, size_t *ret_size,
                                                 struct tally_diag *diag);
/* Read exactly `size` bytes at offset `at` without moving the file position. Returns false on
 * an error or a short read. */
TALLY_NODISCARD bool file_read_at(int fd, uint8_t *to, size_t size, uint64_t at);
/* Read `size` bytes, or up to the end of the file. Returns the count, or -1 and sets errno. */
ssize_t file_read_on(int fd, uint8_t *to, size_t size);
/* Write all of `data` at the current file position. Returns false and sets errno on failure. */
TALLY_NODISCARD bool file_write_on(int fd, struct bytes data);
/* Replace a file atomically: write a temporary file, fsync it, rename it and fsync the
 * directory. After an error the old file is untouched. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err file_write(const char *path, struct bytes data, uint32_t mode,
                                          struct tally_diag *diag);
/* The same without fsync, for a set of files that the caller syncs before relying on them. */
TALLY_NODISCARD enum tally_err file_write_unsynced(const char *path, struct bytes data,
                                                   uint32_t mode, struct tally_diag *diag);
/* Create the missing folders above `path`, for the user alone. A later write reports a folder
 * that is still missing. */
void file_make_parents(const char *path);
/* As file_write, for a file that must not exist yet. Errors: TALLY_E_CONFLICT, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err file_create(const char *path, struct bytes data, uint32_t mode,
                                           struct tally_diag *diag);
/* Fsync the directory that holds `path`, making renames in it durable. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err file_sync_directory(const char *path, struct tally_diag *diag);

/* Writes the absolute form of `path`, without symbolic links, into PATH_MAX bytes. The last
 * component stays as it is if it does not exist, or with `keep_name`. Returns false if its
 * directory cannot be resolved. */
bool file_resolve(const char *path, bool keep_name, char *ret_path);

/* Does this errno value mean that the file system lacks the operation? */
bool file_unsupported(int error);
/* Return the words to append to the message for this errno value of a failed write, or "". */
const char *file_remedy(int error);
/* Is this an entry that a new, empty volume already has, namely lost+found? */
bool file_belongs_to_volume(const char *name);
/* Is this the name of a temporary file of this module? A killed process may leave one. */
bool file_is_temporary(const char *name);
/* Returns a number for a file name that no other process chooses. It is not a secret. */
uint64_t file_unique_number(void);

#endif
