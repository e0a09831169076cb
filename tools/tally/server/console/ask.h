/* ask - Implements the console's /api/ paths.
 *
 * A path that has a command's name returns that command's JSON, so the console and the command
 * line agree. Proofs and the trust file are returned as files, and errors as plain text.
 * Thread-safe. */
#ifndef CONSOLE_ASK_H
#define CONSOLE_ASK_H

#include "http_server/message.h"
#include "server/api/api.h"

/* Answers one request. */
struct http_response ask(struct api *api, const struct http_request *request);

#endif
