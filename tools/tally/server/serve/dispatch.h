/* dispatch - Routes each request of the main listener to a part that its caller may use.
 *
 * /v1/ belongs to the API, which includes documents. The tile server has the paths of
 * tile_server_owns(), and the console has all others.
 *
 * If only one part is switched on, it also answers the paths of the others. Thread-safe. */
#ifndef SERVE_DISPATCH_H
#define SERVE_DISPATCH_H

#include "crypto/keys/keyfile.h"
#include "http_server/bearer.h"
#include "log/cluster.h"
#include "log/mirror/follow.h"
#include "server/serve/settings.h"

/* The credentials that the server accepts. */
struct callers {
    const struct access_settings *settings;
    struct tokens *tokens;             /* or NULL */
    struct http_secrets *plain_tokens; /* or NULL */
};

/* Fills zeroed callers; close them even after an error. `settings` must stay valid. Errors:
 * those of tokens_open() and http_secrets_open(). */
TALLY_NODISCARD enum tally_err callers_open(const struct access_settings *settings,
                                            struct output *output, struct callers *callers,
                                            struct tally_diag *diag);
void callers_close(struct callers *callers);

/* The state of /readyz. Set the first two members, and zero the others. One thread at a
 * time. */
struct readiness {
    struct cluster_options cluster;
    bool reads_log; /* the server needs full access; otherwise gate access is enough */

    struct tally_client *client;
    uint64_t asked_ms; /* monotonic */
    const char *reason;
    struct tally_hash ledger_id; /* of the nodes, if `reason` is NULL */
};

/* The open parts of a server, which server.c owns and dispatch.c routes requests to.
 *
 * A part that is switched off is NULL. The members do not change while requests are served. */
struct server {
    struct output *output;
    const struct server_settings *settings;
    struct monitored monitored;
    struct readiness readiness;
    struct callers callers;
    struct console_readers *readers; /* of access links */
    struct api *api;                 /* for the console, the gateway and documents */
    struct user_key key;             /* of a sidecar */
    struct mirror *mirror;           /* NULL unless the settings have its directory */
    struct follower *follower;       /* of that mirror */
    struct signature_requests *signature_requests;
    struct tile_server *tiles;
    struct notifier *notifier;
};

/* Returns the options of the main listener. */
struct http_server_options dispatch_options(struct server *server);

#endif
