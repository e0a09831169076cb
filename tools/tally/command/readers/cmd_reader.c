/* `tally reader init`, `issue`, `revoke` and `list`: manage the certificates with which clients
 * read from nodes that restrict access. */
#include <jansson.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/text/duration.h"
#include "command/commands.h"
#include "command/options.h"
#include "command/readers/reader_folder.h"
#include "command/readers/reading.h"
#include "command/readers/recorded.h"
#include "config/node_config.h"
#include "crypto/x509/authority.h"
#include "output/out.h"

enum { SERIAL_SIZE = 17, DAY_S = 24 * 60 * 60, VALID_DAYS_MAX = 36500 };

static const char *folder_of(const struct cli *cli)
{
    return cli_text(cli, "authority") != NULL ? cli_text(cli, "authority") : READER_FOLDER;
}

static const char *serial_of(const struct issued *reader, char ret_text[SERIAL_SIZE])
{
    (void)snprintf(ret_text, SERIAL_SIZE, "%016llx", (unsigned long long)reader->serial);
    return ret_text;
}

static const char *state_of(const struct reader_folder *folder, const struct issued *reader)
{
    if (issuer_revoked(folder->issuer, reader->serial)) return "revoked";
    return reader->end_s <= clock_wall_ms() / 1000 ? "expired" : "valid";
}

static json_t *json_reader(const struct reader_folder *folder, const struct issued *reader)
{
    char serial[SERIAL_SIZE];

    return json_pack("{s:s, s:s, s:s, s:o, s:s}", "name", reader->name, "access",
                     reader->access, "serial", serial_of(reader, serial), "expires_ms",
                     out_json_number(reader->end_s * 1000), "state", state_of(folder, reader));
}

static void print_reader(struct cli *cli, const struct reader_folder *folder,
                         const struct issued *reader)
{
    char serial[SERIAL_SIZE], time[OUT_TIME_SIZE];

    out_line(cli->output, state_of(folder, reader), "%s: access %s, serial %s, expiry %s",
             reader->name, reader->access, serial_of(reader, serial),
             out_time_ms(reader->end_s * 1000, time));
}

/* Runs `work`, which reports its own errors, on the opened authority. */
static enum tally_err with_folder(struct cli *cli,
                                  enum tally_err (*work)(struct cli *cli,
                                                         struct reader_folder *folder))
{
    struct tally_diag diag = {""};
    struct reader_folder folder;
    enum tally_err err = reader_folder_open(folder_of(cli), &folder, &diag);

    err = err == TALLY_OK ? work(cli, &folder) : cli_fail(cli, err, &diag);
    reader_folder_close(&folder);
    return err;
}

static enum tally_err run_init(struct cli *cli)
{
    const char *path = folder_of(cli);
    struct tally_diag diag = {""};
    const enum tally_err err = reader_folder_create(path, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "json"))
        return out_json(cli->output,
                        json_pack("{s:s, s:s+, s:s+}", "authority", path, "ca", path,
                                  "/readers.ca", "crl", path, "/readers.crl"));
    out_line(cli->output, "authority", "%s (store it securely, not on a node)", path);
    (void)fputs("\nIssue a certificate to each client with 'tally reader issue', and then run "
                "'tally reader\n"
                "restrict'. Below feature level 5, instead copy readers.ca and readers.crl "
                "next to each\n"
                "node's configuration file, add these lines to the file, and restart the nodes "
                "one at a\n"
                "time:\n\n" NODE_CONFIG_READERS_ISSUED,
                cli->output->out);
    return TALLY_OK;
}

static enum tally_err read_issue(struct cli *cli, struct issued *ret_reader)
{
    const char *name = cli->arguments[0], *access = cli_text(cli, "access"),
               *valid = cli_text(cli, "valid");
    uint64_t valid_ms = (uint64_t)READER_VALID_DAYS * DAY_S * 1000;

    if (strcmp(access, "full") != 0 && strcmp(access, "gate") != 0)
        return cli_failf(cli, TALLY_E_INVALID, "--access=%s is neither 'full' nor 'gate'",
                         access);
    if (strlen(name) >= sizeof ret_reader->name)
        return cli_failf(cli, TALLY_E_INVALID, "the name has more than %zu characters",
                         sizeof ret_reader->name - 1);
    if (valid != NULL && (!duration_parse(valid, &valid_ms) || valid_ms < 1000 ||
                          valid_ms / 1000 / DAY_S > VALID_DAYS_MAX))
        return cli_failf(cli, TALLY_E_INVALID,
                         "--valid=%s is not a duration from 1s to %dd, such as 12h or 90d",
                         valid, VALID_DAYS_MAX);
    (void)snprintf(ret_reader->name, sizeof ret_reader->name, "%s", name);
    (void)snprintf(ret_reader->access, sizeof ret_reader->access, "%s", access);
    ret_reader->end_s = (clock_wall_ms() + valid_ms) / 1000;
    return TALLY_OK;
}

static enum tally_err issue(struct cli *cli, struct reader_folder *folder)
{
    struct tally_diag diag = {""};
    struct issued reader = {.serial = 0};
    char own[sizeof reader.name + 8];
    const char *out = cli_text(cli, "out") != NULL ? cli_text(cli, "out") : own;

    recorded_warn(cli->output, folder);
    enum tally_err err = read_issue(cli, &reader);

    if (err != TALLY_OK) return err;
    (void)snprintf(own, sizeof own, "%s.pem", reader.name);
    err = reader_folder_issue(folder, &reader, out, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "json"))
        return out_json(cli->output, json_pack("{s:s, s:o}", "file", out, "certificate",
                                               json_reader(folder, &reader)));
    print_reader(cli, folder, &reader);
    out_line(cli->output, "file",
             "%s (it includes the private key; the reader sets TALLY_CERT to it)", out);
    return TALLY_OK;
}

/* Selects every certificate if the command has no NAME. */
static bool is_selected(const struct cli *cli, const struct issued *reader)
{
    char serial[SERIAL_SIZE];

    if (cli->arguments_count == 0) return true;
    return strcmp(reader->name, cli->arguments[0]) == 0 &&
           (cli_text(cli, "serial") == NULL ||
            strcmp(cli_text(cli, "serial"), serial_of(reader, serial)) == 0);
}

static enum tally_err list(struct cli *cli, struct reader_folder *folder)
{
    json_t *all = cli_flag(cli, "json") ? json_array() : NULL;

    for (size_t i = 0; i < folder->count; i++) {
        if (!is_selected(cli, &folder->list[i])) continue;
        if (cli_flag(cli, "json"))
            (void)json_array_append_new(all, json_reader(folder, &folder->list[i]));
        else
            print_reader(cli, folder, &folder->list[i]);
    }
    if (cli_flag(cli, "json"))
        return out_json(cli->output, json_pack("{s:o}", "certificates", all));
    if (folder->count == 0)
        out_line(cli->output, NULL, "the authority has issued no certificate");
    return TALLY_OK;
}

/* Also names the certificates that were revoked before, so that a second run completes the
 * first. */
static enum tally_err record_selected(struct cli *cli, const struct reader_folder *folder,
                                      uint64_t *ret_index)
{
    uint8_t serials[LIMIT_READER_SERIALS_SIZE];
    struct bytes_writer writer = bytes_writer(serials, sizeof serials);

    for (size_t i = 0; i < folder->count; i++)
        if (is_selected(cli, &folder->list[i])) bytes_put_u64(&writer, folder->list[i].serial);
    if (writer.bad)
        return cli_failf(
            cli, TALLY_E_TOO_LARGE,
            "one event cannot revoke so many certificates; select them with --serial");
    return reading_revoke(cli, bytes_of(serials, writer.at), ret_index);
}

static enum tally_err revoke_in_folder(struct cli *cli, struct reader_folder *folder)
{
    struct tally_diag diag = {""};
    bool found = false, changed = false;

    for (size_t i = 0; i < folder->count; i++) {
        if (!is_selected(cli, &folder->list[i])) continue;
        found = true;
        if (issuer_revoked(folder->issuer, folder->list[i].serial)) continue;
        changed = true;
        if (!issuer_revoke(folder->issuer, folder->list[i].serial, clock_wall_ms() / 1000))
            return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    }
    if (!found)
        return cli_failf(
            cli, TALLY_E_NOT_FOUND,
            "the authority has issued no such certificate to '%s'; see 'tally reader list'",
            cli->arguments[0]);
    const enum tally_err err = changed ? reader_folder_publish(folder, &diag) : TALLY_OK;

    return err == TALLY_OK ? TALLY_OK : cli_fail(cli, err, &diag);
}

static bool ledger_revokes_selected(const struct cli *cli, const struct reader_folder *folder,
                                    const struct recorded *recorded)
{
    for (size_t i = 0; i < folder->count; i++)
        if (is_selected(cli, &folder->list[i]) &&
            !recorded_revokes(recorded, folder->list[i].serial))
            return false;
    return true;
}

static void warn_of_other_authorities(struct cli *cli, const struct reader_folder *folder,
                                      const struct recorded *recorded)
{
    char label[AUTHORITY_LABEL_SIZE];

    if (cli_text(cli, "serial") != NULL) return;
    for (size_t n = 0; authority_label(recorded->authorities, n, label); n++)
        if (!recorded_has_label(folder->certificate, label))
            cli_note(cli,
                     "warning: the ledger also admits the authority %s; if it issued a "
                     "certificate to '%s' too, revoke that one with its --authority",
                     label, cli->arguments[0]);
}

static enum tally_err revoke_selected(struct cli *cli, struct reader_folder *folder)
{
    const bool signs = cli_text(cli, "key") != NULL;
    struct cluster_options nodes = options_cluster(cli);
    struct tally_diag diag = {""};
    struct recorded recorded;
    uint64_t index = 0;

    if (!signs) nodes.timeout_ms = options_timeout_ms(cli, RECORDED_TIMEOUT_S);
    const enum tally_err asked = recorded_ask(&nodes, signs, folder->arena, &recorded, &diag);

    if (recorded_excludes(&recorded, folder))
        return cli_failf(
            cli, TALLY_E_CONFLICT,
            "nothing was revoked, because the ledger does not record the authority "
            "in %s; name the directory of the current one with --authority",
            folder->path);
    enum tally_err err = revoke_in_folder(cli, folder);

    if (err != TALLY_OK) return err;
    warn_of_other_authorities(cli, folder, &recorded);
    if (!signs && recorded.restricted)
        return ledger_revokes_selected(cli, folder, &recorded)
                   ? list(cli, folder)
                   : cli_failf(
                         cli, TALLY_E_INVALID,
                         "the members may still admit '%s', because the ledger decides who "
                         "may read and only %s/readers.crl was updated; run this command "
                         "again with an administrator's --key",
                         cli->arguments[0], folder->path);
    if (signs)
        err = asked == TALLY_OK ? record_selected(cli, folder, &index)
                                : cluster_fail(cli->output, asked, &diag);
    if (err == TALLY_OK) err = list(cli, folder);
    if (index != 0)
        cli_note(cli,
                 "the ledger has the revocation as record %llu, so every member refuses the "
                 "certificate",
                 (unsigned long long)index);
    else
        cli_note(cli,
                 "the ledger does not record the revocation, so the nodes may still admit the "
                 "certificate; run this command with --key and --cluster or, if only the "
                 "nodes' configuration restricts reading, copy %s/readers.crl to each node",
                 folder->path);
    return err;
}

static enum tally_err run_issue(struct cli *cli)
{
    return with_folder(cli, issue);
}

static enum tally_err run_revoke(struct cli *cli)
{
    if (cli_text(cli, "key") != NULL && cli_text(cli, "cluster") == NULL)
        return cli_failf(cli, TALLY_E_INVALID,
                         "nothing was revoked, because --key records the revocation in the "
                         "ledger and no node is named; pass --cluster, or set TALLY_CLUSTER");
    return with_folder(cli, revoke_selected);
}

static enum tally_err run_list(struct cli *cli)
{
    return with_folder(cli, list);
}

#define AUTHORITY                                                                              \
    {.name = "authority",                                                                      \
     .type = CLI_TEXT,                                                                         \
     .argument = "DIR",                                                                        \
     .text = "directory of the certificate authority (default: " READER_FOLDER ")"}

static const struct cli_option plain_options[] = {AUTHORITY, CLI_JSON};
static const struct cli_exit init_exits[] = {
    {TALLY_E_IO, "the files cannot be written"},
    {TALLY_E_CONFLICT, "the directory exists and is not empty"},
};
const struct cli_command command_reader_init = {
    .name = "reader init",
    .arguments = "",
    .options = plain_options,
    .options_count = CLI_COUNT(plain_options),
    .summary = "create a certificate authority for the readers of a ledger",
    .description =
        "Creates a directory with the authority's key, its certificate readers.ca and its "
        "revocation list readers.crl. 'tally reader restrict' then restricts the ledger to the "
        "authority's readers. 'tally setup --restrict-reading' does both for a new ledger.",
    .examples = "tally reader init",
    .exits = init_exits,
    .exits_count = CLI_COUNT(init_exits),
    .run = run_init,
};

static const struct cli_option issue_options[] = {
    {.name = "access",
     .type = CLI_TEXT,
     .required = true,
     .argument = "LEVEL",
     .text = "'full' to read and append, or 'gate' only to check whether an artifact may run"},
    {.name = "valid",
     .type = CLI_TEXT,
     .argument = "DURATION",
     .text = "how long the certificate is valid, such as 12h or 90d (default 365d)"},
    {.name = "out",
     .type = CLI_TEXT,
     .argument = "FILE",
     .text = "file for the certificate and its private key (default: NAME.pem)"},
    AUTHORITY,
    CLI_JSON,
};
static const struct cli_exit issue_exits[] = {
    {TALLY_E_INVALID, "the name, the level or the duration is invalid"},
    {TALLY_E_NOT_FOUND, "the authority does not exist"},
    {TALLY_E_CONFLICT, "FILE already exists"},
};
const struct cli_command command_reader_issue = {
    .name = "reader issue",
    .arguments = "NAME",
    .arguments_min = 1,
    .arguments_max = 1,
    .options = issue_options,
    .options_count = CLI_COUNT(issue_options),
    .summary = "issue a certificate with which a person or a service reads the ledger",
    .description =
        "Writes a certificate and its private key to one file with mode 0600. The "
        "reader sets TALLY_CERT to that file. The nodes need no change, and log "
        "NAME (a-z 0-9 . _ -) with the reader's connections.\n\nA certificate does "
        "not sign events. To append, the reader also needs an enrolled key. The command warns "
        "if the ledger of $TALLY_CLUSTER records only other authorities.",
    .examples = "tally reader issue alice --access=full\ntally reader issue serving "
                "--access=gate --valid=90d",
    .exits = issue_exits,
    .exits_count = CLI_COUNT(issue_exits),
    .run = run_issue,
};

static const struct cli_option revoke_options[] = {
    {.name = "serial",
     .type = CLI_TEXT,
     .argument = "HEX",
     .text = "revoke only the certificate with this serial number"},
    AUTHORITY,
    {.name = "cluster",
     .type = CLI_URLS,
     .argument = "URL[,URL]",
     .text = "client addresses of one or more nodes, as tls+tcp://host:port",
     .variable = "TALLY_CLUSTER"},
    {.name = "key",
     .type = CLI_TEXT,
     .argument = "FILE",
     .text = "secret key of a principal with the admin role, who records the revocation in the "
             "ledger"},
    SIGNERS_WITH,
    SIGNERS_AS_ROOT,
    SUBMIT_RECEIPT,
    SUBMIT_ACK,
    SUBMIT_TRUST,
    SUBMIT_DENIAL,
    CLI_CA,
    CLI_TIMEOUT,
    CLI_JSON,
};
static const struct cli_exit revoke_exits[] = {
    {TALLY_E_INVALID,
     "--key is given without --cluster, or the ledger restricts reading and --key is missing"},
    {TALLY_E_NOT_FOUND, "the authority does not exist, or it issued no such certificate"},
    {TALLY_E_CONFLICT, "the ledger records only other authorities"},
};
const struct cli_command command_reader_revoke = {
    .name = "reader revoke",
    .arguments = "NAME",
    .arguments_min = 1,
    .arguments_max = 1,
    .options = revoke_options,
    .options_count = CLI_COUNT(revoke_options),
    .summary = "revoke the certificates of a reader",
    .description = "Adds every certificate that was issued to NAME to the authority's "
                   "readers.crl. With --key, it also records a reader.revoked event, for which "
                   "one administrator is enough. Every present and future member then refuses "
                   "the reader, on open connections too.\n\n"
                   "If only the nodes' configuration restricts reading, copy readers.crl to "
                   "each node instead. A node reads it within a second.",
    .examples = "tally reader revoke carol --key=alice",
    .exits = revoke_exits,
    .exits_count = CLI_COUNT(revoke_exits),
    .run = run_revoke,
};

static const struct cli_exit list_exits[] = {
    {TALLY_E_NOT_FOUND, "the authority does not exist"}};
const struct cli_command command_reader_list = {
    .name = "reader list",
    .arguments = "",
    .options = plain_options,
    .options_count = CLI_COUNT(plain_options),
    .summary = "list the reader certificates that an authority has issued",
    .description =
        "Prints whether each certificate is valid, expired or revoked, and its name, access "
        "level, serial number and expiry. The oldest certificate comes first.",
    .examples = "tally reader list",
    .exits = list_exits,
    .exits_count = CLI_COUNT(list_exits),
    .run = run_list,
};
