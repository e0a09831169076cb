/* Remarks on events after which the answer of a check is not the one that their actor wants. */
#include "base/count.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/hosted.h"
#include "formats/event/outcome.h"
#include "governance/eligibility/eligibility.h"
#include "governance/eligibility/verdict.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/artifacts/findings.h"
#include "governance/rules/release/answer_budget.h"
#include "ledger/remarks/remarks.h"
#include "ledger/views/records.h"
#include "ledger/views/version_inputs.h"

enum { STAGES_MAX = 64, SUITE_STEPS = 2 };

/* `as` limits the question to a version or a model; it may be NULL. */
static enum tally_err find_answer(const struct remarks *remarks, const struct entries *entries,
                                  const struct tally_hash *root, const char *as,
                                  struct bytes environment,
                                  struct tally_check_result *ret_check)
{
    const bool is_model = as != NULL && event_subject_kind(as, NULL) == SUBJECT_MODEL;
    const struct eligibility_question question = {.root = *root,
                                                  .environment = environment,
                                                  .version = is_model ? NULL : as,
                                                  .model = is_model ? as : NULL,
                                                  .time_ms = remarks->govern->time_ms};
    struct eligibility eligibility;
    const enum tally_err err = eligibility_answer(entries, &question, &eligibility);

    if (err == TALLY_OK) *ret_check = eligibility.answer.check;
    return err;
}

/* ---- where versions were approved ---- */

struct stages {
    const struct entries *entries;
    const char *input; /* if not NULL, only approved versions that name it */
    uint32_t count, seen;
    struct {
        const char *version;
        struct bytes environment;
    } items[STAGES_MAX];
    enum tally_err err;
};

static bool names_input(struct stages *stages, const char *version)
{
    struct registration registration;
    struct provenance provenance = {.count = 0};

    stages->err = registration_get(stages->entries, version, &registration);
    /* A hosted version can have a base that it does not name. */
    if (stages->err == TALLY_OK && registration.hosted != NULL)
        stages->err = version_provenance(stages->entries, version, &provenance);
    for (uint32_t i = 1; i < provenance.declared_count && stages->err == TALLY_OK; i++)
        if (strcmp(provenance.items[i].subject, stages->input) == 0) return true;
    return stages->err == TALLY_OK && names_have(&registration.inputs, stages->input);
}

static bool add_stage(void *context, struct bytes key, struct bytes value)
{
    struct stages *stages = context;
    struct bytes version, environment;
    struct stage stage;

    if (!stage_read(key, value, &version, &environment, &stage)) {
        stages->err = entry_damaged(stages->entries, "stage of a version");
        return false;
    }
    if (stages->seen++ == REMARKS_SCAN_MAX) return false;
    if (stages->input == NULL ? stage.index == 0 : !stage.approved) return true;
    const char *path = (const char *)arena_copy(stages->entries->arena, version).data;

    environment = arena_copy(stages->entries->arena, environment);
    if (path == NULL || environment.data == NULL) stages->err = TALLY_E_NO_MEMORY;
    if (stages->err != TALLY_OK || (stages->input != NULL && !names_input(stages, path)))
        return stages->err == TALLY_OK;
    stages->items[stages->count].version = path;
    stages->items[stages->count].environment = environment;
    return ++stages->count < STAGES_MAX;
}

/* The environments for which a version was ever approved. For a base or a data set, the
 * approvals of the versions that name it. */
static enum tally_err stages_of(const struct remarks *remarks, const char *subject,
                                struct stages *ret_stages)
{
    const bool is_version = event_subject_kind(subject, NULL) == SUBJECT_VERSION;
    const struct bytes prefix =
        is_version ? bytes_of(subject, strlen(subject) + 1) : text_bytes("model/");

    *ret_stages =
        (struct stages){.entries = &remarks->before, .input = is_version ? NULL : subject};
    const enum tally_err err = remarks_scan(remarks, 'x', prefix, add_stage, ret_stages);

    return err == TALLY_OK ? ret_stages->err : err;
}

typedef enum tally_err stage_teller(struct remarks *remarks, const char *version,
                                    struct bytes environment);

/* Call `tell` for each stage of the event's subject. */
static enum tally_err tell_each_stage(struct remarks *remarks, stage_teller *tell)
{
    struct stages stages;
    enum tally_err err = stages_of(remarks, remarks->event->subject, &stages);

    for (uint32_t i = 0; i < stages.count && err == TALLY_OK; i++)
        err = tell(remarks, stages.items[i].version, stages.items[i].environment);
    return err;
}

/* ---- letting an artifact run ---- */

/* Replacing the only live version of the same model is the purpose of an activation. */
static enum tally_err tell_dropped(struct remarks *remarks, const char *version)
{
    const char *path = remarks->event->subject;
    struct endpoint before, after;
    enum tally_err err = endpoint_get(&remarks->before, path, &before);

    if (err == TALLY_OK) err = endpoint_get(&remarks->after, path, &after);
    for (uint32_t i = 0; err == TALLY_OK && i < before.count; i++) {
        const struct served *item = &before.items[i];

        if (item->how != SERVED_LIVE ||
            endpoint_find(&after, SERVED_LIVE, &item->manifest_root) != NULL ||
            (subject_same_top(item->version, version) &&
             endpoint_count(&before, SERVED_LIVE) == 1))
            continue;
        remarks_add(remarks,
                    "the activation ends the deployment of %s at %s; --add (from feature level "
                    "4 on) serves a version beside the others",
                    item->version, path);
    }
    return err;
}

static void tell_cost(struct remarks *remarks)
{
    const uint64_t percent = 100 * remarks->facts->facts.stage.answer_cost / ANSWER_BUDGET;

    if (percent >= 75)
        remarks_add(remarks,
                    "this version uses %u %% of the budget of a status proof, beyond which a "
                    "promotion is denied; %s",
                    (unsigned)percent, rule_info(RULE_ANSWER_LIMIT)->remedy);
}

static enum tally_err tell_newly_stopped(struct remarks *remarks)
{
    struct tally_check_result before;

    TRY(find_answer(remarks, &remarks->before, &remarks->event->deployment.manifest_root, NULL,
                    remarks->facts->environment, &before));
    if (before.answer == TALLY_OK)
        remarks_add(remarks,
                    "the rollback stops %s everywhere in %s until it is approved there again, "
                    "but not its conversions; to stop those too, run 'tally quarantine "
                    "--version=%s'",
                    before.version, before.environment, before.version);
    return TALLY_OK;
}

/* Whoever rolls back for safety or fairness may expect more to stop than does, or less. */
static enum tally_err tell_reach(struct remarks *remarks)
{
    const struct event *event = remarks->event;
    const struct facts *facts = remarks->facts;
    struct tally_check_result check;

    if (!event_rolls_back_for_harm(event) ||
        !level_has(facts->governance.level, FEATURE_STOPPING_ROLLBACKS))
        return TALLY_OK;
    TRY(find_answer(remarks, &remarks->after, &event->deployment.manifest_root, NULL,
                    facts->environment, &check));
    if (check.answer == TALLY_E_BLOCKED) return tell_newly_stopped(remarks);
    if (check.answer != TALLY_OK) return TALLY_OK;
    remarks_add(remarks,
                "the rollback stops %s only in checks for %s, because its signers may not "
                "roll back every endpoint in %s; to stop it everywhere, run 'tally "
                "quarantine --version=%s'",
                check.version, event->subject, check.environment, check.version);
    return TALLY_OK;
}

enum tally_err remarks_of_start(struct remarks *remarks)
{
    const struct event *event = remarks->event;
    const struct tally_hash *root = &event->deployment.manifest_root;
    struct bytes environment = remarks->facts->environment;
    const char *version = remarks->facts->version;
    struct tally_check_result check;

    if (event->type == EVENT_DEPLOYMENT_ROLLED_BACK) root = &event->deployment.to_root;
    if (event->type == EVENT_ALIAS_SET) root = &event->alias.new_root;
    if (event->type == EVENT_STAGE_TRANSITIONED) {
        root = &event->transition.manifest_root;
        version = event->subject;
        tell_cost(remarks);
    }
    if (event->environment != NULL) environment = text_bytes(event->environment);
    if (environment.size == 0 || version == NULL) return TALLY_OK;
    const char *model = subject_top(remarks->before.arena, version); /* as an endpoint asks */
    const enum tally_err err =
        model == NULL ? TALLY_E_NO_MEMORY
                      : find_answer(remarks, &remarks->after, root, model, environment, &check);

    if (err != TALLY_OK) return err;
    if (check.answer != TALLY_OK)
        remarks_add(
            remarks,
            "%s may not run in %.*s, so servers that check it will refuse to load it: %s",
            version, (int)environment.size, (const char *)environment.data, check.why);
    return event->type == EVENT_DEPLOYMENT_ACTIVATED ? tell_dropped(remarks, version)
                                                     : tell_reach(remarks);
}

/* ---- stopping a hosted application ---- */

/* Tell if the event stops the version, but not the question that a proxy asks about it. */
static enum tally_err tell_any_prompt(struct remarks *remarks, const char *version,
                                      struct bytes environment)
{
    struct tally_hash digests[HOSTED_ASKS_COUNT];
    struct eligibility_question any = {.environment = environment,
                                       .time_ms = remarks->govern->time_ms,
                                       .weights = digests,
                                       .weights_count = HOSTED_ASKS_COUNT};
    struct tally_check_result before, after;
    struct registration own;
    struct eligibility found;
    struct hosted hosted;
    enum tally_err err = registration_get(&remarks->before, version, &own);

    if (err != TALLY_OK || own.hosted == NULL) return err;
    err = hosted_parse(own.hosted, &hosted, NULL);
    if (err != TALLY_OK) return err;
    hosted_digest(own.hosted, &digests[HOSTED_ASKS_DIGEST]);
    hosted_any_files(&digests[HOSTED_ASKS_FILES]);
    digests[HOSTED_ASKS_WEIGHTS] = hosted.weights;
    hosted_root(&digests[HOSTED_ASKS_DIGEST], &digests[HOSTED_ASKS_FILES], &any.root);
    err = find_answer(remarks, &remarks->before, &own.root, NULL, environment, &before);
    if (err != TALLY_OK || before.answer != TALLY_OK) return err;
    err = find_answer(remarks, &remarks->after, &own.root, NULL, environment, &after);
    if (err != TALLY_OK || after.answer == TALLY_OK) return err;
    err = eligibility_answer(&remarks->after, &any, &found);
    if (err == TALLY_OK && found.answer.check.answer == TALLY_OK)
        remarks_add(remarks,
                    "a proxy that asks about %s with any prompt still gets a yes in %s, from "
                    "%s; to stop %s there too, let the proxy name its model or its endpoint",
                    own.hosted, after.environment, found.answer.check.version, version);
    return err;
}

/* ---- ending a finding ---- */

/* Why the event's result cannot be a pass, whoever records it; or NULL. */
static const char *own_fault(const struct remarks *remarks)
{
    const struct event *event = remarks->event;

    if (!evidence_adds(event) || evidence_clears(event, remarks->facts)) return NULL;
    if (remarks->facts->recheck == RECHECK_LACKING) return remarks->facts->recheck_text;
    return event->type == EVENT_EVALUATION_RECORDED && event->judged.verdict == METRIC_MEASURED
               ? "the result has no verdict, and no threshold shows that it passes"
               : "the result is inconclusive";
}

/* Tell why a version that was refused before the event still is. With an empty environment, the
 * question is whether it can be approved. */
static enum tally_err tell_refused(struct remarks *remarks, const char *version,
                                   struct bytes environment, const char *hint)
{
    const uint64_t time_ms = remarks->govern->time_ms;
    const char *fault = own_fault(remarks); /* the answer would only explain earlier passes */
    struct tally_check_result before, after;
    struct subject_state state;
    bool flag;
    enum tally_err err;

    if (environment.size == 0) {
        struct obstacle obstacle;

        err = eligibility_obstacle_find(&remarks->before, version, time_ms, &obstacle);
        if (err != TALLY_OK || obstacle.text == NULL) return err;
        err = eligibility_obstacle_find(&remarks->after, version, time_ms, &obstacle);
        if (err == TALLY_OK && obstacle.text != NULL)
            remarks_add(remarks, "%s still cannot be approved: %s%s", version,
                        fault != NULL ? fault : obstacle.text, hint);
        return err;
    }
    err = subject_state_find(&remarks->before, version, strlen(version), &flag, &state);
    if (err != TALLY_OK || (state.ended && strcmp(version, remarks->event->subject) != 0))
        return err;
    err = find_answer(remarks, &remarks->before, &state.manifest_root, version, environment,
                      &before);
    if (err != TALLY_OK || before.answer == TALLY_OK) return err;
    err = find_answer(remarks, &remarks->after, &state.manifest_root, version, environment,
                      &after);
    if (err == TALLY_OK && after.answer != TALLY_OK)
        remarks_add(remarks, "%s still may not run in %.*s: %s%s", version,
                    (int)environment.size, (const char *)environment.data,
                    fault != NULL ? fault : after.why, hint);
    return err;
}

/* Is the result probably meant to clear a failure? Otherwise *ret_hint is NULL. */
static enum tally_err find_failure(const struct remarks *remarks, const char **ret_hint)
{
    const struct event *event = remarks->event;
    const char *suite = event->judged.suite == NULL ? "" : event->judged.suite;
    struct findings findings = {.count = 0};
    struct obstacle obstacle;

    *ret_hint = NULL;
    enum tally_err err =
        findings_of_subject(&remarks->before, event, remarks->facts, &findings);

    for (uint32_t i = 0; i < findings.count && err == TALLY_OK; i++) {
        const struct finding *failure = &findings.items[i];

        if (failure->kind != FINDING_FAILURE ||
            text_distance(failure->label, suite, SUITE_STEPS + 1) > SUITE_STEPS)
            continue;
        const bool same = failure->detail == evidence_kind(event) &&
                          strcmp(failure->label, suite) == 0 &&
                          hash_equal(&failure->test_digest, &event->judged.suite_digest);

        *ret_hint = same ? ""
                         : "; a pass clears a failure only if its category, suite and tests "
                           "are the same";
    }
    if (err != TALLY_OK || *ret_hint != NULL || suite[0] == '\0') return err;
    /* The failure may be that of a source version, or the suite may be named after the input
     * that blocks the version. */
    err = eligibility_obstacle_find(&remarks->before, event->subject, remarks->govern->time_ms,
                                    &obstacle);
    if (err == TALLY_OK &&
        (strcmp(obstacle.suite, suite) == 0 || strstr(obstacle.input, suite) != NULL))
        *ret_hint = "";
    return err;
}

/* Set *hint if the result is probably meant to replace one that an approval has lost. */
static enum tally_err find_lost(const struct remarks *remarks, struct bytes environment,
                                const char **hint)
{
    const struct event *event = remarks->event;
    const char *suite = event->judged.suite == NULL ? "" : event->judged.suite;
    struct verdict verdict = {.lost_ground = NULL};
    struct inquiry inquiry;
    enum tally_err err = inquiry_open(&remarks->before, remarks->govern->time_ms, &inquiry);

    if (err == TALLY_OK &&
        level_has(remarks->facts->governance.level, FEATURE_FINDING_AUTHORITY))
        err = verdict_find(&inquiry, event->subject, environment, &verdict);
    if (err == TALLY_OK && verdict.lost_ground != NULL &&
        verdict.lost_ground->kind == evidence_kind(event) &&
        text_distance(verdict.lost_ground->suite, suite, SUITE_STEPS + 1) <= SUITE_STEPS)
        *hint = "";
    return err;
}

/* `hint` is NULL for a result that is not meant to clear a failure. */
static enum tally_err tell_all_refused(struct remarks *remarks, const char *subject,
                                       const char *hint)
{
    const uint32_t count = remarks->count;
    struct stages stages;
    enum tally_err err = stages_of(remarks, subject, &stages);

    for (uint32_t i = 0; i < stages.count && err == TALLY_OK; i++) {
        const char *here = hint;

        if (here == NULL) err = find_lost(remarks, stages.items[i].environment, &here);
        if (err == TALLY_OK && here != NULL)
            err = tell_refused(remarks, stages.items[i].version, stages.items[i].environment,
                               here);
    }
    if (err != TALLY_OK || hint == NULL || stages.input != NULL || remarks->count > count)
        return err;
    return tell_refused(remarks, subject, text_bytes(""), hint);
}

enum tally_err remarks_of_clearing(struct remarks *remarks)
{
    const struct event *event = remarks->event;
    const struct event_ref *only_for = event_ref(event, REL_APPROVES);
    const char *subject = event->subject, *hint = "";
    const uint32_t count = remarks->count;
    enum tally_err err = TALLY_OK;

    if (evidence_adds(event)) {
        if (event_subject_kind(subject, NULL) != SUBJECT_VERSION) return TALLY_OK;
        if (evidence_verdict(event, remarks->facts) == POLICY_VERDICT_FAILED)
            return tell_each_stage(remarks, tell_any_prompt);
        err = find_failure(remarks, &hint);
    } else if (event->type == EVENT_CORRECTION_RECORDED && only_for != NULL) {
        err = registered_path_get(&remarks->before, &only_for->event_hash, &subject);
    }
    if (err == TALLY_OK && subject != NULL) err = tell_all_refused(remarks, subject, hint);
    if (err == TALLY_OK && remarks->count == count && evidence_adds(event) &&
        remarks->facts->recheck == RECHECK_LACKING)
        remarks_add(remarks, "%s, so it does not meet the thresholds for this test",
                    remarks->facts->recheck_text);
    return err;
}

/* ---- stopping an artifact ---- */

static enum tally_err tell_running(struct remarks *remarks, const char *version,
                                   struct bytes environment)
{
    struct tally_check_result check;
    struct subject_state state;
    enum tally_err err = subject_state_of(&remarks->before, version, &state);

    if (err == TALLY_OK)
        err = find_answer(remarks, &remarks->after, &state.manifest_root, NULL, environment,
                          &check);
    if (err == TALLY_OK && check.answer == TALLY_OK)
        remarks_add(
            remarks,
            "the artifact still may run in %s, because %s is approved there; to end that "
            "approval, run 'tally withdraw --approval --version=%s --environment=%s'",
            check.environment, check.version, check.version, check.environment);
    return err == TALLY_OK ? tell_any_prompt(remarks, version, environment) : err;
}

enum tally_err remarks_of_stop(struct remarks *remarks)
{
    const struct event *event = remarks->event;
    const struct facts *facts = remarks->facts;
    const struct bytes *requester = &facts->request.by.items[0];

    if (facts->withdraws == WITHDRAWS_REQUEST &&
        !bytes_equal(*requester, text_bytes(event->actor)))
        remarks_add(remarks, "this closes the request of %.*s without rejecting it",
                    (int)requester->size, (const char *)requester->data);
    if (event->type == EVENT_APPROVAL_REJECTED || event->type == EVENT_APPROVAL_WITHDRAWN)
        return tell_running(remarks, event->subject, remarks->facts->request.environment);
    return tell_each_stage(remarks, tell_running);
}

/* ---- opening an incident ---- */

enum tally_err remarks_of_incident(struct remarks *remarks)
{
    const struct event *event = remarks->event;
    const char *about = event->incident.about;
    struct incident_links links;

    if (event->incident.occurred_ms == 0 || !text_begins(about, "endpoint/")) return TALLY_OK;
    const enum tally_err err = incident_links_get(&remarks->after, event->subject, &links);

    if (!level_has(remarks->facts->governance.level, FEATURE_BACKDATED_INCIDENTS))
        remarks_add(remarks,
                    "below feature level 6 the incident concerns what %s serves now, "
                    "whenever it occurred; to mark another version, name it with --about",
                    about);
    else if (err == TALLY_OK && links.keys.count == 0)
        remarks_add(remarks,
                    "nothing is known to have served at %s at that time, so no version "
                    "gets a warning; to mark one, name it with --about",
                    about);
    return err;
}

/* ---- reviewing an emergency ---- */

enum { FINDING_JUSTIFIED = 1 }; /* Finding in event.proto */
enum { USES_SCAN_MAX = 512 };   /* records of one type after the emergency was opened */

static enum tally_err tell_use(struct remarks *remarks, const struct event *use, uint64_t index)
{
    struct concerns concerns = {.count = 0};
    struct inquiry inquiry;

    if (use->type != EVENT_VERSION_QUARANTINED) {
        struct tally_hash stopped;

        TRY(rolled_back_get(&remarks->before, index, &stopped));
        remarks_add(remarks,
                    "the review does not undo the %s at %s (record %llu); to serve that "
                    "version again, %srun 'tally deploy start'",
                    use->type == EVENT_DEPLOYMENT_RETIRED ? "retirement" : "rollback",
                    use->subject, (unsigned long long)index,
                    hash_is_zero(&stopped) ? ""
                                           : "approve it again or override the rollback, and ");
        return TALLY_OK;
    }
    enum tally_err err = inquiry_open(&remarks->after, remarks->govern->time_ms, &inquiry);

    if (err == TALLY_OK) err = concerns_find(&inquiry, use->subject, NULL, &concerns);
    for (uint32_t i = 0; i < concerns.count && err == TALLY_OK; i++) {
        const char *only_in = concerns.items[i].finding->label;

        if (concerns.items[i].finding->index != index) continue;
        remarks_add(remarks,
                    "the review does not end the quarantine of %s (record %llu), so that "
                    "version still may not run%s%s; to end it, run 'tally release --version=%s "
                    "--report=FILE --with=KEY'",
                    use->subject, (unsigned long long)index, only_in[0] == '\0' ? "" : " in ",
                    only_in, use->subject);
        break;
    }
    return err;
}

/* The state only counts the uses of an emergency, so they are found among the records. */
enum tally_err remarks_of_review(struct remarks *remarks)
{
    static const enum event_type actions[] = {
        EVENT_VERSION_QUARANTINED, EVENT_DEPLOYMENT_ROLLED_BACK, EVENT_DEPLOYMENT_RETIRED};
    const struct event_breakglass *review = &remarks->event->breakglass;
    struct tally_diag *diag = remarks->before.diag;
    uint32_t left = remarks->facts->emergency.uses;
    uint64_t opened = 0;
    struct arena *scratch = NULL;

    if (review->finding == FINDING_JUSTIFIED || left == 0) return TALLY_OK;
    enum tally_err err =
        ledger_read_event_index(remarks->store, &review->opening, &opened, diag);

    if (err == TALLY_OK) err = arena_open(0, &scratch);
    for (size_t i = 0; i < COUNT(actions) && err == TALLY_OK; i++) {
        struct records later = {"", actions[i], opened, remarks->store, scratch, .diag = diag};

        for (uint32_t k = 0; k < USES_SCAN_MAX && records_next(&later, &err); k++) {
            if (!later.allowed) continue;
            const struct event_ref *cause = event_ref(&later.event, REL_CAUSED_BY);

            if (cause == NULL || !hash_equal(&cause->event_hash, &review->opening)) continue;
            err = tell_use(remarks, &later.event, later.index);
            if (left > 0) left--;
        }
    }
    arena_close(scratch);
    if (err == TALLY_OK && left > 0)
        remarks_add(remarks, "the review does not undo %u further use%s of the emergency", left,
                    left == 1 ? "" : "s");
    return err;
}

/* ---- ending a breach ---- */

enum tally_err remarks_of_report(struct remarks *remarks)
{
    const struct event *event = remarks->event;
    struct eligibility_question question = {.root = event->monitoring.manifest_root,
                                            .time_ms = remarks->govern->time_ms};
    struct eligibility after = {.answer.warnings_count = 0};
    struct about endpoint;
    enum tally_err err =
        about_get(&remarks->before, event->subject, strlen(event->subject), &endpoint);

    question.environment = endpoint.environment;
    if (err == TALLY_OK && endpoint.environment.size > 0)
        err = eligibility_answer(&remarks->after, &question, &after);
    for (size_t i = 0; i < after.answer.warnings_count && err == TALLY_OK; i++) {
        const struct tally_warning *warning = &after.answer.warnings[i];

        if (strcmp(warning->type, "monitoring_breach") == 0 &&
            warning->index != remarks->govern->index)
            remarks_add(remarks, "the report does not end this breach: %s", warning->text);
    }
    return err;
}
