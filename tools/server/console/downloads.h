/* downloads - The handlers of /api/download/ and /api/pack/, which prepare evidence packs,
 * reports and the exported log, and serve them as files. They follow the rules of call.h.
 *
 * Every route needs full access, which also reads every record. A file has only the documents
 * of its caller's scope, and only callers with that scope find it.
 *
 * Files are prepared four at a time, and no request waits for one. The work stops if it is
 * cancelled, or if no request has named it for 90 seconds. The newest results are kept for five
 * minutes in files that have no name. The API must stay open until the process exits.
 * Thread-safe. */
#ifndef CONSOLE_DOWNLOADS_H
#define CONSOLE_DOWNLOADS_H

#include "server/api/call.h"

/* Responds with the {id} of a download, or with status 409 while 16 are unfinished, or
 * three that this caller has started.
 * docs/reference/console.md lists the parameters. */
TALLY_NODISCARD enum tally_err downloads_start(struct call *call);
/* Likewise for the pack of the version `subject`. */
TALLY_NODISCARD enum tally_err downloads_start_pack(struct call *call);
/* Responds with {ready, done, total, copying, size, documents, out_of_scope} of the download
 * `id`, or with the error that ended its job. `done` of `total` records are audited or, with
 * `copying`, exported. `size` is in bytes. */
TALLY_NODISCARD enum tally_err downloads_progress(struct call *call);
/* Likewise, but adds {missing, covers} when the file is ready, under the condition of
 * downloads_file(). Its route must have `asks_nodes`. */
TALLY_NODISCARD enum tally_err downloads_state(struct call *call);
/* Responds with the file of the download `id`, if the nodes still let this server read the log.
 * The status is 410 if they have since erased one of its documents. Its route must have
 * `asks_nodes`. */
TALLY_NODISCARD enum tally_err downloads_file(struct call *call);
/* Withdraws one request for the download `id`. Its job stops when none is left. */
TALLY_NODISCARD enum tally_err downloads_cancel(struct call *call);

#endif
