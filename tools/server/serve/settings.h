/* settings - What a server serves, and to whom.
 *
 * `tally serve` reads these settings from a file (config.h). The commands `console`, `gateway`,
 * `notify` and `tiles` are presets that switch on one part, and fill the settings from their
 * options. Whoever fills them has checked that they fit together. The strings are borrowed, and
 * must stay valid until the process ends. */
#ifndef SERVE_SETTINGS_H
#define SERVE_SETTINGS_H

#include "server/api/api.h"
#include "server/api/tokens.h"
#include "server/notify/notifier.h"
#include "server/runtime/runtime.h"
#include "server/tiles/tile_server.h"

enum {
    SERVER_CONNECTIONS = 256,
    SERVER_CONNECTIONS_MAX = 4096,
    SERVER_UPLOAD_MIB = 16, /* the default limit of a document */
    SERVER_QUOTA_MIB_MAX = 1024 * 1024,
};

/* Who may call the server. A file or a list is NULL if there is none; lists have commas. */
struct access_settings {
    const char *tokens;     /* the file of `tally gateway token` */
    const char *token_file; /* a file of plain tokens (bearer.h), which have full access */
    const char *links_by;   /* the files of the keys that may sign access links */
    const char *client_ca, *full_clients, *gate_clients;
    const char *proxy_secret_file;
    const struct sign_in_settings *oidc;

    enum access proxy;              /* of a request with only the proxy's secret */
    enum access anonymous;          /* of a request without credentials; see anonymous.h */
    char default_scope[SCOPE_SIZE]; /* of callers without one, other than keys; or empty */
    bool log_readers;               /* reader certificates open the log and /v1/rpc, */
    bool document_readers;          /* and also the documents */
    bool enrolled_keys;             /* an enrolled key reads as far as its roles allow */
    bool ignores_tokens;            /* a proxy may use the header Authorization as it likes */
    bool secret_path;               /* a printed secret lifts the limits of anonymous.h */
};

/* The server's copy of the log, which all parts share. */
struct copy_settings {
    /* Without a directory, the first request that needs a copy starts a temporary one. */
    struct mirror_options folder; /* without `output`; `shared`: tiles may be served from it */
    struct follower_options follower; /* without `hooks` */
};

struct server_settings {
    struct runtime_settings runtime;
    struct http_listen listen; /* without an address, only the monitoring listener exists */
    unsigned connections;      /* 0: the default of the parts */
    uint32_t idle_ms;          /* 0: HTTP_IDLE_MS */
    struct access_settings access;
    struct api_settings api;   /* how every part reaches the nodes, and the document store */
    struct copy_settings copy; /* tiles and the notifier require a directory */

    /* The parts. Documents are served if `api` names a store. */
    bool console, gateway;
    const struct tiles_settings *tiles;      /* or NULL */
    const struct notifier_options *notifier; /* or NULL */

    bool read_only;        /* no route writes */
    uint64_t upload_quota; /* in bytes for each caller and day; 0: no uploads */
    size_t upload_size;    /* in bytes */
    bool key_access;       /* an enrolled key gives access to the documents */
    bool keys_read_all;    /* to all of them, whatever its roles are */
    const char *sidecar_key, *sidecar_state; /* both or neither */
    const char *signature_requests;          /* their folder; NULL: they are kept in memory */
};

/* Does the server need full access to the nodes? Otherwise gate access is enough. */
static inline bool server_reads_log(const struct server_settings *settings)
{
    return settings->console || !settings->gateway || settings->tiles != NULL ||
           settings->notifier != NULL;
}

#endif
