/* anonymous - Limits callers without credentials to what the ledger's restriction allows.
 *
 * The setting `anonymous` applies in full only while the nodes are known to let anyone read.
 * Otherwise such a caller keeps the level `gate` without documents, so that a restriction stops
 * no model. A thread asks the nodes, and runs until the process exits. Thread-safe. */
#ifndef SERVE_ANONYMOUS_H
#define SERVE_ANONYMOUS_H

#include "server/api/caller.h"
#include "server/serve/parts.h"

/* Returns NULL if the settings give anonymous callers nothing to limit. The other functions
 * accept NULL. */
struct anonymous *anonymous_start(const struct server *server);

/* Returns "", or the secret that follows the server's URL, with a final slash. It exists if the
 * settings have `secret_path`, and is new at each start. */
const char *anonymous_secret(const struct anonymous *anonymous);
/* Moves that secret from the start of a request's path to its `base`. */
void anonymous_take_secret(const struct anonymous *anonymous, struct http_request *request);

/* Lowers the access of an anonymous caller whose request lacked the secret. With `final`, it
 * may wait for the nodes' first answer. Without, it lowers only for a known restriction. */
void anonymous_limit(struct anonymous *anonymous, const struct http_request *request,
                     bool final, struct caller *caller);

#endif
