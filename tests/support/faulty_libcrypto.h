/* faulty_libcrypto - An allocator for libcrypto that fails on request. Include it in one file
 * of a test program, and use it from one thread. */
#ifndef SUPPORT_FAULTY_LIBCRYPTO_H
#define SUPPORT_FAULTY_LIBCRYPTO_H

#include <openssl/crypto.h>
#include <stdbool.h>
#include <stdlib.h>

/* libcrypto's allocation number `fail_at` fails, and with `fail_rest` all later ones too. */
static long allocations, fail_at = -1;
static bool fail_rest;

static inline bool allocation_fails(void)
{
    const long number = allocations++;

    return fail_at >= 0 && (number == fail_at || (fail_rest && number > fail_at));
}

static inline void *faulty_malloc(size_t size, const char *file, int line)
{
    (void)file;
    (void)line;
    return allocation_fails() ? NULL : malloc(size);
}

static inline void *faulty_realloc(void *old, size_t size, const char *file, int line)
{
    (void)file;
    (void)line;
    return allocation_fails() ? NULL : realloc(old, size);
}

/* Returns false if libcrypto has already allocated memory. */
static inline bool faulty_libcrypto_install(void)
{
    return CRYPTO_set_mem_functions(faulty_malloc, faulty_realloc, NULL) == 1;
}

#endif
