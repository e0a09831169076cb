/* `tally reader restrict` and `open`, and the part of `tally reader revoke` that needs the
 * cluster: record in the ledger who may read from its members. */
#include <jansson.h>
#include <string.h>

#include "base/text/text.h"
#include "command/commands.h"
#include "command/options.h"
#include "command/readers/reader_folder.h"
#include "command/readers/reading.h"
#include "command/readers/recorded.h"
#include "crypto/x509/authority.h"
#include "crypto/x509/pem.h"
#include "formats/event/event_types.h"
#include "formats/event/json/event_json.h"
#include "formats/event/level.h"
#include "output/out.h"
#include "submit/members.h"
#include "submit/signers.h"
#include "submit/submit_receipt.h"

struct recording {
    struct submit submit;
    struct members now;
    char receipt[DISK_PATH_MAX];
};

/* The receipt is named after `name`. Call finish() even after an error. */
static enum tally_err begin(struct cli *cli, const char *name, enum event_type type,
                            struct recording *recording)
{
    recording->now.status = NULL;
    options_name_receipt(cli, name, type, 0, recording->receipt);
    enum tally_err err = options_open_submit(cli, &recording->submit);

    recording->submit.quiet = true;
    if (err == TALLY_OK) err = submit_ledger(&recording->submit);
    return err == TALLY_OK ? members_ask(&recording->submit, &recording->now) : err;
}

/* Takes ownership of `payload`. `reason` may be NULL. */
static enum tally_err append(struct recording *recording, enum event_type type,
                             const char *reason, const char *field, json_t *payload)
{
    json_t *draft = json_pack("{s:s+, s:s*, s:o}", "subject", "ledger/",
                              recording->now.status->ledger, "reason", reason, field, payload);

    if (draft == NULL) return output_fail(recording->submit.output, TALLY_E_NO_MEMORY, NULL);
    const enum tally_err err = signers_append(&recording->submit, type, draft);

    json_decref(draft);
    return err;
}

static enum tally_err finish(struct recording *recording, enum tally_err err)
{
    err = submit_status(&recording->submit, err);
    members_free(&recording->now);
    submit_close(&recording->submit);
    return err;
}

enum tally_err reading_revoke(struct cli *cli, struct bytes serials, uint64_t *ret_index)
{
    char reason[128]; /* tells an auditor whose certificates these are */
    struct recording recording;
    enum tally_err err = begin(cli, cli->arguments[0], EVENT_READER_REVOKED, &recording);

    (void)snprintf(reason, sizeof reason, "reader-%s", cli->arguments[0]);
    *ret_index = 0;
    if (err == TALLY_OK &&
        (recording.now.status->reading_flags & TALLY_READING_RECORDED) != 0) {
        err = append(&recording, EVENT_READER_REVOKED,
                     event_segment_valid(reason) ? reason : NULL, "reader_revoked",
                     json_pack("{s:o}", "serials", message_json_bytes(serials)));
        if (err == TALLY_OK) *ret_index = recording.submit.index;
    }
    return finish(&recording, err);
}

/* What `tally reader restrict` is about to record. */
struct admission {
    struct bytes authorities, revoked;
};

/* Lists those of `these` authorities that are, or are not, among `others`. */
static void tell(struct submit *submit, const char *what, struct bytes these,
                 struct bytes others, bool among)
{
    char label[AUTHORITY_LABEL_SIZE];
    json_t *labels = json_array();

    for (size_t n = 0; authority_label(these, n, label); n++) {
        if (recorded_has_label(others, label) != among) continue;
        (void)json_array_append_new(labels, json_string(label));
        if (!submit->output->json) out_line(submit->output, what, "%s", label);
    }
    (void)json_object_set_new(submit->extra, what, labels);
}

/* The nodes' configuration decides about a certificate that `tally reader` did not issue. */
static bool admits_caller(struct cli *cli, const struct recording *recording,
                          const struct admission *admission)
{
    struct arena *arena = recording->submit.arena;
    struct tally_diag diag = {""};
    struct bytes file = {0};
    struct issued *own = NULL;
    size_t count = 0;

    if (cli_text(cli, "cert") == NULL ||
        disk_read(cli_text(cli, "cert"), PEM_SIZE_MAX, arena, &file, &diag) != TALLY_OK)
        return false;
    const bool named = issuer_list(file, arena, &own, &count) == TALLY_OK && count > 0 &&
                       (strcmp(own->access, "full") == 0 || strcmp(own->access, "gate") == 0);
    const bool issued = authority_signed(admission->authorities, file);

    reader_folder_wipe(file);
    if (named) return issued && !recorded_has_serial(admission->revoked, own->serial);
    return issued || (recording->now.status->reading_flags & TALLY_READING_LOCAL_RULES) != 0;
}

/* Prints how the authorities change, and refuses to lock the caller out. */
static enum tally_err review(struct cli *cli, struct recording *recording,
                             const struct admission *admission)
{
    struct submit *submit = &recording->submit;
    struct tally_diag diag = {""};
    struct recorded before;
    const enum tally_err err = recorded_read(submit->client, submit->arena, &before, &diag);

    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    tell(submit, "adds", admission->authorities, before.authorities, false);
    tell(submit, "keeps", admission->authorities, before.authorities, true);
    tell(submit, "drops", before.authorities, admission->authorities, false);
    if (cli_flag(cli, "force") || admits_caller(cli, recording, admission)) return TALLY_OK;
    return cli_failf(
        cli, TALLY_E_CONFLICT,
        "nothing was recorded, because the members would then refuse you; check "
        "that --authority names the current authority and that TALLY_CERT names an "
        "unrevoked certificate from it, or pass --force");
}

/* Takes ownership of `payload`. `reading` is the JSON value, and `text` explains it.
 * `admission` is NULL if the ledger is opened. */
static enum tally_err change(struct cli *cli, json_t *payload,
                             const struct admission *admission, const char *reading,
                             const char *text)
{
    struct recording recording;
    enum tally_err err = begin(cli, reading, EVENT_READING_CHANGED, &recording);

    json_t *result = json_object();

    recording.submit.extra = result;
    if (err == TALLY_OK && recording.now.status->feature_level < LEVEL_READERS)
        err = cli_failf(cli, TALLY_E_LEVEL,
                        "a ledger records who may read from feature level %d on, but this one "
                        "is at level %u; run 'tally cluster upgrade' first",
                        LEVEL_READERS, (unsigned)recording.now.status->feature_level);
    if (err == TALLY_OK && admission != NULL) err = review(cli, &recording, admission);
    if (err == TALLY_OK)
        err = append(&recording, EVENT_READING_CHANGED, NULL, "reading_changed",
                     json_incref(payload));
    json_decref(payload);
    if (err == TALLY_OK && cli_flag(cli, "json")) {
        (void)json_object_update_new(result,
                                     json_pack("{s:s, s:o}", "reading", reading, "record",
                                               out_json_number(recording.submit.index)));
        err = out_json(cli->output, json_incref(result));
    } else if (err == TALLY_OK) {
        out_line(cli->output, "reading", "%s", text);
        out_line(cli->output, "record", "%llu", (unsigned long long)recording.submit.index);
        out_line(cli->output, "next", "check that 'tally cluster status' says \"%s\"", reading);
    }
    err = finish(&recording, err);
    json_decref(result);
    return err;
}

static enum tally_err run_restrict(struct cli *cli)
{
    const char *folders =
        cli_text(cli, "authority") != NULL ? cli_text(cli, "authority") : READER_FOLDER;
    uint8_t certificates[LIMIT_READER_AUTHORITIES_SIZE], serials[LIMIT_READER_SERIALS_SIZE];
    struct bytes_writer authorities = bytes_writer(certificates, sizeof certificates);
    struct bytes_writer revoked = bytes_writer(serials, sizeof serials);
    struct tally_diag diag = {""};
    struct arena *arena = NULL;
    char folder[DISK_PATH_MAX];
    enum tally_err err = arena_open(0, &arena);

    while (err == TALLY_OK && text_part(&folders, folder, sizeof folder))
        err = reader_folder_public(folder, arena, &authorities, &revoked, &diag);
    arena_close(arena);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (authorities.bad || revoked.bad)
        return cli_failf(cli, TALLY_E_TOO_LARGE,
                         "one event holds %d bytes of authorities and %zu revocations; name "
                         "fewer authorities, or start a new one with 'tally reader init'",
                         LIMIT_READER_AUTHORITIES_SIZE, sizeof serials / sizeof(uint64_t));
    const struct admission admission = {bytes_of(certificates, authorities.at),
                                        bytes_of(serials, revoked.at)};

    return change(
        cli,
        json_pack("{s:s, s:o, s:o*}", "reading", "READING_RESTRICTED", "authorities",
                  message_json_bytes(admission.authorities), "revoked",
                  revoked.at == 0 ? NULL : message_json_bytes(admission.revoked)),
        &admission, "restricted",
        "restricted to the readers of these authorities, on every present and future member");
}

static enum tally_err run_open(struct cli *cli)
{
    return change(cli, json_pack("{s:s}", "reading", "READING_OPEN"), NULL, "open",
                  "open: anyone can read the whole ledger from a node whose configuration has "
                  "no 'readers'");
}

#define CHANGE_OPTIONS                                                                         \
    CLI_CLUSTER, CLI_KEY("secret key of a principal with the admin role"), SIGNERS_WITH,       \
        SIGNERS_AS_ROOT, SUBMIT_RECEIPT, SUBMIT_ACK, SUBMIT_TRUST, SUBMIT_DENIAL,              \
        SUBMIT_DRY_RUN, CLI_CA, CLI_TIMEOUT, CLI_JSON

static const struct cli_option restrict_options[] = {
    {.name = "authority",
     .type = CLI_TEXT,
     .argument = "DIR[,DIR]",
     .text = "directories with the readers.ca and readers.crl of all authorities to admit "
             "(default: " READER_FOLDER ")"},
    {.name = "force",
     .type = CLI_FLAG,
     .text = "proceed even if the members would then refuse your own certificate"},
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
    .arguments = "",
    .options = restrict_options,
    .options_count = CLI_COUNT(restrict_options),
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
    .exits = exits,
    .exits_count = CLI_COUNT(exits),
    .run = run_restrict,
};

static const struct cli_option open_options[] = {CHANGE_OPTIONS};
const struct cli_command command_reader_open = {
    .name = "reader open",
    .arguments = "",
    .options = open_options,
    .options_count = CLI_COUNT(open_options),
    .summary = "end the ledger's restriction of reading",
    .description =
        "Records a reading.changed event, after which anyone who reaches a node can read the "
        "whole ledger, including its earlier records. A node whose configuration has 'readers' "
        "stays restricted until you remove that section and restart it.\n\n"
        "The signers must be administrators who could together publish a policy.",
    .examples = "tally reader open --key=alice --with=bob",
    .exits = exits,
    .exits_count = CLI_COUNT(exits) - 1, /* the last one applies only to a restriction */
    .run = run_open,
};
