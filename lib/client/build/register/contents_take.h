/* contents_take - Adds the documents that describe an artifact to its registration: the model
 * card, the list of files, the small text files and the list of tensors.
 *
 * Each is a commitment with a new salt, so the ledger does not help to guess a text, and no two
 * registrations share a document. contents.h reads them back. One thread. */
#ifndef REGISTER_CONTENTS_TAKE_H
#define REGISTER_CONTENTS_TAKE_H

#include "artifact/weights/tensors.h"
#include "client/build/workflow.h"

#define CONTENTS_WITHHOLD_ARGUMENT "PATTERN[,...]"
#define CONTENTS_WITHHOLD_TEXT                                                                 \
    "files whose text is kept out of the document store, as paths inside DIR in which * "      \
    "matches anything"

/* Stage the documents of run->manifest, except for the files of the option "withhold", and say
 * in a note what they hold. `tensors` was opened with tensors_open_listed(), or is NULL. A
 * remote caller's texts are those that it has uploaded. Errors, reported: TALLY_E_INVALID (a
 * pattern matches no file), TALLY_E_MISMATCH (a file changed after it was hashed),
 * TALLY_E_NO_MEMORY, and those of files. */
TALLY_NODISCARD enum tally_err contents_take(struct workflow_run *run, struct tensors *tensors);

#endif
