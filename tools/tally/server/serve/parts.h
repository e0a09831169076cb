/* parts - The open parts of a server, which server.c owns and dispatch.c routes requests to.
 *
 * A part that is switched off is NULL. The members do not change while requests are served. */
#ifndef SERVE_PARTS_H
#define SERVE_PARTS_H

#include "crypto/keys/keyfile.h"
#include "server/serve/callers.h"
#include "server/serve/readiness.h"
#include "server/serve/settings.h"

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

#endif
