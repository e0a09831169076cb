/* tensor - Describes one tensor as listed in a safetensors or GGUF header. */
#ifndef ARTIFACT_TENSOR_H
#define ARTIFACT_TENSOR_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

enum { TENSOR_RANK_MAX = 64 }; /* NumPy and PyTorch allow no more dimensions */

struct tensor_entry {
    struct bytes name;
    struct bytes dtype; /* the safetensors name, such as "F32"; otherwise "GGML_<number>" */
    uint32_t rank;      /* if it exceeds TENSOR_RANK_MAX, `shape` is incomplete */
    uint64_t shape[TENSOR_RANK_MAX]; /* outermost dimension first */
    uint64_t at, size;               /* bytes, counted from the start of the data section */
    bool size_unknown;               /* a GGUF type that Tally does not know; `size` is 0 */
};

/* Receives each tensor in header order, before the header as a whole has been validated. The
 * entry is valid only during the call. */
struct tensor_visitor {
    void (*visit)(void *context, const struct tensor_entry *entry);
    void *context;
};

#endif
