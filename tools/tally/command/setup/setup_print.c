#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/disk.h"
#include "base/os/file.h"
#include "command/readers/reader_folder.h"
#include "command/setup/requirement.h"
#include "command/setup/setup.h"
#include "formats/event/level.h"
#include "output/out.h"

#define NODE_FILES READER_FOLDER "/readers.ca " READER_FOLDER "/readers.crl"

/* Extracts "10.0.0.1" from "tls+tcp://10.0.0.1:7400". */
static void put_host(struct text *to, const char *url)
{
    const char *host = strstr(url, "://") + 3;

    text_put(to, "%.*s", (int)(strrchr(host, ':') - host), host);
}

static enum tally_err print_json(struct setup *setup)
{
    json_t *keys = json_array(), *members = json_array();

    for (size_t i = 0; i < setup->made.count; i++)
        (void)json_array_append_new(keys, json_string(setup->made.names[i]));
    for (uint32_t i = 0; i < setup->genesis.config.members_count; i++)
        (void)json_array_append_new(members,
                                    json_string(setup->genesis.config.members[i].name));
    return out_json(setup->cli->output,
                    json_pack("{s:s, s:o, s:s, s:s, s:o, s:o, s:s, s:o, s:s*, s:b, s:s*}",
                              "name", setup->genesis.event.genesis.name, "ledger_id",
                              out_json_hex(setup->trust.ledger_id.bytes, TALLY_HASH_BYTES),
                              "genesis", SETUP_GENESIS, "trust", SETUP_TRUST, "members",
                              members, "keys", keys, "cluster", setup->cluster, "receipts",
                              publication_json(&setup->margin), "authority",
                              setup_restricted(setup) ? READER_FOLDER : NULL, REQUIREMENT_KEY,
                              setup->trust.trust->needs_proofs, "server_config",
                              setup->server.url != NULL ? SERVER_FOLDER "/server.yaml" : NULL));
}

/* Was the node set up with `tallyd setup --restrict-reading`? */
static bool names_authority(const char *path)
{
    static const char name[] = "readers.ca";
    uint8_t *text = NULL;
    size_t size = 0;
    const bool found = file_read(path, 1 << 20, &text, &size, NULL) == TALLY_OK &&
                       memmem(text, size, name, sizeof name - 1) != NULL;

    free(text);
    return found;
}

/* A node that was set up in this directory needs no copy of the genesis. */
static void print_starts(struct cli *cli, const struct ledger_config *config)
{
    const bool restricted = cli_flag(cli, "restrict-reading");
    const bool recorded = cli_number(cli, "feature-level", LEVEL_NEWEST) >= LEVEL_READERS;
    char path[LIMIT_NAME_SIZE + 8], host[LIMIT_URL_SIZE + 1];

    (void)fputs(
        "\n"
        "Copy the genesis next to each node's configuration file, and start the node:\n",
        cli->output->out);
    for (uint32_t i = 0; i < config->members_count; i++) {
        struct text text = text_begin(host, sizeof host);

        (void)snprintf(path, sizeof path, "%s.yaml", config->members[i].name);
        put_host(&text, config->members[i].peer_url);
        if (!disk_exists(path))
            out_line(cli->output, NULL, "    scp %s%s %s:", SETUP_GENESIS,
                     restricted && !recorded ? " " NODE_FILES : "", host);
        else if (restricted && (!recorded || names_authority(path)))
            out_line(cli->output, NULL, "    cp " NODE_FILES " .");
        out_line(cli->output, NULL, "    tallyd run --config=%s", path);
    }
}

static void print_check(const struct setup *setup)
{
    struct output *output = setup->cli->output;

    (void)fputs("Then check the state of the cluster:\n", output->out);
    if (setup->server.url != NULL) {
        out_line(output, NULL, "    . ./%s.env", setup->people.names[0]);
    } else {
        out_line(output, NULL, "    export TALLY_CLUSTER=%s TALLY_TRUST=$PWD/" SETUP_TRUST,
                 setup->cluster);
        if (setup_restricted(setup))
            out_line(output, NULL, "    export TALLY_CERT=$PWD/%s.pem", setup->people.names[0]);
    }
    out_line(output, NULL, "    tally cluster status");
}

enum tally_err setup_print(struct setup *setup)
{
    const struct ledger_config *config = &setup->genesis.config;
    struct cli *cli = setup->cli;
    char keys[PEOPLE_MAX * (LIMIT_NAME_SIZE + 2)];
    struct text key = text_begin(keys, sizeof keys);

    publication_margin(config, setup->genesis.event.genesis.stolen_keys, &setup->margin);
    if (cli_flag(cli, "json")) return print_json(setup);
    for (size_t i = 1; i < setup->made.count; i++)
        text_put(&key, "%s%s", i == 1 ? "" : ", ", setup->made.names[i]);
    out_line(cli->output, "genesis", "%s (the first record of the ledger %s)", SETUP_GENESIS,
             setup->genesis.event.genesis.name);
    out_line(cli->output, "trust", "%s (give it to every client and verifier)", SETUP_TRUST);
    requirement_print(cli->output, setup->trust.trust->needs_proofs,
                      setup->genesis.event.genesis.feature_level);
    if (setup->made.count > 1)
        out_line(cli->output, "keys", "%s (give each person their own key)", keys);
    out_line(cli->output, "root key", "root (store it securely, not on a node)");
    if (setup_restricted(setup)) {
        out_line(cli->output, "readers", "NAME.pem (give each person their own certificate)");
        out_line(cli->output, "authority", READER_FOLDER " (store it securely, not on a node)");
    }
    if (setup->server.url != NULL) {
        out_line(cli->output, "settings",
                 "NAME.env (each person keeps it beside their other files)");
        out_line(cli->output, "server", SERVER_FOLDER " (the configuration and secrets of %s)",
                 setup->server.url);
    }
    publication_print(cli->output, &setup->margin);
    print_starts(cli, config);
    if (setup->server.url != NULL) server_files_print_steps(&setup->server, cli->output);
    print_check(setup);
    return TALLY_OK;
}
