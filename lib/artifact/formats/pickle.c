#include "artifact/formats/pickle.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "artifact/formats/inflate.h"
#include "artifact/formats/pickle_walk.h"
#include "artifact/formats/zip.h"
#include "base/bytes.h"
#include "base/os/file.h"

enum {
    ARRAY_HEADER_MAX = 1024 * 1024,
    START_SIZE = 12,        /* of an array, before its header */
    PACKED_MAX = 32 * 1024, /* bytes examined, compressed and uncompressed */
};

static bool ends_with(const char *path, size_t size, const char *end)
{
    const size_t end_size = strlen(end);

    return size > end_size && strncasecmp(path + size - end_size, end, end_size) == 0;
}

static bool name_of_pickle(const char *path, size_t size)
{
    static const char *const endings[] = {".bin",    ".pt",     ".pth",  ".pkl",
                                          ".pickle", ".joblib", ".dill", ".ckpt"};

    for (size_t i = 0; i < sizeof endings / sizeof endings[0]; i++)
        if (ends_with(path, size, endings[i])) return true;
    return false;
}

enum pickle_kind pickle_by_name(const char *path)
{
    return name_of_pickle(path, strlen(path)) ? PICKLE_NAME : PICKLE_NONE;
}

/* ---- NumPy --------------------------------------------------------------------------- */

/* Does the header have an object dtype, that is, O after the byte order character? */
static bool names_objects(const uint8_t *header, size_t size)
{
    for (size_t i = 0; i + 1 < size; i++) {
        if (header[i] != '\'' && header[i] != '"') continue;
        const size_t at = i + (strchr("|=<>", header[i + 1]) != NULL ? 2 : 1);

        if (at + 1 < size && header[at] == 'O' &&
            (header[at + 1] == header[i] || (header[at + 1] >= '0' && header[at + 1] <= '9')))
            return true;
    }
    return false;
}

/* Is this the start of an array? If so, locate its header, whose size field has 2 bytes, or 4
 * from version 2 on. */
static bool array_start(const uint8_t start[START_SIZE], size_t *ret_header_at,
                        uint64_t *ret_header_size)
{
    if (memcmp(start, "\x93NUMPY", 6) != 0) return false;
    *ret_header_at = start[6] < 2 ? 10 : 12;
    *ret_header_size = bytes_little(start + 8, *ret_header_at - 8);
    return true;
}

/* Does the array of `size` bytes at `at` hold objects? */
static bool object_array(int fd, uint64_t at, uint64_t size)
{
    uint8_t start[START_SIZE], *header;
    bool objects = true; /* assume so if the header cannot be read */
    uint64_t header_size = 0;
    size_t header_at = 0;

    if (size < sizeof start || !file_read_at(fd, start, sizeof start, at) ||
        !array_start(start, &header_at, &header_size))
        return false;

    if (header_size > size - header_at) header_size = size - header_at; /* truncated */
    if (header_size > ARRAY_HEADER_MAX) return true;
    header = malloc((size_t)header_size + 1);
    if (header == NULL) return true;
    if (file_read_at(fd, header, (size_t)header_size, at + header_at))
        objects = names_objects(header, (size_t)header_size);
    free(header);
    return objects;
}

/* ---- zip ----------------------------------------------------------------------------- */

/* The same for a compressed array that ends before `end`. */
static bool packed_object_array(int fd, uint64_t at, uint64_t end)
{
    const size_t size = end - at < PACKED_MAX ? (size_t)(end - at) : PACKED_MAX;
    uint8_t *packed = malloc(2 * PACKED_MAX);
    uint64_t header_size = 0;
    bool objects = true;
    size_t header_at = 0;

    if (packed == NULL) return true;
    if (file_read_at(fd, packed, size, at)) {
        uint8_t *start = packed + PACKED_MAX;
        const size_t got = inflate_start(bytes_of(packed, size), start, PACKED_MAX);

        if (got >= START_SIZE && !array_start(start, &header_at, &header_size))
            objects = false;
        else if (got >= START_SIZE && header_size <= got - header_at)
            objects = names_objects(start + header_at, (size_t)header_size);
    }
    free(packed);
    return objects;
}

/* The same for an entry of an .npz file. With an unusual compression method, assume that it
 * holds objects. */
static bool entry_is_object_array(int fd, uint64_t size, const struct zip_entry *entry)
{
    uint64_t at = 0;

    if (!ends_with(entry->name, entry->name_size, ".npy") || !zip_find(fd, entry, &at))
        return false;
    if (entry->method == 0) return object_array(fd, at, entry->size);
    return entry->method != 8 || at > size || packed_object_array(fd, at, size);
}

/* A zip whose directory cannot be read is assumed to contain a pickle. */
static bool zip_has_pickle(int fd, uint64_t size)
{
    struct zip zip = {0};
    struct zip_entry entry;
    bool has = !zip_open(fd, size, &zip);

    while (!has && zip_next(&zip, &entry))
        has = name_of_pickle(entry.name, entry.name_size) ||
              entry_is_object_array(fd, size, &entry);
    has = has || zip.damaged;
    zip_close(&zip);
    return has;
}

enum tally_err pickle_by_content(int fd, uint64_t size, enum pickle_kind *ret_kind)
{
    uint8_t start[4] = {0};

    if (!file_read_at(fd, start, size < sizeof start ? (size_t)size : sizeof start, 0))
        return TALLY_E_IO;
    *ret_kind = PICKLE_NONE;
    if (size >= 2 && start[0] == 0x80 && start[1] >= 2 && start[1] <= 5)
        *ret_kind = PICKLE_PROTOCOL;
    else if (pickle_walk_calls(fd, size))
        *ret_kind = PICKLE_TEXT;
    else if (object_array(fd, 0, size))
        *ret_kind = PICKLE_ARRAY;
    else if (memcmp(start, "PK\3\4", 4) == 0 && zip_has_pickle(fd, size))
        *ret_kind = PICKLE_ZIP;
    return TALLY_OK;
}

const char *pickle_text(enum pickle_kind kind)
{
    switch (kind) {
    case PICKLE_NONE:
        return "it is not a pickle";
    case PICKLE_NAME:
        return "loaders unpickle files with this extension";
    case PICKLE_PROTOCOL:
        return "its content is a pickle";
    case PICKLE_TEXT:
        return "its content is a text-protocol pickle";
    case PICKLE_ZIP:
        return "it is a zip file that contains a pickle (PyTorch's format), or a zip file that "
               "cannot be read";
    case PICKLE_ARRAY:
        return "it is a NumPy array of Python objects";
    }
    return "";
}
