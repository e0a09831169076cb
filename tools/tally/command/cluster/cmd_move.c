/* `tally cluster move`: changes the URLs that the ledger records for a member. */
#include <jansson.h>
#include <string.h>

#include "command/cluster/change.h"
#include "command/options.h"
#include "formats/event/level.h"
#include "output/out.h"
#include "wire/wire.h"

/* Replaces `url` with the value of `option`, or else its host with --address. */
static enum tally_err take_url(struct cli *cli, const char *option,
                               char url[LIMIT_URL_SIZE + 1])
{
    const char *given = cli_text(cli, option), *address = cli_text(cli, "address");
    char built[2 * LIMIT_URL_SIZE];

    if (given == NULL && address == NULL) return TALLY_OK;
    if (given == NULL) {
        if (wire_url_check(url, NULL) != TALLY_OK)
            return cli_invalid(cli,
                               "the ledger records no URL of %s whose host --address could "
                               "replace; pass --peer-url and --client-url",
                               cli->arguments[0]);
        (void)snprintf(built, sizeof built, "%s://%.*s%.8s",
                       wire_url_tls(url) ? "tls+tcp" : "tcp", LIMIT_URL_SIZE, address,
                       strrchr(url, ':'));
        given = built;
    }
    const enum tally_err err = change_check_url(cli, given);
    if (err == TALLY_OK) memcpy(url, given, strlen(given) + 1); /* its size is checked */
    return err;
}

/* The other members must be able to dial the peer URL. */
static enum tally_err check_peer_url(struct cli *cli, const struct ledger_config *config,
                                     const struct ledger_member *moved)
{
    for (uint32_t i = 0; i < config->members_count && moved->peer_url[0] != '\0'; i++) {
        const struct ledger_member *other = &config->members[i];

        if (other->id != moved->id && strcmp(other->peer_url, moved->peer_url) == 0)
            return cli_invalid(cli,
                               "the URL %s belongs to %s; move or remove that member first",
                               moved->peer_url, other->name);
        if (other->peer_url[0] != '\0' &&
            wire_url_tls(other->peer_url) != wire_url_tls(moved->peer_url))
            return cli_invalid(cli,
                               "the peer URL %s must have the same scheme as %s, because all "
                               "members use one scheme",
                               moved->peer_url, other->peer_url);
    }
    return TALLY_OK;
}

/* The other members stop dialling the old peer URL at once, so they must be a quorum by
 * themselves until the member listens on the new one. */
static bool warn_about_quorum(struct cli *cli, const struct members *now,
                              const struct ledger_member *moved)
{
    const struct tally_status_result *status = now->status;
    const uint32_t voters = ledger_config_voters(&now->config), quorum = voters / 2 + 1;
    uint32_t others = 0;

    for (size_t i = 0; i < status->members_count; i++) {
        const struct tally_member_status *other = &status->members[i];

        others += other->voter && other->id != moved->id &&
                  (other->reachable || other->id == status->node_id);
    }
    if (!moved->voter || voters == 1 || others >= quorum) return false;
    cli_note(cli,
             "warning: this move costs the quorum, which needs %u voters while only %u besides "
             "%s %s reachable; the ledger accepts no events and answers no checks until %s "
             "listens on %s%s",
             quorum, others, moved->name, others == 1 ? "is" : "are", moved->name,
             moved->peer_url, voters > 2 ? ", or the other voters are running again" : "");
    return true;
}

/* `record` is the index of the record that made the change, or 0 if no change was needed. */
static enum tally_err say(const struct change *change, const struct ledger_member *member,
                          uint64_t record, bool costs_quorum)
{
    struct cli *cli = change->cli;
    struct publication_margin margin;

    change_margin(change, &margin);
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:i, s:s, s:s, s:b, s:o*, s:O*, s:b, s:o}", "member",
                        member->name, "id", (int)member->id, "peer_url", member->peer_url,
                        "client_url", member->client_url, "already", record == 0, "record",
                        record == 0 ? NULL : out_json_number(record), "effects",
                        change->submit.effects, "costs_quorum", costs_quorum, "sites",
                        publication_sites_json(&margin));
    cli_line(cli, "member", "%s %s", member->name,
             record == 0 ? "already has these URLs" : "has new URLs");
    cli_line(cli, "peers", "%s", member->peer_url);
    cli_line(cli, "clients", "%s", member->client_url);
    cli_line(cli, "site", "%s (to change the site, replace the member)", member->site);
    publication_print(cli->output, &margin);
    if (record == 0) return TALLY_OK;
    cli_line(cli, "record", "%llu", (unsigned long long)record);
    cli_line(
        cli, "next",
        "make %s listen on these URLs, update TALLY_CLUSTER on the clients, and delete any "
        "entry for %s under 'peers' in the other nodes' configuration files",
        member->name, member->name);
    return TALLY_OK;
}

static enum tally_err move(struct change *change)
{
    struct cli *cli = change->cli;
    struct ledger_member *member = NULL, moved;
    enum tally_err err =
        members_find(&change->submit, &change->now, cli->arguments[0], &member);

    if (err != TALLY_OK) return err;
    moved = *member;
    err = take_url(cli, "peer-url", moved.peer_url);
    if (err == TALLY_OK) err = take_url(cli, "client-url", moved.client_url);
    if (err != TALLY_OK) return err;
    if (strcmp(moved.peer_url, member->peer_url) == 0 &&
        strcmp(moved.client_url, member->client_url) == 0)
        return say(change, member, 0, false);
    if (change->now.status->feature_level < LEVEL_ELIGIBILITY)
        return cli_failf(
            cli, TALLY_E_LEVEL,
            "changing a member's URLs requires feature level 4; run 'tally cluster "
            "upgrade', or list the new URLs under 'peers' on the other nodes");
    err = check_peer_url(cli, &change->now.config, &moved);
    if (err != TALLY_OK) return err;
    if (strcmp(moved.peer_url, member->peer_url) != 0) change->moved = moved.id;
    const bool costs_quorum =
        change->moved != 0 && warn_about_quorum(cli, &change->now, &moved);

    err = change_carry_out(change, "MEMBER_ACTION_MOVE", &moved);
    return err == TALLY_OK ? say(change, &moved, change->submit.index, costs_quorum) : err;
}

static enum tally_err run(struct cli *cli)
{
    if (cli_text(cli, "address") == NULL && cli_text(cli, "peer-url") == NULL &&
        cli_text(cli, "client-url") == NULL)
        return cli_usage(cli, "no new address is specified; pass --address, --peer-url or "
                              "--client-url");
    return change_run(cli, cli->arguments[0], move);
}

static const struct cli_option options[] = {
    OPTION_TEXT(
        "address", "HOST",
        "new host name or IP address for both URLs, which keep their schemes and ports"),
    OPTION_TEXT("peer-url", "URL", "new URL at which the other members reach the member"),
    OPTION_TEXT("client-url", "URL", "new URL at which clients reach the member"),
    CHANGE_OPTIONS,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "a URL is invalid, or belongs to another member"},
    {TALLY_E_NOT_FOUND, "the ledger has no member with this name"},
    {TALLY_E_TIMEOUT, "no node responded, or the change has not taken effect yet"},
    SUBMIT_DENIED,
    {TALLY_E_UNKNOWN_KEY, "the key is not enrolled"},
    {TALLY_E_SIGNERS, "the key does not belong to an administrator"},
    {TALLY_E_LEVEL, "the ledger is below feature level 4"},
};
const struct cli_command command_cluster_move = {
    .name = "cluster move",
    .arguments = "NAME",
    CLI_OPTIONS(options),
    .summary = "change a member's address",
    .description =
        "Records a ledger.member_changed event and waits until the change takes effect. The "
        "other members then dial the new address without a restart. The member keeps its id, "
        "role and keys. Change the 'listen' addresses in its configuration file yourself, and "
        "restart it. If the other voters are no quorum in the meantime, the command warns "
        "before it records the event; --dry-run shows that warning too.\n\n"
        "The command is idempotent: if the ledger already has these URLs, it records nothing.",
    .examples = "tally cluster move n3 --address=10.0.5.1 --key=alice --with=bob",
    CLI_EXITS(exits),
    .run = run,
};
