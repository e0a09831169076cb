/* onnx - Finds the files in which an ONNX graph keeps its tensors.
 *
 * Tensors occur at any depth: in subgraphs, attributes and functions. Each names its file in a
 * protobuf message of the key "location" and a value, so this searches for that encoding.
 * Thread-safe: no shared state. */
#ifndef FORMATS_ONNX_H
#define FORMATS_ONNX_H

#include "base/bytes.h"

/* Returns the next location in a graph or in any part of it, and advances *rest past it. The
 * result is a path relative to the graph, borrows from it, and is empty at the end. The model's
 * metadata may have the same key; with `tensors_only`, such entries are skipped. */
struct bytes onnx_next_location(struct bytes *rest, bool tensors_only);

#endif
