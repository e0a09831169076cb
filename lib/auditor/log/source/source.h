/* source - Reads a log from an export directory, from nodes or from an HTTP server.
 *
 * A source provides the checkpoint, and then the leaves that it covers, page by page. It checks
 * only their format, except that it verifies the checkpoint if there is a trust file. It is not
 * thread-safe. */
#ifndef SOURCE_SOURCE_H
#define SOURCE_SOURCE_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>

#include "auditor/log/cluster.h"
#include "auditor/log/export_dir.h"
#include "base/arena.h"
#include "client/remote_log.h"
#include "formats/receipt/trust_chain.h"
#include "output/output.h"

struct event;

/* Which log to read. The strings are borrowed, and must outlive the source. */
struct source_options {
    const char *location;   /* an export directory, the http(s) URL of a log, or nodes' URLs */
    const char *trust_file; /* that the checkpoint must satisfy; NULL: it is not verified */
    const char *ca_file;    /* the nodes' certificates; NULL: the keys in the trust file */
    uint32_t timeout_ms;    /* for each request, and for the wait for a checkpoint */
    struct tally_certificate certificate; /* as in struct cluster_options */
};
/* Returns how to reach a location that consists of nodes. */
static inline struct cluster_options source_cluster(const struct source_options *options)
{
    return (struct cluster_options){.urls = options->location,
                                    .ca_file = options->ca_file,
                                    .trust_file = options->trust_file,
                                    .timeout_ms = options->timeout_ms,
                                    .certificate = options->certificate};
}

/* What a command prints about a checkpoint that is `unwitnessed`. */
#define SOURCE_UNWITNESSED                                                                     \
    "not yet witnessed: the members signed the checkpoint, but the trust file also requires "  \
    "outside witnesses; read the log from its URL to include them"

/* How strictly the checkpoint is checked against the trust file. Outside witnesses are assumed
 * present (trust_check_members()). */
enum source_trust {
    SOURCE_TRUSTED, /* it must pass trust_check_checkpoint() */
    SOURCE_LATER,   /* it must pass trust_check_later() */
    SOURCE_EARLIER, /* as SOURCE_TRUSTED, but it may also predate the trust file */
    SOURCE_ANY,     /* it must be of the same log, and not smaller than the saved one */
};

/* The newest Config that a node has reported. It is not verified, so it only decides which
 * checkpoint to wait for, and never whether to accept one. */
struct source_reported {
    uint64_t config;  /* its version; 0: none was reported */
    uint64_t records; /* the size of the node's log when it first reported that version */
    bool unproven;    /* no node that was tried had the proofs of all Configs up to it */
    bool key_due;     /* the members have yet to name a log key in a further Config */
    uint8_t log_key[32];
};

struct source {
    enum source_trust asked; /* set by the caller; opening sets the other fields */
    bool fresh;              /* likewise; see tally_client_options */
    bool latest;             /* likewise; prefer the note `latest` to `checkpoint` */
    const char *directory;   /* NULL unless reading from a directory */
    const struct source_network *network; /* NULL unless reading from nodes or over HTTP */
    struct remote_log *remote;         /* NULL unless reading over HTTP; no prefetch uses it */
    struct tally_client *client;       /* the first client of `ahead`; NULL without nodes */
    struct tally_client_options nodes; /* for new clients; points into the options */
    struct tally_certificate certificate; /* likewise */
    uint64_t timeout_ms;
    struct arena *arena;  /* holds the checkpoint */
    struct arena *opened; /* after source_refresh(): the first arena, with the trust file */
    struct export_checkpoint checkpoint;
    uint64_t next;              /* the end of the previous page */
    struct source_ahead *ahead; /* pages being prefetched */
    const char *trust_file;     /* its path, or NULL */
    struct bytes trust_text;    /* its text */
    struct trust_chain *chain;  /* NULL without a trust file */
    const struct trust *trust;  /* its newest members, or NULL */
    bool followed;              /* they are newer than the file's */
    struct source_reported reported;
    uint64_t confirmed; /* the log's size at opening, if a quorum confirmed it; otherwise 0 */
    struct trust_checkpoint
        found; /* with a trust file: who signed, and whether it is `unwitnessed` */
};

/* Leaves first .. first + count - 1. They point into `data`. */
struct source_page {
    uint64_t first;
    uint32_t count;
    struct bytes leaves[TILES_WIDTH];
    bool has_tile; /* `tile` holds the leaf hashes from a directory */
    struct tally_hash tile[TILES_WIDTH];
    uint8_t *data;
    size_t size; /* bytes in `data`, for a page from nodes */
};

/* Each open function requires a struct that is zeroed except for `asked`, `fresh` and `latest`.
 *
 * Opens an export directory. Errors, reported through output_fail: those of
 * export_checkpoint_read() and of the trust check. */
TALLY_NODISCARD enum tally_err source_open_directory(struct output *output,
                                                     const struct source_options *options,
                                                     struct source *ret_source);
/* Opens the nodes at a location of the form "URL[,URL]". Follows membership changes, and waits
 * for a checkpoint with the cosignatures that the trust file requires. With SOURCE_LATER and
 * SOURCE_ANY, it spends up to half of the timeout waiting for a checkpoint of the current
 * members and log key, and prints a note if it settles for another. Otherwise, unless the
 * source is `fresh`, it waits as long for a checkpoint of all records that a quorum has
 * confirmed, and calls confirm_failed() if it has none. Errors, reported through output_fail:
 * TALLY_E_NOT_FOUND (no checkpoint is published), and those of the client and of the trust
 * check. */
TALLY_NODISCARD enum tally_err source_open_nodes(struct output *output,
                                                 const struct source_options *options,
                                                 struct source *ret_source);
/* Opens nodes as source_open_nodes() does, or the log at an http:// or https:// URL. For the
 * latter it waits only while the server is busy, and has the errors of client/remote_log.h. */
TALLY_NODISCARD enum tally_err source_open_url(struct output *output,
                                               const struct source_options *options,
                                               struct source *ret_source);
/* Opens a log over HTTP at a checkpoint that the caller has verified, and whose note must
 * outlive the source. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err source_open_at(const struct remote_log *log,
                                              const struct export_checkpoint *checkpoint,
                                              struct source *ret_source);
/* Replaces the checkpoint of a source with a URL by the newest one, which may be smaller if
 * the server is behind. After an error no page may be read until a refresh succeeds. The errors
 * are those of source_open_url(), but are not printed. */
TALLY_NODISCARD enum tally_err source_refresh(struct source *source, struct tally_diag *diag);
/* Returns true if the checkpoint covers every record that the ledger had at opening. That is
 * never known of a directory or an HTTP log. */
static inline bool source_is_current(const struct source *source)
{
    return source->confirmed > 0 && source->checkpoint.checkpoint.size >= source->confirmed;
}
/* Opens a location of any kind. */
TALLY_NODISCARD enum tally_err source_open(struct output *output,
                                           const struct source_options *options,
                                           struct source *ret_source);
/* Refuses a directory or an HTTP log whose checkpoint lacks required outside cosignatures.
 * Nodes are exempt, because they never have any. Error, reported through output_fail:
 * TALLY_E_QUORUM. */
TALLY_NODISCARD enum tally_err source_require_witnessed(struct output *output,
                                                        const struct source *source);
/* Loads a trust file, unless `path` is NULL, into a zeroed source or an open one that has none.
 * The checkpoint is not verified. Errors, reported through output_fail: those of
 * trust_holder_read(). */
TALLY_NODISCARD enum tally_err source_load_trust(struct output *output, const char *path,
                                                 struct source *source);
/* Checks the checkpoint's signatures, and follows membership changes until the members that
 * signed it are reached. Errors: those of trust_check_checkpoint(). */
TALLY_NODISCARD enum tally_err source_check_members(struct source *source,
                                                    struct tally_diag *diag);
/* Returns the unverified proofs of the membership changes. They live as long as the source.
 * The list is empty if an HTTP server does not deliver them. */
struct links source_links(struct source *source);
/* As source_links(), but fails with an error of client/remote_log.h if an HTTP server may have
 * more proofs than it delivered. */
TALLY_NODISCARD enum tally_err source_read_links(struct source *source, struct links *ret_links,
                                                 struct tally_diag *diag);
struct recoveries;
/* Fills a list of log/recoveries.h from the nodes, or else from those proofs. Errors: those of
 * recoveries_ask() and source_read_links(). */
TALLY_NODISCARD enum tally_err source_recoveries(struct source *source, struct recoveries *list,
                                                 struct tally_diag *diag);
/* Decodes such a proof without verifying it. Is its event a recovery? */
bool source_link_is_recovery(struct bytes link, struct arena *arena, struct event *ret_event);
/* Opens another client for the nodes of a source. Errors: those of tally_client_open(). */
TALLY_NODISCARD enum tally_err source_connect(const struct source *source,
                                              struct tally_client **ret_client,
                                              struct tally_diag *diag);
/* Closes the source. It accepts a zeroed struct, and a source that failed to open. */
void source_close(struct source *source);

/* Reads the page from record `first` up to the next multiple of 256 or the end of the log.
 * Sequential reads from a URL prefetch later pages, and the prefetch threads may use the
 * source's client until source_close(). Free the page even after an error. Errors:
 * TALLY_E_NOT_FOUND, TALLY_E_MALFORMED (the diag names the file), TALLY_E_IO,
 * TALLY_E_NO_MEMORY, TALLY_E_TIMEOUT and other client errors. Over HTTP, they are those of
 * client/remote_log.h, and TALLY_E_IO also if the page is not in the tree. */
TALLY_NODISCARD enum tally_err source_page(struct source *source, uint64_t first,
                                           struct source_page *page, struct tally_diag *diag);
/* Likewise from a directory that covers `size` records, without a source. */
TALLY_NODISCARD enum tally_err source_page_of_directory(const char *directory, uint64_t size,
                                                        uint64_t first,
                                                        struct source_page *page,
                                                        struct tally_diag *diag);
/* Hashes the leaves. Returns how many come before the first that differs from the page's tile;
 * that is all of them if it has no tile. */
uint32_t source_page_hash(const struct source_page *page, struct tally_hash *ret_hashes);
void source_page_free(struct source_page *page);

#endif
