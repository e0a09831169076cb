/* Finds where the versions of each model serve or are approved, by scans of the state. */
#include <jansson.h>
#include <stdlib.h>

#include "crypto/hash.h"
#include "governance/eligibility/mismatch.h"
#include "governance/eligibility/verdict.h"
#include "report/inventory/survey.h"

static void add(struct survey *survey, struct arena *arena, struct uses *uses, struct use use)
{
    struct use *items = arena_grow(arena, uses->items, uses->count, sizeof use);

    if (!survey_has(survey, items)) return;
    items[uses->count++] = use;
    uses->items = items;
}

static bool is_wanted(const struct survey *survey, struct bytes environment)
{
    const char *wanted = survey->filter->environment;

    return environment.size > 0 &&
           (wanted == NULL || bytes_equal(environment, text_bytes(wanted)));
}

/* ---- answers ---- */

bool use_answer(struct survey *survey, struct use *use, struct eligibility *ret_eligibility)
{
    struct report *report = survey->report;
    const struct eligibility_question question = {.root = use->root,
                                                  .environment = text_bytes(use->environment),
                                                  .version = use->version,
                                                  .time_ms = report_moment(report)};

    if (!survey_ok(survey, report_continues(report)) ||
        !survey_ok(survey, use->target == NULL
                               ? replay_eligibility(report->replay, &question, ret_eligibility,
                                                    &report->refusal)
                               : report_serving_answer(report, report->replay, use->target,
                                                       use->item, ret_eligibility)))
        return false;
    use->judged = true;
    use->until_ms = ret_eligibility->answer.valid_until_ms;
    use->refused = use->target != NULL && ret_eligibility->answer.check.answer != TALLY_OK;
    return true;
}

bool use_is_refused(struct survey *survey, struct use *use)
{
    struct eligibility eligibility;

    if (use->target != NULL && !use->judged) (void)use_answer(survey, use, &eligibility);
    return use->refused;
}

/* ---- what serves ---- */

/* The version as which `tally check` judges an observed artifact; "" if it is none. Only a
 * choice among several approved versions needs the answer. */
static const char *version_of(struct survey *survey, struct use *use)
{
    const struct entries *entries = survey_entries(survey);
    struct eligibility eligibility;
    struct content content;
    struct names approved;

    if (!survey_ok(survey, verdict_versions(entries, &use->root, text_bytes(use->environment),
                                            &approved)))
        return "";
    if (approved.count > 1 && use_answer(survey, use, &eligibility) &&
        eligibility.answer.check.version[0] != '\0')
        return eligibility.answer.check.version;
    if (approved.count > 0) return approved.items[0];
    return survey_ok(survey, content_get(entries, &use->root, &content)) &&
                   content.versions.count > 0
               ? content.versions.items[0]
               : "";
}

static void add_served(struct survey *survey, const struct report_target *target,
                       const struct served *item, bool differs)
{
    struct arena *arena = survey->report->arena;
    struct use use = {.model = "",
                      .version = item->version,
                      .environment = target->environment,
                      .root = item->manifest_root,
                      .index = item->index,
                      .time_ms = item->time_ms,
                      .target = target,
                      .item = item,
                      .seen =
                          endpoint_find(&target->served, SERVED_OBSERVED, &item->manifest_root),
                      .differs = differs};

    if (item->how == SERVED_OBSERVED) {
        /* An artifact has one use for all its observations: its deployment, if it has one. */
        if (item != use.seen || !mismatch_is(&target->served, true, item)) return;
        use.version = survey_copy(survey, arena, text_bytes(version_of(survey, &use)));
    }
    if (use.version[0] != '\0') use.model = subject_top(arena, use.version);
    if (survey_has(survey, use.model)) add(survey, arena, &survey->serving, use);
}

/* The targets outlive the scratch arena. */
static struct entries lasting_entries(const struct survey *survey)
{
    struct entries entries = survey->entries;

    entries.arena = survey->report->arena;
    return entries;
}

static void add_endpoint(struct survey *survey, const char *path)
{
    const struct entries entries = lasting_entries(survey);
    struct report_target *target = arena_zalloc(entries.arena, 1, sizeof *target);
    struct about about;
    bool differs = false;

    if (!survey_has(survey, target) ||
        !survey_ok(survey, about_get(survey_entries(survey), path, strlen(path), &about)) ||
        !is_wanted(survey, about.environment))
        return;
    target->endpoint = path;
    target->alias = "";
    target->environment = survey_copy(survey, entries.arena, about.environment);
    if (!survey_ok(survey, endpoint_get(&entries, path, &target->served))) return;
    const struct endpoint *served = &target->served;

    for (uint32_t i = 0; i < served->count && !differs; i++)
        differs = mismatch_is(served, true, &served->items[i]);
    if (differs && endpoint_count(served, SERVED_OBSERVED) == served->count)
        differs = survey_find(survey, (struct mirror_query){MIRROR_SUBJECT, .text = path,
                                                            .type = EVENT_DEPLOYMENT_STARTED,
                                                            .limit = 1})
                      .count > 0;
    for (uint32_t i = 0; i < served->count; i++)
        add_served(survey, target, &served->items[i], differs);
}

/* The key is the model, the environment and the alias, each with a NUL. */
static void add_alias(struct survey *survey, const char *model)
{
    const char *environment = model + strlen(model) + 1;
    const char *alias = environment + strlen(environment) + 1;
    const struct entries entries = lasting_entries(survey);
    struct report_target *target = arena_zalloc(entries.arena, 1, sizeof *target);
    struct served *item = arena_zalloc(entries.arena, 1, sizeof *item);
    char name[2 * LIMIT_SUBJECT_SIZE];

    if (!survey_has(survey, target) || !survey_has(survey, item) ||
        !is_wanted(survey, text_bytes(environment)) ||
        !survey_ok(survey, alias_get(&entries, model, environment, alias, item)) ||
        item->version[0] == '\0')
        return;
    (void)snprintf(name, sizeof name, "%s@%s", model, alias);
    *target =
        (struct report_target){.endpoint = "",
                               .alias = survey_copy(survey, entries.arena, text_bytes(name)),
                               .environment = environment,
                               .served = {1, item}};
    add_served(survey, target, item, false);
}

static int compare_uses(const void *a, const void *b)
{
    const struct use *x = a, *y = b;
    int order = strcmp(x->model, y->model);

    if (order == 0) order = strcmp(x->environment, y->environment);
    if (order == 0) order = strcmp(x->target->alias, y->target->alias);
    if (order == 0) order = strcmp(x->target->endpoint, y->target->endpoint);
    if (order == 0) order = (x->index > y->index) - (x->index < y->index);
    return order;
}

void uses_read_serving(struct survey *survey)
{
    const struct names endpoints = survey_keys(survey, 'd', "endpoint/");
    const struct names aliases = survey_keys(survey, 'j', "model/");

    for (uint32_t i = 0; i < endpoints.count && survey->err == TALLY_OK; i++)
        add_endpoint(survey, endpoints.items[i]);
    for (uint32_t i = 0; i < aliases.count && survey->err == TALLY_OK; i++)
        add_alias(survey, aliases.items[i]);
    if (survey->serving.count > 1)
        qsort(survey->serving.items, survey->serving.count, sizeof(struct use), compare_uses);
}

struct model_uses uses_of_model(const struct survey *survey, const char *model)
{
    const struct uses *all = &survey->serving;
    uint32_t first = 0, end = all->count;

    while (first < end) {
        const uint32_t middle = first + (end - first) / 2;

        if (strcmp(all->items[middle].model, model) < 0)
            first = middle + 1;
        else
            end = middle;
    }
    while (end < all->count && strcmp(all->items[end].model, model) == 0) end++;
    return (struct model_uses){.model = model,
                               .uses = {end - first, end == first ? NULL : all->items + first},
                               .serving_count = end - first,
                               .complete = model[0] == '\0'};
}

/* ---- the other uses of a model ---- */

struct versions {
    struct survey *survey;
    struct model_uses *model;
    struct uses registered; /* in the order of their names */
    struct uses approvals;  /* of the versions that have not ended */
    uint32_t at;            /* in `registered`: the version of the last approval */
};

static bool take_version(void *context, struct bytes key, struct bytes value)
{
    struct versions *versions = context;
    struct survey *survey = versions->survey;
    struct subject_state state = {0};

    if (!subject_state_decode(value, &state))
        return survey_ok(survey, entry_damaged(&survey->entries, "state of a version"));
    if (state.registered)
        add(survey, survey->of_model, &versions->registered,
            (struct use){.model = versions->model->model,
                         .version = survey_copy(survey, survey->of_model,
                                                bytes_of(key.data + 1, key.size - 1)),
                         .environment = "",
                         .root = state.manifest_root,
                         .ended = state.ended});
    return survey->err == TALLY_OK;
}

/* The stages have the same order as the versions. */
static bool take_stage(void *context, struct bytes key, struct bytes value)
{
    struct versions *versions = context;
    struct survey *survey = versions->survey;
    const struct uses *all = &versions->registered;
    struct bytes version, environment;
    struct stage stage;

    if (!stage_read(key, value, &version, &environment, &stage))
        return survey_ok(survey, entry_damaged(&survey->entries, "stage of a version"));
    if (!stage.approved || !is_wanted(survey, environment)) return true;
    while (versions->at < all->count &&
           !bytes_equal(text_bytes(all->items[versions->at].version), version))
        versions->at++;
    if (versions->at == all->count)
        return survey_ok(survey, entry_damaged(&survey->entries, "stage of a version"));
    struct use use = all->items[versions->at];

    use.environment = survey_copy(survey, survey->of_model, environment);
    use.index = stage.index;
    use.time_ms = stage.time_ms;
    if (!use.ended) add(survey, survey->of_model, &versions->approvals, use);
    return survey->err == TALLY_OK;
}

/* By environment, and then the newest first. */
static int compare_approvals(const void *a, const void *b)
{
    const struct use *x = a, *y = b;
    const int order = strcmp(x->environment, y->environment);

    return order != 0 ? order : (x->index < y->index) - (x->index > y->index);
}

static void add_approvals(struct survey *survey, struct model_uses *model,
                          struct uses approvals)
{
    json_t *serving = json_object();
    char key[2 * LIMIT_SUBJECT_SIZE + 2];

    for (uint32_t i = 0; i < model->serving_count; i++) {
        const struct use *use = &model->uses.items[i];

        (void)snprintf(key, sizeof key, "%s %s", use->environment, use->version);
        survey_set(survey, serving, key, json_true());
    }
    if (approvals.count > 1)
        qsort(approvals.items, approvals.count, sizeof(struct use), compare_approvals);
    for (uint32_t i = 0; i < approvals.count; i++) {
        const struct use *use = &approvals.items[i];

        (void)snprintf(key, sizeof key, "%s %s", use->environment, use->version);
        if (json_object_get(serving, key) != NULL) continue;
        if (i > 0 && strcmp(approvals.items[i - 1].environment, use->environment) == 0)
            model->older_approvals++;
        else
            add(survey, survey->of_model, &model->uses, *use);
    }
    json_decref(serving);
}

/* A version that has not ended takes precedence. */
static void add_newest(struct survey *survey, struct model_uses *model, struct uses registered)
{
    const struct use *newest = NULL;
    struct registration registration;

    for (uint32_t i = 0; i < registered.count; i++) {
        struct use *use = &registered.items[i];

        if (!survey_ok(survey,
                       registration_get(survey_entries(survey), use->version, &registration)))
            return;
        use->index = registration.index;
        if (newest == NULL ||
            (use->ended == newest->ended ? use->index > newest->index : newest->ended))
            newest = use;
    }
    if (newest != NULL) add(survey, survey->of_model, &model->uses, *newest);
}

void uses_complete(struct survey *survey, struct model_uses *model)
{
    struct versions versions = {.survey = survey, .model = model};
    const struct uses serving = model->uses;
    char prefix[LIMIT_SUBJECT_SIZE + sizeof "/version/"];

    if (model->complete) return;
    model->complete = true;
    model->uses = (struct uses){.count = 0};
    for (uint32_t i = 0; i < serving.count; i++)
        add(survey, survey->of_model, &model->uses, serving.items[i]);
    model->serving_count = model->uses.count;
    (void)snprintf(prefix, sizeof prefix, "%s/version/", model->model);
    survey_scan(survey, 's', prefix, take_version, &versions);
    survey_scan(survey, 'x', prefix, take_stage, &versions);
    model->versions_count = versions.registered.count;
    add_approvals(survey, model, versions.approvals);
    if (model->uses.count == 0 && survey->filter->environment == NULL)
        add_newest(survey, model, versions.registered);
}
