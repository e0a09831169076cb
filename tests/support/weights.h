/* weights - Writes safetensors files for tests. A failure is a bug in the test, and aborts
 * it. */
#ifndef SUPPORT_WEIGHTS_H
#define SUPPORT_WEIGHTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A file with this header, whatever it says, and `data_size` zero bytes behind it. */
void weights_write(const char *path, const char *header, size_t data_size);
/* An honest one: two tensors of BF16, 12 parameters, one text. */
void weights_write_honest(const char *path);

/* A GGUF file with one tensor of 256 numbers of a kind (0: F32, 12: Q4_K), whole or cut. `type`
 * is its general.type. */
void weights_write_gguf(const char *path, const char *type, uint32_t number, bool cut);
/* The same for machines that store the most significant byte first. */
void weights_write_gguf_big(const char *path, const char *type, uint32_t number, bool cut);

#endif
