/* diagnosis - The tests that tell an operator whether a bucket can store and erase documents.
 *
 * They block and are thread-safe. Their requests do not count as failures of the store. */
#ifndef BUCKET_DIAGNOSIS_H
#define BUCKET_DIAGNOSIS_H

#include "bucket/bucket.h"

/* Warns of each feature that keeps erased documents, and of a bucket that does not say. It
 * writes nothing to the bucket. */
void bucket_warn_of_retention(const struct bucket *bucket, struct output *output);
/* Writes, reads, lists and deletes a small document with random content. Errors, which are
 * printed: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err bucket_run_probe(const struct bucket *bucket,
                                                struct output *output);

#endif
