/* `tally cluster add`, `promote`, `remove` and `move`: change the membership of the cluster,
 * or the URLs of a member, with a ledger.member_changed event. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/cluster/cluster_view.h"
#include "auditor/cluster/publication.h"
#include "base/os/disk.h"
#include "command/options.h"
#include "command/typed_options.h"
#include "crypto/keys/keyfile.h"
#include "formats/event/feature.h"
#include "formats/event/member_line.h"
#include "submit/members.h"
#include "submit/submit_receipt.h"
#include "wire/wire.h"

/* ---- the steps of every change ----------------------------------------------------------- */

/* One run of a membership command. */
struct change {
    struct cli *cli;
    struct submit submit;
    struct members now;
    struct ledger_config next; /* the voters and publication policy after the command */
    uint32_t stolen_keys;      /* from the genesis */
    uint32_t moved;            /* the id of a member whose peer URL changes, or 0 */
    bool observed;             /* `health` is set, but its `view` is no longer valid */
    struct health health;      /* before the change */
};

#define CHANGE_OPTIONS                                                                         \
    CLI_CLUSTER, CLI_KEY, SIGNERS_WITH, SIGNERS_AS_ROOT, SUBMIT_OPTIONS, SUBMIT_DRY_RUN,       \
        OPTION_TEXT("policy", "FILE",                                                          \
                    "file with the 'group' and 'quorum' lines of the publication policy to "   \
                    "apply after the change (default: a custom policy in force, or else the "  \
                    "quorum of the trust file)"),                                              \
        OPTION_FLAG("no-wait", "do not wait for the change to take effect"), CLI_CA,           \
        OPTION_DURATION(                                                                       \
            "timeout", "DURATION", 1, 3600,                                                    \
            "time limit (default 30s for a response, 10m for the change to take effect)"),     \
        CLI_JSON

/* Checks a member's URL, including its host and port, because a node cannot start if it cannot
 * parse one. Errors: TALLY_E_INVALID. */
static enum tally_err change_check_url(struct cli *cli, const char *url)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    struct tally_diag diag = {""};
    char *end = NULL;

    if (wire_url_check(url, &diag) != TALLY_OK) return cli_fail(cli, TALLY_E_INVALID, &diag);
    const char *host = wire_url_address(url), *colon = strrchr(url, ':');
    const size_t size = (size_t)(colon - host);
    const unsigned long port = strtoul(colon + 1, &end, 10);
    const bool six = host[0] == '[' && colon[-1] == ']' &&
                     strspn(host + 1, "0123456789abcdefABCDEF:.") + 2 == size;

    if ((!six && strspn(host, letters) != size) || *end != '\0' || port == 0 ||
        port > UINT16_MAX)
        return cli_invalid(
            cli,
            "the URL '%s' has an invalid host or port; a host is a name or an address "
            "without a port, such as 10.0.0.1 or [2001:db8::1]",
            url);
    if (strspn(host, "[]0.:") > size)
        return cli_invalid(
            cli,
            "the URL '%s' has a wildcard address; give the address at which other "
            "nodes and clients reach the member",
            url);
    return TALLY_OK;
}

/* Sets the publication policy of `next`: the one in --policy, else a custom policy in force,
 * else the default for the new voters. */
static enum tally_err choose_policy(struct change *change, const struct ledger_member *member)
{
    struct cli *cli = change->cli;
    const char *path = cli_text(cli, "policy");
    struct ledger_config *next = &change->next;
    struct tally_diag diag = {""};
    struct bytes file;

    if (path != NULL) {
        const enum tally_err err = disk_read_trust(path, LEDGER_PUBLICATION_SIZE - 1,
                                                   change->submit.arena, &file, &diag);

        if (err != TALLY_OK) return cli_fail(cli, err, &diag);
        memset(next->publication, 0, sizeof next->publication);
        if (file.size > 0) memcpy(next->publication, file.data, file.size);
    } else if (!publication_is_custom(&change->now.config, change->stolen_keys)) {
        publication_default(next, change->stolen_keys, next->publication);
    } else if (!publication_is_valid(next)) {
        return cli_invalid(cli,
                           "the custom publication policy names %s; pass --policy=FILE with a "
                           "policy for the remaining voters; the policy in force is:\n%s",
                           member->name, next->publication);
    } else if (ledger_config_voters(next) > ledger_config_voters(&change->now.config)) {
        cli_note(cli,
                 "the custom publication policy stays in force, so the cosignatures of %s do "
                 "not count towards it",
                 member->name);
    }
    return TALLY_OK;
}

static json_t *member_json(const struct ledger_member *member)
{
    json_t *json = json_pack("{s:i, s:s, s:s, s:o, s:o, s:o, s:o, s:s}", "id", (int)member->id,
                             "name", member->name, "site", member->site, "log_key",
                             out_json_hex(member->log_key, SIGN_PUBLIC_BYTES), "cosign_key",
                             out_json_hex(member->cosign_key, SIGN_PUBLIC_BYTES), "peer_key",
                             out_json_hex(member->peer_key, SIGN_PUBLIC_BYTES), "incarnation",
                             out_json_number(member->incarnation), "role",
                             member->voter ? "MEMBER_ROLE_VOTER" : "MEMBER_ROLE_LEARNER");

    if (sign_key_given(member->tls_key))
        out_put(json, "tls_key", out_json_hex(member->tls_key, SIGN_PUBLIC_BYTES));
    out_set_text(json, "peer_url", member->peer_url);
    out_set_text(json, "client_url", member->client_url);
    return json;
}

enum { OBSERVE_TIMEOUT_MS = 1000 };

/* Returns the state of the members and their links, in which the `moved` member is down. The
 * first call queries all members; if none responds in time, the response in `now` is used. */
static struct topology change_topology(struct change *change)
{
    if (!change->observed) {
        struct nodes nodes = nodes_named(&change->submit.options.cluster, OBSERVE_TIMEOUT_MS);

        if (nodes_ask(&nodes) == TALLY_OK && nodes_first(&nodes) != NULL) {
            health_of(&nodes, &change->health);
            nodes_free(&nodes);
        } else {
            nodes.list[0].status = change->now.status;
            health_of(&nodes, &change->health);
        }
        change->observed = true;
    }
    struct topology topology = change->health.topology;

    topology.down |= topology_member(&topology, change->moved);
    return topology;
}

/* Prints the margin, and what its prediction could not rely on. */
static void change_print(const struct change *change, const struct publication_margin *margin)
{
    (change->submit.options.dry_run ? publication_print
                                    : publication_print_risks)(change->cli->output, margin);
    if (change->health.unknown[0] != '\0')
        cli_line(change->cli, "unknown", "%s", change->health.unknown);
}

/* Computes the margin of `next`. */
static void change_margin(struct change *change, struct publication_margin *ret_margin)
{
    const struct topology topology = change_topology(change);

    publication_margin(&change->next, change->stolen_keys, &topology, ret_margin);
    if (publication_is_witnessed(change->submit.trust))
        publication_require_witnesses(ret_margin);
}

/* Signs and appends the change that leads to the voters in `change->next`, and waits for its
 * effect. `action` is the name of a MemberAction. */
static enum tally_err change_carry_out(struct change *change, const char *action,
                                       const struct ledger_member *member)
{
    struct submit *submit = &change->submit;
    const struct members *now = &change->now;
    const bool new_log_key = cli_any(change->cli, "new-log-key");
    enum tally_err err = choose_policy(change, member);

    if (err != TALLY_OK) return err;
    if (new_log_key && !level_has(now->status->feature_level, FEATURE_LOG_KEY))
        return cli_invalid(
            change->cli,
            "--new-log-key requires feature level 3; at lower levels each member has its own "
            "log key, which is retired with the member, so omit the option");
    json_t *draft =
        json_pack("{s:s+, s:{s:s, s:o, s:s, s:o, s:o*}}", "subject", "ledger/",
                  now->status->ledger, "ledger_member_changed", "action", action, "member",
                  member_json(member), "publication_policy", change->next.publication,
                  "config_version", out_json_number(now->config.version + 1), "new_log_key",
                  new_log_key ? json_true() : NULL);
    struct publication_margin margin;

    /* A dry run also shows the margin that would result. */
    change_margin(change, &margin);
    submit->extra =
        cli_keep(change->cli, json_pack("{s:o, s:o}", "receipts", publication_json(&margin),
                                        "sites", publication_sites_json(&margin)));
    err = signers_append(submit, EVENT_LEDGER_MEMBER_CHANGED, draft);
    if (submit->options.dry_run && !submit->output->json) change_print(change, &margin);
    if (err != TALLY_OK) return err;
    /* A removed leader is an exception, because the command should wait for its successor. */
    const bool disconnects =
        member->id == now->status->node_id &&
        (strcmp(action, "MEMBER_ACTION_MOVE") == 0 ||
         (strcmp(action, "MEMBER_ACTION_REMOVE") == 0 && member->id != now->status->leader_id));
    if (disconnects && members_changed_elsewhere(submit, now)) return TALLY_OK;
    return members_wait_config(submit, now->config.version + 1);
}

/* Fetches the membership again. `next` starts as a copy of it. */
static enum tally_err change_refresh(struct change *change)
{
    members_free(&change->now);
    const enum tally_err err = members_ask_stable(&change->submit, &change->now);

    change->next = change->now.config;
    return err;
}

/* Connects, fetches the membership and calls `command`. The receipt is named after `member`,
 * unless --out is given. */
static enum tally_err change_run(struct cli *cli, const char *member,
                                 enum tally_err (*command)(struct change *change))
{
    char subject[LIMIT_SUBJECT_SIZE + 1];
    struct tally_diag diag = {""};

    (void)snprintf(subject, sizeof subject, "member/%s", member);
    for (;;) {
        struct change change = {.cli = cli, .now.name = member};
        enum tally_err err =
            options_open_quiet(cli, subject, EVENT_LEDGER_MEMBER_CHANGED, 0, &change.submit);

        /* The member's previous change may have left its .pending file (submit/leftover.h). */
        change.submit.options.restarts = true;
        if (err == TALLY_OK) {
            err = publication_stolen_keys(change.submit.client, &change.stolen_keys, &diag);
            if (err != TALLY_OK) (void)cluster_fail(cli->output, err, &diag);
        }
        if (err == TALLY_OK) err = change_refresh(&change);
        if (err == TALLY_OK) err = submit_status(&change.submit, command(&change));
        members_free(&change.now);
        submit_close(&change.submit);
        if (!change.submit.passed_over) return err;
    }
}

/* ---- add, promote and remove ------------------------------------------------------------- */

enum { READERS_TIMEOUT_MS = 2000 };

static enum tally_err fail_pending(const struct change *change)
{
    return cli_failf(change->cli, TALLY_E_TIMEOUT,
                     "an earlier change of %s is not complete; run the command again later",
                     change->now.name);
}

static void print_learner_steps(struct cli *cli, const struct ledger_member *member)
{
    if (cli_flag(cli, "node"))
        cli_line(
            cli, NULL,
            "Run 'tallyd init --genesis=G --key=K --data=D --member=%u', and start the node.",
            (unsigned)member->id);
    else
        cli_line(cli, NULL,
                 "On %s, put ledger.genesis beside its configuration, and start the unit "
                 "tallyd@%s or "
                 "'tallyd run --config=%s.yaml --member=%u'.",
                 member->name, member->name, member->name, (unsigned)member->id);
    cli_next(cli, "tally cluster promote %s%s", member->name,
             typed_options(cli, "cluster,ca,cert,cert-key,trust,key,with,as-root"));
}

/* Prints the member's state. `what` is the value of "is" in JSON output. `record` is the index
 * of the record that made the change, or 0 if no change was needed. */
static enum tally_err say(struct change *change, const char *what,
                          const struct ledger_member *member, uint64_t record)
{
    const bool already = record == 0, removed = strcmp(what, "no member") == 0;
    struct cli *cli = change->cli;
    struct publication_margin margin;

    if (already && change->now.pending) return fail_pending(change);
    change_margin(change, &margin);
    if (margin.warning[0] == '\0' && !already &&
        (margin.voters == 2 || margin.voters < ledger_config_voters(&change->now.config)) &&
        margin.failures == 0)
        (void)snprintf(margin.warning, sizeof margin.warning,
                       "one failed voter stops commits and receipts, because the cluster has "
                       "only %u %s; use at least 3 voters",
                       margin.voters, margin.voters == 1 ? "voter" : "voters");
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:i, s:s, s:b, s:o, s:o, s:o*, s:O*}", "member",
                        member->name, "id", (int)member->id, "is", what, "already", already,
                        "receipts", publication_json(&margin), "sites",
                        publication_sites_json(&margin), "record",
                        already ? NULL : out_json_number(record), "effects",
                        already ? NULL : change->submit.effects);
    cli_line(cli, NULL, "%s is %s%s.", member->name, already && !removed ? "already " : "",
             removed ? "not a member" : what);
    cli_detail(cli, "id", "%u", (unsigned)member->id);
    if (!already) options_print_record(cli, record);
    change_print(change, &margin);
    if (cli_has(cli, "node") && strcmp(what, "a learner") == 0)
        print_learner_steps(cli, member);
    if (!removed || already) return TALLY_OK;
    cli_line(
        cli, NULL,
        "Remove its URL from TALLY_CLUSTER, and from `cluster` in the server's configuration.");
    cli_line(cli, NULL,
             "Stop it once all other members have caught up. Then destroy its keys, or run "
             "'tally trust update' on each trust file.");
    cli_next(cli, "tally cluster status%s", typed_options(cli, "cluster,ca,cert,cert-key"));
    return TALLY_OK;
}

/* Replaces `url` with the value of `option`, or else its host with --address. */
static enum tally_err take_url(struct cli *cli, const char *option,
                               char url[LIMIT_URL_SIZE + 1])
{
    const char *given = cli_text(cli, option), *address = cli_text_if_any(cli, "address");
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
    enum tally_err err = take_node(change->cli, &member);

    if (err != TALLY_OK) return err;
    member.id = now->status->next_member;
    const struct ledger_member *known = ledger_config_named(&now->config, member.name);
    if (known != NULL && memcmp(known->peer_key, member.peer_key, SIGN_PUBLIC_BYTES) == 0)
        return say(change, known->voter ? "a voter" : "a learner", known, 0);
    if (!level_has(now->status->feature_level, FEATURE_MEMBER_TLS_KEYS))
        memset(member.tls_key, 0, sizeof member.tls_key);
    err = check_readers(change, member.name, true);
    if (err == TALLY_OK) err = change_carry_out(change, "MEMBER_ACTION_ADD", &member);
    return err == TALLY_OK ? say(change, "a learner", &member, change->submit.index) : err;
}

static enum tally_err promote(struct change *change)
{
    struct submit *submit = &change->submit;
    const struct ledger_member *member = members_find(submit, &change->now);

    if (member == NULL) return TALLY_E_NOT_FOUND;
    if (member->voter) return say(change, "a voter", member, 0);
    enum tally_err err = members_wait_learner(submit, member);
    /* The membership may have changed during the wait. */
    if (err == TALLY_OK) err = change_refresh(change);
    if (err == TALLY_OK) member = members_find(submit, &change->now);
    if (member == NULL) return TALLY_E_NOT_FOUND;
    if (err == TALLY_OK) err = check_readers(change, member->name, false);
    if (err != TALLY_OK) return err;
    in_next(change, member)->voter = true;
    member = in_next(change, member);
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
        if (cli_any(change->cli, "new-log-key"))
            cli_note(change->cli,
                     "'%s' is not a member, so this command did not replace the log key; "
                     "check the name, or give --new-log-key when you remove another member",
                     absent.name);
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
    .needs_nodes = true,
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
    .needs_nodes = true,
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
    .needs_nodes = true,
    .arguments = "NAME",
    CLI_OPTIONS(remove_options),
    .summary = "remove a member permanently",
    .description =
        "Records a ledger.member_changed event and waits until the change takes effect. The "
        "member's id can never be used again. If the removed member is the leader, it "
        "steps down.\n\n"
        "The removed member still holds the ledger's log key, but a signature by that key "
        "proves nothing without cosignatures. With --new-log-key, the leader generates a new "
        "log key. A trust file accepts the old one until 'tally trust update' is run on it.",
    .examples = "tally cluster remove n2 --key=admin",
    CLI_EXITS(exits),
    .run = run_remove,
};

/* ---- move -------------------------------------------------------------------------------- */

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
static bool warn_about_quorum(struct change *change, const struct ledger_member *moved)
{
    struct cli *cli = change->cli;
    const uint32_t voters = ledger_config_voters(&change->now.config), quorum = voters / 2 + 1;

    if (!moved->voter || voters == 1) return false;
    const struct topology topology = change_topology(change);
    const uint32_t others = (uint32_t)__builtin_popcount(topology_available(&topology));
    const enum site_outcome outcome = topology_outcome(&topology, 0, 0, NULL);

    if (outcome == SITE_CONTINUE) return false;
    if (others >= quorum || outcome == SITE_UNKNOWN) {
        cli_note(cli,
                 "warning: this move %s the quorum until %s listens on %s, because links "
                 "between the other voters are missing or unknown; see 'tally cluster status'",
                 outcome == SITE_STOP ? "costs" : "may cost", moved->name, moved->peer_url);
        return true;
    }
    cli_note(cli,
             "warning: this move costs the quorum, which needs %u voters while only %u besides "
             "%s %s reachable; the ledger accepts no events and answers no checks until %s "
             "listens on %s%s",
             quorum, others, moved->name, others == 1 ? "is" : "are", moved->name,
             moved->peer_url, voters > 2 ? ", or the other voters are running again" : "");
    return true;
}

/* `record` is the index of the record that made the change, or 0 if no change was needed. */
static enum tally_err say_moved(struct change *change, const struct ledger_member *member,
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
    cli_line(cli, NULL, "%s %s the URLs %s for peers and %s for clients.", member->name,
             record == 0 ? "already has" : "now has", member->peer_url, member->client_url);
    cli_detail(cli, "site", "%s (to change the site, replace the member)", member->site);
    change_print(change, &margin);
    if (record == 0) return TALLY_OK;
    options_print_record(cli, record);
    cli_next(
        cli,
        "make %s listen on these URLs, update TALLY_CLUSTER on the clients, and delete any "
        "entry for %s under 'peers' in the other nodes' configuration files",
        member->name, member->name);
    return TALLY_OK;
}

static enum tally_err move(struct change *change)
{
    struct cli *cli = change->cli;
    const struct ledger_member *member = members_find(&change->submit, &change->now);

    if (member == NULL) return TALLY_E_NOT_FOUND;
    struct ledger_member moved = *member;
    enum tally_err err = take_url(cli, "peer-url", moved.peer_url);
    if (err == TALLY_OK) err = take_url(cli, "client-url", moved.client_url);
    if (err != TALLY_OK) return err;
    if (strcmp(moved.peer_url, member->peer_url) == 0 &&
        strcmp(moved.client_url, member->client_url) == 0)
        return change->now.pending ? fail_pending(change) : say_moved(change, member, 0, false);
    if (!level_has(change->now.status->feature_level, FEATURE_MEMBER_MOVES))
        return cli_failf(
            cli, TALLY_E_LEVEL,
            "changing a member's URLs requires feature level 4; run 'tally cluster "
            "upgrade', or list the new URLs under 'peers' on the other nodes");
    err = check_peer_url(cli, &change->now.config, &moved);
    if (err != TALLY_OK) return err;
    if (strcmp(moved.peer_url, member->peer_url) != 0) change->moved = moved.id;
    const bool costs_quorum = change->moved != 0 && warn_about_quorum(change, &moved);

    err = change_carry_out(change, "MEMBER_ACTION_MOVE", &moved);
    return err == TALLY_OK ? say_moved(change, &moved, change->submit.index, costs_quorum)
                           : err;
}

static enum tally_err run_move(struct cli *cli)
{
    if (!cli_any(cli, "address", "peer-url", "client-url"))
        return cli_usage(cli, "no new address is specified; pass --address, --peer-url or "
                              "--client-url");
    return change_run(cli, cli->arguments[0], move);
}

static const struct cli_option move_options[] = {
    OPTION_TEXT(
        "address", "HOST",
        "new host name or IP address for both URLs, which keep their schemes and ports"),
    OPTION_TEXT("peer-url", "URL", "new URL at which the other members reach the member"),
    OPTION_TEXT("client-url", "URL", "new URL at which clients reach the member"),
    CHANGE_OPTIONS,
};
static const struct cli_exit move_exits[] = {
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
    .needs_nodes = true,
    .arguments = "NAME",
    CLI_OPTIONS(move_options),
    .summary = "change a member's address",
    .description =
        "Records a ledger.member_changed event and waits until the change takes effect. The "
        "other members then dial the new address without a restart. The member keeps its id, "
        "role and keys. Change the 'listen' addresses in its configuration file yourself, and "
        "restart it. If the other voters are no quorum in the meantime, the command warns "
        "before it records the event; --dry-run shows that warning too.\n\n"
        "The command is idempotent: if the ledger already has these URLs, it records nothing.",
    .examples = "tally cluster move n3 --address=10.0.5.1 --key=alice --with=bob",
    CLI_EXITS(move_exits),
    .run = run_move,
};
