/* log_readers - Admits the holders of reader certificates to the log's paths and to /v1/rpc,
 * as a node does, and to the documents if the settings say so.
 *
 * A thread reads the ledger's authorities and revocations every second, and runs until the
 * process exits. Thread-safe. */
#ifndef SERVE_LOG_READERS_H
#define SERVE_LOG_READERS_H

#include "http_server/message.h"
#include "server/api/caller.h"
#include "server/serve/settings.h"

struct log_readers;

/* `url` is the server's own, whose listener must check the header Host. The other arguments
 * must stay valid. */
struct log_readers *log_readers_start(struct output *output,
                                      const struct server_settings *settings, const char *url);
/* Returns false unless the request has the credential of a reader certificate. Otherwise it
 * fills `caller`, who has no access so far. NULL `readers` admit nobody. It does not block. */
bool log_readers_identify(struct log_readers *readers, const struct http_request *request,
                          struct caller *caller);

#endif
