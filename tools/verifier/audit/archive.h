/* archive - Reads the zip file of an exported log, which any program may have made.
 *
 * The page chooses the entries and limits their sizes. No name of an entry becomes a path here.
 * Errors, reported: TALLY_E_MALFORMED, TALLY_E_IO. */
#ifndef AUDIT_ARCHIVE_H
#define AUDIT_ARCHIVE_H

#include "output/output.h"

/* Prints {"entries": [{"name", "size"}]}. A name that is not UTF-8 is null. */
TALLY_NODISCARD enum tally_err archive_list(struct output *output, const char *path);
/* Creates `folder`, with a file for each position in that list, which is also the file's name.
 * The positions are decimal, ascend, and end with NULL. */
TALLY_NODISCARD enum tally_err archive_extract(struct output *output, const char *path,
                                               const char *folder, char **positions);

#endif
