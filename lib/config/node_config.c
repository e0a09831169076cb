/* Reads a node's configuration file, and prints the configuration that results
 * (node_config.h).
 *
 * The tables state each key's type and range. The checks after them compare keys with each
 * other, such as the schemes of the URLs, and run even if the tables found faults, so they
 * must allow for absent values. No file that the configuration names is opened here. */
#include "config/node_config.h"

#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/limits.h"
#include "base/text/address.h"
#include "base/text/text.h"

/* ---- rate limits ----------------------------------------------------------------------- */

enum { EVENTS_PER_SECOND_MAX = 1000 * 1000, BURST_MAX = 100 * 1000 * 1000 };

static const struct config_field rate_fields[] = {
    CONFIG_KEY("events_per_second", struct node_config_rate, events_per_second, NUMBER,
               .required = true, .min = 1, .max = EVENTS_PER_SECOND_MAX),
    CONFIG_KEY("burst", struct node_config_rate, burst, NUMBER, .min = 1, .max = BURST_MAX),
    CONFIG_KEY("name", struct node_config_rate, name, TEXT, .required = true, .min = 1,
               .max = LIMIT_SUBJECT_SIZE),
};
static const struct config_table principal_table =
    CONFIG_TABLE(rate_fields, struct node_config_rate);
/* The default has every field except the name. */
static const struct config_table default_table = {rate_fields, COUNT(rate_fields) - 1,
                                                  sizeof(struct node_config_rate)};

static const struct config_field rates_fields[] = {
    CONFIG_KEY("default", struct node_config_rates, others, MAP, .table = &default_table),
    CONFIG_KEY("principals", struct node_config_rates, principals, MAPS,
               .max = NODE_CONFIG_RATES_MAX, .table = &principal_table),
};

uint32_t node_config_burst(const struct node_config_rate *rate)
{
    return (uint32_t)(rate->burst.value != 0 ? rate->burst.value
                                             : rate->events_per_second.value);
}

const char *node_config_principal(const struct node_config_rate *rate)
{
    static const char prefix[] = "principal/";
    const char *name = rate->name.text;

    return text_begins(name, prefix) ? name + sizeof prefix - 1 : name;
}

/* Add the faults that the table cannot express to `config`. */
static void check_rates(struct config *config, const struct node_config_rates *rates)
{
    const struct node_config_rate *all = rates->principals.items;

    for (uint32_t i = 0; i < rates->principals.count; i++) {
        if (all[i].name.text == NULL) continue;
        const char *name = node_config_principal(&all[i]);

        if (name[0] == '\0' || strpbrk(name, "/ *") != NULL)
            config_fault(config, all[i].name.location,
                         "'%.80s' is not the name of a principal, such as ci or principal/ci",
                         all[i].name.text);
        for (uint32_t j = 0; j < i; j++)
            if (all[j].name.text != NULL && strcmp(name, node_config_principal(&all[j])) == 0)
                config_fault(config, all[i].name.location, "'%.80s' appears twice",
                             all[i].name.text);
    }
}

/* ---- readers --------------------------------------------------------------------------- */

enum { PATH_MAX_SIZE = 1024 };
#define FILE_PATH(name, structure, member)                                                     \
    CONFIG_KEY(name, structure, member, PATH, .required = true, .min = 1, .max = PATH_MAX_SIZE)

static const char *const access_levels[] = {"full", "gate", NULL};

static const struct config_field reader_fields[] = {
    FILE_PATH("ca", struct node_config_reader, ca),
    CONFIG_KEY("crl", struct node_config_reader, crl, PATH, .min = 1, .max = PATH_MAX_SIZE),
    CONFIG_KEY("names", struct node_config_reader, names, TEXTS, .min = 1,
               .max = NODE_CONFIG_READER_NAMES_MAX),
    CONFIG_KEY("access", struct node_config_reader, access, CHOICE, .required = true,
               .choices = access_levels),
};
static const struct config_table reader_table =
    CONFIG_TABLE(reader_fields, struct node_config_reader);

/* Add the faults of a list of struct node_config_reader that the table cannot express. */
static void check_readers(struct config *config, const struct config_maps *readers)
{
    const struct node_config_reader *all = readers->items;

    for (uint32_t i = 0; i < readers->count; i++) {
        for (uint32_t k = 0; k < i; k++) {
            if (all[i].ca.text != NULL && text_same(all[i].ca.text, all[k].ca.text) &&
                !text_same(all[i].crl.text, all[k].crl.text))
                config_fault(config, all[i].location,
                             "rules with the same 'ca' must have the same 'crl', or one of "
                             "them would admit a revoked certificate");
        }
    }
}

/* ---- the tables of the file ------------------------------------------------------------ */

static const char scheme_tls[] = "tls+tcp://";
static const char scheme_tcp[] = "tcp://";

static const char *const profiles[] = {"lan", "wan", NULL};
static const char *const log_levels[] = {"debug", "info", "warning", "error", NULL};

/* The structs that the tables fill from the file. */
struct listen_section {
    struct config_location location;
    struct config_text peers, clients;
};
struct tls_section {
    struct config_location location;
    struct node_config_tls peers, clients;
};
struct node_file {
    struct config_location location;
    struct config_text data, passphrase_file;
    struct node_config_init init;
    struct listen_section listen;
    struct config_text advertise;
    struct config_maps peers;
    struct tls_section tls;
    struct config_text profile, log, watch;
    struct config_number future_ms, memory_mib, leader_priority;
    struct node_config_rates rate_limits;
    struct config_maps readers;
};

enum { FUTURE_MS_MIN = 500, FUTURE_MS_DEFAULT = 5000, FUTURE_MS_MAX = 600000 };
enum { MEMORY_MIB_MAX = 1 << 20 };

#define URL(name, is_required, structure, member)                                              \
    CONFIG_KEY(name, structure, member, TEXT, .required = (is_required), .min = 1,             \
               .max = LIMIT_URL_SIZE)

static const struct config_field init_fields[] = {
    FILE_PATH("genesis", struct node_config_init, genesis),
    FILE_PATH("key", struct node_config_init, key),
};

static const struct config_field listen_fields[] = {
    URL("peers", true, struct listen_section, peers),
    URL("clients", true, struct listen_section, clients),
};

static const struct config_field peer_fields[] = {
    CONFIG_KEY("name", struct node_config_peer, name, TEXT, .required = true, .min = 1,
               .max = LIMIT_NAME_SIZE),
    URL("peer", true, struct node_config_peer, peer_url),
    URL("client", true, struct node_config_peer, client_url),
    CONFIG_KEY("id", struct node_config_peer, id, NUMBER, .min = 1, .max = INT32_MAX),
    CONFIG_KEY("key", struct node_config_peer, key, PATH, .min = 1, .max = PATH_MAX_SIZE),
};
static const struct config_table peer_table =
    CONFIG_TABLE(peer_fields, struct node_config_peer);

static const struct config_field peers_tls_fields[] = {
    FILE_PATH("cert", struct node_config_tls, cert),
    FILE_PATH("key", struct node_config_tls, key),
    FILE_PATH("ca", struct node_config_tls, ca),
};

/* The clients have every field except the authority. */
static const struct config_table clients_tls_table = {
    peers_tls_fields, COUNT(peers_tls_fields) - 1, sizeof(struct node_config_tls)};

static const struct config_field tls_fields[] = {
    CONFIG_SECTION("peers", struct tls_section, peers, peers_tls_fields, false),
    CONFIG_KEY("clients", struct tls_section, clients, MAP, .table = &clients_tls_table),
};

static const struct config_field node_fields[] = {
    FILE_PATH("data", struct node_file, data),
    CONFIG_SECTION("init", struct node_file, init, init_fields, false),
    CONFIG_KEY("passphrase_file", struct node_file, passphrase_file, PATH, .min = 1,
               .max = PATH_MAX_SIZE),
    CONFIG_SECTION("listen", struct node_file, listen, listen_fields, true),
    URL("advertise", false, struct node_file, advertise),
    CONFIG_KEY("peers", struct node_file, peers, MAPS, .required = true, .max = LIMIT_MEMBERS,
               .table = &peer_table),
    CONFIG_SECTION("tls", struct node_file, tls, tls_fields, false),
    CONFIG_KEY("profile", struct node_file, profile, CHOICE, .choices = profiles),
    CONFIG_KEY("future_ms", struct node_file, future_ms, NUMBER, .min = FUTURE_MS_MIN,
               .max = FUTURE_MS_MAX),
    CONFIG_KEY("memory_mib", struct node_file, memory_mib, NUMBER, .min = NODE_MEMORY_MIB_MIN,
               .max = MEMORY_MIB_MAX),
    CONFIG_KEY("leader_priority", struct node_file, leader_priority, NUMBER,
               .max = NODE_PRIORITY_MAX),
    CONFIG_KEY("log", struct node_file, log, CHOICE, .choices = log_levels),
    URL("watch", false, struct node_file, watch),
    CONFIG_SECTION("rate_limits", struct node_file, rate_limits, rates_fields, false),
    CONFIG_KEY("readers", struct node_file, readers, MAPS, .min = 1,
               .max = NODE_CONFIG_READERS_MAX, .table = &reader_table),
};
static const struct config_table node_table = CONFIG_TABLE(node_fields, struct node_file);

/* ---- checks ---------------------------------------------------------------------------- */

static void check_url(struct config *config, const struct config_text *url)
{
    if (url->text == NULL) return;
    const char *rest = text_begins(url->text, scheme_tls)   ? url->text + strlen(scheme_tls)
                       : text_begins(url->text, scheme_tcp) ? url->text + strlen(scheme_tcp)
                                                            : NULL;
    const char *colon = rest == NULL ? NULL : strrchr(rest, ':');

    if (colon == NULL || colon == rest || colon[1] == '\0' ||
        strspn(colon + 1, "0123456789") != strlen(colon + 1) ||
        strtoull(colon + 1, NULL, 10) > UINT16_MAX)
        config_fault(config, url->location,
                     "'%.80s' is not a URL of the form tls+tcp://host:port or tcp://host:port",
                     url->text);
}

/* If both URLs are given, they must agree on TLS, or the two sides could not communicate. */
static void check_same_scheme(struct config *config, const struct config_text *own,
                              const struct config_text *other)
{
    if (own->text == NULL || other->text == NULL) return;
    if (text_begins(own->text, scheme_tls) != text_begins(other->text, scheme_tls))
        config_fault(config, other->location,
                     "'%.80s' and '%.80s' must either both use TLS or both not use it",
                     own->text, other->text);
}

/* A certificate section requires a tls+tcp URL. Such a URL does not always need the section,
 * depending on the ledger. */
static void check_tls(struct config *config, const struct config_text *url,
                      const struct node_config_tls *tls, const char *name)
{
    if (url->text != NULL && !text_begins(url->text, scheme_tls) && tls->location.line != 0)
        config_fault(config, tls->location,
                     "tls.%s has no effect, because listen.%s does not use TLS", name, name);
}

static void check_file(struct config *config, const struct node_file *file)
{
    const struct node_config_peer *peers = file->peers.items;
    struct address watch;

    if (file->watch.text != NULL && !address_parse(file->watch.text, &watch))
        config_fault(config, file->watch.location,
                     "'%.80s' is not of the form address:port, such as 127.0.0.1:7600",
                     file->watch.text);
    check_rates(config, &file->rate_limits);
    check_readers(config, &file->readers);
    if (file->readers.count > 0 && file->listen.clients.text != NULL &&
        !text_begins(file->listen.clients.text, scheme_tls))
        config_fault(config, file->readers.location,
                     "'readers' requires TLS; use a tls+tcp:// URL in listen.clients");
    check_url(config, &file->listen.peers);
    check_url(config, &file->listen.clients);
    check_url(config, &file->advertise);
    check_same_scheme(config, &file->listen.clients, &file->advertise);
    check_tls(config, &file->listen.peers, &file->tls.peers, "peers");
    check_tls(config, &file->listen.clients, &file->tls.clients, "clients");
    for (uint32_t i = 0; i < file->peers.count; i++) {
        if ((peers[i].id.location.line == 0) != (peers[i].key.location.line == 0))
            config_fault(config, peers[i].location,
                         "a peer must have both 'id' and 'key', or neither");
        check_url(config, &peers[i].peer_url);
        check_url(config, &peers[i].client_url);
        check_same_scheme(config, &file->listen.peers, &peers[i].peer_url);
        check_same_scheme(config, &file->listen.clients, &peers[i].client_url);
        for (uint32_t j = 0; j < i; j++)
            (void)config_check_repeat(config, &peers[i].name, &peers[j].name);
    }
}

bool node_config_everywhere(const char *url)
{
    const char *host = strstr(url, "://") + strlen("://"), *port = strrchr(url, ':');

    if (text_begins(host, "[::ffff:")) host += strlen("[::ffff:");
    return strspn(host, "[]0.:*") >= (size_t)(port - host) || strtoull(port + 1, NULL, 10) == 0;
}

/* Return the first advertised client URL that is a wildcard address, or NULL. */
static const char *find_nowhere(const struct node_file *file, const char *advertise)
{
    const struct node_config_peer *peers = file->peers.items;

    if (node_config_everywhere(advertise)) return advertise;
    for (uint32_t i = 0; i < file->peers.count; i++)
        if (peers[i].client_url.text != NULL &&
            node_config_everywhere(peers[i].client_url.text))
            return peers[i].client_url.text;
    return NULL;
}

/* Return the index of `text` in `choices`, or `absent` if it is NULL. */
static uint32_t index_of_choice(const char *text, const char *const *choices, uint32_t absent)
{
    for (uint32_t i = 0; choices[i] != NULL; i++)
        if (text_same(choices[i], text)) return i;
    return absent;
}

enum tally_err node_config_read(struct config *config, struct node_config *ret_config)
{
    struct node_file file;

    if (config_read(config, &node_table, &file) == TALLY_E_NO_MEMORY) return TALLY_E_NO_MEMORY;
    check_file(config, &file);
    if (config_result(config) != TALLY_OK) return config_result(config);
    const char *advertise =
        file.advertise.text != NULL ? file.advertise.text : file.listen.clients.text;
    *ret_config = (struct node_config){
        .data = file.data.text,
        .init = file.init,
        .passphrase_file = file.passphrase_file.text,
        .peer_listen = file.listen.peers.text,
        .client_listen = file.listen.clients.text,
        .advertise = node_config_everywhere(advertise) ? "" : advertise,
        .nowhere = find_nowhere(&file, advertise),
        .peers_count = file.peers.count,
        .peers = file.peers.items,
        .tls_peers = file.tls.peers,
        .tls_clients = file.tls.clients,
        .profile = index_of_choice(file.profile.text, profiles, NODE_PROFILE_LAN),
        .future_ms = file.future_ms.value != 0 ? file.future_ms.value : FUTURE_MS_DEFAULT,
        .memory_mib =
            file.memory_mib.value != 0 ? file.memory_mib.value : NODE_MEMORY_MIB_DEFAULT,
        .leader_priority = file.leader_priority.location.line != 0
                               ? (uint32_t)file.leader_priority.value
                               : NODE_PRIORITY_DEFAULT,
        .sets_priority = file.leader_priority.location.line != 0,
        .log_level = index_of_choice(file.log.text, log_levels, NODE_LOG_INFO),
        .watch = file.watch.text,
        .rate_limits = file.rate_limits,
        .readers = file.readers,
    };
    return TALLY_OK;
}

/* ---- printing -------------------------------------------------------------------------- */

/* Print `text` as a double-quoted YAML scalar, between `before` and `after`. */
static void print_pair(FILE *out, const char *before, const char *text, const char *after)
{
    (void)fprintf(out, "%s\"", before);
    for (const char *c = text; *c != '\0'; c++) {
        if (*c == '"' || *c == '\\')
            (void)fprintf(out, "\\%c", *c);
        else if ((unsigned char)*c < 0x20 || *c == 0x7f)
            (void)fprintf(out, "\\x%02x", (unsigned char)*c);
        else
            (void)fputc(*c, out);
    }
    (void)fprintf(out, "\"%s", after);
}

static void print_tls(FILE *out, const char *name, const struct node_config_tls *tls)
{
    if (tls->location.line == 0) return;
    (void)fprintf(out, "  %s:\n", name);
    print_pair(out, "    cert: ", tls->cert.text, "\n");
    print_pair(out, "    key: ", tls->key.text, "\n");
    if (tls->ca.text != NULL) print_pair(out, "    ca: ", tls->ca.text, "\n");
}

static void print_rate(FILE *out, const struct node_config_rate *rate)
{
    (void)fprintf(out, "events_per_second: %u, burst: %u}\n",
                  (unsigned)rate->events_per_second.value, (unsigned)node_config_burst(rate));
}

static void print_rates(FILE *out, const struct node_config_rates *rates)
{
    const struct node_config_rate *principals = rates->principals.items;

    if (rates->others.location.line == 0 && rates->principals.count == 0) return;
    (void)fputs("rate_limits:\n", out);
    if (rates->others.location.line != 0) {
        (void)fputs("  default: {", out);
        print_rate(out, &rates->others);
    }
    if (rates->principals.count > 0) (void)fputs("  principals:\n", out);
    for (uint32_t i = 0; i < rates->principals.count; i++) {
        print_pair(out, "    - {name: ", principals[i].name.text, ", ");
        print_rate(out, &principals[i]);
    }
}

static void print_readers(FILE *out, const struct config_maps *readers)
{
    const struct node_config_reader *all = readers->items;

    if (readers->count > 0) (void)fputs("readers:\n", out);
    for (uint32_t i = 0; i < readers->count; i++) {
        print_pair(out, "  - ca: ", all[i].ca.text, "\n");
        if (all[i].crl.text != NULL) print_pair(out, "    crl: ", all[i].crl.text, "\n");
        if (all[i].names.count > 0) (void)fputs("    names:\n", out);
        for (uint32_t k = 0; k < all[i].names.count; k++)
            print_pair(out, "      - ", all[i].names.items[k].text, "\n");
        (void)fprintf(out, "    access: %s\n", all[i].access.text);
    }
}

void node_config_print(const struct node_config *config, FILE *out)
{
    print_pair(out, "data: ", config->data, "\n");
    if (config->init.location.line != 0) {
        print_pair(out, "init:\n  genesis: ", config->init.genesis.text, "\n");
        print_pair(out, "  key: ", config->init.key.text, "\n");
    }
    if (config->passphrase_file != NULL)
        print_pair(out, "passphrase_file: ", config->passphrase_file, "\n");
    print_pair(out, "listen:\n  peers: ", config->peer_listen, "\n");
    print_pair(out, "  clients: ", config->client_listen, "\n");
    print_pair(out, "advertise: ", config->advertise, "\n");
    (void)fputs(config->peers_count == 0 ? "peers: []\n" : "peers:\n", out);
    for (uint32_t i = 0; i < config->peers_count; i++) {
        print_pair(out, "  - name: ", config->peers[i].name.text, "\n");
        print_pair(out, "    peer: ", config->peers[i].peer_url.text, "\n");
        print_pair(out, "    client: ", config->peers[i].client_url.text, "\n");
        if (config->peers[i].key.text == NULL) continue;
        (void)fprintf(out, "    id: %u\n", (unsigned)config->peers[i].id.value);
        print_pair(out, "    key: ", config->peers[i].key.text, "\n");
    }
    if (config->tls_peers.location.line != 0 || config->tls_clients.location.line != 0)
        (void)fputs("tls:\n", out);
    print_tls(out, "peers", &config->tls_peers);
    print_tls(out, "clients", &config->tls_clients);
    if (config->sets_priority)
        (void)fprintf(out, "leader_priority: %u\n", (unsigned)config->leader_priority);
    else /* a printed value would override the leader site */
        (void)fprintf(out,
                      "# A node at the leader site uses priority %d. The others use:\n"
                      "# leader_priority: %d\n",
                      NODE_PRIORITY_LEADER_SITE, NODE_PRIORITY_DEFAULT);
    (void)fprintf(out, "memory_mib: %u\n", (unsigned)config->memory_mib);
    (void)fprintf(out, "profile: %s\nfuture_ms: %u\nlog: %s\n", profiles[config->profile],
                  (unsigned)config->future_ms, log_levels[config->log_level]);
    if (config->watch != NULL) print_pair(out, "watch: ", config->watch, "\n");
    print_rates(out, &config->rate_limits);
    print_readers(out, &config->readers);
}
