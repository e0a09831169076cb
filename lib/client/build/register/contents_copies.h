/* contents_copies - Warns that other registrations hold the texts that are being erased.
 *
 * Each registration has its own salted copy of a text, so the hashes of the documents do not
 * show that two of them share it. Their file lists do. One thread. */
#ifndef REGISTER_CONTENTS_COPIES_H
#define REGISTER_CONTENTS_COPIES_H

#include "client/build/workflow.h"
#include "client/documents/documents.h"

/* Call this before the documents with these hashes are deleted. The erasure does not depend on
 * the result, so a failure is only a further warning. */
void contents_copies_warn(const struct workflow_run *run, const struct documents *store,
                          const struct tally_hash *hashes, size_t count);

#endif
