#include "base/text/lines.h"

#include <string.h>

#include "base/fail.h"
#include "base/text/encoding.h"

bool lines_take(struct bytes *rest, struct bytes *ret_line)
{
    const uint8_t *end = rest->size > 0 ? memchr(rest->data, '\n', rest->size) : NULL;

    if (end == NULL) return false;
    const size_t size = (size_t)(end - rest->data);
    *ret_line = bytes_of(rest->data, size);
    *rest = bytes_of(rest->data + size + 1, rest->size - size - 1);
    return true;
}

/* The parsers report other invalid bytes, or ignore them in comments. Zeros alone are the trace
 * of a crash, which saving the file again does not repair. */
static bool begins_unreadably(struct bytes text)
{
    if (text.size < 2 || memcmp(text.data, "\0\0\0\0", text.size < 4 ? text.size : 4) == 0)
        return false;
    return text.data[0] == 0xff || memchr(text.data, 0, 2) != nullptr;
}

enum tally_err lines_utf8(struct bytes *text, struct tally_diag *diag)
{
    if (encoding_of_mark(*text) != nullptr)
        return fail(diag, TALLY_E_MALFORMED, "the text is encoded as UTF-16; save it as UTF-8");
    if (begins_unreadably(*text))
        return fail(diag, TALLY_E_MALFORMED, "the text is not UTF-8; save it as UTF-8");
    (void)bytes_skip(text, text_bytes("\xef\xbb\xbf"));
    return TALLY_OK;
}

/* The size without the characters of `spaces` at the end. */
static size_t trimmed(const uint8_t *data, size_t size, const char *spaces)
{
    while (size > 0 && data[size - 1] != 0 && strchr(spaces, data[size - 1]) != NULL) size--;
    return size;
}

enum tally_err lines_tidy(uint8_t *data, size_t *size, bool close, struct tally_diag *diag)
{
    struct bytes text = bytes_of(data, *size);
    size_t at = 0;

    if (lines_utf8(&text, diag) != TALLY_OK) return TALLY_E_MALFORMED;
    for (struct bytes line; lines_take(&text, &line);) {
        memmove(data + at, line.data, line.size);
        at = trimmed(data, at + line.size, " \t\r");
        data[at++] = '\n';
    }
    if (text.size > 0) memmove(data + at, text.data, text.size);
    at += text.size;
    *size = trimmed(data, at, " \t\r\n");
    if (*size > 0 && (close || memchr(data + *size, '\n', at - *size) != NULL))
        data[(*size)++] = '\n';
    return TALLY_OK;
}

/* Is the data, between its NULs, valid UTF-8 that is not all ASCII? Hashes and signatures never
 * are. */
static bool is_converted(struct bytes data)
{
    bool beyond = false;

    for (size_t at = 0, end; at < data.size; at = end + 1) {
        for (end = at; end < data.size && data.data[end] != 0; end++)
            beyond = beyond || data.data[end] >= 0x80;
        if (!bytes_utf8(data.data + at, end - at)) return false;
    }
    return beyond;
}

const char *lines_spoiled(struct bytes data)
{
    struct bytes line, rest = data;
    size_t lines = 0, windows = 0;
    const bool mark = data.size >= 3 && memcmp(data.data, "\xef\xbb\xbf", 3) == 0;

    for (; lines_take(&rest, &line); lines++)
        windows += line.size > 0 && line.data[line.size - 1] == '\r' ? 1 : 0;
    return mark || (lines > 0 && (windows == lines || rest.size == 0)) || is_converted(data)
               ? "; the file seems to have been altered by a text-mode transfer or an editor, "
                 "so copy it again in binary mode"
               : "";
}
