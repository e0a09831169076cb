/* The report `pack`: writes an evidence pack for a version or an environment.
 *
 * It first selects the requested records: those of `report bundle` for a version, or those that
 * --environment matches. It adds the records on which the answers of `tally check` depend,
 * under whatever subject. Finally it adds, transitively, the events, subjects, keys and
 * policies that these records refer to. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/allocated.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "evidence/write/pack_work.h"
#include "formats/event/event_documents.h"
#include "formats/event/outcome.h"
#include "governance/eligibility/verdict.h"
#include "governance/rules/subjects.h"
#include "governance/state/subject.h"
#include "report/needs.h"
#include "report/serving.h"

/* ---- the selection ----------------------------------------------------------------------- */

/* The state of a record. Waiting records are chosen in this order, so that the pack's own
 * subject stays complete if possible. */
enum note {
    NOTE_NONE,
    NOTE_OWN,
    NOTE_OTHER,
    NOTE_BREACH,
    NOTE_REPORT,
    NOTE_OMITTED,
    NOTE_CHOSEN
};

static uint64_t log_size(const struct pack_work *work)
{
    return work->report->checkpoint->checkpoint.size;
}

/* Keeps `err` if it is the first error. Returns whether there was none so far. */
static bool work_ok(struct pack_work *work, enum tally_err err)
{
    if (work->err == TALLY_OK) work->err = err;
    return work->err == TALLY_OK;
}

/* Reads a record into `arena`, which it resets. Returns false after any error. */
static bool read_record(struct pack_work *work, uint64_t index, struct arena *arena,
                        struct replay_item *ret_item)
{
    arena_reset(arena, 0);
    return work->err == TALLY_OK &&
           work_ok(work, prover_record(work->prover, index, arena, ret_item, &work->diag));
}

static enum tally_err work_open(struct report *report)
{
    struct pack_work *work = allocated(calloc(1, sizeof *work));

    report->work = work;
    work->report = report;
    work->uses = (struct pack_in_use){.version = report->subject, .arena = report->arena};
    work->prover = prover_open(report);
    work->item = arena_or_stop();
    work->other = arena_or_stop();
    work->notes = calloc(log_size(work), 1);
    if (work->notes == NULL) return TALLY_E_NO_MEMORY;
    return ARENA_APPEND(report->arena, work->upgrades, work->upgrades_count, 0);
}

static void pack_close(struct report *report)
{
    struct pack_work *work = report->work;

    if (work == NULL) return;
    prover_close(work->prover);
    free(work->notes);
    erasure_index_free(&work->erasures);
    arena_close(work->item);
    arena_close(work->other);
    free(work);
    report->work = NULL;
}

static bool pack_is_chosen(const struct pack_work *work, uint64_t index)
{
    ASSERT(index < log_size(work));
    return work->notes[index] == NOTE_CHOSEN;
}

static enum tally_err refuse_size(struct report *report)
{
    return fail(&report->refusal, TALLY_E_TOO_LARGE,
                "the pack would have more than %d records; choose a shorter interval "
                "with --from and --to, or %s",
                PACK_RECORDS_MAX,
                report->subject == NULL ? "one version with --version"
                                        : "list the records with 'tally report bundle'");
}

/* Adds a record, unless it is chosen already. Errors: TALLY_E_TOO_LARGE. */
static void pack_choose(struct pack_work *work, uint64_t index)
{
    if (work->err != TALLY_OK || pack_is_chosen(work, index)) return;
    if (work->count == PACK_RECORDS_MAX) {
        work->err = refuse_size(work->report);
        return;
    }
    work->records[work->count++] = index;
    work->notes[index] = NOTE_CHOSEN;
}

/* ---- the notes --------------------------------------------------------------------------- */

/* Selects the notes of a pack. A pack may omit them,
 * because no decision and no answer of `tally check` depends on a note. A note that another
 * record of the pack refers to is selected through that reference. A subject with an omitted
 * note is not proven complete, and the page reports that.
 *
 * A version's monitoring reports are treated like notes, because their number has no limit.
 * Those on which an answer depends are selected with that answer. */

enum {
    NEWEST_MAX = 100, /* notes to keep of those that do not fit */
    RESERVE = 64,     /* records for the keys and policies of the notes */
};

/* Like pack_choose(), but the record waits for choose_class(). */
static void pack_defer(struct pack_work *work, uint64_t index, enum note class)
{
    ASSERT(index < log_size(work));
    if (work->notes[index] == NOTE_NONE) work->notes[index] = (uint8_t)class;
}

static void pack_offer(struct pack_work *work, const struct replay_item *item)
{
    const bool own = text_same(work->report->subject, item->event.subject);

    if (item->event.type != EVENT_ANNOTATION_ADDED)
        pack_choose(work, item->record.index);
    else
        pack_defer(work, item->record.index, own ? NOTE_OWN : NOTE_OTHER);
}

static uint64_t count_waiting(const struct pack_work *work, enum note first, enum note last)
{
    uint64_t count = 0;

    for (uint64_t i = 0; i < log_size(work); i++)
        count += work->notes[i] >= first && work->notes[i] <= last;
    return count;
}

/* Adds the waiting records of a class or, if they do not fit, the newest of them. */
static void choose_class(struct pack_work *work, enum note class)
{
    const uint32_t left = PACK_RECORDS_MAX - work->count;
    uint64_t waiting = count_waiting(work, class, class);
    const uint64_t newest = left / 2 < NEWEST_MAX ? left / 2 : NEWEST_MAX;
    const uint64_t kept = waiting + RESERVE <= left ? waiting : newest;

    for (uint64_t i = 0; waiting > 0; i++) {
        if (work->notes[i] != class) continue;
        work->notes[i] = NOTE_OMITTED;
        if (waiting-- <= kept) pack_choose(work, i);
    }
}

/* ---- the requested records --------------------------------------------------------------- */

static void choose_listed(struct pack_work *work, const uint64_t *indexes, size_t count)
{
    for (size_t i = 0; i < count; i++) pack_choose(work, indexes[i]);
}

/* No record has to refer to the change request behind a version. A version's pack therefore
 * also has the last requests for its model before its registration. */
static void learn_change(struct pack_work *work, const struct replay_item *item)
{
    const struct event *event = &item->event;
    const char *model = SUBJECT_TOP(work->report->subject);

    if (event->type == EVENT_VERSION_REGISTERED) {
        work->registered = strcmp(event->subject, work->report->subject) == 0;
        if (work->registered) work->root = event_artifact(event, "adapter")->manifest_root;
        work->changes_used |= subject_same_top(event->subject, model);
    }
    if (event->type != EVENT_CHANGE_REQUESTED ||
        strcmp(event->change_requested.model, model) != 0)
        return;
    if (work->changes_used) work->changes_count = 0;
    work->changes_used = false;
    if (work->changes_count == PACK_CHANGES_MAX)
        memmove(work->changes, work->changes + 1,
                --work->changes_count * sizeof *work->changes);
    work->changes[work->changes_count++] = item->record.index;
}

static enum tally_err learn_record(struct pack_work *work, const struct replay_item *item)
{
    if (!report_allowed(item)) return TALLY_OK;
    if (work->report->subject != NULL && !work->registered) learn_change(work, item);
    if (erasure_index_add(&work->erasures, item->record.index, &item->event) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    if (work->report->subject != NULL &&
        pack_in_use_learn(&work->uses, item->record.index, &item->event) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    /* A recovery may have lost records about any subject and of any interval. */
    if (item->event.type == EVENT_LEDGER_RECOVERED ||
        item->event.type == EVENT_RECOVERY_ACKNOWLEDGED)
        return ARENA_APPEND(work->report->arena, work->recoveries, work->recoveries_count,
                            item->record.index);
    if (item->event.type == EVENT_ENVIRONMENT_REGISTERED)
        (void)text_set_add(work->report->arena, &work->environments,
                           strchr(item->event.subject, '/') + 1);
    if (item->event.type == EVENT_POLICY_PUBLISHED && work->report->subject != NULL) {
        work->policies[1] = work->policies[0];
        work->policies[0] = item->record.index;
    }
    if (item->event.type == EVENT_LEDGER_UPGRADED)
        return ARENA_APPEND(work->report->arena, work->upgrades, work->upgrades_count,
                            item->record.index);
    if (item->event.type == EVENT_MONITORING_REPORTED && work->registered &&
        hash_equal(&item->event.monitoring.manifest_root, &work->root) &&
        report_inside(work->report, item->record.time_ms))
        pack_defer(work, item->record.index,
                   item->event.monitoring.outcome == OUTCOME_BREACH ? NOTE_BREACH
                                                                    : NOTE_REPORT);
    return TALLY_OK;
}

/* A version's pack has every event about the version and every allowed event about its model,
 * except for notes.
 * If these alone are too many, the rest of the log need not be read. */
static enum tally_err version_record(struct report *report, const struct replay_item *item)
{
    if (item->record.kind == RECORD_EVENT && item->event.type != EVENT_ANNOTATION_ADDED &&
        report_inside(report, item->record.time_ms) &&
        (strcmp(item->event.subject, report->subject) == 0 ||
         (report_allowed(item) &&
          strcmp(item->event.subject, SUBJECT_TOP(report->subject)) == 0)))
        report->work->certain++;
    if (report->found && report->work->certain > PACK_RECORDS_MAX) return refuse_size(report);
    return report_bundle.record(report, item);
}

static enum tally_err choose_member(struct report *report, const struct replay_item *item)
{
    if (report_inside(report, item->record.time_ms)) pack_offer(report->work, item);
    return report->work->err;
}

static enum tally_err pack_record(struct report *report, const struct replay_item *item)
{
    const struct report_scope *scope = &report->scopes[REPORT_ENVIRONMENT];
    enum tally_err err = report->work == NULL ? work_open(report) : TALLY_OK;

    if (err == TALLY_OK) err = prover_take(report->work->prover, item);
    if (err == TALLY_OK) err = learn_record(report->work, item);
    if (err != TALLY_OK) return err;
    if (report->subject != NULL) return version_record(report, item);
    if (item->record.kind != RECORD_EVENT || !report_inside(report, item->record.time_ms) ||
        !report_scope_knows(scope, OUT_HEX(item->event.hash.bytes)))
        return TALLY_OK;
    return choose_member(report, item);
}

/* ---- supporting records ------------------------------------------------------------------ */

/* Selects the record of this event, if the log has it. */
static void choose_event(struct pack_work *work, const struct tally_hash *hash)
{
    const struct entries *entries = replay_entries(work->report->replay, &work->diag);
    struct event_position position;
    bool found = false;

    if (work_ok(work, event_position_get(entries, hash, &found, &position)) && found)
        pack_choose(work, position.index);
}

/* Adds the records that describe a subject. An environment's pack includes every record about
 * its versions, because no other record may refer to a failed test. */
static void pack_choose_subject(struct pack_work *work, const char *subject)
{
    const bool all =
        work->report->subject == NULL && event_subject_kind(subject, NULL) == SUBJECT_VERSION;
    struct replay_item item;
    struct mirror_matches matches;

    if (work->err != TALLY_OK || !text_set_add(work->report->arena, &work->expanded, subject) ||
        !work_ok(work, prover_find_subject(work->prover, subject, all, &matches, &work->diag)))
        return;
    for (size_t i = 0; i < matches.count; i++)
        if (!pack_is_chosen(work, matches.items[i].index) &&
            read_record(work, matches.items[i].index, work->other, &item) &&
            strcmp(item.event.subject, subject) == 0)
            pack_offer(work, &item);
}

/* Selects every event and subject that a payload names at any depth. */
static void choose_all(struct pack_work *work, const json_t *value)
{
    const char *text = json_string_value(value), *key;
    struct tally_hash hash;
    json_t *member;

    if (text != NULL && bytes_unhex(text, strlen(text), hash.bytes, sizeof hash.bytes))
        choose_event(work, &hash);
    else if (text != NULL && event_subject_kind(text, NULL) != SUBJECT_NONE)
        pack_choose_subject(work, text);
    JSON_EACH (value, element) choose_all(work, element);
    json_object_foreach((json_t *)value, key, member) choose_all(work, member);
}

/* Select the records about the signing keys, their owners and any compromise, and the
 * policy. */
static void choose_authority(struct pack_work *work, const struct replay_item *item)
{
    const uint64_t policy = item->record.event.decision.policy_version;
    uint64_t index = 0;

    for (uint32_t i = 0; i < item->record.event.signers_count; i++) {
        const struct tally_hash *key_id = &item->record.event.signers[i].key_id;
        const char *whose = out_text_or_null(work->report->keys, OUT_HEX(key_id->bytes));

        if (work_ok(work, prover_key(work->prover, key_id, &index))) pack_choose(work, index);
        if (whose != NULL) pack_choose_subject(work, whose);
    }
    if (report_policy_record(work->report, policy, &index)) pack_choose(work, index);
}

/* An erased document stays out of the pack even if the store still has a copy. The request
 * is then selected too, because the execution's payload names it. */
static void choose_erasures(struct pack_work *work, const struct event *event)
{
    struct event_documents documents;
    uint64_t record;

    if (!work_ok(work, event_documents(event, work->item, &documents))) return;
    for (uint32_t i = 0; i < documents.count; i++)
        if (erasure_index_find(&work->erasures, &event->hash, &documents.items[i].id.hash,
                               &record))
            pack_choose(work, record);
}

static void choose_supporting(struct pack_work *work, uint64_t index)
{
    char subject[LIMIT_SUBJECT_SIZE + 1];
    struct replay_item item;
    const struct event *event = &item.event;

    if (!read_record(work, index, work->item, &item)) return;
    uint64_t *count = allocated(MAP_PUT(work->report->arena, &work->subjects, event->subject));
    json_t *payload = report_payload(&item);

    if (payload == NULL) work->err = TALLY_E_NO_MEMORY;
    (*count)++;
    for (uint32_t i = 0; i < event->refs_count; i++)
        choose_event(work, &event->refs[i].event_hash);
    choose_all(work, payload);
    json_decref(payload);
    /* The run that produced a version, or the recipe that approved one. */
    if (event->type == EVENT_VERSION_REGISTERED ? subject_run(event, subject)
                                                : report_recipe(event, subject))
        pack_choose_subject(work, subject);
    choose_erasures(work, event);
    if (event->on_behalf_of[0] != '\0') pack_choose_subject(work, event->on_behalf_of);
    pack_choose_subject(work, event->subject);
    choose_authority(work, &item);
}

/* ---- the records on which the answers depend --------------------------------------------- */

/* Without a proof, which a low feature level or a very large answer prevents, the page says
 * that the status is not proven. */
static enum tally_err prove_answer(struct pack_work *work,
                                   const struct eligibility_question *question,
                                   struct bytes *ret_proof)
{
    struct proof_extra extra = {0};
    struct bytes file;

    arena_reset(work->other, 0);
    enum tally_err err = replay_prove_answer(work->report->replay, question, PROOF_LIMIT_FULL,
                                             work->other, &extra, &work->diag);
    if (err == TALLY_E_LEVEL || err == TALLY_E_TOO_LARGE) return TALLY_OK;
    if (err == TALLY_OK) err = pack_add_chain(work, &extra);
    if (err == TALLY_OK)
        err = prover_receipt(work->prover, replay_size(work->report->replay) - 1, &extra,
                             work->other, &file, &work->diag);
    if (err != TALLY_OK) return err;
    *ret_proof = arena_copy(work->report->arena, file);
    return ret_proof->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static void choose_for_version(struct pack_work *work, const char *version,
                               const char *environment)
{
    struct eligibility_question question = {.environment = text_bytes(environment),
                                            .version = version,
                                            .time_ms = report_now(work->report)};
    struct eligibility eligibility;
    struct subject_state subject_state;
    char name[PACK_PATH_SIZE];

    if (work->err != TALLY_OK ||
        MAP_GET(&work->proofs, pack_verdict_path(version, environment, name)) != NULL)
        return;
    struct bytes *proof = allocated(MAP_PUT(work->report->arena, &work->proofs, name));

    work->err = subject_state_of(replay_entries(work->report->replay, &work->diag), version,
                                 &subject_state);
    if (work->err != TALLY_OK || !subject_state.registered) return;
    question.root = subject_state.manifest_root;
    work->err = replay_eligibility(work->report->replay, &question, &eligibility, &work->diag);
    if (work->err == TALLY_OK)
        choose_listed(work, eligibility.records, eligibility.records_count);
    if (environment[0] == '\0') return;
    /* The verifier takes the version's root from its registration. */
    pack_choose_subject(work, version);
    if (work->err == TALLY_OK) work->err = prove_answer(work, &question, proof);
}

static const char *asked_environment(const struct report *report)
{
    return strchr(report->scopes[REPORT_ENVIRONMENT].subject, '/') + 1;
}

/* Artifacts that started serving after the interval are excluded. */
static enum tally_err choose_for_target(struct report *report,
                                        const struct report_target *target)
{
    struct pack_work *work = report->work;

    if (strcmp(target->environment, asked_environment(report)) != 0) return TALLY_OK;
    for (uint32_t i = 0; i < target->served.count; i++) {
        const struct served *item = &target->served.items[i];
        struct eligibility eligibility;

        if (report->has_to && item->time_ms >= report->to_ms) continue;
        pack_choose(work, item->index);
        if (work->err == TALLY_OK &&
            work_ok(work, report_serving_answer(report, target, item, &eligibility)))
            choose_listed(work, eligibility.records, eligibility.records_count);
    }
    return work->err;
}

/* An activation or a rollback names only an artifact, which stands for its versions there. */
static void choose_for_artifact(struct pack_work *work, const struct tally_hash *root,
                                const char *environment)
{
    struct entries entries = *replay_entries(work->report->replay, &work->diag);
    struct names versions;

    entries.arena = work->item; /* a question resets the replay's */
    if (!work_ok(work, verdict_versions(&entries, root, text_bytes(environment), &versions)))
        return;
    for (uint32_t i = 0; i < versions.count; i++)
        choose_for_version(work, versions.items[i], environment);
}

/* For the versions that the chosen records approve or deploy, and for all that is serving. */
static void choose_for_environment(struct pack_work *work)
{
    const char *environment = asked_environment(work->report);
    const uint32_t asked = work->count;
    struct replay_item item;

    for (uint32_t i = 0; i < asked && read_record(work, work->records[i], work->item, &item);
         i++) {
        if (item.event.type == EVENT_STAGE_TRANSITIONED)
            choose_for_version(work, item.event.subject, environment);
        if (item.event.type == EVENT_DEPLOYMENT_STARTED)
            choose_for_version(work, item.event.deployment.version, environment);
        if (item.event.type == EVENT_ALIAS_SET)
            choose_for_version(work, item.event.alias.version, environment);
        if (item.event.type == EVENT_DEPLOYMENT_ACTIVATED)
            choose_for_artifact(work, &item.event.deployment.manifest_root, environment);
        if (item.event.type == EVENT_DEPLOYMENT_ROLLED_BACK)
            choose_for_artifact(work, &item.event.deployment.to_root, environment);
    }
    if (work->err == TALLY_OK)
        work->err = report_serving_visit(work->report, choose_for_target);
}

/* Adds the records on which the answers of `tally check` depend: for the version in every
 * environment, or for the environment. Adds the records that set the feature level, on which
 * the meaning of an override depends. Keeps a status proof of each answer about a version, if
 * the ledger can give one. */
static void choose_answers(struct pack_work *work)
{
    const char *version = work->report->subject;

    if (version == NULL) {
        choose_for_environment(work);
    } else {
        /* Every finding counts in an environment without an approval, such as "". */
        choose_for_version(work, version, "");
        MAP_EACH (&work->environments, each) choose_for_version(work, version, map_key(each));
    }
    choose_listed(work, work->changes, work->changes_count);
    choose_listed(work, work->upgrades, work->upgrades_count);
}

/* A later record that the pack has for another reason must not seem to be still in effect. */
static void choose_in_use(struct pack_work *work, const struct pack_use_record *approval)
{
    const struct pack_use_record *found = pack_in_use_find(&work->uses, approval);
    const struct pack_use_record *item =
        found != NULL && found->place != NULL ? found : work->uses.items;

    if (found != NULL) pack_choose(work, found->index);
    if (found != NULL) pack_choose_subject(work, found->version);
    for (; item < approval; item++)
        if (item->ended_by != 0 && item->ended_by < approval->index &&
            strcmp(item->environment, approval->environment) == 0 &&
            pack_is_chosen(work, item->index))
            pack_choose(work, item->ended_by);
}

/* Adds the records from which the page finds the version that was in use at each chosen
 * approval. It must be repeated after more records are chosen. */
static void choose_versions_in_use(struct pack_work *work)
{
    uint32_t count = 0;

    for (uint32_t i = work->uses.count; i-- > 0 && count < PACK_APPROVALS_MAX;) {
        const struct pack_use_record *item = &work->uses.items[i];

        if (!pack_in_use_is_approval(&work->uses, item) || !pack_is_chosen(work, item->index))
            continue;
        count++;
        choose_in_use(work, item);
    }
}

/* ---- completeness ------------------------------------------------------------------------ */

/* Proves completeness for up to PACK_SUBJECTS_MAX subjects whose records are all selected. */
static enum tally_err prove_complete(struct pack_work *work)
{
    const char *complete[PACK_SUBJECTS_MAX];
    enum tally_err err = TALLY_OK;
    uint32_t count = 0;

    MAP_EACH (&work->subjects, chosen) {
        const char *subject = map_key(chosen);
        struct subject_state state;

        if (err != TALLY_OK || count == PACK_SUBJECTS_MAX || !pack_provable(subject)) continue;
        err = subject_state_of(replay_entries(work->report->replay, &work->diag), subject,
                               &state);
        if (err == TALLY_OK && state.records == *chosen) complete[count++] = subject;
    }
    if (err != TALLY_OK || count == 0) return err;
    err = replay_prove_stories(work->report->replay, complete, count, work->report->arena,
                               &work->extra, &work->diag);
    return err == TALLY_E_LEVEL ? TALLY_OK : err;
}

/* Adds what supports the records from position `first` on, and the classes up to `last`. */
static void choose_closure(struct pack_work *work, uint32_t first, enum note last)
{
    for (uint32_t i = first; work->err == TALLY_OK; i++) {
        if (i == work->count) choose_versions_in_use(work);
        for (enum note each = NOTE_OWN; i == work->count && each <= last; each++)
            choose_class(work, each);
        if (work->err != TALLY_OK || i == work->count) break;
        work->err = report_continues(work->report);
        choose_supporting(work, work->records[i]);
    }
    if (work->err == TALLY_OK)
        work->notes_omitted = count_waiting(work, NOTE_OWN, NOTE_OMITTED);
}

/* Monitoring reports never prevent a pack: a class is dropped if its supporting records do
 * not fit. They stay marked as chosen, so this must be the last step of the selection. */
static enum tally_err choose_reports(struct pack_work *work)
{
    uint32_t fitting = 0;

    for (enum note each = NOTE_BREACH; work->err == TALLY_OK && each <= NOTE_REPORT; each++) {
        fitting = work->count;
        choose_closure(work, fitting, each);
    }
    if (work->err != TALLY_E_TOO_LARGE) return work->err;
    work->count = fitting;
    work->report->refusal.text[0] = '\0';
    return TALLY_OK;
}

static enum tally_err pack_state(struct report *report)
{
    struct pack_work *work = report->work;
    enum tally_err err =
        report->subject != NULL ? report_bundle_each(report, choose_member) : TALLY_OK;

    if (err == TALLY_OK && work->count == 0 &&
        count_waiting(work, NOTE_OWN, NOTE_REPORT) == 0) {
        const bool known = report->found || report->scopes[REPORT_ENVIRONMENT].found;

        if (!known) return TALLY_OK; /* the command reports this */
        return fail(&report->refusal, TALLY_E_NOT_FOUND,
                    "the subject has no records in this interval; check --from and --to");
    }
    work->err = err;
    choose_answers(work);
    choose_listed(work, work->recoveries, work->recoveries_count);
    choose_listed(work, work->policies, COUNT(work->policies));
    /* Put the pack's own subject first among the candidates for a completeness proof. */
    (void)MAP_PUT(report->arena, &work->subjects, pack_subject_of(report));
    choose_closure(work, 0, NOTE_OTHER);
    err = work->err == TALLY_OK ? prove_complete(work) : work->err;
    if (err == TALLY_OK) err = choose_reports(work);
    if (err != TALLY_OK && report->refusal.text[0] == '\0') report->refusal = work->diag;
    return err;
}

/* ---- the folder -------------------------------------------------------------------------- */

static enum tally_err pack_begin(struct report *report)
{
    struct output *output = report->output;
    const char *out = report->pack_folder, *without = report->pack_without;

    if ((report->subject == NULL) == (report->scopes[REPORT_ENVIRONMENT].subject[0] == '\0'))
        return output_failf(output, TALLY_E_INVALID, "give either --version or --environment");
    if (report->trust_file == NULL)
        return output_failf(output, TALLY_E_INVALID,
                            "a pack needs a trust file to verify the checkpoint's signatures; "
                            "give --trust=FILE or set $TALLY_TRUST");
    if (without != NULL && strcmp(without, "personal") != 0 &&
        strcmp(without, "documents") != 0)
        return output_failf(output, TALLY_E_INVALID,
                            "--without must be 'personal' or 'documents'");
    if (!disk_exists(out) || disk_is_empty(out)) return TALLY_OK;
    return output_failf(output, TALLY_E_INVALID,
                        "--out=%s already exists; name a new folder or an empty one", out);
}

static enum tally_err pack_end(struct report *report)
{
    const char *out = report->pack_folder;
    enum tally_err err = pack_write_files(report->work, out);

    if (err != TALLY_OK) report->refusal = report->work->diag;
    if (err == TALLY_OK && report->work->notes_omitted > 0)
        output_note(report->output,
                    "the pack omits %llu older notes or monitoring reports to stay within %d "
                    "records; 'tally report changes' lists all of them",
                    (unsigned long long)report->work->notes_omitted, PACK_RECORDS_MAX);
    pack_close(report);
    if (err == TALLY_OK) err = pack_write_page(report, out);
    if (err == TALLY_OK)
        output_note(report->output,
                    "open %s/" PACK_PAGE "; 'tally verify %s' verifies the whole pack", out,
                    out);
    return err;
}

static const char *const columns[] = {"subject", "records", "proven", NULL};
const struct report_kind report_pack = {.command = "report pack",
                                        .columns = columns,
                                        .head = 3,
                                        .uncut = true,
                                        .begin = pack_begin,
                                        .needs = pack_needs,
                                        .record = pack_record,
                                        .state = pack_state,
                                        .end = pack_end,
                                        .close = pack_close};
