/* tally/err.h - the one list of errors of library, node and command line.
 *
 * A function that can fail returns enum tally_err; results leave through ret_*
 * parameters, which are written only on TALLY_OK unless the function says
 * otherwise. The values are part of the wire protocol (Response.code) and are the
 * exit status of `tally`: a value is never given a second meaning. A wrong program
 * is not in this list: it stops at an ASSERT.
 *
 * All functions here are thread-safe. */
#ifndef TALLY_ERR_H
#define TALLY_ERR_H

#include <stdbool.h>

#ifdef __cplusplus
extern "C" {
#endif

#define TALLY_API       __attribute__((visibility("default")))
#define TALLY_NODISCARD __attribute__((warn_unused_result))

/*   name          value retry  text                                              */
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
    X(E_TIMEOUT, 10, true, "timed out, and the outcome is unknown")                            \
    X(E_IO, 11, false, "an operating system call failed")                                      \
    X(E_NO_MEMORY, 12, false, "out of memory")                                                 \
    X(E_CONFLICT, 13, false, "an event id or a file already exists with other content")        \
    X(E_QUORUM, 14, false, "too few cosignatures")                                             \
    X(E_MISMATCH, 15, false, "the content differs from what was expected")                     \
    X(E_DENIED, 16, false, "the event was denied, and the denial was recorded")                \
    X(E_STALE, 17, false, "expired or out of date")                                            \
    X(E_UNKNOWN_KEY, 18, false, "the key is not enrolled in this ledger")                      \
    X(E_WRONG_LEDGER, 19, false, "the data belongs to a different ledger")                     \
    X(E_NOT_APPROVED, 20, false, "the artifact is not approved for this environment")          \
    X(E_REVOKED, 21, false, "the artifact is revoked")                                         \
    X(E_BLOCKED, 22, false, "the artifact is quarantined, or an input is blocked")             \
    X(E_ABSENT, 23, false, "the artifact is not registered")                                   \
    X(E_TOO_LARGE, 24, false, "a size limit is exceeded")                                      \
    X(E_SIGNERS, 25, false, "the signers are not the ones that the event requires")            \
    X(E_LEVEL, 26, false, "incompatible feature level or program version")                     \
    X(E_WITHDRAWN, 27, false, "the training data is withdrawn or quarantined")                 \
    X(E_FAILED, 28, false, "an evaluation failed or was retracted")                            \
    X(E_IN_DOUBT, 29, false, "the approval was signed with a compromised key")                 \
    X(E_WARNING, 30, false, "approved with a warning, which a strict check refuses")

enum tally_err {
#define X(name, value, retry, text) TALLY_##name = (value),
    TALLY_ERR_TABLE(X)
#undef X
};

/* Human detail beside a code. The caller owns it (usually on the stack); NULL is
 * accepted everywhere and means "code only". Programs never parse it. */
struct tally_diag {
    char text[240];
};

/* Write a printf-formatted text, cut at the size of `diag`. NULL is accepted. */
TALLY_API void tally_diag_set(struct tally_diag *diag, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* A static text for `err`; "unknown error" for a value that is not in the table.
 * Never NULL. */
TALLY_API const char *tally_err_text(enum tally_err err);

/* The name without its prefix ("E_PROOF"); "E_?" for an unknown value. Never NULL. */
TALLY_API const char *tally_err_name(enum tally_err err);

/* May the same request succeed later? */
TALLY_API bool tally_err_retry(enum tally_err err);

#ifdef __cplusplus
}
#endif
#endif
