#include "store/store_rocksdb_crc.h"

#ifdef __x86_64__

#include <dlfcn.h>
#include <nmmintrin.h>
#include <pthread.h>
#include <string.h>

#include "base/assert.h"

static __attribute__((target("sse4.2"))) uint32_t by_instruction(uint32_t before,
                                                                 const char *data, size_t size)
{
    uint64_t crc = ~before, word;

    for (; size >= sizeof word; data += sizeof word, size -= sizeof word) {
        memcpy(&word, data, sizeof word);
        crc = _mm_crc32_u64(crc, word);
    }
    for (size_t i = 0; i < size; i++) crc = _mm_crc32_u8((uint32_t)crc, (uint8_t)data[i]);
    return ~(uint32_t)crc;
}

static pthread_once_t once = PTHREAD_ONCE_INIT;
static union {
    void *symbol;
    store_crc *call;
} chosen;

static void choose(void)
{
    if (__builtin_cpu_supports("sse4.2") != 0)
        chosen.call = by_instruction;
    else
        chosen.symbol = dlsym(RTLD_NEXT, STORE_CRC_SYMBOL);
    ASSERT(chosen.call != NULL);
}

uint32_t store_rocksdb_crc(uint32_t before, const char *data, size_t size)
{
    (void)pthread_once(&once, choose);
    return chosen.call(before, data, size);
}

#endif
