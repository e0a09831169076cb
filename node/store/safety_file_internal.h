/* safety_file_internal - The safety file's layout and read functions, shared by safety_file.c
 * and safety_file_read.c. */
#ifndef STORE_SAFETY_FILE_INTERNAL_H
#define STORE_SAFETY_FILE_INTERNAL_H

#include <limits.h>

#include "store/journal.h"
#include "store/safety_file.h"

enum {
    SAFETY_FILE_VERSION = 1,
    LOG_SIZE = 8 + 4 + 8 + 8 + 32,
    DATA_SIZE = 1 + 8 + 32 + 4 + 8 + LOG_SIZE + 8 + 32, /* version, sequence, fields */
    PROMISE_SIZE = DATA_SIZE + 32, /* a copy without padding; starts each journal entry */
};

/* Set in the sequence number once a journal exists, so that losing the journal is detected. */
#define HAS_JOURNAL (UINT64_C(1) << 63)

/* The parsed file: its newest intact state, and the copies that need repair because they differ
 * from the newest intact copy in their area. */
struct safety_file_content {
    uint8_t file[SAFETY_FILE_SIZE];
    struct safety_file_data data;
    uint64_t sequence;
    bool found;
    bool differs[4]; /* in the order of the file */
    struct safety_file_blocks carried;
};

/* Errors: TALLY_E_NOT_FOUND, TALLY_E_IO. */
enum tally_err safety_file_open_fd(const char *path, int flags, int *ret_fd,
                                   struct tally_diag *diag);
/* Read the open file and its journal. The blocks live in `arena`. Errors: as
 * safety_file_read. */
enum tally_err safety_file_read_content(int fd, const char *path, struct arena *arena,
                                        struct safety_file_content *ret_content,
                                        struct tally_diag *diag);
void safety_file_journal_path(const char *path, char ret_path[PATH_MAX]);
/* Describe errno in `diag` and return TALLY_E_IO. */
enum tally_err safety_file_refuse(const char *doing, struct tally_diag *diag);

#endif
