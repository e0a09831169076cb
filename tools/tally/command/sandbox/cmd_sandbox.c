/* cmd_sandbox - The commands `sandbox start` and `sandbox stop`. `start` runs the same tally
 * and tallyd commands that an operator would run to set up a ledger. */
#include <jansson.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/text/text.h"
#include "command/commands.h"
#include "command/sandbox/sandbox_node.h"
#include "command/sandbox/sandbox_samples.h"
#include "command/sandbox/sandbox_server.h"
#include "output/out.h"

#define NEXT                                                                                   \
    "tally register --key=alice --model=" SANDBOX_MODEL                                        \
    " --version=1 --base=base/" SANDBOX_BASE " adapter"

enum { LINE_SIZE = SANDBOX_LINE_SIZE, TIMEOUT_S = 30 };

/* The policy requires two admins for an environment, and two approvers for a revocation. */
static const struct {
    const char *name, *roles[2];
} people[] = {
    {"alice", {"author", "admin"}},
    {"bob", {"approver", "admin"}},
    {"carol", {"approver", "deployer"}},
};

struct start {
    struct sandbox_node node;
    char console[SANDBOX_CONSOLE_SIZE]; /* the server's URL, or "" */
};

/* ---- the steps of a start ------------------------------------------------------------ */

/* Create the keys, the genesis and the trust file from the line that `tallyd setup` printed. */
static enum tally_err set_up_ledger(const struct start *start)
{
    char path[PATH_MAX], line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);
    struct tally_diag diag = {""};
    uint8_t *output = NULL;
    size_t size = 0;
    const enum tally_err err =
        file_read(sandbox_path(&start->node.sandbox, SANDBOX_SETUP_LOG, path), LINE_SIZE,
                  &output, &size, &diag);

    if (err != TALLY_OK) return cli_fail(start->node.sandbox.cli, TALLY_E_IO, &diag);
    text_put(&text, "setup --name=sandbox --policy=policy.yaml --people=");
    for (size_t i = 0; i < CLI_COUNT(people); i++)
        text_put(&text, "%s%s:%s+%s", i == 0 ? "" : ",", people[i].name, people[i].roles[0],
                 people[i].roles[1]);
    text_put(&text, " %.*s", (int)strcspn((char *)output, " \n"), (char *)output);
    free(output);
    return sandbox_node_run(&start->node, start->node.tally, line);
}

/* The options override the caller's TALLY_* variables, which may name a real ledger. */
static enum tally_err record_events(const struct start *start)
{
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; err == TALLY_OK && sandbox_sample_events[i] != NULL; i++) {
        char line[LINE_SIZE];

        (void)snprintf(line, sizeof line,
                       "%s --documents=documents --cluster=%s --ca=" SANDBOX_TRUST
                       " --trust=" SANDBOX_TRUST " --timeout=%llums",
                       sandbox_sample_events[i], start->node.url,
                       (unsigned long long)start->node.timeout_ms);
        err = sandbox_node_run(&start->node, start->node.tally, line);
    }
    return err;
}

static enum tally_err build(struct start *start)
{
    struct sandbox *sandbox = &start->node.sandbox;
    struct tally_diag diag = {""};
    enum tally_err err =
        sandbox_find_programs(sandbox->cli, start->node.tally, start->node.tallyd);

    if (err == TALLY_OK) err = sandbox_create(sandbox, cli_text(sandbox->cli, "dir"));
    if (err != TALLY_OK) return err;
    err = sandbox_samples_write(sandbox->directory, &diag);
    if (err != TALLY_OK) return cli_fail(sandbox->cli, err, &diag);
    err = sandbox_node_set_up(&start->node, "");
    if (err == TALLY_OK) err = set_up_ledger(start);
    if (err == TALLY_OK) err = sandbox_start(sandbox, SANDBOX_TALLYD, start->node.tallyd);
    if (err == TALLY_OK) err = sandbox_node_wait(&start->node, SANDBOX_TALLYD);
    if (err == TALLY_OK) err = record_events(start);
    if (err != TALLY_OK || !cli_flag(sandbox->cli, "serve")) return err;
    err = sandbox_serve(sandbox, start->node.tally, start->node.url, start->node.timeout_ms,
                        start->console);
    return err != TALLY_OK ? err : sandbox_node_check_signals(&start->node);
}

/* ---- output -------------------------------------------------------------------------- */

/* Print `command`, followed by `word` in the single quotes of a POSIX shell. */
static void print_quoted(FILE *out, const char *command, const char *word)
{
    (void)fprintf(out, "%s'", command);
    for (; *word != '\0'; word++) {
        if (*word == '\'')
            (void)fputs("'\\''", out);
        else
            (void)fputc(*word, out);
    }
    (void)fputs("';\n", out);
}

static void print_shell(const struct start *start, FILE *out)
{
    char trust[PATH_MAX], documents[PATH_MAX];

    (void)sandbox_path(&start->node.sandbox, SANDBOX_TRUST, trust);
    (void)sandbox_path(&start->node.sandbox, "documents", documents);
    print_quoted(out, "export TALLY_CLUSTER=", start->node.url);
    print_quoted(out, "export TALLY_TRUST=", trust);
    print_quoted(out, "export TALLY_CA=", trust);
    print_quoted(out, "export TALLY_DOCUMENTS=", documents);
    print_quoted(out, "export TALLY_SANDBOX=", start->node.sandbox.directory);
    print_quoted(out, "cd ", start->node.sandbox.directory);
}

static void print_description(const struct start *start)
{
    struct output to_stderr = {.out = start->node.sandbox.cli->output->err};
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    for (size_t i = 0; i < CLI_COUNT(people); i++)
        text_put(&text, "%s%s (%s, %s)", i == 0 ? "" : ", ", people[i].name, people[i].roles[0],
                 people[i].roles[1]);
    out_line(&to_stderr, NULL,
             "A throw-away ledger with one node is running. 'tally sandbox stop' removes it.");
    out_line(&to_stderr, "directory", "%s", start->node.sandbox.directory);
    out_line(&to_stderr, "node", "%s, process %d", start->node.url,
             (int)start->node.sandbox.children[SANDBOX_TALLYD]);
    out_line(&to_stderr, "console", "%s",
             start->console[0] != '\0' ? start->console : "off; --serve starts it");
    out_line(&to_stderr, "people", "%s", line);
    out_line(&to_stderr, "keys", "Each person has a key file: --key=alice signs as alice.");
    out_line(&to_stderr, "policy",
             "policy.yaml: someone other than the author must approve a version "
             "for " SANDBOX_ENVIRONMENT ".");
    out_line(&to_stderr, "registered",
             "environment/" SANDBOX_ENVIRONMENT ", base/" SANDBOX_BASE
             " (folder 'base'), model/" SANDBOX_MODEL " (low risk)");
    out_line(&to_stderr, "live",
             "Version 1 of model/" SANDBOX_LIVE_MODEL " is live at endpoint/" SANDBOX_ENDPOINT
             ". The policy sets thresholds for this model.");
    out_line(&to_stderr, "sample",
             "The folder 'adapter' holds a LoRA adapter that is not registered yet.");
    out_line(&to_stderr, "next", NEXT);
    if (isatty(fileno(start->node.sandbox.cli->output->out)) == 1)
        out_line(&to_stderr, NULL,
                 "First paste the export and cd commands above into your shell.");
}

static enum tally_err print_json(const struct start *start)
{
    const struct sandbox *sandbox = &start->node.sandbox;
    json_t *directory = json_string(sandbox->directory);
    char trust[PATH_MAX], adapter[PATH_MAX], key[PATH_MAX];

    if (directory == NULL)
        return cli_failf(sandbox->cli, TALLY_E_INVALID,
                         "cannot print the directory's path as JSON, because it is not UTF-8; "
                         "choose another with --dir");
    json_t *list = json_array();
    for (size_t i = 0; i < CLI_COUNT(people); i++)
        (void)json_array_append_new(
            list, json_pack("{s:s, s:[s, s], s:s}", "name", people[i].name, "roles",
                            people[i].roles[0], people[i].roles[1], "key",
                            sandbox_path(sandbox, people[i].name, key)));
    return out_json(sandbox->cli->output,
                    json_pack("{s:o, s:s, s:s, s:i, s:o, s:s, s:s, s:s, s:s, s:s, s:s, s:s*}",
                              "directory", directory, "cluster", start->node.url, "trust",
                              sandbox_path(sandbox, SANDBOX_TRUST, trust), "pid",
                              (int)sandbox->children[SANDBOX_TALLYD], "people", list, "policy",
                              SANDBOX_POLICY, "environment", SANDBOX_ENVIRONMENT, "base",
                              "base/" SANDBOX_BASE, "model", SANDBOX_MODEL, "adapter",
                              sandbox_path(sandbox, "adapter", adapter), "next", NEXT,
                              "console", start->console[0] != '\0' ? start->console : NULL));
}

static enum tally_err print_result(const struct start *start)
{
    struct cli *cli = start->node.sandbox.cli;
    const bool json = cli_flag(cli, "json");
    const enum tally_err err = json ? print_json(start) : TALLY_OK;

    if (err != TALLY_OK) return err;
    if (!json) print_shell(start, cli->output->out);
    if (fflush(cli->output->out) != 0 || ferror(cli->output->out) != 0)
        return cli_failf(cli, TALLY_E_IO, "cannot write to standard output");
    if (!json) print_description(start);
    return TALLY_OK;
}

/* ---- the commands -------------------------------------------------------------------- */

static enum tally_err run_start(struct cli *cli)
{
    struct start start = {
        .node = {.sandbox.cli = cli, .timeout_ms = cli_duration_ms(cli, "timeout", TIMEOUT_S)}};
    sigset_t before;

    sandbox_node_block_signals(&before);
    enum tally_err err = build(&start);
    if (err == TALLY_OK) err = print_result(&start);
    if (err != TALLY_OK) {
        (void)sandbox_destroy(&start.node.sandbox);
        /* eval of an empty string succeeds, and a script would go on with another ledger. */
        if (!cli_flag(cli, "json") && isatty(fileno(cli->output->out)) != 1)
            (void)fputs("false\n", cli->output->out);
        (void)fflush(cli->output->out);
    }
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return err;
}

static const struct cli_option start_options[] = {
    {.name = "dir",
     .type = CLI_TEXT,
     .argument = "DIR",
     .text =
         "the directory to create, which must not exist (default: a new one under $TMPDIR)"},
    {.name = "timeout",
     .type = CLI_DURATION,
     .min = 1,
     .max = 3600,
     .argument = "DURATION",
     .text = "how long to wait for the node to become ready (default 30s)"},
    {.name = "serve",
     .type = CLI_FLAG,
     .text = "also start 'tally serve', and print the URL of its console; every user of this "
             "machine can then read the sandbox's documents"},
    CLI_JSON,
};
static const struct cli_exit start_exits[] = {
    {TALLY_E_INVALID, "the directory's path is too long, or is not UTF-8 with --json"},
    {TALLY_E_NOT_FOUND, "tallyd was not found"},
    {TALLY_E_TIMEOUT, "the node or the server was not ready in time"},
    {TALLY_E_IO, "the directory cannot be created, a setup step failed, or a process exited"},
    {TALLY_E_CONFLICT, "the directory of --dir already exists"},
};
const struct cli_command command_sandbox_start = {
    .name = "sandbox start",
    .arguments = "",
    .options = start_options,
    .options_count = CLI_COUNT(start_options),
    .summary = "start a throw-away local ledger for trying Tally",
    .description =
        "Creates a directory, starts one node on a random loopback address, and returns when "
        "the node is ready. The node reserves 256 MiB of disk space, and runs until 'tally "
        "sandbox stop'. The node program tallyd must be beside tally, in ../sbin, or on "
        "PATH.\n\n"
        "The ledger has the policy in policy.yaml, the environment '" SANDBOX_ENVIRONMENT
        "', the base model '" SANDBOX_BASE "', the low-risk model '" SANDBOX_MODEL
        "', and three people: alice (author, admin), bob (approver, admin) and carol "
        "(approver, deployer). The directory holds a key file for each person, and the folder "
        "'adapter' with a sample LoRA adapter that is not registered yet. The sample weights "
        "are meaningless.\n\nA second model, '" SANDBOX_LIVE_MODEL
        "', has a version that is live at the endpoint '" SANDBOX_ENDPOINT
        "'. The policy is the built-in policy 'small' with thresholds for that model. The "
        "folder 'sample-results' has made-up evaluation results for both adapters.\n\n"
        "Standard output holds shell commands for eval, which set TALLY_CLUSTER, TALLY_TRUST, "
        "TALLY_CA, TALLY_DOCUMENTS and TALLY_SANDBOX and change into the directory. A "
        "description of the "
        "sandbox goes to standard error. A failed start removes everything that it created and "
        "prints the command 'false', so that eval fails too.\n\n"
        "The examples approve the adapter for production and then revoke it. The first check "
        "answers yes, and the second answers no.",
    .examples = "eval \"$(tally sandbox start)\"\n" NEXT "\n"
                "tally request --key=alice --version=scorer/1 --environment=production\n"
                "tally approve --key=bob --version=scorer/1\n"
                "tally promote --key=carol --version=scorer/1 --environment=production\n"
                "tally check --environment=production adapter\n"
                "tally revoke --key=bob --with=carol --version=scorer/1 --cause=safety\n"
                "tally check --environment=production adapter\n"
                "tally sandbox stop",
    .exits = start_exits,
    .exits_count = CLI_COUNT(start_exits),
    .run = run_start,
};

static enum tally_err run_stop(struct cli *cli)
{
    struct sandbox sandbox = {.cli = cli};
    enum tally_err err = sandbox_open(&sandbox, cli_text(cli, "dir"));

    if (err == TALLY_OK) err = sandbox_destroy(&sandbox);
    if (err != TALLY_OK) return err;
    out_line(cli->output, NULL, "The sandbox is stopped, and %s is removed.",
             sandbox.directory);
    const char *current = getenv("TALLY_SANDBOX");
    if (current != NULL && strcmp(current, sandbox.directory) == 0)
        out_line(cli->output, NULL,
                 "To reset this shell: cd; unset TALLY_CLUSTER TALLY_TRUST TALLY_CA "
                 "TALLY_DOCUMENTS TALLY_SANDBOX");
    return TALLY_OK;
}

static const struct cli_option stop_options[] = {
    {.name = "dir",
     .type = CLI_TEXT,
     .required = true,
     .argument = "DIR",
     .text = "the sandbox directory",
     .variable = "TALLY_SANDBOX"},
};
static const struct cli_exit stop_exits[] = {
    {TALLY_E_INVALID,
     "'tally sandbox start' did not create the directory; nothing was changed"},
    {TALLY_E_NOT_FOUND, "the directory does not exist"},
    {TALLY_E_IO, "a process cannot be stopped, or the directory cannot be removed"},
};
const struct cli_command command_sandbox_stop = {
    .name = "sandbox stop",
    .arguments = "",
    .options = stop_options,
    .options_count = CLI_COUNT(stop_options),
    .summary = "stop a sandbox and remove its directory",
    .description =
        "Stops the sandbox's node and server, and removes the sandbox directory "
        "with everything in it, including receipts and any files that you added. The command "
        "refuses a directory that 'tally sandbox start' did not create, and signals a process "
        "only after checking that it belongs to this sandbox.",
    .examples = "tally sandbox stop\ntally sandbox stop --dir=./trial",
    .exits = stop_exits,
    .exits_count = CLI_COUNT(stop_exits),
    .run = run_stop,
};
