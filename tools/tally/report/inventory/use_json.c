/* Describes one use: its answer, its approval, its lineage and its newest results. */
#include <jansson.h>

#include "base/count.h"
#include "crypto/hash.h"
#include "governance/eligibility/ancestry.h"
#include "governance/eligibility/input_licences.h"
#include "governance/eligibility/verdict.h"
#include "output/out.h"
#include "report/inventory/survey.h"
#include "report/judgement.h"
#include "status/answer.h"

enum { WINDOW_MIN = 4096, WINDOW_FACTOR = 8 }; /* records that a search for a report covers */

/* ---- the answer ---- */

/* Returns the version that the answer is about, or else that of the use. */
static const char *put_answer(struct survey *survey, struct use *use, json_t *object)
{
    static const char *const kept[] = {"reason", "why", "valid_until", "warnings", "recipe"};
    struct eligibility eligibility;

    if (use->environment[0] == '\0' || !use_answer(survey, use, &eligibility))
        return use->version;
    const struct tally_check_result *check = &eligibility.answer.check;
    json_t *answer = answer_add_json(json_object(), &eligibility.answer);

    for (size_t i = 0; i < CLI_COUNT(kept); i++)
        survey_set(survey, object, kept[i], json_incref(json_object_get(answer, kept[i])));
    json_decref(answer);
    for (size_t i = 0; i < check->approvers_count; i++)
        survey_append(survey, json_object_get(object, "approvers"),
                      json_string(check->approvers[i]));
    survey_merge(survey, object,
                 json_pack("{s:b, s:s, s:o}", "may_run", check->answer == TALLY_OK,
                           "checked_version", check->version, "approved",
                           survey_time(check->index == 0 ? 0 : check->time_ms)));
    return check->version[0] == '\0'
               ? use->version
               : survey_copy(survey, survey->of_model, text_bytes(check->version));
}

/* ---- lineage ---- */

/* A version is listed as its own input if its weights have the licence of a base. */
static void put_inputs(struct survey *survey, const struct provenance *provenance, json_t *list)
{
    static const char *const kinds[] = {
        [ITEM_VERSION] = "version", [ITEM_BASE] = "base", [ITEM_DATA] = "dataset"};
    static const char *const links[] = {[LINK_DECLARED] = "declared",
                                        [LINK_BY_MAKER] = "by_maker",
                                        [LINK_BY_OTHERS] = "by_others"};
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
                                    kinds[item->what], "link", links[item->link], "licences",
                                    texts));
        json_decref(texts);
    }
}

/* ---- evaluations ---- */

static const struct finding *failure_at(const struct provenance_item *version, uint64_t index)
{
    const struct finding *failure = NULL;

    for (uint32_t i = 0; i < version->registration.keys.count && failure == NULL; i++)
        failure = findings_at(&version->contents[i].findings, index);
    return failure;
}

static json_t *evaluation_json(const struct result *result, const struct finding *failure)
{
    const char *word = failure != NULL ? "failed"
                       : result->measured
                           ? "measured"
                           : policy_word_text(POLICY_WORD_VERDICT, result->verdict);

    return json_pack("{s:s, s:s%, s:s, s:s, s:o, s:o}", "category",
                     policy_word_text(POLICY_WORD_EVIDENCE, result->kind), "suite",
                     result->suite.size == 0 ? "" : (const char *)result->suite.data,
                     result->suite.size, "result", word, "missed_threshold",
                     failure == NULL ? "" : failure->miss, "time",
                     out_json_time(result->time_ms), "index", out_json_number(result->index));
}

static bool is_standing(const struct concerns *concerns, uint64_t index)
{
    for (uint32_t i = 0; i < concerns->count; i++)
        if (concerns->items[i].finding->index == index) return true;
    return false;
}

/* The newest result of each suite that counts for the version: a failure that still stands, or
 * a result under its model that is not retracted and depends on no compromised key. */
static void put_evaluations(struct survey *survey, struct inquiry *inquiry,
                            const struct verdict *verdict, json_t *list)
{
    const struct provenance *provenance = &verdict->concerns.provenance;
    const struct result *newest[RESULTS_MAX];
    struct evidence evidence;
    uint32_t count = 0;

    if (!survey_ok(survey, evidence_open(inquiry, provenance, &verdict->terms, &evidence)))
        return;
    for (uint32_t i = 0; i < evidence.results.count; i++) {
        const struct result *result = &evidence.results.items[i];
        bool counts = is_standing(&verdict->concerns, result->index);
        uint32_t at = 0;

        while (at < count && (newest[at]->kind != result->kind ||
                              !bytes_equal(newest[at]->suite, result->suite)))
            at++;
        if (result->kind > POLICY_EVIDENCE_ROBUSTNESS ||
            (at < count && newest[at]->index > result->index))
            continue;
        if (!counts && result->owning_subject == evidence.model)
            (void)survey_ok(
                survey, inquiry_pass_counts(inquiry, &result->event, result->index, &counts));
        if (counts) newest[at] = result;
        if (counts && at == count) count++;
    }
    for (uint32_t i = 0; i < count; i++)
        survey_append(
            survey, list,
            evaluation_json(newest[i], failure_at(provenance->items, newest[i]->index)));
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

/* Returns the newest report on the artifact at its endpoint with from <= index < to, or 0. */
static uint64_t find_report(struct survey *survey, const struct use *use, uint64_t from,
                            uint64_t to)
{
    struct mirror_query query = {MIRROR_INPUT_HASH,  .text = use->target->endpoint,
                                 .hash = &use->root, .type = EVENT_MONITORING_REPORTED,
                                 .from = from,       .to = to};
    struct mirror_matches on = survey_find(survey, query);

    if (on.count == 0) return 0;
    query.index = MIRROR_SUBJECT;
    struct mirror_matches at = survey_find(survey, query);

    while (on.count > 0 && at.count > 0) {
        const uint64_t a = on.items[on.count - 1].index, b = at.items[at.count - 1].index;

        if (a == b) return a;
        if (a > b)
            on.count--;
        else
            at.count--;
    }
    return 0;
}

static json_t *monitoring_json(struct survey *survey, const struct use *use)
{
    static const char *const outcomes[] = {"", "within", "warning", "breach", "measured"};
    uint64_t index = 0, to = survey->size;
    struct judgement judgement;

    for (uint64_t window = WINDOW_MIN; index == 0 && to > 0; window *= WINDOW_FACTOR) {
        const uint64_t from = to > window ? to - window : 0;

        index = find_report(survey, use, from, to);
        to = from;
    }
    const struct replay_item *item = index == 0 ? NULL : survey_record(survey, index);

    if (item == NULL ||
        !survey_ok(survey, judgement_of(survey->report, &item->event, index, &judgement)))
        return json_null();
    const uint32_t outcome = item->event.monitoring.outcome;

    return json_pack(
        "{s:s, s:s, s:o, s:o, s:o}", "kind",
        policy_word_text(POLICY_WORD_MONITORING, item->event.monitoring.kind), "outcome",
        judgement.adverse ? "breach" : outcomes[outcome < CLI_COUNT(outcomes) ? outcome : 0],
        "period_end", out_json_time(item->event.monitoring.to_ms), "time",
        out_json_time(item->record.time_ms), "index", out_json_number(index));
}

/* ---- the use ---- */

static void put_version(struct survey *survey, const struct use *use, const char *version,
                        json_t *object)
{
    const struct entries *entries = survey_entries(survey);
    char model[LIMIT_SUBJECT_SIZE + 1];
    struct inquiry inquiry;
    struct verdict verdict;
    struct setting setting;
    uint8_t tier = 0;

    if (!survey_ok(survey, inquiry_open(entries, report_moment(survey->report), &inquiry)) ||
        !survey_ok(survey,
                   verdict_find(&inquiry, version, text_bytes(use->environment), &verdict)) ||
        !survey_ok(survey, ancestry_tier(&inquiry, &verdict.concerns, &tier)) ||
        !survey_ok(survey, setting_get(entries, report_model_of(version, model), &setting)))
        return;
    survey_merge(
        survey, object,
        json_pack(
            "{s:o, s:s, s:s}", "approval_expires",
            survey_time(verdict.stage.approved ? verdict.terms.expires_ms : 0), "tier",
            policy_word_text(POLICY_WORD_TIER, tier > setting.grade ? tier : setting.grade),
            "hosted", verdict.registration.hosted == NULL ? "" : verdict.registration.hosted));
    put_inputs(survey, &verdict.concerns.provenance, json_object_get(object, "inputs"));
    put_evaluations(survey, &inquiry, &verdict, json_object_get(object, "evaluations"));
    put_breaches(survey, &verdict.concerns, json_object_get(object, "breaches"));
    if (inquiry.out_of_memory) (void)survey_has(survey, NULL);
}

static const char *how_of(const struct use *use)
{
    static const char *const hows[] = {[SERVED_LIVE] = "live",
                                       [SERVED_ROLLOUT] = "rollout",
                                       [SERVED_OBSERVED] = "observed",
                                       [SERVED_ALIAS] = "alias"};

    if (use->target != NULL) return hows[use->item->how];
    return use->environment[0] != '\0' ? "approved" : "registered";
}

json_t *use_json(struct survey *survey, struct use *use)
{
    const struct report_target *target = use->target;
    json_t *incidents = json_object(), *unused;
    const char *incident;
    json_t *object = json_pack(
        "{s:s, s:b, s:s, s:s, s:s, s:s, s:o, s:o, s:o, s:b, s:n, s:s, s:s, s:n, s:[], s:s, "
        "s:[], s:s, s:n, s:n, s:s, s:s, s:[], s:[], s:n, s:[], s:[]}",
        "how", how_of(use), "serving", target != NULL, "environment", use->environment,
        "endpoint", target == NULL ? "" : target->endpoint, "alias",
        target == NULL ? "" : target->alias, "version", use->version, "manifest_root",
        out_json_hex(use->root.bytes, TALLY_HASH_BYTES), "since", survey_time(use->time_ms),
        "observed", survey_time(use->seen == NULL ? 0 : use->seen->time_ms), "differs",
        use->differs, "may_run", "reason", "", "why", "", "valid_until", "warnings",
        "checked_version", "", "approvers", "recipe", "", "approved", "approval_expires",
        "tier", "", "hosted", "", "inputs", "evaluations", "monitoring", "breaches",
        "incidents");
    const char *version = put_answer(survey, use, object);

    if (version[0] != '\0') put_version(survey, use, version, object);
    if (target != NULL && target->endpoint[0] != '\0')
        survey_set(survey, object, "monitoring", monitoring_json(survey, use));
    incidents_of_use(survey, use, incidents);
    json_object_foreach(incidents, incident, unused)
        survey_append(survey, json_object_get(object, "incidents"), json_string(incident));
    json_decref(incidents);
    return object;
}
