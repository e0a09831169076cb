#include <jansson.h>

#include "artifact/kind.h"
#include "base/arena.h"
#include "client/build/register/adapter_text.h"
#include "client/build/register/folder.h"
#include "command/commands.h"
#include "output/adapter_print.h"
#include "output/out.h"

static enum tally_err show(struct cli *cli, const struct tally_manifest *manifest,
                           struct arena *arena)
{
    struct adapter adapter = {.pickles_count = 0};
    struct kind_view kind = {.calls_count = 0};
    struct tally_diag diag = {""};
    enum tally_err err = adapter_read(cli->arguments[0], manifest, arena, &adapter, &diag);

    if (err == TALLY_OK)
        err = kind_find(cli->arguments[0], manifest, &adapter, arena, &kind, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    const char *word = kind_word(kind_of(&kind));

    if (cli_flag(cli, "json")) {
        json_t *object = adapter_json(manifest, &adapter);

        if (object != NULL && word[0] != '\0')
            (void)json_object_set_new(object, "kind", json_string(word));
        err = out_json(cli->output, object);
        if (err != TALLY_OK) return err;
    } else {
        adapter_print(cli->output, manifest, &adapter);
        out_line(cli->output, "kind", "%s",
                 word[0] == '\0' ? "cannot be determined from the files" : word);
    }
    adapter_warn(&cli->context, &adapter);
    adapter_warn_calls(&cli->context, kind.config, kind.calls, kind.calls_count);
    const struct adapter_weights *broken = adapter_broken(&adapter);

    err = folder_check(&cli->context, cli->arguments[0], manifest, false);
    if (err != TALLY_OK || broken == NULL) return err;
    return cli_failf(cli, broken->err, "%s: %s", broken->path, broken->fault);
}

static enum tally_err run(struct cli *cli)
{
    struct tally_manifest manifest = {0};
    struct arena *arena = NULL;
    enum tally_err err = folder_read(&cli->context, cli->arguments[0], NULL, &manifest);

    if (err != TALLY_OK) return err;
    err = arena_open(0, &arena);
    err = err == TALLY_OK ? show(cli, &manifest, arena) : cli_fail(cli, err, NULL);
    arena_close(arena);
    tally_manifest_free(&manifest);
    return err;
}

static const struct cli_option options[] = {
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "DIR contains a special file, a symbolic link to a special file or a "
                      "directory, or two paths that are too similar; or the model is "
                      "incomplete, and the message names the missing files and the remedy"},
    {TALLY_E_MALFORMED,
     "adapter_config.json is not a JSON object, or a weights file is damaged"},
    {TALLY_E_NOT_FOUND, "DIR does not exist or contains no files"},
    {TALLY_E_IO, "a file cannot be read"},
    {TALLY_E_MISMATCH, "a file changed while it was being read"},
    {TALLY_E_TOO_LARGE, "adapter_config.json is too large"},
};
const struct cli_command command_adapter_show = {
    .name = "adapter show",
    .arguments = "DIR",
    .arguments_min = 1,
    .arguments_max = 1,
    .options = options,
    .options_count = CLI_COUNT(options),
    .summary = "inspect an adapter directory, offline",
    .description =
        "Prints the manifest root of DIR, the adapter's configuration, the headers of its "
        "safetensors files, and the files that can run code when they are loaded (pickle). The "
        "format of the configuration (PEFT, MLX-LM or AdapterHub) is detected from its "
        "content; sets are sorted and numbers are shown exactly. Pickle files are detected by "
        "name and by content. The command does not contact a node.\n\n"
        "The base model name in a configuration is only a hint, because a name does not "
        "identify an artifact.\n\n"
        "A safetensors file is reported as broken if two programs could read different tensors "
        "from it: a tensor name occurs twice, a byte belongs to two tensors or to none, a "
        "tensor extends beyond the file, or a tensor's size does not match its shape. 'tally "
        "register' refuses such a file.",
    .examples = "tally adapter show ./credit-scorer-lora\n"
                "tally adapter show --json ./credit-scorer-lora",
    .exits = exits,
    .exits_count = CLI_COUNT(exits),
    .run = run,
};
