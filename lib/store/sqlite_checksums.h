/* sqlite_checksums - An SQLite VFS that adds a checksum to every page of a database file.
 *
 * SQLite does not detect most damage to a page, and a damaged B-tree page can hide a key. This
 * layer stores a checksum of the page and its position in the reserved bytes at the end of the
 * page. A read of a damaged, misplaced or missing page fails with SQLITE_IOERR_DATA. The
 * write-ahead log has SQLite's own checksums and passes through unchanged.
 *
 * The database must have this page size and this many reserved bytes; otherwise writes fail. */
#ifndef STORE_SQLITE_CHECKSUMS_H
#define STORE_SQLITE_CHECKSUMS_H

enum { CHECKSUMS_PAGE_SIZE = 4096, CHECKSUMS_RESERVED_SIZE = 8 };

/* Register the VFS and return its name for sqlite3_open_v2(). Thread-safe. */
const char *checksums_vfs(void);

#endif
