/* gguf - Parses the header of a GGUF file (llama.cpp's format) without reading weights.
 *
 * A file consists of a magic number, a version, counts, key-value pairs, one entry per tensor,
 * and the data. Versions 1 to 3 are supported, in both byte orders. Thread-safe: no shared
 * state. */
#ifndef ARTIFACT_GGUF_H
#define ARTIFACT_GGUF_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "artifact/formats/tensor.h"

enum { GGUF_TEXT_SIZE = 128 };

struct gguf_view {
    char type[GGUF_TEXT_SIZE]; /* general.type: model, adapter, ...; "" if absent */
    uint64_t tensors, parameters;
    uint64_t data_at; /* offset of the data section in the file */
    /* The last tensor has a type of unknown size, so the file may be truncated inside it. */
    bool end_unchecked;
    uint32_t last_type;
    uint64_t last_at; /* its offset in the file */
    bool quantised;   /* some tensor has elements of fewer than 16 bits */
};

/* Are these 4 bytes the GGUF magic number? */
bool gguf_magic(const uint8_t *start);
/* Parse the header of an open file of `size` bytes. Errors: TALLY_E_MALFORMED, with the reason
 * in the diag; this includes a file that ends before its tensors do. */
TALLY_NODISCARD enum tally_err gguf_read(int fd, uint64_t size, struct gguf_view *ret_view,
                                         struct tally_diag *diag);

/* Supplies the bytes of a header, and receives its parts. Each call gets `tensors.context`. */
struct gguf_visitor {
    struct tensor_visitor tensors;
    /* Copies the next `size` bytes of the file, or skips them if `to` is NULL. */
    bool (*take)(void *context, uint8_t *to, uint64_t size);
    /* The bytes that are taken between these two calls are one metadata pair. `key` has the
     * first 63 bytes of its key. */
    void (*begin_pair)(void *context);
    void (*end_pair)(void *context, const char *key);
};

/* Works like gguf_read(), but takes each byte of the header once, in order. A tensor name of
 * more than 1,024 bytes is TALLY_E_MALFORMED; llama.cpp allows 63. */
TALLY_NODISCARD enum tally_err gguf_visit(uint64_t size, const struct gguf_visitor *visitor,
                                          struct gguf_view *ret_view);

#endif
