/* zip_writer - Writes a zip file to a temporary file without a name.
 *
 * The entries are stored uncompressed and with a fixed date, so the same entries always give
 * the same bytes. The first error ends the writing, and zip_writer_end() returns it. A writer
 * belongs to one thread, and must not move. */
#ifndef PACK_ZIP_WRITER_H
#define PACK_ZIP_WRITER_H

#include <stdio.h>
#include <tally/err.h>

#include "base/bytes.h"

enum { ZIP_WRITER_ENTRIES_MAX = 65534 }; /* more would need ZIP64 */

struct zip_writer {
    int fd;
    FILE *central; /* collects the central directory, which follows the entries */
    char *collected;
    size_t collected_size;
    size_t size, central_size, size_max; /* in bytes */
    uint32_t count;
    enum tally_err err;
    struct tally_diag *diag;
};

/* Begins a file of at most `size_max` bytes, which is below 4 GiB. */
void zip_writer_begin(struct zip_writer *zip, size_t size_max, struct tally_diag *diag);
/* Adds a file. Errors: TALLY_E_TOO_LARGE (too many bytes or entries; the caller writes the
 * text), TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err zip_writer_add(struct zip_writer *zip, const char *name,
                                              struct bytes content);
/* Releases the writer. Unless `err` is an error, which is then returned, it completes the file,
 * which the caller closes. Errors: as for zip_writer_add(). */
TALLY_NODISCARD enum tally_err zip_writer_end(struct zip_writer *zip, enum tally_err err,
                                              int *ret_fd, size_t *ret_size);

#endif
