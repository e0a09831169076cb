#include "command/everyday/exec_paths.h"

#include <string.h>
#include <tally/inputs.h>

#include "artifact/location.h"
#include "artifact/ollama.h"
#include "base/os/disk.h"
#include "base/os/file.h"

static void replace_option(struct cli *cli, const char *option, const char *value)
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
    to->served = given == to->copy || file_resolve(given, false, to->copy) ? to->copy : given;
    replace_option(cli, option, to->served);
}

void exec_paths_resolve(struct cli *cli, struct checked_path *artifact,
                        struct checked_path *base)
{
    const char *base_path = base->given;
    char snapshot[PATH_MAX];

    if (base_path != NULL && !location_is_given(base_path) &&
        tally_hub_find(base_path, snapshot, sizeof snapshot, NULL) == TALLY_OK)
        base_path = region_strdup(cli->region, snapshot);
    artifact->served = base->served = NULL;
    cli->arguments[0] = resolve_source(artifact->given, artifact);
    replace_option(cli, "base", resolve_source(base_path, base));
    resolve_copy(cli, "copy", artifact);
    resolve_copy(cli, "copy-base", base);
}

enum tally_err exec_paths_confirm(struct cli *cli, const struct checked_path *path)
{
    char now[PATH_MAX];

    if (path->served != path->file ||
        (file_resolve(path->source, false, now) && strcmp(now, path->file) == 0))
        return TALLY_OK;
    return cli_failf(cli, TALLY_E_MISMATCH,
                     "%s was moved during the check; run the command again", path->source);
}
