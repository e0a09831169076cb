/* lines - Splits text into lines, and normalises text files that editors have saved.
 *
 * Thread-safe. */
#ifndef TEXT_LINES_H
#define TEXT_LINES_H

#include "base/bytes.h"
#include <stdbool.h>
#include <tally/err.h>

/* Cut the next line, without its newline, from the front of *rest. False, with nothing
 * changed, when no newline is left. */
bool lines_take(struct bytes *rest, struct bytes *ret_line);

/* Skip a UTF-8 byte order mark. Errors: TALLY_E_MALFORMED if the text begins with another
 * mark or as UTF-16 and UTF-32 do without one. The diag has the remedy. */
TALLY_NODISCARD enum tally_err lines_utf8(struct bytes *text, struct tally_diag *diag);
/* As lines_utf8(), and in place also remove CR before LF, trailing spaces and tabs, and empty
 * lines at the end. Use it only for formats without significant trailing spaces. With `close`,
 * a missing final newline is added, and `data` must have space for it. Do not set `close` if
 * truncation could change the text's meaning. */
TALLY_NODISCARD enum tally_err lines_tidy(uint8_t *data, size_t *size, bool close,
                                          struct tally_diag *diag);
/* Return a static hint to append to a decoding error if binary data seems to have been altered
 * by an editor or a text-mode transfer, and otherwise "". */
const char *lines_spoiled(struct bytes data);

#endif
