/* attest_text - Formats the result of verifying an attestation, as text and as JSON. */
#ifndef OUTPUT_ATTEST_TEXT_H
#define OUTPUT_ATTEST_TEXT_H

#include <stdbool.h>
#include <tally/manifest.h>
#include <tally/verify.h>

#include "artifact/statements/attest.h"
#include "output/output.h"

struct json_t;

enum attest_verdict {
    ATTEST_VERIFIED = 1,
    ATTEST_TIME_UNPROVEN,
    ATTEST_FAILED,
    ATTEST_UNSIGNED,
    ATTEST_NOT_COMPARED, /* the signature is valid, but the files were not compared */
};

/* The results that `tally attest` collects before it records the event. */
struct attest_found {
    struct attest_view view;
    enum attest_verdict verdict;
    const char *trust_option;       /* "--public-key" or "--root"; NULL: unsigned */
    struct tally_hash trust_digest; /* set if trust_option is not NULL */
    struct dsse_result result;      /* set if the signature verifies */
    struct tally_diag why;          /* set if it does not */
    bool has_directory;
    struct tally_manifest manifest;
    struct compared compared;
};

/* Returns the verdict's name in the event, such as "ATTESTATION_VERDICT_VERIFIED". The string
 * is static. */
const char *attest_verdict_name(enum attest_verdict verdict);
/* Prints on standard output which checks were made and which were not. */
void attest_print(struct output *output, const struct attest_found *found);
/* Returns {"attestation": {...}}, or NULL if memory runs out. */
struct json_t *attest_json(const struct attest_found *found);
/* Prints a note for each of the first 10 files that do not match the statement. */
void attest_warn(struct output *output, const struct attest_found *found);

#endif
