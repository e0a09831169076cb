/* Follows the replay, and keeps an entry for each approval, emergency action and override.
 *
 * The replay passes on the facts of each allowed event, so an entry says what the rules saw. An
 * approval is judged again when the next promotion replaces it, or else at the end of the log.
 * A check gives only the first reason for a no, so withdrawals, expiries and compromised keys
 * are noted separately: an ordinary retirement would otherwise hide them. */
#include <inttypes.h>
#include <stdlib.h>

#include "auditor/report/approvals/collector.h"
#include "auditor/report/approvals/promotion.h"
#include "auditor/report/needs.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/notes.h"
#include "crypto/hash.h"
#include "governance/eligibility/verdict.h"
#include "governance/rules/govern.h"
#include "ledger/answers/check.h"
#include "ledger/views/ordinary_end.h"
#include "ledger/views/service_words.h"

const char *register_stage(const char *version, const char *environment,
                           char to[STAGE_TEXT_SIZE])
{
    (void)snprintf(to, STAGE_TEXT_SIZE, "%s %s", version, environment);
    return to;
}

static struct register_entry *current_of(const struct approval_register *collector,
                                         const char *version, const char *environment)
{
    struct register_entry **entry =
        MAP_GET(&collector->current, STAGE_OF(version, environment));

    return entry == NULL ? NULL : *entry;
}

static struct register_entry *new_entry(struct approval_register *collector,
                                        enum register_kind kind, const struct replay_item *item)
{
    struct register_entry *entry = region_zalloc(collector->report->region, 1, sizeof *entry);

    entry->row = (struct register_row){
        .time_ms = item->record.time_ms, .kind = kind, .index = {true, item->record.index}};
    return entry;
}

static void name_promotion(struct region *region, struct register_row *row,
                           const struct event *event)
{
    row->version = region_strdup(region, event->subject);
    row->environment = region_strdup(region, event->environment);
    row->manifest_root = event->transition.manifest_root;
}

static void list_entry(struct region *region, struct register_entries *list,
                       struct register_entry *entry)
{
    REGION_APPEND(region, list->items, list->count, entry);
}

static void add_mark(struct region *region, struct register_entry *entry,
                     struct register_mark mark)
{
    for (size_t i = 0; i < entry->marks_count; i++)
        if (entry->marks[i].exception == mark.exception && entry->marks[i].index == mark.index)
            return;
    REGION_APPEND(region, entry->marks, entry->marks_count, mark);
}

/* ---- what is learnt from genesis on ---- */

static const enum event_type learnt_types[] = {
    EVENT_LEDGER_GENESIS,     EVENT_LEDGER_UPGRADED,     EVENT_APPROVAL_REQUESTED,
    EVENT_STAGE_TRANSITIONED, EVENT_CORRECTION_RECORDED, 0};

static enum tally_err learn_reason(struct approval_register *collector,
                                   const struct event *event)
{
    struct report *report = collector->report;
    struct event_documents documents;
    const enum tally_err err = event_documents(event, region_arena(report->of_row), &documents);
    const struct event_document *reason =
        err == TALLY_OK ? event_document(&documents, NOTES_REASON) : NULL;

    if (reason != NULL)
        *REGION_MAP_PUT(report->region, &collector->reasons, OUT_HEX(event->hash.bytes)) =
            (struct event_document){reason->id, NOTES_REASON};
    region_reset(report->of_row);
    return err;
}

static void learn_override(struct approval_register *collector, const struct replay_item *item)
{
    struct region *region = collector->report->region;
    const struct event_ref *exempted = event_ref(&item->event, REL_APPROVES);
    struct register_override override = {
        .index = item->record.index,
        .time_ms = item->record.time_ms,
        .subject = region_strdup(region, item->event.subject),
        .note = region_printf(region, "record %" PRIu64 " overrides a finding against %s",
                              item->record.index, item->event.subject)};

    if (exempted != NULL &&
        text_same(item->event.correction_recorded.field, EVENT_OVERRIDE_FOR_VERSION))
        override.exempted = exempted->event_hash;
    REGION_APPEND(region, collector->overrides, collector->overrides_count, override);
}

bool register_is_override(const struct event *event, uint32_t level)
{
    if (!endings_is_override(event)) return false;
    return level_has(level, FEATURE_FINDING_AUTHORITY) ||
           (level_has(level, FEATURE_OVERRIDES) &&
            text_same(event->correction_recorded.field, EVENT_OVERRIDE));
}

static enum tally_err learn(struct approval_register *collector, const struct replay_item *item)
{
    const struct event *event = &item->event;
    struct report *report = collector->report;

    if (!report_allowed(item)) return TALLY_OK;
    if (event->type == EVENT_LEDGER_GENESIS) collector->level = event->genesis.feature_level;
    if (event->type == EVENT_LEDGER_UPGRADED) collector->level = event->upgraded.level;
    if (register_is_override(event, collector->level)) learn_override(collector, item);
    if (event->type != EVENT_APPROVAL_REQUESTED && event->type != EVENT_STAGE_TRANSITIONED)
        return TALLY_OK;
    if (!timeline_in_scope(report, event->subject, event->environment)) return TALLY_OK;
    if (event->type == EVENT_APPROVAL_REQUESTED) return learn_reason(collector, event);
    if (collector->has_begun) return TALLY_OK;
    const char *stage = STAGE_OF(event->subject, event->environment);
    struct register_entry *entry = new_entry(collector, REGISTER_APPROVAL, item);

    name_promotion(report->region, &entry->row, event);
    *REGION_MAP_PUT(report->region, &collector->earlier, stage) = entry;
    *REGION_MAP_PUT(report->region, &collector->current, stage) = entry;
    return TALLY_OK;
}

/* ---- judging an approval ---- */

static enum tally_err ask(const struct approval_register *collector,
                          const struct entries *entries, const struct register_row *row,
                          uint64_t time_ms, struct eligibility *ret_found)
{
    const struct eligibility_question question = {.root = row->manifest_root,
                                                  .environment = text_bytes(row->environment),
                                                  .version = row->version,
                                                  .time_ms = time_ms,
                                                  .with_history =
                                                      collector->overrides_count > 0};

    return check_trapped(entries, &question, ret_found);
}

/* The answer lists the records that ended a finding. It lacks them below feature level 4, and
 * for the failed check of a data set, so the version and its inputs are compared too. */
static bool is_concerned(const struct eligibility *found, const char *version,
                         const struct register_override *override)
{
    const bool compares_inputs =
        found->records_count == 0 || !text_begins(override->subject, "model/");

    for (uint32_t i = 0; i < found->records_count; i++)
        if (found->records[i] == override->index) return true;
    for (size_t i = 0; i < found->answer.inputs_count && compares_inputs; i++)
        if (text_same(found->answer.inputs[i].subject, override->subject)) return true;
    return text_same(version, override->subject);
}

static enum tally_err mark_overrides(struct approval_register *collector,
                                     const struct entries *entries,
                                     struct register_entry *entry,
                                     const struct eligibility *found)
{
    for (size_t i = 0; i < collector->overrides_count; i++) {
        struct register_override *override = &collector->overrides[i];
        const char *exempted = NULL;

        if (!is_concerned(found, entry->row.version, override)) continue;
        const enum tally_err err =
            hash_is_zero(&override->exempted)
                ? TALLY_OK
                : registered_path_get(entries, &override->exempted, &exempted);

        if (err != TALLY_OK) return err;
        if (exempted != NULL && text_begins(exempted, "model/") &&
            !text_same(exempted, entry->row.version))
            continue;
        override->concerns_a_row = true;
        add_mark(collector->report->region, entry,
                 (struct register_mark){EXCEPTION_OVERRIDE, override->index, override->time_ms,
                                        override->note});
    }
    return TALLY_OK;
}

/* Returns the time from which a cause has ended an approval, or 0 if it is not known. */
static uint64_t time_of_cause(const struct approval_register *collector,
                              const struct register_row *row, const struct tally_cause *cause)
{
    size_t low = 0, high = collector->times_count;

    if (cause->deadline_ms != 0) return cause->deadline_ms;
    if (cause->record <= row->index.value) return 0;
    while (high - low > 1) {
        const size_t middle = low + (high - low) / 2;

        if (collector->times[middle].index <= cause->record)
            low = middle;
        else
            high = middle;
    }
    return collector->times[low].time_ms;
}

/* A retirement can reach a version from another one with the same weights. */
static void note_retirement(const struct approval_register *collector,
                            struct register_entry *entry, const struct tally_answer *answer,
                            struct register_ending ending)
{
    const char *retired = text_or_null(answer->cause.subject);
    const struct register_retirement *known =
        MAP_GET(&collector->retirements, retired == NULL ? entry->row.version : retired);

    if (known != NULL) {
        ending.time_ms = known->time_ms;
        ending.is_ordinary = retirement_is_ordinary(known->cause);
    }
    entry->retirement = ending;
}

static void note_no(const struct approval_register *collector, struct register_entry *entry,
                    const struct tally_answer *answer, uint64_t time_ms)
{
    struct region *region = collector->report->region;
    const uint64_t expires_ms = entry->row.expires_ms;
    struct register_ending ending = {
        region_strdup(region, answer->reason), region_strdup(region, answer->check.why),
        time_of_cause(collector, &entry->row, &answer->cause), false};

    if (expires_ms != 0 && expires_ms <= time_ms)
        entry->lapse =
            (struct register_ending){"expired", "the approval expired", expires_ms, false};
    if (text_same(answer->reason, reason_word(REASON_RETIRED))) {
        note_retirement(collector, entry, answer, ending);
    } else if (text_same(answer->reason, reason_word(REASON_APPROVAL_EXPIRED))) {
        ending.word = "expired";
        entry->lapse = ending;
    } else if (text_same(answer->reason, reason_word(REASON_MODEL_ARCHIVED))) {
        entry->lapse = ending;
    } else if (entry->withdrawal.word == NULL ||
               !text_same(answer->reason, reason_word(REASON_NOT_APPROVED))) {
        entry->stop = ending;
    }
}

static enum tally_err judge(struct approval_register *collector, struct register_entry *entry,
                            uint64_t time_ms)
{
    const struct entries *entries = report_entries(collector->report);
    struct eligibility found;
    const enum tally_err err = ask(collector, entries, &entry->row, time_ms, &found);

    if (err != TALLY_OK) return err;
    if (found.answer.check.answer != TALLY_OK)
        note_no(collector, entry, &found.answer, time_ms);
    return mark_overrides(collector, entries, entry, &found);
}

/* ---- before a record ---- */

static enum tally_err before_promotion(struct approval_register *collector,
                                       const struct replay_item *item)
{
    struct report *report = collector->report;
    struct region *region = report->region;
    const struct event *event = &item->event;
    struct register_entry *entry = current_of(collector, event->subject, event->environment);
    struct stage stage = {.approved = false};
    enum tally_err err = stage_get(report_entries(report), event->subject,
                                   text_bytes(event->environment), &stage);
    /* An earlier promotion of the same batch has not taken effect yet. */
    const bool is_pending = entry != NULL && entry->row.index.value != stage.index;

    if (entry != NULL) {
        entry->next = (struct service_record){item->record.index, item->record.time_ms};
        if (err == TALLY_OK && !is_pending) err = judge(collector, entry, item->record.time_ms);
    }
    entry = NULL;
    if (report_inside(report, item->record.time_ms)) {
        entry = new_entry(collector,
                          stage.approved || is_pending ? REGISTER_RENEWAL : REGISTER_APPROVAL,
                          item);
        name_promotion(region, &entry->row, event);
        list_entry(region, &collector->entries, entry);
        list_entry(region,
                   REGION_MAP_PUT(region, &collector->by_model, SUBJECT_TOP(event->subject)),
                   entry);
    }
    *REGION_MAP_PUT(region, &collector->current, STAGE_OF(event->subject, event->environment)) =
        entry;
    return err;
}

static enum tally_err on_before(void *context, const struct replay_item *item)
{
    struct approval_register *collector = context;
    const struct event *event = &item->event;
    const size_t count = collector->times_count;
    const enum tally_err err = learn(collector, item);

    if (err != TALLY_OK || !report_allowed(item)) return err;
    if (count == 0 || collector->times[count - 1].time_ms != item->record.time_ms)
        REGION_APPEND(collector->report->region, collector->times, collector->times_count,
                      (struct service_record){item->record.index, item->record.time_ms});
    if (event->type != EVENT_STAGE_TRANSITIONED ||
        !timeline_in_scope(collector->report, event->subject, event->environment))
        return TALLY_OK;
    return before_promotion(collector, item);
}

/* ---- the facts of a record ---- */

static enum tally_err take_promotion(struct approval_register *collector,
                                     const struct replay_item *item, const struct facts *facts)
{
    const struct register_entries *approvals =
        MAP_GET(&collector->by_model, SUBJECT_TOP(item->event.subject));
    size_t at = approvals == NULL ? 0 : approvals->count;
    struct eligibility found;

    while (at > 0 && approvals->items[at - 1]->row.index.value > item->record.index) at--;
    if (at == 0 || approvals->items[at - 1]->row.index.value != item->record.index)
        return TALLY_OK;
    struct register_entry *entry = approvals->items[at - 1];
    enum tally_err err = promotion_describe(&item->event, facts, collector->report->region,
                                            &entry->row, &entry->request);

    /* The state may forget an overridden finding before the approval is judged again. */
    if (err != TALLY_OK || collector->overrides_count == 0) return err;
    err = ask(collector, facts->entries, &entry->row, item->record.time_ms, &found);
    return err == TALLY_OK ? mark_overrides(collector, facts->entries, entry, &found) : err;
}

/* A withdrawal also ends the approvals of the model's versions that behave in the same way. */
static enum tally_err take_withdrawal(struct approval_register *collector,
                                      const struct replay_item *item, const struct facts *facts)
{
    const struct register_entries *approvals =
        MAP_GET(&collector->by_model, SUBJECT_TOP(item->event.subject));
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; approvals != NULL && i < approvals->count && err == TALLY_OK; i++) {
        struct register_entry *entry = approvals->items[i];
        struct stage stage = {.approved = true};

        if (entry->withdrawal.word != NULL) continue;
        err = stage_get(facts->entries, entry->row.version, text_bytes(entry->row.environment),
                        &stage);
        if (stage.approved || stage.index != entry->row.index.value) continue;
        entry->withdrawal = (struct register_ending){
            "withdrawn",
            region_printf(collector->report->region,
                          "%s withdrew the approval of %s (record %" PRIu64 ")",
                          item->event.actor, item->event.subject, item->record.index),
            item->record.time_ms, false};
    }
    return err;
}

/* The versions of a deployment are known only after its batch, in complete_action(). */
static void take_action(struct approval_register *collector, const struct replay_item *item,
                        const struct facts *facts)
{
    struct region *region = collector->report->region;
    struct register_entry *entry = new_entry(collector, REGISTER_EMERGENCY, item);
    const char *subject = region_strdup(region, item->event.subject);
    struct register_row *row = &entry->row;

    row->environment = (const char *)region_copy(region, facts->emergency.environment).data;
    row->by = promotion_parties(facts, region);
    if (item->event.type == EVENT_VERSION_QUARANTINED) {
        row->version = subject;
        row->manifest_root = item->event.bytes_changed.manifest_root;
    } else {
        row->manifest_root = item->event.deployment.manifest_root;
        REGION_APPEND(region, row->served_at.items, row->served_at.count, subject);
    }
    REGION_APPEND(region, collector->actions, collector->actions_count, entry);
}

static void take_override(struct approval_register *collector, const struct replay_item *item,
                          const struct facts *facts)
{
    struct region *region = collector->report->region;
    struct register_entry *entry = new_entry(collector, REGISTER_OVERRIDE, item);
    struct register_row *row = &entry->row;

    row->by = promotion_parties(facts, region);
    for (uint32_t i = 0; i < facts->signers_count; i++) {
        const char *signer = facts->signers[i].key.principal;

        if (!text_among(signer, row->by.items, row->by.count))
            REGION_APPEND(region, row->by.items, row->by.count, region_strdup(region, signer));
    }
    if (text_begins(item->event.subject, "model/")) {
        row->version = region_strdup(region, item->event.subject);
        row->manifest_root = facts->subject.manifest_root;
    }
    list_entry(region, &collector->entries, entry);
}

static enum tally_err on_facts(void *context, const struct replay_item *item,
                               const struct facts *facts)
{
    struct approval_register *collector = context;
    const struct event *event = &item->event;

    if (event->type == EVENT_STAGE_TRANSITIONED) return take_promotion(collector, item, facts);
    if (event->type == EVENT_APPROVAL_WITHDRAWN && facts->withdraws == WITHDRAWS_APPROVAL)
        return take_withdrawal(collector, item, facts);
    if (event->type == EVENT_VERSION_RETIRED)
        *REGION_MAP_PUT(collector->report->region, &collector->retirements, event->subject) =
            (struct register_retirement){item->record.time_ms, event->bytes_changed.cause};
    if (facts->facts.emergency.used) take_action(collector, item, facts);
    if (facts->facts.objection.answered &&
        report_inside(collector->report, item->record.time_ms))
        take_override(collector, item, facts);
    return TALLY_OK;
}

/* ---- after a batch ---- */

/* The row names the first version in the report's scopes that the action concerned. */
static void mark_version(struct approval_register *collector, struct register_entry *action,
                         const char *version)
{
    struct register_row *row = &action->row;

    if (version == NULL || !timeline_in_scope(collector->report, version, row->environment))
        return;
    struct register_entry *approval = current_of(collector, version, row->environment);

    if (row->version == NULL) row->version = version;
    if (approval != NULL && approval->row.index.value < row->index.value)
        add_mark(collector->report->region, approval, action->marks[0]);
}

static void complete_action(struct approval_register *collector, struct register_entry *action)
{
    struct report *report = collector->report;
    const struct register_row *row = &action->row;
    const struct service_change *change =
        service_replay_change(&collector->timeline.service, row->index.value);
    char text[SERVICE_TEXT_SIZE];
    const char *note = region_printf(
        report->region, "record %" PRIu64 ", under an emergency: %s", row->index.value,
        change == NULL ? "the version was quarantined" : service_change_text(change, text));

    add_mark(report->region, action,
             (struct register_mark){EXCEPTION_EMERGENCY, row->index.value, row->time_ms, note});
    mark_version(collector, action, row->version);
    for (uint32_t i = 0; change != NULL && i < change->ended.count; i++)
        mark_version(collector, action, change->ended.items[i]->version);
    if (change != NULL && change->began != NULL)
        mark_version(collector, action, change->began->version);
    if (report_inside(report, row->time_ms) &&
        timeline_in_scope(report, row->version, row->environment))
        list_entry(report->region, &collector->entries, action);
}

/* A forged policy shows only in the verdict, where any other stop precedes it. */
static enum tally_err find_compromise(struct report *report, const struct register_entry *entry,
                                      uint64_t time_ms, bool *ret_found)
{
    const struct register_row *row = &entry->row;
    struct inquiry inquiry;
    struct verdict verdict;
    enum tally_err err =
        replay_compromised(report->replay, row->index.value, ret_found, &report->refusal);

    if (err != TALLY_OK || *ret_found || entry->next.index != 0) return err;
    err = inquiry_open(report_entries(report), time_ms, &inquiry);
    if (err != TALLY_OK || !inquiry_has(&inquiry, FEATURE_FINDING_AUTHORITY)) return err;
    err = verdict_find(&inquiry, row->version, text_bytes(row->environment), &verdict);
    *ret_found = err == TALLY_OK && (verdict.reasons & REASON(KEY_COMPROMISED)) != 0;
    return err;
}

static enum tally_err finish_approval(struct approval_register *collector,
                                      struct register_entry *entry, uint64_t time_ms)
{
    struct report *report = collector->report;
    const char *word = reason_word(REASON_KEY_COMPROMISED);
    const char *note = "the approval rests on a signature by a key that was later declared "
                       "compromised";
    bool is_compromised = false;
    enum tally_err err = report_continues(report);

    if (err == TALLY_OK && entry->next.index == 0) err = judge(collector, entry, time_ms);
    if (err == TALLY_OK) err = find_compromise(report, entry, time_ms, &is_compromised);
    if (!is_compromised && !text_same(entry->stop.word, word)) return err;
    add_mark(report->region, entry,
             (struct register_mark){.exception = EXCEPTION_COMPROMISED_KEY, .note = note});
    if (entry->stop.word == NULL) entry->stop = (struct register_ending){word, note, 0, false};
    return err;
}

/* Lists the earlier approval, if any, under which a period reaches into the interval. */
static enum tally_err finish_earlier(struct approval_register *collector,
                                     const struct timeline_period *period, uint64_t time_ms)
{
    const struct report *report = collector->report;
    struct register_entry **earlier =
        period->version == NULL
            ? NULL
            : MAP_GET(&collector->earlier, STAGE_OF(period->version, period->environment));

    if (earlier == NULL || *earlier == NULL) return TALLY_OK;
    struct register_entry *entry = *earlier;
    uint64_t until_ms = report->has_to ? report->to_ms : UINT64_MAX;

    if (period->until.index != 0) until_ms = min_u64(until_ms, period->until.time_ms);
    if (entry->next.index != 0) until_ms = min_u64(until_ms, entry->next.time_ms);
    if (max_u64(period->from.time_ms, report->from_ms) >= min_u64(until_ms, time_ms + 1))
        return TALLY_OK;
    *earlier = NULL;
    list_entry(report->region, &collector->lasting, entry);
    return finish_approval(collector, entry, time_ms);
}

static enum tally_err finish(struct approval_register *collector, uint64_t time_ms)
{
    enum tally_err err = timeline_finish(&collector->timeline);

    for (size_t i = 0; i < collector->entries.count && err == TALLY_OK; i++)
        if (register_is_approval(&collector->entries.items[i]->row))
            err = finish_approval(collector, collector->entries.items[i], time_ms);
    for (size_t i = 0; i < collector->timeline.count && err == TALLY_OK; i++)
        err = finish_earlier(collector, &collector->timeline.periods[i], time_ms);
    return err;
}

static bool is_replay_complete(const struct report *report)
{
    return replay_size(report->replay) == report->checkpoint->checkpoint.size;
}

static enum tally_err follow(void *context, const struct replay_item *item)
{
    struct approval_register *collector = context;
    struct report *report = collector->report;
    enum tally_err err = report_continues(report);

    if (err == TALLY_OK) err = timeline_follow(&collector->timeline, item);
    if (err != TALLY_OK || replay_waits(report->replay)) return err;
    for (size_t i = 0; i < collector->actions_count; i++)
        complete_action(collector, collector->actions[i]);
    collector->actions_count = 0;
    collector->actions = NULL;
    return is_replay_complete(report) ? finish(collector, item->record.time_ms) : TALLY_OK;
}

/* ---- the pass ---- */

struct approval_register *register_open(struct report *report)
{
    struct approval_register *collector = region_zalloc(report->region, 1, sizeof *collector);

    collector->report = report;
    collector->timeline =
        (struct timeline){.report = report, .before = on_before, .context = collector};
    return collector;
}

void register_close(struct approval_register *collector)
{
    if (collector != NULL) timeline_close(&collector->timeline);
}

const struct timeline *register_timeline(const struct approval_register *collector)
{
    return &collector->timeline;
}

void register_needs(struct approval_register *collector, struct needs *needs)
{
    (void)collector;
    needs_types(needs, learnt_types, max_u64(needs->from, 1));
}

enum tally_err register_record(struct approval_register *collector,
                               const struct replay_item *item)
{
    const bool is_audit = collector->report->reader == NULL;
    const enum tally_err err = is_audit ? timeline_learn(&collector->timeline, item) : TALLY_OK;

    if (err != TALLY_OK) return err;
    if (!collector->has_begun) return learn(collector, item);
    return is_audit ? follow(collector, item) : TALLY_OK;
}

enum tally_err register_state(struct approval_register *collector)
{
    struct report *report = collector->report;
    const enum tally_err err = timeline_begin(&collector->timeline);

    collector->has_begun = true;
    replay_observe_facts(report->replay, on_facts, collector);
    if (err != TALLY_OK) return err;
    if (is_replay_complete(report)) return finish(collector, report->last_ms);
    if (report->reader == NULL) return TALLY_OK;
    return mirror_replay_to(report->reader, report->replay, report->needs->size, follow,
                            collector, &report->refusal);
}
