#include "store/sqlite_checksums.h"

#include <pthread.h>
#include <sqlite3.h>
#include <stdint.h>
#include <string.h>

#include "base/assert.h"
#include "crypto/hash.h"

enum {
    CONTENT_SIZE = CHECKSUMS_PAGE_SIZE - CHECKSUMS_RESERVED_SIZE,
    HEADER_SIZE = 100,    /* of the database file */
    HEADER_RESERVED = 20, /* the offset of its count of reserved bytes */
};

static sqlite3_vfs *system_vfs;
static sqlite3_vfs vfs;

/* The system's file follows ours in the same allocation. */
static sqlite3_file *inner(sqlite3_file *file)
{
    return file + 1;
}

static int read_checked(sqlite3_file *file, void *to, int size, sqlite3_int64 at)
{
    const int skip = (int)(at % CHECKSUMS_PAGE_SIZE);
    uint8_t page[CHECKSUMS_PAGE_SIZE], checksum[CHECKSUMS_RESERVED_SIZE];

    /* SQLite looks at the header before recovery has repaired a torn first page. */
    if (at + size <= HEADER_SIZE)
        return inner(file)->pMethods->xRead(inner(file), to, size, at);
    if (skip + size > CHECKSUMS_PAGE_SIZE) return SQLITE_IOERR_DATA;
    const int code = inner(file)->pMethods->xRead(inner(file), page, sizeof page, at - skip);

    if (code != SQLITE_OK) return code == SQLITE_IOERR_SHORT_READ ? SQLITE_IOERR_DATA : code;
    hash_short((uint64_t)(at - skip), page, CONTENT_SIZE, checksum);
    if (memcmp(checksum, page + CONTENT_SIZE, sizeof checksum) != 0) return SQLITE_IOERR_DATA;
    memcpy(to, page + skip, (size_t)size);
    return SQLITE_OK;
}

static int write_checked(sqlite3_file *file, const void *from, int size, sqlite3_int64 at)
{
    uint8_t page[CHECKSUMS_PAGE_SIZE];

    if (size != CHECKSUMS_PAGE_SIZE || at % CHECKSUMS_PAGE_SIZE != 0) return SQLITE_IOERR_DATA;
    memcpy(page, from, CONTENT_SIZE);
    if (at == 0 && page[HEADER_RESERVED] != CHECKSUMS_RESERVED_SIZE) return SQLITE_IOERR_DATA;
    hash_short((uint64_t)at, page, CONTENT_SIZE, page + CONTENT_SIZE);
    return inner(file)->pMethods->xWrite(inner(file), page, size, at);
}

/* ---- the other methods only forward the call ---- */

static int close_file(sqlite3_file *file)
{
    return inner(file)->pMethods->xClose(inner(file));
}

static int truncate_file(sqlite3_file *file, sqlite3_int64 size)
{
    return inner(file)->pMethods->xTruncate(inner(file), size);
}

static int sync_file(sqlite3_file *file, int flags)
{
    return inner(file)->pMethods->xSync(inner(file), flags);
}

static int get_size(sqlite3_file *file, sqlite3_int64 *ret_size)
{
    return inner(file)->pMethods->xFileSize(inner(file), ret_size);
}

static int lock_file(sqlite3_file *file, int level)
{
    return inner(file)->pMethods->xLock(inner(file), level);
}

static int unlock_file(sqlite3_file *file, int level)
{
    return inner(file)->pMethods->xUnlock(inner(file), level);
}

static int check_lock(sqlite3_file *file, int *ret_reserved)
{
    return inner(file)->pMethods->xCheckReservedLock(inner(file), ret_reserved);
}

static int control_file(sqlite3_file *file, int operation, void *argument)
{
    return inner(file)->pMethods->xFileControl(inner(file), operation, argument);
}

static int get_sector_size(sqlite3_file *file)
{
    return inner(file)->pMethods->xSectorSize(inner(file));
}

static int get_characteristics(sqlite3_file *file)
{
    return inner(file)->pMethods->xDeviceCharacteristics(inner(file));
}

static int map_shared(sqlite3_file *file, int region, int size, int extend,
                      void volatile **ret_memory)
{
    return inner(file)->pMethods->xShmMap(inner(file), region, size, extend, ret_memory);
}

static int lock_shared(sqlite3_file *file, int offset, int count, int flags)
{
    return inner(file)->pMethods->xShmLock(inner(file), offset, count, flags);
}

static void order_shared(sqlite3_file *file)
{
    inner(file)->pMethods->xShmBarrier(inner(file));
}

static int unmap_shared(sqlite3_file *file, int delete)
{
    return inner(file)->pMethods->xShmUnmap(inner(file), delete);
}

/* Version 2 has the shared index of a write-ahead log, but no memory mapping of pages, which
 * would bypass the checksums. */
static const sqlite3_io_methods methods = {
    .iVersion = 2,
    .xClose = close_file,
    .xRead = read_checked,
    .xWrite = write_checked,
    .xTruncate = truncate_file,
    .xSync = sync_file,
    .xFileSize = get_size,
    .xLock = lock_file,
    .xUnlock = unlock_file,
    .xCheckReservedLock = check_lock,
    .xFileControl = control_file,
    .xSectorSize = get_sector_size,
    .xDeviceCharacteristics = get_characteristics,
    .xShmMap = map_shared,
    .xShmLock = lock_shared,
    .xShmBarrier = order_shared,
    .xShmUnmap = unmap_shared,
};

static int open_file(sqlite3_vfs *self, const char *name, sqlite3_file *file, int flags,
                     int *ret_flags)
{
    (void)self;
    if ((flags & SQLITE_OPEN_MAIN_DB) == 0)
        return system_vfs->xOpen(system_vfs, name, file, flags, ret_flags);
    inner(file)->pMethods = NULL;
    const int code = system_vfs->xOpen(system_vfs, name, inner(file), flags, ret_flags);

    file->pMethods = inner(file)->pMethods == NULL ? NULL : &methods;
    return code;
}

static void register_vfs(void)
{
    system_vfs = sqlite3_vfs_find(NULL);
    ASSERT(system_vfs != NULL);
    vfs = *system_vfs;
    vfs.zName = "tally-checksums";
    vfs.szOsFile += (int)sizeof(sqlite3_file);
    vfs.xOpen = open_file;
    (void)sqlite3_vfs_register(&vfs, 0);
}

const char *checksums_vfs(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, register_vfs);
    return vfs.zName;
}
