/* Reads the safety file and its journal. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/safety_file_internal.h"

enum tally_err safety_file_refuse(const char *doing, struct tally_diag *diag)
{
    tally_diag_set(diag, "cannot %s the safety file (`witness`): %s", doing, strerror(errno));
    return TALLY_E_IO;
}

/* A file of the wrong size is damaged even if it has an intact copy, because no update
 * changes the size and the missing part may have been newer. */
static enum tally_err read_file(int fd, const char *path, uint8_t file[SAFETY_FILE_SIZE],
                                struct tally_diag *diag)
{
    struct stat status;

    if (fstat(fd, &status) != 0) return safety_file_refuse("inspect", diag);
    if (status.st_size != SAFETY_FILE_SIZE) {
        tally_diag_set(diag, "safety file %s has %lld bytes instead of %d", path,
                       (long long)status.st_size, SAFETY_FILE_SIZE);
        return TALLY_E_CORRUPT;
    }
    if (pread(fd, file, SAFETY_FILE_SIZE, 0) != SAFETY_FILE_SIZE)
        return safety_file_refuse("read", diag);
    return TALLY_OK;
}

static void read_pair(struct safety_file_content *content, unsigned slot)
{
    const uint8_t *const copies = content->file + (size_t)slot * SAFETY_FILE_PAIR_SIZE;
    struct safety_file_data data, newest = {0};
    uint64_t sequences[2] = {0, 0};
    bool whole[2];
    unsigned best;

    for (unsigned i = 0; i < 2; i++) {
        whole[i] = safety_file_decode(copies + (size_t)i * SAFETY_FILE_SLOT_SIZE, &data,
                                      &sequences[i]);
        if (whole[i] && sequences[i] % 2 != slot) whole[i] = false;
    }
    if (!whole[0] && !whole[1]) return; /* torn write: the other area is used */
    best = whole[1] && (!whole[0] || sequences[1] > sequences[0]) ? 1 : 0;
    content->differs[2 * slot + 1 - best] =
        !whole[1 - best] || sequences[1 - best] != sequences[best];
    if (content->found && sequences[best] < content->sequence) return;
    (void)safety_file_decode(copies + (size_t)best * SAFETY_FILE_SLOT_SIZE, &newest,
                             &sequences[best]);
    content->data = newest;
    content->sequence = sequences[best];
    content->found = true;
}

void safety_file_journal_path(const char *path, char ret_path[PATH_MAX])
{
    const char *slash = strrchr(path, '/');

    (void)snprintf(ret_path, PATH_MAX, "%.*sjournal",
                   slash == NULL ? 0 : (int)(slash + 1 - path), path);
}

/* Count the blocks of an entry, and also store them if blocks->items is set. */
static void read_blocks(struct bytes entry, struct safety_file_blocks *blocks)
{
    struct bytes_reader reader = bytes_reader(entry.data, entry.size);

    (void)bytes_get(&reader, PROMISE_SIZE);
    for (;; blocks->count++) {
        const size_t size = bytes_get_u32(&reader);
        const uint8_t *block = bytes_get(&reader, size);

        if (reader.bad) return;
        if (blocks->items != NULL) blocks->items[blocks->count] = bytes_of(block, size);
    }
}

/* Adopt the entry's state if it is newer. Returns false if the entry has no valid state of
 * this node. */
static bool read_promise(struct bytes entry, struct safety_file_content *content)
{
    uint8_t slot[SAFETY_FILE_SLOT_SIZE] = {0};
    struct safety_file_data data;
    uint64_t sequence;

    if (entry.size >= PROMISE_SIZE) memcpy(slot, entry.data, PROMISE_SIZE);
    if (!safety_file_decode(slot, &data, &sequence) ||
        data.incarnation != content->data.incarnation)
        return false;
    if (sequence <= content->sequence) return true;
    content->data = data;
    content->sequence = sequence;
    return true;
}

/* Entries sort by age, because each starts with a version and a big-endian sequence
 * number. */
static int oldest_first(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

static enum tally_err read_journal(const char *safety_file_path, struct arena *arena,
                                   struct safety_file_content *content, struct tally_diag *diag)
{
    struct journal_entries entries;
    struct safety_file_blocks counted = {0};
    char path[PATH_MAX];

    safety_file_journal_path(safety_file_path, path);
    const enum tally_err err = journal_read(path, arena, &entries, diag);
    if (err != TALLY_OK) return err;
    qsort(entries.items, entries.count, sizeof *entries.items, oldest_first);
    for (size_t i = 0; i < entries.count; i++) {
        read_blocks(entries.items[i], &counted);
        if (read_promise(entries.items[i], content)) continue;
        tally_diag_set(diag, "journal %s belongs to a different node", path);
        return TALLY_E_CORRUPT;
    }
    content->carried.items = arena_zalloc(arena, counted.count, sizeof *counted.items);
    if (content->carried.items == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < entries.count; i++) read_blocks(entries.items[i], &content->carried);
    return TALLY_OK;
}

enum tally_err safety_file_read_content(int fd, const char *path, struct arena *arena,
                                        struct safety_file_content *ret_content,
                                        struct tally_diag *diag)
{
    enum tally_err err;

    memset(ret_content, 0, sizeof *ret_content);
    err = read_file(fd, path, ret_content->file, diag);
    if (err != TALLY_OK) return err;
    read_pair(ret_content, 0);
    read_pair(ret_content, 1);
    if (ret_content->sequence >= HAS_JOURNAL)
        return read_journal(path, arena, ret_content, diag);
    if (ret_content->found) return TALLY_OK;
    tally_diag_set(diag, "safety file %s is damaged: none of its four copies is intact", path);
    return TALLY_E_CORRUPT;
}

enum tally_err safety_file_open_fd(const char *path, int flags, int *ret_fd,
                                   struct tally_diag *diag)
{
    const int fd = open(path, flags | O_CLOEXEC);

    if (fd < 0) {
        const enum tally_err err = errno == ENOENT ? TALLY_E_NOT_FOUND : TALLY_E_IO;

        tally_diag_set(diag, "cannot open %s: %s", path, strerror(errno));
        return err;
    }
    *ret_fd = fd;
    return TALLY_OK;
}

enum tally_err safety_file_read(const char *path, struct safety_file_data *ret_data,
                                unsigned *ret_damaged, struct tally_diag *diag)
{
    struct safety_file_content content;
    struct arena *arena = NULL;
    int fd = -1;
    enum tally_err err = safety_file_open_fd(path, O_RDONLY, &fd, diag);

    if (err != TALLY_OK) return err;
    err = arena_open(0, &arena);
    if (err == TALLY_OK) err = safety_file_read_content(fd, path, arena, &content, diag);
    arena_close(arena);
    close(fd);
    if (err != TALLY_OK) return err;
    *ret_data = content.data;
    *ret_damaged = 0;
    for (unsigned i = 0; i < 4; i++) *ret_damaged += content.differs[i] ? 1 : 0;
    return TALLY_OK;
}

struct safety_file_data safety_file_remains(const char *path, uint64_t incarnation,
                                            struct arena *arena,
                                            struct safety_file_blocks *ret_carried)
{
    struct safety_file_content content = {.found = false};
    int fd = -1;

    if (safety_file_open_fd(path, O_RDONLY, &fd, NULL) == TALLY_OK) {
        (void)safety_file_read_content(fd, path, arena, &content, NULL);
        close(fd);
    }
    if (content.data.incarnation != incarnation) {
        content = (struct safety_file_content){.data.incarnation = incarnation};
        (void)read_journal(path, arena, &content, NULL);
    }
    *ret_carried = content.carried;
    return content.data;
}
