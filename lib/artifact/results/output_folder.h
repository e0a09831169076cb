/* output_folder - Finds the result files in the output folder of an evaluation tool.
 *
 * Files are recognised by their names, so that a damaged or unfinished result is found too and
 * an older one is not taken in its place. Thread-safe: no shared state. */
#ifndef RESULTS_OUTPUT_FOLDER_H
#define RESULTS_OUTPUT_FOLDER_H

#include <stdint.h>
#include <tally/err.h>

#include "base/os/disk.h"

enum { OUTPUT_FOLDER_SHOWN = 3 };

struct output_folder {
    uint32_t count; /* of all result files */
    /* The first `count` are set, in descending order of their file names. The names of one
     * tool contain the time of the run, so its newest file comes first. */
    char paths[OUTPUT_FOLDER_SHOWN][DISK_PATH_MAX];
};

/* Search `folder` and its subfolders, except hidden ones. Errors, with the cause in the diag:
 * TALLY_E_IO, TALLY_E_TOO_LARGE. */
TALLY_NODISCARD enum tally_err output_folder_search(const char *folder,
                                                    struct output_folder *ret_found,
                                                    struct tally_diag *diag);

#endif
