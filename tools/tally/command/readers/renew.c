/* `tally reader renew`: issues new certificates to the readers whose own expire soon. */
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "cli/cli.h"
#include "command/readers/reader_folder.h"
#include "crypto/secret.h"
#include "output/out.h"

enum {
    DAY_S = 24 * 60 * 60,
    WITHIN_S = 30 * DAY_S,
    PEM_FILE_SIZE_MAX = 64 * 1024,
    PATH_SIZE = DISK_PATH_MAX + 96,
};
#define DURATION_MAX_S (UINT64_C(36500) * DAY_S)

/* The unrevoked certificate of one name and access level that expires last. */
struct holder {
    const struct issued *current;
    bool has_twin; /* the name also has the other access level */
    bool due;
};

struct renewing {
    struct cli *cli;
    const char *out;
    uint64_t now_s;
    struct reader_folder folder;
    struct holder *holders;
    size_t count, renewed_count;
    json_t *renewed, *expired; /* NULL without --json */
    struct tally_diag diag;
};

/* ---- choosing ---- */

static void find_holders(struct renewing *renewing)
{
    const struct reader_folder *folder = &renewing->folder;

    for (const struct issued *one = folder->list; one < folder->list + folder->count; one++) {
        struct holder *same = NULL, *twin = NULL;

        if (issuer_revoked(folder->issuer, one->serial)) continue;
        for (size_t i = 0; i < renewing->count; i++) {
            struct holder *holder = &renewing->holders[i];

            if (strcmp(holder->current->name, one->name) != 0) continue;
            *(strcmp(holder->current->access, one->access) == 0 ? &same : &twin) = holder;
        }
        if (same == NULL) same = &renewing->holders[renewing->count++];
        if (same->current == NULL || one->end_s >= same->current->end_s) same->current = one;
        if (twin != NULL) same->has_twin = twin->has_twin = true;
    }
}

/* An operator may have let a certificate expire on purpose, so only its name renews it. */
static enum tally_err choose(struct renewing *renewing)
{
    const struct cli *cli = renewing->cli;
    const uint64_t until_s = renewing->now_s + cli_duration_ms(cli, "within", WITHIN_S) / 1000;

    for (size_t i = 0; i < renewing->count && cli->arguments_count == 0; i++) {
        const uint64_t end_s = renewing->holders[i].current->end_s;

        renewing->holders[i].due = end_s > renewing->now_s && end_s <= until_s;
    }
    for (uint32_t k = 0; k < cli->arguments_count; k++) {
        bool found = false;

        for (size_t i = 0; i < renewing->count; i++)
            if (strcmp(renewing->holders[i].current->name, cli->arguments[k]) == 0)
                found = renewing->holders[i].due = true;
        if (found) continue;
        return fail(&renewing->diag, TALLY_E_NOT_FOUND,
                    "nothing was renewed, because '%.64s' has no certificate that is not "
                    "revoked; see 'tally reader list', or use 'tally reader issue'",
                    cli->arguments[k]);
    }
    return TALLY_OK;
}

/* ---- the files ---- */

static const char *path_of(const struct renewing *renewing, const struct holder *holder,
                           const char *suffix, char ret_path[PATH_SIZE])
{
    (void)snprintf(ret_path, PATH_SIZE, "%.*s/%s%s%s.pem%s", DISK_PATH_MAX, renewing->out,
                   holder->current->name, holder->has_twin ? "@" : "",
                   holder->has_twin ? holder->current->access : "", suffix);
    return ret_path;
}

/* Does the file hold just a certificate that this authority issued to this holder? */
static bool is_own_file(const struct reader_folder *folder, const struct holder *holder,
                        const char *path)
{
    struct issued *found = NULL;
    uint8_t *data = NULL;
    size_t size = 0, count = 0;

    if (file_read(path, PEM_FILE_SIZE_MAX, &data, &size, NULL) != TALLY_OK) return false;
    const enum tally_err err = issuer_list(bytes_of(data, size), folder->arena, &found, &count);

    secret_wipe(data, size);
    free(data);
    for (size_t i = 0; err == TALLY_OK && count == 1 && i < folder->count; i++)
        if (folder->list[i].serial == found->serial)
            return strcmp(found->name, holder->current->name) == 0 &&
                   strcmp(found->access, holder->current->access) == 0;
    return false;
}

static enum tally_err prepare_files(struct renewing *renewing)
{
    char path[PATH_SIZE];

    for (const struct holder *holder = renewing->holders;
         holder < renewing->holders + renewing->count; holder++) {
        if (!holder->due) continue;
        if (mkdir(renewing->out, 0700) != 0 && errno != EEXIST)
            return fail(&renewing->diag, TALLY_E_IO,
                        "cannot create the directory %.100s: %s; choose another with --out",
                        renewing->out, strerror(errno));
        if (!disk_exists(path_of(renewing, holder, "", path)) ||
            is_own_file(&renewing->folder, holder, path))
            continue;
        return fail(&renewing->diag, TALLY_E_CONFLICT,
                    "nothing was renewed, because %.100s exists and is not this reader's "
                    "certificate; choose another directory with --out",
                    path);
    }
    return TALLY_OK;
}

/* A running program may read the file, so it is replaced at once and keeps its permissions. */
static enum tally_err put_in_place(const char *draft, const char *path, struct tally_diag *diag)
{
    struct stat old;

    if ((stat(path, &old) == 0 && (chown(draft, old.st_uid, old.st_gid) != 0 ||
                                   chmod(draft, old.st_mode & 0777) != 0)) ||
        rename(draft, path) != 0)
        return fail(diag, TALLY_E_IO,
                    "cannot replace %.80s: %s; the new certificate is in %.80s", path,
                    strerror(errno), draft);
    return file_sync_directory(path, diag);
}

/* ---- the command ---- */

static void report(struct renewing *renewing, const struct issued *reader, const char *path)
{
    char serial[17], time[OUT_TIME_SIZE];

    (void)snprintf(serial, sizeof serial, "%016llx", (unsigned long long)reader->serial);
    (void)out_time_ms(reader->end_s * 1000, time);
    if (cli_flag(renewing->cli, "json"))
        out_push_pack(path != NULL ? renewing->renewed : renewing->expired,
                      "{s:s, s:s, s:s, s:o, s:s*}", "name", reader->name, "access",
                      reader->access, "serial", serial, "expires_ms",
                      out_json_number(reader->end_s * 1000), "file", path);
    else if (path != NULL)
        cli_line(renewing->cli, "renewed", "%s: access %s, expiry %s, file %s", reader->name,
                 reader->access, time, path);
    else
        cli_line(renewing->cli, "expired",
                 "%s: access %s, expiry %s (not renewed unless you name it)", reader->name,
                 reader->access, time);
}

static enum tally_err renew(struct renewing *renewing, const struct holder *holder)
{
    struct issued reader = *holder->current;
    const uint64_t valid_s =
        reader.end_s > reader.issued_s ? reader.end_s - reader.issued_s : 1;
    char draft[PATH_SIZE], path[PATH_SIZE];
    enum tally_err err = disk_remove(path_of(renewing, holder, ".new", draft), &renewing->diag);

    reader.end_s =
        clock_wall_ms() / 1000 + cli_duration_ms(renewing->cli, "valid", valid_s) / 1000;
    if (err == TALLY_OK)
        err = reader_folder_issue(&renewing->folder, &reader, draft, &renewing->diag);
    if (err == TALLY_OK)
        err = put_in_place(draft, path_of(renewing, holder, "", path), &renewing->diag);
    if (err != TALLY_OK) return err;
    renewing->renewed_count++;
    report(renewing, &reader, path);
    return TALLY_OK;
}

static enum tally_err renew_all(struct renewing *renewing)
{
    renewing->holders = arena_zalloc(renewing->folder.arena, renewing->folder.count + 1,
                                     sizeof *renewing->holders);
    if (renewing->holders == NULL) return TALLY_E_NO_MEMORY;
    find_holders(renewing);
    enum tally_err err = choose(renewing);

    if (err == TALLY_OK) err = prepare_files(renewing);
    for (size_t i = 0; i < renewing->count && err == TALLY_OK; i++) {
        const struct holder *holder = &renewing->holders[i];

        if (holder->due)
            err = renew(renewing, holder);
        else if (renewing->cli->arguments_count == 0 &&
                 holder->current->end_s <= renewing->now_s)
            report(renewing, holder->current, NULL);
    }
    return err;
}

static enum tally_err finish(const struct renewing *renewing)
{
    struct output *output = renewing->cli->output;

    if (cli_flag(renewing->cli, "json"))
        return out_json(output, json_pack("{s:O, s:O}", "renewed", renewing->renewed, "expired",
                                          renewing->expired));
    if (renewing->renewed_count == 0)
        out_line(output, NULL,
                 "no certificate was renewed; --within sets how far to look ahead");
    else
        (void)fputs(
            "\nEach file includes a private key. Rename it over the file that its reader's "
            "TALLY_CERT\nor reader_certificate names. Running programs need no restart. "
            "The nodes need no change,\nbecause the authority and its revocation list "
            "never expire.\n",
            output->out);
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    struct renewing renewing = {.cli = cli,
                                .out = cli_text_or(cli, "out", "renewed"),
                                .now_s = clock_wall_ms() / 1000,
                                .renewed = cli_flag(cli, "json") ? json_array() : NULL,
                                .expired = cli_flag(cli, "json") ? json_array() : NULL};
    enum tally_err err = reader_folder_open(cli_text_or(cli, "authority", READER_FOLDER),
                                            &renewing.folder, &renewing.diag);

    if (err == TALLY_OK) recorded_warn(cli->output, &renewing.folder);
    if (err == TALLY_OK) err = renew_all(&renewing);
    if (err != TALLY_OK && renewing.renewed_count > 0)
        cli_note(cli, "%zu certificates were renewed before the error; deliver them from %s",
                 renewing.renewed_count, renewing.out);
    err = err == TALLY_OK ? finish(&renewing) : cli_fail(cli, err, &renewing.diag);
    json_decref(renewing.renewed);
    json_decref(renewing.expired);
    reader_folder_close(&renewing.folder);
    return err;
}

static const struct cli_option options[] = {
    OPTION_DURATION(
        "within", "DURATION", 1, DURATION_MAX_S,
        "without a NAME, renew the certificates that expire this soon (default 30d)"),
    OPTION_DURATION(
        "valid", "DURATION", 1, DURATION_MAX_S,
        "how long the new certificates are valid (default: as long as the old ones were)"),
    OPTION_TEXT("out", "DIR", "directory for the new files (default: renewed)"),
    OPTION_TEXT("authority", "DIR",
                "directory of the certificate authority (default: " READER_FOLDER ")"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_NOT_FOUND, "the authority does not exist, or a NAME has no unrevoked certificate"},
    {TALLY_E_IO, "the files cannot be written"},
    {TALLY_E_CONFLICT, "a file in DIR would be replaced, but is not that reader's certificate"},
};
const struct cli_command command_reader_renew = {
    .name = "reader renew",
    .arguments = "[NAME...]",
    CLI_OPTIONS(options),
    .summary = "renew the reader certificates that expire soon",
    .description =
        "Issues a new key and certificate, with the same name and access level, to each NAME, "
        "or else to every reader whose last certificate expires soon. A revoked certificate is "
        "never renewed, and an expired one only if you name it. The old certificates stay "
        "valid until they expire.\n\n"
        "Each reader gets the file DIR/NAME.pem, or NAME@LEVEL.pem if the name has both access "
        "levels. An earlier certificate of that reader in the file is replaced. The authority "
        "and its revocation list never expire. The command warns if the ledger of "
        "$TALLY_CLUSTER records only other authorities.",
    .examples = "tally reader renew\ntally reader renew serving --valid=90d --out=/etc/tally",
    CLI_EXITS(exits),
    .run = run,
};
