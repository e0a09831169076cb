#include "report/spool.h"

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
        if (spool->memory == NULL) spool->memory = malloc(SPOOL_MEMORY);
        if (spool->memory == NULL) return TALLY_E_NO_MEMORY;
        memcpy(spool->memory + spool->memory_size, &head, sizeof head);
        memcpy(spool->memory + spool->memory_size + sizeof head, entry.data, entry.size);
        spool->memory_size += sizeof head + entry.size;
        spool->memory_count++;
    } else {
        const enum tally_err err = spool->file == NULL ? open_file(spool, diag) : TALLY_OK;

        if (err != TALLY_OK) return err;
        if (fwrite(&head, sizeof head, 1, spool->file) != 1 ||
            fwrite(entry.data, 1, entry.size, spool->file) != entry.size)
            return scratch_failed(strerror(errno), diag);
        if (entry.size > spool->entry_size_max) spool->entry_size_max = entry.size;
    }
    spool->count++;
    return TALLY_OK;
}

enum tally_err spool_flush(struct spool *spool, struct tally_diag *diag)
{
    if (spool->file == NULL || fflush(spool->file) == 0) return TALLY_OK;
    return scratch_failed(strerror(errno), diag);
}

static enum tally_err each_in_file(struct spool *spool, spool_visit_fn *visit, void *context,
                                   struct tally_diag *diag)
{
    if (fseek(spool->file, 0, SEEK_SET) != 0) return scratch_failed(strerror(errno), diag);
    uint8_t *data = malloc(spool->entry_size_max + 1);
    enum tally_err err = data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    for (uint64_t i = spool->memory_count; i < spool->count && err == TALLY_OK; i++) {
        struct head head;

        if (fread(&head, sizeof head, 1, spool->file) != 1 ||
            head.size > spool->entry_size_max ||
            fread(data, 1, head.size, spool->file) != head.size)
            err = scratch_failed(strerror(EIO), diag);
        else
            err = visit(context, head.number, bytes_of(data, head.size));
    }
    free(data);
    return err;
}

enum tally_err spool_each(struct spool *spool, spool_visit_fn *visit, void *context,
                          struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    for (size_t at = 0; at < spool->memory_size && err == TALLY_OK;) {
        struct head head;

        memcpy(&head, spool->memory + at, sizeof head);
        at += sizeof head;
        err = visit(context, head.number, bytes_of(spool->memory + at, head.size));
        at += head.size;
    }
    if (err != TALLY_OK || spool->file == NULL) return err;
    return each_in_file(spool, visit, context, diag);
}

void spool_close(struct spool *spool)
{
    if (spool->file != NULL) (void)fclose(spool->file);
    free(spool->memory);
    *spool = (struct spool){0};
}
