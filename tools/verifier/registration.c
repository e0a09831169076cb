#include "registration.h"

#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/text/decimal.h"
#include "base/text/text.h"
#include "client/workflow/register/description.h"
#include "client/workflow/register/folder.h"
#include "output/out.h"

/* Returns false unless the word is --NAME or --NAME=VALUE for one of the options. */
static bool take_option(char *word, struct tally_option *options, size_t count)
{
    char *value = word + strcspn(word, "=");

    if (*value == '=') *value++ = '\0';
    for (size_t i = 0; i < count && text_begins(word, "--"); i++) {
        if (strcmp(word + 2, options[i].name) != 0) continue;
        options[i].value = value;
        return true;
    }
    return false;
}

enum tally_err registration_describe(struct cli *cli, char **words)
{
    struct tally_option options[] = {{.name = "describe"},     {.name = "kind"},
                                     {.name = "merges"},       {.name = "quantises"},
                                     {.name = "any-files"},    {.name = "withhold"},
                                     {.name = "store-anyway"}, {.name = "level"},
                                     {.name = "source-kind"},  {.name = "weights-root"}};
    struct json_t *description = NULL;
    uint64_t number = 0;

    cli->output->command = "register";
    output_begin(cli->output);
    for (; words[1] != NULL; words++)
        if (!take_option(*words, options, COUNT(options)))
            return cli_usage(cli, "'%s' is not expected", *words);
    struct command_context context = cli->output->reporter;

    context.options = options;
    context.options_count = COUNT(options);
    context.directory = *words;
    const char *level = context_text(&context, "level");

    if (level != NULL &&
        (!decimal_parse(level, strlen(level), UINT32_MAX, &number) || number == 0))
        return cli_usage(cli, "--level must be a feature level, such as 6");
    const enum tally_err err = text_same(context_text(&context, "describe"), "dataset")
                                   ? description_of_data(&context, cli->arena, &description)
                                   : description_make(&context, NULL, cli->arena, &description);

    return err == TALLY_OK ? out_json(cli->output, description) : err;
}

enum tally_err registration_root(struct cli *cli, const char *path)
{
    struct tally_manifest manifest = {0};

    cli->output->command = "root";
    output_begin(cli->output);
    enum tally_err err = folder_or_file_read(&cli->output->reporter, path, &manifest);

    if (err == TALLY_OK)
        err = cli_json(cli, "{s:o, s:o}", "manifest_root", out_json_hash(manifest.root.bytes),
                       "files", description_files(&manifest));
    tally_manifest_free(&manifest);
    return err;
}
