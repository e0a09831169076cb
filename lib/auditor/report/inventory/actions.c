/* Finds what somebody must do about a model. A model needs attention exactly if it has such an
 * action.
 *
 * A version that serves nowhere asks nothing of anybody while its model serves another one, or
 * once a newer version is approved: it may expire, and its results may become old. */
#include <string.h>

#include "auditor/report/inventory/survey.h"
#include "auditor/status/serving_list.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "governance/eligibility/inquiry.h"
#include "governance/state/subject.h"

struct search {
    struct survey *survey;
    struct region *region;
    uint32_t limit; /* 0: none */
    text_set seen;  /* the cause and the command of each action */
    struct model_actions found;
};

static bool is_finished(const struct search *search)
{
    return search->limit != 0 && search->found.count == search->limit;
}

static void add(struct search *search, struct model_action action)
{
    const char *key = region_printf(search->region, "%s %s", action.cause, action.command);

    if (is_finished(search) || MAP_GET(&search->seen, key) != NULL) return;
    (void)text_set_add(search->region, &search->seen, key);
    REGION_APPEND(search->region, search->found.items, search->found.count, action);
}

/* ---- a use ---- */

/* Adds an action whose command takes the use's version and environment. */
static void add_for_version(struct search *search, const struct use *use, const char *cause,
                            const char *verb, const char *purpose)
{
    const char *command = region_printf(search->region, "tally %s %s/%s --environment=%s", verb,
                                        text_last_segment(use->model),
                                        text_last_segment(use->version), use->environment);

    add(search,
        (struct model_action){cause, use->version, command, purpose, verb, use->environment});
}

/* Adds an action whose command takes the use's endpoint, and then these options. */
static void add_for_endpoint(struct search *search, const struct use *use, const char *cause,
                             const char *verb, const char *options, const char *purpose)
{
    const char *endpoint = use->target->endpoint;
    const char *command = region_printf(search->region, "tally %s --endpoint=%s %s", verb,
                                        text_last_segment(endpoint), options);

    add(search,
        (struct model_action){cause, endpoint, command, purpose, verb, use->environment});
}

static bool ends_soon(struct survey *survey, const struct tally_answer *answer)
{
    if (answer->valid_until_ms == 0) return false;
    const uint64_t near_ms = serving_end_nears_ms(answer);

    if (report_moment(survey->report) >= near_ms) return true;
    survey->changes_ms = time_earlier(survey->changes_ms, near_ms);
    return false;
}

static void add_of_answer(struct search *search, struct use *use)
{
    static const char stopped[] = "--replica=REPLICA --stopped";
    const struct tally_answer *answer = use_answer(search->survey, use);

    if (answer == NULL) return;
    if (use->version[0] == '\0')
        add_for_endpoint(search, use, "refused", "observe", stopped,
                         "stop the server of the unregistered artifact, and record that");
    else if (answer->check.answer != TALLY_OK && use->target != NULL)
        add_for_version(search, use, "refused", "show",
                        "get the commands that take it out of service or end the cause");
    else if (answer->check.answer != TALLY_OK)
        add_for_version(search, use, "ineligible", "show",
                        "get the commands that end the cause, or else retire the version");
    if (use->differs)
        add_for_endpoint(search, use, "differs", "observe", stopped,
                         "stop the server of what is not deployed there, and record that");
    if (answer->check.answer != TALLY_OK) return;
    if (answer->warnings_count > 0)
        add_for_version(search, use, "warning", "show",
                        "get the commands that end each warning");
    if (!ends_soon(search->survey, answer)) return;
    if (serving_has_grace_period(answer))
        add_for_version(search, use, "expiring", "show",
                        "get the commands that replace it before its yes ends");
    else
        add_for_version(search, use, "expiring", "request", "renew the approval");
}

static void add_of_use(struct search *search, struct use *use)
{
    add_of_answer(search, use);
    if (!use_monitoring_is_overdue(search->survey, use)) return;
    const char *options = region_printf(
        search->region, "--root=%s --kind=KIND --from=TIME --report=FILE --outcome=OUTCOME",
        OUT_HEX(use->root.bytes));

    add_for_endpoint(search, use, "monitoring_overdue", "monitor", options,
                     "record a monitoring report");
}

/* ---- a model ---- */

/* Is it archived, and out of service? */
static bool has_ended(struct survey *survey, const struct model_uses *model)
{
    struct subject_state state;

    return model->serving_count == 0 &&
           survey_ok(survey, subject_state_of(survey_entries(survey), model->model, &state)) &&
           state.ended;
}

static void add_of_incidents(struct search *search, struct model_uses *model)
{
    const struct names open = uses_incidents(search->survey, model);

    for (uint32_t i = 0; i < open.count; i++) {
        const char *command = region_printf(
            search->region,
            "tally incident close --incident=%s --resolution=RESOLUTION --report=FILE",
            text_last_segment(open.items[i]));

        add(search, (struct model_action){"incident", open.items[i], command,
                                          "once the incident is resolved, close it",
                                          "incident close", NULL});
    }
}

static void add_of_owner(struct search *search, const struct model_uses *model)
{
    if (model->model[0] == '\0') return;
    if (survey_owner_state(search->survey, model->owner) == MODEL_OWNER_ACTIVE) return;
    const char *command =
        region_printf(search->region, "tally model update --model=%s --owner=PERSON",
                      text_last_segment(model->model));

    add(search, (struct model_action){"owner_missing", model->model, command,
                                      "name a new owner", "model update", NULL});
}

struct model_actions actions_find(struct survey *survey, struct model_uses *model,
                                  uint32_t limit)
{
    struct search search = {.survey = survey, .region = survey->of_model, .limit = limit};

    if (!has_ended(survey, model)) {
        if (model->serving_count == 0) uses_complete(survey, model);
        const uint32_t count =
            model->serving_count > 0 ? model->serving_count : model->uses.count;

        for (uint32_t i = 0; i < count && !is_finished(&search); i++)
            if (!model->uses.items[i].superseded) add_of_use(&search, &model->uses.items[i]);
        add_of_owner(&search, model);
    }
    if (!is_finished(&search)) add_of_incidents(&search, model);
    return search.found;
}
