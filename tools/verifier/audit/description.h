/* description - What a user must know about an exported log to choose a period.
 *
 * Only the checkpoint is verified. The times and the environments come from records that were
 * not audited, so they may fill a form, but must not be presented as facts. */
#ifndef AUDIT_DESCRIPTION_H
#define AUDIT_DESCRIPTION_H

#include "auditor/log/source/source.h"

/* Prints {"records", "first_ms", "last_ms", "environments"}. It reads no record of a log that
 * has more than `records_max`, and skips those that it cannot read, which the audit will
 * report. A time is 0 if no record was read. Errors, reported: those of source_open_directory()
 * and source_require_witnessed(). */
TALLY_NODISCARD enum tally_err description_print(struct output *output,
                                                 const struct source_options *options,
                                                 uint64_t records_max);

#endif
