/* mode_lines - Reads and edits the lines of an enforcement file, which may be invalid.
 *
 * The module has no clock and no I/O. Times are in milliseconds since 1970. Thread-safe. */
#ifndef ENFORCEMENT_MODE_LINES_H
#define ENFORCEMENT_MODE_LINES_H

#include "gate/enforcement/schedule.h"

/* The lines that count. Of several valid lines of one kind, that is the strictest, and then the
 * one that ends last. A temporary mode that has ended counts only if there is no other. */
struct mode_lines {
    struct schedule_line permanent, temporary;
    bool foreign; /* the text names no mode, and has too much else to be a mistyped line */
};

struct mode_lines mode_lines_read(struct bytes content, uint64_t now_ms);

/* Writes a valid file with exactly the modes of `wanted` into SCHEDULE_SIZE_MAX bytes at `to`.
 * It keeps the comments of `content` and the lines that are still wanted, and turns invalid
 * lines into comments. Returns false if the result does not fit. */
bool mode_lines_write(struct bytes content, const struct mode_lines *wanted, uint8_t *to,
                      size_t *ret_size);

#endif
