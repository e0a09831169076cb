/* Infers the environment of a promotion from the version's only open request.
 *
 * The promotion then names that request, so it cannot complete another one, or become a
 * promotion without a request, if the ledger changes before the event is decided. */
#include "client/workflow/defaults/environment.h"

#include <jansson.h>

#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/defaults/defaults.h"

void environment_tell(const struct workflow_run *run, const char *environment)
{
    if (run->context->remote == NULL && !context_flag(run->context, "environment"))
        context_routine(run->context, "using the only open request, which is for %s",
                        environment);
}

static enum tally_err fail_missing(const struct workflow_run *run, const char *why)
{
    return context_failf(run->context, TALLY_E_INVALID, "--environment is missing, and %s",
                         why);
}

/* Sets *ret_environment to the only environment in which the version was promoted, or to NULL.
 * `with`, unless it is NULL, counts as one of them. */
static enum tally_err find_only_promoted(struct workflow_run *run, const char *with,
                                         const char **ret_environment)
{
    struct history history;
    const enum tally_err err =
        find_history(run, run->subject, EVENT_STAGE_TRANSITIONED, &history);

    *ret_environment = NULL;
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < history.count; i++) {
        if (with == NULL) with = history.events[i].event.environment;
        if (!text_same(history.events[i].event.environment, with)) return TALLY_OK;
    }
    *ret_environment = with;
    return TALLY_OK;
}

/* A repeated command with --once finds no open request, because its first run completed it.
 * Sets the environment if the version was promoted in only one, and may still run there. */
static enum tally_err take_promoted(struct workflow_run *run)
{
    struct tally_check_query query = {.version = run->subject};
    bool may_run = false;
    enum tally_err err = find_only_promoted(run, NULL, &query.environment);

    if (err != TALLY_OK || query.environment == NULL) return err;
    err = find_may_run(run, &query, &may_run);
    if (err != TALLY_OK || !may_run) return err;
    context_routine(run->context, "using the environment %s, the only one with an approval",
                    query.environment);
    return workflow_set(run, "environment", json_string(query.environment));
}

/* A repeated command with --once must not complete a later request for another environment. */
static enum tally_err check_not_repeated(struct workflow_run *run, const char *environment)
{
    const char *only = NULL;

    if (!context_flag(run->context, "once") || workflow_has(run, "request")) return TALLY_OK;
    const enum tally_err err = find_only_promoted(run, environment, &only);

    if (err != TALLY_OK || only != NULL) return err;
    return context_failf(run->context, TALLY_E_INVALID,
                         "--environment is missing, and with --once the command can mean the "
                         "open request for %s or an earlier promotion in another environment; "
                         "give --environment=NAME",
                         environment);
}

static enum tally_err take_requested(struct workflow_run *run,
                                     const struct tally_approvals_result *requests)
{
    const struct tally_approval *open = NULL;
    char names[512], version[LIMIT_SUBJECT_SIZE + 1];
    struct text list = text_begin(names, sizeof names);
    uint32_t count = 0;

    for (size_t i = 0; i < requests->approvals_count; i++) {
        const struct tally_approval *row = &requests->approvals[i];

        if (!workflow_allows(run, "request", row->request)) continue;
        if (row->stuck[0] != '\0') {
            context_note(run->context, "the request for %s cannot be completed: %s",
                         row->environment, row->stuck);
            continue;
        }
        text_put(&list, "%s%s", count++ == 0 ? "" : ", ", row->environment);
        open = row;
    }
    (void)find_short_version(run->subject, version);
    if (count > 1)
        return context_failf(run->context, TALLY_E_INVALID,
                             "--environment is missing, and %s has %u open requests; give one "
                             "of %s",
                             version, count, names);
    if (open == NULL) return TALLY_OK;
    enum tally_err err = check_not_repeated(run, open->environment);

    if (err != TALLY_OK) return err;
    if (!workflow_has(run, "request")) environment_tell(run, open->environment);
    err = workflow_set_hash(run, "request", open->request);
    return err == TALLY_OK ? workflow_set(run, "environment", json_string(open->environment))
                           : err;
}

enum tally_err environment_infer(struct workflow_run *run)
{
    const struct tally_approvals_query query = {.version = run->subject};
    const struct tally_approvals_result *requests = NULL;

    if (workflow_has(run, "environment")) return TALLY_OK;
    if (workflow_has(run, "recipe"))
        return fail_missing(run, "a promotion by a recipe has no request that names it");
    enum tally_err err = find_checked(
        run, run->cluster.calls->approvals(run->cluster.client, &query, &requests, &run->diag));

    if (err != TALLY_OK) return err;
    err = take_requested(run, requests);
    if (err == TALLY_OK && requests->approvals_count == 0 &&
        context_flag(run->context, "once") && !workflow_has(run, "request"))
        err = take_promoted(run);
    run->cluster.calls->free_result(requests);
    if (err != TALLY_OK || workflow_has(run, "environment")) return err;
    return fail_missing(run, workflow_has(run, "request")
                                 ? "--request names no open request; give --environment=NAME"
                                 : "no request is open; give --environment=NAME, or open one "
                                   "with 'tally request'");
}
