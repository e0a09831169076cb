/* Completes the event of `tally observe`. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/text/out_values.h"
#include "client/build/defaults/find.h"
#include "client/option_words.h"
#include "formats/event/level.h"

enum tally_err take_observed(struct workflow_run *run)
{
    const bool stopped = workflow_has(run, "stopped"), named = workflow_has(run, "replica");

    if (!workflow_has(run, "manifest_root") && !(stopped && named))
        return context_failf(
            run->context, TALLY_E_INVALID, "--root is missing%s",
            stopped ? OPTION_WORDS(run->context, "; give it, --replica or both") : "");
    if (stopped && (workflow_has(run, "mode") || workflow_has(run, "claimed_version")))
        return context_failf(run->context, TALLY_E_INVALID,
                             "--stopped cannot be used with --add or --claimed-version");
    if (!stopped && !workflow_has(run, "method"))
        return context_failf(run->context, TALLY_E_INVALID, "--method is missing");
    if (!stopped && !named) return TALLY_OK;
    return find_require_level(run, LEVEL_ENDPOINTS, named ? "--replica" : "--stopped");
}

/* Sets run->unchanged if the endpoint's observations would stay the same. */
static enum tally_err find_unchanged(struct workflow_run *run, const char *replica)
{
    const struct tally_serving_query query = {.endpoint = run->subject,
                                              .without_answers = true};
    const char *root = json_string_value(json_object_get(run->payload, "manifest_root"));
    struct tally_diag diag = {""};
    char hex[OUT_HEX_SIZE];
    size_t same = 0, others = 0;
    const enum tally_err err =
        run->cluster.calls->serving(run->cluster.client, &query, &run->serving, &diag);

    if (err != TALLY_OK) return cluster_refused(run->context, err, &diag);
    for (size_t i = 0; i < run->serving->items_count; i++) {
        const struct tally_serving *item = &run->serving->items[i];

        if (item->how != TALLY_SERVING_OBSERVED || strcmp(item->name, replica) != 0) continue;
        if (root == NULL || strcmp(root, out_hex(item->manifest_root, hex)) == 0)
            same++;
        else
            others++;
    }
    if (workflow_has(run, "stopped") && same == 0)
        (void)snprintf(run->unchanged, sizeof run->unchanged,
                       "there is no such observation %s%s",
                       replica[0] == '\0' ? "without a replica" : "of replica ", replica);
    if (!workflow_has(run, "stopped") && same > 0 && (others == 0 || workflow_has(run, "mode")))
        (void)snprintf(run->unchanged, sizeof run->unchanged,
                       "replica %s is already observed to serve this artifact", replica);
    return TALLY_OK;
}

enum tally_err find_observed(struct workflow_run *run)
{
    const char *replica = json_string_value(json_object_get(run->payload, "replica"));
    enum tally_err err = find_now(run);

    if (err == TALLY_OK && (replica != NULL || workflow_has(run, "stopped")))
        err = find_unchanged(run, replica == NULL ? "" : replica);
    return err;
}
