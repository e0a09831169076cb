#include "command/setup/server_files.h"

#include <errno.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/text.h"
#include "command/readers/reader_folder.h"
#include "crypto/keys/keyfile.h"
#include "crypto/secret.h"
#include "formats/note/trust.h"
#include "http_server/tls.h"
#include "output/out.h"
#include "wire/http/url.h"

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
    if (!url->tls) return;
    text_put(yaml, "public_url: \"https://%s%s\"\n", url->authority, url->target);
    text_put(yaml, "tls: {certificate: https.crt, key: https.key}\n");
}

/* Also copies the keys. Browsers store an access link only over HTTPS. */
static enum tally_err put_access(const struct server_files *files, const struct http_url *url,
                                 struct text *yaml, struct tally_diag *diag)
{
    const char *linkers = url->tls ? files->linkers : NULL;
    char path[DISK_PATH_MAX], name[LIMIT_KEY_NAME_SIZE + 8];
    enum tally_err err = TALLY_OK;
    struct vkey vkey;

    text_put(yaml, "\naccess:\n  # `tally gateway token` adds the tokens of programs.\n"
                   "  tokens: tokens\n");
    if (!url->tls)
        text_put(yaml, "  # Every user of this machine may read.\n  anonymous: full\n");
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

    text_put(yaml, "\n# Optional settings:\n"
                   "# monitoring: 127.0.0.1:7790   endpoint for Prometheus and health checks\n"
                   "# notify: {targets: [...]}     see docs/guides/notify.md\n");
    if (err == TALLY_OK) err = put(files, "ledger.trust", files->trust, diag);
    if (err == TALLY_OK) err = put(files, "tokens", bytes_of("", 0), diag);
    if (err == TALLY_OK && files->certificate != NULL)
        err = copy(files, files->certificate, "https.crt", diag);
    if (err == TALLY_OK && files->key != NULL) err = copy(files, files->key, "https.key", diag);
    if (err == TALLY_OK) err = put(files, "server.yaml", bytes_of(yaml->to, yaml->at), diag);
    return err == TALLY_OK && files->authority != NULL ? issue_reader(files, diag) : err;
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *at)
{
    (void)status;
    (void)type;
    (void)at;
    return remove(path);
}

enum tally_err server_files_write(const struct server_files *files, struct tally_diag *diag)
{
    char text[YAML_SIZE];
    struct text yaml = text_begin(text, sizeof text);

    if (mkdir(files->folder, 0700) != 0)
        return fail(diag, TALLY_E_IO, "cannot create the directory %.120s: %s%s", files->folder,
                    strerror(errno), file_remedy(errno));
    const enum tally_err err = fill(files, &yaml, diag);

    if (err != TALLY_OK) (void)nftw(files->folder, remove_entry, 2, FTW_DEPTH | FTW_PHYS);
    return err;
}

/* ---- the next steps ---- */

void server_files_print_steps(const struct server_files *files, struct output *output)
{
    struct http_url url;

    if (!http_url_parse_base(files->url, &url)) return;
    if (url.tls && files->certificate == NULL)
        out_line(
            output, NULL,
            "Save an HTTPS certificate for %s as %s/https.crt, and its key as %s/https.key.",
            url.host, files->folder, files->folder);
    if (!url.tls && files->authority != NULL) {
        (void)fputs("The nodes restrict reading, but this server lets every user of its "
                    "machine read.\n",
                    output->out);
        out_line(output, NULL,
                 "To prevent that, delete the line 'anonymous' from %s/server.yaml.",
                 files->folder);
    }
    if (http_host_is_loopback(url.host)) {
        out_line(output, NULL, "Start the server:");
        out_line(output, NULL, "    tally serve --config=%s/server.yaml", files->folder);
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
