/* schedule - The content of an enforcement file, and the mode that follows from it.
 *
 * docs/reference/enforcement.md has the format. The module has no clock and no I/O. Times are
 * in milliseconds since 1970. Thread-safe. */
#ifndef ENFORCEMENT_SCHEDULE_H
#define ENFORCEMENT_SCHEDULE_H

#include <tally/enforcement.h>

#include "base/bytes.h"

enum { SCHEDULE_SIZE_MAX = 64 * 1024 }; /* of a file, in bytes */

struct schedule {
    enum tally_enforcement permanent, temporary;
    uint64_t until_ms; /* the end of `temporary`; 0: there is none */
};

struct schedule_line {
    bool has_mode; /* false for an empty line or a comment */
    enum tally_enforcement mode;
    uint64_t until_ms; /* 0: the mode is permanent */
};

/* Returns false if `name` is not that of a mode. */
bool schedule_parse_mode(const char *name, enum tally_enforcement *ret_mode);
/* Parses a line without its newline. Returns NULL, or else static text that says what is wrong
 * and continues "line 3 ". */
const char *schedule_parse_line(struct bytes line, struct schedule_line *ret_line);

/* Applies a file's content to the schedule of a gate that started in the mode `start`. After an
 * error the schedule is unchanged. Errors: TALLY_E_NOT_FOUND (the file names no mode),
 * TALLY_E_MALFORMED. */
TALLY_NODISCARD enum tally_err schedule_read(struct schedule *schedule,
                                             enum tally_enforcement start, struct bytes content,
                                             struct tally_diag *diag);
/* Applies the loss of the file: from now on, no mode is more tolerant than the present one, or
 * than `start`. */
void schedule_lose(struct schedule *schedule, enum tally_enforcement start, uint64_t now_ms);
/* Applies a file that is invalid or unreadable. That is a loss, except that a temporary
 * fail-open lasts until its end, so that a mistake during an outage stops no model. */
void schedule_fault(struct schedule *schedule, enum tally_enforcement start, uint64_t now_ms);

enum tally_enforcement schedule_mode(const struct schedule *schedule, uint64_t now_ms);

#endif
