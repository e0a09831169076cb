/* Finds the questions that a pack answers, selects the records on which the answers depend, and
 * proves the answers.
 *
 * A version's pack asks about every environment. An environment's pack asks about each version
 * that was live there at any time in the interval, or that a record of the interval approves or
 * deploys. */
#include <string.h>

#include "auditor/evidence/write/pack_work.h"
#include "auditor/report/serving.h"
#include "base/text/text.h"
#include "governance/eligibility/input_classes.h"
#include "governance/eligibility/verdict.h"
#include "governance/rules/subjects.h"
#include "governance/state/governance.h"
#include "governance/state/subject.h"
#include "program/region.h"

/* ---- what was live when the interval began ----------------------------------------------- */

static void learn_alias(struct pack_work *work, const struct event *event, uint64_t index)
{
    char place[2 * LIMIT_SUBJECT_SIZE];

    (void)snprintf(place, sizeof place, "%s@%s", event->subject, event->alias.alias);
    uint64_t *set_by = REGION_MAP_PUT(work->report->region, &work->aliases, place);

    *set_by = event->type == EVENT_ALIAS_SET ? index : 0;
}

void pack_learn_live(struct pack_work *work, const struct replay_item *item)
{
    const struct event *event = &item->event;
    const struct service_record record = {item->record.index, item->record.time_ms};

    if (event->type == EVENT_ALIAS_SET || event->type == EVENT_ALIAS_REMOVED)
        learn_alias(work, event, record.index);
    else
        (void)pack_work_ok(work, service_periods_add(&work->periods, record, event));
}

void pack_choose_live(struct pack_work *work)
{
    MAP_EACH (&work->periods.endpoints, endpoint)
        for (uint32_t i = 0; i < endpoint->live.count; i++)
            pack_choose(work, endpoint->live.items[i]->from.index);
    MAP_EACH (&work->aliases, set_by)
        if (*set_by != 0) pack_choose(work, *set_by);
}

/* ---- the records of an answer ------------------------------------------------------------ */

static void choose_for_answer(struct pack_work *work, const struct eligibility *eligibility)
{
    const struct tally_answer *answer = &eligibility->answer;

    for (size_t i = 0; i < answer->warnings_count; i++)
        pack_choose(work, answer->warnings[i].index);
    for (uint32_t i = 0; i < eligibility->records_count; i++)
        pack_cite(work, eligibility->records[i]);
}

/* The data set that states the class need not be an input, because it can be a copy of one. */
static void choose_class(struct pack_work *work, const struct entries *entries,
                         const struct provenance *provenance)
{
    struct input_classes classes;

    if (pack_work_ok(work, input_classes_find(entries, provenance, &classes)) &&
        classes.value.stated_by != NULL)
        pack_choose_subject(work, classes.value.stated_by);
}

static bool has_interval(const struct pack_work *work)
{
    return work->report->has_from || work->report->has_to;
}

/* One approval of another version of the model with the same artifact shows that the artifact
 * may have been allowed to run while this version was not. */
static void choose_twin_approval(struct pack_work *work, const struct pack_asked *asked)
{
    const struct entries *entries = replay_entries(work->report->replay, &work->diag);
    struct names versions;

    if (!pack_work_ok(work, verdict_versions(entries, &asked->root,
                                             text_bytes(asked->environment), &versions)))
        return;
    for (uint32_t i = versions.count; i-- > 0;) {
        const char *twin = versions.items[i];

        if (!text_same(twin, asked->version) && subject_same_top(twin, asked->version) &&
            pack_choose_approval(work, twin, asked->environment, work->to))
            return;
    }
}

/* Adds the policies that changed the grace period before the interval ended. */
static void choose_grace_changes(struct pack_work *work)
{
    const struct entries *entries = replay_entries(work->report->replay, &work->diag);
    uint64_t index = 0, before_ms = 0;

    for (uint64_t version = 1;
         report_policy_record(work->report, version, &index) && index < work->to; version++) {
        struct policy_note note = {.keep_withdrawn_ms = 0};

        if (!pack_work_ok(work, policy_note_get(entries, version, &note))) return;
        if (note.keep_withdrawn_ms != before_ms) pack_choose(work, index);
        before_ms = note.keep_withdrawn_ms;
    }
}

/* Adds what the account of the interval reads about a version, beyond the records of its
 * answer. A cleared failure can be that of a copy. */
static void choose_account(struct pack_work *work, const struct concerns *concerns,
                           struct pack_asked *asked)
{
    for (uint32_t i = 0; i < concerns->provenance.count; i++) {
        const struct provenance_item *item = &concerns->provenance.items[i];

        if (provenance_is_ancestor(item) &&
            event_subject_kind(item->subject, NULL) == SUBJECT_VERSION)
            asked->was_stopped |= pack_choose_failures(work, item->subject);
    }
    for (uint32_t i = 0; i < concerns->clearings_count; i++)
        asked->was_stopped |=
            pack_choose_failures(work, concerns->clearings[i].finding->subject);
    if (asked->environment[0] != '\0')
        pack_choose_approval(work, asked->version, asked->environment, work->from);
}

/* An answer does not name a rollback that has ended, but the account reads it. */
static void choose_rollbacks(struct pack_work *work, const struct entries *entries,
                             const struct hashes *keys, struct pack_asked *asked)
{
    struct content content;

    if (keys->count == 0 || !pack_work_ok(work, content_get(entries, keys->items, &content)))
        return;
    for (uint32_t i = 0; i < content.findings.count; i++) {
        const struct finding *finding = &content.findings.items[i];

        if (finding->kind != FINDING_STOPPING_ROLLBACK || finding->index >= work->to) continue;
        asked->was_stopped = true;
        pack_choose(work, finding->index);
        for (uint32_t k = 0; k < finding->endings_count; k++)
            pack_choose(work, finding->endings[k].index);
    }
}

/* Of the evaluations that an answer reads, these are required: the open failures, and those on
 * which the approval was based. */
static void choose_grounds(struct pack_work *work, struct pack_asked *asked)
{
    const struct entries *entries = replay_entries(work->report->replay, &work->diag);
    const char *version = asked->version, *environment = asked->environment;
    struct inquiry inquiry;
    struct verdict verdict;

    if (!pack_work_ok(work, inquiry_open(entries, work->report->last_ms, &inquiry))) return;
    inquiry.with_history = true;
    if (!pack_work_ok(work, verdict_find(&inquiry, version, text_bytes(environment), &verdict)))
        return;
    for (uint32_t i = 0; i < verdict.concerns.count; i++)
        pack_choose(work, verdict.concerns.items[i].finding->index);
    for (uint32_t i = 0; i < verdict.terms.passes_count; i++)
        pack_choose(work, verdict.terms.passes[i].index);
    choose_rollbacks(work, entries, &verdict.registration.keys, asked);
    if (has_interval(work)) choose_account(work, &verdict.concerns, asked);
    choose_class(work, entries, &verdict.concerns.provenance);
}

static struct eligibility_question question_of(const struct pack_work *work,
                                               const struct pack_asked *asked)
{
    return (struct eligibility_question){.root = asked->root,
                                         .environment = text_bytes(asked->environment),
                                         .version = asked->version,
                                         .with_history = true,
                                         .with_classes = true,
                                         .time_ms = work->report->last_ms};
}

/* `environment` must live as long as the report. */
static void choose_for_version(struct pack_work *work, const char *version,
                               const char *environment)
{
    struct report *report = work->report;
    struct eligibility eligibility;
    struct subject_state state;
    char name[PACK_PATH_SIZE];

    if (work->err != TALLY_OK ||
        MAP_GET(&work->asked, pack_verdict_path(version, environment, name)) != NULL)
        return;
    work->err = subject_state_of(replay_entries(report->replay, &work->diag), version, &state);
    if (work->err != TALLY_OK || !state.registered) return;
    struct pack_asked *asked = REGION_MAP_PUT(report->region, &work->asked, name);

    *asked = (struct pack_asked){region_strdup(report->region, version), environment,
                                 state.manifest_root, false};
    const struct eligibility_question question = question_of(work, asked);

    /* The verifier takes the version's root from its registration. */
    pack_choose_subject(work, version);
    if (work->err != TALLY_OK) return;
    work->err = replay_eligibility(report->replay, &question, &eligibility, &work->diag);
    if (work->err == TALLY_OK) choose_for_answer(work, &eligibility);
    choose_grounds(work, asked);
    if (has_interval(work) && environment[0] != '\0') choose_twin_approval(work, asked);
}

/* ---- the questions ----------------------------------------------------------------------- */

static const char *asked_environment(const struct report *report)
{
    return strchr(report->scopes[REPORT_ENVIRONMENT].subject, '/') + 1;
}

/* An activation or a rollback names only an artifact, which stands for its versions there. */
static void choose_for_artifact(struct pack_work *work, const struct tally_hash *root,
                                const char *environment)
{
    struct entries entries = *replay_entries(work->report->replay, &work->diag);
    struct names versions;

    entries.arena = work->item; /* a question resets the replay's */
    if (!pack_work_ok(work,
                      verdict_versions(&entries, root, text_bytes(environment), &versions)))
        return;
    for (uint32_t i = 0; i < versions.count; i++)
        choose_for_version(work, versions.items[i], environment);
}

/* Only the account of an interval needs a verdict for it. */
void pack_choose_observed(struct pack_work *work, const struct tally_hash *root)
{
    const char *environment = asked_environment(work->report);
    struct content content;

    if (has_interval(work)) choose_for_artifact(work, root, environment);
    if (!pack_work_ok(work,
                      content_get_current(replay_entries(work->report->replay, &work->diag),
                                          root, &content)) ||
        content.versions.count == 0)
        return;
    const char *version = region_strdup(work->report->region, content.versions.items[0]);

    if (has_interval(work)) choose_for_version(work, version, environment);
    pack_choose_subject(work, version);
}

void pack_choose_twin(struct pack_work *work, const char *environment)
{
    const struct entries *entries = replay_entries(work->report->replay, &work->diag);
    struct names versions;

    if (!pack_work_ok(
            work, verdict_versions(entries, &work->root, text_bytes(environment), &versions)) ||
        versions.count == 0 || names_have(&versions, work->report->subject))
        return;
    const char *oldest =
        region_strdup(work->report->region, versions.items[versions.count - 1]);

    pack_choose_subject(work, oldest);
    pack_choose_approval(work, oldest, environment, work->from);
    pack_choose_approval(work, oldest, environment, work->to);
}

static void choose_for_observed(struct pack_work *work, const struct eligibility *eligibility)
{
    for (uint32_t i = 0; i < eligibility->records_count; i++)
        if (report_is_adverse(work->report, eligibility->records[i]))
            pack_choose(work, eligibility->records[i]);
    choose_for_answer(work, eligibility);
}

/* Artifacts that started serving after the interval are excluded. An artifact that is only
 * observed gets no verdict, so the failures in its answer are required. */
static enum tally_err choose_for_target(struct report *report,
                                        const struct report_target *target)
{
    const char *environment = asked_environment(report);
    struct pack_work *work = report->work;

    if (strcmp(target->environment, environment) != 0) return TALLY_OK;
    for (uint32_t i = 0; i < target->served.count && work->err == TALLY_OK; i++) {
        const struct served *item = &target->served.items[i];
        struct eligibility eligibility;

        if (item->index >= work->to || served_is_repeat(&target->served, item)) continue;
        pack_choose(work, item->index);
        if (item->version[0] != '\0')
            choose_for_version(work, item->version, environment);
        else if (pack_work_ok(work, report_serving_answer(report, target, item, &eligibility)))
            choose_for_observed(work, &eligibility);
    }
    return work->err;
}

/* For the versions that the chosen records approve or deploy, and for all that is serving. */
static void choose_for_environment(struct pack_work *work)
{
    const char *environment = asked_environment(work->report);
    const uint32_t asked = work->count;
    struct replay_item item;

    for (uint32_t i = 0; i < asked && pack_work_read(work, work->records[i], work->item, &item);
         i++) {
        if (item.event.type == EVENT_STAGE_TRANSITIONED)
            choose_for_version(work, item.event.subject, environment);
        if (item.event.type == EVENT_DEPLOYMENT_STARTED)
            choose_for_version(work, item.event.deployment.version, environment);
        if (item.event.type == EVENT_ALIAS_SET)
            choose_for_version(work, item.event.alias.version, environment);
        const struct tally_hash *made_live = service_made_live(&item.event);

        if (made_live != NULL) choose_for_artifact(work, made_live, environment);
    }
    if (work->err == TALLY_OK)
        work->err = report_serving_visit(work->report, choose_for_target);
}

void pack_choose_answers(struct pack_work *work)
{
    const char *version = work->report->subject;

    if (has_interval(work)) choose_grace_changes(work);
    if (version == NULL) {
        choose_for_environment(work);
        return;
    }
    /* Every finding counts in an environment without an approval, such as "". */
    choose_for_version(work, version, "");
    MAP_EACH (&work->environments, each) choose_for_version(work, version, map_key(each));
}

/* ---- the proofs -------------------------------------------------------------------------- */

enum { JUDGED_MAX = 64 };

/* Lists the newest approvals in a version's pack, because an answer judges only the one that is
 * in force. Returns their number. */
static uint32_t list_approvals(const struct pack_work *work, const char *environment,
                               uint64_t to[JUDGED_MAX])
{
    uint32_t count = 0;

    for (uint32_t i = work->uses.count; i-- > 0 && count < JUDGED_MAX;) {
        const struct pack_use_record *item = &work->uses.items[i];

        if (pack_in_use_is_approval(&work->uses, item) && pack_is_chosen(work, item->index) &&
            text_same(item->environment, environment))
            to[count++] = item->index;
    }
    return count;
}

/* Without a proof, which a low feature level or a very large answer prevents, the page says
 * that the status is not proven. */
static enum tally_err prove_answer(struct pack_work *work, const struct pack_asked *asked)
{
    struct eligibility_question question = question_of(work, asked);
    struct report *report = work->report;
    struct proof_extra extra = {0};
    uint64_t approvals[JUDGED_MAX];
    struct bytes file;

    question.judged = approvals;
    question.judged_count = list_approvals(work, asked->environment, approvals);
    /* The ended findings of hundreds of versions would make an environment's pack huge. */
    question.with_history = report->subject != NULL || asked->was_stopped;
    arena_reset(work->other);
    enum tally_err err = replay_prove_answer(report->replay, &question, PROOF_LIMIT_FULL,
                                             work->other, &extra, &work->diag);

    if (err == TALLY_E_TOO_LARGE && question.with_history) {
        question.with_history = false;
        question.judged_count = 0;
        err = replay_prove_answer(report->replay, &question, PROOF_LIMIT_FULL, work->other,
                                  &extra, &work->diag);
    }
    if (err == TALLY_E_TOO_LARGE) {
        question.with_classes = false;
        err = replay_prove_answer(report->replay, &question, PROOF_LIMIT_FULL, work->other,
                                  &extra, &work->diag);
    }
    if (err == TALLY_E_TOO_LARGE)
        output_note(report->output,
                    "warning: the pack has no verdict for %s in %s, because its status proof "
                    "would be too large",
                    asked->version, asked->environment);
    if (err == TALLY_E_LEVEL || err == TALLY_E_TOO_LARGE) return TALLY_OK;
    if (err == TALLY_OK) err = pack_add_chain(work, &extra);
    if (err == TALLY_OK)
        err = prover_receipt(work->prover, replay_size(report->replay) - 1, &extra, work->other,
                             &file, &work->diag);
    if (err == TALLY_OK) err = spool_add(&work->proofs, work->proofs_count, file, &work->diag);
    if (err != TALLY_OK) return err;
    return ARENA_APPEND(report->arena, work->proof_names, work->proofs_count, map_key(asked));
}

void pack_prove_answers(struct pack_work *work)
{
    MAP_EACH (&work->asked, asked)
        if (work->err == TALLY_OK && asked->environment[0] != '\0')
            work->err = prove_answer(work, asked);
}
