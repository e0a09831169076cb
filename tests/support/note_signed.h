/* note_signed - Adds signature lines to notes in tests. */
#ifndef SUPPORT_NOTE_SIGNED_H
#define SUPPORT_NOTE_SIGNED_H

#include "formats/note/note.h"

/* Sign `text` and add the line. `vkey` is of type VKEY_ED25519 and belongs to `key`. */
static inline void note_put_signed(struct bytes_writer *writer, const struct vkey *vkey,
                                   const struct sign_key *key, struct bytes text)
{
    uint8_t signature[SIGN_SIGNATURE_BYTES];

    sign_detached(key, text.data, text.size, signature);
    note_put_line(writer, vkey, signature, sizeof signature);
}

#endif
