/* options - The options that commands share, and the only code that converts them to the plain
 * structures which the layers below command/ receive.
 *
 * The strings in a result belong to the command line. Call these functions on the command's own
 * thread. */
#ifndef COMMAND_OPTIONS_H
#define COMMAND_OPTIONS_H

#include "auditor/log/source/source.h"
#include "base/pool.h"
#include "base/text/leak.h"
#include "cli/cli.h"
#include "server/serve/settings.h"
#include "submit/submit.h"

/* Returns --timeout in milliseconds. */
uint32_t options_timeout_ms(const struct cli *cli, uint32_t default_s);
/* Warns if the command has this option, and its duration may be meant in months. */
void options_warn_of_minutes(struct cli *cli, const char *name);
/* Returns --jobs, or by default the number of cores. */
uint32_t options_threads(const struct cli *cli);

/* Reads the file of --trust, which must be given, into cli->arena. Errors, printed: those of
 * disk_read_trust(). */
TALLY_NODISCARD enum tally_err options_read_trust(struct cli *cli, struct bytes *ret_trust);

/* Reads --for as the name of a principal, without "principal/"; it is empty without the option.
 * Errors, printed: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err options_person(struct cli *cli,
                                              char ret_name[LIMIT_NAME_SIZE + 1]);

/* Loads --key, if it is given, into cli->key. Errors, printed: those of signers_load_own(). */
TALLY_NODISCARD enum tally_err options_load_key(struct cli *cli);
/* The same for a key that then also authenticates to the document store's server. */
TALLY_NODISCARD enum tally_err options_use_key(struct cli *cli);

/* Reads --cluster, --ca, --timeout and --trust, or $TALLY_TRUST if there is no such option. */
struct cluster_options options_cluster(struct cli *cli);
/* Opens cli->cluster with those options. Errors, printed: those of cluster_open(). */
TALLY_NODISCARD enum tally_err options_connect(struct cli *cli, bool fresh);
/* Returns `command` with those of this command's options for the nodes and the server that no
 * variable supplies, for the same user to run next. */
const char *options_repeat_connection(struct cli *cli, const char *command);
/* The same for a command that reads no documents. */
const char *options_repeat_cluster(struct cli *cli, const char *command);
/* Prints the line "record N" for scripts, and at a terminal only with --verbose. */
void options_print_record(struct cli *cli, uint64_t index);
/* Closes that connection before the command ends. */
void options_disconnect(struct cli *cli);

/* Reads --trust, --ca and --timeout, for the log at `location`. */
struct source_options options_source(struct cli *cli, const char *location);
/* Calls `opener`, which is source_open() or a variant of it, with those options. */
typedef enum tally_err source_opener(struct output *output,
                                     const struct source_options *options,
                                     struct source *ret_source);
TALLY_NODISCARD enum tally_err options_open_source(struct cli *cli, source_opener *opener,
                                                   const char *location,
                                                   struct source *ret_source);
/* Calls source_open() for the log of --from-log. */
TALLY_NODISCARD enum tally_err options_open_log(struct cli *cli, struct source *ret_source);

/* Sets a default for --out if a receipt is wanted: a new file named after the subject and event
 * type, or the file that an earlier attempt was about to write. It passes over `skip` such
 * attempts. The file is in the working directory, or in $TALLY_RECEIPTS, which this creates.
 * Call it before options_open_submit(). */
void options_name_receipt(struct cli *cli, const char *subject, enum event_type type,
                          uint32_t skip);
/* The same for an event that somebody else has drafted. With its hash in the name, no .pending
 * file of another event or command is in the way. */
void options_name_receipt_by_hash(struct cli *cli, const struct event *event);
/* Calls submit_open() with the command's options. */
TALLY_NODISCARD enum tally_err options_open_submit(struct cli *cli, struct submit *ret_submit);
/* The same for a command that starts again while submit->passed_over is set, and has done so
 * `skip` times. */
TALLY_NODISCARD enum tally_err options_open_attempt(struct cli *cli, uint32_t skip,
                                                    struct submit *ret_submit);
/* The same for a further event of a command, which gets no receipt and prints no result. */
TALLY_NODISCARD enum tally_err options_open_step(struct cli *cli, struct submit *ret_submit);
/* Both steps and submit_ledger(), for a command that prints its own success. */
TALLY_NODISCARD enum tally_err options_open_quiet(struct cli *cli, const char *subject,
                                                  enum event_type type, uint32_t skip,
                                                  struct submit *ret_submit);

/* ---- rows of a table of struct cli_option ---- */

/* The options that select a source and the trust file that it must satisfy. */
#define SOURCE_FROM_LOG                                                                        \
    OPTION_TEXT(                                                                               \
        "from-log", "DIR|URL",                                                                 \
        "directory written by 'tally export', https:// URL of a log, or client URLs of "       \
        "nodes",                                                                               \
        .required = true, .variable = "TALLY_CLUSTER")
#define SOURCE_TRUST CLI_TRUST("trust file that the checkpoint must satisfy")

/* The --jobs option of commands that audit. options_threads() reads it. */
#define AUDIT_JOBS                                                                             \
    OPTION_NUMBER("jobs", "N", 1, POOL_THREADS_MAX,                                            \
                  "number of worker threads (default: one per core)")

#define EXPORT_WITH_DOCUMENTS                                                                  \
    OPTION_FLAG(                                                                               \
        "with-documents",                                                                      \
        "also copy the documents and their salts to DIR/documents; later runs keep that "      \
        "folder up to date")

/* Options of every command that appends. */
#define SUBMIT_OUT                                                                             \
    OPTION_TEXT("out", "FILE",                                                                 \
                "file to write the receipt to (.tlog-proof); required for EVENT.json unless "  \
                "--ack=committed")
/* --out for commands that choose a default name with options_name_receipt(). */
#define SUBMIT_RECEIPT                                                                         \
    OPTION_TEXT("out", "FILE",                                                                 \
                "file to write the receipt to (default: a new .tlog-proof file named after "   \
                "the subject and event type, in $TALLY_RECEIPTS or the working directory)")
#define SUBMIT_ACK                                                                             \
    OPTION_TEXT(                                                                               \
        "ack", "proof|committed",                                                              \
        "wait for the receipt (proof, the default), or only until the event is committed")
#define SUBMIT_TRUST                                                                           \
    CLI_TRUST("trust file against which the receipt is verified before it is written")

#define SUBMIT_DENIAL                                                                          \
    OPTION_FLAG("record-denial",                                                               \
                "record the denial even if only a precondition failed (default: print it and " \
                "record nothing)")
#define SUBMIT_OPTIONS    SUBMIT_RECEIPT, SUBMIT_ACK, SUBMIT_TRUST, SUBMIT_DENIAL

#define STORE_CREDENTIALS OPTION_FLAG(LEAK_OPTION, LEAK_OPTION_TEXT)

#define SUBMIT_DRY_RUN                                                                         \
    OPTION_FLAG("dry-run",                                                                     \
                "print the decision and the effects on what is serving, and record nothing")

/* The exit status entries of the commands that submit an event. */
#define SUBMIT_TIMED_OUT                                                                       \
    {TALLY_E_TIMEOUT,                                                                          \
     "the request timed out and its outcome is unknown; run the same command again"}
#define SUBMIT_NOT_COSIGNED                                                                    \
    {TALLY_E_QUORUM, "the event was recorded, but the cosignatures that the trust file "       \
                     "requires did not arrive in time"}
#define SUBMIT_DENIED                                                                          \
    {TALLY_E_DENIED, "the rules denied the event, and the output names them; the denial "      \
                     "is recorded unless only a precondition failed"}

#define SIGNERS_WITH                                                                           \
    OPTION_TEXT("with", "NAME[,NAME]",                                                         \
                "additional signers, who sign later; if a key file has that name, it is used " \
                "instead, and a secret key signs immediately; NAME:MEANING sets the "          \
                "signature's meaning (default approve)")

#define SIGNERS_AS_ROOT                                                                        \
    OPTION_FLAG("as-root",                                                                     \
                "sign with the root keys, which bypasses the policy; pass one root key in "    \
                "--key and the other required ones in --with")

/* ---- servers ----------------------------------------------------------------------------- */

/* The command-line options that every command with an HTTP server shares. */

/* Reads --listen, --tls-cert, --tls-key and --public-url. */
struct http_listen options_listen(const struct cli *cli, const char *default_address);
/* Reads the options of RUNTIME_OPTIONS. */
struct runtime_settings options_runtime(const struct cli *cli);
/* Returns the settings of a server without parts or access, from the options above and those
 * of options_cluster(). */
struct server_settings options_server(struct cli *cli, const char *default_address);
/* Reads a duration from 10 ms to `longest`, such as "1h". Leaves *ms as it is if the option is
 * absent. Errors, printed: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err options_period(struct cli *cli, const char *name,
                                              const char *longest, uint64_t *ms);

/* Rows of a table of struct cli_option, for struct runtime_settings. */
#define RUNTIME_OPTIONS                                                                        \
    OPTION_TEXT("monitoring", "ADDRESS:PORT",                                                  \
                "serve /livez, /readyz and /metrics at this address, over HTTP and without "   \
                "credentials"),                                                                \
        OPTION_FLAG("access-log", "log one line for each request")

/* Rows of a table of struct cli_option, for the fields of struct http_server_options. */
#define HTTP_OPTION_LISTEN(address)                                                            \
    OPTION_TEXT("listen", "ADDRESS:PORT",                                                      \
                "address to listen on (default " address "); serving other machines requires " \
                "--tls-cert")
#define HTTP_OPTION_TLS_CERT                                                                   \
    OPTION_TEXT("tls-cert", "FILE",                                                            \
                "serve HTTPS with this PEM certificate chain; the file is reloaded when it "   \
                "changes")
#define HTTP_OPTION_TLS_KEY                                                                    \
    OPTION_TEXT("tls-key", "FILE", "private key of the certificate, in PEM format")
#define HTTP_OPTION_PUBLIC_URL                                                                 \
    OPTION_TEXT("public-url", "URL",                                                           \
                "URL at which users reach this server through a reverse proxy, such as "       \
                "https://acme.example/tally/")
#define HTTP_OPTION_PROXY_SECRET                                                               \
    OPTION_TEXT("proxy-secret-file", "FILE",                                                   \
                "serve only requests whose X-Tally-Proxy-Secret header equals a line in this " \
                "file, and log their X-Forwarded-User header")

#endif
