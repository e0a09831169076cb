/* note - Parses, verifies and writes signed notes (C2SP signed-note).
 *
 * A note consists of a text, a blank line and signature lines. A parsed note borrows from its
 * input. Nothing allocates; thread-safe. */
#ifndef NOTE_NOTE_H
#define NOTE_NOTE_H

#include "base/bytes.h"
#include "base/limits.h"
#include "crypto/vkey.h"
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

/* One signature line. */
struct note_line {
    struct bytes name;   /* a valid key name */
    struct bytes base64; /* checked: u32 key id || signature */
    uint32_t key_id;
    size_t signature_size; /* bytes after the key id, at least 1 */
};

struct note {
    struct bytes text; /* what is signed; ends with a newline, without the blank line */
    uint32_t lines_count;
    struct note_line lines[LIMIT_NOTE_SIGNATURES];
};

/* Split a note at its last blank line and check the form of its signature lines. No
 * signature is verified: the text means nothing before note_verify() or
 * cosignature_find() says OK for a trusted key.
 *
 *   TALLY_E_TOO_LARGE  more than LIMIT_NOTE_SIZE bytes or LIMIT_NOTE_SIGNATURES lines
 *   TALLY_E_MALFORMED  not a note */
TALLY_NODISCARD enum tally_err note_parse(const void *data, size_t size, struct note *ret_note,
                                          struct tally_diag *diag);

/* Check the form of one signature line, given without its newline. The result borrows from
 * it. */
bool note_line_parse(struct bytes line, struct note_line *ret_line);

/* Does the line have this key's name and id? The signature is not verified. */
bool note_line_by(const struct note_line *line, const struct vkey *vkey);

/* Decode the signature, without its key id, into `ret_signature` if it has exactly `size`
 * bytes; false otherwise. */
bool note_line_signature(const struct note_line *line, void *ret_signature, size_t size);

/* Did this key (VKEY_ED25519) sign the note? Every line by its name and id must verify.
 *
 *   TALLY_OK           yes
 *   TALLY_E_NOT_FOUND  no line has its name and id
 *   TALLY_E_SIGNATURE  a line has, and does not verify: reject the note */
TALLY_NODISCARD enum tally_err note_verify(const struct note *note, const struct vkey *vkey);

/* Write a note: call note_put_text() once, then add each line. `text` must end with a newline.
 * The writer's `bad` flag is set if it overflows. */
void note_put_text(struct bytes_writer *writer, struct bytes text);
/* Add the line `name base64(id || signature)` for a ready signature of `size` bytes, at
 * most 72: an Ed25519 signature or a cosignature. */
void note_put_line(struct bytes_writer *writer, const struct vkey *vkey, const void *signature,
                   size_t size);
/* Write a parsed note again, with that line last and in place of any earlier line by the
 * key. */
void note_put_cosigned(struct bytes_writer *writer, const struct note *note,
                       const struct vkey *vkey, const void *signature, size_t size);

#endif
