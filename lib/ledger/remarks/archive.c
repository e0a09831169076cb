/* Remarks on the archiving of a model, which does not stop the versions that have served.
 *
 * Every approval of the model is checked against the state after the event. The last remarks
 * say if the list or the scan is incomplete. */
#include "governance/eligibility/eligibility.h"
#include "governance/state/stage.h"
#include "governance/state/subject.h"
#include "ledger/remarks/remarks.h"

enum { LISTED_MAX = REMARKS_MAX / 2 }; /* the rest is for the versions that the event stops */

struct survey {
    struct remarks *remarks;
    struct entries after; /* its arena holds one approval, and is reset for the next */
    uint32_t count;       /* of the approvals that still give a yes */
    bool expired;
    enum tally_err err;
};

static enum tally_err examine(struct survey *survey, const char *version,
                              struct bytes environment)
{
    struct eligibility found;
    struct subject_state state;

    if (version == NULL || environment.data == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = subject_state_of(&survey->after, version, &state);

    if (err != TALLY_OK || state.ended) return err;
    const struct eligibility_question question = {.root = state.manifest_root,
                                                  .environment = environment,
                                                  .version = version,
                                                  .time_ms = survey->remarks->govern->time_ms};

    err = eligibility_answer(&survey->after, &question, &found);
    if (err != TALLY_OK || found.answer.check.answer != TALLY_OK) return err;
    if (survey->count++ < LISTED_MAX)
        remarks_add(survey->remarks,
                    "%s still gets a yes in %s after the archiving; to end that approval, run "
                    "'tally withdraw --approval --version=%s --environment=%s'",
                    version, found.answer.check.environment, version,
                    found.answer.check.environment);
    return TALLY_OK;
}

static bool visit_stage(void *context, struct bytes key, struct bytes value)
{
    struct survey *survey = context;
    const struct ledger_effects_options *options = &survey->remarks->options;
    struct arena *arena = survey->after.arena;
    struct bytes version, environment;
    struct stage stage;

    if (!stage_read(key, value, &version, &environment, &stage)) {
        survey->err = entry_damaged(&survey->after, "stage of a version");
        return false;
    }
    survey->expired = options->expired != NULL && options->expired(options->context);
    if (survey->expired) return false;
    if (!stage.approved) return true;
    arena_reset(arena);
    survey->err = examine(survey, (const char *)arena_copy(arena, version).data,
                          arena_copy(arena, environment));
    return survey->err == TALLY_OK;
}

enum tally_err remarks_of_archive(struct remarks *remarks)
{
    const char *model = remarks->event->subject;
    const char *prefix = arena_printf(remarks->before.arena, "%s/version/", model);
    struct survey survey = {remarks, .after = remarks->after};
    enum tally_err err =
        prefix == NULL ? TALLY_E_NO_MEMORY : arena_open(0, &survey.after.arena);

    if (err != TALLY_OK) return err;
    err = remarks_scan(remarks, 'x', text_bytes(prefix), visit_stage, &survey);
    arena_close(survey.after.arena);
    if (survey.count > LISTED_MAX)
        remarks_add(remarks, "%u approvals in all still give a yes; 'tally list %s' shows them",
                    survey.count, model);
    if (survey.expired)
        remarks_add(remarks,
                    "the node had no time to find every version that still gets a yes; 'tally "
                    "list %s' shows them",
                    model);
    return err == TALLY_OK ? survey.err : err;
}
