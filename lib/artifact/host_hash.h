/* host_hash - Lets the host of the WebAssembly module compute the SHA-256 of parts of files.
 *
 * The module has one thread and no SHA instructions, whereas its host may have both. A caller
 * announces all parts first and then collects their digests. The host may decline any part, and
 * other builds have no host, so the caller must be able to hash it too. Offsets and sizes are
 * in bytes. tools/verifier/platform/host_hash.c has the module's functions. */
#ifndef ARTIFACT_HOST_HASH_H
#define ARTIFACT_HOST_HASH_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/verify.h>

enum host_hashed { HOST_DECLINED, HOST_HASHED, HOST_FILE_CHANGED };

struct host_hasher {
    /* Selects the file of a location (location.h) for the other two functions. */
    void (*select)(const char *location, const char *name);
    /* Announces a part, which may have been announced before. False: the host declines it. */
    bool (*start)(uint64_t at, uint64_t size);
    /* Waits for the digest of a part, which need not have been announced. */
    enum host_hashed (*finish)(uint64_t at, uint64_t size, struct tally_hash *ret_digest);
};

/* It is NULL unless the module has set it, so it is never used from several threads. */
extern const struct host_hasher *host_hasher;

#endif
