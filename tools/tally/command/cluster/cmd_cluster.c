/* `tally cluster status` and `tally cluster watch`: show whether the ledger accepts events, and
 * the state of each node. */
#include <string.h>

#include "cluster/cluster_view.h"
#include "cluster/restriction.h"
#include "command/cluster/watch.h"
#include "command/commands.h"
#include "command/options.h"
#include "log/recovery_notice.h"
#include "output/out.h"

enum { TIMEOUT_S = 5, WATCH_TIMEOUT_S = 1 };

/* Prints the leader's view of the members: the role and replication lag of each. */
static void print_members(struct cli *cli, const struct tally_status_result *leader)
{
    (void)fprintf(cli->output->out, "\n%-10s %4s %-10s %-8s %14s %12s\n", "member", "id",
                  "site", "role", "blocks behind", "last seen ms");
    for (size_t i = 0; i < leader->members_count; i++) {
        const struct tally_member_status *member = &leader->members[i];
        const uint64_t behind =
            leader->blocks_last > member->match ? leader->blocks_last - member->match : 0;
        char heard[24] = "not yet"; /* no contact under this leader */

        if (member->match > 0)
            (void)snprintf(heard, sizeof heard, "%llu",
                           (unsigned long long)member->heard_ms_ago);
        (void)fprintf(cli->output->out, "%-10s %4u %-10s %-8s %14llu %12s\n", member->name,
                      (unsigned)member->id, member->site, member->voter ? "voter" : "learner",
                      (unsigned long long)behind, heard);
    }
}

/* Prints when the node last completed a scrub of its whole disk. */
static void print_scrubbed(struct cli *cli, const struct tally_status_result *status)
{
    char time[OUT_TIME_SIZE];

    if (status->scrubbed_ms == 0) {
        out_line(cli->output, NULL,
                 "%-10s no full disk scrub has completed since the node started", "");
    } else {
        out_line(cli->output, NULL,
                 "%-10s disk scrub of %llu records found everything intact at %s", "",
                 (unsigned long long)status->scrubbed_records,
                 out_time_ms(status->scrubbed_ms, time));
    }
}

static void print_node(struct cli *cli, const struct node *node, bool readers)
{
    const struct tally_status_result *status = node->status;

    if (status == NULL) {
        out_line(cli->output, NULL, "%-10s %-10s %47s  %.*s", "?",
                 node->err == TALLY_E_ACCESS ? "refused" : "no answer", "", (int)node->url_size,
                 node->url);
        out_line(cli->output, NULL, "%-10s %s", "", node->diag.text);
        return;
    }
    (void)fprintf(cli->output->out, "%-10s %-10s %8llu %12llu %12llu %12llu  %.*s\n",
                  status->node_name, status->role, (unsigned long long)status->term,
                  (unsigned long long)status->records, (unsigned long long)status->published,
                  (unsigned long long)status->blocks_applied, (int)node->url_size, node->url);
    out_line(cli->output, NULL, "%-10s version %s", "", status->version);
    if (status->trouble[0] != '\0')
        out_line(cli->output, NULL, "%-10s %s", "", status->trouble);
    if ((status->reading_flags & TALLY_READING_BEHIND) != 0)
        out_line(cli->output, NULL, "%-10s it serves no records until it has caught up", "");
    else if (readers && status->readers == 0)
        out_line(cli->output, NULL, "%-10s anyone can read from it", "");
    else if (readers)
        out_line(cli->output, NULL, "%-10s its rules for readers have the checksum %08x", "",
                 (unsigned)status->readers);
    print_scrubbed(cli, status);
}

static void print_text(struct cli *cli, const struct nodes *nodes, const struct health *health)
{
    const struct tally_status_result *any = nodes_first(nodes), *best = nodes_newest(nodes);
    const struct tally_status_result *leader =
        best == NULL ? NULL : nodes_answer(nodes, best->leader_id);
    struct restriction restriction = {.reading = READING_OPEN};

    out_line(cli->output, "events", "%s", health->why);
    if (health->todo[0] != '\0') out_line(cli->output, "do", "%s", health->todo);
    if (any != NULL) {
        out_line(cli->output, "ledger", "%s, feature level %u", any->origin,
                 (unsigned)any->feature_level);
        out_line(cli->output, "leader", "%s",
                 best == NULL ? "unknown" : nodes_name(best, best->leader_id));
        publication_print(cli->output, &health->margin);
        restriction_of(nodes, &restriction);
        out_line(cli->output, "reading", "%s", restriction.text);
        if (restriction.todo[0] != '\0')
            out_line(cli->output, "warning", "%s", restriction.todo);
        if ((restriction.flags & TALLY_READING_EXPIRES) != 0)
            out_line(cli->output, "warning", "%s",
                     "a reader certificate in use, or its authority, expires soon; the nodes "
                     "log such a reader as reader_expires, and 'tally reader renew' renews it");
    }
    (void)fprintf(cli->output->out, "\n%-10s %-10s %8s %12s %12s %12s  %s\n", "node", "role",
                  "term", "records", "published", "blocks", "url");
    for (size_t i = 0; i < nodes->count + nodes->others; i++)
        print_node(cli, &nodes->list[i], restriction.reading >= READING_PARTLY_OPEN);
    if (leader != NULL && strcmp(leader->role, "leader") == 0) print_members(cli, leader);
}

static enum tally_err run(struct cli *cli)
{
    const uint32_t timeout_ms = (uint32_t)cli_duration_ms(cli, "timeout", TIMEOUT_S);
    const struct cluster_options cluster = options_cluster(cli);
    struct cluster_view view;
    enum tally_err err = cluster_view_read(&cluster, timeout_ms, &view);

    if (err != TALLY_OK) return cli_fail(cli, err, NULL);
    if (!cli_flag(cli, "json"))
        print_text(cli, &view.nodes, &view.health);
    else if (nodes_first(&view.nodes) != NULL)
        err = out_json(cli->output, cluster_view_json(&view));
    recovery_notice_print(cli->output, view.recovery);
    if (err == TALLY_OK) err = view.health.err;
    if (nodes_first(&view.nodes) == NULL)
        (void)cli_fail(cli, err, &health_failed(&view.nodes)->diag);
    else if (view.health.err != TALLY_OK)
        cli_note(cli, "events are %s", view.health.why);
    cluster_view_free(&view);
    return err;
}

/* ---- watch ----------------------------------------------------------------------------- */

static enum tally_err run_watch(struct cli *cli)
{
    return watch_nodes(cli, (uint32_t)cli_duration_ms(cli, "timeout", WATCH_TIMEOUT_S),
                       print_text);
}

static const struct cli_option options[] = {
    CLI_CLUSTER,
    CLI_CA,
    {.name = "timeout",
     .type = CLI_DURATION,
     .min = 1,
     .max = 3600,
     .argument = "DURATION",
     .text = "time to wait for each node, and for a leader to be elected (default 5s)"},
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "a URL is invalid"},
    {TALLY_E_BUSY,
     "events are not accepted because the leader has a problem, such as a full disk"},
    {TALLY_E_TIMEOUT, "no node responded"},
    {TALLY_E_QUORUM, "events are not accepted because there is no quorum or no leader"},
    {TALLY_E_ACCESS, "the nodes refused access; set TALLY_CERT to a reader certificate"},
};
const struct cli_command command_cluster_status = {
    .name = "cluster status",
    .arguments = "",
    .options = options,
    .options_count = CLI_COUNT(options),
    .summary = "show whether the ledger accepts events, and the state of each node",
    .description = "Queries the nodes of --cluster and all other members. The first line of "
                   "the output shows whether "
                   "the ledger currently accepts events and, if it does not, the reason. If an "
                   "action is needed, the next line suggests it. A table of the nodes follows, "
                   "including those that did not respond.\n\n"
                   "The exit status is 0 if the ledger accepts events.",
    .examples =
        "tally cluster status --cluster=tls+tcp://10.0.0.1:7500,tls+tcp://10.0.1.1:7500 "
        "--ca=nodes.pem",
    .exits = exits,
    .exits_count = CLI_COUNT(exits),
    .run = run,
};

static const struct cli_option watch_options[] = {
    CLI_CLUSTER,
    CLI_CA,
    {.name = "timeout",
     .type = CLI_DURATION,
     .min = 1,
     .max = 3600,
     .argument = "DURATION",
     .text = "time to wait for each node (default 1s)"},
    {.name = "json",
     .type = CLI_FLAG,
     .text = "print one line of JSON for each change, even on a terminal"},
};
static const struct cli_exit watch_exits[] = {
    {TALLY_E_INVALID, "a URL is invalid"},
};
const struct cli_command command_cluster_watch = {
    .name = "cluster watch",
    .arguments = "",
    .options = watch_options,
    .options_count = CLI_COUNT(watch_options),
    .summary = "show the cluster status continuously",
    .description =
        "Polls the nodes once a second. On a terminal, the command displays the output of "
        "'tally cluster status' and refreshes it until you press q or Ctrl-C. Otherwise it "
        "prints one timestamped line at the start and another whenever the status changes.",
    .examples = "tally cluster watch\n"
                "tally cluster watch --json | while read -r line; do notify \"$line\"; done",
    .exits = watch_exits,
    .exits_count = CLI_COUNT(watch_exits),
    .run = run_watch,
};
