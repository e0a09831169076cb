#include "auditor/review/forecast.h"

#include <tally/record.h>

#include "base/scoped.h"
#include "client/workflow/remote.h"
#include "client/workflow/workflow.h"

static void keep_error(void *diag, enum tally_err err, const char *text)
{
    if (err != TALLY_OK) tally_diag_set(diag, "%s", text);
}

static enum tally_err ask(struct workflow_run *run, size_t signers_count,
                          const struct tally_ask_result **ret_result, struct tally_diag *diag)
{
    struct tally_hash ledger_id;
    struct bytes event = {};

    TRY(workflow_begin(run));
    TRY(workflow_make(run));
    TRY(cluster_ledger_id(run->cluster, &ledger_id, diag));
    TRY(workflow_encode(run, signers_count, &ledger_id, &event, diag));
    return cluster_foresee(run->cluster, event, false, ret_result, diag);
}

/* A node gives no facts for most built-in rules. */
static const char *why_of(const struct tally_ask_result *result)
{
    const struct tally_outcome *outcome = &result->outcome;

    if (result->why[0] != '\0' || outcome->failed_rules_count == 0) return result->why;
    return tally_rule(outcome->failed_rules[0]).text;
}

enum tally_err forecast_run(struct cluster cluster, const struct forecast *forecast,
                            struct region *region, struct forecast_outcome *ret_outcome,
                            struct tally_diag *diag)
{
    /* Without a store, the workflow does not look for the documents of a request. */
    static const struct command_remote without_store = {.local_caller = true};
    struct tally_diag why = {""};
    struct command_context context = {.options = forecast->options,
                                      .say = keep_error,
                                      .context = &why,
                                      .remote = &without_store};
    const struct tally_ask_result *result = nullptr;

    while (context.options_count < FORECAST_OPTIONS_MAX &&
           forecast->options[context.options_count].name != nullptr)
        context.options_count++;
    SCOPED_ARENA(arena, diag);
    SCOPED(workflow_end)
    struct workflow_run run = {.context = &context,
                               .row = workflow_named(forecast->command),
                               .cluster = cluster,
                               .arena = arena,
                               .signer = forecast->signers};
    const enum tally_err err =
        ask(&run, forecast->signers[1].name == nullptr ? 1 : 2, &result, &why);

    if (err == TALLY_OK) {
        *ret_outcome = (struct forecast_outcome){result->outcome.allowed, result->slip,
                                                 region_strdup(region, why_of(result))};
        cluster.calls->free_result(result);
        return TALLY_OK;
    }
    if (tally_err_retry(err) && !cluster_rehearses(cluster)) {
        *diag = why;
        return err;
    }
    *ret_outcome = (struct forecast_outcome){.why = region_strdup(region, why.text)};
    return TALLY_OK;
}
