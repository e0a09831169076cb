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
#include "command/options.h"
#include "command/readers/cmd_reader.h"
#include "command/readers/reader_ledger.h"
#include "crypto/secret.h"

enum {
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
    struct reader_folder *folder;
    struct reader_ledger ledger;
    struct holder *holders;
    size_t count, renewed_count;
    json_t *renewed, *expired, *suspended; /* for --json */
    struct tally_diag diag;
};

/* ---- choosing ---- */

static void find_holders(struct renewing *renewing)
{
    const struct reader_folder *folder = renewing->folder;

    for (const struct issued *one = folder->list; one < folder->list + folder->count; one++) {
        struct holder *same = NULL, *twin = NULL;

        if (issuer_revoked(folder->issuer, one->serial) ||
            recorded_revokes(&renewing->ledger.recorded, one->serial))
            continue;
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
static enum tally_err choose_holders(struct renewing *renewing)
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

/* A scheduled renewal goes on for the other readers. */
static enum tally_err withhold_suspended(struct renewing *renewing)
{
    for (size_t i = 0; i < renewing->count; i++) {
        struct holder *holder = &renewing->holders[i];
        const char *person = reader_ledger_suspended(&renewing->ledger, holder->current);

        if (!holder->due || person == NULL) continue;
        holder->due = false;
        out_push(renewing->suspended, json_string(holder->current->name));
        cli_note(renewing->cli,
                 "'%s' is not renewed, because principal/%s is suspended; reinstate or "
                 "offboard that principal",
                 holder->current->name, person);
    }
    return renewing->cli->arguments_count > 0 && json_array_size(renewing->suspended) > 0
               ? TALLY_E_DENIED
               : TALLY_OK;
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
            is_own_file(renewing->folder, holder, path))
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

static void report_renewal(struct renewing *renewing, const struct issued *reader,
                           const char *path)
{
    const char *time = OUT_TIME_MS(reader->end_s * 1000);

    if (cli_flag(renewing->cli, "json"))
        out_push_pack(path != NULL ? renewing->renewed : renewing->expired,
                      "{s:s, s:s, s:s, s:o, s:s*}", "name", reader->name, "access",
                      reader->access, "serial", SERIAL_OF(reader), "expires_ms",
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

    reader.issued_ms = renewing->ledger.issued_ms;
    reader.end_s =
        clock_wall_ms() / 1000 + cli_duration_ms(renewing->cli, "valid", valid_s) / 1000;
    if (err == TALLY_OK)
        err = reader_folder_issue(renewing->folder, &reader, draft, &renewing->diag);
    if (err == TALLY_OK)
        err = put_in_place(draft, path_of(renewing, holder, "", path), &renewing->diag);
    if (err != TALLY_OK) return err;
    renewing->renewed_count++;
    report_renewal(renewing, &reader, path);
    return TALLY_OK;
}

static enum tally_err renew_all(struct renewing *renewing)
{
    renewing->holders = arena_zalloc(renewing->folder->arena, renewing->folder->count + 1,
                                     sizeof *renewing->holders);
    if (renewing->holders == NULL) return TALLY_E_NO_MEMORY;
    find_holders(renewing);
    enum tally_err err = choose_holders(renewing);

    if (err == TALLY_OK) err = withhold_suspended(renewing);
    if (err == TALLY_OK) err = prepare_files(renewing);
    for (size_t i = 0; i < renewing->count && err == TALLY_OK; i++) {
        const struct holder *holder = &renewing->holders[i];

        if (holder->due)
            err = renew(renewing, holder);
        else if (renewing->cli->arguments_count == 0 &&
                 holder->current->end_s <= renewing->now_s)
            report_renewal(renewing, holder->current, NULL);
    }
    return err;
}

static enum tally_err renew_in(struct cli *cli, struct reader_folder *folder)
{
    struct renewing renewing = {.cli = cli,
                                .out = cli_text_or(cli, "out", "renewed"),
                                .now_s = clock_wall_ms() / 1000,
                                .folder = folder,
                                .ledger = reader_ledger_read(cli, folder),
                                .suspended = cli_keep(cli, json_array()),
                                .renewed = cli_keep(cli, json_array()),
                                .expired = cli_keep(cli, json_array())};
    const enum tally_err err = renew_all(&renewing);

    if (err == TALLY_E_DENIED) {
        cli_note(cli, "nothing was renewed");
        return err;
    }
    if (renewing.renewed_count > 0) reader_ledger_warn(cli, &renewing.ledger);
    if (err != TALLY_OK && renewing.renewed_count > 0)
        cli_note(cli, "%zu certificates were renewed before the error; deliver them from %s",
                 renewing.renewed_count, renewing.out);
    if (err != TALLY_OK) return cli_fail(cli, err, &renewing.diag);
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:O, s:O, s:O}", "renewed", renewing.renewed, "expired",
                        renewing.expired, "suspended", renewing.suspended);
    if (renewing.renewed_count == 0)
        cli_line(cli, NULL, "no certificate was renewed; --within sets how far to look ahead");
    else
        cli_line(cli, NULL,
                 "Each file includes a private key. Rename it over the reader's present file, "
                 "and keep that file's owner and mode.");
    return TALLY_OK;
}

static enum tally_err run_renew(struct cli *cli)
{
    options_warn_of_minutes(cli, "within");
    options_warn_of_minutes(cli, "valid");
    return reader_with_folder(cli, renew_in);
}

static const struct cli_option renew_options[] = {
    OPTION_DURATION(
        "within", "DURATION", 1, DURATION_MAX_S,
        "without a NAME, renew the certificates that expire this soon (default 30d)"),
    OPTION_DURATION(
        "valid", "DURATION", 1, DURATION_MAX_S,
        "how long the new certificates are valid (default: as long as the old ones were)"),
    OPTION_TEXT("out", "DIR", "directory for the new files (default: renewed)"),
    READER_AUTHORITY,
    CLI_CLUSTER_AS(.required = false),
    CLI_CLIENT,
};
static const struct cli_exit renew_exits[] = {
    {TALLY_E_NOT_FOUND, "the authority does not exist, or a NAME has no unrevoked certificate"},
    {TALLY_E_IO, "the files cannot be written"},
    {TALLY_E_CONFLICT, "a file in DIR would be replaced, but is not that reader's certificate"},
    {TALLY_E_DENIED, "a NAME belongs to a suspended principal"},
};
const struct cli_command command_reader_renew = {
    .name = "reader renew",
    .arguments = "[NAME...]",
    CLI_OPTIONS(renew_options),
    .summary = "renew the reader certificates that expire soon",
    .description =
        "Issues a new key and certificate, with the same name and access level, to each NAME, "
        "or else to every reader whose last certificate expires soon. A revoked certificate is "
        "never renewed, nor is that of a suspended principal. An expired one is renewed only "
        "if you name it. The old certificates stay "
        "valid until they expire.\n\n"
        "Each reader gets the file DIR/NAME.pem, or NAME@LEVEL.pem if the name has both access "
        "levels. An earlier certificate of that reader in the file is replaced, and the file "
        "keeps its owner and mode. A reader's TALLY_CERT or reader_certificate names the file "
        "that it replaces. Running programs need no restart, and the nodes no change. The "
        "authority and its revocation list never expire. The "
        "command warns if the ledger of $TALLY_CLUSTER records only other authorities.",
    .examples = "tally reader renew\ntally reader renew serving --valid=90d --out=/etc/tally",
    CLI_EXITS(renew_exits),
    .run = run_renew,
};
