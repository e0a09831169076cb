#include "command/everyday/checked_paths.h"

#include <string.h>

#include "artifact/location.h"
#include "artifact/ollama.h"
#include "base/os/disk.h"
#include "base/os/file.h"

static void replace(struct cli *cli, const char *option, const char *value)
{
    for (size_t i = 0; i < cli->command->options_count; i++)
        if (strcmp(cli->command->options[i].name, option) == 0) cli->options[i].value = value;
}

/* Returns the location that the check reads. */
static const char *resolve_source(const char *given, struct checked_path *to)
{
    if (given == NULL || ollama_is_named(given) || !disk_exists(given)) return given;
    to->served = given;
    if (!file_resolve(given, false, to->file)) return given;
    to->served = to->file;
    if (!location_is_virtual(given) || !file_resolve(given, true, to->source) ||
        strcmp(strrchr(to->source, '/'), strrchr(to->file, '/')) == 0)
        return strcpy(to->source, to->file);
    /* Loaders need the extension, which a blob of the Hugging Face cache lacks. */
    if (!location_is_virtual(to->file)) to->served = to->source;
    return to->source;
}

static void resolve_copy(struct cli *cli, const char *option, struct checked_path *to)
{
    const char *given = cli_text(cli, option);

    if (given == NULL) return;
    to->served = file_resolve(given, false, to->copy) ? to->copy : given;
    replace(cli, option, to->served);
}

void checked_paths_resolve(struct cli *cli, struct checked_paths *ret_paths)
{
    ret_paths->artifact.served = ret_paths->base.served = NULL;
    cli->arguments[0] = resolve_source(cli->arguments[0], &ret_paths->artifact);
    replace(cli, "base", resolve_source(cli_text(cli, "base"), &ret_paths->base));
    resolve_copy(cli, "copy", &ret_paths->artifact);
    resolve_copy(cli, "copy-base", &ret_paths->base);
}

static enum tally_err confirm(struct cli *cli, const struct checked_path *path)
{
    char now[PATH_MAX];

    if (path->served != path->file ||
        (file_resolve(path->source, false, now) && strcmp(now, path->file) == 0))
        return TALLY_OK;
    return cli_failf(cli, TALLY_E_MISMATCH,
                     "%s was moved during the check; run the command again", path->source);
}

enum tally_err checked_paths_confirm(struct cli *cli, const struct checked_paths *paths)
{
    const enum tally_err err = confirm(cli, &paths->artifact);

    return err == TALLY_OK ? confirm(cli, &paths->base) : err;
}
