/* tile_server - The part of a server that serves its copy of the log as tiles.
 *
 * It needs no orderly shutdown, because it may be killed at any point. Thread-safe, except for
 * opening, starting and closing. */
#ifndef TILES_TILE_SERVER_H
#define TILES_TILE_SERVER_H

#include "auditor/log/mirror/follow.h"
#include "http_server/message.h"
#include "output/output.h"

enum { TILES_INTERVAL_MS = 10 * 1000 };

/* The strings are borrowed, and must stay valid until the process ends. */
struct tiles_settings {
    bool is_private;             /* readers must authenticate */
    const char *witness_ca_file; /* for https:// witnesses; NULL: the system's authorities */
    uint64_t witness_timeout_ms; /* for each request to a witness */
    uint64_t resubmit_ms; /* before the witnesses are sent an unchanged checkpoint again */
};

struct tile_server;

/* The mirror must outlive the server. `follower` has the options with which its follower will
 * start, and `trust` is their trust file. Errors are printed. Close it even after one. */
TALLY_NODISCARD enum tally_err tile_server_open(struct output *output,
                                                const struct tiles_settings *settings,
                                                struct mirror *mirror,
                                                const struct follower_options *follower,
                                                const struct trust *trust,
                                                struct tile_server **ret_server);
/* Returns the hooks that the mirror's follower must have. */
struct follower_hooks tile_server_hooks(struct tile_server *server);
/* Returns the hooks for a copy that is not served now, but may be after a restart. They only
 * record whether the nodes restrict readers. */
struct follower_hooks tiles_follow_unserved(struct tile_folder *folder);
/* Returns whether the nodes let anyone read when such hooks last updated this copy. */
bool tiles_were_open(struct tile_folder *folder);
/* Starts the threads. */
void tile_server_start(struct tile_server *server, struct follower *follower);
/* Closes a server that has not been started. NULL is accepted. */
void tile_server_close(struct tile_server *server);

/* Returns whether a path belongs to the tile server. */
bool tile_server_owns(const char *path);
/* Answers a request on a worker. The caller has checked its credentials. */
struct http_response tile_server_handle(struct tile_server *server,
                                        const struct http_request *request);
void tile_server_metrics(struct tile_server *server, FILE *out);

#endif
