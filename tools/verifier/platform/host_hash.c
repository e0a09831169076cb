/* The functions of artifact/host_hash.h, on the imports that docs/reference/wasm.md defines. */
#include "artifact/host_hash.h"

#include <limits.h>
#include <string.h>

#include "artifact/location.h"

enum { PART_SIZE_MIN = 4096 }; /* less is hashed faster than the host opens a file */

__attribute__((import_module("tally"), import_name("sha256_start"))) uint32_t
host_sha256_start(const char *path, size_t path_size, uint64_t at, uint64_t size);

__attribute__((import_module("tally"), import_name("sha256_finish"))) uint32_t
host_sha256_finish(const char *path, size_t path_size, uint64_t at, uint64_t size,
                   struct tally_hash *ret_digest);

static char selected[PATH_MAX]; /* empty if the path is too long */

static void select_file(const char *location, const char *name)
{
    (void)location_path(location, name, selected, sizeof selected);
}

static bool start(uint64_t at, uint64_t size)
{
    return size >= PART_SIZE_MIN && selected[0] != '\0' &&
           host_sha256_start(selected, strlen(selected), at, size) == 1;
}

static enum host_hashed finish(uint64_t at, uint64_t size, struct tally_hash *ret_digest)
{
    if (!start(at, size)) return HOST_DECLINED;
    const uint32_t result =
        host_sha256_finish(selected, strlen(selected), at, size, ret_digest);

    return result <= HOST_FILE_CHANGED ? (enum host_hashed)result : HOST_DECLINED;
}

__attribute__((constructor)) static void use_host(void)
{
    static const struct host_hasher hasher = {select_file, start, finish};

    host_hasher = &hasher;
}
