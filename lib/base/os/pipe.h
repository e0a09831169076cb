/* pipe - Reads a small input from a pipe, and remembers it for later reads of the same pipe.
 *
 * A pipe delivers its content once, but several modules read the same trust file. The content
 * stays in memory until the process ends. Thread-safe. */
#ifndef OS_PIPE_H
#define OS_PIPE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

/* Reads the pipe `fd` to its end, with results as for file_read(). It waits one second for a
 * writer to appear, and then for as long as the writer keeps the pipe open. A `secret` is not
 * remembered. Errors: TALLY_E_INVALID if the pipe is empty, TALLY_E_TOO_LARGE, TALLY_E_IO,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pipe_read(int fd, const char *path, bool secret, size_t size_max,
                                         uint8_t **ret_data, size_t *ret_size,
                                         struct tally_diag *diag);

#endif
