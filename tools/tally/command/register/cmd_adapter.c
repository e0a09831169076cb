#include <jansson.h>

#include "artifact/manifest.h"
#include "artifact/weights.h"
#include "base/text/out_values.h"
#include "cli/cli.h"
#include "crypto/hash.h"
#include "output/out.h"

static json_t *json_files(const struct tally_manifest *manifest)
{
    json_t *list = json_array();

    for (size_t i = 0; i < manifest->files_count; i++)
        out_push_pack(list, "{s:s, s:o, s:o}", "path", manifest->files[i].path, "size",
                      out_json_number(manifest->files[i].size), "sha256",
                      out_json_hash(manifest->files[i].digest.bytes));
    return list;
}

/* The member `weights` of an artifact in the HTTP API. */
static json_t *json_weights(const struct weight_digests *weights)
{
    json_t *primary = json_array(), *secondary = json_array();

    for (uint32_t i = 0; i < weights->count; i++)
        out_push(i < weights->primary_count ? primary : secondary,
                 out_json_hash(weights->digests[i].bytes));
    return json_pack("{s:o, s:o}", "primary", primary, "secondary", secondary);
}

static enum tally_err print_json(struct cli *cli, const struct tally_manifest *manifest,
                                 const struct weight_digests *weights)
{
    json_t *ignored = json_array();
    json_t *object = json_pack(
        "{s:o, s:o, s:o, s:o, s:o*}", "manifest_root", out_json_hash(manifest->root.bytes),
        "size", out_json_number(manifest->size), "file_count",
        out_json_number(manifest->files_count), "weights", json_weights(weights), "behaviour",
        hash_is_zero(&weights->behaviour) ? NULL : out_json_hash(weights->behaviour.bytes));

    for (size_t i = 0; i < manifest->ignored_count; i++)
        out_push(ignored, json_string(manifest->ignored[i]));
    if (object != NULL) (void)json_object_set(object, "ignored", ignored);
    json_decref(ignored);
    if (object != NULL && cli_flag(cli, "files"))
        out_put(object, "files", json_files(manifest));
    return out_json(cli->output, object);
}

static void print_text(struct cli *cli, const struct tally_manifest *manifest,
                       const struct weight_digests *weights)
{
    cli_line(cli, "root", "%s", OUT_HEX(manifest->root.bytes));
    cli_line(cli, "files", "%zu, %llu bytes", manifest->files_count,
             (unsigned long long)manifest->size);
    for (size_t i = 0; cli_flag(cli, "files") && i < manifest->files_count; i++)
        cli_line(cli, "", "%s %llu %s", OUT_HEX(manifest->files[i].digest.bytes),
                 (unsigned long long)manifest->files[i].size, manifest->files[i].path);
    for (size_t i = 0; i < manifest->ignored_count; i++)
        cli_line(cli, "ignored", "%s", manifest->ignored[i]);
    for (uint32_t i = 0; i < weights->count; i++)
        cli_line(cli, "weights", "%s %s", OUT_HEX(weights->digests[i].bytes),
                 i < weights->primary_count ? "primary" : "secondary");
    if (!hash_is_zero(&weights->behaviour))
        cli_line(cli, "behaviour", "%s", OUT_HEX(weights->behaviour.bytes));
}

/* Read the files and their tensors in one pass. */
static enum tally_err read_model(struct cli *cli, struct tally_manifest *ret_manifest,
                                 struct weight_digests *ret_weights, struct tally_diag *diag)
{
    const struct command_context *context = &cli->context;
    const enum tally_err err =
        weights_read_folder(cli->arguments[0], context->progress, context->context,
                            ret_manifest, ret_weights, diag);

    if (context->progress != NULL) context->progress(context->context, 0, 0);
    return err;
}

static enum tally_err count_leftovers(const char *directory, struct tally_manifest *manifest,
                                      struct weight_digests *weights, struct tally_diag *diag)
{
    struct tally_manifest whole = {0};
    const enum tally_err err = manifest_read_whole(directory, manifest, &whole, diag);
    const bool same = whole.files_count == manifest->files_count;

    tally_manifest_free(manifest);
    *manifest = whole;
    if (err != TALLY_OK || same) return err;
    return weights_read(directory, manifest, NULL, NULL, weights, diag);
}

static enum tally_err run(struct cli *cli)
{
    struct tally_manifest manifest = {0};
    struct weight_digests weights = {0};
    struct tally_diag diag = {""};
    enum tally_err err = read_model(cli, &manifest, &weights, &diag);

    if (err == TALLY_OK && cli_flag(cli, "with-leftovers"))
        err = count_leftovers(cli->arguments[0], &manifest, &weights, &diag);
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

static const struct cli_option options[] = {
    OPTION_FLAG("files", "list each file with its size and SHA-256"),
    OPTION_FLAG(
        "with-leftovers",
        "include the files that are normally ignored; this gives the manifest root that "
        "Tally's first release recorded"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "DIR contains a special file, a symbolic link to a special file or a "
                      "directory, or two paths that are too similar"},
    {TALLY_E_NOT_FOUND, "DIR does not exist or contains no files"},
    {TALLY_E_IO, "a file cannot be read"},
    {TALLY_E_MISMATCH, "a file changed while it was being read"},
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
        "base should list. With --json, the member 'weights' has the form that the HTTP API "
        "takes.",
    .examples = "tally adapter root --files ./credit-scorer-lora",
    CLI_EXITS(exits),
    .run = run,
};
