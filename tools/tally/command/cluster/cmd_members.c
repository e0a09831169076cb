/* `tally cluster add`, `promote` and `remove`: change the membership of the cluster. */
#include <jansson.h>
#include <string.h>

#include "cluster/cluster_view.h"
#include "cluster/publication.h"
#include "command/cluster/change.h"
#include "command/options.h"
#include "crypto/keys/keyfile.h"
#include "formats/event/level.h"
#include "formats/event/member_line.h"
#include "output/out.h"

enum { READERS_TIMEOUT_MS = 2000 };

/* Prints the member's state. `what` is the value of "is" in JSON output. `record` is the index
 * of the record that made the change, or 0 if no change was needed. */
static enum tally_err say(const struct change *change, const char *what,
                          const struct ledger_member *member, uint64_t record)
{
    const bool already = record == 0, removed = strcmp(what, "no member") == 0;
    struct cli *cli = change->cli;
    struct publication_margin margin;

    change_margin(change, &margin);
    if (margin.warning[0] == '\0' && !already &&
        (margin.voters == 2 || margin.voters < ledger_config_voters(&change->now.config)) &&
        margin.failures == 0)
        (void)snprintf(margin.warning, sizeof margin.warning,
                       "one failed voter stops commits and receipts, because the cluster has "
                       "only %u %s; use at least 3 voters",
                       margin.voters, margin.voters == 1 ? "voter" : "voters");
    if (cli_flag(cli, "json")) {
        json_t *json =
            json_pack("{s:s, s:i, s:s, s:b, s:o, s:o}", "member", member->name, "id",
                      (int)member->id, "is", what, "already", already, "receipts",
                      publication_json(&margin), "sites", publication_sites_json(&margin));

        if (!already) out_put(json, "record", out_json_number(record));
        if (!already) (void)json_object_set(json, "effects", change->submit.effects);
        return out_json(cli->output, json);
    }
    cli_line(cli, "member", "%s is %s%s", member->name, already && !removed ? "already " : "",
             removed ? "not a member" : what);
    cli_line(cli, "id", "%u", (unsigned)member->id);
    if (!already) cli_line(cli, "record", "%llu", (unsigned long long)record);
    publication_print(cli->output, &margin);
    if (removed && !already)
        cli_line(cli, "next",
                 "remove its URL from TALLY_CLUSTER, and from `cluster` in the configuration "
                 "of 'tally serve'");
    if (cli_has(cli, "node") && strcmp(what, "a learner") == 0) {
        if (cli_text(cli, "node") != NULL)
            cli_line(cli, "next",
                     "run 'tallyd init --genesis=G --key=K --data=D --member=%u', then start "
                     "the node",
                     (unsigned)member->id);
        else
            cli_line(cli, "next",
                     "on %s, with ledger.genesis beside its configuration: start the unit "
                     "tallyd@%s, or run tallyd run --config=%s.yaml --member=%u",
                     member->name, member->name, member->name, (unsigned)member->id);
        cli_line(cli, "then", "tally cluster promote %s, with the same --key and --with",
                 member->name);
    }
    if (removed && !already)
        cli_line(cli, "next",
                 "stop %s once all other members are running and have caught up (see 'tally "
                 "cluster status'), then destroy its keys, or run 'tally trust update' on each "
                 "trust file",
                 member->name);
    return TALLY_OK;
}

/* Applies an option that overrides a URL. */
static enum tally_err take_url(struct cli *cli, const char *option,
                               char url[LIMIT_URL_SIZE + 1])
{
    const char *given = cli_text(cli, option);
    const enum tally_err err = given == NULL ? TALLY_OK : change_check_url(cli, given);

    if (err == TALLY_OK && given != NULL) (void)snprintf(url, LIMIT_URL_SIZE + 1, "%s", given);
    return err;
}

/* Reads the new node from its setup line or its key file, and applies the options. */
static enum tally_err take_node(struct cli *cli, struct ledger_member *member)
{
    const char *file = cli_text(cli, "node"), *site = cli_text(cli, "site");
    struct tally_diag diag = {""};
    struct node_public keys;
    enum tally_err err;

    if (cli->arguments_count > 0 && file != NULL)
        return cli_invalid(
            cli, "pass either --node or the line that 'tallyd setup' printed, not both");
    if (cli->arguments_count == 0 && (file == NULL || site == NULL))
        return cli_usage(
            cli, "no node is specified; pass the line that 'tallyd setup' printed on it "
                 "(tally cluster add LINE), or both --node and --site");
    if (cli->arguments_count > 0) {
        err = member_line_take(cli->arguments[0], member, &diag);
    } else {
        err = keyfile_node_public_load(file, &keys, &diag);
        if (err == TALLY_OK) member_line_name(member, &keys);
    }
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (site != NULL) (void)snprintf(member->site, sizeof member->site, "%s", site);
    err = take_url(cli, "peer-url", member->peer_url);
    return err == TALLY_OK ? take_url(cli, "client-url", member->client_url) : err;
}

/* Returns the entry of `next` for a member of the current Config. */
static struct ledger_member *in_next(struct change *change, const struct ledger_member *member)
{
    return &change->next.members[member - change->now.config.members];
}

/* A member learns only those rules for readers that the ledger records. Warns about the others,
 * and refuses to add a member that would admit a revoked reader. */
static enum tally_err check_readers(struct change *change, const char *name, bool adds)
{
    const struct tally_status_result *status = change->now.status;
    struct cli *cli = change->cli;
    struct restriction found = {.flags = status->reading_flags, .todo = ""};

    if (status->readers == 0) return TALLY_OK;
    struct nodes nodes = nodes_named(&change->submit.options.cluster, READERS_TIMEOUT_MS);

    if (nodes_ask(&nodes) == TALLY_OK && nodes_first(&nodes) != NULL)
        restriction_of(&nodes, &found);
    nodes_free(&nodes);
    found.flags |= status->reading_flags;
    if (adds && (found.flags & TALLY_READING_LOCAL_REVOCATIONS) != 0)
        return cli_invalid(
            cli,
            "%s was not added, because it would admit a reader whose certificate only a node's "
            "readers.crl revokes; first record that list with 'tally reader restrict "
            "--authority=DIR', where DIR has readers.ca and readers.crl",
            name);
    if (found.reading >= READING_PARTLY_OPEN) cli_note(cli, "%s", found.text);
    if ((found.flags & TALLY_READING_RECORDED) == 0 && adds)
        cli_note(cli,
                 "warning: the ledger does not record that reading is restricted, so anyone "
                 "can read from %s unless its configuration has the other nodes' 'readers' and "
                 "their current files; see 'tally help reader restrict'",
                 name);
    else if ((found.flags & TALLY_READING_LOCAL_RULES) != 0 && adds)
        cli_note(cli,
                 "warning: the nodes have rules for readers that the ledger does not record; "
                 "copy their 'readers' and its files to %s before you start it",
                 name);
    return TALLY_OK;
}

static enum tally_err add(struct change *change)
{
    const struct members *now = &change->now;
    struct ledger_member member = {0};
    const struct ledger_member *known;
    enum tally_err err = take_node(change->cli, &member);

    if (err != TALLY_OK) return err;
    member.id = now->status->next_member;
    known = ledger_config_named(&now->config, member.name);
    if (known != NULL && memcmp(known->peer_key, member.peer_key, SIGN_PUBLIC_BYTES) == 0) {
        return say(change, known->voter ? "a voter" : "a learner", known, 0);
    }
    if (now->status->feature_level < LEVEL_STATUS_PROOFS)
        memset(member.tls_key, 0, sizeof member.tls_key);
    err = check_readers(change, member.name, true);
    if (err == TALLY_OK) err = change_carry_out(change, "MEMBER_ACTION_ADD", &member);
    return err == TALLY_OK ? say(change, "a learner", &member, change->submit.index) : err;
}

static enum tally_err promote(struct change *change)
{
    struct submit *submit = &change->submit;
    struct ledger_member *member = NULL;
    enum tally_err err = members_find(submit, &change->now, change->cli->arguments[0], &member);

    if (err != TALLY_OK) return err;
    if (member->voter) return say(change, "a voter", member, 0);
    err = members_wait_learner(submit, member);
    /* The membership may have changed during the wait. */
    if (err == TALLY_OK) err = change_refresh(change);
    if (err == TALLY_OK)
        err = members_find(submit, &change->now, change->cli->arguments[0], &member);
    if (err == TALLY_OK) err = check_readers(change, member->name, false);
    if (err != TALLY_OK) return err;
    member = in_next(change, member);
    member->voter = true;
    err = change_carry_out(change, "MEMBER_ACTION_PROMOTE", member);
    return err == TALLY_OK ? say(change, "a voter", member, submit->index) : err;
}

static enum tally_err remove_member(struct change *change)
{
    const char *name = change->cli->arguments[0];
    const struct ledger_member *member = ledger_config_named(&change->now.config, name);
    struct ledger_config *next = &change->next;

    if (member == NULL) {
        struct ledger_member absent = {0};

        strncat(absent.name, name, LIMIT_NAME_SIZE);
        return say(change, "no member", &absent, 0);
    }
    struct ledger_member *gap = in_next(change, member);
    next->members_count--;
    memmove(gap, gap + 1, (next->members_count - (size_t)(gap - next->members)) * sizeof *gap);
    const enum tally_err err = change_carry_out(change, "MEMBER_ACTION_REMOVE", member);
    return err == TALLY_OK ? say(change, "no member", member, change->submit.index) : err;
}

static enum tally_err run_add(struct cli *cli)
{
    struct ledger_member member = {0};
    const enum tally_err err = take_node(cli, &member);

    return err == TALLY_OK ? change_run(cli, member.name, add) : err;
}

static enum tally_err run_promote(struct cli *cli)
{
    return change_run(cli, cli->arguments[0], promote);
}

static enum tally_err run_remove(struct cli *cli)
{
    return change_run(cli, cli->arguments[0], remove_member);
}

static const struct cli_option change_options[] = {CHANGE_OPTIONS};
static const struct cli_option remove_options[] = {
    CHANGE_OPTIONS,
    OPTION_FLAG("new-log-key",
                "also replace the ledger's log key; always use this if the member's key was "
                "compromised"),
};
static const struct cli_option add_options[] = {
    OPTION_TEXT("node", "FILE",
                "public key file of the new node (from 'tallyd keygen'), instead of LINE"),
    OPTION_TEXT("site", "NAME",
                "name of the node's site (a-z 0-9 . _ -); required with --node"),
    OPTION_TEXT("peer-url", "URL",
                "URL on which the node listens for other members, unless their configuration "
                "files specify it"),
    OPTION_TEXT("client-url", "URL", "URL on which the node listens for clients"),
    CHANGE_OPTIONS,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "an option is invalid, a custom publication policy needs --policy, or a "
                      "new member would admit a revoked reader"},
    {TALLY_E_NOT_FOUND, "the ledger has no member with this name"},
    {TALLY_E_TIMEOUT, "the operation did not finish in time; run the same command again"},
    SUBMIT_DENIED,
    {TALLY_E_UNKNOWN_KEY, "the key is not enrolled"},
    {TALLY_E_SIGNERS, "the key does not belong to an administrator"},
};

const struct cli_command command_cluster_add = {
    .name = "cluster add",
    .arguments = "[LINE]",
    CLI_OPTIONS(add_options),
    .summary = "add a node to the cluster as a learner",
    .description = "LINE is the line that 'tallyd setup' printed on the new node. The command "
                   "records a ledger.member_changed event and waits until the new membership "
                   "takes effect. It prints the node's member id. At its first start, the node "
                   "asks the members for that id. A learner receives every block but "
                   "does not vote or count towards a quorum.\n\n"
                   "The command is idempotent: if the node is already a member, it prints the "
                   "node's current role.",
    .examples = "tally cluster add --key=admin $(cat n4.line)\n"
                "tally cluster add --key=admin --node=n4.key.pub --site=berlin "
                "--peer-url=tls+tcp://10.0.3.1:7400 --client-url=tls+tcp://10.0.3.1:7500 "
                "--ack=committed",
    CLI_EXITS(exits),
    .run = run_add,
};
const struct cli_command command_cluster_promote = {
    .name = "cluster promote",
    .arguments = "NAME",
    CLI_OPTIONS(change_options),
    .summary = "promote a learner to a voter once it has caught up",
    .description = "Waits until the learner is at most 64 blocks behind the leader, and prints "
                   "its progress. Then records a ledger.member_changed event and waits until "
                   "the change takes effect.",
    .examples = "tally cluster promote n4 --key=admin",
    CLI_EXITS(exits),
    .run = run_promote,
};
const struct cli_command command_cluster_remove = {
    .name = "cluster remove",
    .arguments = "NAME",
    CLI_OPTIONS(remove_options),
    .summary = "remove a member permanently",
    .description =
        "Records a ledger.member_changed event and waits until the change takes effect. The "
        "member's id and keys can never be used again. If the removed member is the leader, it "
        "steps down.\n\n"
        "The removed member still holds the ledger's log key, but a signature by that key "
        "proves nothing without cosignatures. With --new-log-key, the leader generates a new "
        "log key. A trust file accepts the old one until 'tally trust update' is run on it.",
    .examples = "tally cluster remove n2 --key=admin",
    CLI_EXITS(exits),
    .run = run_remove,
};
