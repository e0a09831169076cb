#include "governance/rules/legacy/deployed.h"

#include "governance/eligibility/legacy/legacy.h"

/* May this artifact run in the environment at this time? A rollback has few requirements, so
 * that one person can do it at night: the artifact was approved there once, and has not been
 * blocked since. The same holds for an alias that points to it. */
enum tally_err deployed_gather(struct govern *govern, const struct event *event,
                               struct facts *facts)
{
    const bool back = event->type == EVENT_DEPLOYMENT_ROLLED_BACK;
    const struct legacy_question question = {.root = *artifacts_used(event),
                                             .environment = facts->environment,
                                             .version = back ? NULL : facts->version,
                                             .time_ms = govern->time_ms,
                                             .back = back || event->type == EVENT_ALIAS_SET};
    struct decide_deploy *deploy = &facts->facts.deploy;
    struct legacy_result *legacy_result =
        arena_alloc(govern->entries.arena, sizeof *legacy_result);
    enum tally_err err = TALLY_E_NO_MEMORY;

    if (legacy_result != NULL) err = legacy_find(&govern->entries, &question, legacy_result);
    if (err != TALLY_OK) return err;
    if (legacy_result->answer != REASON_NONE)
        deploy->reasons = UINT32_C(1) << legacy_result->answer;
    if (!back) return TALLY_OK;
    facts->version = legacy_result->version;
    deploy->version_ended = false;
    deploy->approved = legacy_result->version != NULL;
    return TALLY_OK;
}
