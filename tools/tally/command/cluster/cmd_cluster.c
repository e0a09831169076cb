/* `tally cluster status` and `tally cluster watch`: show whether the ledger accepts events,
 * and the state of each node. cluster/cluster_view.c judges the nodes' responses.
 *
 * `watch` polls once a second. On a terminal it redraws the text of `status`, and restores
 * the terminal before it returns; otherwise it prints one line per change. It installs
 * signal handlers, so only one watch may run at a time. */
#include <jansson.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "auditor/cluster/cluster_view.h"
#include "auditor/cluster/link_view.h"
#include "auditor/log/recoveries.h"
#include "base/os/clock.h"
#include "base/os/setting.h"
#include "base/text/text.h"
#include "command/options.h"

enum { PERIOD_MS = 1000, TIMEOUT_S = 5, WATCH_TIMEOUT_S = 1 };

static volatile sig_atomic_t ended;

static void on_end(int signal)
{
    (void)signal;
    ended = 1;
}

/* The trust file tells what proofs need, even if --ca authenticates the nodes. */
static struct cluster_options cluster_and_trust(struct cli *cli)
{
    struct cluster_options cluster = options_cluster(cli);

    if (cluster.trust_file == NULL) cluster.trust_file = setting("TALLY_TRUST");
    return cluster;
}

/* ---- the status as text ---------------------------------------------------------------- */

/* Prints the leader's view of the members: the role and replication lag of each. */
static void print_members(struct cli *cli, const struct tally_status_result *leader)
{
    cli_printf(cli, "\n%-10s %4s %-10s %-8s %14s %12s\n", "member", "id", "site", "role",
               "blocks behind", "last seen ms");
    for (size_t i = 0; i < leader->members_count; i++) {
        const struct tally_member_status *member = &leader->members[i];
        const uint64_t behind = max_u64(leader->blocks_last, member->match) - member->match;
        char heard[24] = "not yet"; /* no contact under this leader */

        if (member->match > 0)
            (void)snprintf(heard, sizeof heard, "%llu",
                           (unsigned long long)member->heard_ms_ago);
        cli_printf(cli, "%-10s %4u %-10s %-8s %14llu %12s\n", member->name,
                   (unsigned)member->id, member->site, member->voter ? "voter" : "learner",
                   (unsigned long long)behind, heard);
    }
}

static void print_node(struct cli *cli, const struct node *node, bool readers)
{
    const struct tally_status_result *status = node->status;

    if (status == NULL) {
        cli_line(cli, NULL, "%-10s %-10s %47s  %.*s", "?",
                 node->err == TALLY_E_ACCESS ? "refused" : "no answer", "", (int)node->url_size,
                 node->url);
        cli_line(cli, "", "%s", node->diag.text);
        return;
    }
    cli_printf(cli, "%-10s %-10s %8llu %12llu %12llu %12llu  %.*s\n", status->node_name,
               status->role, (unsigned long long)status->term,
               (unsigned long long)status->records, (unsigned long long)status->published,
               (unsigned long long)status->blocks_applied, (int)node->url_size, node->url);
    cli_line(cli, "", "version %s", status->version);
    if (status->trouble[0] != '\0') cli_line(cli, "", "%s", status->trouble);
    if ((status->reading_flags & TALLY_READING_BEHIND) != 0)
        cli_line(cli, "", "it serves no records until it has caught up");
    else if (readers && status->readers == 0)
        cli_line(cli, "", "anyone can read from it");
    else if (readers)
        cli_line(cli, "", "its rules for readers have the checksum %08x",
                 (unsigned)status->readers);
    if (status->scrubbed_ms == 0)
        cli_line(cli, "", "no full disk scrub has completed since the node started");
    else
        cli_line(cli, "", "disk scrub of %llu records found everything intact at %s",
                 (unsigned long long)status->scrubbed_records,
                 OUT_TIME_MS(status->scrubbed_ms));
}

static void print_text(struct cli *cli, const struct nodes *nodes, const struct health *health)
{
    const struct tally_status_result *any = nodes_first(nodes), *best = nodes_newest(nodes);
    const struct tally_status_result *leader =
        best == NULL ? NULL : nodes_answer(nodes, best->leader_id);
    struct restriction restriction = {.reading = READING_OPEN};

    cli_line(cli, "events", "%s", health->why);
    if (health->todo[0] != '\0') cli_line(cli, "do", "%s", health->todo);
    if (health->unknown[0] != '\0') cli_line(cli, "unknown", "%s", health->unknown);
    if (any != NULL) {
        cli_line(cli, "ledger", "%s, feature level %u", any->origin,
                 (unsigned)any->feature_level);
        cli_line(cli, "leader", "%s",
                 best == NULL ? "unknown" : nodes_name(best, best->leader_id));
        link_view_print_missing(cli->output, &health->links, health->view);
        publication_print(cli->output, &health->margin);
        restriction_of(nodes, &restriction);
        cli_line(cli, "reading", "%s", restriction.text);
        if (restriction.todo[0] != '\0') cli_line(cli, "warning", "%s", restriction.todo);
        if ((restriction.flags & TALLY_READING_EXPIRES) != 0)
            cli_line(cli, "warning", "%s",
                     "a reader certificate in use, or its authority, expires soon; the nodes "
                     "log such a reader as reader_expires, and 'tally reader renew' renews it");
    }
    cli_printf(cli, "\n%-10s %-10s %8s %12s %12s %12s  %s\n", "node", "role", "term", "records",
               "published", "blocks", "url");
    for (size_t i = 0; i < nodes->count + nodes->others; i++)
        print_node(cli, &nodes->list[i], restriction.reading >= READING_PARTLY_OPEN);
    if (leader != NULL && strcmp(leader->role, "leader") == 0) print_members(cli, leader);
    if (any != NULL) link_view_print_table(cli->output, &health->links, health->view);
}

/* ---- terminal display ------------------------------------------------------------------ */

struct screen {
    struct cli *cli;
    bool has_keys; /* standard input is a terminal, too */
    struct termios before;
    uint64_t records, at_ms; /* at the previous poll */
};

static void open_screen(struct screen *screen)
{
    screen->has_keys = tcgetattr(STDIN_FILENO, &screen->before) == 0;
    if (screen->has_keys) {
        struct termios keys = screen->before;

        keys.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &keys);
    }
    cli_printf(screen->cli, "\033[2J\033[?25l"); /* clear the screen, hide the cursor */
}

static void close_screen(struct screen *screen)
{
    cli_printf(screen->cli, "\033[?25h");
    (void)fflush(screen->cli->output->out);
    if (screen->has_keys) (void)tcsetattr(STDIN_FILENO, TCSANOW, &screen->before);
}

/* Draws the text over the previous frame, clipped to the size of the terminal. */
static void draw(FILE *out, const char *text)
{
    struct winsize size = {0};

    (void)ioctl(fileno(out), TIOCGWINSZ, &size);
    (void)fputs("\033[H", out);
    for (unsigned row = 1; *text != '\0'; row++) {
        const size_t line = strcspn(text, "\n");

        if (size.ws_row > 0 && row == size.ws_row) break;
        (void)fprintf(out, "%.*s\033[K\n",
                      (int)(size.ws_col > 0 && line > size.ws_col ? size.ws_col : line), text);
        text += line + (text[line] == '\n');
    }
    (void)fputs("\033[J", out);
    (void)fflush(out);
}

/* Prints the records per second since the previous poll. */
static void print_rate(struct screen *screen, const struct nodes *nodes)
{
    const struct tally_status_result *status = nodes_newest(nodes);
    const uint64_t now_ms = clock_monotonic_ms(),
                   records = status == NULL ? 0 : status->records;

    if (screen->at_ms > 0 && now_ms > screen->at_ms && records >= screen->records &&
        screen->records > 0)
        cli_line(screen->cli, "rate", "%llu records per second",
                 (unsigned long long)((records - screen->records) * 1000 /
                                      (now_ms - screen->at_ms)));
    screen->records = records;
    screen->at_ms = now_ms;
}

static enum tally_err show_frame(struct screen *screen, const struct nodes *nodes,
                                 const struct health *health)
{
    struct cli *cli = screen->cli;
    FILE *terminal = cli->output->out;
    char *text = NULL;
    size_t size = 0;

    cli->output->out = open_memstream(&text, &size);
    if (cli->output->out != NULL) {
        print_text(cli, nodes, health);
        (void)fputc('\n', cli->output->out);
        print_rate(screen, nodes);
        cli_line(cli, "now", "%s (press q to quit)", OUT_TIME_MS(clock_wall_ms()));
        (void)fclose(cli->output->out);
    }
    cli->output->out = terminal;
    if (text == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    draw(terminal, text);
    free(text);
    return TALLY_OK;
}

/* ---- line output ----------------------------------------------------------------------- */

/* Prints one line if the health differs from the previous poll. */
static enum tally_err print_change(struct cli *cli, const struct health *health,
                                   struct health *last)
{
    const char *time = OUT_TIME_MS(clock_wall_ms());
    enum tally_err err = TALLY_OK;

    if (strcmp(health->why, last->why) == 0 && strcmp(health->todo, last->todo) == 0)
        return TALLY_OK;
    *last = *health;
    if (cli_flag(cli, "json"))
        err = cli_json(cli, "{s:s, s:b, s:s, s:s}", "time", time, "takes_events",
                       health->err == TALLY_OK, "why", health->why, "do", health->todo);
    else
        cli_line(cli, NULL, "%s events %s%s%s", time, health->why,
                 health->todo[0] == '\0' ? "" : "; do: ", health->todo);
    return fflush(cli->output->out) == 0 ? err : cli_fail(cli, TALLY_E_IO, NULL);
}

/* ---- polling loop ---------------------------------------------------------------------- */

/* Waits until `until_ms`. Returns true if the user pressed q. */
static bool wait_for_key(bool has_keys, uint64_t until_ms)
{
    struct pollfd keys = {.fd = has_keys ? STDIN_FILENO : -1, .events = POLLIN};
    uint64_t now_ms;
    char key = 0;

    while (!ended && (now_ms = clock_monotonic_ms()) < until_ms)
        if (poll(&keys, 1, (int)(until_ms - now_ms)) == 1 &&
            (read(STDIN_FILENO, &key, 1) != 1 || key == 'q' || key == 'Q'))
            return true;
    return false;
}

/* Polls until the user presses q, or SIGINT or SIGTERM arrives. Errors, reported through
 * cli_fail: TALLY_E_NO_MEMORY, TALLY_E_INVALID (a malformed URL), TALLY_E_IO. */
static enum tally_err run_watch(struct cli *cli)
{
    const bool live = !cli_flag(cli, "json") && isatty(fileno(cli->output->out)) == 1;
    const struct sigaction end = {.sa_handler = on_end};
    struct sigaction old_interrupt, old_terminate;
    struct screen screen = {.cli = cli};
    const struct cluster_options cluster = cluster_and_trust(cli);
    struct nodes nodes = nodes_named(&cluster, options_timeout_ms(cli, WATCH_TIMEOUT_S));
    struct health health, last = {.why = ""};
    enum tally_err err = TALLY_OK;

    ended = 0;
    cli->output->json_lines = true;
    (void)sigaction(SIGINT, &end, &old_interrupt);
    (void)sigaction(SIGTERM, &end, &old_terminate);
    if (live) open_screen(&screen);
    while (err == TALLY_OK && !ended) {
        const uint64_t next_ms = clock_monotonic_ms() + PERIOD_MS;

        err = nodes_ask(&nodes);
        if (err == TALLY_OK && nodes.list[0].err == TALLY_E_INVALID)
            err = cli_fail(cli, TALLY_E_INVALID, &nodes.list[0].diag);
        if (err != TALLY_OK) break;
        health_of(&nodes, &health);
        err = live ? show_frame(&screen, &nodes, &health) : print_change(cli, &health, &last);
        nodes_free(&nodes);
        if (err == TALLY_OK && wait_for_key(screen.has_keys, next_ms)) break;
    }
    if (live) close_screen(&screen);
    (void)sigaction(SIGINT, &old_interrupt, NULL);
    (void)sigaction(SIGTERM, &old_terminate, NULL);
    return err;
}

/* ---- the commands ---------------------------------------------------------------------- */

static enum tally_err run(struct cli *cli)
{
    const struct cluster_options cluster = cluster_and_trust(cli);
    struct cluster_view view;
    enum tally_err err = cluster_view_read(&cluster, options_timeout_ms(cli, TIMEOUT_S), &view);

    if (err != TALLY_OK) return cli_fail(cli, err, NULL);
    if (!cli_flag(cli, "json"))
        print_text(cli, &view.nodes, &view.health);
    else if (nodes_first(&view.nodes) != NULL)
        err = out_json(cli->output, cluster_view_json(&view));
    recovery_notice_print(cli->output, &view.recovery);
    if (err == TALLY_OK) err = view.health.err;
    if (nodes_first(&view.nodes) == NULL)
        (void)cli_fail(cli, err, &health_failed(&view.nodes)->diag);
    else if (view.health.err != TALLY_OK)
        cli_note(cli, "events are %s", view.health.why);
    cluster_view_free(&view);
    return err;
}

static const struct cli_option options[] = {
    CLI_CLUSTER,
    CLI_CA,
    OPTION_DURATION("timeout", "DURATION", 1, 3600,
                    "time to wait for each node, and for a leader to be elected (default 5s)"),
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
    .needs_nodes = true,
    CLI_OPTIONS(options),
    .summary = "show whether the ledger accepts events, and the state of each node",
    .description = "Queries the nodes of --cluster and all other members. The first line of "
                   "the output shows whether "
                   "the ledger currently accepts events and, if it does not, the reason. If an "
                   "action is needed, the next line suggests it. A table of the nodes follows, "
                   "including those that did not respond, and a table of the round-trip times "
                   "between them. "
                   "Predictions rest on what all members report about each other. The output "
                   "names each missing link, and whatever the command could not find out.\n\n"
                   "The exit status is 0 if the ledger accepts events.",
    .examples = "tally cluster status "
                "--cluster=tls+tcp://10.0.0.1:7500,tls+tcp://10.0.1.1:7500 --ca=nodes.pem",
    CLI_EXITS(exits),
    .run = run,
};

static const struct cli_option watch_options[] = {
    CLI_CLUSTER,
    CLI_CA,
    OPTION_DURATION("timeout", "DURATION", 1, 3600, "time to wait for each node (default 1s)"),
    OPTION_FLAG("json", "print one line of JSON for each change, even on a terminal"),
};
static const struct cli_exit watch_exits[] = {
    {TALLY_E_INVALID, "a URL is invalid"},
};
const struct cli_command command_cluster_watch = {
    .name = "cluster watch",
    .needs_nodes = true,
    CLI_OPTIONS(watch_options),
    .summary = "show the cluster status continuously",
    .description =
        "Polls the nodes once a second. On a terminal, the command displays the output of "
        "'tally cluster status' and refreshes it until you press q or Ctrl-C. Otherwise it "
        "prints one timestamped line at the start and another whenever the status changes.",
    .examples = "tally cluster watch\n"
                "tally cluster watch --json | while read -r line; do notify \"$line\"; done",
    CLI_EXITS(watch_exits),
    .run = run_watch,
};
