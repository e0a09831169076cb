/* texts - Decides by its path whether a registration stores a file of a model as text.
 *
 * Any name can hold a prompt, so a file is stored unless it is known to be something else.
 * docs/reference/documents.md lists the names. Thread-safe: no shared state. */
#ifndef ARTIFACT_TEXTS_H
#define ARTIFACT_TEXTS_H

#include <stdbool.h>
#include <stdint.h>

enum { TEXTS_FILE_MAX = 256 * 1024, TEXTS_TOTAL_MAX = 4 * 1024 * 1024 }; /* bytes */

/* Files are stored in the order of the first four, until the total is reached. */
enum text_rank {
    TEXT_PROMPT,
    TEXT_SETTINGS,
    TEXT_OTHER, /* such as code */
    TEXT_DOCUMENTATION,
    TEXT_BINARY,   /* weights, an image or an archive */
    TEXT_LEFT_OUT, /* a vocabulary, data, a log, a checkpoint or a hidden file */
};
enum text_rank texts_rank(const char *path);
/* Is it the customary name of a file for credentials? Its content may be a bare password, which
 * base/text/leak.h cannot tell from any other word. */
bool texts_holds_credentials(const char *path);

/* The largest size, in bytes, at which the file is stored. */
uint64_t texts_size_max(const char *path);

#endif
