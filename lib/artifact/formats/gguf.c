#include "artifact/formats/gguf.h"

#include <stdckdint.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/window.h"
#include "base/text/text.h"

enum {
    DIMENSIONS_MAX = 8,
    ALIGNMENT = 32,
    KEY_SIZE = 64,
    NAME_SIZE_MAX = 1024,
    TYPE_Q2_0 = 42,
};

/* Tensor types, indexed by GGUF type number: `bytes` bytes hold `block` elements. A type with
 * `bytes` 0 is unknown. Types from TYPE_Q2_0 on serve only to detect truncation: a visitor
 * gets no size for them, because that would change weight digests that ledgers already hold
 * (docs/spec/formats.md). */
static const struct number {
    uint16_t block, bytes;
    bool whole; /* not quantised */
} numbers[] = {
    {1, 4, true},      {1, 2, true},      {32, 18, false},   {32, 20, false},
    {1, 0, false},     {1, 0, false},     {32, 22, false},   {32, 24, false},
    {32, 34, false},   {32, 36, false},   {256, 84, false},  {256, 110, false},
    {256, 144, false}, {256, 176, false}, {256, 210, false}, {256, 292, false},
    {256, 66, false},  {256, 74, false},  {256, 98, false},  {256, 50, false},
    {32, 18, false},   {256, 110, false}, {256, 82, false},  {256, 136, false},
    {1, 1, true},      {1, 2, true},      {1, 4, true},      {1, 8, true},
    {1, 8, true},      {256, 56, false},  {1, 2, true},      {1, 0, false},
    {1, 0, false},     {1, 0, false},     {256, 54, false},  {256, 66, false},
    {1, 0, false},     {1, 0, false},     {1, 0, false},     {32, 17, false},
    {64, 36, false},   {128, 18, false},  {64, 18, false},
};

/* Sizes of values; text and list have none. */
enum { VALUE_TEXT = 8, VALUE_LIST = 9, VALUES = 13 };
static const uint8_t value_sizes[VALUES] = {1, 1, 2, 2, 4, 4, 4, 1, 0, 0, 8, 8, 8};

struct reading {
    struct window file;
    uint32_t width;                     /* of counts and sizes: 4 bytes in version 1 */
    bool big;                           /* the most significant byte comes first */
    const struct gguf_visitor *visitor; /* if there is one, `file` only has the position */
    struct gguf_view view;
    uint64_t alignment;
    /* These offsets are relative to the data section. */
    uint64_t data_end; /* the file cannot end earlier, whatever sizes the newer types have */
    struct placement {
        uint64_t at, size, type; /* the size is 0 if it is unknown */
        bool exists;
    } last;                  /* the tensor with the highest offset */
    bool newer_types_differ; /* the offsets contradict the table */
};

/* Copy the next bytes, or skip them if `to` is NULL. */
static bool take(struct reading *reading, uint8_t *to, uint64_t size)
{
    const struct gguf_visitor *visitor = reading->visitor;

    if (visitor != NULL)
        return window_pass(&reading->file, size) &&
               visitor->take(visitor->tensors.context, to, size);
    if (to == NULL) return window_pass(&reading->file, size);
    for (uint64_t i = 0; i < size; i++) {
        const int byte = window_byte(&reading->file);

        if (byte < 0) return false;
        to[i] = (uint8_t)byte;
    }
    return true;
}

static bool take_number(struct reading *reading, uint32_t width, uint64_t *ret_value)
{
    uint8_t encoded[8] = {0};

    if (!take(reading, encoded, width)) return false;
    *ret_value = bytes_little(encoded, sizeof encoded);
    if (reading->big) *ret_value = __builtin_bswap64(*ret_value) >> (64 - 8 * width);
    return true;
}

/* Read a string and keep its first bytes. */
static bool take_text(struct reading *reading, char *to, size_t to_size)
{
    uint64_t size = 0;

    if (!take_number(reading, reading->width, &size) ||
        size > reading->file.size - reading->file.at)
        return false;
    if (to_size == 0) return take(reading, NULL, size);
    const size_t kept = (size_t)min_u64(size, to_size - 1);

    to[kept] = '\0';
    return take(reading, (uint8_t *)to, kept) && take(reading, NULL, size - kept);
}

/* Skip a value, or a list of values that are not lists themselves. */
static bool pass_value(struct reading *reading, uint64_t type)
{
    uint64_t count = 1;

    if (type == VALUE_LIST &&
        (!take_number(reading, 4, &type) || !take_number(reading, reading->width, &count)))
        return false;
    if (type >= VALUES) return false;
    if (value_sizes[type] > 0)
        return count <= reading->file.size && take(reading, NULL, count * value_sizes[type]);
    for (uint64_t i = 0; i < count; i++)
        if (type != VALUE_TEXT || !take_text(reading, NULL, 0)) return false;
    return true;
}

static bool take_value(struct reading *reading, const char *key)
{
    uint64_t type = 0;

    if (!take_number(reading, 4, &type)) return false;
    if (type == VALUE_TEXT && strcmp(key, "general.type") == 0)
        return take_text(reading, reading->view.type, GGUF_TEXT_SIZE);
    if (text_begins(key, "adapter.") && reading->view.type[0] == '\0')
        (void)snprintf(reading->view.type, GGUF_TEXT_SIZE, "adapter");
    if (type < VALUES && value_sizes[type] == 4 && strcmp(key, "general.alignment") == 0)
        return take_number(reading, 4, &reading->alignment) && reading->alignment > 0;
    return pass_value(reading, type);
}

static bool take_pair(struct reading *reading)
{
    const struct gguf_visitor *visitor = reading->visitor;
    char key[KEY_SIZE];

    if (visitor != NULL) visitor->begin_pair(visitor->tensors.context);
    if (!take_text(reading, key, sizeof key) || !take_value(reading, key)) return false;
    if (visitor != NULL) visitor->end_pair(visitor->tensors.context, key);
    return true;
}

/* Types that safetensors also has get its names, so that both formats describe them alike. */
static void visit(const struct reading *reading, struct tensor_entry entry, uint64_t type)
{
    static const char *const names[] = {
        [0] = "F32",  [1] = "F16",  [24] = "I8",  [25] = "I16",
        [26] = "I32", [27] = "I64", [28] = "F64", [30] = "BF16"};
    char numbered[32];
    const char *name = type < COUNT(names) ? names[type] : NULL;

    if (name == NULL)
        (void)snprintf(numbered, sizeof numbered, "GGML_%llu", (unsigned long long)type);
    entry.dtype = text_bytes(name == NULL ? numbered : name);
    reading->visitor->tensors.visit(reading->visitor->tensors.context, &entry);
}

/* Forks of llama.cpp have given the newest numbers to types of other sizes. Such a file is
 * recognised by a tensor that would overlap the next one. */
static bool place_tensor(struct reading *reading, uint64_t type, uint64_t at, uint64_t size)
{
    uint64_t end = 0;

    if (ckd_add(&end, at, size == 0 ? 1 : size)) return false;
    if (type >= TYPE_Q2_0) end = at + 1;
    if (end > reading->data_end) reading->data_end = end;
    if (at < reading->last.at) return true;
    if (reading->last.type >= TYPE_Q2_0 && at - reading->last.at < reading->last.size)
        reading->newer_types_differ = true;
    reading->last = (struct placement){at, size, type, true};
    return true;
}

static bool take_tensor(struct reading *reading)
{
    uint64_t dimensions = 0, count = 1, type = 0, at = 0, size = 0;
    const uint64_t name_at = reading->file.at + reading->width;
    char name[NAME_SIZE_MAX + 1];
    struct tensor_entry entry = {0};

    if (!take_text(reading, name, sizeof name)) return false;
    entry.name = bytes_of(name, (size_t)(reading->file.at - name_at));
    if (!take_number(reading, 4, &dimensions) || dimensions > DIMENSIONS_MAX) return false;
    entry.rank = (uint32_t)dimensions;
    for (uint32_t i = entry.rank; i-- > 0;) /* GGUF lists the innermost dimension first */
        if (!take_number(reading, reading->width, &entry.shape[i]) ||
            ckd_mul(&count, count, entry.shape[i]))
            return false;
    if (!take_number(reading, 4, &type) || !take_number(reading, 8, &at)) return false;
    const bool known = type < COUNT(numbers) && numbers[type].bytes > 0;

    if (known && ckd_mul(&size, count / numbers[type].block, (uint64_t)numbers[type].bytes))
        return false;
    if (count > 0 && !place_tensor(reading, type, at, size)) return false;
    if (!known || !numbers[type].whole) reading->view.quantised = true;
    reading->view.parameters += count;
    if (reading->visitor == NULL) return true;
    if (entry.name.size > NAME_SIZE_MAX) return false;
    entry.at = at;
    entry.size_unknown = (!known || type >= TYPE_Q2_0) && count > 0;
    entry.size = entry.size_unknown ? 0 : size;
    visit(reading, entry, type);
    return true;
}

bool gguf_magic(const uint8_t *start)
{
    return memcmp(start, "GGUF", 4) == 0;
}

static bool take_header(struct reading *reading)
{
    uint64_t version = 0, tensors = 0, pairs = 0;

    if (!take(reading, NULL, 4) || !take_number(reading, 4, &version)) return false;
    reading->big = (version & 0xffff) == 0; /* the same test as in llama.cpp */
    if (reading->big) version = __builtin_bswap32((uint32_t)version);
    if (version < 1 || version > 3) return false;
    reading->width = version == 1 ? 4 : 8;
    if (!take_number(reading, reading->width, &tensors) ||
        !take_number(reading, reading->width, &pairs))
        return false;
    for (uint64_t i = 0; i < pairs; i++)
        if (!take_pair(reading)) return false;
    for (uint64_t i = 0; i < tensors; i++)
        if (!take_tensor(reading)) return false;
    reading->view.tensors = tensors;
    return true;
}

static enum tally_err parse(int fd, uint64_t size, const struct gguf_visitor *visitor,
                            struct gguf_view *ret_view, struct tally_diag *diag)
{
    struct reading reading = {
        .file = {.fd = fd, .size = size}, .visitor = visitor, .alignment = ALIGNMENT};

    if (!take_header(&reading))
        return fail(
            diag, TALLY_E_MALFORMED,
            reading.file.at >= size
                ? "the file is truncated inside its GGUF header"
                : "the file has no valid GGUF header (versions 1 to 3), or is truncated");
    const uint64_t at =
        (reading.file.at + reading.alignment - 1) / reading.alignment * reading.alignment;

    if (reading.last.type >= TYPE_Q2_0 && reading.newer_types_differ) reading.last.size = 0;
    reading.data_end = max_u64(reading.data_end, reading.last.at + reading.last.size);
    if (reading.data_end > 0 && (at > size || reading.data_end > size - at))
        return fail(diag, TALLY_E_MALFORMED,
                    "the file is truncated: its tensors need %llu bytes after offset %llu, "
                    "but its size is %llu",
                    (unsigned long long)reading.data_end, (unsigned long long)at,
                    (unsigned long long)size);
    *ret_view = reading.view;
    ret_view->data_at = at;
    ret_view->end_unchecked = reading.last.exists && reading.last.size == 0;
    ret_view->last_type = (uint32_t)reading.last.type;
    ret_view->last_at = at + reading.last.at;
    return TALLY_OK;
}

enum tally_err gguf_read(int fd, uint64_t size, struct gguf_view *ret_view,
                         struct tally_diag *diag)
{
    return parse(fd, size, NULL, ret_view, diag);
}

enum tally_err gguf_visit(uint64_t size, const struct gguf_visitor *visitor,
                          struct gguf_view *ret_view)
{
    return parse(-1, size, visitor, ret_view, NULL);
}
