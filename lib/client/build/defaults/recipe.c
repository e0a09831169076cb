/* The fields of recipe.* events. */
#include <jansson.h>

#include "base/os/disk.h"
#include "client/build/defaults/find.h"
#include "formats/event/level.h"

enum { JSON_SIZE_MAX = 1024 * 1024 };

/* The library reads the payload as JSON, which is checked with the rest of the event. */
static enum tally_err read_json(struct workflow_run *run, const char *path)
{
    struct tally_diag diag = {""};
    struct bytes text = {0};
    json_error_t error;
    enum tally_err err = disk_read(path, JSON_SIZE_MAX, run->arena, &text, &diag);

    if (err != TALLY_OK) return context_fail(run->context, err, &diag);
    json_t *file =
        json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, &error);
    json_t *terms = json_object_get(file, "terms");
    if (!json_is_object(terms))
        err = context_failf(
            run->context, TALLY_E_INVALID,
            "'%s' is not JSON with the key 'terms', as 'tally recipe show --json' "
            "prints it; only the command 'tally recipe propose' reads YAML",
            path);
    else if (json_object_update(run->payload, terms) != 0)
        err = context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    json_decref(file);
    return err;
}

enum tally_err find_recipe(struct workflow_run *run)
{
    const char *path = context_text(run->context, "file");
    const enum tally_err err = find_require_level(run, LEVEL_ELIGIBILITY, "--recipe");

    if (err != TALLY_OK) return err;
    return run->recipe == NULL ? read_json(run, path) : run->recipe(run, path);
}

enum tally_err find_proposal(struct workflow_run *run)
{
    struct history history;

    if (workflow_has(run, "proposal")) return TALLY_OK;
    const enum tally_err err = find_history(run, run->subject, EVENT_RECIPE_PROPOSED, &history);
    if (err != TALLY_OK) return err;
    if (history.count == 0)
        return context_failf(run->context, TALLY_E_NOT_FOUND,
                             "%s was never proposed; 'tally recipe list' shows the recipes",
                             run->subject);
    return workflow_set_hash(run, "proposal", history.events[0].event.hash.bytes);
}
