#include "command/cluster/watch.h"

#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "base/os/clock.h"
#include "command/options.h"
#include "output/out.h"

enum { PERIOD_MS = 1000 };

static volatile sig_atomic_t ended;

static void on_end(int signal)
{
    (void)signal;
    ended = 1;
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
    struct termios keys;

    screen->has_keys =
        isatty(STDIN_FILENO) == 1 && tcgetattr(STDIN_FILENO, &screen->before) == 0;
    if (screen->has_keys) {
        keys = screen->before;
        keys.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &keys);
    }
    (void)fputs("\033[2J\033[?25l",
                screen->cli->output->out); /* clear the screen, hide the cursor */
}

static void close_screen(struct screen *screen)
{
    (void)fputs("\033[?25h", screen->cli->output->out);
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
        out_line(screen->cli->output, "rate", "%llu records per second",
                 (unsigned long long)((records - screen->records) * 1000 /
                                      (now_ms - screen->at_ms)));
    screen->records = records;
    screen->at_ms = now_ms;
}

static enum tally_err show(struct screen *screen, const struct nodes *nodes,
                           const struct health *health, watch_print *print)
{
    struct cli *cli = screen->cli;
    FILE *terminal = cli->output->out;
    char *text = NULL, time[OUT_TIME_SIZE];
    size_t size = 0;

    cli->output->out = open_memstream(&text, &size);
    if (cli->output->out != NULL) {
        print(cli, nodes, health);
        (void)fputc('\n', cli->output->out);
        print_rate(screen, nodes);
        out_line(cli->output, "now", "%s (press q to quit)",
                 out_time_ms(clock_wall_ms(), time));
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
static enum tally_err tell(struct cli *cli, const struct health *health, struct health *last)
{
    char time[OUT_TIME_SIZE];

    if (strcmp(health->why, last->why) == 0 && strcmp(health->todo, last->todo) == 0)
        return TALLY_OK;
    *last = *health;
    (void)out_time_ms(clock_wall_ms(), time);
    if (cli_flag(cli, "json")) {
        json_t *object =
            json_pack("{s:s, s:b, s:s, s:s}", "time", time, "takes_events",
                      health->err == TALLY_OK, "why", health->why, "do", health->todo);
        char *text = object == NULL ? NULL : json_dumps(object, JSON_COMPACT);

        json_decref(object);
        if (text == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
        (void)fprintf(cli->output->out, "%s\n", text);
        free(text);
    } else {
        out_line(cli->output, NULL, "%s events %s%s%s", time, health->why,
                 health->todo[0] == '\0' ? "" : "; do: ", health->todo);
    }
    return fflush(cli->output->out) == 0 ? TALLY_OK : cli_fail(cli, TALLY_E_IO, NULL);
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

enum tally_err watch_nodes(struct cli *cli, uint32_t timeout_ms, watch_print *print)
{
    const int out = fileno(cli->output->out);
    const bool live = !cli_flag(cli, "json") && out >= 0 && isatty(out) == 1;
    const struct sigaction end = {.sa_handler = on_end};
    struct sigaction old_interrupt, old_terminate;
    struct screen screen = {.cli = cli};
    const struct cluster_options cluster = options_cluster(cli);
    struct nodes nodes = nodes_named(&cluster, timeout_ms);
    struct health health, last = {.why = ""};
    enum tally_err err = TALLY_OK;
    bool done = false;

    ended = 0;
    (void)sigaction(SIGINT, &end, &old_interrupt);
    (void)sigaction(SIGTERM, &end, &old_terminate);
    if (live) open_screen(&screen);
    while (err == TALLY_OK && !ended && !done) {
        const uint64_t next_ms = clock_monotonic_ms() + PERIOD_MS;

        err = nodes_ask(&nodes);
        if (err == TALLY_OK && nodes.list[0].err == TALLY_E_INVALID)
            err = cli_fail(cli, TALLY_E_INVALID, &nodes.list[0].diag);
        if (err != TALLY_OK) break;
        health_of(&nodes, &health);
        err = live ? show(&screen, &nodes, &health, print) : tell(cli, &health, &last);
        nodes_free(&nodes);
        if (err == TALLY_OK) done = wait_for_key(screen.has_keys, next_ms);
    }
    if (live) close_screen(&screen);
    (void)sigaction(SIGINT, &old_interrupt, NULL);
    (void)sigaction(SIGTERM, &old_terminate, NULL);
    return err;
}
