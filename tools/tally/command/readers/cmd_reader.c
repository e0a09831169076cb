/* `tally reader`: manages the certificates with which clients read from nodes that restrict
 * access.
 *
 * Two places hold that state: the authority's folder, which issues and revokes, and the
 * ledger, which records the admitted authorities and the revocations. A revocation changes
 * the folder first and then the ledger, and repeating the command completes it. If the
 * ledger decides who may read and lacks the revocation, the command fails. A restriction
 * that would lock out its own caller needs --force. */
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/duration.h"
#include "base/text/text.h"
#include "command/options.h"
#include "command/readers/reader_folder.h"
#include "config/node_config.h"
#include "crypto/secret.h"
#include "crypto/x509/issuer.h"
#include "crypto/x509/pem.h"
#include "formats/event/event_types.h"
#include "formats/event/level.h"
#include "submit/members.h"
#include "submit/submit_receipt.h"

/* ---- recording in the ledger: restrict, open ------------------------------------------- */

static const char *folder_of(const struct cli *cli)
{
    return cli_text_or(cli, "authority", READER_FOLDER);
}

struct recording {
    struct submit submit;
    struct members now;
};

/* The receipt is named after `name`. Call end_recording() even after an error. */
static enum tally_err begin_recording(struct cli *cli, const char *name, enum event_type type,
                                      uint32_t skip, struct recording *recording)
{
    const enum tally_err err = options_open_quiet(cli, name, type, skip, &recording->submit);

    recording->now.status = NULL;
    return err == TALLY_OK ? members_ask(&recording->submit, &recording->now) : err;
}

/* Takes ownership of `payload`. `reason` may be NULL. */
static enum tally_err append_event(struct recording *recording, enum event_type type,
                                   const char *reason, const char *field, json_t *payload)
{
    json_t *draft = json_pack("{s:s+, s:s*, s:o}", "subject", "ledger/",
                              recording->now.status->ledger, "reason", reason, field, payload);

    return signers_append(&recording->submit, type, draft);
}

static enum tally_err end_recording(struct recording *recording, enum tally_err err)
{
    err = submit_status(&recording->submit, err);
    members_free(&recording->now);
    submit_close(&recording->submit);
    return err;
}

/* What `tally reader restrict` is about to record. */
struct admission {
    struct bytes authorities, revoked;
};

/* Lists those of `these` authorities that are, or are not, among `others`. */
static void list_authorities(struct submit *submit, const char *what, struct bytes these,
                             struct bytes others, bool among)
{
    char label[AUTHORITY_LABEL_SIZE];
    json_t *labels = json_array();

    for (size_t n = 0; authority_label(these, n, label); n++) {
        if (recorded_has_label(others, label) != among) continue;
        out_push(labels, json_string(label));
        if (!submit->output->json) out_line(submit->output, what, "%s", label);
    }
    out_put(submit->extra, what, labels);
}

/* The nodes' configuration decides about a certificate that `tally reader` did not issue. */
static bool admits_caller(struct cli *cli, const struct recording *recording,
                          const struct admission *admission)
{
    struct arena *arena = recording->submit.arena;
    struct bytes file = {0};
    struct issued *own = NULL;
    size_t count = 0;

    if (!cli_flag(cli, "cert") ||
        disk_read(cli_text(cli, "cert"), PEM_SIZE_MAX, arena, &file, NULL) != TALLY_OK)
        return false;
    const bool named = issuer_list(file, arena, &own, &count) == TALLY_OK && count > 0 &&
                       (strcmp(own->access, "full") == 0 || strcmp(own->access, "gate") == 0);
    const bool issued = authority_signed(admission->authorities, file);

    reader_folder_wipe(file);
    if (named) return issued && !recorded_has_serial(admission->revoked, own->serial);
    return issued || (recording->now.status->reading_flags & TALLY_READING_LOCAL_RULES) != 0;
}

/* Prints how the authorities change, and refuses to lock the caller out. */
static enum tally_err review_admission(struct cli *cli, struct recording *recording,
                                       const struct admission *admission)
{
    struct submit *submit = &recording->submit;
    struct tally_diag diag = {""};
    struct recorded before;
    const enum tally_err err = recorded_read(submit->client, submit->arena, &before, &diag);

    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    list_authorities(submit, "adds", admission->authorities, before.authorities, false);
    list_authorities(submit, "keeps", admission->authorities, before.authorities, true);
    list_authorities(submit, "drops", before.authorities, admission->authorities, false);
    if (cli_flag(cli, "force") || admits_caller(cli, recording, admission)) return TALLY_OK;
    return cli_failf(
        cli, TALLY_E_CONFLICT,
        "nothing was recorded, because the members would then refuse you; check "
        "that --authority names the current authority and that TALLY_CERT names an "
        "unrevoked certificate from it, or pass --force");
}

/* Takes ownership of `payload`. `reading` is the JSON value, and `text` explains it.
 * `admission` is NULL if the ledger is opened. */
static enum tally_err change_reading(struct cli *cli, json_t *payload,
                                     const struct admission *admission, const char *reading,
                                     const char *text)
{
    struct recording recording;
    enum tally_err err = begin_recording(cli, reading, EVENT_READING_CHANGED, 0, &recording);

    json_t *result = cli_keep(cli, json_object());

    recording.submit.extra = result;
    if (err == TALLY_OK && recording.now.status->feature_level < LEVEL_READERS)
        err = cli_failf(cli, TALLY_E_LEVEL,
                        "a ledger records who may read from feature level %d on, but this one "
                        "is at level %u; run 'tally cluster upgrade' first",
                        LEVEL_READERS, (unsigned)recording.now.status->feature_level);
    if (err == TALLY_OK && admission != NULL)
        err = review_admission(cli, &recording, admission);
    if (err == TALLY_OK)
        err = append_event(&recording, EVENT_READING_CHANGED, NULL, "reading_changed",
                           json_incref(payload));
    json_decref(payload);
    if (err == TALLY_OK && cli_flag(cli, "json")) {
        out_set_text(result, "reading", reading);
        out_put(result, "record", out_json_number(recording.submit.index));
        err = out_json(cli->output, json_incref(result));
    } else if (err == TALLY_OK) {
        cli_line(cli, "reading", "%s", text);
        cli_line(cli, "record", "%llu", (unsigned long long)recording.submit.index);
        cli_line(cli, "next", "check that 'tally cluster status' says \"%s\"", reading);
    }
    return end_recording(&recording, err);
}

static enum tally_err run_restrict(struct cli *cli)
{
    struct tally_diag diag = {""};
    struct admission admission;
    const enum tally_err err =
        reader_folder_public(folder_of(cli), cli->arena, "one event", &admission.authorities,
                             &admission.revoked, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    return change_reading(
        cli,
        json_pack("{s:s, s:o, s:o*}", "reading", "READING_RESTRICTED", "authorities",
                  out_json_hex(admission.authorities.data, admission.authorities.size),
                  "revoked",
                  admission.revoked.size == 0
                      ? NULL
                      : out_json_hex(admission.revoked.data, admission.revoked.size)),
        &admission, "restricted",
        "restricted to the readers of these authorities, on every present and future member");
}

static enum tally_err run_open(struct cli *cli)
{
    return change_reading(
        cli, json_pack("{s:s}", "reading", "READING_OPEN"), NULL, "open",
        "open: anyone can read the whole ledger from a node whose configuration has "
        "no 'readers'");
}

#define CHANGE_OPTIONS                                                                         \
    CLI_CLUSTER, CLI_KEY, SIGNERS_WITH, SIGNERS_AS_ROOT, SUBMIT_OPTIONS, SUBMIT_DRY_RUN,       \
        CLI_CLIENT

static const struct cli_option restrict_options[] = {
    OPTION_TEXT("authority", "DIR[,DIR]",
                "directories with the readers.ca and readers.crl of all authorities to admit "
                "(default: " READER_FOLDER ")"),
    OPTION_FLAG("force", "proceed even if the members would then refuse your own certificate"),
    CHANGE_OPTIONS,
};
static const struct cli_exit exits[] = {
    {TALLY_E_TIMEOUT, "the operation did not finish in time; run the same command again"},
    {TALLY_E_CONFLICT, "the members would refuse your own certificate"},
    SUBMIT_DENIED,
    {TALLY_E_SIGNERS, "signatures are missing; pass the .pending file to the next signer"},
    {TALLY_E_LEVEL, "the ledger is below feature level 5"},
};
const struct cli_command command_reader_restrict = {
    .name = "reader restrict",
    CLI_OPTIONS(restrict_options),
    .summary = "record in the ledger which authorities' readers may read it",
    .description =
        "Records a reading.changed event with the authorities' certificates and revocations. "
        "Every present and future member then refuses clients without a reader certificate, "
        "also on open connections. The authorities replace those that the ledger recorded "
        "before, so name both the old and the new one while clients move from one to the "
        "other. Earlier revocations stay in force. The command lists the authorities that it "
        "adds, keeps and drops.\n\n"
        "The signers must be administrators who could together publish a policy. The "
        "authority's key is not needed.",
    .examples = "tally reader restrict --key=alice --with=bob\n"
                "tally reader restrict --authority=readers,readers2 --key=alice --with=bob",
    CLI_EXITS(exits),
    .run = run_restrict,
};

static const struct cli_option open_options[] = {CHANGE_OPTIONS};
static const struct cli_exit open_exits[] = {
    {TALLY_E_TIMEOUT, "the operation did not finish in time; run the same command again"},
    SUBMIT_DENIED,
    {TALLY_E_SIGNERS, "signatures are missing; pass the .pending file to the next signer"},
    {TALLY_E_LEVEL, "the ledger is below feature level 5"},
};
const struct cli_command command_reader_open = {
    .name = "reader open",
    CLI_OPTIONS(open_options),
    .summary = "end the ledger's restriction of reading",
    .description =
        "Records a reading.changed event, after which anyone who reaches a node can read the "
        "whole ledger, including its earlier records. A node whose configuration has 'readers' "
        "stays restricted until you remove that section and restart it.\n\n"
        "The signers must be administrators who could together publish a policy.",
    .examples = "tally reader open --key=alice --with=bob",
    CLI_EXITS(open_exits),
    .run = run_open,
};

/* ---- the authority: init, issue, revoke, list ------------------------------------------ */

enum { SERIAL_SIZE = 17, DAY_S = 24 * 60 * 60, VALID_DAYS_MAX = 36500 };

static const char *serial_of(const struct issued *reader, char ret_text[SERIAL_SIZE])
{
    (void)snprintf(ret_text, SERIAL_SIZE, "%016llx", (unsigned long long)reader->serial);
    return ret_text;
}
#define SERIAL_OF(reader) serial_of(reader, (char[SERIAL_SIZE]){""})

static const char *state_of(const struct reader_folder *folder, const struct issued *reader)
{
    if (issuer_revoked(folder->issuer, reader->serial)) return "revoked";
    return reader->end_s <= clock_wall_ms() / 1000 ? "expired" : "valid";
}

static json_t *json_reader(const struct reader_folder *folder, const struct issued *reader)
{
    return json_pack("{s:s, s:s*, s:s, s:s, s:o, s:s}", "name", reader->name, "person",
                     text_or_null(reader->person), "access", reader->access, "serial",
                     SERIAL_OF(reader), "expires_ms", out_json_number(reader->end_s * 1000),
                     "state", state_of(folder, reader));
}

static void print_reader(struct cli *cli, const struct reader_folder *folder,
                         const struct issued *reader)
{
    cli_line(cli, state_of(folder, reader), "%s: access %s, serial %s, expiry %s%s%s",
             reader->name, reader->access, SERIAL_OF(reader), OUT_TIME_MS(reader->end_s * 1000),
             reader->person[0] == '\0' ? "" : ", for ", reader->person);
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
    struct issuer_files files = {0};
    const enum tally_err err = issuer_create(clock_wall_ms() / 1000, cli->arena, &files)
                                   ? reader_folder_write(path, &files, &diag)
                                   : TALLY_E_NO_MEMORY;

    reader_folder_wipe(files.key);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:s+, s:s+}", "authority", path, "ca", path, "/readers.ca",
                        "crl", path, "/readers.crl");
    cli_line(cli, "authority", "%s (store it securely, not on a node)", path);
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
        return cli_invalid(cli, "--access=%s is neither 'full' nor 'gate'", access);
    if (strlen(name) >= sizeof ret_reader->name)
        return cli_invalid(cli, "the name has more than %zu characters",
                           sizeof ret_reader->name - 1);
    if (valid != NULL && (!duration_parse(valid, &valid_ms) || valid_ms < 1000 ||
                          valid_ms / 1000 / DAY_S > VALID_DAYS_MAX))
        return cli_invalid(cli,
                           "--valid=%s is not a duration from 1s to %dd, such as 12h or 90d",
                           valid, VALID_DAYS_MAX);
    (void)snprintf(ret_reader->name, sizeof ret_reader->name, "%s", name);
    (void)snprintf(ret_reader->access, sizeof ret_reader->access, "%s", access);
    ret_reader->end_s = (clock_wall_ms() + valid_ms) / 1000;
    return options_person(cli, ret_reader->person);
}

static enum tally_err issue(struct cli *cli, struct reader_folder *folder)
{
    struct tally_diag diag = {""};
    struct issued reader = {.serial = 0};
    char own[sizeof reader.name + 8] = "";
    const char *out = cli_text_or(cli, "out", own);

    recorded_warn(cli->output, folder);
    enum tally_err err = read_issue(cli, &reader);

    if (err != TALLY_OK) return err;
    (void)snprintf(own, sizeof own, "%s.pem", reader.name);
    err = reader_folder_issue(folder, &reader, out, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:o}", "file", out, "certificate",
                        json_reader(folder, &reader));
    print_reader(cli, folder, &reader);
    cli_line(cli, "file", "%s (it includes the private key; the reader sets TALLY_CERT to it)",
             out);
    return TALLY_OK;
}

/* Selects every certificate if the command has no NAME. */
static bool is_selected(const struct cli *cli, const struct issued *reader)
{
    if (cli->arguments_count == 0) return true;
    return strcmp(reader->name, cli->arguments[0]) == 0 &&
           (!cli_flag(cli, "serial") ||
            strcmp(cli_text(cli, "serial"), SERIAL_OF(reader)) == 0);
}

static enum tally_err list(struct cli *cli, struct reader_folder *folder)
{
    json_t *all = cli_flag(cli, "json") ? json_array() : NULL;

    for (size_t i = 0; i < folder->count; i++) {
        if (!is_selected(cli, &folder->list[i])) continue;
        if (cli_flag(cli, "json"))
            out_push(all, json_reader(folder, &folder->list[i]));
        else
            print_reader(cli, folder, &folder->list[i]);
    }
    if (cli_flag(cli, "json")) return cli_json(cli, "{s:o}", "certificates", all);
    if (folder->count == 0) cli_line(cli, NULL, "the authority has issued no certificate");
    return TALLY_OK;
}

/* Appends a reader.revoked with the command's --key, and sets *ret_index, if the ledger records
 * its readers. It also names the certificates that were revoked before, so that a second run
 * completes the first. Errors are reported. */
static enum tally_err record_selected(struct cli *cli, const struct reader_folder *folder,
                                      uint64_t *ret_index)
{
    char reason[128]; /* tells an auditor whose certificates these are */
    struct recording recording;
    uint8_t serials[LIMIT_READER_SERIALS_SIZE];
    struct bytes_writer writer = bytes_writer(serials, sizeof serials);

    for (size_t i = 0; i < folder->count; i++)
        if (is_selected(cli, &folder->list[i])) bytes_put_u64(&writer, folder->list[i].serial);
    if (writer.bad)
        return cli_failf(
            cli, TALLY_E_TOO_LARGE,
            "one event cannot revoke so many certificates; select them with --serial");
    (void)snprintf(reason, sizeof reason, "reader-%s", cli->arguments[0]);
    for (uint32_t skip = 0;; skip++) {
        enum tally_err err =
            begin_recording(cli, cli->arguments[0], EVENT_READER_REVOKED, skip, &recording);

        if (err == TALLY_OK &&
            (recording.now.status->reading_flags & TALLY_READING_RECORDED) != 0) {
            err = append_event(&recording, EVENT_READER_REVOKED,
                               event_segment_valid(reason) ? reason : NULL, "reader_revoked",
                               json_pack("{s:o}", "serials", out_json_hex(serials, writer.at)));
            if (err == TALLY_OK) *ret_index = recording.submit.index;
        }
        err = end_recording(&recording, err);
        if (!recording.submit.passed_over) return err;
    }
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
    return changed ? cli_status(cli, reader_folder_publish(folder, &diag), &diag) : TALLY_OK;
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

    if (cli_flag(cli, "serial")) return;
    for (size_t n = 0; authority_label(recorded->authorities, n, label); n++)
        if (!recorded_has_label(folder->certificate, label))
            cli_note(cli,
                     "warning: the ledger also admits the authority %s; if it issued a "
                     "certificate to '%s' too, revoke that one with its --authority",
                     label, cli->arguments[0]);
}

static enum tally_err revoke_selected(struct cli *cli, struct reader_folder *folder)
{
    const bool signs = cli_flag(cli, "key");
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
                   : cli_invalid(
                         cli,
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
    if (cli_flag(cli, "key") && !cli_flag(cli, "cluster"))
        return cli_invalid(cli,
                           "nothing was revoked, because --key records the revocation in the "
                           "ledger and no node is named; pass --cluster, or set TALLY_CLUSTER");
    return with_folder(cli, revoke_selected);
}

static enum tally_err run_list(struct cli *cli)
{
    return with_folder(cli, list);
}

#define AUTHORITY                                                                              \
    OPTION_TEXT("authority", "DIR",                                                            \
                "directory of the certificate authority (default: " READER_FOLDER ")")

static const struct cli_option plain_options[] = {AUTHORITY, CLI_JSON};
static const struct cli_exit init_exits[] = {
    {TALLY_E_IO, "the files cannot be written"},
    {TALLY_E_CONFLICT, "the directory exists and is not empty"},
};
const struct cli_command command_reader_init = {
    .name = "reader init",
    CLI_OPTIONS(plain_options),
    .summary = "create a certificate authority for the readers of a ledger",
    .description =
        "Creates a directory with the authority's key, its certificate readers.ca and its "
        "revocation list readers.crl. 'tally reader restrict' then restricts the ledger to the "
        "authority's readers. 'tally setup --restrict-reading' does both for a new ledger.",
    .examples = "tally reader init",
    CLI_EXITS(init_exits),
    .run = run_init,
};

static const struct cli_option issue_options[] = {
    OPTION_TEXT(
        "access", "LEVEL",
        "'full' to read and append, or 'gate' only to check whether an artifact may run",
        .required = true),
    OPTION_TEXT("for", "PERSON",
                "principal to whom the certificate belongs, if NAME is not that principal's "
                "name; renewals keep it"),
    OPTION_TEXT("valid", "DURATION",
                "how long the certificate is valid, such as 12h or 90d (default 365d)"),
    OPTION_TEXT("out", "FILE",
                "file for the certificate and its private key (default: NAME.pem)"),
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
    CLI_OPTIONS(issue_options),
    .summary = "issue a certificate with which a person or a service reads the ledger",
    .description =
        "Writes a certificate and its private key to one file with mode 0600. The "
        "reader sets TALLY_CERT to that file. The nodes need no change, and log "
        "NAME (a-z 0-9 . _ -) with the reader's connections.\n\nA certificate does "
        "not sign events. To append, the reader also needs an enrolled key. The command warns "
        "if the ledger of $TALLY_CLUSTER records only other authorities.",
    .examples = "tally reader issue alice --access=full\ntally reader issue serving "
                "--access=gate --valid=90d",
    CLI_EXITS(issue_exits),
    .run = run_issue,
};

static const struct cli_option revoke_options[] = {
    OPTION_TEXT("serial", "HEX", "revoke only the certificate with this serial number"),
    AUTHORITY,
    CLI_CLUSTER_AS(.required = false),
    OPTION_TEXT(
        "key", "FILE",
        "secret key of a principal with the admin role, who records the revocation in the "
        "ledger"),
    SIGNERS_WITH,
    SIGNERS_AS_ROOT,
    SUBMIT_OPTIONS,
    CLI_CLIENT,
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
    CLI_OPTIONS(revoke_options),
    .summary = "revoke the certificates of a reader",
    .description = "Adds every certificate that was issued to NAME to the authority's "
                   "readers.crl. With --key, it also records a reader.revoked event, for which "
                   "one administrator is enough. Every present and future member then refuses "
                   "the reader, on open connections too.\n\n"
                   "If only the nodes' configuration restricts reading, copy readers.crl to "
                   "each node instead. A node reads it within a second.",
    .examples = "tally reader revoke carol --key=alice",
    CLI_EXITS(revoke_exits),
    .run = run_revoke,
};

static const struct cli_exit list_exits[] = {
    {TALLY_E_NOT_FOUND, "the authority does not exist"}};
const struct cli_command command_reader_list = {
    .name = "reader list",
    CLI_OPTIONS(plain_options),
    .summary = "list the reader certificates that an authority has issued",
    .description =
        "Prints whether each certificate is valid, expired or revoked, and its name, access "
        "level, serial number and expiry. The oldest certificate comes first.",
    .examples = "tally reader list",
    CLI_EXITS(list_exits),
    .run = run_list,
};

/* ---- renew: new certificates for the readers whose own expire soon ----------------------- */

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
    struct holder *holders;
    size_t count, renewed_count;
    json_t *renewed, *expired; /* for --json */
    struct tally_diag diag;
};

/* ---- renew: choosing ---- */

static void find_holders(struct renewing *renewing)
{
    const struct reader_folder *folder = renewing->folder;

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

/* ---- renew: the files ---- */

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

/* ---- renew: the command ---- */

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
                                .renewed = cli_keep(cli, json_array()),
                                .expired = cli_keep(cli, json_array())};

    recorded_warn(cli->output, folder);
    const enum tally_err err = renew_all(&renewing);

    if (err != TALLY_OK && renewing.renewed_count > 0)
        cli_note(cli, "%zu certificates were renewed before the error; deliver them from %s",
                 renewing.renewed_count, renewing.out);
    if (err != TALLY_OK) return cli_fail(cli, err, &renewing.diag);
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:O, s:O}", "renewed", renewing.renewed, "expired",
                        renewing.expired);
    if (renewing.renewed_count == 0)
        cli_line(cli, NULL, "no certificate was renewed; --within sets how far to look ahead");
    else
        (void)fputs(
            "\nEach file includes a private key. Rename it over the file that its reader's "
            "TALLY_CERT\nor reader_certificate names, and keep that file's owner and mode. "
            "Running programs need\nno restart. The nodes need no change, because the "
            "authority and its revocation list\nnever expire.\n",
            cli->output->out);
    return TALLY_OK;
}

static enum tally_err run_renew(struct cli *cli)
{
    return with_folder(cli, renew_in);
}

static const struct cli_option renew_options[] = {
    OPTION_DURATION(
        "within", "DURATION", 1, DURATION_MAX_S,
        "without a NAME, renew the certificates that expire this soon (default 30d)"),
    OPTION_DURATION(
        "valid", "DURATION", 1, DURATION_MAX_S,
        "how long the new certificates are valid (default: as long as the old ones were)"),
    OPTION_TEXT("out", "DIR", "directory for the new files (default: renewed)"),
    AUTHORITY,
    CLI_JSON,
};
static const struct cli_exit renew_exits[] = {
    {TALLY_E_NOT_FOUND, "the authority does not exist, or a NAME has no unrevoked certificate"},
    {TALLY_E_IO, "the files cannot be written"},
    {TALLY_E_CONFLICT, "a file in DIR would be replaced, but is not that reader's certificate"},
};
const struct cli_command command_reader_renew = {
    .name = "reader renew",
    .arguments = "[NAME...]",
    CLI_OPTIONS(renew_options),
    .summary = "renew the reader certificates that expire soon",
    .description =
        "Issues a new key and certificate, with the same name and access level, to each NAME, "
        "or else to every reader whose last certificate expires soon. A revoked certificate is "
        "never renewed, and an expired one only if you name it. The old certificates stay "
        "valid until they expire.\n\n"
        "Each reader gets the file DIR/NAME.pem, or NAME@LEVEL.pem if the name has both access "
        "levels. An earlier certificate of that reader in the file is replaced, and the file "
        "keeps its owner and mode. The authority and its revocation list never expire. The "
        "command warns if the ledger of $TALLY_CLUSTER records only other authorities.",
    .examples = "tally reader renew\ntally reader renew serving --valid=90d --out=/etc/tally",
    CLI_EXITS(renew_exits),
    .run = run_renew,
};
