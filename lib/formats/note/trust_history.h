/* trust_history - The lines of a trust file that describe former members and recoveries.
 *
 * They are comments to other programs. In the order of the log, `# tally-former` lines give
 * each earlier policy and the records for which it is valid, and `# tally-recovery` lines give
 * each disaster recovery. docs/spec/formats.md defines them. Thread-safe. */
#ifndef NOTE_TRUST_HISTORY_H
#define NOTE_TRUST_HISTORY_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/bytes.h"
#include "formats/note/trust.h"

/* The end of a policy's validity, or the point from which a recovery continued. */
struct trust_end {
    uint64_t records; /* the valid records have a smaller index */
    uint64_t time_ms; /* and no later time */
};

/* Is this one of the history's lines? */
bool trust_history_line(struct bytes line);
/* Copy the history's lines from the text of a trust file. *ret_recovery is the last recovery,
 * or zeros. Errors: TALLY_E_MALFORMED (the diag names the line). */
TALLY_NODISCARD enum tally_err trust_history_read(struct bytes text,
                                                  struct bytes_writer *writer,
                                                  struct trust_end *ret_recovery,
                                                  struct tally_diag *diag);

/* Does the history describe any former members? */
bool trust_history_has_members(struct bytes history);

/* Does it list this recovery? */
bool trust_history_has_recovery(struct bytes history, struct trust_end from);

/* What the recoveries after some time have left of the records that existed then. */
struct trust_kept {
    uint64_t records;    /* the fewest that one of them kept; UINT64_MAX if there is none */
    bool lists_recovery; /* the history has a recovery at exactly that time */
};
struct trust_kept trust_history_kept_since(struct bytes history, uint64_t time_ms);

/* Record that the policy of the trust file `before` ended, unless `after` has the same one. */
void trust_history_put_change(struct bytes_writer *writer, struct bytes before,
                              struct bytes after, struct trust_end end);
/* Record a recovery. It also ends every earlier policy at `from.records`. */
void trust_history_put_recovery(struct bytes_writer *writer, struct trust_end from);

/* A former policy that accepts a checkpoint. */
struct trust_former {
    struct trust trust;
    struct trust_checkpoint found; /* borrows from the note */
    struct trust_end end;
    bool recovered;        /* a recovery ended it, so records from `end` on were lost */
    uint64_t recovered_ms; /* time of the last recovery before the policy began, or 0 */
};
/* Find the newest former policy that accepts the checkpoint, as trust_check_members() does.
 * `history` is what trust_history_read() or the functions above wrote. Errors:
 * TALLY_E_NOT_FOUND, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err trust_history_find(struct bytes history, struct bytes note,
                                                  struct trust_former *ret_former);

#endif
