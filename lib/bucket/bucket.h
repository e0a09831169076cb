/* bucket - A document store in an S3-compatible bucket, with the layout of a folder.
 *
 * libcurl signs the requests. The credentials come only from a file, which is read for each
 * request. No message contains them, or any text of a reply except its error code.
 *
 * Requests block, and are thread-safe. One fails with TALLY_E_IO if the bucket refuses it, does
 * not exist or does not reply in time. It fails at once while BUCKET_REQUESTS_MAX others wait,
 * and for a few seconds after the bucket was unreachable. A bucket therefore holds a bounded
 * number of threads, and a reader of many documents waits for only one timeout. */
#ifndef BUCKET_BUCKET_H
#define BUCKET_BUCKET_H

#include "client/documents/documents.h"
#include "output/output.h"

enum { BUCKET_REQUESTS_MAX = 32, BUCKET_TIMEOUT_MS = 10 * 1000 };

/* The part of the URL that names the bucket. */
enum bucket_style { BUCKET_UNLOCATED, BUCKET_IN_PATH, BUCKET_IN_HOST };

/* Zero it and set the first members, whose strings are borrowed. */
struct bucket {
    const char *url;                        /* its host or its path names the bucket */
    const char *region, *ca_file;           /* the file may be NULL */
    const char *credentials_file, *profile; /* in the format of ~/.aws/credentials */
    uint32_t timeout_ms;                    /* of a request with its retries */
    struct output *log;                     /* gets at most one failure a minute; or NULL */

    struct documents store;    /* set by bucket_open() */
    _Atomic uint64_t failures; /* of requests, after their retries */

    /* Private. */
    const char *url_path; /* the end of store.path, after the host and a slash */
    _Atomic enum bucket_style style;
    _Atomic bool is_google, has_delete_markers; /* as the headers of replies have shown */
    _Atomic bool taken[BUCKET_REQUESTS_MAX];
    struct http_client_connection *connections[BUCKET_REQUESTS_MAX];
    _Atomic uint64_t suspended_until_ms, silent_until_ms;
};

/* Reads no file and sends nothing. Errors: TALLY_E_INVALID (the URL or the region). */
TALLY_NODISCARD enum tally_err bucket_open(struct bucket *bucket, struct tally_diag *diag);
void bucket_close(struct bucket *bucket); /* a zeroed struct is accepted */
/* Checks the credentials file and the proxy, and sends nothing. Errors:
 * TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err bucket_check(const struct bucket *bucket,
                                            struct tally_diag *diag);

#endif
