/* job_token - Finds the bearer token with which a job calls a server or a signer.
 *
 * The first source that has a token counts:
 *
 *                    for a server                           for a signer
 *   a variable       TALLY_TOKEN                            TALLY_SIGNER_TOKEN
 *   a file           TALLY_TOKEN_FILE (see token_file.h)    TALLY_SIGNER_TOKEN_FILE
 *   GitHub Actions   ACTIONS_ID_TOKEN_REQUEST_URL           the same
 *   Kubernetes       /var/run/secrets/tally/server-token    .../signer-token
 *   `tally login`    its token for this origin              none
 *
 * GitLab CI sets the variables, and cannot renew them. Files are read at every call. A token
 * from GitHub is cached for half of its lifetime, so callers ask before every request and keep
 * no copy. No message contains a token. Thread-safe while nothing changes the environment. */
#ifndef HTTP_JOB_TOKEN_H
#define HTTP_JOB_TOKEN_H

#include <tally/err.h>

#include "wire/http/token_file.h"

enum job_token_use { JOB_TOKEN_SERVER, JOB_TOKEN_SIGNER };

/* The sources that a call may use. */
enum job_token_sources {
    JOB_TOKEN_ANY,
    JOB_TOKEN_CONFIGURED, /* the variable and the file, for a caller with another credential */
    /* For a URL that the user did not give, only tokens for its origin apply: */
    JOB_TOKEN_BOUND,            /* a line "URL TOKEN", or the token of `tally login` */
    JOB_TOKEN_BOUND_CONFIGURED, /* only that line, for a caller with another credential */
};

/* Writes a current token for `url`, or "" if no source has one. `url` is the address as the
 * user configured it. Without its final slashes, it is the audience that GitHub is asked for,
 * which can take HTTP_CALL_MS. The caller wipes the token. The errors are:
 *   TALLY_E_INVALID  The URL or a source is unusable, or the token would travel over plain HTTP
 *                    to another machine.
 *   TALLY_E_ACCESS   The job's token has expired, or GitHub refuses to issue one.
 *   TALLY_E_BUSY     GitHub cannot issue a token at the moment. */
TALLY_NODISCARD enum tally_err job_token_get(enum job_token_use use, const char *url,
                                             enum job_token_sources sources,
                                             char ret_token[HTTP_TOKEN_MAX + 1],
                                             struct tally_diag *diag);

/* Returns whether the process runs on GitHub Actions, GitLab CI or Kubernetes. */
bool job_token_has_platform(void);
/* Returns how a job without a token gets one on the platform that it runs on, as a clause that
 * can follow a semicolon. */
const char *job_token_remedy(enum job_token_use use);

#endif
