/* Finds where the versions of each model serve or are approved, and describes each such use.
 *
 * What serves is read once for the whole ledger, because endpoints are not stored by model. The
 * approvals of a model are read only when a filter or its item needs them. An answer is the
 * most expensive fact, so it is asked late and only once. Everything that may run is listed: an
 * approval is left out only if its version has ended, if it serves in that environment, or if
 * it is superseded and may not run. */
#include <stdlib.h>

#include "auditor/report/inventory/survey.h"
#include "auditor/report/observations.h"
#include "auditor/report/undeployed_mirror.h"
#include "base/text/text.h"
#include "formats/event/outcome.h"
#include "governance/eligibility/ancestry.h"
#include "governance/eligibility/input_classes.h"
#include "governance/eligibility/input_licences.h"
#include "governance/eligibility/mismatch.h"
#include "governance/eligibility/verdict.h"
#include "ledger/views/judged_results.h"
#include "ledger/views/serving.h"

static void append_use(struct region *region, struct uses *uses, struct use use)
{
    REGION_APPEND(region, uses->items, uses->count, use);
}

static bool is_wanted(const struct survey *survey, struct bytes environment)
{
    const char *wanted = survey->filter->environment;

    return environment.size > 0 &&
           (wanted == NULL || bytes_equal(environment, text_bytes(wanted)));
}

/* ---- facts about a use ---- */

static enum tally_err ask(struct report *report, const struct use *use,
                          struct eligibility *ret_eligibility)
{
    if (use->target != NULL)
        return report_serving_answer(report, use->target, use->item, ret_eligibility);
    const struct eligibility_question question = {.root = use->root,
                                                  .environment = text_bytes(use->environment),
                                                  .version = use->version,
                                                  .time_ms = report_moment(report)};

    return replay_eligibility(report->replay, &question, ret_eligibility, &report->refusal);
}

const struct tally_answer *use_answer(struct survey *survey, struct use *use)
{
    struct report *report = survey->report;
    /* A use that serves is kept for the whole survey. */
    struct region *region = use->target != NULL ? report->region : survey->of_model;
    struct answer_copier copier = {.arena = region_arena(region)};
    struct eligibility eligibility;

    if (use->answer != NULL) return use->answer;
    if (use->environment[0] == '\0') return NULL;
    if (!survey_ok(survey, report_continues(report))) return NULL;
    if (!survey_ok(survey, ask(report, use, &eligibility))) return NULL;
    survey->changes_ms = time_earlier(survey->changes_ms, eligibility.changes_ms);
    use->answer = answer_copy(&copier, &eligibility.answer);
    if (copier.no_memory) (void)survey_ok(survey, TALLY_E_NO_MEMORY);
    return use->answer;
}

bool use_is_refused(struct survey *survey, struct use *use)
{
    const struct tally_answer *answer = use_answer(survey, use);

    return answer != NULL && answer->check.answer != TALLY_OK;
}

bool use_is_listed(struct survey *survey, struct use *use)
{
    return !use->superseded || !use_is_refused(survey, use);
}

/* The answer for an artifact that serves can be about another version with that artifact. */
static const char *checked_version(struct survey *survey, struct use *use)
{
    const struct tally_answer *answer = use->target == NULL ? NULL : use_answer(survey, use);

    return answer != NULL && answer->check.version[0] != '\0' ? answer->check.version
                                                              : use->version;
}

/* What the rules find for the checked version. It lives in the scratch region. */
struct version_facts {
    struct inquiry inquiry;
    struct verdict verdict;
    uint8_t tier;
};

/* Returns false if no version has the artifact, and after an error. */
static bool read_facts(struct survey *survey, struct use *use, struct version_facts *ret_facts)
{
    const char *version = checked_version(survey, use);
    struct inquiry *inquiry = &ret_facts->inquiry;
    struct verdict *verdict = &ret_facts->verdict;

    if (version[0] == '\0' || survey->err != TALLY_OK) return false;
    enum tally_err err =
        inquiry_open(survey_entries(survey), report_moment(survey->report), inquiry);

    if (err == TALLY_OK)
        err = verdict_find(inquiry, version, text_bytes(use->environment), verdict);
    if (err == TALLY_OK)
        err = ancestry_applied_tier(inquiry, &verdict->concerns, &ret_facts->tier);
    return survey_ok(survey, err);
}

uint32_t use_tier(struct survey *survey, struct use *use)
{
    struct version_facts facts;

    if (!read_facts(survey, use, &facts)) return 0;
    survey->changes_ms = time_earlier(survey->changes_ms, facts.inquiry.changes_ms);
    return facts.tier;
}

static uint8_t class_of(struct survey *survey, const struct provenance *provenance)
{
    struct input_classes classes;

    if (!survey_ok(survey, input_classes_find(&survey->entries, provenance, &classes)))
        return 0;
    return class_value_class(&classes.value);
}

uint8_t use_data_class(struct survey *survey, struct use *use)
{
    struct version_facts facts;

    if (!read_facts(survey, use, &facts)) return 0;
    return class_of(survey, &facts.verdict.concerns.provenance);
}

void use_incidents(struct survey *survey, const struct use *use, struct names *found)
{
    const struct incident_query query = {
        .version = use->version,
        .environment = use->environment,
        .endpoint = use->target == NULL ? NULL : use->target->endpoint};

    (void)survey_ok(survey, incidents_find(&survey->incidents, survey_entries(survey), &query,
                                           region_arena(survey->of_model), found));
}

static struct monitoring_source source_of(struct survey *survey)
{
    survey->starts.arena = survey->report->arena;
    return (struct monitoring_source){survey->report->reader, survey_entries(survey),
                                      survey->size, &survey->starts};
}

/* Returns false if the use is not at an endpoint, and after an error. */
static bool read_monitoring(struct survey *survey, struct use *use)
{
    const struct report_target *target = use->target;

    if (target == NULL || target->endpoint[0] == '\0' || survey->err != TALLY_OK) return false;
    if (use->monitoring.index != 0) return true;
    const struct monitoring_source source = source_of(survey);

    return survey_ok(survey, monitoring_read(&source, target->endpoint,
                                             monitoring_item(&target->served, use->item),
                                             &use->monitoring));
}

bool use_monitoring_is_overdue(struct survey *survey, struct use *use)
{
    if (!read_monitoring(survey, use)) return false;
    const uint64_t due_ms = monitoring_due_ms(&use->monitoring, survey->report->max_age_ms);

    if (report_moment(survey->report) > due_ms) return true;
    survey->changes_ms = time_earlier(survey->changes_ms, due_ms + 1);
    return false;
}

/* ---- what serves ---- */

/* The version as which `tally check` judges an observed artifact; "" if it is none. Only a
 * choice among several approved versions needs the answer. */
static const char *version_of(struct survey *survey, struct use *use)
{
    const struct entries *entries = survey_entries(survey);
    struct content content;
    struct names approved;

    if (!survey_ok(survey, verdict_versions(entries, &use->root, text_bytes(use->environment),
                                            &approved)))
        return "";
    if (approved.count > 1 && checked_version(survey, use)[0] != '\0')
        return checked_version(survey, use);
    if (approved.count > 0) return approved.items[0];
    if (!survey_ok(survey, content_get(entries, &use->root, &content))) return "";
    return content.versions.count > 0 ? content.versions.items[0] : "";
}

static void add_served(struct survey *survey, const struct report_target *target,
                       const struct served *item, bool differs)
{
    struct region *region = survey->report->region;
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

    if (item->how == SERVED_OBSERVED)
        use.version = region_strdup(region, version_of(survey, &use));
    if (use.version[0] != '\0') use.model = region_strdup(region, SUBJECT_TOP(use.version));
    append_use(region, &survey->serving, use);
}

/* Does the endpoint serve an artifact that is not deployed there? */
static bool has_mismatch(struct survey *survey, const struct report_target *target)
{
    const struct mirror_query started = {MIRROR_SUBJECT, .text = target->endpoint,
                                         .type = EVENT_DEPLOYMENT_STARTED, .limit = 1};
    const struct endpoint *served = &target->served;

    for (uint32_t i = 0; i < served->count; i++)
        if (mismatch_is(served, true, &served->items[i]))
            return endpoint_count(served, SERVED_OBSERVED) < served->count ||
                   survey_find(survey, started).count > 0;
    return false;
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
    struct report_targets targets;

    (void)survey_ok(survey, report_serving_read(survey->report, &targets));
    for (uint32_t i = 0; i < targets.count && survey->err == TALLY_OK; i++) {
        const struct report_target *target = &targets.items[i];

        if (!is_wanted(survey, text_bytes(target->environment))) continue;
        const bool differs = has_mismatch(survey, target);

        for (uint32_t k = 0; k < target->served.count; k++)
            if (!served_is_repeat(&target->served, &target->served.items[k]))
                add_served(survey, target, &target->served.items[k], differs);
    }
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
                               .owner = "",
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
        append_use(survey->of_model, &versions->registered,
                   (struct use){.model = versions->model->model,
                                .version = survey_copy(survey->of_model,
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

    use.environment = survey_copy(survey->of_model, environment);
    use.index = stage.index;
    use.time_ms = stage.time_ms;
    if (!use.ended) append_use(survey->of_model, &versions->approvals, use);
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
    text_set serving = {0};
    char key[2 * LIMIT_SUBJECT_SIZE + 2];

    for (uint32_t i = 0; i < model->serving_count; i++) {
        const struct use *use = &model->uses.items[i];

        (void)snprintf(key, sizeof key, "%s %s", use->environment, use->version);
        (void)text_set_add(survey->of_model, &serving, key);
    }
    if (approvals.count > 1)
        qsort(approvals.items, approvals.count, sizeof(struct use), compare_approvals);
    for (uint32_t i = 0; i < approvals.count; i++) {
        struct use *use = &approvals.items[i];

        use->superseded = i > 0 && strcmp(use[-1].environment, use->environment) == 0;
        (void)snprintf(key, sizeof key, "%s %s", use->environment, use->version);
        if (MAP_GET(&serving, key) == NULL) append_use(survey->of_model, &model->uses, *use);
    }
}

/* A version that has not ended takes precedence, and then the newer one. */
static bool takes_precedence(const struct use *use, const struct use *other)
{
    if (use->ended != other->ended) return other->ended;
    return use->index > other->index;
}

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
        if (newest == NULL || takes_precedence(use, newest)) newest = use;
    }
    if (newest != NULL) append_use(survey->of_model, &model->uses, *newest);
}

/* Visits the model's versions among the entries with this tag. */
static void scan_versions(struct versions *versions, char tag, store_visit *visit)
{
    struct survey *survey = versions->survey;
    char prefix[LIMIT_SUBJECT_SIZE + sizeof "/version/"];
    struct entry_key key;

    (void)snprintf(prefix, sizeof prefix, "%s/version/", versions->model->model);
    entry_key_make(tag, prefix, strlen(prefix), &key);
    if (survey->err == TALLY_OK)
        (void)survey_ok(survey,
                        replay_scan(survey->report->replay, bytes_of(key.data, key.size), visit,
                                    versions, &survey->report->refusal));
}

void uses_complete(struct survey *survey, struct model_uses *model)
{
    struct versions versions = {.survey = survey, .model = model};
    const struct uses serving = model->uses;

    if (model->complete) return;
    model->complete = true;
    model->uses = (struct uses){.count = 0};
    for (uint32_t i = 0; i < serving.count; i++)
        append_use(survey->of_model, &model->uses, serving.items[i]);
    model->serving_count = model->uses.count;
    scan_versions(&versions, 's', take_version);
    scan_versions(&versions, 'x', take_stage);
    model->versions_count = versions.registered.count;
    add_approvals(survey, model, versions.approvals);
    if (model->uses.count == 0 && survey->filter->environment == NULL)
        add_newest(survey, model, versions.registered);
}

/* A superseded approval is judged only if it would add one. */
struct names uses_incidents(struct survey *survey, struct model_uses *model)
{
    const struct incident_query query = {.model = model->model};
    struct names found = {.count = 0};

    if (survey->incidents.all.map.count == 0) return found;
    uses_complete(survey, model);
    (void)survey_ok(survey, incidents_find(&survey->incidents, survey_entries(survey), &query,
                                           region_arena(survey->of_model), &found));
    for (uint32_t i = 0; i < model->uses.count && survey->err == TALLY_OK; i++) {
        const uint32_t count = found.count;

        use_incidents(survey, &model->uses.items[i], &found);
        if (found.count > count && !use_is_listed(survey, &model->uses.items[i]))
            found.count = count;
    }
    return found;
}

/* ---- the description of a use ---- */

/* Copies a text from the scratch region for the item. */
static const char *keep(struct survey *survey, const char *text)
{
    return region_strdup(survey->of_model, text);
}

static const char *keep_if_any(struct survey *survey, const char *text)
{
    return text_or_null(text) == NULL ? NULL : keep(survey, text);
}

static void add_inputs(struct survey *survey, const struct provenance *provenance,
                       struct model_facts *facts)
{
    static const enum model_input_kind kinds[] = {
        [ITEM_VERSION] = MODEL_INPUT_VERSION,
        [ITEM_BASE] = MODEL_INPUT_BASE,
        [ITEM_DATA] = MODEL_INPUT_DATASET,
    };
    struct input_licences licences;
    uint32_t at = 0; /* in `licences`, which have the order of the provenance */

    if (!survey_ok(survey, input_licences_find(&survey->entries, provenance, &licences)))
        return;
    for (uint32_t i = 0; i < provenance->count; i++) {
        const struct provenance_item *item = &provenance->items[i];
        struct model_input input = {
            .subject = keep(survey, item->subject),
            .kind = kinds[item->what],
            .link = item->link,
        };

        for (; at < licences.count && licences.items[at].input == item->subject; at++)
            REGION_APPEND(survey->of_model, input.licences.items, input.licences.count,
                          keep(survey, licences.items[at].text));
        /* The version itself is listed only if its weights have the licence of a base. */
        if (i == 0 && input.licences.count == 0) continue;
        REGION_APPEND(survey->of_model, facts->inputs, facts->inputs_count, input);
    }
}

static void add_evaluations(struct survey *survey, struct version_facts *found,
                            struct model_facts *facts)
{
    struct judged_suites suites;

    if (!survey_ok(survey, judged_suites_find(&found->inquiry, &found->verdict, &suites)))
        return;
    for (uint32_t i = 0; i < suites.count; i++) {
        const struct judged_suite *suite = &suites.items[i];
        const struct model_evaluation evaluation = {
            .category = suite->shown->kind,
            .suite = keep(survey, suite->name),
            .outcome = keep(survey, suite->outcome),
            .missed_threshold = keep_if_any(survey, suite->miss),
            .index = suite->shown->index,
            .time_ms = suite->shown->time_ms,
        };

        REGION_APPEND(survey->of_model, facts->evaluations, facts->evaluations_count,
                      evaluation);
    }
}

static void add_breaches(struct survey *survey, const struct concerns *concerns,
                         struct model_facts *facts)
{
    for (uint32_t i = 0; i < concerns->count; i++) {
        const struct finding *finding = concerns->items[i].finding;

        if (finding->kind != FINDING_BREACH) continue;
        const struct model_breach breach = {
            .kind = finding->detail,
            .endpoint = keep(survey, finding->subject),
            .missed_threshold = keep_if_any(survey, finding->label),
            .index = finding->index,
        };

        REGION_APPEND(survey->of_model, facts->breaches, facts->breaches_count, breach);
    }
}

static struct model_facts describe_version(struct survey *survey, struct use *use)
{
    struct version_facts found;

    if (!read_facts(survey, use, &found)) return (struct model_facts){.known = false};
    const struct verdict *verdict = &found.verdict;
    struct model_facts facts = {
        .known = true,
        .approval_expires_ms = verdict->stage.approved ? verdict->terms.expires_ms : 0,
        .tier = found.tier,
        .data_class = class_of(survey, &verdict->concerns.provenance),
        .hosted = keep_if_any(survey, verdict->registration.hosted),
    };

    add_inputs(survey, &verdict->concerns.provenance, &facts);
    add_evaluations(survey, &found, &facts);
    add_breaches(survey, &verdict->concerns, &facts);
    if (found.inquiry.out_of_memory) (void)survey_ok(survey, TALLY_E_NO_MEMORY);
    return facts;
}

static void add_report(struct survey *survey, uint64_t index,
                       struct model_monitoring *monitoring)
{
    const struct replay_item *item = survey_record(survey, index);
    struct judgement judgement;

    if (item == NULL) return;
    if (!survey_ok(survey, judgement_of(&survey->entries, &item->event, index, &judgement)))
        return;
    monitoring->has_report = true;
    monitoring->kind = item->event.monitoring.kind;
    /* A policy's thresholds can overrule the outcome that the report states. */
    monitoring->outcome = judgement.adverse ? OUTCOME_BREACH : item->event.monitoring.outcome;
    monitoring->period_end_ms = item->event.monitoring.to_ms;
    monitoring->index = index;
    monitoring->time_ms = item->record.time_ms;
}

static struct model_monitoring describe_monitoring(struct survey *survey, struct use *use)
{
    struct model_monitoring monitoring = {.has_report = false};

    if (!read_monitoring(survey, use)) return monitoring;
    monitoring.due_ms = monitoring_due_ms(&use->monitoring, survey->report->max_age_ms);
    monitoring.overdue = use_monitoring_is_overdue(survey, use);
    if (use->monitoring.newest != 0) add_report(survey, use->monitoring.newest, &monitoring);
    return monitoring;
}

/* It reads the history of an endpoint once, and only for a deployment that may not run. */
static uint64_t stopped_since(struct survey *survey, struct use *use)
{
    struct report *report = survey->report;
    const char *endpoint = use->target->endpoint;
    struct needs needs;

    if (use->item->how != SERVED_LIVE || use->seen != NULL || !use_is_refused(survey, use))
        return 0;
    if (text_set_add(report->region, &survey->histories, endpoint)) {
        survey->history.arena = report->arena;
        needs_open(report->reader, survey->size, &report->refusal, &needs);
        undeployed_select_observed(&needs, endpoint);
        undeployed_read(&needs, &survey->history);
        needs_close(&needs);
        if (!survey_ok(survey, needs.err)) return 0;
    }
    /* The last state of the view has no end. */
    return observed_periods_time(&survey->history.observed, endpoint, &use->root,
                                 UINT64_MAX - 1, UINT64_MAX)
        .stop.time_ms;
}

static uint64_t overdue_since(struct survey *survey, const struct use *use)
{
    struct report *report = survey->report;
    struct observed_last last = {.confirmed_ms = 0};

    (void)survey_ok(survey, observations_read_last(report->reader, &use->target->served,
                                                   &use->root, &last, &report->refusal));
    if (observed_is_overdue(last, report_moment(report))) return last.overdue_from_ms;
    if (last.overdue_from_ms != UINT64_MAX)
        survey->changes_ms = time_earlier(survey->changes_ms, last.overdue_from_ms);
    return 0;
}

/* A gate's renewal of an observation is not its beginning. */
static uint64_t serving_since(struct survey *survey, const struct use *use)
{
    const struct monitoring_source source = source_of(survey);
    struct monitoring start;

    (void)survey_ok(survey,
                    monitoring_read_start(&source, use->target->endpoint, use->item, &start));
    return start.since_ms;
}

struct model_use use_describe(struct survey *survey, struct use *use)
{
    const struct tally_answer *answer = use_answer(survey, use);
    struct model_use shown = {
        .version = text_or_null(use->version),
        .manifest_root = use->root,
        .facts = describe_version(survey, use),
        .environment = text_or_null(use->environment),
        .since_ms = use->time_ms,
        .answer = answer,
    };

    if (answer != NULL && answer->check.index != 0) shown.approved_ms = answer->check.time_ms;
    if (use->target != NULL) {
        shown.kind = MODEL_USE_SERVING;
        shown.how = (enum tally_serving_how)use->item->how;
        shown.endpoint = text_or_null(use->target->endpoint);
        shown.alias = text_or_null(use->target->alias);
        shown.since_ms = serving_since(survey, use);
        shown.observed_ms = use->seen == NULL ? 0 : use->seen->time_ms;
        shown.overdue_since_ms = overdue_since(survey, use);
        shown.stopped_ms = stopped_since(survey, use);
        shown.differs = use->differs;
        shown.monitoring = describe_monitoring(survey, use);
    } else if (shown.environment != NULL) {
        shown.kind = MODEL_USE_APPROVED;
    } else {
        shown.kind = MODEL_USE_REGISTERED;
        shown.ended = use->ended;
    }
    use_incidents(survey, use, &shown.incidents);
    return shown;
}
