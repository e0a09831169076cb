#include "command/sandbox/sandbox_node.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "crypto/secret.h"

enum { WORDS_MAX = 20, POLL_MS = 20 };

/* ---- running the programs ------------------------------------------------------------ */

/* These signals are blocked so that the command can clean up first. */
static const int interrupts[] = {SIGHUP, SIGINT, SIGPIPE, SIGTERM};

enum tally_err sandbox_node_check_signals(const struct sandbox_node *node)
{
    sigset_t pending;

    (void)sigpending(&pending);
    for (size_t i = 0; i < COUNT(interrupts); i++)
        if (sigismember(&pending, interrupts[i]) == 1)
            return cli_failf(node->sandbox.cli, TALLY_E_IO, "a signal interrupted the command");
    return TALLY_OK;
}

/* Run a program with the words of `line`, which are separated by spaces. */
static enum tally_err try_line(const struct sandbox_node *node, const char *program,
                               const char *line, int *ret_status)
{
    const char *argv[WORDS_MAX] = {program};
    char copy[SANDBOX_LINE_SIZE], *rest = NULL;
    size_t count = 1;

    (void)snprintf(copy, sizeof copy, "%s", line);
    for (const char *word = strtok_r(copy, " ", &rest); word != NULL;
         word = strtok_r(NULL, " ", &rest)) {
        ASSERT(count + 1 < WORDS_MAX);
        argv[count++] = word;
    }
    const enum tally_err err = sandbox_run(&node->sandbox, argv, ret_status);
    return err != TALLY_OK ? err : sandbox_node_check_signals(node);
}

enum tally_err sandbox_node_run(const struct sandbox_node *node, const char *program,
                                const char *line)
{
    int status = 0;
    const enum tally_err err = try_line(node, program, line, &status);

    if (err != TALLY_OK || status == 0) return err;
    (void)cli_failf(node->sandbox.cli, TALLY_E_IO,
                    "the step '%s %.*s' failed with exit status %d", program,
                    (int)(strstr(line, " --") - line), line, status);
    sandbox_print_log(&node->sandbox, SANDBOX_SETUP_LOG);
    return TALLY_E_IO;
}

void sandbox_node_block_signals(sigset_t *ret_before)
{
    sigset_t blocked;

    (void)sigemptyset(&blocked);
    for (size_t i = 0; i < COUNT(interrupts); i++) {
        struct sigaction action;

        /* A blocked signal becomes pending even if it is ignored, as SIGHUP is under nohup. */
        if (sigaction(interrupts[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
            (void)sigaddset(&blocked, interrupts[i]);
    }
    (void)sigprocmask(SIG_BLOCK, &blocked, ret_before);
}

/* ---- the node ---- */

/* Choose a random address in 127.0.0.0/8, outside 127.0.0.0/16, and two free ports. The default
 * ports would clash with a node that listens on every address of this machine. */
static enum tally_err choose_urls(struct sandbox_node *node,
                                  char ret_peer_url[SANDBOX_URL_SIZE])
{
    const uint64_t random = secret_random_u64();
    const uint32_t host = (uint32_t)(127u << 24 | (1 + random % 254) << 16 |
                                     (random >> 16 & 0xff) << 8 | (1 + (random >> 32) % 254));
    char *const urls[] = {ret_peer_url, node->url};
    int sockets[] = {-1, -1}, error = 0;

    for (size_t i = 0; error == 0 && i < COUNT(urls); i++) {
        struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(host)};
        socklen_t size = sizeof address;
        char text[INET_ADDRSTRLEN];

        sockets[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (sockets[i] < 0 || bind(sockets[i], (struct sockaddr *)&address, size) != 0 ||
            getsockname(sockets[i], (struct sockaddr *)&address, &size) != 0)
            error = errno;
        (void)snprintf(urls[i], SANDBOX_URL_SIZE, "tls+tcp://%s:%u",
                       inet_ntop(AF_INET, &address.sin_addr, text, sizeof text),
                       ntohs(address.sin_port));
    }
    for (size_t i = 0; i < COUNT(sockets); i++)
        if (sockets[i] >= 0) (void)close(sockets[i]);
    if (error == 0) return TALLY_OK;
    return cli_failf(
        node->sandbox.cli, TALLY_E_IO,
        "cannot listen on a loopback address: %s; check that the loopback interface is up",
        strerror(error));
}

enum tally_err sandbox_node_set_up(struct sandbox_node *node, const char *settings)
{
    char peer_url[SANDBOX_URL_SIZE], config[SANDBOX_LINE_SIZE];
    enum tally_err err = choose_urls(node, peer_url);

    if (err != TALLY_OK) return err;
    (void)snprintf(config, sizeof config,
                   "# The node of a sandbox or of a drill.\n"
                   "data: n1.data\n"
                   "init: {genesis: ../" SANDBOX_GENESIS ", key: n1.key}\n"
                   "listen: {peers: '%s', clients: '%s'}\n"
                   "peers: []\n%s",
                   peer_url, node->url, settings);
    err = sandbox_write(&node->sandbox, SANDBOX_CONFIG, config);
    if (err == TALLY_OK)
        err = sandbox_node_run(node, node->tallyd,
                               "keygen --name=n1 --out=" SANDBOX_NODE "/n1.key");
    return err != TALLY_OK
               ? err
               : sandbox_node_run(node, node->tallyd, "setup --config=" SANDBOX_CONFIG);
}

enum tally_err sandbox_node_wait(struct sandbox_node *node, enum sandbox_daemon which)
{
    const uint64_t deadline_ms = clock_monotonic_ms() + node->timeout_ms;
    struct cli *cli = node->sandbox.cli;
    char line[SANDBOX_LINE_SIZE];

    (void)snprintf(line, sizeof line,
                   "cluster status --cluster=%s --ca=" SANDBOX_TRUST " --timeout=1", node->url);
    for (;;) {
        int status = 0;
        const enum tally_err err = try_line(node, node->tally, line, &status);

        if (err != TALLY_OK || status == 0) return err;
        if (sandbox_exited(&node->sandbox, which)) {
            (void)cli_failf(cli, TALLY_E_IO, "the node exited before it was ready");
            sandbox_print_log(&node->sandbox, SANDBOX_NODE_LOG);
            return TALLY_E_IO;
        }
        if (clock_monotonic_ms() > deadline_ms) {
            cli_note(cli,
                     "the node was not ready after %llu s; on a slow machine, raise --timeout",
                     (unsigned long long)node->timeout_ms / 1000);
            sandbox_print_log(&node->sandbox, SANDBOX_NODE_LOG);
            sandbox_print_log(&node->sandbox, SANDBOX_SETUP_LOG);
            return TALLY_E_TIMEOUT;
        }
        (void)poll(NULL, 0, POLL_MS);
    }
}
