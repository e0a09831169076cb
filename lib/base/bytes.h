/* base/bytes - Bounds-checked big-endian readers and writers for byte strings.
 *
 * A reader or writer that runs past its end sets `bad` permanently. Every later call does
 * nothing (a read returns zeros), so the caller checks once, at the end. The small functions
 * are inline because all stored data passes through them. Nothing here allocates. Thread-safe:
 * no shared state. */
#ifndef BASE_BYTES_H
#define BASE_BYTES_H

#include <endian.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* A borrowed byte string. `data` may be NULL when `size` is 0. */
struct bytes {
    const uint8_t *data;
    size_t size;
};

struct bytes_reader {
    const uint8_t *data;
    size_t size; /* bytes in all */
    size_t at;   /* bytes consumed, <= size */
    bool bad;    /* a read went past the end */
};

struct bytes_writer {
    uint8_t *data;
    size_t size; /* capacity in bytes */
    size_t at;   /* bytes written, <= size */
    bool bad;    /* a write did not fit */
};

static inline struct bytes bytes_of(const void *data, size_t size)
{
    return (struct bytes){(const uint8_t *)data, size};
}

/* The bytes of a string; empty for NULL. */
static inline struct bytes text_bytes(const char *text)
{
    return text == NULL ? bytes_of("", 0) : bytes_of(text, strlen(text));
}

static inline bool bytes_equal(struct bytes a, struct bytes b)
{
    return a.size == b.size && (a.size == 0 || memcmp(a.data, b.data, a.size) == 0);
}
static inline bool bytes_begin_with(struct bytes bytes, struct bytes prefix)
{
    return bytes.size >= prefix.size && bytes_equal(bytes_of(bytes.data, prefix.size), prefix);
}
int bytes_compare(struct bytes a, struct bytes b); /* as memcmp; a prefix sorts first */
/* Do the bytes contain this string? */
bool bytes_contain(struct bytes bytes, const char *text);
/* If *rest begins with `prefix`, advance it past the prefix and return true. */
bool bytes_skip(struct bytes *rest, struct bytes prefix);

static inline struct bytes_reader bytes_reader(const void *data, size_t size)
{
    return (struct bytes_reader){.data = (const uint8_t *)data, .size = size};
}

/* The next `size` bytes in place, borrowed from the input; NULL when they are not there. */
static inline const uint8_t *bytes_get(struct bytes_reader *reader, size_t size)
{
    const uint8_t *from;

    if (reader->bad || size > reader->size - reader->at) {
        reader->bad = true;
        return NULL;
    }
    /* No arithmetic on NULL. */
    from = reader->at == 0 ? reader->data : reader->data + reader->at;
    reader->at += size;
    return from;
}

/* A number of `size` bytes, at most 8. */
static inline uint64_t bytes_get_number(struct bytes_reader *reader, size_t size)
{
    const uint8_t *from = bytes_get(reader, size);
    uint64_t encoded = 0;

    if (reader->bad) return 0;
    memcpy((uint8_t *)&encoded + sizeof encoded - size, from, size);
    return be64toh(encoded);
}
static inline uint8_t bytes_get_u8(struct bytes_reader *reader)
{
    return (uint8_t)bytes_get_number(reader, 1);
}
static inline uint16_t bytes_get_u16(struct bytes_reader *reader)
{
    return (uint16_t)bytes_get_number(reader, 2);
}
static inline uint32_t bytes_get_u32(struct bytes_reader *reader)
{
    return (uint32_t)bytes_get_number(reader, 4);
}
static inline uint64_t bytes_get_u64(struct bytes_reader *reader)
{
    return bytes_get_number(reader, 8);
}
/* Copy the next `size` bytes to `to`; zeros when they are not there. */
void bytes_get_copy(struct bytes_reader *reader, void *to, size_t size);
/* A byte string that is prefixed with its size in `number_size` bytes; empty if it is cut. */
struct bytes bytes_get_sized(struct bytes_reader *reader, size_t number_size);
/* Did every read succeed, and was all input consumed? */
bool bytes_reader_done(const struct bytes_reader *reader);

static inline struct bytes_writer bytes_writer(void *data, size_t size)
{
    return (struct bytes_writer){.data = (uint8_t *)data, .size = size};
}

static inline void bytes_put(struct bytes_writer *writer, const void *data, size_t size)
{
    if (writer->bad || size > writer->size - writer->at) {
        writer->bad = true;
        return;
    }
    if (size > 0) memcpy(writer->data + writer->at, data, size);
    writer->at += size;
}

/* Without its NUL. */
static inline void bytes_put_text(struct bytes_writer *writer, const char *text)
{
    bytes_put(writer, text, strlen(text));
}

/* A number in `size` bytes, at most 8. */
static inline void bytes_put_number(struct bytes_writer *writer, uint64_t value, size_t size)
{
    const uint64_t encoded = htobe64(value);

    bytes_put(writer, (const uint8_t *)&encoded + sizeof encoded - size, size);
}
/* The counterpart of bytes_get_sized(). The size must fit into `number_size` bytes. */
void bytes_put_sized(struct bytes_writer *writer, struct bytes bytes, size_t number_size);
static inline void bytes_put_u8(struct bytes_writer *writer, uint8_t value)
{
    bytes_put_number(writer, value, 1);
}
static inline void bytes_put_u16(struct bytes_writer *writer, uint16_t value)
{
    bytes_put_number(writer, value, 2);
}
static inline void bytes_put_u32(struct bytes_writer *writer, uint32_t value)
{
    bytes_put_number(writer, value, 4);
}
static inline void bytes_put_u64(struct bytes_writer *writer, uint64_t value)
{
    bytes_put_number(writer, value, 8);
}

/* Read a little-endian number of `size` <= 8 bytes, as third-party formats use. */
static inline uint64_t bytes_little(const uint8_t *at, size_t size)
{
    uint64_t value = 0;

    for (size_t i = size; i-- > 0;) value = value << 8 | at[i];
    return value;
}

/* Lower-case hexadecimal with a NUL; `to` holds 2 * size + 1 characters. */
void bytes_hex(const void *data, size_t size, char *to);
/* Exactly `size` bytes from exactly 2 * size lower-case digits; false otherwise. */
bool bytes_unhex(const char *hex, size_t hex_size, void *to, size_t size);
/* Is it valid UTF-8 (RFC 3629: no surrogates, no overlong forms) without NUL? */
bool bytes_utf8(const void *data, size_t size);

#endif
