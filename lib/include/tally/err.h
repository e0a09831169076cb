/* tally/err.h - The error codes that the library, the node and the command line share.
 *
 * A function that can fail returns an enum tally_err. It passes results through parameters
 * named `ret_*`, which it writes only on TALLY_OK unless its description states otherwise.
 * Programming errors have no code: they abort the process with a failed assertion. Only a node
 * contains those in its rules, and answers the request with TALLY_E_FAULT.
 *
 * The values are part of the client protocol (Response.code) and are the exit statuses of
 * `tally`, so a value never changes its meaning.
 *
 * All functions in this header are thread-safe. */
#ifndef TALLY_ERR_H
#define TALLY_ERR_H

#include <stdbool.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Marks a function that the shared library exports. */
#define TALLY_API __attribute__((visibility("default")))

/* Marks a function whose result the caller must check. */
#define TALLY_NODISCARD __attribute__((warn_unused_result))

/* Calls X(name, value, retry, text) for each error code. `retry` is true if the same request
 * may succeed later. */
#define TALLY_ERR_TABLE(X)                                                                     \
    X(OK, 0, false, "ok")                                                                      \
    X(E_INVALID, 1, false, "invalid argument")                                                 \
    X(E_MALFORMED, 2, false, "malformed data")                                                 \
    X(E_PROOF, 3, false, "the proof does not verify")                                          \
    X(E_SIGNATURE, 4, false, "a signature does not verify")                                    \
    X(E_SPLIT_VIEW, 5, false, "two signed checkpoints contradict each other")                  \
    X(E_CORRUPT, 6, false, "stored data is corrupt")                                           \
    X(E_NOT_FOUND, 7, false, "not found")                                                      \
    X(E_NOT_LEADER, 8, true, "this node is not the leader")                                    \
    X(E_BUSY, 9, true, "a resource is busy or at its limit")                                   \
    X(E_TIMEOUT, 10, true, "timed out")                                                        \
    X(E_IO, 11, false, "an operating system call failed")                                      \
    X(E_NO_MEMORY, 12, false, "out of memory")                                                 \
    X(E_CONFLICT, 13, false, "an event id or a file already exists with other content")        \
    X(E_QUORUM, 14, false, "too few cosignatures")                                             \
    X(E_MISMATCH, 15, false, "the content differs from what was expected")                     \
    X(E_DENIED, 16, false, "the rules denied the event")                                       \
    X(E_STALE, 17, false, "expired or out of date")                                            \
    X(E_UNKNOWN_KEY, 18, false, "the key is not enrolled in this ledger")                      \
    X(E_WRONG_LEDGER, 19, false, "the data belongs to a different ledger")                     \
    X(E_NOT_APPROVED, 20, false, "the artifact is not approved for this environment")          \
    X(E_REVOKED, 21, false, "the artifact is revoked")                                         \
    X(E_BLOCKED, 22, false,                                                                    \
      "the artifact is quarantined or rolled back, or an input is blocked")                    \
    X(E_ABSENT, 23, false, "the artifact is not registered")                                   \
    X(E_TOO_LARGE, 24, false, "a size limit is exceeded")                                      \
    X(E_SIGNERS, 25, false, "the signers are not the ones that the event requires")            \
    X(E_LEVEL, 26, false, "incompatible feature level or program version")                     \
    X(E_WITHDRAWN, 27, false, "the training data is withdrawn or quarantined")                 \
    X(E_FAILED, 28, false, "an evaluation failed or was retracted")                            \
    X(E_IN_DOUBT, 29, false, "the approval was signed with a compromised key")                 \
    X(E_WARNING, 30, false, "approved with a warning, which a strict check refuses")           \
    X(E_LOST, 31, false, "the record was lost in a disaster recovery")                         \
    X(E_ACCESS, 32, false, "the ledger refused access to this client")                         \
    X(E_FAULT, 33, false, "the rules failed on the request, or exceeded their work budget")

/* The error codes. Each row of TALLY_ERR_TABLE defines one, with the prefix `TALLY_`.
 *
 * TALLY_E_DENIED does not say whether the denial was recorded. An event that is appended and
 * denied gets a record. A dry run records nothing, and by default neither does a command whose
 * event fails only a precondition. */
enum tally_err {
#define X(name, value, retry, text) TALLY_##name = (value),
    TALLY_ERR_TABLE(X)
#undef X
};

/* A human-readable message that accompanies an error code. The caller owns the structure and
 * usually keeps it on the stack. Every function accepts NULL in its place and then returns only
 * the code. Programs must not parse the message. */
struct tally_diag {
    char text[240]; /* A NUL-terminated string. */
};

/* Writes a printf-style message to `diag`, truncated to fit. `diag` may be NULL. */
TALLY_API void tally_diag_set(struct tally_diag *diag, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Returns a static description of `err`, or "unknown error" for a value that is not in the
 * table. The result is never NULL. */
TALLY_API const char *tally_err_text(enum tally_err err);

/* Returns the name of `err` without its prefix, such as "E_PROOF", or "E_?" for an unknown
 * value. The result is never NULL. */
TALLY_API const char *tally_err_name(enum tally_err err);

/* Returns true if a request that failed with `err` may succeed when it is repeated later. */
TALLY_API bool tally_err_retry(enum tally_err err);

#ifdef __cplusplus
}
#endif
#endif
