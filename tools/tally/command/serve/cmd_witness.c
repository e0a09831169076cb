/* The commands 'tally witness init', 'run', 'status' and 'accept': the auditor's witness. */
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "base/text/text.h"
#include "command/options.h"
#include "server/witness/service.h"
#include "server/witness/witness.h"

extern const struct cli_command command_witness_init;

/* ---- init and status ---- */

static enum tally_err print_status(struct cli *cli, const struct witness *witness)
{
    const bool signs = witness->stopped == NULL && witness->conflict.note == NULL;
    const char *space = witness->url[0] == '\0' ? "" : " ";
    char vkey[VKEY_TEXT_MAX];

    vkey_format(&witness->vkey, vkey);
    if (cli_flag(cli, "json"))
        return cli_json(
            cli, "{s:s, s:s, s:o, s:s, s:o, s:o, s:b, s:O?}", "name", witness->vkey.name, "key",
            vkey, "line",
            json_sprintf("witness %s %s%s%s", witness->vkey.name, vkey, space, witness->url),
            "origin", witness->origin, "audited", out_json_number(witness->audited.size),
            "cosigned", out_json_number(witness->cosigned.size), "signs", signs, "stopped",
            witness->stopped);
    if (cli->command == &command_witness_init) {
        cli_printf(cli, "witness %s %s%s%s\n", witness->vkey.name, vkey, space, witness->url);
        cli_note(cli,
                 "send this line%s to the ledger's operator, and "
                 "start the witness with 'tally witness run'",
                 witness->url[0] == '\0' ? " and your witness's URL" : "");
        return TALLY_OK;
    }
    cli_line(cli, "ledger", "%s", witness->origin);
    cli_line(cli, "key", "%s", vkey);
    cli_line(cli, "audited", "%" PRIu64 " record%s", witness->audited.size,
             witness->audited.size == 1 ? "" : "s");
    cli_line(cli, "cosigned", "%" PRIu64 " record%s", witness->cosigned.size,
             witness->cosigned.size == 1 ? "" : "s");
    if (!signs)
        cli_line(cli, "stopped", "%s",
                 witness->stopped == NULL ? "a submitted checkpoint contradicts the copy"
                                          : out_text_in(witness->stopped, "text"));
    return TALLY_OK;
}

static enum tally_err run_status(struct cli *cli)
{
    struct tally_diag diag = {""};
    struct witness witness;
    enum tally_err err =
        witness_open(cli->output, cli->arguments[0], false, NULL, &witness, &diag);

    err = err == TALLY_OK ? print_status(cli, &witness) : cli_fail(cli, err, &diag);
    witness_close(&witness);
    return err;
}

static enum tally_err run_init(struct cli *cli)
{
    struct tally_diag diag = {""};
    struct witness_setup setup = {.name = cli_text(cli, "name"),
                                  .url = cli_text(cli, "url"),
                                  .passphrase_file = cli_text(cli, "passphrase-file")};
    enum tally_err err = options_read_trust(cli, &setup.trust);

    if (err != TALLY_OK) return err;
    err = witness_create(cli->arguments[0], &setup, &diag);
    return err == TALLY_OK ? run_status(cli) : cli_fail(cli, err, &diag);
}

static const struct cli_option init_options[] = {
    OPTION_TEXT("name", "NAME", "name of the witness's key, such as audit.example/witness",
                .required = true),
    CLI_TRUST("trust file of the ledger; the witness keeps a copy", .required = true),
    OPTION_TEXT("url", "URL", "URL at which the ledger's server will reach the witness"),
    OPTION_TEXT("passphrase-file", "FILE",
                "encrypt the new key with the first line of this private file"),
    CLI_JSON,
};
static const struct cli_exit init_exits[] = {
    {TALLY_E_INVALID, "an option is unusable, or the trust file's quorum needs no member"},
    {TALLY_E_MALFORMED, "the trust file is malformed"},
    {TALLY_E_NOT_FOUND, "the trust file does not exist"},
    {TALLY_E_IO, "DIR cannot be written"},
    {TALLY_E_CONFLICT, "DIR is not empty"},
};
const struct cli_command command_witness_init = {
    .name = "witness init",
    .arguments = "DIR",
    CLI_OPTIONS(init_options),
    .summary = "create an auditor's witness for a ledger",
    .description =
        "Creates DIR with a new secret key and the witness's state, and prints the line that "
        "the ledger's operator adds to the trust file. One witness serves one ledger. With "
        "--url, "
        "the line includes the URL, and 'tally witness run' listens at its port and needs no "
        "HTTPS certificate.\n\n"
        "Never copy DIR or restore it from a backup: a witness that forgets what it has signed "
        "could cosign two histories. If DIR is lost, create a new witness with a new key.",
    .examples = "tally witness init --name=audit.example/witness --trust=acme.trust "
                "--url=https://witness.example:7901 witness",
    CLI_EXITS(init_exits),
    .run = run_init,
};

static const struct cli_option status_options[] = {CLI_JSON};
static const struct cli_exit status_exits[] = {
    {TALLY_E_CORRUPT, "the witness's state is missing or damaged"},
    {TALLY_E_NOT_FOUND, "DIR is not the folder of a witness"},
};
const struct cli_command command_witness_status = {
    .name = "witness status",
    .arguments = "DIR",
    CLI_OPTIONS(status_options),
    .summary = "show what a witness has audited and cosigned, and why it halted",
    .description = "Reads the state in DIR, whether or not the witness is running, and changes "
                   "nothing. The exit status is 0 even if the witness has stopped signing.",
    .examples = "tally witness status witness",
    CLI_EXITS(status_exits),
    .run = run_status,
};

/* ---- accept ---- */

static enum tally_err run_accept(struct cli *cli)
{
    const char *id = cli_text(cli, "recovery");
    struct tally_diag diag = {""};
    struct witness witness;
    enum tally_err err =
        witness_open(cli->output, cli->arguments[0], false, NULL, &witness, &diag);

    if (err == TALLY_OK) err = witness_recovery_accept(&witness, id, &diag);
    if (err != TALLY_OK) {
        (void)cli_fail(cli, err, &diag);
    } else if (cli_flag(cli, "json")) {
        err = cli_json(cli, "{s:O}", "accepted", json_object_get(witness.stopped, "data"));
    } else {
        cli_line(cli, NULL, "Accepted the recovery %s.", id);
        cli_line(cli, NULL, "Restart the witness, which then signs again.");
    }
    witness_close(&witness);
    return err;
}

static const struct cli_option accept_options[] = {
    OPTION_TEXT("recovery", "ID",
                "hash of the recovery's event, as in the alert and in 'tally witness status'",
                .required = true),
    CLI_JSON,
};
static const struct cli_exit accept_exits[] = {
    {TALLY_E_INVALID, "the witness has not halted at the recovery with this id"},
    {TALLY_E_CORRUPT, "the witness's state is missing or damaged"},
    {TALLY_E_NOT_FOUND, "DIR is not the folder of a witness"},
    {TALLY_E_IO, "DIR cannot be written"},
};
const struct cli_command command_witness_accept = {
    .name = "witness accept",
    .arguments = "DIR",
    CLI_OPTIONS(accept_options),
    .summary = "let a witness continue after a disaster recovery of the ledger",
    .description =
        "A witness stops signing when the root keys hand the ledger to new members, because "
        "records may have been dropped. Confirm the recovery's id with the holders of the root "
        "keys, review the dropped records, run this command, and restart the witness.\n\n"
        "The witness keeps its old copy, with the dropped records, in DIR/recoveries. A fork "
        "or a fault cannot be accepted.",
    .examples = "tally witness status witness\n"
                "tally witness accept --recovery=ID witness",
    CLI_EXITS(accept_exits),
    .run = run_accept,
};

/* ---- run ---- */

static enum tally_err run(struct cli *cli)
{
    struct witness_settings settings = {.log_urls = cli_text(cli, "from-log"),
                                        .timeout_ms =
                                            options_timeout_ms(cli, CLUSTER_TIMEOUT_S),
                                        .threads = options_threads(cli),
                                        .runtime = options_runtime(cli),
                                        .listen = options_listen(cli, NULL),
                                        .token_file = cli_text(cli, "token-file"),
                                        .watch = cli_text(cli, "watch"),
                                        .program = cli_text(cli, "exec"),
                                        .alerts_from = cli_number(cli, "alerts-from", 0),
                                        .interval_ms = 10 * 1000,
                                        .alert_after_ms = 600 * 1000,
                                        .wait_ms = 3 * 1000};
    struct tally_diag diag = {""};
    struct witness witness;
    enum tally_err err = options_period(cli, "interval", "1d", &settings.interval_ms);

    if (err == TALLY_OK)
        err = options_period(cli, "alert-after", "1d", &settings.alert_after_ms);
    if (err == TALLY_OK) err = options_period(cli, "wait", "1d", &settings.wait_ms);
    if (err != TALLY_OK) return err;
    if (text_or_null(getenv("TALLY_LOG_TOKEN_FILE")) == NULL)
        settings.certificate =
            (struct tally_certificate){cli_text(cli, "cert"), cli_text(cli, "cert-key")};
    err = witness_open(cli->output, cli->arguments[0], true, cli_text(cli, "passphrase-file"),
                       &witness, &diag);
    if (err == TALLY_OK) err = witness_serve(&witness, &settings, &diag);
    witness_close(&witness);
    return cli_fail(cli, err, &diag);
}

static const struct cli_option run_options[] = {
    OPTION_TEXT("from-log", "URL",
                "URL of the log's tiles, or the comma-separated URLs of all its tile servers "
                "(default: the trust file's)"),
    OPTION_TEXT("cert", "FILE", "PEM file with a full reader certificate, for a private log"),
    CLI_CERT_KEY,
    OPTION_TEXT(
        "passphrase-file", "FILE",
        "file with the passphrase of an encrypted key (default: $TALLY_PASSPHRASE_FILE)"),
    HTTP_OPTION_LISTEN("the port of the witness's URL, or " WITNESS_ADDRESS),
    HTTP_OPTION_TLS_CERT,
    HTTP_OPTION_TLS_KEY,
    OPTION_TEXT(
        "token-file", "FILE",
        "serve the copy and the metrics only to requests whose bearer token is the line "
        "in this file"),
    HTTP_OPTION_PUBLIC_URL,
    RUNTIME_OPTIONS,
    OPTION_TEXT("watch", "LIST",
                "also alert on events that involve these comma-separated subject prefixes, "
                "principals or key ids"),
    OPTION_TEXT("exec", "PROGRAM",
                "run this absolute path for each alert, with the alert on standard input"),
    OPTION_NUMBER(
        "alerts-from", "INDEX", 0, INT64_MAX,
        "send no alerts about records before this one, except for faults (default 0)"),
    OPTION_TEXT("interval", "DURATION", "time between two polls of the log (default 10s)"),
    OPTION_TEXT("wait", "DURATION",
                "time for which a submitted checkpoint may wait for its audit (default 3s)"),
    OPTION_TEXT("alert-after", "DURATION",
                "alert if the log, or the records of a signed checkpoint, cannot be read for "
                "this long (default 10m)"),
    OPTION_DURATION("timeout", "DURATION", 1, 3600,
                    "time limit for each request to the log (default 30s)"),
    AUDIT_JOBS,
    OPTION_FLAG(
        "json",
        "print the witness's URLs as a JSON line before the alerts, and show no progress"),
};
static const struct cli_exit run_exits[] = {
    {TALLY_E_INVALID,
     "an option or the passphrase is unusable, or others can read the secret key"},
    {TALLY_E_CORRUPT, "the witness's state or its copy of the log is damaged"},
    {TALLY_E_NOT_FOUND, "DIR is not the folder of a witness, or a file does not exist"},
    {TALLY_E_BUSY, "another witness is running in DIR"},
    {TALLY_E_IO, "the address cannot be bound, or alerts cannot be stored or printed"},
};
const struct cli_command command_witness_run = {
    .name = "witness run",
    .arguments = "DIR",
    CLI_OPTIONS(run_options),
    .summary = "copy and audit a log as it grows, cosign its checkpoints, and send alerts",
    .description =
        "Copies the log to DIR, verifies every signature and decision as 'tally audit' does, "
        "and cosigns the checkpoints that are submitted to it (C2SP tlog-witness) once it has "
        "audited them. It follows changes of the members and of the log key, and runs until it "
        "receives a signal. It serves its copy of every record to the holders of --token-file. "
        "Without that option, it serves the copy to anyone, unless it was created with --url "
        "or reads with --cert.\n\n"
        "Alerts are JSON lines on standard output. They report changes of members, root keys "
        "or policy, Void records, future times, an unreachable log, faults, forks, and the "
        "events that match --watch. After a fault or a fork, the witness never signs again. "
        "Set TALLY_LOG_TOKEN_FILE to read the log with a token instead of --cert, and "
        "TALLY_LOG_CA if it has a "
        "private certificate authority. docs/reference/witness.md has the details.",
    .examples = "tally witness run --cert=witness.pem witness\n"
                "tally witness run --from-log=https://log.acme.example witness\n"
                "tally witness run --watch=model/scorer,principal/alice "
                "--exec=/usr/local/bin/page-me witness",
    CLI_EXITS(run_exits),
    .run = run,
};
