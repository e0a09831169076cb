/* The report `pack`: writes an evidence pack for a version or an environment.
 *
 * It first selects the requested records: those of `report bundle` for a version, or those that
 * --environment matches. It adds the records on which the answers of `tally check` depend,
 * under whatever subject. Finally it adds, transitively, the events, subjects, keys and
 * policies that these records refer to. pack_choice.c decides which records may be omitted. */
#include <stdlib.h>
#include <string.h>

#include "artifact/file_names.h"
#include "auditor/evidence/pack/pack_authors.h"
#include "auditor/evidence/pack/pack_folder.h"
#include "auditor/evidence/pack/pack_service.h"
#include "auditor/evidence/write/pack_work.h"
#include "auditor/report/needs.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/os/scratch.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/event_documents.h"
#include "formats/event/event_extras.h"
#include "formats/event/feature.h"
#include "governance/rules/subjects.h"
#include "governance/state/registration.h"
#include "governance/state/subject.h"
#include "program/allocated.h"
#include "program/region.h"

static enum tally_err work_open(struct report *report)
{
    struct pack_work *work = allocated(calloc(1, sizeof *work));

    report->work = work;
    work->report = report;
    work->authors_since = UINT64_MAX;
    work->uses = (struct pack_in_use){
        .version = report->subject, .edition = PACK_EDITION, .region = report->region};
    /* A period too many only adds a verdict, but a missing one would hide a version. */
    work->periods = (struct service_periods){.arena = region_arena(report->region),
                                             .keeps_ambiguous = true};
    work->service.arena = region_arena(report->region);
    work->undeployed.arena = region_arena(report->region);
    work->prover = prover_open(report);
    work->item = arena_or_stop();
    work->other = arena_or_stop();
    work->marks = calloc(report->checkpoint->checkpoint.size, sizeof *work->marks);
    if (work->marks == NULL) return TALLY_E_NO_MEMORY;
    return ARENA_APPEND(report->arena, work->upgrades, work->upgrades_count, 0);
}

static void pack_close(struct report *report)
{
    struct pack_work *work = report->work;

    if (work == NULL) return;
    prover_close(work->prover);
    free(work->marks);
    spool_close(&work->proofs);
    erasure_index_free(&work->erasures);
    arena_close(work->item);
    arena_close(work->other);
    free(work);
    report->work = NULL;
}

/* ---- the requested records --------------------------------------------------------------- */

static enum tally_err offer_record(struct report *report, const struct replay_item *item)
{
    const struct mirror_match record = {.index = item->record.index,
                                        .type = (uint16_t)item->event.type,
                                        .allowed = report_allowed(item)};

    pack_offer(report->work, item->event.subject, record);
    return report->work->err;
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

static void learn_incident(struct pack_work *work, const struct event *event)
{
    struct region *region = work->report->region;
    const char **about = REGION_MAP_PUT(region, &work->incidents, event->subject);

    *about = region_strdup(region, event->incident.about);
}

/* A policy that is replaced while it is pending never takes effect. */
static void learn_policy(struct pack_work *work, const struct replay_item *item)
{
    if (item->record.time_ms >= work->policy_effective_ms)
        work->policies[1] = work->policies[0];
    work->policies[0] = item->record.index;
    work->policy_effective_ms = item->record.time_ms + item->event.policy_published.delay_ms;
}

static enum tally_err learn_record(struct pack_work *work, const struct replay_item *item)
{
    if (!report_allowed(item)) return TALLY_OK;
    if (level_has(pack_level_set_by(&item->event), FEATURE_NAMED_AUTHORS))
        work->authors_since = min_u64(work->authors_since, item->record.index);
    if (work->report->subject != NULL && !work->registered) learn_change(work, item);
    if (erasure_index_add(&work->erasures, item->record.index, &item->event) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    if (work->report->subject != NULL &&
        pack_in_use_learn(&work->uses, item->record.index, &item->event) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    if (pack_learn_undeployed(work, item) != TALLY_OK) return TALLY_E_NO_MEMORY;
    if (pack_service_is_link(&item->event)) return pack_learn_link(work, item);
    pack_restored_add(work->report->region, &work->restored, item->record.index, &item->event);
    /* A recovery may have lost records about any subject and of any interval. */
    if (item->event.type == EVENT_LEDGER_RECOVERED ||
        item->event.type == EVENT_RECOVERY_ACKNOWLEDGED)
        return ARENA_APPEND(work->report->arena, work->recoveries, work->recoveries_count,
                            item->record.index);
    if (item->event.type == EVENT_INCIDENT_OPENED && work->report->subject == NULL &&
        report_inside(work->report, item->record.time_ms))
        learn_incident(work, &item->event);
    if (item->event.type == EVENT_ENVIRONMENT_REGISTERED)
        (void)text_set_add(work->report->region, &work->environments,
                           strchr(item->event.subject, '/') + 1);
    if (item->event.type == EVENT_POLICY_PUBLISHED && work->report->subject != NULL)
        learn_policy(work, item);
    if (item->event.type == EVENT_LEDGER_UPGRADED)
        return ARENA_APPEND(work->report->arena, work->upgrades, work->upgrades_count,
                            item->record.index);
    if (item->event.type == EVENT_MONITORING_REPORTED && work->registered &&
        hash_equal(&item->event.monitoring.manifest_root, &work->root) &&
        report_inside(work->report, item->record.time_ms))
        return offer_record(work->report, item);
    return TALLY_OK;
}

/* A version's pack has every event about the version and every allowed event about its model,
 * except for routine ones. If these are too many, the rest of the log need not be read. */
static enum tally_err version_record(struct report *report, const struct replay_item *item)
{
    if (item->record.kind == RECORD_EVENT &&
        !pack_is_routine(item->event.type, report_allowed(item)) &&
        report_inside(report, item->record.time_ms) &&
        (strcmp(item->event.subject, report->subject) == 0 ||
         (report_allowed(item) &&
          strcmp(item->event.subject, SUBJECT_TOP(report->subject)) == 0)))
        report->work->certain++;
    if (report->found && report->work->certain > PACK_RECORDS_MAX)
        return pack_refuse_size(report);
    return report_bundle.record(report, item);
}

/* A mirror does not pass every record, but has counted those before each end. */
static void learn_interval(struct report *report, const struct record *record)
{
    struct pack_work *work = report->work;

    if (report->needs != NULL) {
        work->from = report->needs->from;
        work->to = report->needs->to;
        return;
    }
    if (report->has_from && record->time_ms < report->from_ms) work->from = record->index + 1;
    if (!report->has_to || record->time_ms < report->to_ms) work->to = record->index + 1;
}

static enum tally_err environment_record(struct report *report, const struct replay_item *item)
{
    const struct report_scope *scope = &report->scopes[REPORT_ENVIRONMENT];

    if (item->record.kind != RECORD_EVENT || item->record.index >= report->work->to ||
        !report_scope_knows(scope, OUT_HEX(item->event.hash.bytes)))
        return TALLY_OK;
    if (item->record.index >= report->work->from) return offer_record(report, item);
    if (report_allowed(item)) pack_learn_live(report->work, item);
    return report->work->err;
}

static enum tally_err pack_record(struct report *report, const struct replay_item *item)
{
    enum tally_err err = report->work == NULL ? work_open(report) : TALLY_OK;

    learn_interval(report, &item->record);
    if (err == TALLY_OK) err = prover_take(report->work->prover, item);
    if (err == TALLY_OK) err = learn_record(report->work, item);
    if (err != TALLY_OK) return err;
    return report->subject != NULL ? version_record(report, item)
                                   : environment_record(report, item);
}

/* ---- supporting records ------------------------------------------------------------------ */

/* Selects the record of this event, if the log has it. */
static void choose_event(struct pack_work *work, const struct tally_hash *hash)
{
    const struct entries *entries = replay_entries(work->report->replay, &work->diag);
    struct event_position position;
    bool found = false;

    if (pack_work_ok(work, event_position_get(entries, hash, &found, &position)) && found)
        pack_choose(work, position.index);
}

/* Selects the event or the subject that a text of a payload names. */
static void choose_named(void *context, const char *text)
{
    struct pack_work *work = context;
    struct tally_hash hash;

    if (bytes_unhex(text, strlen(text), hash.bytes, sizeof hash.bytes))
        choose_event(work, &hash);
    else if (event_subject_kind(text, NULL) != SUBJECT_NONE)
        pack_choose_subject(work, text);
}

/* Select the records about the signing keys, their owners and any compromise, and the
 * policy. */
static void choose_authority(struct pack_work *work, const struct replay_item *item)
{
    const uint64_t policy = item->record.event.decision.policy_version;
    uint64_t index = 0;

    for (uint32_t i = 0; i < item->record.event.signers_count; i++) {
        const struct tally_hash *key_id = &item->record.event.signers[i].key_id;
        const char *whose = report_key_owner(work->report, key_id);

        if (pack_work_ok(work, prover_key(work->prover, key_id, &index)))
            pack_choose(work, index);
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

    if (!pack_work_ok(work, event_documents(event, work->item, &documents))) return;
    for (uint32_t i = 0; i < documents.count; i++)
        if (erasure_index_find(&work->erasures, &event->hash, &documents.items[i].id.hash,
                               &record))
            pack_choose(work, record);
}

/* A registration never appears without its retraction. */
static void choose_retraction(struct pack_work *work, const char *subject)
{
    const struct entries *entries = replay_entries(work->report->replay, &work->diag);
    struct registration registration;

    if (pack_work_ok(work, registration_get(entries, subject, &registration)) &&
        registration.retracted_index != 0)
        pack_choose(work, registration.retracted_index);
}

/* Selects the events and the subjects that a record names. */
static void choose_referred(struct pack_work *work, const struct event *event)
{
    for (uint32_t i = 0; i < event->refs_count; i++)
        choose_event(work, &event->refs[i].event_hash);
    /* The chain of successors would lead to every later version of a model. */
    if (event->type != EVENT_VERSION_DEPRECATED ||
        text_same(work->report->subject, event->subject))
        (void)pack_work_ok(work, event_payload_texts(event, choose_named, work));
}

static void choose_supporting(struct pack_work *work, uint32_t position)
{
    char subject[LIMIT_SUBJECT_SIZE + 1];
    struct replay_item item;
    const struct event *event = &item.event;

    if (!pack_work_read(work, work->records[position], work->item, &item)) return;
    work->about[position] = region_strdup(work->report->region, event->subject);
    if (!pack_is_only_link(work, item.record.index)) choose_referred(work, event);
    /* The run that produced a version, or the recipe that approved one. */
    if (event->type == EVENT_VERSION_REGISTERED ? subject_run(event, subject)
                                                : report_recipe(event, subject))
        pack_choose_subject(work, subject);
    if (event->type == EVENT_VERSION_REGISTERED) choose_retraction(work, event->subject);
    /* Rules match an approval by the kind of its environment too. */
    if (event->type == EVENT_STAGE_TRANSITIONED &&
        text_same(work->report->subject, event->subject))
        pack_choose_subject(
            work, region_printf(work->report->region, "environment/%s", event->environment));
    choose_erasures(work, event);
    pack_complete_slot(work, &item);
    if (event->on_behalf_of[0] != '\0') pack_choose_subject(work, event->on_behalf_of);
    pack_choose_subject(work, event->subject);
    choose_authority(work, &item);
}

/* A later record that the pack has for another reason must not seem to be still in effect. */
static void choose_in_use(struct pack_work *work, const struct pack_use_record *approval)
{
    const struct pack_use_record *found = pack_in_use_find(&work->uses, approval);
    const struct pack_use_record *item =
        found != NULL && found->place != NULL ? found : work->uses.items;

    if (found != NULL) pack_choose(work, found->index);
    if (found != NULL && found->approved_by != 0) pack_choose(work, found->approved_by);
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

/* Adds what supports the records from position `first` on. */
static void choose_closure(struct pack_work *work, uint32_t first)
{
    for (uint32_t i = first; work->err == TALLY_OK; i++) {
        if (i == work->count) pack_choose_adverse(work);
        if (i == work->count) choose_versions_in_use(work);
        if (i == work->count) break;
        choose_supporting(work, i);
    }
}

/* ---- the selection ----------------------------------------------------------------------- */

/* Proves how many records the pack's own subject has, and the completeness of further subjects
 * whose records are all selected. The entry of an endpoint proves its newest deployment. */
static enum tally_err prove_complete(struct pack_work *work)
{
    struct report *report = work->report;
    const char *proven[PACK_SUBJECTS_MAX + PACK_ENDPOINTS_MAX] = {pack_subject_of(report)};
    MAP_OF(uint64_t) subjects = {0};
    enum tally_err err = TALLY_OK;
    uint32_t count = 1;

    for (uint32_t i = 0; i < work->count; i++) {
        uint64_t *chosen = REGION_MAP_PUT(report->region, &subjects, work->about[i]);

        (*chosen)++;
    }
    MAP_EACH (&subjects, chosen) {
        const char *subject = map_key(chosen);
        struct subject_state state;

        if (count == PACK_SUBJECTS_MAX) break;
        if (!pack_provable(subject) || strcmp(subject, proven[0]) == 0) continue;
        err = subject_state_of(replay_entries(report->replay, &work->diag), subject, &state);
        if (err != TALLY_OK) return err;
        if (state.records == *chosen) proven[count++] = subject;
    }
    const uint32_t limit = count + PACK_ENDPOINTS_MAX;

    MAP_EACH (&work->chains, chain)
        if (count < limit && pack_lists_chain(work, chain)) proven[count++] = map_key(chain);
    err = replay_prove_stories(report->replay, proven, count, report->arena, &work->extra,
                               &work->diag);
    return err == TALLY_E_LEVEL ? TALLY_OK : err;
}

/* An incident about a version, its model or an input need not name the environment. */
static void choose_incidents(struct pack_work *work)
{
    text_set models = {0};

    MAP_EACH (&work->asked, asked)
        (void)text_set_add(work->report->region, &models, SUBJECT_TOP(asked->version));
    MAP_EACH (&work->incidents, about)
        if (MAP_GET(&work->expanded, *about) != NULL || MAP_GET(&models, *about) != NULL)
            pack_choose_subject(work, map_key(about));
}

static void choose_required(struct pack_work *work)
{
    pack_choose_answers(work);
    pack_choose_undeployed(work); /* before the periods, with which it shares a limit */
    pack_choose_periods(work);    /* after the answers, because a successor needs no verdict */
    pack_choose_listed(work, work->changes, work->changes_count);
    /* The meaning of an override depends on the feature level. */
    pack_choose_listed(work, work->upgrades, work->upgrades_count);
    pack_choose_listed(work, work->recoveries, work->recoveries_count);
    pack_choose_listed(work, work->policies, COUNT(work->policies));
    pack_choose_adverse(work); /* too many of them are refused before any is read */
    choose_closure(work, 0);
    const uint32_t supported = work->count;

    choose_incidents(work);
    pack_choose_series(work);
    choose_closure(work, supported);
}

/* Can the pack tell what was live in an interval that has no records? */
static bool tells_service(const struct pack_work *work)
{
    if (work->from >= work->report->checkpoint->checkpoint.size) return false;
    if (work->report->subject == NULL && work->count > 0) return true;
    MAP_EACH (&work->chains, chain)
        if (pack_lists_chain(work, chain)) return true;
    return pack_has_undeployed(work);
}

static enum tally_err pack_state(struct report *report)
{
    struct pack_work *work = report->work;

    if (!report->found && !report->scopes[REPORT_ENVIRONMENT].found)
        return TALLY_OK; /* the command reports this */
    if (report->subject != NULL)
        work->err = report_bundle_each(report, offer_record);
    else
        pack_choose_live(work);
    if (work->err == TALLY_OK && !work->has_interval_record && !tells_service(work))
        return fail(&report->refusal, TALLY_E_NOT_FOUND,
                    "the subject has no records in this interval; check --from and --to");
    choose_required(work);
    pack_offer_proofs(work);
    pack_choose_optional(work, choose_closure);
    pack_prove_answers(work);
    if (work->err == TALLY_OK) work->err = prove_complete(work);
    if (work->err != TALLY_OK && report->refusal.text[0] == '\0') report->refusal = work->diag;
    return work->err;
}

/* ---- the folder -------------------------------------------------------------------------- */

static bool names_zip(const char *out)
{
    return file_name_matches(text_last_segment(out), "*.zip") && !pack_is_folder(out);
}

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
    char why[DISK_OBSTACLE_SIZE];

    /* Even a stray entry would make the pack's verification fail. */
    if (disk_obstacle(out, file_belongs_to_volume, why) == NULL) return TALLY_OK;
    if (names_zip(out))
        return output_failf(output, TALLY_E_INVALID, "--out=%s already exists; name a new file",
                            out);
    return output_failf(output, TALLY_E_INVALID,
                        "--out=%s already exists; name a new folder or an empty one (%s)", out,
                        why);
}

static enum tally_err write_folder(struct report *report, const char *folder)
{
    report->work->folder = folder;
    const enum tally_err err = pack_write_files(report->work);

    if (err != TALLY_OK) report->refusal = report->work->diag;
    if (err == TALLY_OK) pack_note_omitted(report->work);
    if (err == TALLY_OK) pack_note_overdue(report->work);
    pack_close(report);
    return err == TALLY_OK ? pack_write_page(report, folder) : err;
}

static enum tally_err write_zip(struct report *report, const char *path)
{
    char *folder = region_alloc(report->region, DISK_PATH_MAX);
    enum tally_err err = scratch_folder(folder, &report->refusal);

    if (err != TALLY_OK) return err;
    err = write_folder(report, folder);
    if (err == TALLY_OK) err = pack_write_zip(folder, path, &report->refusal);
    scratch_remove(folder);
    return err;
}

static enum tally_err pack_end(struct report *report)
{
    const char *out = report->pack_folder;

    return names_zip(out) ? write_zip(report, out) : write_folder(report, out);
}

static const enum event_type interval_types[] = {
    EVENT_MONITORING_REPORTED, EVENT_DEPLOYMENT_OBSERVED, EVENT_OPLOG_ANCHORED, 0};
const struct report_kind report_pack = {.command = "report pack",
                                        .layout = &pack_row_layout,
                                        .uncut = true,
                                        .lists_adverse = true,
                                        .interval_types = interval_types,
                                        .begin = pack_begin,
                                        .precheck = pack_precheck,
                                        .needs = pack_needs,
                                        .record = pack_record,
                                        .state = pack_state,
                                        .end = pack_end,
                                        .close = pack_close};
