#include "auditor/evidence/pack/zip_writer.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "artifact/formats/inflate.h"
#include "base/os/file.h"
#include "base/os/scratch.h"
#include "base/text/text.h"

enum {
    LOCAL_SIZE = 30, /* the headers of an entry, before its name */
    CENTRAL_SIZE = 46,
    END_SIZE = 22,
};

static void put_little(uint8_t *at, uint64_t value, size_t size)
{
    for (size_t i = 0; i < size; i++) at[i] = (uint8_t)(value >> (8 * i));
}

void zip_writer_begin(struct zip_writer *zip, size_t size_max, struct tally_diag *diag)
{
    *zip = (struct zip_writer){
        .fd = scratch_file(scratch_disk_directory()), .size_max = size_max, .diag = diag};
    if (zip->fd < 0) zip->err = scratch_failed(strerror(errno), diag);
    zip->central = open_memstream(&zip->collected, &zip->collected_size);
    if (zip->central == NULL) zip->err = TALLY_E_NO_MEMORY;
}

static enum tally_err put_entry(struct zip_writer *zip, struct bytes name, struct bytes content)
{
    uint8_t local[LOCAL_SIZE] = {'P', 'K', 3, 4}, central[CENTRAL_SIZE] = {'P', 'K', 1, 2};
    const size_t at = zip->size;

    zip->size += sizeof local + name.size + content.size;
    zip->central_size += sizeof central + name.size;
    if (++zip->count > ZIP_WRITER_ENTRIES_MAX ||
        zip->size + zip->central_size + END_SIZE > zip->size_max)
        return TALLY_E_TOO_LARGE;
    put_little(local + 4, 10, 2);    /* version 1.0 can extract it */
    put_little(local + 12, 0x21, 2); /* 1980-01-01, the earliest date */
    put_little(local + 14, inflate_checksum(content), 4);
    put_little(local + 18, content.size, 4);
    put_little(local + 22, content.size, 4);
    put_little(local + 26, name.size, 2);
    put_little(central + 4, 10, 2);
    memcpy(central + 6, local + 4, sizeof local - 4);
    put_little(central + 42, at, 4);
    (void)fwrite(central, 1, sizeof central, zip->central);
    (void)fwrite(name.data, 1, name.size, zip->central);
    return file_write_on(zip->fd, bytes_of(local, sizeof local)) &&
                   file_write_on(zip->fd, name) && file_write_on(zip->fd, content)
               ? TALLY_OK
               : scratch_failed(strerror(errno), zip->diag);
}

enum tally_err zip_writer_add(struct zip_writer *zip, const char *name, struct bytes content)
{
    if (zip->err == TALLY_OK) zip->err = put_entry(zip, text_bytes(name), content);
    return zip->err;
}

static enum tally_err put_end(const struct zip_writer *zip)
{
    const struct bytes central = bytes_of(zip->collected, zip->collected_size);
    uint8_t end[END_SIZE] = {'P', 'K', 5, 6};

    if (central.size != zip->central_size) return TALLY_E_NO_MEMORY;
    put_little(end + 8, zip->count, 2);
    put_little(end + 10, zip->count, 2);
    put_little(end + 12, central.size, 4);
    put_little(end + 16, zip->size, 4);
    return file_write_on(zip->fd, central) && file_write_on(zip->fd, bytes_of(end, sizeof end))
               ? TALLY_OK
               : scratch_failed(strerror(errno), zip->diag);
}

enum tally_err zip_writer_end(struct zip_writer *zip, enum tally_err err, int *ret_fd,
                              size_t *ret_size)
{
    if (zip->central != NULL) (void)fclose(zip->central);
    if (err == TALLY_OK) err = zip->err;
    if (err == TALLY_OK) err = put_end(zip);
    free(zip->collected);
    if (err == TALLY_OK) {
        *ret_fd = zip->fd;
        *ret_size = zip->size + zip->central_size + END_SIZE;
    } else if (zip->fd >= 0) {
        (void)close(zip->fd);
    }
    return err;
}
