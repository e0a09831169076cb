/* Finds where the versions of each model serve or are approved, and describes each such use.
 *
 * What serves is read once for the whole ledger, because endpoints are not stored by model. The
 * approvals of a model are read only when a filter or its item needs them. An answer is the
 * most expensive fact, so it is asked late and only once. Everything that may run is listed: an
 * approval is left out only if its version has ended, if it serves in that environment, or if
 * it is superseded and may not run. */
#include <jansson.h>
#include <stdlib.h>

#include "base/count.h"
#include "governance/eligibility/ancestry.h"
#include "governance/eligibility/input_classes.h"
#include "governance/eligibility/input_licences.h"
#include "governance/eligibility/mismatch.h"
#include "governance/eligibility/verdict.h"
#include "ledger/views/judged_results.h"
#include "ledger/views/serving.h"
#include "ledger/views/version_inputs.h"
#include "output/out.h"
#include "program/region.h"
#include "report/inventory/survey.h"
#include "status/answer.h"

static void append_use(struct survey *survey, struct arena *arena, struct uses *uses,
                       struct use use)
{
    (void)survey_ok(survey, ARENA_APPEND(arena, uses->items, uses->count, use));
}

static bool is_wanted(const struct survey *survey, struct bytes environment)
{
    const char *wanted = survey->filter->environment;

    return environment.size > 0 &&
           (wanted == NULL || bytes_equal(environment, text_bytes(wanted)));
}

/* ---- facts about a use ---- */

const struct tally_answer *use_answer(struct survey *survey, struct use *use)
{
    struct report *report = survey->report;
    const struct eligibility_question question = {.root = use->root,
                                                  .environment = text_bytes(use->environment),
                                                  .version = use->version,
                                                  .time_ms = report_moment(report)};
    struct answer_copier copier = {.arena = use->target == NULL ? region_arena(survey->of_model)
                                                                : report->arena};
    struct eligibility eligibility;

    if (use->answer != NULL || use->environment[0] == '\0') return use->answer;
    if (!survey_ok(survey, report_continues(report)) ||
        !survey_ok(
            survey,
            use->target == NULL
                ? replay_eligibility(report->replay, &question, &eligibility, &report->refusal)
                : report_serving_answer(report, use->target, use->item, &eligibility)))
        return NULL;
    survey->changes_ms = time_earlier(survey->changes_ms, eligibility.changes_ms);
    use->answer = answer_copy(&copier, &eligibility.answer);
    if (copier.no_memory) (void)survey_has(survey, NULL);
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

/* What the rules find for the checked version. It lives in the scratch arena. */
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

    return version[0] != '\0' &&
           survey_ok(survey, inquiry_open(survey_entries(survey), report_moment(survey->report),
                                          inquiry)) &&
           survey_ok(survey,
                     verdict_find(inquiry, version, text_bytes(use->environment), verdict)) &&
           survey_ok(survey,
                     ancestry_applied_tier(inquiry, &verdict->concerns, &ret_facts->tier));
}

uint32_t use_tier(struct survey *survey, struct use *use)
{
    struct version_facts facts;

    if (!read_facts(survey, use, &facts)) return 0;
    survey->changes_ms = time_earlier(survey->changes_ms, facts.inquiry.changes_ms);
    return facts.tier;
}

static const char *class_of(struct survey *survey, const struct provenance *provenance)
{
    struct input_classes classes;
    const bool found =
        survey_ok(survey, input_classes_find(&survey->entries, provenance, &classes));

    return class_word(found ? class_value_class(&classes.value) : 0);
}

const char *use_data_class(struct survey *survey, struct use *use)
{
    struct version_facts facts;

    return read_facts(survey, use, &facts)
               ? class_of(survey, &facts.verdict.concerns.provenance)
               : class_word(0);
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

    if (item->how == SERVED_OBSERVED)
        use.version = survey_copy(survey->report->region, text_bytes(version_of(survey, &use)));
    if (use.version[0] != '\0') use.model = subject_top(arena, use.version);
    if (survey_has(survey, use.model)) append_use(survey, arena, &survey->serving, use);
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
        append_use(survey, region_arena(survey->of_model), &versions->registered,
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
    if (!use.ended)
        append_use(survey, region_arena(survey->of_model), &versions->approvals, use);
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
        if (MAP_GET(&serving, key) == NULL)
            append_use(survey, region_arena(survey->of_model), &model->uses, *use);
    }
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
    if (newest != NULL)
        append_use(survey, region_arena(survey->of_model), &model->uses, *newest);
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
        append_use(survey, region_arena(survey->of_model), &model->uses, serving.items[i]);
    model->serving_count = model->uses.count;
    scan_versions(&versions, 's', take_version);
    scan_versions(&versions, 'x', take_stage);
    model->versions_count = versions.registered.count;
    add_approvals(survey, model, versions.approvals);
    if (model->uses.count == 0 && survey->filter->environment == NULL)
        add_newest(survey, model, versions.registered);
}

/* ---- the answer as JSON ---- */

static void put_answer(struct survey *survey, const struct tally_answer *found, json_t *object)
{
    static const char *const kept[] = {"reason", "why", "valid_until", "warnings", "recipe"};
    const struct tally_check_result *check = &found->check;
    json_t *answer = answer_add_json(json_object(), found);

    for (size_t i = 0; i < COUNT(kept); i++)
        survey_set(survey, object, kept[i], json_incref(json_object_get(answer, kept[i])));
    json_decref(answer);
    for (size_t i = 0; i < check->approvers_count; i++)
        out_append(object, "approvers", json_string(check->approvers[i]));
    survey_merge(survey, object,
                 json_pack("{s:b, s:s, s:o}", "may_run", check->answer == TALLY_OK,
                           "checked_version", check->version, "approved",
                           out_json_time_or_null(check->index == 0 ? 0 : check->time_ms)));
}

/* ---- lineage ---- */

/* A version is listed as its own input if its weights have the licence of a base. */
static void put_inputs(struct survey *survey, const struct provenance *provenance, json_t *list)
{
    static const char *const kinds[] = {
        [ITEM_VERSION] = "version", [ITEM_BASE] = "base", [ITEM_DATA] = "dataset"};
    struct input_licences licences;
    uint32_t at = 0;

    if (!survey_ok(survey, input_licences_find(&survey->entries, provenance, &licences)))
        return;
    for (uint32_t i = 0; i < provenance->count; i++) {
        const struct provenance_item *item = &provenance->items[i];
        json_t *texts = json_array();

        for (; at < licences.count && licences.items[at].input == item->subject; at++)
            survey_append(survey, texts, json_string(licences.items[at].text));
        if (i > 0 || json_array_size(texts) > 0)
            survey_append(survey, list,
                          json_pack("{s:s, s:s, s:s, s:O}", "subject", item->subject, "kind",
                                    kinds[item->what], "link", version_link_word(item->link),
                                    "licences", texts));
        json_decref(texts);
    }
}

/* ---- evaluations ---- */

static void put_evaluations(struct survey *survey, struct inquiry *inquiry,
                            const struct verdict *verdict, json_t *list)
{
    struct judged_suites suites;

    if (!survey_ok(survey, judged_suites_find(inquiry, verdict, &suites))) return;
    for (uint32_t i = 0; i < suites.count; i++) {
        const struct judged_suite *suite = &suites.items[i];

        survey_append(survey, list,
                      json_pack("{s:s, s:s, s:s, s:s, s:o, s:o}", "category",
                                policy_word_text(POLICY_WORD_EVIDENCE, suite->shown->kind),
                                "suite", suite->name, "result", suite->outcome,
                                "missed_threshold", suite->miss, "time",
                                out_json_time(suite->shown->time_ms), "index",
                                out_json_number(suite->shown->index)));
    }
}

/* ---- monitoring ---- */

static void put_breaches(struct survey *survey, const struct concerns *concerns, json_t *list)
{
    for (uint32_t i = 0; i < concerns->count; i++) {
        const struct finding *finding = concerns->items[i].finding;

        if (finding->kind == FINDING_BREACH)
            survey_append(survey, list,
                          json_pack("{s:s, s:s, s:s, s:o}", "kind",
                                    policy_word_text(POLICY_WORD_MONITORING, finding->detail),
                                    "endpoint", finding->subject, "missed_threshold",
                                    finding->label, "index", out_json_number(finding->index)));
    }
}

/* Returns false if the use is not at an endpoint, and after an error. */
static bool read_monitoring(struct survey *survey, struct use *use)
{
    const struct report_target *target = use->target;

    if (target == NULL || target->endpoint[0] == '\0' || survey->err != TALLY_OK) return false;
    return use->monitoring.index != 0 ||
           survey_ok(survey, monitoring_read(survey->report->reader, survey_entries(survey),
                                             survey->size, target->endpoint,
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

static json_t *report_json(struct survey *survey, uint64_t index)
{
    static const char *const outcomes[] = {"", "within", "warning", "breach", "measured"};
    struct judgement judgement;
    const struct replay_item *item = index == 0 ? NULL : survey_record(survey, index);

    if (item == NULL ||
        !survey_ok(survey, judgement_of(&survey->entries, &item->event, index, &judgement)))
        return json_null();
    const uint32_t outcome = item->event.monitoring.outcome;

    return json_pack(
        "{s:s, s:s, s:o, s:o, s:o}", "kind",
        policy_word_text(POLICY_WORD_MONITORING, item->event.monitoring.kind), "outcome",
        judgement.adverse ? "breach" : outcomes[outcome < COUNT(outcomes) ? outcome : 0],
        "period_end", out_json_time(item->event.monitoring.to_ms), "time",
        out_json_time(item->record.time_ms), "index", out_json_number(index));
}

static void put_monitoring(struct survey *survey, struct use *use, json_t *object)
{
    const uint64_t due_ms =
        read_monitoring(survey, use)
            ? monitoring_due_ms(&use->monitoring, survey->report->max_age_ms)
            : 0;

    survey_set(survey, object, "monitoring", report_json(survey, use->monitoring.newest));
    survey_set(survey, object, "monitoring_due", out_json_time_or_null(due_ms));
    survey_set(survey, object, "monitoring_overdue",
               json_boolean(use_monitoring_is_overdue(survey, use)));
}

/* ---- the use ---- */

static void put_version(struct survey *survey, struct version_facts *facts, json_t *object)
{
    const struct verdict *verdict = &facts->verdict;
    const char *hosted = verdict->registration.hosted;

    survey_merge(survey, object,
                 json_pack("{s:o, s:s, s:s}", "approval_expires",
                           out_json_time_or_null(
                               verdict->stage.approved ? verdict->terms.expires_ms : 0),
                           "tier", policy_word_text(POLICY_WORD_TIER, facts->tier), "hosted",
                           hosted == NULL ? "" : hosted));
    survey_set(survey, object, "data_class",
               json_string(class_of(survey, &verdict->concerns.provenance)));
    put_inputs(survey, &verdict->concerns.provenance, json_object_get(object, "inputs"));
    put_evaluations(survey, &facts->inquiry, verdict, json_object_get(object, "evaluations"));
    put_breaches(survey, &verdict->concerns, json_object_get(object, "breaches"));
    if (facts->inquiry.out_of_memory) (void)survey_has(survey, NULL);
}

static const char *how_of(const struct use *use)
{
    if (use->target != NULL)
        return tally_serving_how_name((enum tally_serving_how)use->item->how);
    return use->environment[0] != '\0' ? "approved" : "registered";
}

json_t *use_json(struct survey *survey, struct use *use)
{
    const struct report_target *target = use->target;
    struct names incidents = {.count = 0};
    struct version_facts facts;
    json_t *object = json_pack(
        "{s:s, s:b, s:s, s:s, s:s, s:s, s:o, s:o, s:o, s:b, s:n, s:s, s:s, s:n, s:[], s:s, "
        "s:[], s:s, s:n, s:n, s:s, s:s, s:s, s:[], s:[], s:n, s:[], s:[]}",
        "how", how_of(use), "serving", target != NULL, "environment", use->environment,
        "endpoint", target == NULL ? "" : target->endpoint, "alias",
        target == NULL ? "" : target->alias, "version", use->version, "manifest_root",
        out_json_hash(use->root.bytes), "since", out_json_time_or_null(use->time_ms),
        "observed", out_json_time_or_null(use->seen == NULL ? 0 : use->seen->time_ms),
        "differs", use->differs, "may_run", "reason", "", "why", "", "valid_until", "warnings",
        "checked_version", "", "approvers", "recipe", "", "approved", "approval_expires",
        "tier", "", "data_class", class_word(0), "hosted", "", "inputs", "evaluations",
        "monitoring", "breaches", "incidents");

    if (use_answer(survey, use) != NULL) put_answer(survey, use->answer, object);
    if (use->ended && use->environment[0] == '\0')
        survey_set(survey, object, "why", json_string("the version is revoked or retired"));
    if (read_facts(survey, use, &facts)) put_version(survey, &facts, object);
    put_monitoring(survey, use, object);
    use_incidents(survey, use, &incidents);
    for (uint32_t i = 0; i < incidents.count; i++)
        out_append(object, "incidents", json_string(incidents.items[i]));
    return object;
}
