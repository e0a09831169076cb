/* `tally sandbox start` and `tally sandbox stop`: a throw-away ledger with one node and a
 * sample history.
 *
 * `start` runs the same tally and tallyd commands that an operator would run, with options
 * that override the caller's TALLY_* variables, so it never writes to a real ledger. After a
 * failure it removes the sandbox and prints `false`, so that a shell that evaluates its
 * output stops too. */
#include <arpa/inet.h>
#include <endian.h>
#include <errno.h>
#include <jansson.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <tally/err.h>
#include <unistd.h>

#include "auditor/explain/builtin_policies.h"
#include "base/assert.h"
#include "base/os/clock.h"
#include "base/os/saved_context.h"
#include "base/os/setting.h"
#include "base/text/text.h"
#include "cli/cli.h"
#include "command/sandbox/sandbox.h"
#include "formats/event/level.h"
#include "program/region.h"

/* ---- samples --------------------------------------------------------------------------- */

/* The files are valid safetensors and JSON, but the weights are meaningless and the results are
 * made up. Every call writes the same contents, so the manifest roots are the same in every
 * sandbox. One thread. */

/* The name under which the base model is registered, and which the adapter's config gives. */
#define SANDBOX_BASE "tiny-llama"
/* The model that has a live version, and for which the policy sets thresholds. */
#define SANDBOX_LIVE_MODEL  "assistant"
#define SANDBOX_POLICY      "sandbox"
#define SANDBOX_MODEL       "scorer"
#define SANDBOX_ENVIRONMENT "production"
#define SANDBOX_ENDPOINT    "chat"

enum {
    LAYERS = 2,
    HIDDEN = 64,
    RANK = 8,
    LENGTH_SIZE = 8, /* a safetensors file starts with the length of its JSON header */
    HEADER_SIZE_MAX = 4096,
};

/* A matrix that every layer has. */
struct tensor {
    const char *name;
    size_t rows, columns;
};

/* A file of weights. */
struct sample {
    const char *path;
    const char *prefix;           /* of every tensor's name */
    size_t stride;                /* selects the weights */
    const struct tensor *tensors; /* ends with a NULL name */
};

static const char adapter_config[] = "{\n"
                                     "  \"base_model_name_or_path\": \"" SANDBOX_BASE "\",\n"
                                     "  \"bias\": \"none\",\n"
                                     "  \"lora_alpha\": 32,\n"
                                     "  \"lora_dropout\": 0.05,\n"
                                     "  \"peft_type\": \"LORA\",\n"
                                     "  \"r\": 8,\n"
                                     "  \"target_modules\": [\"q_proj\", \"v_proj\"],\n"
                                     "  \"task_type\": \"CAUSAL_LM\"\n"
                                     "}\n";
static const struct tensor base_tensors[] = {
    {"q_proj", HIDDEN, HIDDEN}, {"v_proj", HIDDEN, HIDDEN}, {0}};
static const struct tensor adapter_tensors[] = {{"q_proj.lora_A", RANK, HIDDEN},
                                                {"q_proj.lora_B", HIDDEN, RANK},
                                                {"v_proj.lora_A", RANK, HIDDEN},
                                                {"v_proj.lora_B", HIDDEN, RANK},
                                                {0}};

static const struct sample samples[] = {
    {"base/model.safetensors", "model", 761, base_tensors},
    {"adapter/adapter_model.safetensors", "base_model.model.model", 761, adapter_tensors},
    {"live-adapter/adapter_model.safetensors", "base_model.model.model", 577, adapter_tensors},
};

#define CARD(change)                                                                           \
    "# Sample adapter\n"                                                                       \
    "This is a sample model card. The adapter's weights are meaningless.\n"                    \
    "- Intended use: answering questions about orders. " change "\n"                           \
    "- Limitations: it must not give legal or medical advice.\n"
#define RESULTS(accuracy, english, german)                                                     \
    "{\n"                                                                                      \
    "  \"note\": \"Sample data for the sandbox. These numbers were not measured.\",\n"         \
    "  \"tool\": \"sample data\",\n"                                                           \
    "  \"suite\": \"sample-questions\",\n"                                                     \
    "  \"tests\": \"the imaginary questions of the sandbox\",\n"                               \
    "  \"metrics\": {\"accuracy\": " accuracy "},\n"                                           \
    "  \"groups\": {\n"                                                                        \
    "    \"language=de\": {\"accuracy\": " german "},\n"                                       \
    "    \"language=en\": {\"accuracy\": " english "}\n"                                       \
    "  }\n"                                                                                    \
    "}\n"

static const struct {
    const char *path, *text;
} texts[] = {
    {"base/config.json", "{\n"
                         "  \"model_type\": \"llama\",\n"
                         "  \"hidden_size\": 64,\n"
                         "  \"num_hidden_layers\": 2\n"
                         "}\n"},
    {"adapter/adapter_config.json", adapter_config},
    {"live-adapter/adapter_config.json", adapter_config},
    {"adapter/README.md", CARD("It is trained on English and German.")},
    {"live-adapter/README.md", CARD("It is trained on English.")},
    {"sample-results/adapter.json", RESULTS("0.91", "0.92", "0.89")},
    {"sample-results/live-adapter.json", RESULTS("0.87", "0.91", "0.82")},
};

/* The sandbox's policy is the built-in policy `small` with this further rule. */
static const char thresholds[] =
    "\n"
    "  # ---- thresholds for the sample model\n"
    "  - id: 2900\n"
    "    require: " SANDBOX_LIVE_MODEL "_good_enough\n"
    "    events: [stage.transitioned]\n"
    "    subjects: [model/" SANDBOX_LIVE_MODEL "]\n"
    "    environments: [production]\n"
    "    clauses:\n"
    "      - evidence:\n"
    "          kind: quality\n"
    "          suite: sample-questions\n"
    "          metrics:\n"
    "            - {name: accuracy, at_least: 0.85, max_drop: 0.01, max_gap: 0.1}\n";

#define LIVE SANDBOX_LIVE_MODEL "/1"
/* The `tally` command lines that fill a new sandbox. The last one waits for
 * its receipt, which shows that the node signs checkpoints. */
static const char *const sample_events[] = {
    ("environment register --key=alice --with=bob --environment=" SANDBOX_ENVIRONMENT
     " --kind=production --ack=committed"),
    ("base register --key=alice --base=" SANDBOX_BASE
     " --licence=apache-2.0 --ack=committed base"),
    "principal name --key=alice --principal=alice --name=Alice --ack=committed",
    "principal name --key=alice --principal=bob --name=Bob --ack=committed",
    "principal name --key=alice --principal=carol --name=Carol --ack=committed",
    ("endpoint register --key=alice --endpoint=" SANDBOX_ENDPOINT
     " --environment=" SANDBOX_ENVIRONMENT " --kind=online --ack=committed"),
    ("model create --key=alice --model=" SANDBOX_LIVE_MODEL
     " --owner=alice --risk-tier=low --ack=committed"),
    ("register --key=alice --model=" SANDBOX_LIVE_MODEL " --version=1 --base=" SANDBOX_BASE
     " --ack=committed live-adapter"),
    ("evaluate --key=alice --version=" LIVE
     " --category=quality --report=sample-results/live-adapter.json --ack=committed"),
    ("request --key=alice --version=" LIVE " --environment=" SANDBOX_ENVIRONMENT
     " --ack=committed"),
    ("approve --key=bob --version=" LIVE " --ack=committed"),
    ("promote --key=carol --version=" LIVE " --environment=" SANDBOX_ENVIRONMENT
     " --ack=committed"),
    ("deploy start --key=carol --endpoint=" SANDBOX_ENDPOINT " --version=" LIVE
     " --ack=committed"),
    ("deploy activate --key=carol --endpoint=" SANDBOX_ENDPOINT
     " --root=live-adapter --ack=committed"),
    ("model create --key=alice --model=" SANDBOX_MODEL
     " --owner=alice --risk-tier=low --out=" SANDBOX_NODE "/model.tlog-proof"),
};

/* Write the JSON header, padded to a multiple of 8 bytes. Returns the size of the tensors. */
static size_t put_header(const struct sample *sample, struct text *header)
{
    size_t offset = 0;

    text_put(header, "{\"__metadata__\":{\"format\":\"pt\"}");
    for (int layer = 0; layer < LAYERS; layer++) {
        for (const struct tensor *tensor = sample->tensors; tensor->name != NULL; tensor++) {
            const size_t end = offset + tensor->rows * tensor->columns * sizeof(float);

            text_put(header, ",\"%s.layers.%d.self_attn.%s.weight\":", sample->prefix, layer,
                     tensor->name);
            text_put(header,
                     "{\"dtype\":\"F32\",\"shape\":[%zu,%zu],\"data_offsets\":[%zu,%zu]}",
                     tensor->rows, tensor->columns, offset, end);
            offset = end;
        }
    }
    text_put(header, "}");
    text_put(header, "%*s", (int)((8 - header->at % 8) % 8), "");
    ASSERT(header->at + 1 < header->size);
    return offset;
}

static enum tally_err write_weights(const struct sandbox *sandbox, const struct sample *sample)
{
    char json[HEADER_SIZE_MAX];
    struct text header = text_begin(json, sizeof json);
    const size_t tensors_size = put_header(sample, &header);
    const size_t size = LENGTH_SIZE + header.at + tensors_size;
    uint8_t *file = region_alloc(sandbox->cli->region, size);

    memcpy(file, &(uint64_t){htole64(header.at)}, LENGTH_SIZE);
    memcpy(file + LENGTH_SIZE, json, header.at);
    for (size_t at = size - tensors_size, n = 0; at < size; at += sizeof(float), n++) {
        const float weight = (float)((int)(n * sample->stride % 1009) - 504) / 4096;
        uint32_t bits = 0;

        memcpy(&bits, &weight, sizeof bits);
        memcpy(file + at, &(uint32_t){htole32(bits)}, sizeof bits);
    }
    return sandbox_write(sandbox, sample->path, bytes_of(file, size));
}

static enum tally_err write_policy(const struct sandbox *sandbox)
{
    static const char name[] = "\nname: small\n";
    const struct bytes small = builtin_policy_text("small", LEVEL_NEWEST);
    const char *rest = memmem(small.data, small.size, name, strlen(name));

    ASSERT(rest != NULL);
    rest += strlen(name);
    const char *yaml =
        arena_printf(sandbox->cli->arena,
                     "# The built-in policy 'small', followed by a rule with thresholds.\n"
                     "name: " SANDBOX_POLICY "\n%.*s%s",
                     (int)((const char *)small.data + small.size - rest), rest, thresholds);

    if (yaml == NULL) return cli_fail(sandbox->cli, TALLY_E_NO_MEMORY, NULL);
    return sandbox_write(sandbox, "policy.yaml", text_bytes(yaml));
}

/* Create the folders `base`, `adapter`, `live-adapter` and `sample-results` and the file
 * policy.yaml. After an error, some files may exist.
 * Errors: TALLY_E_IO, TALLY_E_NO_MEMORY. */
static enum tally_err write_samples(const struct sandbox *sandbox)
{
    static const char *const folders[] = {"sample-results", "base", "adapter", "live-adapter"};
    char path[PATH_MAX];
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < COUNT(folders); i++)
        if (mkdir(sandbox_path(sandbox, folders[i], path), 0755) != 0)
            return cli_failf(sandbox->cli, TALLY_E_IO, "cannot create the folder '%s': %s",
                             folders[i], strerror(errno));
    for (size_t i = 0; err == TALLY_OK && i < COUNT(samples); i++)
        err = write_weights(sandbox, &samples[i]);
    for (size_t i = 0; err == TALLY_OK && i < COUNT(texts); i++)
        err = sandbox_write(sandbox, texts[i].path, text_bytes(texts[i].text));
    return err == TALLY_OK ? write_policy(sandbox) : err;
}

/* ---- the server ------------------------------------------------------------------------ */

enum { SANDBOX_CONSOLE_SIZE = 64, CONFIG_SIZE = 512, POLL_MS = 20 };

/* Browsers refuse passkeys at the node's random address, so the server uses 127.0.0.1.
 * Returns 0 on failure, which the server then reports. */
static unsigned free_port(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0) return 0;
    if (bind(fd, (struct sockaddr *)&address, size) == 0)
        (void)getsockname(fd, (struct sockaddr *)&address, &size);
    (void)close(fd);
    return ntohs(address.sin_port);
}

/* The server prints its URL once it listens. */
static bool read_url(const struct sandbox *sandbox, char ret_url[SANDBOX_CONSOLE_SIZE])
{
    char path[PATH_MAX];
    FILE *log = fopen(sandbox_path(sandbox, SANDBOX_SERVER_LOG, path), "re");
    bool found = false;

    if (log == NULL) return false;
    while (!found && fgets(ret_url, SANDBOX_CONSOLE_SIZE, log) != NULL)
        found = text_begins(ret_url, "http://") && strchr(ret_url, '\n') != NULL;
    (void)fclose(log);
    ret_url[found ? strcspn(ret_url, "\n") : 0] = '\0';
    return found;
}

/* Returns when the server listens. Errors, which it prints: TALLY_E_IO, TALLY_E_TIMEOUT. */
static enum tally_err start_server(struct sandbox *sandbox, char ret_url[SANDBOX_CONSOLE_SIZE])
{
    const uint64_t deadline_ms = clock_monotonic_ms() + sandbox->timeout_ms;
    const unsigned port = free_port();
    char config[CONFIG_SIZE], line[SANDBOX_LINE_SIZE];

    (void)snprintf(config, sizeof config,
                   "# The server of a sandbox, written by `tally sandbox start`.\n"
                   "cluster: ['%s']\n"
                   "trust: ledger.trust\n"
                   "state: " SANDBOX_NODE "/server\n"
                   "listen: 127.0.0.1:%u\n"
                   "access: {anonymous: full, enrolled_keys: true}\n"
                   "documents: {folder: documents}\n",
                   sandbox->url, port);
    (void)snprintf(line, sizeof line,
                   "trust documents --trust=" SANDBOX_TRUST " http://localhost:%u/", port);
    enum tally_err err = sandbox_write(sandbox, SANDBOX_SERVER_CONFIG, text_bytes(config));

    if (err == TALLY_OK) err = sandbox_node_run(sandbox, sandbox->tally, line);
    if (err == TALLY_OK) err = sandbox_start(sandbox, SANDBOX_SERVER);
    if (err != TALLY_OK) return err;
    while (err == TALLY_OK && !read_url(sandbox, ret_url)) {
        if (sandbox_exited(sandbox, SANDBOX_SERVER))
            err = cli_failf(sandbox->cli, TALLY_E_IO, "the server exited before it was ready");
        else if (clock_monotonic_ms() > deadline_ms)
            err = cli_failf(
                sandbox->cli, TALLY_E_TIMEOUT,
                "the server was not ready in time; on a slow machine, raise --timeout");
        else
            (void)poll(NULL, 0, POLL_MS);
    }
    if (err != TALLY_OK) sandbox_print_log(sandbox, SANDBOX_SERVER_LOG);
    return err;
}

#define NEXT "tally register " SANDBOX_MODEL "/1 --key=alice --base=" SANDBOX_BASE " adapter"

enum { LINE_SIZE = SANDBOX_LINE_SIZE, TIMEOUT_S = 30 };

/* The policy requires two admins for an environment, and two approvers for a revocation. */
static const struct {
    const char *name, *roles[2];
} people[] = {
    {"alice", {"author", "admin"}},
    {"bob", {"approver", "admin"}},
    {"carol", {"approver", "deployer"}},
};

/* ---- the steps of a start ------------------------------------------------------------ */

/* Create the keys, the genesis and the trust file from the line that `tallyd setup` printed. */
static enum tally_err set_up_ledger(const struct sandbox *sandbox)
{
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    text_put(&text, "setup --open-reading --name=sandbox --policy=policy.yaml --people=");
    for (size_t i = 0; i < COUNT(people); i++)
        text_put(&text, "%s%s:%s+%s", i == 0 ? "" : ",", people[i].name, people[i].roles[0],
                 people[i].roles[1]);
    text_put(&text, " %s", sandbox->member_line);
    /* This step and the later ones neither write nor use a context of the caller. */
    if (setenv("TALLY_CONTEXT", "none", 1) != 0)
        return cli_fail(sandbox->cli, TALLY_E_NO_MEMORY, NULL);
    return sandbox_node_run(sandbox, sandbox->tally, line);
}

/* The options override the caller's TALLY_* variables, which may name a real ledger. */
static enum tally_err record_events(const struct sandbox *sandbox)
{
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; err == TALLY_OK && i < COUNT(sample_events); i++) {
        char line[LINE_SIZE];

        (void)snprintf(line, sizeof line,
                       "%s --documents=documents --cluster=%s --ca=" SANDBOX_TRUST
                       " --trust=" SANDBOX_TRUST " --timeout=%llums",
                       sample_events[i], sandbox->url, (unsigned long long)sandbox->timeout_ms);
        err = sandbox_node_run(sandbox, sandbox->tally, line);
    }
    return err;
}

static enum tally_err start_all(struct sandbox *sandbox, char console[SANDBOX_CONSOLE_SIZE])
{
    enum tally_err err = sandbox_create(sandbox);

    if (err == TALLY_OK) err = write_samples(sandbox);
    if (err == TALLY_OK) err = sandbox_node_set_up(sandbox, "");
    if (err == TALLY_OK) err = set_up_ledger(sandbox);
    if (err == TALLY_OK) err = sandbox_node_start(sandbox, SANDBOX_TALLYD);
    if (err == TALLY_OK) err = record_events(sandbox);
    if (err != TALLY_OK || !cli_flag(sandbox->cli, "serve")) return err;
    err = start_server(sandbox, console);
    return err != TALLY_OK ? err : sandbox_node_check_signals(sandbox);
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

static void print_shell(const struct sandbox *sandbox, const char *console, FILE *out)
{
    char path[PATH_MAX];

    if (setting("TALLY_CONTEXT") != NULL &&
        !text_same(setting("TALLY_CONTEXT"), SAVED_CONTEXT_NONE))
        (void)fputs("unset TALLY_CONTEXT;\n", out);
    print_quoted(out, "export TALLY_CLUSTER=", sandbox->url);
    print_quoted(out, "export TALLY_TRUST=", sandbox_path(sandbox, SANDBOX_TRUST, path));
    print_quoted(out, "export TALLY_CA=", path);
    print_quoted(out, "export TALLY_KEY=", sandbox_path(sandbox, "alice", path));
    print_quoted(out, "export TALLY_DOCUMENTS=",
                 console[0] != '\0' ? console : sandbox_path(sandbox, "documents", path));
    print_quoted(out, "export TALLY_RECEIPTS=", sandbox_path(sandbox, "receipts", path));
    print_quoted(out, "export TALLY_SANDBOX=", sandbox->directory);
    print_quoted(out, "cd ", sandbox->directory);
}

static void print_description(const struct sandbox *sandbox, const char *console)
{
    struct output to_stderr = {.out = sandbox->cli->output->err,
                               .verbose = sandbox->cli->output->verbose};
    char line[LINE_SIZE];
    struct text text = text_begin(line, sizeof line);

    for (size_t i = 0; i < COUNT(people); i++)
        text_put(&text, "%s%s (%s, %s)", i == 0 ? "" : ", ", people[i].name, people[i].roles[0],
                 people[i].roles[1]);
    out_line(&to_stderr, NULL,
             "Started a throw-away ledger in %s. 'tally sandbox stop' removes it.",
             sandbox->directory);
    out_line(&to_stderr, NULL, "It has %s. You sign as alice.", line);
    if (console[0] != '\0') out_line(&to_stderr, "console", "%s", console);
    out_detail(&to_stderr, "node", "%s, process %d", sandbox->url,
               (int)sandbox->children[SANDBOX_TALLYD]);
    out_detail(&to_stderr, "policy",
               "Someone other than the author must approve a version for " SANDBOX_ENVIRONMENT
               " (policy.yaml).");
    out_detail(&to_stderr, "trust file",
               SANDBOX_TRUST " has the public keys with which commands verify answers.");
    out_detail(&to_stderr, "folders", "'base' is the base model " SANDBOX_BASE ".");
    out_detail(&to_stderr, "", "'live-adapter' is " LIVE ", which is approved and deployed.");
    out_detail(&to_stderr, "", "'adapter' is a LoRA adapter that is not registered yet.");
    if (isatty(fileno(sandbox->cli->output->out)) == 1)
        out_line(&to_stderr, NULL,
                 "First paste the export and cd commands above into your shell.");
    out_next(&to_stderr, NEXT);
}

static enum tally_err print_json(const struct sandbox *sandbox, const char *console)
{
    json_t *directory = json_string(sandbox->directory);
    char trust[PATH_MAX], adapter[PATH_MAX], key[PATH_MAX];

    if (directory == NULL)
        return cli_invalid(
            sandbox->cli, "cannot print the directory's path as JSON, because it is not UTF-8; "
                          "choose another with --dir");
    json_t *list = json_array();
    for (size_t i = 0; i < COUNT(people); i++)
        out_push_pack(list, "{s:s, s:[s, s], s:s}", "name", people[i].name, "roles",
                      people[i].roles[0], people[i].roles[1], "key",
                      sandbox_path(sandbox, people[i].name, key));
    return cli_json(
        sandbox->cli, "{s:o, s:s, s:s, s:i, s:o, s:s, s:s, s:s, s:s, s:s, s:s, s:s*}",
        "directory", directory, "cluster", sandbox->url, "trust",
        sandbox_path(sandbox, SANDBOX_TRUST, trust), "pid",
        (int)sandbox->children[SANDBOX_TALLYD], "people", list, "policy", SANDBOX_POLICY,
        "environment", SANDBOX_ENVIRONMENT, "base", "base/" SANDBOX_BASE, "model",
        SANDBOX_MODEL, "adapter", sandbox_path(sandbox, "adapter", adapter), "next", NEXT,
        "console", text_or_null(console));
}

static enum tally_err print_result(const struct sandbox *sandbox, const char *console)
{
    struct cli *cli = sandbox->cli;
    const bool json = cli_flag(cli, "json");
    const enum tally_err err = json ? print_json(sandbox, console) : TALLY_OK;

    if (err != TALLY_OK) return err;
    if (!json) print_shell(sandbox, console, cli->output->out);
    if (fflush(cli->output->out) != 0 || ferror(cli->output->out) != 0)
        return cli_failf(cli, TALLY_E_IO, "cannot write to standard output");
    if (!json) print_description(sandbox, console);
    return TALLY_OK;
}

/* ---- the commands -------------------------------------------------------------------- */

static enum tally_err run_start(struct cli *cli)
{
    struct sandbox sandbox = {.cli = cli,
                              .timeout_ms = cli_duration_ms(cli, "timeout", TIMEOUT_S)};
    char console[SANDBOX_CONSOLE_SIZE] = ""; /* the server's URL, or "" */
    sigset_t before;

    sandbox_node_block_signals(&before);
    enum tally_err err = start_all(&sandbox, console);
    if (err == TALLY_OK) err = print_result(&sandbox, console);
    if (err != TALLY_OK) {
        (void)sandbox_destroy(&sandbox);
        /* eval of an empty string succeeds, and a script would go on with another ledger. */
        if (!cli_flag(cli, "json") && isatty(fileno(cli->output->out)) != 1)
            cli_printf(cli, "false\n");
        (void)fflush(cli->output->out);
    }
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return err;
}

static const struct cli_option start_options[] = {
    OPTION_TEXT(
        "dir", "DIR",
        "the directory to create, which must not exist (default: a new one under $TMPDIR)"),
    OPTION_DURATION("timeout", "DURATION", 1, 3600,
                    "how long to wait for the node to become ready (default 30s)"),
    OPTION_FLAG("serve", "also start 'tally serve', on which events wait for signatures, and "
                         "print the URL of its console; every user of this "
                         "machine can then read the sandbox's documents"),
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
    CLI_OPTIONS(start_options),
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
        "Standard output holds shell commands for eval, which set the variables of 'tally help "
        "variables', with alice's key, and change into the directory. A description of the "
        "sandbox goes to standard error. With these variables, --key=bob and --with=bob work "
        "in every directory that has no file of that name. A failed start removes everything "
        "that it created and "
        "prints the command 'false', so that eval fails too.\n\n"
        "The examples approve the adapter for production and then revoke it. The first check "
        "answers yes, and the second answers no.",
    .examples = "eval \"$(tally sandbox start)\"\n" NEXT "\n"
                "tally request scorer/1 --key=alice --environment=production\n"
                "tally approve scorer/1 --key=bob\n"
                "tally promote scorer/1 --key=carol\n"
                "tally check --environment=production adapter\n"
                "tally revoke scorer/1 --key=bob --with=carol --cause=safety\n"
                "tally check --environment=production adapter\n"
                "tally sandbox stop",
    CLI_EXITS(start_exits),
    .run = run_start,
};

static enum tally_err run_stop(struct cli *cli)
{
    struct sandbox sandbox = {.cli = cli};
    enum tally_err err = sandbox_open(&sandbox, cli_text(cli, "dir"));

    if (err == TALLY_OK) err = sandbox_destroy(&sandbox);
    if (err != TALLY_OK) return err;
    cli_line(cli, NULL, "The sandbox is stopped, and %s is removed.", sandbox.directory);
    if (text_same(getenv("TALLY_SANDBOX"), sandbox.directory))
        cli_line(cli, NULL,
                 "To reset this shell: cd; unset TALLY_CLUSTER TALLY_TRUST TALLY_CA "
                 "TALLY_KEY TALLY_DOCUMENTS TALLY_RECEIPTS TALLY_SANDBOX");
    return TALLY_OK;
}

static const struct cli_option stop_options[] = {
    OPTION_TEXT("dir", "DIR", "the sandbox directory", .required = true,
                .variable = "TALLY_SANDBOX"),
};
static const struct cli_exit stop_exits[] = {
    {TALLY_E_INVALID,
     "'tally sandbox start' did not create the directory; nothing was changed"},
    {TALLY_E_NOT_FOUND, "the directory does not exist"},
    {TALLY_E_IO, "a process cannot be stopped, or the directory cannot be removed"},
};
const struct cli_command command_sandbox_stop = {
    .name = "sandbox stop",
    CLI_OPTIONS(stop_options),
    .summary = "stop a sandbox and remove its directory",
    .description =
        "Stops the sandbox's node and server, and removes the sandbox directory "
        "with everything in it, including receipts and any files that you added. The command "
        "refuses a directory that 'tally sandbox start' did not create, and signals a process "
        "only after checking that it belongs to this sandbox.",
    .examples = "tally sandbox stop\ntally sandbox stop --dir=./trial",
    CLI_EXITS(stop_exits),
    .run = run_stop,
};
