/* onnx - Finds the files in which an ONNX graph keeps its tensors. Pure; thread-safe. */
#ifndef ARTIFACT_ONNX_H
#define ARTIFACT_ONNX_H

#include "base/bytes.h"

/* Returns the next location of external data in *rest, and advances *rest past it. The result
 * is a path relative to the graph, borrows from it, and is empty at the end. */
struct bytes onnx_next_location(struct bytes *rest);

#endif
