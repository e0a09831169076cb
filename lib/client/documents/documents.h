/* documents - The content-addressed store of documents, which is a folder beside the ledger,
 * or a server that has such a folder (documents_client.h).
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
 * A struct documents does not change after it is opened, and needs no closing. A folder is
 * thread-safe, and a server belongs to the thread of its client. With a server, each function
 * can also fail with TALLY_E_IO, TALLY_E_ACCESS, TALLY_E_INVALID and the errors of a signer,
 * and TALLY_E_NOT_FOUND always means that the server itself said so. */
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

struct documents {
    char path[DISK_PATH_MAX - 128];  /* the folder, or the server's URL */
    bool configured;                 /* false: it is the default folder */
    struct documents_server *server; /* NULL: the store is a folder */
    /* If set, it replaces documents_get(). Without `server`, no other function may be
     * called. */
    enum tally_err (*get)(const struct documents *store, const struct document_id *id,
                          struct document *ret_document, struct tally_diag *diag);
    const void *context;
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

/* Writes the path at which the store keeps a document, and returns `to`. */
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
/* Returns whether the content or the salt exists, without verifying it. The result is also true
 * if the folder cannot be searched or the server cannot be asked. */
bool documents_has(const struct documents *store, const struct document_id *id);
/* Deletes a document and its salt durably. A missing file is no error. `ret_deleted` may be
 * NULL. Errors: TALLY_E_IO, and TALLY_E_CONFLICT from a server, which deletes only what the
 * ledger has erased. */
TALLY_NODISCARD enum tally_err documents_remove(const struct documents *store,
                                                const struct document_id *id, bool *ret_deleted,
                                                struct tally_diag *diag);

typedef enum tally_err documents_visit(void *context, const struct document_id *id);
/* Calls `visit` once for each document of which documents_has() is true. The store must be a
 * folder. Errors: TALLY_E_IO, and the first error of `visit`. */
TALLY_NODISCARD enum tally_err documents_list(const struct documents *store,
                                              documents_visit *visit, void *context,
                                              struct tally_diag *diag);

#endif
