/* trust_text - Reads and writes the lines and words of trust files. Internal to this folder.
 *
 * Results point into the text. Nothing here allocates. Thread-safe. */
#ifndef NOTE_TRUST_TEXT_H
#define NOTE_TRUST_TEXT_H

#include "base/bytes.h"
#include "crypto/vkey.h"

/* As lines_take(), but the last line may lack its newline. */
bool trust_take_line(struct bytes *rest, struct bytes *ret_line);
/* Cut the next word, with the spaces and tabs before it. It is empty at the end of the line. */
struct bytes trust_take_word(struct bytes *line);

/* Append formatted text. More than 1,023 bytes at once set writer->bad. */
void trust_printf(struct bytes_writer *writer, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Append `line` and a newline. */
void trust_put_line(struct bytes_writer *writer, struct bytes line);
/* Append a space and the key, and then a space and `url` unless that is "". */
void trust_put_key(struct bytes_writer *writer, const struct vkey *key, const char *url);

#endif
