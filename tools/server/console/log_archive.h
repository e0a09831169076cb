/* log_archive - Writes the log of a mirror as a zip file with the files of `tally export`.
 *
 * The files are at the top of the archive: `checkpoint`, `tile/`, `chain/` and, with a store,
 * `documents/`. It never has a trust file. One thread. */
#ifndef CONSOLE_LOG_ARCHIVE_H
#define CONSOLE_LOG_ARCHIVE_H

#include "auditor/report/report.h"

enum { LOG_ARCHIVE_SIZE_MAX = 1024 * 1024 * 1024 }; /* in bytes */

struct log_archive {
    /* Supplies the reader, the cancellation and the text of an error. It learns the recoveries
     * and the time of the newest record. */
    struct report *report;
    const struct documents *store; /* NULL: no documents. Erased ones are never included. */
    bool only_texts;               /* include only names and reasons */
    void (*progress)(void *context, uint64_t done, uint64_t total); /* of report->context */

    uint32_t missing; /* result: documents of which the store has no intact copy */
    int fd;           /* result: a file without a name, which the caller closes */
    size_t size;      /* result: in bytes */
};

/* Documents outside the scope of the store's guard are left out. Errors: TALLY_E_TOO_LARGE,
 * TALLY_E_IO, and those of the reader, of the store and of report_continues(). */
TALLY_NODISCARD enum tally_err log_archive_write(struct log_archive *archive);

#endif
