/* documents - The content-addressed store of documents, which is a folder beside the ledger, a
 * server (documents_client.h), or a server's bucket (lib/bucket).
 *
 *   sha256/ab/<hex>        a document whose SHA-256 is <hex>
 *   salted/ab/<hex>        a document whose commitment is <hex>
 *   salted/ab/<hex>.salt   its salt
 *
 * The store has no index and no lock, so ordinary tools can copy and merge it. Every read
 * verifies the hash. New files and subfolders get the group and the permissions of the store's
 * folder, whatever the umask is; other users get access only if they may write to that folder.
 * A store that does not exist is empty, and the first write creates it with mode 0700.
 *
 * A struct documents can be copied, and needs no closing. A folder and a bucket are
 * thread-safe, and a server belongs to the thread of its client. With a server or a bucket,
 * each function can also fail with TALLY_E_IO, and with a server with TALLY_E_ACCESS,
 * TALLY_E_INVALID and the errors of a signer. TALLY_E_NOT_FOUND always means that the store
 * itself said so.
 *
 * A function also fails with TALLY_E_IO if a folder does not respond by `deadline_ms`, or else
 * within 30 seconds and 4 more for each megabyte. A write may then still take effect. */
#ifndef DOCUMENTS_DOCUMENTS_H
#define DOCUMENTS_DOCUMENTS_H

#include "base/os/disk.h"
#include "client/documents/document.h"

#define DOCUMENTS_VARIABLE "TALLY_DOCUMENTS"

/* A server's response header with "present", "missing", "erased", "damaged", "deleted" or
 * DOCUMENTS_OUT_OF_SCOPE, which says that the document is intact but not for this caller. */
#define DOCUMENTS_OUT_OF_SCOPE "out_of_scope"
#define DOCUMENTS_STATE_HEADER "Tally-Document"
#define DOCUMENTS_SALT_HEADER  "Tally-Salt"
/* The largest body that a server takes from a key that it has not yet found in the ledger. */
enum { DOCUMENTS_STRANGER_BODY_MAX = 16 * 1024 };
/* The limits of POST /v1/documents/batch: its hashes, and a response's bytes of content. */
enum { DOCUMENTS_BATCH_COUNT = 256, DOCUMENTS_BATCH_BYTES = 2 * 1024 * 1024 };

struct documents {
    char path[DISK_PATH_MAX - 128];          /* the folder, or a URL */
    bool configured;                         /* false: it is the default folder */
    const struct documents_backend *backend; /* NULL: the store is a folder */
    struct documents_server *server;         /* NULL: the store is no server */
    struct bucket *bucket;                   /* NULL: the store is no bucket */
    const void *context;                     /* for another backend */
    uint64_t deadline_ms; /* of a folder or a bucket, by clock_monotonic_ms(); or 0 */
    /* If set, documents_get() asks it first, and fails with its error. TALLY_E_ACCESS means
     * that the document is outside the reader's scope. No other function asks it. */
    enum tally_err (*guard)(void *context, const struct document_id *id,
                            struct tally_diag *diag);
    void *guard_context;
};

/* Returns whether a location begins with a URL's scheme, and therefore names no folder. */
bool documents_is_url(const char *location);
/* Returns `folder` unless it is NULL, else $TALLY_DOCUMENTS, else NULL. */
const char *documents_configured(const char *folder);
/* Opens the store documents_configured(folder), or else the ledger's default store,
 * $XDG_DATA_HOME/tally/documents/<ledger id>. `ledger_id` may be NULL if a store is configured.
 * No file is accessed. Errors: TALLY_E_INVALID (the path is too long or is a URL, or there is
 * no home). */
TALLY_NODISCARD enum tally_err documents_open(const char *folder,
                                              const struct tally_hash *ledger_id,
                                              struct documents *ret_store,
                                              struct tally_diag *diag);

/* Opens the ledger's default store, whatever is configured. Errors: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err documents_open_default(const struct tally_hash *ledger_id,
                                                      struct documents *ret_store,
                                                      struct tally_diag *diag);

/* Writes the path at which a folder keeps a document, and returns `to`. */
const char *documents_path(const struct documents *store, const struct document_id *id,
                           char to[DISK_PATH_MAX]);

/* Stores a document atomically and durably. An intact copy is left alone, and a damaged one is
 * replaced. Errors: TALLY_E_TOO_LARGE, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err documents_put(const struct documents *store,
                                             const struct document *document,
                                             struct tally_diag *diag);
/* Reads and verifies a document; free it with document_free(). Errors: TALLY_E_NOT_FOUND (it is
 * missing), TALLY_E_CORRUPT (it is damaged, or its salt is missing),
 * TALLY_E_IO (it cannot be read), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err documents_get(const struct documents *store,
                                             const struct document_id *id,
                                             struct document *ret_document,
                                             struct tally_diag *diag);
/* Returns whether the error of the latest read means that the document is outside the reader's
 * scope. The store still works then. */
bool documents_out_of_scope(const struct documents *store, enum tally_err err);
/* Returns "present", "missing", "damaged", DOCUMENTS_OUT_OF_SCOPE or "unreadable" for the
 * result of the latest read. */
const char *documents_state(const struct documents *store, enum tally_err err);
/* As documents_get(), for a hash that may be a SHA-256 or a commitment. */
TALLY_NODISCARD enum tally_err documents_find(const struct documents *store,
                                              const struct tally_hash *hash,
                                              struct document *ret_document,
                                              struct tally_diag *diag);
/* As documents_get(), but the content is not returned, and a server does not send it. */
TALLY_NODISCARD enum tally_err documents_verify(const struct documents *store,
                                                const struct document_id *id,
                                                struct tally_diag *diag);
/* Finds out whether the content or the salt exists, without verifying it. Errors:
 * TALLY_E_NOT_FOUND (neither does), and those of a server or a bucket that cannot be asked. */
TALLY_NODISCARD enum tally_err documents_probe(const struct documents *store,
                                               const struct document_id *id,
                                               struct tally_diag *diag);
/* Returns false only if the store certainly has neither. */
bool documents_has(const struct documents *store, const struct document_id *id);
/* Returns false for a folder that this process cannot write. Other stores are not asked. */
bool documents_writable(const struct documents *store);
/* Fails with TALLY_E_IO for a folder that does not respond. Other stores are not asked. */
TALLY_NODISCARD enum tally_err documents_respond(const struct documents *store,
                                                 struct tally_diag *diag);
/* Finds the free space of a folder, and UINT64_MAX for other stores. Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err documents_available(const struct documents *store,
                                                   uint64_t *ret_bytes,
                                                   struct tally_diag *diag);
/* Deletes a document and its salt durably. A missing file is no error. `ret_deleted` may be
 * NULL. Errors: TALLY_E_IO, and TALLY_E_CONFLICT from a server, which deletes only what the
 * ledger has erased. */
TALLY_NODISCARD enum tally_err documents_remove(const struct documents *store,
                                                const struct document_id *id, bool *ret_deleted,
                                                struct tally_diag *diag);

typedef enum tally_err documents_visit(void *context, const struct document_id *id);
/* Calls `visit` once for each document of which documents_has() is true. The store must not be
 * a server. `visit` may remove documents. Errors: TALLY_E_IO, and the first of `visit`. */
TALLY_NODISCARD enum tally_err documents_list(const struct documents *store,
                                              documents_visit *visit, void *context,
                                              struct tally_diag *diag);
/* Deletes, if it can, the temporary files that killed processes left in a folder more than ten
 * minutes ago. */
void documents_tidy(const struct documents *store);

/* ---- backends -------------------------------------------------------------------------- */

/* The functions above call these. `find` and `verify` default to `get`. A backend that lacks
 * another one does not support that function. */
struct documents_backend {
    __typeof__(documents_get) *get;
    __typeof__(documents_probe) *probe;
    __typeof__(documents_put) *put;
    __typeof__(documents_remove) *remove;
    __typeof__(documents_list) *list;
    __typeof__(documents_find) *find;
    __typeof__(documents_verify) *verify;
    bool (*out_of_scope)(const struct documents *store); /* of a server's latest read */
};

enum { DOCUMENT_NAME_SIZE = sizeof "sha256/ab/.salt" + (size_t)2 * TALLY_HASH_BYTES };
/* Writes the path of a document or of its salt below the store, and returns `to`. */
const char *documents_name(const struct document_id *id, bool salt,
                           char to[DOCUMENT_NAME_SIZE]);
/* Returns whether `name` is one of these two paths. */
bool documents_parse_name(const char *name, struct document_id *ret_id);
/* Completes documents_get(). `err` is the result of reading the content and the salt. After an
 * error, the document is freed. */
enum tally_err documents_end_read(const struct documents *store, const struct document_id *id,
                                  bool has_content, enum tally_err err,
                                  struct document *document, struct tally_diag *diag);

#endif
