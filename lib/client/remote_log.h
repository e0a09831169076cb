/* remote_log - A client of the C2SP tlog-tiles read API, which `tally tiles` serves.
 *
 * It also reads a static copy of a log. It checks the form of what it receives, but no hash or
 * signature. A remote log keeps one connection, and belongs to one thread at a time.
 *
 * No error is evidence against the log, because the network or the server may have caused it.
 * All functions that fetch have these errors, and the diag names the URL:
 *   TALLY_E_NOT_FOUND  status 404 or 410
 *   TALLY_E_ACCESS     status 401 or 403
 *   TALLY_E_BUSY       status 429 or 5xx
 *   TALLY_E_TIMEOUT    no complete reply in time
 *   TALLY_E_IO         no connection, an untrusted certificate, any other status (including
 *                      redirects), or a body that is oversized or malformed
 *   TALLY_E_INVALID    the CA file cannot be used
 *   TALLY_E_NO_MEMORY */
#ifndef CLIENT_REMOTE_LOG_H
#define CLIENT_REMOTE_LOG_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/eligibility.h>

#include "client/members.h"
#include "formats/merkle/tile_tree.h"
#include "formats/note/export_checkpoint.h"
#include "wire/http/session.h"

struct remote_log;

enum remote_note {
    REMOTE_CHECKPOINT, /* /checkpoint, which satisfies the server's whole trust file */
    REMOTE_LATEST,     /* /latest, the members' newest note; /checkpoint if there is none */
};

/* Returns whether `text` begins with http:// or https://. */
bool remote_log_is_url(const char *text);

enum { REMOTE_URLS_MAX = 8, REMOTE_URL_SIZE = 544 };

/* The distinct URLs of several servers of one log, in a normal form. */
struct remote_urls {
    char list[REMOTE_URLS_MAX][REMOTE_URL_SIZE];
    size_t count;
};
/* Parses URLs that are separated by commas. NULL is an empty list. `setting` names the text in
 * messages. Errors: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err remote_urls_parse(const char *text, const char *setting,
                                                 struct remote_urls *ret_urls,
                                                 struct tally_diag *diag);
/* Returns whether the list has the normal form of `url`. */
bool remote_urls_have(const struct remote_urls *urls, const char *url);

/* Prepares to read the log at `url`, without connecting. `timeout_ms` applies to each request;
 * 0 means HTTP_CALL_MS. Two environment variables apply:
 *   TALLY_LOG_CA          a PEM file that replaces the system's certificate authorities
 *   TALLY_LOG_TOKEN_FILE  a private file with a bearer token, or with lines "URL TOKEN", of
 *                         which only a line with the origin of `url` is used; it is
 *                         read again after each refusal
 * Without a token, the reader certificate signs a credential once the server asks for one.
 * `certificate` is copied; if it is NULL, TALLY_CERT and TALLY_CERT_KEY apply.
 * Errors: TALLY_E_INVALID (the URL, which may be http:// only on loopback, or the token file),
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err remote_log_open(const char *url,
                                               const struct tally_certificate *certificate,
                                               uint32_t timeout_ms, struct remote_log **ret_log,
                                               struct tally_diag *diag);
/* Makes requests fail early with TALLY_E_TIMEOUT if the server is silent, and go on while a
 * slow one makes progress (struct http_liveness). They use `session` unless it is NULL. It must
 * outlive the log, and copies do not use it. */
void remote_log_watch(struct remote_log *log, struct http_session *session);
/* Returns whether that session has given up on the server. */
bool remote_log_gave_up(const struct remote_log *log);
/* Returns whether the latest request failed because the server is unreachable. */
bool remote_log_was_unreachable(const struct remote_log *log);
/* Creates a second client of the same log, for another thread. Returns NULL without memory. */
struct remote_log *remote_log_copy(const struct remote_log *log);
/* NULL is accepted. */
void remote_log_close(struct remote_log *log);
/* Changes the timeout of later requests. */
void remote_log_set_timeout(struct remote_log *log, uint32_t timeout_ms);
/* Returns the pause that the last reply asked for, or 0. */
uint32_t remote_log_retry_after_s(const struct remote_log *log);
/* Returns http_reply_clock_ms() of the last reply, which must have been a success. */
uint64_t remote_log_clock_ms(const struct remote_log *log);

/* Fetches a note into the arena, and parses it. */
TALLY_NODISCARD enum tally_err remote_log_note(struct remote_log *log, enum remote_note which,
                                               struct arena *arena,
                                               struct export_checkpoint *ret_checkpoint,
                                               struct tally_diag *diag);
/* Fetches the first `width` hashes of a tile, from the full tile if the partial one is missing.
 * It is the `read` function of a struct tile_tree whose context is a struct remote_log. */
TALLY_NODISCARD enum tally_err remote_log_tile(void *context, uint32_t level, uint64_t index,
                                               uint32_t width, struct tally_hash *ret_hashes,
                                               struct tally_diag *diag);
/* Likewise for the first `width` leaves of a bundle. They point into *ret_data, which has the
 * format of a bundle of that width and *ret_size bytes; free() it. */
TALLY_NODISCARD enum tally_err remote_log_bundle(struct remote_log *log, uint64_t index,
                                                 uint32_t width, uint8_t **ret_data,
                                                 size_t *ret_size, struct bytes *ret_leaves,
                                                 struct tally_diag *diag);
/* Fetches the unverified proofs of the membership changes into the arena, up to the first that
 * is missing. After an error, *ret_links holds those that arrived. */
TALLY_NODISCARD enum tally_err remote_log_links(struct remote_log *log, struct arena *arena,
                                                struct links *ret_links,
                                                struct tally_diag *diag);

/* The header with the `weights` of a question, which would not fit into a URL. */
#define STATUS_WEIGHTS_HEADER "Tally-Weights"
enum { STATUS_WEIGHTS_MAX = 160 };
/* Without this header, a server of release 0.8.0 sends Tally's own client no large proof. */
#define STATUS_LARGE_HEADER "Tally-Large-Proof"

/* Fetches the unverified status proof for a question that has a root, and either an environment
 * or an endpoint. `url` is that of a tile server, or "" for none. The caller must free()
 * the body. Its errors differ from those of the other functions:
 *   TALLY_E_NOT_FOUND  the server has no such proof under its present checkpoint
 *   TALLY_E_BUSY       the server is running, but is not ready
 *   TALLY_E_TIMEOUT    the server is unreachable (see struct http_call), or a proxy says so
 *                      with status 502 or 504
 *   TALLY_E_IO         the certificate or the reply is unusable, or a proxy's substitute
 *   TALLY_E_ACCESS, TALLY_E_INVALID, TALLY_E_NO_MEMORY, as above */
TALLY_NODISCARD enum tally_err remote_log_status(const char *url,
                                                 const struct tally_certificate *certificate,
                                                 const struct tally_question *question,
                                                 uint32_t timeout_ms,
                                                 struct http_reply *ret_proof,
                                                 struct tally_diag *diag);

#endif
