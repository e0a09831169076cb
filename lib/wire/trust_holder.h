/* trust_holder - A cache of the last valid content of each trust file of the process.
 *
 * Whoever reads a trust file again while the process runs does so here. Connections, gates, the
 * server and the metrics therefore agree, and none of them returns to older content, whose keys
 * may have been removed. A content is valid if trust_chain_open() accepts it. Thread-safe. */
#ifndef WIRE_TRUST_HOLDER_H
#define WIRE_TRUST_HOLDER_H

#include <tally/err.h>

#include "base/arena.h"
#include "base/buffer.h"

/* Reads the file, and replaces *content with the last valid content of this path, also after an
 * error. If there is none, *content stays as it is. It may be NULL, and the caller releases it.
 * The address changes only when the file does. The text is as after lines_tidy().
 *
 * A pipe is read only if *content is NULL, and is not cached, because its path can be reused.
 *
 * Errors, which name the file and say why it is unusable now: those of file_read_input(),
 * lines_tidy() and trust_chain_open(). */
enum tally_err trust_holder_read(const char *path, struct buffer **content,
                                 struct tally_diag *diag);

/* Drops the content of a path that now serves another purpose. Readers keep what they hold. */
void trust_holder_forget(const char *path);

/* Copies the last valid content to the arena, after reading the file. If the path never had
 * one, the result is the invalid text, so that whoever parses it can name the fault. Errors,
 * only in that case: those of disk_read_trust(). */
TALLY_NODISCARD enum tally_err trust_holder_copy(const char *path, struct arena *arena,
                                                 struct bytes *ret_text,
                                                 struct tally_diag *diag);

#endif
