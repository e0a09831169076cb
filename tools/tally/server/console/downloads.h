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

#endif
