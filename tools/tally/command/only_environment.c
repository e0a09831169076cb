#include "command/only_environment.h"

#include "base/scoped.h"
#include "base/text/text.h"
#include "client/read/history.h"
#include "command/options.h"

struct environments {
    struct region *region;
    const char *newest;
    struct text names;
    uint32_t count;
};

static enum tally_err add_environment(void *context, const struct history_event *item)
{
    struct environments *found = context;

    found->newest = region_strdup(found->region, text_last_segment(item->event.subject));
    text_put(&found->names, "%s%s", found->count++ == 0 ? "" : ", ", found->newest);
    return TALLY_OK;
}

enum tally_err only_environment_take(struct cli *cli, enum tally_err missing)
{
    char names[OUTPUT_MESSAGE_SIZE];
    struct environments found = {cli->region, .names = text_begin(names, sizeof names)};
    struct tally_diag diag = {""};

    TRY(options_connect(cli, false));
    const enum tally_err err = history_scan_type(cli->cluster, EVENT_ENVIRONMENT_REGISTERED,
                                                 add_environment, &found, &diag);

    options_disconnect(cli);
    if (err != TALLY_OK) return cluster_refused(&cli->context, err, &diag);
    if (found.count == 1) {
        cli_default(cli, "environment", found.newest);
        return TALLY_OK;
    }
    if (found.count == 0)
        cli_note(cli,
                 "--environment=NAME is missing, and the ledger has none; register one with "
                 "'tally environment register NAME --kind=production'");
    else
        cli_note(cli, "--environment=NAME is missing, and the ledger has %u; give one of %s",
                 found.count, names);
    return missing;
}
