/* store_rocksdb_crc - RocksDB's CRC-32C, by the processor's instruction. For x86-64 only.
 *
 * Nothing of ours calls it: it has the name of rocksdb::crc32c::Extend(), and the dynamic
 * linker gives RocksDB the program's function before its own (docs/decisions/store-crc.md).
 * Thread-safe. */
#ifndef STORE_STORE_ROCKSDB_CRC_H
#define STORE_STORE_ROCKSDB_CRC_H

#include <stddef.h>
#include <stdint.h>

#define STORE_CRC_SYMBOL "_ZN7rocksdb6crc32c6ExtendEjPKcm" /* also in node/CMakeLists.txt */

/* The CRC of the bytes whose CRC is `before`, followed by these. */
typedef uint32_t store_crc(uint32_t before, const char *data, size_t size);
__attribute__((visibility("default"))) store_crc store_rocksdb_crc __asm__(STORE_CRC_SYMBOL);

#endif
