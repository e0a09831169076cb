/* download_content - Writes the file of one download: an evidence pack, a report or the log.
 *
 * It does what the command for that file does, but reads the server's mirror, and the documents
 * that one caller may read. downloads.h runs it in the thread of a job. Thread-safe. */
#ifndef CONSOLE_DOWNLOAD_CONTENT_H
#define CONSOLE_DOWNLOAD_CONTENT_H

#include <stdatomic.h>

#include "auditor/report/report.h"
#include "server/api/api.h"
#include "server/api/caller.h"

enum download_format { DOWNLOAD_EXCEL, DOWNLOAD_CSV, DOWNLOAD_JSON, DOWNLOAD_ZIP };
enum download_documents { DOWNLOAD_NO_DOCUMENTS, DOWNLOAD_TEXTS, DOWNLOAD_ALL_DOCUMENTS };
enum { DOWNLOAD_ERROR_SIZE = 1024 };

/* The kind of the exported log, which has no rows. */
extern const struct report_kind download_log;

/* What to write. Times are in milliseconds since 1970. */
struct download_order {
    const struct report_kind *kind;
    enum download_format format;
    enum download_documents documents; /* of the log */
    bool has_from, has_to;
    uint64_t from_ms, to_ms;
    char version[LIMIT_SUBJECT_SIZE + 1];     /* of a pack, as it was typed; or "" */
    char environment[LIMIT_SUBJECT_SIZE + 1]; /* a subject, or "" */
};

/* Set the first four members, and `fd` to -1. Other threads may use the atomic members during
 * the work, and the results after it. */
struct download {
    struct api *api;
    struct caller reader; /* has only the caller's scope */
    struct download_order order;
    bool (*abandoned)(void *download); /* returns true if the work should stop */

    _Atomic uint64_t done, total; /* records */
    _Atomic bool copying;         /* they count the log's export, and not its audit */

    char error[DOWNLOAD_ERROR_SIZE];
    int fd;                         /* of a file without a name, or -1; the caller closes it */
    size_t size;                    /* in bytes */
    uint32_t out_of_scope, missing; /* documents that the file lacks for these reasons */
    struct json_t *covers; /* as in the JSON of a report, or NULL; the caller releases it */
    uint64_t records;      /* the file honours the erasures among so many records */
    /* An object whose keys are the hexadecimal hashes of the documents that were read for the
     * file, or NULL. The caller releases it. */
    struct json_t *documents_read;
};

/* Errors, with a text in `error`: those of the command. */
TALLY_NODISCARD enum tally_err download_write(struct download *download);

/* Deletes the private mirror of the witnessed log, just before the process exits. */
void download_remove_mirror(void);

#endif
