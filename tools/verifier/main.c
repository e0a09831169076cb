/* The entry point of the WebAssembly module. docs/reference/wasm.md specifies its commands and
 * imports, which are a supported interface.
 *
 * Only programs write these command lines, so they are split here without popt. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "artifact/adapter_base.h"
#include "artifact/manifest.h"
#include "base/os/disk.h"
#include "base/text/text.h"
#include "cli/cli.h"
#include "formats/note/trust.h"
#include "host_memory.h"
#include "output/out.h"
#include "program/allocated.h"
#include "receipts.h"
#include "registration.h"

/* It changes only if a host that follows the specification would stop working. */
enum { INTERFACE_VERSION = 1 };

extern const struct cli_command command_verify, command_host_check;

static enum tally_err describe_trust(struct cli *cli, const char *path)
{
    static struct trust trust;
    char fingerprint[TRUST_FINGERPRINT_SIZE];
    struct tally_diag diag = {""};
    struct bytes text;
    enum tally_err err = disk_read_trust(path, LIMIT_TRUST_FILE_SIZE, cli->arena, &text, &diag);

    if (err == TALLY_OK) err = trust_parse(text.data, text.size, &trust, &diag);
    if (err == TALLY_OK) err = disk_read(path, LIMIT_TRUST_FILE_SIZE, cli->arena, &text, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    return out_json(cli->output,
                    json_pack("{s:s, s:s, s:o, s:o, s:s, s:b}", "fingerprint",
                              trust_fingerprint(text, fingerprint), "ledger",
                              trust.logs[0].key.name, "ledger_id",
                              out_json_hash(trust.ledger_id.bytes), "checkpoint_size",
                              out_json_number(trust.checkpoint_size), "log_url", trust.log_url,
                              "needs_witnesses", trust_needs_outsiders(&trust)));
}

/* It is called before any file is read, and ends the program so that none is. */
static const struct manifest_reader *print_files(void *output, const struct manifest_hash *how,
                                                 const struct tally_manifest_file *files,
                                                 size_t count)
{
    json_t *paths = json_array();

    (void)how;
    for (size_t i = 0; i < count; i++) out_push(paths, json_string(files[i].path));
    exit((int)out_json(output, json_pack("{s:o}", "files", paths)));
}

/* Returns only if the folder has no manifest. */
static enum tally_err list_files(struct cli *cli, const char *directory, bool whole)
{
    const struct manifest_reader reader = {.begin = print_files, .context = cli->output};
    const struct manifest_options options = {.how = {.directory = directory, .reader = &reader},
                                             .whole = whole};
    struct tally_manifest manifest;
    struct tally_diag diag = {""};

    return cli_fail(cli, manifest_read(&options, &manifest, &diag), &diag);
}

static enum tally_err locate_base(struct cli *cli, const char *name)
{
    struct adapter_need need = {.needs_base = true};
    char path[DISK_PATH_MAX];

    (void)snprintf(need.name, sizeof need.name, "%s", name);
    const bool is_found = adapter_base_locate("", &need, path, NULL) == TALLY_OK;

    if (is_found && !bytes_utf8(path, strlen(path)))
        return cli_invalid(cli, "the path of the base is not valid UTF-8; rename it");
    return cli_json(cli, "{s:s}", "path", is_found ? path : "");
}

/* Returns false if the command has no such option, or no space for another argument. */
static bool take_word(struct cli *cli, char *word)
{
    if (!text_begins(word, "--")) {
        if (cli->arguments_count == CLI_ARGUMENTS_MAX) return false;
        cli->arguments[cli->arguments_count++] = word;
        return true;
    }
    char *value = word + strcspn(word, "=");

    if (*value == '=') *value++ = '\0';
    if (!cli_has(cli, word + 2)) return false;
    cli_default(cli, word + 2, value);
    return true;
}

static enum tally_err run(struct cli *cli, const struct cli_command *command, char **words)
{
    cli->command = command;
    cli->output->command = command->name;
    for (size_t i = 0; i < command->options_count; i++)
        cli->options[i].name = command->options[i].name;
    for (; *words != NULL; words++)
        if (!take_word(cli, *words)) return cli_usage(cli, "'%s' is not expected", *words);
    if (!cli_flag(cli, "trust")) return cli_usage(cli, "--trust=FILE is missing");
    cli_begin(cli);
    return command->run(cli);
}

static int run_command(struct output *output, int argc, char **argv)
{
    struct cli cli = {.output = output, .command = &command_verify, .region = region_open()};

    json_set_alloc_funcs(alloc_or_stop, free);
    if (arena_open(command_verify.arena_size_max, &cli.arena) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    if (argc == 2 && strcmp(argv[1], "interface") == 0)
        return (int)cli_json(&cli, "{s:i}", "interface", INTERFACE_VERSION);
    if (argc >= 4 && strcmp(argv[1], "receipts") == 0)
        return (int)receipts_verify(&cli, argv[2], argv + 3);
    if (argc == 4 && strcmp(argv[1], "records") == 0)
        return (int)receipts_find_stops(&cli, argv[2], argv[3]);
    if (argc == 3 && strcmp(argv[1], "trust") == 0) return (int)describe_trust(&cli, argv[2]);
    if (argc == 3 && strcmp(argv[1], "root") == 0) return (int)registration_root(&cli, argv[2]);
    if (argc == 3 && strcmp(argv[1], "base") == 0) return (int)locate_base(&cli, argv[2]);
    if (argc >= 3 && strcmp(argv[1], "registration") == 0)
        return (int)registration_describe(&cli, argv + 2);
    if (argc == 4 && strcmp(argv[1], "files") == 0 &&
        (strcmp(argv[2], "model") == 0 || strcmp(argv[2], "whole") == 0))
        return (int)list_files(&cli, argv[3], strcmp(argv[2], "whole") == 0);
    if (argc >= 2 && strcmp(argv[1], "check") == 0)
        return (int)run(&cli, &command_host_check, argv + 2);
    if (argc >= 2 && strcmp(argv[1], "verify") == 0)
        return (int)run(&cli, &command_verify, argv + 2);
    output->command = NULL;
    cli_note(&cli, "the command or its arguments are unknown; use 'interface', 'verify ...', "
                   "'check ...', 'receipts TRUST_FILE RECEIPT...', 'registration ... DIR', "
                   "'records RECOVERED_MS FILE', 'root PATH', 'base NAME', 'trust FILE' or "
                   "'files model|whole DIR'");
    return CLI_USAGE;
}

int main(int argc, char **argv)
{
    struct output output = {.out = stdout, .err = stderr, .command = command_verify.name};
    const char *option = argc < 2 ? "" : argv[1], *current = getenv("PWD");

    if (current != NULL) (void)chdir(current); /* where a loader starts the name of a base */
    if (strcmp(option, "--cause") == 0) {
        const int status = run_command(&output, argc - 1, argv + 1);

        /* Every message begins with "tally", so no text from a file can pass for this line. */
        if (output.cause != NULL) (void)fprintf(stderr, "cause: %s\n", output.cause);
        return status;
    }
    if (strcmp(option, "--stops") != 0) return run_command(&output, argc, argv);
    host_memory_begin();
    const int status = run_command(&output, argc - 1, argv + 1);

    return host_memory_print() ? status : TALLY_E_IO;
}
