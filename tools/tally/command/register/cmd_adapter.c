/* `tally adapter root` and `tally adapter show`: describe a directory, offline. */
#include <jansson.h>
#include <string.h>
#include <tally/manifest.h>

#include "artifact/adapter.h"
#include "artifact/adapter_values.h"
#include "artifact/kind.h"
#include "artifact/manifest.h"
#include "artifact/weights.h"
#include "base/count.h"
#include "base/text/text.h"
#include "cli/cli.h"
#include "client/workflow/register/adapter_text.h"
#include "client/workflow/register/contents.h"
#include "client/workflow/register/description.h"
#include "client/workflow/register/folder.h"
#include "crypto/hash.h"
#include "formats/event/level.h"
#include "formats/event/metric.h"

/* The members `weights` and `pickle` are those of an artifact in the HTTP API. */
static enum tally_err print_json(struct cli *cli, const struct tally_manifest *manifest,
                                 const struct weight_digests *weights)
{
    struct adapter adapter = {.pickles_count = 0};
    struct tally_diag diag = {""};
    const enum tally_err err =
        adapter_read_files(cli->arguments[0], manifest, cli->arena, &adapter, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    json_t *files = cli_flag(cli, "files") ? description_files(manifest) : NULL;

    return cli_json(
        cli, "{s:o, s:o, s:o, s:o, s:o*, s:o, s:o*, s:b}", "manifest_root",
        out_json_hash(manifest->root.bytes), "size", out_json_number(manifest->size),
        "file_count", out_json_number(manifest->files_count), "weights",
        description_weights(weights), "behaviour",
        hash_is_zero(&weights->behaviour) ? NULL : out_json_hash(weights->behaviour.bytes),
        "ignored",
        out_json_texts((const char *const *)manifest->ignored, manifest->ignored_count),
        "files", files, "pickle", adapter.pickles_count > 0);
}

static void print_manifest(struct cli *cli, const struct tally_manifest *manifest)
{
    cli_line(cli, "root", "%s", OUT_HEX(manifest->root.bytes));
    cli_line(cli, "files", "%zu, %llu bytes", manifest->files_count,
             (unsigned long long)manifest->size);
    for (size_t i = 0; cli_any(cli, "files") && i < manifest->files_count; i++)
        cli_line(cli, "", "%s %llu %s", OUT_HEX(manifest->files[i].digest.bytes),
                 (unsigned long long)manifest->files[i].size, manifest->files[i].path);
    for (size_t i = 0; i < manifest->ignored_count; i++)
        cli_line(cli, "ignored", "%s", manifest->ignored[i]);
}

static void print_text(struct cli *cli, const struct tally_manifest *manifest,
                       const struct weight_digests *weights)
{
    print_manifest(cli, manifest);
    for (uint32_t i = 0; i < weights->count; i++)
        cli_line(cli, "weights", "%s %s", OUT_HEX(weights->digests[i].bytes),
                 i < weights->primary_count ? "primary" : "secondary");
    if (!hash_is_zero(&weights->behaviour))
        cli_line(cli, "behaviour", "%s", OUT_HEX(weights->behaviour.bytes));
}

static enum tally_err count_leftovers(const char *directory, struct tally_manifest *manifest,
                                      struct weight_digests *weights, struct tally_diag *diag)
{
    struct tally_manifest whole = {0};
    const struct manifest_options options = {
        .how.directory = directory, .whole = true, .known = manifest};
    const enum tally_err err = manifest_read(&options, &whole, diag);
    const bool same = whole.files_count == manifest->files_count;

    tally_manifest_free(manifest);
    *manifest = whole;
    if (err != TALLY_OK || same) return err;
    return weights_read(directory, manifest, NULL, NULL, weights, diag);
}

static enum tally_err print_root(struct cli *cli)
{
    struct tally_manifest manifest = {0};
    struct weight_digests weights = {0};
    struct tally_diag diag = {""};
    const struct command_context *context = &cli->context;
    /* Read the files and their tensors in one pass. */
    enum tally_err err = weights_read_folder(cli->arguments[0], context->progress,
                                             context->context, &manifest, &weights, &diag);

    if (context->progress != NULL) context->progress(context->context, 0, 0);
    if (err == TALLY_OK && cli_flag(cli, "with-leftovers"))
        err = count_leftovers(cli->arguments[0], &manifest, &weights, &diag);
    /* The feature level is not known, and strict gates of release d97317c refuse these. */
    weights.indexed_count = 0;
    weights = weights_follow(&weights);
    if (err != TALLY_OK)
        (void)cli_fail(cli, err, &diag);
    else if (cli_flag(cli, "json"))
        err = print_json(cli, &manifest, &weights);
    else
        print_text(cli, &manifest, &weights);
    tally_manifest_free(&manifest);
    return err;
}

static enum tally_err print_description(struct cli *cli)
{
    json_t *description = NULL;

    if (cli_flag(cli, "with-leftovers"))
        return cli_usage(cli, "a registration ignores leftovers; omit --with-leftovers");
    const enum tally_err err =
        description_make(&cli->context, adapter_values_check, cli->arena, &description);

    return err == TALLY_OK ? out_json(cli->output, description) : err;
}

static enum tally_err run(struct cli *cli)
{
    static const char *const dependent[] = {
        "kind", "merges", "quantises", "any-files", "withhold", CONTENTS_EXEMPT, "level"};

    if (cli_flag(cli, "describe")) return print_description(cli);
    for (size_t i = 0; i < COUNT(dependent); i++)
        if (cli_flag(cli, dependent[i]))
            return cli_usage(cli, "--%s needs --describe", dependent[i]);
    return print_root(cli);
}

static const struct cli_option options[] = {
    OPTION_FLAG("files", "list each file with its size and SHA-256"),
    OPTION_FLAG(
        "with-leftovers",
        "include the files that are otherwise ignored; this gives the manifest root that "
        "release 0.1.0 recorded"),
    OPTION_TEXT("describe", "version|base|prompts",
                "print, as JSON, all that such a registration records about DIR"),
    OPTION_TEXT("kind", "KIND", "adapter, full, merge, quantised or distilled"),
    OPTION_TEXT("merges", "MODEL/VERSION[,...]", "the versions merged into this one"),
    OPTION_TEXT("quantises", "MODEL/VERSION", "the source of this quantised version"),
    OPTION_FLAG("any-files", "describe DIR even if it is not a complete model"),
    OPTION_TEXT("withhold", CONTENTS_WITHHOLD_ARGUMENT, CONTENTS_WITHHOLD_TEXT),
    OPTION_TEXT(CONTENTS_EXEMPT, CONTENTS_WITHHOLD_ARGUMENT, CONTENTS_EXEMPT_TEXT),
    OPTION_NUMBER("level", "N", 1, LEVEL_NEWEST,
                  "the ledger's feature level, for the member 'event' (default: the newest)"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "DIR contains a special file, a symbolic link to a special file or a "
                      "directory, or two paths that are too similar; or, with --describe, the "
                      "model is incomplete or contradicts an option"},
    {TALLY_E_MALFORMED, "with --describe, a configuration or a weights file is damaged"},
    {TALLY_E_NOT_FOUND, "DIR does not exist or contains no files"},
    {TALLY_E_IO, "a file cannot be read"},
    {TALLY_E_MISMATCH, "a file changed while it was being read"},
    {TALLY_E_TOO_LARGE, "with --describe, adapter_config.json is too large"},
};
const struct cli_command command_adapter_root = {
    .name = "adapter root",
    .arguments = "DIR",
    CLI_OPTIONS(options),
    .summary = "print the manifest root, the hash that identifies a directory",
    .description =
        "The manifest root covers the path, size and SHA-256 of every regular file "
        "below DIR. A symbolic link to a regular file is treated as that file. "
        "Files that other programs leave in the directory, such as "
        "'.cache/huggingface' or '.DS_Store', are excluded and listed as ignored.\n\n"
        "The command also prints the weight digests that the registration of a version or a "
        "base should list. With --json, the members 'weights' and 'pickle' have the form that "
        "the HTTP API takes.\n\n"
        "To register DIR over HTTP, use --describe, and send the member 'artifact'. The "
        "command then reads and checks DIR as 'tally register' does, and accepts its options "
        "about the files. The output contains the text of small files.",
    .examples = "tally adapter root --files ./credit-scorer-lora\n"
                "tally adapter root --describe=version ./credit-scorer-lora",
    CLI_EXITS(exits),
    .run = run,
};

/* ---- adapter show: as text --------------------------------------------------------------- */

/* `tally adapter show`: prints the manifest root, configuration, weights and pickle files of
 * a directory.
 *
 * It describes a broken file too, and only then fails. The text abbreviates long lists, and
 * --json has them whole. */

enum { SHOWN_MAX = 24, LIST_SIZE = 2048 };

static void print_nonempty(struct output *output, const char *label, const char *text)
{
    if (text[0] != '\0') out_line(output, label, "%s", text);
}

static void print_decimal(struct output *output, const char *label,
                          const struct object_number *decimal)
{
    const struct decimal number = {decimal->value, decimal->exponent};
    char buffer[METRIC_NUMBER_SIZE];

    if (decimal->found) out_line(output, label, "%s", metric_number_print(number, buffer));
}

static void print_set(struct output *output, const char *label, const struct object_set *set)
{
    char list[LIST_SIZE] = "";
    struct text text = text_begin(list, sizeof list);
    uint32_t i = 0;

    if (set->count == 0) return;
    for (; i < set->count && i < SHOWN_MAX; i++) {
        if (text.at + strlen(set->texts[i]) + 2 > sizeof list) break;
        text_put(&text, "%s%s", i == 0 ? "" : " ", set->texts[i]);
    }
    if (i == set->count)
        out_line(output, label, "%s", list);
    else
        out_line(output, label, "%s and %u more (--json shows all)", list, set->count - i);
}

static void print_choice(struct output *output, const char *label, enum object_choice choice)
{
    if (choice != OBJECT_UNSAID)
        out_line(output, label, "%s", choice == OBJECT_YES ? "yes" : "no");
}

static void print_config(struct output *output, const struct adapter_view *view)
{
    static const char *const bases[] = {"", "a name only; it does not identify an artifact",
                                        "a local path; it has no meaning on other machines"};

    if (!view->found) {
        out_line(output, "config", "no configuration file in a known format");
        return;
    }
    out_line(output, "config", "%s %s", OUT_HEX(view->raw_digest.bytes), view->file);
    out_line(output, "schema", "%s%s%s", view->schema, view->version[0] == '\0' ? "" : " ",
             view->version);
    print_nonempty(output, "method", view->method);
    print_nonempty(output, "task", view->task);
    if (view->base_name[0] != '\0')
        out_line(output, "base", "%s (%s)", view->base_name,
                 bases[adapter_base_kind(view->base_name)]);
    print_nonempty(output, "revision", view->base_revision);
    if (view->rank != 0) out_line(output, "rank", "%u", view->rank);
    print_decimal(output, "alpha", &view->alpha);
    print_decimal(output, "scale", &view->scale);
    print_choice(output, "rslora", view->rslora);
    print_choice(output, "dora", view->dora);
    print_set(output, "targets", &view->target_modules);
    print_nonempty(output, "pattern", view->target_pattern);
    print_set(output, "excluded", &view->exclude_modules);
    print_nonempty(output, "excluded", view->exclude_pattern);
    print_set(output, "saved", &view->modules_to_save);
    const char *label = "settings";

    for (uint32_t i = 0; i < view->settings_count; i++) {
        const struct adapter_setting *setting = &view->settings[i];

        if (setting->plain) continue;
        out_line(output, label, "%.100s = %.400s%s", setting->name, setting->text,
                 strlen(setting->text) > 400 ? " ... (--json shows all)" : "");
        label = "";
    }
}

static void print_weights(struct output *output, const struct adapter_weights *weights)
{
    const struct safetensors_view *view = weights->view;

    if (view == NULL) {
        out_line(output, "weights", "%s: broken: %s", weights->path, weights->fault);
        return;
    }
    out_line(output, "weights", "%s: %llu tensors, %llu parameters", weights->path,
             (unsigned long long)view->tensors, (unsigned long long)view->parameters);
    for (uint32_t i = 0; i < view->dtypes_count; i++)
        out_line(output, "", "%s: %llu tensors, %llu parameters, %llu bytes",
                 view->dtypes[i].name, (unsigned long long)view->dtypes[i].tensors,
                 (unsigned long long)view->dtypes[i].parameters,
                 (unsigned long long)view->dtypes[i].size);
    for (uint32_t i = 0; i < view->metadata_count && i < SHOWN_MAX; i++)
        out_line(output, "", "%.100s = %.400s", view->metadata[i].key, view->metadata[i].value);
    if (view->metadata_count > SHOWN_MAX)
        out_line(output, "", "and %u more metadata entries (--json shows all)",
                 view->metadata_count - SHOWN_MAX);
}

/* ---- adapter show: the command ----------------------------------------------------------- */

static enum tally_err show(struct cli *cli, const struct tally_manifest *manifest)
{
    struct adapter adapter = {.pickles_count = 0};
    struct kind_view kind = {.calls_count = 0};
    struct tally_diag diag = {""};
    enum tally_err err = adapter_read(cli->arguments[0], manifest, cli->arena, &adapter, &diag);

    if (err == TALLY_OK)
        err = kind_find(cli->arguments[0], manifest, &adapter, cli->arena, &kind, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    const char *word = kind_word(kind_of(&kind));

    if (cli_flag(cli, "json")) {
        json_t *object = adapter_json(manifest, &adapter);

        out_set_text(object, "kind", word);
        err = out_json(cli->output, object);
        if (err != TALLY_OK) return err;
    } else {
        print_manifest(cli, manifest);
        print_config(cli->output, &adapter.config);
        for (uint32_t i = 0; i < adapter.weights_count; i++)
            print_weights(cli->output, &adapter.weights[i]);
        for (uint32_t i = 0; i < adapter.pickles_count; i++)
            cli_line(cli, "pickle", "%s: %s", adapter.pickles[i].path,
                     pickle_text(adapter.pickles[i].kind));
        cli_line(cli, "kind", "%s",
                 word[0] == '\0' ? "cannot be determined from the files" : word);
    }
    adapter_warn(&cli->context, &adapter);
    adapter_warn_calls(&cli->context, kind.config, kind.calls, kind.calls_count);
    const struct adapter_weights *broken = adapter_broken(&adapter);

    err = folder_check(&cli->context, cli->arguments[0], manifest, false);
    if (err != TALLY_OK || broken == NULL) return err;
    return cli_failf(cli, broken->err, "%s: %s", broken->path, broken->fault);
}

static enum tally_err run_show(struct cli *cli)
{
    struct tally_manifest manifest = {0};
    enum tally_err err = folder_read(&cli->context, cli->arguments[0], NULL, &manifest);

    if (err != TALLY_OK) return err;
    err = show(cli, &manifest);
    tally_manifest_free(&manifest);
    return err;
}

static const struct cli_option show_options[] = {
    CLI_JSON,
};
static const struct cli_exit show_exits[] = {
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
    CLI_OPTIONS(show_options),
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
    CLI_EXITS(show_exits),
    .run = run_show,
};
