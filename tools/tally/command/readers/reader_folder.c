/* The folder of a readers' authority, and what a ledger records about authorities.
 *
 * A certificate is appended to issued.pem before its own file is written, so none exists
 * that cannot be revoked. An exclusive lock on the folder keeps two commands from losing
 * each other's entries. Private keys are wiped after use. */
#include "command/readers/reader_folder.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "crypto/secret.h"
#include "formats/event/event_types.h"
#include "program/allocated.h"

/* ---- what the ledger records ----------------------------------------------------------- */

enum tally_err recorded_read(struct tally_client *client, struct arena *arena,
                             struct recorded *ret_recorded, struct tally_diag *diag)
{
    static const enum event_type types[] = {EVENT_LEDGER_GENESIS, EVENT_READING_CHANGED,
                                            EVENT_LEDGER_RECOVERED, EVENT_READER_REVOKED, 0};
    const struct tally_status_result *status = NULL;
    struct history events = {.count = 0};
    enum tally_err err = tally_client_status(client, &status, diag);

    *ret_recorded = (struct recorded){.restricted = false};
    if (err != TALLY_OK) return err;
    ret_recorded->restricted = (status->reading_flags & TALLY_READING_RECORDED) != 0;
    ret_recorded->local_rules = (status->reading_flags & TALLY_READING_LOCAL_RULES) != 0;
    (void)snprintf(ret_recorded->ledger, sizeof ret_recorded->ledger, "%s", status->ledger);
    tally_client_result_free(status);
    if (!ret_recorded->restricted) return TALLY_OK;
    err = history_read_types(cluster_of(client), NULL, types, arena, &events, diag);
    if (err != TALLY_OK) return err;
    ret_recorded->events = events;
    for (uint32_t i = 0; i < events.count; i++) {
        const struct event *event = &events.events[i].event;

        if (event->type == EVENT_LEDGER_GENESIS)
            ret_recorded->authorities = event->genesis.reader_authorities;
        if (event->type == EVENT_READING_CHANGED)
            ret_recorded->authorities = event->reading.authorities;
        if (event->type == EVENT_LEDGER_RECOVERED &&
            event->recovered.reader_authorities.size > 0)
            ret_recorded->authorities = event->recovered.reader_authorities;
    }
    return TALLY_OK;
}

enum tally_err recorded_ask(const struct cluster_options *options, bool fresh,
                            struct arena *arena, struct recorded *ret_recorded,
                            struct tally_diag *diag)
{
    struct tally_client *client = NULL;

    *ret_recorded = (struct recorded){.restricted = false};
    if (options->urls == NULL) return TALLY_OK;
    enum tally_err err = cluster_connect(options, fresh, &client, diag);

    if (err != TALLY_OK) return err;
    err = recorded_read(client, arena, ret_recorded, diag);
    tally_client_close(client);
    return err;
}

bool recorded_has_serial(struct bytes serials, uint64_t serial)
{
    struct bytes_reader reader = bytes_reader(serials.data, serials.size);

    for (size_t i = 0; i < serials.size / sizeof serial; i++)
        if (bytes_get_u64(&reader) == serial) return true;
    return false;
}

bool recorded_revokes(const struct recorded *recorded, uint64_t serial)
{
    for (uint32_t i = 0; i < recorded->events.count; i++) {
        const struct event *event = &recorded->events.events[i].event;
        const struct bytes revoked = event->type == EVENT_LEDGER_RECOVERED
                                         ? event->recovered.revoked_readers
                                         : event->reading.revoked;

        if (event->type != EVENT_LEDGER_GENESIS && recorded_has_serial(revoked, serial))
            return true;
    }
    return false;
}

bool recorded_has_label(struct bytes certificates, const char *label)
{
    char other[AUTHORITY_LABEL_SIZE];

    for (size_t n = 0; authority_label(certificates, n, other); n++)
        if (strcmp(label, other) == 0) return true;
    return false;
}

bool recorded_excludes(const struct recorded *recorded, const struct reader_folder *folder)
{
    return recorded->authorities.size > 0 &&
           !authority_signed(recorded->authorities, folder->certificate);
}

/* ---- the folder ------------------------------------------------------------------------ */

enum { FILE_SIZE_MAX = 32 * 1024 * 1024, PATH_SIZE = DISK_PATH_MAX + 32 };

static const char *path_in(const char *folder, const char *name, char ret_path[PATH_SIZE])
{
    (void)snprintf(ret_path, PATH_SIZE, "%.*s/%s", DISK_PATH_MAX, folder, name);
    return ret_path;
}

void reader_folder_wipe(struct bytes secret)
{
    if (secret.data != NULL) secret_wipe((void *)(uintptr_t)secret.data, secret.size);
}

enum tally_err reader_folder_write(const char *path, const struct issuer_files *files,
                                   struct tally_diag *diag)
{
    char file[PATH_SIZE], why[DISK_OBSTACLE_SIZE];

    if (disk_obstacle(path, disk_is_stray, why) != NULL)
        return fail(diag, TALLY_E_CONFLICT,
                    "%.100s already exists, and %s; an authority is never overwritten", path,
                    why);
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return fail(diag, TALLY_E_IO, "cannot create the directory %.120s: %s%s", path,
                    strerror(errno), file_remedy(errno));
    enum tally_err err =
        file_create(path_in(path, "authority.key", file), files->key, 0600, diag);

    if (err == TALLY_OK)
        err = file_create(path_in(path, "readers.ca", file), files->certificate, 0644, diag);
    if (err == TALLY_OK)
        err = file_create(path_in(path, "readers.crl", file), files->revocations, 0644, diag);
    if (err == TALLY_OK)
        err = file_create(path_in(path, "issued.pem", file), bytes_of("", 0), 0644, diag);
    return err == TALLY_OK ? file_sync_directory(path, diag) : err;
}

static enum tally_err put_public(const char *path, struct arena *arena,
                                 struct bytes_writer *certificates,
                                 struct bytes_writer *serials, struct tally_diag *diag)
{
    struct issuer_files files = {0};
    char file[PATH_SIZE];
    enum tally_err err = disk_read(path_in(path, "readers.ca", file), FILE_SIZE_MAX, arena,
                                   &files.certificate, diag);

    if (err == TALLY_OK)
        err = disk_read(path_in(path, "readers.crl", file), FILE_SIZE_MAX, arena,
                        &files.revocations, diag);
    if (err != TALLY_OK || authority_public(&files, certificates, serials)) return err;
    return fail(diag, TALLY_E_MALFORMED,
                "readers.ca and readers.crl in %.80s are damaged, or an authority in the "
                "first has no list in the second; restore them from a backup",
                path);
}

enum tally_err reader_folder_public(const char *paths, struct arena *arena, const char *holder,
                                    struct bytes *ret_certificates, struct bytes *ret_serials,
                                    struct tally_diag *diag)
{
    uint8_t *space =
        arena_alloc(arena, LIMIT_READER_AUTHORITIES_SIZE + LIMIT_READER_SERIALS_SIZE);
    enum tally_err err = TALLY_OK;
    char path[DISK_PATH_MAX];

    if (space == NULL) return TALLY_E_NO_MEMORY;
    struct bytes_writer certificates = bytes_writer(space, LIMIT_READER_AUTHORITIES_SIZE);
    struct bytes_writer serials =
        bytes_writer(space + LIMIT_READER_AUTHORITIES_SIZE, LIMIT_READER_SERIALS_SIZE);

    while (err == TALLY_OK && text_part(&paths, path, sizeof path))
        err = put_public(path, arena, &certificates, &serials, diag);
    *ret_certificates = bytes_of(space, certificates.at);
    *ret_serials = bytes_of(space + LIMIT_READER_AUTHORITIES_SIZE, serials.at);
    if (err != TALLY_OK || (!certificates.bad && !serials.bad)) return err;
    return fail(diag, TALLY_E_TOO_LARGE,
                "%s holds %d bytes of authorities and %zu revocations; name fewer authorities, "
                "or start a new one with 'tally reader init'",
                holder, LIMIT_READER_AUTHORITIES_SIZE,
                LIMIT_READER_SERIALS_SIZE / sizeof(uint64_t));
}

enum tally_err reader_folder_issued(const char *path, struct arena *arena,
                                    struct issued **ret_list, size_t *ret_count,
                                    struct tally_diag *diag)
{
    char file[PATH_SIZE];
    struct bytes text = {0};
    enum tally_err err =
        disk_read(path_in(path, "issued.pem", file), FILE_SIZE_MAX, arena, &text, diag);

    if (err == TALLY_OK) err = issuer_list(text, arena, ret_list, ret_count);
    if (err != TALLY_E_MALFORMED) return err;
    return fail(diag, err, "%.140s is damaged; restore it from a backup", file);
}

static enum tally_err read_files(struct reader_folder *folder, struct tally_diag *diag)
{
    struct issuer_files files = {0};
    char file[PATH_SIZE];
    uint8_t *key = NULL;
    enum tally_err err = file_read_private(path_in(folder->path, "authority.key", file),
                                           FILE_SIZE_MAX, &key, &files.key.size, diag);

    files.key.data = key;
    if (err == TALLY_OK)
        err = disk_read(path_in(folder->path, "readers.ca", file), FILE_SIZE_MAX, folder->arena,
                        &files.certificate, diag);
    if (err == TALLY_OK)
        err = disk_read(path_in(folder->path, "readers.crl", file), FILE_SIZE_MAX,
                        folder->arena, &files.revocations, diag);
    if (err == TALLY_OK)
        err = disk_read(path_in(folder->path, "issued.pem", file), FILE_SIZE_MAX, folder->arena,
                        &folder->issued, diag);
    folder->certificate = files.certificate;
    if (err == TALLY_OK) err = issuer_open(&files, &folder->issuer);
    if (err == TALLY_OK)
        err = issuer_list(folder->issued, folder->arena, &folder->list, &folder->count);
    if (err == TALLY_E_MALFORMED)
        tally_diag_set(diag,
                       "a file in %.100s is damaged or belongs to another authority; restore "
                       "the directory from a backup",
                       folder->path);
    reader_folder_wipe(files.key);
    free(key);
    return err;
}

enum tally_err reader_folder_open(const char *path, struct reader_folder *ret_folder,
                                  struct tally_diag *diag)
{
    *ret_folder = (struct reader_folder){
        .path = path, .lock = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (ret_folder->lock < 0 || flock(ret_folder->lock, LOCK_EX) != 0) {
        const int error = errno;

        tally_diag_set(diag,
                       "cannot open the authority %.80s: %s; name it with --authority=DIR, or "
                       "create one with 'tally reader init'",
                       path, strerror(error));
        return error == ENOENT ? TALLY_E_NOT_FOUND : TALLY_E_IO;
    }
    ret_folder->arena = arena_or_stop();
    return read_files(ret_folder, diag);
}

void reader_folder_close(struct reader_folder *folder)
{
    issuer_close(folder->issuer);
    arena_close(folder->arena);
    if (folder->lock >= 0) (void)close(folder->lock);
}

/* The data is NULL if out of memory. */
static struct bytes concatenate(struct arena *arena, struct bytes first, struct bytes second)
{
    uint8_t *both = arena_alloc(arena, first.size + second.size);

    if (both == NULL) return (struct bytes){0};
    if (first.size > 0) memcpy(both, first.data, first.size);
    memcpy(both + first.size, second.data, second.size);
    return bytes_of(both, first.size + second.size);
}

enum tally_err reader_folder_issue(struct reader_folder *folder, struct issued *reader,
                                   const char *out, struct tally_diag *diag)
{
    struct bytes certificate = {0}, key = {0};
    char file[PATH_SIZE];

    if (!event_segment_valid(reader->name))
        return fail(diag, TALLY_E_INVALID, "invalid name '%s': use only a-z 0-9 . _ -%s",
                    reader->name, NAME_REMEDY(reader->name));
    if (disk_exists(out))
        return fail(diag, TALLY_E_CONFLICT,
                    "%.140s already exists; choose another file with --out", out);
    if (reader->issued_ms == 0) reader->issued_ms = clock_wall_ms();
    if (!issuer_issue(folder->issuer, reader, clock_wall_ms() / 1000, folder->arena,
                      &certificate, &key))
        return TALLY_E_NO_MEMORY;
    const struct bytes issued = concatenate(folder->arena, folder->issued, certificate),
                       both = concatenate(folder->arena, certificate, key);
    enum tally_err err =
        issued.data == NULL || both.data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    /* Half of the readable size, so that the authority can always revoke. */
    if (err == TALLY_OK && issued.size > FILE_SIZE_MAX / 2)
        err = fail(diag, TALLY_E_TOO_LARGE, "the authority %.100s is full; create a second one",
                   folder->path);
    /* The certificate is listed first, so that none exists that cannot be revoked. */
    if (err == TALLY_OK)
        err = file_write(path_in(folder->path, "issued.pem", file), issued, 0644, diag);
    if (err == TALLY_OK) folder->issued = issued;
    if (err == TALLY_OK) err = file_create(out, both, 0600, diag);
    reader_folder_wipe(key);
    reader_folder_wipe(both);
    return err;
}

enum tally_err reader_folder_issue_full(struct reader_folder *folder, const char *name,
                                        const char *out, struct tally_diag *diag)
{
    struct issued reader = {.access = "full",
                            .end_s =
                                clock_wall_ms() / 1000 + UINT64_C(86400) * READER_VALID_DAYS};

    (void)snprintf(reader.name, sizeof reader.name, "%s", name);
    return reader_folder_issue(folder, &reader, out, diag);
}

enum tally_err reader_folder_publish(struct reader_folder *folder, struct tally_diag *diag)
{
    char file[PATH_SIZE];
    struct bytes list;

    if (!issuer_revocations(folder->issuer, clock_wall_ms() / 1000, folder->arena, &list))
        return TALLY_E_NO_MEMORY;
    return file_write(path_in(folder->path, "readers.crl", file), list, 0644, diag);
}
