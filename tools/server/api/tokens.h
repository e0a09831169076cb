/* tokens - The file of bearer tokens, which stores only their SHA-256 hashes.
 *
 * Each line is "NAME ACCESS HASH [EXPIRY] [for=PERSON] [scope=SCOPE]". Empty lines and lines
 * that begin with '#' are comments, of which "# issued: NAME MILLISECONDS" dates the next token
 * in a way that release 0.8.0 accepts. A token has 256 random bits, so a fast hash without a
 * salt is enough. The file is changed in place, which keeps its owner and mode. Thread-safe. */
#ifndef API_TOKENS_H
#define API_TOKENS_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/limits.h"
#include "crypto/x509/expiry.h"
#include "output/output.h"
#include "server/api/caller.h"

#define TOKEN_PREFIX "tally_"
#define TOKENS_FILE  "server/tokens" /* where `tally setup` creates it */
enum { TOKEN_SIZE = sizeof TOKEN_PREFIX + 64 };

/* One line of the file. */
struct token {
    char name[LIMIT_NAME_SIZE + 1];
    char person[LIMIT_NAME_SIZE + 1]; /* for whom it was issued; or empty */
    char scope[SCOPE_SIZE];
    enum access access;
    struct tally_hash hash;
    uint64_t issued_ms;  /* 0: unknown */
    uint64_t expires_ms; /* 0: never */
    size_t offset;       /* of its line */
};

/* Reads the valid lines, even after an error. The caller frees them. Errors: those of
 * tokens_open(). */
TALLY_NODISCARD enum tally_err tokens_list(const char *path, struct token **ret_items,
                                           size_t *ret_count, struct tally_diag *diag);

struct tokens;

/* Reads the file. `output` receives warnings about later versions of it. Errors:
 * TALLY_E_NOT_FOUND, TALLY_E_IO, TALLY_E_TOO_LARGE, TALLY_E_MALFORMED, TALLY_E_INVALID (anyone
 * may write to it). Close the result even after an error. */
TALLY_NODISCARD enum tally_err tokens_open(const char *path, struct output *output,
                                           struct tokens **ret_tokens, struct tally_diag *diag);
void tokens_close(struct tokens *tokens);
/* Looks up a token, after reading the file again if it has changed. An invalid line, or a file
 * that cannot be read, admits nobody. Returns false for an unknown or expired token. */
bool tokens_find(struct tokens *tokens, const char *token, struct caller *ret_caller);
/* Returns false if the file has an error that leaves no token. */
bool tokens_usable(struct tokens *tokens);
/* Returns the expiry of the token that expires next, and its name. Expired tokens stay in the
 * file, so they are ignored after a day. */
struct expiry tokens_expiry(struct tokens *tokens, char *ret_name, size_t size);
/* Warns about each unexpired token without a scope. */
void tokens_warn_unscoped(struct tokens *tokens);

/* Begins the line with the lifetime of new tokens. To a server, the line is a comment. */
#define TOKENS_LIFETIME "# default-lifetime:"

/* Reads that lifetime, which is 0 without the line or the file. Errors: TALLY_E_MALFORMED,
 * TALLY_E_IO, TALLY_E_TOO_LARGE. */
TALLY_NODISCARD enum tally_err tokens_lifetime(const char *path, uint64_t *ret_ms,
                                               struct tally_diag *diag);
/* Creates a token and appends its line; a missing file is created with mode 0600. `expires_ms`
 * is 0 for no expiry, and `person` and `scope` are valid or empty. Errors: those of
 * tokens_open(), TALLY_E_INVALID (the name), and TALLY_E_CONFLICT (the name is in use). */
TALLY_NODISCARD enum tally_err tokens_add(const char *path, const char *name,
                                          const char *person, enum access access,
                                          const char *scope, uint64_t expires_ms,
                                          char ret_token[TOKEN_SIZE], struct tally_diag *diag);
/* Turns the lines with this name into comments. Errors: TALLY_E_NOT_FOUND, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err tokens_revoke(const char *path, const char *name,
                                             struct tally_diag *diag);

#endif
