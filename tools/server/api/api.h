/* api - The state that all requests of one HTTP API share: connections to the nodes, the trust
 * file, the document store and the log watch. A server has one.
 *
 * The trust file, the nodes' certificates and the reader certificate may change. A request that
 * begins after a change uses the new files. While new certificates are unusable, as between the
 * replacement of a certificate and of its key, the existing connections stay in use.
 *
 * Thread-safe. The public members do not change while requests are served. */
#ifndef API_API_H
#define API_API_H

#include <pthread.h>
#include <tally/client.h>

#include "auditor/log/cluster.h"
#include "auditor/log/source/source.h"
#include "base/arena.h"
#include "base/buffer.h"
#include "base/os/watched_file.h"
#include "client/documents/documents.h"
#include "http_server/server.h"
#include "output/output.h"

enum { API_CLIENTS_MAX = 128, API_TIMEOUT_S = 10 };

/* The strings are borrowed, and must outlive the API. */
struct api_settings {
    struct cluster_options cluster; /* proofs are verified against its trust file, if any */
    const char *documents;          /* the document store to serve, or NULL */
    struct bucket *bucket;          /* at the URL `documents`; NULL: that is a folder */
    const char *state;              /* the folder for the server's own files, or NULL */
};

/* Opens the store that the settings name, without accessing it. Errors: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err api_store_open(const struct api_settings *settings,
                                              struct documents *ret_store,
                                              struct tally_diag *diag);

/* Returns the options with which the server reads the nodes' log. */
struct source_options api_log_source(const struct api_settings *settings);

/* A file on which connections or verification depend. */
struct api_file {
    struct watched_file watched; /* its path is NULL if the settings name no such file */
    struct tally_hash digest;    /* of the content that was last read */
};

/* A JSON object in which a module remembers something between requests. */
struct api_table {
    pthread_mutex_t lock;
    struct json_t *entries;
};

/* The last erasure that a node has listed. */
struct erasure_position {
    uint64_t index; /* 0: none */
    struct tally_hash event;
};

struct api {
    struct output *output; /* the server's log */
    struct api_settings settings;
    bool read_only; /* routes that write do not exist */
    /* NULL: there is no store. Content for a caller comes only from call_documents(). */
    const struct documents *documents;
    /* In bytes. A quota of 0 switches off the routes that upload, and leaves the documents of
     * events a default quota. */
    uint64_t upload_quota, upload_size;
    bool key_access;    /* enrolled keys give access to documents */
    bool keys_read_all; /* such a key is not limited to the subjects of its roles */
    /* The id of the ledger if enrolled keys also read its records (key_readers.h), or zeros. */
    struct tally_hash keys_ledger;
    const struct route *console_queries;  /* further rows of the route table, or NULL */
    struct erasure_position last_erasure; /* guarded by the lock of `erased` */
    /* The hashes that the erasures up to there list, in hex. The value is true, or the last
     * finding: [records, api_generation(), the plain form is erased, the salted form is]. */
    struct api_table erased;
    struct api_table known_keys;  /* a set of enrolled keys, by id in hex */
    struct api_table key_readers; /* private to key_readers.c */
    struct api_table uploads;     /* in memory only: caller -> [end of its day, bytes used] */
    struct signature_requests *signature_requests; /* borrowed; must be set */
    struct http_server *server;                    /* must be set before requests are served */
    struct writer *writer; /* the state of the routes that record events, or NULL */

    /* Private. */
    struct documents store;
    pthread_mutex_t lock;
    struct api_file trust_file, tls_files[3];
    struct buffer *trust;     /* from the trust holder, or NULL */
    uint64_t generation;      /* see api_generation() */
    uint64_t pool_generation; /* that of the clients in the pool */
    /* The pool. The first `idle_count` clients are idle, and the others are lent. */
    struct tally_client *clients[API_CLIENTS_MAX];
    size_t idle_count, clients_count;
    uint64_t watch_until_ms; /* of the log watch; 0: its thread does not exist */
    pthread_cond_t watch_extended;
};

/* Opens an API. The caller may then set the public members. The process stops if memory runs
 * out. */
struct api *api_open(struct output *output, const struct api_settings *settings);
/* Checks the settings now, and not at the first request. No node is contacted. Errors,
 * reported through output_fail: those of cluster_open() and trust_holder_read(). */
TALLY_NODISCARD enum tally_err api_check(struct api *api);
/* Sets `documents` to the store that the settings name, if any. Neither
 * $TALLY_DOCUMENTS nor the default store is used, so that a server never publishes a store by
 * accident. Errors, reported through output_fail: TALLY_E_INVALID, TALLY_E_NOT_FOUND. */
TALLY_NODISCARD enum tally_err api_open_documents(struct api *api);
/* Frees the API. No request may be open or have started the log watch, and its writer must be
 * closed. NULL is accepted. */
void api_close(struct api *api);

/* Lends a `fresh` client, whose connections stay open between requests. It does so even while
 * the trust file is unusable, because stops need one. Errors: those of cluster_connect(). */
TALLY_NODISCARD enum tally_err api_take_client(struct api *api,
                                               struct tally_client **ret_client,
                                               struct tally_diag *diag);
void api_return_client(struct api *api, struct tally_client *client);
/* Copies the current text of the trust file to the arena. Errors: TALLY_E_NOT_FOUND (the server
 * has no --trust), TALLY_E_IO (the file is unusable now), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err api_trust(struct api *api, struct arena *arena,
                                         struct bytes *ret_trust, struct tally_diag *diag);
/* Returns whether the trust file exists, or did when the server last read it. */
bool api_has_trust(struct api *api);
/* Returns a number that increases whenever a certificate or the last valid content of the trust
 * file changes. Errors, after which the number is still set: TALLY_E_IO (the trust file is
 * unusable now). */
enum tally_err api_generation(struct api *api, uint64_t *ret_generation,
                              struct tally_diag *diag);

/* The log watch is a thread that waits at a node for new records, on behalf of all requests
 * that are parked for long polling, and wakes them when the log grows. This function keeps it
 * active for at least `wait_ms`. Errors: TALLY_E_IO (the thread cannot be started). */
TALLY_NODISCARD enum tally_err log_watch_extend(struct api *api, uint32_t wait_ms,
                                                struct tally_diag *diag);

#endif
