/* canon_reference - A reference implementation of the canonical encoding rule (see "Encoding"
 * in the format specification): parse, encode again and compare all bytes. protobuf-c parses
 * and encodes; the conditions that it does not check are checked separately. */
#ifndef SUPPORT_CANON_REFERENCE_H
#define SUPPORT_CANON_REFERENCE_H

#include <protobuf-c/protobuf-c.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/bytes.h"

/* TALLY_OK: the bytes are canonical; TALLY_E_MALFORMED: they are not; TALLY_E_TOO_LARGE:
 * protobuf-c wants more memory for them than canon_unpack may take. */
enum tally_err canon_reference(const ProtobufCMessageDescriptor *descriptor, struct bytes bytes,
                               struct arena *arena);
/* canon_unpack and the reference agree on the bytes, and what was read is written as them: a
 * wrong program otherwise. Returns whether they are canonical. */
bool canon_reference_agrees(const ProtobufCMessageDescriptor *descriptor, struct bytes bytes,
                            struct arena *arena);

#endif
