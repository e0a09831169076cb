#include "archive.h"

#include <fcntl.h>
#include <jansson.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "artifact/formats/zip.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "output/out.h"
#include "program/allocated.h"

/* Returns the descriptor, or -1. The process ends soon, so nothing is closed. */
static int open_archive(const char *path, struct zip *ret_zip)
{
    const int fd = open(path, O_RDONLY);
    struct stat info;

    return fd >= 0 && fstat(fd, &info) == 0 && zip_open(fd, (uint64_t)info.st_size, ret_zip)
               ? fd
               : -1;
}

static enum tally_err refuse(struct output *output)
{
    return output_failf(output, TALLY_E_MALFORMED,
                        "the zip file is damaged, encrypted or compressed with a method other "
                        "than DEFLATE; get it again, or extract it and choose the folder");
}

enum tally_err archive_list(struct output *output, const char *path)
{
    struct zip zip = {0};
    struct zip_entry entry;

    if (open_archive(path, &zip) < 0) return refuse(output);
    json_t *entries = json_array();

    while (zip_next(&zip, &entry))
        out_push(entries,
                 json_pack("{s:o?, s:o}", "name",
                           json_stringn((const char *)entry.name.data, entry.name.size), "size",
                           out_json_number(entry.size)));
    return zip.damaged ? refuse(output)
                       : out_json(output, json_pack("{s:o}", "entries", entries));
}

static enum tally_err extract_entry(struct output *output, int fd,
                                    const struct zip_entry *entry, const char *path)
{
    struct tally_diag diag = {""};

    if (entry->size >= UINT32_MAX) return refuse(output);
    const size_t size = (size_t)entry->size;
    uint8_t *content = alloc_or_stop(size + 1);
    enum tally_err err = zip_extract(fd, entry, content) ? TALLY_OK : refuse(output);

    if (err == TALLY_OK &&
        file_write_unsynced(path, bytes_of(content, size), 0600, &diag) != TALLY_OK)
        err = output_fail(output, TALLY_E_IO, &diag);
    free(content);
    return err;
}

enum tally_err archive_extract(struct output *output, const char *path, const char *folder,
                               char **positions)
{
    char target[DISK_PATH_MAX];
    struct zip zip = {0};
    struct zip_entry entry;
    const int fd = open_archive(path, &zip);
    enum tally_err err = fd < 0 ? refuse(output) : TALLY_OK;

    (void)mkdir(folder, 0700); /* a failure shows when the first file is written */
    for (unsigned long position = 0; err == TALLY_OK && *positions != NULL; position++) {
        if (!zip_next(&zip, &entry)) return refuse(output);
        if (position != strtoul(*positions, NULL, 10)) continue;
        (void)snprintf(target, sizeof target, "%s/%s", folder, *positions++);
        err = extract_entry(output, fd, &entry, target);
    }
    return err;
}
