#include "auditor/report/spool.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os/scratch.h"

/* Precedes the bytes of each entry. */
struct head {
    uint64_t number, size;
};

static enum tally_err open_file(struct spool *spool, struct tally_diag *diag)
{
    const int fd = scratch_file(scratch_disk_directory());

    if (fd < 0) return scratch_failed(strerror(errno), diag);
    spool->file = fdopen(fd, "w+b");
    /* cppcheck-suppress resourceLeak ; the stream owns the descriptor */
    if (spool->file != NULL) return TALLY_OK;
    const int cause = errno;
    (void)close(fd);
    return scratch_failed(strerror(cause), diag);
}

enum tally_err spool_add(struct spool *spool, uint64_t number, struct bytes entry,
                         struct tally_diag *diag)
{
    const struct head head = {.number = number, .size = entry.size};

    if (spool->file == NULL && sizeof head + entry.size <= SPOOL_MEMORY - spool->memory_size) {
        /* The stream ends its content with a NUL. */
        if (spool->memory == NULL) spool->memory = fmemopen(NULL, SPOOL_MEMORY + 1, "w+");
        if (spool->memory == NULL) return TALLY_E_NO_MEMORY;
        spool->memory_size += sizeof head + entry.size;
        spool->memory_count++;
    } else if (spool->file == NULL) {
        const enum tally_err err = open_file(spool, diag);

        if (err != TALLY_OK) return err;
    }
    FILE *to = spool->file != NULL ? spool->file : spool->memory;

    if (fwrite(&head, sizeof head, 1, to) != 1 ||
        fwrite(entry.data, 1, entry.size, to) != entry.size)
        return scratch_failed(strerror(errno), diag);
    if (entry.size > spool->entry_size_max) spool->entry_size_max = entry.size;
    spool->count++;
    return TALLY_OK;
}

enum tally_err spool_flush(struct spool *spool, struct tally_diag *diag)
{
    if (spool->file == NULL || fflush(spool->file) == 0) return TALLY_OK;
    return scratch_failed(strerror(errno), diag);
}

enum tally_err spool_each(struct spool *spool, spool_visit_fn *visit, void *context,
                          struct tally_diag *diag)
{
    if (spool->memory != NULL && fseek(spool->memory, 0, SEEK_SET) != 0) return TALLY_E_IO;
    if (spool->file != NULL && fseek(spool->file, 0, SEEK_SET) != 0)
        return scratch_failed(strerror(errno), diag);
    uint8_t *data = malloc(spool->entry_size_max + 1);
    enum tally_err err = data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    for (uint64_t i = 0; i < spool->count && err == TALLY_OK; i++) {
        FILE *from = i < spool->memory_count ? spool->memory : spool->file;
        struct head head;

        if (fread(&head, sizeof head, 1, from) != 1 || head.size > spool->entry_size_max ||
            fread(data, 1, (size_t)head.size, from) != head.size)
            err = scratch_failed(strerror(EIO), diag);
        else
            err = visit(context, head.number, bytes_of(data, (size_t)head.size));
    }
    free(data);
    return err;
}

void spool_close(struct spool *spool)
{
    if (spool->file != NULL) (void)fclose(spool->file);
    if (spool->memory != NULL) (void)fclose(spool->memory);
    *spool = (struct spool){0};
}
