/* `tally reader`: manages the certificates with which clients read from nodes that restrict
 * access.
 *
 * Two places hold that state: the authority's folder, which issues and revokes, and the
 * ledger, which records the admitted authorities and the revocations. A revocation changes
 * the folder first and then the ledger, and repeating the command completes it. If the
 * ledger decides who may read and lacks the revocation, the command fails. A restriction
 * that would lock out its own caller needs --force. */
#include "command/readers/cmd_reader.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/os/setting.h"
#include "base/text/duration.h"
#include "base/text/text.h"
#include "command/options.h"
#include "command/readers/reader_ledger.h"
#include "command/typed_options.h"
#include "config/node_config.h"
#include "crypto/x509/issuer.h"
#include "crypto/x509/pem.h"
#include "formats/event/event_types.h"
#include "formats/event/feature.h"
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
    if (err == TALLY_OK &&
        !level_has(recording.now.status->feature_level, FEATURE_RECORDED_READERS))
        err = cli_failf(cli, TALLY_E_LEVEL,
                        "a ledger records who may read from feature level %d on, but this one "
                        "is at level %u; run 'tally cluster upgrade' first",
                        FEATURE_LEVEL(FEATURE_RECORDED_READERS),
                        (unsigned)recording.now.status->feature_level);
    if (err == TALLY_OK && admission != NULL)
        err = review_admission(cli, &recording, admission);
    if (err == TALLY_OK && admission == NULL &&
        (recording.now.status->reading_flags & TALLY_READING_RECORDED) != 0)
        cli_note(cli,
                 "warning: once the ledger is open, a server with 'log_readers' refuses reader "
                 "certificates, so its witnesses and the gates that require them fail; give "
                 "them tokens in TALLY_LOG_TOKEN_FILE, or restrict reading again");
    if (err == TALLY_OK)
        err = append_event(&recording, EVENT_READING_CHANGED, NULL, "reading_changed",
                           json_incref(payload));
    json_decref(payload);
    if (err == TALLY_OK && cli_flag(cli, "json")) {
        out_set_text(result, "reading", reading);
        out_put(result, "record", out_json_number(recording.submit.index));
        err = out_json(cli->output, json_incref(result));
    } else if (err == TALLY_OK) {
        if (admission == NULL || cli->output->verbose) cli_line(cli, "reading", "%s", text);
        options_print_record(cli, recording.submit.index);
        cli_next(cli, "tally cluster status%s", typed_options(cli, "cluster,ca,cert,cert-key"));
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
        "restricted to the readers of these authorities, on every present and future "
        "member");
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
    {TALLY_E_SIGNERS, "signatures are missing; the output names the signers' command"},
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
    {TALLY_E_SIGNERS, "signatures are missing; the output names the signers' command"},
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

enum { VALID_DAYS_MAX = 36500 };

const char *reader_serial(const struct issued *reader, char ret_text[SERIAL_SIZE])
{
    (void)snprintf(ret_text, SERIAL_SIZE, "%016llx", (unsigned long long)reader->serial);
    return ret_text;
}

static json_t *json_reader(const struct issued *reader, const char *state)
{
    return json_pack("{s:s, s:s*, s:s, s:s, s:o, s:s}", "name", reader->name, "person",
                     text_or_null(reader->person), "access", reader->access, "serial",
                     SERIAL_OF(reader), "expires_ms", out_json_number(reader->end_s * 1000),
                     "state", state);
}

static void print_reader(struct cli *cli, const struct issued *reader, const char *state)
{
    cli_line(cli, state, "%s: access %s, serial %s, expiry %s%s%s", reader->name,
             reader->access, SERIAL_OF(reader), OUT_TIME_MS(reader->end_s * 1000),
             reader->person[0] == '\0' ? "" : ", for ", reader->person);
}

enum tally_err reader_with_folder(struct cli *cli,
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
    cli_line(cli, NULL,
             "Created the readers' authority in %s. Store it securely, and not on a node.",
             path);
    cli_next(cli, "tally reader issue NAME --access=full%s", typed_options(cli, "authority"));
    if (cli->output->verbose)
        cli_printf(cli, "Below feature level 5, each node's configuration "
                        "needs:\n" NODE_CONFIG_READERS_ISSUED);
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
    options_warn_of_minutes(cli, "valid");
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

    enum tally_err err = read_issue(cli, &reader);

    if (err == TALLY_OK) err = reader_ledger_check(cli, folder, &reader);
    if (err != TALLY_OK) return err;
    (void)snprintf(own, sizeof own, "%s.pem", reader.name);
    err = reader_folder_issue(folder, &reader, out, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:o}", "file", out, "certificate",
                        json_reader(&reader, "valid"));
    cli_line(cli, NULL, "Issued a certificate with %s access to %s, valid until %s.",
             reader.access, reader.name, OUT_TIME_S(reader.end_s));
    cli_line(
        cli, NULL,
        "Send %s privately, because it includes the key. The reader sets TALLY_CERT to it.",
        out);
    if (cli->output->verbose) print_reader(cli, &reader, "valid");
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

/* `recorded` is NULL if the ledger has just recorded the certificate's revocation. */
static const char *state_of(const struct reader_folder *folder, const struct recorded *recorded,
                            const struct issued *reader)
{
    const bool expired = reader->end_s <= clock_wall_ms() / 1000;

    if (recorded == NULL || recorded_revokes(recorded, reader->serial)) return "revoked";
    if (issuer_revoked(folder->issuer, reader->serial)) return expired ? "revoked" : "revoking";
    return expired ? "expired" : "valid";
}

/* Only the ledger can confirm a revocation. Unless it is known to decide, the JSON keeps the
 * released state of readers.crl, and `confirmed` tells the difference. */
static enum tally_err list(struct cli *cli, const struct reader_folder *folder,
                           const struct recorded *recorded)
{
    const bool ledger_decides = recorded == NULL || recorded->restricted;
    json_t *all = cli_keep(cli, json_array());

    for (const struct issued *one = folder->list; one < folder->list + folder->count; one++) {
        if (!is_selected(cli, one)) continue;
        const char *state = state_of(folder, recorded, one);
        const bool revoking = text_same(state, "revoking");
        json_t *item = json_reader(one, revoking && !ledger_decides ? "revoked" : state);

        if (revoking || text_same(state, "revoked"))
            out_put(item, "confirmed", json_boolean(!revoking));
        out_push(all, item);
        if (cli_flag(cli, "json")) continue;
        print_reader(cli, one, state);
        if (revoking && ledger_decides)
            cli_line(cli, "",
                     "the nodes may still admit it; run 'tally reader revoke %s --serial=%s'",
                     one->name, SERIAL_OF(one));
        else if (revoking)
            cli_line(cli, "", "it is in readers.crl, but the nodes may still admit it");
    }
    if (cli_flag(cli, "json")) return cli_json(cli, "{s:O}", "certificates", all);
    if (folder->count == 0) cli_line(cli, NULL, "the authority has issued no certificate");
    return TALLY_OK;
}

static enum tally_err list_all(struct cli *cli, struct reader_folder *folder)
{
    struct reader_ledger ledger = reader_ledger_read(cli, folder);

    if (ledger.unknown != NULL)
        cli_note(cli, "the ledger's revocations are unknown: %s", ledger.unknown);
    if (ledger.unknown != NULL && cli_flag(cli, "cluster"))
        ledger.recorded.restricted = true; /* it may be */
    return list(cli, folder, &ledger.recorded);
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
    const char *variable = cli_flag(cli, "as-root") ? NULL : setting("TALLY_KEY");
    const bool may_sign = cli_flag(cli, "key") || variable != NULL;
    struct cluster_options nodes = options_cluster(cli);
    struct tally_diag diag = {""};
    struct recorded recorded;
    uint64_t index = 0;

    if (!may_sign) nodes.timeout_ms = options_timeout_ms(cli, RECORDED_TIMEOUT_S);
    const enum tally_err asked =
        recorded_ask(&nodes, may_sign, folder->arena, &recorded, &diag);

    if (recorded_excludes(&recorded, folder))
        return cli_failf(
            cli, TALLY_E_CONFLICT,
            "nothing was revoked, because the ledger does not record the authority "
            "in %s; name the directory of the current one with --authority",
            folder->path);
    enum tally_err err = revoke_in_folder(cli, folder);

    if (err != TALLY_OK) return err;
    warn_of_other_authorities(cli, folder, &recorded);
    /* $TALLY_KEY is opened only if the ledger may need an event. */
    if (variable != NULL &&
        (asked != TALLY_OK ||
         (recorded.restricted && !ledger_revokes_selected(cli, folder, &recorded))))
        cli_default(cli, "key", variable);
    const bool signs = cli_flag(cli, "key");

    if (!signs && recorded.restricted)
        return ledger_revokes_selected(cli, folder, &recorded)
                   ? list(cli, folder, &recorded)
                   : cli_invalid(
                         cli,
                         "the members may still admit '%s', because the ledger decides who "
                         "may read and only %s/readers.crl was updated; run this command "
                         "again with an administrator's --key",
                         cli->arguments[0], folder->path);
    if (signs)
        err = asked == TALLY_OK ? record_selected(cli, folder, &index)
                                : cluster_fail(cli->output, asked, &diag);
    if (err == TALLY_OK) err = list(cli, folder, index != 0 ? NULL : &recorded);
    if (index != 0)
        output_routine(
            cli->output,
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
    return reader_with_folder(cli, issue);
}

static enum tally_err run_revoke(struct cli *cli)
{
    if (cli_flag(cli, "key") && !cli_flag(cli, "cluster"))
        return cli_invalid(cli,
                           "nothing was revoked, because --key records the revocation in the "
                           "ledger and no node is named; pass --cluster, or set TALLY_CLUSTER");
    return reader_with_folder(cli, revoke_selected);
}

static enum tally_err run_list(struct cli *cli)
{
    return reader_with_folder(cli, list_all);
}

static const struct cli_option plain_options[] = {READER_AUTHORITY, CLI_JSON};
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
        "authority's readers, so first issue a certificate to each client. 'tally setup' does "
        "all this for a new ledger.\n\n"
        "Below feature level 5, instead copy readers.ca and readers.crl next to each node's "
        "configuration file, add the lines that --verbose prints to the file, and restart the "
        "nodes one at a time.",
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
    READER_AUTHORITY,
    CLI_CLUSTER_AS(.required = false),
    CLI_CLIENT,
};
static const struct cli_exit issue_exits[] = {
    {TALLY_E_INVALID, "the name, the level or the duration is invalid"},
    {TALLY_E_NOT_FOUND, "the authority does not exist"},
    {TALLY_E_CONFLICT, "FILE already exists"},
    {TALLY_E_DENIED, "NAME or PERSON is a suspended principal"},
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
    READER_AUTHORITY,
    CLI_CLUSTER_AS(.required = false),
    OPTION_TEXT(
        "key", "FILE",
        "secret key of a principal with the admin role, who records the revocation in the "
        "ledger (default: $TALLY_KEY)"),
    SIGNERS_WITH,
    SIGNERS_AS_ROOT,
    SUBMIT_OPTIONS,
    CLI_CLIENT,
};
static const struct cli_exit revoke_exits[] = {
    {TALLY_E_INVALID,
     "--key is given without --cluster, or the ledger restricts reading and no key is set"},
    {TALLY_E_NOT_FOUND, "the authority does not exist, or it issued no such certificate"},
    {TALLY_E_CONFLICT, "the ledger records only other authorities"},
};
const struct cli_command command_reader_revoke = {
    .name = "reader revoke",
    .arguments = "NAME",
    CLI_OPTIONS(revoke_options),
    .summary = "revoke the certificates of a reader",
    .description = "Adds every certificate that was issued to NAME to the authority's "
                   "readers.crl. If the ledger restricts reading, it also records a "
                   "reader.revoked event, for which "
                   "one administrator is enough. Every present and future member then refuses "
                   "the reader, on open connections too.\n\n"
                   "If only the nodes' configuration restricts reading, copy readers.crl to "
                   "each node instead. A node reads it within a second.",
    .examples = "tally reader revoke carol --key=alice",
    CLI_EXITS(revoke_exits),
    .run = run_revoke,
};

static const struct cli_option list_options[] = {READER_AUTHORITY,
                                                 CLI_CLUSTER_AS(.required = false), CLI_CLIENT};
static const struct cli_exit list_exits[] = {
    {TALLY_E_NOT_FOUND, "the authority does not exist"}};
const struct cli_command command_reader_list = {
    .name = "reader list",
    CLI_OPTIONS(list_options),
    .summary = "list the reader certificates that an authority has issued",
    .description =
        "Prints whether each certificate is valid, expired or revoked, and its name, access "
        "level, serial number and expiry. The oldest certificate comes first. A certificate is "
        "'revoking' if readers.crl lists it and the ledger does not confirm that, so that the "
        "nodes may still admit it; --json then has \"confirmed\": false.",
    .examples = "tally reader list",
    CLI_EXITS(list_exits),
    .run = run_list,
};
