/* folder_differences - Reports the files in which a directory differs from a recorded
 * artifact. */
#ifndef OUTPUT_FOLDER_DIFFERENCES_H
#define OUTPUT_FOLDER_DIFFERENCES_H

#include <tally/manifest.h>

#include "formats/event/event.h"
#include "output/output.h"

/* Prints a note for each of the first 20 files that differ between `manifest` and `recorded`,
 * the artifact in the record. `receipt` is the path of the receipt; the recorded file list
 * (file_list.h) is read from that path with ".files" appended. */
void folder_differences(struct output *output, const char *receipt,
                        const struct event_artifact *recorded,
                        const struct tally_manifest *manifest);

#endif
