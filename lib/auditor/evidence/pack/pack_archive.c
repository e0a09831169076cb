#include "auditor/evidence/pack/pack_archive.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "artifact/formats/zip.h"
#include "auditor/evidence/pack/zip_writer.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/os/scratch.h"
#include "base/text/text.h"

enum {
    ENTRIES_MAX = ZIP_WRITER_ENTRIES_MAX,
    NAME_SIZE = sizeof PACK_DOCUMENTS + NAME_MAX + 1,
    SIGNATURE_SIZE_MAX = 32,
    PART_SIZE = 16 * 1024,
};

static const char *const optional[] = {PACK_GUIDE, PACK_DIFF};
static const char *const folders[] = {PACK_DOCUMENTS, PACK_RECEIPTS, PACK_STATUS};

/* ---- writing ----------------------------------------------------------------------------- */

struct archive {
    const char *directory;
    struct zip_writer zip;
    struct tally_diag *diag;
};

static enum tally_err too_large(struct tally_diag *diag)
{
    return fail(diag, TALLY_E_TOO_LARGE,
                "the pack exceeds %d MiB or %d files, the limits of a zip file; write it as "
                "a folder with 'tally report pack --out=DIR'",
                PACK_ARCHIVE_SIZE_MAX >> 20, ENTRIES_MAX);
}

static enum tally_err put_file(struct archive *archive, const char *name)
{
    const char *path = PACK_FILE(archive->directory, name);
    uint8_t *content = NULL;
    size_t size = 0;

    enum tally_err err = file_read(path, PACK_ARCHIVE_SIZE_MAX, &content, &size, archive->diag);
    if (err == TALLY_OK) err = zip_writer_add(&archive->zip, name, bytes_of(content, size));
    free(content);
    return err;
}

static int is_file(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

static enum tally_err put_folder(struct archive *archive, const char *folder)
{
    const char *path = PACK_FILE(archive->directory, folder);
    struct dirent **entries = NULL;
    enum tally_err err = TALLY_OK;

    const int count = scandir(path, &entries, is_file, by_name);
    if (count < 0 && errno != ENOENT)
        return fail(archive->diag, TALLY_E_IO, "cannot list '%.160s': %s", path,
                    strerror(errno));
    for (int i = 0; i < count; i++) {
        if (err == TALLY_OK) err = put_file(archive, PACK_FILE(folder, entries[i]->d_name));
        free(entries[i]);
    }
    free((void *)entries);
    return err;
}

enum tally_err pack_archive_write(const char *directory, int *ret_fd, size_t *ret_size,
                                  struct tally_diag *diag)
{
    struct archive archive = {.directory = directory, .diag = diag};

    zip_writer_begin(&archive.zip, PACK_ARCHIVE_SIZE_MAX, diag);
    enum tally_err err = put_file(&archive, PACK_PAGE);
    for (size_t i = 0; i < COUNT(optional) && err == TALLY_OK; i++)
        if (disk_exists(PACK_FILE(directory, optional[i])))
            err = put_file(&archive, optional[i]);
    for (size_t i = 0; i < COUNT(folders) && err == TALLY_OK; i++)
        err = put_folder(&archive, folders[i]);
    err = zip_writer_end(&archive.zip, err, ret_fd, ret_size);
    return err == TALLY_E_TOO_LARGE ? too_large(diag) : err;
}

/* ---- verifying --------------------------------------------------------------------------- */

/* Does a regular file have this text at this offset? */
static bool has_signature(const char *path, size_t at, const char *signature)
{
    const size_t size = strlen(signature);
    uint8_t found[SIGNATURE_SIZE_MAX];
    struct stat info;

    ASSERT(size <= sizeof found);
    if (stat(path, &info) != 0 || !S_ISREG(info.st_mode)) return false;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return false;
    const bool same = file_read_at(fd, found, size, at) && memcmp(found, signature, size) == 0;
    (void)close(fd);
    return same;
}

bool pack_archive_is(const char *path)
{
    return has_signature(path, 0, "PK\3\4");
}

const char *pack_archive_advice(const char *path, const char **ret_cause)
{
    /* gzip, bzip2, xz, Zstandard, 7-Zip and RAR */
    static const char *const signatures[] = {"\x1f\x8b",         "BZh",        "\3757zXZ",
                                             "\x28\xb5\x2f\xfd", "7z\xbc\xaf", "Rar!"};
    enum { TAR_SIGNATURE_AT = 257 };

    /* A proof's base64 can spell tar's signature. */
    bool is_archive = has_signature(path, TAR_SIGNATURE_AT, "ustar") && text_ends(path, ".tar");

    for (size_t i = 0; i < COUNT(signatures); i++)
        is_archive |= has_signature(path, 0, signatures[i]);
    if (is_archive) {
        *ret_cause = "foreign_archive";
        return "is an archive of another program; extract it and verify its content";
    }
    if (has_signature(path, 0, "<!doctype html>\n<!-- tally-pack")) {
        *ret_cause = "not_a_pack";
        return "is only the page of an evidence pack; give the pack's whole folder or zip file";
    }
    return NULL;
}

/* Returns the subfolder of an entry, "" if it is in none, or NULL if no pack has its name. */
static const char *folder_of(const char *name)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyz0123456789._@-";

    if (strcmp(name, PACK_PAGE) == 0 || text_among(name, optional, COUNT(optional))) return "";
    for (size_t i = 0; i < COUNT(folders); i++) {
        const size_t size = strlen(folders[i]);

        if (strncmp(name, folders[i], size) != 0 || name[size] != '/') continue;
        const char *file = name + size + 1;
        if (file[strspn(file, plain)] == '\0' && file[strspn(file, ".")] != '\0')
            return folders[i];
    }
    return NULL;
}

static enum tally_err extract_entry(int fd, const struct zip_entry *entry,
                                    const char *directory, struct tally_diag *diag)
{
    char name[NAME_SIZE] = "";
    uint64_t at = 0;

    if (entry->name.size < sizeof name) memcpy(name, entry->name.data, entry->name.size);
    const char *folder = folder_of(name);
    if (folder == NULL || entry->method != 0) return TALLY_E_MALFORMED;
    uint8_t *content = malloc((size_t)entry->size + 1);
    if (content == NULL) return TALLY_E_NO_MEMORY;
    (void)mkdir(PACK_FILE(directory, folder), 0700);
    const enum tally_err err =
        zip_find(fd, entry, &at) && file_read_at(fd, content, (size_t)entry->size, at)
            ? file_write_unsynced(PACK_FILE(directory, name),
                                  bytes_of(content, (size_t)entry->size), 0600, diag)
            : TALLY_E_MALFORMED;
    free(content);
    return err;
}

/* Writes at most `size` bytes, even if entries overlap. */
static enum tally_err extract(int fd, uint64_t size, const char *directory,
                              struct tally_diag *diag)
{
    struct zip zip = {0};
    struct zip_entry entry;
    uint64_t total = 0;
    enum tally_err err = zip_open(fd, size, &zip) ? TALLY_OK : TALLY_E_MALFORMED;

    for (uint32_t count = 1; err == TALLY_OK && zip_next(&zip, &entry); count++) {
        total += entry.size;
        if (count > ENTRIES_MAX)
            err = TALLY_E_TOO_LARGE;
        else
            err = total > size ? TALLY_E_MALFORMED : extract_entry(fd, &entry, directory, diag);
    }
    zip_close(&zip);
    return err;
}

/* Archives the extracted files again, and requires the same bytes, checksums included. */
static enum tally_err compare(int fd, uint64_t size, const char *directory,
                              struct tally_diag *diag)
{
    uint8_t given[PART_SIZE], expected[PART_SIZE];
    size_t written = 0;
    int again = -1;
    const enum tally_err err = pack_archive_write(directory, &again, &written, diag);

    if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_E_MALFORMED : err;
    bool same = written == size;
    for (size_t at = 0; same && at < written; at += PART_SIZE) {
        const size_t part = written - at < PART_SIZE ? written - at : PART_SIZE;

        same = file_read_at(fd, given, part, at) && file_read_at(again, expected, part, at) &&
               memcmp(given, expected, part) == 0;
    }
    (void)close(again);
    return same ? TALLY_OK : TALLY_E_MALFORMED;
}

/* Returns why a file is refused, and the remedy. Sets *ret_cause. */
static const char *explain(int fd, uint64_t size, const char **ret_cause)
{
    /* The first header up to its checksum, as zip_writer.c writes it. */
    static const uint8_t own[] = {'P', 'K', 3, 4, 10, 0, 0, 0, 0, 0, 0, 0, 0x21, 0};
    uint8_t start[sizeof own];
    struct zip zip = {0};
    struct zip_entry entry;
    const bool has_directory = zip_open(fd, size, &zip) && zip_next(&zip, &entry);
    const bool begins_as_own =
        file_read_at(fd, start, sizeof start, 0) && memcmp(start, own, sizeof own) == 0;

    zip_close(&zip);
    *ret_cause = has_directory && !begins_as_own ? "foreign_archive" : "damaged_archive";
    if (!has_directory) return "it was changed or damaged; get it again";
    if (begins_as_own)
        return "it was changed or damaged; get it again, or extract it and verify the folder";
    return "another program made it; extract it and verify the folder";
}

static enum tally_err unpack(const char *path, const char *directory, const char **ret_cause,
                             struct tally_diag *diag)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct stat info = {0};
    enum tally_err err = TALLY_OK;

    if (fd < 0 || fstat(fd, &info) != 0) {
        err = fail(diag, TALLY_E_IO, "cannot read '%.160s': %s", path, strerror(errno));
    } else if (info.st_size > PACK_ARCHIVE_SIZE_MAX) {
        err = TALLY_E_TOO_LARGE;
    } else {
        err = extract(fd, (uint64_t)info.st_size, directory, diag);
        if (err == TALLY_OK) err = compare(fd, (uint64_t)info.st_size, directory, diag);
    }
    if (err == TALLY_E_TOO_LARGE) *ret_cause = "archive_too_large";
    if (err == TALLY_E_TOO_LARGE)
        tally_diag_set(diag,
                       "'%.80s' has more than %d MiB or %d files, the limits of a pack's zip "
                       "file; extract it and verify the folder",
                       path, PACK_ARCHIVE_SIZE_MAX >> 20, ENTRIES_MAX);
    if (err == TALLY_E_MALFORMED)
        tally_diag_set(diag, "'%.80s' is not a zip file as Tally writes it: %s", path,
                       explain(fd, (uint64_t)info.st_size, ret_cause));
    if (fd >= 0) (void)close(fd);
    return err;
}

enum tally_err pack_archive_verify(struct output *output, const char *path, struct bytes trust,
                                   struct pack_model model)
{
    char directory[DISK_PATH_MAX];
    struct tally_diag diag = {""};
    enum tally_err err = scratch_folder(directory, &diag);

    if (err != TALLY_OK) return output_fail(output, err, &diag);
    err = unpack(path, directory, &output->cause, &diag);
    const bool is_too_large = err == TALLY_E_TOO_LARGE;

    if (err == TALLY_OK)
        err = pack_verify(output, directory, trust, model);
    else if (err == TALLY_E_MALFORMED)
        output_note(output, "%s", diag.text); /* the files in it may well be intact */
    else
        (void)output_fail(output, err, &diag);
    scratch_remove(directory);
    return is_too_large ? TALLY_E_MALFORMED : err;
}
