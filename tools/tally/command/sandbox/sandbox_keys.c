/* Finds the keys of a sandbox's people from any working directory, so that --key=bob works
 * after `cd`.
 *
 * A file in the working directory has priority. The keys are found only while the command uses
 * the sandbox's trust file, so none of them signs for another ledger by accident. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/text/text.h"
#include "cli/cli_help.h"
#include "command/sandbox/sandbox.h"

/* Does anything but a folder have this path? A broken link counts, so that it is reported. */
static bool is_file(const char *path)
{
    struct stat status;

    return stat(path, &status) == 0 ? !S_ISDIR(status.st_mode) : lstat(path, &status) == 0;
}

/* `item` is FILE or FILE:MEANING. */
static const char *find_key(struct region *region, const char *sandbox, const char *item)
{
    const char *name = region_printf(region, "%.*s", (int)strcspn(item, ":"), item);

    if (strchr(item, '/') != NULL || is_file(item) || is_file(name) ||
        !is_file(region_printf(region, "%s/%s", sandbox, name)))
        return item;
    return region_printf(region, "%s/%s", sandbox, item);
}

static const char *find_keys(struct region *region, const char *sandbox, const char *list)
{
    const char *found = NULL;

    for (char *rest = region_strdup(region, list); rest != NULL;) {
        const char *key = find_key(region, sandbox, strsep(&rest, ","));

        found = found == NULL ? key : region_printf(region, "%s,%s", found, key);
    }
    return found;
}

void cli_find_keys(struct cli *cli)
{
    const char *sandbox = getenv("TALLY_SANDBOX");
    const char *trust = cli_any(cli, "trust") ? cli_text(cli, "trust") : getenv("TALLY_TRUST");

    if (sandbox == NULL || !cli_has(cli, "cluster") ||
        !text_same(trust, region_printf(cli->region, "%s/" SANDBOX_TRUST, sandbox)))
        return;
    for (size_t i = 0; i < cli->command->options_count; i++) {
        struct tally_option *option = &cli->options[i];

        if (option->value == NULL) continue;
        if (text_same(option->name, "key"))
            option->value = find_key(cli->region, sandbox, option->value);
        if (text_same(option->name, "with"))
            option->value = find_keys(cli->region, sandbox, option->value);
    }
}
