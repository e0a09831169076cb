/* `tally serve init`: writes the server's folder for a ledger that already exists. 
 * `tally setup` writes it for a new one, through server_files.h. */
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/os/scratch.h"
#include "base/text/text.h"
#include "cli/cli.h"
#include "client/documents/documents_client.h"
#include "command/readers/reader_folder.h"
#include "command/setup/server_files.h"
#include "command/shell_word.h"
#include "crypto/keys/keyfile.h"
#include "crypto/secret.h"
#include "formats/note/trust.h"
#include "formats/receipt/trust_chain.h"
#include "http_server/tls.h"
#include "server/api/tokens.h"
#include "wire/http/url.h"
#include "wire/wire.h"

enum { CONSOLE_PORT = 7700, MONITORING_PORT = 7790 };
enum { COPY_SIZE_MAX = 1024 * 1024, YAML_SIZE = 64 * 1024, PATH_SIZE = DISK_PATH_MAX + 256 };

/* ---- checking ---- */

static enum tally_err check_certificate(const struct server_files *files,
                                        const struct http_url *url, struct tally_diag *diag)
{
    struct http_tls *tls = NULL;

    if (files->certificate == NULL && files->key == NULL) return TALLY_OK;
    if (files->certificate == NULL || files->key == NULL || !url->tls)
        return fail(diag, TALLY_E_INVALID,
                    "--tls-cert and --tls-key must be given together, and with an "
                    "https URL");
    enum tally_err err = http_tls_open(files->certificate, files->key, NULL, &tls, diag);

    if (err == TALLY_OK && !http_tls_has_name(tls, url->host))
        err = fail(diag, TALLY_E_INVALID,
                   "the certificate %.60s is not valid for %.80s; correct the server's "
                   "URL, or use another certificate",
                   files->certificate, url->host);
    http_tls_close(tls);
    return err;
}

enum tally_err server_files_check(const struct server_files *files, struct tally_diag *diag)
{
    const char *linkers = files->linkers;
    char path[DISK_PATH_MAX];
    struct http_url url;
    struct vkey vkey;

    if (strlen(files->url) > TRUST_URL_MAX || !http_url_parse_base(files->url, &url) ||
        (!url.tls && !http_host_is_loopback(url.host)))
        return fail(diag, TALLY_E_INVALID,
                    "'%.80s' is not the URL of a server; write https://HOST[:PORT]/, or "
                    "http://localhost:PORT/ for this machine only",
                    files->url);
    if (disk_exists(files->folder))
        return fail(diag, TALLY_E_CONFLICT,
                    "%.120s already exists; a server's folder is never overwritten",
                    files->folder);
    enum tally_err err = check_certificate(files, &url, diag);

    while (err == TALLY_OK && text_part(&linkers, path, sizeof path))
        err = keyfile_user_public_load(path, &vkey, diag);
    return err;
}

/* ---- writing ---- */

static const char *path_of(const struct server_files *files, const char *name,
                           char ret_path[PATH_SIZE])
{
    (void)snprintf(ret_path, PATH_SIZE, "%.*s/%s", DISK_PATH_MAX, files->folder, name);
    return ret_path;
}

static enum tally_err put(const struct server_files *files, const char *name, struct bytes data,
                          struct tally_diag *diag)
{
    char path[PATH_SIZE];

    return file_create(path_of(files, name, path), data, 0600, diag);
}

static enum tally_err copy(const struct server_files *files, const char *from, const char *name,
                           struct tally_diag *diag)
{
    uint8_t *data = NULL;
    size_t size = 0;
    enum tally_err err = file_read(from, COPY_SIZE_MAX, &data, &size, diag);

    if (err != TALLY_OK) return err;
    err = put(files, name, bytes_of(data, size), diag);
    secret_wipe(data, size);
    free(data);
    return err;
}

static enum tally_err issue_reader(const struct server_files *files, struct tally_diag *diag)
{
    struct reader_folder authority;
    char path[PATH_SIZE];
    enum tally_err err = reader_folder_open(files->authority, &authority, diag);

    if (err == TALLY_OK)
        err = reader_folder_issue_full(&authority, "tally-server",
                                       path_of(files, "reader.pem", path), diag);
    reader_folder_close(&authority);
    return err;
}

/* A server at a loopback address is a trial, whose user cannot write to /var/lib. */
static void put_addresses(const struct server_files *files, const struct http_url *url,
                          struct text *yaml)
{
    const bool local = http_host_is_loopback(url->host), six = strchr(url->host, ':') != NULL;
    const char *cluster = files->cluster, *host = six ? "::" : "0.0.0.0";
    char node[LIMIT_URL_SIZE + 1];

    if (local) host = strcmp(url->host, "localhost") == 0 ? "127.0.0.1" : url->host;
    text_put(yaml, "cluster:\n");
    while (text_part(&cluster, node, sizeof node)) text_put(yaml, "  - \"%s\"\n", node);
    text_put(yaml, "trust: ledger.trust\n%s",
             files->authority != NULL
                 ? "reader_certificate: reader.pem\n"
                 : "# reader_certificate: reader.pem   if the nodes restrict reading\n");
    text_put(yaml, "\n# The documents in this folder exist nowhere else, so back them up,\n"
                   "# or keep them in S3-compatible storage with `documents.bucket`.\n");
    text_put(yaml, "state: %s\n\n", local ? "state" : "/var/lib/tally-server");
    text_put(yaml, "listen: \"%s%s%s:%u\"\n", six ? "[" : "", host, six ? "]" : "", url->port);
    if (files->production)
        text_put(yaml,
                 "# For Prometheus and health checks, without TLS or credentials.\n"
                 "monitoring: %s:%u\naccess_log: true\n",
                 local && !six ? host : "127.0.0.1",
                 url->port == MONITORING_PORT ? MONITORING_PORT + 1U : MONITORING_PORT);
    if (!url->tls) return;
    text_put(yaml, "public_url: \"https://%s%s\"\n", url->authority, url->target);
    text_put(yaml, "tls: {certificate: https.crt, key: https.key}\n");
}

/* The server fetches witnesses' cosignatures from its own URL, so it must trust that. Its
 * invitations carry the authority too. */
static enum tally_err put_log_ca(const struct server_files *files, struct text *yaml,
                                 struct tally_diag *diag)
{
    const char *path = getenv("TALLY_LOG_CA");

    if (path == NULL || access(path, R_OK) != 0) return TALLY_OK;
    text_put(yaml, "\nlog_ca: log-ca.crt\n");
    return copy(files, path, "log-ca.crt", diag);
}

/* Also copies the keys. Browsers store an access link only over HTTPS. */
static enum tally_err put_access(const struct server_files *files, const struct http_url *url,
                                 struct text *yaml, struct tally_diag *diag)
{
    const char *linkers = url->tls ? files->linkers : NULL;
    char path[DISK_PATH_MAX], name[LIMIT_KEY_NAME_SIZE + 8];
    enum tally_err err = TALLY_OK;
    struct vkey vkey;

    text_put(yaml, "\naccess:\n  # Whoever has joined reads as far as their roles allow.\n"
                   "  enrolled_keys: true\n"
                   "  # `tally gateway token` adds the tokens of programs.\n"
                   "  tokens: tokens\n"
                   "  # A token or link reads documents only if it has a --scope.\n"
                   "  default_scope: none\n");
    if (files->is_open && !url->tls)
        text_put(yaml, "  # The records need no credential while the nodes let anyone read "
                       "them.\n  anonymous: full\n");
    if (files->authority != NULL)
        text_put(
            yaml,
            "  # Reader certificates open the ledger, as on the nodes, and the documents.\n"
            "  log_readers: true\n  document_readers: true\n");
    if (linkers != NULL)
        text_put(yaml, "  # These people open the console to others with `tally console "
                       "link`.\n  links_by:\n");
    while (err == TALLY_OK && text_part(&linkers, path, sizeof path)) {
        err = keyfile_user_public_load(path, &vkey, diag);
        if (err != TALLY_OK) break;
        (void)snprintf(name, sizeof name, "%s.pub", vkey.name);
        text_put(yaml, "    - \"%s\"\n", name);
        err = copy(files, path, name, diag);
    }
    return err;
}

static enum tally_err fill(const struct server_files *files, struct text *yaml,
                           struct tally_diag *diag)
{
    struct http_url url;

    if (!http_url_parse_base(files->url, &url)) return TALLY_E_INVALID;
    text_put(yaml,
             "# Configuration of `tally serve`; docs/reference/server.md describes every key.\n"
             "# Validate it with `tally serve --config=FILE --check`. Relative paths are "
             "resolved\n# from the directory of this file.\n\n");
    put_addresses(files, &url, yaml);
    enum tally_err err = put_access(files, &url, yaml, diag);

    if (err == TALLY_OK && url.tls) err = put_log_ca(files, yaml, diag);
    text_put(yaml, "\n# Optional settings:\n");
    if (!files->production)
        text_put(yaml,
                 "# monitoring: 127.0.0.1:7790   endpoint for Prometheus and health checks\n");
    text_put(yaml, "# notify: {targets: [...]}     see docs/guides/notify.md\n");
    if (err == TALLY_OK) err = put(files, "ledger.trust", files->trust, diag);
    if (err == TALLY_OK)
        err = put(files, "tokens", text_bytes(TOKENS_LIFETIME " 365d\n"), diag);
    if (err == TALLY_OK && files->certificate != NULL)
        err = copy(files, files->certificate, "https.crt", diag);
    if (err == TALLY_OK && files->key != NULL) err = copy(files, files->key, "https.key", diag);
    if (err == TALLY_OK) err = put(files, "server.yaml", bytes_of(yaml->to, yaml->at), diag);
    return err == TALLY_OK && files->authority != NULL ? issue_reader(files, diag) : err;
}

enum tally_err server_files_write(const struct server_files *files, struct tally_diag *diag)
{
    char text[YAML_SIZE];
    struct text yaml = text_begin(text, sizeof text);

    if (mkdir(files->folder, 0700) != 0)
        return fail(diag, TALLY_E_IO, "cannot create the directory %.120s: %s%s", files->folder,
                    strerror(errno), file_remedy(errno));
    const enum tally_err err = fill(files, &yaml, diag);

    if (err != TALLY_OK) scratch_remove(files->folder);
    return err;
}

/* ---- the next steps ---- */

static void print_ways_in(const struct server_files *files, unsigned port,
                          struct output *output)
{
    out_line(output, NULL, "A program needs a reader certificate or a token:");
    out_line(output, NULL,
             "    tally gateway token --tokens=%s/tokens --name=NAME --access=full --scope=all",
             files->folder);
    out_line(
        output, NULL,
        "A browser needs an access link, which requires an https URL, or its own console:");
    out_line(output, NULL, "    tally console --listen=127.0.0.1:%u",
             port == CONSOLE_PORT ? CONSOLE_PORT + 1U : CONSOLE_PORT);
}

void server_files_print_steps(const struct server_files *files, struct output *output)
{
    struct http_url url;

    if (!http_url_parse_base(files->url, &url)) return;
    if (url.tls && files->certificate == NULL)
        out_line(
            output, NULL,
            "Save an HTTPS certificate for %s as %s/https.crt, and its key as %s/https.key.",
            url.host, files->folder, files->folder);
    if (http_host_is_loopback(url.host)) {
        out_line(output, NULL, "Start the server:");
        out_line(output, NULL, "    tally serve --config=%s/server.yaml", files->folder);
        if (!url.tls && !files->is_open) print_ways_in(files, url.port, output);
        return;
    }
    const bool six = strchr(url.host, ':') != NULL;

    out_line(output, NULL, "Copy the server's folder to its machine:");
    out_line(output, NULL, "    scp -r %s %s%s%s:tally-server", files->folder, six ? "[" : "",
             url.host, six ? "]" : "");
    out_line(output, NULL,
             "There, as root and with the package tally-server, start the server:");
    out_line(output, NULL, "    install -m 640 tally-server/* /etc/tally-server");
    out_line(output, NULL, "    systemctl enable --now tally-server");
}

/* ---- the command ---- */

static enum tally_err print_init(struct cli *cli, const struct server_files *files)
{
    struct documents store;
    const bool has_store =
        documents_choose(cli->context.documents, NULL, NULL, &store, NULL) == TALLY_OK &&
        (store.configured || disk_exists(store.path));

    if (has_store)
        cli_note(cli,
                 "the new server starts without the documents in %s; copy their folder with "
                 "'tally documents restore %s --unreferenced --server-config=%s/server.yaml'",
                 store.path, store.server == NULL ? store.path : "DIR", files->folder);
    if (has_store)
        cli_note(cli,
                 "if it replaces 'tally gateway', 'console', 'notify' or 'tiles', move their "
                 "tokens and queues before you start it; see docs/operations/upgrade.md");

    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s+, s:s, s:s*}", "config", files->folder, "/server.yaml",
                        "server", files->url, "authority", files->authority);
    cli_line(cli, NULL, "Wrote %s/server.yaml for %s.", files->folder, files->url);
    if (files->authority != NULL)
        cli_detail(cli, "reader", "%s/reader.pem (issued by the authority in %s)",
                   files->folder, files->authority);
    else
        cli_line(cli, "reader",
                 "no certificate; if the nodes restrict reading, set reader_certificate");
    (void)fputc('\n', cli->output->out);
    server_files_print_steps(files, cli->output);
    cli_line(cli, NULL, "Then name the server in the trust file, and distribute it:");
    cli_line(cli, NULL, "    tally trust documents --trust=%s %s",
             shell_word(cli->region, cli_text(cli, "trust")),
             shell_word(cli->region, files->url));
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    struct server_files files = {.folder = cli_text_or(cli, "out", SERVER_FOLDER),
                                 .url = cli_text(cli, "server"),
                                 .certificate = cli_text(cli, "tls-cert"),
                                 .key = cli_text(cli, "tls-key"),
                                 .cluster = cli_text(cli, "cluster"),
                                 .linkers = cli_text(cli, "links-by"),
                                 .production = cli_flag(cli, "production"),
                                 .authority = cli_text(cli, "authority")};
    struct tally_diag diag = {""};
    const char *cluster = files.cluster;
    struct trust_chain *chain = NULL;
    char url[2 * LIMIT_URL_SIZE];
    enum tally_err err = disk_read_trust(cli_text(cli, "trust"), LIMIT_TRUST_FILE_SIZE,
                                         cli->arena, &files.trust, &diag);

    if (err == TALLY_OK) err = trust_chain_open(files.trust, &chain, &diag);
    trust_chain_close(chain);
    while (err == TALLY_OK && text_part(&cluster, url, sizeof url))
        err = wire_url_check(url, &diag);
    if (files.authority == NULL && disk_exists(READER_FOLDER)) files.authority = READER_FOLDER;
    if (err == TALLY_OK) err = server_files_check(&files, &diag);
    if (err == TALLY_OK) err = server_files_write(&files, &diag);
    return err == TALLY_OK ? print_init(cli, &files) : cli_fail(cli, err, &diag);
}

static const struct cli_option options[] = {
    OPTION_TEXT("server", "URL",
                "address at which people will reach the server, such as https://tally.example/",
                .required = true),
    OPTION_TEXT("cluster", "URL[,URL]",
                "client addresses of the nodes, as the server reaches them", .required = true,
                .variable = "TALLY_CLUSTER"),
    CLI_TRUST("the ledger's trust file", .required = true),
    SERVER_FILES_TLS,
    OPTION_TEXT("links-by", "FILE[,FILE]",
                "public keys of the people who may sign access links for the console"),
    OPTION_TEXT("authority", "DIR",
                "certificate authority that issues the server's reader certificate "
                "(default: " READER_FOLDER ", if it exists)"),
    OPTION_FLAG("production", "turn on the access log and monitoring"),
    OPTION_TEXT("out", "DIR", "the folder to create (default: " SERVER_FOLDER ")"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "a URL is invalid, or the certificate does not match it or its key"},
    {TALLY_E_NOT_FOUND, "the trust file, a public key or the authority does not exist"},
    {TALLY_E_CONFLICT, "the folder already exists"},
};
const struct cli_command command_serve_init = {
    .name = "serve init",
    .needs_nodes = true,
    CLI_OPTIONS(options),
    .summary = "write the configuration of a server for an existing ledger",
    .description =
        "Creates a folder with the configuration server.yaml and the files that it names, and "
        "prints the commands that start the server. The command contacts no node. 'tally setup "
        "--server' does the same for a new ledger.\n\nThe server listens on the port of its "
        "URL. Obtain its HTTPS certificate from an authority that your browsers trust. It "
        "admits no anonymous caller, its tokens expire after 365 days, and tokens and links "
        "read documents only if they have a scope.\n\nIf it replaces 'tally gateway', "
        "'console', 'notify' or 'tiles', move their tokens and queues before you start it; see "
        "docs/operations/upgrade.md.",
    .examples = "tally serve init --server=https://tally.acme.example/ --tls-cert=https.crt "
                "--tls-key=https.key --links-by=alice.pub,bob.pub",
    CLI_EXITS(exits),
    .run = run,
};
