/* refusal - The failed check of a request to the signer.
 *
 * The names of the checks are stable, and docs/reference/signer.md lists them. Thread-safe. */
#ifndef SIGNER_REFUSAL_H
#define SIGNER_REFUSAL_H

#include <stdbool.h>
#include <stdint.h>

enum { REFUSAL_DETAIL_SIZE = 640 };

struct refusal {
    unsigned status;        /* of HTTP */
    const char *check;      /* a static name, such as "audience" */
    uint32_t retry_after_s; /* with status 429 */
    char detail[REFUSAL_DETAIL_SIZE];
    const char *report; /* only for the log, because it can quote the rules; or NULL */
};

/* Fills in the refusal and returns false, so that a check can return its result. */
bool refusal_set(struct refusal *ret_refusal, unsigned status, const char *check,
                 const char *format, ...) __attribute__((format(printf, 4, 5)));

#endif
