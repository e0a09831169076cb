/* export_checkpoint - Reads the checkpoint of an exported log directory. Thread-safe. */
#ifndef NOTE_EXPORT_CHECKPOINT_H
#define NOTE_EXPORT_CHECKPOINT_H

#include <tally/err.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "formats/note/checkpoint.h"

/* A parsed signed checkpoint. Its signatures have not been verified. */
struct export_checkpoint {
    struct bytes note;
    struct checkpoint checkpoint; /* borrows from the note */
};
/* Errors: TALLY_E_MALFORMED, TALLY_E_TOO_LARGE. */
TALLY_NODISCARD enum tally_err export_checkpoint_parse(struct bytes note,
                                                       struct export_checkpoint *ret_checkpoint,
                                                       struct tally_diag *diag);
/* The file `checkpoint` of the directory; it lives in the arena.
 * Errors: TALLY_E_NOT_FOUND, TALLY_E_MALFORMED, TALLY_E_TOO_LARGE, TALLY_E_IO,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err export_checkpoint_read(const char *directory,
                                                      struct arena *arena,
                                                      struct export_checkpoint *ret_checkpoint,
                                                      struct tally_diag *diag);

#endif
