/* parts - The open parts of a server, which the files of this folder share. */
#ifndef SERVE_PARTS_H
#define SERVE_PARTS_H

#include "crypto/keys/keyfile.h"
#include "server/serve/settings.h"

/* The state of /readyz, which begins zeroed. One thread at a time. */
struct readiness {
    struct tally_client *client;
    uint64_t generation; /* of the files that `client` has read: api_generation() */
    uint64_t asked_ms;   /* monotonic */
    const char *reason;
    struct tally_hash ledger_id; /* of the nodes, if `reason` is NULL */
};

/* The open parts of a server.
 *
 * A part that is switched off is NULL. The members do not change while requests are served. */
struct server {
    struct output *output;
    const struct server_settings *settings;
    struct monitored monitored;
    struct readiness readiness;
    struct tokens *tokens;
    struct sign_in *sign_in;
    struct http_secrets *plain_tokens;
    struct console_readers *readers; /* of access links */
    struct access_watch *watch;      /* NULL if no credential can be a person's */
    struct anonymous *anonymous;     /* NULL if a restriction takes nothing from such callers */
    struct api *api;                 /* for the console, the gateway and documents */
    struct user_key key;             /* of a sidecar */
    struct mirror *mirror;           /* NULL unless the settings have its directory */
    struct follower *follower;       /* of that mirror */
    struct signature_requests *signature_requests;
    struct tile_server *tiles;
    struct log_readers *log_readers;
    struct notifier *notifier;
};

#endif
