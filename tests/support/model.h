/* model - A seeded generator of small random models, written as safetensors or GGUF files with
 * random headers.
 *
 * Files are written to the current folder in a series of temporary folders. Not thread-safe. */
#ifndef SUPPORT_MODEL_H
#define SUPPORT_MODEL_H

#include <stddef.h>
#include <stdint.h>

enum { TENSORS = 6, ROWS_MAX = 8, DATA_MAX = ROWS_MAX * 2 * 4 };

/* F32, with the shape [rows, 2]. */
struct tensor {
    char name[16];
    uint32_t rows;
    uint8_t data[DATA_MAX];
};

struct model {
    struct tensor tensors[TENSORS];
};

void model_seed(uint64_t seed);
uint32_t model_pick(uint32_t count); /* 0 to count - 1 */
struct model model_random(void);
void model_shuffle(struct model *model); /* changes the order of the tensors */

void model_folders_open(void);
void model_folders_close(void);
void model_next_folder(void);
/* The full path of a file, whose directories are made. It is valid until the next call. */
const char *model_path(const char *name);

void model_put(const char *name, const void *data, size_t size);
void model_put_text(const char *name, const char *text);
void model_put_safetensors(const char *name, const struct tensor *tensors, uint32_t count);
/* `type` is the GGML type that the header states; 0 is F32. */
void model_put_gguf(const char *name, const struct tensor *tensors, uint32_t count,
                    uint32_t type);

enum naming { NUMBERED, CONSOLIDATED, INDEXED, RENAMED, NAMINGS };
/* Write the tensors in their order as `count` shards, a divisor of TENSORS. `directory` is ""
 * or ends with a slash. */
void model_put_shards(const struct model *model, const char *directory, uint32_t count,
                      enum naming naming);

#endif
