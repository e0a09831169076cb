/* access_watch - Ends the access of callers whom the ledger excludes (exclusions.h).
 *
 * A thread asks the nodes twice a second. While they do not respond, its last result applies.
 * That holds across a restart, but not across a restore (saved_exclusions.h). The watch lasts
 * until the process ends. Thread-safe. */
#ifndef SERVE_ACCESS_WATCH_H
#define SERVE_ACCESS_WATCH_H

#include "server/serve/parts.h"

/* Starts the thread. The server's parts must be open. The process stops if that fails. */
struct access_watch *access_watch_start(const struct server *server);

/* Applies caller_restrict() if the ledger excludes the credential of the caller's person, of
 * the signer of its link, or of a principal called `name`, which may be empty. If that is not
 * known yet, it leaves the caller unchanged unless `final` is set. It then waits for the nodes,
 * at most for the server's time-out, and makes the caller undecided. Without `final`, it does
 * not block. */
void access_watch_apply(struct access_watch *watch, const char *name, bool final,
                        struct caller *caller);

void access_watch_metrics(struct access_watch *watch, FILE *out);

#endif
