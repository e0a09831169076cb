#include "server/serve/config.h"
#include "wire/http/server_address.h"

#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/os/state_folder.h"
#include "base/text/address.h"
#include "base/text/duration.h"
#include "base/text/text.h"
#include "bucket/bucket.h"
#include "config/config.h"
#include "program/allocated.h"
#include "program/region.h"
#include "server/console/readers.h"
#include "server/sign_in/accounts.h"
#include "server/sign_in/settings.h"
#include "server/tiles/cosigning_policy.h"
#include "server/tiles/read.h"
#include "wire/http/url.h"

enum {
    MIB = 1024 * 1024,
    TEXT_MAX = 1024,
    NAMES_MAX = 256,
    QUOTA_MIB = 1024,
    INTERVAL_MS = 1000,
    HOUR_MS = 60 * 60 * 1000,
};

/* ---- the keys -------------------------------------------------------------------------- */

struct tls_keys {
    struct config_location location;
    struct config_text certificate, key, client_ca;
};
struct access_keys {
    struct config_location location;
    struct config_number enrolled_keys, log_readers, document_readers;
    struct config_text tokens, proxy_secret, proxy, anonymous, default_scope;
    struct config_texts links_by, full_clients, gate_clients;
    struct sign_in_settings oidc;
};
struct part_keys {
    struct config_location location;
    struct config_number enabled;
};
struct bucket_keys {
    struct config_location location;
    struct config_text url, region, credentials, profile, ca, timeout;
};
struct documents_keys {
    struct config_location location;
    struct config_number enabled, enrolled_keys, keys_read_all, upload_quota_mib,
        upload_size_mib;
    struct config_text folder;
    struct bucket_keys bucket;
};
struct tiles_keys {
    struct config_location location;
    struct config_number enabled, public;
    struct config_text interval, witness_ca, witness_timeout, resubmit;
};
struct keys {
    struct config_location location;
    struct config_texts cluster;
    struct config_text trust, ca, reader_certificate, reader_key, timeout, state;
    struct config_text signature_requests;
    struct config_text listen, public_url, idle_timeout, monitoring, log_token, log_ca;
    struct config_number access_log, connections, read_only;
    struct tls_keys tls;
    struct access_keys access;
    struct part_keys console, api;
    struct documents_keys documents;
    struct tiles_keys tiles;
    struct notify_settings notify;
};

#define KEY(owner, member, kind)                                                               \
    .key = #member, .type = (kind), .offset = offsetof(struct owner, member)
#define TEXT(owner, member, kind) KEY(owner, member, kind), .min = 1, .max = TEXT_MAX
#define TABLE(owner)                                                                           \
    static const struct config_table owner##_table = {owner##_fields, COUNT(owner##_fields),   \
                                                      sizeof(struct owner)}

static const char *const levels[] = {"gate", "full", NULL};

static const struct config_field tls_keys_fields[] = {
    {TEXT(tls_keys, certificate, CONFIG_PATH), .required = true},
    {TEXT(tls_keys, key, CONFIG_PATH), .required = true},
    {TEXT(tls_keys, client_ca, CONFIG_PATH)},
};
TABLE(tls_keys);
static const struct config_field access_keys_fields[] = {
    {TEXT(access_keys, tokens, CONFIG_PATH)},
    {KEY(access_keys, enrolled_keys, CONFIG_BOOL)},
    {KEY(access_keys, log_readers, CONFIG_BOOL)},
    {KEY(access_keys, document_readers, CONFIG_BOOL)},
    {KEY(access_keys, links_by, CONFIG_PATHS), .max = READERS_LINKERS_MAX},
    {KEY(access_keys, full_clients, CONFIG_TEXTS), .max = NAMES_MAX},
    {KEY(access_keys, gate_clients, CONFIG_TEXTS), .max = NAMES_MAX},
    {TEXT(access_keys, proxy_secret, CONFIG_PATH)},
    {TEXT(access_keys, proxy, CONFIG_CHOICE), .choices = levels},
    {TEXT(access_keys, anonymous, CONFIG_CHOICE), .choices = levels},
    {TEXT(access_keys, default_scope, CONFIG_TEXT)},
    {KEY(access_keys, oidc, CONFIG_MAP), .table = &sign_in_table},
};
TABLE(access_keys);
static const struct config_field part_keys_fields[] = {{KEY(part_keys, enabled, CONFIG_BOOL)}};
TABLE(part_keys);
static const struct config_field bucket_keys_fields[] = {
    {TEXT(bucket_keys, url, CONFIG_TEXT), .required = true},
    {TEXT(bucket_keys, region, CONFIG_TEXT), .required = true},
    {TEXT(bucket_keys, credentials, CONFIG_PATH), .required = true},
    {TEXT(bucket_keys, profile, CONFIG_TEXT)},
    {TEXT(bucket_keys, ca, CONFIG_PATH)},
    {TEXT(bucket_keys, timeout, CONFIG_TEXT)},
};
TABLE(bucket_keys);
static const struct config_field documents_keys_fields[] = {
    {KEY(documents_keys, enabled, CONFIG_BOOL)},
    {KEY(documents_keys, enrolled_keys, CONFIG_BOOL)},
    {KEY(documents_keys, keys_read_all, CONFIG_BOOL)},
    {TEXT(documents_keys, folder, CONFIG_PATH)},
    {KEY(documents_keys, bucket, CONFIG_MAP), .table = &bucket_keys_table},
    {KEY(documents_keys, upload_quota_mib, CONFIG_NUMBER), .max = SERVER_QUOTA_MIB_MAX},
    {KEY(documents_keys, upload_size_mib, CONFIG_NUMBER), .min = 1,
     .max = DOCUMENT_SIZE_MAX / MIB},
};
TABLE(documents_keys);
static const struct config_field tiles_keys_fields[] = {
    {KEY(tiles_keys, enabled, CONFIG_BOOL)},
    {KEY(tiles_keys, public, CONFIG_BOOL)},
    {TEXT(tiles_keys, interval, CONFIG_TEXT)},
    {TEXT(tiles_keys, witness_ca, CONFIG_PATH)},
    {TEXT(tiles_keys, witness_timeout, CONFIG_TEXT)},
    {TEXT(tiles_keys, resubmit, CONFIG_TEXT)},
};
TABLE(tiles_keys);
static const struct config_field keys_fields[] = {
    {KEY(keys, cluster, CONFIG_TEXTS), .required = true, .min = 1, .max = LIMIT_MEMBERS},
    {TEXT(keys, trust, CONFIG_PATH), .required = true},
    {TEXT(keys, ca, CONFIG_PATH)},
    {TEXT(keys, reader_certificate, CONFIG_PATH)},
    {TEXT(keys, reader_key, CONFIG_PATH)},
    {TEXT(keys, log_token, CONFIG_PATH)},
    {TEXT(keys, log_ca, CONFIG_PATH)},
    {TEXT(keys, timeout, CONFIG_TEXT)},
    {TEXT(keys, state, CONFIG_PATH), .required = true},
    {TEXT(keys, signature_requests, CONFIG_PATH)},
    {TEXT(keys, listen, CONFIG_TEXT)},
    {KEY(keys, tls, CONFIG_MAP), .table = &tls_keys_table},
    {TEXT(keys, public_url, CONFIG_TEXT)},
    {TEXT(keys, monitoring, CONFIG_TEXT)},
    {KEY(keys, access_log, CONFIG_BOOL)},
    {KEY(keys, connections, CONFIG_NUMBER), .min = 2, .max = SERVER_CONNECTIONS_MAX},
    {TEXT(keys, idle_timeout, CONFIG_TEXT)},
    {KEY(keys, read_only, CONFIG_BOOL)},
    {KEY(keys, access, CONFIG_MAP), .table = &access_keys_table},
    {KEY(keys, console, CONFIG_MAP), .table = &part_keys_table},
    {KEY(keys, api, CONFIG_MAP), .table = &part_keys_table},
    {KEY(keys, documents, CONFIG_MAP), .table = &documents_keys_table},
    {KEY(keys, tiles, CONFIG_MAP), .table = &tiles_keys_table},
    {KEY(keys, notify, CONFIG_MAP), .table = &notify_section_table},
};
TABLE(keys);

struct server_config {
    struct config *file;
    struct region *region; /* for the strings that the file does not have */
    struct keys keys;
    struct server_settings settings;
    struct tiles_settings tiles;
    struct notifier_options notifier;
    struct bucket bucket;
};

/* ---- values ---------------------------------------------------------------------------- */

static uint64_t number_or(const struct config_number *number, uint64_t otherwise)
{
    return number->location.line == 0 ? otherwise : number->value;
}

static uint64_t duration_or(struct server_config *config, const struct config_text *text,
                            uint64_t otherwise_ms)
{
    uint64_t ms = otherwise_ms;

    if (text->text != NULL && (!duration_parse(text->text, &ms) || ms < 10 || ms > HOUR_MS))
        config_fault(config->file, text->location,
                     "'%s' is not a duration from 10ms to 1h, such as 10s", text->text);
    return ms;
}

/* Returns the items with commas between them, or NULL if there are none. */
static const char *joined(struct server_config *config, const struct config_texts *list)
{
    size_t size = 0;

    for (uint32_t i = 0; i < list->count; i++) size += strlen(list->items[i].text) + 1;
    if (size == 0) return NULL;
    struct text text = text_begin(region_alloc(config->region, size), size);

    for (uint32_t i = 0; i < list->count; i++) {
        if (strchr(list->items[i].text, ',') != NULL)
            config_fault(config->file, list->items[i].location,
                         "'%s' contains a comma; write each value as an item of the list",
                         list->items[i].text);
        text_put(&text, "%s%s", i == 0 ? "" : ",", list->items[i].text);
    }
    return text.to;
}

static const char *node_urls(struct server_config *config, const struct config_texts *list)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (server_is_address(list->items[i].text))
            config_fault(config->file, list->items[i].location,
                         "the server needs the nodes' own addresses, such as "
                         "tls+tcp://HOST:PORT, and not the address of a server");
    return joined(config, list);
}

/* Returns the folder that a key names, or else the subfolder `name` of the state folder. */
static const char *folder_or(struct server_config *config, const char *given, const char *name)
{
    if (given != NULL) return given;
    return region_printf(config->region, "%s/%s", config->keys.state.text, name);
}

static struct tally_certificate reader_certificate(const struct keys *keys)
{
    if (keys->reader_certificate.text == NULL)
        return (struct tally_certificate){text_or_null(getenv("TALLY_CERT")),
                                          text_or_null(getenv("TALLY_CERT_KEY"))};
    return (struct tally_certificate){keys->reader_certificate.text, keys->reader_key.text};
}

static void take_default_scope(struct server_config *config)
{
    const struct config_text *scope = &config->keys.access.default_scope;
    struct tally_diag diag = {""};

    if (scope->text != NULL &&
        scope_read(scope->text, config->settings.access.default_scope, &diag) != TALLY_OK)
        config_fault(config->file, scope->location, "%s", diag.text);
}

static void take_sign_in(struct server_config *config)
{
    struct sign_in_settings *oidc = &config->keys.access.oidc;

    if (oidc->location.line == 0) return;
    oidc->public_url = config->keys.public_url.text;
    oidc->folder = folder_or(config, NULL, "sign-in");
    oidc->console = config->settings.console;
    sign_in_settings_check(config->file, oidc);
    config->settings.access.oidc = oidc;
}

static void take_tiles(struct server_config *config)
{
    const struct tiles_keys *keys = &config->keys.tiles;

    config->tiles = (struct tiles_settings){
        .is_private = keys->public.value == 0,
        .witness_ca_file = keys->witness_ca.text,
        .witness_timeout_ms = duration_or(config, &keys->witness_timeout, COSIGNING_TIMEOUT_MS),
        .resubmit_ms = duration_or(config, &keys->resubmit, COSIGNING_RESUBMIT_MS)};
    if (number_or(&keys->enabled, true)) config->settings.tiles = &config->tiles;
}

static void take_bucket(struct server_config *config)
{
    const struct bucket_keys *keys = &config->keys.documents.bucket;
    struct api_settings *api = &config->settings.api;
    struct tally_diag diag = {""};

    /* The absence of a required key is a fault already. */
    if (api->documents == NULL || keys->url.text == NULL || keys->region.text == NULL) return;
    config->bucket = (struct bucket){
        .url = keys->url.text,
        .region = keys->region.text,
        .credentials_file = keys->credentials.text,
        .profile = keys->profile.text == NULL ? "default" : keys->profile.text,
        .ca_file = keys->ca.text,
        .timeout_ms = (uint32_t)duration_or(config, &keys->timeout, BUCKET_TIMEOUT_MS)};

    if (config->keys.documents.folder.text != NULL)
        config_fault(config->file, keys->location, "give either 'bucket' or 'folder'");
    if (bucket_open(&config->bucket, &diag) != TALLY_OK)
        config_fault(config->file, keys->location, "%s", diag.text);
    api->bucket = &config->bucket;
    api->documents = config->bucket.store.path;
}

static void take_notify(struct server_config *config)
{
    struct notify_settings *notify = &config->keys.notify;

    notify_settings_check(config->file, notify);
    notify->state.text = folder_or(config, notify->state.text, "notify");
    config->notifier = (struct notifier_options){
        .settings = notify, .trust_file = config->keys.trust.text, .shared = true};
    if (notify->targets.count > 0 && number_or(&notify->enabled, true))
        config->settings.notifier = &config->notifier;
}

/* The API alone reads no copy, so a reader certificate with gate access is enough for it. */
static void take_copy(struct server_config *config)
{
    struct server_settings *settings = &config->settings;

    settings->copy.follower = (struct follower_options){
        .log = api_log_source(&settings->api),
        .interval_ms = duration_or(config, &config->keys.tiles.interval, INTERVAL_MS),
        .renew = true};
    if (server_reads_log(settings))
        settings->copy.folder = (struct mirror_options){
            .directory = folder_or(config, NULL, "log"), .shared = true};
}

static void take_settings(struct server_config *config)
{
    const struct keys *keys = &config->keys;
    const struct access_keys *access = &keys->access;
    struct server_settings *settings = &config->settings;

    *settings = (struct server_settings){
        .runtime = {keys->monitoring.text, keys->access_log.value != 0},
        .listen = {.address = keys->listen.text == NULL ? "127.0.0.1:7700" : keys->listen.text,
                   .certificate = keys->tls.certificate.text,
                   .key = keys->tls.key.text,
                   .public_url = keys->public_url.text},
        .connections = (unsigned)number_or(&keys->connections, TILES_CONNECTIONS),
        .idle_ms = (uint32_t)duration_or(config, &keys->idle_timeout, HTTP_IDLE_MS),
        .access = {.tokens = access->tokens.text,
                   .links_by = joined(config, &access->links_by),
                   .client_ca = keys->tls.client_ca.text,
                   .full_clients = joined(config, &access->full_clients),
                   .gate_clients = joined(config, &access->gate_clients),
                   .proxy_secret_file = access->proxy_secret.text,
                   .enrolled_keys = access->enrolled_keys.value != 0,
                   .log_readers = access->log_readers.value != 0,
                   .document_readers = access->document_readers.value != 0,
                   .proxy = access_named(access->proxy.text),
                   .anonymous = access_named(access->anonymous.text)},
        .api.cluster = {.urls = node_urls(config, &keys->cluster),
                        .ca_file = keys->ca.text,
                        .trust_file = keys->trust.text,
                        .certificate = reader_certificate(keys),
                        .timeout_ms = (uint32_t)duration_or(config, &keys->timeout,
                                                            API_TIMEOUT_S * 1000)},
        .console = number_or(&keys->console.enabled, true),
        .gateway = number_or(&keys->api.enabled, true),
        .signature_requests =
            folder_or(config, keys->signature_requests.text, "signature-requests"),
        .read_only = keys->read_only.value != 0};
    if (number_or(&keys->documents.enabled, true)) {
        settings->api.documents = folder_or(config, keys->documents.folder.text, "documents");
        settings->upload_quota =
            settings->read_only ? 0
                                : number_or(&keys->documents.upload_quota_mib, QUOTA_MIB) * MIB;
        settings->key_access = number_or(&keys->documents.enrolled_keys, true);
        settings->keys_read_all = keys->documents.keys_read_all.value != 0;
        settings->upload_size =
            number_or(&keys->documents.upload_size_mib, SERVER_UPLOAD_MIB) * MIB;
    }
    take_bucket(config);
    config->settings.api.state = config->keys.state.text;
    take_default_scope(config);
    take_sign_in(config);
    /* Every client of a log's URL reads these variables. No other thread is running yet. */
    if (keys->log_token.text != NULL)
        ALLOCATED(setenv("TALLY_LOG_TOKEN_FILE", keys->log_token.text, 1) == 0);
    if (keys->log_ca.text != NULL) ALLOCATED(setenv("TALLY_LOG_CA", keys->log_ca.text, 1) == 0);
    take_tiles(config);
    take_notify(config);
    take_copy(config);
    if (!settings->console && !settings->gateway && settings->api.documents == NULL &&
        settings->tiles == NULL)
        settings->listen.address = NULL;
}

/* ---- checks ---------------------------------------------------------------------------- */

static void check_address(struct config *file, const struct config_text *text)
{
    struct address address;

    if (text->text != NULL && !address_parse(text->text, &address))
        config_fault(file, text->location,
                     "'%s' is not an IP address with a port, such as 0.0.0.0:7700", text->text);
}

static void check_listeners(struct config *file, const struct keys *keys)
{
    struct http_url url;

    check_address(file, &keys->listen);
    check_address(file, &keys->monitoring);
    if (keys->listen.text != NULL && keys->monitoring.text != NULL)
        config_require(file, keys->monitoring.location,
                       strcmp(keys->listen.text, keys->monitoring.text) != 0,
                       "'monitoring' needs another port than 'listen'");
    if (keys->listen.text != NULL)
        config_require(
            file, keys->listen.location,
            keys->tls.location.line != 0 || http_address_is_loopback(keys->listen.text),
            "other machines can reach this address, so it requires HTTPS; add 'tls' with a "
            "certificate and its key");
    if (keys->public_url.text != NULL)
        config_require(
            file, keys->public_url.location, http_url_parse_base(keys->public_url.text, &url),
            "'public_url' must have the form https://HOST[:PORT]/PATH/, with only letters, "
            "digits and - . _ ~ in the path");
    config_require(file, keys->reader_key.location, keys->reader_certificate.text != NULL,
                   "'reader_key' requires 'reader_certificate'");
}

static void check_paths(struct config *file, const struct keys *keys)
{
    const struct config_text *const paths[] = {&keys->trust,
                                               &keys->ca,
                                               &keys->reader_certificate,
                                               &keys->reader_key,
                                               &keys->log_token,
                                               &keys->log_ca,
                                               &keys->tls.certificate,
                                               &keys->tls.key,
                                               &keys->tls.client_ca,
                                               &keys->access.tokens,
                                               &keys->access.proxy_secret,
                                               &keys->documents.folder,
                                               &keys->documents.bucket.credentials,
                                               &keys->documents.bucket.ca,
                                               &keys->signature_requests,
                                               &keys->tiles.witness_ca};

    for (size_t i = 0; i < COUNT(paths); i++) config_check_path(file, paths[i]);
    for (uint32_t i = 0; i < keys->access.links_by.count; i++)
        config_check_path(file, &keys->access.links_by.items[i]);
}

static void check_access(struct config *file, const struct keys *keys,
                         const struct server_settings *settings)
{
    const struct access_settings *access = &settings->access;
    const char *public_url = settings->listen.public_url;
    const bool clients = access->full_clients != NULL || access->gate_clients != NULL;

    config_require(file, keys->access.location, !clients || access->client_ca != NULL,
                   "'full_clients' and 'gate_clients' require 'client_ca' in 'tls'");
    config_require(file, keys->tls.client_ca.location, clients,
                   "'client_ca' requires 'full_clients' or 'gate_clients' in 'access'");
    config_require(file, keys->access.location,
                   !access->document_readers || access->log_readers,
                   "'document_readers' requires 'log_readers'");
    config_require(file, keys->access.location, !access->enrolled_keys || settings->gateway,
                   "'enrolled_keys' requires the part 'api'");
    config_require(file, keys->access.proxy.location, access->proxy_secret_file != NULL,
                   "'proxy' requires 'proxy_secret'");
    config_require(
        file, keys->access.links_by.location,
        access->links_by == NULL || settings->listen.certificate != NULL ||
            (public_url != NULL && text_begins(public_url, "https://")),
        "'links_by' requires 'tls' or an https 'public_url', because browsers store an "
        "access link only over HTTPS");
    if (settings->listen.address == NULL) return;
    config_require(
        file, keys->access.anonymous.location,
        access->anonymous != ACCESS_FULL ||
            (http_address_is_loopback(settings->listen.address) && public_url == NULL),
        "'anonymous: full' requires a loopback address and no 'public_url'; use 'links_by' "
        "for people and 'tokens' for programs");
    config_require(
        file, keys->location,
        access->enrolled_keys || access->tokens != NULL || access->links_by != NULL ||
            clients || access->oidc != NULL || access->proxy != ACCESS_NONE ||
            access->anonymous != ACCESS_NONE || (!settings->console && !settings->gateway),
        "nobody could use the console or the API; add 'access' with 'links_by' for people "
        "and 'tokens' for programs, or with 'anonymous: full' for a trial on one machine");
}

/* ---- the configuration ----------------------------------------------------------------- */

static void default_accounts(struct server_config *config, const char *path)
{
    struct config_text *accounts = &config->keys.access.oidc.accounts;
    const int folder_size = (int)(text_last_segment(path) - path);

    if (accounts->text == NULL)
        accounts->text = region_printf(config->region, "%.*s" ACCOUNTS_NAME, folder_size, path);
}

enum tally_err server_config_load(struct output *output, const char *path,
                                  struct server_config **ret_config)
{
    struct server_config *config = *ret_config = alloc_or_stop(sizeof *config);
    struct tally_diag diag = {""};

    *config = (struct server_config){.region = region_open()};
    enum tally_err err = config_open(path, &config->file, &diag);

    if (err == TALLY_OK) err = config_read(config->file, &keys_table, &config->keys);
    if (err == TALLY_OK) {
        take_settings(config);
        default_accounts(config, path);
        check_listeners(config->file, &config->keys);
        check_paths(config->file, &config->keys);
        check_access(config->file, &config->keys, &config->settings);
        err = config_result(config->file);
    }
    if (err == TALLY_E_MALFORMED && config->file != NULL)
        (void)fputs(config_faults(config->file), output->err);
    else if (err != TALLY_OK)
        (void)output_fail(output, err, &diag);
    return err;
}

void server_config_close(struct server_config *config)
{
    bucket_close(&config->bucket);
    config_close(config->file);
    region_close(config->region);
    free(config);
}

struct server_settings *server_config_settings(struct server_config *config)
{
    return &config->settings;
}

enum tally_err server_config_make_folders(struct output *output,
                                          const struct server_config *config)
{
    const char *documents = config->settings.api.documents;
    struct tally_diag diag = {""};
    enum tally_err err = state_folder_create(config->keys.state.text, &diag);

    /* A folder that the file names may be a mount that is missing. */
    if (err == TALLY_OK && documents != NULL && config->keys.documents.folder.text == NULL &&
        config->settings.api.bucket == NULL)
        err = state_folder_create(documents, &diag);
    return err == TALLY_OK ? err : output_fail(output, err, &diag);
}
