/* downloads - The console's routes that prepare and serve evidence packs as zip files.
 *
 * Packs are prepared four at a time (packs.h), in the order of their requests, and no request
 * waits for one. The work stops if no request has named the pack for 90 seconds.
 *
 *   /api/pack/start?subject=VERSION  {"id": ID}, or status 409 while 16 packs are unfinished
 *   /api/pack/state?id=ID            {"ready", "done", "total", "size", "documents"}, or the
 *                                    error that ended the job; `done` of `total` records are
 *                                    audited, and `size` is in bytes
 *   /api/pack/file?id=ID             the zip file
 *
 * The newest results are kept for five minutes in files that have no name. Thread-safe. */
#ifndef CONSOLE_DOWNLOADS_H
#define CONSOLE_DOWNLOADS_H

#include <stdbool.h>

#include "http_server/message.h"
#include "server/api/api.h"

/* Return whether the path belongs to these routes. */
bool downloads_own(const char *path);
/* Answer one request. The API must stay open until the process exits. A pack has
 * documents only if its settings name a store. */
struct http_response downloads_serve(struct api *api, const struct http_request *request);

/* ---- packs ----------------------------------------------------------------------------- */

/* Writes the console's evidence packs from a mirror of the log.
 *
 * It reads the server's mirror. If the trust file requires outside witnesses, it instead keeps
 * a private mirror of the witnessed log. Thread-safe; packs of the witnessed log wait for each
 * other. */

struct pack_order {
    const char *version; /* MODEL/VERSION, or its subject */
    const char *folder;  /* to create */
    bool (*abandoned)(void *context);
    /* Receives the number of verified records, and of all records. */
    void (*progress)(void *context, uint64_t done, uint64_t total);
    void *context;
};

/* Deletes the private mirror, just before the process exits. Thread-safe. */
void packs_remove(void);

#endif
