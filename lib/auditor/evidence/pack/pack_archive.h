/* pack_archive - An evidence pack as one zip file.
 *
 * The files are stored uncompressed, in a fixed order and with a fixed date, so a folder has
 * exactly one archive. Only that archive is accepted for verification, which ensures that every
 * zip program extracts the files that were verified. Thread-safe. */
#ifndef PACK_PACK_ARCHIVE_H
#define PACK_PACK_ARCHIVE_H

#include <stdbool.h>
#include <stddef.h>
#include <tally/err.h>

#include "auditor/evidence/pack/pack.h"
#include "base/bytes.h"

enum { PACK_ARCHIVE_SIZE_MAX = 256 * 1024 * 1024 }; /* in bytes */

/* Write the pack in `directory` to a temporary file without a name; the caller closes it.
 * Errors: TALLY_E_TOO_LARGE, TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pack_archive_write(const char *directory, int *ret_fd,
                                                  size_t *ret_size, struct tally_diag *diag);
/* Return whether `path` is a regular file that begins like a zip file. */
bool pack_archive_is(const char *path);
/* If `path` is another kind of archive or a lone page, return a static text that follows its
 * name and says what to do. Then also set *ret_cause, as for struct output. Otherwise return
 * NULL. */
const char *pack_archive_advice(const char *path, const char **ret_cause);
/* Work like pack_verify() on an archive. Errors, reported: those of pack_verify(), and
 * TALLY_E_MALFORMED if pack_archive_write() cannot have written the file. */
TALLY_NODISCARD enum tally_err pack_archive_verify(struct output *output, const char *path,
                                                   struct bytes trust, struct pack_model model);

#endif
